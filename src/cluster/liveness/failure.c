/* Failure: from suspicion (PFAIL, one node's view) to agreement (FAIL, a quorum of voters).
 *
 * Silence for a node timeout makes a suspicion; a primary may be suspected sooner (verdict.c).
 * Either way only voters' reports count, and a quorum of them makes the failure. A new suspicion
 * goes to the other voters at once instead of riding on the next scheduled ping. */
#include "cluster/liveness/rules.h"

/* A suspicion is told to so many voters, beside the suspect's replicas: all of them in a small
 * cluster. In a large one a handful collects the quorum and tells everybody by FAIL, or the
 * death of one node of 1,000 would cost a quarter of a million messages. */
#define COLLECTORS_MAX 8

#define SUSPECT_PAYLOAD_SIZE (NODE_ID_SIZE + 1)
#define SUSPECT_WITHDRAWN    1

static const char *cause_of_suspicion(const struct peer *peer)
{
    return peer->evidence.has_crashed ? "connection refused" : "no answer in time";
}

/* --- hearing --- */

/* A node that hears no majority of the voters has lost its network, not they their lives. It
 * suspects them for itself alone: so it says that the cluster is down. But it tells nobody, and
 * agrees with nobody. When it hears a majority again it counts silence anew. Else all nodes would
 * come back from a moment without network with nothing to tell each other but that all have failed.
 *
 * Who is well was asked, or spoke, within half a timeout, and answers within a round trip: a
 * quarter of a timeout without an answer is as good as silence when somebody else has been silent
 * for a whole one. */
bool failure_hears_majority(const struct cluster *cluster, time_ms within_ms)
{
    unsigned heard = 0;
    VOTERS_EACH(cluster, peer)
    {
        bool has_heartbeats = peer->heartbeat.dialed_ms != 0;
        time_ms asked_ms = has_heartbeats ? peer->heartbeat.waiting_ms : peer->ping_sent_ms;
        time_ms silent_ms = cluster->now_ms - MAX(asked_ms, peer->data_received_ms);
        bool is_heard = peer == cluster->me || asked_ms == 0 || silent_ms <= within_ms;
        if (is_heard && peer_is_healthy(peer)) heard++;
    }
    return heard >= cluster_quorum(cluster);
}

/* What is due about it may have changed: gossip/ping.c looks before the step ends. */
static void look_soon(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    heap_set(&cluster->deadlines, &peer->deadline.node, cluster->now_ms);
}

static void recount(struct cluster *cluster)
{
    unsigned heard = peer_is_voter(cluster->me) ? 1 : 0;
    ensure(cluster->deaf_ms > 0);
    VOTERS_EACH(cluster, peer)
    if (peer != cluster->me && peer->data_received_ms > cluster->deaf_ms) heard++;
    if (heard < cluster_quorum(cluster)) return;

    cluster_emit(cluster, EVENT_MAJORITY_REACHED,
                 .duration_ms = cluster->now_ms - cluster->deaf_ms);
    cluster->deaf_ms = 0;
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || peer->evidence.is_hard) continue;
        if (peer_is_suspect(peer)) peer_set_health(cluster, peer, 0);
        if (peer->ping_sent_ms != 0) peer->ping_sent_ms = cluster->now_ms;
        if (peer_is_in_minority(peer)) peer->minority_ms = cluster->now_ms;
        look_soon(cluster, peer);
    }
}

/* My suspicion of it counts for nobody but me. */
static bool is_private(const struct cluster *cluster, const struct peer *peer)
{
    return cluster->deaf_ms != 0 && !peer->evidence.is_hard;
}

/* --- telling --- */

/* The smallest ids among the connected Eir voters: everybody picks the same ones. */
static unsigned pick_collectors(const struct cluster *cluster, const struct peer *subject,
                                struct peer *picked[COLLECTORS_MAX])
{
    unsigned count = 0;
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || peer == subject || !peer->is_eir) continue;
        if (!peer_is_healthy(peer) || !peer_is_connected(peer)) continue;
        unsigned at = count < COLLECTORS_MAX ? count++ : COLLECTORS_MAX;
        while (at > 0 && node_id_compare(&peer->id, &picked[at - 1]->id) < 0) {
            if (at < COLLECTORS_MAX) picked[at] = picked[at - 1];
            at--;
        }
        if (at < COLLECTORS_MAX) picked[at] = peer;
    }
    return count;
}

