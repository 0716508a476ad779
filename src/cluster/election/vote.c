/* Voting: when this node, as a primary, lends its voice to a replica that asks to take over.
 *
 * A vote is a promise about an epoch. It must be on disk before the answer leaves (see
 * cluster_save_first), or a restart could make us promise twice.
 *
 * It is also the end of a promise: who has voted against a primary promises it nothing while that
 * election may win (lease.c), or the old primary could renew its lease while the new one starts.
 * Time alone does not prove that an election has lost, because the winner may be cut off from us.
 * The candidate itself does: a PONG to a PING that we sent after the vote, from a replica that
 * does not stand any more, or a primary without slots. Until then the vote stays on the list of
 * casts, on disk too. A Valkey candidate says less, so there the classic time-outs decide, and the
 * guarantee is the classic one.
 *
 * A voter can be replaced in the middle of all this, and then two nodes speak for one shard. Four
 * rules keep that from adding up to two owners. Who votes holds a lease itself (VOTE_NOT_CURRENT):
 * nobody has replaced it unheard. A paused primary votes for its own successor alone. A successor
 * keeps its predecessor's promises: it votes against nobody while they may run, unless released
 * (as after a restart). And it keeps its predecessor's casts: each voter tells the candidate which
 * of its own may still win (EIR_CASTS, in front of the vote). Any two quorums share a voter, so
 * the successor hears of every election that may have been won before its own. */
#include "base/number.h"
#include "cluster/codec/conf.h"
#include "cluster/gossip/rules.h"

#define PARKED_MS    500 /* evidence that comes later than this belongs to another attempt */
#define PROOF_EARLY_MS 100
#define PROOF_LATE_MS  1000 /* between PINGs for a proof: see proof_period_ms */
#define STANDING_MS  500 /* an Eir candidate's attempt is over by then, unless disks are slow */

const char *vote_text(enum vote vote)
{
    static const char *const texts[VOTE_COUNT] = {
        [VOTE_GRANTED] = "granted",
        [VOTE_NOT_A_VOTER] = "only a primary with slots can vote",
        [VOTE_EPOCH_STALE] = "the epoch is stale",
        [VOTE_ALREADY_CAST] = "the vote of that epoch is already cast",
        [VOTE_NOT_A_REPLICA] = "the candidate is not a replica of a known primary",
        [VOTE_SLOTS_NEWER] = "a slot has a newer owner",
        [VOTE_PRIMARY_ALIVE] = "the candidate's primary is alive",
        [VOTE_PROMISED] = "the candidate's primary still holds a lease grant",
        [VOTE_NO_LINK] = "there is no link to answer on",
        [VOTE_NOT_CURRENT] = "the voter has no lease of its own",
        [VOTE_RIVAL_MAY_WIN] = "the voter has voted for another of its replicas",
    };
    return vote < VOTE_COUNT ? texts[vote] : "unknown reason";
}

enum vote vote_decide(const struct voter *voter, const struct vote_request *request)
{
    ensure(voter->epoch_voted <= voter->epoch_current);
    ensure(request->epoch <= voter->epoch_current); /* its header was applied */

    if (!voter->is_voter) return VOTE_NOT_A_VOTER;
    if (request->epoch < voter->epoch_current) return VOTE_EPOCH_STALE;
    if (request->epoch == voter->epoch_voted) return VOTE_ALREADY_CAST;
    if (!request->is_replica) return VOTE_NOT_A_REPLICA;
    if (request->has_newer_owner) return VOTE_SLOTS_NEWER;
    if (!request->primary_failed && !request->is_forced) return VOTE_PRIMARY_ALIVE;
    if (request->is_promised && !request->is_released) return VOTE_PROMISED;
    if (!request->is_connected) return VOTE_NO_LINK;
    if (!voter->is_current && !request->is_my_replica) return VOTE_NOT_CURRENT;
    if (request->has_rival) return VOTE_RIVAL_MAY_WIN;
    return VOTE_GRANTED;
}

