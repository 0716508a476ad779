/* The in-sync set of this node's shard: the primary's requests to change it, and a replica's
 * requests to leave it.
 *
 * The node layer sees the replicas' acknowledgements, and says which in-sync set it wants
 * (in_sync_view.h). A duplicate of that request may still be committed until the shard's revision
 * has changed. Until then, synchronous commands wait for the members of both the committed and the
 * requested set. */
#include "cluster/group/internal.h"

unsigned in_sync_copies(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    bool has_value = group->standing == STANDING_IN && group->committed.metadata != NULL;
    return has_value ? metadata_sync_copies(group->committed.metadata) : 0;
}

bool in_sync_is_changing(const struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    return shard != NULL && shard->revision == cluster->group->in_sync.wanted_revision;
}

void in_sync_on_commit(struct cluster *cluster)
{
    const struct metadata *metadata = group_metadata(cluster);
    struct in_sync_state *state = &cluster->group->in_sync;
    PEERS_EACH(cluster, peer)
    {
        const struct metadata_member *member =
            metadata != NULL ? metadata_find_member(metadata, &peer->id) : NULL;
        bool has_shard = member != NULL && member->shard != NO_SHARD;
        peer->has_in_sync_set = has_shard && metadata->shards[member->shard].has_in_sync_set;
        peer->in_sync_incarnation = has_shard ? member->in_sync_incarnation : 0;
    }
    struct processes before = state->committed;
    const struct metadata_shard *shard = group_my_shard(cluster);
    state->committed.count = 0;
    if (shard != NULL) in_sync_set_read(metadata, shard, &state->committed);
    if (processes_equal(&before, &state->committed) || !cluster->me->has_in_sync_set) return;
    /* Only replicas log the in-sync set here; a primary logs each change of it elsewhere. */
    if (cluster->me->primary == NULL || !peer_has_slots(cluster->me->primary)) return;
    cluster_emit(cluster, EVENT_IN_SYNC_CHANGED, .count = state->committed.count,
                 .total = in_sync_copies(cluster),
                 .cause = peer_is_in_sync(cluster, cluster->me) ? "is one of them"
                                                                : "is not among them");
}

/* --- the primary --- */

bool in_sync_may_add(const struct cluster *cluster, const struct process *process)
{
    const struct peer *peer = peers_find(cluster, &process->node);
    const struct metadata_shard *shard = group_my_shard(cluster);
    if (peer == NULL || shard == NULL) return false;
    if (metadata_shard_of(group_metadata(cluster), &process->node) != shard) return false;
    /* An in-sync set (the nodes that must acknowledge synchronous writes) cannot protect keys that
     * MIGRATE is moving. So do not create a shard's first set while a slot is migrating or
     * importing. */
    if (!shard->has_in_sync_set && cluster->move_count > 0) return false;
    if (peer == cluster->me) return process->incarnation == cluster->incarnation;
    return peer->incarnation == process->incarnation &&
           !group_peer_says(cluster, peer, GROUP_IS_STOPPING) &&
           !group_peer_says(cluster, peer, GROUP_IS_RESETTING);
}

static const char *obstacle_to(const struct cluster *cluster, const struct processes *wanted)
{
    if (in_sync_copies(cluster) == 0 || !group_is_started(cluster))
        return "this node is no primary with cluster-sync-copies";
    if (in_sync_is_changing(cluster)) return "another change is in doubt";
    for (unsigned i = 0; i < wanted->count; i++)
        if (!processes_have(&cluster->group->in_sync.committed, &wanted->items[i]) &&
            !in_sync_may_add(cluster, &wanted->items[i]))
            return "a process cannot be added now";
    return in_sync_set_obstacle(group_metadata(cluster), group_my_shard(cluster), wanted);
}

void group_on_in_sync_order(struct cluster *cluster, const struct cluster_order *order,
                            struct cluster_answer *answer)
{
    struct in_sync_state *state = &cluster->group->in_sync;
    const char *obstacle = obstacle_to(cluster, order->in_sync);
    if (obstacle != NULL) {
        order_refuse(answer, "ERR The in-sync set is not changed: %s", obstacle);
        return;
    }
    order_confirm(answer, "OK");
    if (processes_equal(order->in_sync, &state->committed)) return;
    state->wanted = *order->in_sync;
    state->wanted_revision = group_my_shard(cluster)->revision;
    cluster_changed(cluster);
    group_review_soon(cluster);
}

/* --- a replica --- */

bool in_sync_can_be_left(const struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    if (shard == NULL || !peer_is_replica(cluster->me) || cluster->me->in_sync_incarnation == 0)
        return false;
    /* A replica stays in the in-sync set while its shard has no primary: no write waits for it
     * then, and its data may be needed. */
    return shard->state == SHARD_SERVING && !peer_is_failed(cluster->me->primary) &&
           in_sync_set_can_spare(group_metadata(cluster), &cluster->me->id);
}

static void review_leaving(struct cluster *cluster, const struct metadata_shard *shard)
{
    bool is_leaving =
        cluster->facts.is_stopping || cluster->now_ms < cluster->group->resetting_until_ms;
    if (!is_leaving || !in_sync_can_be_left(cluster)) {
        request_withdraw(cluster, PURPOSE_IN_SYNC);
        return;
    }
    /* Tell the primary that this node is leaving, or it would add it to the in-sync set again. */
    if (!request_is_open(cluster, PURPOSE_IN_SYNC)) status_send(cluster, cluster->me->primary);
    request_submit(cluster, PURPOSE_IN_SYNC,
                   &(struct metadata_request){ .type = REQUEST_LEAVE_IN_SYNC,
                                               .shard = request_name(shard),
                                               .node = cluster->me->id });
}

void in_sync_review(struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    if (shard == NULL) return;
    if (in_sync_is_changing(cluster))
        request_submit(cluster, PURPOSE_IN_SYNC,
                       &(struct metadata_request){ .type = REQUEST_SET_IN_SYNC,
                                                   .shard = request_name(shard),
                                                   .in_sync = cluster->group->in_sync.wanted });
    else
        review_leaving(cluster, shard);
}
