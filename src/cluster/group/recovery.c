/* Recovers this node's shard after the primary's process was lost: times the waits for absent
 * nodes, has the chosen node promoted, and records which data the promotion gives up.
 *
 * A restarted primary decides for its shard, and asks a better replica to take over. The replicas
 * of an absent primary each decide for themselves, and so do all nodes of a shard with an in-sync
 * set. Two nodes that decide differently do no harm, since the voters promote only one. */
#include "cluster/group/recovery.h"

#include "cluster/gossip/losses.h"
#include "cluster/liveness/rules.h"

/* A restarted primary may wait for its Valkey replica to take over. This is how often that wait may
 * start over. Without a limit it could last for ever: the replica may keep crashing before it
 * starts an election, and voters with a longer node timeout may seem absent in each wait. */
#define VALKEY_RENEWALS_MAX 2

/* --- the input of the recovery rules --- */

static bool lacks_primary(const struct cluster *cluster)
{
    const struct metadata_shard *shard = group_my_active_shard(cluster);
    const struct peer *primary = peer_shard_primary(cluster->me);
    if (!cluster->positions.has_facts) return false;
    if (peer_needs_in_sync(cluster->me)) {
        if (shard == NULL) return false;
        if (primary == cluster->me) return !group_is_started(cluster);
        if (shard->state != SHARD_SERVING || peer_is_failed(primary)) return true;
        if (copies_is_stopped(primary) && !peer_is_heard(primary)) return true;
        return primary->incarnation != 0 && primary->incarnation != shard->primary.incarnation;
    }
    if (primary == cluster->me) return cluster->shown.is_data_lost;
    if (!peer_is_owner(primary)) return false;
    if (peer_is_failed(primary))
        return !failure_is_answered(primary) || copies_is_gone(cluster, primary);
    bool is_planned =
        cluster->election.state != ELECTION_IDLE && cluster->election.kind == ELECTION_PAUSED;
    return !peer_is_heard(primary) && !is_planned;
}

/* Whether the voter is reachable. A restarted primary may stay silent on the bus on purpose, so
 * that a Valkey replica takes over. It then sends no PINGs and gets no PONGs. Instead it relies on
 * the voter's own PINGs, which arrive after each node timeout. */
static bool is_voter_present(const struct cluster *cluster, const struct peer *voter)
{
    const struct recovery *recovery = &cluster->group->recovery;
    if (voter == cluster->me) return true;
    time_ms silent_ms = cluster->now_ms - voter->data_received_ms;
    bool has_pinged = silent_ms < 2 * cluster->options.node_timeout_ms + RECOVERY_GRACE_MS;
    /* While this node keeps silent on the bus, count every voter as present until a replica has
     * been asked to take over. A missing voter restarts the wait of the shard's recovery, which
     * must not happen before that request. */
    if (cluster->shown.is_mute) return has_pinged || node_id_is_none(&recovery->asked.node);
    /* A primary may have kept silent on the bus, to let a Valkey replica take over. Its failure
     * detection has then not yet noticed which voters are absent. So it counts a voter as present
     * only if it also has a recent message from that voter. */
    return peer_is_heard(voter) && (has_pinged || recovery->valkey_asked_count == 0);
}

static bool has_quorum(const struct cluster *cluster)
{
    if (group_is_active(cluster->group)) return group_has_quorum(cluster);
    unsigned present = 0;
    VOTERS_EACH(cluster, peer) present += is_voter_present(cluster, peer);
    return present >= cluster_quorum(cluster);
}

/* Whether this replica still waits for the voters to mark its primary FAIL. Until they do, the
 * primary may be alive, and the replica cut off. Always false in a shard with an in-sync set. */
static bool is_failure_open(const struct cluster *cluster)
{
    const struct peer *primary = cluster->me->primary;
    return primary != NULL && !peer_is_failed(primary) && !peer_needs_in_sync(cluster->me);
}

