/* Promotions: the requests of a replica that takes over and of a primary that has restarted, and
 * the primary's part in a planned failover.
 *
 * Who asks, and when, is decided as in classic mode (election/). This file only turns that into
 * requests. */
#include "cluster/group/recovery.h"

/* Whether this replica reaches enough voters to ask for promotion. A replica that reaches only the
 * leader could be promoted, but would get no lease. An automatic failover to it would drop the
 * primary's last writes, and serve nobody. */
static bool reaches_voters(const struct cluster *cluster, bool is_automatic)
{
    return group_has_quorum(cluster) &&
           (!is_automatic || group_hears_majority(cluster, group_electing_config(cluster)));
}

/* Returns why this replica must wait although it is eligible for promotion. */
static enum obstacle why_held_back(const struct cluster *cluster)
{
    if (peer_needs_in_sync(cluster->me))
        return cluster->positions.is_behind_stop ? OBSTACLE_BEHIND_STOP : OBSTACLE_NONE;
    bool is_loading = cluster->group->recovery.wait.reason == RECOVERY_AWAITS_LOADING;
    return is_loading ? OBSTACLE_SIBLING_LOADS : OBSTACLE_NONE;
}

enum obstacle promotion_obstacle(const struct cluster *cluster, bool is_automatic)
{
    if (group_my_shard(cluster) == NULL) return OBSTACLE_NO_METADATA;
    if (!reaches_voters(cluster, is_automatic)) return OBSTACLE_NO_QUORUM;
    if (is_automatic && why_held_back(cluster) != OBSTACLE_NONE) return why_held_back(cluster);
    return election_obstacle_to_request(cluster, is_automatic);
}

static void request_promotion(struct cluster *cluster, const struct metadata_shard *shard,
                              enum promotion_kind kind)
{
    struct metadata_request request = { .type = REQUEST_PROMOTE,
                                        .shard = request_name(shard),
                                        .node = cluster->me->id,
                                        .incarnation = cluster->incarnation,
                                        .promotion = kind };
    if (position_exists(cluster))
        request.position =
            (struct shard_position){ cluster->facts.epoch.config_epoch, cluster->facts.offset };
    cluster->group->paused_tenure = kind == PROMOTION_PLANNED ? shard->primary.version : 0;
    request_submit(cluster, PURPOSE_PROMOTION, &request);
}

/* --- a replica --- */

static bool has_all_writes(const struct cluster *cluster, const struct metadata_shard *shard)
{
    const struct offer *offer = &cluster->group->pause_offer;
    return node_id_equal(&offer->from, &shard->primary.node) &&
           node_id_equal(&offer->shard.id, &shard->id) &&
           offer->shard.revision == shard->revision && position_is_attached(cluster) &&
           cluster->facts.offset >= offer->offset;
}

static void review_replica(struct cluster *cluster, const struct metadata_shard *shard)
{
    struct group *group = cluster->group;
    const struct election *election = &cluster->election;
    if (election->state != ELECTION_IDLE) {
        bool has_quorum = reaches_voters(cluster, election->kind == ELECTION_FAILURE);
        if (!has_quorum) election_restart_ranks(cluster);
        if (election->kind == ELECTION_FAILURE && why_held_back(cluster) != OBSTACLE_NONE)
            election_hold_back(cluster);
        if (!has_quorum) status_ask_voters(cluster, TICK_MS);
        group_review_at(cluster, cluster->now_ms + TICK_MS);
    }
    bool is_wanted =
        election->state == ELECTION_REQUESTING && node_id_is_none(&shard->successor.node);
    if (is_wanted && election->kind == ELECTION_PAUSED) is_wanted = has_all_writes(cluster, shard);
    /* A primary that lost its data has asked this replica to take over. Ignore that request if the
     * shard's config epoch has risen since: while this replica hung, the primary may have stopped
     * waiting, and accepted writes. */
    if (election->reason == TAKEOVER_LOST_DATA)
        is_wanted &= shard->config_epoch <= election->lost_epoch;
    is_wanted |= group->recovery.is_wanted;
    if (is_wanted && election->state == ELECTION_IDLE &&
        group->promotion_revision != shard->revision)
        role_note_takeover(cluster, false);
    if (is_wanted) group->promotion_revision = shard->revision;
    /* A request for promotion cannot be taken back, and a full sync would discard the data with
     * which this replica asked to be promoted. So the replica opens no new replication stream until
     * it knows the outcome. */
    bool is_in_doubt = group->promotion_revision == shard->revision;
    cluster->terms.may_be_promoted =
        is_in_doubt || group_tenure_is_mine(cluster, &shard->successor);
    if (!is_wanted) {
        request_withdraw(cluster, PURPOSE_PROMOTION);
        if (is_in_doubt) request_cancel(cluster, shard);
        return;
    }
    if (group->recovery.is_wanted) {
        bool is_ordered =
            group->recovery.kind == PROMOTION_TAKEOVER && group->recovery.since_ms == 0;
        group->takeover = is_ordered ? TAKEOVER_ORDER : TAKEOVER_LOST_DATA;
        group->is_recovering = group->recovery.kind == PROMOTION_RECOVERY;
        request_promotion(cluster, shard, group->recovery.kind);
        return;
    }
    static const enum promotion_kind kinds[] = { [ELECTION_FAILURE] = PROMOTION_FAILURE,
                                                 [ELECTION_PAUSED] = PROMOTION_PLANNED,
                                                 [ELECTION_FORCED] = PROMOTION_FORCED };
    group->takeover = election_takeover_reason(cluster);
    group->is_recovering =
        copies_is_gone(cluster, cluster->me->primary) || cluster->positions.is_age_waived;
    request_promotion(cluster, shard, kinds[election->kind]);
}

