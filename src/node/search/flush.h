/* What FLUSHDB and FLUSHALL mean to indexes in a cluster. */
#ifndef EIR_NODE_SEARCH_FLUSH_H
#define EIR_NODE_SEARCH_FLUSH_H

#include "engine/call.h"

/* For the engine's option `run_flush`. */
void indexes_run_flush(struct call *call, void (*flush)(struct call *call));

#endif
