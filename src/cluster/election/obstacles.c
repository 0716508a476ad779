/* Why this replica does not stand now. This file gathers the facts that only the replica's own
 * election needs (state/eligibility.h), and asks the mode whether an eligible replica must wait. */
#include "cluster/election/internal.h"

time_ms election_age_max_ms(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    if (options->replica_validity_factor <= 0) return TIME_NEVER;
    return options->repl_ping_period_ms +
           options->node_timeout_ms * options->replica_validity_factor;
}

/* The age of a replica's data is the time in which it may have missed writes. If the primary has
 * crashed, that time ends at the crash. */
static void add_age(const struct cluster *cluster, struct candidate *candidate)
{
    const struct peer *primary = cluster->me->primary;
    time_ms current_ms = MAX(cluster->facts.link_active_ms, cluster->positions.handed_over_ms);
    bool has_crashed = primary != NULL && primary->evidence.has_crashed;
    time_ms age_ms = (has_crashed ? primary->evidence.closed_ms : cluster->now_ms) - current_ms;
    /* A primary is silent for a node timeout before it is marked as failed. */
    if (age_ms > cluster->options.node_timeout_ms) age_ms -= cluster->options.node_timeout_ms;
    if (cluster->positions.is_recent && !IS_PLANTED(cluster, PLANT_AGE_BY_OWN_CLOCK)) age_ms = 0;
    candidate->has_age = current_ms > 0 && !cluster->positions.is_behind_stop;
    candidate->age_ms = MAX(age_ms, 0);
    candidate->age_max_ms = election_age_max_ms(cluster);
}

static enum obstacle why_unfit_after_failure(const struct cluster *cluster,
                                             enum candidacy candidacy)
{
    const struct peer *primary = cluster->me->primary;
    struct candidate candidate = candidate_of(cluster, cluster->me);
    add_age(cluster, &candidate);
    if (primary != NULL) {
        time_ms silent_ms = cluster->now_ms - MAX(primary->data_received_ms, primary->created_ms);
        candidate.is_primary_long_gone = silent_ms >= cluster->options.node_timeout_ms;
        candidate.has_primary_without_slots =
            !peer_is_owner(primary) && !first_slot_is_awaited(cluster);
    }
    return eligibility_decide(&candidate, candidacy);
}

enum obstacle election_why_unfit(const struct cluster *cluster, enum election_kind kind)
{
    if (kind == ELECTION_FAILURE)
        return why_unfit_after_failure(
            cluster, cluster->positions.is_age_waived ? CANDIDACY_ANY_AGE : CANDIDACY_FAILURE);
    struct candidate candidate = candidate_of(cluster, cluster->me);
    return eligibility_decide(&candidate,
                              kind == ELECTION_FORCED ? CANDIDACY_FORCED : CANDIDACY_PLANNED);
}

bool election_may_stand(const struct cluster *cluster)
{
    return why_unfit_after_failure(cluster, CANDIDACY_FAILURE) == OBSTACLE_NONE;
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
