/* The in-sync set of this node's shard, as the node reads it. Changes nothing. */
#include "cluster/in_sync_view.h"

#include "cluster/group/internal.h"

void cluster_in_sync_view(const struct cluster *cluster, struct in_sync_view *view)
{
    const struct in_sync_state *state = &cluster->group->in_sync;
    view->copies = in_sync_copies(cluster);
    view->is_primary = view->copies > 0 && group_is_started(cluster);
    view->tenure = view->is_primary ? group_my_shard(cluster)->primary.version : 0;
    view->is_changing = view->is_primary && in_sync_is_changing(cluster);
    view->committed.count = view->awaited.count = 0;
    if (view->copies == 0) return;
    view->committed = view->awaited = state->committed;
    if (!view->is_changing || IS_PLANTED(cluster, PLANT_ADDITION_AFTER_COMMIT)) return;
    if (IS_PLANTED(cluster, PLANT_REMOVAL_BEFORE_COMMIT)) view->awaited.count = 0;
    for (unsigned i = 0; i < state->wanted.count; i++)
        processes_add(&view->awaited, &state->wanted.items[i]);
}

struct process cluster_process(const struct cluster *cluster)
{
    return (struct process){ cluster->me->id, cluster->incarnation };
}

bool cluster_vouches_for_aof(const struct cluster *cluster)
{
    return durability_is_vouching(cluster);
}

bool cluster_may_add_in_sync(const struct cluster *cluster, const struct process *process)
{
    return in_sync_may_add(cluster, process);
}

unsigned cluster_in_sync_count(const struct cluster *cluster, const struct node_id *node)
{
    const struct metadata *metadata = in_sync_copies(cluster) > 0 ? group_metadata(cluster) : NULL;
    const struct metadata_shard *shard =
        metadata != NULL ? metadata_shard_of(metadata, node) : NULL;
    return shard != NULL ? in_sync_set_count(metadata, shard) : 0;
}

/* Whether this node still waits to join its shard's in-sync set, and so is not ready. A shard with
 * fewer nodes than cluster-sync-copies gets no such set, and its nodes do not wait: the missing
 * nodes may be started only once the existing nodes report ready. */
bool cluster_awaits_in_sync(const struct cluster *cluster)
{
    const struct peer *primary = peer_shard_primary(cluster->me);
    unsigned copies = in_sync_copies(cluster);
    if (copies == 0 || !peer_has_slots(primary) || peer_is_in_sync(cluster, cluster->me))
        return false;
    if (!cluster->me->has_in_sync_set) return primary->replica_count + 1u >= copies;
    return cluster->group->in_sync.committed.count < IN_SYNC_MAX;
}
