/* Inputs of the cluster core, as plain values: options, facts about the data, and events. */
#ifndef EIR_CLUSTER_STATE_INPUTS_H
#define EIR_CLUSTER_STATE_INPUTS_H

#include "base/buffer.h"
#include "base/close_cause.h"
#include "base/data_epoch.h"
#include "base/err.h"
#include "base/test_hooks.h"
#include "cluster/codec/message.h"
#include "cluster/planner/slot_name.h"
#include "cluster/state/effects.h"
#include "cluster/state/plants.h"

struct cluster;

struct cluster_seed {
    char host[CLUSTER_TEXT_MAX];
    uint16_t port;
    uint16_t bus_port; /* the seed's bus port; 0: derived from `port`, as by CLUSTER MEET */
};

/* The values of the option cluster-consensus. */
enum consensus_setting { CONSENSUS_AUTO, CONSENSUS_YES, CONSENSUS_NO };
enum loss_policy { LOSS_AUTO, LOSS_YES, LOSS_NO }; /* the values of cluster-accept-loss */

/* Every option may change at run time through cluster_configure. */
struct cluster_options {
    time_ms node_timeout_ms;
    time_ms silence_timeout_ms; /* the heartbeat timeout; 0: no heartbeats are sent */
    time_ms manual_failover_timeout_ms;
    time_ms blacklist_ttl_ms;
    time_ms repl_ping_period_ms;
    time_ms ping_interval_ms; /* the time between PINGs to random nodes; 0: a second */
    unsigned gossip_percent;  /* the share of all nodes that a PING gossips about; 0: a tenth */
    int replica_validity_factor;
    int migration_barrier;
    bool allow_replica_migration;
    bool requires_secret; /* peers must prove the cluster secret; also saved in nodes.conf */
    bool require_full_coverage;
    bool replica_no_failover;
    bool no_failover_if_empty;
    uint32_t replica_priority; /* the value of the option cluster-replica-priority */
    /* Whether cluster-voter-preference is "replicas". It applies to a consensus group that this
     * node founds. */
    bool prefers_replica_voters;
    enum consensus_setting consensus;
    /* The option cluster-accept-loss. In consensus mode, the value in the metadata applies
     * instead. */
    enum loss_policy accept_loss;
    bool is_witness;   /* cluster-voter-only: the node votes and holds no data */
    bool rebalances;   /* the option cluster-rebalance is on */
    bool has_secret;   /* cluster-secret is set, whether or not peers are required to know it */
    bool has_password; /* clients must authenticate */
    bool skips_random_ping;  /* for tests: ping peers only when due, and never a random peer */
    bool skips_reconnection; /* for tests: this node does not reconnect a bus link that is down */

    bool TEST_FIELD(is_classic); /* behave as a Valkey node, without the extensions of Eir */

    /* The next fields tell lineage.c whether the node's files may lack acknowledged writes. */
    uint64_t boot_id;       /* identifies this boot of the machine, and is above 1; 0: unknown */
    bool keeps_files;       /* the node has an AOF or save points */
    bool has_aof;           /* the AOF is on, so a crash of the process loses no write */
    bool syncs_every_write; /* the AOF is synced for every write, so a power loss loses none */
    /* The node has no AOF, and its previous process died while saving nodes.conf. */
    bool has_interrupted_record;

    enum cluster_plant TEST_FIELD(plant);

    /* This node's address in the headers of bus messages. If the IP is empty, it is learnt from the
     * connections. */
    struct address announced;
    char hostname[CLUSTER_TEXT_MAX];
    char nodename[CLUSTER_TEXT_MAX];
    char client_ipv4[ADDRESS_IP_SIZE];
    char client_ipv6[ADDRESS_IP_SIZE];
    uint16_t client_port;
    uint16_t client_tls_port;
    char zone[CLUSTER_TEXT_MAX];
    struct standalone_info standalone;
    /* The databases that each keep all their keys in one slot; empty in standalone client mode. */
    struct database_set pinned;

