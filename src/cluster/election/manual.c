/* Manual failover: CLUSTER FAILOVER, and the hand-over of a primary that stops.
 *
 *   replica                                primary
 *   ASKED    MFSTART ------------------->  PAUSED: writes stop, PINGs to replica and voters say
 *   CATCHES  <------------- PAUSED, offset         so, with the final offset
 *   STANDS   (has everything) AUTH_REQUEST to the voters, who let go of their promises because
 *            the primary itself shows PAUSED
 *
 * Everything happens when its cause arrives, not at ticks, so that without writes the whole takes
 * four one-way trips. A stopping primary starts at PAUSED and names its offset in EIR_HAND_OVER.
 *
 * In consensus mode only a commit takes a pause back (group/promotion.c). If the voters could not
 * save, the primary would be left without a lease. So it first PREPARES: it serves as before, until
 * an empty request for its shard has committed.
 *
 * A pause that ends without a successor is delicate: a voter may have voted meanwhile. So the
 * lease starts anew (lease_restart): only promises given after our headers stopped saying PAUSED
 * count, and a voter that has voted gives none. */
#include "cluster/state/rules.h"

#define HAND_OVER_MS 1000 /* a stopping primary waits no longer */

static const unsigned state_may_become[MANUAL_STATE_COUNT] = {
    [MANUAL_IDLE] = 1u << MANUAL_IDLE | 1u << MANUAL_ASKED | 1u << MANUAL_CATCHES |
                    1u << MANUAL_STANDS | 1u << MANUAL_PREPARES | 1u << MANUAL_PAUSED,
    [MANUAL_ASKED] = 1u << MANUAL_IDLE | 1u << MANUAL_CATCHES,
    [MANUAL_CATCHES] = 1u << MANUAL_IDLE | 1u << MANUAL_STANDS,
    [MANUAL_STANDS] = 1u << MANUAL_IDLE,
    [MANUAL_PREPARES] = 1u << MANUAL_IDLE | 1u << MANUAL_PREPARES | 1u << MANUAL_PAUSED,
    [MANUAL_PAUSED] = 1u << MANUAL_IDLE | 1u << MANUAL_PAUSED,
};

static void move_to(struct cluster *cluster, enum manual_state state, time_ms until_ms)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(state_may_become[manual->state] & 1u << state);
    ensure((state == MANUAL_IDLE) == (until_ms == 0));
    if (state == MANUAL_ASKED) role_note_takeover(cluster, false);
    manual->state = state;
    cluster->shown.is_paused = state == MANUAL_PAUSED;
    manual->until_ms = until_ms;
    cluster_deadline_set(cluster, DEADLINE_MANUAL, until_ms == 0 ? TIME_NEVER : until_ms);
}

static void forget(struct cluster *cluster)
{
    move_to(cluster, MANUAL_IDLE, 0);
    cluster->manual.is_handing_over = false;
    cluster->manual.is_successor = false;
    cluster->manual.target = 0;
    cluster->manual.partner = (struct node_id){ { 0 } };
}

bool manual_is_running(const struct cluster *cluster)
{
    return cluster->manual.state != MANUAL_IDLE;
}

/* --- the replica's half --- */

/* Input is handled before the deadlines that are due (settle.c). What comes too late must not move
 * the failover on: its timeout follows in the same step. */
static bool is_waiting_in(const struct cluster *cluster, enum manual_state state)
{
    return cluster->manual.state == state && cluster->now_ms < cluster->manual.until_ms;
}

static void stand_when_caught_up(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual;
    if (!is_waiting_in(cluster, MANUAL_CATCHES)) return;
    if (!position_is_attached(cluster) || cluster->facts.offset < manual->target) return;
    /* Beyond the target without a stream: the primary has restarted with less. */
    if (cluster->facts.offset > manual->target && !cluster->facts.link_is_up) return;
    ensure(cluster->me->primary != NULL);
    time_ms until_ms = manual->until_ms;
    move_to(cluster, MANUAL_STANDS, until_ms);
    election_start_manual(cluster, ELECTION_PAUSED,
                          manual->is_successor ? TAKEOVER_STOP : TAKEOVER_ORDER, until_ms);
}

static void catch_up(struct cluster *cluster, uint64_t target)
{
    struct manual_failover *manual = &cluster->manual;
    manual->target = target;
    ensure(manual->until_ms > cluster->now_ms);
    move_to(cluster, MANUAL_CATCHES, manual->until_ms);
    stand_when_caught_up(cluster);
}

