/* The two ends of a slot transfer.
 *
 *   source                      target                      voters (ballot.c)
 *   saves its grant  -------->  BALLOT_VOTE --------------> save the vote
 *                               saves and shows its claim
 *                               BALLOT_CONFIRM -----------> save the new owner
 *   deletes the keys <--------  BALLOT_SETTLED; serves
 *
 * From its grant or claim until the outcome an end is in doubt: it keeps the keys and does not
 * serve them, also after a restart. A source that hears no claim, and an end whose partner was
 * replaced without the slots, claim them by the same two rounds. What an end does next follows from
 * who owns the slots in its own view, so no order of news needs a case of its own.
 *
 * A replica that sees slots leave its primary is in doubt too (slots.c), and asks the claimer for
 * the outcome. Until then it stays in its shard; if it is elected, it goes on as that end.
 *
 * A collision of config epochs uses the first round alone. */
#include "cluster/election/transfer.h"

#include "base/number.h"
#include "cluster/codec/conf.h"
#include "cluster/election/ballot.h"
#include "cluster/gossip/rules.h"

/* The target of a slot transfer asks for votes for this long. The source waits a little longer for
 * the target to claim the slots. Safety depends on neither timeout. */
#define VOTES_AWAITED_MS 2000
#define CLAIM_AWAITED_MS 2500
/* The bounds of the backoff before a slot transfer repeats a request to other nodes. */
#define PAUSE_MIN_MS 10
#define PAUSE_MAX_MS 500

/* Returns the owner of a transfer's slots. They move together, so looking at the first is
 * enough. */
static struct peer *owner_of(const struct cluster *cluster, const struct slot_set *slots)
{
    unsigned slot = 0, first, last;
    return slot_set_next_range(slots, &slot, &first, &last) ? slot_owner(cluster, first) : NULL;
}

void transfer_forget(struct cluster *cluster)
{
    struct transfer *transfer = &cluster->transfer;
    if (transfer->is_in_doubt) cluster_save_later(cluster);
    if (transfer->role != TRANSFER_NONE) cluster_changed(cluster);
    *transfer = (struct transfer){ .promoted_epoch = transfer->promoted_epoch,
                                   .ballot_floor = transfer->ballot_floor };
}

/* ---- questions ---- */

static struct eir_ballot question(const struct cluster *cluster, enum ballot_kind kind)
{
    const struct transfer *transfer = &cluster->transfer;
    const struct peer *me = cluster->me;
    ensure(me != NULL);
    bool has_claimed = owner_of(cluster, &transfer->slots) == me;
    return (struct eir_ballot){
        .kind = (uint8_t)kind,
        .round = transfer->round,
        .epoch = transfer->epoch,
        /* Report the config epoch at which the transferred slots are owned. That is this node's
         * epoch only once it has claimed them. Before that, its epoch belongs to its other slots,
         * and may be higher. */
        .known_epoch = has_claimed ? me->config_epoch : transfer->source_epoch,
        .source = transfer->role == TRANSFER_TARGET ? transfer->partner : me->id,
        .target = transfer->role == TRANSFER_SOURCE ? transfer->partner : me->id,
        .slots = transfer->slots,
    };
}

static void send_ballot(struct cluster *cluster, struct peer *to, const struct eir_ballot *ballot)
{
    if (!to->is_eir) return;
    struct buffer payload = { 0 };
    eir_ballot_write(ballot, &payload);
    send_eir(cluster, to, EIR_BALLOT, buffer_bytes(&payload));
    buffer_fini(&payload);
}

static struct eir_ballot question_to_voters(const struct cluster *cluster)
{
    enum transfer_phase phase = cluster->transfer.phase;
    ensure(phase == TRANSFER_VOTING || phase == TRANSFER_CONFIRMING);
    return question(cluster, phase == TRANSFER_VOTING ? BALLOT_VOTE : BALLOT_CONFIRM);
}

static enum ballot_verdict judge_own(struct cluster *cluster, const struct eir_ballot *ballot)
{
    return ballot_judge(cluster, cluster->me, peer_slots(cluster, cluster->me), ballot);
}

