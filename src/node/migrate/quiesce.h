/* Quiescing: lets writes in progress finish, and starts no new ones, so that a planned failover or
 * a shutdown can determine the final replication offset. */
#ifndef EIR_NODE_MIGRATE_QUIESCE_H
#define EIR_NODE_MIGRATE_QUIESCE_H

#include "base/units.h"

struct node;

struct quiesce {
    /* Since when new writes are held back for a planned failover or a shutdown; 0: they are not. */
    time_ms since_ms;
};

/* True while a MIGRATE is in progress, or replies to writes are deferred. */
bool quiesce_has_unfinished_writes(const struct node *node);
/* True while a shutdown waits for unfinished writes, such as a MIGRATE, before it fixes the final
 * offset that the replicas must reach. */
bool quiesce_delays_stop(const struct node *node);
void quiesce_turn(struct node *node);

#endif
