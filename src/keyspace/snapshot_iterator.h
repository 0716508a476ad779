/* Pictures: the keys of some slots as they were at one moment, read out while writes go on.
 *
 * Nothing is copied when a picture opens. Its owner reads it in slices, and whoever is about to
 * change a key that it still needs has that key encoded first. So the encoder sees every key of
 * the moment exactly once and no other, in any order of databases and slots, and it is called from
 * inside writes as well: it can refuse nothing and may not touch the keyspace. Keys whose time has
 * passed are in the picture, for their deletion is still to come in the stream.
 *
 * Open one between commands, where the data agree with the offset of the stream. Any number may be
 * open; flushes, SWAPDB, dropped slots and a replica's new data leave them whole. */
#ifndef EIR_KEYSPACE_SNAPSHOT_ITERATOR_H
#define EIR_KEYSPACE_SNAPSHOT_ITERATOR_H

#include "base/test_hooks.h"
#include "keyspace/keyspace.h"

struct snapshot_iterator;

/* About what one piece of a large collection should hold; smaller collections come whole. */
#define ITERATOR_PIECE_BYTES (16 * KIB)

/* A key where it stood at the moment. */
struct snapshot_iterator_key {
    uint32_t db;
    uint32_t slot;
    const struct entry *entry; /* borrowed for the call */
};

/* The keys of one slot of one database, or of a database without slots. */
struct snapshot_iterator_table {
    uint32_t db;
    uint32_t slot;
    size_t key_count;
    size_t volatile_count;
};

/* Embedded in what its owner needs for encoding. */
struct snapshot_iterator_encoder {
    /* A whole key; returns about how many bytes that made. Strings of any size come here: a long
     * one is best kept by reference (entry_string_shared), and stays as it is then. */
    size_t (*key)(struct snapshot_iterator_encoder *encoder,
                  const struct snapshot_iterator_key *key);
    /* The next piece of a large collection; true when it was the last. One collection is under way
     * at a time, and it neither changes nor moves, so a walk over it may be kept between calls.
     * Whole keys may come between its pieces. NULL: large collections come whole, too. */
    bool (*piece)(struct snapshot_iterator_encoder *encoder,
                  const struct snapshot_iterator_key *key, bool is_first);
    /* Before the first key of a table. May be NULL. */
    void (*table)(struct snapshot_iterator_encoder *encoder,
                  const struct snapshot_iterator_table *table);
};

struct snapshot_iterator_options {
    struct snapshot_iterator_encoder *encoder; /* borrowed until the picture is dropped */
    const uint8_t *slots;            /* bit slot % 8 of byte slot / 8, copied; NULL: all keys */
    bool TEST_FIELD(misses_changes); /* a planted bug, for tests of the simulator */
};

/* Of all databases. Does not call the encoder. */
struct snapshot_iterator *snapshot_iterator_open(struct keyspace *keyspace,
                                                 const struct snapshot_iterator_options *options);
/* Has about so many bytes encoded (64 KiB take 50 to 100 microseconds). True when the picture is
 * complete: the encoder is not called any more. */
bool snapshot_iterator_read(struct snapshot_iterator *iterator, size_t bytes);
/* Complete or not, and before its keyspace is destroyed. What only the picture kept joins the
 * keyspace's garbage. Does not call the encoder. NULL is allowed. */
void snapshot_iterator_drop(struct snapshot_iterator *iterator);

struct snapshot_iterator_progress {
    uint64_t keys;       /* in the picture */
    uint64_t keys_done;  /* encoded */
    uint64_t keys_early; /* of those: ahead of the reader, because of a write */
};
struct snapshot_iterator_progress snapshot_iterator_progress(
    const struct snapshot_iterator *iterator);

/* ---- For those who write ---- */

/* Pictures that are open and not complete. */
size_t snapshot_iterators_count(const struct keyspace *keyspace);
/* Who edits a value that was not found by keyspace_find_for_write says so first. */
void snapshot_iterators_before_edit(struct keyspace *keyspace, const struct key *key);
/* An edit of a large collection that a picture needs has all of it encoded first, in one go. Who
 * can wait asks here instead, once a turn, until the answer is true. A call encodes `*pieces` at
 * most, and counts them down. */
#define ITERATOR_PIECES_PER_TURN 8 /* a few tenths of a millisecond */
bool snapshot_iterators_make_way(struct keyspace *keyspace, const struct key *key, size_t *pieces);

#endif