/* Whether the replica that this restarted primary asked to take over has gone silent or restarted.
 * If so, the recovery restarts its wait, because that replica is known to have more data than this
 * node. */
static bool has_lost_asked(const struct cluster *cluster)
{
    const struct process *asked = &cluster->group->recovery.asked;
    const struct peer *peer = peers_find(cluster, &asked->node);
    return peer != NULL && (!peer_is_heard(peer) || peer->incarnation != asked->incarnation);
}

/* A restarted primary may stay silent on the bus so that a Valkey replica takes over. But then it
 * would never learn what data a returning replica has. So it ends its silence, once for each
 * replica process that returns. */
static bool wakes_for_replica(struct cluster *cluster)
{
    struct process *woken_by = &cluster->group->recovery.woken_by;
    if (!cluster->shown.is_mute) return false;
    PEERS_EACH(cluster, peer)
    {
        if (peer->primary != cluster->me || !peer->is_eir) continue;
        if (position_report_find(cluster, peer) != NULL) continue;
        if (cluster->now_ms - peer->data_received_ms > RECOVERY_GRACE_MS) continue;
        if (node_id_equal(&woken_by->node, &peer->id) && woken_by->incarnation == peer->incarnation)
            continue;
        COVERAGE_MARK("mute-primary-hears-replica-return", true);
        *woken_by = (struct process){ peer->id, peer->incarnation };
        cluster->shown.is_mute = false;
        return true;
    }
    return false;
}

/* Whether a node of the shard keeps crashing while it loads its data. If the quorum depends on that
 * node, each crash interrupts the quorum. Without this check, that would restart the recovery's
 * timeout again and again. */
static bool awaits_crashing_load(const struct recovery_case *shard)
{
    for (size_t i = 0; i < shard->count; i++)
        if (shard->copies[i].has_crashed_load) return true;
    return false;
}

static time_ms absent_for_ms(const struct cluster *cluster, const struct peer *peer)
{
    time_ms absent_ms = group_peer_absent_ms(cluster, peer);
    if (peer->crashed_load_ms == 0) return absent_ms;
    return MAX(absent_ms, cluster->now_ms - peer->crashed_load_ms);
}

/* Updates how long the recovery has waited. Time counts towards its timeout only with a quorum, and
 * not while this process was paused. */
static void keep_time(struct cluster *cluster, struct recovery_case *shard)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (recovery->wait.reason != RECOVERY_NONE && recovery->wait.until_ms != TIME_NEVER) {
        time_ms elapsed_ms = MIN(cluster->now_ms - recovery->decided_ms, RECOVERY_GRACE_MS);
        recovery->waited_ms += elapsed_ms;
        if (recovery->wait.reason == RECOVERY_PROMOTES) recovery->deferred_ms += elapsed_ms;
    }
    bool begins_anew = wakes_for_replica(cluster) || has_lost_asked(cluster);
    if (begins_anew || (!shard->has_quorum && !awaits_crashing_load(shard))) {
        recovery->waited_ms = recovery->deferred_ms = 0;
        recovery->asked = (struct process){ 0 };
        recovery->passed_over = (struct node_id){ 0 };
    }
    recovery->decided_ms = cluster->now_ms;
    unsigned heard = 0;
    bool decides_alone = peer_is_primary(cluster->me) && !shard->has_in_sync_set;
    shard->absent_ms = peer_is_primary(cluster->me) ? recovery->waited_ms : LOSS_PATIENCE_MS;
    for (const struct copy *copy = shard->copies; copy < shard->copies + shard->count; copy++) {
        heard += copy->presence == COPY_HEARD;
        if (copy->presence != COPY_UNHEARD || decides_alone) continue;
        time_ms absent_ms = absent_for_ms(cluster, peers_find(cluster, &copy->id));
        shard->absent_ms = MIN(shard->absent_ms, absent_ms);
    }
    if (heard > recovery->heard_count_max) recovery->heard_ms = cluster->now_ms;
    recovery->heard_count_max = MAX(recovery->heard_count_max, heard);
    shard->waited_ms = recovery->waited_ms;
    shard->deferred_ms = recovery->deferred_ms;
    shard->quiet_ms = cluster->now_ms - recovery->heard_ms;
}

