/* No element for a blocked client whose node is silent, be it a relay's client or a proxy's.
 *
 * A node that loses its power closes nothing, and each of its blocked clients would take one job.
 * So such a client gets an element only if its node was heard a moment ago. Otherwise the node is
 * sent a PING first. That costs a round trip for the first job after a pause, and nothing while the
 * queue is busy or idle.
 *
 * A node that answers late was paused, and has yet to tell which of its clients have left. So its
 * clients are passed over until it has answered a second PING, a little later. */
#include "node/relay/internal.h"

#include "cluster/view.h"
#include "node/bus/bus.h"

/* Jobs of so long a time can go to a node that has just died. An AOF loses a second of them. */
#define FRESH_MS 250
/* The clients of other nodes keep their places for so long, while the PING is unanswered. */
#define ANSWER_MS 250
/* A node that answers later than this gets so much time to close what its clients have left. */
#define PROMPT_MS 20
#define WAKING_MS 100

struct asked_member {
    struct node_id id;
    time_ms since_ms;
    bool is_pinged;
    bool is_absent;
    bool is_asked_again;
};

static struct asked_member *asked_of(const struct node *node, size_t *count)
{
    *count = node->relay->asked.size / sizeof(struct asked_member);
    return (void *)node->relay->asked.data;
}

static bool is_fresh(const struct node *node, time_ms heard_ms)
{
    return heard_ms != 0 && node->clock.now_ms - heard_ms < FRESH_MS;
}

enum taker relay_find_taker(void *host, const struct session *session)
{
    struct node *node = host;
    const struct link *link = session->host;
    if (link->watched == NULL || is_fresh(node, link->received_ms)) return TAKER_PRESENT;
    const struct node_id *id = &link->watched->member;
    ptrdiff_t index = cluster_peer_find(node->cluster, id);
    if (index < 0) return TAKER_ABSENT; /* its clients are about to be closed */
    size_t count;
    const struct asked_member *asked = asked_of(node, &count);
    for (size_t i = 0; i < count; i++)
        if (node_id_equal(&asked[i].id, id)) return asked[i].is_absent ? TAKER_ABSENT : TAKER_ASKED;
    if (is_fresh(node, cluster_peer_heard_ms(node->cluster, (size_t)index))) return TAKER_PRESENT;
    /* The engine is in the middle of a turn, so the PING is left to the next one. */
    struct asked_member member = { .id = *id, .since_ms = node->clock.now_ms };
    buffer_append(&node->relay->asked, bytes_of(&member, sizeof(member)));
    return TAKER_ASKED;
}

static bool has_answered(const struct node *node, struct asked_member *member, size_t index)
{
    if (member->is_asked_again)
        return cluster_peer_answered_ms(node->cluster, index) >= member->since_ms;
    time_ms heard_ms = cluster_peer_heard_ms(node->cluster, index);
    if (heard_ms < member->since_ms) return false;
    if (heard_ms - member->since_ms <= PROMPT_MS) return true;
    member->is_asked_again = true;
    member->is_pinged = false;
    member->since_ms = node->clock.now_ms + WAKING_MS;
    return false;
}

void elements_turn(struct node *node)
{
    size_t count, kept = 0;
    struct asked_member *asked = asked_of(node, &count);
    bool has_news = false;
    for (size_t i = 0; i < count; i++) {
        struct asked_member *member = &asked[i];
        ptrdiff_t index = cluster_peer_find(node->cluster, &member->id);
        if (index < 0 || has_answered(node, member, (size_t)index)) {
            has_news = true;
            continue;
        }
        if (!member->is_pinged && node->clock.now_ms >= member->since_ms) {
            bus_ping(node, &member->id);
            member->is_pinged = true;
        }
        bool is_late = member->is_asked_again || node->clock.now_ms - member->since_ms >= ANSWER_MS;
        if (!member->is_absent && is_late) has_news = member->is_absent = true;
        asked[kept++] = *member;
    }
    node->relay->asked.size = kept * sizeof(*asked);
    if (has_news) engine_retry_waiters(node->engine);
}

time_ms elements_deadline(const struct node *node)
{
    size_t count;
    const struct asked_member *asked = asked_of(node, &count);
    time_ms due_ms = TIME_NEVER;
    for (size_t i = 0; i < count; i++) {
        if (!asked[i].is_pinged) due_ms = MIN(due_ms, asked[i].since_ms);
        if (!asked[i].is_absent) due_ms = MIN(due_ms, asked[i].since_ms + ANSWER_MS);
    }
    return due_ms;
}
