/* Light heartbeats: each voter sends one to each other voter's responder thread, six times per
 * silence timeout.
 *
 * An answer shows that the process runs and is reachable even while its event loop is blocked, and
 * it renews the sender's lease. Only the event loop sends heartbeats, so a blocked node does not
 * renew its own lease.
 *
 * Heartbeat links carry nothing else, so pub/sub traffic cannot delay them. Each starts as an
 * ordinary link, with a header that identifies the caller. Until one exists, the ordinary link is
 * used. */
#include "cluster/liveness/rules.h"
#include "cluster/state/lease_grant.h"

/* While a peer's answer to a heartbeat is missing, the peer is checked this many times per silence
 * timeout. */
#define CHECKS       40
#define CHECK_MIN_MS 5
#define CHECK_MAX_MS 1000
/* The shortest connect timeout of a heartbeat link: TCP's minimum retransmission timeout. */
#define DIAL_MIN_MS    200
#define DIAL_MAX_MS    1000
#define WARN_PERIOD_MS 10000
/* Writes wait when the voters' answers are this much later than usual. With the default interval
 * of 333 ms between heartbeats, a primary writes for at most 433 ms after it was cut off. */
#define OVERDUE_MS 100

bool heartbeats_link_primaries(const struct cluster *cluster, const struct peer *peer)
{
    const struct peer *me = cluster->me;
    if (!peer_is_owner(me) || !peer_is_owner(peer)) return false;
    return peer_is_voter(me) || (peer_is_voter(peer) && peer->is_eir);
}

bool heartbeats_link_voters(const struct cluster *cluster, const struct peer *peer)
{
    const struct peer *me = cluster->me;
    if (peer_is_voter(me)) return peer_is_voter(peer) || peer_is_owner(peer);
    return peer_is_owner(me) && peer_is_voter(peer);
}

/* Whether this node sends heartbeats to the peer. */
static bool is_asked(const struct cluster *cluster, const struct peer *peer)
{
    if (peer == cluster->me || !cluster->mode->needs_heartbeats(cluster, peer)) return false;
    return promise_is_short(cluster, peer) && !duplicate_id_is_out(cluster) &&
           !lineage_is_mute(cluster);
}

/* The delay after which an answer, or this node's event loop, counts as late. */
static time_ms late_ms(const struct cluster *cluster)
{
    return cluster->promises.silence_ms / 4;
}

static time_ms waited_ms(const struct cluster *cluster, const struct peer *peer)
{
    return peer->heartbeat.waiting_ms == 0 ? 0 : cluster->now_ms - peer->heartbeat.waiting_ms;
}

/* Returns how long the peer has left a heartbeat unanswered. An answer on the ordinary bus link
 * counts too. */
static time_ms unheard_ms(const struct cluster *cluster, const struct peer *peer)
{
    return MIN(waited_ms(cluster, peer), cluster->now_ms - peer->answered_ms);
}

