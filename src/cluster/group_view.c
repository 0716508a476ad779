/* Consensus mode as this node sees it: reads for replies and checkers. Changes nothing. */
#include "cluster/group_view.h"

#include "cluster/group/internal.h"

static const char *reason_of(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->standing == STANDING_PREPARED) return "the nodes are switching to consensus mode";
    if (group->is_applicant) return "this node waits to be admitted by the consensus leader";
    if (group->standing != STANDING_IN) return group->reason;
    if (group_find_saying(cluster, GROUP_SAYS_YES) != NULL)
        return "a node has cluster-consensus yes";
    if (group_find_saying(cluster, GROUP_IS_WITNESS) != NULL) return "the cluster has a witness";
    return cluster->cluster_id != 0 ? "the cluster has formed itself" : "it was switched on";
}

static bool hears_leader(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer)
    {
        if (group_peer_says(cluster, peer, GROUP_HAS_LEADER) &&
            !group_peer_is_silent(cluster, peer))
            return true;
    }
    return false;
}

/* Whether this node is a spare while a shard lacks a replica. It must not report ready until the
 * planner has made it a replica. Otherwise a rolling restart would go on to the next node, which
 * could be the only one with that shard's data. */
static bool is_missed_as_replica(const struct cluster *cluster)
{
    const struct peer *me = cluster->me;
    if (!group_has_shape(cluster) || !peer_is_primary(me) || peer_is_owner(me)) return false;
    const struct metadata *metadata = group_metadata(cluster);
    const struct metadata_member *member = metadata_find_member(metadata, &me->id);
    if (member == NULL || member->is_witness || member->is_draining) return false;
    PEERS_EACH(cluster, peer)
    {
        if (peer_is_owner(peer) && peer->replica_count < metadata->shape.wanted.replicas)
            return true;
    }
    return false;
}

static bool is_voter_gone(const struct cluster *cluster, const struct voter_identity *voter)
{
    const struct metadata_member *member =
        metadata_find_member(cluster->group->committed.metadata, &voter->node);
    return member == NULL || member->identity.store_id != voter->store_id || member->is_succeeded ||
           group_find_successor(cluster, member) != NULL;
}

void cluster_group_view(const struct cluster *cluster, struct group_view *view)
{
    const struct group *group = cluster->group;
    *view = (struct group_view){ .mode = cluster->mode->kind, .reason = reason_of(cluster) };
    view->recoveries = group->recoveries;
    view->paused_tenure = group->paused_tenure;
    view->is_applicant = group->is_applicant || joining_is_awaited(cluster);
    view->hears_leader = view->is_applicant && hears_leader(cluster);
    if (!group_is_active(group)) return;
    view->group_number = group->number;
    view->rescue_ballot = group->rescue.promised;
    view->silence_ms = group_silence_ms(cluster);
    view->store = group->core != NULL ? consensus_view(group->core).store : NULL;
    const struct consensus_value *value = group->committed.value;
    if (value == NULL) return;
    view->metadata = group->committed.metadata;
    const struct metadata_member *member = metadata_find_member(view->metadata, &cluster->me->id);
    view->is_member = member != NULL && member->identity.store_id == group->store_id;
    view->has_quorum = group_has_quorum(cluster);
    view->is_started = group_is_started(cluster);
    if (view->has_quorum) view->leader = view->metadata->leader;
    view->term = value->stamp.term;
    view->version = value->stamp.version;
    /* Without a quorum, show the voters that are needed to elect a leader. That list may differ
     * from the committed one, because it can come from a proposal that was never committed. */
    const struct voter_config *config =
        view->has_quorum ? &value->config : group_electing_config(cluster);
    view->voter_count = config->count;
    view->awaits_succession = names_has_predecessor(cluster) || is_missed_as_replica(cluster);
    COVERAGE_MARK("spare-is-missed-as-replica", view->awaits_succession &&
                                                    !names_has_predecessor(cluster) &&
                                                    cluster->options.member_name[0] != 0);
    for (unsigned i = 0; i < config->count; i++) {
        const struct voter_identity *voter = &config->voters[i];
        view->voters[i].id = voter->node;
        view->voters[i].is_reachable =
            !group_peer_is_silent(cluster, group_find_voter(cluster, voter));
        view->voters_reachable += view->voters[i].is_reachable;
        view->awaits_succession |= !view->voters[i].is_reachable && is_voter_gone(cluster, voter);
    }
}
