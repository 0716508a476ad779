/* What an operator asks: the CLUSTER sub-commands that change something. One function an order;
 * each refuses with the text of the running Valkey before it touches anything. */
#include "cluster/orders.h"

#include "base/error_text.h"
#include "cluster/failover_request.h"
#include "cluster/group/group.h"
#include "cluster/placement/rules.h"

#include <arpa/inet.h>

#define BUS_PORT_ABOVE_CLIENT 10000

#define refuse  order_refuse
#define confirm order_confirm

/* A node under its real id, or NULL. */
static struct peer *known_node(const struct cluster *cluster, const struct node_id *id)
{
    struct peer *peer = peers_find(cluster, id);
    ensure(peer == NULL || !peer->is_removed);
    return peer == NULL || (peer->flags & NODE_HANDSHAKE) ? NULL : peer;
}

/* True, and refused, when a lock of a formation forbids placing this node by hand. */
static bool is_locked(struct cluster *cluster, struct cluster_answer *answer)
{
    const char *why = formation_on_manual_order(cluster);
    if (why == NULL) return false;
    ensure(why[0] != 0);
    refuse(answer, "%s", why);
    return true;
}

/* --- nodes --- */

static bool ip_normalize(struct address *address)
{
    char text[ADDRESS_IP_SIZE];
    uint8_t binary[16];
    ensure(sizeof(text) >= INET6_ADDRSTRLEN);
    memcpy(text, address->ip, sizeof(text));
    text[sizeof(text) - 1] = 0;
    int family = strchr(text, ':') != NULL ? AF_INET6 : AF_INET;
    if (inet_pton(family, text, binary) != 1) return false;
    memset(address->ip, 0, sizeof(address->ip));
    return inet_ntop(family, binary, address->ip, sizeof(address->ip)) != NULL;
}

static void order_meet(struct cluster *cluster, const struct cluster_order *order,
                       struct cluster_answer *answer)
{
    struct address address = order->address;
    if (address.bus_port == 0) address.bus_port = (uint16_t)(address.port + BUS_PORT_ABOVE_CLIENT);
    if (address.port == 0 || !ip_normalize(&address)) {
        refuse(answer, "ERR Invalid node address specified: %.45s:%u", order->address.ip,
               (unsigned)order->address.port);
        return;
    }
    ensure(address.ip[0] != 0);
    cluster_emit(cluster, EVENT_MEET_ORDERED, .node = event_address(&address));
    handshake_start(cluster, &address, NODE_MEET);
}

static void order_forget(struct cluster *cluster, const struct cluster_order *order,
                         struct cluster_answer *answer)
{
    struct peer *peer = peers_find(cluster, &order->id);
    if (peer == NULL) {
        /* Another node's pings were faster than valkey-cli, which tells every node. */
        if (ban_has(cluster, &order->id)) return;
        refuse(answer, "ERR Unknown node " ID_FORMAT, ID_TEXT(order->id));
    } else if (peer == cluster->me) {
        refuse(answer, "ERR I tried hard but I can't forget myself...");
    } else if (peer == cluster->me->primary) {
        refuse(answer, "ERR Can't forget my master!");
    } else {
        ensure(!peer->is_removed);
        cluster_emit(cluster, EVENT_FORGET_ORDERED, .node = event_peer(peer));
        ban_add(cluster, &peer->id, cluster->options.blacklist_ttl_ms);
        peer_forget(cluster, peer);
        tombstone_put(cluster, &order->id);
    }
}

static void detach(struct cluster *cluster)
{
    if (peer_is_primary(cluster->me)) return;
    /* Alone in a shard of its own, without data. */
    prng_hex(&cluster->prng, cluster->me->shard_id.hex, NODE_ID_SIZE);
    role_lead(cluster);
    ensure(peer_is_primary(cluster->me));
    effects_add(cluster, CLUSTER_FLUSH);
}

static void order_replicate(struct cluster *cluster, const struct cluster_order *order,
                            struct cluster_answer *answer)
{
    if (node_id_is_none(&order->id)) {
        if (!is_locked(cluster, answer)) detach(cluster);
        return;
    }
    struct peer *me = cluster->me;
    struct peer *primary = known_node(cluster, &order->id);
    if (primary == NULL) {
        refuse(answer, "ERR Unknown node " ID_FORMAT, ID_TEXT(order->id));
    } else if (primary == me) {
        refuse(answer, "ERR Can't replicate myself");
    } else if (peer_is_replica(primary)) {
        refuse(answer, "ERR I can only replicate a master, not a replica.");
    } else if (peer_is_primary(me) && (me->slot_count > 0 || order->has_keys)) {
        refuse(answer, "ERR To set a master the node must be empty and without assigned slots.");
    } else if (!is_locked(cluster, answer) && me->primary != primary) {
        role_follow(cluster, primary, EVENT_FOLLOWS_BY_COMMAND);
        ensure(me->primary == primary);
    }
}

