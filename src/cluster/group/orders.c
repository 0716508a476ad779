/* Operators' commands in consensus mode. A command is checked against the committed metadata. It
 * then succeeds, is refused, or requests the next change that it needs and is checked again after
 * that commit.
 *
 * If the metadata already show the wanted state, the command answers OK, because tools send the
 * same command to every node. */
#include "base/error_text.h"
#include "cluster/gossip/rules.h"
#include "cluster/group/leader.h"
#include "cluster/group/recovery.h"

#define NO_QUORUM_MS 2000
/* Before it refuses an operator's command, a node waits at most this long to hear whether the
 * voters have newer metadata. */
#define NEWEST_MS 200

#define TOO_FEW_COPIES                                                                             \
    "ERR The shard would have fewer in-sync copies than cluster-sync-copies. Add a replica "       \
    "first, "                                                                                      \
    "or lower that setting"

/* Makes an operator's order wait until a failed primary's shard is vacant (has no primary), and
 * asks the voters to depose that primary. A running primary must give up its slots itself
 * instead. */
static enum order_progress await_vacancy(struct cluster *cluster, struct group_order *pending,
                                         const struct metadata_shard *shard)
{
    if (shard->state != SHARD_SERVING) return ORDER_WAITS;
    return request_for_order(
        cluster, pending,
        &(struct metadata_request){ .type = REQUEST_END_TENURE, .shard = request_name(shard) });
}

/* --- nodes --- */

static enum order_progress forget(struct cluster *cluster, struct group_order *pending,
                                  struct cluster_answer *answer)
{
    const struct metadata *metadata = group_metadata(cluster);
    const struct node_id *id = &pending->order.id;
    const struct peer *peer = peers_find(cluster, id);
    if (metadata_find_member(metadata, id) == NULL) {
        if (pending->has_acted) tombstone_put(cluster, id);
        return pending->has_acted ? ORDER_IS_DONE : ORDER_IS_CLASSIC;
    }
    /* A replica normally refuses CLUSTER FORGET of its own primary. It is allowed while the shard's
     * recovery waits for that primary, because there may be no other node to take the command. */
    bool may_be_primary = pending->has_acted ||
                          (peer_needs_in_sync(cluster->me) && cluster->group->recovery.is_waiting);
    if (peer != NULL && peer == cluster->me->primary && !may_be_primary &&
        peer_needs_in_sync(peer) && group_peer_is_silent(cluster, peer) && !peer_is_failed(peer))
        return REFUSE(answer, "ERR Can't forget my master before it is flagged fail. Try again "
                              "after cluster-node-timeout");
    if (peer == cluster->me || (peer == cluster->me->primary && !may_be_primary))
        return ORDER_IS_CLASSIC; /* classic mode's handler refuses this CLUSTER FORGET */
    const struct metadata_shard *shard = metadata_shard_of(metadata, id);
    if (peer != NULL && peer_has_slots(peer) && shard->state != SHARD_VACANT) {
        if (shard->state == SHARD_SERVING && !peer_is_failed(peer))
            return REFUSE(answer, "ERR Can't forget a primary that serves slots. Move its slots "
                                  "away or fail it over first");
        return await_vacancy(cluster, pending, shard);
    }
    if (peer != NULL && !peer_is_failed(peer) && peer_is_in_sync(cluster, peer) &&
        !group_peer_is_silent(cluster, peer) && !in_sync_set_can_spare(metadata, id))
        return REFUSE(answer, TOO_FEW_COPIES);
    return request_for_order(
        cluster, pending,
        &(struct metadata_request){ .type = REQUEST_REMOVE_MEMBER,
                                    .shard = request_name(shard),
                                    .members_revision = metadata->members_revision,
                                    .node = *id });
}

static enum order_progress detach(struct cluster *cluster, struct group_order *pending,
                                  struct cluster_answer *answer)
{
    if (peer_is_primary(cluster->me)) return ORDER_IS_DONE;
    if (!in_sync_set_can_spare(group_metadata(cluster), &cluster->me->id))
        return REFUSE(answer, TOO_FEW_COPIES);
    if (!pending->has_acted) prng_hex(&cluster->prng, pending->new_shard.hex, NODE_ID_SIZE);
    return request_for_order(
        cluster, pending,
        &(struct metadata_request){ .type = REQUEST_NEW_SHARD,
                                    .shard = request_name(group_my_shard(cluster)),
                                    .node = cluster->me->id,
                                    .incarnation = cluster->incarnation,
                                    .new_shard = pending->new_shard });
}