static void tell_one(struct cluster *cluster, struct peer *to, const struct peer *subject,
                     uint8_t flags)
{
    char payload[SUSPECT_PAYLOAD_SIZE];
    memcpy(payload, subject->id.hex, NODE_ID_SIZE);
    payload[NODE_ID_SIZE] = (char)flags;
    send_eir(cluster, to, EIR_SUSPECT, bytes_of(payload, sizeof(payload)));
}

/* Only a voter's word counts, so only voters speak. */
static void tell_voters(struct cluster *cluster, struct peer *subject, uint8_t flags)
{
    if (IS_CLASSIC(cluster) || !peer_is_voter(cluster->me)) return;
    struct peer *picked[COLLECTORS_MAX];
    /* All have heard of a failure, and without heartbeats they would be slow to see its end. */
    bool is_for_all = peer_is_failed(subject) && promise_is_short(cluster, subject) &&
                      cluster->peer_count <= CROWD;
    unsigned count = is_for_all ? 0 : pick_collectors(cluster, subject, picked);
    for (unsigned i = 0; i < count; i++) tell_one(cluster, picked[i], subject, flags);

    ensure(subject != cluster->me);
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || !peer_is_connected(peer)) continue;
        bool is_told = peer->primary == subject || (is_for_all && peer != subject);
        if (peer->is_eir && is_told) tell_one(cluster, peer, subject, flags);
        /* A Valkey voter reads it in the gossip of a PING, which names every suspect. */
        if (!peer->is_eir && peer_is_voter(peer)) peer_ping_soon(cluster, peer);
    }
}

/* --- FAIL --- */

#define LONG_PAUSE_MS 1000 /* without a heartbeat timeout */

static time_ms long_pause_ms(const struct cluster *cluster)
{
    return cluster->promises.silence_ms > 0 ? cluster->promises.silence_ms : LONG_PAUSE_MS;
}

/* CLUSTER_SUSPENDED does not tell of a long command, nor of a pause that began in the middle of a
 * turn. Messages have waited in their sockets all the same. */
void failure_notice_pause(struct cluster *cluster, time_ms now_ms)
{
    if (heap_due_ms(&cluster->deadlines) >= now_ms - long_pause_ms(cluster)) return;
    bool is_recent = now_ms - cluster->resumed_ms < cluster->options.node_timeout_ms;
    cluster->pause_ms = MAX(now_ms - cluster->now_ms, is_recent ? cluster->pause_ms : 0);
    cluster->resumed_ms = now_ms;
}

bool failure_input_is_fresh(const struct cluster *cluster, time_ms read_ms)
{
    return cluster->resumed_ms == 0 || read_ms >= cluster->resumed_ms + long_pause_ms(cluster) / 2;
}

time_ms failure_input_delay_ms(const struct cluster *cluster, time_ms read_ms)
{
    return failure_input_is_fresh(cluster, read_ms) ? 0 : cluster->pause_ms;
}

bool failure_is_late(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_failed(peer)) return false;
    return failure_input_delay_ms(cluster, peer->failed_ms) >= cluster->options.node_timeout_ms;
}

static void set_failed(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    peer_set_health(cluster, peer, NODE_FAIL);
    peer->failed_ms = cluster->now_ms;
    peer->failed_before = false;
    if (peer == cluster->me->primary) cluster->me->flags |= NODE_PRIMARY_FAILED;
    cluster_save_later(cluster);
    cluster_notice(cluster, NOTICE_PEER_FAILED, peer);
}

void failure_declare(struct cluster *cluster, struct peer *peer)
{
    if (!peer_is_failed(peer)) set_failed(cluster, peer);
}

static struct cluster_message *fail_message(const struct cluster *cluster, const struct peer *peer)
{
    struct cluster_message *message = message_start(cluster, MESSAGE_FAIL);
    message->subject = peer->id;
    if (peer->failed_hard && message->eir.is_present) message->eir.flags |= EIR_HARD;
    return message;
}

