/* The state of consensus mode in one node. */
#ifndef EIR_CLUSTER_GROUP_STATE_H
#define EIR_CLUSTER_GROUP_STATE_H

#include "base/event.h"
#include "cluster/codec/eir_messages.h"
#include "cluster/consensus/consensus.h"
#include "cluster/consensus/group_messages.h"
#include "cluster/group/recovery_state.h"
#include "cluster/state/status.h"

/* A consensus value, and the metadata decoded from it. Both are owned, or both NULL. */
struct known_value {
    struct consensus_value *value;
    struct metadata *metadata;
};

/* The purposes for which this node asks the leader to change the metadata. At most one request is
 * pending for each purpose. */
enum request_purpose {
    PURPOSE_PROMOTION,
    PURPOSE_CANCEL,
    PURPOSE_MOVE,
    PURPOSE_PLACE,
    PURPOSE_ORDER,
    PURPOSE_IN_SYNC,
    PURPOSE_COUNT
};

struct own_request {
    /* This node's pending request to change the metadata; owned; NULL: none. */
    struct metadata_request *request;
    time_ms due_ms, pause_ms;
};

/* A request to change the metadata, which a voter keeps for whichever node will be the leader. */
struct kept_request {
    struct metadata_request request;
    struct node_id origin;
    time_ms until_ms;
    bool is_passed_on;
    bool is_refusal_emitted;
};

struct fence_confirmation {
    struct node_id shard, voter;
    uint64_t tenure, token;
};

/* A primary's notice that it has paused for a slot move or a planned failover. The notice is valid
 * for one revision of its shard. */
struct offer {
    struct node_id from; /* the primary that has paused; an empty id if none has told of a pause */
    struct shard_revision shard;
    uint64_t offset;
    struct slot_set slots;
};

struct tenure_lease {
    uint64_t token;       /* a hash of this node's tenure and the committed voters; 0: no tenure */
    uint64_t version;     /* the metadata version that identifies this node's tenure as primary */
    uint64_t first_epoch; /* the config epoch at the start of this node's period as primary */
    time_ms token_ms;     /* when this node's tenure or the voters last changed */
    time_ms until_ms;     /* when this primary's lease ends; it never decreases within a tenure */
    /* The last seen value of cluster->lease.floor_ms. Lease grants requested before that time do
     * not count. */
    time_ms floor_ms;
    time_ms ask_ms, pause_ms; /* when to ask for a lease again, and the backoff (0: at once) */
};

enum slot_hold { HOLD_NONE, HOLD_OFFERS, HOLD_CHECKS, HOLD_RELEASES, HOLD_CLAIMS };

/* What consensus mode keeps of a slot move, in addition to cluster->transfer. */
struct slot_move_state {
    enum slot_hold hold;
    /* This shard's metadata revision, as last sent in a message about the slot move; 0: none. */
    uint64_t revision;
    uint64_t offset; /* on a slot move's target: its replication offset after the imported keys */
    time_ms told_ms; /* on a slot move's source: when it last offered the slots (GROUP_OFFER) */
    /* The node that has asked this node to give up slots. It is notified if those slots still hold
     * keys. */
    struct node_id asker;
    /* The last notice from the source of a slot move that it has paused for that move. */
    struct offer offer;
    /* This node's order to reassign slots failed, because their owner still has keys in them. */
    bool is_refused;
    /* Slots of other shards that an operator has named in CLUSTER DELSLOTS at this node. A later
     * ADDSLOTS here may take them without the error "already busy". */
    struct slot_set disowned;
    struct slot_set stray; /* slots whose keys are deleted when this node starts as primary */
};

