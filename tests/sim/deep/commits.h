/* The committed metadata of a cluster in consensus mode, as an observer of all nodes sees them.
 * Each commit is checked here against the invariants that need no client. */
#ifndef EIR_TESTS_DEEP_COMMITS_H
#define EIR_TESTS_DEEP_COMMITS_H

#include "internal.h"

void commits_create(struct deep *deep);
void commits_destroy(struct deep *deep);
/* Called after each iteration of a node. */
void commits_observe(struct deep *deep, unsigned who);
/* Called before a node loses its metadata file. */
void commits_note_lost_store(struct deep *deep, unsigned who);
/* Called before an operator ends the group. */
void commits_note_abandonment(struct deep *deep);

/* Whether consensus is on in the newest commit. The functions below describe that commit, and
 * return empty or zero results if consensus is off. */
bool commits_are_on(const struct deep *deep);
uint64_t commits_version(const struct deep *deep);
uint64_t commits_highest_epoch(const struct deep *deep);
unsigned commits_leader(const struct deep *deep); /* DEEP_NOBODY if there is no leader */
node_set commits_voters(const struct deep *deep);
/* The members of the shard that owns this group of keys. */
node_set commits_shard(const struct deep *deep, unsigned group);
/* Returns the primary that owns this group of keys in the newest commit, or DEEP_NOBODY. */
unsigned commits_primary(const struct deep *deep, unsigned group);
/* Whether the voters are a majority without these nodes. */
bool commits_survive(const struct deep *deep, node_set away);
/* Whether lost stores leave no majority among the voters of the newest consensus value, or of any
 * value that a node holds. */
bool commits_have_lost_majority(const struct deep *deep);

#endif
