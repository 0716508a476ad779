/* The life of a gather (gather.h): its parts, their repetition, and its end.
 *
 * Safety rests on the members. Each runs its part only with the slots that this node believes it
 * has, so parts that were made by one slot map cover each slot once, even if that map is old by
 * now. Replies are never combined with those for another map. */
#include "node/proxy/gather.h"

#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/consensus/shared.h"
#include "cluster/view.h"
#include "engine/wait/yield.h"
#include "node/proxy/internal.h"
#include "node/proxy/pool.h"
#include "node/share/share.h"

/* ---- parts --------------------------------------------------------------------------------- */

static struct proxy_peer *peer_of(const struct proxy *proxy, const struct pool_part *part)
{
    if (part->slot != PART_NO_SLOT)
        return proxy_peer_of(proxy, &(struct request_part){ .slot = part->slot });
    for (size_t i = 0; i < proxy->peer_count; i++)
        if (node_id_equal(&proxy->peers[i]->id, &part->member)) return proxy->peers[i];
    return NULL;
}

static struct pool_part *create_part(struct gather *gather, int32_t slot, uint64_t digest)
{
    struct pool_part *part = memory_alloc(sizeof(*part));
    *part = (struct pool_part){ .gather = gather,
                                .member = gather->request.member,
                                .slot = slot,
                                .digest = digest,
                                .size = gather->text.size,
                                .is_slow = gather->request.is_slow };
    list_link_init(&part->link);
    return part;
}

static void add_part(struct gather *gather, int32_t slot, uint64_t digest)
{
    gather->parts[gather->part_count++] = create_part(gather, slot, digest);
}

static void forget_parts(struct gather *gather)
{
    for (size_t i = 0; i < gather->part_count; i++) pool_abandon(gather->node, gather->parts[i]);
    memory_free(gather->parts);
    gather->parts = NULL;
    gather->part_count = 0;
    memory_waits(MEMORY_REPLIES, -(int64_t)gather->reply_size);
    gather->node->proxy->gathers.reply_bytes -= gather->reply_size;
    if (gather->request.session != NULL) gather->request.session->held_bytes -= gather->reply_size;
    gather->reply_size = 0;
}

static void make_parts(struct proxy *proxy, struct gather *gather)
{
    const struct gather_request *request = &gather->request;
    forget_parts(gather);
    gather->generation = proxy->generation;
    gather->resend_ms = 0;
    gather->parts = memory_alloc((proxy->peer_count + 1) * sizeof(struct pool_part *));
    if (request->reach != GATHER_PRIMARIES) {
        add_part(gather, request->reach == GATHER_SLOT ? request->slot : PART_NO_SLOT, 0);
        return;
    }
    struct request_draft *draft = &proxy->draft;
    fanout_add_primaries(proxy, 0);
    const struct draft_part *drafted = (const void *)draft->parts.data;
    for (size_t i = 0; i < draft_part_count(draft); i++)
        add_part(gather, drafted[i].slot, drafted[i].detail);
    buffer_clear(&draft->parts);
}

static size_t count_parts(const struct gather *gather, enum pool_part_state state)
{
    size_t count = 0;
    for (size_t i = 0; i < gather->part_count; i++) count += gather->parts[i]->state == state;
    return count;
}

static size_t count_outstanding(const struct gather *gather)
{
    return count_parts(gather, POOL_SENT) + count_parts(gather, POOL_QUEUED);
}

/* ---- the end ------------------------------------------------------------------------------- */

static void end(struct gather *gather, enum gather_state state)
{
    ensure(gather->state == GATHER_WAITS);
    gather->state = state;
    if (state == GATHER_FAILED) forget_parts(gather);
    list_remove(&gather->in_proxy);
    list_remove(&gather->in_due);
    heap_remove(&gather->node->proxy->gathers.timers, &gather->timer);
}

static void wake(const struct gather *gather)
{
    if (gather->request.session != NULL) yield_wake(gather->node->engine, gather->request.session);
}

static void fail(struct gather *gather, const char *error, const char *why, const char *note)
{
    buffer_printf(&gather->error, "%s%s%s", error, why, note);
    buffer_append_byte(&gather->error, '\0');
    end(gather, GATHER_FAILED);
    wake(gather);
}

static void fail_unserved(struct node *node, struct gather *gather)
{
    node->traffic.proxy_timeouts++;
    if (proxy_may_warn(node))
        log_warning("A command for several shards has waited for a primary in vain: %s",
                    gather->why);
    fail(gather, error_no_primary, gather->why, gather->writes ? error_proxy_partly_run : "");
}

