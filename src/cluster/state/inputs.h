/* Inputs of the cluster core, as plain values: options, facts about the data, and events. */
#ifndef EIR_CLUSTER_STATE_INPUTS_H
#define EIR_CLUSTER_STATE_INPUTS_H

#include "base/buffer.h"
#include "base/close_cause.h"
#include "base/data_epoch.h"
#include "base/err.h"
#include "base/test_hooks.h"
#include "cluster/codec/message.h"
#include "cluster/state/effects.h"

struct cluster;

struct cluster_seed {
    char host[CLUSTER_TEXT_MAX];
    uint16_t port;
    uint16_t bus_port; /* 0: derived from port as for CLUSTER MEET */
};

enum consensus_setting { CONSENSUS_AUTO, CONSENSUS_YES, CONSENSUS_NO }; /* cluster-consensus */
enum loss_policy { LOSS_AUTO, LOSS_YES, LOSS_NO };                      /* cluster-accept-loss */

/* Bugs planted on purpose: tests prove with them that the simulator would catch such a bug. Nothing
 * but a test sets one; no configuration leads here. */
enum cluster_plant {
    PLANT_NONE,
    PLANT_VOTE_NOT_SYNCED,  /* test bug: a vote leaves before it is on disk */
    PLANT_EPOCH_NOT_RAISED, /* test bug: an elected replica keeps its old primary's config epoch */
    PLANT_RANK_IGNORED,     /* test bug: replicas start elections at once, whatever their offsets */
    PLANT_LEASE_NEVER_EXPIRES,     /* test bug: a cut-off primary goes on accepting writes */
    PLANT_FORMATION_WITHOUT_LOCKS, /* test bug: a cluster forms before all members have agreed */
    PLANT_EMPTY_RESTART_ALLOWED,   /* test bug: a primary that has lost its data serves anyway */
    PLANT_ELECTION_LATE,           /* test bug: a replica starts its election two seconds late */
    PLANT_PROMISE_TOO_SHORT,  /* test bug: a voter honours a lease grant for half of its time */
    PLANT_BUSY_RENEWS_LEASE,  /* test bug: a lease does not run down during a long command */
    PLANT_VOTE_AFTER_RESTART, /* test bug: a restarted voter ignores its earlier lease grants */
    /* Planted bugs in the leases of consensus mode. */
    PLANT_FENCE_AFTER_START,    /* test bug: a restarted voter confirms a fence at once */
    PLANT_FENCE_AFTER_CONFIG,   /* test bug: a fence is confirmed right after the voters change */
    PLANT_GRANT_ACROSS_CONFIGS, /* test bug: lease grants and fences count for any set of voters */
    /* Planted bugs in the slot moves and restarts of consensus mode. */
    PLANT_SOURCE_RESUMES,   /* test bug: a slot move's source in doubt writes after a timeout */
    PLANT_TARGET_DISCARDS,  /* test bug: a slot move's target in doubt drops keys after a timeout */
    PLANT_SOURCE_REVISION,  /* test bug: slots move although the source shard's revision changed */
    PLANT_TARGET_REVISION,  /* test bug: slots move although the target shard's revision changed */
    PLANT_NO_MINIMUM,       /* test bug: a replica that lacks moved keys is promoted */
    PLANT_UNSTARTED_SOURCE, /* test bug: slots leave a shard while its old primary may serve */
    PLANT_RESTARTED_SERVES, /* test bug: a restarted primary keeps its tenure */
    /* Planted bugs in switching consensus on and off. */
    PLANT_PREPARED_ONE_LEASE,    /* test bug: the classic lease suffices while switching modes */
    PLANT_RELEASE_BY_TIMEOUT,    /* test bug: a node gives up the switch to consensus by itself */
    PLANT_REFUSAL_BY_NEW_STORE,  /* test bug: a node with a new store can veto consensus mode */
    PLANT_LOST_STORE_IS_CLASSIC, /* test bug: losing the metadata file leads to classic mode */
    PLANT_NO_WAIT_AFTER_OFF, /* test bug: classic votes are cast while consensus leases may run */
    /* Planted bugs in the planner. */
    PLANT_FIRST_SLOTS_FILL,    /* test bug: a new shard counts as complete after its first slots */
    PLANT_LEAVING_CHANGES,     /* test bug: scaling in empties whichever shard has most slots now */
    PLANT_LEADER_FORGETS_REST, /* test bug: a new leader moves recently moved slots again */
    PLANT_ADDED_SHARD_UNWANTED, /* test bug: a shard added by hand does not change the shape */
    PLANT_PINS_IGNORED,
    PLANT_PAUSE_IGNORED,
    PLANT_REPLICAS_ROOM_IGNORED, /* test bug: the planner ignores replicas' memory limits */
    PLANT_SYNC_NOT_AWAITED,      /* test bug: a new replica counts as synced at once */
    /* Test bug: the planner moves a primary between hosts whose numbers of primaries differ by only
     * one. */
    PLANT_PRIMARIES_SWING,
    /* Planted bugs in the rescue. */
    PLANT_RESCUE_BY_SOME,   /* test bug: a rescuer does not wait for members that it cannot reach */
    PLANT_HEARING_THE_GONE, /* test bug: a node takes older metadata after voting for a rescue */
    /* Planted bugs for nodes with a cluster-member-name. */
    PLANT_NAMED_FORMS_EARLY, /* test bug: a cluster forms although a seed has not answered */
    /* Planted bugs in seeds, voters and hand-overs. */
    PLANT_FAILED_LOOKUP_IS_ABSENCE, /* test bug: a seed counts as absent if DNS fails */
    PLANT_SOLE_VOTER_STAYS, /* test bug: a sole voter adds no voter until three are healthy */
    /* Test bug: a disk error starts a failover that cannot be committed. */
    PLANT_HAND_OVER_WITHOUT_COMMIT,
    /* Planted bugs in recovery: one for each row of the table of recovery rules. */
    /* Test bug in recovery rule 1: a shard waits for ever for a node that is gone. */
    PLANT_RECOVERY_IGNORES_GONE,
    /* Test bug in recovery rule 2: a shard without data files waits, instead of serving with no
     * keys. */
    PLANT_EMPTY_SHARD_WAITS,
    /* Test bug in recovery rule 3: a primary with all data waits for a replica. */
    PLANT_COMPLETE_COPY_WAITS,
    /* Test bug in recovery rule 4: an up-to-date replica waits for an absent node. */
    PLANT_CURRENT_REPLICA_WAITS,
    PLANT_POWER_LOSS_WAITS,   /* test bug: recovery (rule 5) waits for ever after a power loss */
    PLANT_OLD_SNAPSHOT_WAITS, /* test bug in rule 6: recovery from an old snapshot waits for ever */
    /* Test bug in recovery rule 7: a restarted replica does not wait for its absent primary. */
    PLANT_RESTARTED_REPLICA_WINS,
    /* Planted bugs in recovery: what the voters remember, and loads that crash. */
    PLANT_FAILED_PRIMARY_AWAITED, /* test bug: recovery waits for ever for a failed primary */
    PLANT_STOP_IS_FAILURE,        /* test bug: voters ignore a primary's word that it stops */
    PLANT_STOPPED_VOTER_CRASHED,  /* test bug: a voter's clean stop is recorded as a crash */
    PLANT_AGE_NOT_COUNTED,        /* test bug: voters take every replica's data for recent */
    PLANT_AGE_BY_OWN_CLOCK, /* test bug: a replica ignores the voters' count of its data's age */
    PLANT_CRASHING_LOAD_AWAITED, /* test bug: a node whose loading keeps crashing is awaited */
    PLANT_SET_BEATS_PRIMARY, /* test bug: a lagging in-sync replica replaces a restarted primary */
    /* Planted bugs in the in-sync sets. */
    PLANT_OUTSIDER_ELECTED,      /* test bug: a replica outside the in-sync set is promoted */
    PLANT_MEMBER_BY_NODE_ID,     /* test bug: a restarted node still counts as in the in-sync set */
    PLANT_REMOVAL_BEFORE_COMMIT, /* test bug: barriers skip a replica before its removal commits */
    PLANT_ADDITION_AFTER_COMMIT, /* test bug: barriers skip a replica until its addition commits */
    PLANT_RECOVERY_BY_OFFSET,    /* test bug: a recovery compares offsets, whatever their epochs */
    /* Planted bugs in how node/ uses the in-sync sets, for the deep simulator. */
    PLANT_ACK_BY_NODE_ID, /* test bug: a barrier counts the acknowledgement of another process */
    PLANT_READ_WITHOUT_BARRIER,  /* test bug: a synchronous read is answered at once */
    PLANT_SYNC_FROM_LOWER_EPOCH, /* test bug: a replica syncs from a primary whose data are older */
};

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
    bool requires_secret; /* the cluster secret is required; the core only saves this fact */
    bool require_full_coverage;
    bool replica_no_failover;
    bool no_failover_if_empty;
    uint32_t replica_priority;   /* cluster-replica-priority */
    bool prefers_replica_voters; /* cluster-voter-preference, for a group that this node founds */
    enum consensus_setting consensus;
    /* The option cluster-accept-loss. In consensus mode, the value in the metadata applies
     * instead. */
    enum loss_policy accept_loss;
    bool is_witness;         /* cluster-voter-only: the node votes and holds no data */
    bool rebalances;         /* cluster-rebalance */
    bool has_secret;         /* cluster-secret is set, required or not */
    bool has_password;       /* clients must authenticate */
    bool skips_random_ping;  /* tests: only peers that are due are pinged */
    bool skips_reconnection; /* tests: a link that is down stays down */

    bool TEST_FIELD(is_classic); /* behave as a Valkey node, without the extensions of Eir */

    /* The next fields tell lineage.c whether the node's files may lack acknowledged writes. */
    uint64_t boot_id;       /* identifies this boot of the machine, and is above 1; 0: unknown */
    bool keeps_files;       /* the node has an AOF or save points */
    bool has_aof;           /* a crash of the process loses no write */
    bool syncs_every_write; /* a power loss loses no write */
    bool has_interrupted_record; /* no AOF, and the last process died while it saved nodes.conf */

    enum cluster_plant TEST_FIELD(plant);

    struct address announced; /* this node's address in bus headers; an empty IP is learnt */
    char hostname[CLUSTER_TEXT_MAX];
    char nodename[CLUSTER_TEXT_MAX];
    char client_ipv4[ADDRESS_IP_SIZE];
    char client_ipv6[ADDRESS_IP_SIZE];
    uint16_t client_port;
    uint16_t client_tls_port;
    char zone[CLUSTER_TEXT_MAX];
    struct standalone_info standalone;
    struct database_set pinned; /* the pinned databases; empty in standalone client mode */

    char name[CLUSTER_TEXT_MAX]; /* cluster-name, which nodes compare in a formation */
    unsigned shards; /* the number of shards to form; 0: the node forms no cluster by itself */
    unsigned replicas_per_shard;
    char member_name[64]; /* cluster-member-name; empty: none */
    /* A dead member is removed after this time. Only tests set it; 0 means ten minutes. */
    time_ms removal_timeout_ms;
    const struct cluster_seed *seeds; /* copied by cluster_create and cluster_configure */
    size_t seed_count;
};

