/* Options of the cluster, those of Valkey and our own. */
#include "config/internal.h"

/* A lease lasts 0.8 timeouts and is renewed several times within that. With much less, no lease and
 * no leader would last, and a shared value could never be changed back. */
#define TIMEOUT_LEAST_MS 100
/* Timeouts have 32 bits on the bus, and are multiplied by cluster-replica-validity-factor. */
#define TIMEOUT_MOST_MS INT32_MAX
/* The metadata must pass, with up to 512 KB of shared settings. */
#define SENDBUF_LEAST_BYTES MIB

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

static const struct config_word consensus_words[] = {
    { "auto", CONFIG_CONSENSUS_AUTO },
    { "yes", CONFIG_CONSENSUS_YES },
    { "no", CONFIG_CONSENSUS_NO },
    { NULL, 0 },
};

static const struct config_word voters_words[] = {
    { "primaries", CONFIG_VOTERS_PRIMARIES },
    { "replicas", CONFIG_VOTERS_REPLICAS },
    { NULL, 0 },
};

static const struct config_word loss_words[] = {
    { "auto", CONFIG_LOSS_AUTO },
    { "yes", CONFIG_LOSS_YES },
    { "no", CONFIG_LOSS_NO },
    { NULL, 0 },
};

static const struct config_word client_mode_words[] = {
    { "cluster", CONFIG_CLIENTS_CLUSTER },
    { "standalone", CONFIG_CLIENTS_STANDALONE },
    { NULL, 0 },
};