static void finish(struct node *node, struct gather *gather)
{
    if (count_parts(gather, POOL_ANSWERED) == 0) {
        fail_unserved(node, gather);
        return;
    }
    size_t count = 0;
    for (size_t i = 0; i < gather->part_count; i++) {
        struct pool_part *part = gather->parts[i];
        ensure(part->state != POOL_ANSWERED || part->at_replica == NULL);
        if (part->state == POOL_ANSWERED)
            gather->parts[count++] = part;
        else
            pool_abandon(node, part);
    }
    gather->part_count = count;
    end(gather, GATHER_DONE);
    wake(gather);
}

/* ---- a gather's turn ----------------------------------------------------------------------- */

/* Valkey takes no hop. No shard is asked then, so that a write
 * does not reach only some of them. */
static bool has_foreign_member(const struct proxy *proxy, const struct gather *gather)
{
    for (size_t i = 0; i < gather->part_count; i++) {
        const struct proxy_peer *peer = peer_of(proxy, gather->parts[i]);
        if (peer != NULL && peer->lacks_search) return true;
    }
    return false;
}

static bool is_late(const struct proxy_peer *peer)
{
    return peer->why_no_part != NULL || (peer->verdict >= VERDICT_LATE && peer->silent_ms != 0);
}

/* Leaves out the primaries that do not answer, without waiting for their hops to be given up. */
static void omit_late(struct node *node, struct gather *gather)
{
    for (size_t i = 0; i < gather->part_count; i++) {
        struct pool_part *part = gather->parts[i];
        if (part->peer == NULL || part->stands_for != 0 || !is_late(part->peer)) continue;
        proxy_why_print(BYTES("the primary does not answer"), gather->why);
        pool_abandon(node, part);
        gather->parts[i] = part = memory_alloc_zero(sizeof(*part));
        part->state = POOL_OMITTED;
    }
}

/* Whether a part that has come back has waited long enough. */
static bool is_hopeless(const struct node *node, const struct pool_part *part,
                        const struct proxy_peer *peer)
{
    const struct gather *gather = part->gather;
    if (!part->has_come_back) return false;
    if (gather->request.may_omit && part->is_unreached) return true;
    return part->loss_count > LOSSES_MAX || contact_is_lost(node, peer) ||
           node_waited_ms(node, gather->stalled_ms) >= proxy_timeout_ms(node);
}

/* An element of a request's `copies`. Both are numbers of peers. */
struct chosen_copy {
    uint64_t primary, copy;
};

/* Returns the shard's element, which is new if its `copy` is 0. */
static struct chosen_copy *find_chosen(struct buffer *copies, uint64_t primary)
{
    size_t count = copies->size / sizeof(struct chosen_copy), index = 0;
    while (index < count && ((struct chosen_copy *)copies->data)[index].primary != primary) index++;
    if (index == count)
        buffer_append(copies,
                      bytes_of(&(struct chosen_copy){ primary }, sizeof(struct chosen_copy)));
    return (struct chosen_copy *)copies->data + index;
}

static time_ms patience_end_ms(const struct gather *gather)
{
    time_ms patience_ms = gather->request.replica_patience_ms;
    return patience_ms == 0 ? TIME_NEVER : gather->since_ms + patience_ms;
}

/* Returns false if the part is for the primary. */
static bool send_to_replica(struct node *node, struct pool_part *part, struct proxy_peer *primary)
{
    struct buffer *copies = part->gather->request.copies;
    bool is_repeated = part->stands_for != 0; /* for a hop of its own */
    part->stands_for = 0;
    if (copies == NULL || primary->first_replica == NULL || part->at_replica != NULL) return false;
    struct chosen_copy *chosen = find_chosen(copies, primary->number);
    if (chosen->copy == 0) chosen->copy = copies_choose(node, primary)->number;
    struct proxy_peer *replica = primary->first_replica;
    while (replica != NULL && replica->number != chosen->copy) replica = replica->next_replica;
    if (replica != NULL && !part->needs_primary && primary->why_no_part == NULL &&
        copies_is_usable(node, replica) && node->clock.now_ms < patience_end_ms(part->gather)) {
        part->stands_for = primary->number;
        part->member = replica->id;
        part->is_myself = replica->is_myself;
        node->traffic.replica_reads.sent += !is_repeated;
        const char *why = pool_send(node, replica, part);
        if (why == NULL) return true;
        copies_note_return(node, replica, bytes_text(why));
    }
    part->stands_for = 0;
    chosen->copy = primary->number;
    return false;
}

/* A late replica may be slow, or the query may be long. So its primary is asked too, as in a hedged
 * request, and the replica goes on. */
static void hedge_late_parts(struct node *node, struct gather *gather)
{
    for (size_t i = 0; i < gather->part_count; i++) {
        struct pool_part *late = gather->parts[i];
        if (late->peer == NULL || late->stands_for == 0) continue;
        copies_note_return(node, late->peer, BYTES_EMPTY);
        gather->parts[i] = create_part(gather, late->slot, late->digest);
        gather->parts[i]->needs_primary = true;
        gather->parts[i]->at_replica = late;
    }
}

