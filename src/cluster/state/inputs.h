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
    PLANT_VOTE_NOT_SYNCED,         /* a vote leaves before it is on disk */
    PLANT_EPOCH_NOT_RAISED,        /* a winner keeps its old primary's config epoch */
    PLANT_RANK_IGNORED,            /* replicas stand at once, whatever their offsets */
    PLANT_LEASE_NEVER_EXPIRES,     /* a cut-off primary goes on accepting writes */
    PLANT_FORMATION_WITHOUT_LOCKS, /* a proposal commits as if all had locked it */
    PLANT_EMPTY_RESTART_ALLOWED,   /* an owner without its data serves as if all was well */
    PLANT_ELECTION_LATE,           /* a replica waits for two seconds before it stands */
    PLANT_PROMISE_TOO_SHORT,       /* a voter keeps half of what it promises */
    PLANT_BUSY_RENEWS_LEASE,       /* the time of a long command does not count against a lease */
    PLANT_VOTE_AFTER_RESTART,      /* a voter that starts feels bound by nothing */
    /* Planted bugs in the leases of consensus mode. */
    PLANT_FENCE_AFTER_START,    /* a restarted voter confirms a fence at once */
    PLANT_FENCE_AFTER_CONFIG,   /* a voter confirms a fence just after accepting other voters */
    PLANT_GRANT_ACROSS_CONFIGS, /* grants and confirmations count whatever voters they are for */
    /* Planted bugs in the slot moves and restarts of consensus mode. */
    PLANT_SOURCE_RESUMES,   /* a source in doubt writes again after a timeout */
    PLANT_TARGET_DISCARDS,  /* a target in doubt deletes the keys after a timeout */
    PLANT_SOURCE_REVISION,  /* the leader does not check the source's revision */
    PLANT_TARGET_REVISION,  /* the leader does not check the target's revision */
    PLANT_NO_MINIMUM,       /* a replica that lacks moved keys is promoted */
    PLANT_UNSTARTED_SOURCE, /* slots leave a shard whose former primary is not fenced */
    PLANT_RESTARTED_SERVES, /* a restarted primary keeps its tenure */
    /* Planted bugs in switching consensus on and off. */
    PLANT_PREPARED_ONE_LEASE,    /* a prepared primary needs only the classic lease */
    PLANT_RELEASE_BY_TIMEOUT,    /* a prepared node returns to classic mode by itself */
    PLANT_REFUSAL_BY_NEW_STORE,  /* a refusal counts from a store that the value does not name */
    PLANT_LOST_STORE_IS_CLASSIC, /* a node without its metadata file starts in classic mode */
    PLANT_NO_WAIT_AFTER_OFF,     /* classic votes are cast while leases of the group may run */
    /* Planted bugs in the planner. */
    PLANT_FIRST_SLOTS_FILL,     /* a new shard counts as complete after its first slots */
    PLANT_LEAVING_CHANGES,      /* the shard to be emptied is whichever has most slots now */
    PLANT_LEADER_FORGETS_REST,  /* a new leader lets recently moved slots move again */
    PLANT_ADDED_SHARD_UNWANTED, /* a shard that an operator adds leaves the wanted number alone */
    PLANT_PINS_IGNORED,
    PLANT_PAUSE_IGNORED,
    PLANT_REPLICAS_ROOM_IGNORED, /* only primaries' memory limits count */
    PLANT_SYNC_NOT_AWAITED,      /* a new replica counts as synced at once */
    PLANT_PRIMARIES_SWING,       /* a host with one primary more than another gives it away */
    /* Planted bugs in the rescue. */
    PLANT_RESCUE_BY_SOME,   /* a rescuer does not wait for members that it cannot reach */
    PLANT_HEARING_THE_GONE, /* a node that has voted for a rescue takes a value from before it */
    /* Planted bugs for named members. */
    PLANT_NAMED_FORMS_EARLY, /* a named node forms although a seed has not answered */
    /* Planted bugs in seeds, voters and hand-overs. */
    PLANT_FAILED_LOOKUP_IS_ABSENCE, /* a seed whose look-up fails hides no member */
    PLANT_SOLE_VOTER_STAYS, /* a sole voter adds others only when three members are healthy */
    PLANT_HAND_OVER_WITHOUT_COMMIT, /* a failing disk starts a hand-over that no voter can save */
    /* Planted bugs in recovery: one for each row of the table of recovery rules. */
    PLANT_RECOVERY_IGNORES_GONE,  /* 1: a node that is gone is awaited for ever */
    PLANT_EMPTY_SHARD_WAITS,      /* 2: a shard without files does not serve empty */
    PLANT_COMPLETE_COPY_WAITS,    /* 3: a complete primary waits for an absent replica */
    PLANT_CURRENT_REPLICA_WAITS,  /* 4: an up-to-date replica waits for an absent node */
    PLANT_POWER_LOSS_WAITS,       /* 5: the wait after a power loss has no bound */
    PLANT_OLD_SNAPSHOT_WAITS,     /* 6: the wait with an old snapshot has no bound */
    PLANT_RESTARTED_REPLICA_WINS, /* 7: a replica does not wait for its unheard primary */
    /* Planted bugs in recovery: what the voters remember, and loads that crash. */
    PLANT_FAILED_PRIMARY_AWAITED, /* row 7 has no bound although the primary has failed */
    PLANT_STOP_IS_FAILURE,        /* voters ignore a primary's word that it stops */
    PLANT_STOPPED_VOTER_CRASHED,  /* a clean stop leaves the mark of a running process */
    PLANT_AGE_NOT_COUNTED,        /* voters take every copy for recent */
    PLANT_AGE_BY_OWN_CLOCK,       /* a replica that kept running goes by its own clock alone */
    PLANT_CRASHING_LOAD_AWAITED,  /* a node counts as loading however often that has crashed */
    PLANT_SET_BEATS_PRIMARY,      /* a lagging process of the set replaces a restarted primary */
    /* Planted bugs in the in-sync sets. */
    PLANT_OUTSIDER_ELECTED,      /* a replica outside the set is promoted */
    PLANT_MEMBER_BY_NODE_ID,     /* a restarted node counts as the process that is in the set */
    PLANT_REMOVAL_BEFORE_COMMIT, /* barriers skip a process once its removal is requested */
    PLANT_ADDITION_AFTER_COMMIT, /* barriers await a process only once its addition is committed */
    PLANT_RECOVERY_BY_OFFSET,    /* a recovery compares offsets, whatever their epochs */
    /* Planted bugs in how node/ uses the in-sync sets, for the deep simulator. */
    PLANT_ACK_BY_NODE_ID,        /* a barrier counts the acknowledgement of another process */
    PLANT_READ_WITHOUT_BARRIER,  /* a synchronous read is answered at once */
    PLANT_SYNC_FROM_LOWER_EPOCH, /* a replica syncs from a primary whose data are older */
};