static struct recovery_case make_case(const struct cluster *cluster, const struct copy *copies,
                                      size_t count)
{
    const struct cluster_options *options = &cluster->options;
    bool is_named = options->member_name[0] != 0 && cluster->mode->kind == MODE_CONSENSUS;
    bool has_files = cluster->facts.has_keys || recovery_has_history(&copies->position);
    return (struct recovery_case){
        .copies = copies,
        .count = count,
        .voters = voter_answers_about(cluster, &copies->id),
        .policy = lineage_may_be_replaced(cluster) ? LOSS_NO : group_loss_policy(cluster),
        .can_hold_election = cluster->mode->kind == MODE_CONSENSUS,
        .has_in_sync_set = peer_needs_in_sync(cluster->me),
        .has_quorum = has_quorum(cluster) && !is_failure_open(cluster),
        .keeps_files = options->keeps_files || cluster->lineage.others_keep_files,
        .misses_volume = is_named && !has_files && lineage_is_ahead_of(cluster, &copies->position),
        .is_behind_stop = cluster->positions.is_behind_stop,
        .node_timeout_ms = options->node_timeout_ms,
        .silence_ms = group_silence_ms(cluster),
        .TEST_FIELD(plant) = options->TEST_FIELD(plant),
    };
}

/* --- telling operators --- */

static struct event_slots shard_slots(struct cluster *cluster)
{
    return event_slot_set(peer_slots(cluster, peer_shard_primary(cluster->me)));
}

static void log_wait(struct cluster *cluster, const struct recovery_wait *wait, time_ms left_ms)
{
    struct event_node node = event_peer(peers_find(cluster, &wait->node));
    if (wait->reason == RECOVERY_DATA_LOST && peer_needs_in_sync(cluster->me))
        cluster_emit(cluster, EVENT_SYNC_LOSS_KNOWN, .slots = shard_slots(cluster));
    else if (wait->reason == RECOVERY_DATA_LOST)
        cluster_emit(cluster, EVENT_LOSS_KNOWN, .slots = shard_slots(cluster));
    else if (peer_is_primary(cluster->me) && !peer_needs_in_sync(cluster->me))
        cluster_emit(cluster, EVENT_RESTART_AWAITS_REPLICA, .node = node);
    else
        cluster_emit(cluster, EVENT_RECOVERY_AWAITS, .node = node);
    if (left_ms != TIME_NEVER)
        cluster_emit(cluster, EVENT_RECOVERY_BOUND, .node = node, .duration_ms = left_ms);
}

static void show_wait(struct cluster *cluster, const struct recovery_verdict *verdict)
{
    struct recovery *recovery = &cluster->group->recovery;
    struct recovery_wait wait = { verdict->reason, .until_ms = TIME_NEVER }, old = recovery->wait;
    if (verdict->node != NULL) wait.node = verdict->node->id;
    if (verdict->left_ms != TIME_NEVER) wait.until_ms = cluster->now_ms + verdict->left_ms;
    if (is_failure_open(cluster)) wait.reason = RECOVERY_NONE;
    recovery->wait = wait;
    bool is_same = wait.reason == old.reason && node_id_equal(&wait.node, &old.node) &&
                   (wait.until_ms == TIME_NEVER) == (old.until_ms == TIME_NEVER);
    if (!is_same || wait.until_ms != old.until_ms) cluster_changed(cluster);
    if (!is_same) recovery->log_ms = cluster->now_ms + RECOVERY_GRACE_MS;
    /* Log that the recovery waits for a node only after a grace period, so that a quick reconnect
     * logs nothing. */
    bool is_due = wait.reason == RECOVERY_AWAITS_NODE && cluster->now_ms >= recovery->log_ms &&
                  verdict->left_ms > RECOVERY_GRACE_MS;
    if (!is_due && (is_same || wait.reason != RECOVERY_DATA_LOST)) return;
    recovery->log_ms = TIME_NEVER;
    log_wait(cluster, &wait, verdict->left_ms);
}