bool vote_may_change(enum vote vote)
{
    ensure(vote < VOTE_COUNT);
    return vote == VOTE_PRIMARY_ALIVE || vote == VOTE_PROMISED || vote == VOTE_NO_LINK ||
           vote == VOTE_NOT_CURRENT || vote == VOTE_RIVAL_MAY_WIN;
}

/* --- casts: votes that may still win --- */

/* The cast stands against the primary that was to be replaced, and against a sibling that has won
 * with an older epoch: that one may have been slow to say so, and what it writes would be lost when
 * the later winner speaks. */
static bool opposes(const struct cluster *cluster, const struct vote_cast *cast,
                    const struct peer *owner)
{
    if (node_id_equal(&cast->primary, &owner->id)) return true;
    if (node_id_equal(&cast->candidate, &owner->id) || owner->config_epoch >= cast->epoch)
        return false;
    const struct peer *candidate = peers_find(cluster, &cast->candidate);
    ensure(cast->epoch > 0);
    return candidate != NULL && peers_share_shard(candidate, owner);
}

static bool is_opposed(const struct cluster *cluster, const struct peer *owner)
{
    for (uint32_t i = 0; i < cluster->voting.cast_count; i++) {
        if (opposes(cluster, &cluster->voting.casts[i], owner)) return true;
    }
    return false;
}

static void casts_changed(struct cluster *cluster)
{
    PEERS_EACH(cluster, peer) peer->lease.is_opposed = is_opposed(cluster, peer);
    ensure(cluster->voting.cast_count == 0 || cluster->voting.casts != NULL);
}

static void cast_remove(struct cluster *cluster, uint32_t index)
{
    struct voting *voting = &cluster->voting;
    ensure(index < voting->cast_count);
    voting->casts[index] = voting->casts[--voting->cast_count];
    cluster_save_later(cluster);
    casts_changed(cluster);
}

static void cast_add(struct cluster *cluster, const struct node_id *candidate,
                     const struct node_id *primary, uint64_t epoch)
{
    struct voting *voting = &cluster->voting;
    uint32_t index = 0;
    /* A candidate that asks again has given its older attempt up: acks of that count no more. */
    while (index < voting->cast_count &&
           !node_id_equal(&voting->casts[index].candidate, candidate)) {
        index++;
    }
    if (index == voting->cast_count) {
        voting->cast_count++;
        voting->casts = memory_realloc(voting->casts,
                                       voting->cast_count * sizeof(*voting->casts));
    }
    voting->casts[index] = (struct vote_cast){ .candidate = *candidate, .primary = *primary,
                                               .epoch = epoch, .cast_ms = cluster->now_ms,
                                               .asked_ms = cluster->now_ms };
    casts_changed(cluster);
}

time_ms vote_classic_ms(const struct cluster *cluster)
{
    return MAX(2 * cluster->options.node_timeout_ms, 2000);
}

/* Its winner is known, or one of a later election is. */
static bool has_successor(const struct cluster *cluster, const struct vote_cast *cast,
                          const struct peer *candidate)
{
    VOTERS_EACH(cluster, peer)
    {
        if (peer->config_epoch < cast->epoch) continue;
        ensure(peer->slot_count > 0);
        if (peer == candidate) return true;
        if (peers_share_shard(peer, candidate) && !node_id_equal(&peer->id, &cast->primary))
            return true;
    }
    return false;
}

/* The election of this cast has lost for certain, or who wins no longer matters to anybody. */
static bool cast_is_over(const struct cluster *cluster, const struct vote_cast *cast)
{
    const struct peer *candidate = peers_find(cluster, &cast->candidate);
    const struct peer *primary = peers_find(cluster, &cast->primary);
    if (candidate == NULL || primary == NULL) return true; /* forgotten by an operator */
    if (candidate == cluster->me) return true; /* a file of somebody else: never my own vote */
    if (!peer_is_voter(primary) && has_successor(cluster, cast, candidate)) return true;
    if (candidate->election.quiet_ms > cast->cast_ms) return true;
    if (candidate->is_eir || !peer_is_replica(candidate)) return false;

    /* A Valkey candidate, or one that has not spoken in this run. What it said may have been on
     * its way for a node timeout, then the link would have been dropped. */
    time_ms over_ms = cast->cast_ms + vote_classic_ms(cluster) +
                      2 * cluster->options.node_timeout_ms;
    return candidate->incarnation == 0 && cluster->now_ms > over_ms &&
           candidate->pong_received_ms > over_ms;
}

