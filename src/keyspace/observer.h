/* The observer of a keyspace: it is told of every change of the keys, at once, so that data derived
 * from them can stay true. The list of changes (changes.h) would not do: nobody keeps it during a
 * load or for a dropped slot, and eviction needs the memory of derived data back key by key.
 *
 * Time is no change. An observer must itself notice that a key or a field is past its expiry. */
#ifndef EIR_KEYSPACE_OBSERVER_H
#define EIR_KEYSPACE_OBSERVER_H

#include "base/test_hooks.h"
#include "keyspace/keyspace.h"

/* The functions run in the middle of a write, so they may read only the entry that they get. */
struct keyspace_observer {
    void *context;
    /* The key may be about to change or go. NULL while the observer need not know. */
    void (*before_change)(void *context, const struct key *key, const struct entry *entry);
    /* A planted bug: `before_change` is not called for a value that is edited in place. */
    bool TEST_FIELD(misses_edits);
    /* The key's value or expiry has changed. `entry` is NULL if the key is gone. With CHANGE_FIELDS
     * the change is still going on, and only the entry's type may be read. */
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

/* Returns a deep copy that stands in no database. */
struct entry *keyspace_copy_entry(const struct entry *entry);
/* Frees such a copy; a large value joins the garbage. Without a keyspace, it frees all at once, and
 * may run on any thread. */
void keyspace_free_copy(struct keyspace *keyspace, struct entry *copy);

/* Like keyspace_scan, but it visits all keys that an observer is told of: also those that have
 * expired, and those of hidden slots. */
uint64_t keyspace_scan_all(const struct keyspace *keyspace, uint32_t db, int32_t slot,
                           uint64_t cursor, size_t count, keyspace_visit visit, void *context);

#endif
