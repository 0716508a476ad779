/* The batches of ids that a query's iterators are asked for. They have every match, and come from
 * its rarest operand: straight from a term's postings, from a list, or else from all pages. */
#ifndef EIR_SEARCH_INDEX_CANDIDATES_H
#define EIR_SEARCH_INDEX_CANDIDATES_H

#include "search/index/iterator.h"

/* All zero but for `from` is new. */
struct candidates {
    uint64_t from; /* the lowest id that may still come; the caller may raise it */

    /* The rest is private. */
    bool has_chosen;
    struct search_iterator *term, *materialized; /* the second until `list` is in order */
    struct id_list *list;
};

static inline bool candidates_have_ended(const struct candidates *candidates,
                                         const struct doc_snapshot *snapshot)
{
    return candidates->from > snapshot->last_id;
}

/* Fills the batch with the next ids, of which it may have none yet. From the first call on, nobody
 * else may ask `root` for other ids. */
void candidates_next(struct candidates *candidates, struct iterator_context *context,
                     struct search_iterator *root, struct id_batch *batch);

#endif
