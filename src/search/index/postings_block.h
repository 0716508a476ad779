/* The two forms of postings: the tail, and blocks.
 *
 * An *entry* is the occurrences of a term in one field of one document. The tail has for each
 * occurrence:
 *
 *   | varint: 2 * gap + has a field | field 1, if it differs from the last | varint: position |
 *
 * A block has four arrays of packed numbers, and then its header, into which a reader may run:
 *
 *   | positions | each entry's field | its count, less 1 | its gap | struct postings_block |
 *
 * Either begins with a whole id, so each can be rewritten alone. */
#ifndef EIR_SEARCH_INDEX_POSTINGS_BLOCK_H
#define EIR_SEARCH_INDEX_POSTINGS_BLOCK_H

#include "search/index/postings.h"
#include "search/index/varint.h"

/* A tail and a block have at most BATCH_MAX entries, less than BATCH_SPAN apart, and so many
 * occurrences. */
#define BLOCK_OCCURRENCES_MAX 320

/* The key in the tree and `bound_place` are the block's bound: its occurrences are not above that,
 * and those of the next block are. One document's occurrences may fill many blocks. */
struct postings_block {
    uint64_t bound_place : 48, data_size : 16;
    uint64_t first_id : 55, has_repeats : 1, first_field : 8; /* the field is the lowest */
    uint16_t occurrence_count, entry_count;
    uint8_t gap_bits, count_bits, field_bits, position_bits;
};

static inline struct packed packed_before(const struct postings_block *block, const void *end,
                                          unsigned bits)
{
    return (struct packed){ (const uint8_t *)end - packed_size(block->entry_count, bits), bits };
}

static inline struct packed block_gaps(const struct postings_block *block)
{
    return packed_before(block, block, block->gap_bits);
}

static inline struct packed block_counts(const struct postings_block *block)
{
    return packed_before(block, block_gaps(block).data, block->count_bits);
}

static inline struct packed block_fields(const struct postings_block *block)
{
    return packed_before(block, block_counts(block).data, block->field_bits);
}

static inline struct packed block_positions(const struct postings_block *block)
{
    return (struct packed){ (const uint8_t *)block - block->data_size, block->position_bits };
}

static inline struct posting block_bound(struct tree_pair pair)
{
    return (struct posting){ pair.key, ((const struct postings_block *)pair.pointer)->bound_place };
}

static inline const uint8_t *postings_tail(const struct postings *postings)
{
    return postings->tail_size <= sizeof(postings->short_tail) ? postings->short_tail
                                                               : postings->tail;
}

/* Reads an occurrence of the tail up to its position. True: it begins an entry. */
static inline bool tail_read_head(const uint8_t **at, uint64_t *id, unsigned *field)
{
    uint64_t head = varint_read(at);
    *id += head >> 1;
    if (head & 1) *field = *(*at)++;
    return head != 0;
}

/* Orders blocks whose bounds have one id; a pair_tie_break. */
int block_compare(const void *a, const void *b);
/* Finds the first block that may hold `from` or anything above. */
struct pair_run blocks_from(const struct postings *postings, struct posting from);

/* Returns NULL if the occurrences do not fit one block. */
struct postings_block *block_create(const struct posting *items, size_t count, uint64_t bound_place,
                                    size_t *bytes);
void block_destroy(void *block, size_t *bytes);
/* Both write all occurrences, and return their number. */
size_t block_read(const struct postings_block *block, struct posting *items);
size_t tail_read(const struct postings *postings, struct posting *items);

#endif