/* Whether most voters agree to the slot transfer's ballot. This node's own vote is computed last,
 * so it reflects everything heard since the other voters were asked. */
static bool has_majority(struct cluster *cluster)
{
    if (cluster->transfer.round == 0 || cluster->save_failed) return false;
    struct eir_ballot ballot = question_to_voters(cluster);
    unsigned voters = 0, agreed = 0;
    PEERS_EACH(cluster, peer)
    {
        if (!ballot_counts(cluster, peer, &ballot)) continue;
        voters++;
        agreed += peer == cluster->me || peer->transfer.agreed_round == ballot.round;
    }
    /* If most voters now run a version that cannot vote on slot transfers, no votes are needed, as
     * in Valkey. */
    bool is_enough = agreed > voters / 2 || voters == 0 || !epochs_can_be_voted(cluster);
    return is_enough && judge_own(cluster, &ballot) == BALLOT_AGREED;
}

static void ask_voters(struct cluster *cluster)
{
    struct transfer *transfer = &cluster->transfer;
    bool is_voting = transfer->phase == TRANSFER_VOTING;
    if (transfer->is_overtaken) transfer->round = 0;
    transfer->is_overtaken = false;
    if (transfer->round == 0)
        transfer->epoch = is_voting ? MAX(epochs_highest(cluster), transfer->source_epoch) + 1
                                    : cluster->me->config_epoch;
    struct eir_ballot ballot = question_to_voters(cluster);
    enum ballot_verdict own = judge_own(cluster, &ballot);
    transfer->is_overtaken = own == BALLOT_OVERTAKEN;
    /* Ask the voters only if this node would itself agree to the request. A hopeless request would
     * use up an epoch, and might disturb an election. */
    if (own != BALLOT_AGREED) return;
    if (transfer->round == 0) {
        ballot.round = transfer->round = (uint32_t)prng_next(&cluster->prng) | 1;
        cluster->current_epoch = MAX(cluster->current_epoch, transfer->epoch);
    }
    PEERS_EACH(cluster, peer)
    {
        if (peer == cluster->me || peer->transfer.agreed_round == ballot.round) continue;
        if (ballot_counts(cluster, peer, &ballot)) send_ballot(cluster, peer, &ballot);
    }
}

/* ---- outcomes ---- */

static void claim(struct cluster *cluster)
{
    struct transfer *transfer = &cluster->transfer;
    struct eir_ballot ballot = question(cluster, BALLOT_VOTE);
    /* This node votes for its own request to take over the slots. The vote is saved to nodes.conf
     * together with the slots' new owner. */
    (void)ballot_record_vote(cluster, &ballot);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&transfer->slots, slot)) slot_bind(cluster, slot, cluster->me);
    /* Take the slot transfer's epoch as the config epoch, unless an operator has set a higher one
     * meanwhile. */
    cluster->me->config_epoch = MAX(cluster->me->config_epoch, transfer->epoch);
    transfer->is_in_doubt = transfer->role != TRANSFER_NONE;
    transfer->wants_epoch = false;
    cluster_save_first(cluster);
    cluster_changed(cluster);
    cluster_emit(cluster, EVENT_EPOCH_RAISED, .epoch = transfer->epoch);
    /* Broadcast this node's slots and new config epoch now, so that each voter gets them before the
     * next request of the slot transfer. */
    cluster->pong_to_all = true;
    gossip_broadcast_pong(cluster);
    cluster->pong_to_all = false;
}

static void tell_settled(struct cluster *cluster, struct peer *to, struct eir_ballot ballot)
{
    ballot.kind = BALLOT_SETTLED;
    ballot.epoch = cluster->me->config_epoch;
    send_ballot(cluster, to, &ballot);
}

static void settle(struct cluster *cluster)
{
    struct transfer was = cluster->transfer;
    ensure(was.is_in_doubt && cluster->me != NULL);
    struct peer *owner = owner_of(cluster, &was.slots);
    struct peer *partner = peers_find(cluster, &was.partner);
    PEERS_EACH(cluster, peer)
    {
        if (owner == cluster->me && partner != NULL && peer_shard_primary(peer) == partner)
            tell_settled(cluster, peer, question(cluster, BALLOT_SETTLED));
    }
    transfer_forget(cluster);
    if (owner != peer_shard_primary(cluster->me) && owner != NULL)
        slots_release(cluster, &was.slots, owner, was.role == TRANSFER_SOURCE);
}

