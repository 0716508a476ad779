/* Materializing the ids of terms and ranges as one list. That costs a step for each id, where
 * asking costs one for each child and batch. */
#ifndef EIR_SEARCH_INDEX_MATERIALIZE_H
#define EIR_SEARCH_INDEX_MATERIALIZE_H

#include "search/index/iterator.h"

/* The bounds of a list for so many of the snapshot's ids, from `first` on. */
struct id_bounds materialize_bounds(const struct iterator_context *context, uint64_t count,
                                    uint64_t first);
/* The list lies in the context's arena. The second returns NULL if the query's lists are too large.
 */
struct id_list *materialize_create_list(struct iterator_context *context, struct id_bounds bounds);
struct id_list *materialize_create_list_within_budget(struct iterator_context *context,
                                                      uint64_t count);

/* These return true when they are done. No other may be called for the context before that. */

/* Adds the documents that have the term in one of these fields, or in any if that is NULL. `node`
 * is the clause that has found the term. */
bool materialize_postings(struct iterator_context *context, const struct postings *postings,
                          const struct query_node *node, const struct text_fields *fields,
                          struct id_list *list);
/* Fills a new list, which has room for the iterator's estimate, and puts it in order. */
bool materialize_and_sort(struct iterator_context *context, struct search_iterator *iterator,
                          struct id_list *list);

/* Finds the next documents that materialize_postings would add, from `*from` on, which it moves on.
 * They are written to the batch, which may stay empty. False: there are no more. */
bool materialize_read_block(struct iterator_context *context, struct postings_cursor *cursor,
                            const struct query_node *node, const struct text_fields *fields,
                            struct posting *from, struct id_batch *batch);

#endif
