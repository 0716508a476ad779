/* The ASK barrier: a primary redirects no client to the target of an open slot until its replicas
 * have the write that causes the redirect.
 *
 * A replica that lacks the SETSLOT, or the DEL of a migrated key, serves that key itself if it
 * takes over. The next MIGRATE would then overwrite what a client had written at the target. So ASK
 * waits, usually for one round trip. */
#ifndef EIR_NODE_MIGRATE_ASK_BARRIER_H
#define EIR_NODE_MIGRATE_ASK_BARRIER_H

#include "base/units.h"
#include "node/core/commit.h"

/* How long the source of a key migration waits for its own replicas to acknowledge. It is also the
 * longest timeout of the WAIT for the target's replicas. */
#define REPLICA_ACK_TIMEOUT_MS 1000

struct node;

/* The state of a primary that delays ASK redirects until its replicas have the write that causes
 * them. All zero means that nothing waits. */
struct ask_barrier {
    bool is_up;
    bool has_offset;
    struct commit_goal goal;
    time_ms raised_ms;
    /* The expiry time that this primary's lease had when its wait for the replicas'
     * acknowledgements timed out. */
    time_ms lease_until_ms;
};

/* Call when this turn has written something that changes which keys get ASK. */
void ask_barrier_raise(struct node *node);
/* Checks whether ASK redirects must still wait for the replicas. Call it in each turn while they
 * do, after the turn's writes are in the replication stream. */
void ask_barrier_turn(struct node *node);

#endif
