/* Moving slots and their keys from one primary to another. */
#ifndef EIR_TOOLS_CLUSTER_MOVE_H
#define EIR_TOOLS_CLUSTER_MOVE_H

#include "tools/client/cluster_options.h"
#include "tools/cluster/view.h"

struct mover {
    struct view *view;
    /* The tool's options for MIGRATE: the timeout, the keys per request, and whether to replace
     * keys. */
    const struct cluster_options *options;
    size_t moved_count; /* slots moved so far */
    int64_t batch_keys; /* current adaptive number of keys per MIGRATE */
    bool is_brief;      /* progress is one # per slot, without a line or a dot per key */
};

/* Checks that the source can move these slots: any server can move an empty slot, but one with keys
 * needs MIGRATE. Prints an error if not. Changes nothing. */
bool mover_can(struct mover *mover, struct remote_node *from, const struct slot_bitmap *slots);
/* Checks that `to` can hold the types of the keys in these slots. Prints an error if not. Changes
 * nothing. */
bool mover_target_can(struct remote_node *from, struct remote_node *to,
                      const struct slot_bitmap *slots);
/* Migrates the slot's keys in all databases, without changing its owner. The slot must be open on
 * both nodes. */
bool mover_move_keys(struct mover *mover, struct remote_node *from, struct remote_node *to,
                     size_t slot);
/* Moves the slot with its keys and informs every primary. On failure, prints the state that
 * remains; the slot is set back to STABLE if no key has moved. */
bool mover_move_slot(struct mover *mover, struct remote_node *from, struct remote_node *to,
                     size_t slot);
/* Moves the slots atomically if the nodes can, otherwise one by one, and prints the progress. */
bool mover_move_slots(struct mover *mover, struct remote_node *from, struct remote_node *to,
                      const struct slot_bitmap *slots);
/* Makes the node `to` the owner of `slot`, and informs all other primaries. */
bool mover_give_slot(struct mover *mover, struct remote_node *to, size_t slot);

/* Writes MIGRATE's credentials (AUTH password, or AUTH2 user password). Returns the argument
 * count. */
size_t migrate_auth(const struct cli_options *options, const struct remote_node *target,
                    struct bytes *argv);

#endif
