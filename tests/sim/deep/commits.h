/* The committed metadata of a cluster in consensus mode, as an observer of all nodes sees them.
 * Each commit is checked here against the invariants that need no client. */
#ifndef EIR_TESTS_DEEP_COMMITS_H
#define EIR_TESTS_DEEP_COMMITS_H

#include "internal.h"

void commits_create(struct deep *deep);
void commits_destroy(struct deep *deep);
/* Records any metadata that node `who` newly shows as committed, and notices when it leaves
 * consensus mode. Call it after each turn of the node. */
void commits_observe(struct deep *deep, unsigned who);
/* Tells the checker of metadata commits that node `who` is about to lose its metadata file. */
void commits_note_lost_store(struct deep *deep, unsigned who);
/* Tells the checker of metadata commits that an operator is about to end consensus mode without a
 * commit (CLUSTER ABANDON). */
void commits_note_abandonment(struct deep *deep);

/* Whether consensus is on in the newest commit. The functions below describe that commit, and
 * return empty or zero results if consensus is off. */
bool commits_are_on(const struct deep *deep);
uint64_t commits_version(const struct deep *deep);
uint64_t commits_highest_epoch(const struct deep *deep);
/* Returns the node number of the consensus leader, or DEEP_NOBODY if there is none. */
unsigned commits_leader(const struct deep *deep);
node_set commits_voters(const struct deep *deep);
/* The members of the shard that owns this group of keys. */
node_set commits_shard(const struct deep *deep, unsigned group);
/* Returns the primary that owns this group of keys in the newest commit, or DEEP_NOBODY. */
unsigned commits_primary(const struct deep *deep, unsigned group);
/* Whether a majority of the voters remains if the nodes in `away` are gone. */
bool commits_survive(const struct deep *deep, node_set away);
/* Whether so many voters have lost their metadata files that the rest are no majority. This is
 * checked for the voters named in the newest metadata, and in any version that a node holds. */
bool commits_have_lost_majority(const struct deep *deep);

#endif
