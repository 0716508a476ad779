/* The service that keeps the graphs of vector indexes in a cache file, and reads them back. */
#ifndef EIR_NODE_SEARCH_GRAPH_CACHE_FILE_H
#define EIR_NODE_SEARCH_GRAPH_CACHE_FILE_H

#include "node/core/service.h"

/* Whether graphs are being built, repaired, read or written, or wait to be written. Keys that wait
 * for any index count too, since they may have vectors. */
bool graph_cache_file_has_work(const struct node *node);

extern const struct service graph_cache_file_service;

#endif