/* A replica that was away has missed the FAIL of its primary. If another node has taken that
 * address, gossip tells a Valkey replica nothing of it.
 *
 * A FAIL from before this node's restart or pause may have ended long ago, and the primary may only
 * have moved. Such a FAIL is told once the primary has had a node timeout to show itself. */
void failure_tell_replica(struct cluster *cluster, struct peer *replica, uint16_t its_flags)
{
    const struct peer *primary = replica->primary;
    if (primary == NULL || its_flags & NODE_PRIMARY_FAILED || IS_CLASSIC(cluster)) return;
    if (!peer_is_voter(cluster->me) || !peer_is_owner(primary)) return;
    if (!peer_is_failed(primary) || peer_is_placed(primary)) return;
    bool is_inherited = primary->failed_before || primary->failed_ms <= cluster->resumed_ms;
    time_ms awake_ms = cluster->now_ms - MAX(primary->failed_ms, cluster->resumed_ms);
    bool may_be_over = is_inherited && awake_ms <= cluster->options.node_timeout_ms;
    COVERAGE_MARK("inherited-fail-of-moved-primary", may_be_over);
    if (!may_be_over) send_to_peer(cluster, replica, fail_message(cluster, primary));
}

/* Gossip seldom names a dead node without slots, so a node that has missed its FAIL would suspect
 * it for ever. It gets a report and not the FAIL, which may be outdated: it still needs a quorum.
 * A recent FAIL may be on its way to it. */
void failure_repeat_report(struct cluster *cluster, struct peer *to, const struct peer *subject)
{
    if (IS_CLASSIC(cluster) || !to->is_eir || !peer_is_voter(cluster->me)) return;
    if (subject->slot_count > 0 || !(failure_flags_told(cluster, subject) & NODE_FAIL)) return;
    if (cluster->now_ms - subject->failed_ms <= cluster->options.node_timeout_ms / 2) return;
    COVERAGE_MARK("voter-repeats-report", true);
    tell_one(cluster, to, subject, 0);
}

/* Nobody is told that a node has failed by one who hears it: two candidates that tell each other
 * again what the other has just forgotten would keep their primary dead for ever. Nor is an old
 * FAIL passed on: while it is true the voters know it, and this node may have missed its end. A
 * FAIL that this node read just after a pause may have waited in the socket for all of it. */
bool failure_is_news(const struct cluster *cluster, const struct peer *peer)
{
    bool is_old = cluster->now_ms - peer->failed_ms > cluster->options.node_timeout_ms / 2;
    if (is_old || failure_is_answered(peer)) return false;
    bool is_fresh = failure_input_is_fresh(cluster, peer->failed_ms);
    COVERAGE_MARK("fail-read-after-pause", !is_fresh);
    return is_fresh;
}

void failure_pass_on(struct cluster *cluster, struct peer *leader, const struct peer *candidate)
{
    const struct peer *primary = candidate != NULL ? candidate->primary : NULL;
    if (primary == NULL || leader == cluster->me || !peer_is_failed(primary)) return;
    if (failure_is_news(cluster, primary))
        send_to_peer(cluster, leader, fail_message(cluster, primary));
}

void failure_tell(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    peer->leaves_telling = false;
    if (peer_is_failed(peer)) send_to_all(cluster, fail_message(cluster, peer));
}

/* In a crowd a score of nodes come to the quorum in the same few milliseconds. Two of them tell all
 * others, the rest only if nobody has. */
#define TELLERS       2
#define TELL_DELAY_MS 50

time_ms failure_tell_ms(const struct peer *peer)
{
    return peer->failed_ms + TELL_DELAY_MS;
}

static bool leaves_telling(const struct cluster *cluster, const struct peer *subject)
{
    if (IS_CLASSIC(cluster) || cluster->peer_count <= CROWD) return false;
    unsigned before_me = peer_is_voter(cluster->me) ? 0 : TELLERS;
    VOTERS_EACH(cluster, peer)
    {
        if (before_me >= TELLERS) return true;
        if (peer == cluster->me || peer == subject || !peer->is_eir) continue;
        if (!peer_is_healthy(peer) || !peer_is_connected(peer)) continue;
        if (node_id_compare(&peer->id, &cluster->me->id) < 0) before_me++;
    }
    return before_me >= TELLERS;
}

