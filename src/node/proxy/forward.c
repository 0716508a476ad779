/* A client's requests on their way: carries out what its pipeline allows, over its hops.
 *
 * What arrives on a hop only changes the pipeline and makes the client due. Sending, closing hops
 * and waking the session happen in forward_settle, once for all that a turn has brought. */
#include "node/proxy/internal.h"

#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/group_view.h"
#include "engine/acl/acl.h"
#include "node/core/effects.h"
#include "node/proxy/merge.h"
#include "script/scripts.h"

/* When the node stops, a request that has no primary delays that for so long. */
#define LEAVING_WAIT_MS 500
/* A read is sent again after so many lost hops. */
#define LOSSES_MAX 3

static void hop_opened(struct node *node, struct proxy_hop *hop);
static bool hop_take(struct node *node, struct proxy_hop *hop, struct bytes reply);
static void hop_buffered(struct node *node, struct proxy_hop *hop);
static void hop_ended(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why);

static const struct hop_user client_hops = { hop_opened, hop_take, hop_buffered, hop_ended };

void forward_make_due(struct node *node, struct proxy_client *client)
{
    if (!list_link_is_in(&client->in_due)) list_append(&node->proxy->due, &client->in_due);
}

/* ---- replies ------------------------------------------------------------------------------- */

/* Replies that are kept count as the client's output, and no key is evicted for them. */
static void count_kept(struct node *node, struct proxy_client *client, int64_t change)
{
    client->session->intercept.reply_bytes += (size_t)change;
    memory_waits(MEMORY_REPLIES, change);
    if (change > 0) session_has_output(node->engine, client->session); /* checks its limits */
}

static void release_request(struct node *node, struct proxy_client *client,
                            struct proxy_request *request)
{
    size_t kept = 0;
    for (uint32_t i = 0; i < request->part_count; i++) kept += request->parts[i].reply.capacity;
    if (kept > 0) count_kept(node, client, -(int64_t)kept);
    client->session->held_bytes -= request->size;
    client->session->intercept.forwarded_count--;
    client->session->intercept.is_blocked = false;
    client->has_turn = false;
    client->loss_count = 0;
    proxy_request_destroy(request);
}

static void admit_request(struct proxy_client *client, const struct proxy_request *request)
{
    client->session->held_bytes += request->size;
    client->session->intercept.forwarded_count++;
    client->session->intercept.is_blocked = request->flags & FORWARD_BLOCKS;
}

static bool is_heard(const struct proxy_client *client, const struct proxy_request *request)
{
    return !(request->flags & FORWARD_MUTED) && client->session->close != SESSION_CLOSES_NOW;
}

static void pass_answered(struct node *node, struct proxy_client *client)
{
    struct session *session = client->session;
    struct proxy_request *request;
    while ((request = pipeline_take_answered(&client->pipeline)) != NULL) {
        if (request->reach == REACH_WRITTEN) fanout_note_wait(node->proxy, client, request);
        if (is_heard(client, request)) {
            uint64_t random = request->merge == MERGE_RANDOM ? prng_next(&node->prng) : 0;
            merge_replies(request, &session->writer, random);
            session_has_output(node->engine, session);
        }
        release_request(node, client, request);
    }
}

/* The usual reply goes straight to the output. */
static void answer(struct node *node, struct proxy_client *client, struct part *part,
                   struct bytes reply)
{
    struct proxy_request *request = part->request;
    struct pipeline *pipeline = &client->pipeline;
    pipeline_on_answer(pipeline, part);
    if (request->reach == REACH_SLOTS && request->merge == MERGE_NONE &&
        request == pipeline_first(pipeline)) {
        if (is_heard(client, request)) output_append(&client->session->output, reply);
        session_has_output(node->engine, client->session);
        release_request(node, client, pipeline_take_answered(pipeline));
    } else if (reply.size > 0) {
        buffer_reserve_towards(&part->reply, reply.size, reply.size);
        buffer_append(&part->reply, reply);
        count_kept(node, client, (int64_t)part->reply.capacity);
    }
    pass_answered(node, client);
}

