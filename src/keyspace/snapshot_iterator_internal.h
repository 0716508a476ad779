/* Internals of the snapshot iterator, and the hooks that the rest of the keyspace calls. */
#ifndef EIR_KEYSPACE_SNAPSHOT_ITERATOR_INTERNAL_H
#define EIR_KEYSPACE_SNAPSHOT_ITERATOR_INTERNAL_H

#include "base/number_map.h"
#include "keyspace/internal.h"
#include "keyspace/snapshot_iterator.h"

/* ---- snapshot_preserved.c ---- */

/* Deleted data that snapshot iterators still read. It is freed after its last reference. */
struct shared_garbage;

/* Adds a reference count to deleted data that snapshot iterators still read. The caller holds the
 * first reference. */
struct shared_garbage *shared_garbage_create(struct garbage *garbage);
void shared_garbage_release(struct shared_garbage *shared_garbage, struct keyspace *keyspace);

/* Data that an iterator needs but cannot read from the keyspace as it was: large collections that
 * are queued for encoding, and tables that were flushed. */
struct preserved {
    struct keyspace *keyspace; /* borrowed; the keyspace that the snapshot is taken of */
    struct snapshot_iterator_encoder *encoder; /* borrowed; the callbacks that encode keys */
    struct list large; /* large collections that wait to be encoded, in order; owned */
    struct number_map large_by_value;
    bool is_first_begun;
    uint64_t large_done;
    size_t kept_size;     /* the bytes that the readers of those collections keep */
    size_t replaced_size; /* the bytes of the queued strings that no key has any more */
    /* Owned references that keep flushed, unread tables alive until the iterator ends. */
    struct pin *for_tables;
    /* Owned references that keep flushed tables alive while large collections wait to be encoded,
     * since such a collection may be in one of those tables. */
    struct pin *for_large;
};

void preserved_init(struct preserved *preserved, struct keyspace *keyspace,
                    struct snapshot_iterator_encoder *encoder);
void preserved_fini(struct preserved *preserved);
/* If the key's value is large, queues it to be encoded in pieces and returns true. */
bool preserved_add(struct preserved *preserved, const struct snapshot_iterator_key *key);
bool preserved_has(const struct preserved *preserved, const void *value);
/* Notes that a value, if it is queued, has moved from `address`. */
void preserved_follow(struct preserved *preserved, uintptr_t address, void *value);
/* Encodes one piece of the first queued collection. Returns false if the queue is empty. */
bool preserved_read(struct preserved *preserved);
/* Keeps a queued collection from being freed after it has left the keyspace. */
void preserved_pin_value(struct preserved *preserved, const void *value,
                         struct shared_garbage *shared_garbage);
/* Keeps removed key tables allocated for the snapshot. `is_unread`: it has yet to read some. */
void preserved_pin_tables(struct preserved *preserved, struct shared_garbage *shared_garbage,
                          bool is_unread);

/* ---- snapshot_iterator.c ---- */

void snapshot_iterators_save_key(struct keyspace *keyspace, const struct key *key);

/* Lets open snapshots encode a key before it is added, removed, or gets another entry or string. */
static inline void snapshot_iterators_before_change(struct keyspace *keyspace,
                                                    const struct key *key)
{
    if (__builtin_expect(keyspace->iterators != NULL, 0))
        snapshot_iterators_save_key(keyspace, key);
}

/* Whether a snapshot keeps pointers to or into this value, so that no part of it may move. */
bool snapshot_iterators_hold_value(const struct keyspace *keyspace, const void *value);
/* Called after a string was opened for writing, which may have moved it from `address`. */
void snapshot_iterators_follow_value(struct keyspace *keyspace, uintptr_t address, void *value);
/* Called when no key refers to the object any more. Returns true if iterators still need it and
 * have taken ownership. */
bool snapshot_iterators_adopt_value(struct keyspace *keyspace, enum value_type type, void *value);
/* Like database_drop_all and database_drop_slot, but iterators keep the data that they need. */
size_t snapshot_iterators_drop_database(struct keyspace *keyspace, uint32_t db);
size_t snapshot_iterators_drop_slot(struct keyspace *keyspace, uint32_t db, uint32_t slot);
void snapshot_iterators_swap(struct keyspace *keyspace, uint32_t first, uint32_t second);

#endif
