/* Offloading: a replica whose container has no room for a full sync beside its old data saves
 * those, and frees them. If the sync fails, it loads them again. */
#ifndef EIR_NODE_REPL_OFFLOAD_H
#define EIR_NODE_REPL_OFFLOAD_H

#include "base/test_hooks.h"
#include "node/snapshot/rdb_load.h"

/* The save of the old data for the present full sync. */
enum offload_save { OFFLOAD_UNSAVED, OFFLOAD_SAVING, OFFLOAD_SAVED, OFFLOAD_SAVE_FAILED };

struct offload {
    bool is_wanted; /* the present full sync waits for the old data to go */
    enum offload_save save;
    /* Owned; the snapshot of the freed data. NULL: they are in memory, or were given up. */
    struct file *file;
    struct keyspace *keyspace; /* owned; the old data while they are loaded again */
    struct rdb_load load;
    bool is_new_file; /* the save in progress replaces no snapshot */
    /* The count of saves after the one that made a snapshot only for offloading; 0: none did. */
    uint64_t own_saves;
    /* For the simulator, whose nodes share their memory: so many keys of a full sync leave no room.
     * 0: the container decides. */
    uint64_t TEST_FIELD(tight_at_keys);
    bool TEST_FIELD(plants_position); /* test bug: an offloaded replica stands for election */
};

/* Call this before each piece of a full sync. Returns whether there is room for it. If not, it may
 * set `is_wanted`. */
bool offload_has_room(struct node *node);
/* Call this in each turn while `is_wanted` is set and the data may change. */
void offload_make_room(struct node *node);
/* Whether the old data are on disk alone. */
bool offload_keeps_data(const struct node *node);
/* Whether they are gone, and what had to be set aside of them has been dealt with. */
bool offload_has_given_up(const struct node *node);
/* The full sync has failed. Returns the old data to memory, over the next turns. */
void offload_undo(struct node *node);
/* The node's data are about to be replaced or emptied, so the old ones must not come back. */
void offload_forget(struct node *node);

void offload_turn(struct node *node);
time_ms offload_deadline(const struct node *node);
void offload_fini(struct node *node);

#endif
