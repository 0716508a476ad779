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

/* Deliberate bugs, to test that the simulator detects them. No shipped program contains them. */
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
    CONSENSUS_TIMEOUT,  /* the time that consensus_deadline returned has come */
    CONSENSUS_RECEIVED, /* `message` has arrived from another node */
    CONSENSUS_SAVED,    /* the state that the last CONSENSUS_SAVE asked to save is safely on disk */
    /* The last CONSENSUS_SAVE has failed, and may or may not be durable. The core will ask for
     * another save. */
    CONSENSUS_SAVE_FAILED,
    /* The event's `suspects` lists all voters that seem to have failed, among the voters in the
     * consensus value that this node has accepted. */
    CONSENSUS_SUSPECTS,
};

struct consensus_event {
    enum consensus_event_type type;
    time_ms now_ms;
    const struct consensus_message *message; /* borrowed; the message that has arrived */
    /* The voters that seem to have failed, at most VOTERS_MAX; borrowed. */
    const struct voter_identity *suspects;
    size_t suspect_count;
};

enum consensus_effect_type {
    /* Asks the shell to replace the file of the consensus state with `file`, in the background, and
     * to answer CONSENSUS_SAVED or CONSENSUS_SAVE_FAILED. Only one save is under way at a time. */
    CONSENSUS_SAVE,
    CONSENSUS_SEND, /* send `message` to `receiver`; it may be lost, repeated or reordered */
    /* A new version of the metadata, `value`, is committed and takes effect. Versions only rise,
     * and some may be skipped. */
    CONSENSUS_COMMITTED,
    /* This node's saved consensus state (its store) was restored from an old copy: it lacks an
     * acknowledgement that the leader remembers. The consensus core has stopped. The caller
     * continues with an empty store under a new store id. */
    CONSENSUS_STORE_IS_STALE,
    /* The metadata in `value` differ from this node's committed metadata, but have the same
     * version: an assumption of the protocol was broken. The core has stopped, and the node must
     * not write any more. */
    CONSENSUS_FORKED,
};

struct consensus_effect {
    enum consensus_effect_type type;
    struct buffer file; /* the file content for CONSENSUS_SAVE; owned by the list of effects */
    struct node_id receiver;
    struct consensus_message message; /* the message to send; owned by the list of effects */
    struct consensus_value *value;    /* a version of the metadata; owned by the list of effects */
};

/* The list of effects that the consensus core returns. A zeroed struct is an empty list. */
struct consensus_effects {
    struct consensus_effect *items; /* owned; the array of effects */
    size_t count;
    size_t capacity;
};

void consensus_effects_clear(struct consensus_effects *effects);
void consensus_effects_fini(struct consensus_effects *effects);

/* Creates a consensus core, which takes ownership of `store`, the state that survives restarts.
 * That state must already be on disk, unless it is empty. */
struct consensus *consensus_create(const struct consensus_options *options,
                                   struct consensus_store *store, time_ms now_ms);
void consensus_destroy(struct consensus *consensus);
void consensus_step(struct consensus *consensus, const struct consensus_event *event,
                    struct consensus_effects *effects);
time_ms consensus_deadline(const struct consensus *consensus);

struct consensus_view {
    /* The consensus state that this node keeps on disk; borrowed until the next step. */
    const struct consensus_store *store;
    /* The current leader, borrowed until the core's next step; NULL if none is known. */
    const struct voter_identity *leader;
    struct stamp saved; /* the term and version of the accepted metadata that are saved on disk */
    bool is_leader;
    bool may_propose;  /* this node may propose: it is leader, and its last proposal is committed */
    bool must_propose; /* this node has just been elected: nothing commits until it proposes */
    bool has_stopped;
};

struct consensus_view consensus_view(const struct consensus *consensus);

/* Founds a consensus group. This node must have no saved consensus state and must be among the
 * voters; it leads the first term. The initial value, `data`, counts as committed once this node
 * has saved it. */
void consensus_found(struct consensus *consensus, const struct voter_config *config,
                     struct bytes data, time_ms now_ms, struct consensus_effects *effects);

/* Commits `data` as the new metadata, with this node as the sole voter. `ballot` becomes both the
 * term and the version, and must be above the present term and version. The caller has made sure
 * that no earlier voters can commit any more. The data count as committed once this node has saved
 * them. */
void consensus_rescue(struct consensus *consensus, uint64_t ballot, struct bytes data,
                      time_ms now_ms, struct consensus_effects *effects);

enum proposal_verdict {
    PROPOSAL_ALLOWED,
    PROPOSAL_NOT_LEADER,
    PROPOSAL_LAST_UNCOMMITTED,
    PROPOSAL_CHANGE_TOO_EARLY, /* a term's first proposal may not change the voter configuration */
    /* With three or more voters, a proposal may add or remove only one voter. */
    PROPOSAL_CHANGE_TOO_LARGE,
    /* With three or more voters, the leader may not remove itself; it must first pass the
     * leadership on with consensus_hand_over. */
    PROPOSAL_REMOVES_LEADER,
};

/* Proposes `data` as the new metadata; the caller has derived it from the last accepted metadata.
 * `config` is the new set of voters, whose id is ignored, or NULL to keep the voters. A proposal
 * that is refused changes nothing. */
NODISCARD enum proposal_verdict consensus_propose(struct consensus *consensus, struct bytes data,
                                                  const struct voter_config *config, time_ms now_ms,
                                                  struct consensus_effects *effects);

/* The leader asks a voter that has accepted its last proposal to take over, if possible `preferred`
 * (which may be NULL). Returns false if there is no such voter. The caller repeats the call until
 * the node no longer leads. */
bool consensus_hand_over(struct consensus *consensus, const struct voter_identity *preferred,
                         time_ms now_ms, struct consensus_effects *effects);

/* Sends the committed metadata, if there are any, to `receiver`, which need not be a voter. */
void consensus_relay(struct consensus *consensus, const struct node_id *receiver, time_ms now_ms,
                     struct consensus_effects *effects);

#endif
