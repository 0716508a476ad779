/* A forwarded request: the parts that it is sent as, and how their replies make its own. */
#ifndef EIR_NODE_PROXY_REQUEST_H
#define EIR_NODE_PROXY_REQUEST_H

#include "base/buffer.h"
#include "base/list.h"

/* Which members get a request's parts. */
enum reach {
    REACH_SLOTS,     /* the owners of the parts' slots */
    REACH_PRIMARIES, /* every primary, for the slots that it has */
    REACH_WRITTEN,   /* the primaries of the shards that the client has written to */
    REACH_MEMBERS,   /* every member that answers */
    REACH_OWNERS,    /* every member with slots that answers */
};

enum merge {
    MERGE_NONE, /* the reply of the first part, unless any reply is an error */
    MERGE_ANY,  /* the client gets any part's reply that is not an error */
    MERGE_SUM,  /* the sum of integer replies; arrays are added element by element */
    MERGE_MIN,  /* the lowest of integer replies; arrays are compared element by element */
    MERGE_ARRAYS,
    MERGE_DISTINCT, /* the arrays are joined, without repeating an element */
    MERGE_TEXTS,
    MERGE_RANDOM,      /* any reply that is not null */
    MERGE_KEYSPACE,    /* the counts in the replies' INFO keyspace sections are added up */
    MERGE_BY_KEY,      /* the arrays of a split command are merged in the order of its keys */
    MERGE_PLAN,        /* the replies to one command that was split by slot: split.h */
    MERGE_TRANSACTION, /* a transaction that was split: split.h */
};

enum forward_flag {
    FORWARD_WRITES = 1 << 0,     /* the request may write: never sent twice, covered by WAIT */
    FORWARD_ONCE = 1 << 1,       /* the request only reads, but is never sent twice */
    FORWARD_BLOCKS = 1 << 2,     /* the request may block, as BLPOP does */
    FORWARD_ALONE = 1 << 3,      /* no other request of the client is on its way meanwhile */
    FORWARD_PARALLEL = 1 << 4,   /* the request need not wait for other members' replies */
    FORWARD_NAMES_SLOT = 1 << 5, /* the request has no keys, so the member is told its slot */
    FORWARD_MUTED = 1 << 6,      /* CLIENT REPLY suppresses the reply */
    FORWARD_WATCHES = 1 << 7,    /* the request is a WATCH */
    /* The request is an EXEC that must use the hop of its WATCH, whose number is in `detail`. */
    FORWARD_WATCHED = 1 << 8,
    FORWARD_VOID = 1 << 9, /* a WAIT for writes that may be lost; its reply counts 0 copies */
    FORWARD_RAN_BEFORE = 1 << 10, /* some parts have run by an earlier slot map */
    FORWARD_FAILED = 1 << 11,     /* a part has found no primary */
    FORWARD_CACHING = 1 << 12,    /* CLIENT CACHING has preceded the request */
    /* The proxy itself asks the members for something that the client's next request needs. */
    FORWARD_LOOKUP = 1 << 13,
    /* The proxy asks the primaries to confirm tracking, and then answers CLIENT TRACKING. */
    FORWARD_CONFIRMS = 1 << 14,
    /* The request needs release 0.5 or later, so members that run an older release are skipped. */
    FORWARD_ADDITION = 1 << 15,
    FORWARD_ANYWHERE = 1 << 16, /* the request has no keys, and any primary can run it */
};

enum part_state { PART_UNSENT, PART_SENT, PART_ANSWERED };

#define PART_NO_SLOT (-1)

struct request_part {
    struct list_link link; /* in the pipeline's `unsent` or `doubted`, or its hop's `sent` */
    struct proxy_request *request;
    struct bytes text;   /* the bytes to send; they lie in the request or its `replacement` */
    struct buffer reply; /* empty in an answered part if its member was left out */
    /* The meaning of `detail` depends on the request. For a request to all primaries, it is the
     * digest of the receiving member's slots. For a WAIT, it is the tenure in which the awaited
     * writes were made. For a transaction after WATCH, it is the number of the hop that watches.
     * For a part without a slot, it is the receiving member's number. */
    uint64_t detail;
    int32_t slot;
    uint8_t state;   /* enum part_state */
    bool has_failed; /* the reply is the proxy's own, and the part has not run */
    bool has_come_back;
};

/* A request that the proxy forwards. One allocation holds this struct, the request's parts, and the
 * data that `plan` and `text` point to. */
struct proxy_request {
    struct list_link link;
    size_t size;
    time_ms since_ms;
    uint32_t flags;       /* enum forward_flag */
    uint8_t reach, merge; /* enum reach, enum merge */
    uint32_t part_count;
    uint32_t open_count;  /* the number of parts that have no reply yet */
    const uint32_t *plan; /* which part has the reply for each key of a split request: split.h */
    size_t plan_count;
    struct bytes text; /* the text of all parts together */
    struct buffer replacement;
    /* Cache invalidation frames that the client gets again after this request's reply. */
    struct buffer invalidations;
    struct request_part parts[];
};

/* Whether the request blocks until a key changes, as BLPOP does and WAIT does not. */
static inline bool proxy_request_awaits_keys(const struct proxy_request *request)
{
    return request->flags & FORWARD_BLOCKS && request->reach == REACH_SLOTS;
}

/* A request in the making. The draft keeps its memory for the next request. */
struct request_draft {
    struct buffer text;
    struct buffer parts; /* the request's parts, as an array of struct draft_part */
    struct buffer plan;  /* how to merge split replies, as uint32_t: split.h */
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
