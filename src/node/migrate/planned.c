/* Slot exports that the planner orders. The order arrives during a step of the cluster core, when
 * a script may be suspended, so the job starts in the next turn of the migrations. It is checked
 * then, as CLUSTER MIGRATESLOTS is: the planner's view may be older than this node's. */
#include "node/migrate/planned.h"

#include "base/memory.h"
#include "cluster/state/effects.h"
#include "cluster/view.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/migrate/export.h"
#include "node/migrate/migrate.h"

void planned_export_take_effect(struct node *node, const struct cluster_effect *effect)
{
    if (effect->type != CLUSTER_EXPORT_SLOTS) return;
    ensure(!slot_set_is_empty(effect->slots));
    struct migrations *migrations = node->migrations;
    if (migrations->planned == NULL)
        migrations->planned = memory_alloc(sizeof(*migrations->planned));
    *migrations->planned = (struct planned_export){ effect->node, *effect->slots };
}

/* Returns why the planned export cannot start, or NULL. */
static const char *why_not(const struct node *node, const struct planned_export *order)
{
    const char *error = slot_jobs_refusal(node);
    if (error != NULL) return error;
    if (node->is_stopping) return "this node is shutting down";
    if (cluster_peer_find(node->cluster, &order->target) <= 0) return "the target is not known";
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&order->slots, slot)) continue;
        if (cluster_slot_owners(node->cluster)[slot] != 0) return "another node owns one of them";
        if (cluster_slot_is_in_transfer(node->cluster, slot) ||
            slot_jobs_with_slot(&node->migrations->jobs.exports, slot) != NULL)
            return "one of them is already migrating";
    }
    return NULL;
}

void planned_export_start(struct node *node)
{
    struct planned_export *order = node->migrations->planned;
    ensure(order != NULL);
    node->migrations->planned = NULL;
    struct slot_ranges ranges = { 0 };
    struct event_slots shown = { 0 };
    unsigned slot = 0, first, last;
    while (slot_set_next_range(&order->slots, &slot, &first, &last)) {
        slot_ranges_add(&ranges, first, last);
        event_slots_add(&shown, first, last);
    }
    const char *cause = why_not(node, order);
    if (cause == NULL)
        slot_export_start(node, &order->target, &ranges)->is_planned = true;
    else
        node_emit(node, EVENT_EXPORT_NOT_STARTED, .slots = shown, .cause = cause,
                  .node = cluster_event_node(node->cluster, &order->target));
    memory_free(ranges.items);
    memory_free(order);
}
