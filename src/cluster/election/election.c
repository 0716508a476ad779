/* Election: a replica stands for its failed primary.
 *
 * Between Eir nodes the order of candidates follows from what they hold, not from clocks: after
 * FAIL each replica applies what its dead primary still sent (DRAINING, to the end of the stream,
 * at most 200 ms), tells its siblings where it ended (COLLECTING, until all live ones have told,
 * at most 100 ms), and then everybody knows who is best. That one stands at once; the others wait
 * by rank (WAITING), long enough for the better ones to win.
 *
 * One vote an epoch covers all shards, so elections of several shards can collide. A candidate
 * that cannot win any more, or has no quorum after 200 ms, tries again after 20-100 ms with
 * (highest epoch seen) + 1 + (rank of its failed primary), so that the next round does not
 * collide again. When that goes on, the pauses double up to a second: a partition must not make
 * epochs run away. A worse sibling that hears a better one ask counts that as an attempt of its
 * own and waits for its turn anew, as long as promises of voters may be what keeps the better one
 * from winning: a node timeout, anew when a voter restarts. Else pauses that doubled at different
 * times would turn the order of siblings round, and the first vote that is free would go to
 * whoever happens to ask.
 *
 * Where Valkey voters are needed for a quorum the classic delays and time-outs hold,
 * because those voters need their own time to see the failure.
 *
 * Nothing here is written to disk but epochs: the epoch asked for is durable before the first
 * AUTH_REQUEST (cluster_save_first), the new config epoch with its slots before the first packet
 * or write that shows it (role_promote). */
#include "cluster/gossip/rules.h"

#define DRAIN_MS         200
#define COLLECT_MS       100
#define ATTEMPT_MS       200 /* a quorum that answers at all answers sooner */
#define RANK_STEP_MS     250 /* one attempt of a better sibling, with some air */
#define COLLISION_STEP_MS 20 /* per failed shard before mine, when several died together */
#define RETRY_LOW_MS     20
#define RETRY_HIGH_MS    100
#define RETRY_MAX_MS     1000
#define RELINK_MS        1000 /* a running sibling is connected to, and answers, within this */
#define REVIEW_MS        50 /* looks again whether there is a quorum */
#define REVIEW_SLOW_MS   500 /* ... and whether I may stand at all */

#define TO_ATTEMPT                                                                                 \
    (1u << ELECTION_IDLE | 1u << ELECTION_WAITING | 1u << ELECTION_STANDING |                      \
     1u << ELECTION_REQUESTING)

static const unsigned state_may_become[ELECTION_STATE_COUNT] = {
    [ELECTION_IDLE] = TO_ATTEMPT | 1u << ELECTION_DRAINING,
    [ELECTION_DRAINING] = TO_ATTEMPT | 1u << ELECTION_COLLECTING,
    [ELECTION_COLLECTING] = TO_ATTEMPT,
    [ELECTION_WAITING] = TO_ATTEMPT,
    [ELECTION_STANDING] = TO_ATTEMPT,
    [ELECTION_REQUESTING] = TO_ATTEMPT,
};

static void move_to(struct cluster *cluster, enum election_state state, time_ms due_ms)
{
    struct election *election = &cluster->election;
    ensure(state_may_become[election->state] & 1u << state);
    if (state != ELECTION_STANDING) election->epoch = 0; /* its votes count no more */
    if (state != ELECTION_IDLE) due_ms = MIN(due_ms, election->until_ms);
    election->state = state;
    cluster->shown.is_candidate = state == ELECTION_STANDING || state == ELECTION_REQUESTING;
    election->due_ms = due_ms;
    cluster_deadline_set(cluster, DEADLINE_ELECTION, due_ms);
}

/* --- who may stand --- */

static const char *why_not(const struct cluster *cluster, enum election_kind kind)
{
    return election_why_unfit(cluster, kind, cluster->positions.is_age_waived);
}

bool election_may_stand(const struct cluster *cluster)
{
    return election_why_unfit(cluster, ELECTION_FAILURE, false) == NULL;
}

/* --- siblings and ranks --- */

static bool is_sibling(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && peer->primary != NULL && peer->primary == cluster->me->primary;
}

/* It can be waited for: it lives and would tell. */
static bool will_tell(const struct cluster *cluster, const struct peer *peer)
{
    if (peer_is_outside_in_sync(cluster, peer)) return false;
    return peer->is_eir && (peer->eir_capabilities & EIR_CAN_ELECTION) &&
           peer_is_connected(peer) && peer_is_healthy(peer);
}

static bool may_stand(const struct cluster *cluster, const struct peer *sibling)
{
    if (sibling->flags & NODE_NOFAILOVER) return false;
    if (peer_is_outside_in_sync(cluster, sibling)) return false;
    if (IS_CLASSIC(cluster) || !sibling->is_eir) return true; /* Valkey: nofailover only */
    if (!peer_is_connected(sibling) || !peer_is_healthy(sibling)) return false;
    const struct position_report *final = position_report_find(cluster, sibling);
    if (final == NULL) return (sibling->eir_flags & EIR_ELIGIBLE) != 0;
    if (final->is_eligible) return true;
    /* One that has restarted stands too if the recovery finds that it has the best copy. */
    struct position mine = position_of_me(cluster);
    return final->may_recover &&
           (cluster->positions.is_age_waived || position_compare(&final->position, &mine) > 0);
}

