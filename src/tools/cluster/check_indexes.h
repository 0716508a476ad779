/* The search indexes in `--cluster check`. */
#ifndef EIR_TOOLS_CLUSTER_CHECK_INDEXES_H
#define EIR_TOOLS_CLUSTER_CHECK_INDEXES_H

#include "tools/cluster/view.h"
#include "tools/common/json.h"

/* Prints each index with its documents and memory. False if a shard lacks one, or has another of
 * that name. Prints nothing if there is no index. */
bool check_indexes(struct view *view, struct json *json);

#endif
