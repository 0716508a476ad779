/* The in-sync set of this node's shard, for the node that runs synchronous commands: read-only.
 *
 * The core keeps the set. The node sees the acknowledgements, so it decides when the set changes,
 * and gives ORDER_SET_IN_SYNC with the whole set that it wants:
 *
 * - To add a replica, the node first includes it in all barriers, pending ones too, and waits until
 *   it has acknowledged the offset of that moment. From the order on it is in `awaited`.
 * - A process that is to be removed stays in `awaited` until the commit.
 *
 * The order is answered at once. OK means that the change is requested, not that it is made: when
 * `is_changing` is false again, the node looks at `committed` and decides anew. */
#ifndef EIR_CLUSTER_IN_SYNC_VIEW_H
#define EIR_CLUSTER_IN_SYNC_VIEW_H

#include "cluster/consensus/processes.h"

struct cluster;

/* The view of the in-sync set changes only in a step that has the effect CLUSTER_CHANGED. */
struct in_sync_view {
    /* cluster-sync-copies as committed; it counts the primary. 0: off, or not in consensus mode. */
    unsigned copies;
    /* cluster-sync-copies is on, and this process is a primary whose tenure has started. It may
     * still lack a lease. */
    bool is_primary;
    /* Identifies this process's period as primary; valid if `is_primary`. A wait for the in-sync
     * set to acknowledge writes must complete in the period in which it began. */
    uint64_t tenure;
    bool is_changing; /* a change of the in-sync set is pending; a second one would be refused */
    /* The in-sync set in the committed metadata. While it has fewer than `copies` processes, no
     * synchronous command is confirmed. */
    struct processes committed;
    /* The processes that must acknowledge before a synchronous command is answered: the committed
     * in-sync set, and those whose addition to the set may still be committed. `committed` and
     * `awaited` include the primary, unless they are empty. */
    struct processes awaited;
};

void cluster_in_sync_view(const struct cluster *cluster, struct in_sync_view *view);
/* Returns the identity of this process. A replica names it in the replication handshake. CLUSTER
 * RESET changes it. */
struct process cluster_process(const struct cluster *cluster);
/* Whether a replica's process may be added to the in-sync set. False if it is no member of the
 * shard, has restarted, or is about to leave. The answer may change in any step of the cluster
 * core. */
bool cluster_may_add_in_sync(const struct cluster *cluster, const struct process *process);
/* Returns the size of the committed in-sync set of the shard that `node` is in; 0 if there is no
 * such set. */
unsigned cluster_in_sync_count(const struct cluster *cluster, const struct node_id *node);
/* Whether nodes.conf may still state that the AOF holds every acknowledged write. That statement
 * can outlast a change of the AOF's options. The result may change in any step of the core. */
bool cluster_vouches_for_aof(const struct cluster *cluster);
/* For /ready: whether this node should be in its shard's in-sync set, and is not yet, although the
 * set has room. */
bool cluster_awaits_in_sync(const struct cluster *cluster);

#endif
