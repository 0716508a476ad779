/* Whether a primary has a replica that is current and could take over
 * (docs/internals/design.md, 8). */
#ifndef EIR_CLUSTER_LIVENESS_SUCCESSOR_H
#define EIR_CLUSTER_LIVENESS_SUCCESSOR_H

#include "cluster/codec/message.h"

struct cluster;

struct successor {
    /* The offset that a replica needs to replace this primary, as the primary's heartbeats now
     * announce it. */
    uint64_t offset;
    /* Where the last write ended when the present period began, at `period_ms`, and when the one
     * before did. The latter suffices after a crash without an AOF. */
    uint64_t period_offset, crash_offset;
    time_ms period_ms;
    /* Where the last write ended at the previous round of heartbeats; UINT64_MAX: unknown. */
    uint64_t round_offset;
    time_ms named_ms; /* until when the heartbeats have named a successor; 0: they never have */
};

/* Resets the tracking of whether a replica could take over from this node. Call it at startup, and
 * after this node's role has changed. */
void successor_init(struct cluster *cluster);
/* Updates what this primary's heartbeats say about whether a replica could take over. Returns true
 * if that answer has changed. */
bool successor_review(struct cluster *cluster);
/* Call it after the review that precedes a round of heartbeats. */
void successor_on_round(struct cluster *cluster);
/* Returns the offset that a replica needs to take over after a crash of this primary, or 0 if that
 * is the successor's offset. */
uint64_t successor_present_offset(const struct cluster *cluster);
/* Returns where this node's last write ends. A replica that lacks only later PINGs has all data. */
uint64_t successor_written_offset(const struct cluster *cluster);

#endif
