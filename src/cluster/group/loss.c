/* A shard whose primary will not return: recovery by a replica, and known loss.
 *
 * Once every other node of the shard is heard or has vanished, nothing newer can turn up. The
 * replica with the highest position then takes over, however old its data are (election/). If none
 * has data, or none has the keys that were moved here, the loss is known. The shard then waits for
 * CLUSTER SERVE-EMPTY, unless the cluster is a cache. A primary that returns empty under its own
 * node id finds the same in its restart check (election/lineage.c). */
#include "cluster/group/internal.h"
#include "cluster/liveness/rules.h"

bool loss_member_has_vanished(const struct cluster *cluster, const struct metadata_member *member)
{
    if (member->is_succeeded) return true;
    const struct peer *successor = group_find_successor(cluster, member);
    return successor != NULL && !node_id_equal(&successor->id, &member->identity.node);
}

static bool accepts_loss(const struct cluster *cluster)
{
    const struct metadata *metadata = group_metadata(cluster);
    return metadata != NULL && metadata_accepts_loss(metadata);
}

bool loss_is_given_up(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == NULL || !accepts_loss(cluster)) return false;
    if (!group_peer_is_silent(cluster, peer) || group_peer_is_incapable(cluster, peer))
        return false;
    time_ms heard_ms = MAX(MAX(peer->data_received_ms, peer->answered_ms), peer->created_ms);
    return cluster->now_ms - MAX(heard_ms, cluster->group->began_ms) >= LOSS_PATIENCE_MS;
}

static bool is_awaited(const struct cluster *cluster, const struct peer *peer)
{
    const struct metadata_member *member = metadata_find_member(group_metadata(cluster), &peer->id);
    return member != NULL && !loss_member_has_vanished(cluster, member) &&
           !loss_is_given_up(cluster, peer);
}

static bool is_other_replica(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && peer != cluster->me->primary && peer->is_member &&
           peers_share_shard(peer, cluster->me);
}

static bool is_heard(const struct peer *peer)
{
    return peer_is_connected(peer) && peer_is_healthy(peer);
}

/* A takeover without data is forced, so this node's own view of the primary is not enough. */
static bool is_primary_lost(struct cluster *cluster, const struct metadata_shard *shard)
{
    struct peer *primary = cluster->me->primary;
    if (primary == NULL || !node_id_equal(&primary->id, &shard->primary.node)) return false;
    const struct metadata_member *member =
        metadata_find_member(group_metadata(cluster), &primary->id);
    if (member == NULL) return true;
    if (!member->is_succeeded) return peer_is_failed(primary) && loss_is_given_up(cluster, primary);
    /* A node that has just joined has never heard that one, and would wait for a node timeout. */
    if (group_peer_is_silent(cluster, primary)) failure_declare(cluster, primary);
    return true;
}

static bool is_recovery(struct cluster *cluster, const struct metadata_shard *shard)
{
    if (!is_primary_lost(cluster, shard)) return false;
    PEERS_EACH(cluster, peer)
    {
        if (is_other_replica(cluster, peer) && !is_heard(peer) && is_awaited(cluster, peer))
            return false;
    }
    return true;
}

/* --- known loss --- */

struct copies {
    bool are_all_known;
    bool has_any, has_whole;
    bool is_mine_best; /* of those that may take over by themselves */
};

static void add_copy(struct copies *copies, const struct position *position,
                     const struct metadata_shard *shard)
{
    struct shard_position reached = { position->epoch.config_epoch, position->offset };
    copies->has_any |= position->exists;
    copies->has_whole |= position->exists && position_reaches(reached, shard->minimum);
}

static struct copies find_copies(const struct cluster *cluster, const struct metadata_shard *shard)
{
    struct copies copies = { .are_all_known = cluster->positions.has_facts,
                             .is_mine_best = !cluster->options.replica_no_failover };
    struct position mine = position_of_me(cluster);
    add_copy(&copies, &mine, shard);
    PEERS_EACH(cluster, peer)
    {
        if (!is_other_replica(cluster, peer) || !is_heard(peer)) continue;
        const struct position_report *report = position_report_find(cluster, peer);
        copies.are_all_known &= report != NULL;
        if (report == NULL) continue;
        add_copy(&copies, &report->position, shard);
        int order = position_compare(&report->position, &mine);
        if (order == 0) order = node_id_compare(&cluster->me->id, &peer->id);
        /* Even a replica that will not stand keeps its data from being replaced by fewer. */
        bool may_stand = report->position.exists || !(peer->flags & NODE_NOFAILOVER);
        copies.is_mine_best &= order < 0 || !may_stand;
    }
    return copies;
}

static bool is_taking_over(const struct cluster *cluster)
{
    return cluster->election.state != ELECTION_IDLE && cluster->election.kind != ELECTION_FAILURE;
}

static void take_over(struct cluster *cluster, const char *cause)
{
    cluster_emit(cluster, EVENT_LOSS_ACCEPTED, .cause = cause,
                 .slots = event_slot_set(peer_slots(cluster, cluster->me->primary)));
    election_start_manual(cluster, ELECTION_FORCED, TAKEOVER_LOST_DATA,
                          cluster->now_ms + cluster->options.manual_failover_timeout_ms);
}

static void set_known(struct cluster *cluster, bool is_known)
{
    if (cluster->group->is_loss_known != is_known) cluster_changed(cluster);
    cluster->group->is_loss_known = is_known;
}

static void review_copies(struct cluster *cluster, const struct metadata_shard *shard)
{
    struct copies copies = find_copies(cluster, shard);
    bool was_known = cluster->group->is_loss_known;
    bool is_lost = copies.are_all_known && !copies.has_whole;
    set_known(cluster, is_lost);
    if (!is_lost || is_taking_over(cluster) || cluster->terms.may_be_promoted) return;
    if (cluster->terms.accepts_loss) {
        if (copies.is_mine_best) take_over(cluster, "cluster-accept-loss is yes");
    } else if (!was_known) {
        cluster_emit(cluster, EVENT_LOSS_KNOWN,
                     .slots = event_slot_set(peer_slots(cluster, cluster->me->primary)),
                     .cause = copies.has_any
                                  ? "their primary is gone, and no replica has all slots' keys"
                                  : "their primary is gone, and no replica has data");
    }
}

void loss_review(struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    cluster->terms.accepts_loss = accepts_loss(cluster);
    cluster->terms.is_recovery = shard != NULL && peer_is_replica(cluster->me) &&
                                 !peer_needs_in_sync(cluster->me) && is_recovery(cluster, shard);
    /* Without a quorum a replica may not know the shard's primary, or all its nodes. */
    bool needs_primary = cluster->terms.is_recovery && group_has_quorum(cluster) &&
                         peer_is_failed(cluster->me->primary) &&
                         cluster->me->primary->slot_count > 0 &&
                         node_id_is_none(&shard->successor.node);
    if (needs_primary)
        review_copies(cluster, shard);
    else
        set_known(cluster, false);
}

bool loss_on_serve_empty(struct cluster *cluster, struct cluster_answer *answer)
{
    if (!group_is_loss_known(cluster)) return false;
    take_over(cluster, "CLUSTER SERVE-EMPTY was run");
    group_review_soon(cluster);
    *answer = (struct cluster_answer){ .text = "OK" };
    return true;
}

bool group_is_loss_known(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->recovery.is_loss_known) return true;
    return group->is_loss_known && group->standing == STANDING_IN && cluster->me->primary != NULL;
}
