/* Forwards a proxy client's requests over its hops, in the order that pipeline.h allows.
 *
 * Input from a hop only updates the state of the requests, and marks the client as having work.
 * forward_settle then sends, closes hops and wakes the session, once for all input of the turn. */
#include "node/proxy/internal.h"

#include "base/log.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "node/clients/clients.h"
#include "node/core/effects.h"
#include "script/scripts.h"

/* How long a shutdown waits for a proxied request that has no primary to be forwarded to. */
#define LEAVING_WAIT_MS 500
/* When the proxy, short of connections, closes one that carries a blocked request, it sends that
 * request again after about this long. */
#define EVICTED_PAUSE_MS 500
/* When short of connections, the proxy may end one on which a request blocks, but only after it has
 * been idle for this long. Any sooner, the request may not have begun to block, and the primary
 * would close the connection without saying that the request has not run. */
#define EVICTABLE_MS       100
#define BROADCAST_RETRY_MS 1000
/* A client keeps its replica for so long, since a change costs a connection. */
#define REPLICA_KEPT_MS 1000

static void hop_opened(struct node *node, struct proxy_hop *hop);
static bool hop_take(struct node *node, struct proxy_hop *hop, struct bytes reply);
static void hop_buffered(struct node *node, struct proxy_hop *hop);
static void hop_ended(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why);

static const struct hop_user client_hops = { hop_opened, hop_take, hop_buffered, hop_ended };

void forward_make_due(struct node *node, struct proxy_client *client)
{
    if (!list_link_is_in(&client->in_due)) list_append(&node->proxy->due, &client->in_due);
}

static bool is_sent_away(const struct node *node, const struct proxy_client *client)
{
    return client->is_sent_away || node->proxy->why_closed != NULL;
}

/* ---- parts that have not run --------------------------------------------------------------- */

static bool has_any_reply(const struct proxy_request *request)
{
    for (uint32_t i = 0; i < request->part_count; i++)
        if (request->parts[i].reply.size > 0) return true;
    return false;
}

static void note_why(struct proxy_client *client, struct bytes why)
{
    proxy_why_print(why, client->why);
}

/* Handles a part of a request that a member has not run. Most parts are sent again. A transaction
 * after WATCH is not, since its watches are gone. */
static void take_back(struct node *node, struct proxy_client *client, struct request_part *part)
{
    const struct proxy_request *request = part->request;
    bool is_resp3 = client->session->writer.protocol == 3;
    if (request->flags & FORWARD_WATCHED)
        replies_answer(node, client, part, is_resp3 ? BYTES("_\r\n") : BYTES("*-1\r\n"));
    else if (part->slot != PART_NO_SLOT)
        pipeline_on_not_run(&client->pipeline, part, node->clock.now_ms);
    else if (request->open_count == 1 && !has_any_reply(request))
        replies_fail(node, client, part);
    else
        replies_answer(node, client, part, BYTES_EMPTY);
}

/* ---- sending ------------------------------------------------------------------------------- */

/* Returns the metadata version that a member needs to serve this client, or 0. A client that has
 * changed a shared setting, for example loaded a function, expects every primary to have the
 * change. */
static uint64_t version_needed(const struct node *node, const struct proxy_client *client)
{
    if (!client->has_changed_settings) return 0;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    return group.version;
}

/* Sends the client's session state to the member. A member that has refused a request resumes
 * running the client's requests when it gets this message. So the message may only be sent ahead of
 * the oldest unanswered request. */
static void send_state(struct node *node, struct proxy_hop *hop, const struct request_part *part)
{
    const struct proxy_request *request = part->request;
    struct hop_message message = { .type = HOP_STATE,
                                   .state = proxy_state_of(node, hop->client->session) };
    struct hop_state *state = &message.state;
    state->version = version_needed(node, hop->client);
    state->is_for_replica = hop->stands_for != 0;
    const struct request_part *first = LIST_FIRST(&hop->sent, struct request_part, link);
    ensure(first != NULL && first->request == request);
    if (request->flags & FORWARD_NAMES_SLOT && part->slot != PART_NO_SLOT) {
        state->has_slot = true;
        state->slot = (uint16_t)part->slot;
        if (request->reach == REACH_PRIMARIES) state->digest = part->detail;
        if (request->reach == REACH_WRITTEN) state->tenure = part->detail;
    }
    if (request->flags & FORWARD_BLOCKS) state->waited_ms = node->clock.now_ms - request->since_ms;
    const struct link *link = hop->client->session->host;
    if (hop->is_taken_over) state->client_port = link->names.remote_port;
    hop->is_taken_over = false;
    proxy_hop_tell(node, hop, &message);
    bool is_lasting = !state->has_slot && state->waited_ms == 0;
    hop->state_version = is_lasting ? hop->client->state_version : 0;
}

