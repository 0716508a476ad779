# eir-cli, eir-benchmark, eir-check, and the generator of the reference.
#
#   cli/        eir-cli: main, the prompt and the modes
#   cluster/    the subcommands of eir-cli --cluster
#   local/      eir-cli --cluster local: a cluster on this machine
#   backup/     the formats of a backup: its manifest and its tar stream; finding and reading one
#   client/     what those two share: options, the connection, reply formats, snapshot transfer
#   benchmark/  eir-benchmark
#   check/      eir-check
#   common/     what all programs share

option_table_lib = static_library('eir_option_table', files('common/option_table.c'),
  include_directories: src_inc, dependencies: base_dep)

# The parts of --cluster that need no server, for unit tests and a fuzzer.
cluster_plan_lib = static_library('eir_cluster_plan',
  files('client/cluster_options.c', 'client/members.c', 'client/slots.c', 'cluster/balance.c',
    'cluster/layout.c', 'cluster/recover_plan.c', 'cluster/restore_placement.c'),
  include_directories: src_inc, link_with: option_table_lib, dependencies: base_dep)
cluster_plan_dep = declare_dependency(link_with: cluster_plan_lib, include_directories: src_inc,
  dependencies: base_dep)

backup_format_lib = static_library('eir_backup_format',
  files(
    'backup/manifest.c',
    'backup/skipped.c',
    'backup/stream.c',
  ),
  include_directories: src_inc, dependencies: [cluster_plan_dep, base_dep])
backup_format_dep = declare_dependency(link_with: backup_format_lib, include_directories: src_inc,
  dependencies: [cluster_plan_dep, base_dep])

json_read_lib = static_library('eir_json_read', files('common/json_read.c'),
  include_directories: src_inc, dependencies: base_dep)

# The parsers of --cluster local, for a fuzzer.
local_input_lib = static_library('eir_local_input',
  files('local/mapping.c', 'local/options.c', 'local/state.c', 'local/words.c'),
  include_directories: src_inc, link_with: [json_read_lib, option_table_lib],
  dependencies: [resp_dep, base_dep])
local_input_dep = declare_dependency(link_with: local_input_lib, include_directories: src_inc,
  dependencies: [resp_dep, base_dep])

# What restore and verify need beyond those formats. Without libarchive it is disabled, with all
# that uses it.
backup_read_lib = static_library('eir_backup_read',
  files(
    'backup/archive.c',
    'backup/gzip.c',
    'backup/input.c',
    'backup/listing.c',
    'backup/locate.c',
    'backup/messages.c',
    'backup/nodes_json.c',
    'backup/key_counts.c',
    'backup/parts.c',
    'backup/reader.c',
    'backup/selection.c',
    'backup/survey.c',
    'common/duplicates.c',
  ),
  link_with: json_read_lib, include_directories: src_inc,
  dependencies: [backup_format_dep, persist_dep, os_dep, archive_dep, zlib_dep])
backup_read_dep = declare_dependency(link_with: backup_read_lib, include_directories: src_inc,
  dependencies: [backup_format_dep, persist_dep, os_dep, archive_dep, zlib_dep])

# The parsers of the tools' input, for unit tests and a fuzzer.
tool_input_lib = static_library('eir_tool_input',
  files('cli/requests.c', 'client/context.c', 'common/advice.c', 'common/info_reply.c',
    'common/route.c', 'common/since.c', 'common/uri.c'),
  include_directories: src_inc, link_with: option_table_lib, dependencies: [resp_dep, base_dep])
tool_input_dep = declare_dependency(link_with: tool_input_lib, include_directories: src_inc,
  dependencies: [resp_dep, base_dep])

# The command line of eir-cli, for unit tests.
cli_options_lib = static_library('eir_cli_options', files('client/options.c', 'client/verbs.c'),
  include_directories: src_inc, dependencies: [cluster_plan_dep, tool_input_dep, os_dep])
cli_options_dep = declare_dependency(link_with: cli_options_lib, include_directories: src_inc,
  dependencies: [cluster_plan_dep, tool_input_dep, os_dep])

