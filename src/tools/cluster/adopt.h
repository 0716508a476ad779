/* One owner for a slot, with all keys of it, whoever else claims it or holds some. */
#ifndef EIR_TOOLS_CLUSTER_ADOPT_H
#define EIR_TOOLS_CLUSTER_ADOPT_H

#include "tools/cluster/move.h"

/* Keys of the slot at each server of the view, 0 at replicas: owned by the caller, freed with
 * memory_free. NULL: one does not answer. */
int64_t *adopt_count_keys(struct view *view, size_t slot);
/* The primary with most of them; of equals the one with fewest slots. The view must hold one. */
struct server *adopt_choose(struct view *view, const int64_t *keys, size_t slot, bool only_owners);
/* Makes `owner` the owner, if it is not. False: somebody cannot give his keys away, and nothing was
 * changed; or it went wrong; both were said. */
bool adopt_claim(struct mover *mover, struct server *owner, size_t slot, const int64_t *keys);
/* Brings the owner the keys of all others, and closes the slot. */
bool adopt_gather(struct mover *mover, struct server *owner, size_t slot, const int64_t *keys);
/* Both. */
bool adopt_slot(struct mover *mover, struct server *owner, size_t slot, const int64_t *keys);

#endif
