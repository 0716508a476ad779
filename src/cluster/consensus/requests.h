/* Requests: conditional changes of the metadata, which the consensus leader applies.
 *
 * A request names the revision of everything that it touches, applies only if all of them match,
 * and gives each a new one. So it can be repeated, to any number of leaders, and applies at most
 * once. Neither a timeout nor a refusal tells its sender the outcome, because another leader may
 * still commit a copy: only request_is_settled does. */
#ifndef EIR_CLUSTER_CONSENSUS_REQUESTS_H
#define EIR_CLUSTER_CONSENSUS_REQUESTS_H

#include "cluster/consensus/in_sync_set.h"

/* The types of requests to change the metadata. Each type's comment names the fields of struct
 * metadata_request that it uses. */
enum metadata_request_type {
    /* Cancels all pending requests for `shard`, by changing the shard revision that they name. */
    REQUEST_CANCEL = 1,
    /* Makes `node` the primary of `shard`. Uses `incarnation`, `promotion` and `position` too. */
    REQUEST_PROMOTE,
    /* Ends the tenure of the primary of `shard` without promoting another node. A majority of the
     * voters must confirm that the primary's leases have expired. */
    REQUEST_END_TENURE,
    /* Raises the config epoch of `shard`. A nonzero `position` becomes its minimum position. */
    REQUEST_RAISE_EPOCH,
    /* Moves `slots` from `shard` (none: they are unassigned) to `target` (none: they become
     * unassigned). A nonzero `position` becomes the replication position that a node of `target`
     * needs to be promoted automatically. */
    REQUEST_MOVE_SLOTS,
    /* Moves `node` from `shard` to `target`. A primary without slots takes its replicas along. */
    REQUEST_JOIN_SHARD,
    /* The replica `node` leaves `shard` and founds `new_shard`. The request's field `incarnation`
     * must be set too. */
    REQUEST_NEW_SHARD,
    /* Removes the member `node`. Uses `members_revision`, and `shard` if the node is in one. */
    REQUEST_REMOVE_MEMBER,
    /* Changes the cluster's shape as the request's field `reshape` says. Uses `node`, `slots` and
     * `members_revision`; the shape shares that revision with the list of members. */
    REQUEST_RESHAPE,
    /* Applies the encoded items in `change` to the shared settings, whose revision must be
     * `shared_base`. Uses `change_id` too. */
    REQUEST_SHARE,
    /* Stores `change` as the note of `node`: its report of the shared settings in its configuration
     * files. `shared_base` is the digest of the node's previous note. */
    REQUEST_NOTE_FILES,
    /* The primary of `shard` makes `in_sync` the shard's in-sync set. */
    REQUEST_SET_IN_SYNC,
    /* The replica `node`, which is stopping, leaves the in-sync set of `shard`. */
    REQUEST_LEAVE_IN_SYNC,
    REQUEST_TYPE_END
};

enum promotion_kind {
    PROMOTION_FAILURE, /* a promotion because the shard's primary has failed */
    /* A planned failover: the old primary has paused writes at the shard revision that the request
     * names, and its successor has all its writes. The successor may serve at once, because the old
     * primary writes nothing until it knows the outcome. */
    PROMOTION_PLANNED,
    PROMOTION_FORCED,  /* a failover forced by an operator, or by a primary that has lost data */
    PROMOTION_RESTART, /* the node that was last the shard's primary becomes primary again */
    /* Only a recovery or a takeover promotes a process outside the in-sync set. That process then
     * becomes the set's only member. */
    /* No member of the in-sync set can become primary, and the promoted node has all acknowledged
     * writes. */
    PROMOTION_RECOVERY,
    PROMOTION_TAKEOVER, /* a takeover: an operator accepts the loss of acknowledged writes */
    PROMOTION_KIND_COUNT
};

struct shard_revision {
    struct node_id id; /* the id of a shard that a request names; unset if it names none here */
    uint64_t revision;
};

struct metadata_request {
    enum metadata_request_type type;
    uint64_t group_number;
    struct shard_revision shard, target;
    uint64_t members_revision;
    struct node_id node;
    uint64_t incarnation;
    enum promotion_kind promotion;
    struct shard_position position;
    struct node_id new_shard;
    struct slot_set slots;
    struct reshape reshape;
    uint64_t shared_base, change_id;
    struct bytes change; /* borrowed; the encoded payload of REQUEST_SHARE or REQUEST_NOTE_FILES */
    struct processes in_sync;
};

/* The facts that the leader supplies when it applies a request. */
struct request_context {
    uint64_t version; /* the version of the new metadata that the leader is about to propose */
    uint64_t current_epoch; /* the highest epoch that the leader has seen on the bus */
};

enum request_verdict {
    REQUEST_APPLIED,
    /* The request names a revision or a group that is not current, or its group has ended. */
    REQUEST_OUTDATED,
    REQUEST_IMPOSSIBLE, /* the request does not fit the current metadata, or exceeds a limit */
};

/* Applies a request to `metadata`, which change only if the result is REQUEST_APPLIED. Several
 * requests may be applied for one consensus proposal. The caller must check that the request is
 * justified, for example that a primary to be replaced has really failed. */
enum request_verdict request_apply(struct metadata *metadata,
                                   const struct metadata_request *request,
                                   const struct request_context *context);

/* Whether the committed metadata show the request's outcome, so that no copy of the request can be
 * applied any more. They must be at least as new as the metadata from which the request was
 * made. */
bool request_is_settled(const struct metadata *committed, const struct metadata_request *request);

/* Whether the metadata show the effect of `request`, a REQUEST_RESHAPE that was made after the
 * metadata version `old_version`. */
bool reshape_holds(const struct metadata *metadata, const struct metadata_request *request,
                   uint64_t old_version);

/* The next two functions are changes of the metadata that the leader makes without a request. Each
 * gives the changed shard a new revision. */

/* Call when no lease of the shard's old primary can still run. Its successor becomes the primary;
 * without a successor, the shard is left with no primary. */
void metadata_complete_fence(struct metadata *metadata, struct metadata_shard *shard,
                             const struct request_context *context);
/* Gives the shard a config epoch above all others. */
void metadata_raise_epoch(struct metadata *metadata, struct metadata_shard *shard,
                          const struct request_context *context);

bool position_reaches(struct shard_position position, struct shard_position minimum);

void put_request(struct buffer *into, const struct metadata_request *request);
void take_request(struct cursor *cursor, struct metadata_request *request);

#endif
