/* Restores the MIGRATING and IMPORTING states of slots after a full sync. Parses the text that
 * aux_write.c writes, and gives the cluster core the SETSLOT commands that the replication stream
 * would have carried. */
#include "node/migrate/aux_read.h"

#include "cluster/view.h"
#include "node/bus/bus.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/repl/follow.h"

static bool parse_state(struct bytes text, struct cluster_order *order)
{
    if (text.size < NODE_ID_SIZE + 2) return false;
    size_t digits = text.size - NODE_ID_SIZE - 1;
    char sign = text.data[digits];
    int64_t slot;
    if (!number_parse(bytes_of(text.data, digits), &slot) || slot < 0 || slot >= SLOT_COUNT)
        return false;
    order->slot = (unsigned)slot;
    order->set_slot = sign == '<' ? SET_SLOT_IMPORTING : SET_SLOT_MIGRATING;
    return (sign == '<' || sign == '>') && node_id_parse(bytes_from(text, digits + 1), &order->id);
}

void slot_aux_apply_states(struct node *node)
{
    struct bytes states = buffer_bytes(&node->migrations->synced_states);
    node->follow->has_pending_aux = false;
    struct cluster_answer answer;
    struct cluster_order order = { .type = ORDER_SET_SLOT,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .set_slot = SET_SLOT_STABLE,
                                   .is_replicated = true };
    for (order.slot = 0; order.slot < SLOT_COUNT; order.slot++) {
        struct slot_view view;
        cluster_slot_view(node->cluster, order.slot, &view);
        if (view.state != SLOT_STABLE) bus_order(node, &order, &answer);
    }
    for (unsigned count = 0; count < SLOT_COUNT && states.size > 0; count++) {
        ptrdiff_t end = bytes_index_of(states, ',');
        if (end < 0 || !parse_state(bytes_of(states.data, (size_t)end), &order)) return;
        bus_order(node, &order, &answer);
        states = bytes_from(states, (size_t)end + 1);
    }
}