static void take_over(struct cluster *cluster)
{
    uint64_t epoch = epochs_highest(cluster) + 1;
    ensure(epoch > cluster->current_epoch);
    cluster_emit(cluster, EVENT_TAKEOVER_ORDERED, .node = event_peer(cluster->me->primary),
                 .epoch = epoch);
    cluster->current_epoch = epoch;
    cluster->counters.takeovers[TAKEOVER_ORDER]++;
    role_note_takeover(cluster, false);
    role_promote(cluster, epoch, "CLUSTER FAILOVER TAKEOVER was run");
}

static void start_plain(struct cluster *cluster, struct peer *primary)
{
    move_to(cluster, MANUAL_ASKED,
            cluster->now_ms + cluster->options.manual_failover_timeout_ms);
    cluster->manual.partner = primary->id;
    ensure(primary != cluster->me);
    send_to_peer(cluster, primary, message_start(cluster, MESSAGE_MFSTART));
    cluster_emit(cluster, EVENT_MANUAL_FAILOVER_STARTED, .node = event_peer(primary));
}

/* Voters keep their promises to a primary that does not hear of this: they end within a node
 * timeout, by clocks that run right within 10 %, and only then does the time of the order begin. */
static void start_forced(struct cluster *cluster)
{
    time_ms until_ms = cluster->now_ms + cluster->options.manual_failover_timeout_ms +
                       cluster->options.node_timeout_ms * 5 / 4;
    move_to(cluster, MANUAL_STANDS, until_ms);
    cluster->manual.partner = cluster->me->primary->id;
    ensure(!node_id_is_none(&cluster->manual.partner));
    election_start_manual(cluster, ELECTION_FORCED, TAKEOVER_ORDER, until_ms);
}

/* True, and answered, if the election that the order asks for cannot be won. */
static bool is_hopeless(const struct cluster *cluster, enum failover_kind kind,
                        struct cluster_answer *answer)
{
    if (kind == FAILOVER_TAKEOVER || IS_CLASSIC(cluster)) return false;
    enum obstacle found =
        election_obstacle(cluster, kind == FAILOVER_FORCE ? ELECTION_FORCED : ELECTION_PAUSED);
    const char *obstacle = found != OBSTACLE_NONE ? obstacle_text(found) : NULL;
    if (obstacle == NULL && kind == FAILOVER_PLAIN && position_has_failing_disk(cluster))
        obstacle = "this replica cannot write its files";
    if (obstacle == NULL) return false;
    const char *advice = kind == FAILOVER_FORCE && !cluster->facts.is_stopping
                             ? ". As a last resort, CLUSTER FAILOVER TAKEOVER skips the election, "
                               "but can lose writes"
                             : "";
    order_refuse(answer, "ERR Failover is not possible: %s%s", obstacle, advice);
    return true;
}

