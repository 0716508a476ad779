/* Checks the in-sync sets across all nodes: each living member must hold the data that synchronous
 * replies have shown to clients. That guarantee ends when no member of the set is left. Nothing is
 * checked in a history without synchronous clients. */
#ifndef EIR_TESTS_DEEP_COPIES_H
#define EIR_TESTS_DEEP_COPIES_H

#include "cluster/consensus/metadata.h"
#include "internal.h"

void copies_init(struct deep *deep);
/* Frees the checker of in-sync sets. It may be called even if copies_init was not. */
void copies_fini(struct deep *deep);

/* Lets the checker of in-sync sets inspect a node. Call it after each turn of the node, before its
 * metadata commits are checked. */
void copies_observe(struct deep *deep, unsigned who);
void copies_take_commit(struct deep *deep, const struct metadata *metadata);
/* Call this after a node's process has ended. It exempts keys from the linearizability check if no
 * node in their shard's in-sync set has kept its data. */
void copies_note_end(struct deep *deep);
/* Tells the checker of in-sync sets that node `who`, which is down, has lost its data files. */
void copies_note_lost_disk(struct deep *deep, unsigned who);
/* Checks one group of keys: every running member of the in-sync set must have the last bytes of
 * their values that clients have seen in replies. Reports a violation otherwise. */
void copies_check(struct deep *deep, unsigned group);

/* The nodes whose present process is in the in-sync set of the shard that owns this group of
 * keys. */
node_set copies_living(const struct deep *deep, unsigned group);
/* Whether this primary's shard has enough nodes to run synchronous commands. */
bool copies_are_enough(struct deep *deep, unsigned primary);

#endif
