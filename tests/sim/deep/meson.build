# The deep simulation: whole nodes. `deep --help` lists its options and the kinds of fault.
deep_program = executable('deep', sim_shared,
  files('audit.c', 'backup.c', 'bounds.c', 'client.c', 'commits.c', 'copies.c', 'doubt.c',
    'faults.c', 'fences.c', 'from_redis.c', 'graphs.c', 'group.c', 'harm.c', 'history.c',
    'indexes.c', 'ledger.c', 'linear.c', 'listeners.c', 'look.c', 'main.c', 'members.c', 'moves.c',
    'node.c', 'offloads.c', 'operator.c', 'outages.c',
    'proxy_client.c', 'query_client.c', 'query_model.c',
    'replica_reads.c', 'reshape.c', 'restarts.c', 'restoring.c', 'rollbacks.c', 'runs.c', 'scans.c',
    'scripts.c', 'sharing.c', 'sites.c', 'sites_data.c', 'situations.c', 'spills.c', 'standby.c',
    'storm.c',
    'sync_client.c', 'syncs.c', 'trace.c', 'trap.c', 'way_in.c', 'wire.c', 'world.c'),
  include_directories: [src_inc, tests_inc], c_args: test_c_args, link_args: test_link_args,
  dependencies: [hooks_deps['node'], hooks_deps['cluster'], hooks_deps['keyspace'],
    hooks_deps['repl'], hooks_deps['search'], admin_dep, os_dep, test_lib_dep, base_dep])

