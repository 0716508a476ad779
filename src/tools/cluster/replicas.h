/* The part of `--cluster check` that looks at replication. No other subcommand depends on it. */
#ifndef EIR_TOOLS_CLUSTER_REPLICAS_H
#define EIR_TOOLS_CLUSTER_REPLICAS_H

#include "tools/cluster/view.h"
#include "tools/common/json.h"

/* Reports each replica that lacks its primary's data, also as refused_replicas and
 * unsynced_replicas in `json`. Returns false if a replica cannot sync although its primary answers.
 * A pending or running sync is only a warning. Prints nothing when all is well. */
bool check_replicas(struct view *view, struct json *json);

#endif
