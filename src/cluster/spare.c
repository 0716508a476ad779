/* Spares: which primary a member without a part should follow. formation.c says when it looks.
 *
 * Nobody hands out places. Which spare takes which follows from sorted ids, so that several of them
 * do not crowd on one primary; that works only if each knows the parts of all who run. */
#include "cluster/rules.h"

static bool is_spare(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_primary(peer) || peer->slot_count > 0 || !peer_is_placed(peer)) return false;
    if (peer == cluster->me) return true;
    ensure(cluster->cluster_id != 0);
    return peer->is_eir && peer->cluster_id == cluster->cluster_id && peer_is_healthy(peer) &&
           peer_is_connected(peer);
}

bool spare_is_me(const struct cluster *cluster)
{
    ensure(cluster->me != NULL);
    return is_spare(cluster, cluster->me);
}

/* Only a node's own header says whom it follows, and only to one who knows that primary by then.
 * Until then its place looks free, and it may itself look like a spare. */
static bool is_part_unknown(const struct peer *peer)
{
    ensure(!peer->is_removed);
    if (peer->answered_ms == 0 || peer->was_set_aside) return true;
    return peer_is_replica(peer) && peer->primary == NULL;
}

bool spare_ask_round(struct cluster *cluster)
{
    const struct formation *formation = &cluster->formation;
    ensure(formation->is_done);
    /* The replica of a primary that all others have forgotten would be asked for ever. */
    time_ms waited_ms = cluster->now_ms - MAX(formation->started_ms, formation->joined_ms);
    if (waited_ms >= cluster->options.node_timeout_ms) return false;
    bool has_asked = false;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !peer_is_connected(peer) || !peer_is_healthy(peer)) continue;
        if (!is_part_unknown(peer)) continue;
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
    if (!peer_is_voter(primary) || !peer_is_healthy(primary)) return 0;
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary == primary && !peer_is_failed(peer)) has++;
    }
    unsigned wanted = cluster->options.replicas_per_shard;
    ensure(primary != cluster->me);
    return has < wanted ? wanted - has : 0;
}

/* Places are numbered: those of the primary that lacks most first, equal ones by id. Spare number
 * n takes place number n, once; then everybody counts anew. */
struct peer *spare_find_place(const struct cluster *cluster)
{
    unsigned place = my_place_among_spares(cluster);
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

/* A replica that is neither heard nor failed yet may leave a place: often it is this very node
 * before it lost its files. The verdict takes a node timeout and some gossip; nobody waits for one
 * that does not come. */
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