eir_cli = disabler() # without libedit, the tests that run eir-cli are left out too
if edit_dep.found()
  eir_cli = executable('eir-cli',
    files(
      'cli/bigkeys.c',
      'cli/debug.c',
      'cli/eval.c',
      'cli/help.c',
      'cli/hint.c',
      'cli/hotkeys.c',
      'cli/intrinsic.c',
      'cli/latency.c',
      'cli/listen.c',
      'cli/lru.c',
      'cli/main.c',
      'cli/peers.c',
      'cli/pipe.c',
      'cli/preferences.c',
      'cli/prompt.c',
      'cli/rdb.c',
      'cli/replica.c',
      'cli/run.c',
      'cli/scan.c',
      'cli/script.c',
      'cli/session.c',
      'cli/spectrum.c',
      'cli/stat.c',
      'cli/syntax.c',
      'cli/walk.c',
      'client/command_words.c',
      'client/format.c',
      'client/link.c',
      'client/sync_file.c',
      'client/transfer.c',
      'cluster/addresses.c',
      'cluster/adopt.c',
      'cluster/atomic_move.c',
      'cluster/backup.c',
      'cluster/backup_cut.c',
      'cluster/backup_keep.c',
      'cluster/backup_loss.c',
      'cluster/backup_replace.c',
      'cluster/backup_sync.c',
      'cluster/backup_writer.c',
      'cluster/call.c',
      'cluster/check.c',
      'cluster/check_indexes.c',
      'cluster/console.c',
      'cluster/contact.c',
      'cluster/copies.c',
      'cluster/create.c',
      'cluster/events.c',
      'cluster/fix.c',
      'cluster/import.c',
      'cluster/import_indexes.c',
      'cluster/join.c',
      'cluster/left_out.c',
      'cluster/json.c',
      'cluster/membership.c',
      'cluster/module_keys.c',
      'cluster/move.c',
      'cluster/progress.c',
      'cluster/reach.c',
      'cluster/rebalance.c',
      'cluster/recover.c',
      'cluster/recover_report.c',
      'cluster/recover_survey.c',
      'cluster/replicas.c',
      'cluster/report.c',
      'cluster/request_batch.c',
      'cluster/reshard.c',
      'cluster/restore.c',
      'cluster/restore_indexes.c',
      'cluster/restore_keys.c',
      'cluster/restore_room.c',
      'cluster/restore_send.c',
      'cluster/restore_slots.c',
      'cluster/scale.c',
      'cluster/server.c',
      'cluster/shape.c',
      'cluster/source.c',
      'cluster/standby.c',
      'cluster/standby_compare.c',
      'cluster/standby_follow.c',
      'cluster/standby_report.c',
      'cluster/standby_site.c',
      'cluster/subcommands.c',
      'cluster/targets.c',
      'cluster/usage.c',
      'cluster/verify.c',
      'cluster/view.c',
      'common/json.c',
      'common/resp_client.c',
      'local/announce.c',
      'local/arguments.c',
      'local/ask.c',
      'local/certificates.c',
      'local/demo.c',
      'local/entrypoint.c',
      'local/ready.c',
      'local/form.c',
      'local/isolate.c',
      'local/nodes.c',
      'local/output.c',
      'local/ports.c',
      'local/reset.c',
      'local/run.c',
      'local/settled.c',
      'local/status.c',
      'local/store.c',
      'local/supervise.c',
      'local/up.c',
      'local/verbs.c',
      'local/wait.c',
    ),
    include_directories: src_inc,
    dependencies: [backup_read_dep, cluster_plan_dep, tool_input_dep, resp_dep, os_dep, base_dep,
      cli_options_dep, local_input_dep, edit_dep],
    install: true)
endif

# A library, because unit tests need its parts.
benchmark_lib = static_library('eir_benchmark',
  files(
    'benchmark/cache.c',
    'benchmark/cluster.c',
    'benchmark/compare.c',
    'benchmark/elements.c',
    'benchmark/fairness.c',
    'benchmark/link.c',
    'benchmark/load.c',
    'benchmark/measure.c',
    'benchmark/options.c',
    'benchmark/proxy.c',
    'benchmark/proxy_servers.c',
    'benchmark/replica.c',
    'benchmark/report.c',
    'benchmark/request.c',
    'benchmark/run.c',
    'benchmark/scenarios.c',
    'benchmark/scripts.c',
    'benchmark/search.c',
    'benchmark/search_shards.c',
    'benchmark/search_trial.c',
    'benchmark/server.c',
    'benchmark/snapshot.c',
    'benchmark/sweep.c',
    'benchmark/sweep_rows.c',
    'benchmark/targets.c',
    'benchmark/tests.c',
    'benchmark/threads.c',
    'benchmark/threads_measure.c',
    'benchmark/threads_report.c',
    'benchmark/types.c',
    'benchmark/vector_curve.c',
    'benchmark/vector_file.c',
    'benchmark/vector_set.c',
    'benchmark/vector_trial.c',
    'benchmark/vectors.c',
    'common/json.c',
    'common/resp_client.c',
  ),
  include_directories: src_inc, dependencies: [tool_input_dep, resp_dep, os_dep, base_dep])
benchmark_dep = declare_dependency(link_with: benchmark_lib, include_directories: src_inc,
  dependencies: [tool_input_dep, resp_dep, os_dep, base_dep])

eir_benchmark = executable('eir-benchmark', 'benchmark/main.c', include_directories: src_inc,
  dependencies: [benchmark_dep], install: true)

eir_check = executable('eir-check',
  'common/duplicates.c', 'common/json.c', files(
    'check/aof.c',
    'check/indexes.c',
    'check/main.c',
    'check/metadata.c',
    'check/rdb.c',
    'check/repair.c',
    'check/report.c',
    'check/stats.c',
    'check/support.c',
  ),
  include_directories: src_inc,
  link_with: option_table_lib,
  dependencies: [persist_dep, search_dep, cluster_dep, os_dep, base_dep], install: true)

# The target `reference` writes valkey.conf and docs/reference/ from the tables in the source.
print_options = executable('print-options', 'reference.c', include_directories: src_inc,
  dependencies: [config_dep, base_dep])
reference = meson.project_source_root() / 'tools/reference'
run_target('reference', command: [reference, print_options])
