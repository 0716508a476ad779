/* The part of `--cluster check` that looks at replication. No other subcommand depends on it. */
#ifndef EIR_TOOLS_CLUSTER_REPLICAS_H
#define EIR_TOOLS_CLUSTER_REPLICAS_H

#include "tools/cluster/view.h"
#include "tools/common/json.h"

/* Reports each replica that does not have its primary's data, and adds two lists of them to the
 * open JSON object. False if one cannot sync although its primary answers; a sync that waits or
 * runs is only a warning. Prints nothing when all is well. */
bool check_replicas(struct view *view, struct json *json);

#endif