/* --- slots --- */

static void order_add_slots(struct cluster *cluster, const struct cluster_order *order,
                            struct cluster_answer *answer)
{
    ensure(order->slots != NULL);
    unsigned slot = 0, first, last;
    while (slot_set_next_range(order->slots, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++)
            if (slot_owner(cluster, at) != NULL) {
                refuse(answer, "ERR Slot %u is already busy", at);
                return;
            }
    if (peer_is_replica(cluster->me)) {
        /* Valkey says OK here, and then claims nothing. */
        refuse(answer, "ERR Please use ADDSLOTS only with masters.");
        return;
    }
    if (is_locked(cluster, answer)) return;
    slot = 0;
    while (slot_set_next_range(order->slots, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++) {
            move_clear(cluster, at); /* it need not be imported any more */
            slot_bind(cluster, at, cluster->me);
        }
    cluster_save_first(cluster); /* before the first write to them */
}

static void order_del_slots(struct cluster *cluster, const struct cluster_order *order,
                            struct cluster_answer *answer)
{
    ensure(order->slots != NULL);
    unsigned slot = 0, first, last;
    while (slot_set_next_range(order->slots, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++)
            if (slot_owner(cluster, at) == NULL) {
                refuse(answer, "ERR Slot %u is already unassigned", at);
                return;
            }
    slot = 0;
    while (slot_set_next_range(order->slots, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++) slot_bind(cluster, at, NULL);
    cluster_save_later(cluster);
}

static void order_flush_slots(struct cluster *cluster, const struct cluster_order *order,
                              struct cluster_answer *answer)
{
    if (order->has_keys) {
        refuse(answer, "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
        return;
    }
    slots_unbind_all(cluster, cluster->me);
    ensure(cluster->me->slot_count == 0);
    cluster_save_later(cluster);
}

/* --- SETSLOT --- */

static void set_slot_migrating(struct cluster *cluster, const struct cluster_order *order,
                               struct cluster_answer *answer)
{
    if (slot_owner(cluster, order->slot) != peer_shard_primary(cluster->me)) {
        refuse(answer, "ERR I'm not the owner of hash slot %u", order->slot);
        return;
    }
    struct peer *target = known_node(cluster, &order->id);
    if (target == NULL) {
        refuse(answer, "ERR I don't know about node " ID_FORMAT, ID_TEXT(order->id));
    } else if (target == cluster->me) {
        refuse(answer, "ERR Target node is myself");
    } else if (peer_is_replica(target)) {
        refuse(answer, "ERR Target node is not a master");
    } else {
        move_set(cluster, order->slot, SLOT_MIGRATING, target);
        ensure(move_find(cluster, order->slot) != NULL);
    }
}

static void set_slot_importing(struct cluster *cluster, const struct cluster_order *order,
                               struct cluster_answer *answer)
{
    if (slot_owner(cluster, order->slot) == peer_shard_primary(cluster->me)) {
        refuse(answer, "ERR I'm already the owner of hash slot %u", order->slot);
        return;
    }
    struct peer *source = known_node(cluster, &order->id);
    if (source == NULL) {
        refuse(answer, "ERR I don't know about node " ID_FORMAT, ID_TEXT(order->id));
    } else if (source == cluster->me) {
        refuse(answer, "ERR Target node is myself");
    } else if (peer_is_replica(source)) {
        refuse(answer, "ERR Target node is not a master");
    } else {
        move_set(cluster, order->slot, SLOT_IMPORTING, source);
        ensure(move_find(cluster, order->slot) != NULL);
    }
}

/* The shard gave its last slot away by hand. */
static void leave_empty_shard(struct cluster *cluster, struct peer *owner)
{
    if (cluster->me->slot_count > 0 || !peer_is_primary(cluster->me)) return;
    if (!cluster->options.allow_replica_migration || !peer_is_primary(owner)) return;
    ensure(owner != cluster->me);
    role_follow(cluster, owner, EVENT_FOLLOWS_LAST_SLOT);
}

static void set_slot_owner(struct cluster *cluster, unsigned slot, struct peer *owner)
{
    struct peer *me = cluster->me;
    bool was_mine = slot_owner(cluster, slot) == me;
    const struct slot_move *move = move_find(cluster, slot);
    bool was_importing = move != NULL && move->state == SLOT_IMPORTING;
    if (was_importing && owner == peer_shard_primary(me)) {
        cluster->last_import.slot = slot;
        cluster->last_import.source = move->partner->id;
        cluster->last_import.shard = move->partner->shard_id;
        cluster->last_import.taken_ms = cluster->now_ms;
    }
    move_clear(cluster, slot);
    slot_bind(cluster, slot, owner);
    ensure(slot_owner(cluster, slot) == owner);
    if (owner == me && (was_importing || !was_mine)) {
        /* Mine by an order, without consent: an epoch above all others says so. */
        if (!epochs_bump(cluster)) cluster_save_first(cluster);
        cluster->pong_to_all = true;
    } else if (was_mine && owner != me) {
        cluster_save_first(cluster);
        leave_empty_shard(cluster, owner);
    } else {
        cluster_save_later(cluster);
    }
}

/* The operator gives this node one slot, not its whole shard back: an epoch is about whose winner
 * is unknown. In a cluster that is down the command is a repair, and is obeyed. */
static bool may_outbid_successor(struct cluster *cluster)
{
    if (!cluster->is_ok || epochs_may_rise(cluster)) return false;
    PEERS_EACH(cluster, peer) if (peer->config_epoch >= cluster->current_epoch) return false;
    return true;
}

static void set_slot_node(struct cluster *cluster, const struct cluster_order *order,
                          struct cluster_answer *answer)
{
    struct peer *owner = known_node(cluster, &order->id);
    if (owner == NULL) {
        refuse(answer, "ERR Unknown node " ID_FORMAT, ID_TEXT(order->id));
        return;
    }
    if (peer_is_replica(owner)) {
        refuse(answer, "ERR Target node is not a master");
        return;
    }
    bool is_mine = slot_owner(cluster, order->slot) == cluster->me;
    if (is_mine && owner != cluster->me && order->slot_has_keys) {
        refuse(answer,
               "ERR Can't assign hashslot %u to a different node while I still hold keys for "
               "this hash slot.",
               order->slot);
        return;
    }
    if (owner == cluster->me && !is_mine && may_outbid_successor(cluster)) {
        refuse(answer, error_order_no_lease);
        return;
    }
    ensure(order->slot < SLOT_COUNT);
    /* Tools tell every primary of a slot's new owner, a witness too. */
    bool is_only_told = cluster->options.is_witness && owner != cluster->me;
    if (!is_only_told && is_locked(cluster, answer)) return;
    set_slot_owner(cluster, order->slot, owner);
}

static void order_set_slot(struct cluster *cluster, const struct cluster_order *order,
                           struct cluster_answer *answer)
{
    if (order->slot >= SLOT_COUNT) {
        refuse(answer, "ERR Invalid or out of range slot");
        return;
    }
    if (peer_is_replica(cluster->me) && !order->is_replicated) {
        refuse(answer, "ERR Please use SETSLOT only with masters.");
        return;
    }
    ensure(order->set_slot <= SET_SLOT_NODE);
    switch (order->set_slot) {
    case SET_SLOT_MIGRATING: set_slot_migrating(cluster, order, answer); break;
    case SET_SLOT_IMPORTING: set_slot_importing(cluster, order, answer); break;
    case SET_SLOT_STABLE: move_clear(cluster, order->slot); break;
    case SET_SLOT_NODE: set_slot_node(cluster, order, answer); break;
    }
}

/* Without consent, as Valkey does it: where an end or the voters cannot do better (transfer.c). */
static void order_take_slots(struct cluster *cluster, const struct cluster_order *order,
                             struct cluster_answer *answer)
{
    ensure(order->slots != NULL && peer_is_primary(cluster->me));
    if (is_locked(cluster, answer)) return;
    unsigned slot = 0, first, last;
    while (slot_set_next_range(order->slots, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++) slot_bind(cluster, at, cluster->me);
    cluster->current_epoch = MAX(epochs_highest(cluster), order->epoch) + 1;
    epochs_adopt(cluster);
    cluster->pong_to_all = true;
}

/* --- epochs --- */

static void order_set_config_epoch(struct cluster *cluster, const struct cluster_order *order,
                                   struct cluster_answer *answer)
{
    struct peer *me = cluster->me;
    if (cluster->peer_count > 1) {
        refuse(answer, "ERR The user can assign a config epoch only when the node does not know "
                       "any other node.");
        return;
    }
    if (me->config_epoch != 0) {
        refuse(answer, "ERR Node config epoch is already non-zero");
        return;
    }
    if (is_locked(cluster, answer)) return;
    me->config_epoch = order->epoch;
    if (cluster->current_epoch < order->epoch) cluster->current_epoch = order->epoch;
    ensure(cluster->current_epoch >= me->config_epoch);
    cluster_save_first(cluster);
    cluster_changed(cluster);
}

static void order_bump_epoch(struct cluster *cluster, const struct cluster_order *order,
                             struct cluster_answer *answer)
{
    ensure(order->type == ORDER_BUMP_EPOCH);
    bool is_new = epochs_bump(cluster);
    /* If an owner crashed with its epoch unknown, a replica would be elected with the same one. */
    cluster->pong_to_all |= is_new && peer_is_owner(cluster->me) && !IS_CLASSIC(cluster);
    confirm(answer, "%s %llu", is_new ? "BUMPED" : "STILL",
            (unsigned long long)cluster->me->config_epoch);
}

/* --- the whole node --- */

static void reset_identity(struct cluster *cluster, bool is_hard)
{
    struct peer *me = cluster->me;
    ensure(cluster->peer_count == 1);
    if (is_hard) {
        cluster->current_epoch = 0;
        cluster->last_vote_epoch = 0;
        me->config_epoch = 0;
        prng_hex(&cluster->prng, me->shard_id.hex, NODE_ID_SIZE);
    }
    /* Epochs fall and locks are dropped only together with the id: nobody may hear of them under
     * the old one. */
    if (is_hard || formation_needs_new_id(cluster)) {
        struct node_id id;
        prng_hex(&cluster->prng, id.hex, NODE_ID_SIZE);
        cluster_emit(cluster, EVENT_RESET_ID_CHANGED, .cause = is_hard ? "hard reset" : "reset",
                     .name = bytes_of(id.hex, NODE_ID_SIZE),
                     .other_name = bytes_of(me->id.hex, NODE_ID_SIZE));
        peers_rename(cluster, me, &id);
    }
    cluster->cluster_id = 0;
}

static void order_reset(struct cluster *cluster, const struct cluster_order *order,
                        struct cluster_answer *answer)
{
    if (peer_is_primary(cluster->me) && order->has_keys) {
        refuse(answer, "ERR CLUSTER RESET can't be called with master nodes containing keys");
        return;
    }
    cluster_emit(cluster, EVENT_RESET);
    bool was_member = formation_is_member(cluster);
    group_reset(cluster);
    detach(cluster);
    slots_unbind_all(cluster, cluster->me);
    moves_clear(cluster);
    while (cluster->peer_count > 1) peer_forget(cluster, cluster->peers[cluster->peer_count - 1]);
    tombstones_clear(cluster);
    losses_clear(cluster);
    cluster->had_slots_at_start = false;
    cluster->is_in_minority = false;
    cluster->minority_ms = 0;
    reset_identity(cluster, order->is_hard);
    cluster_save_first(cluster);
    formation_on_reset(cluster, was_member);
    ensure(cluster->me->slot_count == 0);
    cluster_changed(cluster);
}

static void order_save_config(struct cluster *cluster, const struct cluster_order *order,
                              struct cluster_answer *answer)
{
    ensure(order->type == ORDER_SAVE_CONFIG && !answer->is_error);
    cluster_save_first(cluster);
}

static void order_failover(struct cluster *cluster, const struct cluster_order *order,
                           struct cluster_answer *answer)
{
    ensure(order->failover <= FAILOVER_TAKEOVER);
    if (node_id_is_none(&order->id)) manual_on_order(cluster, order, answer);
    else failover_request_send(cluster, order, answer);
}

static void order_serve_empty(struct cluster *cluster, const struct cluster_order *order,
                              struct cluster_answer *answer)
{
    ensure(order->type == ORDER_SERVE_EMPTY);
    group_on_serve_empty(cluster, answer);
}

static void order_abandon(struct cluster *cluster, const struct cluster_order *order,
                          struct cluster_answer *answer)
{
    ensure(order->type == ORDER_ABANDON);
    if (!group_abandon(cluster, "CLUSTER ABANDON was run"))
        refuse(answer, "ERR This node is not in consensus mode");
}

static void order_for_planner(struct cluster *cluster, const struct cluster_order *order,
                              struct cluster_answer *answer)
{
    ensure(order->type >= ORDER_SCALE);
    order_refuse(answer, "ERR This command needs consensus mode, which is off: %s",
                 group_classic_reason(cluster));
}

static void order_transfer(struct cluster *cluster, const struct cluster_order *order,
                           struct cluster_answer *answer)
{
    cluster->mode->begin_transfer(cluster, order);
}

static void order_share(struct cluster *cluster, const struct cluster_order *order,
                        struct cluster_answer *answer)
{
    order_refuse(answer, "ERR Consensus mode has ended. The command may have taken effect");
}

static void order_acknowledge_loss(struct cluster *cluster, const struct cluster_order *order,
                                   struct cluster_answer *answer)
{
    losses_acknowledge(cluster);
}

static void order_note_copied(struct cluster *cluster, const struct cluster_order *order,
                              struct cluster_answer *answer)
{
    losses_on_copied(cluster, order->since_wall_ms);
}

static void order_note_rollback(struct cluster *cluster, const struct cluster_order *order,
                                struct cluster_answer *answer)
{
    losses_record_rollback(cluster, order->offset);
}

static void (*const handlers[])(struct cluster *, const struct cluster_order *,
                                struct cluster_answer *) = {
    [ORDER_MEET] = order_meet,
    [ORDER_FORGET] = order_forget,
    [ORDER_REPLICATE] = order_replicate,
    [ORDER_FAILOVER] = order_failover,
    [ORDER_ADD_SLOTS] = order_add_slots,
    [ORDER_DEL_SLOTS] = order_del_slots,
    [ORDER_FLUSH_SLOTS] = order_flush_slots,
    [ORDER_SET_SLOT] = order_set_slot,
    [ORDER_SET_CONFIG_EPOCH] = order_set_config_epoch,
    [ORDER_BUMP_EPOCH] = order_bump_epoch,
    [ORDER_RESET] = order_reset,
    [ORDER_SAVE_CONFIG] = order_save_config,
    [ORDER_SERVE_EMPTY] = order_serve_empty,
    [ORDER_TAKE_SLOTS] = order_take_slots,
    [ORDER_GRANT_SLOTS] = order_transfer,
    [ORDER_CLAIM_SLOTS] = order_transfer,
    [ORDER_ABANDON] = order_abandon,
    [ORDER_SCALE] = order_for_planner,
    [ORDER_DRAIN] = order_for_planner,
    [ORDER_UNDRAIN] = order_for_planner,
    [ORDER_PAUSE_PLAN] = order_for_planner,
    [ORDER_PIN] = order_for_planner,
    [ORDER_UNPIN] = order_for_planner,
    [ORDER_SURVEY] = order_for_planner,
    [ORDER_SHARE] = order_share,
    [ORDER_NOTE_FILES] = order_share,
    [ORDER_SET_IN_SYNC] = group_on_in_sync_order,
    [ORDER_ACKNOWLEDGE_LOSS] = order_acknowledge_loss,
    [ORDER_NOTE_COPIED] = order_note_copied,
    [ORDER_NOTE_ROLLBACK] = order_note_rollback,
    [ORDER_RECOVER] = order_recover,
    [ORDER_LIFT_MINIMUM] = order_for_planner,
};

/* A reshard tells every node of every slot, one after the other. Only the two primaries that it
 * concerns must have that on disk before they answer: the others would learn it again. */
bool order_is_mere_news(const struct cluster *cluster, const struct cluster_order *order)
{
    if (order->type != ORDER_SET_SLOT || order->slot >= SLOT_COUNT) return false;
    if (order->is_replicated) return true;
    const struct peer *owner = slot_owner(cluster, order->slot);
    return order->set_slot == SET_SLOT_NODE && owner != NULL && owner != cluster->me &&
           move_find(cluster, order->slot) == NULL;
}

void local_order(struct cluster *cluster, const struct cluster_order *order,
                 struct cluster_answer *answer)
{
    ensure((size_t)order->type < COUNT_OF(handlers));
    handlers[order->type](cluster, order, answer);
}
