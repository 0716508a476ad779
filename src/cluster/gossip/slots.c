/* Who owns which slot: claims in headers, UPDATE messages, and slots on the move.
 *
 * The greater config epoch wins. A claim that equals what is bound already costs one memcmp;
 * anything else walks the ranges of the claim, not all slots.
 *
 * A config epoch never falls within an id. A primary that shows a lower one than it did, and none
 * of the slots that are bound to it, was started from a nodes.conf older than its slots. Nobody
 * else could ever claim them, so the others tell an Eir node what it has forgotten, by an UPDATE
 * about itself (a Valkey node ignores that), and its data count as missing until no replica has
 * more. */
#include "cluster/gossip/rules.h"

/* --- slots on the move (CLUSTER SETSLOT) --- */

static uint32_t move_place(const struct cluster *cluster, unsigned slot)
{
    uint32_t at = 0;
    for (uint32_t end = cluster->move_count; at < end;) {
        uint32_t middle = (at + end) / 2;
        if (cluster->moves[middle].slot < slot)
            at = middle + 1;
        else
            end = middle;
    }
    return at;
}

struct slot_move *move_find(const struct cluster *cluster, unsigned slot)
{
    ensure(slot < SLOT_COUNT);
    uint32_t at = move_place(cluster, slot);
    if (at == cluster->move_count || cluster->moves[at].slot != slot) return NULL;
    return &cluster->moves[at];
}

unsigned cluster_slot_run_end(const struct cluster *cluster, unsigned slot)
{
    ensure(slot < SLOT_COUNT);
    uint32_t at = move_place(cluster, slot);
    unsigned limit = at < cluster->move_count ? cluster->moves[at].slot : SLOT_COUNT;
    return slot_owner_run_end(cluster, slot, MAX(limit, slot + 1));
}

void move_set(struct cluster *cluster, unsigned slot, enum slot_state state, struct peer *partner)
{
    ensure(state != SLOT_STABLE);
    ensure(partner != cluster->me);
    struct slot_move *move = move_find(cluster, slot);
    if (move == NULL) {
        if (cluster->move_count == cluster->move_capacity) {
            cluster->move_capacity = cluster->move_capacity == 0 ? 16 : cluster->move_capacity * 2;
            cluster->moves =
                memory_realloc(cluster->moves, cluster->move_capacity * sizeof(*cluster->moves));
        }
        uint32_t at = move_place(cluster, slot);
        memmove(&cluster->moves[at + 1], &cluster->moves[at],
                (cluster->move_count - at) * sizeof(*cluster->moves));
        cluster->move_count++;
        move = &cluster->moves[at];
    }
    *move =
        (struct slot_move){ .slot = (uint16_t)slot, .state = (uint8_t)state, .partner = partner };
    cluster_changed(cluster);
    cluster_save_later(cluster);
}

void move_clear(struct cluster *cluster, unsigned slot)
{
    struct slot_move *move = move_find(cluster, slot);
    if (move == NULL) return;
    size_t at = (size_t)(move - cluster->moves);
    ensure(at < cluster->move_count);
    cluster->move_count--;
    memmove(move, move + 1, (cluster->move_count - at) * sizeof(*move));
    cluster_changed(cluster);
    cluster_save_later(cluster);
}

/* --- claims --- */

struct claim {
    struct peer *claimer;
    uint64_t epoch;
    const struct slot_set *slots;
    struct peer *my_shard; /* me or my primary, before the claim */
    struct slot_set lost;  /* slots that were mine */
    unsigned lost_count;
    unsigned given_count; /* of those: I was moving them away */
    unsigned taken_count; /* slots that were my primary's */
    bool may_be_unconfirmed; /* I am a replica, and the claimer may be the target of a transfer */
    struct slot_set granted; /* what it takes from my primary in that case */
    bool took_from_my_shard;
    bool took_any;
};

/* The state of a slot on the move that `claimer` takes now. */
static void claim_settle_move(struct cluster *cluster, const struct claim *claim, unsigned slot)
{
    struct slot_move *move = move_find(cluster, slot);
    if (move == NULL) return;
    ensure(move->partner != NULL);
    if (move->state == SLOT_MIGRATING) {
        /* A sibling that took over goes on with the migration. */
        if (!peers_share_shard(claim->claimer, cluster->me)) move_clear(cluster, slot);
        return;
    }
    if (move->partner == claim->claimer) return;
    if (peers_share_shard(move->partner, claim->claimer)) {
        move->partner = claim->claimer;
        cluster_save_later(cluster);
    } else {
        move_clear(cluster, slot);
    }
}

