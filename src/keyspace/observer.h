/* The observer of a keyspace: it is told of every change of the keys, at once, so that data derived
 * from them can stay true. The list of changes (changes.h) would not do: nobody keeps it during a
 * load or for a dropped slot, and eviction needs the memory of derived data back key by key.
 *
 * Time is no change. An observer must itself notice that a key or a field is past its expiry. */
#ifndef EIR_KEYSPACE_OBSERVER_H
#define EIR_KEYSPACE_OBSERVER_H

#include "keyspace/keyspace.h"

/* The functions run in the middle of a write, so they may neither write keys nor read values. */
struct keyspace_observer {
    void *context;
    /* The key's value or expiry has changed. `entry` gives its type; NULL: the key is gone. */
    void (*changed)(void *context, const struct key *key, const struct entry *entry,
                    enum change_kind kind);
    void (*flushed)(void *context, uint32_t db);
    void (*slot_dropped)(void *context, uint32_t db, uint32_t slot);
    void (*swapped)(void *context, uint32_t first, uint32_t second);
    /* All databases have other keys now, which may be read. */
    void (*adopted)(void *context);
};

/* A keyspace has at most one observer, which it borrows. NULL removes it. */
void keyspace_observe(struct keyspace *keyspace, const struct keyspace_observer *observer);

/* Like keyspace_scan, but it visits all keys that an observer is told of: also those that have
 * expired, and those of hidden slots. */
uint64_t keyspace_scan_all(const struct keyspace *keyspace, uint32_t db, uint64_t cursor,
                           size_t count, keyspace_visit visit, void *context);

#endif