/* Every option may change at run time through cluster_configure. */
struct cluster_options {
    time_ms node_timeout_ms;
    time_ms silence_timeout_ms; /* 0: none, and no light heartbeats */
    time_ms manual_failover_timeout_ms;
    time_ms blacklist_ttl_ms;
    time_ms repl_ping_period_ms;
    time_ms ping_interval_ms; /* to nodes drawn by chance; 0: a second */
    unsigned gossip_percent;  /* of the nodes that a ping speaks of; 0: a tenth */
    int replica_validity_factor;
    int migration_barrier;
    bool allow_replica_migration;
    bool requires_secret; /* only kept in nodes.conf, for cluster_required_secret */
    bool require_full_coverage;
    bool replica_no_failover;
    bool no_failover_if_empty;
    uint32_t replica_priority;   /* cluster-replica-priority */
    bool prefers_replica_voters; /* cluster-voter-preference, for a group that this node founds */
    enum consensus_setting consensus;
    enum loss_policy accept_loss; /* in consensus mode the metadata decide instead */
    bool is_witness;              /* cluster-voter-only */
    bool rebalances;              /* cluster-rebalance */
    bool has_secret;              /* cluster-secret is set, required or not */
    bool has_password;            /* clients must authenticate */
    bool skips_random_ping;       /* tests: only peers that are due are pinged */
    bool skips_reconnection;      /* tests: a link that is down stays down */

