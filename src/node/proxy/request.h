/* A forwarded request: the parts that it is sent as, and how their replies make its own. */
#ifndef EIR_NODE_PROXY_REQUEST_H
#define EIR_NODE_PROXY_REQUEST_H

#include "base/buffer.h"
#include "base/list.h"

/* The cluster members to which the proxy forwards a request, or its parts. */
enum reach {
    REACH_SLOTS,     /* each part of the request goes to the owner of its slot */
    REACH_PRIMARIES, /* the request goes to every primary, for the slots that it owns */
    REACH_WRITTEN,   /* the primaries of the shards that the client has written to */
    REACH_MEMBERS,   /* the request goes to every member that is responsive */
    REACH_OWNERS,    /* the request goes to every member that owns slots and answers */
};

enum merge {
    MERGE_NONE, /* the client gets the first node's reply, unless any node's reply is an error */
    MERGE_ANY,  /* of the nodes' replies, the client gets any one that is not an error */
    MERGE_SUM,  /* the sum of integer replies; arrays are added element by element */
    MERGE_MIN,  /* the lowest of integer replies; arrays are compared element by element */
    MERGE_ARRAYS,
    MERGE_DISTINCT, /* the members' array replies are joined, and duplicates are removed */
    MERGE_TEXTS,
    MERGE_RANDOM,      /* the result is any one of the members' replies that is not null */
    MERGE_KEYSPACE,    /* the counts in the replies' INFO keyspace sections are added up */
    MERGE_BY_KEY,      /* the arrays of a split command are merged in the order of its keys */
    MERGE_PLAN,        /* merges the replies to one command that was split by slot (split.h) */
    MERGE_TRANSACTION, /* the replies to a transaction that was split by slot: split.h */
};

enum forward_flag {
    /* The request may write, so it is never sent twice, and the client's WAIT covers it. */
    FORWARD_WRITES = 1 << 0,
    /* The request only reads, but must not be sent twice: a repeated XREAD from "$" would skip
     * entries. */
    FORWARD_ONCE = 1 << 1,
    FORWARD_BLOCKS = 1 << 2, /* the request may block, as BLPOP does */
    FORWARD_ALONE = 1 << 3,  /* the request must be the client's only one in flight */
    /* The proxy may forward the request while the client's earlier requests still await replies
     * from other members. */
    FORWARD_PARALLEL = 1 << 4,
    FORWARD_NAMES_SLOT = 1 << 5, /* the request has no keys, so its slot is sent along with it */
    FORWARD_MUTED = 1 << 6,      /* CLIENT REPLY suppresses the reply */
    FORWARD_WATCHES = 1 << 7,    /* the request is a WATCH */
    /* The request is an EXEC that must be forwarded on the same connection as its WATCH. That
     * connection's number is in `detail`. */
    FORWARD_WATCHED = 1 << 8,
    FORWARD_VOID = 1 << 9, /* a WAIT that must reply 0, since the client's writes may be lost */
    FORWARD_RAN_BEFORE = 1 << 10, /* parts of the request ran before the proxy's slot map changed */
    FORWARD_FAILED = 1 << 11,     /* no primary was found for some part of the request */
    FORWARD_CACHING = 1 << 12,    /* CLIENT CACHING has preceded the request */
    /* The proxy itself asks the members for something that the client's next request needs. */
    FORWARD_LOOKUP = 1 << 13,
    /* The proxy asks the primaries to confirm tracking, and then answers CLIENT TRACKING. */
    FORWARD_CONFIRMS = 1 << 14,
    FORWARD_ANYWHERE = 1 << 15, /* the request has no keys, and any primary can run it */
    /* The request is an EXEC without some commands of the client's transaction (queued.c). */
    FORWARD_INCOMPLETE = 1 << 16,
    FORWARD_ANY_COPY = 1 << 17, /* the request is a read that a replica may run */
};

enum part_state { PART_UNSENT, PART_SENT, PART_ANSWERED };

#define PART_NO_SLOT (-1)

struct request_part {
    /* Links this part of a request into one list: the pipeline's `unsent` or `doubted`, or `sent`
     * of the connection that carries it. */
    struct list_link link;
    struct proxy_request *request;
    struct bytes text; /* the bytes to forward; they point into `request` or its `replacement` */
    /* The member's reply. It stays empty if a request for several members has skipped this
     * member. */
    struct buffer reply;
    /* The meaning of `detail` depends on the request. For a request to all primaries, it is the
     * digest of the receiving member's slots. For a WAIT, it is the tenure in which the awaited
     * writes were made. For a transaction after WATCH, it is the number of the hop that watches.
     * For a part without a slot, it is the receiving member's number. */
    uint64_t detail;
    int32_t slot;
    uint8_t state;   /* the state of this request part: an enum part_state */
    bool has_failed; /* this part of the request has not run; the proxy made its reply */
    bool has_come_back;
};

/* A request that the proxy forwards. One allocation holds this struct, the request's parts, and the
 * data that `plan` and `text` point to. */
struct proxy_request {
    struct list_link link;
    size_t size;
    time_ms since_ms;
    uint32_t flags; /* how the request is forwarded: bits of enum forward_flag */
    /* Which members get the request (enum reach), and how their replies are combined (enum
     * merge). */
    uint8_t reach, merge;
    uint32_t part_count;
    uint32_t open_count;  /* how many parts of the forwarded request have no reply yet */
    const uint32_t *plan; /* which part has the reply for each key of a split request: split.h */
    size_t plan_count;
    struct bytes text; /* the bytes to forward, for all parts of the request together */
    struct buffer replacement;
    /* Client-side caching invalidations that were already sent to the client, and are sent again
     * after this request's reply. */
    struct buffer invalidations;
    struct request_part parts[];
};

/* Whether the request blocks until a key changes, as BLPOP does and WAIT does not. */
static inline bool proxy_request_awaits_keys(const struct proxy_request *request)
{
    return request->flags & FORWARD_BLOCKS && request->reach == REACH_SLOTS;
}

/* A request that the proxy is still building. Its buffers are reused for the next request. */
struct request_draft {
    struct buffer text;
    struct buffer parts; /* the request's parts, as an array of struct draft_part */
    struct buffer plan;  /* an array of uint32_t: how to merge the parts' replies (split.h) */
};

struct draft_part {
    size_t offset, size; /* where this part lies in the text of the whole request */
    uint64_t detail;
    int32_t slot;
};

void draft_fini(struct request_draft *draft);
void draft_add_part(struct request_draft *draft, struct draft_part part);
size_t draft_part_count(const struct request_draft *draft);
/* Creates a request from the parts collected in `draft`, and empties `draft`. There must be at
 * least one part. */
struct proxy_request *proxy_request_create(struct request_draft *draft);
void proxy_request_destroy(struct proxy_request *request);

#endif
