/* The barriers that are in the replication stream and have not passed yet, oldest first: a queue of
 * bounded size, for commit.c. */
#ifndef EIR_NODE_CORE_BARRIERS_H
#define EIR_NODE_CORE_BARRIERS_H

#include "base/units.h"

/* The capacity of the queue of barriers. Each turn may add a barrier, which stays for one round
 * trip to the replicas, so this is enough for a round trip of 10 ms at 100,000 turns a second. */
#define BARRIERS_MAX 1024

struct barrier {
    uint64_t number; /* the engine's number for this barrier (engine/wait/uncommitted.h) */
    int64_t offset;  /* what the in-sync copies must acknowledge */
    time_ms sent_ms; /* TIME_NEVER: the turn that appended the barrier has not ended */
};

/* A zeroed struct is an empty queue of barriers. */
struct barriers {
    struct barrier *ring; /* owned; NULL until it is needed */
    size_t first, count;
};

void barriers_fini(struct barriers *barriers);
/* Adds a barrier. If the queue is full, the new barrier replaces the last, whose replies then wait
 * a little longer. */
void barriers_add(struct barriers *barriers, uint64_t number, int64_t offset);
/* Records when the last barrier was sent. Call this in the next turn, because a long turn of this
 * node must not count as a delay of its replicas. */
void barriers_mark_sent(struct barriers *barriers, time_ms now_ms);
/* Removes the barriers up to the offset, and returns the number of the last of them; 0: none. */
uint64_t barriers_take_until(struct barriers *barriers, int64_t offset);
/* For how long the oldest barrier above this offset has been waiting; 0: there is none. */
time_ms barriers_delay_ms(const struct barriers *barriers, int64_t offset, time_ms now_ms);

#endif
