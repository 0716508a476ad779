# One static library for each directory, from the bottom up. A directory links only those below it
# in the map of README.md; tests/tree/check_tree.py checks the includes against the same map.
src_inc = include_directories('.')

subdir('base')
subdir('os')
subdir('resp')
subdir('index_format')
subdir('types')
subdir('keyspace')
subdir('search')
subdir('persist')
subdir('engine')
subdir('commands')
subdir('script')
subdir('repl')
subdir('cluster')
subdir('config')
subdir('node')
subdir('admin')
subdir('server')
subdir('tools')

eir_server = executable('eir-server', 'main.c', include_directories: src_inc,
  dependencies: [server_dep], install: true)

if get_option('valkey-links')
  names = {'benchmark': 'benchmark', 'check-aof': 'check', 'check-rdb': 'check', 'server': 'server'}
  if edit_dep.found()
    names += {'cli': 'cli'}
  endif
  foreach name, ours : names
    install_symlink('valkey-' + name, pointing_to: 'eir-' + ours,
      install_dir: get_option('bindir'))
  endforeach
endif