bool election_ranks_before(const struct rank_facts *a, const struct rank_facts *b)
{
    if (a->position.has_diverged != b->position.has_diverged) return b->position.has_diverged;
    int order = position_compare(&a->position, &b->position);
    if (order != 0) return order > 0;
    if (a->priority != b->priority) return a->priority < b->priority;
    return node_id_compare(&a->id, &b->id) < 0;
}

/* All candidates must come to the same order, or each would wait for another. So priorities count
 * only if every one of them has told its own: Valkey and earlier releases go by the ids. */
static bool all_have_priorities(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) {
        if (!is_sibling(cluster, peer) || !may_stand(cluster, peer)) continue;
        const struct position_report *report = position_report_find(cluster, peer);
        if (report == NULL || !report->has_priority) return false;
    }
    return true;
}

static bool is_better(const struct cluster *cluster, const struct peer *sibling)
{
    ensure(sibling != cluster->me);
    struct rank_facts mine = { position_of_me(cluster), cluster->me->id };
    struct rank_facts theirs = { position_of(cluster, sibling), sibling->id };
    const struct position_report *report = position_report_find(cluster, sibling);
    if (report != NULL && all_have_priorities(cluster)) {
        mine.priority = position_priority(cluster);
        theirs.priority = report->priority;
    }
    return election_ranks_before(&theirs, &mine);
}

/* A quarter more than their length: clocks, and the answer that tells of a voter's restart. */
static bool may_promises_bind(const struct cluster *cluster)
{
    return cluster->now_ms - cluster->election.bound_ms < cluster->options.node_timeout_ms * 5 / 4;
}

/* This replica may be the one that was paused or cut off, and hear of the failure before its link
 * to a sibling is back. A sibling that refuses connections, or has long failed, is not awaited. */
static bool awaits_link_to_sibling(const struct cluster *cluster)
{
    time_ms since_ms = cluster->now_ms - RELINK_MS;
    if (cluster->election.bound_ms <= since_ms) return false;
    PEERS_EACH(cluster, peer) {
        if (!is_sibling(cluster, peer) || !position_is_spoken_by(peer)) continue;
        if (peer_is_outside_in_sync(cluster, peer)) continue;
        if (peer_is_connected(peer)) {
            bool has_told = position_report_find(cluster, peer) != NULL && peer_is_healthy(peer);
            if (!has_told && peer->outbound->created_ms > since_ms) return true;
        } else if (peer->evidence.refused_first_ms == 0) {
            if (!peer_is_failed(peer) || peer->failed_ms > since_ms) return true;
        }
    }
    return false;
}

/* A rank is a head start of a quarter of a second, which a slow disk uses up. That costs the last
 * writes if both replicas were attached. If I was not, it may cost everything since the last
 * failover: so a sibling that was attached gets as long as promises may keep it from winning. So
 * does one that I do not hear, until it is FAIL: I may just be back from a partition. */
static bool leaves_it_to_sibling(const struct cluster *cluster)
{
    if (IS_CLASSIC(cluster) || IS_PLANTED(cluster, PLANT_RANK_IGNORED)) return false;
    if (position_is_attached(cluster) && !cluster->facts.has_diverged) return false;
    if (!may_promises_bind(cluster)) return false;
    PEERS_EACH(cluster, peer) {
        if (peer == cluster->me || peer == cluster->me->primary) continue;
        if (!peer_is_connected(peer) || !peer_is_healthy(peer)) {
            COVERAGE_MARK("old-copy-awaits-unheard-sibling",
                          peers_share_shard(peer, cluster->me) && !peer_is_failed(peer) &&
                              position_exists(cluster) &&
                              cluster->facts.epoch.config_epoch <
                                  cluster->me->primary->config_epoch);
            if (peers_share_shard(peer, cluster->me) && !peer_is_failed(peer)) return true;
            continue;
        }
        if (!is_sibling(cluster, peer)) continue;
        bool is_attached = position_of(cluster, peer).is_attached;
        if (is_attached && may_stand(cluster, peer) && is_better(cluster, peer)) return true;
    }
    return false;
}

static unsigned my_rank(const struct cluster *cluster)
{
    unsigned rank = 0;
    PEERS_EACH(cluster, peer) {
        if (is_sibling(cluster, peer) && may_stand(cluster, peer) && is_better(cluster, peer)) {
            rank++;
        }
    }
    return rank;
}

