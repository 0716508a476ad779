/* Why this replica does not stand now: it is not eligible (state/eligibility.h), or must wait. */
#include "cluster/election/internal.h"

static enum obstacle why_not(const struct cluster *cluster, enum candidacy candidacy)
{
    const struct peer *primary = cluster->me->primary;
    struct candidate candidate = candidate_of(cluster, cluster->me);
    candidate.has_primary_without_slots =
        primary != NULL && !peer_is_owner(primary) && !first_slot_is_awaited(cluster);
    return eligibility_decide(&candidate, candidacy);
}

enum obstacle election_why_unfit(const struct cluster *cluster, enum election_kind kind)
{
    if (kind == ELECTION_FORCED) return why_not(cluster, CANDIDACY_FORCED);
    if (kind == ELECTION_PAUSED) return why_not(cluster, CANDIDACY_PLANNED);
    return why_not(cluster,
                   cluster->positions.is_age_waived ? CANDIDACY_ANY_AGE : CANDIDACY_FAILURE);
}

bool election_may_stand(const struct cluster *cluster)
{
    return why_not(cluster, CANDIDACY_FAILURE) == OBSTACLE_NONE;
}

/* After a pause of a node timeout this replica lags, and its primary may be back, or about to be.
 * But it must not lose its turn to a sibling with less, which does not wait. */
static bool awaits_primary_after_pause(const struct cluster *cluster)
{
    const struct peer *primary = cluster->me->primary;
    if (IS_CLASSIC(cluster) || primary == NULL || !failure_is_late(cluster, primary)) return false;
    if (cluster->now_ms - primary->failed_ms >= RELINK_MS) return false;
    PEERS_EACH(cluster, peer)
    {
        if (ranks_is_rival(cluster, peer) && !ranks_goes_first(cluster, peer)) return false;
    }
    return true;
}

enum obstacle election_obstacle(const struct cluster *cluster, enum election_kind kind)
{
    enum obstacle obstacle = election_why_unfit(cluster, kind);
    if (obstacle != OBSTACLE_NONE) return obstacle;
    if (kind == ELECTION_FAILURE && awaits_primary_after_pause(cluster)) return OBSTACLE_PAUSED;
    return cluster->mode->election_obstacle(cluster, kind == ELECTION_FAILURE);
}
