/* The evaluation of one request against one index, in slices between which the index may change.
 *
 * Its rows and its total are those of the documents that were alive and not expired when it
 * began. */
#ifndef EIR_SEARCH_INDEX_SCAN_H
#define EIR_SEARCH_INDEX_SCAN_H

#include "keyspace/keyspace.h"
#include "search/index/index.h"
#include "search/query/request.h"

struct moment;
struct search_doc;
struct search_scan;

struct search_scope {
    struct keyspace *keyspace; /* borrowed; SORTBY reads texts there */
    uint32_t db;
    time_ms wall_ms;
    /* A bit for each slot whose documents count, borrowed; NULL: all do. */
    const uint8_t *slots;
    struct moment *moment; /* borrowed; NULL: no key changes while it may be read */
};

/* Returns the key of a document that the scope has, as it was when the scan began. NULL: the moment
 * has missed that value, and the query has to begin anew. With `reader`, an unchanged key counts as
 * read by that client. */
const struct entry *search_scope_find(const struct search_scope *scope, struct bytes name,
                                      const struct access *reader);

/* Whether the request wants the k nearest in another order than nearest first. */
bool search_scan_ranks_twice(const struct search_request *request);

/* Borrows the index and the request. */
struct search_scan *search_scan_create(struct search_index *index,
                                       const struct search_request *request,
                                       const struct search_scope *scope);
void search_scan_destroy(struct search_scan *scan); /* at any time; NULL is allowed */

enum scan_state { SCAN_MORE, SCAN_DONE, SCAN_FAILED };
/* SCAN_FAILED: `error` names the limit that was passed. */
enum scan_state search_scan_step(struct search_scan *scan, int64_t *work,
                                 struct search_error *error);

struct search_row {
    struct bytes key;
    /* One for each of the request's `distances`; NaN if the row lacks it. */
    const double *distances;
    /* Rows are ordered by this number, which is NaN if the row lacks it, and then by this text. */
    struct numeric sort_number;
    struct bytes sort_text;
    double score; /* with `has_scores` */
    const struct search_doc *doc;
};

uint64_t search_scan_total(const struct search_scan *scan);
/* After SCAN_DONE: the rows of the page, in their order. They are borrowed from the scan. */
size_t search_scan_row_count(const struct search_scan *scan);
struct search_row search_scan_row_at(const struct search_scan *scan, size_t index);

#endif
