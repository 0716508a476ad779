/* Light heartbeats: six times in a silence timeout each voter asks the desk of each other one.
 *
 * An answer shows that the process runs and is reached, even while its loop is held; and it renews
 * the asker's lease. Only the loop asks, so being busy renews no lease of one's own.
 *
 * The links carry nothing else: no publication stands in front of a question. Each begins as an
 * ordinary link, with a header that says who calls. While there is none, the ordinary link asks. */
#include "cluster/liveness/rules.h"
#include "cluster/state/lease_grant.h"

#define ROUNDS         6  /* in a timeout: three may be lost before a lease of 0.8 ends */
#define LOOKS          40 /* in a timeout, while an answer is missing */
#define LOOK_MIN_MS    5
#define LOOK_MAX_MS    1000
#define DIAL_MIN_MS    200 /* the least that TCP waits before it sends again */
#define DIAL_MAX_MS    1000
#define WARN_PERIOD_MS 10000

/* The one place that says who asks whom. */
static bool is_asked(const struct cluster *cluster, const struct peer *peer)
{
    const struct peer *me = cluster->me;
    if (peer == me || !peer_is_owner(me) || !peer_is_owner(peer)) return false;
    if (!peer_is_voter(me) && !(peer_is_voter(peer) && position_is_spoken_by(peer))) return false;
    return promise_is_short(cluster, peer) && !duplicate_id_is_out(cluster) &&
           !lineage_is_mute(cluster);
}

/* Beyond this an answer is late, and so is a loop. */
static time_ms late_ms(const struct cluster *cluster)
{
    return cluster->promises.silence_ms / 4;
}

static time_ms waited_ms(const struct cluster *cluster, const struct peer *peer)
{
    return peer->heartbeat.waiting_ms == 0 ? 0 : cluster->now_ms - peer->heartbeat.waiting_ms;
}

/* An answer on the ordinary link is as good. */
static time_ms unheard_ms(const struct cluster *cluster, const struct peer *peer)
{
    return MIN(waited_ms(cluster, peer), cluster->now_ms - peer->answered_ms);
}

static void note_wait(struct cluster *cluster, const struct peer *peer, time_ms wait_ms)
{
    struct heartbeats *heartbeats = &cluster->heartbeats;
    ensure(wait_ms >= 0);
    heartbeats->longest_wait_ms = MAX(heartbeats->longest_wait_ms, wait_ms);
    if (wait_ms <= late_ms(cluster)) return;
    if (heartbeats->warned_ms != 0 && cluster->now_ms < heartbeats->warned_ms + WARN_PERIOD_MS)
        return;
    heartbeats->warned_ms = cluster->now_ms;
    cluster_emit(cluster, EVENT_HEARTBEAT_LATE, .node = event_peer(peer), .duration_ms = wait_ms,
                 .total = cluster->promises.silence_ms);
}

/* --- links --- */

void heartbeats_forget(struct cluster *cluster, struct peer *peer)
{
    if (peer->heartbeat.link != NULL) link_close(cluster, peer->heartbeat.link);
    if (peer->heartbeat.trial != NULL) link_close(cluster, peer->heartbeat.trial);
    peer->heartbeat = (struct heartbeat_peer){ 0 };
}

/* The ordinary link has hung with the other, and would be given a node timeout: too long, if the
 * next election needs it. */
static void renew_ordinary_link(struct cluster *cluster, struct peer *peer)
{
    if (peer->outbound == NULL || peer->ping_sent_ms == 0 || late_ms(cluster) == 0) return;
    time_ms since_ms = MAX(peer->ping_sent_ms, peer->outbound->created_ms);
    if (cluster->now_ms - since_ms <= 2 * late_ms(cluster)) return;
    link_close(cluster, peer->outbound);
    peer->reconnect_ms = cluster->now_ms;
    heartbeat_schedule(cluster, peer);
}

/* The peer is reachable again. A connect that began before has lost its SYN, and TCP would repeat
 * that only after a second. The peer's old link may close meanwhile, and with no link the lease is
 * void (lease.c). */
