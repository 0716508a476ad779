/* The occurrences of one word or tag, in the order of their documents' ids and of their places.
 *
 * An occurrence is two varints: the id, less that of the occurrence before it, and its place. Tags
 * have no places. New occurrences go to a tail, which becomes a block when it is full. A tree of
 * the blocks lets a reader skip. A block begins with a whole id, so each can be rewritten alone. */
#ifndef EIR_SEARCH_INDEX_POSTINGS_H
#define EIR_SEARCH_INDEX_POSTINGS_H

#include "search/index/id_trie.h"
#include "search/index/pair_tree.h"

/* A place is a word's position in its document, with the number of its field in the lowest bits. */
#define PLACE_MAX (((uint64_t)1 << 48) - 1)

struct posting {
    uint64_t id, place;
};

static inline bool posting_is_below(struct posting a, struct posting b)
{
    return a.id < b.id || (a.id == b.id && a.place < b.place);
}

/* All zero but for `has_places` is empty. */
struct postings {
    struct pair_tree blocks;
    union {
        uint8_t *tail;         /* owned */
        uint8_t short_tail[8]; /* most terms are rare, and need no more */
    };
    uint64_t last_id : 55, has_places : 1, tail_size : 8;
    uint64_t count;          /* of occurrences, with the dead ones */
    uint32_t doc_count;      /* of ids, with the dead ones */
    uint32_t last_frequency; /* the caller sums the weights of the last id's occurrences here */
};

/* The posting must be above all others. `bytes` is the sum that counts the memory (counted.h). */
void postings_append(struct postings *postings, struct posting posting, size_t *bytes);
void postings_clear(struct postings *postings, size_t *bytes);

static inline void postings_prefetch_end(const struct postings *postings)
{
    if (postings->tail_size > sizeof(postings->short_tail))
        __builtin_prefetch(postings->tail + postings->tail_size, 1);
}

/* Removes from one block the occurrences whose ids are not among `ids`. `*from` is all zero at
 * first, and says where to go on. True: that was the end. */
bool postings_sweep(struct postings *postings, const struct id_trie *ids, struct posting *from,
                    size_t *bytes, int64_t *work);

/* All zero but for `postings` stands before the first occurrence. */
struct postings_cursor {
    const struct postings *postings; /* borrowed */
    struct posting posting;          /* its id is ID_END behind the last */
    struct posting bound;            /* nothing in this block is above it */
    const uint8_t *at, *end;
    uint64_t version;
};

/* Moves to the first occurrence that is not below `target`; never backwards. `version` must differ
 * from that of the call before if the postings may have changed since. */
void postings_seek(struct postings_cursor *cursor, struct posting target, uint64_t version,
                   int64_t *work);
/* Follows a seek, and moves on to the first occurrence whose id is in the bitmap. It stops early at
 * the last one of its block. */
void postings_skip_to_bit(struct postings_cursor *cursor, const struct id_bitmap *bitmap,
                          int64_t *work);
/* Follows a seek in postings without places. It counts the ids that are in the bitmap, from the
 * present one to the last of its block, and stops at that. */
uint64_t postings_count_bits(struct postings_cursor *cursor, const struct id_bitmap *bitmap,
                             int64_t *work);

#endif