    bool TEST_FIELD(is_classic); /* behave as a Valkey node, without the extensions of Eir */

    /* The next fields tell lineage.c whether the node's files may lack acknowledged writes. */
    uint64_t boot_id;            /* of the machine, above 1; 0: unknown */
    bool keeps_files;            /* the node has an AOF or save points */
    bool has_aof;                /* a crash of the process loses no write */
    bool syncs_every_write;      /* a power loss loses no write */
    bool has_interrupted_record; /* no AOF, and the last process died while it saved nodes.conf */

    enum cluster_plant TEST_FIELD(plant);

    struct address announced; /* ip empty: learnt from peers; ports as in the header */
    char hostname[CLUSTER_TEXT_MAX];
    char nodename[CLUSTER_TEXT_MAX];
    char client_ipv4[ADDRESS_IP_SIZE];
    char client_ipv6[ADDRESS_IP_SIZE];
    uint16_t client_port;
    uint16_t client_tls_port;
    char zone[CLUSTER_TEXT_MAX];
    struct standalone_info standalone;
    struct database_set pinned; /* empty in standalone client mode */

    char name[CLUSTER_TEXT_MAX]; /* formation (cluster-name) */
    unsigned shards;             /* 0: no formation by itself */
    unsigned replicas_per_shard;
    char member_name[64];             /* cluster-member-name; empty: none */
    time_ms removal_timeout_ms;       /* of a dead member; only tests set it. 0: ten minutes */
    const struct cluster_seed *seeds; /* copied by cluster_create and cluster_configure */
    size_t seed_count;
};

/* The test hooks of a struct cluster. Both are constant false in the product. */
#define IS_CLASSIC(cluster)      TEST_HOOK((cluster)->options.is_classic)
#define IS_PLANTED(cluster, bug) TEST_HOOK((cluster)->options.plant == (bug))

/* Links are numbered: outbound ones by the core (odd), accepted ones by the shell (even, never
 * reused). 0 is no link. */
typedef uint64_t link_number;