static enum order_progress replicate(struct cluster *cluster, struct group_order *pending,
                                     struct cluster_answer *answer)
{
    const struct cluster_order *order = &pending->order;
    if (node_id_is_none(&order->id)) return detach(cluster, pending, answer);
    const struct metadata_shard *mine = group_my_shard(cluster);
    const struct metadata_shard *target = metadata_shard_of(group_metadata(cluster), &order->id);
    const struct peer *me = cluster->me, *primary = peers_find(cluster, &order->id);
    if (pending->has_acted && target == mine) return ORDER_IS_DONE;
    if (primary == NULL || (primary->flags & NODE_HANDSHAKE))
        return REFUSE(answer, "ERR Unknown node " ID_FORMAT, ID_TEXT(order->id));
    if (primary == me) return REFUSE(answer, "ERR Can't replicate myself");
    if (peer_is_replica(primary))
        return REFUSE(answer, "ERR I can only replicate a master, not a replica.");
    if (peer_is_primary(me) && (me->slot_count > 0 || order->has_keys || cluster->facts.has_keys))
        return REFUSE(answer,
                      "ERR To set a master the node must be empty and without assigned slots.");
    if (target == mine) return ORDER_IS_DONE;
    /* CLUSTER REPLICATE waits until the committed metadata list the new primary as a member. */
    if (target == NULL) return ORDER_WAITS;
    if (!in_sync_set_can_spare(group_metadata(cluster), &me->id))
        return REFUSE(answer, TOO_FEW_COPIES);
    pending->has_acted = true;
    request_join(cluster, target);
    return ORDER_WAITS;
}

static enum order_progress reset(struct cluster *cluster, struct group_order *pending,
                                 struct cluster_answer *answer)
{
    /* A primary with keys refuses CLUSTER RESET. Check for keys again, because clients may have
     * written while the command was waiting. */
    if (cluster->now_ms > pending->began_ms) pending->order.has_keys |= cluster->facts.has_keys;
    bool is_refused = peer_is_primary(cluster->me) && pending->order.has_keys;
    bool is_in = cluster->group->standing == STANDING_IN;
    if (is_in && !is_refused && stopping_holds_reset(cluster, pending->began_ms))
        return ORDER_WAITS;
    cluster->group->resetting_until_ms = 0;
    if (!peer_is_replica(cluster->me) || !peer_needs_in_sync(cluster->me)) return ORDER_IS_CLASSIC;
    if (cluster->me->in_sync_incarnation == 0) return ORDER_IS_CLASSIC;
    if (!in_sync_set_can_spare(group_metadata(cluster), &cluster->me->id))
        return REFUSE(answer, TOO_FEW_COPIES);
    return REFUSE(answer, error_cannot_leave_in_sync);
}

static enum order_progress take_over(struct cluster *cluster, struct group_order *pending)
{
    if (peer_is_primary(cluster->me)) return pending->has_acted ? ORDER_IS_DONE : ORDER_IS_CLASSIC;
    if (cluster->me->primary == NULL) return ORDER_IS_CLASSIC;
    if (pending->has_acted) return ORDER_WAITS;
    pending->has_acted = true;
    if (group_my_shard(cluster) != NULL && peer_needs_in_sync(cluster->me))
        recovery_take_over(cluster);
    else
        election_start_manual(cluster, ELECTION_FORCED, TAKEOVER_ORDER,
                              cluster->now_ms + ORDER_TIMEOUT_MS);
    return ORDER_WAITS;
}

static enum order_progress bump_epoch(struct cluster *cluster, struct group_order *pending,
                                      struct cluster_answer *answer)
{
    const struct metadata_shard *mine = group_my_shard(cluster);
    uint64_t epoch = mine != NULL ? mine->config_epoch : 0;
    bool is_highest = epoch != 0 && epoch >= epochs_highest(cluster);
    if (!pending->has_acted) pending->old_epoch = epoch;
    if (epoch == pending->old_epoch && !is_highest && mine != NULL && peer_is_primary(cluster->me))
        return request_for_order(
            cluster, pending,
            &(struct metadata_request){ .type = REQUEST_RAISE_EPOCH, .shard = request_name(mine) });
    order_confirm(answer, "%s %llu", epoch != pending->old_epoch ? "BUMPED" : "STILL",
                  (unsigned long long)epoch);
    return ORDER_IS_DONE;
}