static void answer_error(struct node *node, struct proxy_client *client, struct part *part,
                         const char *code, const char *reason)
{
    struct buffer reply = { 0 };
    buffer_printf(&reply, "-%s%s\r\n", code, reason);
    answer(node, client, part, buffer_bytes(&reply));
    buffer_fini(&reply);
}

static void fail(struct node *node, struct proxy_client *client, struct part *part)
{
    part->has_failed = true;
    answer_error(node, client, part, error_no_primary, client->why);
}

static bool has_any_reply(const struct proxy_request *request)
{
    for (uint32_t i = 0; i < request->part_count; i++)
        if (request->parts[i].reply.size > 0) return true;
    return false;
}

static void note_why(struct proxy_client *client, struct bytes why)
{
    if (why.size == 0) return;
    bytes_to_text(why, client->why, sizeof(client->why));
    for (char *at = client->why; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') *at = ' ';
}

/* Most such parts are sent again. A watched transaction is not, since its watches are gone. */
static void take_back(struct node *node, struct proxy_client *client, struct part *part)
{
    const struct proxy_request *request = part->request;
    bool is_resp3 = client->session->writer.protocol == 3;
    if (request->flags & FORWARD_WATCHED)
        answer(node, client, part, is_resp3 ? BYTES("_\r\n") : BYTES("*-1\r\n"));
    else if (part->slot != PART_NO_SLOT)
        pipeline_on_not_run(&client->pipeline, part, node->clock.now_ms);
    else if (request->open_count == 1 && !has_any_reply(request))
        fail(node, client, part);
    else
        answer(node, client, part, BYTES_EMPTY);
}

/* ---- sending ------------------------------------------------------------------------------- */

/* A client that has loaded a function expects every primary to have it. */
static uint64_t version_needed(const struct node *node, const struct proxy_client *client)
{
    if (!client->has_changed_settings) return 0;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    return group.version;
}

static struct hop_state state_of(const struct node *node, const struct proxy_client *client)
{
    const struct session *session = client->session;
    uint32_t flags = session->flags;
    enum hop_sync sync = flags & SESSION_SYNC ? HOP_SYNC_ON : HOP_SYNC_OFF;
    return (struct hop_state){
        .user = bytes_text(session->user->name),
        .is_user_open = acl_user_is_open(session->user),
        .db = (uint32_t)session->db,
        .is_pinned = keyspace_is_pinned(node->keyspace, (uint32_t)session->db),
        .is_resp3 = session->writer.protocol == 3,
        .is_no_touch = flags & SESSION_NO_TOUCH,
        .sync = flags & SESSION_SYNC_CHOSEN ? sync : HOP_SYNC_DEFAULT,
        .version = version_needed(node, client),
    };
}

/* HOP_STATE also lets requests run again, so it may only go before the first outstanding one.
 * The parts of one request have no order, and INFO can have two for this node. */
static void send_state(struct node *node, struct proxy_hop *hop, const struct part *part)
{
    const struct proxy_request *request = part->request;
    struct hop_message message = { .type = HOP_STATE, .state = state_of(node, hop->client) };
    struct hop_state *state = &message.state;
    const struct part *first = LIST_FIRST(&hop->sent, struct part, link);
    ensure(first != NULL && first->request == request);
    if (request->flags & FORWARD_NAMES_SLOT && part->slot != PART_NO_SLOT) {
        state->has_slot = true;
        state->slot = (uint16_t)part->slot;
        if (request->reach == REACH_PRIMARIES) state->digest = part->detail;
        if (request->reach == REACH_WRITTEN) state->tenure = part->detail;
    }
    if (request->flags & FORWARD_BLOCKS) state->waited_ms = node->clock.now_ms - request->since_ms;
    proxy_hop_tell(node, hop, &message);
    bool is_lasting = !state->has_slot && state->waited_ms == 0;
    hop->state_version = is_lasting ? hop->client->state_version : 0;
}

static void write_part(struct node *node, struct proxy_hop *hop, const struct part *part)
{
    const struct proxy_request *request = part->request;
    bool has_waited = request->flags & FORWARD_BLOCKS && request->since_ms < node->clock.now_ms;
    if (hop->state_version != hop->client->state_version || has_waited ||
        request->flags & FORWARD_NAMES_SLOT)
        send_state(node, hop, part);
    if (hop->tenure.version != hop->peer->tenure.version) hop->is_write_noted = false;
    hop->tenure = hop->peer->tenure;
    proxy_hop_send(node, hop, part->text);
}

/* When hops are scarce, clients take turns, and each opens all that it needs. If they competed,
 * every one would get a few, and all would time out. */
static bool takes_turn(struct node *node, struct proxy_client *client)
{
    struct proxy *proxy = node->proxy;
    if (list_is_empty(&proxy->queue) && proxy->openings_left > 0 && proxy_hops_have_room(node))
        client->has_turn = true;
    if (client->has_turn) return true;
    if (!list_link_is_in(&client->in_queue)) list_append(&proxy->queue, &client->in_queue);
    return false;
}

static struct proxy_hop *find_hop(struct node *node, struct proxy_client *client,
                                  struct proxy_peer *peer, const struct part *part)
{
    const char *why = peer != NULL ? peer->why_not : "the slot has no owner";
    struct proxy_hop *found = NULL;
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->peer != peer) continue;
        found = hop;
        break;
    }
    if (part->request->flags & FORWARD_WATCHED)
        return why == NULL && found != NULL && found->link->number == part->detail ? found : NULL;
    /* A part without a slot is not sent again, so it cannot wait. */
    if (why == NULL && found == NULL && part->slot != PART_NO_SLOT && !takes_turn(node, client))
        why = "the node of proxy-port is short of connections: raise maxclients, or add nodes";
    if (why == NULL && found == NULL) {
        found = proxy_hop_create(node, peer, client, &why);
        if (found != NULL) found->user = &client_hops;
    }
    if (why == NULL) return found;
    note_why(client, bytes_text(why));
    return NULL;
}

