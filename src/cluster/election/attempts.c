/* Classic mode: a replica's attempts to get the votes of a majority. vote.c has the voters' part.
 *
 * One vote an epoch covers all shards, so elections of several shards can collide. A candidate
 * that cannot win any more, or has no quorum after 200 ms, tries again after 20-100 ms with
 * (highest epoch seen) + 1 + (rank of its failed primary), so that the next round does not
 * collide again. When that goes on, the pauses double up to a second: a partition must not make
 * epochs run away.
 *
 * A worse sibling that hears a better one ask counts that as an attempt of its own, and waits for
 * its turn anew, as long as promises of voters may be what keeps the better one from winning.
 * Otherwise pauses that doubled at different times would turn the order of siblings round.
 *
 * Where Valkey voters are needed for a quorum, Valkey's delays and timeouts hold, because those
 * voters need their own time to see the failure.
 *
 * The epoch asked for is on disk before the first AUTH_REQUEST (cluster_save_first), and the new
 * config epoch with its slots before the first packet or write that shows it (role_promote). */
#include "cluster/election/internal.h"

#define ATTEMPT_MS        200 /* a quorum that answers at all answers sooner */
#define COLLISION_STEP_MS 20  /* per failed shard before this one, when several died together */
#define RETRY_LOW_MS      20
#define RETRY_HIGH_MS     100
#define RETRY_MAX_MS      1000

/* --- delays --- */

/* Counts the failed primaries with slots and replicas whose shards come before this one. */
static unsigned primary_rank(const struct cluster *cluster)
{
    if (!cluster->mode->has_classic_voters) return 0; /* promotions do not collide */
    unsigned rank = 0;
    const struct cluster_options *options = &cluster->options;
    time_ms old_ms = options->node_timeout_ms * options->replica_validity_factor;
    VOTERS_EACH(cluster, peer)
    {
        if (!peer_is_failed(peer) || peer->replica_count == 0) continue;
        if (peer == cluster->me->primary) continue;
        ensure(peer->failed_ms <= cluster->now_ms);
        if (old_ms > 0 && cluster->now_ms - peer->failed_ms > old_ms) continue;
        if (node_id_compare(&peer->shard_id, &cluster->me->shard_id) < 0) rank++;
    }
    return rank;
}

/* Whether the Eir voters that have not failed are too few for a quorum without Valkey's. */
static bool needs_classic_voters(const struct cluster *cluster)
{
    if (IS_CLASSIC(cluster)) return true;
    if (!cluster->mode->has_classic_voters) return false;
    unsigned eir_voters = 0;
    unsigned classic_voters = 0;
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || peer_is_failed(peer)) continue;
        if (peer->is_eir)
            eir_voters++;
        else
            classic_voters++;
    }
    return eir_voters < lease_quorum(cluster) && classic_voters > 0;
}

static bool all_see_the_failure(const struct cluster *cluster)
{
    PEERS_EACH(cluster, peer)
    {
        if (ranks_is_sibling(cluster, peer) && !(peer->flags & NODE_PRIMARY_FAILED)) return false;
    }
    ensure(cluster->me->primary != NULL);
    return true;
}

/* Valkey's delay: d + random(0..d) + rank x 2d + shard's rank x d, or none for the best. */
static time_ms classic_delay_ms(struct cluster *cluster, unsigned rank, unsigned shard_rank)
{
    if (rank == 0 && shard_rank == 0 && all_see_the_failure(cluster)) return 0;
    time_ms unit_ms = MIN(cluster->options.node_timeout_ms / 30, 500);
    return unit_ms + (time_ms)prng_below(&cluster->prng, (uint64_t)unit_ms + 1) +
           2 * unit_ms * rank + unit_ms * shard_rank;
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
    return (time_ms)ranks_mine(cluster) * (retry_high_ms(cluster) + RANK_STEP_MS / 2);
}

static time_ms retry_delay_ms(struct cluster *cluster)
{
    time_ms delay_ms = prng_between(&cluster->prng, RETRY_LOW_MS, retry_high_ms(cluster));
    return delay_ms + retry_rank_ms(cluster);
}

time_ms attempt_first_delay_ms(struct cluster *cluster, unsigned rank)
{
    unsigned shard_rank = primary_rank(cluster);
    if (needs_classic_voters(cluster)) return classic_delay_ms(cluster, rank, shard_rank);
    time_ms delay_ms = RANK_STEP_MS * rank + COLLISION_STEP_MS * shard_rank;
    if (!cluster->election.is_preceded || rank == 0) return delay_ms;
    COVERAGE_MARK("sibling-asks-before-ranks", true);
    return MAX(delay_ms, ATTEMPT_MS + retry_rank_ms(cluster)); /* as attempt_yield_to does */
}

/* --- asking --- */

static void wait_for_retry(struct cluster *cluster, time_ms delay_ms, const char *reason)
{
    struct election *election = &cluster->election;
    cluster_emit(cluster, EVENT_ELECTION_FAILED, .epoch = election->epoch, .cause = reason,
                 .duration_ms = delay_ms);
    ensure(delay_ms > 0);
    election->obstacle = reason;
    election_move_to(cluster, ELECTION_WAITING, cluster->now_ms + delay_ms);
}