/* The test hooks of a struct cluster. Both are constant false in the product. */
#define IS_CLASSIC(cluster)      TEST_HOOK((cluster)->options.is_classic)
#define IS_PLANTED(cluster, bug) TEST_HOOK((cluster)->options.plant == (bug))

/* Links are numbered: outbound ones by the core (odd), accepted ones by the shell (even, never
 * reused). 0 is no link. */
typedef uint64_t link_number;

/* What the node tells the cluster core about its data: whenever these facts change, and before a
 * step that may need them. */
struct cluster_facts {
    uint64_t offset;         /* replication offset: own, or processed as a replica */
    uint64_t control_size;   /* so many bytes before that offset, such as PINGs, changed no data */
    struct data_epoch epoch; /* the data epoch, which with the offset gives the position */
    char history_id[40];     /* the replication id under which the data's last byte was written */
    uint64_t fork_offset;    /* where the present replication id began; 0: there was no other */
    /* A replica's replication connection, while primary_check.c has yet to confirm that it leads to
     * the primary; otherwise 0. */
    uint64_t unchecked_connection;
    bool is_in_full_sync; /* replica: a snapshot is coming in */
    bool has_diverged;    /* replica: it could not apply a write of its primary's stream */
    bool imports_slots;   /* CLUSTER MIGRATESLOTS brings slots to this shard */
    /* Imported slots have yet to be saved in a snapshot, and the last save has not failed. */
    bool saves_imports;
    bool exports_slots; /* primary: MIGRATESLOTS takes slots from here, or is about to */
    /* Without an AOF, nonzero if there was a write since the last snapshot. The number is different
     * for each snapshot. */
    uint64_t unsaved_since;
    bool has_keys;          /* any key in any database */
    bool link_is_up;        /* replica: the stream from the primary flows */
    time_ms link_active_ms; /* replica: when the stream last flowed (monotonic); 0: not yet */
    bool has_synced;        /* the data have a history: synced, written as primary, or loaded */
    bool is_drained;        /* replica: everything that the dead primary sent is applied */
    bool lost_lineage;      /* this primary started without the data that nodes.conf records */
    bool has_data_files;    /* start: files of an earlier run, or keys, were found */
    bool lacks_aof;         /* start: no AOF with data was read */
    bool has_torn_aof;      /* start: the AOF's end was incomplete, and was cut off */
    uint64_t aof_offset;    /* a restart would load at least this much of the AOF; 0: unknown */
    bool brings_data;       /* start: a cluster that forms is to begin with this node's data */
    bool is_loading;  /* at startup: data are loading, so the facts about them are not valid yet */
    bool is_stopping; /* SIGTERM was received */
    bool is_aof_unusable; /* the AOF cannot be written, or has no base yet */
    /* Incremented every 10 s while a disk problem keeps the node from taking writes; otherwise
     * 0. */
    unsigned disk_alarms;
    bool is_in_script;          /* a script is half done: the offset is not final, even if paused */
    bool has_unfinished_writes; /* MIGRATE runs or replies are withheld: the offset is not final */
    bool is_in_migrate;         /* MIGRATE has sent keys, and has not deleted them yet */
    /* A replica shall take over at this node's current replication offset, to undo a half-done
     * script. */
    bool wants_successor;
    /* This node has allowed another node to take slots; they may be taken already. */
    bool gives_slots;
    unsigned set_aside_count;  /* how often the node has put a copy of its data aside on disk */
    unsigned replicas_online;  /* on a primary: how many of its replicas are online */
    bool has_successor;        /* primary: an eligible replica sends acknowledgements */
    uint64_t successor_offset; /* the highest offset that an eligible replica acknowledged */
    char replication_id[40];   /* the replication id of this node's data; all zero when none */
    /* Maxmemory; a change also affects the limit reported to the planner. */
    uint64_t maxmemory_bytes;
};

