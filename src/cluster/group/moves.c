/* Slot moves in consensus mode: slots change their shard by a commit, while their primary serves
 * none of their keys.
 *
 * At the end of CLUSTER MIGRATESLOTS the source stops serving the slots and tells the target its
 * revision. The target, which has all keys, requests the move with that revision and its own. Slots
 * without keys (SETSLOT NODE, DELSLOTS) are released by a request of the source.
 *
 * A source or target that has sent its revision is in doubt until that revision has changed: the
 * source serves no key of the slots, and the target keeps the keys. After a second, a node in doubt
 * makes its revision change by an empty request. A restart or a failover changes the revision
 * too. */
#include "cluster/gossip/rules.h"
#include "cluster/group/internal.h"

#define MOVE_MS 1000

static void hold(struct cluster *cluster, enum slot_hold kind, const struct slot_set *slots,
                 const struct node_id *partner)
{
    struct transfer *transfer = &cluster->transfer;
    struct slot_move_state *move = &cluster->group->move;
    ensure(transfer->role == TRANSFER_NONE && peer_is_primary(cluster->me));
    transfer->role = kind == HOLD_CLAIMS ? TRANSFER_TARGET : TRANSFER_SOURCE;
    transfer->partner = *partner;
    transfer->slots = *slots;
    transfer->until_ms = cluster->now_ms + MOVE_MS;
    move->hold = kind;
    move->revision = 0;
    cluster_changed(cluster);
    group_review_soon(cluster);
}

/* Whether all slots of the set belong to `shard`, or to no shard if that is NULL. */
static bool are_all_of(const struct metadata *metadata, const struct slot_set *slots,
                       const struct metadata_shard *shard)
{
    uint16_t index = shard != NULL ? (uint16_t)(shard - metadata->shards) : NO_SHARD;
    unsigned slot = 0, first, last;
    while (slot_set_next_range(slots, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++)
            if (metadata->owners[at] != index) return false;
    return true;
}

/* Deletes the keys of slots that this node no longer owns. A primary postpones that until the
 * voters have confirmed it as primary, because until then it may have to compare its data with a
 * replica's. */
void moves_drop_keys(struct cluster *cluster, const struct slot_set *slots)
{
    struct slot_set *stray = &cluster->group->move.stray;
    for (size_t i = 0; i < sizeof(stray->bits); i++) stray->bits[i] |= slots->bits[i];
    if (slot_set_is_empty(stray) || (peer_is_primary(cluster->me) && !group_is_started(cluster)))
        return;
    struct slot_set dropped = { { 0 } };
    for (unsigned slot = 0; slot < SLOT_COUNT && peer_is_primary(cluster->me); slot++) {
        if (!slot_set_has(stray, slot) || slot_owner(cluster, slot) == cluster->me) continue;
        const struct slot_move *open = move_find(cluster, slot);
        if (open == NULL || open->state != SLOT_IMPORTING) slot_set_add(&dropped, slot);
    }
    *stray = (struct slot_set){ { 0 } };
    if (slot_set_is_empty(&dropped)) return;
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_DROP_KEYS);
    effect->slots = memory_alloc(sizeof(*effect->slots));
    *effect->slots = dropped;
    effect->may_wait = true;
}

static void finish(struct cluster *cluster)
{
    struct transfer was = cluster->transfer;
    cluster->group->move.hold = HOLD_NONE;
    request_withdraw(cluster, PURPOSE_MOVE);
    transfer_forget(cluster);
    if (was.role == TRANSFER_TARGET && was.is_in_doubt) moves_drop_keys(cluster, &was.slots);
    cluster_deadline_set(cluster, DEADLINE_ORDER, cluster->now_ms);
}

/* --- how a move begins --- */

