# Completion for bash and zsh, generated as the manual pages are, and for the same programs.
completion = find_program('completion.py')

if meson.can_run_host_binaries() and not sanitized
  foreach name, page : pages
    words = name == 'eir-server' ? [page[0], files('../../valkey.conf')] : [page[0]]
    custom_target(name + '.bash', output: name + '.bash', command: [completion, 'bash', words],
      capture: true, install: true,
      install_dir: get_option('datadir') / 'bash-completion' / 'completions')
    custom_target('_' + name, output: '_' + name, command: [completion, 'zsh', words],
      capture: true, install: true, install_dir: get_option('datadir') / 'zsh' / 'site-functions')
  endforeach
endif