/* ---- what to do next ---- */

static enum transfer_phase phase_in_doubt(const struct cluster *cluster, const struct peer *partner)
{
    const struct transfer *transfer = &cluster->transfer;
    const struct peer *owner = owner_of(cluster, &transfer->slots);
    if (owner == NULL) return TRANSFER_VOTING;
    if (owner == partner)
        return peer_is_replaced(cluster, partner) ? TRANSFER_VOTING : TRANSFER_INQUIRING;
    bool is_new = owner->config_epoch > transfer->source_epoch;
    if (owner != cluster->me && peers_share_shard(owner, cluster->me) &&
        peer_is_replaced(cluster, owner))
        /* This shard's previous primary had begun to take back the slots of the transfer. */
        return TRANSFER_VOTING;
    /* If a third node owns the slots with a newer epoch, the transfer is over: that node was
     * elected with these slots, or got them from a confirmed owner. */
    if (owner != cluster->me) return is_new ? TRANSFER_IDLE : TRANSFER_VOTING;
    if (is_new) return transfer->wants_epoch ? TRANSFER_VOTING : TRANSFER_CONFIRMING;
    bool may_claim = peer_is_primary(partner) && !peer_is_failed(partner);
    return may_claim && cluster->now_ms < transfer->until_ms ? TRANSFER_WAITING : TRANSFER_VOTING;
}

static enum transfer_phase phase_of_replica(const struct cluster *cluster,
                                            const struct peer *partner)
{
    const struct peer *owner = owner_of(cluster, &cluster->transfer.slots);
    return owner == NULL || owner == partner ? TRANSFER_INQUIRING : TRANSFER_IDLE;
}

/* On a replica, undoes a failed transfer of its primary's last slots. Only that primary or its
 * successor can take them back, but a primary without slots gets no successor. So once the
 * transfer's target has been replaced by a node without those slots, this replica assigns them to
 * its own primary again. The voters check that assignment when the replica asks for their votes. */
static void return_last_slots(struct cluster *cluster)
{
    const struct transfer *transfer = &cluster->transfer;
    struct peer *primary = cluster->me->primary;
    const struct peer *owner = owner_of(cluster, &transfer->slots);
    if (transfer->role != TRANSFER_SOURCE || primary == NULL || owner == NULL) return;
    if (!peer_is_primary(primary) || primary->slot_count > 0) return;
    if (!node_id_equal(&owner->id, &transfer->partner) || !peer_is_replaced(cluster, owner)) return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&transfer->slots, slot) && slot_owner(cluster, slot) == owner)
            slot_bind(cluster, slot, primary);
}

static enum transfer_phase phase_wanted(const struct cluster *cluster)
{
    const struct transfer *transfer = &cluster->transfer;
    bool has_time = cluster->now_ms < transfer->until_ms;
    if (transfer->role == TRANSFER_NONE) {
        bool is_wanted = transfer->wants_epoch && has_time && !cluster->facts.gives_slots;
        return is_wanted ? TRANSFER_VOTING : TRANSFER_IDLE;
    }
    const struct peer *partner = peers_find(cluster, &transfer->partner);
    /* End the slot transfer if the node at its other end is no longer known. This lets an operator
     * end a stuck transfer with CLUSTER FORGET. */
    if (partner == NULL) return TRANSFER_IDLE;
    if (peer_is_replica(cluster->me)) return phase_of_replica(cluster, partner);
    if (transfer->is_in_doubt) return phase_in_doubt(cluster, partner);
    bool is_on_offer = owner_of(cluster, &transfer->slots) == partner &&
                       partner->config_epoch <= transfer->source_epoch;
    return has_time && is_on_offer ? TRANSFER_VOTING : TRANSFER_IDLE;
}

static void enter(struct cluster *cluster, enum transfer_phase phase)
{
    struct transfer *transfer = &cluster->transfer;
    transfer->phase = phase;
    transfer->round = 0;
    transfer->is_overtaken = false;
    transfer->pause_ms = PAUSE_MIN_MS;
    transfer->due_ms = cluster->now_ms;
}