/* How many failed primaries with slots and replicas come before mine, in the order of shards. */
static unsigned primary_rank(const struct cluster *cluster)
{
    if (!cluster->mode->has_classic_voters) return 0; /* promotions do not collide */
    unsigned rank = 0;
    const struct cluster_options *options = &cluster->options;
    time_ms old_ms = options->node_timeout_ms * options->replica_validity_factor;
    VOTERS_EACH(cluster, peer) {
        if (!peer_is_failed(peer) || peer->replica_count == 0) continue;
        if (peer == cluster->me->primary) continue;
        ensure(peer->failed_ms <= cluster->now_ms);
        if (old_ms > 0 && cluster->now_ms - peer->failed_ms > old_ms) continue;
        if (node_id_compare(&peer->shard_id, &cluster->me->shard_id) < 0) rank++;
    }
    return rank;
}

/* Valkey voters are needed: Eir ones that have not failed are too few for a quorum. */
static bool needs_classic_voters(const struct cluster *cluster)
{
    if (IS_CLASSIC(cluster)) return true;
    if (!cluster->mode->has_classic_voters) return false;
    unsigned eir_voters = 0;
    unsigned classic_voters = 0;
    VOTERS_EACH(cluster, peer) {
        if (peer == cluster->me || peer_is_failed(peer)) continue;
        if (peer->is_eir) eir_voters++;
        else classic_voters++;
    }
    return eir_voters < lease_quorum(cluster) && classic_voters > 0;
}

static bool all_see_the_failure(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) {
        if (is_sibling(cluster, peer) && !(peer->flags & NODE_PRIMARY_FAILED)) return false;
    }
    ensure(cluster->me->primary != NULL);
    return true;
}

/* Spec 15: d + random(0..d) + rank x 2d + failed-primary rank x d, or none for the best ranked. */
static time_ms classic_delay_ms(struct cluster *cluster, unsigned rank, unsigned shard_rank)
{
    if (rank == 0 && shard_rank == 0 && all_see_the_failure(cluster)) return 0;
    time_ms unit_ms = MIN(cluster->options.node_timeout_ms / 30, 500);
    return unit_ms + (time_ms)prng_below(&cluster->prng, (uint64_t)unit_ms + 1) +
           2 * unit_ms * rank + unit_ms * shard_rank;
}

/* --- standing --- */

static void give_up(struct cluster *cluster)
{
    ensure(cluster->election.state != ELECTION_IDLE || cluster->election.epoch == 0);
    move_to(cluster, ELECTION_IDLE, TIME_NEVER);
}

/* The longest pause doubles from the sixth attempt on: 100 ms, 200, 400, ... a second. The order
 * among siblings holds for every attempt: the next in rank goes when the one before has had its
 * longest pause and an attempt. */
static time_ms retry_high_ms(const struct cluster *cluster)
{
    time_ms high_ms = RETRY_HIGH_MS;
    for (unsigned i = 5; i < cluster->election.attempts && high_ms < RETRY_MAX_MS; i++)
        high_ms *= 2;
    return MIN(high_ms, RETRY_MAX_MS);
}

static time_ms retry_rank_ms(const struct cluster *cluster)
{
    return (time_ms)my_rank(cluster) * (retry_high_ms(cluster) + RANK_STEP_MS / 2);
}

static time_ms retry_delay_ms(struct cluster *cluster)
{
    time_ms delay_ms = prng_between(&cluster->prng, RETRY_LOW_MS, retry_high_ms(cluster));
    return delay_ms + retry_rank_ms(cluster);
}

static void wait_for_retry(struct cluster *cluster, time_ms delay_ms, const char *reason)
{
    struct election *election = &cluster->election;
    cluster_emit(cluster, EVENT_ELECTION_FAILED, .epoch = election->epoch, .cause = reason,
                 .duration_ms = delay_ms);
    ensure(delay_ms > 0);
    election->obstacle = reason;
    move_to(cluster, ELECTION_WAITING, cluster->now_ms + delay_ms);
}

static unsigned votes_counted(const struct cluster *cluster)
{
    unsigned votes = 0;
    VOTERS_EACH(cluster, peer) {
        if (peer == cluster->me) continue;
        if (peer->election.vote_epoch == cluster->election.epoch) votes++;
    }
    return votes;
}

/* Voters that have not refused and are not known to be dead. */
static unsigned votes_possible(const struct cluster *cluster)
{
    unsigned possible = 0;
    ensure(cluster->election.epoch != 0);
    VOTERS_EACH(cluster, peer) {
        if (peer == cluster->me || peer_is_failed(peer)) continue;
        if (peer->election.nack_epoch != cluster->election.epoch) possible++;
    }
    return possible;
}

enum takeover_reason election_takeover_reason(const struct cluster *cluster)
{
    if (cluster->election.kind != ELECTION_FAILURE) return cluster->election.reason;
    return cluster->me->primary->failed_hard ? TAKEOVER_CRASH : TAKEOVER_SILENCE;
}

