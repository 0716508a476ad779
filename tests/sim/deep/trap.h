/* Traps: a harm that strikes at a given step of whatever the nodes are doing.
 *
 * A step is any change in a node's state that concerns one slot (the state of a migration, the
 * slot's owner, its keys, an epoch) or the metadata (the mode, the term, an accepted or committed
 * value). So no list of steps is needed, and a new phase of a protocol is tested automatically. */
#ifndef EIR_TESTS_DEEP_TRAP_H
#define EIR_TESTS_DEEP_TRAP_H

#include "harm.h"

/* A value for a trap's `victim`: the node that is the leader of the newest commit when the fault
 * strikes. */
#define TRAP_LEADER (DEEP_NOBODY - 1)

struct trap {
    unsigned slot;
    unsigned steps_left;
    enum harm harm;
    unsigned victim;
    /* A set of nodes that share a fate: if the injected fault allows one of them to lose writes,
     * all of them may. */
    node_set partners;

    uint64_t signature;
    bool has_struck;
};

/* Arms a trap: a fault that strikes after a given number of changes in the nodes' state. `trap` is
 * borrowed until it has struck or is removed. Only one trap can be armed at a time. */
void trap_set(struct deep *deep, struct trap *trap);
void trap_remove(struct deep *deep);
bool trap_is_gone(struct deep *deep);

#endif