/* Voters agree, and I suspect it myself: it has failed, and everybody hears it from me. */
static void judge(struct cluster *cluster, struct peer *peer)
{
    if (!peer_is_suspect(peer) || is_private(cluster, peer)) return;
    ensure(!peer_is_failed(peer));
    unsigned count = reports_count(cluster, peer);
    if (peer_is_voter(cluster->me)) count++;
    if (count < cluster_quorum(cluster)) return;

    peer->failed_hard = peer->evidence.is_hard;
    set_failed(cluster, peer);
    if (peer_is_in_minority(peer))
        cluster_emit(cluster, EVENT_PRIMARY_IN_MINORITY, .node = event_peer(peer),
                     .duration_ms = cluster->now_ms - peer->minority_ms);
    cluster_emit(cluster, EVENT_NODE_FAILED, .node = event_peer(peer),
                 .cause = cause_of_suspicion(peer), .count = count,
                 .total = cluster_voter_count(cluster));
    if (leaves_telling(cluster, peer)) {
        peer->leaves_telling = true;
        time_ms due_ms = MIN(peer->deadline.node.due_ms, failure_tell_ms(peer));
        heap_set(&cluster->deadlines, &peer->deadline.node, due_ms);
        return;
    }
    failure_tell(cluster, peer);
}

void failure_on_new_voters(struct cluster *cluster)
{
    for (uint32_t i = cluster->suspect_count; i > 0; i--) { /* a failed node leaves the list */
        struct peer *suspect = cluster->suspects[i - 1];
        if (!peer_is_owner(suspect) || is_private(cluster, suspect)) continue;
        tell_voters(cluster, suspect, 0);
        /* The reports at hand may be a quorum now, and a sole voter gets no further one. */
        judge(cluster, suspect);
        COVERAGE_MARK("new-voters-fail-suspect", peer_is_failed(suspect));
    }
}

static void clear_failed(struct cluster *cluster, struct peer *peer)
{
    ensure(peer_is_failed(peer));
    peer_set_health(cluster, peer, 0);
    peer->failed_ms = 0;
    peer->failed_hard = false;
    peer->failed_before = false;
    if (peer == cluster->me->primary) cluster->me->flags &= (uint16_t)~NODE_PRIMARY_FAILED;
    cluster_save_later(cluster);
    cluster_emit(cluster, EVENT_NODE_FAILURE_CLEARED, .node = event_peer(peer));
    cluster_notice(cluster, NOTICE_PEER_BACK, peer);
}

/* Too few voters still say that it fails: it was silent, and they hear it again as I do. A Valkey
 * voter says so for two timeouts, and then those count here, too. Its own replica wants to know
 * more, for nobody tells it twice that it shall take over: a primary that only its replica hears,
 * and no majority, says of itself that the cluster is down. */
static bool is_acquitted(const struct cluster *cluster, const struct peer *peer)
{
    unsigned needed = MIN(cluster_quorum(cluster), REPORTS_OF_FAILED_MAX);
    if (peer == cluster->me->primary && peer->cluster_is_down_there) return false;
    return reports_count(cluster, peer) < needed;
}

/* From when on its FAIL may be cleared, if it answers: at once where nothing hangs on it. */
static time_ms clearing_ms(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_owner(peer)) return peer->failed_ms;
    time_ms classic_ms = peer->failed_ms + 2 * cluster->options.node_timeout_ms + 1;
    if (IS_CLASSIC(cluster)) return classic_ms;
    bool is_withdrawn = peer->failed_hard || peer->failed_before || is_acquitted(cluster, peer);
    if (!is_withdrawn) return classic_ms;
    /* The evidence was withdrawn by its answer, or is of an earlier run, in which it may have been
     * replaced and come back since; but a vote that I gave may still win. */
    return MIN(classic_ms, MAX(peer->failed_ms, peer->voted_against_until_ms));
}