/* Records which nodes may have data that would be lost if `winner` became the shard's primary. */
static void note_stakes(struct recovery *recovery, const struct recovery_case *shard,
                        const struct copy *winner)
{
    recovery->given_up_count = 0;
    recovery->is_behind = recovery->lacks_report = false;
    for (const struct copy *copy = shard->copies; copy < shard->copies + shard->count; copy++) {
        recovery->is_behind |=
            copy->presence == COPY_HEARD && recovery_may_have_more(copy, shard->copies);
        recovery->lacks_report |= copy->presence == COPY_LOADING;
        if (!recovery_may_have_more(copy, winner)) continue;
        struct node_id id = copy->id;
        /* Put the last primary first in the list of nodes whose data are given up: reports of the
         * loss name the first node, and the primary is likely to have the most data. */
        if (copy->is_primary && recovery->given_up_count > 0) {
            id = recovery->given_up[0];
            recovery->given_up[0] = copy->id;
        }
        if (recovery->given_up_count < COUNT_OF(recovery->given_up))
            recovery->given_up[recovery->given_up_count++] = id;
    }
}

static void record_loss(struct cluster *cluster, const struct node_id *winner)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (!recovery->is_loss || node_id_equal(&recovery->recorded_for, winner)) return;
    recovery->recorded_for = *winner;
    losses_record(cluster, &recovery->primary, recovery->given_up, recovery->given_up_count);
}

/* --- acting --- */

/* Asks the replica to take over from this restarted primary. A replica that does not win within the
 * time of a forced election is passed over. */
static void ask_to_take_over(struct cluster *cluster, struct peer *replica)
{
    struct recovery *recovery = &cluster->group->recovery;
    const struct cluster_options *options = &cluster->options;
    if (!node_id_equal(&recovery->asked.node, &replica->id)) {
        recovery->asked = (struct process){ replica->id, replica->incarnation };
        recovery->first_asked_ms = cluster->now_ms;
        cluster_emit(cluster, EVENT_RESTART_ASKS_REPLICA, .node = event_peer(replica),
                     .offset = (int64_t)position_of(cluster, replica).offset);
    } else if (cluster->now_ms - recovery->asked_ms < RECOVERY_GRACE_MS / 2) {
        return;
    }
    recovery->asked_ms = cluster->now_ms;
    time_ms patience_ms = options->manual_failover_timeout_ms + options->node_timeout_ms;
    if (cluster->now_ms - recovery->first_asked_ms >= patience_ms)
        recovery->passed_over = replica->id;
    lineage_send_request(cluster, replica);
}

/* Records that this primary has asked a Valkey replica to take over. The primary asks by going
 * silent on the bus. The shard's wait for a takeover may then start again, at most
 * VALKEY_RENEWALS_MAX times. */
static void note_valkey_asked(struct recovery *recovery, const struct peer *replica)
{
    if (node_id_equal(&recovery->asked.node, &replica->id)) return;
    if (recovery->valkey_asked_count == VALKEY_RENEWALS_MAX) return;
    recovery->valkey_asked_count++;
    recovery->asked = (struct process){ replica->id, replica->incarnation };
}

static const char *why_primary_serves(const struct recovery_case *shard,
                                      const struct recovery_verdict *verdict)
{
    if (verdict->gives_up) return "the wait for a replica has reached its bound";
    if (verdict->row > ROW_NO_DATA) return "no reachable replica has newer data";
    return shard->count == 1 ? "this shard has no replicas" : "no replica has newer data";
}

