# What both simulators share: the table of exemptions, and the check of liveness.
sim_shared = files('exemptions.c', 'outage/check.c', 'outage/knowledge.c', 'outage/oracle.c',
  'outage/outage.c', 'outage/recover.c', 'outage/truth.c')

# The simulated world. `sim` runs histories of any number; the tests tell stories.
sim_world = static_library('sim_world', sim_shared,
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
    'group/stalls.c',
    'history.c',
    'late.c',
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

foreach name : ['failover', 'formation', 'health', 'members', 'owners', 'regressions', 'silence',
    'waits', 'world']
  test('sim/' + name,
    executable('sim_' + name, 'test_' + name + '.c',
      include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
      dependencies: [hooks_deps['cluster'], base_dep, check_dep]),
    suite: ['sim', name == 'formation' ? long_if_sanitized : []],
    env: ['CK_DEFAULT_TIMEOUT=60'], timeout: 300)
endforeach

foreach name : ['checkers', 'downgrade', 'elections', 'failover', 'members', 'names', 'operator',
    'planner', 'plants', 'recovery', 'rescue', 'stalls', 'switch', 'sync', 'voters']
  test('sim/group-' + name,
    executable('sim_group' + name, 'group/test_' + name + '.c',
      include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
      dependencies: [hooks_deps['cluster'], base_dep, check_dep]),
    suite: ['sim', {'rescue': long_if_sanitized, 'failover': long_if_sanitized,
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
  ['formation-without-locks', '--formation', '--seed', '426'],
  ['failed-lookup-is-absence', '--formation', '--primaries', '3', '--replicas', '0'],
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

test('sim/plant-hand-over-without-commit', sim_program,
  args: ['--consensus', '--only', 'disks-stall', '--seed', '218', '--histories', '1000', '--plant',
         'hand-over-without-commit'],
  suite: ['sim', 'plants', 'long'], timeout: 300)

# Random histories notice bugs of the planner too. group/test_planner.c has all of them.
foreach plant : ['first-slots-fill', 'leaving-changes', 'pins-ignored', 'pause-ignored',
    'sync-not-awaited']
  test('sim/plant-' + plant, sim_program,
    args: ['--shape', '--only', 'lag', '--primaries', '3', '--replicas', '1', '--seed',
           plant == 'first-slots-fill' ? '37' : '34', '--histories', '300', '--plant', plant],
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach

test('sim/plant-primaries-swing', sim_program,
  args: ['--shape', '--histories', '300', '--plant', 'primaries-swing'],
  suite: ['sim', 'plants', 'long'], timeout: 300)

# A bug in each row of the table of recovery, with the first seed to try. Only a long node timeout
# tells rows 3 and 4 from row 5.
slow = ['--timeout', '15000', '--silence', '2000']
foreach plant : [
  ['recovery-ignores-gone', '--seed', '18', '--names'],
  ['empty-shard-waits', '--seed', '41', '--names', slow],
  ['complete-copy-waits', '--seed', '4', '--names', slow],
  ['current-replica-waits', '--seed', '278', '--consensus', slow],
  ['old-copy-waits', '--seed', '69', '--names', slow],
  ['restarted-replica-wins', '--seed', '8', '--names', slow],
]
  test('sim/plant-' + plant[0], sim_program,
    args: ['--outage', '--primaries', '1', '--replicas', '2', '--histories', '1000', '--plant',
           plant],
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach

# The same for a primary that stays away. In one shard, a voter that stops leaves its vote to the
# primary, so stopped-voter-crashed needs two. A witness lets one replica go on alone.
witnessed = ['--primaries', '1', '--replicas', '1', '--witnesses', '1']
foreach plant : [
  ['failed-primary-awaited', '--seed', '105', witnessed],
  ['stop-is-failure', '--seed', '537', '--primaries', '2', '--replicas', '1'],
  ['stopped-voter-crashed', '--seed', '241', '--primaries', '2', '--replicas', '1'],
  ['age-not-counted', '--seed', '470', witnessed],
  ['age-by-own-clock', '--seed', '155', '--primaries', '1', '--replicas', '2'],
  ['crashing-load-awaited', '--seed', '269', '--primaries', '1', '--replicas', '2'],
]
  test('sim/plant-' + plant[0], sim_program,
    args: ['--outage', '--consensus', '--timeout', '2000', '--silence', '1000', '--histories',
           '1000', '--plant', plant],
    suite: ['sim', 'plants', 'long'], timeout: 300)
endforeach

foreach name, run : {
  'classic': [240, '--no-consensus'],
  # Owners that come back empty, and an operator who tells them, or others, to serve.
  'serve-empty': [60, ['--no-consensus', '--only', 'serve-empty']],
  'consensus': [180, '--consensus'],
  'stalls': [20, ['--consensus', '--only', 'disks-stall']],
  'outage': [80, '--outage'],
  'rescue': [30, '--rescue'],
  'rescue-names': [30, ['--rescue', '--names']],
  'names': [40, '--names'],
  'sync': [40, '--sync'],
  'shape': [30, '--shape'],
  'late': [30, '--late'],
}
  foreach length, count : {'short': run[0] / 10, 'long': run[0]}
    test('sim/histories-@0@-@1@'.format(name, length), sim_program,
      args: [run[1], '--histories', count.to_string()], suite: ['sim', length], timeout: 600)
  endforeach
endforeach

# Histories that once failed: the options, the seed, and the coverage mark (tests/hooks/marks.h) of
# the situation that the seed is kept for. A seed that has drifted from it becomes a scenario.
pinned_seeds = [
  # Successors wait while the only remaining member stands still.
  [['--rescue', '--names'], '458', 'successor-awaits-silent-members'],
  # A replica's report of its position is lost in a recovery.
  [['--rescue', '--names'], '663', 'position-arrives-late-in-recovery'],
  # A replica changes its primary amid a drain.
  [[], '778', 'drain-outlives-primary'],
  # A primary is in a minority, which too few voters report.
  [['--consensus'], '36679049', 'primary-in-minority-fails'],
  # The only two nodes exchange their addresses.
  [['--consensus'], '17482896', 'former-address-is-tried'],
  # Only the witness has kept the cluster id through a downgrade.
  [['--consensus'], '4073892', 'cluster-id-from-node-without-slots'],
  # A downgraded replica takes over unheard, and returns with slots but without the cluster id.
  [[], '93006271', 'node-without-cluster-id-is-known-by-shard'],
  # A replica becomes a voter, and has not heard the winner of another shard's election.
  [['--timeout', '3000', '--silence', '630'], '94000693', 'candidate-is-told-of-won-election'],
  # A replica restarts just as its primary is marked FAIL, and its sibling waits for its position.
  [[], '94002760', 'sibling-has-missed-fail'],
  # In classic mode only the best replica lacks its link to a sibling that has just rebooted.
  [['--timeout', '1000', '--silence', '301'], '96009968', 'candidate-lacks-link-to-sibling'],
  # A replica has more of its primary's predecessor than that primary.
  [['--consensus'], '253', 'replica-has-more-of-predecessor'],
  # Another node has taken the address of the leader.
  [['--outage', '--consensus'], '36', 'leader-has-lost-address'],
  # SETSLOT NODE waits for the owner when consensus mode ends.
  [['--consensus'], '22482733', 'setslot-outlives-group'],
  # A wiped member has met a spare, and nobody else.
  [['--consensus'], '82', 'member-knows-only-a-spare'],
  # There is one shard, and only a Valkey replica has the data.
  [['--consensus'], '30702897', 'operator-promotes-valkey-replica'],
  # A successor is downgraded before it has saved its promotion.
  [['--consensus'], '73314095', 'downgraded-successor-shows-no-slots'],
  # Both nodes lose their disks.
  [['--consensus'], '61371703', 'all-unnamed-nodes-are-wiped'],
  # The only primary is downgraded and upgraded while it is cut off.
  [['--consensus'], '40593747', 'only-primary-returns-from-downgrade'],
  # A primary that is cut off gets BUMPEPOCH in classic mode.
  [['--consensus'], '260774900', 'cut-off-primary-bumps-epoch'],
  # The only copy was down when the group was founded.
  [['--consensus'], '6897', 'absent-replica-is-no-member'],
  # New voters have last seen a cut-off primary while it was paused.
  [['--no-consensus'], '5208', 'new-voter-forgets-pause'],
  # Two primaries of a shard have one config epoch, and both restart.
  [['--no-consensus'], '522', 'rival-with-lease-ends-collision'],
  # An elected replica dies before most nodes know of its slots.
  [['--no-consensus'], '116000007', 'owner-dies-unannounced'],
  # The only copy is a Valkey replica that has restarted, so it waits for an operator.
  [['--no-consensus'], '200913', 'operator-forces-restarted-valkey-replica'],
  # The MEET of a replica that was reset is lost in a partition.
  [['--no-consensus'], '200630', 'reset-node-is-introduced-again'],
  # A dead primary has no successor yet, and a recent FORGET excuses the delay.
  [['--no-consensus'], '510562', 'vacancy-outlasts-forget'],
  # An owner that stays silent for its Valkey replica is due to renew its lease.
  [['--no-consensus'], '1000016', 'mute-owner-skips-renewal'],
  # An owner returns empty, and an absent replica has not followed it yet.
  [['--no-consensus'], '2000235', 'absent-replica-shows-former-primary'],
  # A frozen node that was told to stop exits only after the healing.
  [['--no-consensus'], '609374', 'stop-outlasts-healing'],
  # A candidate with votes never returns, so its primary gets no lease.
  [['--outage', '--no-consensus', '--primaries', '3', '--replicas', '1'], '3371',
    'operator-forgets-dead-candidate'],
  # A replica takes its rebooted primary for a duplicate.
  [['--outage', '--timeout', '3000', '--silence', '2022'],
    '3100428', 'unheard-replica-is-pinged-again'],
  # A primary that is still prepared for a cancelled group hears its successor, which is then lost.
  [[], '86405391', 'epoch-of-ignored-claim'],
  # A voter returns from a power loss, and both links of its last process are still open.
  [[], '77202225', 'first-process-has-another-link'],
  # A forced failover that has long timed out reaches its primary, and then another primary dies.
  [[], '77101862', 'late-order-pauses-voter'],
  # A primary is back before its replica has applied the last writes of its former process.
  [['--outage'], '3202139', 'draining-replica-is-asked'],
  # A replica crashes, then all nodes are stopped, and it ends up as the sole voter.
  [['--outage', '--timeout', '2004'], '3204587', 'crashed-voter-is-left-alone'],
  # A member of an in-sync set loses its disk, and its successor fails before it is admitted.
  [['--outage', '--consensus'], '203', 'successor-of-set-member-is-absent'],
  # Two replicas wait for the link to a third, for as long as the heartbeat timeout.
  [[], '79205705', 'worse-replica-also-awaits-link'],
  # A successor is stopped before the other process of the in-sync set has attached to it.
  [['--timeout', '2002'], '79602775', 'set-process-awaits-stopped-primary'],
  # Both replicas lose their disks, and the rescue empties the set of a primary that still runs.
  [['--timeout', '4000'], '79602245', 'rescue-doubts-running-primary'],
  # An empty primary falls mute only when its Valkey replica returns.
  [[], '79608218', 'primary-falls-mute-long-after-start'],
  # Two of four primaries are mute at once.
  [[], '79607734', 'mute-primaries-leave-no-majority'],
  # CLUSTER BUMPEPOCH reaches a replica that waits for its votes.
  [[], '80111702', 'candidate-bumps-epoch'],
  # A replica starts while a node that is down still has its primary's address.
  [[], '80300115', 'primary-regains-its-address'],
  # The target of a move is replaced by Valkey in the moment of the commit.
  [[], '80407933', 'operator-completes-move-to-downgraded-node'],
  # A successor dies before its first write, and the paused primary has followed it meanwhile.
  [['--timeout', '2000', '--silence', '642'], '80501539', 'last-writer-is-deposed'],
  # With cluster-accept-loss no, a primary returns from a power loss with what its replica has.
  [[], '80506255', 'restarted-primary-equals-running-replica'],
  # The only replica becomes Valkey while its primary is down. The witness needs that one's vote.
  [['--timeout', '2016'], '80804299', 'primary-of-group-awaits-valkey'],
  # One of two classic voters has no lease, and a restarted primary has less than its replica.
  [[], '80814835', 'better-replica-lacks-voters'],
  # A replica resumes after a minute, and its primary hangs before it has sent anything.
  [['--outage', '--no-consensus', '--primaries', '3', '--replicas', '1', '--timeout', '5000', '--silence', '1002'],
    '492', 'resumed-replica-has-no-stream-yet'],
  # The only voter that can be elected saves a vote while its disk stalls.
  [[], '1799100002279', 'vote-was-saved-after-stall'],
  # A successor is stopped at once, and its replicas attach while it hands on its vote.
  [['--consensus'], '45', 'stop-awaits-attached-replica'],
  # The best replica waits for one that loads, and a third is back from a pause of minutes.
  [[], '80833695', 'paused-replica-misjudges-failure'],
  # A primary is silent for a Valkey replica that will not stand, and an Eir replica returns.
  [[], '80849058', 'mute-primary-hears-replica-return'],
  # A node joins after the founding, and is cut off from most voters before they have said so.
  [[], '80919411', 'voter-status-predates-group'],
  # An owner is forgotten while it runs as Valkey, and returns as Eir with its slots.
  [[], '80933647', 'operator-resets-forgotten-owner'],
  # A copy is ahead of one in its history whose files name a later epoch.
  [['--consensus'], '97', 'copy-has-passed-unrecorded-epoch'],
  # An Eir replica and a Valkey one with more have restarted, and their primary without data.
  [[], '80946354', 'restarted-valkey-replica-has-most'],
  # Two nodes wait with ADDSLOTS for one slot while the disks stall, and then the group ends.
  [[], '80974213', 'addslots-outlives-group'],
  # A primary gets BUMPEPOCH just after it was cut off, and its successor is elected with that epoch.
  [[], '1799064036204', 'successor-has-bumped-epoch'],
  # A primary loses power, and the only node that sees it becomes a voter afterwards.
  [[], '1799076991425', 'only-a-later-voter-saw-the-failure'],
  # A node is reset, its MEET is lost, and it is then introduced to a node outside the cluster.
  [[], '1799300031274', 'lonely-node-has-met-a-stranger'],
  # A member of an in-sync set is wiped, its successor stops, and nothing is committed meanwhile.
  [[], '105011060', 'successor-of-set-member-is-absent'],
  # A primary without files is wiped. Its successor loses power or hangs before it is admitted.
  [[], '85306975', 'empty-shard-lacks-primary'],
  [[], '88606640', 'empty-shard-lacks-primary'],
  [['--outage'], '89703353', 'empty-shard-lacks-primary'],
  # A replica takes over at once, while half of the other nodes hang.
  [[], '91905520', 'successor-is-unknown-to-absent-nodes'],
  # A winner dies before it tells anybody, and the vote of its primary is needed in another shard.
  [[], '93001082', 'voter-awaits-failed-candidate'],
  # All seeds lose their disks and form a new cluster, while a spare stays in the old one.
  [['--rescue', '--names'], '106100736', 'spare-outlives-all-seeds'],
  # The last node of a shard is forgotten, and a member that runs Valkey takes its old claim.
  [[], '86400809', 'operator-empties-forgotten-owner'],
  # A member loses the cluster id under Valkey, forgets its only peer, and then refuses it.
  [[], '95002981', 'operator-empties-forgotten-owner'],
  [[], '94006543', 'operator-empties-forgotten-owner'],
  # A replica reports after its sibling has seen the primary return. Later that primary dies.
  [[], '1799200028497', 'report-outlives-its-failure'],
  # An idle primary hands over and stops. Its successor crashes, and it returns with all writes.
  [[], '1800200029320', 'successor-names-inherited-writes'],
  # A primary crashes before any replica has its first write.
  [[], '1800200036636', 'replicas-lack-first-write'],
  [[], '1800200038108', 'replicas-lack-first-write'],
  # No rescue is possible, and with copies only an operator abandons the group.
  [['--sync'], '1566', 'operator-abandons-group-with-copies'],
]
foreach pinned : pinned_seeds
  test('sim/history-' + pinned[1], sim_program,
    args: [pinned[0], '--seed', pinned[1], '--histories', '1', '--reach', pinned[2]],
    suite: ['sim', long_if_sanitized])
endforeach

test('sim/reach', python, args: [files('test_reach.py'), sim_program], suite: 'sim', timeout: 120)
test('sim/exemptions', python, args: [files('test_exemptions.py'), sim_program], suite: 'sim',
  timeout: 120)

sim_huge = executable('sim_huge', 'test_huge.c',
  include_directories: [src_inc, tests_inc], link_with: sim_world, link_args: test_link_args,
  dependencies: [hooks_deps['cluster'], base_dep])
test('sim/three-hundred-nodes', sim_huge, args: ['300'], suite: ['sim', 'long'], timeout: 600)
test('sim/thousand-nodes', sim_huge, args: ['1000'], suite: ['sim', 'soak'], timeout: 900)
# The same with consensus, where a zone is lost. A thousand nodes take ten minutes.
test('sim/zone-lost', sim_huge, args: ['120', '--consensus'], suite: ['sim', 'long'], timeout: 600)