static void write_part(struct node *node, struct proxy_hop *hop, const struct request_part *part)
{
    const struct proxy_request *request = part->request;
    bool has_waited = request->flags & FORWARD_BLOCKS && request->since_ms < node->clock.now_ms;
    if (hop->state_version != hop->client->state_version || has_waited ||
        request->flags & FORWARD_NAMES_SLOT)
        send_state(node, hop, part);
    if (hop->tenure.version != hop->peer->tenure.version) hop->is_write_noted = false;
    hop->tenure = hop->peer->tenure;
    if (hop->client->is_tracking) proxy_tracking_begin(node, hop);
    if (request->flags & FORWARD_CACHING && hop->is_tracking)
        proxy_hop_tell(node, hop, &(struct hop_message){ .type = HOP_CACHING });
    proxy_hop_send(node, hop, part->text);
}

/* Returns whether the proxy may open connections to members for this client now; if not, queues the
 * client. When connections are scarce, clients take turns, and each opens all that it needs. If
 * they competed, every client would get a few, and all would time out. */
static bool takes_turn(struct node *node, struct proxy_client *client)
{
    struct proxy *proxy = node->proxy;
    if (list_is_empty(&proxy->queue) && proxy->openings_left > 0 && proxy_hops_have_room(node))
        client->has_turn = true;
    if (client->has_turn && !clients_exceed_limit(node, 1)) return true;
    if (!list_link_is_in(&client->in_queue)) list_append(&proxy->queue, &client->in_queue);
    return false;
}

static struct proxy_hop *hop_to(struct proxy_client *client, const struct proxy_peer *peer)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->peer == peer && !hop->is_ending) return hop;
    }
    return NULL;
}

static struct proxy_hop *open_hop(struct node *node, struct proxy_client *client,
                                  struct proxy_peer *peer, const char **why)
{
    *why = contact_why_no_hop(peer);
    struct proxy_hop *hop = *why == NULL ? proxy_hop_create(node, peer, client, why) : NULL;
    if (hop != NULL) hop->user = &client_hops;
    return hop;
}

static const char *why_left_out(const struct proxy_peer *peer, const struct request_part *part)
{
    if (peer == NULL) return "the slot has no owner";
    if (peer->why_not != NULL || part->slot != PART_NO_SLOT) return peer->why_not;
    if (peer->verdict >= VERDICT_LATE && peer->silent_ms != 0) return "the node does not answer";
    return NULL;
}

static struct proxy_hop *find_hop(struct node *node, struct proxy_client *client,
                                  struct proxy_peer *peer, const struct request_part *part)
{
    const char *why = why_left_out(peer, part);
    struct proxy_hop *found = why == NULL ? hop_to(client, peer) : NULL;
    if (part->request->flags & FORWARD_WATCHED)
        return found != NULL && found->link->number == part->detail ? found : NULL;
    if (why == NULL && found == NULL) found = proxy_hop_take_over(peer, client);
    if (found != NULL) {
        found->user = &client_hops;
        return found;
    }
    /* When the proxy is short of connections to members (hops), clients take turns to open them.
     * Requests for all members are exempt, because CLIENT LIST must still work. INFO is not exempt,
     * because every client that connects sends it. */
    if (why == NULL && part->request->reach != REACH_MEMBERS && !takes_turn(node, client)) {
        note_why(client, BYTES("the node of proxy-port is short of connections: raise maxclients, "
                               "or add nodes"));
        return NULL;
    }
    if (why == NULL) found = open_hop(node, client, peer, &why);
    if (found != NULL) return found;
    if (part->slot != PART_NO_SLOT) contact_note_refusal(node, peer);
    note_why(client, bytes_text(why));
    return NULL;
}

/* Rebuilds the client's first request if it goes to several primaries. The slot map determines
 * those primaries, so the request must be rebuilt when the map changes. */
static void repeat_fanout(struct node *node, struct proxy_client *client)
{
    const struct proxy_request *first = pipeline_first(&client->pipeline);
    if (first->reach != REACH_PRIMARIES && first->reach != REACH_WRITTEN) return;
    struct proxy_request *request = fanout_repeat(node, client, first);
    replies_expect(client, request);
    replies_release(node, client, pipeline_replace(&client->pipeline, request));
}

/* Returns how long the client's oldest request may wait for a member. The wait is short when the
 * proxy collects key counts for INFO, because clients use INFO as a readiness check. */
