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

/* Why this node asks the leader to change the metadata; at most one request each is pending. */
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

/* A request that a voter keeps for the leader, whoever that will be. */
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
    struct node_id from; /* the primary that has paused; none: there is no offer */
    struct shard_revision shard;
    uint64_t offset;
    struct slot_set slots;
};

struct tenure_lease {
    uint64_t token;       /* a hash of this node's tenure and the committed voters; 0: no tenure */
    uint64_t version;     /* of this node's tenure */
    uint64_t first_epoch; /* the config epoch with which the tenure started */
    time_ms token_ms;     /* when this node's tenure or the voters last changed */
    time_ms until_ms;     /* the lease's end, by this tenure's grants so far; it never falls */
    time_ms floor_ms;     /* the last seen lease.floor_ms: older grants do not count */
    time_ms ask_ms, pause_ms; /* when to ask for a lease again, and the backoff (0: at once) */
};

enum slot_hold { HOLD_NONE, HOLD_OFFERS, HOLD_CHECKS, HOLD_RELEASES, HOLD_CLAIMS };

/* What consensus mode keeps of a slot move, in addition to cluster->transfer. */
struct slot_move_state {
    enum slot_hold hold;
    /* This shard's revision in the last offer or request sent for the slot move; 0: none. */
    uint64_t revision;
    uint64_t offset; /* on the target: the stream offset after the imported keys */
    time_ms told_ms; /* on the source: when GROUP_OFFER was last sent */
    /* The node that has asked this one to give up slots. It is told if they still have keys. */
    struct node_id asker;
    /* The last notice from the source of a slot move that it has paused for that move. */
    struct offer offer;
    /* This node's order to reassign slots failed, because their owner still has keys in them. */
    bool is_refused;
    /* Other shards' slots for which this node got DELSLOTS. ADDSLOTS does not refuse them as
     * busy. */
    struct slot_set disowned;
    struct slot_set stray; /* slots whose keys are deleted when this node starts as primary */
};

struct rescue {
    uint64_t promised;        /* in nodes.conf: the highest ballot that this node has voted for */
    struct node_id candidate; /* the owner of the promised ballot; none after a restart */
    /* Until when this node leaves the rescue to the node that it has voted for. */
    time_ms patient_until_ms;
    struct known_value base; /* the accepted metadata that a rescue would go on from */
    uint64_t ballot;         /* this node's own ballot; 0: it is no candidate */
    bool *votes;             /* owned; the votes for `ballot`, by member of `base` */
    time_ms asked_ms;
    uint64_t needed_version; /* a rescue needs this version, since a member has acted on it */
    /* Since when all members are heard, but none has metadata new enough for a rescue; or 0. */
    time_ms unfit_ms;
    struct node_id awaited; /* the awaited member that was last logged */
    bool is_impossible;     /* the log has said that no rescue is possible */
};

/* The values of cluster-sync-copies and cluster-sync-default that nodes.conf keeps
 * (cluster/group/sync_settings.h). */
struct sync_record {
    uint64_t group_number; /* the group that the settings come from */
    unsigned copies;
    bool is_default;
};

struct in_sync_state {
    struct processes committed; /* the in-sync set of this node's shard */
    /* The requested in-sync set. The request may still succeed while the shard's revision equals
     * `wanted_revision`. */
    struct processes wanted;
    uint64_t wanted_revision;
};

/* The record in nodes.conf that the data files hold all acknowledged writes (durability.c). */
struct durable_record {
    uint64_t first, last; /* the range of incarnations covered; 0: there is no record */
    struct shard_position floor;
    bool needs_aof;               /* no clean stop was recorded, so only the AOF is trusted */
    struct shard_position synced; /* if `needs_aof`: a position that the AOF had recently synced */
};

struct durability {
    struct durable_record record;
    /* The range of earlier incarnations whose writes this process has loaded; 0: none. */
    uint64_t first, last;
    time_ms written_ms;
    bool is_checked, has_run_unsynced, has_vouched;
};

/* The state of tenure_watch.c that is not kept in each peer. */
struct tenure_watch {
    uint64_t version;         /* the metadata version whose tenures were last examined */
    uint64_t crashed_version; /* the last metadata version of a process that crashed here, or 0 */
    time_ms looked_ms;
};

/* The state of `eir-loading` in nodes.conf. A mark found at the start shows a crash in loading. */
enum load_mark { LOAD_MARK_NONE, LOAD_MARK_SET, LOAD_MARK_FOUND };