static time_ms proof_period_ms(const struct cluster *cluster, const struct vote_cast *cast)
{
    /* Often while it matters; seldom once the candidate seems to be gone. */
    bool is_young = cluster->now_ms - cast->cast_ms < 10 * PROOF_LATE_MS;
    return is_young ? PROOF_EARLY_MS : PROOF_LATE_MS;
}

/* Asks the candidate for a proof, now and then: never once for each of its answers. */
static time_ms cast_pursue(struct cluster *cluster, struct vote_cast *cast)
{
    struct peer *candidate = peers_find(cluster, &cast->candidate);
    time_ms due_ms = cast->asked_ms + proof_period_ms(cluster, cast);
    ensure(candidate != NULL && candidate != cluster->me);
    if (due_ms > cluster->now_ms) return due_ms;
    cast->asked_ms = cluster->now_ms;
    if (peer_is_connected(candidate)) peer_ping_soon(cluster, candidate);
    return cluster->now_ms + proof_period_ms(cluster, cast);
}

static time_ms casts_review(struct cluster *cluster)
{
    struct voting *voting = &cluster->voting;
    time_ms due_ms = TIME_NEVER;
    for (uint32_t i = voting->cast_count; i > 0; i--) {
        struct vote_cast *cast = &voting->casts[i - 1];
        if (cast_is_over(cluster, cast)) cast_remove(cluster, i - 1);
        else due_ms = MIN(due_ms, cast_pursue(cluster, cast));
    }
    ensure(voting->cast_count == 0 || due_ms < TIME_NEVER);
    return due_ms;
}

/* --- requests --- */

/* I promised the primary, or an earlier run of mine may have. My own writes are a promise to
 * myself. */
static bool is_promised(const struct cluster *cluster, const struct peer *primary, uint64_t offset)
{
    if (IS_CLASSIC(cluster)) return false;
    if (primary == cluster->me) return true;
    return promise_binds(cluster, primary) || promise_binds_long(cluster, primary, offset);
}

/* A Valkey replica forces every election, but shows in its flags whether it holds its primary for
 * failed. If it does not, an operator has sent it. An Eir one says what it stands on. */
bool vote_is_ordered(const struct cluster *cluster, const struct cluster_message *message)
{
    ensure(message->type == MESSAGE_AUTH_REQUEST);
    if (message->eir.is_present && !IS_CLASSIC(cluster))
        return (message->eir.flags & EIR_FORCED) != 0;
    bool has_force = (message->message_flags & MESSAGE_FORCEACK) != 0;
    return has_force && !(message->flags & NODE_PRIMARY_FAILED);
}

/* Whether a forced election has to wait until this primary has stopped. A Valkey one relies on no
 * promise. Who has not spoken in this run may be anybody. */
static bool can_yield(const struct peer *primary)
{
    ensure(primary != NULL);
    return primary->is_eir || primary->answered_ms == 0;
}

/* Another voter that votes twice withholds its promise from the first winner. I cannot, since each
 * winner takes my place and grants itself that promise. */
static bool has_voted_for_rival(const struct cluster *cluster, const struct peer *candidate)
{
    ensure(candidate->primary == cluster->me);
    for (uint32_t i = 0; i < cluster->voting.cast_count; i++) {
        const struct vote_cast *cast = &cluster->voting.casts[i];
        if (!node_id_equal(&cast->primary, &cluster->me->id)) continue;
        const struct peer *rival = peers_find(cluster, &cast->candidate);
        if (rival != NULL && rival != candidate && !rival->evidence.is_hard) return true;
    }
    return false;
}

