/* What gather.c and pool.c share: the state of a gather, and the hops that carry its parts. */
#ifndef EIR_NODE_PROXY_POOL_H
#define EIR_NODE_PROXY_POOL_H

#include "node/proxy/gather.h"
#include "node/proxy/protocol.h"
#include "node/proxy/state.h"

enum pool_part_state {
    POOL_UNSENT,
    POOL_QUEUED, /* it waits for a hop of its own */
    POOL_SENT,
    POOL_ANSWERED,
    POOL_OMITTED,
};

/* One member's share of a gather. */
struct pool_part {
    struct list_link link; /* in its hop's `sent`, or in its pool's `queue` */
    /* NULL: the gather has ended. The shared hop then owns the part, and drops its answer. */
    struct gather *gather;
    struct proxy_peer *peer; /* while the part is queued or sent */
    struct proxy_hop *hop;   /* while it is sent */
    struct node_id member;   /* none: the slot has no owner */
    int32_t slot;            /* one of the member's slots, or PART_NO_SLOT */
    uint64_t digest;
    size_t size; /* of its command */
    enum pool_part_state state;
    bool is_slow;        /* it needs a hop of its own */
    uint64_t stands_for; /* the number of the primary, while the part is for its replica; else 0 */
    bool needs_primary;  /* a replica has not answered it */
    /* Owned, or NULL: the same request at a replica that is late. The first answer counts. */
    struct pool_part *at_replica;
    bool is_myself;
    bool has_come_back;
    bool is_unreached; /* its last attempt has lost its hop, or has got none */
    unsigned loss_count;
    time_ms overdue_ms; /* from then on it waits for no hop of another part; 0: it has not waited */
    struct buffer reply;
};

struct gather {
    struct node *node;
    struct list_link in_proxy, in_due; /* while it waits */
    struct heap_node timer;
    struct gather_request request; /* without its arguments, which are in `text` */
    struct buffer text;
    struct hop_state hop_state; /* its user's name is in `user` */
    struct buffer user;
    enum gather_state state;
    bool writes;
    bool is_too_large; /* it has to fail, for the memory of its replies */
    bool was_awaited;  /* its client has been seen to wait, and so is not one that half-closes */

    struct pool_part **parts; /* owned */
    size_t part_count;
    uint64_t generation; /* of the slot map by which the parts were made */
    size_t reply_size;   /* the memory of the parts' replies */

    time_ms since_ms;
    time_ms stalled_ms; /* since when a part has waited for a member; 0: none has */
    time_ms resend_ms;
    unsigned attempts;
    char why[PROXY_WHY_SIZE]; /* why a part has last failed to run */
    struct buffer error;      /* after GATHER_FAILED; it ends with a zero byte */
};

/* Sends or queues an unsent part. Returns NULL, or why the member can be sent nothing now. */
const char *pool_send(struct node *node, struct proxy_peer *peer, struct pool_part *part);
/* Makes a queued part unsent if it is overdue and the pool may grow. Returns when to ask again, or
 * TIME_NEVER. */
time_ms pool_review_queued(const struct node *node, struct pool_part *part);
/* Ends the part at its member if that is possible, and destroys it. */
void pool_abandon(struct node *node, struct pool_part *part);
/* Notes that an unsent part must be tried again after a pause. */
void pool_note_setback(struct node *node, struct pool_part *part, struct bytes why);
void pool_make_due(struct gather *gather);

#endif
