/* Heartbeat: does what is due about one node (schedule.c says when), and what links report. */
#include "cluster/gossip/rules.h"

static void meet_again(struct cluster *cluster, struct peer *peer)
{
    COVERAGE_MARK("fresh-node-meets-again", !(peer->flags & NODE_LIGHT_MODULE));
    ensure(peer->inbound == NULL);
    cluster_emit(cluster, EVENT_MEET_REPEATED, .node = event_peer(peer));
    peer->meet_sent_ms = cluster->now_ms;
    peer->flags |= NODE_MEET;
    gossip_send_ping(cluster, peer);
}

static void drop_stuck_link(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->outbound != NULL);
    link_close(cluster, peer->outbound);
    peer->reconnect_ms = cluster->now_ms;
}

/* If a long command has kept this node from looking in time, the answer may wait in a socket. The
 * peer gets one tick for that, and no second one, or a node that is always busy would suspect
 * nobody. */
static void on_node_timeout(struct cluster *cluster, struct peer *peer)
{
    time_ms due_ms = node_timeout_due_ms(cluster, peer);
    bool is_late = cluster->now_ms - due_ms > TICK_MS && due_ms != peer->respite_ms;
    COVERAGE_MARK("busy-node-misses-timeout",
                  is_late && cluster->now_ms - due_ms > cluster->options.node_timeout_ms);
    if (is_late && !IS_CLASSIC(cluster))
        peer->respite_ms = cluster->now_ms + TICK_MS;
    else
        failure_on_silence(cluster, peer);
}

void heartbeat_on_due(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    if (heartbeat_is_due(cluster, peer, DUE_HANDSHAKE)) {
        cluster_emit(cluster, peer->is_own_idea ? EVENT_PROBE_TIMED_OUT : EVENT_HANDSHAKE_TIMED_OUT,
                     .node = { .host = peer->address.ip, .port = peer->address.bus_port });
        peer_forget(cluster, peer);
        return;
    }
    if (heartbeat_is_due(cluster, peer, DUE_SILENT)) on_node_timeout(cluster, peer);
    if (heartbeat_is_due(cluster, peer, DUE_REVIEW)) failure_review(cluster, peer);
    if (heartbeat_is_due(cluster, peer, DUE_TELL)) failure_tell(cluster, peer);
    if (heartbeat_is_due(cluster, peer, DUE_STUCK)) drop_stuck_link(cluster, peer);
    if (heartbeat_is_due(cluster, peer, DUE_CONNECT)) link_connect(cluster, peer);
    if (heartbeat_is_due(cluster, peer, DUE_MEET)) meet_again(cluster, peer);
    if (peer->wants_inbound_ping) gossip_ping_inbound(cluster, peer);
    if (peer->wants_renewal) renewal_ask(cluster, peer);
    if (heartbeat_is_due(cluster, peer, DUE_PING)) gossip_send_ping(cluster, peer);
    heartbeat_schedule(cluster, peer);
}

/* Once a second, or as cluster-ping-interval says: among five nodes drawn at random, the one with
 * the oldest PONG. */
void heartbeat_on_second(struct cluster *cluster)
{
    ensure(cluster->peer_count > 0);
    time_ms interval_ms = cluster->options.ping_interval_ms;
    /* One PING in five less pays for the bytes of light heartbeats. */
    bool has_heartbeats = cluster->promises.silence_ms > 0 && cluster_voter_count(cluster) > 1;
    /* In consensus mode there are more heartbeats, and no change of an owner waits for gossip. */
    time_ms longer_ms = cluster->mode->has_classic_voters ? 1250 : 1750;
    if (interval_ms == 0) interval_ms = has_heartbeats ? longer_ms : 1000;
    cluster_deadline_set(cluster, DEADLINE_SECOND,
                         cluster->now_ms + MIN(MAX(interval_ms, TICK_MS), INT32_MAX));
    cluster_retry_save(cluster);
    if (cluster->options.skips_random_ping) return;
    struct peer *oldest = NULL;
    for (int draw = 0; draw < 5; draw++) {
        struct peer *peer = cluster->peers[prng_below(&cluster->prng, cluster->peer_count)];
        if (peer == cluster->me || (peer->flags & NODE_HANDSHAKE) || peer->ping_sent_ms != 0)
            continue;
        if (!peer_is_connected(peer)) continue;
        if (oldest == NULL || peer->pong_received_ms < oldest->pong_received_ms) oldest = peer;
    }
    if (oldest != NULL) gossip_send_ping(cluster, oldest);
}

