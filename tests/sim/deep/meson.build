# The deep simulation: whole nodes. `deep --help` lists its options and the kinds of fault.
deep_program = executable('deep',
  files('audit.c', 'client.c', 'faults.c', 'harm.c', 'history.c', 'ledger.c', 'look.c', 'main.c',
    'members.c', 'moves.c', 'node.c', 'operator.c', 'restarts.c', 'syncs.c', 'trace.c', 'wire.c',
    'world.c'),
  include_directories: [src_inc, tests_inc],
  dependencies: [admin_dep, os_dep, test_lib_dep, base_dep])

deep_runs = {
  'histories': ['--histories', '40', '--reads-when-down', '--except',
    'no-dial,short-pause,shard-restart,overlap,slow-sync,fresh-nodes,foreign-cluster'],
  'histories repeat': ['--seed', '501', '--histories', '3', '--only', 'kill,shutdown', '--repeat'],
  'restarts from the AOF': ['--only', 'aof-restarts', '--histories', '4'],
  'moves': ['--only', 'move-slots', '--histories', '10'],
  'every step of a move by keys': ['--only', 'move-keys', '--seed', '2', '--sweep', '13',
    '--reads-when-down'],
  'finds a kept replication id': ['--only', 'aof-restarts', '--histories', '5', '--plant-id',
    '--expect', 'in sync with other data'],
  'finds a snapshot that misses a change': ['--only', 'move-slots', '--histories', '20',
    '--plant-picture', '--expect', 'duplicate'],
}
foreach name, arguments : deep_runs
  test('deep ' + name, deep_program, args: arguments, suite: 'sim', timeout: 600)
endforeach
