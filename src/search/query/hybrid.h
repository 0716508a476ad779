/* The clauses SEARCH, VSIM and COMBINE of FT.HYBRID, and the two requests that they make. All that
 * follows them is read as in FT.AGGREGATE (aggregate/pipeline.h). */
#ifndef EIR_SEARCH_QUERY_HYBRID_H
#define EIR_SEARCH_QUERY_HYBRID_H

#include "search/arguments.h"
#include "search/query/request.h"

enum hybrid_score { HYBRID_TEXT, HYBRID_VECTOR, HYBRID_COMBINED, HYBRID_SCORE_COUNT };

/* How the rows of the two searches are combined. */
struct hybrid_rule {
    bool is_linear; /* otherwise it is reciprocal rank fusion */
    double constant, alpha, beta;
    /* How many rows of the text search and of the vector search count. 0: the client has not said,
     * and hybrid_choose_windows is still to come. */
    uint64_t windows[HYBRID_COMBINED];
    enum vector_metric metric;
};

/* All texts are borrowed from the arguments. */
struct hybrid_clauses {
    struct bytes query, scorer, filter;
    bool has_scorer, has_filter;
    struct vsim_clause vsim;
    struct hybrid_rule rule;
    struct bytes score_names[HYBRID_SCORE_COUNT]; /* of YIELD_SCORE_AS; empty: none */
    size_t argument_count;
};

/* Reads from SEARCH on, and stops before the first argument that belongs to none of the clauses.
 * False: the error is set. */
bool hybrid_read_clauses(struct arguments *arguments, struct hybrid_clauses *clauses);
/* Returns the request of the text search, which has that of the vector search as its `second`.
 * `options` has arguments of FT.SEARCH behind the clauses, and is overwritten in their place. NULL:
 * `error` says why. */
struct search_request *hybrid_request_create(const struct search_definition *definition,
                                             struct hybrid_clauses *clauses, struct bytes *options,
                                             size_t count, struct search_error *error);
/* Completes the rule and both requests, for a client that wants the first `row_count` rows. */
void hybrid_choose_windows(struct hybrid_rule *rule, struct search_request *request,
                           uint64_t row_count);

#endif
