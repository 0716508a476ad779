# Our nodes and real Valkey nodes together, and our replies beside theirs. Skipped without a peer
# (option `peer` or EIR_PEER).
foreach file : run_command(list_names, '.', 'test_*.py', check: true).stdout().split()
  name = file.substring(5, -3)
  # In the full run, encoding_limits sends thousands of keys by every way, to three programs.
  test('interop/' + name, python, args: [files(file)],
    suite: 'interop', env: process_env, depends: process_programs,
    timeout: name == 'encoding_limits' ? 900 : 300)
endforeach
