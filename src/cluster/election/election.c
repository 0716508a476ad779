/* Election: a replica stands for its failed primary.
 *
 * Between Eir nodes the order of candidates follows from what they hold, not from clocks: after
 * FAIL each replica applies what its dead primary still sent (DRAINING, to the end of the stream,
 * at most 200 ms), tells its siblings where it ended (COLLECTING, until all live ones have told,
 * at most 100 ms), and then everybody knows who is best. That one stands at once; the others wait
 * by rank (WAITING), long enough for the better ones to win. internal.h has the map. */
#include "cluster/election/internal.h"

#define DRAIN_MS   200
#define COLLECT_MS 100
#define REVIEW_MS  50 /* how often an eligible replica that must wait looks again */

/* My turn has come: stands, or says why not and looks again later. */
static void try_to_stand(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    enum obstacle obstacle = election_obstacle(cluster, election->kind);
    if (obstacle == OBSTACLE_NONE) {
        /* What held this replica back has held its siblings too, and they go by rank again. */
        bool is_race = election->is_refused && election->kind == ELECTION_FAILURE &&
                       cluster->mode->has_classic_voters && !IS_CLASSIC(cluster);
        time_ms delay_ms = is_race ? RANK_STEP_MS * (time_ms)ranks_mine(cluster) : 0;
        COVERAGE_MARK("blocked-replica-waits-for-rank", delay_ms > 0);
        election->is_refused = false;
        if (delay_ms > 0)
            election_move_to(cluster, ELECTION_WAITING, cluster->now_ms + delay_ms);
        else
            cluster->mode->stand(cluster);
        return;
    }
    election->obstacle = obstacle_text(obstacle);
    if (!election->is_refused) {
        cluster_emit(cluster, EVENT_ELECTION_BLOCKED, .node = event_peer(cluster->me->primary),
                     .cause = election->obstacle);
    }
    election->is_refused = true;
    bool is_fit = election_why_unfit(cluster, election->kind) == OBSTACLE_NONE;
    ensure(election->kind != ELECTION_FAILURE || cluster->me->primary != NULL);
    time_ms pause_ms = is_fit ? REVIEW_MS : REVIEW_SLOW_MS;
    election_move_to(cluster, ELECTION_WAITING, cluster->now_ms + pause_ms);
}

/* --- before standing: drain, tell, wait --- */

/* The best one goes at once, the others by rank. */
static void line_up(struct cluster *cluster)
{
    unsigned rank = ranks_mine(cluster);
    uint64_t epoch = epochs_highest(cluster) + 1;
    time_ms delay_ms = attempt_first_delay_ms(cluster, rank);
    if (IS_PLANTED(cluster, PLANT_ELECTION_LATE)) delay_ms += 2000;
    cluster->election.rank_shown = rank;
    COVERAGE_MARK("former-primary-stands-unsynced",
                  cluster->positions.handed_over_ms > 0 && cluster->facts.link_active_ms == 0);
    if (election_why_unfit(cluster, cluster->election.kind) == OBSTACLE_NONE) {
        cluster_emit(cluster, EVENT_ELECTION_STARTED, .epoch = epoch,
                     .node = event_peer(cluster->me->primary), .count = rank,
                     .duration_ms = delay_ms);
    }
    ensure(delay_ms >= 0);
    if (delay_ms == 0) {
        try_to_stand(cluster);
        return;
    }
    cluster->pong_to_shard = true; /* siblings see that I see the failure */
    election_move_to(cluster, ELECTION_WAITING, cluster->now_ms + delay_ms);
}

static bool all_have_told(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) {
        if (!ranks_will_report(cluster, peer)) continue;
        if (position_report_find(cluster, peer) == NULL) return false;
    }
    ensure(cluster->election.state == ELECTION_COLLECTING);
    return true;
}

static void tell_sibling(struct cluster *cluster, struct peer *sibling)
{
    ensure(sibling != cluster->me);
    if (sibling->is_eir)
        position_send(cluster, sibling, POSITION_FINAL, election_may_stand(cluster));
}

