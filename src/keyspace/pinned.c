/* Queries about pinned databases that are not on the path of a request. */
#include "keyspace/pinned.h"

#include "keyspace/internal.h"

const struct database_set *keyspace_pinned(const struct keyspace *keyspace)
{
    return &keyspace->layout.pinned;
}

int32_t keyspace_pinned_in_slot(const struct keyspace *keyspace, uint32_t slot)
{
    uint32_t db = pinned_database_of(slot);
    return keyspace_is_pinned(keyspace, db) ? (int32_t)db : -1;
}

int32_t keyspace_first_with_keys(const struct keyspace *keyspace, const struct database_set *set)
{
    uint32_t end = MIN(database_set_end(set), keyspace->database_count);
    for (uint32_t db = 0; db < end; db++)
        if (database_set_contains(set, db) && keyspace_count(keyspace, db) > 0) return (int32_t)db;
    return -1;
}

int32_t keyspace_pinned_conflict(const struct keyspace *keyspace, const struct database_set *other)
{
    if (!keyspace->is_clustered) return -1;
    struct database_set differing = database_set_differing(&keyspace->layout.pinned, other);
    return keyspace_first_with_keys(keyspace, &differing);
}