/* The other end of a move has failed over: ASK must name its heir. */
static void claim_inherit_moves(struct cluster *cluster, const struct claim *claim)
{
    if (claim->claimer->slot_count == 0) return;
    for (uint32_t i = 0; i < cluster->move_count; i++) {
        const struct slot_move *move = &cluster->moves[i];
        if (move->partner->slot_count == 0 && peers_share_shard(move->partner, claim->claimer))
            move_set(cluster, move->slot, move->state, claim->claimer);
    }
}

/* The source of the slot that this shard has just imported was replaced, and its successor was
 * elected before it heard of SETSLOT NODE. It claims the slot, but the keys are here. A tool gives
 * up when the source fails, so this can concern only the last slot. */
static bool outbids_last_import(const struct cluster *cluster, const struct claim *claim,
                                unsigned slot)
{
    time_ms taken_ms = cluster->last_import.taken_ms;
    if (taken_ms == 0 || cluster->last_import.slot != slot) return false;
    if (cluster->now_ms - taken_ms > 2 * cluster->options.node_timeout_ms) return false;
    if (cluster->facts.gives_slots || move_find(cluster, slot) != NULL) return false;
    return slot_owner(cluster, slot) == claim->my_shard &&
           node_id_equal(&claim->claimer->shard_id, &cluster->last_import.shard) &&
           !node_id_equal(&claim->claimer->id, &cluster->last_import.source);
}

/* The successor still has the slot as MIGRATING, so its ASK finds the keys. */
static void reopen_import(struct cluster *cluster, const struct claim *claim, unsigned slot)
{
    slot_bind(cluster, slot, claim->claimer);
    move_set(cluster, slot, SLOT_IMPORTING, claim->claimer);
    cluster_save_first(cluster);
    struct event_slots slots = { 0 };
    event_slots_add(&slots, slot, slot);
    cluster_emit(cluster, EVENT_SLOT_IMPORT_REOPENED, .slots = slots,
                 .node = event_peer(claim->claimer));
}

/* The target of a move took the slot by SETSLOT NODE and failed before it was heard. The move has
 * gone on with its successor, which may hold newer keys. */
static bool is_from_replaced_target(const struct cluster *cluster, const struct claim *claim,
                                    unsigned slot)
{
    const struct slot_move *move = move_find(cluster, slot);
    if (move == NULL || IS_CLASSIC(cluster)) return false;
    const struct peer *target = move->state == SLOT_MIGRATING ? move->partner : claim->my_shard;
    return target != claim->claimer && peer_is_primary(target) &&
           peers_share_shard(target, claim->claimer) && target->config_epoch >= claim->epoch;
}

static void claim_slot(struct cluster *cluster, struct claim *claim, unsigned slot)
{
    struct peer *owner = slot_owner(cluster, slot);
    ensure(owner != claim->claimer);
    bool is_open = owner == NULL || slot_set_has(&cluster->unclaimed, slot);
    if (!is_open && owner->config_epoch >= claim->epoch) return;
    if (is_from_replaced_target(cluster, claim, slot)) return;
    claim->took_any = true;
    if (outbids_last_import(cluster, claim, slot)) {
        reopen_import(cluster, claim, slot);
        return;
    }
    /* Its keys stay, and so does this node, until the transfer is settled: slots_release. */
    bool is_in_doubt = cluster->transfer.is_in_doubt &&
                       slot_set_has(&cluster->transfer.slots, slot) &&
                       !peers_share_shard(claim->claimer, cluster->me);
    if (owner == cluster->me && !is_in_doubt) {
        slot_set_add(&claim->lost, slot);
        claim->lost_count++;
        claim->given_count += cluster->facts.gives_slots || move_find(cluster, slot) != NULL;
    }
    if (claim->may_be_unconfirmed && owner == claim->my_shard && move_find(cluster, slot) == NULL)
        slot_set_add(&claim->granted, slot);
    if (owner != NULL && owner == claim->my_shard && !is_in_doubt)
        claim->took_from_my_shard = true;
    claim->taken_count += owner != NULL && owner == cluster->me->primary;
    claim_settle_move(cluster, claim, slot);
    slot_bind(cluster, slot, claim->claimer);
    cluster_save_later(cluster);
}

