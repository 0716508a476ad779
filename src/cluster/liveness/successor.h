/* Whether a primary has a replica that is current and could take over
 * (docs/internals/design.md, 8). */
#ifndef EIR_CLUSTER_LIVENESS_SUCCESSOR_H
#define EIR_CLUSTER_LIVENESS_SUCCESSOR_H

#include "cluster/codec/message.h"

struct cluster;
struct peer;

#define OFFSET_SAMPLES 12

/* The primary's side: its recent offsets, oldest first. */
struct successor {
    struct offset_sample {
        uint64_t offset;
        time_ms at_ms;
    } samples[OFFSET_SAMPLES];
    unsigned sample_count;
    uint64_t offset; /* what my heartbeats say now: struct heartbeat */
};

void successor_init(struct cluster *cluster); /* also when my role has changed */
/* Updates what my heartbeats say. True if there is a successor now and was none, or the reverse. */
bool successor_review(struct cluster *cluster);

/* The voter's side, for a primary that does not answer. A replica of it that was current, by its
 * last heartbeat, has answered me just now. Asks those that have not. */
bool successor_is_ready(struct cluster *cluster, const struct peer *primary);

#endif
