/* Reading postings: the documents of a block at once, or one occurrence after the other. */
#ifndef EIR_SEARCH_INDEX_POSTINGS_CURSOR_H
#define EIR_SEARCH_INDEX_POSTINGS_CURSOR_H

#include "base/arena.h"
#include "search/index/postings_block.h"

/* What the cursors of one query share. */
struct postings_reader {
    const struct index_loops *loops;
    const uint64_t *version; /* borrowed; it rises whenever postings may move */
    struct arena arena;      /* it owns the arrays of the cursors */
    int64_t *work;           /* borrowed for one step */
};

/* All zero but for `postings` stands before the first occurrence. It has one block decoded, or the
 * tail, and never moves backwards. */
struct postings_cursor {
    const struct postings *postings; /* borrowed */
    struct posting posting;          /* of postings_seek; its id is ID_END behind the last */
    struct posting bound;            /* nothing in this block is above it; ID_END in the tail */
    struct id_batch docs;
    bool has_one_field; /* then each document has one entry, in `first_field` */
    uint8_t first_field;

    /* postings_read_entries sets the next three. */
    uint8_t *first_entries; /* of each document, and then the count; unless `has_one_field` */
    uint8_t *fields;        /* of each entry; unless `has_one_field` */
    uint32_t *starts;       /* each entry's first occurrence, and then the count */

    /* The rest is private. */
    bool has_entries;
    uint16_t capacity, entry, occurrence; /* the last two are those of `posting` */
    uint32_t doc_at;
    const struct postings_block *block; /* NULL: the tail */
    uint16_t *tail_positions;           /* where each occurrence has its position */
    struct pair_run later;              /* the next blocks, as far as they are known */
    uint64_t version;
};

/* Makes the cursor stand before other postings. It keeps its arrays. */
static inline void postings_cursor_reuse(struct postings_cursor *cursor,
                                         const struct postings *postings)
{
    cursor->postings = postings;
    cursor->posting = cursor->bound = (struct posting){ 0 };
    cursor->later.count = 0;
}

void postings_load(struct postings_cursor *cursor, struct posting from,
                   struct postings_reader *reader);

/* Decodes the first block that may have `from` or anything above, unless the cursor has it. */
static inline void postings_enter(struct postings_cursor *cursor, struct posting from,
                                  struct postings_reader *reader)
{
    if (cursor->version != *reader->version || posting_is_below(cursor->bound, from))
        postings_load(cursor, from, reader);
}

/* Where the next block begins. It must not be asked of the tail. */
static inline struct posting postings_after_block(const struct postings_cursor *cursor)
{
    return cursor->bound.place == PLACE_MAX
               ? (struct posting){ cursor->bound.id + 1, 0 }
               : (struct posting){ cursor->bound.id, cursor->bound.place + 1 };
}

/* Follows postings_enter in the same step. */
void postings_read_entries(struct postings_cursor *cursor, struct postings_reader *reader);
/* Returns the documents of one block, from `id` on. None: the postings have no more. They are
 * borrowed until the cursor moves. */
struct id_batch postings_docs_from(struct postings_cursor *cursor, uint64_t id,
                                   struct postings_reader *reader);
/* Moves `posting` to the first occurrence that is not below `target`. */
void postings_seek(struct postings_cursor *cursor, struct posting target,
                   struct postings_reader *reader);

/* These follow postings_read_entries. */

static inline uint32_t postings_first_entry(const struct postings_cursor *cursor, uint32_t doc_at)
{
    return cursor->has_one_field ? doc_at : cursor->first_entries[doc_at];
}

static inline unsigned postings_field(const struct postings_cursor *cursor, uint32_t entry)
{
    return cursor->has_one_field ? cursor->first_field : cursor->fields[entry];
}

static inline uint64_t postings_position(const struct postings_cursor *cursor, uint32_t occurrence)
{
    if (cursor->block != NULL) return packed_at(block_positions(cursor->block), occurrence);
    if (!cursor->postings->has_places) return 0;
    const uint8_t *at = postings_tail(cursor->postings) + cursor->tail_positions[occurrence];
    return varint_read(&at);
}

#endif