static void claim_range(struct cluster *cluster, struct claim *claim, unsigned first,
                        unsigned limit)
{
    for (unsigned end; first < limit; first = end) {
        end = slot_owner_run_end(cluster, first, limit);
        if (slot_owner(cluster, first) == claim->claimer)
            slot_set_fill(&cluster->unclaimed, first, end, false);
        else
            for (unsigned slot = first; slot < end; slot++) claim_slot(cluster, claim, slot);
    }
}

static void take_imported(struct cluster *cluster, unsigned slot)
{
    move_clear(cluster, slot);
    slot_bind(cluster, slot, cluster->me);
    if (!epochs_bump(cluster)) cluster_save_first(cluster);
    cluster->pong_to_all = true;
}

/* The source gave its last slot to my predecessor, which had been replaced, and has joined this
 * shard. Nobody claims the slot, and the keys are here. */
static void take_from_my_replica(struct cluster *cluster, const struct peer *replica)
{
    ensure(replica->primary == cluster->me);
    for (uint32_t i = cluster->move_count; i-- > 0;) {
        struct slot_move move = cluster->moves[i];
        if (move.state != SLOT_IMPORTING || move.partner != replica) continue;
        if (slot_owner(cluster, move.slot) == NULL && epochs_may_rise(cluster))
            take_imported(cluster, move.slot);
    }
}

/* The claimer does not claim a slot that is bound to it. */
static void claim_omits(struct cluster *cluster, const struct claim *claim, unsigned slot)
{
    ensure(slot_owner(cluster, slot) == claim->claimer);
    /* A late header, from before the claimer got the slot, must not open it to stale claims. */
    if (claim->epoch < claim->claimer->config_epoch && !IS_CLASSIC(cluster)) return;
    const struct slot_move *move = move_find(cluster, slot);
    bool is_mine_to_take = move != NULL && move->state == SLOT_IMPORTING &&
                           move->partner == claim->claimer && peer_is_primary(cluster->me) &&
                           epochs_may_rise(cluster);
    if (!is_mine_to_take) {
        slot_set_add(&cluster->unclaimed, slot);
        return;
    }
    take_imported(cluster, slot); /* it gave the slot up while I was importing it */
}

static void drop_lost_keys(struct cluster *cluster, const struct claim *claim)
{
    ensure(claim->lost_count > 0);
    /* Never drop what a restart would claim again. At the end of a move clients wait to hear where
     * the slots are, and need not wait for the disk too. */
    bool may_wait = claim->given_count == claim->lost_count;
    if (!may_wait) cluster_save_first(cluster);
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_DROP_KEYS);
    effect->slots = memory_alloc(sizeof(*effect->slots));
    *effect->slots = claim->lost;
    effect->may_wait = may_wait;
    /* A reshard moves thousands of slots one by one; the node reports those that still had keys. */
    cluster_emit(cluster, may_wait ? EVENT_SLOTS_MOVED : EVENT_SLOTS_LOST,
                 .node = event_peer(claim->claimer), .slots = event_slot_set(&claim->lost),
                 .epoch = claim->epoch);
}

/* A primary that died within a slot migration hears of its heir and of the other shard in any
 * order. Whoever takes its last slot, its place is with the heir. */
static struct peer *successor_of_shard(const struct cluster *cluster, const struct claim *claim)
{
    if (peers_share_shard(claim->claimer, cluster->me)) return claim->claimer;
    PEERS_EACH(cluster, peer)
    {
        if (peer->slot_count > 0 && peer_is_primary(peer) && peers_share_shard(peer, cluster->me))
            return peer;
    }
    return claim->claimer;
}

static void claim_conclude(struct cluster *cluster, const struct claim *claim)
{
    /* Slots that its successor did not know of, being in doubt or just imported, are no reason to
     * stay: a node that was replaced cannot win them any more. To stay would mean to drop the keys
     * of all the others, of which this may be the second copy. */
    bool is_taken_over = claim->lost_count > claim->given_count &&
                         claim->lost_count >= cluster->me->slot_count;
    /* A replica that stayed would be elected for those slots, with older data than its sibling. */
    is_taken_over |= claim->taken_count > 0 && claim->taken_count >= claim->my_shard->slot_count;
    is_taken_over &= !IS_CLASSIC(cluster);
    bool is_replaced = (cluster->transfer.is_in_doubt || is_taken_over) &&
                       peers_share_shard(claim->claimer, cluster->me);
    bool is_last = claim->took_from_my_shard && (claim->my_shard->slot_count == 0 || is_replaced);
    struct peer *successor = is_last ? successor_of_shard(cluster, claim) : claim->claimer;
    bool keeps_copy = cluster->transfer.is_in_doubt && peer_is_replica(cluster->me);
    bool may_follow = (cluster->options.allow_replica_migration && !keeps_copy) ||
                      peers_share_shard(successor, cluster->me);
    if (is_last && may_follow && successor != cluster->me->primary) {
        ensure(successor != cluster->me);
        role_follow(cluster, successor,
                    successor == claim->claimer ? EVENT_FOLLOWS_SLOTS : EVENT_FOLLOWS_SUCCESSOR);
    } else if (claim->lost_count > 0) {
        drop_lost_keys(cluster, claim);
    }
}