static time_ms timeout_of(const struct node *node, const struct pipeline *pipeline)
{
    const struct proxy_request *first = pipeline_first(pipeline);
    bool is_brief = first != NULL && first->reach == REACH_OWNERS && first->flags & FORWARD_LOOKUP;
    return MIN(proxy_timeout_ms(node), is_brief ? VERDICT_LATE_MS : TIME_NEVER);
}

/* Whether a request for several members should wait for a connection to this member, rather than
 * leave the member out. It waits while the client is queued to open connections, or while the
 * member's signing key has yet to arrive over the bus. */
static bool awaits_hop(struct node *node, const struct proxy_client *client,
                       struct proxy_peer *peer, const struct request_part *part)
{
    if (part->slot != PART_NO_SLOT || why_left_out(peer, part) != NULL) return false;
    if (node_waited_ms(node, part->request->since_ms) >= timeout_of(node, &client->pipeline) / 2)
        return false;
    return list_link_is_in(&client->in_queue) ||
           relay_find_key(node, &peer->id, &peer->asked_ms) == NULL;
}

static bool has_waited_to_leave(const struct node *node, const struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    return is_sent_away(node, client) && pipeline->must_resend && pipeline->sent_count == 0 &&
           node->clock.now_ms - pipeline->stalled_ms >= LEAVING_WAIT_MS;
}

/* Whether it is time to stop retrying the client's forwarded requests that members have sent back
 * without running them. */
static bool is_overdue(const struct node *node, const struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    if (!pipeline->must_resend || pipeline->stalled_ms == 0) return false;
    if (has_waited_to_leave(node, client)) return true;
    return node_waited_ms(node, pipeline->stalled_ms) >= timeout_of(node, pipeline);
}

/* Fails a part of a request that the proxy cannot deliver. Returns false if the part gets no error
 * reply.
 *
 * A client that has seen its pinned database ready does not expect LOADING from it: a stand-alone
 * server shows that only on a new connection. For example, ioredis checks INFO on connecting and
 * waits, but passes a later LOADING to the application. So such a client is closed instead, after
 * its earlier replies. */
static bool fail_part(struct node *node, struct proxy_client *client, struct request_part *part)
{
    if (!client->knows_ready || part->slot != proxy_client_pinned_slot(node, client)) {
        replies_fail(node, client, part);
        return true;
    }
    if (part->request == pipeline_first(&client->pipeline)) replies_give_up(node, client);
    return false;
}

/* `stands_for` is the number of the primary if the hop leads to its replica, and else 0. */
static void put_on(struct node *node, struct proxy_hop *hop, struct request_part *part,
                   uint64_t stands_for)
{
    if (hop->stands_for != stands_for) hop->state_version = 0;
    hop->stands_for = stands_for;
    if (!(part->request->flags & FORWARD_BLOCKS)) {
        hop->outstanding_count++;
        copies_note_sent(node, hop->peer);
    }
    pipeline_on_sent(&hop->client->pipeline, part, hop->peer);
    list_append(&hop->sent, &part->link);
    if (hop->phase == HOP_OPEN) write_part(node, hop, part);
}

/* ---- reads at replicas ---- */

static struct proxy_hop *hop_to_replica_of(struct proxy_client *client,
                                           const struct proxy_peer *primary)
{
    if (!client->has_used_replica || primary == NULL) return NULL;
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->stands_for == primary->number && !hop->is_ending) return hop;
    }
    return NULL;
}

static bool takes_replica(const struct request_part *part)
{
    return part->request->flags & FORWARD_ANY_COPY && !part->has_come_back;
}

/* A write behind the reads would have to wait for their replies. */
static bool has_only_reads(const struct pipeline *pipeline)
{
    LIST_EACH(&pipeline->unsent, struct request_part, part, link)
    {
        if (!takes_replica(part)) return false;
    }
    return true;
}

static struct proxy_hop *open_replica_hop(struct node *node, struct proxy_client *client,
                                          struct proxy_peer *replica)
{
    struct proxy_hop *hop = hop_to(client, replica);
    if (hop != NULL && !list_is_empty(&hop->sent)) return NULL;
    if (hop == NULL) hop = proxy_hop_take_over(replica, client);
    const char *why;
    if (hop == NULL && node->proxy->openings_left > 0 && proxy_hops_have_spare_room(node))
        hop = open_hop(node, client, replica, &why);
    if (hop == NULL) return NULL;
    hop->user = &client_hops;
    hop->chosen_ms = node->clock.now_ms;
    client->has_used_replica = true;
    return hop;
}