void manual_on_order(struct cluster *cluster, const struct cluster_order *order,
                     struct cluster_answer *answer)
{
    ensure(order->type == ORDER_FAILOVER);
    struct peer *primary = cluster->me->primary;
    if (!peer_is_replica(cluster->me)) {
        order_refuse(answer, "ERR You should send CLUSTER FAILOVER to a replica");
        return;
    }
    if (primary == NULL) {
        order_refuse(answer, "ERR I'm a replica but my master is unknown to me");
        return;
    }
    bool is_down = peer_is_failed(primary) || !peer_is_connected(primary);
    if (order->failover == FAILOVER_PLAIN && is_down) {
        order_refuse(answer, "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
        return;
    }
    if (is_hopeless(cluster, order->failover, answer)) return;
    *answer = (struct cluster_answer){ .text = "OK" };
    forget(cluster); /* a second order starts anew */
    if (order->failover == FAILOVER_TAKEOVER) take_over(cluster);
    else if (order->failover == FAILOVER_FORCE) start_forced(cluster);
    else start_plain(cluster, primary);
}

void manual_on_eir(struct cluster *cluster, struct peer *sender,
                   const struct cluster_message *message)
{
    ensure(message->eir_type == EIR_HAND_OVER);
    struct eir_offset offer;
    if (eir_offset_read(message->payload, &offer)) return;
    if (sender != cluster->me->primary || !node_id_equal(&offer.primary, &sender->id)) return;
    if (manual_is_running(cluster) || !election_is_eligible(cluster)) return;
    if (position_has_failing_disk(cluster)) return; /* it would only hand the slots back */
    move_to(cluster, MANUAL_ASKED, cluster->now_ms + HAND_OVER_MS);
    cluster->manual.partner = sender->id;
    cluster->manual.is_successor = true;
    cluster_emit(cluster, EVENT_PLANNED_FAILOVER_ACCEPTED, .node = event_peer(sender),
                 .offset = (int64_t)offer.offset);
    catch_up(cluster, offer.offset);
}

void manual_on_header(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message)
{
    ensure(sender != cluster->me);
    if (!is_waiting_in(cluster, MANUAL_ASKED) || sender != cluster->me->primary) return;
    if (!(message->message_flags & MESSAGE_PAUSED)) return;
    catch_up(cluster, message->offset);
}

/* --- the primary's half --- */

/* The replica must know the final offset, and the voters that they may vote. */
static void show_pause(struct cluster *cluster, struct peer *replica)
{
    ensure(manual_is_paused(cluster));
    if (peer_is_connected(replica)) peer_ping_soon(cluster, replica);
    if (!cluster->mode->has_classic_voters) {
        cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms); /* tells the revision */
        return;
    }
    VOTERS_EACH(cluster, peer) {
        if (peer == cluster->me || !peer_is_connected(peer)) continue;
        if (peer->is_eir) peer_ping_soon(cluster, peer);
    }
}

static void pause_for(struct cluster *cluster, struct peer *replica, time_ms timeout_ms)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(peer_is_primary(cluster->me));
    move_to(cluster, MANUAL_PAUSED, cluster->now_ms + timeout_ms);
    manual->timeout_ms = manual->until_ms;
    manual->partner = replica->id;
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_PAUSE_WRITES);
    /* Twice: an election that begins in the last moment ends within the pause. */
    effect->until_ms = cluster->now_ms + 2 * timeout_ms;
    show_pause(cluster, replica);
    cluster_deadline_set(cluster, DEADLINE_MANUAL,
                         MIN(manual->until_ms, cluster->now_ms + TICK_MS));
}

/* A primary that is paused already has nothing more to lose. */
static bool must_prepare(const struct cluster *cluster)
{
    return !cluster->mode->has_classic_voters && cluster->manual.state != MANUAL_PAUSED &&
           !IS_PLANTED(cluster, PLANT_HAND_OVER_WITHOUT_COMMIT);
}

static void prepare_for(struct cluster *cluster, const struct peer *replica, time_ms timeout_ms)
{
    ensure(peer_is_primary(cluster->me));
    move_to(cluster, MANUAL_PREPARES, cluster->now_ms + timeout_ms);
    cluster->manual.partner = replica->id;
    cluster->manual.revision = 0;
    cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms); /* sends the empty request */
    cluster_deadline_set(cluster, DEADLINE_MANUAL, cluster->now_ms + MIN(timeout_ms, TICK_MS));
}

static bool offset_is_final(const struct cluster_facts *facts)
{
    return !facts->is_in_script && !facts->has_unfinished_writes;
}

bool cluster_failover_is_deferred(const struct cluster *cluster)
{
    return cluster->now_ms < cluster->manual.asker_until_ms;
}

static bool may_ask(const struct cluster *cluster, const struct peer *asker)
{
    if (asker == NULL || !peer_is_primary(cluster->me) || asker->primary != cluster->me)
        return false;
    return !cluster->manual.is_handing_over; /* or another one is asked already */
}

static void pause_when_final(struct cluster *cluster, struct peer *asker)
{
    if (!may_ask(cluster, asker)) return;
    if (!offset_is_final(&cluster->facts)) {
        cluster->manual.asker = asker->id;
        cluster->manual.asker_until_ms =
            cluster->now_ms + cluster->options.manual_failover_timeout_ms;
        return;
    }
    cluster_emit(cluster, EVENT_MANUAL_FAILOVER_PAUSED, .node = event_peer(asker));
    pause_for(cluster, asker, cluster->options.manual_failover_timeout_ms);
}

void manual_on_start(struct cluster *cluster, struct peer *sender)
{
    ensure(sender != cluster->me);
    if (!must_prepare(cluster)) pause_when_final(cluster, sender);
    else if (may_ask(cluster, sender))
        prepare_for(cluster, sender, cluster->options.manual_failover_timeout_ms);
}