void slots_release(struct cluster *cluster, const struct slot_set *slots, struct peer *owner,
                   bool was_source)
{
    ensure(owner != cluster->me);
    struct claim claim = { .claimer = owner,
                           .epoch = owner->config_epoch,
                           .my_shard = peer_shard_primary(cluster->me) };
    /* A target that is left empty stays a primary, unless it was replaced. */
    claim.took_from_my_shard = (was_source && peer_is_primary(owner)) ||
                               peers_share_shard(successor_of_shard(cluster, &claim), cluster->me);
    /* A replica's keys are deleted by its primary. */
    for (unsigned slot = 0; slot < SLOT_COUNT && peer_is_primary(cluster->me); slot++) {
        if (!slot_set_has(slots, slot) || slot_owner(cluster, slot) == cluster->me) continue;
        slot_set_add(&claim.lost, slot);
        claim.given_count = ++claim.lost_count;
    }
    claim_conclude(cluster, &claim);
}

static bool may_be_unconfirmed(const struct cluster *cluster, const struct claim *claim)
{
    const struct peer *primary = cluster->me->primary;
    return primary != NULL && claim->epoch > primary->config_epoch &&
           !peers_share_shard(claim->claimer, cluster->me) && claim->claimer->is_eir &&
           primary->is_eir && epochs_can_be_voted(cluster);
}

/* A claim does not show whether it is confirmed, so a replica shares the doubt of its primary until
 * the claimer says so (transfer.c). An earlier doubt is over: a primary has one at a time. */
static void share_doubt(struct cluster *cluster, const struct claim *claim)
{
    struct transfer *transfer = &cluster->transfer;
    ensure(peer_is_replica(cluster->me));
    /* If this shard imports, it is the source that takes its slots back. */
    transfer->role = cluster->facts.imports_slots ? TRANSFER_TARGET : TRANSFER_SOURCE;
    transfer->partner = claim->claimer->id;
    transfer->source_epoch = claim->my_shard->config_epoch;
    transfer->slots = claim->granted;
    transfer->is_in_doubt = true;
    transfer->phase = TRANSFER_IDLE;
}

