/* Replies that are written and must not leave yet.
 *
 * They stay where they are, in the output of their session, with everything that comes behind them,
 * and count as output there. Their connections stand in one list, and each turn asks every
 * condition about each of them. While nobody waits, nothing is looked at but a count and a flag.
 *
 * THE LEASE. A write that ran under the lease and took longer than it has happened, but its client
 * must not hear of that while a successor may be at work already. To close the connection would
 * make the client send it again, and run it twice. A new lease proves that nobody has taken over.
 * If the node hears instead that its slots have another owner, the write may be lost with them, and
 * the connection ends without a word.
 *
 * THE DISK. Under `appendfsync always` a reply that tells of a write leaves when that write is
 * synced (engine/wait/uncommitted.h); those before it do not wait. Under the other policies the
 * reply to a write leaves when the kernel has the record.
 *
 * THE SNAPSHOT. FLUSHALL is answered when the snapshot has lost the keys too (snapshots.c). */
#include "node/core/commit.h"

#include "engine/wait/uncommitted.h"
#include "node/aof/aof.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

/* Not MISCONF or TRYAGAIN: clients send a command again after those, and this one has run. */
#define UNCOMMITTED_TEXT                                                                           \
    "IOERR The command was executed, but the write may not be on disk: the append only file "      \
    "could not be synced in time"

enum verdict { HOLD_STAYS, HOLD_ENDS, HOLD_CLOSES };

static enum verdict judge_lease(struct node *node, struct link *link)
{
    if (node->withheld_are_lost) return HOLD_CLOSES;
    if (!permit_has_lease(engine_permit(node->engine), node->clock.now_ms)) return HOLD_STAYS;
    link->session->write_turn = node->turn; /* this lease may end before they are sent, too */
    return HOLD_ENDS;
}

static enum verdict judge_disk(struct node *node, struct link *link)
{
    struct session *session = link->session;
    const struct uncommitted_reply *reply = session_first_uncommitted(node->engine, session);
    if (reply == NULL) return HOLD_ENDS;
    /* The output can be changed only while neither the system nor a script has a hand on it. */
    bool is_at_rest = reply->from == session->bytes_out && !session->is_suspended;
    if (!is_at_rest || !aof_is_overdue(node, reply)) return HOLD_STAYS;
    session_fail_uncommitted(node->engine, session, UNCOMMITTED_TEXT);
    return HOLD_ENDS;
}

static enum verdict judge_snapshot(struct node *node, struct link *link)
{
    (void)link;
    return node->snapshots->is_flush_unsaved ? HOLD_STAYS : HOLD_ENDS;
}

static enum verdict (*const judges[HOLD_COUNT])(struct node *node, struct link *link) = {
    [HOLD_LEASE] = judge_lease,
    [HOLD_DISK] = judge_disk,
    [HOLD_SNAPSHOT] = judge_snapshot,
};

size_t clients_sendable(const struct node *node, const struct link *link)
{
    if (link->holds & (1u << HOLD_LEASE | 1u << HOLD_SNAPSHOT)) return 0;
    const struct uncommitted_reply *reply = session_first_uncommitted(node->engine, link->session);
    if (reply == NULL) return link->session->output.size;
    ensure(reply->from >= link->session->bytes_out);
    return reply->from - link->session->bytes_out;
}

/* False: it has left the list. */
static bool settle(struct node *node, struct link *link)
{
    ensure(link->holds != 0 && link->session != NULL);
    for (unsigned hold = 0; hold < HOLD_COUNT; hold++) {
        if (!(link->holds & 1u << hold)) continue;
        switch (judges[hold](node, link)) {
        case HOLD_STAYS: break;
        case HOLD_ENDS: link->holds &= (uint8_t) ~(1u << hold); break;
        case HOLD_CLOSES: clients_close(node, link); return false;
        }
    }
    if (link->holds == 0 || clients_sendable(node, link) > 0) node_link_wants_send(node, link);
    return link->holds != 0;
}

void clients_settle_withheld(struct node *node)
{
    size_t kept = 0;
    for (size_t i = 0; i < node->withheld.count; i++) {
        struct link *link = node_link_find(node, node->withheld.items[i]);
        if (link != NULL && settle(node, link)) node->withheld.items[kept++] = link->number;
    }
    node->withheld.count = kept;
    node->withheld_are_lost = false;
}

void clients_withhold_for_snapshot(struct node *node)
{
    struct session *session = NULL;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        if (session->kind != SESSION_CLIENT || session->active_ms < node->clock.now_ms) continue;
        struct link *link = node_link_find(node, session->connection);
        if (link != NULL) node_link_hold_back(node, link, HOLD_SNAPSHOT);
    }
}

/* ---- a lease that ends between the turn and its sends -------------------------------------- */

static bool is_of_withheld(const struct node *node, const struct node_effect *effect)
{
    if (effect->type != NODE_SEND && effect->type != NODE_CLOSE_FLUSHED) return false;
    const struct link *link = node_link_find(node, effect->connection);
    return link != NULL && link->holds & 1u << HOLD_LEASE;
}

/* What the turn handed out already. */
static void take_back(struct node *node)
{
    struct node_effects *effects = node->effects;
    size_t kept = 0;
    for (size_t i = 0; i < effects->count; i++) {
        if (is_of_withheld(node, &effects->items[i])) continue;
        if (kept != i) effects->items[kept] = effects->items[i];
        kept++;
    }
    ensure(kept <= effects->count);
    effects->count = kept;
}

void clients_withhold(struct node *node)
{
    struct session *session = NULL;
    size_t count = 0;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        if (session->kind != SESSION_CLIENT || session->write_turn != node->turn) continue;
        struct link *link = node_link_find(node, session->connection);
        if (link == NULL || link->holds & 1u << HOLD_LEASE) continue;
        node_link_hold_back(node, link, HOLD_LEASE);
        count++;
    }
    if (count == 0) return;
    node->withheld_are_lost = false; /* what was lost earlier concerns nobody */
    log_verbose("The lease ended during a turn: %zu clients wait for the next one", count);
    take_back(node);
}
