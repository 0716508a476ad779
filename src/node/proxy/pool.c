/* The pooled hops to one member, which carry the parts of gathers (gather.h).
 *
 * Reads share one hop as a pipeline, so that many of them cost one system call. A member lets no
 * part take a second slice there, but sends it back. Such a slow part, and any write, gets a hop of
 * its own, or waits a little for one in a queue. So slow parts hold up no others for long, and only
 * those that take long at the same time make the number of connections grow.
 *
 * Input from a hop only updates the part and makes its gather due. gather.c decides the rest. */
#include "node/proxy/pool.h"

#include "base/memory.h"
#include "node/clients/clients.h"
#include "node/proxy/internal.h"

/* Beyond so many bytes of unanswered commands on the shared hop, parts need hops of their own.
 * Otherwise queries that time out could pile up there without limit, as during CLIENT PAUSE. */
#define SHARED_SIZE_MAX (4 * MIB)
#define PAUSE_LOG_MAX   6 /* a part is sent again after 0, 1, 2 ... 64 ms */
/* A pool has so many hops for slow parts. Whenever none of them has answered for so long while
 * parts wait, it may have a quarter more. Many parts that each end soon do not make it grow. */
#define OWN_HOPS 4
#define QUEUE_MS 50
/* The replies to all reads of a node have at most the first size, or maxmemory, which counts as at
 * least the second. A reply of the third is always taken. */
#define REPLIES_SIZE_MAX (512 * MIB)
#define REPLIES_SIZE_MIN (16 * MIB)
#define SMALL_REPLY_SIZE (256 * KIB)

void pool_make_due(struct gather *gather)
{
    struct list *due = &gather->node->proxy->gathers.due;
    if (!list_link_is_in(&gather->in_due)) list_append(due, &gather->in_due);
}

void pool_note_setback(struct node *node, struct pool_part *part, struct bytes why)
{
    struct gather *gather = part->gather;
    time_ms now_ms = node->clock.now_ms;
    ensure(part->state == POOL_UNSENT);
    part->has_come_back = true;
    proxy_why_print(why, gather->why);
    if (gather->stalled_ms == 0) gather->stalled_ms = now_ms;
    if (gather->resend_ms > now_ms) return;
    unsigned attempts = gather->attempts++;
    gather->resend_ms = now_ms + (attempts == 0 ? 0 : 1 << MIN(attempts - 1, PAUSE_LOG_MAX + 0u));
}

/* ---- parts on hops ------------------------------------------------------------------------- */

/* Each part has its own state message, since its neighbours are of other clients. */
static void write_part(struct node *node, struct proxy_hop *hop, const struct pool_part *part)
{
    const struct gather *gather = part->gather;
    struct hop_message message = { .type = HOP_STATE, .state = gather->hop_state };
    message.state.is_shared = hop == hop->peer->pool.shared;
    message.state.is_for_replica = part->stands_for != 0;
    message.state.digest = part->digest;
    message.state.has_slot = part->slot != PART_NO_SLOT;
    message.state.slot = message.state.has_slot ? (uint16_t)part->slot : 0;
    proxy_hop_tell(node, hop, &message);
    proxy_hop_send(node, hop, buffer_bytes(&gather->text));
}

static void put_on(struct node *node, struct proxy_hop *hop, struct pool_part *part)
{
    part->state = POOL_SENT;
    part->peer = hop->peer;
    part->hop = hop;
    hop->stands_for = part->stands_for;
    copies_note_sent(node, hop->peer);
    list_append(&hop->sent, &part->link);
    list_remove(&hop->in_client);
    if (hop == hop->peer->pool.shared) hop->peer->pool.shared_size += part->size;
    if (hop->phase == HOP_OPEN) write_part(node, hop, part);
}

/* Takes a part off its hop or out of the queue. */
static void take_off(struct pool_part *part)
{
    ensure(part->peer != NULL);
    struct hop_pool *pool = &part->peer->pool;
    if (part->hop != NULL && part->hop == pool->shared) pool->shared_size -= part->size;
    part->peer->outstanding_count--;
    list_remove(&part->link);
    part->state = POOL_UNSENT;
    part->peer = NULL;
    part->hop = NULL;
}

static void part_destroy(struct pool_part *part)
{
    buffer_fini(&part->reply);
    memory_free(part);
}

/* Takes the hop's oldest part off it. Returns NULL if that part's gather has ended. */
static struct pool_part *take_oldest(struct proxy_hop *hop)
{
    struct pool_part *part = LIST_FIRST(&hop->sent, struct pool_part, link);
    take_off(part);
    if (part->gather == NULL) {
        part_destroy(part);
        return NULL;
    }
    pool_make_due(part->gather);
    return part;
}

/* ---- what a hop brings --------------------------------------------------------------------- */