/* How full and how busy this node is. The planner asks for it. */
struct cluster_load {
    uint64_t used_bytes;  /* the memory that counts against `limit_bytes` */
    uint64_t limit_bytes; /* maxmemory, or else 70 % of the container's or machine's memory */
    /* A primary: SLOT_COUNT estimates of the memory that each slot's keys take; borrowed. NULL for
     * a replica, and while they are not known yet: the planner asks again. */
    const uint64_t *slot_bytes;
    uint32_t requests_per_s;         /* the recent rate of requests with keys */
    uint32_t busiest_requests_per_s; /* the rate for `busiest_slot` alone; 0: unknown */
    uint16_t busiest_slot;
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
    CLUSTER_FACTS,          /* `facts` has the present facts about the node's data */
    CLUSTER_SUSPENDED,      /* the process was stopped, or the machine slept, for `gap_ms` */
    CLUSTER_METADATA_SAVED, /* the oldest pending save of the metadata is done, or `has_failed` */
    /* This answers CLUSTER_CHECK_KEYS. `has_keys` is set if one of the slots has keys, or a script
     * is half done. */
    CLUSTER_KEYS_CHECKED,
    CLUSTER_LOAD_MEASURED, /* `load` says how full and how busy this node is */
    CLUSTER_PING_WANTED,   /* the node needs to know whether `peer` still answers */
};

struct cluster_event {
    enum cluster_event_type type;
    time_ms now_ms;  /* monotonic, counts suspended time; the only clock of the rules */
    time_ms wall_ms; /* Unix time, which is only written into messages and files */
    link_number link;
    const struct cluster_message *message; /* decoded; borrowed for this call */
    bool is_inbound;
    const char *remote_ip; /* the IP address of the link's other end; borrowed */
    const char *local_ip;
    enum close_cause cause;
    const char *unproved; /* LINK_DOWN: the credential that was not proved; static, or NULL */
    size_t seed_index;
    const char (*addresses)[ADDRESS_IP_SIZE];
    size_t address_count;
    const struct cluster_facts *facts;
    const struct cluster_load *load; /* borrowed */
    const struct node_id *peer;      /* borrowed */
    time_ms gap_ms;
    bool has_failed;
    bool has_keys;
};

#endif
