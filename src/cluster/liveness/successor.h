/* Whether a primary has a replica that is current and could take over
 * (docs/internals/design.md, 8). */
#ifndef EIR_CLUSTER_LIVENESS_SUCCESSOR_H
#define EIR_CLUSTER_LIVENESS_SUCCESSOR_H

#include "cluster/codec/message.h"

struct cluster;

#define OFFSET_SAMPLES 12

/* A primary's recent replication offsets, oldest first. They show whether a replica is current
 * enough to be its successor. */
struct successor {
    struct offset_sample {
        uint64_t offset;
        time_ms at_ms;
    } samples[OFFSET_SAMPLES];
    unsigned sample_count;
    /* The offset that a replica needs to replace this primary, as the primary's heartbeats now
     * announce it. */
    uint64_t offset;
};

/* Resets the tracking of whether a replica could take over from this node. Call it at startup, and
 * after this node's role has changed. */
void successor_init(struct cluster *cluster);
/* Updates what this primary's heartbeats say about whether a replica could take over. Returns true
 * if that answer has changed. */
bool successor_review(struct cluster *cluster);
/* Returns this primary's current replication offset if a replica must have reached it to take over
 * after a crash. Returns 0 if the replica only needs the primary's offset of two seconds ago. */
uint64_t successor_present_offset(const struct cluster *cluster);

#endif
