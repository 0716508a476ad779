/* Tracks when each replica last acknowledged the replication stream to this primary, across
 * reconnects.
 *
 * Only the primary can tell that a replica is stuck: it may answer on the bus and keep a link open
 * while it gets no write. The replicas are taken from the cluster's list of nodes, so one that is
 * not connected is tracked too. */
#include "node/bus/replica_acks.h"

#include "base/ensure.h"

/* A primary reports which of its replicas do not acknowledge writes. After a demotion it keeps that
 * report for this long, because its successor may hear of the failover later, and must still find
 * the report to inherit it. */
#define WITHDRAWAL_MS 1000

static bool is_id(const struct node_id *id, const char *hex)
{
    return memcmp(id->hex, hex, NODE_ID_SIZE) == 0;
}

/* ---- the list of replicas ---- */

/* Creates the entry that tracks a replica's acknowledgements. If the previous primary had reported
 * that they were overdue, the entry keeps that state and its start time, because a failover does
 * not fix a stuck replica. */
static struct replica_ack first_entry(const struct replica_acks *acks, const char *id,
                                      time_ms now_ms)
{
    struct replica_ack entry = { .acked_ms = now_ms, .excused_ms = now_ms };
    memcpy(entry.id.hex, id, NODE_ID_SIZE);
    const struct unacked_replica *reported = unacked_replicas_find(&acks->inherited, id);
    if (reported != NULL) {
        entry.acked_ms = reported->since_ms;
        entry.is_overdue = true;
    }
    return entry;
}

static void list_replicas(struct replica_acks *acks, const struct health_facts *health)
{
    struct replica_ack listed[UNACKED_MAX];
    unsigned count = 0;
    for (size_t i = 1; i < health->node_count && count < UNACKED_MAX; i++) {
        if (health->nodes[i].primary != 0) continue;
        const char *id = health->nodes[i].name.id;
        unsigned at = 0;
        while (at < acks->count && !is_id(&acks->items[at].id, id)) at++;
        listed[count] = at < acks->count ? acks->items[at] : first_entry(acks, id, health->now_ms);
        listed[count].index = i;
        listed[count++].is_syncing = false;
    }
    memcpy(acks->items, listed, count * sizeof(*listed));
    acks->count = count;
}

/* ---- links ---- */

/* A replica counts as acknowledging only once its link has an offset, which the first
 * acknowledgement sets. State and lag are not enough: a link is online as soon as its full sync is
 * sent, and the newlines of a replica that is still loading reset the lag. */
static void credit(struct replica_ack *entry, const struct follower_view *link,
                   const struct ack_facts *facts)
{
    if (link->state == FOLLOWER_ONLINE && (link->offset > 0 || facts->offset == 0))
        entry->acked_ms = MAX(entry->acked_ms, facts->health->now_ms - link->lag_ms);
    else
        entry->is_syncing |= link->lag_ms < ACK_TIMEOUT_MIN_MS;
}

static bool is_link_of(const struct follower_view *link, const struct event_node *node)
{
    if (link->node_id[0] != 0) return memcmp(link->node_id, node->id, NODE_ID_SIZE) == 0;
    return link->port == node->port && node->host != NULL && strcmp(link->ip, node->host) == 0;
}

/* Credits a replication link's acknowledgements to the replica at its other end. Redis and older
 * Valkey do not send their node id, and may connect from an address that they do not announce. Such
 * a link counts for every replica that it could belong to, so that no working replica stays
 * reported as silent. */
static void see_link(struct replica_acks *acks, const struct follower_view *link,
                     const struct ack_facts *facts)
{
    const struct health_node *nodes = facts->health->nodes;
    bool has_id = link->node_id[0] != 0;
    for (struct replica_ack *entry = acks->items; entry < acks->items + acks->count; entry++) {
        if (!is_link_of(link, &nodes[entry->index].name)) continue;
        entry->is_named = has_id;
        credit(entry, link, facts);
        return;
    }
    for (struct replica_ack *entry = acks->items; entry < acks->items + acks->count; entry++)
        if (!has_id && !entry->is_named && !nodes[entry->index].is_eir) credit(entry, link, facts);
}

/* ---- the review ---- */

static void review_as_owner(struct replica_acks *acks, const struct ack_facts *facts,
                            struct unacked_replicas *report)
{
    time_ms now_ms = facts->health->now_ms;
    time_ms timeout_ms = MAX(facts->node_timeout_ms, (time_ms)ACK_TIMEOUT_MIN_MS);
    if (now_ms - acks->role_ms > timeout_ms) acks->inherited.count = 0;
    list_replicas(acks, facts->health);
    for (size_t i = 0; i < facts->link_count; i++) see_link(acks, &facts->links[i], facts);
    /* Do not blame replicas for missing acknowledgements while this node is not serving, or just
     * after this process was paused, when their acknowledgements may still be unread. */
    bool is_own_fault = !facts->is_serving || now_ms - acks->reviewed_ms > timeout_ms / 2;
    report->count = 0;
    for (struct replica_ack *entry = acks->items; entry < acks->items + acks->count; entry++) {
        if (is_own_fault && !entry->is_overdue) entry->acked_ms = now_ms;
        entry->is_overdue = now_ms - entry->acked_ms > timeout_ms;
        if (entry->is_overdue)
            report->items[report->count++] =
                (struct unacked_replica){ entry->id, entry->is_syncing, entry->acked_ms };
    }
}

/* On a replica: copies the primary's report of which replicas do not acknowledge. The original is
 * dropped when the primary's bus link closes, so the copy serves while the primary is
 * unreachable. */
static void note_report_of_primary(struct replica_acks *acks, const struct health_facts *health)
{
    if (health->nodes[0].primary < 0) return;
    const struct health_node *primary = &health->nodes[health->nodes[0].primary];
    if (!primary->is_connected || primary->contact != CONTACT_HEARD) return;
    if (primary->report != NULL)
        acks->inherited = primary->report->unacked;
    else
        acks->inherited.count = 0;
}

void replica_acks_review(struct replica_acks *acks, const struct ack_facts *facts,
                         struct unacked_replicas *report)
{
    const struct health_facts *health = facts->health;
    ensure(health->node_count > 0);
    bool is_owner = health->nodes[0].slot_count > 0;
    if (is_owner != acks->is_owner) acks->role_ms = health->now_ms;
    acks->is_owner = is_owner;
    if (is_owner) {
        review_as_owner(acks, facts, report);
    } else {
        acks->count = 0;
        if (health->now_ms - acks->role_ms > WITHDRAWAL_MS) report->count = 0;
        note_report_of_primary(acks, health);
    }
    acks->reviewed_ms = health->now_ms;
}
