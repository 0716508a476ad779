/* The part of `--cluster check` that looks at the in-sync copies of each shard. */
#ifndef EIR_TOOLS_CLUSTER_COPIES_H
#define EIR_TOOLS_CLUSTER_COPIES_H

#include "tools/cluster/view.h"
#include "tools/common/json.h"

/* Prints a line for each primary with slots, and adds a list of them to the open JSON object. False
 * if a shard refuses synchronous commands. Does nothing where cluster-sync-copies is 0. */
bool check_copies(struct view *view, struct json *json);

#endif
