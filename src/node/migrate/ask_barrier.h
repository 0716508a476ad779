/* The ASK barrier: a primary sends no client to the target of an open slot until its replicas know
 * why.
 *
 * A replica that has not got the SETSLOT, or the DEL of a key that has left, serves that key itself
 * if it takes over. What a client had written at the target meanwhile would be overwritten by the
 * next MIGRATE. So ASK waits, mostly for one round trip. */
#ifndef EIR_NODE_MIGRATE_ASK_BARRIER_H
#define EIR_NODE_MIGRATE_ASK_BARRIER_H

#include "base/units.h"
#include "node/core/commit.h"

/* How long the source waits for a replica of its own, and one WAIT for those of the target. */
#define REPLICA_PATIENCE_MS 1000

struct node;

/* All zero: it is down. */
struct ask_barrier {
    bool is_up;
    bool has_offset;
    struct commit_goal goal;
    time_ms raised_ms;
    time_ms lease_until_ms; /* as it was when the patience ended */
};

/* This turn has written something that changes which keys get ASK. */
void ask_barrier_raise(struct node *node);
/* While it is up, and when all that was written is in the stream. */
void ask_barrier_turn(struct node *node);

#endif