/* --- what links report --- */

#define YOUNG_RETRY_MS 30 /* and up to 20 more: two refusals 30 ms apart are evidence */
#define OLD_RETRY_MS   500

/* Quick while a close is young, slower for a node that has been gone for long: it connects to
 * us when it returns, and that makes us connect at once. */
static time_ms retry_ms(struct cluster *cluster, const struct peer *peer)
{
    if (evidence_is_young(cluster, peer))
        return YOUNG_RETRY_MS + (time_ms)prng_below(&cluster->prng, 21);
    if (IS_CLASSIC(cluster)) return 1 + (time_ms)prng_below(&cluster->prng, TICK_MS);
    if (!peer_is_failed(peer)) return TICK_MS;
    ensure(peer->failed_ms <= cluster->now_ms);
    return cluster->now_ms - peer->failed_ms > 10 * 1000 ? OLD_RETRY_MS : TICK_MS;
}

/* A node that starts and knows a thousand others connects to all of them at once. It need not PING
 * them in the same moment, as they need not all answer it then: what nodes.conf names, and nobody
 * suspects, is greeted within a quarter of a timeout. Then every link has spoken long before its
 * silence could mean anything. My own shard is greeted at once, and voters are by lease.c. */
static bool may_greet_later(const struct cluster *cluster, const struct peer *peer)
{
    if (IS_CLASSIC(cluster) || cluster->peer_count <= CROWD) return false;
    /* The greeting begins the link's authentication, for which other messages wait. */
    if (cluster->options.has_password || cluster->options.has_secret) return false;
    if (!peer->may_wait || peer->answered_ms != 0 || peer->flags & NODE_MEET) return false;
    if (!peer_is_healthy(peer) || formation_is_open(cluster)) return false;
    return !peers_share_shard(peer, cluster->me);
}

void heartbeat_on_link_up(struct cluster *cluster, struct peer *peer)
{
    ensure(peer_is_connected(peer));
    peer->evidence.refused_first_ms = 0; /* somebody listens */
    bool is_later = may_greet_later(cluster, peer);
    peer->may_wait = false;
    if (!is_later) {
        gossip_send_ping(cluster, peer);
        return;
    }
    uint64_t spread_ms = (uint64_t)cluster->options.node_timeout_ms / 4 + 1;
    peer->outbound->greet_after_ms = 1 + (uint32_t)prng_below(&cluster->prng, spread_ms);
    peer->ping_sent_ms = 0; /* it was connected to, not asked yet */
    heartbeat_schedule(cluster, peer);
}

void heartbeat_on_link_lost(struct cluster *cluster, struct peer *peer, time_ms lived_ms)
{
    ensure(lived_ms >= 0);
    /* At once; but who accepts and closes again and again must not keep us spinning. */
    bool is_hasty = lived_ms < TICK_MS || IS_CLASSIC(cluster);
    peer->reconnect_ms = cluster->now_ms + (is_hasty ? retry_ms(cluster, peer) : 0);
    heartbeat_schedule(cluster, peer);
}

void heartbeat_on_refused(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->outbound == NULL);
    peer->reconnect_ms = cluster->now_ms + retry_ms(cluster, peer);
    heartbeat_schedule(cluster, peer);
}