/* The data epoch that followed the shard's last import takes the place of the minimum offset. */
static enum order_progress lift_minimum(struct cluster *cluster, struct group_order *pending)
{
    const struct metadata_shard *mine = group_my_shard(cluster);
    if (!group_is_started(cluster) || mine->minimum.offset == 0 || !cluster->facts.is_in_full_sync)
        return ORDER_IS_DONE;
    uint64_t epoch = MAX(cluster->facts.epoch.config_epoch, (uint64_t)1);
    return request_for_order(cluster, pending,
                             &(struct metadata_request){ .type = REQUEST_RAISE_EPOCH,
                                                         .shard = request_name(mine),
                                                         .position = { .epoch = epoch } });
}

/* --- slots --- */

static const struct metadata_shard *owner_of(const struct metadata *metadata, unsigned slot)
{
    return metadata->owners[slot] == NO_SHARD ? NULL : &metadata->shards[metadata->owners[slot]];
}

/* Whether a healthy replica has data of the shard. Moving the shard's slots away by force would
 * delete those keys, although the replica can serve them once it is promoted. */
static bool has_replica_with_data(const struct cluster *cluster, const struct metadata_shard *shard)
{
    PEERS_EACH(cluster, peer)
    {
        if (!peer_is_replica(peer) || !peer_is_reachable(peer)) continue;
        bool has_data = peer->offset > 0 || (peer->eir_flags & EIR_ELIGIBLE);
        if (has_data && metadata_shard_of(group_metadata(cluster), &peer->id) == shard) return true;
    }
    return false;
}

static enum order_progress await_successor(const struct cluster *cluster,
                                           const struct group_order *pending, unsigned slot,
                                           struct cluster_answer *answer)
{
    if (cluster->now_ms - pending->began_ms < ORDER_TIMEOUT_MS / 2) return ORDER_WAITS;
    return REFUSE(answer, error_owner_failed, slot);
}

/* Takes the next step of an operator's command that gives slots to the shard `target`. The slots
 * are taken from one current owner at a time. */
static enum order_progress move_slots(struct cluster *cluster, struct group_order *pending,
                                      const struct metadata_shard *target,
                                      struct cluster_answer *answer)
{
    const struct metadata *metadata = group_metadata(cluster);
    struct metadata_request request = { .type = REQUEST_MOVE_SLOTS,
                                        .target = request_name(target) };
    const struct metadata_shard *source = target;
    unsigned first = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&pending->slots, slot) || owner_of(metadata, slot) == target) continue;
        if (source == target) source = owner_of(metadata, first = slot);
        if (owner_of(metadata, slot) == source) slot_set_add(&request.slots, slot);
    }
    if (source == target) return ORDER_IS_DONE;
    if (cluster->group->move.is_refused)
        return REFUSE(answer,
                      "ERR Can't assign hashslot %u to a different node while %s keys for this "
                      "hash slot.",
                      first,
                      source == group_my_shard(cluster) ? "I still hold" : "its owner holds");
    if (target->state != SHARD_SERVING) return ORDER_WAITS;
    request.shard = request_name(source);
    if (source == NULL) return request_for_order(cluster, pending, &request);
    struct peer *owner = peers_find(cluster, &source->primary.node);
    if (owner == NULL || peer_is_failed(owner) || source->state != SHARD_SERVING) {
        if (has_replica_with_data(cluster, source))
            return await_successor(cluster, pending, first, answer);
        if (source->state == SHARD_VACANT) return request_for_order(cluster, pending, &request);
        return await_vacancy(cluster, pending, source);
    }
    if (!in_sync_set_allows_move(metadata, source, target))
        return REFUSE(answer, error_target_few_copies);
    pending->has_acted = true;
    if (owner == cluster->me) {
        moves_release(cluster, &request.slots, &target->primary.node, cluster->me);
    } else if (pending->passed_ms == 0 || cluster->now_ms - pending->passed_ms >= REPEAT_MS) {
        pending->passed_ms = cluster->now_ms;
        group_send(cluster, owner,
                   &(struct group_message){ .type = GROUP_RELEASE,
                                            .shard = request.shard,
                                            .node = target->primary.node,
                                            .slots = request.slots });
    }
    return ORDER_WAITS;
}

