/* Quiescing: before a planned failover or a shutdown fixes its final offset, writes in progress may
 * finish, and no new ones start. */
#ifndef EIR_NODE_MIGRATE_QUIESCE_H
#define EIR_NODE_MIGRATE_QUIESCE_H

#include "base/units.h"
#include <stdbool.h>

struct node;

struct quiesce {
    /* Since when new writes are held back for a planned failover or a shutdown; 0: they are not. */
    time_ms since_ms;
};

/* True while a MIGRATE is in progress, or replies to writes are deferred. */
bool quiesce_has_unfinished_writes(const struct node *node);
/* True if a shutdown has not yet determined its final replication offset, and must wait before it
 * does. */
bool quiesce_delays_stop(const struct node *node);
void quiesce_turn(struct node *node);

#endif
