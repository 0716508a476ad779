/* Starts the slot migrations that the planner orders by the effect CLUSTER_EXPORT_SLOTS. */
#ifndef EIR_NODE_MIGRATE_PLANNED_H
#define EIR_NODE_MIGRATE_PLANNED_H

#include "node/migrate/jobs.h"

struct cluster_effect;

/* The planner's order to export slots, kept until the migration service next runs. */
struct planned_export {
    struct node_id target;
    struct slot_set slots;
};

/* Keeps the planner's order to export slots, in place of any order that has not started. */
void planned_export_take_effect(struct node *node, const struct cluster_effect *effect);
/* Starts the slot export that the planner has ordered, or logs why it cannot start. Either way the
 * order is then dropped. */
void planned_export_start(struct node *node);

#endif