void slots_claim(struct cluster *cluster, struct peer *claimer, uint64_t epoch,
                 const struct slot_set *slots)
{
    ensure(claimer != cluster->me);
    ensure(peer_is_primary(claimer));
    struct claim claim = { .claimer = claimer,
                           .epoch = epoch,
                           .slots = slots,
                           .my_shard = peer_shard_primary(cluster->me) };
    claim.may_be_unconfirmed = may_be_unconfirmed(cluster, &claim);
    struct slot_set omitted = *peer_slots(cluster, claimer);
    for (size_t i = 0; i < sizeof(omitted.bits); i++) omitted.bits[i] &= (uint8_t)~slots->bits[i];

    unsigned slot = 0, first, last;
    while (slot_set_next_range(slots, &slot, &first, &last))
        claim_range(cluster, &claim, first, last + 1);
    slot = 0;
    while (slot_set_next_range(&omitted, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++) claim_omits(cluster, &claim, at);
    claim_inherit_moves(cluster, &claim);
    if (!slot_set_is_empty(&claim.granted)) share_doubt(cluster, &claim);
    if (claim.took_any && claimer == cluster->me->primary)
        cluster_notice(cluster, NOTICE_PRIMARY_GREW, claimer);
    if (claim.took_any && cluster->transfer.role != TRANSFER_NONE)
        cluster_deadline_set(cluster, DEADLINE_TRANSFER, cluster->now_ms);
    claim_conclude(cluster, &claim);
}

/* --- headers and UPDATE --- */

/* Every slot of the claim is bound to the claimer, and no other. */
static bool claim_is_bound(const struct cluster *cluster, const struct peer *claimer,
                           const struct slot_set *slots)
{
    unsigned count = 0, slot = 0, first, last;
    while (slot_set_next_range(slots, &slot, &first, &last)) {
        if (slot_owner(cluster, first) != claimer) return false;
        if (slot_owner_run_end(cluster, first, last + 1) <= last) return false;
        count += last - first + 1;
    }
    ensure(count <= claimer->slot_count);
    return count == claimer->slot_count;
}

static bool claim_is_known(const struct cluster *cluster, const struct peer *claimer,
                           const struct slot_map *claim)
{
    ensure(claimer != NULL);
    const struct slot_set *slots = slot_map_set(claim);
    if (claimer->slots == NULL) return claim_is_bound(cluster, claimer, slots);
    if (claimer->slots == claim) return true;
    return memcmp(&claimer->slots->set, slots, sizeof(*slots)) == 0;
}

static void send_update(struct cluster *cluster, struct peer *to, struct peer *owner)
{
    ensure(owner->slot_count > 0);
    struct cluster_message *message = message_start(cluster, MESSAGE_UPDATE);
    message->subject = owner->id;
    message->subject_epoch = owner->config_epoch;
    message->subject_slots = memory_alloc(sizeof(*message->subject_slots));
    *message->subject_slots = *peer_slots(cluster, owner);
    send_to_peer(cluster, to, message);
}

void slots_tell_successors(struct cluster *cluster, struct peer *to)
{
    PEERS_EACH(cluster, former)
    {
        if (!peer_is_primary(former) || former->slot_count > 0) continue;
        if (peers_share_shard(former, to)) continue;
        VOTERS_EACH(cluster, owner)
        {
            if (owner->slot_count == 0 || !peers_share_shard(owner, former)) continue;
            COVERAGE_MARK("candidate-is-told-of-won-election", true);
            send_update(cluster, to, owner);
        }
    }
}

struct peer *slots_newer_owner(const struct cluster *cluster, const struct peer *sender,
                               const struct cluster_message *message)
{
    ensure(sender != cluster->me);
    unsigned slot = 0, first, last;
    const struct slot_set *slots = slot_map_set(message->slots);
    while (slot_set_next_range(slots, &slot, &first, &last)) {
        for (unsigned end; first <= last; first = end) {
            end = slot_owner_run_end(cluster, first, last + 1);
            struct peer *owner = slot_owner(cluster, first);
            if (owner == NULL || owner == sender) continue;
            if (owner->config_epoch <= message->config_epoch) continue;
            for (unsigned at = first; at < end; at++)
                if (!slot_set_has(&cluster->unclaimed, at)) return owner;
        }
    }
    /* A replica that has not heard of its primary's first slots would be elected without them. */
    struct peer *primary = sender->primary;
    if (IS_CLASSIC(cluster) || primary == NULL || !slot_set_is_empty(slots)) return NULL;
    return peer_has_slots(primary) && primary->config_epoch > message->config_epoch ? primary
                                                                                    : NULL;
}

void slots_correct_sender(struct cluster *cluster, struct peer *sender,
                          const struct cluster_message *message)
{
    struct peer *owner = slots_newer_owner(cluster, sender, message);
    ensure(owner != sender);
    if (owner != NULL) send_update(cluster, sender, owner);
}

/* A replica shows the epoch of its primary as it knows it. If that one has raised it since, the
 * slots are the same, and only the epoch tells that the replica has missed something: voters would
 * refuse it for ever once its primary is dead. */
static bool is_behind(const struct peer *sender, const struct peer *claimer,
                      const struct cluster_message *message)
{
    ensure(claimer != NULL);
    return claimer != sender && message->config_epoch < claimer->config_epoch;
}

static bool has_lost_memory(const struct cluster *cluster, const struct peer *sender,
                            const struct cluster_message *message)
{
    if (IS_CLASSIC(cluster) || !sender->is_eir || !peer_is_primary(sender)) return false;
    ensure(sender != cluster->me);
    return sender->slot_count > 0 && message->config_epoch < sender->config_epoch;
}

void slots_on_header(struct cluster *cluster, struct peer *sender,
                     const struct cluster_message *message)
{
    struct peer *claimer = peer_shard_primary(sender);
    if (claimer == sender && peer_is_replica(sender)) return; /* of a primary unknown here */
    if (sender->primary == cluster->me && !IS_CLASSIC(cluster))
        take_from_my_replica(cluster, sender);
    if (has_lost_memory(cluster, sender, message)) send_update(cluster, sender, sender);
    bool is_known = claim_is_known(cluster, claimer, message->slots);
    if (is_known && claimer == sender) peer_share_slots(sender, message->slots);
    bool is_settled = is_known && !(claimer->has_unclaimed && claimer == sender);
    if (is_settled && !is_behind(sender, claimer, message)) return;
    if (claimer == sender) {
        slots_claim(cluster, sender, message->config_epoch, slot_map_set(message->slots));
        sender->has_unclaimed = !claim_is_known(cluster, sender, message->slots);
    }
    if (sender->is_removed) return;
    slots_correct_sender(cluster, sender, message);
}

/* What I owned before my nodes.conf was exchanged for an older one. */
static void restore_mine(struct cluster *cluster, uint64_t epoch, const struct slot_set *slots)
{
    struct peer *me = cluster->me;
    if (IS_CLASSIC(cluster) || !peer_is_primary(me) || cluster->had_slots) return;
    if (epoch <= me->config_epoch || slots == NULL) return;
    ensure(me->slot_count == 0);
    unsigned slot = 0, first, last;
    while (slot_set_next_range(slots, &slot, &first, &last)) {
        for (unsigned at = first; at <= last; at++) {
            const struct peer *owner = slot_owner(cluster, at);
            if (owner == NULL || owner->config_epoch < epoch) slot_bind(cluster, at, me);
        }
    }
    if (me->slot_count == 0) return;
    me->config_epoch = epoch;
    if (cluster->current_epoch < epoch) cluster->current_epoch = epoch;
    cluster_emit(cluster, EVENT_SLOTS_RESTORED, .slots = event_slot_set(peer_slots(cluster, me)),
                 .epoch = epoch);
    cluster_save_first(cluster);
    cluster->pong_to_all = true;
    cluster_notice(cluster, NOTICE_SLOTS_RESTORED, NULL);
}

/* A commit has raised my config epoch, and the group has ended before that reached me. The epoch
 * would take back slots that have left me, so it waits until the other UPDATEs have done that. */
static void adopt_my_epoch(struct cluster *cluster, uint64_t epoch, const struct slot_set *slots)
{
    struct peer *me = cluster->me;
    if (IS_CLASSIC(cluster) || !peer_has_slots(me) || epoch <= me->config_epoch) return;
    if (slots == NULL || cluster->transfer.role != TRANSFER_NONE) return;
    const struct slot_set *mine = peer_slots(cluster, me);
    for (size_t i = 0; i < sizeof(mine->bits); i++)
        if (mine->bits[i] & ~slots->bits[i]) return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct peer *owner = slot_owner(cluster, slot);
        if (slot_set_has(slots, slot) && (owner == NULL || owner->config_epoch < epoch))
            slot_bind(cluster, slot, me);
    }
    me->config_epoch = epoch;
    cluster->current_epoch = MAX(cluster->current_epoch, epoch);
    cluster_save_first(cluster);
    cluster_changed(cluster);
    cluster->pong_to_all = true;
}

