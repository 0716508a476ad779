/* Orders to the cluster core: reading their arguments, giving them, and replying. */
#include "admin/cluster_orders.h"

#include "cluster/view.h"
#include "node/bus/bus.h"
#include "node/bus/pending_orders.h"
#include "node/core/data.h"
#include "node/core/state.h"
#include "node/repl/replication.h"

struct cluster_order order_of(const struct call *call, enum cluster_order_type type)
{
    return (struct cluster_order){ .type = type, .now_ms = call->now_ms, .wall_ms = call->wall_ms };
}

bool try_order(struct call *call, struct cluster_order *order, struct cluster_answer *answer)
{
    struct node *node = node_of(call);
    order->ticket = pending_order_begin(call, answer);
    bus_order(node, order, answer);
    pending_order_end(call);
    /* Do not perform the replication effects now if the command came from this node's primary. Such
     * a command runs from within the replication core, which must not be re-entered. */
    if (call->session->kind != SESSION_PRIMARY) repl_perform(node);
    if (answer->is_pending) return false;
    if (answer->is_error) reply_error(call, answer->text);
    return !answer->is_error;
}

void give_order(struct call *call, struct cluster_order *order)
{
    struct cluster_answer answer;
    if (try_order(call, order, &answer)) reply_simple(call, answer.text);
}

bool call_slot(struct call *call, uint32_t index, unsigned *slot)
{
    int64_t value;
    if (!number_parse(call_arg(call, index), &value) || value < 0 || value >= SLOT_COUNT) {
        reply_error(call, "ERR Invalid or out of range slot");
        return false;
    }
    *slot = (unsigned)value;
    return true;
}

void refuse_node(struct call *call, uint32_t index)
{
    struct bytes text = call_arg(call, index);
    reply_error_format(call, "ERR Unknown node %.*s", (int)text.size, text.data);
}

bool call_node_id(struct call *call, uint32_t index, struct node_id *id)
{
    const struct node *node = node_of(call);
    bool is_id = node_id_parse(call_arg(call, index), id);
    if (is_id && cluster_peer_find(node->cluster, id) >= 0) return true;
    refuse_node(call, index);
    return false;
}

/* Parses the command's arguments into `slots`: single slots, or with `is_range` pairs of a first
 * and a last slot. No slot may be named twice. */
static bool collect_slots(struct call *call, bool is_range, struct slot_set *slots)
{
    memset(slots, 0, sizeof(*slots));
    for (uint32_t at = 2; at < call->argc; at += is_range ? 2 : 1) {
        unsigned first;
        unsigned last;
        if (!call_slot(call, at, &first)) return false;
        last = first;
        if (is_range && !call_slot(call, at + 1, &last)) return false;
        if (first > last) {
            reply_error_format(call, "ERR start slot number %u is greater than end slot number %u",
                               first, last);
            return false;
        }
        for (unsigned slot = first; slot <= last; slot++) {
            if (slot_set_has(slots, slot)) {
                reply_error_format(call, "ERR Slot %u specified multiple times", slot);
                return false;
            }
            slot_set_add(slots, slot);
        }
    }
    return true;
}

/* With cluster-sync-copies, refuses to unassign a slot in which this node has keys. Another primary
 * could then take the slot with ADDSLOTS and serve it empty, which would lose acknowledged
 * synchronous writes. */
static bool refuses_to_give_up(struct call *call, const struct slot_set *slots)
{
    const struct node *node = node_of(call);
    if (engine_permit(node->engine)->sync <= SYNC_OFF) return false;
    const int16_t *owners = cluster_slot_owners(node->cluster);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(slots, slot) || owners[slot] != 0) continue;
        if (data_slot_key_count(node, slot) == 0) continue;
        reply_error_format(call,
                           "ERR Slot %u has keys, and cluster-sync-copies is set. Use CLUSTER "
                           "MIGRATESLOTS, or delete them by CLUSTER FLUSHSLOT",
                           slot);
        return true;
    }
    return false;
}

void change_slots(struct call *call, enum cluster_order_type type, bool is_range)
{
    if (is_range && call->argc % 2 != 0) {
        reply_wrong_arity(call);
        return;
    }
    struct slot_set slots;
    if (!collect_slots(call, is_range, &slots)) return;
    if (type == ORDER_DEL_SLOTS && refuses_to_give_up(call, &slots)) return;
    struct cluster_order order = order_of(call, type);
    order.slots = &slots;
    give_order(call, &order);
}