static enum order_progress add_slots(struct cluster *cluster, struct group_order *pending,
                                     struct cluster_answer *answer)
{
    const struct metadata_shard *mine = group_my_shard(cluster);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&pending->slots, slot) || slot_owner(cluster, slot) == NULL) continue;
        if (slot_set_has(&cluster->group->move.disowned, slot)) continue;
        if (!pending->has_acted || slot_owner(cluster, slot) != cluster->me)
            return REFUSE(answer, "ERR Slot %u is already busy", slot);
    }
    if (peer_is_replica(cluster->me))
        return REFUSE(answer, "ERR Please use ADDSLOTS only with masters.");
    return move_slots(cluster, pending, mine, answer);
}

/* Handles CLUSTER DELSLOTS and FLUSHSLOTS. Slots of other shards keep their owner, but are noted,
 * so that a later ADDSLOTS on this node may ask that owner to hand them over. */
static enum order_progress delete_slots(struct cluster *cluster, struct group_order *pending,
                                        struct cluster_answer *answer)
{
    bool is_flush = pending->order.type == ORDER_FLUSH_SLOTS;
    if (is_flush && pending->order.has_keys)
        return REFUSE(answer, "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
    struct slot_set own = { { 0 } };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct peer *owner = slot_owner(cluster, slot);
        if (owner == cluster->me && (is_flush || slot_set_has(&pending->slots, slot)))
            slot_set_add(&own, slot);
        else if (owner != NULL && slot_set_has(&pending->slots, slot))
            slot_set_add(&cluster->group->move.disowned, slot);
    }
    if (slot_set_is_empty(&own)) return ORDER_IS_DONE;
    pending->has_acted = true;
    moves_release(cluster, &own, &(struct node_id){ { 0 } }, NULL);
    return ORDER_WAITS;
}

static enum order_progress set_slot_node(struct cluster *cluster, struct group_order *pending,
                                         struct cluster_answer *answer)
{
    const struct cluster_order *order = &pending->order;
    const struct metadata *metadata = group_metadata(cluster);
    const struct peer *peer = peers_find(cluster, &order->id);
    const struct metadata_shard *target = metadata_shard_of(metadata, &order->id);
    /* Leave an invalid slot number to the handler of classic mode, which refuses it. */
    if (order->slot >= SLOT_COUNT) return ORDER_IS_CLASSIC;
    /* If the target's shard already owns the slot, SETSLOT NODE succeeds without checking that both
     * nodes are primaries. A source that gave away its last slot is a replica by now, and the
     * target may have failed over. */
    if (target != NULL && owner_of(metadata, order->slot) == target) {
        if (peer_is_primary(cluster->me)) move_clear(cluster, order->slot);
        return ORDER_IS_DONE;
    }
    if (peer_is_replica(cluster->me))
        return REFUSE(answer, "ERR Please use SETSLOT only with masters.");
    if (peer == NULL || (peer->flags & NODE_HANDSHAKE))
        return REFUSE(answer, "ERR Unknown node " ID_FORMAT, ID_TEXT(order->id));
    if (peer_is_replica(peer)) return REFUSE(answer, "ERR Target node is not a master");
    /* The order waits until a commit has admitted the slot's target node as a member. */
    if (target == NULL) return ORDER_WAITS;
    slot_set_add(&pending->slots, order->slot);
    return move_slots(cluster, pending, target, answer);
}

/* --- all orders --- */

static bool needs_commit(const struct cluster_order *order)
{
    static const bool always[ORDER_TYPE_COUNT] = {
        [ORDER_FORGET] = true,    [ORDER_REPLICATE] = true,   [ORDER_ADD_SLOTS] = true,
        [ORDER_DEL_SLOTS] = true, [ORDER_FLUSH_SLOTS] = true, [ORDER_BUMP_EPOCH] = true,
    };
    if (order->type == ORDER_SHARE || order->type == ORDER_NOTE_FILES) return true;
    if (order->type == ORDER_LIFT_MINIMUM) return true;
    if (order->type == ORDER_FAILOVER) return order->failover == FAILOVER_TAKEOVER;
    if (order->type == ORDER_SET_SLOT)
        return order->set_slot == SET_SLOT_NODE && !order->is_replicated;
    return always[order->type] || shape_is_order(order);
}