/* The primaries of a fan-out follow from the slot map, so another map takes another request. */
static void repeat_fanout(struct node *node, struct proxy_client *client)
{
    const struct proxy_request *first = pipeline_first(&client->pipeline);
    if (first->reach != REACH_PRIMARIES && first->reach != REACH_WRITTEN) return;
    struct proxy_request *request = fanout_repeat(node, client, first);
    admit_request(client, request);
    release_request(node, client, pipeline_replace(&client->pipeline, request));
}

/* A member that cannot be reached is left out of an answer. But its key is asked for at the first
 * hop to it, and takes a round trip on the bus. */
static bool awaits_key(struct node *node, struct proxy_peer *peer, const struct part *part)
{
    return part->slot == PART_NO_SLOT && peer != NULL && peer->why_not == NULL &&
           node_waited_ms(node, part->request->since_ms) < proxy_timeout_ms(node) / 2 &&
           relay_find_key(node, &peer->id, &peer->asked_ms) == NULL;
}

static void send_parts(struct node *node, struct proxy_client *client)
{
    struct pipeline *pipeline = &client->pipeline;
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_NEW_MAP_AT_ONCE && pipeline->sent_count > 0))
        pipeline->generation = node->proxy->generation;
    uint64_t generation = pipeline->generation;
    if (pipeline_first(pipeline) == NULL ||
        !pipeline_may_send(pipeline, node->proxy->generation, node->clock.now_ms))
        return;
    if (generation != pipeline->generation) repeat_fanout(node, client);
    struct part *part;
    while ((part = pipeline_next(pipeline)) != NULL) {
        struct proxy_peer *peer = proxy_peer_of(node->proxy, part);
        if (!pipeline_allows(pipeline, part, peer)) return;
        struct proxy_hop *hop = find_hop(node, client, peer, part);
        if (hop == NULL) {
            if (awaits_key(node, peer, part))
                pipeline_on_not_run(pipeline, part, node->clock.now_ms);
            else
                take_back(node, client, part);
            continue;
        }
        pipeline_on_sent(pipeline, part, peer);
        list_append(&hop->sent, &part->link);
        if (hop->phase == HOP_OPEN) write_part(node, hop, part);
    }
}

