/* Decides whether a primary is to be replaced now, or names the obstacle.
 *
 * Any node is suspected after the node timeout (schedule.c). Suspecting a primary sooner helps only
 * if a replica is up to date. Without such a replica, a pause of three seconds would take the
 * cluster down or elect a replica with old data, although a supervisor might have restarted the
 * primary from its files. */
#include "cluster/liveness/rules.h"

static struct failover_verdict verdict(enum failover_obstacle obstacle, time_ms until_ms)
{
    static const char *const texts[FAILOVER_OBSTACLE_COUNT] = {
        [FAILOVER_DUE] = "a replica is about to take over",
        [FAILOVER_PRIMARY_ANSWERS] = "it is not suspected",
        [FAILOVER_NO_REPLICA] = "no replica that could take over answers",
        [FAILOVER_NO_SUCCESSOR] = "the last heartbeat named no up-to-date replica",
        [FAILOVER_REPLICA_BEHIND] = "the replica lacks recent writes",
        [FAILOVER_LINK_OPEN] = "its replica has not seen the replication link close",
        [FAILOVER_SILENCE_TIMEOUT] = "cluster-silence-timeout has not passed",
        [FAILOVER_TOO_FEW_REPORTS] = "too few voters report the primary as failed",
    };
    return (struct failover_verdict){ obstacle, until_ms, texts[obstacle] };
}

uint64_t failover_offset_needed(const struct failover_facts *facts)
{
    if (facts->named.present != 0) return facts->named.present;
    bool is_named = facts->named.successor != HEARTBEAT_NO_SUCCESSOR;
    return is_named ? facts->named.successor : facts->known_offset;
}

struct failover_verdict failover_decide(const struct failover_facts *facts)
{
    if (!facts->has_crashed && !facts->is_silent && !facts->is_suspected && !facts->is_failed)
        return verdict(FAILOVER_PRIMARY_ANSWERS, TIME_NEVER);
    if (!facts->has_replica) return verdict(FAILOVER_NO_REPLICA, TIME_NEVER);
    if (facts->is_failed) return verdict(FAILOVER_DUE, TIME_NEVER);
    if (facts->is_suspected) return verdict(FAILOVER_TOO_FEW_REPORTS, TIME_NEVER);

    time_ms due_ms = facts->timeout_due_ms;
    uint64_t needed = facts->has_crashed ? failover_offset_needed(facts) : facts->named.successor;
    if (needed == HEARTBEAT_NO_SUCCESSOR) return verdict(FAILOVER_NO_SUCCESSOR, due_ms);
    if (facts->replica_offset < needed) return verdict(FAILOVER_REPLICA_BEHIND, due_ms);
    /* Delay the failover until the replication link from the crashed primary has closed. While it
     * is open, the writes since the primary's last heartbeat may still be on their way to the
     * replica. A primary that asks for less after a crash than after silence has no AOF to keep
     * them. */
    bool asks_less = facts->named.successor != HEARTBEAT_NO_SUCCESSOR &&
                     facts->named.present < facts->named.successor;
    if (facts->has_crashed && facts->named.present != 0 && !asks_less && facts->is_link_open)
        return verdict(FAILOVER_LINK_OPEN, due_ms);
    if (!facts->has_crashed && facts->now_ms <= facts->silence_due_ms)
        return verdict(FAILOVER_SILENCE_TIMEOUT, facts->silence_due_ms);
    return verdict(FAILOVER_DUE, TIME_NEVER);
}

/* --- the facts --- */

static void add_replica(const struct cluster *cluster, const struct peer *replica,
                        struct failover_facts *facts)
{
    bool is_me = replica == cluster->me;
    /* If the primary has gone silent, consider a replica as its successor only if that replica has
     * answered recently. The two may be on the same machine, and have failed together. */
    bool is_fresh = cluster->now_ms - replica->answered_ms <= cluster->promises.silence_ms / 2;
    if (!replica_can_succeed(cluster, replica) || (facts->is_silent && !is_me && !is_fresh)) return;
    uint64_t offset = is_me ? position_offset_shown(cluster) : replica->offset;
    bool is_open = is_me ? cluster->facts.link_is_up : (replica->eir_flags & EIR_LINK_UP) != 0;
    /* Of two replicas with equal offsets, prefer the replica whose link to the primary has closed,
     * because an open link can delay the failover. */
    if (facts->has_replica && offset < facts->replica_offset + is_open) return;
    facts->has_replica = true;
    facts->replica_offset = offset;
    facts->is_link_open = is_open;
}

