/* Eligibility: whether a replica's own data and options let it stand in an election. */
#include "cluster/gossip/rules.h"

const char *election_why_not(const struct candidate *candidate)
{
    ensure(candidate->age_ms >= 0);
    if (candidate->is_stopping) return "this node is shutting down";
    /* An operator who forces a failover is trusted to know which data are left. */
    if (candidate->is_forced) return NULL;
    if (!candidate->has_synced) return "this replica has not completed a sync in this shard";
    if (candidate->has_diverged) return "this replica could not apply a write of its primary";
    if (candidate->is_manual) return NULL;
    if (candidate->has_nofailover) return "cluster-replica-no-failover is set";
    if (candidate->age_max_ms == TIME_NEVER) return NULL;
    if (!candidate->has_age) return "the age of this replica's data is unknown";
    if (candidate->age_ms <= candidate->age_max_ms) return NULL;
    return "this replica's data are older than cluster-replica-validity-factor allows";
}

time_ms election_age_max_ms(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    if (options->replica_validity_factor <= 0) return TIME_NEVER;
    return options->repl_ping_period_ms +
           options->node_timeout_ms * options->replica_validity_factor;
}

const char *election_why_unfit(const struct cluster *cluster, enum election_kind kind,
                               bool waives_age)
{
    const struct peer *primary = cluster->me->primary;
    const struct cluster_options *options = &cluster->options;
    const struct cluster_facts *facts = &cluster->facts;
    time_ms current_ms = MAX(facts->link_active_ms, cluster->positions.handed_over_ms);
    struct candidate candidate = { .is_manual = kind != ELECTION_FAILURE,
                                   .is_forced = kind == ELECTION_FORCED,
                                   .has_nofailover = options->replica_no_failover,
                                   .is_stopping = facts->is_stopping,
                                   .has_synced = position_exists(cluster),
                                   .has_age = current_ms > 0 && !cluster->positions.is_behind_stop,
                                   .age_max_ms = TIME_NEVER };
    /* The age of a replica's data is the time in which it may have missed writes. If the primary
     * has crashed, that time ends at the crash. */
    bool has_crashed = primary != NULL && primary->evidence.has_crashed;
    time_ms until_ms = has_crashed ? primary->evidence.closed_ms : cluster->now_ms;
    candidate.age_ms = MAX(until_ms - current_ms, 0);
    /* Subtract a node timeout from the age of the replica's data, because a primary is silent for
     * that long before it is marked as failed. */
    if (candidate.age_ms > options->node_timeout_ms) candidate.age_ms -= options->node_timeout_ms;
    if (cluster->positions.is_recent && !IS_PLANTED(cluster, PLANT_AGE_BY_OWN_CLOCK))
        candidate.age_ms = 0;
    bool is_bound = peer_needs_in_sync(cluster->me);
    if (!waives_age && !is_bound) candidate.age_max_ms = election_age_max_ms(cluster);
    ensure(options->node_timeout_ms > 0);
    /* Start no election while the failed primary is not known to own slots, as just after a
     * restart. There is nothing to win yet, and the voters would oppose a primary that nobody
     * replaces. */
    bool is_failure = kind == ELECTION_FAILURE && primary != NULL;
    if (is_failure && !peer_is_owner(primary) && !first_slot_is_awaited(cluster))
        return "the primary owns no slots";
    if (peer_is_outside_in_sync(cluster, cluster->me))
        return "this replica is not in the in-sync set";
    /* A replica in the in-sync set has every synchronous write, however old its data are, unless it
     * has lost its data. In that case it must not be elected: only CLUSTER FAILOVER TAKEOVER may
     * lose synchronous writes. */
    if (is_bound && (!candidate.has_synced || facts->has_diverged))
        return "this replica has lost data since it joined the in-sync set";
    /* A replica that has diverged from its primary may still be elected, because its data are
     * better than none. But the failed primary first gets one node timeout to come back. */
    bool is_long_gone =
        is_failure && cluster->now_ms >= options->node_timeout_ms +
                                             MAX(primary->data_received_ms, primary->created_ms);
    candidate.has_diverged = facts->has_diverged && !is_long_gone;
    return election_why_not(&candidate);
}
