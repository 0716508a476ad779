/* A voter that shuts down: it may never return, so it first makes sure that the others can do
 * without it. A replica first leaves the in-sync set, so that no barrier waits for it.
 *
 * Its status says that it stops. If the other running voters are a majority, nothing needs to
 * change but the leader. If they are not, the leader removes it while it can still vote for that
 * (consensus/voter_choice.c), unless the one node that remains could not serve alone.
 *
 * A primary that was not replaced also waits until the voters have heard that status. Otherwise
 * they would take its exit for a crash, and give it up after a minute (tenure_watch.c). */
#include "cluster/group/internal.h"

#define LEAVING_MS 2000
#define LOOK_MS    5

void stopping_begin(struct cluster *cluster)
{
    cluster->group->leaving_ms = cluster->now_ms;
    group_review_soon(cluster);
}

static bool is_running(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && !group_peer_is_silent(cluster, peer) &&
           !group_peer_says(cluster, peer, GROUP_IS_STOPPING);
}

/* Whether a majority of the voters will still run, with metadata as new as this node's, after this
 * node stops. Only status messages received since its shutdown began count. Otherwise two voters
 * that stop together could each count on the other. */
static bool others_are_majority(struct cluster *cluster, const struct voter_config *config,
                                time_ms since_ms)
{
    unsigned running = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct peer *voter = group_find_voter(cluster, &config->voters[i]);
        running += is_running(cluster, voter) && voter->group.status_ms >= since_ms &&
                   voter->group.version >= group_version(cluster);
    }
    return running >= voter_config_majority(config);
}

/* Whether the voters could lose their majority if this node stopped. A proposed change of the
 * voters cannot be withdrawn, so the proposed set must keep a majority too. This node's vote is
 * also needed if it hears all voters but the leader does not: the leader may be proposing to remove
 * one. */
static bool is_vote_needed(struct cluster *cluster, time_ms since_ms)
{
    const struct voter_identity *identity = consensus_view(cluster->group->core).leader;
    const struct peer *leader = identity != NULL ? group_find_voter(cluster, identity) : NULL;
    if (peer_is_voter(cluster->me) && group_hears_all(cluster) && is_running(cluster, leader) &&
        !group_peer_says(cluster, leader, GROUP_HEARS_ALL))
        return true;
    return !others_are_majority(cluster, group_config(cluster), since_ms) ||
           !others_are_majority(cluster, group_electing_config(cluster), since_ms);
}

static bool has_running_member(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer)
    if (peer->is_member && !peer->is_witness && is_running(cluster, peer)) return true;
    return false;
}

static bool can_others_go_on(const struct cluster *cluster)
{
    unsigned running = 0;
    PEERS_EACH(cluster, peer) running += peer->is_member && is_running(cluster, peer);
    return running > 1 || cluster->size <= 1 || group_config(cluster)->count < VOTERS_FLOOR;
}

static bool have_voters_answered(const struct cluster *cluster, time_ms since_ms)
{
    const struct voter_config *config = group_config(cluster);
    for (unsigned i = 0; i < config->count; i++) {
        const struct peer *voter = group_find_voter(cluster, &config->voters[i]);
        if (is_running(cluster, voter) && voter->group.status_ms < since_ms) return false;
    }
    return true;
}

static bool is_needed(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (group->standing != STANDING_IN || group_config(cluster) == NULL) return false;
    if (cluster->now_ms - group->leaving_ms >= LEAVING_MS || duplicate_id_is_out(cluster))
        return false;
    /* Delay the shutdown while the metadata file is being saved. If nodes.conf were newer than that
     * file, the cluster could not use the file to recover from the loss of most voters. */
    if (group->saves_running > 0) return true;
    status_ask_voters(cluster, 2 * LOOK_MS);
    if (peer_is_owner(cluster->me) && !have_voters_answered(cluster, group->leaving_ms))
        return true;
    if (!group_has_quorum(cluster) || !has_running_member(cluster)) return false;
    if (in_sync_can_be_left(cluster) && cluster->now_ms - group->leaving_ms < LEAVING_MS / 2)
        return true;
    if (is_vote_needed(cluster, group->leaving_ms)) return can_others_go_on(cluster);
    if (!consensus_view(group->core).is_leader) return false;
    const struct voter_config *config = group_config(cluster);
    for (unsigned i = 0; i < config->count; i++)
        if (is_running(cluster, group_find_voter(cluster, &config->voters[i])))
            core_hand_over(cluster, &config->voters[i]);
    return true;
}

/* Whether CLUSTER RESET must still wait. A reset destroys the node's metadata file, so the node
 * first stops being a voter, no matter which other voters run. A replica also leaves the in-sync
 * set. */
bool stopping_holds_reset(struct cluster *cluster, time_ms began_ms)
{
    struct group *group = cluster->group;
    bool has_begun = group->resetting_until_ms == began_ms + LEAVING_MS;
    if (!has_begun && !peer_is_voter(cluster->me) && !in_sync_can_be_left(cluster)) return false;
    if (cluster->now_ms >= began_ms + LEAVING_MS) return false;
    if (!group_has_quorum(cluster) || !has_running_member(cluster)) return false;
    if (!has_begun) group_review_soon(cluster);
    group->resetting_until_ms = began_ms + LEAVING_MS;
    status_ask_voters(cluster, 2 * LOOK_MS);
    return peer_is_voter(cluster->me) || in_sync_can_be_left(cluster) ||
           is_vote_needed(cluster, began_ms);
}

void stopping_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    if (!cluster->facts.is_stopping) group->leaving_ms = 0;
    if (group->leaving_ms == 0) return;
    if (is_needed(cluster)) {
        group_review_at(cluster, cluster->now_ms + LOOK_MS);
        return;
    }
    group->leaving_ms = 0;
    effects_add(cluster, CLUSTER_HANDED_OVER);
}