static void try_again(struct cluster *cluster)
{
    struct transfer *transfer = &cluster->transfer;
    if (transfer->phase == TRANSFER_INQUIRING) {
        struct eir_ballot inquiry = question(cluster, BALLOT_INQUIRE);
        send_ballot(cluster, peers_find(cluster, &transfer->partner), &inquiry);
    } else if (transfer->phase != TRANSFER_WAITING) {
        ask_voters(cluster);
    }
    /* The delay before the next attempt is random, so that source and target do not outbid each
     * other's ballots for ever. */
    transfer->due_ms =
        cluster->now_ms + prng_between(&cluster->prng, transfer->pause_ms, 2 * transfer->pause_ms);
    if (transfer->phase == TRANSFER_WAITING)
        transfer->due_ms = MIN(transfer->due_ms, transfer->until_ms);
    transfer->pause_ms = MIN(transfer->pause_ms * 3 / 2, PAUSE_MAX_MS / 2);
}

void transfer_on_deadline(struct cluster *cluster)
{
    struct transfer *transfer = &cluster->transfer;
    if (!peer_is_primary(cluster->me) && !transfer->is_in_doubt) transfer_forget(cluster);
    return_last_slots(cluster);
    if (transfer->role == TRANSFER_NONE && transfer->until_ms == 0)
        transfer->until_ms = cluster->now_ms + VOTES_AWAITED_MS;
    bool is_due = cluster->now_ms >= transfer->due_ms;
    if (is_due && transfer->phase == TRANSFER_CONFIRMING && transfer->is_overtaken)
        transfer->wants_epoch = true;
    enum transfer_phase phase = phase_wanted(cluster);
    if (phase == TRANSFER_IDLE) {
        if (transfer->is_in_doubt) settle(cluster);
        transfer_forget(cluster);
        return;
    }
    if (phase != transfer->phase) enter(cluster, phase);
    if (cluster->now_ms >= transfer->due_ms) try_again(cluster);
    cluster_deadline_set(cluster, DEADLINE_TRANSFER, transfer->due_ms);
    if (phase != TRANSFER_VOTING && phase != TRANSFER_CONFIRMING) return;
    if (!has_majority(cluster)) return;
    if (phase == TRANSFER_CONFIRMING) {
        settle(cluster);
        return;
    }
    claim(cluster);
    enter(cluster, TRANSFER_IDLE);
    cluster_deadline_set(cluster, DEADLINE_TRANSFER, cluster->now_ms);
}

/* ---- messages ---- */

static void on_question(struct cluster *cluster, struct peer *sender,
                        const struct cluster_message *message, const struct eir_ballot *ballot)
{
    /* Ignore a ballot on a slot transfer if its epoch is above the current epoch. Such a ballot is
     * invalid: it contradicts the current epoch in the header of the message that carries it. */
    if (ballot->epoch > cluster->current_epoch) return;
    struct eir_verdict answer = { .round = ballot->round };
    answer.verdict = (uint8_t)ballot_judge(cluster, sender, slot_map_set(message->slots), ballot);
    if (answer.verdict == BALLOT_AGREED) {
        if (!peer_is_connected(sender)) return;
        if (ballot->kind == BALLOT_CONFIRM || ballot_record_vote(cluster, ballot))
            cluster_save_first(cluster);
    } else if (answer.verdict == BALLOT_REFUSED) {
        /* This node or the sender may have missed a slot claim, so correct the sender's view, and
         * ping it to get its claims. */
        slots_correct_sender(cluster, sender, message);
        if (peer_is_connected(sender) && sender->ping_sent_ms == 0) peer_ping_soon(cluster, sender);
    }
    struct buffer payload = { 0 };
    eir_verdict_write(&answer, &payload);
    send_eir(cluster, sender, EIR_VERDICT, buffer_bytes(&payload));
    buffer_fini(&payload);
}