/* Keeps one part of each such pair, once either is answered or the replica's does not run. */
static void settle_hedges(struct node *node, struct gather *gather)
{
    for (size_t i = 0; i < gather->part_count; i++) {
        struct pool_part *part = gather->parts[i], *late = part->at_replica;
        if (late == NULL || (late->state == POOL_SENT && part->state != POOL_ANSWERED)) continue;
        part->at_replica = NULL;
        if (late->state == POOL_ANSWERED) {
            gather->parts[i] = late;
            pool_abandon(node, part);
            continue;
        }
        if (late->peer != NULL) copies_skip(node, late->peer);
        find_chosen(gather->request.copies, late->stands_for)->copy = late->stands_for;
        pool_abandon(node, late);
    }
}

/* Returns false if the gather must fail for this part. */
static bool send_part(struct node *node, struct pool_part *part)
{
    struct gather *gather = part->gather;
    struct proxy_peer *peer = peer_of(node->proxy, part);
    if (!is_hopeless(node, part, peer)) {
        if (part->has_come_back && node->clock.now_ms < gather->resend_ms) return true;
        if (peer != NULL && send_to_replica(node, part, peer)) return true;
        const char *why = part->slot != PART_NO_SLOT ? "the slot has no owner"
                                                     : "the node is not a member of the cluster";
        if (peer != NULL) {
            part->member = peer->id;
            part->is_myself = peer->is_myself;
            why = pool_send(node, peer, part);
        }
        if (why == NULL) return true;
        /* The proxy learns of new members only with a new slot map. */
        if (peer == NULL && part->slot == PART_NO_SLOT) node->proxy->is_map_stale = true;
        /* A member that answers may still lack a hop for a moment, until it has proved a key. */
        part->is_unreached = peer == NULL || is_late(peer) || peer->retry_ms != 0;
        pool_note_setback(node, part, bytes_text(why));
        if (!is_hopeless(node, part, peer)) return true;
    }
    if (gather->request.may_omit) part->state = POOL_OMITTED;
    return gather->request.may_omit;
}

/* Returns false if the gather has failed. As in a client's pipeline, a new slot map is used only
 * when no part is outstanding, so that no part can overtake its own earlier copy. */
static bool send_parts(struct node *node, struct gather *gather)
{
    struct proxy *proxy = node->proxy;
    if (gather->part_count == 0 || gather->generation != proxy->generation) {
        if (count_outstanding(gather) > 0) return true;
        /* A new map is worth a try even after proxy-timeout, but maps may never stop changing. */
        if (gather->stalled_ms != 0 &&
            node_waited_ms(node, gather->stalled_ms) >= 2 * proxy_timeout_ms(node)) {
            fail_unserved(node, gather);
            return false;
        }
        make_parts(proxy, gather);
    }
    if (has_foreign_member(proxy, gather)) {
        fail(gather, error_gather_foreign, "", "");
        return false;
    }
    for (size_t i = 0; i < gather->part_count; i++) {
        if (gather->parts[i]->state != POOL_UNSENT || send_part(node, gather->parts[i])) continue;
        fail_unserved(node, gather);
        return false;
    }
    return true;
}

/* Returns when the next queued part will be overdue. */
static time_ms review_queued(const struct node *node, struct gather *gather)
{
    time_ms due_ms = TIME_NEVER;
    for (size_t i = 0; i < gather->part_count; i++) {
        if (gather->parts[i]->state != POOL_QUEUED) continue;
        time_ms overdue_ms = pool_review_queued(node, gather->parts[i]);
        due_ms = MIN(due_ms, overdue_ms);
    }
    return due_ms;
}

static void settle(struct node *node, struct gather *gather)
{
    struct proxy *proxy = node->proxy;
    list_remove(&gather->in_due);
    if (gather->is_too_large) {
        fail(gather, error_gathered_too_much, "", "");
        return;
    }
    bool is_patient = node->clock.now_ms < patience_end_ms(gather);
    if (!is_patient) hedge_late_parts(node, gather);
    settle_hedges(node, gather);
    if (gather->request.may_omit) omit_late(node, gather);
    (void)review_queued(node, gather);
    bool has_unsent = gather->part_count == 0 || count_parts(gather, POOL_UNSENT) > 0;
    if (has_unsent && !send_parts(node, gather)) return;
    time_ms due_ms = review_queued(node, gather);
    if (is_patient) due_ms = MIN(due_ms, patience_end_ms(gather));
    has_unsent = has_unsent && count_parts(gather, POOL_UNSENT) > 0;
    if (has_unsent && gather->generation == proxy->generation)
        due_ms = MIN(due_ms, MAX(gather->resend_ms, node->clock.now_ms + 1));
    if (!has_unsent && count_outstanding(gather) == 0)
        finish(node, gather);
    else if (due_ms != TIME_NEVER)
        heap_set(&proxy->gathers.timers, &gather->timer, due_ms);
}

