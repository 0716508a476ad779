/* Hard evidence that a process is dead (docs/internals/design.md, 8): its links broke from its side
 * and nobody listens on its port any more.
 *
 * All of it must hold: links with this incarnation were up in this run; none is open now in
 * either direction; the peer closed at least one; two connects at least 30 ms apart were refused.
 * A reset, an unreachable host or a time-out is what a partition looks like, and proves nothing. */
#include "cluster/liveness/rules.h"

#define REFUSED_APART_MS 30
/* For so long after a close, connects are tried again quickly (gossip/ping.c). */
#define YOUNG_MS 1000

bool evidence_is_young(const struct cluster *cluster, const struct peer *peer)
{
    if (IS_CLASSIC(cluster) || peer->evidence.closed_ms == 0) return false;
    ensure(peer->evidence.closed_ms <= cluster->now_ms);
    return cluster->now_ms - peer->evidence.closed_ms < YOUNG_MS;
}

/* Before anything is taken from the header of the next process. */
static void forget_process(struct cluster *cluster, struct peer *peer)
{
    struct failover_facts facts = failover_facts_of(cluster, peer);
    /* The primary may have written on while this node was paused. */
    bool is_stale = !failure_input_is_fresh(cluster, promise_granted_ms(peer));
    peer->former_offset = peer_is_owner(peer) && !is_stale ? failover_offset_needed(&facts) : 0;
    peer->offset_before_restart =
        peer_is_owner(peer) ? MAX(peer->offset_before_restart, peer->offset) : 0;
    peer->evidence = (struct evidence){ 0 };
    peer->minority_ms = 0;
    peer->was_primary = false;
    memset(peer->pings, 0, sizeof(peer->pings));
    cluster_notice(cluster, NOTICE_PEER_RESTARTED, peer);
}

/* Its files were taken over by a Valkey server: what it promised and could do is gone. */
static void become_valkey(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->is_eir);
    peer->is_eir = false;
    peer->has_heartbeats = peer->has_indexes = false;
    peer->eir_flags = peer->release = 0;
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
    if (!is_first && peer->incarnation != message->eir.incarnation) forget_process(cluster, peer);
    peer->is_eir = true;
    if (is_first) peer->is_downgraded = false;
    peer->has_heartbeats = message->eir.has_heartbeats;
    peer->has_indexes = message->eir.has_indexes;
    peer->release = message->eir.release;
    unsigned kept = message->type == MESSAGE_FAIL ? EIR_NO_ROOM : 0; /* it is EIR_HARD there */
    if (message->type == MESSAGE_MEET) kept = EIR_BUILDS_INDEXES;    /* it is EIR_AGAIN there */
    peer->eir_flags = (uint8_t)((message->eir.flags & ~kept) | (peer->eir_flags & kept));
    peer->cluster_id = message->eir.cluster_id;
    peer->incarnation = message->eir.incarnation;
    peer->evidence.incarnation = message->eir.incarnation;
    if (is_first) cluster_notice(cluster, NOTICE_PEER_PLACED, peer);
}

void evidence_on_link_down(struct cluster *cluster, struct peer *peer, enum close_cause cause)
{
    ensure(peer != cluster->me);
    if (cause != CLOSE_BY_PEER || peer->evidence.incarnation == 0) return;
    if (peer->evidence.closed_ms == 0) peer->evidence.closed_ms = cluster->now_ms;
}

static bool is_complete(const struct cluster *cluster, const struct peer *peer)
{
    if (cluster->now_ms - peer->evidence.refused_first_ms < REFUSED_APART_MS) return false;
    return !peer_is_connected(peer) && peer->inbound == NULL;
}

void evidence_on_refused(struct cluster *cluster, struct peer *peer, enum close_cause cause)
{
    if (IS_CLASSIC(cluster) || cause != CLOSE_REFUSED) return;
    ensure(cluster->now_ms > 0);
    if (peer->evidence.refused_first_ms == 0) peer->evidence.refused_first_ms = cluster->now_ms;
    if (peer->evidence.is_hard || peer->evidence.closed_ms == 0) return;
    /* From the first refusal on, so that the replicas have answered by the second. */
    struct failover_facts facts = failover_facts_of(cluster, peer);
    facts.has_crashed = true;
    bool is_replaceable =
        peer_is_owner(peer) && failover_review(cluster, peer, &facts).obstacle == FAILOVER_DUE;
    if (!is_complete(cluster, peer)) return;
    if (!peer->evidence.has_crashed && !cluster->mode->has_classic_voters)
        cluster_deadline_set(cluster, DEADLINE_GROUP,
                             cluster->now_ms); /* a fence may wait for it */
    peer->evidence.has_crashed = true;
    peer->evidence.is_hard = is_replaceable;
    if (is_replaceable) failure_suspect(cluster, peer);
}
