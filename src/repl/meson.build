repl_lib = static_library('eir_repl',
  files(
    'attempt_log.c',
    'backlog.c',
    'effects.c',
    'follower.c',
    'older_replicas.c',
    'primary.c',
    'refusal.c',
    'replconf.c',
    'replica.c',
    'replica_words.c',
    'resync.c',
    'snapshot.c',
    'stream.c',
    'transfer.c',
  ),
  include_directories: src_inc, dependencies: [resp_dep, base_dep])
repl_dep = declare_dependency(link_with: repl_lib, include_directories: src_inc, dependencies: [resp_dep, base_dep])
