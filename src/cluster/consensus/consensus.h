/* Consensus on one value among one to eight voters: Raft without a log, as a pure state machine
 * (docs/internals/consensus.md).
 *
 * The core knows a value as bytes with a voter configuration. It sends no heartbeats and is silent
 * while nothing changes: its caller detects failures and tells it which voters are suspected. The
 * caller also brings committed values to the nodes that do not vote, with consensus_relay. */
#ifndef EIR_CLUSTER_CONSENSUS_CONSENSUS_H
#define EIR_CLUSTER_CONSENSUS_CONSENSUS_H

#include "base/test_hooks.h"
#include "cluster/consensus/messages.h"
#include "cluster/consensus/store.h"

struct consensus;

/* Bugs that the simulator must find. No shipped program contains them. */
enum consensus_plant {
    CONSENSUS_PLANT_NONE,
    CONSENSUS_PLANT_VOTE_BY_VERSION,
    CONSENSUS_PLANT_SECOND_PROPOSAL,
    CONSENSUS_PLANT_TWO_VOTERS_AT_ONCE,
    CONSENSUS_PLANT_CHANGE_IN_FIRST_PROPOSAL,
    CONSENSUS_PLANT_ALONE_AMONG_THREE,
    CONSENSUS_PLANT_ANSWER_BEFORE_SAVE,
};

struct consensus_options {
    uint64_t seed;
    enum consensus_plant TEST_FIELD(plant);
};

enum consensus_event_type {
    CONSENSUS_TIMEOUT,     /* the time that consensus_deadline named */
    CONSENSUS_RECEIVED,    /* `message` has arrived */
    CONSENSUS_SAVED,       /* the last CONSENSUS_SAVE is durable */
    CONSENSUS_SAVE_FAILED, /* the file may or may not be durable; the core asks again */
    CONSENSUS_SUSPECTS,    /* suspects: all voters of the accepted value that seem to have failed */
};

struct consensus_event {
    enum consensus_event_type type;
    time_ms now_ms;
    const struct consensus_message *message; /* borrowed */
    /* The voters that seem to have failed, at most VOTERS_MAX; borrowed. */
    const struct voter_identity *suspects;
    size_t suspect_count;
};

enum consensus_effect_type {
    /* Replace the store's file with `file`, in the background, and answer SAVED or SAVE_FAILED.
     * Only one save is under way at a time. */
    CONSENSUS_SAVE,
    CONSENSUS_SEND,      /* `message` to `receiver`; it may be lost, repeated or reordered */
    CONSENSUS_COMMITTED, /* `value` takes effect. Versions only rise, and some may be skipped */
    /* This node's store was restored from an old copy: it lacks an acknowledgement that the leader
     * remembers. The core has stopped; the caller goes on with an empty store under a new id. */
    CONSENSUS_STORE_IS_STALE,
    /* `value` and this node's committed value differ, but have one version: an assumption of the
     * protocol was broken. The core has stopped, and the node must not write any more. */
    CONSENSUS_FORKED,
};

struct consensus_effect {
    enum consensus_effect_type type;
    struct buffer file; /* owned by the list of effects */
    struct node_id receiver;
    struct consensus_message message; /* owned by the list of effects */
    struct consensus_value *value;    /* owned by the list of effects */
};

/* All zero is an empty list. */
struct consensus_effects {
    struct consensus_effect *items; /* owned */
    size_t count;
    size_t capacity;
};

void consensus_effects_clear(struct consensus_effects *effects);
void consensus_effects_fini(struct consensus_effects *effects);

/* Adopts the store, which must be durable unless it is empty. */
struct consensus *consensus_create(const struct consensus_options *options,
                                   struct consensus_store *store, time_ms now_ms);
void consensus_destroy(struct consensus *consensus);
void consensus_step(struct consensus *consensus, const struct consensus_event *event,
                    struct consensus_effects *effects);
time_ms consensus_deadline(const struct consensus *consensus);

struct consensus_view {
    const struct consensus_store *store; /* borrowed until the next step */
    const struct voter_identity *leader; /* borrowed until the next step; NULL: none is known */
    struct stamp saved; /* the stamp of the accepted value that a restart would find */
    bool is_leader;
    bool may_propose;  /* this node leads, and its last proposal is committed */
    bool must_propose; /* this node has just been elected: nothing commits until it proposes */
    bool has_stopped;
};

struct consensus_view consensus_view(const struct consensus *consensus);

/* Founds a group on an empty store. This node must be among the voters, and leads the first term.
 * The value counts as committed once it is saved here. */
void consensus_found(struct consensus *consensus, const struct voter_config *config,
                     struct bytes data, time_ms now_ms, struct consensus_effects *effects);

/* Commits `data` with this node as the sole voter, and `ballot` as term and version, which must be
 * above the present ones. The caller has made sure that no earlier voters can commit any more. The
 * value counts as committed once it is saved here. */
void consensus_rescue(struct consensus *consensus, uint64_t ballot, struct bytes data,
                      time_ms now_ms, struct consensus_effects *effects);

enum proposal_verdict {
    PROPOSAL_ALLOWED,
    PROPOSAL_NOT_LEADER,
    PROPOSAL_LAST_UNCOMMITTED,
    PROPOSAL_CHANGE_TOO_EARLY, /* the first proposal of a term keeps the configuration */
    PROPOSAL_CHANGE_TOO_LARGE, /* with three or more voters, one is added or removed at a time */
    /* With three or more voters, the leader may not remove itself; it must first pass the
     * leadership on with consensus_hand_over. */
    PROPOSAL_REMOVES_LEADER,
};

/* Proposes `data`, which the caller has derived from the accepted value. `config` is the new
 * configuration, whose id is ignored, or NULL to keep it. Changes nothing unless it is allowed. */
NODISCARD enum proposal_verdict consensus_propose(struct consensus *consensus, struct bytes data,
                                                  const struct voter_config *config, time_ms now_ms,
                                                  struct consensus_effects *effects);

/* The leader asks a voter that has accepted its last proposal to take over, if possible `preferred`
 * (which may be NULL). Returns false if there is no such voter. The caller repeats the call until
 * the node no longer leads. */
bool consensus_hand_over(struct consensus *consensus, const struct voter_identity *preferred,
                         time_ms now_ms, struct consensus_effects *effects);

/* Sends the committed value, if there is one, to any node. */
void consensus_relay(struct consensus *consensus, const struct node_id *receiver, time_ms now_ms,
                     struct consensus_effects *effects);

#endif