/* A restarted primary records the possible data loss itself: only it knows which nodes it has not
 * heard, and how far its data had come before the restart. */
static void record_loss_as_primary(struct cluster *cluster, const struct recovery_case *shard,
                                   const struct copy *winner)
{
    /* A primary that restarted from an AOF that Valkey wrote cannot compare its data with a
     * replica's, and that AOF may be old or truncated. So choosing the primary counts as a possible
     * loss, which makes the replica set its data aside. */
    for (size_t i = 0; i < shard->count; i++)
        cluster->group->recovery.is_loss |= shard->copies[i].is_incomparable && winner->is_primary;
    note_stakes(&cluster->group->recovery, shard, winner);
    record_loss(cluster, &winner->id);
    /* Also note which data would be lost if an operator used CLUSTER SERVE-EMPTY to make this node
     * serve, instead of the node that the recovery has chosen. */
    note_stakes(&cluster->group->recovery, shard, shard->copies);
}

static const struct position_report *report_of(const struct cluster *cluster,
                                               const struct copy *copy)
{
    return copy->is_primary ? NULL : position_report_find(cluster, peers_find(cluster, &copy->id));
}

/* The recovery judges only data. A replica that is asked to take over skips the ranks of an
 * election, so the priorities among equal copies count here. */
static const struct copy *find_preferred(const struct cluster *cluster,
                                         const struct recovery_case *shard, const struct copy *best)
{
    for (const struct copy *copy = shard->copies; copy < shard->copies + shard->count; copy++) {
        if (!copy->may_stand || copy->is_eligible != best->is_eligible) continue;
        const struct position_report *its = report_of(cluster, copy);
        const struct position_report *so_far = report_of(cluster, best);
        if (its != NULL && so_far != NULL && its->priority < so_far->priority &&
            position_compare(&copy->position, &best->position) == 0)
            best = copy;
    }
    return best;
}

static void act_as_primary(struct cluster *cluster, const struct recovery_case *shard,
                           const struct recovery_verdict *verdict)
{
    const struct copy *chosen = verdict->node;
    if (verdict->reason == RECOVERY_PROMOTES) chosen = find_preferred(cluster, shard, chosen);
    struct peer *peer = chosen != NULL ? peers_find(cluster, &chosen->id) : NULL;
    bool is_valkey = peer != NULL && peer != cluster->me && !peer->is_eir && !peer_is_failed(peer);
    bool promotes = verdict->reason == RECOVERY_PROMOTES, was_mute = cluster->shown.is_mute;
    /* A Valkey replica takes over only from a failed primary. To let it take over, this primary
     * goes silent on the bus, and stays so while the replica drops its links. In consensus mode the
     * primary keeps answering: no Valkey replica is promoted there, and the voters may need this
     * node in order to leave consensus mode. */
    bool is_in_group = group_is_active(cluster->group);
    COVERAGE_MARK("primary-of-group-awaits-valkey", is_valkey && promotes && is_in_group);
    cluster->shown.is_mute = is_valkey && (promotes || was_mute) && !is_in_group;
    if (cluster->shown.is_mute && !was_mute) cluster_emit(cluster, EVENT_RESTART_AWAITS_VALKEY);
    if (!promotes) return;
    ensure(peer != NULL);
    record_loss_as_primary(cluster, shard, chosen);
    if (peer == cluster->me)
        lineage_end_check(cluster, why_primary_serves(shard, verdict));
    else if (is_valkey)
        note_valkey_asked(&cluster->group->recovery, peer);
    else
        ask_to_take_over(cluster, peer);
}

void recovery_take_over(struct cluster *cluster)
{
    cluster->group->consent_until_ms = cluster->now_ms + ORDER_TIMEOUT_MS;
    cluster->group->consent_tenure = group_my_shard(cluster)->primary.version;
    group_review_soon(cluster);
}

