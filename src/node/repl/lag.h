/* Replication lag: the age and size of the writes that would be lost if this node died now. */
#ifndef EIR_NODE_REPL_LAG_H
#define EIR_NODE_REPL_LAG_H

#include "base/units.h"

struct node;

struct replication_lag_view {
    time_ms age_ms; /* the age of the oldest byte that no replica has acknowledged, or 0 */
    int64_t bytes;  /* the bytes that no replica has acknowledged */
};

void replication_lag_look(struct node *node, struct replication_lag_view *view);

extern const struct service replication_lag_service;

#endif
