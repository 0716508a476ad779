/* Replies to a client: kept while an earlier reply is missing, merged, and passed on in order. */
#include "node/proxy/internal.h"

#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "engine/pubsub/tracking.h"
#include "node/proxy/merge.h"

/* ---- invalidations ------------------------------------------------------------------------- */

static void push_invalidation(struct node *node, struct proxy_client *client,
                              const struct hop_frame *frame)
{
    struct session *session = client->session;
    if (!(session->flags & SESSION_TRACKING) || session->close != SESSION_STAYS) return;
    bool is_all = frame->type == FRAME_ALL_STALE;
    tracking_push(node->engine, session, is_all ? NULL : &frame->text, !is_all);
}

static struct proxy_request *find_last_kept(const struct proxy_client *client)
{
    const struct list_link *head = &client->pipeline.requests.head;
    if (client->session->intercept.reply_bytes == 0) return NULL;
    for (struct list_link *at = head->previous; at != head; at = at->previous) {
        struct proxy_request *request = CONTAINER_OF(at, struct proxy_request, link);
        if (request->open_count < request->part_count) return request;
    }
    return NULL;
}

/* Sends a tracking invalidation to the client. The client may have the key's old value already, and
 * a reply that the proxy still buffers may contain it too. So the invalidation is sent now, and
 * again after the last buffered reply. */
void replies_invalidate(struct node *node, struct proxy_client *client,
                        const struct hop_frame *frame)
{
    push_invalidation(node, client, frame);
    struct proxy_request *request = find_last_kept(client);
    if (request == NULL || TEST_HOOK(node->proxy->plant == PROXY_PLANT_INVALIDATES_EARLY)) return;
    size_t capacity = request->invalidations.capacity;
    frame_append(frame, &request->invalidations);
    replies_count_kept(node, client, (int64_t)(request->invalidations.capacity - capacity));
}

static void repeat_invalidations(struct node *node, struct proxy_client *client, struct bytes rest)
{
    struct hop_frame frame;
    for (size_t size; rest.size > 0; rest = bytes_from(rest, size)) {
        bool is_read = resp_skip(rest, &size) == RESP_READY && frame_read(rest, &frame);
        ensure(is_read);
        push_invalidation(node, client, &frame);
    }
}

/* ---- requests ------------------------------------------------------------------------------ */

void replies_expect(struct proxy_client *client, const struct proxy_request *request)
{
    client->session->held_bytes += request->size;
    client->session->intercept.forwarded_count++;
    client->session->intercept.is_blocked = request->flags & FORWARD_BLOCKS;
}

void replies_release(struct node *node, struct proxy_client *client, struct proxy_request *request)
{
    size_t kept = request->invalidations.capacity;
    if (kept > 0) repeat_invalidations(node, client, buffer_bytes(&request->invalidations));
    for (uint32_t i = 0; i < request->part_count; i++) kept += request->parts[i].reply.capacity;
    if (kept > 0) replies_count_kept(node, client, -(int64_t)kept);
    client->session->held_bytes -= request->size;
    client->session->intercept.forwarded_count--;
    client->session->intercept.is_blocked = false;
    client->has_turn = false;
    client->loss_count = 0;
    proxy_request_destroy(request);
}

static bool is_heard(const struct proxy_client *client, const struct proxy_request *request)
{
    return !(request->flags & FORWARD_MUTED) && client->session->close != SESSION_CLOSES_NOW;
}

static void merge_into(struct buffer *merged, const struct proxy_request *request, uint8_t protocol)
{
    struct output output;
    output_init(&output);
    merge_replies(request, &(struct resp_writer){ .output = &output, .protocol = protocol }, 0);
    buffer_clear(merged);
    output_copy(&output, merged);
    output_fini(&output);
}

/* The proxy reads INFO's lines itself. Other replies may be passed on to the client as they are. */
static void keep_found(struct proxy_client *client, const struct proxy_request *request)
{
    uint8_t protocol = request->merge == MERGE_KEYSPACE ? 2 : client->session->writer.protocol;
    merge_into(&client->found, request, protocol);
    client->has_found = true;
}

