/* The rows of an aggregation: the documents that match its query, with the values that it loads.
 *
 * The documents are those of one snapshot, but an index has no copy of texts. So those are read
 * from each key when its turn comes. A key that has changed by then must still match the query. */
#ifndef EIR_SEARCH_AGGREGATE_SOURCE_H
#define EIR_SEARCH_AGGREGATE_SOURCE_H

#include "search/aggregate/aggregation.h"
#include "search/stale.h"

struct row_source;

/* All are borrowed. */
struct source_options {
    struct aggregation *aggregation;
    struct search_index *index;
    const struct stale_keys *stale; /* of that index */
    const struct search_request *request;
    struct search_scope scope;
    /* With KNN or FT.HYBRID, the scan whose rows have just been found to hold; otherwise NULL. */
    const struct search_scan *nearest;
};

struct row_source *row_source_create(const struct source_options *options);
void row_source_destroy(struct row_source *source); /* at any time; NULL is allowed */
/* SCAN_DONE: the aggregation has got all rows. */
enum scan_state row_source_step(struct row_source *source, int64_t *work,
                                struct search_error *error);
uint64_t row_source_match_count(const struct row_source *source);

#endif