classic = ['--mode', 'classic']
consensus = ['--mode', 'consensus']
deep_runs = {
  'histories': ['--histories', '40'],
  'histories repeat': ['--seed', '501', '--histories', '3', '--repeat'],
  'replicas without a position': ['--only', 'change-shard,slow-sync,old-history,reused-address',
    '--histories', '12'],
  'leases': ['--only', 'cut,cut-bus,cut-one-way,no-dial,short-pause', '--histories', '8'],
  'restarts': ['--only', 'power-off,restart,shard-restart,aof-restarts', '--histories', '24'],
  'files of two shards': ['--only', 'mixed-files', '--histories', '3'],
  'seeds that lead to a cluster': ['--only', 'fresh-nodes,foreign-cluster', '--histories', '8'],
  'steps of a slot migration': classic + ['--only', 'move-slots', '--seed', '3', '--sweep', '19'],
  'steps of a move by keys': classic + ['--only', 'move-keys', '--seed', '2', '--sweep', '19'],
  'steps of a first slot': classic + ['--only', 'first-keys', '--sweep', '47'],
  'a paused target of a first slot': classic + ['--only', 'first-keys', '--seed', '15', '--sweep',
    '44'],
  'steps of a scale-in': classic + ['--only', 'scale-in', '--sweep', '47'],
  'steps of a committed migration': consensus + ['--only', 'move-slots', '--sweep', '127'],
  'steps of a committed move by keys': consensus + ['--only', 'move-keys', '--sweep', '127'],
  'leaders, stores and switches': ['--only', 'leader,lost-store,switch', '--histories', '12'],
  'named nodes without disks': consensus + ['--names', '--only', 'wipe,rolling-restart',
    '--histories', '6'],
  'changes of the shape': ['--shape', '--histories', '10'],
  'shared settings': ['--shared', '--histories', '9'],
  'the way in': ['--way-in', '--histories', '20'],
  'from Redis': ['--from-redis', '--histories', '40'],
  'a standby cluster': ['--standby', '--histories', '4'],
  'a switch with one direction cut': ['--standby', '--story', 'switch-one-way'],
  'a loss at the site that yields': ['--standby', '--story', 'switch-loss'],
  'a power cut at the active site': ['--standby', '--story', 'power-cut,power-cut', '--seed', '9',
    '--histories', '3', '--reach', 'stopped-standby-follows'],
  'a restart check that a standby meets': ['--standby', '--story', 'quick-restart,quick-restart',
    '--histories', '3'],
  'a new pair after a switch': ['--standby', '--story', 'switch,pair-again'],
  'an active site with old disks': ['--standby', '--story', 'old-disks,promote-active'],
  'WAIT while a first snapshot loads': ['--standby', '--seed', '1798918718905'],
  'standalone client mode': ['--standalone', '--backup', '--histories', '12'],
  'pinned databases': ['--pinned', '--backup', '--histories', '12'],
  'pinned databases while the shape changes': ['--pinned', '--shape', '--histories', '4'],
  'clients of proxy-port': ['--proxy', '--seed', '400', '--histories', '4'],
  'proxy-port while the shape changes': ['--proxy', '--shape', '--only', 'maintenance', '--point',
    '0'],
  'synchronous clients of proxy-port': ['--proxy', '--sync', '--only', 'maintenance', '--point',
    '1'],
  'a cache whose primary reboots unknown': ['--proxy', '--sync', '--seed', '3253'],
  'a client that leaves while its hop opens': ['--proxy', '--sync', '--seed', '3235'],
  'a client that leaves before its hop opens': ['--proxy', '--sync', '--seed', '12000'],
  'a script on a hop without a lease': ['--proxy', '--seed', '5043'],
  'restores': ['--restore', '--histories', '12'],
  'JSON documents': ['--documents', '--backup', '--histories', '12'],
  'queries': ['--queries', '--histories', '12', '--reach', 'graph-searched'],
  'graphs from their file': ['--queries', '--only', 'restart,power-off,rolling-restart', '--histories',
    '12', '--reach', 'graph-from-file'],
  'a cut that heals after a probe': ['--script', 'healed-after-probe', '--histories', '4', '--reach',
    'audit-meets-lost-member'],
  'queries through proxy-port': ['--queries', '--proxy', '--only', 'kill,cut-bus,failover,move-slots',
    '--histories', '6'],
  'queries while the shape changes': ['--queries', '--shape', '--histories', '4'],
  'queries beside moves by keys': ['--queries', '--only', 'move-keys,first-keys', '--histories', '12'],
  'queries at the steps of a move by keys': ['--queries', '--only', 'move-keys', '--sweep', '47'],
  'lost voters and shards': ['--only', 'lost-voters,lost-shard', '--histories', '6'],
  'a successor that restarts': ['--only', 'successor-restarts', '--histories', '6'],
  'an heir that restarts': ['--only', 'heir-restarts', '--histories', '4'],
  'a move in an abandoned group': ['--only', 'move-in-doubt', '--point', '5', '--histories', '3'],
  'a stalled stream': ['--script', 'stalled-stream', '--histories', '4'],
  'a stalled stream in classic mode': ['--script', 'stalled-stream-classic', '--histories', '4'],
  'a spilled full sync': ['--script', 'spilled-sync', '--histories', '12', '--reach',
    'replica-gets-spilled-stream'],
  'a spilled full sync in classic mode': ['--script', 'spilled-sync-classic', '--histories', '6',
    '--reach', 'spill-ends-full-sync'],
  'a spilled full sync with synchronous clients': ['--script', 'spilled-sync-synchronous', '--seed',
    '4', '--histories', '6', '--reach', 'replica-gets-spilled-stream'],
  'a spilled slot migration': ['--script', 'spilled-move', '--histories', '12', '--reach',
    'target-gets-spilled-changes'],
  'finds writes without voters': ['--only', 'cut', '--histories', '30', '--plant',
    'writes-unanswered'],
  'finds an endless wait': ['--outage', '--histories', '30', '--plant', 'old-copy-waits'],
  'finds a primary that is given up': ['--outage', '--histories', '30', '--plant',
    'restarted-replica-wins'],
  'links that wait for a proof': ['--credential', '--histories', '10'],
  'cuts of backups': ['--backup', '--histories', '10'],
  'finds an expired hold': ['--backup', '--histories', '10', '--plant', 'expired-hold'],
  'rollbacks': ['--only', 'cut,old-history', '--histories', '6', '--reach', 'rollback-is-saved'],
  'finds a silent rollback': ['--only', 'cut,old-history', '--histories', '20', '--plant',
    'silent-rollback'],
  'full syncs without room': ['--tight', '--seed', '9', '--histories', '20', '--reach',
    'offloaded-replica-syncs'],
  'steps of an offload': consensus + ['--tight', '--only', 'offload', '--sweep', '5', '--reach',
    'offloaded-replica-restarts'],
  'steps of an offload in classic mode': classic + ['--tight', '--only', 'offload', '--seed', '2',
    '--sweep', '5', '--reach', 'old-data-return'],
  'old data that cannot be saved': ['--tight', '--only', 'offload', '--point', '176', '--histories',
    '6', '--reach', 'old-data-given-up'],
  'rollbacks without room': ['--tight', '--only', 'cut,old-history', '--histories', '6', '--reach',
    'rollback-is-saved'],
  'synchronous histories without room': ['--tight', '--sync', '--histories', '6'],
  'finds an offloaded primary': ['--tight', '--only', 'offload', '--point', '44', '--histories', '20',
    '--plant', 'offloaded-stands'],
  'finds a kept replication id': classic + ['--only', 'aof-restarts', '--histories', '5',
    '--plant', 'kept-replication-id', '--expect', 'in sync with other data'],
  'finds a snapshot that misses a change': classic + ['--only', 'move-slots', '--histories', '20',
    '--seed', '9', '--plant', 'snapshot-misses-change'],
  'finds a promotion below the minimum': ['--only', 'unreplicated', '--histories', '10', '--plant',
    'no-minimum'],
  'finds a source that is not fenced': ['--only', 'forced-move', '--histories', '10', '--plant',
    'unstarted-source'],
  'finds set-beats-primary': ['--script', 'crash-ahead-of-set', '--plant', 'set-beats-primary'],
  'synchronous histories': ['--sync', '--histories', '10'],
  'synchronous histories without leases': ['--sync', '--only', 'stopped-clock,false-evidence',
    '--histories', '4'],
  'synchronous histories through power cuts': ['--sync', '--only', 'blackout', '--histories', '4'],
  'synchronous histories in standalone client mode': ['--sync', '--standalone', '--histories', '4'],
  'synchronous histories while the shape changes': ['--sync', '--shape', '--histories', '3'],
}
planned_or_cut = ['--proxy', '--only', 'maintenance,failover,shutdown,rolling-restart,cut']
# Seeds that have once found a bug: the name, the options, the seed, and the coverage mark that the
# history must reach (tests/hooks/marks.h). A seed that has drifted is replaced by a script below.
pinned_seeds = [
  ['a promotion that is lost with a sole voter', ['--only', 'lost-promotion'], '5',
    'lost-promotion-taken-back'],
  ['an old FAIL of a former primary', ['--sync'], '1798303528109', 'old-fail-of-new-primary'],
  ['a replica syncs before the winner is polled', ['--outage', '--mode', 'consensus'], '1390',
    'replica-syncs-before-winner-is-polled'],
  ['an empty node takes back a lost promotion', ['--only', 'lost-promotion'], '68',
    'empty-primary-awaits-former'],
  ['a crash between two saves of nodes.conf', [], '1798855453992', 'marker-outlasts-older-save'],
  ['a replica has a write that its primary had not synced', [], '1799071076160',
    'replica-disproves-complete-primary'],
  ['the successor of a wiped primary loses power', [], '1798727087424',
    'empty-shard-lacks-primary'],
  ['a planned failover just after an outage', ['--proxy'], '2',
    'new-primary-after-outage'],
  ['maintenance just after an outage', planned_or_cut, '3', 'new-primary-after-outage'],
  ['a new node has a hop to a primary that loses power', ['--proxy', '--only', 'first-slot,storm'],
    '2', 'hop-to-confirmed-process'],
  ['SPUBLISH reaches a primary that has just stepped down', planned_or_cut, '4',
    'hop-publishes-at-replica'],
  ['a member answers a probe while its bus is cut', ['--proxy'], '1799095100992',
    'question-after-answered-probe'],
  ['an AOF tears after a SELECT, before the first record of its keys',
    ['--pinned', '--proxy', '--mode', 'consensus'], '1799140192300', 'aof-tears-before-first-record'],
]
foreach pinned : pinned_seeds
  deep_runs += {pinned[0]: pinned[1] + ['--seed', pinned[2], '--reach', pinned[3]]}
