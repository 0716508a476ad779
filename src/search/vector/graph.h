/* A graph of nearest neighbours: HNSW (Malkov and Yashunin, 2018), with the deletion of
 * FreshDiskANN (Singh and others, 2021). docs/internals/search-graphs.md has the differences.
 *
 * A graph only makes a query faster. It has codes of the vectors, and asks its source for the
 * vectors themselves, and whether they are still alive. All its work is done in slices. */
#ifndef EIR_SEARCH_VECTOR_GRAPH_H
#define EIR_SEARCH_VECTOR_GRAPH_H

#include "search/definition.h"

/* The source's name for a vector. `first_id` is never 0. */
struct vector_name {
    uint64_t first_id;
    uint32_t ordinal;
};

struct graph_source {
    const void *context;
    /* False: the vector is dead. Otherwise it is borrowed until the source changes. */
    bool (*find)(const void *context, struct vector_name name, struct vector *vector);
};

struct vector_graph;

struct vector_graph *graph_create(const struct vector_options *options);
/* It may run on any thread. NULL is allowed. */
void graph_destroy(struct vector_graph *graph);
/* These two come before the first vector is added. The samples tell where the vectors lie. */
void graph_set_source(struct vector_graph *graph, struct graph_source source);
void graph_sample(struct vector_graph *graph, struct vector vector, size_t earlier_count,
                  int64_t *work);

struct graph_stats {
    size_t node_count; /* those of dead vectors too, until a sweep has found them */
    size_t slot_count; /* the nodes, and the gaps between them */
    size_t bytes, node_bytes;
    size_t claims_bytes;   /* of the bytes: what is freed once the vectors have found their nodes */
    uint64_t change_count; /* the nodes that were added, moved or removed */
};
struct graph_stats graph_stats(const struct vector_graph *graph);

/* ---- Adding ---- */

/* Copies the vector. graph_link must finish before the graph is changed in any other way. */
void graph_add(struct vector_graph *graph, struct vector_name name, struct vector vector,
               int64_t *work);
bool graph_is_linking(const struct vector_graph *graph);
void graph_link(struct vector_graph *graph, int64_t *work);

/* ---- Removing ---- */

/* A sweep removes the nodes of dead vectors, repairs the links around them, and closes gaps.
 * Vectors may be added between its slices. The first call begins it. */
void graph_sweep(struct vector_graph *graph, int64_t *work);
bool graph_is_sweeping(const struct vector_graph *graph);
/* Frees some nodes, whatever else was going on. True: none is left. After the first call, the graph
 * may only be cleared further, or destroyed. */
bool graph_clear(struct vector_graph *graph, int64_t *work);

/* ---- Searching ---- */

/* A search finds about the `width` nearest nodes. The graph may change between its slices. */
struct graph_search;

/* Borrows the graph and the vector. */
struct graph_search *graph_search_create(const struct vector_graph *graph, struct vector vector,
                                         size_t width, int64_t *work);
/* It needs the graph no more. NULL is allowed. */
void graph_search_destroy(struct graph_search *search);
/* True: it has ended, and graph_search_take can be called. */
bool graph_search_step(struct graph_search *search, int64_t *work);

struct graph_hit {
    struct vector_name name; /* it may be dead, and may come twice */
    float distance_min;      /* the true distance is hardly ever less */
};
/* Writes at most `width` hits, nearest first by their estimates, and returns their number. It is 0
 * if a sweep has freed nodes since the search began, or if the search cannot be trusted. */
size_t graph_search_take(struct graph_search *search, struct graph_hit *hits, int64_t *work);
/* What a search costs, as the bytes that a scan could read in that time. */
uint64_t graph_search_cost(const struct vector_graph *graph, size_t width);

#endif