struct rescue {
    /* The highest ballot number that this node has voted for in a rescue of the consensus group. It
     * is saved in nodes.conf. */
    uint64_t promised;
    /* The node that this node voted for in the ballot `promised`; unset after a restart. */
    struct node_id candidate;
    /* Until when this node starts no rescue (an attempt to go on after most voters are lost),
     * because it has voted for another node's. */
    time_ms patient_until_ms;
    /* The accepted metadata from which the members would continue if most voters were lost (a
     * rescue). */
    struct known_value base;
    /* This node's ballot number as a candidate to restore consensus after most voters are gone; 0:
     * it is no candidate. */
    uint64_t ballot;
    bool *votes; /* owned; for each member listed in `base`, whether it has voted for `ballot` */
    time_ms asked_ms;
    /* The metadata version needed to go on after most voters are lost (a rescue), because a member
     * has already acted on that version. */
    uint64_t needed_version;
    /* Since when all members are heard, but none has metadata new enough for a rescue (going on
     * after most voters are lost); or 0. */
    time_ms unfit_ms;
    /* The member that the log last named as being waited for, to restore a lost quorum. */
    struct node_id awaited;
    /* This node has logged that the remaining members cannot restore consensus without the lost
     * voters. */
    bool is_impossible;
};

/* The values of cluster-sync-copies and cluster-sync-default that nodes.conf keeps
 * (cluster/group/sync_settings.h). */
struct sync_record {
    uint64_t group_number; /* the period of consensus mode that these values come from */
    unsigned copies;
    bool is_default;
};

struct in_sync_state {
    struct processes committed; /* the in-sync set of this node's shard */
    /* The in-sync set that this node has asked the voters to commit. That request may still succeed
     * while the shard's revision equals `wanted_revision`. */
    struct processes wanted;
    uint64_t wanted_revision;
};

/* An entry in nodes.conf which states that this node's data files hold all acknowledged writes
 * (durability.c). */
struct durable_record {
    /* The first and last of this node's processes whose acknowledged writes are in its data files,
     * as incarnation numbers; 0: nothing is recorded. */
    uint64_t first, last;
    struct shard_position floor;
    bool needs_aof; /* no clean stop was recorded, so only the AOF is trusted */
    /* A recent replication position up to which the AOF was fsynced; valid only if `needs_aof` is
     * set. */
    struct shard_position synced;
};

struct durability {
    struct durable_record record;
    /* The first and last of this node's earlier processes whose writes this process has loaded, as
     * incarnation numbers; 0: none. */
    uint64_t first, last;
    time_ms written_ms;
    bool is_checked, has_run_unsynced, has_vouched;
};

/* The state of tenure_watch.c that is not kept in each peer. */
struct tenure_watch {
    uint64_t version;         /* the metadata version whose tenures were last examined */
    uint64_t crashed_version; /* if this node crashed: its metadata version at that time; else 0 */
    time_ms looked_ms;
};

/* The state of the flag `eir-loading` in nodes.conf. If the flag is found at startup, the previous
 * process crashed while loading its data. */
enum load_mark { LOAD_MARK_NONE, LOAD_MARK_SET, LOAD_MARK_FOUND };

struct group {
    /* The following fields are saved in nodes.conf. */
    enum group_standing standing;
    uint64_t number;
    uint64_t applied_version; /* the last metadata version applied to this node's cluster view */
    uint64_t store_id;
    uint64_t answered;
    bool is_self_formed;
    bool is_store_saved; /* `store_id` has been saved in nodes.conf */
    bool is_named; /* nodes.conf names this node's consensus group, or will at its next save */
    struct tenure_watch watch;
    enum load_mark load_mark;
    bool has_exited; /* this process is exiting cleanly, which nodes.conf must record */

    struct consensus *core; /* owned; the consensus state machine; NULL in classic mode */
    /* The last committed and the last accepted consensus value. `accepted` is kept only while it
     * names this node as a voter. */
    struct known_value committed, accepted;
    /* Owned; the last metadata of a consensus group that has ended, or NULL. */
    struct consensus_value *last_value;
    /* Owned; the last metadata of an abandoned consensus group, kept for the next group; or
     * NULL. */
    struct consensus_value *abandoned;
    /* How many saves of the metadata file are running, and for how many of them the result will be
     * ignored. */
    unsigned saves_running, saves_unwanted;
    bool is_loaded, is_stale, is_forked;
    enum err load_err;
    time_ms began_ms;  /* when this process began to use its current consensus state file */
    time_ms config_ms; /* when this node last accepted a new set of voters */
    struct stamp config_id;
    time_ms config_committed_ms;
    time_ms fetched_ms; /* when this node last asked for metadata newer than `fetched_version` */
    uint64_t fetched_version;
    /* Owned; the version of the metadata that was committed before `committed`, or NULL. */
    struct consensus_value *previous;
    struct voter_identity suspects[VOTERS_MAX];
    unsigned suspect_count;
    time_ms quorum_ms; /* the last time at which this node saw a quorum of voters */
    time_ms looked_ms; /* when the last check for downgraded nodes or a lost quorum ran */
    bool is_quorum_loss_logged;
    struct rescue rescue;