/* Prepares the report of a loss for a takeover that an operator orders before the shard's automatic
 * recovery has begun. Records in the recovery's state whether this replica may lack writes, and
 * that `primary` is given up. */
static void note_early_takeover(struct cluster *cluster, const struct peer *primary)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (recovery->since_ms != 0 || primary == cluster->me) return;
    recovery->is_loss = !peer_is_in_sync(cluster, cluster->me) || !position_has_caught_up(cluster);
    recovery->given_up[0] = primary->id;
    recovery->given_up_count = 1;
}

/* A successor that crashes at once has had no time to name an up-to-date replica. One that was
 * level with it at its promotion lacks only the last moment, as after an ordinary failover. The
 * voters know if the successor has served on behind a firewall. */
static bool has_crashed_at_once(const struct cluster *cluster, const struct peer *primary)
{
    time_ms level_ms = cluster->group->level_ms, refused_ms = primary->evidence.refused_first_ms;
    if (level_ms == 0 || refused_ms == 0 || refused_ms - level_ms > RECOVERY_GRACE_MS) return false;
    return group_is_active(cluster->group) && !peer_needs_in_sync(cluster->me) &&
           !voter_answers_about(cluster, &cluster->me->id).has_missed_writes;
}

/* Notes that this replica's promotion may lose data if the replica has not reached the offset that
 * its failed primary announced on the bus. The recovery rules do not show that if the replica still
 * hears a primary that the voters cannot reach, or if the primary has crashed without an AOF, so
 * that waiting was useless. The missing bytes may be mere PINGs, but only the primary knows that.
 */
static void note_known_lag(struct cluster *cluster, const struct peer *primary)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (has_crashed_at_once(cluster, primary)) {
        recovery->is_loss = false;
        return;
    }
    /* A supervisor may have restarted the primary before anybody marked it FAIL. That process asks
     * this replica to take over, and does not know how far the one before it had come. */
    const struct election *election = &cluster->election;
    bool is_asked = election->state != ELECTION_IDLE && election->kind == ELECTION_FORCED;
    if (!peer_is_failed(primary) && !is_asked) return;
    if (cluster->facts.offset >= MAX(primary->offset, primary->offset_before_restart)) return;
    recovery->is_loss = true;
    if (recovery->given_up_count == 0) recovery->given_up[recovery->given_up_count++] = primary->id;
}

static void accept_loss(struct cluster *cluster, const char *cause)
{
    const struct election *election = &cluster->election;
    bool is_forced = election->state != ELECTION_IDLE && election->kind != ELECTION_FAILURE;
    if (is_forced || cluster->now_ms < cluster->group->consent_until_ms) return;
    cluster_emit(cluster, EVENT_LOSS_ACCEPTED, .cause = cause, .slots = shard_slots(cluster));
    if (peer_needs_in_sync(cluster->me))
        recovery_take_over(cluster);
    else
        election_start_recovery(cluster, cluster->me->primary->config_epoch);
}

static void want(struct cluster *cluster, enum promotion_kind kind)
{
    cluster->group->recovery.is_wanted = true;
    cluster->group->recovery.kind = kind;
}

