/* The occurrences of one word or tag, in the order of their documents' ids and of their places.
 *
 * New occurrences go to a tail of varints, which is packed into a block when it is full
 * (postings_block.h). A tree of the blocks lets a reader skip (postings_cursor.h). */
#ifndef EIR_SEARCH_INDEX_POSTINGS_H
#define EIR_SEARCH_INDEX_POSTINGS_H

#include "search/index/id_batch.h"
#include "search/index/pair_tree.h"

struct doc_pages;

/* A place is a word's position in its document, with the text_index of its field in the lowest
 * bits. That of a tag is 0. */
#define PLACE_MAX        (((uint64_t)1 << 48) - 1)
#define PLACE_FIELD_BITS 7

static inline uint64_t place_of(uint64_t position, unsigned field)
{
    return position << PLACE_FIELD_BITS | field;
}

static inline unsigned place_field(uint64_t place)
{
    return place & ((1u << PLACE_FIELD_BITS) - 1);
}

static inline uint64_t place_position(uint64_t place)
{
    return place >> PLACE_FIELD_BITS;
}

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
    uint64_t last_id : 53, has_places : 1, tail_size : 10;
    uint64_t count : 49; /* of occurrences, with the dead ones */
    uint64_t tail_entry_count : 8, last_field : PLACE_FIELD_BITS;
    uint32_t doc_count;      /* of ids, with the dead ones */
    uint32_t last_frequency; /* the caller sums the weights of the last id's occurrences here */
};

/* The posting must be above all others. `bytes` is the sum that counts the memory (counted.h). */
void postings_append(struct postings *postings, struct posting posting, size_t *bytes);
void postings_clear(struct postings *postings, size_t *bytes);
/* Puts an id into postings without places, or takes it out. False: that changes nothing. */
bool postings_set(struct postings *postings, uint64_t id, bool is_in, size_t *bytes);

static inline void postings_prefetch_end(const struct postings *postings)
{
    if (postings->tail_size > sizeof(postings->short_tail))
        __builtin_prefetch(postings->tail + postings->tail_size, 1);
}

/* Removes from one block the occurrences whose ids are not in `pages`. `*from` is all zero at
 * first, and says where to go on. True: that was the end. */
bool postings_sweep(struct postings *postings, const struct doc_pages *pages, struct posting *from,
                    size_t *bytes, int64_t *work);

#endif
