/* Ranks: which of a failed primary's replicas goes first.
 *
 * The order follows from the data that the replicas report to each other, not from clocks. So each
 * replica comes to the same order, and the best one need not wait. */
#include "cluster/election/internal.h"

bool ranks_is_sibling(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && peer->primary != NULL && peer->primary == cluster->me->primary;
}

bool ranks_will_report(const struct cluster *cluster, const struct peer *peer)
{
    return ranks_is_sibling(cluster, peer) && !peer_is_outside_in_sync(cluster, peer) &&
           peer->is_eir && peer_is_reachable(peer);
}

/* A replica that has restarted stands too, if the recovery finds that it has the best copy. */
static bool reports_to_stand(const struct cluster *cluster, const struct position_report *report)
{
    struct position mine = position_of_me(cluster);
    return report->is_eligible ||
           (report->may_recover &&
            (cluster->positions.is_age_waived || position_compare(&report->position, &mine) > 0));
}

bool ranks_is_rival(const struct cluster *cluster, const struct peer *peer)
{
    if (!ranks_is_sibling(cluster, peer)) return false;
    struct candidate candidate = candidate_of(cluster, peer);
    const struct position_report *report = position_report_find(cluster, peer);
    /* Valkey ranks every sibling, reachable or not, and all must come to the same order. */
    if (IS_CLASSIC(cluster) || !peer->is_eir)
        candidate.synced = SYNCED_UNKNOWN;
    else if (!peer_is_reachable(peer))
        return false;
    else if (report != NULL) /* it knows the age of its data, which no header shows */
        candidate.synced = reports_to_stand(cluster, report) ? SYNCED_YES : SYNCED_NO;
    return eligibility_decide(&candidate, CANDIDACY_RIVAL) == OBSTACLE_NONE;
}

/* All candidates must come to the same order, or each would wait for another. So priorities count
 * only if every one of them has told its own: Valkey goes by the ids. */
static bool all_have_priorities(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer)
    {
        if (ranks_is_rival(cluster, peer) && position_report_find(cluster, peer) == NULL)
            return false;
    }
    return true;
}

bool ranks_goes_first(const struct cluster *cluster, const struct peer *peer)
{
    if (!ranks_is_rival(cluster, peer)) return false;
    struct ranked_copy mine = ranked_copy_of(position_of_me(cluster), &cluster->me->id);
    struct ranked_copy theirs = ranked_copy_of(position_of(cluster, peer), &peer->id);
    if (all_have_priorities(cluster)) {
        mine.priority = position_priority(cluster);
        theirs.priority = position_report_find(cluster, peer)->priority;
    }
    return rank_copies(&theirs, &mine, RANK_FOR_ELECTION).is_better;
}

unsigned ranks_mine(const struct cluster *cluster)
{
    unsigned rank = 0;
    PEERS_EACH(cluster, peer) rank += ranks_goes_first(cluster, peer);
    return rank;
}

/* A promise lasts a node timeout. A quarter more allows for clocks, and for the answer that tells
 * of a voter's restart. */
bool ranks_may_promises_bind(const struct cluster *cluster)
{
    return cluster->now_ms - cluster->election.bound_ms < cluster->options.node_timeout_ms * 5 / 4;
}

/* This replica may be the one that was paused or cut off, and hear of the failure before its link
 * to a sibling is back. A sibling that refuses connections, or has long failed, is not awaited. */
bool ranks_awaits_link(const struct cluster *cluster)
{
    time_ms since_ms = cluster->now_ms - RELINK_MS;
    if (cluster->election.bound_ms <= since_ms) return false;
    PEERS_EACH(cluster, peer)
    {
        if (!ranks_is_sibling(cluster, peer) || !peer->is_eir) continue;
        if (peer_is_outside_in_sync(cluster, peer)) continue;
        if (peer_is_connected(peer)) {
            bool has_told = position_report_find(cluster, peer) != NULL && peer_is_healthy(peer);
            if (!has_told && peer->outbound->created_ms > since_ms) return true;
        } else if (peer->evidence.refused_first_ms == 0) {
            if (!peer_is_failed(peer) || peer->failed_ms > since_ms) return true;
        }
    }
    return false;
}

/* A rank is a head start of a quarter of a second, which a slow disk uses up. That costs the last
 * writes if both replicas were attached. If this replica was not, it may cost everything since the
 * last failover. So an attached sibling gets as long as promises may keep it from winning. So does
 * an unreachable one, until it is FAIL: this replica may just be back from a partition. */
bool ranks_leaves_it_to_sibling(const struct cluster *cluster)
{
    if (IS_CLASSIC(cluster) || IS_PLANTED(cluster, PLANT_RANK_IGNORED)) return false;
    if (position_is_attached(cluster) && !cluster->facts.has_diverged) return false;
    if (!ranks_may_promises_bind(cluster)) return false;
    const struct peer *me = cluster->me;
    PEERS_EACH(cluster, peer)
    {
        if (peer == me || peer == me->primary) continue;
        if (peer_is_reachable(peer)) {
            if (ranks_goes_first(cluster, peer) && position_of(cluster, peer).is_attached)
                return true;
        } else if (peers_share_shard(peer, me) && !peer_is_failed(peer)) {
            COVERAGE_MARK("old-copy-awaits-unheard-sibling",
                          position_exists(cluster) &&
                              cluster->facts.epoch.config_epoch < me->primary->config_epoch);
            return true;
        }
    }
    return false;
}
