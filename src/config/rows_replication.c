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
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "replicaof", .alias = "slaveof", .kind = &config_primary, CONFIG_FIELD(replicaof),
      .preset = "", .max = 65535, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_REPLICATION,
      .text = "Host and port of the primary whose copy this server is; not in a cluster.",
      .more = "In a cluster the nodes arrange this among themselves, and a line here is refused. "
              "The user and the password for a primary that asks for them stand below." },
    { .name = "primaryuser", .alias = "masteruser", .kind = &config_text, CONFIG_FIELD(primaryuser),
      .preset = "", .flags = CONFIG_SECRET, .area = CONFIG_AREA_REPLICATION,
      .text = "User as whom to log in at the primary; empty is the default user." },
    { .name = "primaryauth", .alias = "masterauth", .kind = &config_any_bytes,
      CONFIG_FIELD(primaryauth),
      .preset = "", .flags = CONFIG_SECRET, .area = CONFIG_AREA_REPLICATION,
      .text = "Password for the primary, and for the target of a slot move.",
      .more = "Eir nodes of one cluster that share requirepass or cluster-secret need none." },
    { .name = "replica-serve-stale-data", .alias = "slave-serve-stale-data", .kind = &config_bool,
      CONFIG_FIELD(replica_serve_stale_data), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Answers reads from old data while there is no link to the primary; else with an "
              "error." },
    { .name = "replica-read-only", .alias = "slave-read-only", .kind = &config_bool,
      CONFIG_FIELD(replica_read_only), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Refuses writes of clients on a replica." },
    { .name = "replica-priority", .alias = "slave-priority", .kind = &config_int,
      CONFIG_FIELD(replica_priority), .preset = "100", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "The lower, the sooner a replica is promoted by Sentinel; 0 never is." },
    { .name = "replica-announced", .kind = &config_bool, CONFIG_FIELD(replica_announced),
      .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Lets Sentinel tell clients of this replica." },
    { .name = "replica-announce-ip", .alias = "slave-announce-ip", .kind = &config_text,
      CONFIG_FIELD(replica_announce_ip), .preset = "", .area = CONFIG_AREA_ANNOUNCE,
      .text = "Address that a replica names to its primary instead of its own." },
    { .name = "replica-announce-port", .alias = "slave-announce-port", .kind = &config_int,
      CONFIG_FIELD(replica_announce_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Port that a replica names to its primary instead of its own." },
    { .name = "replica-ignore-maxmemory", .alias = "slave-ignore-maxmemory", .kind = &config_bool,
      CONFIG_FIELD(replica_ignore_maxmemory), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Leaves eviction to the primary." },
    { .name = "replica-ignore-disk-write-errors", .kind = &config_bool,
      CONFIG_FIELD(replica_ignore_disk_write_errors), .preset = "no",
      .area = CONFIG_AREA_REPLICATION,
      .text = "Goes on replicating when the disk refuses writes.",
      .unused = "a replica goes on in any case" },
    { .name = "replica-lazy-flush", .alias = "slave-lazy-flush", .kind = &config_bool,
      CONFIG_FIELD(replica_lazy_flush), .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Frees the old data on another thread when a full sync replaces them.",
      .unused = "the old data are served until the new ones are complete, and freed then" },
    { .name = "propagation-error-behavior", .kind = &config_enum,
      CONFIG_FIELD(propagation_error_behavior), .preset = "ignore", .words = propagation_words,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Whether a command from the primary or the AOF that fails here ends the process.",
      .more = "panic-on-replicas: only a command from the primary, on a read-only replica. In "
              "any case it is logged and counted: see docs/failover.md." },
    { .name = "min-replicas-to-write", .alias = "min-slaves-to-write", .kind = &config_int,
      CONFIG_FIELD(min_replicas_to_write), .preset = "0", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Replicas that must be connected and not lag, or writes are refused; 0 asks for "
              "none.",
      .more = "This bounds what can be lost when the primary dies, it does not exclude it: "
              "writes that are on their way count as acknowledged." },
    { .name = "min-replicas-max-lag", .alias = "min-slaves-max-lag", .kind = &config_int,
      CONFIG_FIELD(min_replicas_max_lag_s), .preset = "10", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds of silence up to which a replica does not lag." },
    { .name = "repl-backlog-size", .kind = &config_memory, CONFIG_FIELD(repl_backlog_size_bytes),
      .preset = "10485760", .min = 1, .max = INT64_MAX, .least = 16384, .most = INT64_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Bytes of the stream that are kept for replicas that come back; less than 16 KiB "
              "is not possible.",
      .more = "A replica that was away for as long as this many bytes took to write goes on "
              "where it stopped; one that was away longer needs a full sync." },
    { .name = "repl-backlog-ttl", .kind = &config_int, CONFIG_FIELD(repl_backlog_ttl_s),
      .preset = "3600", .max = INT64_MAX, .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds without any replica after which the stream is dropped; 0 keeps it." },
    { .name = "repl-disable-tcp-nodelay", .kind = &config_bool,
      CONFIG_FIELD(repl_disable_tcp_nodelay), .preset = "no", .area = CONFIG_AREA_REPLICATION,
      .text = "Sends the stream in fewer, larger packets, later.",
      .unused = "the stream is always sent at once" },
    { .name = "repl-diskless-sync", .kind = &config_bool, CONFIG_FIELD(repl_diskless_sync),
      .preset = "yes", .area = CONFIG_AREA_REPLICATION,
      .text = "Sends a full sync to the replicas while it is made; else with its size in front." },
    { .name = "repl-diskless-sync-delay", .kind = &config_int,
      CONFIG_FIELD(repl_diskless_sync_delay_s), .preset = "5", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds for which a full sync waits for more replicas to join it; the wait ends "
              "early when there is nothing to wait for.",
      .more = "Fresh nodes of a cluster that forms itself do not wait." },
    { .name = "repl-diskless-sync-max-replicas", .kind = &config_int,
      CONFIG_FIELD(repl_diskless_sync_max_replicas), .preset = "0", .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Replicas that start a full sync at once when they are together; 0 waits for the "
              "delay." },
    { .name = "repl-spill-limit", .kind = &config_memory, CONFIG_FIELD(repl_spill_limit_bytes),
      .preset = "8589934592", .max = INT64_MAX, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Bytes of a full sync that may wait for slow replicas in a file without a name; 0 "
              "never uses the disk.",
      .more = "Past it, or where the disk refuses, the slowest replica sets the pace and up to "
              "1 GB waits in memory; past that the sync fails and begins anew.",
      .shown = "8gb" },
    { .name = "repl-compression", .kind = &config_enum, CONFIG_FIELD(repl_compression),
      .preset = "no", .words = compression_words, .area = CONFIG_AREA_REPLICATION,
      .text = "Compresses full syncs, the replication stream and slots on the move with LZ4 (yes, "
              "lz4), between nodes that both have it set.",
      .more = "A link keeps the form that it began with; CLIENT KILL TYPE replica begins new ones, "
              "without a full sync." },
    { .name = "repl-diskless-load", .kind = &config_enum, CONFIG_FIELD(repl_diskless_load),
      .preset = "disabled", .words = load_words, .area = CONFIG_AREA_REPLICATION,
      .text = "How a replica loads a full sync: through a file, or straight from the socket into "
              "fresh tables.",
      .unused = "a replica always loads from the socket and keeps its old data until the new "
                "ones are complete" },
    { .name = "repl-mptcp", .kind = &config_bool, CONFIG_FIELD(repl_mptcp), .preset = "no",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_REPLICATION,
      .text = "Connects to the primary by Multipath TCP.",
      .unused = "connections are plain TCP here" },
    { .name = "repl-ping-replica-period", .alias = "repl-ping-slave-period", .kind = &config_int,
      CONFIG_FIELD(repl_ping_replica_period_s), .preset = "10", .min = 1, .max = INT32_MAX,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds between pings of the primary in the stream." },
    { .name = "repl-timeout", .kind = &config_int, CONFIG_FIELD(repl_timeout_s), .preset = "60",
      .min = 1, .max = INT32_MAX, .area = CONFIG_AREA_REPLICATION,
      .text = "Seconds of silence after which primary and replica take each other for gone.",
      .more = "Must be longer than repl-ping-replica-period, or quiet replicas are taken for "
              "dead." },
    { .name = "dual-channel-replication-enabled", .kind = &config_bool,
      CONFIG_FIELD(dual_channel_replication_enabled), .preset = "no",
      .area = CONFIG_AREA_REPLICATION,
      .text = "Sends snapshot and stream of a full sync over two connections.",
      .unused = "a full sync uses one connection" },
};
/* clang-format on */

const struct config_table config_table_replication = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "REPLICATION",
    .intro = "One primary feeds any number of replicas. Replication is asynchronous: a write is "
             "acknowledged before replicas have it, unless the client waits for them with WAIT.",
};
