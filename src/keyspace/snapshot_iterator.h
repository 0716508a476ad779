/* The snapshot iterator: reads the keys of some slots as they were at one point in time, while
 * writes continue.
 *
 * Nothing is copied when an iterator opens. Its owner reads it in slices. Before a write changes a
 * key that the iterator still needs, that key is encoded. So the encoder sees every key of the
 * snapshot exactly once and no other key, in any order of databases and slots. The encoder is also
 * called from inside writes: it cannot fail and must not touch the keyspace. Expired keys are
 * included, because their deletion is still to come in the replication stream.
 *
 * Open an iterator between commands, when the data matches the replication offset. Any number may
 * be open. Flushes, SWAPDB, dropped slots and a replica's full sync do not affect them. */
#ifndef EIR_KEYSPACE_SNAPSHOT_ITERATOR_H
#define EIR_KEYSPACE_SNAPSHOT_ITERATOR_H

#include "base/test_hooks.h"
#include "keyspace/keyspace.h"

struct snapshot_iterator;

/* The approximate size of one piece of a large collection. Smaller ones are encoded whole. */
#define ITERATOR_PIECE_BYTES (16 * KIB)

/* A key, with the database and slot that it had when the iterator opened. */
struct snapshot_iterator_key {
    uint32_t db;
    uint32_t slot;
    const struct entry *entry; /* the key and its value; borrowed for the duration of a call */
    /* Borrowed; yields the content of a collection that comes in pieces. NULL for a whole key. */
    struct value_reader *reader;
};

/* The keys of one slot of one database, or of a database without slots. */
struct snapshot_iterator_table {
    uint32_t db;
    uint32_t slot;
    size_t key_count;
    size_t volatile_count;
};

/* The callbacks by which a snapshot iterator encodes keys. The owner embeds them in its state. */
struct snapshot_iterator_encoder {
    /* Encodes a whole key and returns the approximate number of bytes produced. A string of up
     * to STRING_PIECE_SIZE comes here, and is best kept by reference (entry_string_shared), which
     * also keeps it unchanged. */
    size_t (*key)(struct snapshot_iterator_encoder *encoder,
                  const struct snapshot_iterator_key *key);
    /* Encodes the next piece of a large collection or string; returns true after the last. Only
     * one value is in progress at a time. It may have changed, so the encoder must take all its
     * content from the key's reader. Whole keys may come between its pieces. If NULL, large
     * collections are encoded whole too. */
    bool (*piece)(struct snapshot_iterator_encoder *encoder,
                  const struct snapshot_iterator_key *key, bool is_first);
    /* Called before the first key of each hash table that the snapshot reads. May be NULL. */
    void (*table)(struct snapshot_iterator_encoder *encoder,
                  const struct snapshot_iterator_table *table);
};

struct snapshot_iterator_options {
    /* Encodes the keys; borrowed until the iterator is dropped. */
    struct snapshot_iterator_encoder *encoder;
    /* A bitmap of the slots to include, which the iterator copies; NULL: all keys. A slot is bit
     * slot % 8 of byte slot / 8. */
    const uint8_t *slots;
    bool TEST_FIELD(misses_changes); /* test bug: keys are not saved before they change */
};

/* Opens a snapshot iterator over all databases. It does not call the encoder yet. */
struct snapshot_iterator *snapshot_iterator_open(struct keyspace *keyspace,
                                                 const struct snapshot_iterator_options *options);
/* Encodes about `bytes` bytes (64 KiB take 50 to 100 microseconds). Returns true when the snapshot
 * is complete; the encoder is not called after that. */
bool snapshot_iterator_read(struct snapshot_iterator *iterator, size_t bytes);
/* Frees an iterator, complete or not; call it before the keyspace is destroyed. Data that only this
 * iterator kept alive joins the keyspace's garbage. Does not call the encoder. NULL is allowed. */
void snapshot_iterator_drop(struct snapshot_iterator *iterator);

struct snapshot_iterator_progress {
    uint64_t keys;        /* the total number of keys in the snapshot */
    uint64_t keys_done;   /* keys that the snapshot has encoded so far */
    uint64_t keys_early;  /* keys encoded early because of a write; included in keys_done */
    size_t kept_size;     /* bytes that readers keep of collections that writes have changed */
    size_t replaced_size; /* bytes of long strings that only the snapshot still needs */
};
struct snapshot_iterator_progress snapshot_iterator_progress(
    const struct snapshot_iterator *iterator);

/* ---- For writers ---- */

/* The number of open, incomplete iterators. */
size_t snapshot_iterators_count(const struct keyspace *keyspace);
/* Lets open snapshots encode a value, or open a reader of it, before it is edited. Call it for any
 * value that was not found by keyspace_find_for_write. */
void snapshot_iterators_before_edit(struct keyspace *keyspace, const struct key *key);

#endif