/* --- a primary --- */

/* Before a planned failover, the primary tests whether the voters can commit, by a request that
 * changes no role. Once it has offered to hand over, it may not write until the voters commit, so
 * without them it would be stuck. The test request does no harm if it is committed after the
 * failover has timed out. */
static void review_preparation(struct cluster *cluster, const struct metadata_shard *shard)
{
    struct manual_failover *manual = &cluster->manual;
    if (manual->state != MANUAL_PREPARES || !group_is_started(cluster)) return;
    group_review_at(cluster, cluster->now_ms + REPEAT_MS);
    if (manual->revision == 0) manual->revision = shard->revision;
    if (manual->revision == shard->revision)
        request_cancel(cluster, shard);
    else
        manual_on_prepared(cluster);
}

/* In a planned failover the paused primary sends its shard's metadata revision to the replica.
 * While that revision is current, the replica can be promoted without waiting for the primary's
 * lease to end. So the primary accepts no write until a commit has changed the revision, even if
 * the failover times out. */
static void review_pause(struct cluster *cluster, const struct metadata_shard *shard)
{
    struct group *group = cluster->group;
    if (cluster->manual.state == MANUAL_PAUSED && group_is_started(cluster)) {
        bool is_new = group->pause_revision != shard->revision;
        group->pause_revision = shard->revision;
        /* Recompute this primary's lease: during a planned failover, the lease must not outlast the
         * pause of writes. */
        cluster->lease.is_dirty |= is_new;
        if (is_new || cluster->now_ms - group->pause_told_ms >= REPEAT_MS) {
            group->pause_told_ms = cluster->now_ms;
            group_send(cluster, peers_find(cluster, &cluster->manual.partner),
                       &(struct group_message){ .type = GROUP_OFFER,
                                                .shard = request_name(shard),
                                                .offset = cluster->facts.offset });
        }
        group_review_at(cluster, group->pause_told_ms + REPEAT_MS);
    } else if (group->pause_revision == shard->revision) {
        request_cancel(cluster, shard);
    }
}

static void review_primary(struct cluster *cluster, const struct metadata_shard *shard)
{
    cluster->terms.may_be_promoted = false;
    review_preparation(cluster, shard);
    review_pause(cluster, shard);
    if (group_is_started(cluster)) return;
    group_review_at(cluster, cluster->now_ms + REPEAT_MS);
    status_ask_voters(cluster, TICK_MS);
    const struct recovery *recovery = &cluster->group->recovery;
    if (recovery->is_wanted)
        lineage_end_check(cluster, "no node of the in-sync set has newer data");
    bool is_wanted = cluster->positions.has_facts && lineage_serves(cluster) &&
                     node_id_is_none(&shard->successor.node) && !cluster->facts.is_stopping;
    if (peer_needs_in_sync(cluster->me)) is_wanted &= recovery->is_wanted;
    if (is_wanted)
        cluster->group->is_recovering = recovery->is_wanted && recovery->kind == PROMOTION_RECOVERY;
    /* A restarted primary asks the voters to make it the primary again only while it hears a
     * majority of them. Without a majority it would get no lease and could not serve, yet its
     * request would keep a replica from being promoted. */
    if (is_wanted && group_hears_majority(cluster, group_config(cluster)))
        request_promotion(cluster, shard, recovery->is_wanted ? recovery->kind : PROMOTION_RESTART);
    else
        request_withdraw(cluster, PURPOSE_PROMOTION);
}

void promotion_review(struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_shard(cluster);
    if (shard == NULL) cluster->terms.may_be_promoted = false;
    if (shard == NULL) return;
    if (peer_is_replica(cluster->me))
        review_replica(cluster, shard);
    else
        review_primary(cluster, shard);
}
