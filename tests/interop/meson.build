# Our nodes and real Valkey nodes together, and our replies beside theirs. Skipped without a peer
# (option `peer` or EIR_PEER).
foreach file : run_command(list_names, '.', 'test_*.py', check: true).stdout().split()
  name = file.substring(5, -3)
  test('interop/' + name, python, args: [files(file)],
    suite: 'interop', env: process_env, depends: process_programs, timeout: 300)
endforeach