/* Whether a sibling has just reconnected, and may have missed the FAIL message. It reports its
 * position only once it knows of the failure, and this replica waits for that report. */
static bool has_sibling_missed_fail(const struct cluster *cluster)
{
    time_ms since_ms = cluster->now_ms - RELINK_MS;
    PEERS_EACH(cluster, peer) {
        if (!ranks_will_report(cluster, peer)) continue;
        if (position_report_find(cluster, peer) == NULL && peer->outbound->created_ms > since_ms)
            return true;
    }
    return false;
}

/* A recovery needs the report of every sibling, so one that was lost must be repeated. */
static void tell_siblings_again(struct cluster *cluster)
{
    if (cluster->election.kind != ELECTION_FAILURE || IS_CLASSIC(cluster)) return;
    if (has_sibling_missed_fail(cluster)) {
        COVERAGE_MARK("sibling-has-missed-fail", true);
        election_send_fail(cluster);
    }
    PEERS_EACH(cluster, peer) if (ranks_is_sibling(cluster, peer)) tell_sibling(cluster, peer);
}

static void collect(struct cluster *cluster)
{
    /* The sibling that drains longest is the one that was still connected, and so may have most. */
    ensure(cluster->election.state == ELECTION_DRAINING);
    time_ms drained_ms = MAX(cluster->now_ms, cluster->election.due_ms);
    election_move_to(cluster, ELECTION_COLLECTING, drained_ms + COLLECT_MS);
    PEERS_EACH(cluster, peer) if (ranks_is_sibling(cluster, peer)) tell_sibling(cluster, peer);
    if (all_have_told(cluster)) line_up(cluster);
}

static void drain(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    ensure(election->state == ELECTION_IDLE);
    election_move_to(cluster, ELECTION_DRAINING, cluster->now_ms + DRAIN_MS);
    cluster->positions.draining_until_ms = cluster->now_ms + DRAIN_MS;
    effects_add(cluster, CLUSTER_DRAIN);
    if (cluster->facts.is_drained) collect(cluster);
}

bool election_is_draining(const struct cluster *cluster)
{
    return cluster->now_ms < cluster->positions.draining_until_ms && !cluster->facts.is_drained;
}

/* --- hooks --- */

void election_init(struct cluster *cluster)
{
    cluster->election = (struct election){ .due_ms = TIME_NEVER, .until_ms = TIME_NEVER };
    /* nodes.conf may say that my primary has failed: nobody says it again. */
    struct peer *primary = cluster->me->primary;
    if (primary != NULL && peer_is_failed(primary))
        cluster_notice(cluster, NOTICE_PEER_FAILED, primary);
}

void election_on_primary_failed(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    if (!peer_is_replica(cluster->me) || cluster->me->primary == NULL) return;
    if (election->state != ELECTION_IDLE) return; /* a manual one runs: let it */
    ensure(peer_is_failed(cluster->me->primary));
    *election = (struct election){ .kind = ELECTION_FAILURE,
                                   .primary = cluster->me->primary->id,
                                   .until_ms = TIME_NEVER,
                                   .bound_ms = cluster->now_ms };
    role_note_takeover(cluster, true);
    if (!IS_CLASSIC(cluster)) cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms);
    if (IS_PLANTED(cluster, PLANT_RANK_IGNORED)) try_to_stand(cluster);
    else if (IS_CLASSIC(cluster)) line_up(cluster);
    else drain(cluster);
}

void election_on_primary_back(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    position_reports_clear(cluster);
    if (election->state == ELECTION_IDLE) return;
    const struct peer *primary = cluster->me->primary;
    bool is_manual = election->kind != ELECTION_FAILURE;
    /* A manual election goes on while its primary is still the same. */
    bool is_same = primary != NULL && node_id_equal(&primary->id, &election->primary);
    COVERAGE_MARK("forced-candidate-changes-primary",
                  election->kind == ELECTION_FORCED && primary != NULL && !is_same &&
                      !peer_is_failed(primary));
    bool goes_on = is_manual && is_same && !peer_is_failed(primary) &&
                   cluster->now_ms < election->until_ms && peer_is_replica(cluster->me);
    if (!goes_on) election_give_up(cluster);
}