void moves_begin(struct cluster *cluster, const struct cluster_order *order)
{
    ensure(!slot_set_is_empty(order->slots));
    hold(cluster, order->type == ORDER_GRANT_SLOTS ? HOLD_OFFERS : HOLD_CLAIMS, order->slots,
         &order->id);
    cluster->group->move.offset = order->offset != 0 ? order->offset : cluster->facts.offset;
}

void moves_release(struct cluster *cluster, const struct slot_set *slots,
                   const struct node_id *target, const struct peer *asker)
{
    if (cluster->transfer.role != TRANSFER_NONE || !group_is_started(cluster)) return;
    if (slot_set_is_empty(slots)) return;
    hold(cluster, asker != NULL ? HOLD_CHECKS : HOLD_RELEASES, slots, target);
    if (asker == NULL) return;
    cluster->group->move.asker = asker->id;
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_CHECK_KEYS);
    effect->slots = memory_alloc(sizeof(*effect->slots));
    *effect->slots = *slots;
}

void group_on_keys_checked(struct cluster *cluster, const struct cluster_event *event)
{
    struct slot_move_state *move = &cluster->group->move;
    if (move->hold != HOLD_CHECKS || cluster->transfer.role != TRANSFER_SOURCE) return;
    move->hold = HOLD_RELEASES;
    group_review_soon(cluster);
    if (!event->has_keys) return;
    move->is_refused |= node_id_equal(&move->asker, &cluster->me->id);
    group_send(
        cluster, peers_find(cluster, &move->asker),
        &(struct group_message){ .type = GROUP_RELEASE_REFUSED, .slots = cluster->transfer.slots });
    finish(cluster);
}

void moves_on_message(struct cluster *cluster, struct peer *sender,
                      const struct group_message *message)
{
    struct group *group = cluster->group;
    const struct metadata_shard *mine = group_my_shard(cluster);
    if (mine == NULL || !sender->is_member) return;
    if (message->type == GROUP_RELEASE_REFUSED) {
        group->move.is_refused = true;
        cluster_deadline_set(cluster, DEADLINE_ORDER, cluster->now_ms);
    } else if (message->type == GROUP_OFFER) {
        struct offer offer = { sender->id, message->shard, message->offset, message->slots };
        *(slot_set_is_empty(&message->slots) ? &group->pause_offer : &group->move.offer) = offer;
        group_review_soon(cluster);
    } else if (node_id_equal(&message->shard.id, &mine->id) &&
               message->shard.revision == mine->revision && !node_id_is_none(&message->node) &&
               are_all_of(group_metadata(cluster), &message->slots, mine)) {
        moves_release(cluster, &message->slots, &message->node, sender);
    }
}

/* --- how a move goes on --- */

static void offer(struct cluster *cluster, const struct metadata_shard *mine)
{
    struct slot_move_state *move = &cluster->group->move;
    if (move->revision == mine->revision && cluster->now_ms - move->told_ms < REPEAT_MS) return;
    move->revision = mine->revision;
    move->told_ms = cluster->now_ms;
    group_send(cluster, peers_find(cluster, &cluster->transfer.partner),
               &(struct group_message){ .type = GROUP_OFFER,
                                        .shard = request_name(mine),
                                        .slots = cluster->transfer.slots });
}

static void release(struct cluster *cluster, const struct metadata_shard *mine)
{
    const struct transfer *transfer = &cluster->transfer;
    bool has_target = !node_id_is_none(&transfer->partner);
    const struct metadata_shard *target =
        has_target ? metadata_shard_of(group_metadata(cluster), &transfer->partner) : NULL;
    if (has_target && (target == NULL || target == mine || target->state != SHARD_SERVING)) return;
    cluster->group->move.revision = mine->revision;
    request_submit(cluster, PURPOSE_MOVE,
                   &(struct metadata_request){ .type = REQUEST_MOVE_SLOTS,
                                               .shard = request_name(mine),
                                               .target = request_name(target),
                                               .slots = transfer->slots });
}

