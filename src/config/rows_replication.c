/* Options of replication, for both sides of the stream. */
#include "config/internal.h"

/* clang-format off */
static const struct config_word propagation_words[] = {
    { "ignore", CONFIG_PROPAGATION_IGNORE },
    { "panic", CONFIG_PROPAGATION_PANIC },
    { "panic-on-replicas", CONFIG_PROPAGATION_PANIC_ON_REPLICAS },
    { NULL, 0 },
};

static const struct config_word load_words[] = {
    { "disabled", CONFIG_LOAD_DISABLED },
    { "on-empty-db", CONFIG_LOAD_ON_EMPTY },
    { "swapdb", CONFIG_LOAD_SWAP },
    { "flush-before-load", CONFIG_LOAD_FLUSH },
    { NULL, 0 },
};

static const struct config_word compression_words[] = {
    { "no", CONFIG_COMPRESSION_NO },
    { "yes", CONFIG_COMPRESSION_YES },
    { "lz4", CONFIG_COMPRESSION_LZ4 },
    { "zstd", CONFIG_COMPRESSION_ZSTD },
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "replicaof", .alias = "slaveof", .kind = &config_primary, CONFIG_FIELD(replicaof),
      .preset = "", .max = 65535, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_REPLICATION,
      .text = "Host and port of the primary to replicate from.",
      .more = "It is not allowed in cluster mode. If the primary requires authentication, also set "
              "primaryauth and primaryuser." },
    { .name = "primaryuser", .alias = "masteruser", .kind = &config_text, CONFIG_FIELD(primaryuser),
      .preset = "", .flags = CONFIG_SECRET, .area = CONFIG_AREA_REPLICATION,
      .text = "ACL user for authenticating to the primary; empty means the default user." },
    { .name = "primaryauth", .alias = "masterauth", .kind = &config_any_bytes,
      CONFIG_FIELD(primaryauth),
      .preset = "", .flags = CONFIG_SECRET, .area = CONFIG_AREA_REPLICATION,
      .text = "Password for authenticating to the primary, and to the target of a slot migration.",
      .more = "Eir nodes of one cluster that share requirepass or cluster-secret need none." },
    { .name = "standby-user", .kind = &config_text, CONFIG_FIELD(standby.user),
      .preset = "", .flags = CONFIG_SECRET | CONFIG_OURS, .area = CONFIG_AREA_REPLICATION,
      .text = "ACL user for authenticating to the other site; empty means the default user.",
      .more = "That user needs `+ping +replconf +psync`." },
    { .name = "standby-auth", .kind = &config_any_bytes, CONFIG_FIELD(standby.auth),
      .preset = "", .flags = CONFIG_SECRET | CONFIG_OURS, .area = CONFIG_AREA_REPLICATION,
      .text = "Password for authenticating to the other site.",
      .more = "Every node of the active and of the standby cluster needs it." },
    { .name = "replica-serve-stale-data", .alias = "slave-serve-stale-data", .kind = &config_bool,
      CONFIG_FIELD(replica_serve_stale_data), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Serves possibly stale reads while the link to the primary is down. With no, they "
              "get an error." },
    { .name = "replica-read-only", .alias = "slave-read-only", .kind = &config_bool,
      CONFIG_FIELD(replica_read_only), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Rejects writes from clients on a replica." },
    { .name = "replica-priority", .alias = "slave-priority", .kind = &config_int,
      CONFIG_FIELD(replica_priority), .preset = "100", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Priority for promotion by Sentinel, which prefers lower values; 0 means never.",
      .more = "With cluster-client-mode standalone, 0 is the same as cluster-replica-no-failover, "
              "and among other values the replica with the most data wins." },
    { .name = "replica-announced", .kind = &config_bool, CONFIG_FIELD(replica_announced),
      .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Lets Sentinel report this replica to clients." },
    { .name = "replica-announce-ip", .alias = "slave-announce-ip", .kind = &config_text,
      CONFIG_FIELD(replica_announce_ip), .preset = "", .area = CONFIG_AREA_ANNOUNCE,
      .text = "IP address that a replica reports to its primary instead of its own." },
    { .name = "replica-announce-port", .alias = "slave-announce-port", .kind = &config_int,
      CONFIG_FIELD(replica_announce_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Port that a replica reports to its primary instead of its own." },
    { .name = "replica-ignore-maxmemory", .alias = "slave-ignore-maxmemory", .kind = &config_bool,
      CONFIG_FIELD(replica_ignore_maxmemory), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Leaves eviction to the primary." },
    { .name = "replica-ignore-disk-write-errors", .kind = &config_bool,
      CONFIG_FIELD(replica_ignore_disk_write_errors), .preset = "no",
      .area = CONFIG_AREA_REPLICATION,
      .text = "Keeps replicating when disk writes fail.",
      .unused = "a replica always keeps replicating" },
    { .name = "replica-lazy-flush", .alias = "slave-lazy-flush", .kind = &config_bool,
      CONFIG_FIELD(replica_lazy_flush), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Frees the old data in a background thread during a full sync.",
      .unused = "the old data is served until the sync is complete, and freed then" },
    { .name = "propagation-error-behavior", .kind = &config_enum,
      CONFIG_FIELD(propagation_error_behavior), .preset = "ignore", .words = propagation_words,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Whether the server exits when a command from the primary or the AOF fails.",
      .more = "With panic-on-replicas it exits only for a command from the primary, on a read-only "
              "replica. The error is always logged and counted. Even with ignore, a write that "
              "cannot be applied causes a full sync, or stops the start: see "
              "docs/troubleshooting.md." },
    { .name = "min-replicas-to-write", .alias = "min-slaves-to-write", .kind = &config_int,
      CONFIG_FIELD(min_replicas_to_write), .preset = "0", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Rejects writes unless at least this many replicas are connected and within "
              "min-replicas-max-lag; 0 disables the check.",
      .more = "This limits data loss when the primary fails, but does not prevent it: writes are "
              "still acknowledged before replicas have them." },
    { .name = "min-replicas-max-lag", .alias = "min-slaves-max-lag", .kind = &config_int,
      CONFIG_FIELD(min_replicas_max_lag_s), .preset = "10", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Maximum seconds since a replica's last acknowledgement for it to count towards "
              "min-replicas-to-write." },
    { .name = "repl-backlog-size", .kind = &config_memory, CONFIG_FIELD(repl_backlog_size_bytes),
      .preset = "10485760", .min = 1, .max = INT64_MAX, .least = 16384, .most = INT64_MAX,
      .flags = CONFIG_NOT_AS_GIVEN, .area = CONFIG_AREA_REPLICATION,
      .text = "Bytes of the replication stream kept for replicas that reconnect; the minimum is 16 "
              "KiB.",
      .more = "A replica that has missed no more than this resumes with a partial sync; otherwise "
              "it needs a full sync." },
    { .name = "repl-backlog-ttl", .kind = &config_int, CONFIG_FIELD(repl_backlog_ttl_s),
      .preset = "3600", .max = INT64_MAX, .most = CONFIG_SECONDS_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds without any replica after which the backlog is freed; 0 means never." },
    { .name = "repl-disable-tcp-nodelay", .kind = &config_bool,
      CONFIG_FIELD(repl_disable_tcp_nodelay), .preset = "no", .area = CONFIG_AREA_REPLICATION,
      .text = "Sends the replication stream in fewer, larger packets, with more delay.",
      .unused = "the stream is always sent at once" },
    { .name = "repl-diskless-sync", .kind = &config_bool, CONFIG_FIELD(repl_diskless_sync),
      .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Streams the snapshot of a full sync while it is produced. With no, it is completed "
              "first and sent with its length in front." },
    { .name = "repl-diskless-sync-delay", .kind = &config_int,
      CONFIG_FIELD(repl_diskless_sync_delay_s), .preset = "5", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds for which a full sync waits for more replicas to join it. The wait ends "
              "early if no other replica is expected.",
      .more = "There is no delay during automatic cluster formation." },
    { .name = "repl-diskless-sync-max-replicas", .kind = &config_int,
      CONFIG_FIELD(repl_diskless_sync_max_replicas), .preset = "0", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Number of waiting replicas at which a full sync starts before the delay ends; 0 "
              "always waits for the delay." },
    { .name = "repl-spill-limit", .kind = &config_memory, CONFIG_FIELD(repl_spill_limit_bytes),
      .preset = "8589934592", .max = INT64_MAX, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Bytes that may wait in temporary files for all full syncs, slot migrations and "
              "backups of this node together; 0 never uses the disk.",
      .more = "The files hold what a receiver has not read of its snapshot, and the writes since. "
              "They take at most half of the free disk space. Without them, a snapshot slows to "
              "its slowest receiver and buffers up to 1 GB in memory, and the writes are subject "
              "to the client-output-buffer-limit of replicas. Beyond that, the transfer fails.",
      .shown = "8gb" },
    { .name = "repl-compression", .kind = &config_enum, CONFIG_FIELD(repl_compression),
      .preset = "no", .words = compression_words, .area = CONFIG_AREA_REPLICATION,
      .text = "Compresses full syncs, the replication stream and slot migrations with LZ4 (yes, "
              "lz4), if it is set on both nodes.",
      .more = "zstd is accepted, and also means LZ4. Open links are not affected. CLIENT KILL TYPE "
              "replica reconnects them without a full sync." },
    { .name = "repl-throttling-enabled", .kind = &config_bool,
      CONFIG_FIELD(unused.repl_throttling_enabled), .preset = "no", .area = CONFIG_AREA_REPLICATION,
      .text = "Slows writers down when a replica nears its output buffer limit.",
      .unused = "a replica that falls too far behind is disconnected, and writers go on" },
    { .name = "repl-diskless-load", .kind = &config_enum, CONFIG_FIELD(repl_diskless_load),
      .preset = "disabled", .words = load_words, .area = CONFIG_AREA_REPLICATION,
      .text = "How a replica loads a full sync: from a file, or directly from the socket.",
      .unused = "a replica always loads from the socket and keeps its old data until the sync is "
                "complete: in memory, or on disk if its container has no room for both" },
    { .name = "repl-mptcp", .kind = &config_bool, CONFIG_FIELD(repl_mptcp), .preset = "no",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_REPLICATION,
      .text = "Connects to the primary by Multipath TCP.",
      .unused = "connections always use plain TCP" },
    { .name = "repl-ping-replica-period", .alias = "repl-ping-slave-period", .kind = &config_int,
      CONFIG_FIELD(repl_ping_replica_period_s), .preset = "10", .min = 1, .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds between the pings that a primary sends to its replicas." },
    { .name = "repl-timeout", .kind = &config_int, CONFIG_FIELD(repl_timeout_s), .preset = "60",
      .min = 1, .max = INT32_MAX, .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds without traffic after which a primary or replica closes the replication "
              "link.",
      .more = "It must be longer than repl-ping-replica-period, or idle links time out." },
    { .name = "dual-channel-replication-enabled", .kind = &config_bool,
      CONFIG_FIELD(dual_channel_replication_enabled), .preset = "no",
      .area = CONFIG_AREA_REPLICATION,
      .text = "Sends the snapshot and the stream of a full sync over separate connections.",
      .unused = "a full sync uses one connection" },
};
/* clang-format on */

const struct config_table config_table_replication = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "REPLICATION",
    .intro = "A primary can have any number of replicas. Replication is asynchronous: a write is "
             "acknowledged before replicas have it, unless the client waits for them with WAIT.",
};
