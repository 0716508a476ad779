/* Eligibility: one pure function says whether a replica may take over, or names the obstacle.
 *
 * The replica asks before it stands. Its siblings, its primary and the voters ask too, since they
 * wait for it or rely on it. They know less, and err in different directions, so each kind of
 * question is a row that lists the obstacles which count. */
#include "cluster/state/eligibility.h"

#include "cluster/state/rules.h"

#define BIT(name) (1u << OBSTACLE_##name)
#define ITS_DATA  (BIT(NOT_SYNCED) | BIT(DIVERGED))
#define ITS_WILL  (BIT(STOPPING) | BIT(NO_FAILOVER))
#define ITS_AGE   (BIT(AGE_UNKNOWN) | BIT(TOO_OLD))
/* Only CLUSTER FAILOVER TAKEOVER, which is no election, may lose synchronous writes. */
#define ANY_ELECTION (BIT(OUTSIDE_SET) | BIT(LOST_SET_DATA) | BIT(STOPPING))
/* While the failed primary is not known to own slots, as just after a restart, there is nothing to
 * win, and the voters would oppose a primary that nobody replaces. */
#define AUTOMATIC (ANY_ELECTION | BIT(NO_SLOTS) | ITS_DATA | BIT(NO_FAILOVER))

static const struct {
    unsigned obstacles;
    /* Whether a replica that may have synced counts as synced. It does where it would be unsafe to
     * overlook a replica that then wins. */
    bool expects_sync;
    /* Diverged data are better than none, once a failed primary has had time to come back. */
    bool follows_failure;
} candidacies[CANDIDACY_COUNT] = {
    [CANDIDACY_FAILURE] = { AUTOMATIC | ITS_AGE, .follows_failure = true },
    /* The recovery has already waited for newer data. */
    [CANDIDACY_ANY_AGE] = { AUTOMATIC, .follows_failure = true },
    /* The replica catches up first, and cluster-replica-no-failover binds no operator. */
    [CANDIDACY_PLANNED] = { ANY_ELECTION | ITS_DATA },
    /* An operator who forces a failover is trusted to know which data are left. */
    [CANDIDACY_FORCED] = { ANY_ELECTION },
    /* The age is known only after a failure, and each node has the in-sync set in its metadata. */
    [CANDIDACY_ANNOUNCED] = { ITS_DATA | ITS_WILL | BIT(NO_METADATA), .expects_sync = true },
    /* A replica without metadata counts for these two, since it makes consensus mode end. */
    [CANDIDACY_SUCCESSOR] = { ITS_DATA | ITS_WILL | BIT(OUTSIDE_SET) },
    [CANDIDACY_RIVAL] = { ITS_DATA | ITS_WILL | BIT(OUTSIDE_SET), .expects_sync = true },
    /* The recovery weighs the data itself, and may have to take a replica that has none. */
    [CANDIDACY_LAST_RESORT] = { BIT(NO_FAILOVER) },
    /* The primary has lost data, so with cluster-replica-no-failover no node could serve. */
    [CANDIDACY_RESTART] = { BIT(DIVERGED) },
};

enum obstacle eligibility_decide(const struct candidate *candidate, enum candidacy candidacy)
{
    ensure(candidacy < CANDIDACY_COUNT);
    ensure(candidate->age_ms >= 0);
    bool has_synced = candidate->synced == SYNCED_YES ||
                      (candidate->synced == SYNCED_UNKNOWN && candidacies[candidacy].expects_sync);
    /* A replica in the in-sync set has every synchronous write, however old its data are. */
    bool has_age_limit = candidate->age_max_ms != TIME_NEVER && !candidate->is_in_set;
    bool is_last_copy = candidacies[candidacy].follows_failure && candidate->is_primary_long_gone;
    const bool applies[] = {
        [OBSTACLE_NO_SLOTS] = candidate->has_primary_without_slots,
        [OBSTACLE_OUTSIDE_SET] = candidate->is_outside_set,
        [OBSTACLE_LOST_SET_DATA] = candidate->is_in_set && (!has_synced || candidate->has_diverged),
        [OBSTACLE_STOPPING] = candidate->is_stopping,
        [OBSTACLE_NOT_SYNCED] = !has_synced,
        [OBSTACLE_DIVERGED] = candidate->has_diverged && !is_last_copy,
        [OBSTACLE_NO_FAILOVER] = candidate->refuses_failover,
        [OBSTACLE_AGE_UNKNOWN] = has_age_limit && !candidate->has_age,
        [OBSTACLE_TOO_OLD] = has_age_limit && candidate->age_ms > candidate->age_max_ms,
        [OBSTACLE_NO_METADATA] = candidate->lacks_metadata,
    };
    for (enum obstacle obstacle = OBSTACLE_NONE + 1; obstacle < COUNT_OF(applies); obstacle++)
        if (applies[obstacle] && candidacies[candidacy].obstacles & 1u << obstacle) return obstacle;
    return OBSTACLE_NONE;
}

