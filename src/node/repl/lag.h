/* How long the oldest write has stood on this node alone: what would be lost if it died now. */
#ifndef EIR_NODE_REPL_LAG_H
#define EIR_NODE_REPL_LAG_H

#include "base/units.h"

struct node;

#define LAG_MARKS 256

/* The last time that the stream ended there. */
struct replication_lag_mark {
    int64_t offset;
    time_ms ms;
};

struct replication_lag {
    struct replication_lag_mark marks[LAG_MARKS]; /* both rise */
    size_t count;
    int64_t confirmed; /* the offset that some replica has confirmed, or that came from a primary */
};

struct replication_lag_view {
    time_ms age_ms; /* of the oldest byte that no replica has confirmed; 0: there is none */
    int64_t bytes;  /* that none has */
};

/* Some times a second: late by that much, an age is too high. */
void replication_lag_cron(struct node *node);
void replication_lag_look(struct node *node, struct replication_lag_view *view);

#endif
