/* The first rows of an order, out of any number: a heap whose top is the last row that is kept.
 * Afterwards a heap sort puts them in order, in place and in slices. */
#ifndef EIR_SEARCH_INDEX_TOP_ROWS_H
#define EIR_SEARCH_INDEX_TOP_ROWS_H

#include "search/index/doc_table.h"

struct sort_text {
    size_t size;
    char data[];
};

/* Rows go by number, then by text, and then by key. */
struct ranked_row {
    const struct search_doc *doc; /* borrowed */
    double number;                /* NaN: the row lacks its value, and comes last */
    int32_t remainder;            /* of `number`, as in struct numeric */
    struct sort_text *text;       /* owned, or NULL */
    double score;                 /* if the request wants it */
    size_t place;                 /* while it waits for its score: where that belongs */
    double *distances;            /* on a page; owned, or NULL */
};

void ranked_row_fini(struct ranked_row *row);

/* All zero but for `count_max` and `is_descending` is empty. */
struct top_rows {
    struct ranked_row *rows; /* owned */
    size_t count, capacity, count_max;
    size_t first;        /* the rows before it have been taken */
    size_t sorted_count; /* at the end */
    bool is_descending;  /* by number and text; keys always rise */
};

/* Empties it, and keeps `count_max` and `is_descending`. */
void top_rows_clear(struct top_rows *top);
/* Makes room at once for this many rows, or for `count_max`. */
void top_rows_reserve(struct top_rows *top, size_t count);
/* Adopts the row, and keeps it while it is among the first. */
void top_rows_offer(struct top_rows *top, struct ranked_row row, int64_t *work);
/* True when the rows are in order. None may be offered once this was called. */
bool top_rows_sort(struct top_rows *top, int64_t *work);

#endif
