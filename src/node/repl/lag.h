/* How long the oldest write has stood on this node alone: what would be lost if it died now. */
#ifndef EIR_NODE_REPL_LAG_H
#define EIR_NODE_REPL_LAG_H

#include "base/units.h"

struct node;

struct replication_lag_view {
    time_ms age_ms; /* of the oldest byte that no replica has confirmed; 0: there is none */
    int64_t bytes;  /* that none has */
};

void replication_lag_look(struct node *node, struct replication_lag_view *view);

extern const struct service replication_lag_service;

#endif
