/* The answers that shards give to one query, and their merge into the answer of one server.
 *
 * A part says all that the merge needs, so the node that merges needs neither the index nor the
 * request. A row's bytes for the client are made by its shard, and are opaque here.
 *
 *     part  = kind digest moves:text profile [clauses] [rows | info | aggregation |
 * statistics:text] rows  = page count row... body... info  = record:text stats
 * [time-of-last-failure] row   = key:text nearness number text body-size aggregation = record:text
 * item...    (aggregate/collector.h)
 *
 * A number takes 8 bytes, the lowest first, and a text is its size and its bytes. A release that
 * changes the layout uses new kinds. A row that goes by a large integer has the nearest double as
 * its number, and the packed remainder (numeric.h) as its text. A row of FT.SEARCH whose body has
 * the size 0 was sent without it. */
#ifndef EIR_SEARCH_PARTS_H
#define EIR_SEARCH_PARTS_H

#include "search/catalog.h"
#include "search/profile.h"

enum part_kind {
    PART_ROWS,
    PART_INFO,
    PART_NOT_OWNER,  /* the shard was asked as the index's one owner, but the index has several */
    PART_NOT_TARGET, /* the shard was asked for slots that it does not import */
    PART_AGGREGATION,
    PART_STATISTICS, /* the shard needs the sums of these before it can give its part */
    PART_KIND_COUNT,
};

/* Which rows the client wants, and how each looks. */
struct part_page {
    uint64_t offset, limit;
    uint64_t k; /* of KNN; UINT64_MAX without it */
    bool is_descending;
    bool ranks_twice; /* the k nearest are wanted in another order */
    uint64_t width;   /* the values that a row has in a flat reply */
};

/* Some rows of a part, by their places in it. `to` is behind the last. */
struct part_window {
    uint64_t from, to;
};

/* All texts are borrowed. */
struct query_part {
    enum part_kind kind;
    uint64_t digest;              /* of the definition */
    struct bytes moves;           /* opaque: the slots that are leaving the shard key by key */
    struct query_profile profile; /* only its figures travel, and only if it has a slice */
    /* PART_ROWS */
    struct part_page page;
    uint64_t total, row_count;
    struct bytes rows, bodies; /* set by part_read; `bodies` also has an aggregation's items */
    /* PART_INFO; the record also in PART_AGGREGATION */
    struct bytes record; /* index_format/record.h */
    struct catalog_stats stats;
    struct bytes statistics; /* PART_STATISTICS: a struct search_statistics */
};

/* ---- At a shard ---- */

/* Returns the client's page, and makes the request ask for each row that may be on it. */
struct part_page part_widen(struct search_request *request);
/* Appends all but the rows and their bodies. */
void part_write(const struct query_part *part, struct buffer *into);
void part_write_row(const struct search_row *row, size_t body_size, struct buffer *into);

/* ---- At the node that merges ---- */

/* False: the text is malformed. */
bool part_read(struct bytes text, struct query_part *part);
/* Whether the parts answer by one definition. Only such parts can be merged. */
bool parts_agree(const struct query_part *parts, size_t count);
/* Appends the sums of the statistics of parts that agree. */
void parts_merge_statistics(const struct query_part *parts, size_t count, struct buffer *into);

struct merged_page {
    uint64_t total;
    struct bytes *bodies; /* owned; the bytes are borrowed from the parts */
    size_t count;
    /* Owned. For each part, where it has the page's rows; if it has none, where they would be. */
    struct part_window *windows;
};
void merged_page_fini(struct merged_page *page);
/* With `may_repeat`, a key may be in several parts, and its first row counts. The total then counts
 * a key twice unless both of its rows were sent. */
void parts_merge_rows(const struct query_part *parts, size_t count, bool may_repeat,
                      struct merged_page *page);
void parts_merge_stats(const struct query_part *parts, size_t count, struct catalog_stats *stats);

#endif