/* A primary also shows a pause during its restart check. That invites the replica that it asks, and
 * not one that has less and still stands on the FAIL of its former process. */
static bool has_more_than_candidate(const struct cluster *cluster, const struct peer *primary,
                                    const struct cluster_message *message)
{
    if (IS_CLASSIC(cluster) || !message->eir.is_present) return false;
    if (!(message->flags & NODE_PRIMARY_FAILED) || vote_is_ordered(cluster, message)) return false;
    if (primary == cluster->me) return message->offset < position_offset_shown(cluster);
    /* Not by FAIL, which the candidate may just have spread again. */
    bool is_heard = cluster->now_ms - primary->data_received_ms < cluster->options.node_timeout_ms;
    return is_heard && !primary->evidence.has_crashed && message->offset < primary->offset;
}

static struct vote_request request_facts(const struct cluster *cluster,
                                         const struct peer *candidate,
                                         const struct cluster_message *message)
{
    struct vote_request facts = { .epoch = message->current_epoch,
                                  .is_connected = peer_is_connected(candidate) };
    const struct peer *primary = candidate->primary;
    /* It may stand against a new primary before its PONG has told of that. The failure of the one
     * that it followed before says nothing about this one, which may hold a lease. */
    facts.is_replica = peer_is_replica(candidate) && primary != NULL &&
                       node_id_equal(&message->primary_id, &primary->id);
    COVERAGE_MARK("candidate-names-new-primary",
                  !facts.is_replica && primary != NULL && peer_is_failed(primary));
    if (!facts.is_replica) return facts;
    facts.has_newer_owner = slots_newer_owner(cluster, candidate, message) != NULL;

    bool is_me = primary == cluster->me;
    facts.is_my_replica = is_me;
    facts.has_rival = is_me && !IS_CLASSIC(cluster) && has_voted_for_rival(cluster, candidate);
    COVERAGE_MARK("primary-has-voted-for-rival", facts.has_rival);
    bool is_paused = is_me ? manual_is_paused(cluster) : primary->lease.is_paused;
    bool has_more = is_paused && has_more_than_candidate(cluster, primary, message);
    COVERAGE_MARK("paused-primary-has-more", has_more);
    is_paused &= !has_more;
    bool is_hard = !is_me && primary->evidence.is_hard;
    bool speaks_eir = message->eir.is_present && !IS_CLASSIC(cluster);
    bool has_force = (message->message_flags & MESSAGE_FORCEACK) != 0;
    facts.primary_failed = !is_me && peer_is_failed(primary) && !has_more;
    bool is_ordered = vote_is_ordered(cluster, message);
    facts.is_forced = has_force && (!speaks_eir || is_ordered || is_paused);
    /* Who forces an election knows what the candidate lacks. */
    facts.is_promised =
        is_promised(cluster, primary, is_ordered ? HEARTBEAT_NO_SUCCESSOR - 1 : message->offset);
    /* A crash ends the lease, but makes no replica that lags as good as its sibling. */
    bool lags = is_hard && !is_ordered &&
                failover_awaits_sibling(cluster, primary, &candidate->id, message->offset);
    facts.is_released =
        (is_hard && !lags) || is_paused || (is_ordered && !is_me && !can_yield(primary));
    return facts;
}

static enum vote decide(struct cluster *cluster, const struct peer *candidate,
                        const struct cluster_message *message)
{
    ensure(candidate != cluster->me);
    bool is_leaving = cluster->manual.state == MANUAL_PAUSED;
    bool is_current = IS_CLASSIC(cluster) || (lease_holds(cluster) && !is_leaving);
    struct voter voter = { .is_voter = cluster->mode->follows_claims && peer_is_voter(cluster->me),
                           .is_current = is_current,
                           .epoch_current = cluster->current_epoch,
                           .epoch_voted = cluster->last_vote_epoch };
    struct vote_request facts = request_facts(cluster, candidate, message);
    return vote_decide(&voter, &facts);
}