endforeach
# The scripts of scripts.c, each with the coverage mark that it must reach.
foreach script, mark : {
    'torn-increment': 'aof-epoch-only-in-base',
    'torn-increment-of-source': 'aof-epoch-only-in-base',
    'torn-select': 'torn-write-has-select',
    'promoted-snapshot': 'restart-after-first-write',
    'lost-first-record': 'first-record-and-aof-lost',
    'unfinished-base': 'heir-lacks-aof-base',
    'second-heir': 'second-heir-is-asked',
    'late-wait': 'wait-counts-restarted-replica',
    'late-reply': 'reply-outlives-its-author',
    'late-reply-after-move': 'late-reply-follows-next-owner',
    'promoted-orphans': 'promoted-replica-has-loaded-orphans',
    'former-without-quorum': 'former-primary-awaits-quorum',
    'stale-report': 'report-is-older-than-link',
    'move-after-loss': 'slot-moves-after-holders-were-given-up',
    'idle-blackout': 'blackout-after-annotations',
    'stop-ahead-of-set': 'stopped-primary-has-more',
    'stop-now-ahead-of-set': 'stopped-primary-has-more',
    'crash-ahead-of-set': 'crashed-primary-has-more',
    'newest-without-quorum': 'newer-copy-cannot-stand-yet',
    'newest-outside-set': 'newer-copy-outside-set',
    'deposed-returns': 'old-copy-awaits-unheard-sibling',
    'old-header': 'old-header-of-first-target',
    'late-hand-over': 'stopping-primary-replaced-late',
    'stalled-disks': 'failover-gets-no-commit',
    'cut-during-switch': 'switching-primary-replaced',
    'late-list': 'list-later-than-founder',
    'lost-commit': 'rescue-lacks-lost-commit',
    'undecided-source': 'part-at-undecided-source',
    'slow-promotion': 'query-meets-slow-promotion',
    'slow-sole-voter': 'query-meets-slow-sole-voter',
    'unheard-publisher': 'unheard-publisher-ends',
    'key-on-both-nodes': 'key-differs-at-source-and-target',
  }
  deep_runs += {'script ' + script: ['--script', script, '--reach', mark]}
