/* Comparing a keyspace's pinned databases with those of a file or of another node. */
#ifndef EIR_KEYSPACE_PINNED_H
#define EIR_KEYSPACE_PINNED_H

#include "keyspace/keyspace.h"

/* Returns the set of pinned databases, which is empty if the keyspace has no slots. */
const struct database_set *keyspace_pinned(const struct keyspace *keyspace);
/* Returns the number of the database that is pinned to `slot` (keeps all its keys there), or -1. */
int32_t keyspace_pinned_in_slot(const struct keyspace *keyspace, uint32_t slot);
/* Returns the lowest database number in `set` that has keys, or -1. */
int32_t keyspace_first_with_keys(const struct keyspace *keyspace, const struct database_set *set);
/* Returns the lowest database whose keys would change slots if `other` became the set of pinned
 * databases, or -1. A pinned database keeps all its keys in one slot. */
int32_t keyspace_pinned_conflict(const struct keyspace *keyspace, const struct database_set *other);

#endif
