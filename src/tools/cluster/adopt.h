/* Giving a slot a single owner that holds all its keys, whichever nodes claim it or hold keys
 * now. */
#ifndef EIR_TOOLS_CLUSTER_ADOPT_H
#define EIR_TOOLS_CLUSTER_ADOPT_H

#include "tools/cluster/move.h"

/* Counts the slot's keys on each server of the view, 0 for replicas. The caller frees the array
 * with memory_free. Returns NULL if a server does not answer. */
int64_t *adopt_count_keys(struct view *view, size_t slot);
/* Returns the primary with the most keys; on a tie, the one with the fewest slots. The view must
 * contain a candidate. */
struct remote_node *adopt_choose(struct view *view, const int64_t *keys, size_t slot,
                                 bool only_owners);
/* Makes `owner` the slot's only owner. Prints an error and returns false if a step fails, or if a
 * node cannot migrate its keys; in the latter case nothing was changed. */
bool adopt_claim(struct mover *mover, struct remote_node *owner, size_t slot, const int64_t *keys);
/* Migrates the keys from all other nodes to the owner, and sets the slot to STABLE. */
bool adopt_gather(struct mover *mover, struct remote_node *owner, size_t slot, const int64_t *keys);
/* Makes `owner` the slot's only owner, and then migrates the slot's keys to it. */
bool adopt_slot(struct mover *mover, struct remote_node *owner, size_t slot, const int64_t *keys);

#endif
