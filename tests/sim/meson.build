# The check of liveness, for both simulators.
sim_outage = files('outage/check.c', 'outage/oracle.c', 'outage/outage.c', 'outage/recover.c',
  'outage/truth.c')

# The simulated world. `sim` runs histories of any number; the tests tell stories.
sim_world = static_library('sim_world', sim_outage,
  files(
    'check.c',
    'check_failover.c',
    'data.c',
    'files.c',
    'group/barriers.c',
    'group/check_copies.c',
    'group/check_rest.c',
    'group/check_service.c',
    'group/check_values.c',
    'group/check_writers.c',
    'group/disk.c',
    'group/faults.c',
    'group/history.c',
    'group/rolling.c',
    'history.c',
    'net.c',
    'node.c',
    'outage_history.c',
    'queue.c',
    'shape/check.c',
    'shape/check_rest.c',
    'shape/exports.c',
    'shape/faults.c',
    'shape/history.c',
    'shape/load.c',
    'story.c',
    'world.c',
  ),
  include_directories: [src_inc, tests_inc], dependencies: [hooks_deps['cluster'], base_dep],
  c_args: test_c_args)

sim_program = executable('sim', 'main.c',
  include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
  dependencies: [hooks_deps['cluster'], base_dep])

foreach name : ['failover', 'formation', 'members', 'owners', 'silence', 'world']
  test('sim/' + name,
    executable('sim_' + name, 'test_' + name + '.c',
      include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
      dependencies: [hooks_deps['cluster'], base_dep, check_dep]),
    suite: ['sim', name == 'formation' ? long_if_sanitized : []],
    env: ['CK_DEFAULT_TIMEOUT=60'], timeout: 300)
endforeach

foreach name : ['failover', 'names', 'planner', 'plants', 'rescue', 'switch', 'sync']
  test('sim/group-' + name,
    executable('sim_group' + name, 'group/test_' + name + '.c',
      include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
      dependencies: [hooks_deps['cluster'], base_dep, check_dep]),
    suite: ['sim', {'rescue': 'long', 'failover': long_if_sanitized,
      'planner': long_if_sanitized}.get(name, [])],
    env: ['CK_DEFAULT_TIMEOUT=60'], timeout: 300)
endforeach

test('sim/losses',
  executable('sim_losses', 'group/losses.c',
    include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
    dependencies: [hooks_deps['cluster'], base_dep]),
  suite: ['sim', 'long'], timeout: 300)

test('sim/cuts',
  executable('sim_cuts', 'group/cuts.c',
    include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
    dependencies: [hooks_deps['cluster'], base_dep]),
  suite: ['sim', 'long'], timeout: 300)

