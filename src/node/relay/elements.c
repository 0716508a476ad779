/* Keeps popped elements from going to a blocked client of a relay or proxy that may no longer be
 * connected.
 *
 * A node that loses power closes no connection, and each of its blocked clients would take one job
 * from a queue. So such a client gets an element only if it was heard of a moment ago. Otherwise
 * its node is pinged first. That costs a round trip for a worker that was idle, and nothing in a
 * busy queue.
 *
 * A proxy is pinged on the hop itself: it may have given that hop up during a partition, and still
 * answer on the bus. A relay passes bytes on unread, so it is pinged on the bus.
 *
 * A node that answers late was paused, and has yet to tell which of its clients have left. So its
 * client gets nothing until the node has answered a second ping, a little later. */
#include "node/relay/internal.h"

#include "cluster/view.h"
#include "engine/intercept.h"
#include "node/bus/bus.h"

/* Before a client that is blocked through a relay or proxy gets a popped element, a ping checks
 * that it is still connected. The ping is skipped if the client was heard within this time, or each
 * job of a busy queue would cost a ping. The price is that an element is lost if the forwarding
 * node has just died, as any reply in flight would be. */
#define FRESH_MS 10
/* Before a blocked client of a relay or proxy gets a popped element, that relay or proxy may be
 * pinged to check that it is alive. Clients that blocked later wait this long for the answer. Then
 * they are served first. */
#define ANSWER_MS 250
/* Before a blocked client behind a relay or proxy gets an element, that node is pinged. If it takes
 * over PROMPT_MS to answer, and has by then been silent for ANSWER_MS, it may have stalled and not
 * yet noticed that the client has left. It gets WAKING_MS to close the connections of such clients,
 * and is then pinged again. */
#define PROMPT_MS 20
#define WAKING_MS 100

/* Returns when the node that relays or proxies this client last showed that it is alive. Among that
 * node's bus messages, only a PONG counts. Any other may have waited in a buffer, or come from a
 * new process that this node still takes for the old one. */
static time_ms heard_ms(const struct node *node, const struct link *link)
{
    if (link->session->intercept.answers_ping) return link->received_ms;
    ptrdiff_t index = cluster_peer_find(node->cluster, &link->watched->member);
    time_ms answered_ms = index < 0 ? 0 : cluster_peer_answered_ms(node->cluster, (size_t)index);
    return MAX(link->received_ms, answered_ms);
}

static void ping(struct node *node, const struct link *link)
{
    struct session *session = link->session;
    if (session->intercept.answers_ping)
        session->intercept.by->ping(node->engine, session);
    else
        bus_ping(node, &link->watched->member);
}

static bool has_absent_client(const struct node *node, const struct node_id *member)
{
    LIST_EACH(&node->relay->asked, struct relayed, other, in_asked)
    {
        if (other->ping.is_late && node_id_equal(&other->member, member)) return true;
    }
    return false;
}

enum taker relay_find_taker(void *host, const struct session *session)
{
    struct node *node = host;
    const struct link *link = session->host;
    struct relayed *relayed = link->watched;
    if (relayed == NULL) return TAKER_PRESENT;
    if (!list_link_is_in(&relayed->in_asked)) {
        /* A recent PONG from the relaying node normally shows that its blocked client is still
         * connected. That is not so if the node has restarted: the client is then gone, but the
         * cron may not have closed its session here yet. */
        bool is_orphan =
            !session->intercept.answers_ping && arrival_why_orphaned(node, relayed) != NULL;
        /* A ping's answer, which shows that the blocked client is alive, is used one turn after it
         * was read. It counts however long that took; otherwise a primary with slow turns would
         * ping again and again. */
        bool is_fresh = relayed->ping.end_turn == node->turn ||
                        node->clock.now_ms - heard_ms(node, link) < FRESH_MS;
        if (!is_orphan && is_fresh) return TAKER_PRESENT;
        /* Schedule a ping to the node that relays this blocked client. It is sent in the next turn,
         * because the engine is in the middle of this one. If another client of that node already
         * counts as absent, the ping counts as late at once. So a dead node delays the other
         * blocked clients only once, however many clients it had. */
        time_ms due_ms = node->clock.now_ms + (is_orphan ? WAKING_MS : 0);
        relayed->ping = (struct client_ping){
            .due_ms = due_ms,
            .prompt_until_ms = MAX(due_ms + PROMPT_MS, heard_ms(node, link) + ANSWER_MS),
            .is_late = is_orphan || has_absent_client(node, &relayed->member),
        };
        list_append(&node->relay->asked, &relayed->in_asked);
    }
    return relayed->ping.is_late ? TAKER_ABSENT : TAKER_ASKED;
}

/* Returns the client's link, or NULL if the client is no longer blocked on keys, as in BLPOP. */
static const struct link *find_blocked(const struct node *node, const struct relayed *relayed)
{
    const struct link *link = node_link_find(node, relayed->served);
    if (link == NULL || link->session->close != SESSION_STAYS) return NULL;
    return link->session->blocked.reason == BLOCK_KEYS ? link : NULL;
}

/* Advances the ping that checks whether a blocked client's relay or proxy is alive. Returns true
 * once the ping is answered, or the client is no longer blocked. */
static bool follow_ping(struct node *node, struct relayed *relayed)
{
    struct client_ping *state = &relayed->ping;
    const struct link *link = find_blocked(node, relayed);
    if (link == NULL) return true;
    time_ms now_ms = node->clock.now_ms;
    time_ms answered_ms = heard_ms(node, link);
    if (answered_ms >= state->due_ms) {
        if (state->is_second || answered_ms <= state->prompt_until_ms) return true;
        state->due_ms = now_ms + WAKING_MS;
        state->is_second = true;
        state->is_sent = false;
    }
    if (!state->is_sent && now_ms >= state->due_ms) {
        ping(node, link);
        state->is_sent = true;
    }
    state->is_late |= now_ms - state->due_ms >= ANSWER_MS;
    return false;
}

void elements_turn(struct node *node)
{
    bool has_news = false;
    LIST_EACH(&node->relay->asked, struct relayed, relayed, in_asked)
    {
        bool was_late = relayed->ping.is_late, is_over = follow_ping(node, relayed);
        if (is_over) {
            list_remove(&relayed->in_asked);
            relayed->ping.end_turn = node->turn;
        }
        has_news |= is_over || relayed->ping.is_late != was_late;
    }
    if (has_news) engine_retry_waiters(node->engine);
}

time_ms elements_deadline(const struct node *node)
{
    time_ms due_ms = TIME_NEVER;
    LIST_EACH(&node->relay->asked, struct relayed, relayed, in_asked)
    {
        const struct client_ping *state = &relayed->ping;
        /* A blocked client gets a popped element only after its relay or proxy has answered a ping.
         * If the answer is in, ask for another turn at once: answers are read after elements_turn,
         * which has not acted on this one yet. */
        const struct link *link = find_blocked(node, relayed);
        if (link == NULL || heard_ms(node, link) >= state->due_ms) return node->clock.now_ms;
        if (!state->is_sent) due_ms = MIN(due_ms, state->due_ms);
        if (!state->is_late) due_ms = MIN(due_ms, state->due_ms + ANSWER_MS);
    }
    return due_ms;
}