void election_start_manual(struct cluster *cluster, enum election_kind kind,
                           enum takeover_reason reason, time_ms until_ms)
{
    ensure(kind != ELECTION_FAILURE);
    ensure(cluster->me->primary != NULL);
    if (cluster->election.state != ELECTION_IDLE) election_give_up(cluster);
    cluster->election = (struct election){ .kind = kind, .reason = reason, .until_ms = until_ms };
    cluster->election.primary = cluster->me->primary->id;
    if (kind == ELECTION_FORCED) role_note_takeover(cluster, false);
    cluster_emit(cluster, EVENT_ELECTION_REQUESTED, .epoch = epochs_highest(cluster) + 1,
                 .node = event_peer(cluster->me->primary));
    try_to_stand(cluster);
}

void election_start_recovery(struct cluster *cluster, uint64_t config_epoch)
{
    election_start_manual(cluster, ELECTION_FORCED, TAKEOVER_LOST_DATA,
                          cluster->now_ms + cluster->options.manual_failover_timeout_ms);
    cluster->election.lost_epoch = config_epoch;
}

static void on_manual_over(struct cluster *cluster)
{
    const char *obstacle = cluster->election.obstacle;
    cluster_emit(cluster, EVENT_ELECTION_TIMED_OUT, .node = event_peer(cluster->me->primary),
                 .cause = obstacle != NULL ? obstacle : "too few voters answered");
    election_give_up(cluster);
    const struct peer *primary = cluster->me->primary;
    ensure(primary != cluster->me);
    if (primary != NULL && peer_is_failed(primary)) election_on_primary_failed(cluster);
}

void election_on_deadline(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    if (election->state == ELECTION_IDLE) return;
    ensure(cluster->me->primary != NULL);
    if (cluster->now_ms >= election->until_ms) {
        on_manual_over(cluster);
        return;
    }
    switch (election->state) {
    case ELECTION_DRAINING: collect(cluster); break;
    case ELECTION_COLLECTING: line_up(cluster); break;
    case ELECTION_WAITING:
    case ELECTION_REQUESTING:
        tell_siblings_again(cluster);
        try_to_stand(cluster);
        break;
    case ELECTION_STANDING: attempt_on_deadline(cluster); break;
    default: ensure_unreachable();
    }
}

void election_on_position(struct cluster *cluster, struct peer *sender,
                          const struct eir_position *final)
{
    ensure(sender != cluster->me);
    if (!ranks_is_sibling(cluster, sender) || final->purpose != POSITION_FINAL) return;
    if (!node_id_equal(&final->primary, &cluster->me->primary->id)) return;
    bool is_first = position_report_find(cluster, sender) == NULL;
    position_report_put(cluster, sender, final);
    enum election_state state = cluster->election.state;
    if (state == ELECTION_COLLECTING && all_have_told(cluster)) line_up(cluster);
    /* It comes late, and may have been away when I told mine. */
    bool has_told = state >= ELECTION_WAITING && cluster->election.kind == ELECTION_FAILURE;
    COVERAGE_MARK("position-arrives-late-in-recovery",
                  is_first && has_told && !election_may_stand(cluster) && !final->is_eligible);
    if (is_first && has_told) tell_sibling(cluster, sender);
}

void election_on_nack(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message)
{
    ensure(message->type == MESSAGE_EIR && message->eir_type == EIR_NACK);
    attempt_on_nack(cluster, sender, message);
}

void election_on_new_incarnation(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    peer->election.files_told = FILES_UNKNOWN;
    const struct cluster_facts *facts = &cluster->facts;
    if (peer == cluster->me->primary && (facts->link_is_up || facts->is_in_script)) {
        cluster->positions.draining_until_ms = cluster->now_ms + DRAIN_MS;
        if (facts->is_in_script) effects_add(cluster, CLUSTER_DRAIN); /* it holds up the stream */
    }
    if (peer_is_voter(peer)) cluster->election.bound_ms = cluster->now_ms;
}