static void restart_pending_connect(struct cluster *cluster, struct peer *peer)
{
    if (peer->outbound == NULL || peer_is_connected(peer)) return;
    link_close(cluster, peer->outbound);
    peer->reconnect_ms = cluster->now_ms;
}

/* TCP doubles its pauses: after three seconds without network a link may rest for three more. So
 * new ones are tried beside it. The old one stays, because a busy node accepts no other. */
static void dial(struct cluster *cluster, struct peer *peer)
{
    struct heartbeat_peer *heartbeat = &peer->heartbeat;
    if (!peer_is_placed(peer) || cluster->options.skips_reconnection) return;
    time_ms patience_ms = MIN(MAX(DIAL_MIN_MS, 2 * peer->lease.round_trip_ms), DIAL_MAX_MS);
    if (heartbeat->trial != NULL && heartbeat->trial->state == LINK_READY)
        patience_ms = MAX(cluster->promises.silence_ms, DIAL_MAX_MS);
    if (heartbeat->dialed_ms != 0 && cluster->now_ms < heartbeat->dialed_ms + patience_ms) return;
    if (heartbeat->trial != NULL) link_close(cluster, heartbeat->trial);
    heartbeat->dialed_ms = cluster->now_ms;
    link_connect_for_heartbeats(cluster, peer);
}

void heartbeats_on_link_up(struct cluster *cluster, struct link *link)
{
    ensure(link == link->peer->heartbeat.trial);
    struct cluster_message *hello = message_start(cluster, MESSAGE_EIR);
    hello->eir_type = EIR_HEARTBEATS;
    struct buffer payload = { 0 };
    eir_heartbeats_write(link->peer->incarnation, &payload);
    message_set_body(hello, BYTES_EMPTY, buffer_bytes(&payload));
    buffer_fini(&payload);
    send_on_link(cluster, link, hello);
}

/* Both must know the other's process from the ordinary links, where twins and strangers are found
 * out. */
void heartbeats_on_hello(struct cluster *cluster, struct link *link, struct peer *sender,
                         const struct cluster_message *message)
{
    if (!link->is_inbound || link->peer != NULL) return;
    uint64_t called;
    bool is_for_me =
        !eir_heartbeats_read(message->payload, &called) && called == cluster->incarnation;
    if (!is_for_me || sender == NULL || !promise_is_short(cluster, sender) ||
        sender->incarnation != message->eir.incarnation) {
        link_close(cluster, link);
        return;
    }
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_RESPOND);
    effect->needs_save = false;
    effect->link = link->number;
    effect->grant = lease_grant_share(promise_open_grant(cluster, sender));
    link_forget(cluster, link);
}

/* --- questions and answers --- */

static void ask_responder(struct cluster *cluster, struct peer *peer)
{
    struct heartbeat question = { .asked_ms = cluster->now_ms,
                                  .is_extended = promise_can_be_long(peer),
                                  .successor_offset = cluster->successor.offset };
    if (question.successor_offset != HEARTBEAT_NO_SUCCESSOR) lease_release_long(cluster);
    send_on_link(cluster, peer->heartbeat.link, message_create_heartbeat(question));
}

/* Who hears no answers stops asking. Else a primary that is heard but deaf would keep the voters
 * bound by promises that never reach it. */
static void ask(struct cluster *cluster, struct peer *peer)
{
    struct heartbeat_peer *heartbeat = &peer->heartbeat;
    bool is_well = heartbeat->link != NULL && heartbeat->waiting_ms == 0;
    if (!is_well || !lease_is_renewable(cluster, peer)) lease_ask(cluster, peer);
    if (heartbeat->link != NULL && waited_ms(cluster, peer) < 2 * late_ms(cluster))
        ask_responder(cluster, peer);
    if (heartbeat->waiting_ms == 0) heartbeat->waiting_ms = cluster->now_ms;
}

