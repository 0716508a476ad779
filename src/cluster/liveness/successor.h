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
    uint64_t offset;           /* what heartbeats carry now: struct heartbeat */
    uint64_t leased_offset;    /* of two seconds before the lease was last seen to hold */
    struct offset_sample told; /* to the voters, since there is no successor; all zero: nothing */
};

void successor_init(struct cluster *cluster); /* also after a change of role */
/* Updates what heartbeats carry. True if this primary has gained or lost its successor. */
bool successor_review(struct cluster *cluster);

/* The voter's side, for a primary that does not answer. NULL if a replica that was current, by the
 * primary's last heartbeat, has just answered; otherwise why not, as static text. PINGs those that
 * have not answered. */
const char *successor_obstacle(struct cluster *cluster, const struct peer *primary);

#endif