void forward_add(struct node *node, struct proxy_client *client, struct proxy_request *request)
{
    struct pipeline *pipeline = &client->pipeline;
    request->since_ms = node->clock.now_ms;
    if (pipeline_first(pipeline) == NULL) pipeline->generation = node->proxy->generation;
    pipeline_add(pipeline, request);
    if (request->reach == REACH_MEMBERS) pipeline_note_stall(pipeline, node->clock.now_ms);
    admit_request(client, request);
    client->session->command_count++;
    node->traffic.proxy_requests++;
    forward_make_due(node, client);
}

void forward_unwatch(struct node *node, struct proxy_client *client)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->is_watching)
            proxy_hop_tell(node, hop, &(struct hop_message){ .type = HOP_UNWATCH });
        hop->is_watching = false;
    }
    client->watch_hop = 0;
}

/* ---- what a hop brings --------------------------------------------------------------------- */

static void hop_opened(struct node *node, struct proxy_hop *hop)
{
    LIST_EACH(&hop->sent, struct part, part, link) write_part(node, hop, part);
    forward_make_due(node, hop->client);
}

/* All keys must be watched where the transaction will run. */
static void note_watch(struct node *node, struct proxy_hop *hop, const struct part *part)
{
    struct proxy_client *client = hop->client;
    session_note_remote_watch(node->engine, client->session);
    if (client->watch_hop != 0 && client->watch_hop != hop->link->number)
        client->session->watcher.is_dirty = true;
    client->watch_hop = hop->link->number;
    client->watch_slot = part->slot;
    hop->is_watching = true;
}

static void supply_script(struct node *node, struct proxy_hop *hop, struct bytes digest)
{
    struct hop_message message = { .type = HOP_SCRIPT };
    if (!scripts_find_source(node->scripts, digest, &message.text)) message.type = HOP_NO_SOURCE;
    proxy_hop_tell(node, hop, &message);
    hop->client->pipeline.attempts = 0;
    note_why(hop->client, BYTES("the primary does not keep the script"));
}

/* XREAD comes back with ids in place of "$", or it would skip what is added meanwhile. */
static void replace_text(struct part *part, struct bytes text)
{
    struct proxy_request *request = part->request;
    if (text.size == 0 || request->reach != REACH_SLOTS) return;
    buffer_clear(&request->replacement);
    buffer_append(&request->replacement, text);
    part->text = buffer_bytes(&request->replacement);
    request->flags &= ~(uint32_t)FORWARD_ONCE;
}

static bool take_frame(struct node *node, struct proxy_hop *hop, struct part *part,
                       struct bytes reply)
{
    struct proxy_client *client = hop->client;
    struct frame frame;
    if (!frame_read(reply, &frame) || frame.type == FRAME_SYNCED) return false;
    if (frame.type == FRAME_UNBLOCKED && !(part->request->flags & FORWARD_BLOCKS)) return false;
    hop->state_version = 0;
    node->traffic.proxy_retries++;
    if (frame.type == FRAME_NO_SCRIPT)
        supply_script(node, hop, frame.text);
    else
        note_why(client, frame.text);
    if (frame.type == FRAME_UNBLOCKED) {
        replace_text(part, frame.request);
        pipeline_note_progress(&client->pipeline);
    }
    take_back(node, client, part);
    return true;
}

static bool hop_take(struct node *node, struct proxy_hop *hop, struct bytes reply)
{
    struct part *part = LIST_FIRST(&hop->sent, struct part, link);
    if (part == NULL) return false;
    forward_make_due(node, hop->client);
    if (frame_is(reply)) return take_frame(node, hop, part, reply);
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_RETRY_BY_TEXT &&
                  bytes_starts_with(reply, BYTES("-MOVED ")) &&
                  hop->client->pipeline.part_count == 1)) {
        take_back(node, hop->client, part);
        return true;
    }
    uint32_t flags = part->request->flags;
    if (flags & FORWARD_WRITES && !hop->is_write_noted) fanout_note_write(node, hop);
    if (flags & FORWARD_WATCHES && reply.data[0] == RESP_SIMPLE) note_watch(node, hop, part);
    answer(node, hop->client, part, reply);
    return true;
}