void manual_on_request(struct cluster *cluster, struct peer *sender,
                       const struct cluster_message *message)
{
    if (IS_CLASSIC(cluster) || !vote_is_ordered(cluster, message)) return;
    if (!peer_is_owner(cluster->me) || sender->primary != cluster->me) return;
    if (manual_is_paused(cluster) || message->current_epoch < cluster->current_epoch) return;
    ensure(sender != cluster->me);
    cluster_emit(cluster, EVENT_FORCED_FAILOVER_PAUSED, .node = event_peer(sender));
    pause_for(cluster, sender, cluster->options.manual_failover_timeout_ms);
}

static void call_off(struct cluster *cluster)
{
    bool was_paused = cluster->manual.state == MANUAL_PAUSED;
    forget(cluster);
    if (!was_paused) return;
    effects_add(cluster, CLUSTER_RESUME_WRITES);
    lease_restart(cluster);
}

/* --- a node that stops --- */

static void handed_over(struct cluster *cluster, const char *failure)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(cluster->facts.is_stopping);
    if (manual->is_handed_over) return;
    manual->is_handed_over = true;
    manual->is_handing_over = false;
    if (failure != NULL) {
        cluster_emit(cluster, EVENT_SHUTDOWN_WITHOUT_FAILOVER, .cause = failure);
        cluster->pong_to_all = true; /* with my last offset: see liveness/evidence.c */
    }
    cluster->mode->on_handed_over(cluster);
}

/* A replica declines in silence if its disk fails too, so each alarm asks another one. Classic mode
 * cannot ask another replica if the one that it prefers hangs, so there room and indexes only
 * decide between equal offsets. */
static struct ranked_copy rank_as_heir(const struct cluster *cluster, const struct peer *peer)
{
    bool lacks_room = (peer->eir_flags & EIR_NO_ROOM) != 0;
    bool builds_indexes = (peer->eir_flags & EIR_BUILDS_INDEXES) != 0;
    return (struct ranked_copy){
        .position = position_from_offset(peer->offset),
        .declined_at = peer->election.asked_at_alarm,
        .lacks_room = !cluster->mode->has_classic_voters && lacks_room,
        .builds_indexes = !cluster->mode->has_classic_voters && builds_indexes,
        .priority = 2u * lacks_room + builds_indexes,
        .is_streaming = peer->offset > 0 && (peer->eir_flags & EIR_LINK_UP),
    };
}

/* The replica that has most, of those that know how to take over. */
static struct peer *find_heir(const struct cluster *cluster, const struct peer *except)
{
    struct peer *heir = NULL;
    struct ranked_copy best = { 0 };
    bool is_disk_only = !cluster->facts.is_stopping && !cluster->facts.wants_successor;
    /* A replica that is reconnecting lacks the last writes, and the shard would wait for the node
     * timeout. So a stop gives it the time of a hand-over to catch up. */
    if (cluster->facts.replicas_online == 0 && !cluster->facts.is_stopping) return NULL;
    PEERS_EACH(cluster, peer) {
        if (peer->primary != cluster->me || !peer->is_eir || peer == except) continue;
        if (!replica_can_succeed(cluster, peer)) continue;
        /* It would decline or evict keys, and the writers would have paused for nothing. */
        if (is_disk_only && (peer->eir_flags & EIR_NO_ROOM)) continue;
        /* It is not attached, unless its last header is older than the very first write. */
        bool has_acknowledged = cluster->facts.successor_offset > 0;
        if (peer->offset == 0 && cluster->facts.offset > 0 && !has_acknowledged) continue;
        struct ranked_copy copy = rank_as_heir(cluster, peer);
        struct ranking ranking = rank_copies(&copy, &best, RANK_FOR_ELECTION);
        COVERAGE_MARK("heir-lacks-aof-base", heir != NULL && ranking.reason == RANK_HAS_ROOM);
        if (heir != NULL && !ranking.is_better) continue;
        heir = peer;
        best = copy;
    }
    ensure(heir == NULL || peer_is_replica(heir));
    return heir;
}

/* NULL if this node wants no heir. */
static const char *why_heir_is_wanted(const struct cluster_facts *facts)
{
    if (facts->is_stopping) return "this node is shutting down";
    if (facts->disk_alarms > 0) return "the disk is failing";
    return facts->wants_successor ? "a script is being undone" : NULL;
}