endforeach
# The plant, the kind of fault that finds it, and the first seed to try.
foreach plant : [['asynchronous', 'cut', '1'], ['outsider-elected', 'outsider', '1'],
    ['member-by-node-id', 'outsider', '1'], ['ack-by-node-id', 'restored-successor', '98'],
    ['removal-before-commit', 'set-in-doubt', '1'], ['addition-after-commit', 'set-in-doubt', '1'],
    ['read-without-barrier', 'stopped-clock', '1'], ['sync-from-lower-epoch', 'stale-replica', '14']]
  deep_runs += {'finds ' + plant[0]: ['--sync', '--plant', plant[0], '--only', plant[1], '--seed',
    plant[2], '--histories', '30']}
endforeach
# The same for the retry rules of the proxy, its WAIT, caches and subscribers.
foreach plant : [['retry-by-error-text', 'maintenance', '1'], ['retry-in-doubt', 'kill', '1'],
    ['runs-after-not-run', 'maintenance', '2'], ['new-map-at-once', 'maintenance', '2'],
    ['wait-any-tenure', 'cut,partition,cut-one-way', '3'], ['keeps-cache', 'kill', '1'],
    ['invalidates-early', 'pause', '1'], ['keeps-subscribers', 'cut-bus', '1'],
    ['publish-under-lease', 'first-message', '1'], ['ignores-idle-lease', 'idle-crash', '1']]
  deep_runs += {'finds ' + plant[0]: ['--proxy', '--plant', plant[0], '--only', plant[1], '--seed',
    plant[2], '--histories', '30'] + (plant[1] == 'maintenance' ? ['--point', '2'] : [])}