bool group_takes_order(const struct cluster *cluster, const struct cluster_order *order)
{
    if (order->type == ORDER_RESET) return cluster->group->standing == STANDING_IN;
    return needs_commit(order) && (group_is_active(cluster->group) || cluster->group->is_applicant);
}

static bool gives_data_to_witness(const struct cluster *cluster, const struct cluster_order *order)
{
    const struct peer *named = node_id_is_none(&order->id) ? NULL : peers_find(cluster, &order->id);
    bool names_witness = named != NULL && named->is_witness;
    bool is_witness = cluster->options.is_witness;
    if (order->type == ORDER_ADD_SLOTS) return is_witness;
    if (order->type == ORDER_REPLICATE) return named != NULL && (is_witness || names_witness);
    if (order->type != ORDER_SET_SLOT) return false;
    return order->set_slot == SET_SLOT_IMPORTING ? is_witness : names_witness;
}

/* A standby may still close a slot, and take one that has no owner: both are repairs. */
static bool moves_slots(const struct cluster_order *order)
{
    if (order->type == ORDER_SET_SLOT)
        return !order->is_replicated && order->set_slot != SET_SLOT_STABLE;
    return order->type == ORDER_DEL_SLOTS || order->type == ORDER_FLUSH_SLOTS;
}

bool group_refuses_order(const struct cluster *cluster, const struct cluster_order *order,
                         struct cluster_answer *answer)
{
    bool is_import = order->type == ORDER_SET_SLOT && order->set_slot == SET_SLOT_IMPORTING;
    bool opens_slot =
        is_import || (order->type == ORDER_SET_SLOT && order->set_slot == SET_SLOT_MIGRATING);
    bool is_active = group_is_active(cluster->group);
    if (gives_data_to_witness(cluster, order))
        order_refuse(answer, "ERR A witness (cluster-voter-only) takes no slots and no replicas");
    else if (pair_refuses_writes(&cluster->group->pair) && moves_slots(order))
        order_refuse(answer, error_standby_slots);
    else if (opens_slot && !order->is_replicated && in_sync_copies(cluster) > 0)
        order_refuse(answer, "ERR Keys cannot move one by one while cluster-sync-copies is set. "
                             "Use CLUSTER MIGRATESLOTS");
    else if (is_import && !order->is_replicated && request_is_open(cluster, PURPOSE_PLACE))
        order_refuse(answer, error_becoming_replica);
    else if (is_active && order->type == ORDER_TAKE_SLOTS)
        order_refuse(answer, "ERR The cluster has switched to consensus mode");
    /* In consensus mode, ignore a SETSLOT NODE from the primary's stream: the metadata commit moves
     * the slot, and ends its migrating or importing state. */
    return answer->is_error || (is_active && order->type == ORDER_SET_SLOT &&
                                order->set_slot == SET_SLOT_NODE && order->is_replicated);
}

static enum order_progress advance(struct cluster *cluster, struct group_order *pending,
                                   struct cluster_answer *answer)
{
    enum cluster_order_type type = pending->order.type;
    if (cluster->group->standing != STANDING_IN || group_metadata(cluster) == NULL)
        return ORDER_WAITS;
    if (shape_is_order(&pending->order)) return shape_order_step(cluster, pending, answer);
    if (type == ORDER_SHARE || type == ORDER_NOTE_FILES)
        return sharing_order_step(cluster, pending, answer);
    if (type == ORDER_FORGET) return forget(cluster, pending, answer);
    if (type == ORDER_SET_SLOT) return set_slot_node(cluster, pending, answer);
    if (type == ORDER_DEL_SLOTS || type == ORDER_FLUSH_SLOTS)
        return delete_slots(cluster, pending, answer);
    if (type == ORDER_BUMP_EPOCH) return bump_epoch(cluster, pending, answer);
    if (type == ORDER_LIFT_MINIMUM) return lift_minimum(cluster, pending);
    if (type == ORDER_FAILOVER) return take_over(cluster, pending);
    if (cluster->me->is_witness && group_my_shard(cluster) == NULL) return ORDER_IS_DONE;
    if (group_my_shard(cluster) == NULL) return ORDER_WAITS;
    return type == ORDER_REPLICATE ? replicate(cluster, pending, answer)
                                   : add_slots(cluster, pending, answer);
}

