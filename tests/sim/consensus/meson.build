# The consensus core alone: see docs/internals/testing.md.
consensus_program = executable('consensus', files('history.c', 'main.c', 'world.c'),
  include_directories: [src_inc, tests_inc], dependencies: [hooks_deps['cluster'], base_dep],
  link_args: test_link_args)

test('consensus/scenarios',
  executable('consensus_scenarios', files('test_scenarios.c', 'world.c'),
    include_directories: [src_inc, tests_inc],
    dependencies: [hooks_deps['cluster'], base_dep, check_dep], link_args: test_link_args),
  suite: ['sim', long_if_sanitized], env: ['CK_DEFAULT_TIMEOUT=60'], timeout: 300)
foreach length, count : {'short': '100', 'long': '1000'}
  test('consensus/histories-' + length, consensus_program, args: ['--histories', count],
    suite: ['sim', length], timeout: 300)
endforeach
# One of four voters is gone, and the leader restarts between sending and saving a value that adds a
# voter.
test('consensus/history-1799153604799', consensus_program, suite: 'sim',
  args: ['--seed', '1799153604799', '--reach', 'unknown-voter-trusts-former-leader'])
foreach plant : ['alone-among-three', 'answer-before-save', 'change-in-first-proposal',
    'lost-store-keeps-identity', 'second-proposal', 'two-voters-at-once', 'vote-by-version']
  first_seed = plant == 'change-in-first-proposal' ? '1832' : '1' # few histories find that one
  test('consensus/plant-' + plant, consensus_program,
    args: ['--plant', plant, '--seed', first_seed, '--histories', '20000'],
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach
