/* Turns a request into iterators, in slices: it looks up terms, expands affixes and stems, counts
 * ranges, and puts the rarest operands first. */
#ifndef EIR_SEARCH_INDEX_PLAN_H
#define EIR_SEARCH_INDEX_PLAN_H

#include "search/index/scoring.h"

/* The scan that measures distances from one vector of a query. */
struct query_scan {
    const struct query_vector *vector;
    struct vector_scan *scan;
};

struct search_plan {
    struct iterator_context context;
    struct search_iterator *root; /* NULL until the plan is complete */
    uint32_t operand; /* the child of the query that is being planned, and then their count */
    const struct search_request *request;
    const struct query_scan *vector_scans; /* borrowed */

    /* The rest is private. */
    struct search_iterator *query, *keys;
    size_t key_index, expansion_count;
    /* While ANDs with a slop or an order are open, the children of `words` are the terms of all
     * words that have been planned below them, outside negations. */
    size_t open_proximity_count;
    struct search_iterator words;
};

/* Borrows all arguments. `vector_scans` has one for each VECTOR_RANGE. The caller may set the
 * context's `scoring` before the first step. */
void plan_init(struct search_plan *plan, const struct search_index *index,
               const struct doc_snapshot *snapshot, const struct search_request *request,
               const struct query_scan *vector_scans);
void plan_fini(struct search_plan *plan);

enum plan_state { PLAN_MORE, PLAN_DONE, PLAN_TOO_MANY_EXPANSIONS };
enum plan_state plan_step(struct search_plan *plan, int64_t *work);
/* Plans one clause of the request alone, with the context's work. `*iterator` is NULL at first. The
 * caller completes a clause before it begins another. */
enum plan_state plan_clause(struct search_plan *plan, const struct query_node *node,
                            struct search_iterator **iterator);
/* The postings of an affix's or fuzzy term's own text, or NULL. */
const struct postings *plan_find_whole_word(struct search_plan *plan,
                                            const struct query_node *node);

/* Whether the plan lets every document through. */
static inline bool plan_matches_all(const struct search_plan *plan)
{
    return plan->root->kind == ITERATOR_ALL;
}

#endif