static void act(struct cluster *cluster, const struct recovery_case *shard,
                const struct recovery_verdict *verdict)
{
    const struct copy *mine = shard->copies;
    const struct copy *winner = verdict->reason == RECOVERY_PROMOTES ? verdict->node : NULL;
    bool is_lost = verdict->row == ROW_SET_LOST;
    if (!shard->has_in_sync_set && mine->is_primary) {
        act_as_primary(cluster, shard, verdict);
        return;
    }
    if (!shard->has_in_sync_set) {
        /* The replica with the best data may still be waiting for absent nodes, and a worse replica
         * must not be elected meanwhile. */
        bool may_stand = winner != NULL && (winner == mine || !verdict->gives_up);
        COVERAGE_MARK("worse-replica-ends-wait-first",
                      winner != NULL && !may_stand && !winner->is_eligible);
        election_waive_age(cluster, may_stand && !winner->is_eligible);
        is_lost = !mine->position.exists || mine->is_below_minimum;
    }
    /* When a replica takes over from a restarted primary, the old primary records any data loss
     * too. The replica records only the loss that it can see, and the old primary alone knows of
     * writes that no node has any more. */
    if (mine->is_primary && winner != NULL && winner != mine && !verdict->gives_up && !is_lost)
        record_loss_as_primary(cluster, shard, winner);
    if (winner == NULL || winner != mine || cluster->facts.is_stopping) return;
    if (is_lost) accept_loss(cluster, "cluster-accept-loss allows that");
    if (verdict->row == ROW_SET_COMPLETE) want(cluster, PROMOTION_RECOVERY);
    if (verdict->row == ROW_SET_PROCESS)
        want(cluster, mine->is_primary ? PROMOTION_RESTART : PROMOTION_FORCED);
}

/* Whether the recovery must be recorded as a data loss. Writes that an up-to-date replica lacks do
 * not count, since an ordinary failover loses them too. */
static bool is_loss(const struct cluster *cluster, const struct recovery_verdict *verdict)
{
    if (verdict->gives_up || verdict->row == ROW_SET_LOST) return true;
    if (verdict->row > ROW_NO_DATA && verdict->row <= ROW_OTHER) return false;
    if (verdict->reason != RECOVERY_PROMOTES) return false;
    if (peer_is_replica(cluster->me))
        return verdict->row == ROW_NO_DATA && !verdict->node->is_eligible;
    if (verdict->node->is_up_to_date) return false;
    if (lineage_is_ahead_of(cluster, &verdict->node->position)) return true;
    /* The record may be half a minute old. The voters know of later writes, unless they have
     * restarted too. Then nothing says that a replica's files have them all. */
    if (verdict->node->is_primary || cluster->lineage.is_unsure) return false;
    return verdict->node->position.offset < cluster->group->recovery.needed_offset ||
           (!verdict->node->is_eligible && !cluster->lineage.has_stopped_cleanly);
}

static void decide(struct cluster *cluster)
{
    struct recovery *recovery = &cluster->group->recovery;
    if (recovery->since_ms == 0) recovery->since_ms = cluster->now_ms;
    if (!has_quorum(cluster)) recovery->no_quorum_ms = cluster->now_ms;
    copies_note_age(cluster);
    size_t count;
    struct copy *copies = copies_create(cluster, &count);
    struct recovery_case shard = make_case(cluster, copies, count);
    keep_time(cluster, &shard);
    copies_exchange(cluster, copies);
    struct recovery_verdict verdict = recovery_decide(&shard);
    bool promotes = verdict.reason == RECOVERY_PROMOTES;
    note_stakes(recovery, &shard, copies);
    /* Note whether the recovery is waiting for a node that may have more data. If an operator
     * forces a promotion during that wait, it counts as a data loss. */
    recovery->is_waiting = !promotes && verdict.reason != RECOVERY_NONE &&
                           verdict.row != ROW_CURRENT_REPLICA && verdict.row != ROW_SET_PROCESS;
    recovery->orders_before = cluster->counters.takeovers[TAKEOVER_ORDER];
    if (promotes || verdict.reason == RECOVERY_NONE) recovery->is_loss = is_loss(cluster, &verdict);
    show_wait(cluster, &verdict);
    act(cluster, &shard, &verdict);
    memory_free(copies);
}

static void finish(struct cluster *cluster)
{
    struct recovery *recovery = &cluster->group->recovery;
    bool was_ordered = cluster->counters.takeovers[TAKEOVER_ORDER] > recovery->orders_before;
    recovery->is_loss |= recovery->is_waiting && was_ordered;
    if (peer_is_owner(cluster->me)) record_loss(cluster, &cluster->me->id);
    if (recovery->wait.reason != RECOVERY_NONE) cluster_changed(cluster);
    election_waive_age(cluster, false);
    election_note_age(cluster, false, false);
    voter_answers_clear(cluster);
    memory_free(recovery->reports);
    *recovery = (struct recovery){ 0 };
}