static void send_offer(struct cluster *cluster, struct peer *heir)
{
    struct eir_offset offer = { .primary = cluster->me->id, .offset = cluster->facts.offset };
    struct buffer payload = { 0 };
    const char *cause = why_heir_is_wanted(&cluster->facts);
    ensure(cause != NULL);
    cluster_emit(cluster, EVENT_PLANNED_FAILOVER_STARTED, .cause = cause, .node = event_peer(heir),
                 .offset = (int64_t)offer.offset);
    eir_offset_write(&offer, &payload);
    send_eir(cluster, heir, EIR_HAND_OVER, buffer_bytes(&payload));
    buffer_fini(&payload);
}

static void hand_over(struct cluster *cluster, struct peer *heir)
{
    if (cluster->manual.state == MANUAL_PAUSED) forget(cluster);
    cluster->manual.is_handing_over = true;
    cluster->manual.has_second_offer = false;
    heir->election.asked_at_alarm = cluster->facts.disk_alarms;
    pause_for(cluster, heir, HAND_OVER_MS);
    send_offer(cluster, heir);
}

/* The chosen replica may hang or lag, so a stopping primary asks another after half the time. Both
 * need every write, and name the same revision of the shard, so the voters promote only one. */
static void offer_again(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(manual->state == MANUAL_PAUSED);
    if (!manual->is_handing_over || !cluster->facts.is_stopping || manual->has_second_offer) return;
    if (cluster->mode->has_classic_voters) return;
    if (cluster->now_ms < manual->timeout_ms - HAND_OVER_MS / 2) return;
    struct peer *heir = find_heir(cluster, peers_find(cluster, &manual->partner));
    if (heir == NULL) return;
    COVERAGE_MARK("second-heir-is-asked", true);
    manual->has_second_offer = true;
    manual->partner = heir->id;
    send_offer(cluster, heir);
}

static void find_heir_and_hand_over(struct cluster *cluster, bool prepares)
{
    struct peer *heir = find_heir(cluster, NULL);
    if (heir == NULL) {
        if (cluster->facts.is_stopping) handed_over(cluster, "no replica can take over");
    } else if (prepares) {
        prepare_for(cluster, heir, HAND_OVER_MS);
        cluster->manual.is_handing_over = true;
    } else {
        hand_over(cluster, heir);
    }
}

static void on_stopping(struct cluster *cluster)
{
    ensure(cluster->facts.is_stopping);
    struct peer *me = cluster->me;
    if (cluster->manual.state == MANUAL_PREPARES) forget(cluster);
    if (cluster->is_duplicate_id) { /* the other process serves the slots */
        handed_over(cluster, NULL);
        return;
    }
    if (!peer_is_owner(me)) {
        if (manual_is_running(cluster)) forget(cluster);
        me->flags |= NODE_NOFAILOVER;
        cluster->pong_to_all = true;
        handed_over(cluster, NULL);
        return;
    }
    find_heir_and_hand_over(cluster, must_prepare(cluster));
}

/* The pause ends by its time-out, even if the hand-over is given up already: an heir that was asked
 * may be about to win. */
static void on_stop_cancelled(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(!cluster->facts.is_stopping);
    manual->is_handed_over = false;
    if (manual->state == MANUAL_PAUSED && manual->until_ms == TIME_NEVER)
        move_to(cluster, MANUAL_PAUSED, cluster->now_ms + HAND_OVER_MS);
}

/* --- a long script, or a failing disk --- */

/* The same way as for a stop, but the node stays: as a replica, if somebody takes over. */
static void on_successor_wanted(struct cluster *cluster)
{
    if (!peer_is_owner(cluster->me) || manual_is_running(cluster)) return;
    find_heir_and_hand_over(cluster, must_prepare(cluster));
}

static void on_offset_final(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(!cluster->facts.is_in_script);
    if (cluster->now_ms >= manual->asker_until_ms) return;
    manual->asker_until_ms = 0;
    pause_when_final(cluster, peers_find(cluster, &manual->asker));
}

/* --- hooks --- */

