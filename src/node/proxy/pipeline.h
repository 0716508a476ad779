/* The requests of one client that are on their way: in which order their parts may be sent, and
 * when again. It is pure, and knows a member only as an address.
 *
 * Three rules keep a pipeline in order, and each request from running twice:
 *
 *   1. A part is sent again only if the member says that it has not run, or if it only reads.
 *   2. A member that has not run a part runs no later one of that hop. All outstanding parts come
 *      back before any is sent again, in the original order.
 *   3. A new slot map is used only when no part is outstanding. Otherwise a request could reach the
 *      new owner while an earlier one is still on its way back from the old. */
#ifndef EIR_NODE_PROXY_PIPELINE_H
#define EIR_NODE_PROXY_PIPELINE_H

#include "node/proxy/request.h"

/* The limits of a pipeline. The last request that is taken may exceed them. */
#define PIPELINE_PARTS_MAX 1024
#define PIPELINE_SIZE_MAX  MIB

struct pipeline {
    struct list requests; /* owned; the client's pending requests, oldest first */
    struct list unsent;   /* the requests' unsent parts, in order; invalid while `must_resend` */
    /* The request parts that may or may not have run. Nothing more is sent while this list is not
     * empty. */
    struct list doubted;
    uint32_t part_count;
    uint32_t sent_count; /* how many request parts were sent to members and await a reply */
    size_t size;         /* the total size of all requests in the pipeline, in bytes */
    uint64_t generation; /* the generation of the slot map that routed the outstanding parts */
    /* The cluster member to which all unanswered sub-requests were sent. NULL if they went to
     * several members. */
    const void *member;
    bool must_resend;
    unsigned attempts; /* the number of retries since a request was last answered */
    time_ms resend_ms;
    time_ms stalled_ms; /* since when a request has waited for a member; 0: none waits */
};

void pipeline_init(struct pipeline *pipeline);
/* Destroys the pipeline's requests. The caller must first remove their parts from all other
 * lists. */
void pipeline_fini(struct pipeline *pipeline);

static inline struct proxy_request *pipeline_first(const struct pipeline *pipeline)
{
    return LIST_FIRST(&pipeline->requests, struct proxy_request, link);
}

static inline bool pipeline_is_broken(const struct pipeline *pipeline)
{
    return !list_is_empty(&pipeline->doubted);
}

/* Whether the client's pipeline in the proxy can take a request with these flags now. */
bool pipeline_has_room(const struct pipeline *pipeline, uint32_t flags);
void pipeline_add(struct pipeline *pipeline, struct proxy_request *request);
/* Replaces the pipeline's only request, which must have no outstanding part. Returns the old
 * request. */
struct proxy_request *pipeline_replace(struct pipeline *pipeline, struct proxy_request *request);
/* The oldest request, if all its parts are answered; else NULL. */
struct proxy_request *pipeline_take_answered(struct pipeline *pipeline);

/* Prepares to send requests, routed by the slot map whose version number is `generation`. Returns
 * false if nothing may be sent now. */
bool pipeline_may_send(struct pipeline *pipeline, uint64_t generation, time_ms now_ms);
/* Returns the next part of a request to send, or NULL. The caller reports its outcome with a
 * pipeline_on_* function, or stops sending if pipeline_allows says no. */
static inline struct request_part *pipeline_next(const struct pipeline *pipeline)
{
    return LIST_FIRST(&pipeline->unsent, struct request_part, link);
}
bool pipeline_allows(const struct pipeline *pipeline, const struct request_part *part,
                     const void *member);

/* The pipeline_on_* functions record what became of a request's part. The part is in no list
 * afterwards, unless it is unknown whether it has run. */
void pipeline_on_sent(struct pipeline *pipeline, struct request_part *part, const void *member);
/* Records that a request's part has not run: no member was found for it, or the member has sent it
 * back. */
void pipeline_on_not_run(struct pipeline *pipeline, struct request_part *part, time_ms now_ms);
void pipeline_on_answer(struct pipeline *pipeline, struct request_part *part);
/* Records that a request's part may have run, but will get no answer. */
void pipeline_on_doubt(struct pipeline *pipeline, struct request_part *part);

/* Starts timing the wait for a member, unless it is timed already. Call it when a part of a request
 * waits for the connection to a member to open, or for a member whose answer is optional. */
void pipeline_note_stall(struct pipeline *pipeline, time_ms now_ms);
/* Resets the timer of the pipeline's wait for a member, for example when a request comes back after
 * blocking at its primary. */
void pipeline_note_progress(struct pipeline *pipeline);
/* Whether the oldest request can never be answered: it has unsent parts in a broken pipeline. */
bool pipeline_is_stuck(const struct pipeline *pipeline);
/* True if a write that comes after the pipeline's oldest request has a reply, or is about to get
 * one. */
bool pipeline_has_later_write(const struct pipeline *pipeline);

#endif