struct group {
    /* The fields that nodes.conf keeps. */
    enum group_standing standing;
    uint64_t number;
    uint64_t applied_version; /* the metadata version that this node's view has reached */
    uint64_t store_id;
    uint64_t answered;
    bool is_self_formed;
    bool is_store_saved; /* nodes.conf has the store id */
    bool is_named;       /* nodes.conf names the group, or will at its next save */
    struct tenure_watch watch;
    enum load_mark load_mark;
    bool has_exited; /* this process exits cleanly, so nodes.conf must show no crash */

    struct consensus *core; /* owned; NULL in classic mode */
    /* The last committed and the last accepted consensus value. `accepted` is kept only while it
     * names this node as a voter. */
    struct known_value committed, accepted;
    /* Owned; the last value of a group that has ended, or NULL. */
    struct consensus_value *last_value;
    struct consensus_value *abandoned; /* owned; an abandoned group's metadata, or NULL */
    /* How many saves of the metadata file are running, and for how many of them the result will be
     * ignored. */
    unsigned saves_running, saves_unwanted;
    bool is_loaded, is_stale, is_forked;
    enum err load_err;
    time_ms began_ms;  /* when this process began to use this store */
    time_ms config_ms; /* when this node last accepted a new set of voters */
    struct stamp config_id;
    time_ms config_committed_ms;
    time_ms fetched_ms; /* when a value newer than `fetched_version` was last asked for */
    uint64_t fetched_version;
    struct consensus_value *previous; /* owned; committed before `committed`, or NULL */
    struct voter_identity suspects[VOTERS_MAX];
    unsigned suspect_count;
    time_ms quorum_ms; /* when there was last a quorum */
    time_ms looked_ms; /* when the last check for downgraded nodes or a lost quorum ran */
    bool is_quorum_loss_logged;
    struct rescue rescue;

    /* A removed node saves a copy of its data before they are replaced. That is done when
     * facts.set_aside_count reaches this value; 0: no copy was requested. */
    unsigned set_aside_awaited;
    bool is_name_refused; /* another member has this node's name; that is logged */

    uint32_t told_flags; /* the status flags that were last announced */
    bool is_applicant, knows_incapable;
    /* This node has agreed to the pending switch to consensus mode, and cannot withdraw that. */
    bool has_said_yes;
    uint64_t digest;
    time_ms digest_ms;

    struct tenure_lease lease;
    /* When this voter last sent confirmations of fences. The next two fields say how many, and for
     * which version of the metadata. */
    time_ms confirmed_ms;
    unsigned confirmed_count;
    uint64_t confirmed_version;
    struct own_request own[PURPOSE_COUNT];
    struct kept_request *kept; /* owned */
    size_t kept_count;
    struct slot_move_state move;
    struct offer pause_offer; /* the primary's notice that it has paused for a failover */
    /* The shard's revision that this primary sent to its replica when it paused for a planned
     * failover; 0 unless that failover is still undecided. */
    uint64_t pause_revision;
    time_ms pause_told_ms;
    uint64_t promotion_revision; /* the revision in this replica's last promotion request */
    enum takeover_reason takeover;
    bool is_recovering;
    time_ms consent_until_ms; /* until when an operator lets this node take over despite loss */
    uint64_t consent_tenure;  /* the tenure that an operator allows this node to replace */
    time_ms files_noted_ms;
    uint64_t recoveries;
    uint64_t paused_tenure; /* the tenure that a planned failover to this node ends, or 0 */
    struct in_sync_state in_sync;
    struct sync_record sync_record;
    struct durability durability;
    struct recovery recovery;
    struct node_id place; /* the primary that this node has asked to follow */
    /* Why this node has asked to follow the primary `place`: an EVENT_FOLLOWS_*. */
    enum event_kind place_cause;
    time_ms place_until_ms;
    /* Until when CLUSTER RESET waits for this node to be removed from the voters and the in-sync
     * set. */
    time_ms resetting_until_ms;
    /* Since when this stopping node stays only because its vote is needed; 0: it does not. */
    time_ms leaving_ms;
    struct planning *planning; /* this node's state for the planner (planning.h); owned */

    /* The fields that only the leader uses. */
    struct fence_confirmation *confirmations; /* owned */
    size_t confirmation_count;
    time_ms surveyed_ms, stable_ms, handed_ms;
    uint64_t survey_digest;
    bool is_survey_due, is_kept_logged;

    /* The fields for switching consensus mode on. */
    /* Until then, a new cluster does not serve while it waits for consensus mode. */
    time_ms awaited_until_ms;
    time_ms founding_ms; /* the earliest time to found a group */
    time_ms agreed_ms;   /* since when all agree on the view and can switch modes; or 0 */
    uint64_t agreed_digest;
    /* The epoch that this node last broadcast for itself, in preparation for consensus mode. */
    uint64_t announced_epoch;
    unsigned cancellations;
    time_ms refusal_logged_ms;
    const char *reason; /* why the cluster is in classic mode; static */
};

#endif