static const struct config_word no_failover_words[] = {
    { "no", CONFIG_NO_FAILOVER_NO },
    { "yes", CONFIG_NO_FAILOVER_YES },
    { "if-empty", CONFIG_NO_FAILOVER_IF_EMPTY },
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "cluster-enabled", .kind = &config_bool, CONFIG_FIELD(cluster_enabled),
      .preset = "no", .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_CLUSTER,
      .text = "Runs the server as a cluster node.",
      .more = "With no, it is a standalone primary or replica." },
    { .name = "cluster-client-mode", .kind = &config_enum,
      CONFIG_FIELD(standalone.cluster_client_mode), .preset = "cluster", .words = client_mode_words,
      .flags = CONFIG_IMMUTABLE | CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "What clients see of a cluster node: a cluster, or a standalone server.",
      .more = "With standalone the cluster has one shard, and any keys can be used together. The "
              "option databases applies instead of cluster-databases. With cluster-seeds, the "
              "shape defaults to one primary and two replicas. See docs/standalone.md." },
    { .name = "cluster-config-file", .kind = &config_text, CONFIG_FIELD(cluster_config_file),
      .preset = "nodes.conf", .check = config_check_nodes_file, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_CLUSTER,
      .text = "File in which the node saves its view of the cluster. Do not edit it.",
      .more = "Each node needs its own file. Consensus mode keeps a second one beside it, with the "
              "suffix .meta." },
    { .name = "cluster-config-save-behavior", .kind = &config_enum,
      CONFIG_FIELD(cluster_config_save_behavior), .preset = "sync", .words = save_behaviour_words,
      .area = CONFIG_AREA_CLUSTER,
      .text = "What a node does when it cannot save its role, slots or vote: exit (sync), or "
              "keep running and retry (best-effort). Meanwhile it may answer CLUSTERDOWN. "
              "A replica with keys always keeps running, and so does a node that only lacks "
              "disk space, inodes or file descriptors." },
    { .name = "cluster-port", .kind = &config_int, CONFIG_FIELD(cluster_port), .preset = "0",
      .max = 65535, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_CLUSTER,
      .text = "Port of the cluster bus; 0 means the client port plus 10000." },
    { .name = "cluster-node-timeout", .kind = &config_int, CONFIG_FIELD(cluster_node_timeout_ms),
      .preset = "15000", .max = INT64_MAX, .least = TIMEOUT_LEAST_MS, .most = TIMEOUT_MOST_MS,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Milliseconds without a reply after which a node is suspected to have failed "
              "(PFAIL).",
      .more = "Most other cluster timeouts are derived from it. A crashed primary is replaced "
              "sooner if its host refuses connections. For an unresponsive primary this is the "
              "upper limit; see cluster-silence-timeout." },
    { .name = "cluster-silence-timeout", .kind = &config_int,
      CONFIG_FIELD(cluster_silence_timeout_ms),
      .preset = "2000", .max = INT32_MAX, .least = TIMEOUT_LEAST_MS, .most = TIMEOUT_MOST_MS,
      .flags = CONFIG_OURS | CONFIG_ZERO_IS_OFF, .area = CONFIG_AREA_CLUSTER,
      .text = "Heartbeat timeout: milliseconds without a heartbeat reply after which a primary is "
              "replaced.",
      .more = "An isolated primary stops accepting writes after 0.8 times this value. A primary "
              "that is only busy gets 30 seconds. With 0, and for Valkey nodes, only "
              "cluster-node-timeout applies. Set it above the longest pause of your hosts and "
              "network." },
    { .name = "cluster-consensus", .kind = &config_enum, CONFIG_FIELD(cluster_consensus),
      .preset = "auto", .words = consensus_words, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Whether up to seven voters of any role decide failovers and slot moves (consensus "
              "mode): auto, yes or no.",
      .more = "In consensus mode a cluster of any number of shards fails over, but all writes stop "
              "while a majority of the voters is down. With auto it is used by clusters that "
              "formed automatically or have a witness. One node with yes switches it on for the "
              "whole cluster, and one with no switches it off unless another says yes. Every node "
              "must support it. CLUSTER CONSENSUS shows the mode and the reason." },
    { .name = "cluster-voter-preference", .kind = &config_enum,
      CONFIG_FIELD(cluster_voter_preference), .preset = "primaries", .words = voters_words,
      .flags = CONFIG_OURS | CONFIG_ALWAYS_SHARED, .area = CONFIG_AREA_CLUSTER,
      .text = "Which nodes vote first if not all can, and so can go on without the others: "
              "primaries or replicas.",
      .more = "It is the same on all nodes. The file is read when consensus mode begins; after "
              "that, CONFIG SET changes it. A cluster that Eir 0.3 has founded has replicas." },
    { .name = "cluster-voter-only", .kind = &config_bool, CONFIG_FIELD(cluster_voter_only),
      .preset = "no", .flags = CONFIG_IMMUTABLE | CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "Makes this node a witness: it votes in consensus mode, and never holds data.",
      .more = "It appears as a primary without slots. With a witness on a third machine, one "
              "primary and one replica can fail over." },
    { .name = "cluster-accept-loss", .kind = &config_enum, CONFIG_FIELD(cluster_accept_loss),
      .preset = "auto", .words = loss_words, .area = CONFIG_AREA_CLUSTER,
      .flags = CONFIG_OURS | CONFIG_ALWAYS_SHARED,
      .text = "Whether a shard serves again without an absent node that may have newer data: auto, "
              "yes or no.",
      .more = "With auto it does so after a bounded wait, if its primary or a recent replica runs. "
              "With yes, for caches, it does so with any data or none, after a minute at most. "
              "With no it waits for that node or for an operator. In consensus mode the value is "
              "the same on all nodes." },
    { .name = "cluster-sync-copies", .kind = &config_int, CONFIG_FIELD(synchronous.copies),
      .preset = "0", .max = 16, .flags = CONFIG_OURS | CONFIG_ALWAYS_SHARED,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Least number of nodes, the primary included, that must have a write before a "
              "synchronous command is answered; 0 refuses synchronous commands.",
      .more = "It needs consensus mode, and is the same on all nodes. See docs/synchronous.md." },
    { .name = "cluster-sync-default", .kind = &config_bool, CONFIG_FIELD(synchronous.is_default),
      .preset = "no", .flags = CONFIG_OURS | CONFIG_ALWAYS_SHARED, .area = CONFIG_AREA_CLUSTER,
      .text = "Makes the commands of all connections synchronous, unless they send CLIENT SYNC "
              "OFF.",
      .more = "It needs cluster-sync-copies, and is the same on all nodes." },
    { .name = "cluster-databases", .kind = &config_int, CONFIG_FIELD(cluster_databases),
      .preset = "1", .min = 1, .max = INT32_MAX, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Number of databases in cluster mode." },
    { .name = "cluster-pinned-databases", .kind = &config_database_set,
      CONFIG_FIELD(cluster_pinned_databases), .preset = "",
      .flags = CONFIG_OURS | CONFIG_IMMUTABLE, .area = CONFIG_AREA_CLUSTER,
      .text = "Databases that keep all their keys in one slot, as numbers and ranges such as "
              "1-15,20.",
      .more = "Commands, transactions and scripts may combine any keys of such a database. It "
              "exists even if its number is not below cluster-databases. Give all nodes the same "
              "value. It has no effect without a cluster or in standalone client mode." },
    { .name = "cluster-require-full-coverage", .kind = &config_bool,
      CONFIG_FIELD(cluster_require_full_coverage), .preset = "yes", .area = CONFIG_AREA_CLUSTER,
      .text = "Stops serving all keys while any slot has no owner.",
      .more = "With no, slots that have an owner are still served." },
    { .name = "cluster-allow-reads-when-down", .kind = &config_bool,
      CONFIG_FIELD(cluster_allow_reads_when_down), .preset = "no", .area = CONFIG_AREA_CLUSTER,
      .text = "Serves reads for this node's slots while the cluster is down." },
    { .name = "cluster-allow-pubsubshard-when-down", .kind = &config_bool,
      CONFIG_FIELD(cluster_allow_pubsubshard_when_down), .preset = "yes",
      .area = CONFIG_AREA_CLUSTER,
      .text = "Serves shard channels while the cluster is down." },
    { .name = "cluster-allow-replica-migration", .kind = &config_bool,
      CONFIG_FIELD(cluster_allow_replica_migration), .preset = "yes", .area = CONFIG_AREA_CLUSTER,
      .text = "Lets a replica move to a primary that has no replicas, and lets a primary become a "
              "replica of the node that took its last slot." },
    { .name = "cluster-migration-barrier", .kind = &config_int,
      CONFIG_FIELD(cluster_migration_barrier), .preset = "1", .max = INT32_MAX,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Number of replicas that a primary must be left with for one of its replicas to move "
              "to another primary." },
    { .name = "cluster-replica-no-failover", .alias = "cluster-slave-no-failover",
      .kind = &config_enum, CONFIG_FIELD(cluster_replica_no_failover), .preset = "no",
      .words = no_failover_words, .area = CONFIG_AREA_CLUSTER,
      .text = "Disables automatic failover to this replica: always (yes), or until it has "
              "completed a sync (if-empty).",
      .more = "Such a replica wins no election anyway. With if-empty it is also not promoted when "
              "the primary is gone and cluster-accept-loss would let the shard serve without "
              "data." },
    { .name = "cluster-replica-priority", .kind = &config_int,
      CONFIG_FIELD(cluster_replica_priority), .preset = "0", .max = UINT32_MAX,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Of replicas that have the same data when their primary fails, the one with the "
              "lowest value is elected. A replica with more data always comes first.",
      .more = "It is ignored while a replica of Valkey takes part, and when a "
              "primary hands over or has restarted. CLUSTER FAILOVER chooses a replica at any "
              "time." },
    { .name = "cluster-replica-validity-factor", .alias = "cluster-slave-validity-factor",
      .kind = &config_int, CONFIG_FIELD(cluster_replica_validity_factor), .preset = "10",
      .max = INT32_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "Maximum age of a replica's data for an automatic failover, in node timeouts on top "
              "of repl-ping-replica-period; 0 means no limit." },
    { .name = "cluster-manual-failover-timeout", .kind = &config_int,
      CONFIG_FIELD(cluster_manual_failover_timeout_ms), .preset = "5000", .min = 1,
      .max = INT32_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "Milliseconds within which a manual failover must complete.",
      .more = "For CLUSTER FAILOVER FORCE the time starts once an unreachable primary is certain "
              "to have stopped writing." },
    { .name = "cluster-blacklist-ttl", .kind = &config_int, CONFIG_FIELD(cluster_blacklist_ttl_s),
      .preset = "60", .min = INT64_MIN, .max = INT64_MAX, .most = CONFIG_SECONDS_MAX,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Seconds for which gossip from Valkey nodes cannot re-add a node after CLUSTER "
              "FORGET. Gossip from Eir nodes never re-adds it; use CLUSTER MEET." },
    { .name = "cluster-link-sendbuf-limit", .kind = &config_memory,
      CONFIG_FIELD(cluster_link_sendbuf_limit_bytes), .preset = "0", .max = INT64_MAX,
      .least = SENDBUF_LEAST_BYTES, .most = INT64_MAX, .flags = CONFIG_ZERO_IS_OFF,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Unsent bytes on a cluster bus link at which the link is closed; 0 means no limit." },
    { .name = "cluster-announce-ip", .kind = &config_text, CONFIG_FIELD(cluster_announce_ip),
      .preset = "", .check = config_check_announced_ip, .area = CONFIG_AREA_ANNOUNCE,
      .text = "IP address that this node advertises, if others reach it at an address other than "
              "its own.",
      .more = "Use it behind NAT or in containers, together with the announced ports below." },
    { .name = "cluster-announce-port", .kind = &config_int, CONFIG_FIELD(cluster_announce_port),
      .preset = "0", .max = 65535, .area = CONFIG_AREA_ANNOUNCE,
      .text = "Client port that this node advertises; 0 means the port it listens on." },
    { .name = "cluster-announce-tls-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_tls_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "TLS port that this node advertises; 0 means the port it listens on." },
    { .name = "cluster-announce-bus-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_bus_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Cluster bus port that this node advertises; 0 means the port it listens on." },
    { .name = "cluster-announce-hostname", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_hostname), .preset = "", .check = config_check_hostname,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Host name that this node advertises to clients." },
    { .name = "cluster-announce-human-nodename", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_human_nodename), .preset = "", .check = config_check_nodename,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Human-readable name of this node, shown in logs beside its id." },
    { .name = "cluster-announce-client-ipv4", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_client_ipv4), .preset = "", .check = config_check_ipv4,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "IPv4 address advertised to clients that connect over IPv4." },
    { .name = "cluster-announce-client-ipv6", .kind = &config_text,
      CONFIG_FIELD(cluster_announce_client_ipv6), .preset = "", .check = config_check_ipv6,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "IPv6 address advertised to clients that connect over IPv6." },
    { .name = "cluster-announce-client-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_client_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Port advertised to clients, if it differs from the one that other nodes use; 0 "
              "means the same port." },
    { .name = "cluster-announce-client-tls-port", .kind = &config_int,
      CONFIG_FIELD(cluster_announce_client_tls_port), .preset = "0", .max = 65535,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "TLS port advertised to clients, if it differs from the one that other nodes use; 0 "
              "means the same port." },
    { .name = "cluster-preferred-endpoint-type", .kind = &config_enum,
      CONFIG_FIELD(cluster_preferred_endpoint_type), .preset = "ip", .words = endpoint_words,
      .area = CONFIG_AREA_ANNOUNCE,
      .text = "Endpoint given in redirects and CLUSTER SLOTS: the IP address, the host name, or "
              "none." },
    { .name = "cluster-slot-stats-enabled", .kind = &config_bool,
      CONFIG_FIELD(cluster_slot_stats_enabled), .preset = "no", .area = CONFIG_AREA_CLUSTER,
      .text = "Collects CPU time and network bytes per slot for CLUSTER SLOT-STATS." },
    { .name = "cluster-slot-migration-log-max-len", .kind = &config_int,
      CONFIG_FIELD(cluster_slot_migration_log_max_len), .preset = "1000", .max = INT64_MAX,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Number of finished slot migrations that are kept for CLUSTER GETSLOTMIGRATIONS." },
    { .name = "slot-migration-max-failover-repl-bytes", .kind = &config_memory_signed,
      CONFIG_FIELD(slot_migration_max_failover_repl_bytes), .preset = "0", .min = -1,
      .max = INT64_MAX, .area = CONFIG_AREA_CLUSTER,
      .text = "The source of a slot migration pauses writes for the handover once the target lags "
              "by at most this many bytes; -1 means no limit." },
    { .name = "cluster-seeds", .kind = &config_seed_list, CONFIG_FIELD(cluster_seeds), .preset = "",
      .flags = CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "Addresses at which to find the other nodes of the cluster, as host:port or "
              "host:port@busport. The list may include this node.",
      .more = "Empty nodes with the same cluster-name, cluster-shards and "
              "cluster-replicas-per-shard find each other through their seeds and form a cluster "
              "automatically. If a seed belongs to an existing cluster, they join it, unless it "
              "has another cluster-name. Host names are resolved again on each attempt, so "
              "addresses may change. Example: \"cluster-seeds node-0:7000 node-1:7000 "
              "node-2:7000\"." },
    { .name = "cluster-shards", .kind = &config_int, CONFIG_FIELD(cluster_shards), .preset = "0",
      .max = 16384, .flags = CONFIG_IMMUTABLE | CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "Number of primaries for automatic cluster formation; 0 leaves formation to the "
              "operator.",
      .more = "It must be the same on all nodes that form the cluster. The cluster grows when "
              "most members have been restarted with a higher value; only CLUSTER SCALE shrinks "
              "it. Automatic failover needs at least three nodes, or three primaries with "
              "cluster-consensus no, because a majority must vote." },
    { .name = "cluster-replicas-per-shard", .kind = &config_int,
      CONFIG_FIELD(cluster_replicas_per_shard), .preset = "0", .max = 100,
      .flags = CONFIG_IMMUTABLE | CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "Number of replicas per primary for automatic cluster formation.",
      .more = "Formation needs shards x (replicas + 1) nodes. Nodes that join later become "
              "replicas of primaries that lack one. A higher value takes effect as one of "
              "cluster-shards does." },
    { .name = "cluster-rebalance", .kind = &config_bool, CONFIG_FIELD(cluster_rebalance),
      .preset = "no", .flags = CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "Moves slots automatically to even out how full and how busy the shards are, and "
              "spreads the primaries over the hosts by planned failovers.",
      .more = "It takes effect when most members have it, and needs consensus mode. CLUSTER PLAN "
              "shows what it would move, also while it is off." },
    { .name = "cluster-secret", .kind = &config_list, CONFIG_FIELD(cluster_secret), .preset = "",
      .flags = CONFIG_OURS | CONFIG_SECRET, .area = CONFIG_AREA_SECRET,
      .text = "One or two shared secrets that authenticate nodes on the cluster bus. A node "
              "authenticates with the first and accepts both.",
      .more = "Authenticated nodes need no ACL user to replicate or migrate slots. The secret does "
              "not encrypt traffic: see docs/security.md." },
    { .name = "cluster-secret-file", .kind = &config_text, CONFIG_FIELD(cluster_secret_file),
      .preset = "", .flags = CONFIG_OURS, .area = CONFIG_AREA_SECRET,
      .text = "File that holds the cluster secrets, one per line, instead of cluster-secret. It is "
              "read again every two seconds." },
    { .name = "cluster-secret-required", .kind = &config_bool,
      CONFIG_FIELD(cluster_secret_required), .preset = "no", .flags = CONFIG_OURS,
      .area = CONFIG_AREA_SECRET | CONFIG_AREA_CLUSTER,
      .text = "Rejects cluster bus links that do not authenticate with the secret.",
      .more = "If it is not set explicitly, a node with a secret starts with yes when it is new "
              "and has cluster-shards, or when it was yes in the node's previous run." },
    { .name = "cluster-share", .kind = &config_name_list, CONFIG_FIELD(cluster_share),
      .preset = "", .flags = CONFIG_OURS, .area = CONFIG_AREA_CLUSTER,
      .text = "What is the same on all nodes: users, functions, and names of options.",
      .more = "A command on any node changes it everywhere. It needs consensus mode, and "
              "cluster-secret-required or tls-cluster. See docs/shared-settings.md." },
    { .name = "cluster-name", .kind = &config_text, CONFIG_FIELD(cluster_name), .preset = "",
      .check = config_check_cluster_name, .flags = CONFIG_IMMUTABLE | CONFIG_OURS,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Name shared by all nodes of an automatically formed cluster, so that neighbouring "
              "clusters do not merge." },
    { .name = "cluster-member-name", .kind = &config_text, CONFIG_FIELD(cluster_member_name),
      .preset = "", .check = config_check_member_name, .flags = CONFIG_IMMUTABLE | CONFIG_OURS,
      .area = CONFIG_AREA_CLUSTER,
      .text = "Name of this node that outlives its files, such as the name of its pod. At most one "
              "process with this name may run at a time.",
      .more = "In consensus mode, a node that starts without its files under the name of a member "
              "takes that member's vote and shard, and the old node id is removed." },
};
/* clang-format on */

const struct config_table config_table_cluster = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "CLUSTER",
};