bool failure_is_answered(const struct peer *peer)
{
    ensure(peer_is_failed(peer));
    if (peer->is_member && peer->is_downgraded) return false;
    /* Valkey that runs there now would never take that word back. */
    bool has_crashed_load = peer->crashed_load_ms != 0 && peer->is_eir;
    if (peer->is_member && peer_is_owner(peer) && has_crashed_load) return false;
    bool is_prompt = peer->ping_sent_ms == 0 ||
                     (peer->heartbeat.link != NULL && peer->heartbeat.waiting_ms == 0);
    return peer->answered_ms > 0 && peer->answered_ms >= peer->failed_ms && is_prompt;
}

time_ms failure_review_ms(const struct cluster *cluster, const struct peer *peer)
{
    if (!peer_is_failed(peer) || !failure_is_answered(peer)) return TIME_NEVER;
    ensure(peer->failed_ms > 0);
    return clearing_ms(cluster, peer);
}

void failure_review(struct cluster *cluster, struct peer *peer)
{
    reports_expire(cluster, peer);
    if (failure_review_ms(cluster, peer) <= cluster->now_ms) clear_failed(cluster, peer);
}

/* --- what brings suspicion, and what ends it --- */

void failure_suspect(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    if (!peer_is_healthy(peer)) return;
    peer_set_health(cluster, peer, NODE_PFAIL);
    cluster_emit(cluster, EVENT_NODE_SUSPECTED, .node = event_peer(peer),
                 .cause = cause_of_suspicion(peer));
    if (is_private(cluster, peer)) return;
    tell_voters(cluster, peer, 0);
    judge(cluster, peer);
}

void failure_on_silence(struct cluster *cluster, struct peer *peer)
{
    time_ms within_ms = cluster->options.node_timeout_ms / 4;
    bool is_deaf = !IS_CLASSIC(cluster) && !failure_hears_majority(cluster, within_ms);
    if (is_deaf && cluster->deaf_ms == 0) cluster->deaf_ms = cluster->now_ms;
    failure_suspect(cluster, peer);
}

/* It lives: my suspicion is taken back, and those who heard of it hear that, too. */
static void withdraw(struct cluster *cluster, struct peer *peer)
{
    if (!peer_is_suspect(peer)) return;
    peer_set_health(cluster, peer, 0);
    cluster_emit(cluster, EVENT_NODE_SUSPICION_CLEARED, .node = event_peer(peer));
    tell_voters(cluster, peer, SUSPECT_WITHDRAWN);
}

void failure_on_answer(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    if (peer_is_in_minority(peer)) return;
    bool is_first = peer_is_failed(peer) && peer->answered_ms <= peer->failed_ms;
    peer->answered_ms = cluster->now_ms;
    withdraw(cluster, peer);
    if (is_first) tell_voters(cluster, peer, SUSPECT_WITHDRAWN);
    if (peer_is_failed(peer)) failure_review(cluster, peer);
}

uint16_t failure_flags_told(const struct cluster *cluster, const struct peer *peer)
{
    uint16_t hidden = 0;
    if (cluster->deaf_ms != 0) hidden |= NODE_PFAIL;
    bool is_back = peer_is_failed(peer) && peer->answered_ms > peer->failed_ms;
    time_ms pending_ms = peer->ping_sent_ms == 0 ? 0 : cluster->now_ms - peer->ping_sent_ms;
    bool is_heard = is_back && pending_ms < cluster->options.node_timeout_ms / 2;
    if (is_heard && !IS_CLASSIC(cluster)) hidden |= NODE_FAIL;
    return (uint16_t)(peer->flags & ~hidden);
}

/* Any message ends a suspicion that rests on hard evidence: the process runs. */
void failure_on_life(struct cluster *cluster, struct peer *peer)
{
    if (cluster->deaf_ms != 0) recount(cluster);
    peer->evidence.has_crashed = false;
    if (!peer->evidence.is_hard) return;
    peer->evidence.is_hard = false;
    withdraw(cluster, peer);
}

/* --- for reports --- */

static bool feeds_a_replica(const struct cluster *cluster, const struct peer *primary)
{
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary != primary) continue;
        if (peer == cluster->me ? cluster->facts.link_is_up
                                : peer_is_connected(peer) && peer->eir_flags & EIR_LINK_UP)
            return true;
    }
    return false;
}