static void win(struct cluster *cluster, unsigned votes)
{
    const uint64_t epoch_won = cluster->election.epoch;
    uint64_t epoch = epoch_won;
    ensure(epoch > 0);
    ensure(cluster->me->primary != NULL);
    enum takeover_reason reason = election_takeover_reason(cluster);
    cluster->counters.takeovers[reason]++;
    give_up(cluster); /* nothing of it runs any more */
    cluster_emit(cluster, EVENT_ELECTION_WON, .count = votes, .total = lease_quorum(cluster),
                 .epoch = epoch);
    if (IS_PLANTED(cluster, PLANT_EPOCH_NOT_RAISED)) {
        epoch = MAX(cluster->me->config_epoch, cluster->me->primary->config_epoch);
    }
    vote_inherit(cluster, epoch_won);
    role_promote(cluster, epoch, role_takeover_cause(reason));
}

/* FAIL goes before the request on each link, so that no voter has to be asked twice. */
static void send_fail(struct cluster *cluster)
{
    const struct peer *primary = cluster->me->primary;
    if (cluster->election.kind != ELECTION_FAILURE) return;
    ensure(primary != NULL);
    COVERAGE_MARK("old-fail-of-new-primary",
                  peer_is_failed(primary) && !failure_is_answered(primary) &&
                      !failure_is_news(cluster, primary) && position_exists(cluster) &&
                      !position_is_attached(cluster));
    COVERAGE_MARK("candidate-hears-failed-primary",
                  peer_is_failed(primary) && failure_is_answered(primary) &&
                      primary->replica_count > 1);
    if (peer_is_failed(primary) && !failure_is_news(cluster, primary)) return;
    struct cluster_message *message = message_start(cluster, MESSAGE_FAIL);
    message->subject = primary->id;
    send_to_all(cluster, message);
}

static struct cluster_message *create_request(struct cluster *cluster)
{
    struct cluster_message *message = message_start(cluster, MESSAGE_AUTH_REQUEST);
    /* Other shards may have raised the epoch by the time that prolong_attempt repeats a request. */
    ensure(message->current_epoch >= cluster->election.epoch);
    message->current_epoch = cluster->election.epoch;
    message->message_flags |= MESSAGE_FORCEACK; /* as Valkey does; Eir voters look deeper */
    bool is_ordered = cluster->election.kind == ELECTION_FORCED;
    /* A Valkey primary shows its pause to this replica alone, and holds no lease to protect. */
    if (cluster->election.kind == ELECTION_PAUSED) is_ordered = !cluster->me->primary->is_eir;
    if (is_ordered && message->eir.is_present) message->eir.flags |= EIR_FORCED;
    return message;
}

/* The requests leave when the epoch is on disk, and that may take longer than an attempt: a slow
 * disk would never win. So the time of the attempt begins with the next step. */
static void begin_attempt(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    bool is_slow = needs_classic_voters(cluster);
    time_ms attempt_ms = is_slow ? vote_classic_ms(cluster) : ATTEMPT_MS;
    /* A voter saves too, and may first have to finish another save. */
    attempt_ms = MAX(attempt_ms, MIN(3 * (cluster->now_ms - election->asked_ms),
                                     vote_classic_ms(cluster)));
    ensure(election->is_saving);
    election->is_saving = false;
    election->due_ms = MIN(cluster->now_ms + attempt_ms, election->until_ms);
    cluster_deadline_set(cluster, DEADLINE_ELECTION, election->due_ms);
}

void election_ask_for_votes(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    uint64_t epoch = epochs_highest(cluster) + 1;
    /* From the second attempt on candidates of different shards ask for different epochs. */
    if (election->attempts > 0 && !IS_CLASSIC(cluster)) epoch += primary_rank(cluster);
    ensure(epoch > cluster->current_epoch);
    cluster->current_epoch = epoch;
    election->attempts++;
    election->asked_ms = cluster->now_ms;
    election->is_saving = true;
    move_to(cluster, ELECTION_STANDING, cluster->now_ms + 1);
    election->epoch = epoch;
    cluster_save_first(cluster);
    send_fail(cluster);
    send_to_all(cluster, create_request(cluster));
}

/* Whether the voter's answer to this attempt is still on its way. An Eir voter answers every
 * request, unless a link has been lost. */
static bool owes_answer(const struct cluster *cluster, const struct peer *voter)
{
    const struct election *election = &cluster->election;
    if (!voter->is_eir || !peer_is_connected(voter) || voter->inbound == NULL) return false;
    if (MAX(voter->outbound->created_ms, voter->inbound->created_ms) > election->asked_ms)
        return false;
    return MAX(voter->election.vote_epoch, voter->election.nack_epoch) < election->epoch;
}

/* Prolongs an attempt that has timed out while the voters are still saving their votes, and returns
 * whether it did. Asking again would void those votes, and give each slow disk another to save. An
 * unanswered PING or a late vote tells such a voter from one that waits for a lease to end. */