void manual_on_prepared(struct cluster *cluster)
{
    const struct cluster_facts *facts = &cluster->facts;
    ensure(cluster->manual.state == MANUAL_PREPARES);
    bool is_handing_over = cluster->manual.is_handing_over;
    /* A failing disk lets deletions pass, so a MIGRATE may have begun since the alarm. */
    if (is_handing_over && facts->is_in_migrate && !facts->is_stopping && !facts->wants_successor)
        return;
    struct peer *partner = peers_find(cluster, &cluster->manual.partner);
    forget(cluster);
    if (!is_handing_over) pause_when_final(cluster, partner);
    else if (why_heir_is_wanted(facts) != NULL) find_heir_and_hand_over(cluster, false);
}

void manual_on_facts(struct cluster *cluster, const struct cluster_facts *before)
{
    stand_when_caught_up(cluster);
    if (cluster->facts.disk_alarms < before->disk_alarms) {
        PEERS_EACH(cluster, peer) peer->election.asked_at_alarm = 0;
    }
    if (!before->is_stopping && cluster->facts.is_stopping) on_stopping(cluster);
    if (before->is_stopping && !cluster->facts.is_stopping) on_stop_cancelled(cluster);
    if (cluster->facts.disk_alarms > before->disk_alarms && !cluster->facts.is_stopping)
        on_successor_wanted(cluster);
    if (!before->wants_successor && cluster->facts.wants_successor) on_successor_wanted(cluster);
    if (!offset_is_final(before) && offset_is_final(&cluster->facts)) on_offset_final(cluster);
}

static void on_timeout(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(manual_is_running(cluster));
    static const char *const reasons[MANUAL_STATE_COUNT] = {
        [MANUAL_ASKED] = "the primary did not pause its writes",
        [MANUAL_CATCHES] = "this replica did not catch up with its primary",
        [MANUAL_STANDS] = "too few voters agreed",
        [MANUAL_PREPARES] = "no majority of the voters has saved a change in time",
        [MANUAL_PAUSED] = "no replica took over",
    };
    COVERAGE_MARK("failover-gets-no-commit", manual->state == MANUAL_PREPARES);
    if (!manual->is_handing_over || !cluster->facts.is_stopping) {
        cluster_emit(cluster, EVENT_MANUAL_FAILOVER_TIMED_OUT, .cause = reasons[manual->state]);
        call_off(cluster);
    } else if (manual->state == MANUAL_PREPARES) {
        handed_over(cluster, reasons[MANUAL_PREPARES]);
        forget(cluster);
    } else {
        handed_over(cluster, "no replica took over in time");
        move_to(cluster, MANUAL_PAUSED, TIME_NEVER); /* it exits: nothing is written any more */
    }
}

void manual_on_deadline(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual;
    /* Consensus mode has ended meanwhile, and classic mode needs no commit. */
    if (manual->state == MANUAL_PREPARES && !must_prepare(cluster)) manual_on_prepared(cluster);
    if (!manual_is_running(cluster)) return;
    if (cluster->now_ms >= manual->until_ms) {
        on_timeout(cluster);
        return;
    }
    time_ms due_ms = manual->until_ms;
    if (manual->state == MANUAL_PAUSED) {
        offer_again(cluster);
        struct peer *replica = peers_find(cluster, &manual->partner);
        if (replica != NULL) show_pause(cluster, replica); /* on every tick, as Valkey */
    }
    if (manual->state == MANUAL_PAUSED || manual->state == MANUAL_PREPARES)
        due_ms = MIN(due_ms, cluster->now_ms + TICK_MS);
    cluster_deadline_set(cluster, DEADLINE_MANUAL, due_ms);
}

void manual_on_role_changed(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual;
    if (manual_is_running(cluster)) {
        bool was_paused = manual->state == MANUAL_PAUSED;
        forget(cluster);
        if (was_paused) effects_add(cluster, CLUSTER_RESUME_WRITES);
    }
    if (!cluster->facts.is_stopping) return;
    /* Handed over; or promoted while stopping, which goes round once more. */
    if (peer_is_owner(cluster->me) && !manual->is_handed_over) on_stopping(cluster);
    else handed_over(cluster, NULL);
}

void manual_on_peer_removed(struct cluster *cluster, struct peer *peer)
{
    struct manual_failover *manual = &cluster->manual;
    ensure(peer->is_removed);
    if (!manual_is_running(cluster) || !node_id_equal(&manual->partner, &peer->id)) return;
    if (manual->is_handing_over && cluster->facts.is_stopping)
        handed_over(cluster, "the chosen replica was removed from the cluster");
    call_off(cluster);
}