/* Returns the hop for a read that no outstanding request decides, or NULL for the primary. `kept`
 * is the client's idle hop to a replica of that shard, or NULL. */
static struct proxy_hop *choose_replica(struct node *node, struct proxy_client *client,
                                        struct proxy_peer *primary, struct proxy_hop *kept)
{
    struct proxy_peer *best = copies_choose(node, primary);
    if (best == primary || !has_only_reads(&client->pipeline)) return NULL;
    if (kept != NULL && kept->peer->primary == primary && copies_is_usable(node, kept->peer)) {
        bool may_change = node->clock.now_ms - kept->chosen_ms >= REPLICA_KEPT_MS &&
                          kept->peer->outstanding_count > 2 * best->outstanding_count + 1;
        if (TEST_HOOK(node->proxy->prefers_replicas) && !may_change) return kept;
        if (!may_change)
            return kept->peer->outstanding_count < copies_primary_load(primary) ? kept : NULL;
    }
    struct proxy_hop *hop = open_replica_hop(node, client, best);
    if (hop != NULL && kept != NULL && hop != kept) proxy_hop_park(node, kept);
    return hop;
}

enum copy_choice { COPY_PRIMARY, COPY_REPLICA, COPY_NOT_YET };

/* While a client has requests outstanding in a shard, its reads follow them, and its other requests
 * wait for those at a replica. So no read sees a later write of its pipeline. */
static enum copy_choice send_to_replica(struct node *node, struct proxy_client *client,
                                        struct request_part *part, struct proxy_peer *primary)
{
    struct proxy_hop *hop = hop_to_replica_of(client, primary);
    bool is_busy = hop != NULL && !list_is_empty(&hop->sent);
    if (!takes_replica(part))
        return is_busy && !TEST_HOOK(node->proxy->plant == PROXY_PLANT_WRITE_OVERTAKES)
                   ? COPY_NOT_YET
                   : COPY_PRIMARY;
    if (!is_busy) {
        if (primary == NULL || primary->first_replica == NULL || primary->why_not != NULL)
            return COPY_PRIMARY;
        const struct proxy_hop *own = hop_to(client, primary);
        if (own != NULL && !list_is_empty(&own->sent)) return COPY_PRIMARY;
        if (!pipeline_allows(&client->pipeline, part, primary)) return COPY_NOT_YET;
        hop = choose_replica(node, client, primary, hop);
    }
    if (hop == NULL) return COPY_PRIMARY;
    if (!pipeline_allows(&client->pipeline, part, hop->peer)) return COPY_NOT_YET;
    node->traffic.replica_reads.sent++;
    put_on(node, hop, part, primary->number);
    return COPY_REPLICA;
}

/* Sends a part of a request, or fails that part alone. A part for a lost member is still tried
 * once, unless the member is silent. Returns false if the caller must stop sending before this part
 * for now. */
static bool send_part(struct node *node, struct proxy_client *client, struct request_part *part,
                      bool is_late)
{
    struct pipeline *pipeline = &client->pipeline;
    if (part->request->flags & FORWARD_ANYWHERE) part->slot = proxy_any_slot(node->proxy);
    struct proxy_peer *peer = proxy_peer_of(node->proxy, part);
    bool may_fail = part->slot != PART_NO_SLOT && !(part->request->flags & FORWARD_WATCHED);
    if (may_fail && part->has_come_back && (is_late || contact_is_lost(node, peer)))
        return fail_part(node, client, part);
    enum copy_choice choice = send_to_replica(node, client, part, peer);
    if (choice != COPY_PRIMARY) return choice == COPY_REPLICA;
    if (!pipeline_allows(pipeline, part, peer)) return false;
    struct proxy_hop *hop = find_hop(node, client, peer, part);
    if (hop != NULL) {
        put_on(node, hop, part, 0);
    } else if (may_fail && (is_late || contact_is_lost(node, peer))) {
        return fail_part(node, client, part);
    } else if (awaits_hop(node, client, peer, part)) {
        pipeline_on_not_run(pipeline, part, node->clock.now_ms);
    } else {
        take_back(node, client, part);
    }
    return true;
}

static void send_parts(struct node *node, struct proxy_client *client)
{
    struct pipeline *pipeline = &client->pipeline;
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_NEW_MAP_AT_ONCE && pipeline->sent_count > 0))
        pipeline->generation = node->proxy->generation;
    uint64_t generation = pipeline->generation;
    bool is_late = is_overdue(node, client);
    if (is_late) pipeline->resend_ms = node->clock.now_ms;
    if (pipeline_first(pipeline) == NULL ||
        !pipeline_may_send(pipeline, node->proxy->generation, node->clock.now_ms))
        return;
    if (generation != pipeline->generation) repeat_fanout(node, client);
    struct request_part *part;
    while ((part = pipeline_next(pipeline)) != NULL && send_part(node, client, part, is_late)) {}
    if (is_late && !pipeline->must_resend) pipeline_note_progress(pipeline);
}