# A planted bug must be caught by the invariant that main.c names for it.
plants = [
  ['vote-not-synced', '--only', 'crash', '--by-conf'],
  ['epoch-not-raised', '--only', 'crash', '--by-conf'],
  ['rank-ignored', '--only', 'crash', '--by-conf', '--primaries', '3', '--replicas', '3'],
  ['lease-never-expires', '--only', 'mute', '--by-conf'],
  ['formation-without-locks', '--formation'],
  ['empty-restart-allowed', '--only', 'bounce', '--by-conf'],
  ['election-late', '--only', 'crash', '--by-conf'],
  ['promise-too-short', '--only', 'siege', '--by-conf'],
  ['busy-renews-lease', '--only', 'siege', '--by-conf'],
  ['vote-after-restart', '--only', 'siege', '--by-conf'],
]
foreach plant : plants
  test('sim/plant-' + plant[0], sim_program,
    args: ['--no-consensus', '--histories', '1000', '--plant'] + plant,
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach

# The same bugs in consensus mode. Those of its own rules are in group/test_plants.c.
foreach plant : [['election-late', 'service-in-time'], ['rank-ignored', 'best-replica-wins']]
  test('sim/plant-consensus-' + plant[0], sim_program,
    args: ['--consensus', '--histories', '1000', '--only', 'crash', '--primaries', '1',
           '--replicas', '3', '--plant', plant[0], '--expect', plant[1]],
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach

# Random histories notice bugs of the planner too. group/test_planner.c has all of them.
foreach plant : ['first-slots-fill', 'leaving-changes', 'pins-ignored', 'pause-ignored',
    'sync-not-awaited']
  test('sim/plant-' + plant, sim_program,
    args: ['--shape', '--only', 'lag', '--primaries', '3', '--replicas', '1', '--seed',
           plant == 'first-slots-fill' ? '37' : '34', '--histories', '300', '--plant', plant],
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach

# A bug in each row of the table of recovery, with the first seed to try. Only a long node timeout
# tells rows 3 and 4 from row 5.
slow = ['--timeout', '15000', '--silence', '2000']
foreach plant : [
  ['recovery-ignores-gone', '--seed', '12', '--names'],
  ['empty-shard-waits', '--seed', '38', '--names', slow],
  ['complete-copy-waits', '--seed', '5', '--names', slow],
  ['current-replica-waits', '--seed', '140', '--consensus', slow],
  ['power-loss-waits', '--seed', '89', '--names', slow],
  ['old-snapshot-waits', '--seed', '24', '--names', slow],
  ['restarted-replica-wins', '--seed', '45', '--names', slow],
]
  test('sim/plant-' + plant[0], sim_program,
    args: ['--outage', '--primaries', '1', '--replicas', '2', '--histories', '1000', '--plant',
           plant],
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach

foreach name, run : {
  'classic': [240, '--no-consensus'],
  # Owners that come back empty, and an operator who tells them, or others, to serve.
  'serve-empty': [60, ['--no-consensus', '--only', 'serve-empty']],
  'consensus': [180, '--consensus'],
  'outage': [80, '--outage'],
  'rescue': [30, '--rescue'],
  'rescue-names': [30, ['--rescue', '--names']],
  'names': [40, '--names'],
  'sync': [40, '--sync'],
  'shape': [30, '--shape'],
}
  foreach length, count : {'short': run[0] / 10, 'long': run[0]}
    test('sim/histories-@0@-@1@'.format(name, length), sim_program,
      args: [run[1], '--histories', count.to_string()], suite: ['sim', length], timeout: 600)
  endforeach
endforeach
# The last proposal before a rescue has admitted a successor, which is not in the group yet.
test('sim/history-rescue-83', sim_program,
  args: ['--rescue', '--names', '--seed', '83', '--histories', '1'], suite: 'sim')
# Successors wait while the only remaining member stands still.
test('sim/history-rescue-458', sim_program,
  args: ['--rescue', '--names', '--seed', '458', '--histories', '1'], suite: 'sim')
# A replica's report of its position is lost in a recovery.
test('sim/history-rescue-663', sim_program,
  args: ['--rescue', '--names', '--seed', '663', '--histories', '1'], suite: 'sim')
# A replica that changes its primary amid a drain, and later has more than its sibling.
test('sim/history-778', sim_program, args: ['--seed', '778', '--histories', '1'], suite: 'sim')
# A leader whose shard changes in the millisecond in which it has measured its own load.
test('sim/history-2013', sim_program,
  args: ['--shape', '--rescue', '--seed', '2013', '--histories', '1'], suite: 'sim')
# A restarted leader whose proposal needs a lost store, while a follower still trusts it.
test('sim/history-26700453', sim_program,
  args: ['--consensus', '--seed', '26700453', '--histories', '1'], suite: 'sim')
# DELSLOTS takes effect after the group was abandoned.
test('sim/history-83611502', sim_program,
  args: ['--consensus', '--seed', '83611502', '--histories', '1'], suite: 'sim')
# A node stops while its disk fails.
test('sim/history-21029908', sim_program,
  args: ['--rescue', '--seed', '21029908', '--histories', '1'], suite: 'sim')
# A node returns without its disk just after its former self was removed, and is a spare at first.
test('sim/history-35791504', sim_program,
  args: ['--names', '--seed', '35791504', '--histories', '1'], suite: 'sim')
foreach history : [
  ['--consensus', '36679049'], # a primary in a minority, which too few voters report
  ['--consensus', '23725054'], # the better replica asks for votes before the other has its rank
  ['--consensus', '17482896'], # the only two nodes exchange their addresses, twice
  ['--consensus', '4073892'], # only the witness has kept the cluster id through a downgrade
  ['--consensus', '89964461'], # two owners have one shard id when the nodes switch on
  ['--consensus', '22482733'], # SETSLOT NODE waits for the owner when consensus mode ends
  ['--consensus', '40233471'], # a wiped member has met a spare, and nobody else
  ['--consensus', '30702897'], # one shard, and only a Valkey replica has the data
  ['--consensus', '7866429'], # a spare sends nothing between switching on and off
  ['--consensus', '66175450'], # a voter abandons the group after it has accepted a value
  ['--consensus', '59538298'], # the successor of a planned failover dies before its first sync
  ['--consensus', '68198495'], # a downgraded primary has written more, and lacks a synchronous write
  ['--consensus', '9471785'], # the Valkey replica for which a primary stays silent is upgraded
  ['--consensus', '73314095'], # a successor is downgraded before it has saved its promotion
  ['--consensus', '61371703'], # both nodes lose their disks
  ['--consensus', '32195871'], # only one replica hears a restarted primary before it dies again
  ['--consensus', '2976687'], # a replica stands against a new primary before voters know it has one
  ['--consensus', '8402120'], # an upgraded member restarts before it could save that it is one
  ['--consensus', '17831113'], # TAKEOVER on a replica that is no member yet
  ['--consensus', '29232429'], # a FORGET is committed only after the healing
  ['--consensus', '48344019'], # two replicas stand at once when their restarted primary has asked both
  ['--consensus', '40593747'], # the only primary is downgraded and upgraded while it is cut off
  ['--consensus', '6392027'], # a proposal leaves too few voters with stores, and copies are wanted
  ['--consensus', '110004408'], # the leader suspects a primary, and then becomes the sole voter
  ['--consensus', '888044900'], # a reset member has met a wiped one, and nobody else
  ['--consensus', '935072072'], # a downgraded leader's last proposal has reached one voter of two
  ['--consensus', '935073578'], # a replica migrates to a primary that has restarted empty
  ['--consensus', '260774900'], # BUMPEPOCH in classic mode, on a primary that is cut off
  ['--consensus', '118242296'], # as 9471785, and the replica is cut off meanwhile
  ['--consensus', '580490595'], # a switch that is cancelled has held back both replicas
  ['--consensus', '594849162'], # the only owner is reset just after its promotion, and downgraded
  ['--consensus', '494826983'], # a new store is admitted, and the power fails before its first save
  ['--no-consensus', '5208'], # new voters have last seen a cut-off primary while it was paused
  ['--no-consensus', '522'], # two primaries of a shard have one config epoch, and both restart
  ['--outage', '6385'], # a candidate with votes never returns, so its primary gets no lease
  ['--outage', '6750'], # a replica takes its rebooted primary for a duplicate
  ['--consensus', '6897'], # the only copy was down when the group was founded
  ['--outage', '5090'], # the minute of the worse of two restarted replicas ends first
  ['--no-consensus', '239'], # a late FAIL of a primary that is back reaches one of three replicas
  ['--sync', '1566'], # no rescue is possible, and with copies only an operator abandons the group
  ['--names', '4810905'], # as 4073892, with a spare
]
  test('sim/history-' + history[1], sim_program,
    args: [history[0], '--seed', history[1], '--histories', '1'], suite: ['sim', long_if_sanitized])
endforeach

sim_huge = executable('sim_huge', 'test_huge.c',
  include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
  dependencies: [hooks_deps['cluster'], base_dep])
test('sim/three-hundred-nodes', sim_huge, args: ['300'], suite: ['sim', 'long'], timeout: 600)
test('sim/thousand-nodes', sim_huge, args: ['1000'], suite: ['sim', 'soak'], timeout: 900)
# The same with consensus, where a zone is lost. A thousand nodes take ten minutes.
test('sim/zone-lost', sim_huge, args: ['120', '--consensus'], suite: ['sim', 'long'], timeout: 600)