/* A process that dies with unread input resets its links instead of closing them. That is no hard
 * evidence, since a firewall resets and refuses too. But a report takes nothing away from anybody,
 * so a heartbeat timeout of refusals is enough for it, unless a replica still has the stream. */
bool failure_is_down(const struct cluster *cluster, const struct peer *peer)
{
    const struct evidence *evidence = &peer->evidence;
    if (evidence->has_crashed) return true;
    if (evidence->incarnation == 0 || evidence->refused_first_ms == 0) return false;
    if (peer_is_connected(peer) || peer->inbound != NULL) return false;
    time_ms since_ms = MAX(evidence->refused_first_ms, peer->data_received_ms);
    time_ms timeout_ms = cluster->promises.silence_ms > 0 ? cluster->promises.silence_ms
                                                          : cluster->options.node_timeout_ms;
    return cluster->now_ms - since_ms > timeout_ms && !feeds_a_replica(cluster, peer);
}

/* --- what others say --- */

void failure_on_report(struct cluster *cluster, struct peer *subject, struct peer *reporter)
{
    ensure(subject != cluster->me);
    if (subject == reporter || !peer_is_voter(reporter)) return;
    if (report_put(cluster, subject, reporter)) {
        cluster_emit(cluster, EVENT_NODE_SUSPECTED_BY, .node = event_peer(subject),
                     .other = event_peer(reporter));
    }
    judge(cluster, subject);
}

void failure_on_acquittal(struct cluster *cluster, struct peer *subject, struct peer *reporter)
{
    ensure(subject != cluster->me);
    uint16_t before = subject->report_count;
    report_remove(subject, reporter);
    if (subject->report_count != before && peer_is_failed(subject)) look_soon(cluster, subject);
    /* Somebody hears it: so may I. */
    bool is_unasked = subject->ping_sent_ms == 0 && subject->answered_ms < subject->failed_ms;
    if (is_unasked && promise_is_short(cluster, subject) && peer_is_connected(subject))
        peer_ping_soon(cluster, subject);
}

void failure_on_fail_message(struct cluster *cluster, struct peer *sender,
                             const struct cluster_message *message)
{
    ensure(message->type == MESSAGE_FAIL);
    struct peer *subject = peers_find(cluster, &message->subject);
    if (subject == NULL || subject == cluster->me) return;
    subject->leaves_telling = false; /* all hear it from the sender */
    if (peer_is_failed(subject) || (subject->flags & NODE_HANDSHAKE)) return;
    subject->failed_hard = message->eir.is_present && (message->eir.flags & EIR_HARD);
    set_failed(cluster, subject);
    /* A sibling only repeats what it was told. Unless the primary is asked before this replica
     * repeats it too, three of them pass an old FAIL around faster than their pings end it. */
    bool is_from_sibling = subject == cluster->me->primary && sender->primary == subject;
    COVERAGE_MARK("sibling-repeats-old-fail",
                  is_from_sibling && cluster->facts.link_is_up &&
                      peer_is_connected(subject) && subject->ping_sent_ms == 0);
    if (is_from_sibling && !IS_CLASSIC(cluster) && peer_is_connected(subject))
        peer_ping_soon(cluster, subject);
    cluster_emit(cluster, EVENT_NODE_FAILURE_REPORTED, .node = event_peer(subject),
                 .other = event_peer(sender));
}

void failure_on_suspect_message(struct cluster *cluster, struct peer *sender,
                                const struct cluster_message *message)
{
    ensure(message->eir_type == EIR_SUSPECT);
    struct node_id id;
    if (message->payload.size != SUSPECT_PAYLOAD_SIZE) return;
    if (!node_id_parse(bytes_of(message->payload.data, NODE_ID_SIZE), &id)) return;
    struct peer *subject = peers_find(cluster, &id);
    if (subject == NULL || subject == cluster->me || (subject->flags & NODE_HANDSHAKE)) return;

    if (message->payload.data[NODE_ID_SIZE] & SUSPECT_WITHDRAWN)
        failure_on_acquittal(cluster, subject, sender);
    else
        failure_on_report(cluster, subject, sender);
}