void forward_add(struct node *node, struct proxy_client *client, struct proxy_request *request)
{
    struct pipeline *pipeline = &client->pipeline;
    request->since_ms = node->clock.now_ms;
    if (pipeline_first(pipeline) == NULL) pipeline->generation = node->proxy->generation;
    pipeline_add(pipeline, request);
    if (request->reach >= REACH_MEMBERS) pipeline_note_stall(pipeline, node->clock.now_ms);
    replies_expect(client, request);
    forward_make_due(node, client);
}

void forward_send_away(struct node *node, struct proxy_client *client)
{
    client->is_sent_away = true;
    forward_make_due(node, client);
}

/* Opens a connection to every primary for a client with CLIENT TRACKING BCAST, which needs
 * invalidations from all of them. Without a connection the client misses that primary's changes.
 * That is harmless only for a failed primary, which makes none. */
static void cover_broadcast(struct node *node, struct proxy_client *client)
{
    const struct proxy *proxy = node->proxy;
    bool is_blind = false;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count == 0) continue;
        const char *why;
        struct proxy_hop *hop = hop_to(client, peer);
        if (hop == NULL && peer->why_not == NULL && proxy_hops_have_room(node))
            hop = open_hop(node, client, peer, &why);
        if (hop != NULL && hop->phase == HOP_OPEN) proxy_tracking_begin(node, hop);
        ptrdiff_t index = hop == NULL ? cluster_peer_find(node->cluster, &peer->id) : -1;
        is_blind |= index >= 0 && !(cluster_peer_flags(node->cluster, (size_t)index) & NODE_FAIL);
    }
    if (is_blind) proxy_tracking_void_cache(node, client);
}

void forward_cover_broadcasts(struct node *node)
{
    struct proxy *proxy = node->proxy;
    if (node->clock.now_ms < proxy->broadcasts_ms) return;
    proxy->broadcasts_ms = node->clock.now_ms + BROADCAST_RETRY_MS;
    LIST_EACH(&proxy->broadcasts, struct proxy_client, client, in_broadcasts)
    {
        const struct proxy_request *first = pipeline_first(&client->pipeline);
        if (first == NULL || !(first->flags & FORWARD_CONFIRMS)) cover_broadcast(node, client);
    }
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
    LIST_EACH(&hop->sent, struct request_part, part, link) write_part(node, hop, part);
    proxy_tracking_begin(node, hop);
    forward_make_due(node, hop->client);
}

/* Records on which connection to a primary the client's WATCH ran. All keys must be watched where
 * the transaction will run, so a WATCH on a second connection makes EXEC fail. */
static void note_watch(struct node *node, struct proxy_hop *hop, const struct request_part *part)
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
    hop->peer->refusals.first_ms = 0;
    note_why(hop->client, BYTES("the primary does not keep the script"));
}

/* Replaces a request's text by the one that the member has sent back. An XREAD comes back with ids
 * in place of "$", so that sending it again skips no entries that were added meanwhile. */
static void replace_text(struct request_part *part, struct bytes text)
{
    struct proxy_request *request = part->request;
    if (text.size == 0 || request->reach != REACH_SLOTS) return;
    buffer_clear(&request->replacement);
    buffer_append(&request->replacement, text);
    part->text = buffer_bytes(&request->replacement);
    request->flags &= ~(uint32_t)FORWARD_ONCE;
}

/* The first request of the hop has got its answer. */
static void note_answer(struct proxy_hop *hop)
{
    if (hop->outstanding_count == 0) return;
    hop->outstanding_count--;
    hop->peer->outstanding_count--;
}

/* A replica's read goes to the primary, whatever has become of it. */
static void take_back_read(struct node *node, struct proxy_hop *hop, struct request_part *part,
                           struct bytes why)
{
    ensure(part->request->flags & FORWARD_ANY_COPY);
    copies_note_return(node, hop->peer, why);
    pipeline_on_not_run(&hop->client->pipeline, part, node->clock.now_ms);
    forward_make_due(node, hop->client);
}