static void on_welcome(struct cluster *cluster, struct peer *peer)
{
    struct heartbeat_peer *heartbeat = &peer->heartbeat;
    if (heartbeat->link != NULL) link_close(cluster, heartbeat->link);
    heartbeat->link = heartbeat->trial;
    heartbeat->trial = NULL;
    renew_ordinary_link(cluster, peer);
    ask_responder(cluster, peer);
}

static void on_answer(struct cluster *cluster, struct peer *peer, const struct heartbeat *answer)
{
    /* An answer that lay unread while my own loop was held says nothing about the network. */
    bool was_awake = answer->asked_ms >= cluster->heartbeats.awake_ms &&
                     cluster->now_ms <= cluster->heartbeats.due_ms + late_ms(cluster) / 4;
    if (was_awake) note_wait(cluster, peer, cluster->now_ms - answer->asked_ms);

    bool is_busy = answer->busy_ms > late_ms(cluster);
    if (is_busy && !peer->heartbeat.is_busy)
        cluster_emit(cluster, EVENT_NODE_BUSY, .node = event_peer(peer));
    peer->heartbeat.is_busy = is_busy;
    if (waited_ms(cluster, peer) > late_ms(cluster)) restart_pending_connect(cluster, peer);
    peer->heartbeat.waiting_ms = 0;
    peer->data_received_ms = cluster->now_ms;
    lease_on_heartbeat(cluster, peer, answer);
    failure_on_life(cluster, peer);
    /* To be busy delays a failure, but takes none back. */
    if (!is_busy || !peer_is_failed(peer)) failure_on_answer(cluster, peer);
    heartbeat_schedule(cluster, peer);
}

void heartbeats_on_message(struct cluster *cluster, struct link *link,
                           const struct cluster_message *message)
{
    ensure(link->is_for_heartbeats);
    const struct heartbeat *answer = &message->heartbeat;
    bool is_answer = message->type == MESSAGE_HEARTBEAT && answer->is_answer;
    if (is_answer && link == link->peer->heartbeat.trial)
        on_welcome(cluster, link->peer);
    else if (is_answer && answer->asked_ms >= link->created_ms &&
             answer->asked_ms <= cluster->now_ms)
        on_answer(cluster, link->peer, answer);
    else
        link_close(cluster, link);
}

/* --- silence --- */

/* Time in which I did not listen is nobody's silence. */
static void excuse_my_absence(struct cluster *cluster)
{
    time_ms absent_ms = cluster->now_ms - cluster->heartbeats.due_ms;
    if (absent_ms <= late_ms(cluster) / 4) return;
    cluster->heartbeats.awake_ms = cluster->now_ms;
    PEERS_EACH(cluster, peer)
    {
        if (peer->heartbeat.waiting_ms != 0)
            peer->heartbeat.waiting_ms =
                MIN(peer->heartbeat.waiting_ms + absent_ms, cluster->now_ms);
        if (IS_PLANTED(cluster, PLANT_BUSY_RENEWS_LEASE) && peer->lease.answered_ping_ms > 0)
            peer->lease.answered_ping_ms = cluster->now_ms;
    }
}

/* Asked at every look, not only when a timeout has passed: a network that is back just then brings
 * the voters back one by one, and the first would condemn the last. */
static bool hears_majority(const struct cluster *cluster)
{
    unsigned heard = 0;
    VOTERS_EACH(cluster, peer)
    if (peer_is_healthy(peer) && unheard_ms(cluster, peer) <= late_ms(cluster)) heard++;
    ensure(heard <= cluster->size);
    return heard >= cluster_quorum(cluster);
}