/* Another node says that `owner` is a primary with this config epoch and these slots. */
static void learn_owner(struct cluster *cluster, struct peer *owner, uint64_t epoch,
                        const struct slot_set *slots)
{
    ensure(owner != cluster->me);
    if (owner->config_epoch >= epoch) return;
    if (peer_is_replica(owner)) peer_set_primary(cluster, owner, NULL);
    owner->config_epoch = epoch;
    cluster_save_later(cluster);
    slots_claim(cluster, owner, epoch, slots);
}

void slots_on_demotion(struct cluster *cluster, struct peer *sender,
                       const struct cluster_message *message)
{
    struct peer *successor = sender->primary;
    if (IS_CLASSIC(cluster) || successor == NULL || successor == cluster->me) return;
    const struct slot_set *slots = slot_map_set(message->slots);
    if (!peers_share_shard(successor, sender) || slot_set_is_empty(slots)) return;
    COVERAGE_MARK("successor-is-learnt-from-demotion",
                  successor->config_epoch < message->config_epoch);
    learn_owner(cluster, successor, message->config_epoch, slots);
}

void slots_on_update(struct cluster *cluster, const struct cluster_message *message)
{
    ensure(message->type == MESSAGE_UPDATE);
    struct peer *owner = peers_find(cluster, &message->subject);
    if (owner == cluster->me) restore_mine(cluster, message->subject_epoch, message->subject_slots);
    if (owner == cluster->me)
        adopt_my_epoch(cluster, message->subject_epoch, message->subject_slots);
    if (owner == NULL || owner == cluster->me) return;
    if (message->subject_slots == NULL) return;
    learn_owner(cluster, owner, message->subject_epoch, message->subject_slots);
}