void gathers_settle(struct node *node)
{
    struct proxy_gathers *gathers = &node->proxy->gathers;
    struct heap_node *timer;
    while ((timer = heap_take_due(&gathers->timers, node->clock.now_ms)) != NULL)
        pool_make_due(CONTAINER_OF(timer, struct gather, timer));
    struct gather *gather;
    while ((gather = LIST_FIRST(&gathers->due, struct gather, in_due)) != NULL)
        settle(node, gather);
}

/* A client that ends its input after a long wait has left, and its read is of no use any more. One
 * that does so at once, such as `echo FT.SEARCH ... | nc`, still awaits the reply. */
void gathers_review(struct node *node)
{
    LIST_EACH(&node->proxy->gathers.waiting, struct gather, gather, in_proxy)
    {
        const struct session *session = gather->request.session;
        if (gather->request.may_omit) pool_make_due(gather);
        if (session == NULL || gather->writes) continue;
        if (!session->has_ended)
            gather->was_awaited = node->clock.now_ms - gather->since_ms >= HALF_CLOSE_MS;
        else if (gather->was_awaited)
            fail(gather, error_no_primary, "the client has left", "");
    }
}

void gathers_init(struct proxy_gathers *gathers)
{
    list_init(&gathers->waiting);
    list_init(&gathers->due);
    heap_init(&gathers->timers);
}

/* Other services may destroy their gathers after the proxy has gone. */
void gathers_fini(struct proxy_gathers *gathers)
{
    LIST_EACH(&gathers->waiting, struct gather, gather, in_proxy)
    {
        fail(gather, error_no_primary, "this node is stopping", "");
    }
    heap_fini(&gathers->timers);
}

/* ---- for callers --------------------------------------------------------------------------- */

static void copy_session(const struct node *node, struct gather *gather,
                         const struct session *session)
{
    ensure(session->user != NULL);
    gather->hop_state = proxy_state_of(node, session);
    buffer_append(&gather->user, gather->hop_state.user);
    gather->hop_state.user = buffer_bytes(&gather->user);
    /* No member may judge the client by users that are older than this node's. */
    if (share_is_shared(node, SHARED_USERS))
        gather->hop_state.version = doubts_metadata_version(node);
    gather->writes = session->last_command->flags & CMD_WRITE;
    if (!copies_are_allowed(node, session, CONFIG_READS_QUERIES)) gather->request.copies = NULL;
}

struct gather *gather_create(struct node *node, const struct gather_request *request)
{
    ensure(node->cluster != NULL);
    ensure(request->reach != GATHER_SLOT || request->slot < SLOT_COUNT);
    struct gather *gather = memory_alloc(sizeof(*gather));
    *gather = (struct gather){ .node = node, .request = *request, .since_ms = node->clock.now_ms };
    gather->request.argv = NULL;
    resp_write_command(&gather->text, request->argc, request->argv);
    if (request->session != NULL)
        copy_session(node, gather, request->session);
    else
        gather->hop_state = (struct hop_state){ .user = BYTES_EMPTY,
                                                .is_of_node = true,
                                                .is_pinned = keyspace_is_pinned(node->keyspace, 0),
                                                .sync = HOP_SYNC_OFF };
    gather->hop_state.is_part = true;
    ensure(request->copies == NULL || (request->session != NULL && !gather->writes));
    /* A write may have to wait at its member, as for a pause, and would hold up the reads. */
    gather->request.is_slow |= gather->writes;
    heap_node_init(&gather->timer);
    list_link_init(&gather->in_due);
    list_append(&node->proxy->gathers.waiting, &gather->in_proxy);
    pool_make_due(gather);
    return gather;
}

void gather_destroy(struct gather *gather)
{
    if (gather == NULL) return;
    if (gather->state == GATHER_WAITS) end(gather, GATHER_FAILED);
    forget_parts(gather);
    buffer_fini(&gather->text);
    buffer_fini(&gather->user);
    buffer_fini(&gather->error);
    memory_free(gather);
}

enum gather_state gather_state(const struct gather *gather)
{
    return gather->state;
}

const char *gather_error(const struct gather *gather)
{
    ensure(gather->state == GATHER_FAILED);
    return gather->error.data;
}

size_t gather_part_count(const struct gather *gather)
{
    ensure(gather->state == GATHER_DONE);
    return gather->part_count;
}

struct gather_part gather_part_at(const struct gather *gather, size_t index)
{
    ensure(index < gather_part_count(gather));
    const struct pool_part *part = gather->parts[index];
    return (struct gather_part){ buffer_bytes(&part->reply), part->member, part->is_myself };
}