static void on_inquiry(struct cluster *cluster, struct peer *sender,
                       const struct eir_ballot *ballot)
{
    const struct transfer *transfer = &cluster->transfer;
    ensure(cluster->me != NULL);
    /* Do not tell a peer how a slot transfer ended while consensus mode decides who owns the slots:
     * a commit may still move them. */
    if (!cluster->mode->follows_claims) return;
    for (size_t i = 0; transfer->is_in_doubt && i < sizeof(ballot->slots.bits); i++)
        if (transfer->slots.bits[i] & ballot->slots.bits[i]) return;
    if (owner_of(cluster, &ballot->slots) == cluster->me) tell_settled(cluster, sender, *ballot);
}

static void on_settled(struct cluster *cluster, struct peer *sender,
                       const struct eir_ballot *ballot)
{
    const struct transfer *transfer = &cluster->transfer;
    if (!transfer->is_in_doubt || !node_id_equal(&transfer->partner, &sender->id)) return;
    if (memcmp(&transfer->slots, &ballot->slots, sizeof(ballot->slots)) != 0) return;
    /* Recognize a slot move that was requested in a consensus group which has since been abandoned.
     * The source then keeps the slots without a higher epoch. So when the target asks how the move
     * has ended, the source answers with its old epoch, but only after it has left the group
     * too. */
    bool is_abandoned =
        transfer->role == TRANSFER_TARGET && ballot->epoch == transfer->source_epoch;
    /* Ignore a message whose epoch is not above the source's epoch in this slot move: it is about
     * an earlier move of the same slots. The exception is a move that was requested in a consensus
     * group which has since been abandoned. */
    if (ballot->epoch <= transfer->source_epoch && !is_abandoned) return;
    if (owner_of(cluster, &transfer->slots) == sender) settle(cluster);
}

static void on_verdict(struct cluster *cluster, struct peer *sender, struct bytes payload)
{
    struct transfer *transfer = &cluster->transfer;
    struct eir_verdict answer;
    if (eir_verdict_read(payload, &answer) || transfer->round == 0) return;
    if (answer.round != transfer->round || sender->transfer.agreed_round == answer.round) return;
    if (answer.verdict == BALLOT_OVERTAKEN) transfer->is_overtaken = true;
    if (answer.verdict != BALLOT_AGREED) return;
    sender->transfer.agreed_round = answer.round;
    cluster_deadline_set(cluster, DEADLINE_TRANSFER, cluster->now_ms);
}

void transfer_on_eir(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message)
{
    ensure(sender != cluster->me);
    if (message->eir_type == EIR_VERDICT) {
        on_verdict(cluster, sender, message->payload);
        return;
    }
    struct eir_ballot ballot;
    if (eir_ballot_read(message->payload, &ballot)) return;
    if (ballot.kind == BALLOT_INQUIRE)
        on_inquiry(cluster, sender, &ballot);
    else if (ballot.kind == BALLOT_SETTLED)
        on_settled(cluster, sender, &ballot);
    else
        on_question(cluster, sender, message, &ballot);
}

/* ---- hooks ---- */

void transfer_init(struct cluster *cluster)
{
    cluster->transfer.ballot_floor = cluster->last_vote_epoch;
    if (cluster->transfer.is_in_doubt)
        cluster_deadline_set(cluster, DEADLINE_TRANSFER, cluster->now_ms);
}

void transfer_on_order(struct cluster *cluster, const struct cluster_order *order)
{
    struct transfer *transfer = &cluster->transfer;
    ensure(transfer->role == TRANSFER_NONE);
    ensure(peer_is_primary(cluster->me) && !slot_set_is_empty(order->slots));
    bool is_source = order->type == ORDER_GRANT_SLOTS;
    /* Cancel any request of this node for a new config epoch to resolve an epoch collision. With a
     * higher epoch, it would win back the slots that it is about to transfer. */
    transfer_forget(cluster);
    transfer->role = is_source ? TRANSFER_SOURCE : TRANSFER_TARGET;
    transfer->partner = order->id;
    transfer->source_epoch = is_source ? cluster->me->config_epoch : order->epoch;
    transfer->slots = *order->slots;
    transfer->is_in_doubt = is_source;
    transfer->until_ms = cluster->now_ms + (is_source ? CLAIM_AWAITED_MS : VOTES_AWAITED_MS);
    if (is_source) cluster_save_first(cluster);
    cluster_changed(cluster);
    cluster_deadline_set(cluster, DEADLINE_TRANSFER, cluster->now_ms);
}