    char name[CLUSTER_TEXT_MAX]; /* cluster-name, which nodes compare when they form a cluster */
    unsigned shards; /* the number of shards to form; 0: the node forms no cluster by itself */
    unsigned replicas_per_shard;
    char member_name[64]; /* cluster-member-name; empty: none */
    /* A dead member is removed after this time. Only tests set it; 0 means ten minutes. */
    time_ms removal_timeout_ms;
    /* The seed nodes to contact. cluster_create and cluster_configure copy the array. */
    const struct cluster_seed *seeds;
    size_t seed_count;
};

/* Test-only switches: act as a Valkey node; enable a deliberate bug. False in release builds. */
#define IS_CLASSIC(cluster)      TEST_HOOK((cluster)->options.is_classic)
#define IS_PLANTED(cluster, bug) TEST_HOOK((cluster)->options.plant == (bug))

/* Links are numbered: outbound ones by the core (odd), accepted ones by the shell (even, never
 * reused). 0 is no link. */
typedef uint64_t link_number;

/* What the node tells the cluster core about its data: whenever these facts change, and before a
 * step that may need them. */
struct cluster_facts {
    uint64_t offset; /* a primary's replication offset, or the offset a replica has processed */
    /* The number of bytes in the replication stream just before `offset` that hold no write of a
     * client: PINGs, and the deletions of expired keys. */
    uint64_t control_size;
    /* The config epoch under which the data were last written. Replicas are ranked by it and
     * `offset`. */
    struct data_epoch epoch;
    char history_id[40]; /* the replication id under which the data's last byte was written */
    /* The offset at which the present replication id began; 0 if there was no earlier id. */
    uint64_t fork_offset;
    /* A replica's replication connection, while primary_check.c has yet to confirm that it leads to
     * the primary; otherwise 0. */
    uint64_t unchecked_connection;
    bool is_in_full_sync; /* replica: a snapshot is coming in */
    bool has_diverged;    /* replica: it could not apply a write of its primary's stream */
    bool imports_slots;   /* this shard is importing slots through CLUSTER MIGRATESLOTS */
    /* Imported slots have yet to be saved in a snapshot, and the last save has not failed. */
    bool saves_imports;
    /* CLUSTER MIGRATESLOTS is moving slots away from this primary, or is about to. */
    bool exports_slots;
    /* On a node without an AOF: 0 if the last snapshot has all writes, or else a nonzero number
     * that identifies that snapshot. */
    uint64_t unsaved_since;
    bool has_keys;    /* this node has at least one key, in any database */
    bool has_indexes; /* this node has at least one search index */
    bool link_is_up;  /* on a replica: the replication link to the primary is up */
    /* On a replica: the monotonic time at which the replication stream was last active; 0:
     * never. */
    time_ms link_active_ms;
    /* The node's data have a replication history: they were synced from a primary, written while
     * this node was a primary, or loaded. */
    bool has_synced;
    bool is_drained;     /* replica: everything that the dead primary sent is applied */
    bool lost_lineage;   /* this primary started without the data that nodes.conf says it had */
    bool has_data_files; /* at startup, the node has found keys, or data files of an earlier run */
    bool lacks_aof;      /* the node read no AOF with data when it started */
    bool has_torn_aof;   /* at startup, the AOF's end was incomplete and was cut off */
    uint64_t aof_offset; /* the AOF would load to at least this replication offset; 0: unknown */
    bool brings_data;    /* at startup: a newly formed cluster is to begin with this node's data */
    bool is_loading;     /* still loading at startup: the fields about the data are not valid yet */
    bool is_offloaded;   /* replica: it has freed its data for a full sync, and counts as loading */
    bool is_stopping;    /* SIGTERM was received */
    /* As a primary this node could not persist writes: its AOF cannot be written or synced or has
     * no base yet, or a snapshot has failed. */
    bool cannot_persist;
    bool lacks_memory;   /* replica: its maxmemory cannot hold the shard, unlike its primary's */
    bool builds_indexes; /* replica: queries would wait for a backfill */
    bool cannot_save;    /* the last save of nodes.conf has failed, so a promotion would hang */
    /* Incremented every 10 s while the node's disk fails or does not answer; otherwise 0. */
    unsigned disk_alarms;
    bool is_in_script; /* a script is running, so the replication offset may grow despite a pause */
    /* A MIGRATE is running or replies are withheld, so this node's replication offset is not
     * final. */
    bool has_unfinished_writes;
    bool is_in_migrate; /* MIGRATE has sent keys, and has not deleted them yet */
    /* This primary wants a replica to take over at the current replication offset, which discards
     * the unreplicated writes of an unfinished script. */
    bool wants_successor;
    /* This node has allowed another node to take slots; they may be taken already. */
    bool gives_slots;
    unsigned set_aside_count; /* how often the node has put a copy of its data aside on disk */
    unsigned replicas_online; /* on a primary: how many of its replicas are online */
    bool has_successor; /* on a primary: a replica that could take over sends acknowledgements */
    /* The highest replication offset acknowledged by a replica that could take over from this
     * node. */
    uint64_t successor_offset;
    char replication_id[40]; /* the replication id of this node's data; all zero when none */
    /* The value of the option maxmemory. A change also affects the memory limit that this node
     * reports to the planner. */
    uint64_t maxmemory_bytes;
    /* On a standby's primary: the generation in which the active cluster has yielded, once the
     * shard has all its writes safely; otherwise 0. */
    uint64_t yield;
};

