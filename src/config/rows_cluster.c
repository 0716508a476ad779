/* Options of the cluster, those of Valkey and our own. */
#include "config/internal.h"

/* clang-format off */
static const struct config_word save_behaviour_words[] = {
    { "sync", CONFIG_SAVE_SYNC },
    { "best-effort", CONFIG_SAVE_BEST_EFFORT },
    { NULL, 0 },
};

static const struct config_word endpoint_words[] = {
    { "ip", CONFIG_ENDPOINT_IP },
    { "hostname", CONFIG_ENDPOINT_HOSTNAME },
    { "unknown-endpoint", CONFIG_ENDPOINT_UNKNOWN },
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "cluster-enabled", .kind = &config_bool, CONFIG_FIELD(cluster_enabled),
      .preset = "no", .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_CLUSTER,
      .text = "Makes this server a node of a cluster.",
      .more = "Without it this is a single server, or a plain primary or replica." },
    { .name = "cluster-config-file", .kind = &config_text, CONFIG_FIELD(cluster_config_file),
      .preset = "nodes.conf", .check = config_check_nodes_file, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_CLUSTER,
      .text = "File in which the node itself keeps what it knows of the cluster; not to be "
              "edited.",
      .more = "Each node of a cluster needs a file of its own." },
    { .name = "cluster-config-save-behavior", .kind = &config_enum,
      CONFIG_FIELD(cluster_config_save_behavior), .preset = "sync", .words = save_behaviour_words,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Whether a node that cannot write that file stops, or goes on and tries again." },
    { .name = "cluster-port", .kind = &config_int, CONFIG_FIELD(cluster_port), .preset = "0",
      .max = 65535, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_CLUSTER,
      .text = "Port of the cluster bus; 0 is the client port plus 10000." },
    { .name = "cluster-node-timeout", .kind = &config_int, CONFIG_FIELD(cluster_node_timeout_ms),
      .preset = "15000", .max = INT64_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "Milliseconds without an answer after which a node is suspected to have failed.",
      .more = "Nearly all times of the cluster follow from it. A primary whose process dies is "
              "replaced sooner than that, when the system that it ran on says so; a primary that "
              "falls silent is given this long at most." },
    { .name = "cluster-silence-timeout", .kind = &config_int,
      CONFIG_FIELD(cluster_silence_timeout_ms),
      .preset = "2000", .max = INT32_MAX, .flags = CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "Milliseconds without an answer to heartbeats after which a primary is replaced.",
      .more = "A primary that is cut off stops writing after 0.8 of it. One that is only busy is "
              "given 30 seconds. With 0, and towards Valkey nodes, cluster-node-timeout rules "
              "alone. Set it above the longest pause of your machines and network." },
    { .name = "cluster-databases", .kind = &config_int, CONFIG_FIELD(cluster_databases),
      .preset = "1", .min = 1, .max = INT32_MAX, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_CLUSTER,
      .text = "How many databases a node of a cluster has." },
    { .name = "cluster-require-full-coverage", .kind = &config_bool,
      CONFIG_FIELD(cluster_require_full_coverage), .preset = "yes", .area = CONFIG_AREA_CLUSTER,
      .text = "Stops serving when any slot has no owner.",
      .more = "With no, the slots that are covered go on being served." },
    { .name = "cluster-allow-reads-when-down", .kind = &config_bool,
      CONFIG_FIELD(cluster_allow_reads_when_down), .preset = "no", .area = CONFIG_AREA_CLUSTER,
      .text = "Answers reads of own slots while the cluster is down." },
    { .name = "cluster-allow-pubsubshard-when-down", .kind = &config_bool,
      CONFIG_FIELD(cluster_allow_pubsubshard_when_down), .preset = "yes",
      .area = CONFIG_AREA_CLUSTER,
      .text = "Serves shard channels while the cluster is down." },
    { .name = "cluster-allow-replica-migration", .kind = &config_bool,
      CONFIG_FIELD(cluster_allow_replica_migration), .preset = "yes", .area = CONFIG_AREA_CLUSTER,
      .text = "Lets a replica move to a primary that has none, and a primary follow the one that "
              "took its last slot." },
    { .name = "cluster-migration-barrier", .kind = &config_int,
      CONFIG_FIELD(cluster_migration_barrier), .preset = "1", .max = INT32_MAX,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Replicas that a primary must keep for one of them to move away." },
    { .name = "cluster-replica-no-failover", .alias = "cluster-slave-no-failover",
      .kind = &config_bool, CONFIG_FIELD(cluster_replica_no_failover), .preset = "no",
      .area = CONFIG_AREA_CLUSTER,
      .text = "Keeps this replica from taking over by itself." },
    { .name = "cluster-replica-validity-factor", .alias = "cluster-slave-validity-factor",
      .kind = &config_int, CONFIG_FIELD(cluster_replica_validity_factor), .preset = "10",
      .max = INT32_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "How old a replica's data may be for it to take over, in node timeouts beyond the "
              "ping period; 0 sets no limit." },
    { .name = "cluster-manual-failover-timeout", .kind = &config_int,
      CONFIG_FIELD(cluster_manual_failover_timeout_ms), .preset = "5000", .min = 1,
      .max = INT32_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "Milliseconds in which a failover by hand must be done.",
      .more = "For CLUSTER FAILOVER FORCE they begin when a primary that cannot be reached has "
              "stopped for certain." },
    { .name = "cluster-blacklist-ttl", .kind = &config_int, CONFIG_FIELD(cluster_blacklist_ttl_s),
      .preset = "60", .min = INT64_MIN, .max = INT64_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "Seconds for which a node that was forgotten is not learned again from gossip "
              "of Valkey nodes; from others it is not until CLUSTER MEET." },
    { .name = "cluster-link-sendbuf-limit", .kind = &config_memory,
      CONFIG_FIELD(cluster_link_sendbuf_limit_bytes), .preset = "0", .max = INT64_MAX,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Bytes that may wait on a link of the bus before it is closed; 0 sets no limit." },
    { .name = "cluster-announce-ip", .kind = &config_text, CONFIG_FIELD(cluster_announce_ip),
      .preset = "", .check = config_check_announced_ip, .area = CONFIG_AREA_ANNOUNCE,
      .text = "Address that this node tells others, where they see another one than it does "
              "itself.",
      .more = "For nodes behind address translation or in containers. Ports may be given below." },
    { .name = "cluster-announce-port", .kind = &config_int, CONFIG_FIELD(cluster_announce_port),
      .preset = "0", .max = 65535, .area = CONFIG_AREA_ANNOUNCE,
      .text = "Client port that this node tells others; 0 is the real one." },
    { .name = "cluster-announce-tls-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_tls_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "TLS port that this node tells others; 0 is the real one." },
    { .name = "cluster-announce-bus-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_bus_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Bus port that this node tells others; 0 is the real one." },
    { .name = "cluster-announce-hostname", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_hostname), .preset = "", .check = config_check_hostname,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Host name that this node tells clients." },
    { .name = "cluster-announce-human-nodename", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_human_nodename), .preset = "", .check = config_check_nodename,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Name of this node for people, shown in logs beside its id." },
    { .name = "cluster-announce-client-ipv4", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_client_ipv4), .preset = "", .check = config_check_ipv4,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "IPv4 address for clients that came over IPv4." },
    { .name = "cluster-announce-client-ipv6", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_client_ipv6), .preset = "", .check = config_check_ipv6,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "IPv6 address for clients that came over IPv6." },
    { .name = "cluster-announce-client-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_client_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Client port that clients are told, where other nodes use another one; 0 is the "
              "same." },
    { .name = "cluster-announce-client-tls-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_client_tls_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "TLS port that clients are told, where other nodes use another one; 0 is the same." },
    { .name = "cluster-preferred-endpoint-type", .kind = &config_enum,
      CONFIG_FIELD(cluster_preferred_endpoint_type), .preset = "ip", .words = endpoint_words,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "What redirects and CLUSTER SLOTS name first: address, host name, or nothing." },
    { .name = "cluster-slot-stats-enabled", .kind = &config_bool,
      CONFIG_FIELD(cluster_slot_stats_enabled), .preset = "no", .area = CONFIG_AREA_CLUSTER,
      .text = "Counts CPU time and bytes of each slot for CLUSTER SLOT-STATS." },
    { .name = "cluster-slot-migration-log-max-len", .kind = &config_int,
      CONFIG_FIELD(cluster_slot_migration_log_max_len), .preset = "1000", .max = INT64_MAX,
      .area = CONFIG_AREA_CLUSTER,
      .text = "How many finished slot migrations are remembered." },
    { .name = "slot-migration-max-failover-repl-bytes", .kind = &config_memory_signed,
      CONFIG_FIELD(slot_migration_max_failover_repl_bytes), .preset = "0", .min = -1,
      .max = INT64_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "Bytes that the target of a slot migration may lag for the source to pause; -1 "
              "sets no limit." },
    { .name = "cluster-seeds", .kind = &config_seed_list, CONFIG_FIELD(cluster_seeds), .preset = "",
      .flags = CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "Where to look for the nodes to form a cluster with: host:port, or "
              "host:port@busport, of any of them, this one included.",
      .more = "Nodes that start fresh, with the same name and the same shape, find each other "
              "through their seeds and form the cluster without an operator. If a seed leads to "
              "a cluster that exists, they join it, unless it has another cluster-name. Names are "
              "looked up again at each try, so addresses may change. An example: \"cluster-seeds "
              "node-0:7000 node-1:7000 node-2:7000\"." },
    { .name = "cluster-shards", .kind = &config_int, CONFIG_FIELD(cluster_shards), .preset = "0",
      .max = 16384, .flags = CONFIG_IMMUTABLE | CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "How many primaries a cluster that forms itself has; 0 leaves forming it to an "
              "operator.",
      .more = "All nodes of one cluster must say the same. With fewer than three, no majority "
              "can vote a replica into the place of a primary that failed." },
    { .name = "cluster-replicas-per-shard", .kind = &config_int,
      CONFIG_FIELD(cluster_replicas_per_shard), .preset = "0", .max = 100,
      .flags = CONFIG_IMMUTABLE | CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "How many replicas each primary of a cluster that forms itself has.",
      .more = "A cluster is formed by shards x (replicas + 1) nodes; those that come later "
              "become replicas where one is missing." },
    { .name = "cluster-secret", .kind = &config_list, CONFIG_FIELD(cluster_secret), .preset = "",
      .flags = CONFIG_OURS | CONFIG_SECRET, .area = CONFIG_AREA_SECRET,
      .text = "Up to two secrets that nodes prove to each other on the bus: the first is proved, "
              "both are accepted.",
      .more = "Proved nodes need no user to replicate or move slots. Nothing is encrypted by it: "
              "see docs/encryption.md." },
    { .name = "cluster-secret-file", .kind = &config_text, CONFIG_FIELD(cluster_secret_file),
      .preset = "", .flags = CONFIG_OURS, .area = CONFIG_AREA_SECRET,
      .text = "A file that holds them instead, one a line; it is read every two seconds." },
    { .name = "cluster-secret-required", .kind = &config_bool,
      CONFIG_FIELD(cluster_secret_required), .preset = "no", .flags = CONFIG_OURS,
      .area = CONFIG_AREA_SECRET | CONFIG_AREA_CLUSTER,
      .text = "Refuses links of the bus that do not prove the secret.",
      .more = "Unless a line says otherwise, a node with a secret starts with yes if it is fresh "
              "and has cluster-shards, or if it was yes when the node last ran." },
    { .name = "cluster-name", .kind = &config_text, CONFIG_FIELD(cluster_name), .preset = "",
      .check = config_check_cluster_name, .flags = CONFIG_IMMUTABLE | CONFIG_OURS,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Name that all nodes of a cluster that forms itself share, to keep neighbours "
              "apart." },
};
/* clang-format on */

const struct config_table config_table_cluster = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "CLUSTER",
};
