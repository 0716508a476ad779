# Real processes over TCP. <subject>/test_<name>.py is one meson test, built on tests/lib/eirtest.py.
foreach file : run_command(list_names, '.', 'test_*.py', check: true).stdout().split()
  name = file.replace('test_', '').substring(0, -3)
  # The frameworks' eighteen clients need both cores to stay within their own timeouts.
  test('integration/' + name, python, args: [files(file)], is_parallel: name != 'clients/frameworks',
    suite: 'integration', env: process_env, depends: process_programs, timeout: 300)
endforeach