/* Asks the voters whether they have newer metadata: a tool may have changed the cluster through
 * another node a moment ago. Returns true once this node has the newest version, or has waited for
 * NEWEST_MS. */
static bool has_newest(struct cluster *cluster, struct group_order *pending)
{
    const struct voter_config *config = group_config(cluster);
    if (pending->asked_ms == 0) {
        pending->asked_ms = cluster->now_ms;
        status_ask_voters(cluster, 0);
    }
    for (unsigned i = 0; i < config->count; i++) {
        const struct peer *voter = group_find_voter(cluster, &config->voters[i]);
        if (voter == cluster->me || group_peer_is_silent(cluster, voter)) continue;
        if (voter->group.waiting_ms != 0 || voter->group.version > group_version(cluster))
            return cluster->now_ms - pending->asked_ms >= NEWEST_MS;
    }
    return true;
}

static enum order_progress give_up_if_late(struct cluster *cluster, struct group_order *pending,
                                           struct cluster_answer *answer)
{
    bool is_in = group_is_active(cluster->group);
    if (!is_in || group_has_quorum(cluster)) pending->quorum_ms = cluster->now_ms;
    if (is_in && cluster->now_ms > pending->began_ms) status_ask_voters(cluster, TICK_MS);
    if (cluster->now_ms - pending->quorum_ms >= NO_QUORUM_MS) {
        if (pending->order.type == ORDER_FAILOVER && in_sync_copies(cluster) > 0) {
            cluster->group->consent_until_ms = 0;
        } else if (pending->order.type == ORDER_FAILOVER && peer_is_replica(cluster->me)) {
            group_abandon(cluster, "CLUSTER FAILOVER TAKEOVER was run without a quorum");
            return ORDER_IS_CLASSIC;
        }
        return REFUSE(answer, error_no_quorum);
    }
    if (cluster->now_ms - pending->began_ms < ORDER_TIMEOUT_MS) return ORDER_WAITS;
    return REFUSE(answer, error_node_silent);
}

/* Decides whether a pending order may go on in classic mode after consensus mode has ended. Orders
 * that would give slots a new owner are refused. The classic SETSLOT NODE does not ask the owner,
 * which may still have keys and a lease. The classic ADDSLOTS asks nobody, and another node may
 * have been waiting to add the same slots. */
static enum order_progress after_group(const struct cluster *cluster,
                                       const struct group_order *pending,
                                       struct cluster_answer *answer)
{
    const struct cluster_order *order = &pending->order;
    if (!pending->came_in_group) return ORDER_IS_CLASSIC;
    COVERAGE_MARK("addslots-outlives-group", order->type == ORDER_ADD_SLOTS);
    if (order->type == ORDER_ADD_SLOTS) return REFUSE(answer, error_consensus_ended);
    if (order->type != ORDER_SET_SLOT || order->slot >= SLOT_COUNT) return ORDER_IS_CLASSIC;
    const struct peer *owner = slot_owner(cluster, order->slot);
    if (owner != NULL && node_id_equal(&owner->id, &order->id)) return ORDER_IS_CLASSIC;
    COVERAGE_MARK("setslot-outlives-group", true);
    return REFUSE(answer, error_consensus_ended);
}

enum order_progress group_order_step(struct cluster *cluster, struct group_order *pending,
                                     struct cluster_answer *answer)
{
    if (pending->began_ms == 0) {
        pending->began_ms = pending->quorum_ms = cluster->now_ms;
        cluster->group->move.is_refused = false;
    }
    if (!group_takes_order(cluster, &pending->order)) return after_group(cluster, pending, answer);
    if (pending->order.type == ORDER_RESET) return reset(cluster, pending, answer);
    enum order_progress progress = advance(cluster, pending, answer);
    if (answer->is_error && !has_newest(cluster, pending)) {
        order_confirm(answer, "OK");
        return ORDER_WAITS;
    }
    if (progress == ORDER_WAITS) progress = give_up_if_late(cluster, pending, answer);
    if (progress != ORDER_WAITS) request_withdraw(cluster, PURPOSE_ORDER);
    return progress;
}
