# eir-cli, eir-benchmark, eir-check; what prints valkey.conf.
# What --cluster decides without a server, for unit tests and a fuzzer.
cluster_plan_lib = static_library('eir_cluster_plan',
  files('cluster/balance.c', 'cluster/layout.c', 'cluster/members.c', 'cluster/options.c',
    'cluster/slots.c'),
  include_directories: src_inc, dependencies: base_dep)
cluster_plan_dep = declare_dependency(link_with: cluster_plan_lib, include_directories: src_inc,
  dependencies: base_dep)

# What reads the tools' input without a server, for unit tests and a fuzzer.
tool_input_lib = static_library('eir_tool_input',
  files('cli/context.c', 'cli/requests.c', 'common/uri.c'),
  include_directories: src_inc, dependencies: [resp_dep, base_dep])
tool_input_dep = declare_dependency(link_with: tool_input_lib, include_directories: src_inc,
  dependencies: [resp_dep, base_dep])

eir_cli = disabler() # with it, every test that runs it is left out
if edit_dep.found()
  eir_cli = executable('eir-cli',
    files('cli/main.c', 'cli/format.c', 'cli/help.c', 'cli/link.c', 'cli/options.c', 'cli/pipe.c',
      'cli/run.c', 'cli/session.c', 'cli/prompt.c',
      'cli/bigkeys.c', 'cli/debug.c', 'cli/eval.c', 'cli/hint.c', 'cli/hotkeys.c',
      'cli/intrinsic.c', 'cli/latency.c', 'cli/listen.c', 'cli/lru.c', 'cli/peers.c',
      'cli/preferences.c', 'cli/rdb.c', 'cli/replica.c',
      'cli/scan.c', 'cli/script.c', 'cli/spectrum.c', 'cli/stat.c', 'cli/syntax.c', 'cli/transfer.c', 'cli/walk.c',
      'common/json.c', 'cluster/adopt.c', 'cluster/backup.c', 'cluster/call.c',
      'cluster/check.c', 'cluster/create.c', 'cluster/fix.c', 'cluster/import.c', 'cluster/join.c',
      'cluster/json.c', 'cluster/membership.c', 'cluster/move.c', 'cluster/rebalance.c',
      'cluster/replicas.c',
      'cluster/report.c', 'cluster/reshard.c', 'cluster/server.c', 'cluster/subcommands.c',
      'cluster/view.c', 'cluster/console.c', 'cli/sync_file.c'),
    include_directories: src_inc,
    dependencies: [cluster_plan_dep, tool_input_dep, resp_dep, os_dep, base_dep, edit_dep],
    install: true)
endif

# A library, because unit tests need its parts.
benchmark_lib = static_library('eir_benchmark',
  files(
    'benchmark/cluster.c',
    'benchmark/compare.c',
    'benchmark/elements.c',
    'benchmark/fairness.c',
    'benchmark/link.c',
    'benchmark/load.c',
    'benchmark/measure.c',
    'benchmark/options.c',
    'benchmark/replica.c',
    'benchmark/report.c',
    'benchmark/request.c',
    'benchmark/run.c',
    'benchmark/scenarios.c',
    'benchmark/scripts.c',
    'benchmark/server.c',
    'benchmark/targets.c',
    'benchmark/tests.c',
    'benchmark/types.c',
    'common/json.c',
  ),
  include_directories: src_inc, dependencies: [tool_input_dep, resp_dep, os_dep, base_dep])
benchmark_dep = declare_dependency(link_with: benchmark_lib, include_directories: src_inc,
  dependencies: [tool_input_dep, resp_dep, os_dep, base_dep])

eir_benchmark = executable('eir-benchmark', 'benchmark/main.c', include_directories: src_inc,
  dependencies: [benchmark_dep], install: true)

eir_check = executable('eir-check',
  'common/json.c', files(
    'check/aof.c',
    'check/main.c',
    'check/rdb.c',
    'check/repair.c',
    'check/report.c',
    'check/stats.c',
  ),
  include_directories: src_inc, dependencies: [persist_dep, os_dep, base_dep], install: true)

# `ninja -C build valkey.conf` writes the file in the tree anew, from the rows of the options.
reference = executable('reference', 'reference.c', include_directories: src_inc,
  dependencies: [config_dep, base_dep])
run_target('valkey.conf', command: ['sh', '-c', '"$1" > "$2"', 'sh', reference,
  meson.project_source_root() / 'valkey.conf'])