static void count_buffered(struct node *node, struct proxy_hop *hop, size_t size)
{
    count_kept(node, hop->client, (int64_t)size - (int64_t)hop->buffered_size);
    hop->buffered_size = size;
}

static void hop_buffered(struct node *node, struct proxy_hop *hop)
{
    count_buffered(node, hop, hop->link->input.capacity);
}

/* The last part that must not be sent again. Reads before it would see what was sent after them.
 * A read that keeps losing its hop is probably the cause, as by an output limit. */
static const struct part *last_in_doubt(const struct proxy_hop *hop)
{
    const struct part *last = NULL;
    bool is_final = hop->is_ending || hop->client->loss_count >= LOSSES_MAX;
    LIST_EACH(&hop->sent, struct part, part, link)
    {
        if (is_final || part->request->flags & (FORWARD_WRITES | FORWARD_ONCE)) last = part;
    }
    return last;
}

/* An error would make many clients send a write again, and ends a Celery worker. Every client
 * expects that a connection can break, with an unknown outcome. */
static void hop_ended(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why)
{
    struct proxy_client *client = hop->client;
    struct pipeline *pipeline = &client->pipeline;
    struct session *session = client->session;
    const struct part *in_doubt = end == HOP_IN_DOUBT ? last_in_doubt(hop) : NULL;
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_RETRY_IN_DOUBT)) in_doubt = NULL;
    bool is_told = session->flags & SESSION_SYNC && !hop->is_ending;
    count_buffered(node, hop, 0);
    if (hop->is_watching && session->watch_count > 0) session->watcher.is_dirty = true;
    if (list_is_empty(&hop->sent)) return;
    client->loss_count += end == HOP_IN_DOUBT;
    note_why(client, bytes_text(why));
    forward_make_due(node, client);
    if (hop->phase != HOP_OPEN) pipeline_note_stall(pipeline, hop->active_ms);
    if (end == HOP_IN_DOUBT && pipeline_first(pipeline)->flags & FORWARD_BLOCKS)
        pipeline_note_progress(pipeline);
    struct part *part;
    while ((part = LIST_FIRST(&hop->sent, struct part, link)) != NULL) {
        bool is_in_doubt = in_doubt != NULL;
        if (part == in_doubt) in_doubt = NULL;
        if (is_in_doubt && part->request->flags & FORWARD_WRITES) fanout_note_write(node, hop);
        if (!is_in_doubt)
            take_back(node, client, part);
        else if (is_told)
            answer_error(node, client, part, error_proxy_unconfirmed, "");
        else
            pipeline_on_doubt(pipeline, part);
    }
}

/* ---- a client's turn ----------------------------------------------------------------------- */

static void drop_overdue_hops(struct node *node, struct proxy_client *client)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        const struct part *part = LIST_FIRST(&hop->sent, struct part, link);
        if (part != NULL && (hop->phase != HOP_OPEN || part->slot == PART_NO_SLOT))
            proxy_hop_drop(node, hop, "the primary does not answer on its client port");
    }
}

static void fail_waiting(struct node *node, struct proxy_client *client)
{
    if (proxy_may_warn(node))
        log_warning("A client of proxy-port has waited for a primary in vain: %s", client->why);
    struct proxy_request *request;
    while ((request = pipeline_first(&client->pipeline)) != NULL) {
        node->traffic.proxy_timeouts++;
        /* The last answer destroys the request. */
        struct part *part = request->parts;
        for (uint32_t left = request->open_count; left > 0; left--, part++) {
            while (part->state == PART_ANSWERED) part++;
            fail(node, client, part);
        }
    }
}