const char *obstacle_text(enum obstacle obstacle)
{
    static const char *const texts[OBSTACLE_COUNT] = {
        [OBSTACLE_NO_SLOTS] = "the primary owns no slots",
        [OBSTACLE_OUTSIDE_SET] = "this replica is not in the in-sync set",
        [OBSTACLE_LOST_SET_DATA] = "this replica has lost data since it joined the in-sync set",
        [OBSTACLE_STOPPING] = "this node is shutting down",
        [OBSTACLE_NOT_SYNCED] = "this replica has not completed a sync in this shard",
        [OBSTACLE_DIVERGED] = "this replica could not apply a write of its primary",
        [OBSTACLE_NO_FAILOVER] = "cluster-replica-no-failover is set",
        [OBSTACLE_AGE_UNKNOWN] = "the age of this replica's data is unknown",
        [OBSTACLE_TOO_OLD] =
            "this replica's data are older than cluster-replica-validity-factor allows",
        [OBSTACLE_NO_METADATA] = "this node does not have the current metadata",
        [OBSTACLE_PAUSED] = "this process has just been paused",
        [OBSTACLE_NO_QUORUM] = "no majority of the voters is reachable",
        [OBSTACLE_BEHIND_STOP] = "the primary was stopped before this replica had caught up",
        [OBSTACLE_SIBLING_LOADS] = "another replica loads its files",
        [OBSTACLE_BETTER_SIBLING] = "another replica has newer data",
    };
    ensure(obstacle > OBSTACLE_NONE && obstacle < OBSTACLE_COUNT);
    return texts[obstacle];
}

/* --- the facts --- */

/* An Eir replica's headers say that it is not eligible, but not why. That counts as not synced. A
 * replica that stops sets the flag of cluster-replica-no-failover. */
static void describe_peer(const struct cluster *cluster, const struct peer *peer,
                          struct candidate *candidate)
{
    if (peer->is_eir)
        candidate->synced = peer->eir_flags & EIR_ELIGIBLE ? SYNCED_YES : SYNCED_NO;
    else
        candidate->synced = peer->offset > 0 ? SYNCED_YES : SYNCED_UNKNOWN;
    candidate->refuses_failover = (peer->flags & NODE_NOFAILOVER) != 0;
    candidate->lacks_metadata =
        cluster->mode->kind == MODE_CONSENSUS && peer->answered_ms != 0 && !peer->is_eir;
}

time_ms candidate_age_max_ms(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    if (options->replica_validity_factor <= 0) return TIME_NEVER;
    return options->repl_ping_period_ms +
           options->node_timeout_ms * options->replica_validity_factor;
}

/* The age of a replica's data is the time in which it may have missed writes. If the primary has
 * crashed, that time ends at the crash. */
static void describe_my_age(const struct cluster *cluster, struct candidate *candidate)
{
    const struct peer *primary = cluster->me->primary;
    time_ms timeout_ms = cluster->options.node_timeout_ms;
    time_ms current_ms = MAX(cluster->facts.link_active_ms, cluster->positions.handed_over_ms);
    bool has_crashed = primary != NULL && primary->evidence.has_crashed;
    time_ms age_ms = (has_crashed ? primary->evidence.closed_ms : cluster->now_ms) - current_ms;
    /* A primary is silent for a node timeout before it is marked as failed. */
    if (age_ms > timeout_ms) age_ms -= timeout_ms;
    if (cluster->positions.is_recent && !IS_PLANTED(cluster, PLANT_AGE_BY_OWN_CLOCK)) age_ms = 0;
    candidate->has_age = current_ms > 0 && !cluster->positions.is_behind_stop;
    candidate->age_ms = MAX(age_ms, 0);
    candidate->age_max_ms = candidate_age_max_ms(cluster);
    candidate->is_primary_long_gone =
        primary != NULL &&
        cluster->now_ms - MAX(primary->data_received_ms, primary->created_ms) >= timeout_ms;
}

static void describe_me(const struct cluster *cluster, struct candidate *candidate)
{
    candidate->synced = position_exists(cluster) ? SYNCED_YES : SYNCED_NO;
    candidate->has_diverged = cluster->facts.has_diverged;
    candidate->is_stopping = cluster->facts.is_stopping;
    candidate->refuses_failover = position_refuses_failover(cluster);
    describe_my_age(cluster, candidate);
}

struct candidate candidate_of(const struct cluster *cluster, const struct peer *replica)
{
    struct candidate candidate = { .is_outside_set = peer_is_outside_in_sync(cluster, replica),
                                   .age_max_ms = TIME_NEVER };
    candidate.is_in_set = peer_needs_in_sync(replica) && !candidate.is_outside_set;
    if (replica == cluster->me)
        describe_me(cluster, &candidate);
    else
        describe_peer(cluster, replica, &candidate);
    return candidate;
}

bool replica_is_eligible(const struct cluster *cluster, const struct peer *replica,
                         enum candidacy candidacy)
{
    struct candidate candidate = candidate_of(cluster, replica);
    return eligibility_decide(&candidate, candidacy) == OBSTACLE_NONE;
}

bool replica_can_succeed(const struct cluster *cluster, const struct peer *replica)
{
    return (replica == cluster->me || peer_is_reachable(replica)) &&
           replica_is_eligible(cluster, replica, CANDIDACY_SUCCESSOR);
}

bool election_is_eligible(const struct cluster *cluster)
{
    if (!peer_is_replica(cluster->me) || cluster->me->primary == NULL) return false;
    ensure(cluster->me->primary != cluster->me);
    return replica_is_eligible(cluster, cluster->me, CANDIDACY_ANNOUNCED);
}
