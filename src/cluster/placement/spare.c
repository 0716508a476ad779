/* Chooses a primary for a spare to replicate. A spare is a member that has no slots and is not a
 * replica. formation.c decides when to choose.
 *
 * There is no coordinator. Each spare matches spares to primaries that lack replicas in the order
 * of node ids, so that they do not all pick the same primary. That works only if each knows the
 * roles of all running nodes. */
#include "cluster/placement/rules.h"

/* How long a spare keeps pinging Valkey nodes to learn of all replicas. Each answer gossips about
 * three other nodes, so one round of pings misses a given replica with a chance of up to e^-3. Two
 * further rounds make that negligible. */
#define GOSSIP_ROUNDS_MS 3000
/* Spares take turns to pick a primary, in the order of their own ids. A spare that has not picked
 * for this long is skipped: it may be an empty primary that was added by hand. */
#define TURN_MS 5000
/* For this long after a shard has gained a slot, assume that a resharding tool is still moving
 * slots to it. Such a tool pauses far less between two moves. */
#define FILLING_MS 10000
/* How long a peer's last answer is trusted to show whether the peer is importing slots. */
#define RECENT_MS 1500

static bool is_spare(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_primary(peer) || peer->slot_count > 0 || !peer_is_placed(peer)) return false;
    if (peer == cluster->me) return !cluster->options.is_witness;
    if (peer->is_witness) return false;
    return peer->is_eir && peer->cluster_id == cluster->cluster_id && peer_is_healthy(peer) &&
           peer_is_connected(peer);
}

bool spare_is_me(const struct cluster *cluster)
{
    ensure(cluster->me != NULL);
    return is_spare(cluster, cluster->me);
}

/* Whether this node does not know the peer's role or primary yet. Only the peer's own message
 * headers name its primary, and that name counts only once the primary is known here. Until then
 * the peer's shard seems to lack a replica, and the peer may look like a spare. */
static bool is_part_unknown(const struct peer *peer)
{
    ensure(!peer->is_removed);
    if (peer->answered_ms == 0 || peer->was_set_aside) return true;
    return peer_is_replica(peer) && peer->primary == NULL;
}

bool spare_ask_round(struct cluster *cluster)
{
    const struct formation *formation = &cluster->formation;
    ensure(cluster->shown.is_formation_done);
    /* A spare asks peers whose role it does not know for at most a node timeout. Some roles never
     * become known, such as that of a replica whose primary all other nodes have forgotten. */
    time_ms waited_ms = cluster->now_ms - MAX(formation->started_ms, formation->joined_ms);
    if (waited_ms >= cluster->options.node_timeout_ms) return false;
    bool has_asked = false;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !peer_is_reachable(peer)) continue;
        bool may_know_more = !peer->is_eir && waited_ms < GOSSIP_ROUNDS_MS;
        if (!is_part_unknown(peer) && !may_know_more) continue;
        if (peer->ping_sent_ms == 0) peer_ping_soon(cluster, peer);
        has_asked = true;
    }
    return has_asked;
}

static unsigned my_place_among_spares(const struct cluster *cluster)
{
    unsigned before = 0;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !is_spare(cluster, peer)) continue;
        if (node_id_compare(&peer->id, &cluster->me->id) < 0) before++;
    }
    ensure(before < cluster->peer_count);
    return before;
}

static unsigned missing_replicas(const struct cluster *cluster, const struct peer *primary)
{
    unsigned has = 0;
    if (!peer_has_slots(primary) || !peer_is_healthy(primary)) return 0;
    PEERS_EACH(cluster, peer)
    {
        /* Do not count a replica without an address if it is suspected, or is known only from the
         * metadata and has never answered. Waiting for its FAIL would not work: gossip omits nodes
         * without an address, so a new spare would never hear of it. */
        bool is_only_named = peer->is_member && peer->answered_ms == 0;
        bool is_gone = (peer->flags & NODE_NOADDR) && (peer_is_suspect(peer) || is_only_named);
        if (peer->primary == primary && !peer_is_failed(peer) && !is_gone) has++;
    }
    unsigned wanted = cluster->options.replicas_per_shard;
    ensure(primary != cluster->me);
    return has < wanted ? wanted - has : 0;
}

/* Returns the primary that the spare with number `place` should replicate. The vacancies for
 * replicas are numbered: first those of the primary that lacks most replicas, with ties broken by
 * node id. Spare n takes vacancy n, and then all spares compute the numbers again. */