static bool prolong_attempt(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    unsigned owing = 0, stalled = 0, count = 0, quorum = lease_quorum(cluster);
    VOTERS_EACH(cluster, peer) {
        if (peer == cluster->me || peer_is_failed(peer)) continue;
        count++;
        if (!owes_answer(cluster, peer)) continue;
        owing++;
        stalled += peer->ping_sent_ms != 0 && cluster->now_ms - peer->ping_sent_ms >= ATTEMPT_MS;
        if (peer->ping_sent_ms == 0) peer_ping_soon(cluster, peer);
    }
    if (count < quorum || count - owing >= quorum) return false;
    election->has_slow_voters |= count - stalled < quorum;
    if (!election->has_slow_voters) return false;
    if (cluster->now_ms - election->asked_ms >= cluster->options.node_timeout_ms) return false;
    /* A replica with less data must not outwait one with more. */
    if (election->kind == ELECTION_FAILURE && my_rank(cluster) > 0) return false;
    COVERAGE_MARK("candidate-awaits-slow-voters", true);
    election->due_ms = MIN(cluster->now_ms + ATTEMPT_MS, election->until_ms);
    cluster_deadline_set(cluster, DEADLINE_ELECTION, election->due_ms);
    /* The other replicas wait for their turn anew at each request (yield_to). */
    PEERS_EACH(cluster, peer)
        if (is_sibling(cluster, peer)) send_to_peer(cluster, peer, create_request(cluster));
    return true;
}

/* Asking fewer than a quorum only wears epochs out. */
static bool sees_quorum(const struct cluster *cluster)
{
    unsigned seen = 0;
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me) continue;
        if (peer_is_connected(peer) && !peer_is_failed(peer)) seen++;
    }
    return seen >= lease_quorum(cluster);
}

const char *election_obstacle_to_votes(const struct cluster *cluster, bool is_automatic)
{
    if (!sees_quorum(cluster)) return "no majority of the voters is reachable";
    if (is_automatic && leaves_it_to_sibling(cluster)) return "another replica has newer data";
    COVERAGE_MARK("candidate-lacks-link-to-sibling",
                  is_automatic && awaits_link_to_sibling(cluster));
    return NULL;
}

/* After a pause of a node timeout this replica lags, and its primary may be back, or about to be.
 * But it must not lose its turn to a sibling with less, which does not wait. */
static bool awaits_primary_after_pause(const struct cluster *cluster)
{
    const struct peer *primary = cluster->me->primary;
    if (IS_CLASSIC(cluster) || primary == NULL || !failure_is_late(cluster, primary)) return false;
    if (cluster->now_ms - primary->failed_ms >= RELINK_MS) return false;
    PEERS_EACH(cluster, peer)
        if (is_sibling(cluster, peer) && may_stand(cluster, peer) && !is_better(cluster, peer))
            return false;
    return true;
}

const char *election_obstacle(const struct cluster *cluster, enum election_kind kind)
{
    const char *reason = why_not(cluster, kind);
    if (reason != NULL) return reason;
    if (kind == ELECTION_FAILURE && awaits_primary_after_pause(cluster))
        return "this process has just been paused";
    return cluster->mode->election_obstacle(cluster, kind == ELECTION_FAILURE);
}

/* --- requesting a promotion --- */

/* The leader promotes the first replica that asks. So each sibling that has reported better data
 * gets a heartbeat timeout to ask first, counted from when a promotion became possible. It may
 * spend the first RELINK_MS on waiting for a third replica, and must still be first then. */
const char *election_obstacle_to_request(const struct cluster *cluster, bool is_automatic)
{
    if (!is_automatic || IS_PLANTED(cluster, PLANT_RANK_IGNORED)) return NULL;
    time_ms turn_ms = cluster->election.bound_ms;
    PEERS_EACH(cluster, peer)
    {
        if (!is_sibling(cluster, peer) || !will_tell(cluster, peer)) continue;
        const struct position_report *report = position_report_find(cluster, peer);
        if (report != NULL && may_stand(cluster, peer) && is_better(cluster, peer))
            turn_ms += MAX(cluster->terms.silence_ms, RELINK_MS + RANK_STEP_MS);
    }
    COVERAGE_MARK("worse-replica-also-awaits-link",
                  turn_ms > cluster->election.bound_ms && cluster->terms.silence_ms <= RELINK_MS &&
                      awaits_link_to_sibling(cluster));
    bool must_wait = cluster->now_ms < turn_ms || awaits_link_to_sibling(cluster) ||
                     leaves_it_to_sibling(cluster);
    return must_wait ? "another replica has newer data" : NULL;
}

static bool has_equal_sibling(const struct cluster *cluster)
{
    struct position mine = position_of_me(cluster);
    PEERS_EACH(cluster, peer)
    {
        if (!is_sibling(cluster, peer) || !may_stand(cluster, peer)) continue;
        const struct position_report *report = position_report_find(cluster, peer);
        if (report != NULL && position_compare(&report->position, &mine) >= 0) return true;
    }
    return false;
}

void election_request_promotion(struct cluster *cluster)
{
    if (cluster->election.state != ELECTION_REQUESTING) {
        cluster->pong_to_shard = true;
        /* A winner must save its role. If its disk hangs, it had better hang now, while a sibling
         * can take over in its place and lose nothing. */
        if (cluster->election.kind == ELECTION_FAILURE && has_equal_sibling(cluster))
            cluster_save_now(cluster, SAVE_BEFORE_REPLY);
    }
    cluster->election.attempts++;
    cluster->election.obstacle = "the voters did not commit the promotion";
    move_to(cluster, ELECTION_REQUESTING, cluster->now_ms + REVIEW_SLOW_MS);
    send_fail(cluster);
    cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms);
}