static bool take_frame(struct node *node, struct proxy_hop *hop, struct request_part *part,
                       struct bytes reply)
{
    struct proxy_client *client = hop->client;
    struct hop_frame frame;
    if (!frame_read(reply, &frame) || frame.type == FRAME_SYNCED) return false;
    if (frame.type == FRAME_STALE || frame.type == FRAME_ALL_STALE) {
        replies_invalidate(node, client, &frame);
        return true;
    }
    if (part == NULL) return false;
    if (frame.type == FRAME_PING) {
        bool is_present = !hop->is_ending && !client->session->has_ended;
        if (is_present) proxy_hop_tell(node, hop, &(struct hop_message){ .type = HOP_PONG });
        return true;
    }
    if (frame.type == FRAME_UNBLOCKED && !(part->request->flags & FORWARD_BLOCKS)) return false;
    forward_make_due(node, client);
    hop->state_version = 0;
    note_answer(hop);
    if (hop->stands_for != 0) {
        take_back_read(node, hop, part, frame.text);
        return true;
    }
    node->traffic.proxy_retries++;
    if (frame.type == FRAME_NO_SCRIPT)
        supply_script(node, hop, frame.text);
    else
        note_why(client, frame.text);
    /* A member that redirects is well, so an outage of a moment ago must not fail this request. */
    if (frame.type == FRAME_NOT_RUN && frame_is_redirect(frame.text))
        hop->peer->refusals.first_ms = 0;
    else if (frame.type == FRAME_NOT_RUN && frame.text.size > 0 && part->slot != PART_NO_SLOT)
        contact_note_refusal(node, hop->peer);
    if (frame.type == FRAME_UNBLOCKED) {
        hop->peer->refusals.first_ms = 0;
        replace_text(part, frame.request);
        pipeline_note_progress(&client->pipeline);
    }
    bool is_evicted = frame.type == FRAME_UNBLOCKED && bytes_equal(frame.text, FRAME_WHY_EVICTED);
    take_back(node, client, part);
    if (is_evicted) {
        /* The member sent this blocked request back because it is short of connections. Resend it
         * after a random pause: if all such requests returned at once, they would use up the
         * connections again. */
        client->pipeline.resend_ms = node->clock.now_ms + EVICTED_PAUSE_MS / 2 +
                                     (time_ms)prng_below(&node->prng, EVICTED_PAUSE_MS);
        client->has_turn = false;
    }
    return true;
}

/* Whether a standby has refused a write. The code may stand behind that of EXEC or of a script. A
 * client that has come back before its name led to the other site must be closed once more. */
static bool is_refused_by_standby(const struct node *node, struct bytes reply)
{
    if (!node->is_standby || reply.data[0] != RESP_ERROR) return false;
    for (; reply.size > 0; reply = bytes_from(reply, 1))
        if (bytes_starts_with(reply, BYTES("READONLY "))) return true;
    return false;
}

static bool hop_take(struct node *node, struct proxy_hop *hop, struct bytes reply)
{
    struct request_part *part = LIST_FIRST(&hop->sent, struct request_part, link);
    if (frame_is(reply)) return take_frame(node, hop, part, reply);
    if (part == NULL) return false;
    /* A replica may have lower limits than its primary, which gets all reads of a lost hop. */
    if (hop->stands_for != 0 && bytes_starts_with(reply, BYTES("-ERR Protocol error")))
        return false;
    forward_make_due(node, hop->client);
    note_answer(hop);
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_RETRY_BY_TEXT &&
                  bytes_starts_with(reply, BYTES("-MOVED ")) &&
                  hop->client->pipeline.part_count == 1)) {
        take_back(node, hop->client, part);
        return true;
    }
    uint32_t flags = part->request->flags;
    if (part->slot != PART_NO_SLOT) {
        hop->peer->refusals.first_ms = 0;
        hop->guards_cache = hop->is_tracking;
        hop->client->knows_ready = true;
    }
    if (is_refused_by_standby(node, reply)) forward_send_away(node, hop->client);
    if (flags & FORWARD_WRITES) fanout_note_write(node, hop, part);
    if (flags & FORWARD_WATCHES && reply.data[0] == RESP_SIMPLE) note_watch(node, hop, part);
    replies_answer(node, hop->client, part, reply);
    return true;
}

static void count_buffered(struct node *node, struct proxy_hop *hop, size_t size)
{
    replies_count_kept(node, hop->client, (int64_t)size - (int64_t)hop->buffered_size);
    hop->buffered_size = size;
}

static void hop_buffered(struct node *node, struct proxy_hop *hop)
{
    count_buffered(node, hop, hop->link->input.capacity);
}

/* Returns the last request part on this hop that must not be sent again, or NULL. Reads before that
 * part cannot be repeated either, since they would see the effects of later requests. If the client
 * keeps losing its hop, no read is repeated: the read probably causes the loss, for example by
 * exceeding an output limit. */
