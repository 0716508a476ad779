/* Keeps the parts of a proxy client's requests in order, and retries them. */
#include "node/proxy/pipeline.h"

#include "base/ensure.h"

/* The pauses between retries are 0, 1, 2, 4 ... 64 ms. The new owner of a slot is usually known
 * within a few milliseconds. */
#define PAUSE_DOUBLINGS 7

void pipeline_init(struct pipeline *pipeline)
{
    *pipeline = (struct pipeline){ .part_count = 0 };
    list_init(&pipeline->requests);
    list_init(&pipeline->doubted);
    list_init(&pipeline->unsent);
}

void pipeline_fini(struct pipeline *pipeline)
{
    LIST_EACH(&pipeline->requests, struct proxy_request, request, link)
    {
        proxy_request_destroy(request);
    }
}

bool pipeline_has_room(const struct pipeline *pipeline, uint32_t flags)
{
    const struct proxy_request *first = pipeline_first(pipeline);
    if (first == NULL) return true;
    if ((flags | first->flags) & FORWARD_ALONE || pipeline_is_broken(pipeline)) return false;
    return pipeline->part_count < PIPELINE_PARTS_MAX && pipeline->size < PIPELINE_SIZE_MAX;
}

void pipeline_add(struct pipeline *pipeline, struct proxy_request *request)
{
    ensure(pipeline_has_room(pipeline, request->flags));
    list_append(&pipeline->requests, &request->link);
    for (uint32_t i = 0; i < request->part_count; i++)
        list_append(&pipeline->unsent, &request->parts[i].link);
    pipeline->part_count += request->part_count;
    pipeline->size += request->size;
}

static void remove_request(struct pipeline *pipeline, struct proxy_request *request)
{
    list_remove(&request->link);
    pipeline->part_count -= request->part_count;
    pipeline->size -= request->size;
}

struct proxy_request *pipeline_replace(struct pipeline *pipeline, struct proxy_request *request)
{
    struct proxy_request *old = pipeline_first(pipeline);
    ensure(old != NULL && old->flags & FORWARD_ALONE);
    ensure(pipeline->sent_count == 0);
    remove_request(pipeline, old);
    list_init(&pipeline->unsent);
    pipeline_add(pipeline, request);
    return old;
}

struct proxy_request *pipeline_take_answered(struct pipeline *pipeline)
{
    struct proxy_request *request = pipeline_first(pipeline);
    if (request == NULL || request->open_count > 0) return NULL;
    remove_request(pipeline, request);
    /* A reply normally restarts the pipeline's timeout. It does not while later requests are
     * waiting to be sent again. */
    if (list_is_empty(&pipeline->requests)) pipeline->must_resend = false;
    if (!pipeline->must_resend) pipeline_note_progress(pipeline);
    return request;
}

/* ---- sending ------------------------------------------------------------------------------- */

static void collect_unsent(struct pipeline *pipeline)
{
    list_init(&pipeline->unsent);
    LIST_EACH(&pipeline->requests, struct proxy_request, request, link)
    {
        for (uint32_t i = 0; i < request->part_count; i++) {
            struct request_part *part = &request->parts[i];
            ensure(part->state != PART_SENT);
            if (part->state == PART_UNSENT) list_append(&pipeline->unsent, &part->link);
        }
    }
}

bool pipeline_may_send(struct pipeline *pipeline, uint64_t generation, time_ms now_ms)
{
    bool has_new_map = generation != pipeline->generation;
    if (pipeline_is_broken(pipeline)) return false;
    if (!has_new_map && !pipeline->must_resend) return true;
    /* Wait for all outstanding replies before resending requests or using a new slot map, so that
     * the client's requests stay in order. */
    if (pipeline->sent_count > 0) return false;
    if (!has_new_map && now_ms < pipeline->resend_ms) return false;
    if (pipeline->must_resend) collect_unsent(pipeline);
    pipeline->must_resend = false;
    pipeline->generation = generation;
    return true;
}

/* Whether the proxy may send this part of a request to `member` now. It must wait while another
 * node has unanswered earlier requests of the same client. Otherwise `SET data; DEL lock` on two
 * shards could release the lock first. */
bool pipeline_allows(const struct pipeline *pipeline, const struct request_part *part,
                     const void *member)
{
    if (part->request->flags & FORWARD_PARALLEL) return true;
    return !pipeline->must_resend && (pipeline->sent_count == 0 || pipeline->member == member);
}

static void move_part(struct pipeline *pipeline, struct request_part *part, enum part_state state)
{
    ensure(part->state != PART_ANSWERED);
    list_remove(&part->link);
    pipeline->sent_count -= part->state == PART_SENT;
    pipeline->sent_count += state == PART_SENT;
    part->state = (uint8_t)state;
}

void pipeline_on_sent(struct pipeline *pipeline, struct request_part *part, const void *member)
{
    ensure(part->state == PART_UNSENT);
    bool is_only = pipeline->sent_count == 0 || pipeline->member == member;
    pipeline->member = is_only ? member : NULL;
    move_part(pipeline, part, PART_SENT);
}

/* ---- outcomes ------------------------------------------------------------------------------ */

void pipeline_on_not_run(struct pipeline *pipeline, struct request_part *part, time_ms now_ms)
{
    move_part(pipeline, part, PART_UNSENT);
    part->has_come_back = true;
    pipeline_note_stall(pipeline, now_ms);
    if (pipeline->must_resend) return;
    pipeline->must_resend = true;
    pipeline->resend_ms = now_ms + (1 << MIN(pipeline->attempts, (unsigned)PAUSE_DOUBLINGS)) / 2;
    pipeline->attempts++;
}

void pipeline_on_answer(struct pipeline *pipeline, struct request_part *part)
{
    move_part(pipeline, part, PART_ANSWERED);
    part->request->open_count--;
}

void pipeline_on_doubt(struct pipeline *pipeline, struct request_part *part)
{
    move_part(pipeline, part, PART_UNSENT);
    list_append(&pipeline->doubted, &part->link);
}

void pipeline_note_stall(struct pipeline *pipeline, time_ms now_ms)
{
    if (pipeline->stalled_ms == 0) pipeline->stalled_ms = now_ms;
}

void pipeline_note_progress(struct pipeline *pipeline)
{
    pipeline->stalled_ms = 0;
    pipeline->attempts = 0;
}

bool pipeline_is_stuck(const struct pipeline *pipeline)
{
    const struct proxy_request *first = pipeline_first(pipeline);
    for (uint32_t i = 0; pipeline_is_broken(pipeline) && first != NULL && i < first->part_count;
         i++)
        if (first->parts[i].state == PART_UNSENT) return true;
    return false;
}

bool pipeline_has_later_write(const struct pipeline *pipeline)
{
    LIST_EACH(&pipeline->requests, struct proxy_request, request, link)
    {
        if (request == pipeline_first(pipeline) || !(request->flags & FORWARD_WRITES)) continue;
        for (uint32_t i = 0; i < request->part_count; i++)
            if (request->parts[i].state != PART_UNSENT && !request->parts[i].has_failed)
                return true;
    }
    return false;
}