/* How full and how busy this node is. The planner asks for it. */
struct cluster_load {
    uint64_t used_bytes; /* the node's memory use that counts against its limit, `limit_bytes` */
    /* Where the node evicts or refuses writes; without such a limit, 70 % of the machine's. */
    uint64_t limit_bytes;
    /* Borrowed: on a primary, SLOT_COUNT estimates of the memory that each slot's keys take. NULL
     * on a replica. Also NULL until the estimates are known; the planner then asks again. */
    const uint64_t *slot_bytes;
    /* Borrowed: the CPU time that each slot has lately taken, in microseconds per second. NULL:
     * none has taken any. */
    const uint32_t *slot_cpu;
    struct slot_name largest, busiest;
};

enum cluster_event_type {
    CLUSTER_TIMEOUT,      /* the time that cluster_deadline returned has come */
    CLUSTER_RECEIVED,     /* `message` has arrived on `link` */
    CLUSTER_LINK_UP,      /* `link` is connected; is_inbound, remote_ip and local_ip describe it */
    CLUSTER_LINK_DOWN,    /* `link` has closed because of `cause` */
    CLUSTER_LINK_REFUSED, /* the outbound `link` never came up, because of `cause` */
    /* The DNS look-up of the seed `seed_index` has ended. Unless `has_failed` is set, `addresses`
     * is the result, which is empty if the name does not exist. */
    CLUSTER_RESOLVED,
    CLUSTER_FACTS,          /* gives the core the current state of the node's data, in `facts` */
    CLUSTER_SUSPENDED,      /* the process was stopped, or the machine slept, for `gap_ms` */
    CLUSTER_METADATA_SAVED, /* the oldest pending save of the metadata is done, or `has_failed` */
    /* This answers CLUSTER_CHECK_KEYS. `has_keys` is set if one of the slots has keys, or a script
     * is half done. */
    CLUSTER_KEYS_CHECKED,
    CLUSTER_LOAD_MEASURED, /* `load` says how full and how busy this node is */
    CLUSTER_PING_WANTED,   /* asks the core to PING `peer`, to learn whether it still answers */
};

struct cluster_event {
    enum cluster_event_type type;
    /* The monotonic time, which includes time spent suspended. The cluster core bases its decisions
     * on this clock alone. */
    time_ms now_ms;
    time_ms wall_ms; /* Unix time, which is only written into messages and files */
    link_number link;
    const struct cluster_message *message; /* the decoded bus message; borrowed for this call */
    bool is_inbound;
    const char *remote_ip; /* the IP address of the link's other end; borrowed */
    const char *local_ip;
    enum close_cause cause;
    /* For LINK_DOWN: the name of the credential for which the link's authentication failed, as a
     * static string; or NULL. */
    const char *unproved;
    size_t seed_index;
    const char (*addresses)[ADDRESS_IP_SIZE];
    size_t address_count;
    const struct cluster_facts *facts;
    const struct cluster_load *load; /* borrowed; the measurements of CLUSTER_LOAD_MEASURED */
    const struct node_id *peer;      /* borrowed; the node to ping, for CLUSTER_PING_WANTED */
    time_ms gap_ms;
    bool has_failed;
    bool has_keys;
};

#endif
