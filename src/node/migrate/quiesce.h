/* Before a planned failover or a stop names its final offset: writes that have begun may end, and
 * no new ones begin. */
#ifndef EIR_NODE_MIGRATE_QUIESCE_H
#define EIR_NODE_MIGRATE_QUIESCE_H

#include "base/units.h"
#include <stdbool.h>

struct node;

struct quiesce {
    time_ms since_ms; /* 0: nobody waits for it */
};

/* MIGRATE has keys in flight, or replies to writes are withheld. */
bool quiesce_has_unfinished_writes(const struct node *node);
/* A stop has not fixed its final offset yet, and must not now. */
bool quiesce_delays_stop(const struct node *node);
void quiesce_turn(struct node *node);

#endif