static void claim(struct cluster *cluster, const struct metadata_shard *mine)
{
    struct group *group = cluster->group;
    struct transfer *transfer = &cluster->transfer;
    const struct offer *offered = &group->move.offer;
    const struct metadata_shard *source =
        metadata_shard_of(group_metadata(cluster), &transfer->partner);
    if (source == NULL || source == mine || !node_id_equal(&offered->from, &transfer->partner))
        return;
    if (!node_id_equal(&offered->shard.id, &source->id) ||
        offered->shard.revision != source->revision ||
        memcmp(&offered->slots, &transfer->slots, sizeof(transfer->slots)) != 0)
        return;
    /* Once the voters are asked to move the slots, either node may end up owning them. Save that
     * fact first, so that this node keeps the imported keys if it restarts. */
    if (!transfer->is_in_doubt) {
        transfer->is_in_doubt = true;
        transfer->source_epoch = source->config_epoch;
        cluster_save_first(cluster);
    }
    group->move.revision = mine->revision;
    struct metadata_request request = { .type = REQUEST_MOVE_SLOTS,
                                        .shard = offered->shard,
                                        .target = request_name(mine),
                                        .slots = transfer->slots };
    /* The request carries a minimum replication position, as an epoch and an offset. Use the config
     * epoch with which this node's time as primary began: offsets run on through that time, while
     * each slot move raises the epoch. */
    if (!IS_PLANTED(cluster, PLANT_NO_MINIMUM))
        request.position = (struct shard_position){ group->lease.first_epoch, group->move.offset };
    request_submit(cluster, PURPOSE_MOVE, &request);
}

void moves_review(struct cluster *cluster)
{
    struct slot_move_state *move = &cluster->group->move;
    const struct transfer *transfer = &cluster->transfer;
    if (transfer->role == TRANSFER_NONE) {
        /* End the slot move: its transfer is gone, because this node has become a replica. */
        if (move->hold != HOLD_NONE) finish(cluster);
        return;
    }
    const struct metadata_shard *mine = group_my_shard(cluster);
    group_review_at(cluster, cluster->now_ms + REPEAT_MS);
    if (mine == NULL) return;
    /* A slot move that began before a restart is finished once the voters have made this process
     * the primary, or it is a replica. The move's outcome is final by then. */
    if (move->hold == HOLD_NONE) {
        if (group_is_started(cluster) || peer_is_replica(cluster->me)) finish(cluster);
        return;
    }
    bool is_source = transfer->role == TRANSFER_SOURCE;
    bool has_moved = are_all_of(group_metadata(cluster), &transfer->slots, mine) != is_source;
    bool is_late = cluster->now_ms >= transfer->until_ms;
    bool is_in_doubt = move->revision == mine->revision;
    if (IS_PLANTED(cluster, is_source ? PLANT_SOURCE_RESUMES : PLANT_TARGET_DISCARDS))
        is_in_doubt = false;
    if (is_late && is_in_doubt)
        request_cancel(cluster, mine);
    else if (is_late || has_moved || !group_is_started(cluster))
        finish(cluster);
    else if (move->hold == HOLD_OFFERS)
        offer(cluster, mine);
    else if (move->hold == HOLD_RELEASES)
        release(cluster, mine);
    else if (move->hold == HOLD_CLAIMS)
        claim(cluster, mine);
}

/* Ends this node's part in a slot move when consensus mode ends. If the move's target does not know
 * the outcome, it keeps the keys, and asks the source as in classic mode. */
void moves_end(struct cluster *cluster, bool is_outcome_known)
{
    struct slot_move_state *move = &cluster->group->move;
    if (is_outcome_known || !cluster->transfer.is_in_doubt) finish(cluster);
    if (cluster->transfer.is_in_doubt)
        cluster_deadline_set(cluster, DEADLINE_TRANSFER, cluster->now_ms);
    *move = (struct slot_move_state){ 0 };
}
