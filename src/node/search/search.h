/* The service of search: it owns the node's catalog, and gives it time to keep the indexes up to
 * date. */
#ifndef EIR_NODE_SEARCH_SEARCH_H
#define EIR_NODE_SEARCH_SEARCH_H

#include "node/core/service.h"

struct search_catalog;

struct search_catalog *search_catalog_of(const struct node *node);
/* Whether the node has yet to index the keys that it has loaded, or got by a full sync. */
bool search_is_warming(const struct node *node);
/* For tests: each turn does exactly so much work, which may be none. -1 goes by time again. */
void search_fix_work(struct node *node, int64_t work);
/* For tests: a field has a graph from so many vectors on. */
void search_set_graph_minimum(struct node *node, size_t vector_count);

extern const struct service search_service;

#endif
