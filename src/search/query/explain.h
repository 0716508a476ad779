/* A parsed query as text for people, for FT.EXPLAIN. */
#ifndef EIR_SEARCH_QUERY_EXPLAIN_H
#define EIR_SEARCH_QUERY_EXPLAIN_H

#include "search/query/request.h"

/* Appends one line for each clause, and two for each operator. False: the text would exceed
 * SEARCH_EXPLANATION_SIZE_MAX, as `error` says. */
bool search_explain(const struct search_definition *definition,
                    const struct search_request *request, struct buffer *into,
                    struct search_error *error);

#endif
