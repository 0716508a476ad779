/* The layout of a vector store, for the files named vectors*.c.
 *
 * As in Lucene, vectors are appended to an open segment. A closed segment keeps its vectors in
 * their places; only the ids and deaths of its rows change. Tidying replaces neighbouring segments
 * by one without their dead rows, and keeps the order. So all rows are sorted by the id under which
 * they came, which finds a document without a table, and is a cursor that survives a merge. */
#ifndef EIR_SEARCH_VECTOR_VECTORS_INTERNAL_H
#define EIR_SEARCH_VECTOR_VECTORS_INTERNAL_H

#include "base/list.h"
#include "search/vector/graph.h"
#include "search/vector/vectors.h"

#define VECTOR_ALIVE UINT64_MAX

/* The vectors of one document, which are adjacent in one segment. */
struct vector_row {
    uint64_t first_id;     /* under which the vectors were added */
    uint64_t id;           /* under which they are known now */
    uint64_t death;        /* the store's clock after the kill, or VECTOR_ALIVE */
    uint32_t first, count; /* among the segment's vectors */
};

/* The three arrays are owned, and each has room for `capacity` items. */
struct vector_segment {
    char *elements;
    double *squares; /* of each vector, for COSINE */
    struct vector_row *rows;
    uint32_t capacity, row_count, vector_count;
    uint32_t dead_count; /* of the vectors */
    size_t bytes;
    bool is_closed;
    /* A segment with enough dead vectors is in the store's `untidy`, since this time of its clock.
     */
    struct list_link untidy_link;
    uint64_t untidy_since;
};

struct vector_shelf {
    uint64_t first_id; /* of the segment's first row, here for a search without misses */
    struct vector_segment *segment; /* owned; never empty */
};

/* A segment in the making, which will replace `count` segments from `first` on. */
struct vector_merge {
    struct vector_segment *target; /* owned; NULL: no merge is running */
    size_t first, count;
    uint64_t horizon;    /* it drops the rows that were dead at this time of the clock */
    size_t segment, row; /* the next row to copy */
};

struct store_graph {
    struct vector_graph *graph; /* owned, or NULL */
    bool is_clearing;           /* it has been given up */
    size_t sample_count;        /* that the graph has seen */
    struct vector_name next;    /* no vector before this one is left to be added */
    uint64_t adding_id;         /* the first id of the vector that is being linked, or 0 */
    size_t unlinked_count;      /* the live vectors from `next` on */
    int64_t sweep_credit;       /* the work that linking has had more than sweeping */
    uint64_t generation;        /* counts the graphs that were given up */
    uint64_t earlier_change_count, search_count, cached_count;
};

struct vector_store {
    struct vector_options options;
    struct vector_space space;
    uint32_t segment_capacity;    /* the vectors of a full segment */
    struct vector_shelf *shelves; /* owned */
    size_t segment_count, shelf_capacity;
    struct table *aliases; /* owned: the first id of each row that has got another id since */
    uint64_t last_id;
    uint64_t clock;     /* counts the kills */
    struct list scans;  /* the open ones, oldest first */
    struct list untidy; /* segments, in the order of `untidy_since` */
    struct vector_merge merge;
    size_t segment_bytes;          /* with the target of the merge */
    size_t live_count, dead_count; /* of vectors */
    struct store_graph graph;
};

/* A place is valid until the next merge ends. */
struct vector_place {
    size_t segment, row;
};

/* The work of vector_scan_narrow. */
struct scan_range {
    size_t width;
    uint64_t *ids; /* owned, and sorted in the end; NULL: the graph has ruled out none */
    size_t count, hit_at;
    bool is_decided;
};

struct vector_scan {
    struct list_link link; /* in the store's `scans` */
    struct vector_store *store;
    struct vector query;
    uint64_t last_id, clock; /* of the store, when the scan began */
    uint64_t cursor;         /* the rows with a lower first id are done */

    uint64_t linked_id, generation; /* of the store's graph, when the scan began */
    struct graph_search *search;    /* owned, while it runs */
    struct graph_hit *hits;         /* owned: what it has found */
    size_t hit_count;
    struct scan_range range;
};

static inline bool vector_scan_sees(const struct vector_scan *scan, const struct vector_row *row)
{
    return row->id <= scan->last_id && row->death > scan->clock;
}

/* Returns the place of the first row whose first id is at least this. If there is none, the place's
 * segment is the number of segments. */
struct vector_place vector_store_seek(const struct vector_store *store, uint64_t first_id);
/* Returns the row, alive or dead, that has this id now, and its segment. NULL: there is none. */
struct vector_row *vector_store_find(const struct vector_store *store, uint64_t id,
                                     struct vector_segment **segment);
/* The same for the row that was added under this id. */
struct vector_row *vector_store_find_first(const struct vector_store *store, uint64_t first_id,
                                           struct vector_segment **segment);
/* Forgets the id of a row that goes, or that gets another id. */
void vector_store_forget(struct vector_store *store, const struct vector_row *row);
/* Queues a segment for tidying, if enough of it is dead. */
void vector_store_review(struct vector_store *store, struct vector_segment *segment);
/* Replaces `count` segments from `first` on by `segment`, or by none. It frees no segment. */
void vector_store_splice(struct vector_store *store, size_t first, size_t count,
                         struct vector_segment *segment);

/* See vector_scan_linked_id. */
uint64_t vector_store_linked_id(const struct vector_store *store);

struct vector_segment *vector_segment_create(struct vector_store *store, uint32_t capacity);
void vector_segment_destroy(struct vector_store *store, struct vector_segment *segment);

/* Writing to fresh memory takes a unit of work for this many bytes. */
#define VECTOR_COPY_BYTES_PER_WORK 32

#endif