static bool is_awaited_voter(const struct peer *peer)
{
    return peer_is_voter(peer) && peer->heartbeat.waiting_ms != 0;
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

/* Reconnects the peer's ordinary bus link if that has stalled together with the heartbeat link.
 * Otherwise the link would be replaced only after a node timeout, which is too late if the next
 * election needs it. */
static void renew_ordinary_link(struct cluster *cluster, struct peer *peer)
{
    if (peer->outbound == NULL || peer->ping_sent_ms == 0 || late_ms(cluster) == 0) return;
    time_ms since_ms = MAX(peer->ping_sent_ms, peer->outbound->created_ms);
    if (cluster->now_ms - since_ms <= 2 * late_ms(cluster)) return;
    link_close(cluster, peer->outbound);
    peer->reconnect_ms = cluster->now_ms;
    heartbeat_schedule(cluster, peer);
}

/* Restarts an unfinished connection attempt when the peer becomes reachable again. The attempt's
 * SYN was lost in the outage, and TCP would resend it only after a second. The peer's old link may
 * close in that second, and without any link this node's lease is void (lease.c). */
static void restart_pending_connect(struct cluster *cluster, struct peer *peer)
{
    if (peer->outbound == NULL || peer_is_connected(peer)) return;
    link_close(cluster, peer->outbound);
    peer->reconnect_ms = cluster->now_ms;
}

/* Opens a new heartbeat link to the peer. That recovers faster than waiting on a silent link: TCP
 * doubles its retransmission timeout, so a three-second outage can stall a link for three more. The
 * old link stays open, because a peer whose event loop is blocked accepts no new one. */
static void dial(struct cluster *cluster, struct peer *peer)
{
    struct heartbeat_peer *heartbeat = &peer->heartbeat;
    if (!peer_is_placed(peer) || cluster->options.skips_reconnection) return;
    time_ms timeout_ms = MIN(MAX(DIAL_MIN_MS, 2 * peer->lease.round_trip_ms), DIAL_MAX_MS);
    if (heartbeat->trial != NULL && heartbeat->trial->state == LINK_READY)
        timeout_ms = MAX(cluster->promises.silence_ms, DIAL_MAX_MS);
    if (heartbeat->dialed_ms != 0 && cluster->now_ms < heartbeat->dialed_ms + timeout_ms) return;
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

/* Accepts a heartbeat link only if both ends already know each other's process from the ordinary
 * bus links, where duplicate ids and foreign nodes are detected. */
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

/* --- heartbeats and answers --- */

/* A primary that can send but not receive names writes that its stalled stream does not deliver.
 * It goes back to the last offset that was answered, and is then replaced as after a full cut. */
static uint64_t offset_to_name(const struct cluster *cluster,
                               const struct heartbeat_peer *heartbeat)
{
    uint64_t offset = cluster->successor.offset;
    if (offset == HEARTBEAT_NO_SUCCESSOR || cluster->facts.is_stopping) return offset;
    if (heartbeat->waiting_ms == 0 || heartbeat->answered_offset == 0) return offset;
    return MIN(offset, heartbeat->answered_offset);
}

static void ask_responder(struct cluster *cluster, struct peer *peer)
{
    peer->heartbeat.asked_offset = offset_to_name(cluster, &peer->heartbeat);
    struct heartbeat question = { .asked_ms = cluster->now_ms,
                                  .is_extended = peer->has_heartbeats,
                                  .successor_offset = peer->heartbeat.asked_offset };
    question.is_for_tenure =
        cluster->terms.tenure_token != 0 && peer_is_voter(peer) && peer->is_eir;
    if (question.is_for_tenure) question.tenure_token = cluster->terms.tenure_token;
    question.is_extended |= question.is_for_tenure;
    if (question.is_extended) question.present_offset = successor_present_offset(cluster);
    if (question.successor_offset != HEARTBEAT_NO_SUCCESSOR) lease_release_long(cluster);
    send_on_link(cluster, peer->heartbeat.link, message_create_heartbeat(question));
}

/* Heartbeats stop while answers are missing. Otherwise a primary that can send but not receive
 * would keep the voters bound by lease grants that never reach it. */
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
    heartbeat->answered_offset = 0;
    renew_ordinary_link(cluster, peer);
    ask_responder(cluster, peer);
}

static void on_answer(struct cluster *cluster, struct peer *peer, const struct heartbeat *answer)
{
    /* Do not record the delay of an answer that lay unread while the event loop was blocked: it
     * says nothing about the network. */
    bool was_awake = answer->asked_ms >= cluster->heartbeats.awake_ms &&
                     cluster->now_ms <= cluster->heartbeats.due_ms + late_ms(cluster) / 4;
    if (was_awake) {
        time_ms wait_ms = cluster->now_ms - answer->asked_ms;
        note_wait(cluster, peer, wait_ms);
        /* The estimate rises step by step, so that one outage does not hide the next. */
        peer->heartbeat.usual_ms = MIN(wait_ms, 2 * peer->heartbeat.usual_ms + CHECK_MIN_MS);
    }

    bool is_busy = answer->busy_ms > late_ms(cluster);
    if (is_busy && !peer->heartbeat.is_busy)
        cluster_emit(cluster, EVENT_NODE_BUSY, .node = event_peer(peer));
    peer->heartbeat.is_busy = is_busy;
    if (waited_ms(cluster, peer) > late_ms(cluster)) restart_pending_connect(cluster, peer);
    if (is_awaited_voter(peer) && cluster->heartbeats.awaited_voters > 0)
        cluster->heartbeats.awaited_voters--;
    peer->heartbeat.waiting_ms = 0;
    peer->heartbeat.answered_offset = peer->heartbeat.asked_offset;
    peer->data_received_ms = cluster->now_ms;
    cluster->mode->on_heartbeat(cluster, peer, answer);
    failure_on_life(cluster, peer);
    /* A heartbeat answer from a node whose event loop is blocked delays marking that node as
     * failed, but does not clear an existing FAIL mark. */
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

/* Time in which this node's event loop was blocked does not count against its peers. */
static void discount_own_stall(struct cluster *cluster)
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

static void judge(struct cluster *cluster, struct peer *peer)
{
    /* A heartbeat from the peer counts as data received from it, and so defers the node timeout. */
    time_ms granted_ms = MIN(promise_granted_ms(peer), cluster->now_ms);
    if (peer->heartbeat.waiting_ms != 0 && granted_ms > peer->data_received_ms) {
        peer->data_received_ms = granted_ms;
        heartbeat_schedule(cluster, peer);
    }
    if (!peer_is_owner(peer) || peer->replica_count == 0) return;
    struct failover_facts facts = failover_facts_of(cluster, peer);
    struct failover_verdict verdict = failover_review(cluster, peer, &facts);
    bool is_due = cluster->now_ms > facts.silence_due_ms;
    if (is_due && verdict.obstacle == FAILOVER_DUE)
        failure_suspect(cluster, peer);
    else if (is_due && !peer->heartbeat.is_wait_emitted)
        cluster_emit(cluster, EVENT_FAILURE_DELAYED, .node = event_peer(peer),
                     .cause = verdict.text);
    peer->heartbeat.is_wait_emitted = is_due;
}

/* Whether the voter's answer is overdue, and the last heartbeat that it has received may have named
 * a successor. A cut-off primary soon names none, but the voters do not hear that. */
static bool is_overdue(const struct cluster *cluster, const struct peer *voter, time_ms now_ms)
{
    const struct heartbeat_peer *heartbeat = &voter->heartbeat;
    if (heartbeat->waiting_ms == 0) return false;
    if (cluster_lacks_successor(cluster) && cluster->successor.named_ms < heartbeat->waiting_ms)
        return false;
    /* While only the heartbeat link hangs, each round asks on another link too (lease_ask). */
    time_ms asked_ms = heartbeat->waiting_ms;
    if (voter->answered_ms > asked_ms)
        asked_ms = voter->answered_ms + cluster->promises.silence_ms / HEARTBEAT_ROUNDS;
    return now_ms - asked_ms > heartbeat->usual_ms + OVERDUE_MS;
}

/* A voter that is down counts too, since it may return and elect. But a primary that has no link
 * left to wait on is not cut off: its voters have ended. */
bool cluster_awaits_voters(const struct cluster *cluster, time_ms now_ms)
{
    if (cluster->heartbeats.awaited_voters == 0 || !peer_is_owner(cluster->me)) return false;
    unsigned quorum = cluster_quorum(cluster), overdue = 0;
    if (cluster->heartbeats.awaited_voters < quorum) return false;
    bool has_silent_link = false;
    VOTERS_EACH(cluster, peer)
    {
        if (!is_overdue(cluster, peer, now_ms)) continue;
        overdue++;
        has_silent_link |= peer->heartbeat.link != NULL;
    }
    return overdue >= quorum && has_silent_link && !IS_PLANTED(cluster, PLANT_WRITES_UNANSWERED);
}

/* --- the clock --- */

/* Returns when to send the next heartbeats. All nodes send at the same wall-clock times, so that a
 * voter's responder thread wakes once for all of them. */
static time_ms next_round_ms(const struct cluster *cluster)
{
    time_ms window_ms = cluster->promises.silence_ms;
    VOTERS_EACH(cluster, peer)
    if (peer->lease.usual_ms > 0) window_ms = MIN(window_ms, peer->lease.usual_ms);
    time_ms period_ms = MAX(window_ms / HEARTBEAT_ROUNDS, CHECK_MIN_MS);
    time_ms wait_ms = period_ms - MAX(cluster->wall_ms, 0) % period_ms;
    /* Heartbeats are sent when the wall clock reaches a multiple of the period. If the timer fired
     * just before such a time, skip to the next one, or the heartbeats would be sent twice in a
     * row. */
    return cluster->now_ms + (wait_ms < period_ms / 8 ? wait_ms + period_ms : wait_ms);
}

/* Checks one peer, and returns when to check it again. */
static time_ms check_peer(struct cluster *cluster, struct peer *peer, bool is_round)
{
    bool is_missed = peer->heartbeat.link == NULL || peer->heartbeat.waiting_ms != 0;
    if (peer->heartbeat.link != NULL && peer_is_healthy(peer))
        note_wait(cluster, peer, unheard_ms(cluster, peer));
    if (peer_is_voter(cluster->me) && peer_is_healthy(peer)) judge(cluster, peer);
    if (peer->heartbeat.link == NULL || waited_ms(cluster, peer) > late_ms(cluster))
        dial(cluster, peer);
    if (is_round) ask(cluster, peer);
    if (!is_missed || peer_is_failed(peer)) return cluster->heartbeats.round_ms;
    time_ms soon_ms = cluster->now_ms + MAX(cluster->promises.silence_ms / CHECKS, CHECK_MIN_MS);
    return MIN(soon_ms, cluster->heartbeats.round_ms);
}

void heartbeats_on_deadline(struct cluster *cluster)
{
    struct heartbeats *heartbeats = &cluster->heartbeats;
    promises_review(cluster);
    discount_own_stall(cluster);
    /* Record at every check, not only at the heartbeat timeout, that this node hears no majority of
     * the voters. Otherwise, if the network returned just at the timeout and the voters answered
     * one by one, this node would suspect the last of them. */
    if (!failure_hears_majority(cluster, late_ms(cluster))) heartbeats->deaf_ms = cluster->now_ms;
    /* Send heartbeats at once when this primary begins or ceases to have a replica that could take
     * over, so that the voters know. */
    bool is_round = successor_review(cluster) || cluster->now_ms >= heartbeats->round_ms;
    if (is_round) {
        heartbeats->round_ms = next_round_ms(cluster);
        successor_on_round(cluster);
        lease_on_voters_changed(cluster);
    }
    heartbeats->due_ms = cluster->now_ms + CHECK_MAX_MS;
    heartbeats->awaited_voters = 0;
    PEERS_EACH(cluster, peer)
    {
        if (!promise_is_short(cluster, peer)) promise_close_grant(cluster, peer);
        if (is_asked(cluster, peer)) {
            time_ms due_ms = check_peer(cluster, peer, is_round);
            heartbeats->due_ms = MIN(heartbeats->due_ms, due_ms);
            heartbeats->awaited_voters += is_awaited_voter(peer);
        } else {
            if (peer->heartbeat.dialed_ms != 0) renew_ordinary_link(cluster, peer);
            heartbeats_forget(cluster, peer);
        }
    }
    ensure(heartbeats->due_ms > cluster->now_ms);
    if (cluster_has_heartbeats(cluster))
        cluster_deadline_set(cluster, DEADLINE_HEARTBEAT, heartbeats->due_ms);
}

void heartbeats_tell_last_offset(struct cluster *cluster)
{
    ensure(cluster->facts.is_stopping && peer_is_owner(cluster->me));
    if (!cluster_has_heartbeats(cluster)) return;
    successor_review(cluster);
    /* If no replica can take over from this stopping primary, send its final offset to the voters
     * in a PONG too. No verdict depends on it: the heartbeats below name the offset. */
    if (cluster_lacks_successor(cluster)) cluster->pong_to_voters = true;
    PEERS_EACH(cluster, peer)
    if (is_asked(cluster, peer) && peer->heartbeat.link != NULL) ask(cluster, peer);
}

void heartbeats_review_soon(struct cluster *cluster)
{
    if (cluster_has_heartbeats(cluster) || cluster->promises.silence_ms > 0)
        cluster_deadline_set(cluster, DEADLINE_HEARTBEAT, cluster->now_ms);
}