static const struct request_part *last_in_doubt(const struct proxy_hop *hop)
{
    const struct request_part *last = NULL;
    bool is_final = hop->is_ending || hop->client->loss_count >= LOSSES_MAX;
    LIST_EACH(&hop->sent, struct request_part, part, link)
    {
        if (is_final || part->request->flags & (FORWARD_WRITES | FORWARD_ONCE)) last = part;
    }
    return last;
}

/* If a hop ends and a write's outcome is unknown, an ordinary client is disconnected rather than
 * sent an error. An error would make many clients send the write again, and ends a Celery worker.
 * But every client expects that a connection can break, with an unknown outcome. */
static void hop_ended(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why)
{
    struct proxy_client *client = hop->client;
    struct pipeline *pipeline = &client->pipeline;
    struct session *session = client->session;
    const struct request_part *in_doubt = end == HOP_IN_DOUBT ? last_in_doubt(hop) : NULL;
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_RETRY_IN_DOUBT)) in_doubt = NULL;
    bool is_told = session->flags & SESSION_SYNC && !hop->is_ending;
    count_buffered(node, hop, 0);
    if (hop->is_watching && session->watch_count > 0) session->watcher.is_dirty = true;
    if (hop->guards_cache) proxy_tracking_void_cache(node, client);
    struct request_part *part;
    while (hop->stands_for != 0 &&
           (part = LIST_FIRST(&hop->sent, struct request_part, link)) != NULL)
        take_back_read(node, hop, part, bytes_text(why));
    if (list_is_empty(&hop->sent)) return;
    if (hop->phase != HOP_OPEN) contact_note_refusal(node, hop->peer);
    client->loss_count += end == HOP_IN_DOUBT;
    note_why(client, bytes_text(why));
    forward_make_due(node, client);
    if (hop->phase != HOP_OPEN) pipeline_note_stall(pipeline, hop->active_ms);
    if (end == HOP_IN_DOUBT && pipeline_first(pipeline)->flags & FORWARD_BLOCKS)
        pipeline_note_progress(pipeline);
    while ((part = LIST_FIRST(&hop->sent, struct request_part, link)) != NULL) {
        bool is_in_doubt = in_doubt != NULL;
        if (part == in_doubt) in_doubt = NULL;
        if (is_in_doubt && part->request->flags & FORWARD_WRITES)
            fanout_note_write(node, hop, part);
        if (!is_in_doubt)
            take_back(node, client, part);
        else if (is_told)
            replies_tell_doubt(node, client, part);
        else
            pipeline_on_doubt(pipeline, part);
    }
}

/* ---- a client's turn ----------------------------------------------------------------------- */

static void drop_overdue_hops(struct node *node, struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    time_ms since_ms = pipeline->stalled_ms;
    if (since_ms == 0 || pipeline_is_broken(pipeline)) return;
    if (node_waited_ms(node, since_ms) < timeout_of(node, pipeline)) return;
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        const struct request_part *part = LIST_FIRST(&hop->sent, struct request_part, link);
        if (part == NULL || (hop->phase == HOP_OPEN && part->slot != PART_NO_SLOT)) continue;
        proxy_peer_note_question(hop->peer, MAX(hop->active_ms, hop->peer->heard_ms));
        proxy_hop_drop(node, hop, "the primary does not answer on its client port");
    }
}

/* When the outcome of a forwarded request is unknown, the proxy normally closes the client's
 * connection. If later writes of the same pipeline have already run, this function answers such
 * requests with an error instead. A close would leave the client unsure of those later writes too,
 * and ioredis would repeat them. */
static void spare_later_writes(struct node *node, struct proxy_client *client)
{
    struct pipeline *pipeline = &client->pipeline;
    if (!pipeline_is_stuck(pipeline) || !pipeline_has_later_write(pipeline)) return;
    while (pipeline_is_broken(pipeline))
        replies_tell_doubt(node, client, LIST_FIRST(&pipeline->doubted, struct request_part, link));
}

/* Half-closes the client's connections to members that have been blocked for `blocked_ms`, and
 * returns whether there were any. Each member then answers what it can at once, and stops blocking.
 * So a blocking pop either passes its element on to the client, or leaves it in its key. */
static bool end_blocking(struct node *node, struct proxy_client *client, time_ms blocked_ms)
{
    bool has_ended = false;
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->phase != HOP_OPEN || hop->is_ending || list_is_empty(&hop->sent)) continue;
        if (node->clock.now_ms - hop->active_ms < blocked_ms) continue;
        hop->is_ending = has_ended = true;
        node_add_effect(node, NODE_END_OUTPUT)->connection = hop->link->number;
    }
    return has_ended;
}

