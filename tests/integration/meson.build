# Real processes over TCP. <subject>/test_<name>.py is one meson test, built on tests/lib/eirtest.py.
foreach file : run_command(list_names, '.', 'test_*.py', check: true).stdout().split()
  name = file.replace('test_', '').substring(0, -3)
  # tools/test fetches the clients of these only when it runs them.
  marks = name in ['clients/announced_proxy', 'clients/example_go', 'clients/frameworks',
    'clients/frameworks_outages', 'clients/frameworks_proxy', 'clients/sentinel_libraries',
    'packaging/images'] ? ['long'] : []
  test('integration/' + name, python, args: [files(file)], suite: ['integration', marks],
    env: process_env, depends: process_programs, timeout: 300)
endforeach
