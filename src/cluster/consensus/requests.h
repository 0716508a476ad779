/* Requests: conditional changes of the metadata, which the consensus leader applies.
 *
 * A request names the revision of everything that it touches, applies only if all of them match,
 * and gives each a new one. So it can be repeated, to any number of leaders, and applies at most
 * once. Neither a timeout nor a refusal tells its sender the outcome, because another leader may
 * still commit a copy: only request_is_settled does. */
#ifndef EIR_CLUSTER_CONSENSUS_REQUESTS_H
#define EIR_CLUSTER_CONSENSUS_REQUESTS_H

#include "cluster/consensus/metadata.h"

/* The comments name the fields that each type uses. */
enum metadata_request_type {
    REQUEST_CANCEL = 1,    /* shard: only a new revision, which settles other requests for it */
    REQUEST_PROMOTE,       /* shard, node, incarnation: a member becomes its primary */
    REQUEST_FENCED,        /* shard: its former primaries cannot write any more */
    REQUEST_MOVE_SLOTS,    /* shard, target, slots */
    REQUEST_ADD_MEMBER,    /* members_revision, node, store_id, is_witness */
    REQUEST_REMOVE_MEMBER, /* members_revision, node, and shard if it is in one */
    REQUEST_JOIN_SHARD,    /* members_revision, node, target, and shard if it is in one */
    REQUEST_TYPE_END
};

struct shard_revision {
    struct node_id id; /* none: the request names no such shard */
    uint64_t revision;
};

struct metadata_request {
    enum metadata_request_type type;
    uint64_t group_number;
    struct shard_revision shard, target;
    uint64_t members_revision;
    struct node_id node;
    uint64_t incarnation;
    uint64_t store_id;
    bool is_witness;
    struct slot_set slots;
};

/* What the leader adds. */
struct request_context {
    uint64_t version;       /* of the proposal that is being prepared */
    uint64_t current_epoch; /* the highest that the leader has seen on the bus */
};

enum request_verdict {
    REQUEST_APPLIED,
    REQUEST_OUTDATED,   /* a revision differs, or the group is another or has ended */
    REQUEST_IMPOSSIBLE, /* it contradicts the revisions that it names, or exceeds a limit */
};

/* Changes nothing unless it is applied. Several requests may go into one proposal. Whether the
 * sender is entitled to ask, for example because the primary has failed, is the caller's to judge.
 */
enum request_verdict request_apply(struct metadata *metadata,
                                   const struct metadata_request *request,
                                   const struct request_context *context);

/* Whether these committed metadata, at least as new as those that the request was made from, end
 * the doubt about it. They then show its outcome, and no copy of it can be applied any more. */
bool request_is_settled(const struct metadata *committed, const struct metadata_request *request);

#endif
