/* Moving a set of slots at once, by CLUSTER MIGRATESLOTS. */
#ifndef EIR_TOOLS_CLUSTER_ATOMIC_MOVE_H
#define EIR_TOOLS_CLUSTER_ATOMIC_MOVE_H

#include "tools/cluster/server.h"

enum atomic_result {
    ATOMIC_MOVED,
    /* The atomic slot migration was refused. Nothing was changed or printed, and moving the keys by
     * MIGRATE may still work. */
    ATOMIC_REFUSED,
    ATOMIC_FAILED, /* the slot migration has failed, and an error was printed */
};

/* Starts an atomic slot migration and waits for its end. The nodes themselves abort a migration
 * that makes no progress. `timeout_ms` limits only how long the target may take to discard a failed
 * import. */
enum atomic_result atomic_move(struct remote_node *from, struct remote_node *to,
                               const struct slot_bitmap *slots, time_ms timeout_ms);
/* Removes from `slots` those that a running slot migration is moving to or from `server`. */
void atomic_remove_moving_slots(struct remote_node *server, struct slot_bitmap *slots);
/* If the node's newest slot migration is an export that has failed, prints why and returns true. */
bool atomic_print_last_failure(struct remote_node *server, struct console *console);

#endif