static void hop_opened(struct node *node, struct proxy_hop *hop)
{
    LIST_EACH(&hop->sent, struct pool_part, part, link) write_part(node, hop, part);
}

/* That is no setback: the part goes to the primary at once, and counts towards no limit. */
static void take_from_replica(struct node *node, struct proxy_peer *replica, struct pool_part *part,
                              struct bytes why)
{
    copies_note_return(node, replica, why);
    part->needs_primary = true;
}

/* The proxy's record of the member's refusals is left alone. A part may come back for a reason that
 * concerns only its index, and must not make other requests fail sooner. */
static void take_back(struct node *node, struct proxy_peer *peer, struct pool_part *part,
                      struct bytes why)
{
    if (bytes_equal(why, FRAME_WHY_SLOW) && !part->is_slow) {
        part->is_slow = true;
        return;
    }
    if (part->stands_for != 0) {
        take_from_replica(node, peer, part, why);
        return;
    }
    node->traffic.proxy_retries++;
    pool_note_setback(node, part, why);
}

/* `more` of the part's reply, which has `size` so far, is not yet among the node's. */
static void check_room(const struct node *node, struct pool_part *part, size_t size, size_t more)
{
    struct gather *gather = part->gather;
    if (size <= SMALL_REPLY_SIZE || gather->writes || gather->request.session == NULL) return;
    size_t memory_max = (size_t)node->config->maxmemory_bytes;
    size_t size_max =
        MIN(memory_max == 0 ? SIZE_MAX : MAX(memory_max, REPLIES_SIZE_MIN), REPLIES_SIZE_MAX);
    if (node->proxy->gathers.reply_bytes + more <= size_max) return;
    gather->is_too_large = true;
    pool_make_due(gather);
}

/* A reply counts as its client's memory, and no key is evicted to make room for it. */
static void keep_reply(struct node *node, struct pool_part *part, struct bytes reply)
{
    struct gather *gather = part->gather;
    part->state = POOL_ANSWERED;
    check_room(node, part, reply.size, reply.size);
    if (gather->is_too_large) return;
    node->proxy->gathers.reply_bytes += reply.size;
    buffer_reserve_towards(&part->reply, reply.size, reply.size);
    buffer_append(&part->reply, reply);
    gather->reply_size += reply.size;
    memory_waits(MEMORY_REPLIES, (int64_t)reply.size);
    if (gather->request.session != NULL) gather->request.session->held_bytes += reply.size;
}

static void count_arriving(struct node *node, struct proxy_hop *hop, size_t size)
{
    node->proxy->gathers.reply_bytes += size - hop->arriving_size;
    hop->arriving_size = size;
}

/* The same holds for a reply of which only a part has arrived. */
static void hop_buffered(struct node *node, struct proxy_hop *hop)
{
    memory_waits_now(MEMORY_REPLIES, &hop->buffered_size, hop->link->input.capacity);
    count_arriving(node, hop, hop->link->input.size);
    struct pool_part *part = LIST_FIRST(&hop->sent, struct pool_part, link);
    if (part != NULL && part->gather != NULL) check_room(node, part, hop->arriving_size, 0);
}

static bool hop_take(struct node *node, struct proxy_hop *hop, struct bytes reply)
{
    struct hop_pool *pool = &hop->peer->pool;
    struct hop_frame frame = { 0 };
    bool is_frame = frame_is(reply);
    if (list_is_empty(&hop->sent)) return false;
    if (is_frame && (!frame_read(reply, &frame) || frame.type != FRAME_NOT_RUN)) return false;
    struct pool_part *part = take_oldest(hop);
    count_arriving(node, hop, 0);
    /* A replica's error may come from its own users, memory or options. */
    bool is_doubted = part != NULL && part->stands_for != 0 && reply.data[0] == RESP_ERROR;
    if (part != NULL && (is_frame || is_doubted))
        take_back(node, hop->peer, part, frame.text);
    else if (part != NULL)
        keep_reply(node, part, reply);

    if (hop == pool->shared) return true;
    pool->progress_ms = node->clock.now_ms;
    list_prepend(&pool->idle, &hop->in_client);
    struct pool_part *next = LIST_FIRST(&pool->queue, struct pool_part, link);
    if (next == NULL) return true;
    take_off(next);
    put_on(node, hop, next);
    return true;
}

/* Parts are queued only while the pool has hops of their own. So the queue is handed back here, and
 * none is left in it when a member is removed. */
static void forget_hop(struct node *node, struct proxy_hop *hop)
{
    struct hop_pool *pool = &hop->peer->pool;
    ensure(list_is_empty(&hop->sent));
    memory_waits_now(MEMORY_REPLIES, &hop->buffered_size, 0);
    count_arriving(node, hop, 0);
    if (hop == pool->shared) {
        ensure(pool->shared_size == 0);
        pool->shared = NULL;
        return;
    }
    list_remove(&hop->in_client);
    pool->own_max = --pool->own_count;
    if (pool->own_count >= OWN_HOPS) return;
    LIST_EACH(&pool->queue, struct pool_part, part, link)
    {
        take_off(part);
        pool_make_due(part->gather);
    }
}

