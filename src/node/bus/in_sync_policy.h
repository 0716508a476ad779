/* When a primary adds replicas to its in-sync set and removes them: a pure decision. */
#ifndef EIR_NODE_BUS_IN_SYNC_POLICY_H
#define EIR_NODE_BUS_IN_SYNC_POLICY_H

#include "base/units.h"
#include "cluster/consensus/processes.h"

/* A replica that is online and has named its process. */
struct copy_facts {
    struct process process;
    int64_t offset;    /* the offset that the replica has acknowledged, as it counts for barriers */
    time_ms delay_ms;  /* for how long the replica has left a barrier unacknowledged */
    bool may_be_added; /* the cluster core would let this replica join the in-sync set */
};

struct in_sync_facts {
    time_ms now_ms;
    time_ms silence_ms; /* the heartbeat timeout */
    unsigned copies;    /* cluster-sync-copies; not 0 */
    int64_t offset;     /* the end of the replication stream */
    struct process myself;
    struct processes committed;
    unsigned replica_count;
    struct copy_facts replicas[2 * IN_SYNC_MAX];
};

/* A replica on its way into the in-sync set. */
struct in_sync_candidate {
    struct process process;
    bool is_joining; /* barriers wait for the replica; false: its lag is being measured */
    int64_t offset;  /* what the replica has been asked to acknowledge */
    time_ms asked_ms;
};

/* The state that a primary keeps between decisions about its in-sync set. It is all zero at the
 * start of a tenure. */
struct in_sync_policy {
    unsigned count;
    struct in_sync_candidate candidates[IN_SYNC_MAX];
};

struct in_sync_decision {
    /* Replicas that are joining the in-sync set. Barriers must wait for them from now on, even
     * before the primary requests the new set, `wanted`. */
    struct processes joining;
    struct processes wanted; /* equal to the committed set if there is nothing to request */
    /* A new barrier is needed, to test the replicas that may join the in-sync set. */
    bool needs_barrier;
};

void in_sync_decide(struct in_sync_policy *policy, const struct in_sync_facts *facts,
                    struct in_sync_decision *decision);
/* The members that synchronous commands can count on, the primary included. */
unsigned in_sync_count_present(const struct in_sync_facts *facts);

#endif