/* What I have cast and what may still win, but for the candidate's own shard. */
static void tell_casts(struct cluster *cluster, struct peer *candidate)
{
    const struct voting *voting = &cluster->voting;
    struct eir_cast casts[EIR_CASTS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < voting->cast_count && count < EIR_CASTS_MAX; i++) {
        const struct vote_cast *cast = &voting->casts[i];
        if (node_id_equal(&cast->primary, &candidate->primary->id)) continue;
        casts[count++] = (struct eir_cast){ cast->candidate, cast->primary, cast->epoch };
    }
    if (count == 0) return;
    struct buffer payload = { 0 };
    eir_casts_write(casts, count, &payload);
    send_eir(cluster, candidate, EIR_CASTS, buffer_bytes(&payload));
    buffer_fini(&payload);
}

static void grant(struct cluster *cluster, struct peer *candidate, uint64_t epoch)
{
    ensure(epoch == cluster->current_epoch);
    ensure(epoch > cluster->last_vote_epoch);
    struct peer *primary = candidate->primary;
    bool is_classic = !candidate->is_eir;
    tell_casts(cluster, candidate); /* in front of the vote, on the same link */
    /* A cast ends when its winner is known here. The candidate may be cut off from that winner, and
     * would grant the old primary a lease. */
    if (!is_classic && !IS_CLASSIC(cluster)) slots_tell_successors(cluster, candidate);
    cluster->last_vote_epoch = epoch;
    cast_add(cluster, &candidate->id, &primary->id, epoch);
    time_ms over_ms = cluster->now_ms + (is_classic ? vote_classic_ms(cluster) : STANDING_MS);
    primary->voted_against_until_ms = MAX(primary->voted_against_until_ms, over_ms);
    if (!IS_PLANTED(cluster, PLANT_VOTE_NOT_SYNCED)) cluster_save_first(cluster);
    struct cluster_message *ack = message_start(cluster, MESSAGE_AUTH_ACK);
    if (cluster->promises.silence_ms > 0 && candidate->is_eir)
        ack->eir.sequence = (uint32_t)promises_longest_ms(cluster);
    send_to_peer(cluster, candidate, ack);
    cluster_emit(cluster, EVENT_VOTE_GRANTED, .node = event_peer(candidate),
                 .other = event_peer(primary), .epoch = epoch);
}

