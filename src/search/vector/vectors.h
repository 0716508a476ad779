/* The vectors of one field of an index, and the exact scan over them. Documents are named by their
 * ids (index.h), which begin at 1, rise, and are never used twice. A document may have several
 * vectors, of which the nearest counts. */
#ifndef EIR_SEARCH_VECTOR_VECTORS_H
#define EIR_SEARCH_VECTOR_VECTORS_H

#include "search/document.h"

struct vector_store;

struct vector_store *vector_store_create(const struct vector_options *options);
/* It may run on any thread. No scan may be open. */
void vector_store_destroy(struct vector_store *store);

/* Whether the live document `id` has exactly these vectors. `count` may be 0. */
bool vector_store_holds(const struct vector_store *store, uint64_t id,
                        const struct search_value *values, size_t count);
/* Gives the new document `id` copies of these vectors, and kills those of `old_id`, the document
 * that it replaces (0: none). `count` may be 0. Unchanged vectors keep their place, unless an open
 * scan still knows them by the old id. */
void vector_store_put(struct vector_store *store, uint64_t old_id, uint64_t id,
                      const struct search_value *values, size_t count, int64_t *work);
/* Kills a document's vectors, if it has any. It only searches and marks, so the gate can call it.
 */
void vector_store_kill(struct vector_store *store, uint64_t id);

/* Whether vector_store_tidy can give memory back now. What an open scan may still read has to wait
 * for the end of that scan. A tidy store has less than an eighth of dead vectors. */
bool vector_store_is_untidy(const struct vector_store *store);
void vector_store_tidy(struct vector_store *store, int64_t *work);

/* Both take constant time. The dead bytes are among the bytes, and include the copy of a merge. */
size_t vector_store_bytes(const struct vector_store *store);
size_t vector_store_dead_bytes(const struct vector_store *store);

/* ---- The graph of an HNSW field (graph.h) ---- */

struct vector_graph;

struct graph_policy {
    size_t vectors_min;   /* from so many on, a store has a graph */
    bool may_grow;        /* false: graphs only give memory back */
    bool has_all_vectors; /* no key waits to be read */
};
bool vector_store_has_graph_work(const struct vector_store *store, struct graph_policy policy);
void vector_store_build(struct vector_store *store, struct graph_policy policy, int64_t *work);

/* Borrowed until the next vector_store_build. NULL: the store has none that can be searched. */
const struct vector_graph *vector_store_graph(const struct vector_store *store);
/* Whether the store would adopt a graph that has been read from a file. */
bool vector_store_wants_graph(const struct vector_store *store);
void vector_store_set_graph(struct vector_store *store, struct vector_graph *graph);

struct graph_totals {
    uint64_t unlinked_count; /* the vectors of HNSW fields that every query has to scan */
    uint64_t node_count, change_count, search_count;
    uint64_t cached_count;    /* the vectors that have found their nodes in a graph from a file */
    size_t bytes, dead_bytes; /* these are not among those of vector_store_bytes */
};
void vector_store_graph_stats_add(const struct vector_store *store, struct graph_totals *totals);

/* ---- Scans ---- */

/* A scan measures the distances from one vector. It sees the documents that were alive when it was
 * created, under the ids that they had then, whatever is put, killed or tidied between its calls.
 * A distance is never NaN, but may be infinite. */
struct vector_scan;

struct vector_hit {
    uint64_t id;
    double distance;
};

/* Borrows the store, and copies `query`, which has the type and size of the field. */
struct vector_scan *vector_scan_create(struct vector_store *store, struct bytes query);
void vector_scan_destroy(struct vector_scan *scan); /* NULL is allowed */

/* The distance of one document. False: the scan sees no vector of it. */
bool vector_scan_distance(struct vector_scan *scan, uint64_t id, double *distance, int64_t *work);
/* The same for the ids of up to VECTOR_BATCH_MAX hits, whose waits for memory then overlap. A
 * distance is NaN if there is no vector. Returns how many it has done within `work`: at least one.
 */
#define VECTOR_BATCH_MAX 16
size_t vector_scan_measure(struct vector_scan *scan, struct vector_hit *hits, size_t count,
                           int64_t *work);
/* Writes the next documents to `hits`, until `capacity` or `work` is used up, and returns their
 * number, which may be 0 before the end. Each comes once, and not in the order of the ids. */
size_t vector_scan_next(struct vector_scan *scan, struct vector_hit *hits, size_t capacity,
                        int64_t *work);
bool vector_scan_is_done(const struct vector_scan *scan);

/* ---- A scan's use of the graph ---- */

/* A search that has found too little is repeated, so many times as wide. */
#define VECTOR_WIDTH_FACTOR 4

/* The vectors that were added under this id, or a lower one, are in the graph. */
uint64_t vector_scan_linked_id(const struct vector_scan *scan);
/* Lets vector_scan_next pass over those. */
void vector_scan_skip_linked(struct vector_scan *scan);
/* The share of the graph's nodes whose vectors are alive. */
double vector_scan_live_share(const struct vector_scan *scan);
/* The width at which a search finds about 0.98 of so many nearest among embeddings of texts. */
double vector_scan_default_width(const struct vector_scan *scan, double count);
bool vector_scan_can_search(const struct vector_scan *scan, size_t width);
/* Whether that also costs less than measuring this share of the graph's vectors. */
bool vector_scan_should_search(const struct vector_scan *scan, size_t width, double share);

/* Begins a search, or goes on with it. True: it has at most `width` candidates, nearest first. It
 * may have none, if the graph has changed too much meanwhile. */
bool vector_scan_search(struct vector_scan *scan, size_t width, int64_t *work);
void vector_scan_end_search(struct vector_scan *scan); /* at any time */
size_t vector_scan_candidate_count(const struct vector_scan *scan);
/* A candidate's distance is hardly ever less than this. */
double vector_scan_candidate_min(const struct vector_scan *scan, size_t index);
/* A document may be a candidate more than once. 0: the scan does not see this one. */
uint64_t vector_scan_candidate_id(const struct vector_scan *scan, size_t index, int64_t *work);

struct vector_radius {
    double radius;
    double epsilon; /* the search looks this share beyond the radius */
    size_t width;   /* at least; 0: the default */
};
/* Lets the graph tell which documents can lie within a radius, if that costs less than measuring
 * this share of them. False: call it again. */
bool vector_scan_narrow(struct vector_scan *scan, struct vector_radius radius, double share,
                        int64_t *work);
/* Returns the first id from `id` on that vector_scan_narrow has not ruled out. */
uint64_t vector_scan_seek(const struct vector_scan *scan, uint64_t id);

#endif