/* My turn has come: stands, or says why not and looks again later. */
static void try_to_stand(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    const char *reason = election_obstacle(cluster, election->kind);
    if (reason == NULL) {
        /* What held this replica back has held its siblings too, and they go by rank again. */
        bool is_race = election->is_refused && election->kind == ELECTION_FAILURE &&
                       cluster->mode->has_classic_voters && !IS_CLASSIC(cluster);
        time_ms delay_ms = is_race ? RANK_STEP_MS * (time_ms)my_rank(cluster) : 0;
        COVERAGE_MARK("blocked-replica-waits-for-rank", delay_ms > 0);
        election->is_refused = false;
        if (delay_ms > 0)
            move_to(cluster, ELECTION_WAITING, cluster->now_ms + delay_ms);
        else
            cluster->mode->stand(cluster);
        return;
    }
    if (!election->is_refused) {
        cluster_emit(cluster, EVENT_ELECTION_BLOCKED, .node = event_peer(cluster->me->primary),
                     .cause = reason);
    }
    election->is_refused = true;
    election->obstacle = reason;
    bool is_fit = why_not(cluster, election->kind) == NULL;
    ensure(election->kind != ELECTION_FAILURE || cluster->me->primary != NULL);
    move_to(cluster, ELECTION_WAITING, cluster->now_ms + (is_fit ? REVIEW_MS : REVIEW_SLOW_MS));
}

/* --- before standing: drain, tell, wait --- */

/* The best one goes at once, the others by rank. */
static void line_up(struct cluster *cluster)
{
    unsigned rank = my_rank(cluster);
    unsigned shard_rank = primary_rank(cluster);
    uint64_t epoch = epochs_highest(cluster) + 1;
    time_ms delay_ms = RANK_STEP_MS * rank + COLLISION_STEP_MS * shard_rank;
    bool is_slow = needs_classic_voters(cluster);
    if (is_slow) delay_ms = classic_delay_ms(cluster, rank, shard_rank);
    else if (cluster->election.is_preceded && rank > 0)
        delay_ms = MAX(delay_ms, ATTEMPT_MS + retry_rank_ms(cluster)); /* as yield_to does */
    COVERAGE_MARK("sibling-asks-before-ranks",
                  !is_slow && cluster->election.is_preceded && rank > 0);
    if (IS_PLANTED(cluster, PLANT_ELECTION_LATE)) delay_ms += 2000;
    cluster->election.rank_shown = rank;
    COVERAGE_MARK("former-primary-stands-unsynced",
                  cluster->positions.handed_over_ms > 0 && cluster->facts.link_active_ms == 0);
    if (why_not(cluster, cluster->election.kind) == NULL) {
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
    move_to(cluster, ELECTION_WAITING, cluster->now_ms + delay_ms);
}

static bool all_have_told(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) {
        if (!is_sibling(cluster, peer) || !will_tell(cluster, peer)) continue;
        if (position_report_find(cluster, peer) == NULL) return false;
    }
    ensure(cluster->election.state == ELECTION_COLLECTING);
    return true;
}