    /* A removed node saves a copy of its data before they are replaced. That is done when
     * facts.set_aside_count reaches this value; 0: no copy was requested. */
    unsigned set_aside_awaited;
    /* This node has already logged that another member has its cluster-member-name. */
    bool is_name_refused;

    uint32_t told_flags; /* this node's consensus status flags, as last announced to others */
    bool is_applicant, knows_incapable;
    /* This node has agreed to the pending switch to consensus mode, and cannot withdraw that. */
    bool has_said_yes;
    uint64_t digest;
    time_ms digest_ms;

    struct tenure_lease lease;
    /* When this voter last confirmed that the leases of replaced primaries have ended. The next two
     * fields say how many confirmations it sent, and for which version of the metadata. */
    time_ms confirmed_ms;
    unsigned confirmed_count;
    uint64_t confirmed_version;
    struct own_request own[PURPOSE_COUNT];
    struct kept_request *kept; /* owned; the requests that this voter keeps for the leader */
    size_t kept_count;
    struct slot_move_state move;
    struct offer pause_offer; /* the primary's notice that it has paused for a failover */
    /* The shard's revision that this primary sent to its replica when it paused for a planned
     * failover; 0 unless that failover is still undecided. */
    uint64_t pause_revision;
    time_ms pause_told_ms;
    /* The shard's revision (the metadata version that last changed it) that this replica named in
     * its last request for promotion. */
    uint64_t promotion_revision;
    enum takeover_reason takeover;
    bool is_recovering;
    /* Until when an operator allows this node to become primary even if that loses data. */
    time_ms consent_until_ms;
    /* Identifies the primary's tenure (its period as primary) that an operator allows this node to
     * end by taking over. */
    uint64_t consent_tenure;
    time_ms files_noted_ms;
    uint64_t recoveries;
    /* In a planned failover to this node, the version of the old primary's tenure; otherwise 0. */
    uint64_t paused_tenure;
    struct in_sync_state in_sync;
    struct sync_record sync_record;
    struct pair_record pair; /* see cluster/group/pair_record.h */
    struct durability durability;
    struct recovery recovery;
    time_ms level_ms;     /* when this replica's new primary had exactly its data; 0: unknown */
    struct node_id place; /* the primary of which this node has asked to become a replica */
    /* Why this node has asked to become a replica of the node in `place`: one of the
     * EVENT_FOLLOWS_* values. */
    enum event_kind place_cause;
    time_ms place_until_ms;
    /* Until when CLUSTER RESET waits for this node to be removed from the voters and the in-sync
     * set. */
    time_ms resetting_until_ms;
    /* Since when this stopping node stays only because its vote is needed; 0: it does not. */
    time_ms leaving_ms;
    struct planning *planning; /* this node's state for the planner (planning.h); owned */

    /* The following fields are used only while this node is the consensus leader. */
    /* Owned; the voters' confirmations that a former primary can no longer hold a lease. */
    struct fence_confirmation *confirmations;
    size_t confirmation_count;
    time_ms surveyed_ms, stable_ms, handed_ms;
    uint64_t survey_digest;
    bool is_survey_due, is_kept_logged;

    /* The fields for switching consensus mode on. */
    /* The time until which a new cluster waits for consensus mode before it serves clients. */
    time_ms awaited_until_ms;
    time_ms founding_ms; /* the earliest time at which this node may found a consensus group */
    /* Since when all nodes have had the same view of the cluster and been able to switch to
     * consensus mode; 0 if that is not so. */
    time_ms agreed_ms;
    uint64_t agreed_digest;
    /* The epoch that this node last broadcast for itself, in preparation for consensus mode. */
    uint64_t announced_epoch;
    unsigned cancellations;
    time_ms refusal_logged_ms;
    const char *reason; /* why the cluster is in classic mode; static */
};

#endif
