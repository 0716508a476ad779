# Manual pages, generated from the programs' --help. A cross build cannot run the programs and has no
# pages; sanitizer builds skip them.
manual = find_program('manual.py')
man1 = get_option('mandir') / 'man1'

pages = {
  'eir-benchmark': [eir_benchmark, 'benchmark for Eir and Valkey servers'],
  'eir-check': [eir_check, 'check and repair RDB snapshots and append-only files'],
  'eir-server': [eir_server, 'in-memory data store, standalone or as a cluster node'],
}
if edit_dep.found()
  pages += {'eir-cli': [eir_cli, 'command-line client and cluster manager']}
endif

if meson.can_run_host_binaries() and not sanitized
  foreach name, page : pages
    custom_target(name + '.1', output: name + '.1', command: [manual, page], capture: true,
      install: true, install_dir: man1)
  endforeach
  custom_target('eir.conf.5', output: 'eir.conf.5', capture: true,
    command: [manual, files('../../valkey.conf')], depend_files: files('../../meson.build'),
    install: true, install_dir: get_option('mandir') / 'man5')
endif
