# eir-cli, eir-benchmark, eir-check; what prints valkey.conf.
# What --cluster decides without a server, for unit tests and a fuzzer.
cluster_plan_lib = static_library('eir_cluster_plan',
  files('cluster_balance.c', 'cluster_layout.c', 'cluster_members.c', 'cluster_options.c',
    'cluster_slots.c'),
  include_directories: src_inc, dependencies: base_dep)
cluster_plan_dep = declare_dependency(link_with: cluster_plan_lib, include_directories: src_inc,
  dependencies: base_dep)

# What reads the tools' input without a server, for unit tests and a fuzzer.
tool_input_lib = static_library('eir_tool_input',
  files('cli_context.c', 'cli_requests.c', 'uri.c'),
  include_directories: src_inc, dependencies: [resp_dep, base_dep])
tool_input_dep = declare_dependency(link_with: tool_input_lib, include_directories: src_inc,
  dependencies: [resp_dep, base_dep])

eir_cli = disabler() # with it, every test that runs it is left out
if edit_dep.found()
  eir_cli = executable('eir-cli',
    files('cli.c', 'cli_format.c', 'cli_help.c', 'cli_link.c', 'cli_options.c', 'cli_pipe.c',
      'cli_run.c', 'cli_session.c', 'prompt.c',
      'cli_bigkeys.c', 'cli_debug.c', 'cli_eval.c', 'cli_hint.c', 'cli_hotkeys.c',
      'cli_intrinsic.c', 'cli_latency.c', 'cli_listen.c', 'cli_lru.c', 'cli_peers.c',
      'cli_preferences.c', 'cli_rdb.c', 'cli_replica.c',
      'cli_scan.c', 'cli_script.c', 'cli_spectrum.c', 'cli_stat.c', 'cli_syntax.c', 'cli_transfer.c', 'cli_walk.c',
      'benchmark_json.c', 'cluster_adopt.c', 'cluster_backup.c', 'cluster_call.c',
      'cluster_check.c', 'cluster_create.c', 'cluster_fix.c', 'cluster_import.c', 'cluster_join.c',
      'cluster_json.c', 'cluster_membership.c', 'cluster_move.c', 'cluster_rebalance.c',
      'cluster_replicas.c',
      'cluster_report.c', 'cluster_reshard.c', 'cluster_server.c', 'cluster_verbs.c',
      'cluster_view.c', 'cluster_voice.c', 'sync_file.c'),
    include_directories: src_inc,
    dependencies: [cluster_plan_dep, tool_input_dep, resp_dep, os_dep, base_dep, edit_dep],
    install: true)
endif

# A library, because unit tests need its parts.
benchmark_lib = static_library('eir_benchmark',
  files(
    'benchmark_cluster.c',
    'benchmark_compare.c',
    'benchmark_elements.c',
    'benchmark_fairness.c',
    'benchmark_json.c',
    'benchmark_link.c',
    'benchmark_load.c',
    'benchmark_measure.c',
    'benchmark_options.c',
    'benchmark_replica.c',
    'benchmark_report.c',
    'benchmark_request.c',
    'benchmark_run.c',
    'benchmark_scenarios.c',
    'benchmark_scripts.c',
    'benchmark_server.c',
    'benchmark_targets.c',
    'benchmark_tests.c',
    'benchmark_types.c',
  ),
  include_directories: src_inc, dependencies: [tool_input_dep, resp_dep, os_dep, base_dep])
benchmark_dep = declare_dependency(link_with: benchmark_lib, include_directories: src_inc,
  dependencies: [tool_input_dep, resp_dep, os_dep, base_dep])

eir_benchmark = executable('eir-benchmark', 'benchmark.c', include_directories: src_inc,
  dependencies: [benchmark_dep], install: true)

eir_check = executable('eir-check',
  'benchmark_json.c', files(
    'check.c',
    'check_aof.c',
    'check_mend.c',
    'check_rdb.c',
    'check_report.c',
    'check_stats.c',
  ),
  include_directories: src_inc, dependencies: [persist_dep, os_dep, base_dep], install: true)

# `ninja -C build valkey.conf` writes the file in the tree anew, from the rows of the options.
reference = executable('reference', 'reference.c', include_directories: src_inc,
  dependencies: [config_dep, base_dep])
run_target('valkey.conf', command: ['sh', '-c', '"$1" > "$2"', 'sh', reference,
  meson.project_source_root() / 'valkey.conf'])