void transfer_on_role_changed(struct cluster *cluster)
{
    /* A newly promoted primary inherits its shard's undecided slot transfer. A node that becomes a
     * replica forgets the transfer, and leaves it to its new primary. */
    if (!peer_has_slots(cluster->me) || !cluster->transfer.is_in_doubt) transfer_forget(cluster);
    /* Remember the epoch in which this node was promoted, so that an older message from the former
     * primary cannot make it step down. That is needed even if the node has no slots, as when its
     * shard is importing its first slot. */
    if (peer_is_primary(cluster->me)) cluster->transfer.promoted_epoch = cluster->me->config_epoch;
    if (!peer_has_slots(cluster->me)) return;
    /* The primary that this node replaces may have voted on slot transfers in epochs up to this
     * node's config epoch. */
    cluster->transfer.ballot_floor = cluster->me->config_epoch;
}

/* ---- the view ---- */

bool cluster_can_transfer(const struct cluster *cluster, size_t index)
{
    ensure(index < cluster->peer_count);
    const struct peer *peer = cluster->peers[index];
    return peer->is_eir && epochs_can_be_voted(cluster);
}

bool cluster_transfer_view(const struct cluster *cluster, struct transfer_view *view)
{
    const struct transfer *transfer = &cluster->transfer;
    *view = (struct transfer_view){ .slots = &transfer->slots,
                                    .is_source = transfer->role == TRANSFER_SOURCE,
                                    .is_saved = !cluster->save_failed };
    return transfer->role != TRANSFER_NONE && peer_is_primary(cluster->me);
}

bool cluster_slot_is_in_transfer(const struct cluster *cluster, unsigned slot)
{
    ensure(slot < SLOT_COUNT);
    return slot_set_has(&cluster->transfer.slots, slot);
}

bool cluster_peer_is_replaced(const struct cluster *cluster, size_t index)
{
    ensure(index < cluster->peer_count);
    const struct peer *peer = cluster->peers[index];
    return peer_is_replica(peer) || (peer->slot_count == 0 && peer_is_replaced(cluster, peer));
}

/* ---- nodes.conf ---- */

void transfer_write_record(const struct cluster *cluster, struct buffer *into)
{
    const struct transfer *transfer = &cluster->transfer;
    if (!transfer->is_in_doubt) return;
    buffer_printf(into, "%s:%llu:" ID_FORMAT,
                  transfer->role == TRANSFER_SOURCE ? "source" : "target",
                  (unsigned long long)transfer->source_epoch, ID_TEXT(transfer->partner));
    unsigned slot = 0, first, last;
    for (char lead = ':'; slot_set_next_range(&transfer->slots, &slot, &first, &last); lead = ',')
        buffer_printf(into, "%c%u-%u", lead, first, last);
}

bool transfer_read_record(struct cluster *cluster, struct bytes text)
{
    struct transfer *transfer = &cluster->transfer;
    struct bytes role = conf_take_field(&text, ':');
    bool is_source = bytes_equal(role, BYTES("source"));
    if (!is_source && !bytes_equal(role, BYTES("target"))) return false;
    if (!number_parse_unsigned(conf_take_field(&text, ':'), &transfer->source_epoch)) return false;
    if (!node_id_parse(conf_take_field(&text, ':'), &transfer->partner)) return false;
    if (node_id_equal(&transfer->partner, &cluster->me->id)) return false;
    if (transfer->source_epoch > cluster->current_epoch) return false;
    do {
        uint64_t first, last;
        if (!number_parse_unsigned(conf_take_field(&text, '-'), &first)) return false;
        if (!number_parse_unsigned(conf_take_field(&text, ','), &last)) return false;
        if (first > last || last >= SLOT_COUNT) return false;
        slot_set_fill(&transfer->slots, (unsigned)first, (unsigned)last + 1, true);
    } while (text.size > 0);
    transfer->role = is_source ? TRANSFER_SOURCE : TRANSFER_TARGET;
    transfer->is_in_doubt = true;
    return true;
}