static void hop_ended(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why)
{
    while (!list_is_empty(&hop->sent)) {
        struct pool_part *part = take_oldest(hop);
        if (part == NULL) continue;
        if (part->stands_for != 0) {
            take_from_replica(node, hop->peer, part, bytes_text(why));
            if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_OMITS_FOR_REPLICA &&
                          part->gather->request.may_omit))
                part->state = POOL_OMITTED;
            continue;
        }
        if (hop->phase != HOP_OPEN && part->gather->stalled_ms == 0)
            part->gather->stalled_ms = hop->active_ms;
        /* One part may have caused the loss, as by an output limit. It must not do so again to the
         * others. */
        part->is_slow |= end == HOP_IN_DOUBT;
        part->loss_count += end == HOP_IN_DOUBT;
        part->is_unreached = hop->phase != HOP_OPEN || end == HOP_IN_DOUBT;
        pool_note_setback(node, part, bytes_text(why));
    }
    forget_hop(node, hop);
}

static const struct hop_user pooled_hops = { hop_opened, hop_take, hop_buffered, hop_ended };

/* ---- sending ------------------------------------------------------------------------------- */

static bool may_open_own(const struct node *node, const struct hop_pool *pool)
{
    return pool->own_count < OWN_HOPS ||
           (pool->own_count < pool->own_max && !clients_exceed_limit(node, 1));
}

/* A member that has yet to take the last new hops is stalled, and more would not help. */
static bool has_opening_hop(const struct proxy_peer *peer)
{
    LIST_EACH(&peer->hops, const struct proxy_hop, hop, in_peer)
    {
        if (hop->is_pooled && hop->phase != HOP_OPEN) return true;
    }
    return false;
}

time_ms pool_review_queued(const struct node *node, struct pool_part *part)
{
    ensure(part->state == POOL_QUEUED);
    time_ms now_ms = node->clock.now_ms;
    if (part->overdue_ms > now_ms) return part->overdue_ms;
    struct hop_pool *pool = &part->peer->pool;
    if (now_ms - pool->progress_ms >= QUEUE_MS) {
        if (!has_opening_hop(part->peer)) pool->own_max = pool->own_count + pool->own_count / 4;
        pool->progress_ms = now_ms;
    }
    part->overdue_ms = now_ms + QUEUE_MS;
    if (!may_open_own(node, pool)) return part->overdue_ms;
    take_off(part);
    return TIME_NEVER;
}

static void enqueue(struct node *node, struct proxy_peer *peer, struct pool_part *part)
{
    part->overdue_ms = node->clock.now_ms + QUEUE_MS;
    part->state = POOL_QUEUED;
    part->peer = peer;
    copies_note_sent(node, peer);
    list_append(&peer->pool.queue, &part->link);
}

const char *pool_send(struct node *node, struct proxy_peer *peer, struct pool_part *part)
{
    struct hop_pool *pool = &peer->pool;
    ensure(part->state == POOL_UNSENT);
    const char *why = peer->why_no_part != NULL ? peer->why_no_part : contact_why_no_hop(peer);
    if (why != NULL) return why;
    bool is_shared = !part->is_slow && pool->shared_size + part->size <= SHARED_SIZE_MAX;
    struct proxy_hop *hop =
        is_shared ? pool->shared : LIST_FIRST(&pool->idle, struct proxy_hop, in_client);
    if (hop == NULL) {
        if (!is_shared && !may_open_own(node, pool)) {
            enqueue(node, peer, part);
            return NULL;
        }
        if (clients_exceed_limit(node, 1)) return "the node of the client has reached maxclients";
        hop = proxy_hop_create(node, peer, NULL, &why);
        if (hop == NULL) return why;
        hop->user = &pooled_hops;
        hop->is_pooled = true;
        pool->own_count += !is_shared;
        if (is_shared) pool->shared = hop;
    }
    put_on(node, hop, part);
    return NULL;
}

/* A member ends the call of a hop that is reset. On the shared hop a part ends by itself, within
 * one slice. */
void pool_abandon(struct node *node, struct pool_part *part)
{
    if (part->at_replica != NULL) pool_abandon(node, part->at_replica);
    part->at_replica = NULL;
    struct proxy_hop *hop = part->hop;
    bool is_written = hop != NULL && hop->phase == HOP_OPEN;
    bool is_own = hop != NULL && hop != hop->peer->pool.shared;
    if (is_written && !is_own) {
        part->gather = NULL;
        return;
    }
    if (part->peer != NULL) take_off(part);
    part_destroy(part);
    if (!is_own) return;
    forget_hop(node, hop);
    proxy_hop_destroy(node, hop);
}