static void refuse(struct cluster *cluster, struct peer *candidate,
                   const struct cluster_message *request, enum vote reason)
{
    uint64_t epoch = request->current_epoch;
    ensure(reason != VOTE_GRANTED);
    /* In front of the refusal, on the same link: the next request shows the right epoch. */
    if (reason == VOTE_SLOTS_NEWER) slots_correct_sender(cluster, candidate, request);
    cluster_emit(cluster, EVENT_VOTE_REFUSED, .node = event_peer(candidate), .epoch = epoch,
                 .cause = vote_text(reason));
    if (!candidate->is_eir) return;

    struct eir_nack nack = { .epoch = epoch, .reason = (uint8_t)reason };
    if (reason == VOTE_PROMISED && candidate->primary != NULL) {
        time_ms wait_ms = promise_end_ms(candidate->primary) - cluster->now_ms;
        nack.wait_ms = wait_ms > 0 ? (uint32_t)MIN(wait_ms, 60000) : 0;
    }
    struct buffer payload = { 0 };
    eir_nack_write(&nack, &payload);
    send_eir(cluster, candidate, EIR_NACK, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* --- parked requests --- */

static void parked_remove(struct voting *voting, uint32_t index)
{
    ensure(index < voting->parked_count);
    message_destroy(voting->parked[index].message);
    voting->parked[index] = voting->parked[--voting->parked_count];
}

static void parked_drop(struct voting *voting, const struct peer *candidate)
{
    for (uint32_t i = voting->parked_count; i-- > 0;)
        if (node_id_equal(&voting->parked[i].candidate, &candidate->id)) parked_remove(voting, i);
}

static void parked_put(struct cluster *cluster, const struct peer *candidate,
                       const struct cluster_message *message)
{
    struct voting *voting = &cluster->voting;
    voting->parked_count++;
    voting->parked = memory_realloc(voting->parked,
                                    voting->parked_count * sizeof(*voting->parked));
    voting->parked[voting->parked_count - 1] = (struct vote_parked){
        .candidate = candidate->id,
        .message = message_clone(message),
        .until_ms = cluster->now_ms + PARKED_MS,
    };
    ensure(voting->parked_count <= cluster->peer_count); /* one for each candidate */
}

/* True when the request is answered. */
static bool parked_settle(struct cluster *cluster, const struct vote_parked *parked)
{
    struct peer *candidate = peers_find(cluster, &parked->candidate);
    if (candidate == NULL) return true;
    enum vote vote = decide(cluster, candidate, parked->message);
    if (vote == VOTE_GRANTED) {
        grant(cluster, candidate, parked->message->current_epoch);
        return true;
    }
    if (vote_may_change(vote) && cluster->now_ms < parked->until_ms) return false;
    refuse(cluster, candidate, parked->message, vote);
    return true;
}

/* When a promise to this candidate's primary ends: time alone may settle the request then. */
static time_ms parked_due_ms(const struct cluster *cluster, const struct vote_parked *parked)
{
    const struct peer *candidate = peers_find(cluster, &parked->candidate);
    ensure(parked->until_ms > 0);
    time_ms due_ms = parked->until_ms;
    if (candidate == NULL || candidate->primary == NULL) return due_ms;
    time_ms promised_ms = promise_end_ms(candidate->primary);
    if (promised_ms > cluster->now_ms) due_ms = MIN(due_ms, promised_ms);
    time_ms past_ms = cluster->promises.past_until_ms;
    if (past_ms > cluster->now_ms) due_ms = MIN(due_ms, past_ms);
    return due_ms;
}

static void review(struct cluster *cluster)
{
    struct voting *voting = &cluster->voting;
    for (uint32_t i = 0; i < voting->parked_count;) {
        if (parked_settle(cluster, &voting->parked[i])) parked_remove(voting, i);
        else i++;
    }
    time_ms due_ms = casts_review(cluster);
    for (uint32_t i = 0; i < voting->parked_count; i++) {
        due_ms = MIN(due_ms, parked_due_ms(cluster, &voting->parked[i]));
    }
    ensure(due_ms > cluster->now_ms);
    cluster_deadline_set(cluster, DEADLINE_VOTE, due_ms);
}

/* --- hooks --- */

void vote_init(struct cluster *cluster)
{
    struct voting *voting = &cluster->voting;
    for (uint32_t i = 0; i < voting->cast_count; i++) {
        ensure(voting->casts[i].epoch > 0);
        voting->casts[i].cast_ms = cluster->now_ms;
        voting->casts[i].asked_ms = cluster->now_ms;
    }
    casts_changed(cluster);
    if (voting->cast_count > 0) {
        cluster_deadline_set(cluster, DEADLINE_VOTE, cluster->now_ms + PROOF_EARLY_MS);
    }
}

void vote_fini(struct cluster *cluster)
{
    struct voting *voting = &cluster->voting;
    while (voting->parked_count > 0) parked_remove(voting, 0);
    memory_free(voting->parked);
    memory_free(voting->casts);
    memory_free(voting->offered);
}

void vote_on_request(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message)
{
    ensure(message->type == MESSAGE_AUTH_REQUEST);
    parked_drop(&cluster->voting, sender); /* its older request is given up */
    if (!peer_is_voter(cluster->me)) return; /* it asks everybody; only voters answer */
    if (message->current_epoch > cluster->current_epoch) return; /* header not applied: stranger */
    enum vote vote = decide(cluster, sender, message);
    /* An operator's word is no reason to break a promise, but to give no new one: the old ones end
     * within a node timeout, and with them the primary's lease. One that hears of it itself stops
     * at once and shows that (manual.c). */
    if (vote == VOTE_PROMISED && vote_is_ordered(cluster, message))
        promise_withhold(cluster, sender->primary);
    if (vote == VOTE_GRANTED) grant(cluster, sender, message->current_epoch);
    else if (vote_may_change(vote) && !IS_CLASSIC(cluster)) {
        parked_put(cluster, sender, message);
    } else {
        refuse(cluster, sender, message, vote);
    }
    review(cluster);
}

static void note_proof(struct peer *sender, const struct cluster_message *message)
{
    bool is_answer = message->type == MESSAGE_PONG && message->eir.is_present;
    if (!is_answer || message->eir.echo == 0) return;
    if (message->eir.flags & EIR_STANDING) return;
    /* A primary stands for nobody. One that shows no slots has won none, or lost them again. */
    bool is_quiet = (message->flags & NODE_REPLICA) || message->slots == NULL;
    if (!is_quiet) return;
    for (size_t i = 0; i < COUNT_OF(sender->pings); i++) {
        const struct ping_record *ping = &sender->pings[i];
        ensure(ping->sequence == 0 || ping->sent_ms > 0);
        if (ping->sequence != message->eir.echo) continue;
        sender->election.quiet_ms = MAX(sender->election.quiet_ms, ping->sent_ms);
    }
}

void vote_on_header(struct cluster *cluster, struct peer *sender,
                    const struct cluster_message *message)
{
    ensure(sender != cluster->me);
    if (message->type != MESSAGE_AUTH_REQUEST && message->type != MESSAGE_AUTH_ACK) {
        sender->lease.is_paused = (message->message_flags & MESSAGE_PAUSED) != 0;
    }
    /* The forced failover has happened. If this node is elected again, it needs a lease at once. */
    if (peer_is_replica(sender)) sender->lease.withheld_until_ms = 0;
    note_proof(sender, message);
    if (cluster->voting.cast_count > 0) sender->lease.is_opposed = is_opposed(cluster, sender);
    if (cluster->voting.parked_count + cluster->voting.cast_count > 0) review(cluster);
}

void vote_on_eir(struct cluster *cluster, struct peer *sender,
                 const struct cluster_message *message)
{
    struct voting *voting = &cluster->voting;
    struct eir_cast *casts;
    uint32_t count;
    ensure(message->eir_type == EIR_CASTS);
    if (!peer_is_voter(sender)) return;
    if (!election_is_standing(cluster)) return;
    if (eir_casts_read(message->payload, &casts, &count)) return;
    if (voting->offered_epoch != cluster->election.epoch) voting->offered_count = 0;
    voting->offered_epoch = cluster->election.epoch;
    uint32_t room = voting->offered_count + count;
    voting->offered = memory_realloc(voting->offered, MAX(room, 1) * sizeof(*voting->offered));
    if (count > 0) {
        memcpy(voting->offered + voting->offered_count, casts, count * sizeof(*casts));
    }
    voting->offered_count = room;
    memory_free(casts);
}

void vote_on_ack(struct cluster *cluster, const struct cluster_message *message)
{
    struct voting *voting = &cluster->voting;
    ensure(message->type == MESSAGE_AUTH_ACK);
    if (voting->told_epoch != cluster->election.epoch) voting->told_ms = 0;
    voting->told_epoch = cluster->election.epoch;
    bool tells = message->eir.is_present && message->eir.sequence > 0;
    time_ms told_ms = tells ? message->eir.sequence : cluster->options.node_timeout_ms;
    voting->told_ms = MAX(voting->told_ms, told_ms);
}

void vote_inherit(struct cluster *cluster, uint64_t epoch)
{
    struct voting *voting = &cluster->voting;
    ensure(epoch > 0);
    voting->has_inherited = voting->told_epoch == epoch;
    if (voting->has_inherited) promises_inherit(cluster, voting->told_ms);
    bool is_mine = voting->offered_epoch == epoch;
    for (uint32_t i = 0; is_mine && i < voting->offered_count; i++) {
        const struct eir_cast *cast = &voting->offered[i];
        if (node_id_equal(&cast->candidate, &cluster->me->id)) continue;
        if (node_id_equal(&cast->primary, &cluster->me->id)) continue;
        cast_add(cluster, &cast->candidate, &cast->primary, cast->epoch);
    }
    voting->offered_count = 0;
    if (voting->cast_count == 0) return;
    cluster_deadline_set(cluster, DEADLINE_VOTE, cluster->now_ms + PROOF_EARLY_MS);
}

void vote_on_role_changed(struct cluster *cluster)
{
    ensure(cluster->me != NULL);
    /* Without electors nobody has told me what my predecessor may have promised. */
    bool is_voter = cluster->mode->has_classic_voters && peer_is_voter(cluster->me);
    if (is_voter && !cluster->voting.has_inherited)
        promises_inherit(cluster, cluster->options.node_timeout_ms);
    cluster->voting.has_inherited = false;
    /* A pause that this node saw as a replica may have ended, and its predecessor may have granted
     * a lease since. A primary that is still paused says so in its next header. */
    PEERS_EACH(cluster, peer) {
        COVERAGE_MARK("new-voter-forgets-pause",
                      is_voter && peer->lease.is_paused && peer_is_owner(peer) &&
                          !peers_share_shard(peer, cluster->me));
        if (is_voter) peer->lease.is_paused = false;
    }
}

void vote_on_peer_failed(struct cluster *cluster)
{
    if (cluster->voting.parked_count > 0) review(cluster);
}

void vote_on_deadline(struct cluster *cluster)
{
    review(cluster);
    ensure(!IS_CLASSIC(cluster) || cluster->voting.parked_count == 0);
}

void vote_on_peer_removed(struct cluster *cluster, struct peer *peer)
{
    struct voting *voting = &cluster->voting;
    parked_drop(voting, peer);
    for (uint32_t i = voting->cast_count; i > 0; i--) {
        const struct vote_cast *cast = &voting->casts[i - 1];
        bool is_of_it = node_id_equal(&cast->candidate, &peer->id) ||
                        node_id_equal(&cast->primary, &peer->id);
        if (is_of_it) cast_remove(cluster, i - 1);
    }
    ensure(voting->parked_count < cluster->peer_count + 1);
}

/* --- nodes.conf --- */

void vote_write_casts(const struct cluster *cluster, struct buffer *into)
{
    const struct voting *voting = &cluster->voting;
    for (uint32_t i = 0; i < voting->cast_count; i++) {
        const struct vote_cast *cast = &voting->casts[i];
        ensure(!node_id_is_none(&cast->candidate));
        buffer_printf(into, "%s%llu:" ID_FORMAT ":" ID_FORMAT, i > 0 ? "," : "",
                      (unsigned long long)cast->epoch, ID_TEXT(cast->candidate),
                      ID_TEXT(cast->primary));
    }
}

static bool read_cast(struct bytes text, struct vote_cast *cast)
{
    return number_parse_unsigned(conf_take_field(&text, ':'), &cast->epoch) && cast->epoch > 0 &&
           node_id_parse(conf_take_field(&text, ':'), &cast->candidate) &&
           node_id_parse(text, &cast->primary);
}

bool vote_read_casts(struct cluster *cluster, struct bytes text)
{
    struct voting *voting = &cluster->voting;
    ensure(voting->cast_count == 0);
    while (text.size > 0) {
        struct vote_cast cast = { 0 };
        if (!read_cast(conf_take_field(&text, ','), &cast)) return false;
        voting->cast_count++;
        voting->casts = memory_realloc(voting->casts,
                                       voting->cast_count * sizeof(*voting->casts));
        voting->casts[voting->cast_count - 1] = cast;
    }
    return true;
}
