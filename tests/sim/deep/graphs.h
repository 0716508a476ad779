/* The graphs of --queries and their cache file. The model (query_model.h) judges the results. */
#ifndef EIR_TESTS_DEEP_GRAPHS_H
#define EIR_TESTS_DEEP_GRAPHS_H

#include "internal.h"

/* A shard has about twenty vectors, and one with a single slot has up to two. */
#define GRAPH_VECTORS_MIN 2

/* Before a node starts: sometimes damages its cache file, or gives it that of another node. */
void graphs_damage_file(struct deep *deep, unsigned who);
/* Marks what the graphs have done, and checks that they link all vectors. The cluster must be at
 * rest. */
void graphs_audit(struct deep *deep);

#endif
