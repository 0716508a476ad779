/* The evaluation of one request against one index, in slices between which the index may change.
 *
 * The scan evaluates the documents that were alive and not expired when it began, and its total
 * counts those. A row that no longer matches at the end, or now sorts later, gives way. */
#ifndef EIR_SEARCH_INDEX_SCAN_H
#define EIR_SEARCH_INDEX_SCAN_H

#include "keyspace/keyspace.h"
#include "search/index/index.h"
#include "search/query/request.h"

struct search_scan;

struct search_scope {
    struct keyspace *keyspace; /* borrowed; SORTBY reads texts there */
    uint32_t db;
    time_ms wall_ms;
    /* A bit for each slot whose documents count, borrowed; NULL: all do. */
    const uint8_t *slots;
};

/* Whether the request wants the k nearest in another order than nearest first. */
bool search_scan_ranks_twice(const struct search_request *request);

/* Borrows the index and the request. */
struct search_scan *search_scan_create(struct search_index *index,
                                       const struct search_request *request,
                                       const struct search_scope *scope);
void search_scan_destroy(struct search_scan *scan); /* at any time; NULL is allowed */

enum scan_state { SCAN_MORE, SCAN_DONE, SCAN_FAILED };
/* After SCAN_DONE there are rows. The caller brings their keys up to date in the index, and calls
 * search_scan_rows_hold; if they do not, it goes on stepping. That ends after a bounded number of
 * rounds, however the keys are written. SCAN_FAILED: `error` names the limit that was passed. */
enum scan_state search_scan_step(struct search_scan *scan, int64_t *work,
                                 struct search_error *error);
bool search_scan_rows_hold(struct search_scan *scan, time_ms wall_ms);

struct search_row {
    struct bytes key;
    /* One for each of the request's `distances`; NaN if the row lacks it. */
    const double *distances;
    /* Rows are ordered by this number, which is NaN if the row lacks it, and then by this text. */
    struct numeric sort_number;
    struct bytes sort_text;
    double score; /* with `has_scores`; that of the document which the scan has found */
};

uint64_t search_scan_total(const struct search_scan *scan);
/* The rows of the page, in their order. They are borrowed until the next step. */
size_t search_scan_row_count(const struct search_scan *scan);
/* Those, and the rows behind them that may still take a place. All must be brought up to date. */
size_t search_scan_held_count(const struct search_scan *scan);
struct search_row search_scan_row_at(const struct search_scan *scan, size_t index);

#endif
