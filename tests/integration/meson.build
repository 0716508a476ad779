# Real processes over TCP. test_<name>.py is one meson test; its cases stand on tests/lib/eirtest.py.
foreach file : run_command(list_names, '.', 'test_*.py', check: true).stdout().split()
  name = file.substring(5, -3)
  test('integration/' + name, python, args: [files(file)],
    suite: 'integration', env: process_env, depends: process_programs, timeout: 300)
endforeach
