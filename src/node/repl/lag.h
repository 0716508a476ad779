/* How long the oldest write has stood on this node alone: what would be lost if it died now. */
#ifndef EIR_NODE_REPL_LAG_H
#define EIR_NODE_REPL_LAG_H

#include "base/units.h"

struct node;

#define EXPOSURE_MARKS 256

/* The last time that the stream ended there. */
struct exposure_mark {
    int64_t offset;
    time_ms ms;
};

struct exposure {
    struct exposure_mark marks[EXPOSURE_MARKS]; /* both rise */
    size_t count;
    int64_t confirmed; /* the offset that some replica has confirmed, or that came from a primary */
};

struct exposure_view {
    time_ms age_ms; /* of the oldest byte that no replica has confirmed; 0: there is none */
    int64_t bytes;  /* that none has */
};

/* Some times a second: late by that much, an age is too high. */
void exposure_cron(struct node *node);
void exposure_look(struct node *node, struct exposure_view *view);

#endif
