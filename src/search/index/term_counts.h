/* The statistics that a request's scores depend on, as one shard has them. Their sums over all
 * shards are those of one server, and go back into the request (request.h). */
#ifndef EIR_SEARCH_INDEX_TERM_COUNTS_H
#define EIR_SEARCH_INDEX_TERM_COUNTS_H

#include "search/index/scan.h"

struct term_counts;

/* Borrows both. */
struct term_counts *term_counts_create(struct search_index *index,
                                       const struct search_request *request);
void term_counts_destroy(struct term_counts *counts); /* at any time; NULL is allowed */
/* True when all are counted. */
bool term_counts_step(struct term_counts *counts, int64_t *work);
struct bytes term_counts_result(const struct term_counts *counts);

#endif