static struct peer *find_place(const struct cluster *cluster, unsigned place)
{
    for (unsigned lack = cluster->options.replicas_per_shard; lack > 0; lack--) {
        struct peer *after = NULL;
        for (;;) {
            struct peer *next = NULL;
            PEERS_EACH(cluster, peer)
            {
                if (peer == cluster->me || missing_replicas(cluster, peer) != lack) continue;
                if (after != NULL && node_id_compare(&peer->id, &after->id) <= 0) continue;
                if (next == NULL || node_id_compare(&peer->id, &next->id) < 0) next = peer;
            }
            if (next == NULL) break;
            if (place == 0) return next;
            place--;
            after = next;
        }
    }
    ensure(place < cluster->peer_count);
    return NULL;
}

static bool is_filling(const struct cluster *cluster, const struct peer *peer)
{
    time_ms filled_ms = peer->formation.filled_ms;
    ensure(filled_ms <= cluster->now_ms);
    return filled_ms != 0 && cluster->now_ms - filled_ms < FILLING_MS;
}

struct peer *spare_find_place(struct cluster *cluster)
{
    struct formation *formation = &cluster->formation;
    ensure(spare_is_me(cluster));
    if (find_place(cluster, 0) == NULL) {
        formation->place_open_ms = 0;
        formation->awaited_primary = NULL;
        return NULL;
    }
    PEERS_EACH(cluster, peer)
    {
        /* Spares pick their primaries in turn, and one that takes too long loses its turn. While a
         * new shard is receiving slots, all spares wait on purpose, so restart that timer. */
        if (is_filling(cluster, peer)) formation->place_open_ms = 0;
    }
    if (formation->place_open_ms == 0) formation->place_open_ms = cluster->now_ms;
    unsigned place = my_place_among_spares(cluster);
    time_ms skipped = (cluster->now_ms - formation->place_open_ms) / TURN_MS;
    return find_place(cluster, place - (unsigned)MIN(skipped, (time_ms)place));
}

/* Notes when each primary last received slots by a migration, as shown by a rise in its slot count.
 * Nodes that were not primaries at the previous call are skipped, because a promotion also raises
 * the count. */
void spare_watch_slots(struct cluster *cluster)
{
    ensure(spare_is_me(cluster));
    PEERS_EACH(cluster, peer)
    {
        struct formation_peer *watched = &peer->formation;
        if (watched->was_primary && peer->slot_count > watched->watched_slots)
            watched->filled_ms = cluster->now_ms;
        watched->watched_slots = peer->slot_count;
        watched->was_primary = peer_is_primary(peer) && !is_part_unknown(peer);
    }
}

/* Whether slot imports at `peer` delay this spare (an empty primary) from becoming a replica of
 * `primary`. A resharding tool may already have chosen this node as a later target, and would fail
 * if it became a replica. So if `primary` never had a replica, imports at any primary cause the
 * delay. If `primary` has lost a replica, only its own imports do. */
static bool concerns(const struct peer *primary, const struct peer *peer)
{
    if (peer == primary) return true;
    bool had_replica = (primary->flags & NODE_MIGRATE_TO) || primary->formation.had_replica;
    return !had_replica && peer_is_primary(peer);
}

/* Lets a spare find out which primaries are importing slots. A node tells that only when asked
 * (introduction.c), so this pings those that have not answered lately. Returns whether an answer is
 * awaited. */
bool spare_ask_about_imports(struct cluster *cluster, const struct peer *primary)
{
    bool has_asked = false;
    ensure(primary != cluster->me);
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !concerns(primary, peer)) continue;
        if (!peer_is_reachable(peer)) continue;
        if (cluster->now_ms - peer->answered_ms < RECENT_MS) continue;
        if (peer->ping_sent_ms == 0) peer_ping_soon(cluster, peer);
        has_asked = true;
    }
    return has_asked;
}

bool spare_must_wait(struct cluster *cluster, const struct peer *primary)
{
    struct formation *formation = &cluster->formation;
    bool is_filled = shard_is_importing(cluster);
    ensure(primary != cluster->me);
    PEERS_EACH(cluster, peer)
    {
        if (concerns(primary, peer) && is_filling(cluster, peer)) is_filled = true;
    }
    if (is_filled && formation->awaited_primary != primary)
        cluster_emit(cluster, EVENT_SPARE_WAITS, .node = event_peer(primary));
    formation->awaited_primary = is_filled ? primary : NULL;
    return is_filled;
}

/* A spare waits while a replica is silent but not yet FAIL, since that may leave a vacancy; often
 * that replica is this very node before it lost its files. FAIL takes a node timeout and some
 * gossip, so the spare waits at most three node timeouts. */
bool spare_may_place_open(const struct cluster *cluster)
{
    time_ms waited_ms = cluster->now_ms - cluster->formation.started_ms;
    if (waited_ms >= 3 * cluster->options.node_timeout_ms) return false;
    PEERS_EACH(cluster, peer)
    {
        if (peer_is_replica(peer) && !peer_is_failed(peer) && !peer_is_connected(peer)) return true;
    }
    return false;
}
