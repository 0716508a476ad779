/* Events of the cluster core (base/event.h): it hands them to the node as effects. */
#include "cluster/state/rules.h"

static_assert(EVENT_ID_SIZE == NODE_ID_SIZE, "an event holds a whole node id");

void cluster_emit_event(struct cluster *cluster, const struct event *event)
{
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_EMIT);
    effect->needs_save = false; /* log the event even if nodes.conf cannot be saved */
    effect->event = event_copy(event);
}

struct event_node event_address(const struct address *address)
{
    return (struct event_node){ .host = address->ip, .port = address_port(address, false) };
}

struct event_node event_peer(const struct peer *peer)
{
    if (peer == NULL) return (struct event_node){ 0 };
    struct event_node node = event_address(&peer->address);
    node.id = peer->id.hex;
    node.is_primary = peer_is_primary(peer);
    return node;
}

struct event_slots event_slot_set(const struct slot_set *set)
{
    struct event_slots slots = { 0 };
    unsigned slot = 0, first, last;
    while (slot_set_next_range(set, &slot, &first, &last)) event_slots_add(&slots, first, last);
    return slots;
}
