/* The reply of CLUSTER PLAN: how far the cluster is from its wanted numbers of shards and
 * replicas. */
#ifndef EIR_TOOLS_CLUSTER_SHAPE_H
#define EIR_TOOLS_CLUSTER_SHAPE_H

#include "tools/cluster/server.h"
#include "tools/common/json.h"

bool shape_is(const struct resp_value *plan, const char *state);
/* Appends one line without its end: "changing: shards 3, wanted 4, slots to move 4096". */
void shape_print(const struct resp_value *plan, struct buffer *into);
/* Writes the state of the cluster's scaling plan, the reason for that state, and the plan's counts
 * into the open JSON object. */
void shape_write(const struct resp_value *plan, struct json *json);

/* For `--cluster check`: warns unless the cluster has reached its declared shape (numbers of shards
 * and replicas). Valkey, earlier releases and clusters in classic mode have no CLUSTER PLAN to
 * check, so nothing is printed or written for them. */
void shape_report(struct remote_node *server, struct json *json);

#endif
