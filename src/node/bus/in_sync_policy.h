/* When a primary adds replicas to its in-sync set and removes them: a pure decision. */
#ifndef EIR_NODE_BUS_IN_SYNC_POLICY_H
#define EIR_NODE_BUS_IN_SYNC_POLICY_H

#include "base/units.h"
#include "cluster/consensus/processes.h"

/* What a primary knows of a replica that is online and has said which node, and which run of that
 * node, it is. */
struct copy_facts {
    struct process process;
    int64_t offset; /* the replica's acknowledged offset, as counted for synchronous writes */
    /* For how long the replica has not acknowledged a barrier, an offset that synchronous replies
     * wait for. */
    time_ms delay_ms;
    bool may_be_added; /* the cluster core would let this replica join the in-sync set */
};

struct in_sync_facts {
    time_ms now_ms;
    time_ms silence_ms; /* the heartbeat timeout */
    unsigned copies;    /* the value of the option cluster-sync-copies; never 0 */
    int64_t offset;     /* this primary's current replication offset */
    struct process myself;
    struct processes committed;
    unsigned replica_count;
    struct copy_facts replicas[2 * IN_SYNC_MAX];
};

/* A replica that is a candidate for the in-sync set: the nodes that must acknowledge each
 * synchronous write. */
struct in_sync_candidate {
    struct process process;
    /* True if synchronous writes already wait for this replica; false while its lag is only being
     * measured. */
    bool is_joining;
    int64_t offset; /* the replication offset that the replica has been asked to acknowledge */
    time_ms asked_ms;
};

/* The state that a primary keeps between decisions about its in-sync set. It is all zero at the
 * start of a tenure. */
struct in_sync_policy {
    unsigned count;
    struct in_sync_candidate candidates[IN_SYNC_MAX];
};

struct in_sync_decision {
    /* Replicas that are joining the in-sync set. Synchronous replies must wait for their
     * acknowledgements from now on, even before the primary requests the new set, `wanted`. */
    struct processes joining;
    struct processes wanted; /* the in-sync set to request; the committed set if nothing changes */
    /* A new barrier (a mark in the replication stream that replicas acknowledge) is needed, to test
     * the replicas that may join the in-sync set. */
    bool needs_barrier;
};

void in_sync_decide(struct in_sync_policy *policy, const struct in_sync_facts *facts,
                    struct in_sync_decision *decision);
/* Returns how many members of the in-sync set are available for synchronous commands, the primary
 * included. */
unsigned in_sync_count_present(const struct in_sync_facts *facts);

#endif
