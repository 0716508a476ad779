/* Which writers wait for the indexes that are behind their keys (search/catalog.h).
 *
 * A request waits only if it adds work to such an index. It runs once that index has caught up,
 * even if other writers have put it behind again, so that no bulk load can keep ahead of it. */
#ifndef EIR_NODE_SEARCH_WRITERS_H
#define EIR_NODE_SEARCH_WRITERS_H

#include "engine/call.h"

struct node;

/* The catalog's listener. Its context is the node. */
void writers_note_lag(void *context, uint64_t written_id);
/* Once in each turn. `*release_count` is the catalog's at the last call. */
void writers_review(struct node *node, uint64_t *release_count);
/* The engine's `waits_for_indexing`. */
bool writers_must_wait(const struct call *call);

#endif