static unsigned votes_counted(const struct cluster *cluster)
{
    unsigned votes = 0;
    VOTERS_EACH(cluster, peer)
    {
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
    VOTERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || peer_is_failed(peer)) continue;
        if (peer->election.nack_epoch != cluster->election.epoch) possible++;
    }
    return possible;
}

static void win(struct cluster *cluster, unsigned votes)
{
    const uint64_t epoch_won = cluster->election.epoch;
    uint64_t epoch = epoch_won;
    ensure(epoch > 0);
    ensure(cluster->me->primary != NULL);
    enum takeover_reason reason = election_takeover_reason(cluster);
    cluster->counters.takeovers[reason]++;
    election_give_up(cluster); /* nothing of it runs any more */
    cluster_emit(cluster, EVENT_ELECTION_WON, .count = votes, .total = lease_quorum(cluster),
                 .epoch = epoch);
    if (IS_PLANTED(cluster, PLANT_EPOCH_NOT_RAISED)) {
        epoch = MAX(cluster->me->config_epoch, cluster->me->primary->config_epoch);
    }
    vote_inherit(cluster, epoch_won);
    role_promote(cluster, epoch, role_takeover_cause(reason));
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
    attempt_ms =
        MAX(attempt_ms, MIN(3 * (cluster->now_ms - election->asked_ms), vote_classic_ms(cluster)));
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
    election_move_to(cluster, ELECTION_STANDING, cluster->now_ms + 1);
    election->epoch = epoch;
    cluster_save_first(cluster);
    election_send_fail(cluster);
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
    VOTERS_EACH(cluster, peer)
    {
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
    if (election->kind == ELECTION_FAILURE && ranks_mine(cluster) > 0) return false;
    COVERAGE_MARK("candidate-awaits-slow-voters", true);
    election->due_ms = MIN(cluster->now_ms + ATTEMPT_MS, election->until_ms);
    cluster_deadline_set(cluster, DEADLINE_ELECTION, election->due_ms);
    /* The other replicas wait for their turn anew at each request (attempt_yield_to). */
    PEERS_EACH(cluster, peer)
    {
        if (ranks_is_sibling(cluster, peer)) send_to_peer(cluster, peer, create_request(cluster));
    }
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

enum obstacle election_obstacle_to_votes(const struct cluster *cluster, bool is_automatic)
{
    if (!sees_quorum(cluster)) return OBSTACLE_NO_QUORUM;
    if (is_automatic && ranks_leaves_it_to_sibling(cluster)) return OBSTACLE_BETTER_SIBLING;
    COVERAGE_MARK("candidate-lacks-link-to-sibling", is_automatic && ranks_awaits_link(cluster));
    return OBSTACLE_NONE;
}

/* --- answers, and other input --- */

void attempt_on_deadline(struct cluster *cluster)
{
    ensure(cluster->election.state == ELECTION_STANDING);
    if (cluster->election.is_saving)
        begin_attempt(cluster);
    else if (needs_classic_voters(cluster)) /* as Valkey: two timeouts from attempt to attempt */
        wait_for_retry(cluster, vote_classic_ms(cluster), "too few votes arrived");
    else if (!prolong_attempt(cluster))
        wait_for_retry(cluster, retry_delay_ms(cluster), "too few votes arrived");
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

void attempt_on_nack(struct cluster *cluster, struct peer *sender,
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

/* A node of another shard already has this attempt's epoch, so winning it would only collide. */
void attempt_on_header(struct cluster *cluster, const struct peer *sender,
                       const struct cluster_message *message)
{
    uint64_t epoch = cluster->election.epoch;
    ensure(epoch != 0);
    bool is_taken = message->config_epoch >= epoch && sender != cluster->me->primary &&
                    !ranks_is_sibling(cluster, sender);
    if (!is_taken) return;
    wait_for_retry(cluster, retry_delay_ms(cluster), "another node has that config epoch");
}

/* This replica's turn comes when the attempt of the better sibling may have failed. */
void attempt_yield_to(struct cluster *cluster, const struct peer *sibling)
{
    struct election *election = &cluster->election;
    ensure(election->state == ELECTION_WAITING);
    if (needs_classic_voters(cluster) || !sibling->is_eir) return;
    if (!ranks_goes_first(cluster, sibling)) return;
    if (!ranks_may_promises_bind(cluster)) return;
    COVERAGE_MARK("sibling-yields-after-voter-restart",
                  cluster->now_ms - cluster->me->primary->failed_ms >
                      cluster->options.node_timeout_ms * 5 / 4);
    election->attempts++;
    time_ms due_ms = cluster->now_ms + ATTEMPT_MS + retry_rank_ms(cluster);
    if (due_ms > election->due_ms) election_move_to(cluster, ELECTION_WAITING, due_ms);
}

/* The voters have judged the slots that the request named. The winner would take these too, and
 * their source may have taken them back already. */
void election_on_primary_grew(struct cluster *cluster, struct peer *primary)
{
    ensure(primary != cluster->me);
    if (cluster->election.state != ELECTION_STANDING) return;
    wait_for_retry(cluster, RETRY_LOW_MS, "the primary has more slots than were asked for");
}

void election_on_suspended(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    if (election->state != ELECTION_STANDING) return;
    wait_for_retry(cluster, retry_delay_ms(cluster), "this process was paused");
}