static void complete_transaction(struct node *node, struct proxy_client *client,
                                 const struct proxy_request *request)
{
    struct session *session = client->session;
    struct buffer reply = { 0 };
    struct output unheard;
    output_init(&unheard);
    struct resp_writer muted = { .output = &unheard, .protocol = session->writer.protocol };
    merge_into(&reply, request, session->writer.protocol);
    queued_complete(node, client, buffer_bytes(&reply),
                    is_heard(client, request) ? &session->writer : &muted);
    session_has_output(node->engine, session);
    output_fini(&unheard);
    buffer_fini(&reply);
}

static void pass_answered(struct node *node, struct proxy_client *client)
{
    struct session *session = client->session;
    struct proxy_request *request;
    while ((request = pipeline_take_answered(&client->pipeline)) != NULL) {
        if (request->reach == REACH_WRITTEN) fanout_note_wait(node->proxy, client, request);
        if (request->flags & FORWARD_LOOKUP) {
            keep_found(client, request);
        } else if (request->flags & FORWARD_INCOMPLETE) {
            complete_transaction(node, client, request);
        } else if (is_heard(client, request)) {
            uint64_t random = request->merge == MERGE_RANDOM ? prng_next(&node->prng) : 0;
            merge_replies(request, &session->writer, random);
            session_has_output(node->engine, session);
        }
        replies_release(node, client, request);
    }
}

/* A reply goes straight to the client's output in the usual case: its request is the oldest, and
 * needs no merging. */
void replies_answer(struct node *node, struct proxy_client *client, struct request_part *part,
                    struct bytes reply)
{
    struct proxy_request *request = part->request;
    struct pipeline *pipeline = &client->pipeline;
    pipeline_on_answer(pipeline, part);
    if (request->reach == REACH_SLOTS && request->merge == MERGE_NONE &&
        request == pipeline_first(pipeline) && !(request->flags & FORWARD_INCOMPLETE)) {
        if (is_heard(client, request)) output_append(&client->session->output, reply);
        session_has_output(node->engine, client->session);
        replies_release(node, client, pipeline_take_answered(pipeline));
    } else if (reply.size > 0) {
        buffer_reserve_towards(&part->reply, reply.size, reply.size);
        buffer_append(&part->reply, reply);
        replies_count_kept(node, client, (int64_t)part->reply.capacity);
    }
    pass_answered(node, client);
}

/* ---- the proxy's own errors ---------------------------------------------------------------- */

static void answer_error(struct node *node, struct proxy_client *client, struct request_part *part,
                         const char *const texts[3])
{
    struct buffer reply = { 0 };
    buffer_printf(&reply, "-%s%s%s\r\n", texts[0], texts[1], texts[2]);
    replies_answer(node, client, part, buffer_bytes(&reply));
    buffer_fini(&reply);
}

/* Returns the error prefix for a request whose primary is unavailable: "LOADING " or nothing. Job
 * queue workers retry after LOADING and exit on any other error, so requests that block on keys get
 * it. So do clients of a pinned database, all of whose keys are on that primary. Other requests do
 * not: their library would take the whole server for unavailable, when only some keys are. */
static const char *retry_code(const struct node *node, const struct proxy_client *client,
                              const struct proxy_request *request)
{
    bool is_pinned = proxy_client_pinned_slot(node, client) != PART_NO_SLOT;
    return is_pinned || proxy_request_awaits_keys(request) ? "LOADING " : "";
}

static void note_timeout(struct node *node, const struct proxy_client *client)
{
    node->traffic.proxy_timeouts++;
    if (proxy_may_warn(node))
        log_warning("A client of proxy-port has waited for a primary in vain: %s", client->why);
}

void replies_give_up(struct node *node, struct proxy_client *client)
{
    note_timeout(node, client);
    session_close(node->engine, client->session, SESSION_CLOSES_FLUSHED);
}

void replies_fail(struct node *node, struct proxy_client *client, struct request_part *part)
{
    struct proxy_request *request = part->request;
    if (part->slot != PART_NO_SLOT && !(request->flags & FORWARD_FAILED))
        note_timeout(node, client);
    request->flags |= FORWARD_FAILED;
    part->has_failed = true;
    const char *code = retry_code(node, client, request);
    answer_error(node, client, part, (const char *[]){ code, error_no_primary, client->why });
}

void replies_tell_doubt(struct node *node, struct proxy_client *client, struct request_part *part)
{
    answer_error(node, client, part, (const char *[]){ error_proxy_unconfirmed, "", "" });
}
