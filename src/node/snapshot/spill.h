/* Spilling: how the node keeps on disk what a slow receiver has not taken yet. A snapshot writes to
 * a spool itself; a stream waits in a spill queue, whose spool this service runs. */
#ifndef EIR_NODE_SNAPSHOT_SPILL_H
#define EIR_NODE_SNAPSHOT_SPILL_H

#include "base/spill_queue.h"

struct node;
struct spool_options;

struct spills {
    struct spill_queues queues;
    uint64_t disk_used; /* by all spools of the node; only jobs of QUEUE_STREAM may touch it */
};

/* The options of a spool within repl-spill-limit. Only jobs of QUEUE_STREAM may use the spool. */
struct spool_options spill_spool_options(const struct node *node);

/* Whether a queue holds more than usual only because the disk has not caught up yet. */
bool spills_are_behind(const struct node *node);

extern const struct service spill_service;

#endif
