/* The cluster's three modes: classic mode, preparing for consensus mode, and consensus mode. Each
 * is a row of struct mode (state/mode.h). */
#include "cluster/group/internal.h"

/* --- classic mode --- */

static bool admits_all(struct cluster *cluster, const struct cluster_message *message,
                       bool is_ordered)
{
    return true;
}

static void exit_at_once(struct cluster *cluster)
{
    effects_add(cluster, CLUSTER_HANDED_OVER);
}

/* Whether this node might have to replace an earlier member that has the same member name. After a
 * restart, it can learn that only from a member. Such a node must not sync yet: once it had keys,
 * it could no longer replace its predecessor, and a recovery from lost voters would wait for that
 * predecessor. */
static bool may_be_successor(const struct cluster *cluster, const struct peer *primary)
{
    if (cluster->options.member_name[0] == 0) return false;
    if (!primary->is_eir) return primary->answered_ms == 0;
    return primary->group.status_ms == 0 || primary->group.status.standing == STANDING_IN;
}

static void follow_unless_applying(struct cluster *cluster, struct peer *primary,
                                   enum event_kind why)
{
    if (cluster->group->is_applicant)
        joining_follow(cluster, primary, why);
    else if (why == EVENT_FOLLOWS_AS_SPARE && may_be_successor(cluster, primary))
        /* This spare may have to replace a member that has the same cluster-member-name, so it must
         * not start replicating yet. Ask for the primary's status to find out; the spare chooses a
         * primary again later. */
        status_ask(cluster, primary, 0);
    else
        role_follow(cluster, primary, why);
}

/* --- preparing: the outcome is open, so a primary needs the leases of both modes --- */

static void renew_both_leases(struct cluster *cluster)
{
    lease_renew_by_promises(cluster);
    time_ms until_ms = tenure_lease_until_ms(cluster);
    bool has_said_yes = cluster->group->has_said_yes;
    if (!has_said_yes || IS_PLANTED(cluster, PLANT_PREPARED_ONE_LEASE)) return;
    cluster->lease.until_ms = MIN(cluster->lease.until_ms, until_ms);
    /* Reads need a lease only if the primary can be replaced, which classic mode cannot do with one
     * or two shards. Consensus mode can, so require the lease once this node has agreed to
     * switch. */
    if (cluster->lease.guarantee == GUARANTEE_NONE) cluster->lease.guarantee = GUARANTEE_LEASE;
}

static enum obstacle is_switching(const struct cluster *cluster, bool is_automatic)
{
    ensure(cluster->group->standing == STANDING_PREPARED);
    return OBSTACLE_NO_METADATA;
}

/* --- consensus mode --- */

static void renew_tenure_lease(struct cluster *cluster)
{
    const struct group *group = cluster->group;
    struct lease *lease = &cluster->lease;
    lease->guarantee = GUARANTEE_LEASE;
    lease->until_ms = peer_is_owner(cluster->me) ? tenure_lease_until_ms(cluster) : 0;
    /* While a planned failover is undecided, the primary's lease ends with its pause of writes,
     * because the failover may still be committed after it has timed out (promotion.c). */
    if (group->pause_revision != 0) {
        bool is_paused = cluster->manual.state == MANUAL_PAUSED;
        lease->until_ms = is_paused ? MIN(lease->until_ms, cluster->manual.timeout_ms) : 0;
    }
    bool is_held = lease_allows_writes(lease->until_ms, cluster->now_ms);
    cluster_deadline_set(cluster, DEADLINE_LEASE, is_held ? lease->until_ms : TIME_NEVER);
    if (!is_held && peer_is_owner(cluster->me)) group_review_at(cluster, cluster->now_ms + 1);
}

static const struct mode rows[] = {
    [MODE_CLASSIC] = {
        .kind = MODE_CLASSIC,
        .follows_claims = true,
        .has_classic_voters = true,
        .admits = admits_all,
        .after_ping = status_after_ping,
        .needs_heartbeats = heartbeats_link_primaries,
        .on_heartbeat = lease_on_heartbeat,
        .renew_lease = lease_renew_by_promises,
        .election_obstacle = election_obstacle_to_votes,
        .stand = election_ask_for_votes,
        .on_handed_over = exit_at_once,
        .follow = follow_unless_applying,
        .begin_transfer = transfer_on_order,
        .continue_transfer = transfer_on_deadline,
    },
    [MODE_PREPARING] = {
        .kind = MODE_PREPARING,
        .has_classic_voters = true,
        .admits = admits_all,
        .after_ping = status_after_ping,
        .needs_heartbeats = heartbeats_link_primaries,
        .on_heartbeat = lease_on_heartbeat,
        .renew_lease = renew_both_leases,
        .election_obstacle = is_switching,
        .on_handed_over = exit_at_once,
        .follow = joining_follow,
        .begin_transfer = moves_begin,
        .continue_transfer = group_review_soon,
    },
    [MODE_CONSENSUS] = {
        .kind = MODE_CONSENSUS,
        .admits = joining_admits,
        .after_ping = status_after_ping,
        .needs_heartbeats = heartbeats_link_voters,
        .on_heartbeat = tenure_on_heartbeat,
        .renew_lease = renew_tenure_lease,
        .election_obstacle = promotion_obstacle,
        .stand = election_request_promotion,
        .has_quorum = group_has_quorum,
        .on_handed_over = stopping_begin,
        .follow = joining_follow,
        .begin_transfer = moves_begin,
        .continue_transfer = group_review_soon,
    },
};

const struct mode *mode_row(enum cluster_mode kind)
{
    ensure((size_t)kind < COUNT_OF(rows));
    return &rows[kind];
}