static void judge(struct cluster *cluster, struct peer *peer)
{
    if (peer->heartbeat.waiting_ms == 0 || !peer_is_healthy(peer)) return;
    /* Its own questions show that it lives: then only the links to it are cut, its replica's too,
     * and a failover would lose its last writes. No vote could be given before they end anyway. */
    time_ms granted_ms = MIN(promise_granted_ms(peer), cluster->now_ms);
    if (granted_ms > peer->data_received_ms) {
        peer->data_received_ms = granted_ms;
        heartbeat_schedule(cluster, peer);
    }
    if (peer->heartbeat.link != NULL) note_wait(cluster, peer, unheard_ms(cluster, peer));
    time_ms silence_ms = cluster->promises.silence_ms;
    /* From its last answer; but from no more than a round before I asked again. */
    time_ms since_ms = MAX(peer->answered_ms, peer->heartbeat.waiting_ms - silence_ms / ROUNDS);
    since_ms = MAX(since_ms, MAX(granted_ms, cluster->heartbeats.deaf_ms));
    /* Asked before the timeout has passed, so that the replica's answer is here by then. */
    bool has_successor =
        cluster->now_ms > since_ms + silence_ms / 2 && successor_is_ready(cluster, peer);
    if (has_successor && cluster->now_ms > since_ms + silence_ms) failure_suspect(cluster, peer);
}

/* --- the clock --- */

/* Rounds keep step with the wall clock, so that the questions of all nodes wake a desk once. */
static time_ms next_round_ms(const struct cluster *cluster)
{
    time_ms window_ms = cluster->promises.silence_ms;
    VOTERS_EACH(cluster, peer)
    if (peer->lease.usual_ms > 0) window_ms = MIN(window_ms, peer->lease.usual_ms);
    time_ms period_ms = MAX(window_ms / ROUNDS, LOOK_MIN_MS);
    time_ms wait_ms = period_ms - MAX(cluster->wall_ms, 0) % period_ms;
    /* A timer that fires a little early by that clock must not make two rounds of one. */
    return cluster->now_ms + (wait_ms < period_ms / 8 ? wait_ms + period_ms : wait_ms);
}

/* When it wants to be looked at again. */
static time_ms look_at(struct cluster *cluster, struct peer *peer, bool is_round)
{
    bool is_missed = peer->heartbeat.link == NULL || peer->heartbeat.waiting_ms != 0;
    if (peer_is_voter(cluster->me)) judge(cluster, peer);
    if (peer->heartbeat.link == NULL || waited_ms(cluster, peer) > late_ms(cluster))
        dial(cluster, peer);
    if (is_round) ask(cluster, peer);
    if (!is_missed || peer_is_failed(peer)) return cluster->heartbeats.round_ms;
    time_ms soon_ms = cluster->now_ms + MAX(cluster->promises.silence_ms / LOOKS, LOOK_MIN_MS);
    return MIN(soon_ms, cluster->heartbeats.round_ms);
}

void heartbeats_on_deadline(struct cluster *cluster)
{
    struct heartbeats *heartbeats = &cluster->heartbeats;
    promises_review(cluster);
    excuse_my_absence(cluster);
    if (!hears_majority(cluster)) heartbeats->deaf_ms = cluster->now_ms;
    /* Voters hear at once that there is a successor now, or none any more. */
    bool is_round = successor_review(cluster) || cluster->now_ms >= heartbeats->round_ms;
    if (is_round) {
        heartbeats->round_ms = next_round_ms(cluster);
        lease_on_voters_changed(cluster);
    }
    heartbeats->due_ms = cluster->now_ms + LOOK_MAX_MS;
    PEERS_EACH(cluster, peer)
    {
        if (!promise_is_short(cluster, peer)) promise_close_grant(cluster, peer);
        if (is_asked(cluster, peer)) {
            time_ms due_ms = look_at(cluster, peer, is_round);
            heartbeats->due_ms = MIN(heartbeats->due_ms, due_ms);
        } else {
            if (peer->heartbeat.dialed_ms != 0) renew_ordinary_link(cluster, peer);
            heartbeats_forget(cluster, peer);
        }
    }
    ensure(heartbeats->due_ms > cluster->now_ms);
    if (cluster->options.silence_timeout_ms > 0)
        cluster_deadline_set(cluster, DEADLINE_HEARTBEAT, heartbeats->due_ms);
}

void heartbeats_review_soon(struct cluster *cluster)
{
    if (cluster->options.silence_timeout_ms > 0 || cluster->promises.silence_ms > 0)
        cluster_deadline_set(cluster, DEADLINE_HEARTBEAT, cluster->now_ms);
}