void election_on_header(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message)
{
    struct election *election = &cluster->election;
    ensure(sender != cluster->me);
    bool is_resumed = sender == cluster->me->primary && peer_is_healthy(sender) &&
                      !(message->message_flags & MESSAGE_PAUSED);
    if (is_resumed && election->reason == TAKEOVER_LOST_DATA) election_give_up(cluster);
    if (election->state == ELECTION_IDLE && ranks_is_sibling(cluster, sender))
        position_report_review(cluster, sender);
    if (election->state == ELECTION_STANDING) attempt_on_header(cluster, sender, message);
    if (election->kind != ELECTION_FAILURE || !ranks_is_sibling(cluster, sender)) return;
    bool is_asking = message->type == MESSAGE_AUTH_REQUEST && !IS_CLASSIC(cluster);
    bool is_early = election->state == ELECTION_DRAINING || election->state == ELECTION_COLLECTING;
    if (is_asking && is_early) election->is_preceded = true;
    if (election->state != ELECTION_WAITING) return;
    if (is_asking) attempt_yield_to(cluster, sender);
    if (election->attempts > 0) return;

    /* While waiting for my turn: ranks may have changed. */
    unsigned rank = ranks_mine(cluster);
    bool has_new_primary = !node_id_equal(&cluster->me->primary->id, &election->primary);
    COVERAGE_MARK("rank-changes-with-primary", rank != election->rank_shown && has_new_primary);
    /* If this message has named a new primary, the election ends later in this step. */
    if (rank == election->rank_shown || has_new_primary) return;
    if (election_why_unfit(cluster, election->kind) == OBSTACLE_NONE) line_up(cluster);
}

void election_on_facts(struct cluster *cluster, const struct cluster_facts *before)
{
    struct election *election = &cluster->election;
    const struct cluster_facts *facts = &cluster->facts;
    if (election->state == ELECTION_DRAINING && facts->is_drained) collect(cluster);
    if (!before->is_stopping && facts->is_stopping && election->state != ELECTION_IDLE) {
        cluster_emit(cluster, EVENT_ELECTION_CANCELLED);
        election_give_up(cluster);
    }
}

void election_restart_ranks(struct cluster *cluster)
{
    cluster->election.bound_ms = cluster->now_ms;
}

void election_waive_age(struct cluster *cluster, bool is_waived)
{
    if (cluster->positions.is_age_waived == is_waived) return;
    cluster->positions.is_age_waived = is_waived;
    election_restart_ranks(cluster);
    /* The slow review of a blocked replica would use up its head start over a worse one. */
    const struct election *election = &cluster->election;
    if (is_waived && election->state == ELECTION_WAITING && election->is_refused)
        election_move_to(cluster, ELECTION_WAITING, cluster->now_ms);
}

void election_note_age(struct cluster *cluster, bool is_recent, bool is_stopped)
{
    bool awaits_voters = is_recent && !election_may_stand(cluster);
    cluster->positions.is_recent = is_recent;
    /* A better sibling hears the voters at about the same time, and gets its head start. */
    if (awaits_voters && election_may_stand(cluster)) election_restart_ranks(cluster);
    cluster->positions.is_behind_stop = is_stopped && !position_has_caught_up(cluster);
}

void election_hold_back(struct cluster *cluster)
{
    enum election_state state = cluster->election.state;
    cluster->election.bound_ms = cluster->now_ms;
    if (state == ELECTION_STANDING || state == ELECTION_REQUESTING)
        election_move_to(cluster, ELECTION_WAITING, cluster->now_ms + REVIEW_MS);
}

void election_on_peer_removed(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->is_removed);
    if (cluster->election.state == ELECTION_IDLE) return;
    /* Its primary is forgotten: there is nothing to take over. */
    if (cluster->me->primary == NULL || cluster->me->primary == peer) election_give_up(cluster);
}
