/* The rows of an aggregation: the documents that match its query, with the values that it loads.
 *
 * An index has no copy of texts, so those are read from each key as it was at the scope's moment.
 */
#ifndef EIR_SEARCH_AGGREGATE_SOURCE_H
#define EIR_SEARCH_AGGREGATE_SOURCE_H

#include "search/aggregate/aggregation.h"

struct row_source;

/* All are borrowed. */
struct source_options {
    struct aggregation *aggregation;
    struct search_index *index;
    const struct search_request *request;
    struct search_scope scope;
    /* With KNN or FT.HYBRID, the scan that has found the rows; otherwise NULL. */
    const struct search_scan *nearest;
};

/* Whether the rows of this aggregation need values from the keys. */
bool row_source_reads_keys(const struct aggregation *aggregation);
struct row_source *row_source_create(const struct source_options *options);
void row_source_destroy(struct row_source *source); /* at any time; NULL is allowed */
/* SCAN_DONE: the aggregation has got all rows. */
enum scan_state row_source_step(struct row_source *source, int64_t *work,
                                struct search_error *error);
uint64_t row_source_match_count(const struct row_source *source);

#endif
