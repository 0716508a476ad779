/* A bounded queue of the pending barriers, oldest first, for commit.c. A barrier is a marker in the
 * replication stream that the whole in-sync set must acknowledge before synchronous replies are
 * sent. */
#ifndef EIR_NODE_CORE_BARRIERS_H
#define EIR_NODE_CORE_BARRIERS_H

#include "base/units.h"

/* The most barriers (markers in the replication stream) that can await acknowledgement. A turn adds
 * at most one, so this covers a 10 ms round trip to replicas at 100,000 turns a second. */
#define BARRIERS_MAX 1024

struct barrier {
    /* The engine's number for this barrier, a marker in the replication stream that the in-sync set
     * must acknowledge. See engine/wait/uncommitted.h. */
    uint64_t number;
    int64_t offset; /* the replication offset that the in-sync set must acknowledge */
    /* When this request for acknowledgement was sent to the replicas; TIME_NEVER until the end of
     * the turn that appended it to the replication stream. */
    time_ms sent_ms;
};

/* A queue of barriers: markers in the replication stream that the in-sync replicas must
 * acknowledge. A zeroed struct is an empty queue. */
struct barriers {
    struct barrier *ring; /* owned; the queue's ring buffer; NULL until first used */
    size_t first, count;
};

void barriers_fini(struct barriers *barriers);
/* Queues a barrier: a replication offset that the in-sync set must acknowledge before synchronous
 * replies are sent. If the queue is full, the new barrier replaces the last, whose replies then
 * wait a little longer. */
void barriers_add(struct barriers *barriers, uint64_t number, int64_t offset);
/* Records when the last barrier (a request to acknowledge an offset) was sent to the replicas. Call
 * it in the turn after barriers_add, because a long turn of this node must not count as a delay of
 * its replicas. */
void barriers_mark_sent(struct barriers *barriers, time_ms now_ms);
/* Removes the barriers (marks in the replication stream that replicas must acknowledge) up to
 * `offset`. Returns the sequence number of the last one removed, or 0. */
uint64_t barriers_take_until(struct barriers *barriers, int64_t offset);
/* Returns how long the oldest barrier above `offset` has waited; 0: there is none. A barrier is a
 * point in the replication stream that the in-sync set must acknowledge. */
time_ms barriers_delay_ms(const struct barriers *barriers, int64_t offset, time_ms now_ms);

#endif
