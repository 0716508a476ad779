/* Cluster state: ok or down, as this node sees it. One walk over the nodes, and only
 * when something changed or a delay ends. */
#include "cluster/liveness/rules.h"

#define START_DELAY_MS 2000
#define REJOIN_MIN_MS  500
#define REJOIN_MAX_MS  5000

static unsigned reachable_voters(const struct cluster *cluster)
{
    unsigned count = 0;
    VOTERS_EACH(cluster, peer) if (peer_is_healthy(peer)) count++;
    return count;
}

static bool is_covered(const struct cluster *cluster)
{
    if (!cluster->options.require_full_coverage) return true;
    if (cluster->slots_assigned < SLOT_COUNT) return false;
    ensure(cluster->slots_assigned == SLOT_COUNT);
    PEERS_EACH(cluster, peer) if (peer->slot_count > 0 && peer_is_failed(peer)) return false;
    return true;
}

/* Not before this moment may a primary say ok: after a start, and after a minority, it waits to
 * hear whether its slots were taken over. A node that started without slots has nothing to hear. */
static time_ms ok_from_ms(struct cluster *cluster)
{
    if (!peer_is_primary(cluster->me)) return 0;
    if (!cluster->mode->has_classic_voters) return 0; /* without its tenure it gets no lease */
    time_ms from_ms = 0;
    if (cluster->had_slots_at_start || IS_CLASSIC(cluster))
        from_ms = cluster->state_started_ms + START_DELAY_MS;
    /* Who holds a lease has heard it: a majority would not promise anything to a former owner. */
    bool is_sure = !IS_CLASSIC(cluster) && lease_holds(cluster) &&
                   cluster->lease.guarantee == GUARANTEE_LEASE;
    if (cluster->minority_ms != 0 && !is_sure) {
        time_ms delay_ms = MAX(cluster->options.node_timeout_ms, REJOIN_MIN_MS);
        from_ms = MAX(from_ms, cluster->minority_ms + MIN(delay_ms, REJOIN_MAX_MS));
    }
    return from_ms;
}

static void state_set(struct cluster *cluster, bool is_ok, const char *why)
{
    if (cluster->is_ok == is_ok) return;
    cluster->is_ok = is_ok;
    /* The change itself is an event of the node, emitted when clients begin to see it. */
    if (!is_ok) cluster_emit(cluster, EVENT_CLUSTER_DOWN, .cause = why);
    cluster_changed(cluster);
}

static const char *why_no_majority(const struct cluster *cluster)
{
    if (cluster->size == 0) return "this node knows no primary with slots";
    return cluster->mode->has_classic_voters
               ? "I am part of a minority partition, no majority of primaries is reachable"
               : "I am part of a minority partition, no majority of the voters is reachable";
}

static void lose_majority(struct cluster *cluster)
{
    bool was_ok = cluster->is_ok;
    state_set(cluster, false,
              why_no_majority(cluster));
    /* Without a majority the primary is never marked FAIL, so no election reports this. */
    const struct peer *primary = cluster->me->primary;
    if (was_ok && primary != NULL && (primary->flags & NODE_PFAIL))
        cluster_emit(cluster, EVENT_ELECTION_NO_MAJORITY, .node = event_peer(primary));
}

void state_update(struct cluster *cluster)
{
    cluster->state_is_due = false;
    bool has_majority = cluster->size > 0 && reachable_voters(cluster) >= cluster_quorum(cluster);
    /* Where there are no voters yet nobody can have been left behind. */
    bool is_minority = !has_majority && (cluster->size > 0 || IS_CLASSIC(cluster));
    if (is_minority || cluster->is_in_minority) cluster->minority_ms = cluster->now_ms;
    cluster->is_in_minority = is_minority;
    time_ms from_ms = ok_from_ms(cluster);
    cluster_deadline_set(cluster, DEADLINE_STATE, TIME_NEVER);

    if (!has_majority) {
        lose_majority(cluster);
    } else if (!is_covered(cluster)) {
        state_set(cluster, false, "At least one hash slot is not served by any available node");
    } else if (cluster->is_ok || cluster->now_ms >= from_ms) {
        state_set(cluster, true, "ok");
    } else {
        cluster_deadline_set(cluster, DEADLINE_STATE, from_ms);
    }
}