static void expire(struct node *node, struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    if (pipeline->stalled_ms == 0 || pipeline->is_broken) return;
    if (node_waited_ms(node, pipeline->stalled_ms) < proxy_timeout_ms(node)) return;
    drop_overdue_hops(node, client);
    if (pipeline->must_resend && pipeline->sent_count == 0) fail_waiting(node, client);
}

/* A member answers what it can at once, and blocks for no connection whose input has ended. So an
 * element is either popped and passed on, or stays where it is. */
static void end_blocking(struct node *node, struct proxy_client *client)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->phase != HOP_OPEN || hop->is_ending || list_is_empty(&hop->sent)) continue;
        hop->is_ending = true;
        node_add_effect(node, NODE_END_OUTPUT)->connection = hop->link->number;
    }
}

static void drop_ended_hops(struct node *node, struct proxy_client *client)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->is_ending && list_is_empty(&hop->sent)) proxy_hop_drop(node, hop, "");
    }
}

static bool must_close(struct node *node, struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    const struct proxy_request *first = pipeline_first(pipeline);
    bool is_sent_away = node->proxy->why_closed != NULL;
    bool is_leaving = is_sent_away || client->session->has_ended;
    if (first == NULL) return is_sent_away;
    if (is_leaving && first->flags & FORWARD_BLOCKS) {
        end_blocking(node, client);
        return pipeline->sent_count == 0;
    }
    if (pipeline_is_stuck(pipeline)) {
        node->traffic.proxy_clients_lost++;
        if (proxy_may_warn(node))
            log_warning("Closing a client of proxy-port whose write may or may not have run: %s",
                        client->why);
        return true;
    }
    return is_sent_away && pipeline->must_resend && pipeline->sent_count == 0 &&
           node->clock.now_ms - pipeline->stalled_ms >= LEAVING_WAIT_MS;
}

static time_ms next_timer_ms(const struct node *node, const struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    if (pipeline->stalled_ms == 0 || pipeline->is_broken) return TIME_NEVER;
    time_ms expiry_ms = node_wait_ends_ms(node, pipeline->stalled_ms, proxy_timeout_ms(node));
    if (pipeline->must_resend && pipeline->sent_count == 0 && !list_link_is_in(&client->in_queue))
        return MIN(pipeline->resend_ms, expiry_ms);
    return node->clock.now_ms < expiry_ms ? expiry_ms : TIME_NEVER;
}

void forward_settle(struct node *node, struct proxy_client *client)
{
    struct session *session = client->session;
    time_ms timer_ms = TIME_NEVER;
    if (session->close == SESSION_STAYS) {
        if (session->has_ended || node->proxy->why_closed != NULL) drop_ended_hops(node, client);
        expire(node, client);
        send_parts(node, client);
        if (!client->pipeline.must_resend) list_remove(&client->in_queue);
        timer_ms = next_timer_ms(node, client);
        if (must_close(node, client))
            session_close(node->engine, session, SESSION_CLOSES_FLUSHED);
        else if (session->blocked.reason == BLOCK_PROXY &&
                 pipeline_has_room(&client->pipeline, client->awaited_flags))
            session_unblock(node->engine, session);
    }
    if (timer_ms != TIME_NEVER || client->timer.index != HEAP_INDEX_NONE)
        heap_set(&node->proxy->timers, &client->timer, timer_ms);
    list_remove(&client->in_due);
}

void forward_give_turn(struct node *node, struct proxy_client *client)
{
    list_remove(&client->in_queue);
    client->has_turn = true;
    client->pipeline.resend_ms = node->clock.now_ms;
    forward_settle(node, client);
}

void forward_fini(struct node *node, struct proxy_client *client)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client) proxy_hop_destroy(node, hop);
    count_kept(node, client, -(int64_t)client->session->intercept.reply_bytes);
    pipeline_fini(&client->pipeline);
    heap_remove(&node->proxy->timers, &client->timer);
    list_remove(&client->in_due);
    list_remove(&client->in_queue);
    buffer_fini(&client->written);
}
