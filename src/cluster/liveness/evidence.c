/* Hard evidence that a process is dead (docs/internals/design.md, 8): its links broke from its side
 * and nobody listens on its port any more.
 *
 * All of it must hold: links with this incarnation were up in this run; none is open now in
 * either direction; the peer closed at least one; two connects at least 30 ms apart were refused.
 * A reset, an unreachable host or a time-out is what a partition looks like, and proves nothing.
 * It counts only against a primary that a replica with its recent writes can replace at once. A
 * supervisor may restart it from its files within the node timeout, and then nothing is lost. */
#include "cluster/liveness/rules.h"

#define REFUSED_APART_MS 30
/* For so long after a close, connects are tried again quickly (gossip/ping.c). */
#define YOUNG_MS 1000

static void evidence_reset(struct evidence *evidence)
{
    *evidence = (struct evidence){ 0 };
    ensure(!evidence->is_hard);
}

bool evidence_is_young(const struct cluster *cluster, const struct peer *peer)
{
    if (IS_CLASSIC(cluster) || peer->evidence.closed_ms == 0) return false;
    ensure(peer->evidence.closed_ms <= cluster->now_ms);
    return cluster->now_ms - peer->evidence.closed_ms < YOUNG_MS;
}

static void forget_process(struct cluster *cluster, struct peer *peer)
{
    evidence_reset(&peer->evidence);
    peer->was_primary = false;
    memset(peer->pings, 0, sizeof(peer->pings));
    cluster_notice(cluster, NOTICE_PEER_RESTARTED, peer);
}

/* Its files were taken over by a Valkey server: what it promised and could do is gone. */
static void become_valkey(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->is_eir);
    peer->is_eir = false;
    peer->eir_capabilities = 0;
    peer->eir_flags = 0;
    peer->cluster_id = 0;
    peer->incarnation = 0;
    cluster_emit(cluster, EVENT_NODE_BECAME_VALKEY, .node = event_peer(peer));
    forget_process(cluster, peer);
}

void evidence_on_message(struct cluster *cluster, struct peer *peer,
                         const struct cluster_message *message)
{
    ensure(peer != cluster->me);
    failure_on_life(cluster, peer);
    if (IS_CLASSIC(cluster) || message->is_light) return;
    if (!message->eir.is_present) {
        if (peer->is_eir) become_valkey(cluster, peer);
        return;
    }
    peer->evidence.refused_first_ms = 0;
    /* The last words of a dying process may come over one link after the end of the other. */
    if (!evidence_is_young(cluster, peer)) peer->evidence.closed_ms = 0;

    bool is_first = !peer->is_eir;
    bool is_restarted = !is_first && peer->incarnation != message->eir.incarnation;
    peer->is_eir = true;
    if (is_first) peer->is_downgraded = false;
    peer->eir_capabilities = message->eir.capabilities;
    peer->eir_flags = message->eir.flags;
    peer->cluster_id = message->eir.cluster_id;
    peer->incarnation = message->eir.incarnation;
    if (is_restarted) forget_process(cluster, peer);
    peer->evidence.incarnation = message->eir.incarnation;
    if (is_first) cluster_notice(cluster, NOTICE_PEER_PLACED, peer);
}

void evidence_on_link_down(struct cluster *cluster, struct peer *peer, enum close_cause cause)
{
    ensure(peer != cluster->me);
    if (cause != CLOSE_BY_PEER || peer->evidence.incarnation == 0) return;
    if (peer->evidence.closed_ms == 0) peer->evidence.closed_ms = cluster->now_ms;
}

bool failure_is_hard(const struct peer *peer)
{
    return peer->evidence.is_hard;
}

bool failure_may_succeed(const struct cluster *cluster, const struct peer *replica)
{
    if (peer_is_outside_in_sync(cluster, replica)) return false;
    if (replica == cluster->me) return election_is_eligible(cluster);
    if (!peer_is_connected(replica) || !peer_is_healthy(replica)) return false;
    if (replica->flags & NODE_NOFAILOVER) return false;
    if (replica->is_eir) return (replica->eir_flags & EIR_ELIGIBLE) != 0;
    return replica->offset > 0; /* a Valkey replica that never synced shows 0 */
}

/* Of a replica that replaces this primary at once: see successor.c. */
static uint64_t offset_needed(const struct peer *primary)
{
    /* Without heartbeats there are only headers, and even a good replica may be behind the last. */
    if (!promise_can_be_long(primary) || promise_granted_ms(primary) == 0) return 0;
    uint64_t named = promise_successor_offset(primary);
    return named != HEARTBEAT_NO_SUCCESSOR ? named : primary->offset;
}

static bool has_heir(const struct cluster *cluster, const struct peer *primary)
{
    ensure(primary != NULL);
    if (primary->replica_count == 0) return false;
    uint64_t needed = offset_needed(primary);
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary != primary || !failure_may_succeed(cluster, peer)) continue;
        if ((peer == cluster->me ? position_offset_shown(cluster) : peer->offset) >= needed)
            return true;
    }
    return false;
}

static bool is_complete(const struct cluster *cluster, const struct peer *peer)
{
    const struct evidence *evidence = &peer->evidence;
    if (evidence->incarnation == 0 || evidence->closed_ms == 0) return false;
    if (evidence->refused_first_ms == 0) return false;
    if (cluster->now_ms - evidence->refused_first_ms < REFUSED_APART_MS) return false;
    if (peer->outbound != NULL && peer->outbound->state == LINK_READY) return false;
    return peer->inbound == NULL;
}

/* What I know of its replicas may be half a timeout old: the next refused connect shall find it
 * fresh. */
static void ask_heirs(struct cluster *cluster, const struct peer *primary)
{
    if (!peer_is_owner(primary) || has_heir(cluster, primary)) return;
    PEERS_EACH(cluster, peer) {
        if (peer->primary != primary || peer == cluster->me) continue;
        ensure(peer_is_replica(peer));
        if (peer_is_connected(peer) && peer->ping_sent_ms == 0) peer_ping_soon(cluster, peer);
    }
}

void evidence_on_refused(struct cluster *cluster, struct peer *peer, enum close_cause cause)
{
    if (IS_CLASSIC(cluster) || cause != CLOSE_REFUSED) return;
    ensure(cluster->now_ms > 0);
    if (peer->evidence.refused_first_ms == 0) peer->evidence.refused_first_ms = cluster->now_ms;
    ask_heirs(cluster, peer);
    if (peer->evidence.is_hard || !is_complete(cluster, peer)) return;
    if (!peer->evidence.has_crashed && !cluster->mode->has_classic_voters)
        cluster_deadline_set(cluster, DEADLINE_GROUP,
                             cluster->now_ms); /* a fence may wait for it */
    peer->evidence.has_crashed = true;
    if (!peer_is_owner(peer) || !has_heir(cluster, peer)) return;
    peer->evidence.is_hard = true;
    if (peer_is_suspect(peer)) return; /* told already */
    failure_suspect(cluster, peer);
}