void recovery_review(struct cluster *cluster)
{
    struct group *group = cluster->group;
    const struct metadata_shard *shard = group_my_active_shard(cluster);
    struct peer *primary = peer_shard_primary(cluster->me);
    if (cluster->now_ms - group->files_noted_ms >= TICK_MS) {
        group->files_noted_ms = cluster->now_ms;
        copies_note_files(cluster);
    }
    /* An operator's consent to lose data expires when the shard gets a new primary. Tools give the
     * consent at every node, so another node could otherwise use it later to discard the new
     * primary's writes. */
    if (shard == NULL || shard->primary.version != group->consent_tenure)
        group->consent_until_ms = 0;
    if (!node_id_equal(&group->recovery.primary, &primary->id)) {
        bool is_level = primary->offset == cluster->facts.offset && election_is_eligible(cluster) &&
                        failure_input_delay_ms(cluster, primary->data_received_ms) == 0;
        group->level_ms = is_level ? primary->data_received_ms : 0;
        finish(cluster);
    }
    bool has_successor = shard != NULL && !node_id_is_none(&shard->successor.node);
    group->recovery.is_wanted = false;
    if (lacks_primary(cluster) && !has_successor) decide(cluster);
    /* Do not finish the shard's recovery while a successor waits for the old primary's leases to
     * run out. The record of which data may be lost is kept until then. */
    if (!lacks_primary(cluster) && !has_successor) finish(cluster);
    if (peer_shard_primary(cluster->me) == primary) group->recovery.primary = primary->id;
    if (primary == cluster->me->primary) note_known_lag(cluster, primary);
    if (cluster->now_ms >= group->consent_until_ms || has_successor) return;
    group->recovery.is_loss |= group->recovery.is_waiting;
    note_early_takeover(cluster, primary);
    want(cluster, PROMOTION_TAKEOVER);
}

/* Handles CLUSTER SERVE-EMPTY. The command can make a restarted primary stop waiting for an absent
 * node. It cannot make a replica stop waiting, because the replica's primary could still be
 * serving; a replica needs CLUSTER FAILOVER FORCE or TAKEOVER. */
void group_on_serve_empty(struct cluster *cluster, struct cluster_answer *answer)
{
    struct recovery *recovery = &cluster->group->recovery;
    bool has_set = group_my_active_shard(cluster) != NULL && peer_needs_in_sync(cluster->me);
    bool is_primary = peer_is_primary(cluster->me);
    bool is_lost = recovery->wait.reason == RECOVERY_DATA_LOST;
    if (has_set ? group_is_started(cluster) : !is_lost && !cluster->shown.is_data_lost) {
        order_refuse(answer, "ERR This node serves its slots already");
    } else if (has_set && recovery->is_behind) {
        order_refuse(answer, "ERR Another node of this shard has newer data, which this would "
                             "discard. Run eir-cli --cluster recover, or stop that node");
    } else if (has_set && recovery->lacks_report) {
        order_refuse(answer, "ERR A running node of this shard has not told yet whether it has "
                             "newer data. Try again, or stop that node");
    } else if (has_set && !is_lost && !(is_primary && recovery->is_waiting)) {
        order_refuse(answer, "ERR Another node of the in-sync set may have this shard's data. "
                             "If it is gone for good, run eir-cli --cluster recover");
    } else {
        recovery->is_loss = has_set || !is_primary || !lineage_is_complete(cluster);
        if (has_set || !is_primary)
            accept_loss(cluster, "CLUSTER SERVE-EMPTY was run");
        else
            lineage_end_check(cluster, "CLUSTER SERVE-EMPTY was run");
        group_review_at(cluster, cluster->now_ms);
        order_confirm(answer, "OK");
    }
}
