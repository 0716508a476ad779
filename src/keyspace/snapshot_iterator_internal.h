/* The inside of a picture, and what the rest of the keyspace tells pictures. */
#ifndef EIR_KEYSPACE_SNAPSHOT_ITERATOR_INTERNAL_H
#define EIR_KEYSPACE_SNAPSHOT_ITERATOR_INTERNAL_H

#include "base/number_map.h"
#include "keyspace/internal.h"
#include "keyspace/snapshot_iterator.h"

/* ---- snapshot_preserved.c ---- */

/* Garbage that pictures still read; the last of them lets it go. */
struct remains;

/* With the caller's reference. */
struct remains *remains_create(struct garbage *garbage);
void remains_release(struct remains *remains, struct keyspace *keyspace);

/* What a picture needs that does not stand in the keyspace as it did: large collections whose
 * turn has not come, and tables that were flushed. */
struct kept {
    struct keyspace *keyspace;                 /* borrowed */
    struct snapshot_iterator_encoder *encoder; /* borrowed */
    struct list large;                         /* owned; in the order in which they are read */
    struct number_map large_by_value;
    bool is_first_begun;
    uint64_t large_done;
    struct hold *for_tables; /* owned; until the picture ends */
    struct hold *for_large;  /* owned; until no large collection is listed */
};

void kept_init(struct kept *kept, struct keyspace *keyspace,
               struct snapshot_iterator_encoder *encoder);
void kept_fini(struct kept *kept);
/* Lists the key if its value is a large collection; false: it is not. */
bool kept_list(struct kept *kept, const struct snapshot_iterator_key *key);
bool kept_has(const struct kept *kept, const void *value);
/* One piece of the first collection; false when none is listed. */
bool kept_read(struct kept *kept);
/* A collection that is listed: is read as soon as can be; is encoded now; is in the remains. */
void kept_hurry(struct kept *kept, const void *value);
void kept_finish(struct kept *kept, const void *value);
void kept_hold_value(struct kept *kept, const void *value, struct remains *remains);
/* Tables have left the keyspace: the picture has yet to read some of them, or not. */
void kept_hold_tables(struct kept *kept, struct remains *remains, bool is_unread);

/* ---- snapshot_iterator.c ---- */

void snapshot_iterators_save_key(struct keyspace *keyspace, const struct key *key);

/* The key is about to come, go, or get another entry or text. */
static inline void snapshot_iterators_before_change(struct keyspace *keyspace,
                                                    const struct key *key)
{
    if (__builtin_expect(keyspace->iterators != NULL, 0))
        snapshot_iterators_save_key(keyspace, key);
}

/* No key holds this object any more. True: pictures need it, and have taken it. */
bool snapshot_iterators_adopt_value(struct keyspace *keyspace, enum value_type type, void *value);
/* As database_drop_all and database_drop_slot, but pictures keep what they need. */
size_t snapshot_iterators_drop_database(struct keyspace *keyspace, uint32_t db);
size_t snapshot_iterators_drop_slot(struct keyspace *keyspace, uint32_t db, uint32_t slot);
void snapshot_iterators_swap(struct keyspace *keyspace, uint32_t first, uint32_t second);

#endif