static void tell_sibling(struct cluster *cluster, struct peer *sibling)
{
    ensure(sibling != cluster->me);
    bool is_eligible = election_may_stand(cluster);
    if (position_is_spoken_by(sibling)) {
        position_send(cluster, sibling, POSITION_FINAL, is_eligible);
        return;
    }
    struct eir_offset final = { .primary = cluster->me->primary->id,
                                .offset = position_offset_shown(cluster),
                                .is_eligible = is_eligible };
    struct buffer payload = { 0 };
    eir_offset_write(&final, &payload);
    send_eir(cluster, sibling, EIR_OFFSET, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* Whether a sibling has just reconnected, and may have missed the FAIL message. It reports its
 * position only once it knows of the failure, and this replica waits for that report. */
static bool has_sibling_missed_fail(const struct cluster *cluster)
{
    time_ms since_ms = cluster->now_ms - RELINK_MS;
    PEERS_EACH(cluster, peer) {
        if (!is_sibling(cluster, peer) || !will_tell(cluster, peer)) continue;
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
        send_fail(cluster);
    }
    PEERS_EACH(cluster, peer) if (is_sibling(cluster, peer)) tell_sibling(cluster, peer);
}

static void collect(struct cluster *cluster)
{
    /* The sibling that drains longest is the one that was still connected, and so may have most. */
    ensure(cluster->election.state == ELECTION_DRAINING);
    time_ms drained_ms = MAX(cluster->now_ms, cluster->election.due_ms);
    move_to(cluster, ELECTION_COLLECTING, drained_ms + COLLECT_MS);
    PEERS_EACH(cluster, peer) if (is_sibling(cluster, peer)) tell_sibling(cluster, peer);
    if (all_have_told(cluster)) line_up(cluster);
}

static void drain(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    ensure(election->state == ELECTION_IDLE);
    move_to(cluster, ELECTION_DRAINING, cluster->now_ms + DRAIN_MS);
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
    if (primary != NULL && peer_is_failed(primary)) {
        cluster_notice(cluster, NOTICE_PEER_FAILED, primary);
    }
}

void election_on_primary_failed(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    if (!peer_is_replica(cluster->me) || cluster->me->primary == NULL) return;
    if (election->state != ELECTION_IDLE) return; /* a manual one runs: let it */
    ensure(peer_is_failed(cluster->me->primary));
    *election = (struct election){ .kind = ELECTION_FAILURE,
                                   .until_ms = TIME_NEVER,
                                   .bound_ms = cluster->now_ms };
    role_note_takeover(cluster, true);
    if (!IS_CLASSIC(cluster)) cluster_deadline_set(cluster, DEADLINE_GROUP, cluster->now_ms);
    bool has_order = !IS_PLANTED(cluster, PLANT_RANK_IGNORED);
    if (!has_order) try_to_stand(cluster);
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
    if (is_manual && is_same && !peer_is_failed(primary) &&
        cluster->now_ms < election->until_ms && peer_is_replica(cluster->me)) {
        return;
    }
    give_up(cluster);
}

void election_start_manual(struct cluster *cluster, enum election_kind kind,
                           enum takeover_reason reason, time_ms until_ms)
{
    ensure(kind != ELECTION_FAILURE);
    ensure(cluster->me->primary != NULL);
    if (cluster->election.state != ELECTION_IDLE) give_up(cluster);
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
    give_up(cluster);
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
    case ELECTION_STANDING:
        if (election->is_saving)
            begin_attempt(cluster);
        else if (needs_classic_voters(cluster)) {
            /* Spec 15: a new attempt when the previous one is older than two time-outs. */
            wait_for_retry(cluster, vote_classic_ms(cluster), "too few votes arrived");
        } else if (!prolong_attempt(cluster)) {
            wait_for_retry(cluster, retry_delay_ms(cluster), "too few votes arrived");
        }
        break;
    default: ensure_unreachable();
    }
}

void election_on_vote(struct cluster *cluster, struct peer *voter,
                      const struct cluster_message *message)
{
    struct election *election = &cluster->election;
    ensure(voter != cluster->me);
    if (!peer_is_voter(voter)) return;
    /* A vote shows the epoch that it was cast in: an older attempt's counts no more. */
    if (election->state != ELECTION_STANDING || message->current_epoch < election->epoch) {
        election->has_slow_voters |= election->attempts > 0;
        return;
    }
    COVERAGE_MARK("candidate-bumps-epoch", cluster->me->config_epoch > election->epoch);
    if (cluster->me->config_epoch > election->epoch) { /* CLUSTER BUMPEPOCH */
        wait_for_retry(cluster, RETRY_LOW_MS, "this node's config epoch was raised meanwhile");
        return;
    }
    voter->election.vote_epoch = election->epoch; /* by id: twice is once */
    unsigned votes = votes_counted(cluster);
    if (votes >= lease_quorum(cluster)) win(cluster, votes);
}

static void on_nack(struct cluster *cluster, struct peer *sender,
                    const struct cluster_message *message)
{
    struct eir_nack nack;
    struct election *election = &cluster->election;
    if (eir_nack_read(message->payload, &nack)) return;
    if (election->state != ELECTION_STANDING || nack.epoch != election->epoch) return;
    sender->election.nack_epoch = nack.epoch;
    cluster_emit(cluster, EVENT_VOTE_REFUSED_BY, .node = event_peer(sender), .epoch = nack.epoch,
                 .cause = vote_text((enum vote)nack.reason));

    if (votes_possible(cluster) >= lease_quorum(cluster)) return; /* others can still make it */
    time_ms delay_ms = retry_delay_ms(cluster);
    /* A promise that binds a voter for longer makes asking again useless before; but evidence
     * may release it any time. */
    delay_ms = MAX(delay_ms, MIN((time_ms)nack.wait_ms, RETRY_MAX_MS));
    wait_for_retry(cluster, delay_ms, vote_text((enum vote)nack.reason));
}

void election_on_position(struct cluster *cluster, struct peer *sender,
                          const struct eir_position *final)
{
    ensure(sender != cluster->me);
    if (!is_sibling(cluster, sender) || final->purpose != POSITION_FINAL) return;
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

void election_on_eir(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message)
{
    struct eir_offset offset;
    struct eir_position final;
    ensure(message->type == MESSAGE_EIR);
    if (message->eir_type == EIR_NACK) on_nack(cluster, sender, message);
    if (message->eir_type == EIR_OFFSET && !eir_offset_read(message->payload, &offset)) {
        final = (struct eir_position){ offset.primary, POSITION_FINAL, offset.is_eligible,
                                       position_from_offset(offset.offset) };
        election_on_position(cluster, sender, &final);
    }
}

/* Another candidate asks for my epoch, or a node owns slots by it: the one whose shard comes
 * later yields, or both would go on splitting the votes. */
static void on_equal_epoch(struct cluster *cluster, const struct peer *sender,
                           const struct cluster_message *message)
{
    uint64_t epoch = cluster->election.epoch;
    ensure(epoch != 0);
    bool is_taken = message->config_epoch >= epoch && sender != cluster->me->primary &&
                    !is_sibling(cluster, sender);
    if (!is_taken) return;
    wait_for_retry(cluster, retry_delay_ms(cluster), "another node has that config epoch");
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

/* A better sibling asks for votes: my turn comes when that one may have failed. */
static void yield_to(struct cluster *cluster, const struct peer *sibling)
{
    struct election *election = &cluster->election;
    ensure(election->state == ELECTION_WAITING);
    if (!sibling->is_eir || !may_stand(cluster, sibling) || !is_better(cluster, sibling)) return;
    if (!may_promises_bind(cluster)) return;
    COVERAGE_MARK("sibling-yields-after-voter-restart",
                  cluster->now_ms - cluster->me->primary->failed_ms >
                      cluster->options.node_timeout_ms * 5 / 4);
    election->attempts++;
    time_ms due_ms = cluster->now_ms + ATTEMPT_MS + retry_rank_ms(cluster);
    if (due_ms > election->due_ms) move_to(cluster, ELECTION_WAITING, due_ms);
}

void election_on_header(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message)
{
    struct election *election = &cluster->election;
    ensure(sender != cluster->me);
    bool is_resumed = sender == cluster->me->primary && peer_is_healthy(sender) &&
                      !(message->message_flags & MESSAGE_PAUSED);
    if (is_resumed && election->reason == TAKEOVER_LOST_DATA) give_up(cluster);
    if (election->state == ELECTION_STANDING) on_equal_epoch(cluster, sender, message);
    if (election->kind != ELECTION_FAILURE || !is_sibling(cluster, sender)) return;
    bool is_asking = message->type == MESSAGE_AUTH_REQUEST && !IS_CLASSIC(cluster);
    bool is_early = election->state == ELECTION_DRAINING || election->state == ELECTION_COLLECTING;
    if (is_asking && is_early) election->is_preceded = true;
    if (election->state != ELECTION_WAITING) return;
    if (is_asking && !needs_classic_voters(cluster)) yield_to(cluster, sender);
    if (election->attempts > 0) return;

    /* While waiting for my turn: ranks may have changed. */
    unsigned rank = my_rank(cluster);
    COVERAGE_MARK("rank-changes-with-primary",
                  rank != election->rank_shown && !peer_is_owner(cluster->me->primary));
    if (rank == election->rank_shown || why_not(cluster, election->kind) != NULL) return;
    line_up(cluster);
}

void election_on_facts(struct cluster *cluster, const struct cluster_facts *before)
{
    struct election *election = &cluster->election;
    const struct cluster_facts *facts = &cluster->facts;
    if (election->state == ELECTION_DRAINING && facts->is_drained) collect(cluster);
    if (!before->is_stopping && facts->is_stopping && election->state != ELECTION_IDLE) {
        cluster_emit(cluster, EVENT_ELECTION_CANCELLED);
        give_up(cluster);
    }
}

/* The voters have judged the slots that the request named. The winner would take these too, and
 * their source may have taken them back already. */
void election_on_primary_grew(struct cluster *cluster, struct peer *primary)
{
    ensure(primary != cluster->me);
    if (cluster->election.state != ELECTION_STANDING) return;
    wait_for_retry(cluster, RETRY_LOW_MS, "the primary has more slots than were asked for");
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
        move_to(cluster, ELECTION_WAITING, cluster->now_ms);
}

void election_note_recent(struct cluster *cluster, bool is_recent)
{
    if (cluster->positions.is_recent == is_recent) return;
    bool could_stand = election_may_stand(cluster);
    cluster->positions.is_recent = is_recent;
    /* A better sibling hears the voters at about the same time, and gets its head start. */
    if (!could_stand && election_may_stand(cluster)) election_restart_ranks(cluster);
}

void election_note_stop(struct cluster *cluster, bool is_stopped)
{
    cluster->positions.is_behind_stop = is_stopped && !position_has_caught_up(cluster);
}

void election_hold_back(struct cluster *cluster)
{
    enum election_state state = cluster->election.state;
    cluster->election.bound_ms = cluster->now_ms;
    if (state == ELECTION_STANDING || state == ELECTION_REQUESTING)
        move_to(cluster, ELECTION_WAITING, cluster->now_ms + REVIEW_MS);
}

void election_on_suspended(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    if (election->state != ELECTION_STANDING) return;
    wait_for_retry(cluster, retry_delay_ms(cluster), "this process was paused");
}

void election_on_peer_removed(struct cluster *cluster, struct peer *peer)
{
    ensure(peer->is_removed);
    if (cluster->election.state == ELECTION_IDLE) return;
    /* Its primary is forgotten: there is nothing to take over. */
    if (cluster->me->primary == NULL || cluster->me->primary == peer) give_up(cluster);
}
