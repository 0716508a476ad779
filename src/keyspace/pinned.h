/* Comparing a keyspace's pinned databases with those of a file or of another node. */
#ifndef EIR_KEYSPACE_PINNED_H
#define EIR_KEYSPACE_PINNED_H

#include "keyspace/keyspace.h"

/* Returns the set of pinned databases, which is empty if the keyspace has no slots. */
const struct database_set *keyspace_pinned(const struct keyspace *keyspace);
/* The pinned database that is in this slot, or -1. */
int32_t keyspace_pinned_in_slot(const struct keyspace *keyspace, uint32_t slot);
/* The lowest of these databases that has keys, or -1. */
int32_t keyspace_first_with_keys(const struct keyspace *keyspace, const struct database_set *set);
/* The lowest database whose keys would be in other slots if the pinned ones were `other`, or -1. */
int32_t keyspace_pinned_conflict(const struct keyspace *keyspace, const struct database_set *other);

#endif