/* Facts about the data; sent whenever they change, and before a step that may need them. */
struct cluster_facts {
    uint64_t offset;         /* replication offset: own, or processed as a replica */
    struct data_epoch epoch; /* of the data at hand: with the offset, their position */
    char history_id[40];     /* the replication id under which the data's last byte was written */
    uint64_t fork_offset;    /* where the present replication id began; 0: there was no other */
    uint64_t unchecked_connection; /* replica: to its primary's address (primary_check.c); 0 */
    bool is_in_full_sync;          /* replica: a snapshot is coming in */
    bool has_diverged;             /* replica: it could not apply a write of its primary's stream */
    bool imports_slots;            /* CLUSTER MIGRATESLOTS brings slots to this shard */
    bool saves_imports;            /* a snapshot with imported slots is due, and has not failed */
    bool exports_slots;            /* primary: MIGRATESLOTS takes slots from here, or is about to */
    uint64_t unsaved_since;     /* without an AOF: changes with each snapshot that is followed by a
                                   write; 0: there was no such write */
    bool has_keys;              /* any key in any database */
    bool link_is_up;            /* replica: the stream from the primary flows */
    time_ms link_active_ms;     /* replica: when the stream last flowed (monotonic); 0: not yet */
    bool has_synced;            /* the data have a history: synced, written as primary, or loaded */
    bool is_drained;            /* replica: everything that the dead primary sent is applied */
    bool lost_lineage;          /* owner that started without the data of its recorded lineage */
    bool has_data_files;        /* start: files of an earlier run, or keys, were found */
    bool lacks_aof;             /* start: no AOF with data was read */
    bool has_torn_aof;          /* start: the AOF's end was incomplete, and was cut off */
    uint64_t aof_offset;        /* a restart would load at least this much of the AOF; 0: unknown */
    bool brings_data;           /* start: a cluster that forms is to begin with this node's data */
    bool is_loading;            /* start: the facts about data are not valid yet */
    bool is_stopping;           /* SIGTERM was received */
    bool has_disk_error;        /* the AOF cannot be written, even if no alarm has said so yet */
    unsigned disk_alarms;       /* rises every 10 s while the disk stops writes; else 0 */
    bool is_in_script;          /* a script is half done: the offset is not final, even if paused */
    bool has_unfinished_writes; /* MIGRATE runs or replies are withheld: the offset is not final */
    bool is_in_migrate;         /* MIGRATE has sent keys, and has not deleted them yet */
    bool wants_successor; /* a replica shall take over at this offset, to undo a half-done script */
    bool gives_slots;     /* another node may have taken slots, with permission */
    unsigned set_aside_count;  /* rises when a CLUSTER_SET_ASIDE is done */
    unsigned replicas_online;  /* primary */
    bool has_successor;        /* primary: an eligible replica sends acknowledgements */
    uint64_t successor_offset; /* the highest offset that an eligible replica acknowledged */
    char replication_id[40];   /* of the data at hand; all zero when none */
    uint64_t maxmemory_bytes;  /* when it changes, so does the limit in struct cluster_load */
};

/* How full and how busy this node is. The planner asks for it. */
struct cluster_load {
    uint64_t used_bytes;  /* what counts against the limit */
    uint64_t limit_bytes; /* maxmemory, or else 70 % of the container's or machine's memory */
    /* A primary: SLOT_COUNT estimates of the memory that each slot's keys take; borrowed. NULL for
     * a replica, and while they are not known yet: the planner asks again. */
    const uint64_t *slot_bytes;
    uint32_t requests_per_s;         /* the recent rate of requests with keys */
    uint32_t busiest_requests_per_s; /* the rate for `busiest_slot` alone; 0: unknown */
    uint16_t busiest_slot;
};

enum cluster_event_type {
    CLUSTER_TIMEOUT,        /* the deadline that cluster_deadline named */
    CLUSTER_RECEIVED,       /* link, message */
    CLUSTER_LINK_UP,        /* link, is_inbound, remote_ip, local_ip */
    CLUSTER_LINK_DOWN,      /* link, cause */
    CLUSTER_LINK_REFUSED,   /* link, cause: an outbound link that never came up */
    CLUSTER_RESOLVED,       /* seed_index, addresses (count 0: no such name), or has_failed */
    CLUSTER_FACTS,          /* facts */
    CLUSTER_SUSPENDED,      /* the process was stopped or the machine slept: gap_ms */
    CLUSTER_METADATA_SAVED, /* the oldest CLUSTER_SAVE_METADATA has ended: has_failed */
    CLUSTER_KEYS_CHECKED,   /* has_keys: in a checked slot, or a script is half done */
    CLUSTER_LOAD_MEASURED,  /* load */
    CLUSTER_PING_WANTED,    /* peer: the node needs to know whether the peer still answers */
};

struct cluster_event {
    enum cluster_event_type type;
    time_ms now_ms;  /* monotonic, counts suspended time; the only clock of the rules */
    time_ms wall_ms; /* printed on wire and file only */
    link_number link;
    const struct cluster_message *message; /* decoded; borrowed for this call */
    bool is_inbound;
    const char *remote_ip; /* borrowed text */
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