endforeach
# The same for queries across shards.
foreach plant, kind : {'slot-counted-twice': 'move-slots', 'slot-left-out': 'first-slot',
    'stale-key': 'kill', 'edit-keeps-no-old-value': 'failover',
    'replaced-primary-answers': 'cut-bus'}
  deep_runs += {'finds ' + plant: ['--queries', '--plant', plant, '--only', kind, '--histories', '30']}
endforeach
# The same for reads from replicas.
replica_reads = ['--replica-reads', '--reach', 'read-at-replica']
deep_runs += {
  'reads from replicas': replica_reads + ['--proxy', '--histories', '8'],
  'queries from replicas': replica_reads + ['--queries', '--histories', '8'],
  'reads and queries from replicas while the shape changes': replica_reads + ['--proxy', '--queries',
    '--shape', '--histories', '3'],
  'reads from replicas at the steps of a move': replica_reads + ['--proxy', '--queries', '--only',
    'move-slots', '--sweep', '83'],
  'finds omits-for-replica': ['--replica-reads', '--queries', '--plant', 'omits-for-replica', '--only',
    'bad-replica', '--histories', '30'],
}
foreach plant, kind : {'earlier-question': 'bad-replica', 'ahead-of-stream': 'bad-replica',
    'replicas-clock': 'bad-replica', 'write-overtakes-read': 'bad-replica',
    'confirms-leaseless': 'cut-with-replica', 'confirms-undecided': 'move-past-replica',
    'ignores-slot-mark': 'move-past-replica'}
  deep_runs += {'finds ' + plant: ['--replica-reads', '--proxy', '--plant', plant, '--only', kind,
    '--histories', '30']}
endforeach
# Each of these is found by the script of doubt.c that has its number.
point = 0
foreach plant : ['source-resumes', 'target-discards', 'source-revision', 'target-revision',
    'restarted-serves']
  deep_runs += {'finds ' + plant: ['--only', 'move-in-doubt', '--point', point.to_string(),
    '--histories', '30', '--plant', plant]}
  point += 1
endforeach
foreach name, arguments : deep_runs
  is_search = '--sweep' in arguments or '--plant' in arguments
  suites = ['sim']
  suites += is_search or '--histories' in arguments ? ['long'] : []
  suites += '--plant' in arguments ? ['plants'] : []
  test('deep ' + name, deep_program, args: arguments, timeout: 600, suite: suites)
  if '--histories' in arguments and not is_search # the last --histories counts
    test('deep ' + name + ', short', deep_program, args: arguments + ['--histories', '2'],
      timeout: 600, suite: ['sim', 'short'])
  endif
endforeach
# The plants of a standby cluster, each with a story that finds it at once.
foreach plant, story : {
    'yield-times-out': 'switch-unheard',
    'yield-ignores-replicas': 'switch-unreplicated',
    'standby-ignores-slots': 'move',
    'standby-ignores-losses': 'active-loss',
    'standby-never-stops': 'power-cut',
    'standby-counts': 'standby-ahead',
    'foreign-epoch': 'standby-failover,standby-failover,move,freeze,standby-failover',
    'minimum-stays': 'move,active-loss,standby-failover',
  }
  test('deep finds ' + plant, deep_program, timeout: 600, suite: ['sim', 'plants', 'long'],
    args: ['--standby', '--story', story, '--plant', plant, '--histories', '10'])
endforeach

hooks_env = process_env
hooks_env.set('EIR_SIM', sim_program.full_path())
hooks_env.set('EIR_DEEP', deep_program.full_path())
test('sim/hooks', python, suite: ['sim', long_if_sanitized], env: hooks_env, timeout: 120,
  args: [files('../../hooks/test_hooks.py')], depends: process_programs + [sim_program, deep_program])