/* Ends the proxy's connections to members for up to `count` clients that are blocked on keys. The
 * clients are chosen round-robin, so that every queue on which they block is served. */
void forward_evict_blocked(struct node *node, unsigned count)
{
    struct list *clients = &node->proxy->clients;
    for (size_t left = node->proxy->client_count; left > 0 && count > 0; left--) {
        struct proxy_client *client = LIST_FIRST(clients, struct proxy_client, in_proxy);
        list_remove(&client->in_proxy);
        list_append(clients, &client->in_proxy);
        const struct proxy_request *first = pipeline_first(&client->pipeline);
        if (first != NULL && proxy_request_awaits_keys(first))
            count -= end_blocking(node, client, EVICTABLE_MS);
    }
}

static void drop_ended_hops(struct node *node, struct proxy_client *client)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->is_ending && list_is_empty(&hop->sent)) proxy_hop_drop(node, hop, "");
    }
}

static bool leaves_while_blocked(const struct node *node, const struct proxy_client *client)
{
    const struct proxy_request *first = pipeline_first(&client->pipeline);
    return first != NULL && first->flags & FORWARD_BLOCKS &&
           (is_sent_away(node, client) || client->session->has_ended);
}

static bool waits_for_hop(const struct proxy_client *client)
{
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client)
    {
        if (hop->phase != HOP_OPEN && !list_is_empty(&hop->sent)) return true;
    }
    return client->pipeline.must_resend;
}

static bool must_close(struct node *node, struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    /* A command that has yielded here, such as a query of several shards, is answered first. */
    if (pipeline_first(pipeline) == NULL)
        return is_sent_away(node, client) && client->session->blocked.waiter == NULL;
    if (client->has_given_up && waits_for_hop(client)) return true;
    if (leaves_while_blocked(node, client)) {
        (void)end_blocking(node, client, 0);
        return pipeline->sent_count == 0;
    }
    if (!pipeline_is_stuck(pipeline)) return false;
    node->traffic.proxy_clients_lost++;
    if (proxy_may_warn(node))
        log_warning("Closing a client of proxy-port whose write may or may not have run: %s",
                    client->why);
    return true;
}

/* Whether the proxy gives up resending the client's requests, because it is about to disconnect the
 * client. Reconnecting to another node is faster for the client than waiting until this proxy finds
 * a primary, and spares it an error reply. */
static bool is_not_sent_again(const struct node *node, const struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    if (!pipeline->must_resend || pipeline->sent_count > 0) return false;
    if (client->has_given_up || leaves_while_blocked(node, client)) return true;
    return has_waited_to_leave(node, client) && !pipeline_has_later_write(pipeline);
}

static time_ms next_timer_ms(const struct node *node, const struct proxy_client *client)
{
    const struct pipeline *pipeline = &client->pipeline;
    if (pipeline->stalled_ms == 0 || pipeline_is_broken(pipeline)) return TIME_NEVER;
    time_ms expiry_ms = node_wait_ends_ms(node, pipeline->stalled_ms, timeout_of(node, pipeline));
    if (pipeline->must_resend && pipeline->sent_count == 0 && !list_link_is_in(&client->in_queue))
        return MIN(pipeline->resend_ms, expiry_ms);
    return node->clock.now_ms < expiry_ms ? expiry_ms : TIME_NEVER;
}

void forward_settle(struct node *node, struct proxy_client *client)
{
    struct session *session = client->session;
    time_ms timer_ms = TIME_NEVER;
    if (session->close == SESSION_STAYS) {
        if (session->has_ended || is_sent_away(node, client)) drop_ended_hops(node, client);
        drop_overdue_hops(node, client);
        spare_later_writes(node, client);
        bool gives_up = is_not_sent_again(node, client);
        if (!gives_up) send_parts(node, client);
        if (!client->pipeline.must_resend) list_remove(&client->in_queue);
        timer_ms = next_timer_ms(node, client);
        if (gives_up || must_close(node, client))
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
    LIST_EACH(&client->hops, struct proxy_hop, hop, in_client) proxy_hop_park(node, hop);
    replies_count_kept(node, client, -(int64_t)client->session->intercept.reply_bytes);
    pipeline_fini(&client->pipeline);
    heap_remove(&node->proxy->timers, &client->timer);
    list_remove(&client->in_due);
    list_remove(&client->in_queue);
    list_remove(&client->in_broadcasts);
    buffer_fini(&client->written);
    buffer_fini(&client->found);
    buffer_fini(&client->queued_replies);
}
