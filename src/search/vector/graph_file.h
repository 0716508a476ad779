/* A graph as bytes, for the cache file (graph_cache.h).
 *
 * The bytes name no key and no document. A node has the digest of its vector, and a graph that has
 * been read gives it to the vector with that digest, when graph_add is called for that. */
#ifndef EIR_SEARCH_VECTOR_GRAPH_FILE_H
#define EIR_SEARCH_VECTOR_GRAPH_FILE_H

#include "base/buffer.h"
#include "base/hash.h"
#include "search/vector/graph.h"

/* ---- Writing. The graph must not change from its head to its last node ---- */

void graph_write_head(const struct vector_graph *graph, struct buffer *into);
/* Appends some nodes from `*cursor` on, which begins at 0. True: the last one is among them. */
bool graph_write_nodes(const struct vector_graph *graph, uint32_t *cursor, struct buffer *into,
                       int64_t *work);

/* ---- Reading, on any thread. Each returns false for bytes that no writer has made ---- */

/* The graph is new. False also if the head is of a graph with other options, or with more slots. */
bool graph_read_head(struct vector_graph *graph, struct bytes head, size_t slot_count_max,
                     const struct hash_key *hash_key);
bool graph_read_nodes(struct vector_graph *graph, struct bytes nodes);
bool graph_has_all_nodes(const struct vector_graph *graph);
/* Drops the links that lead nowhere, from `*cursor` on. True: the graph can be used. */
bool graph_check_links(struct vector_graph *graph, uint32_t *cursor, int64_t *work);

/* ---- Claims ---- */

/* Whether graph_add looks for nodes that have been read. No sweep may begin meanwhile. */
bool graph_takes_claims(const struct vector_graph *graph);
/* Whether so few vectors have found their nodes that the file was of other data. */
bool graph_is_foreign(const struct vector_graph *graph);
/* The nodes that have not been claimed are dead from now on. */
void graph_end_claims(struct vector_graph *graph);

#endif
