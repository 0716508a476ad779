/* A parsed query as text for people, for FT.EXPLAIN. */
#ifndef EIR_SEARCH_QUERY_EXPLAIN_H
#define EIR_SEARCH_QUERY_EXPLAIN_H

#include "search/query/request.h"

/* Appends one line for each clause, and two for each operator. False: the text would exceed
 * SEARCH_EXPLANATION_SIZE_MAX, as `error` says. */
bool search_explain(const struct search_definition *definition,
                    const struct search_request *request, struct buffer *into,
                    struct search_error *error);
/* Appends one clause as one line; with NULL, the request's KNN. It stops soon after `size_max`. */
void search_explain_clause(const struct search_definition *definition,
                           const struct search_request *request, const struct query_node *clause,
                           size_t size_max, struct buffer *into);

#endif