/* Returns the time at which the peer's silence began. That is its last answer, but no earlier than
 * one heartbeat interval before the heartbeat that it left unanswered. Heartbeats that arrive from
 * the peer count like answers: they show that only the links towards it are cut, and a failover
 * would then lose its last writes. */
static time_ms silent_since_ms(const struct cluster *cluster, const struct peer *peer)
{
    time_ms since_ms = peer->heartbeat.waiting_ms - cluster->promises.silence_ms / HEARTBEAT_ROUNDS;
    since_ms = MAX(since_ms, MAX(peer->answered_ms, promise_granted_ms(peer)));
    if (peer->heartbeat.waiting_ms == 0) since_ms = cluster->now_ms;
    if (peer_is_in_minority(peer)) since_ms = MIN(since_ms, peer->minority_ms);
    return MAX(since_ms, cluster->heartbeats.deaf_ms);
}

struct failover_facts failover_facts_of(const struct cluster *cluster, const struct peer *primary)
{
    time_ms silence_ms = cluster->promises.silence_ms, since_ms = silent_since_ms(cluster, primary);
    struct failover_facts facts = { .has_crashed = primary->evidence.has_crashed,
                                    .now_ms = cluster->now_ms,
                                    .silence_due_ms = since_ms + silence_ms,
                                    .timeout_due_ms = node_timeout_due_ms(cluster, primary),
                                    .known_offset = primary->former_offset };
    facts.is_silent = !facts.has_crashed && peer_is_healthy(primary) &&
                      cluster->now_ms > since_ms + silence_ms / 2;
    /* Find the offset that a replica needs to count as up to date. */
    if (primary->has_heartbeats) (void)promise_last_grant(primary, &facts.named);
    /* Skip the search for replicas if the primary is well. This function runs in every heartbeat
     * check, which must not walk over all nodes for each primary. */
    bool is_well = !facts.is_silent && primary->evidence.closed_ms == 0 && peer_is_healthy(primary);
    if (is_well || primary->replica_count == 0) return facts;
    PEERS_EACH(cluster, peer) if (peer->primary == primary) add_replica(cluster, peer, &facts);
    return facts;
}

bool failover_awaits_sibling(const struct cluster *cluster, const struct peer *primary,
                             const struct node_id *candidate, uint64_t offset)
{
    struct heartbeat_offsets named;
    time_ms granted_ms = promise_last_grant(primary, &named);
    if (granted_ms == 0 || cluster->now_ms >= granted_ms + cluster->options.node_timeout_ms)
        return false;
    /* After the primary has crashed, a candidate does not wait for a replica with more data, even
     * if the primary's last heartbeat named no minimum offset for a successor. The voters then use
     * the primary's last offset instead. */
    bool has_crashed = primary->evidence.has_crashed || primary->failed_hard;
    if (named.successor == HEARTBEAT_NO_SUCCESSOR ? has_crashed : offset >= named.successor)
        return false;
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary != primary || node_id_equal(&peer->id, candidate)) continue;
        if ((peer == cluster->me ? position_offset_shown(cluster) : peer->offset) > offset)
            return true;
    }
    return false;
}

struct failover_verdict failover_review(struct cluster *cluster, const struct peer *primary,
                                        const struct failover_facts *facts)
{
    struct failover_verdict result = failover_decide(facts);
    if (result.obstacle == FAILOVER_DUE || result.obstacle == FAILOVER_PRIMARY_ANSWERS)
        return result;
    time_ms fresh_ms = cluster->promises.silence_ms / 4;
    /* If the primary has just crashed, ask its replicas for their offsets again at once. */
    if (cluster->now_ms - primary->evidence.closed_ms < fresh_ms) fresh_ms = 0;
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary != primary || !peer_is_connected(peer)) continue;
        time_ms age_ms = cluster->now_ms - MIN(peer->answered_ms, peer->offset_heard_ms);
        if (peer->ping_sent_ms == 0 && age_ms >= fresh_ms) peer_ping_soon(cluster, peer);
    }
    return result;
}
