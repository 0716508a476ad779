/* What a node claims, as one bitmap for all packets that show it. cluster->owner is the truth, an
 * index a slot. A bitmap is drawn from it only when somebody wants one, because most nodes never
 * need those of the others: a claim that equals what is bound brings its own. */
#include "cluster/state/rules.h"

/* Every step of a reshard has every node go over all slots several times, and they lie in long
 * runs. Owners are all the same where they equal themselves shifted by one. */
unsigned slot_owner_run_end(const struct cluster *cluster, unsigned slot, unsigned limit)
{
    ensure(slot < limit && limit <= SLOT_COUNT);
    const unsigned stride = 128;
    const int16_t *owner = cluster->owner;
    unsigned end = slot + 1;
    while (end + stride <= limit && owner[end] == owner[slot] &&
           memcmp(owner + end - 1, owner + end, stride * sizeof(*owner)) == 0)
        end += stride;
    while (end < limit && owner[end] == owner[slot]) end++;
    return end;
}

struct slot_map *peer_slot_map(const struct cluster *cluster, struct peer *peer)
{
    if (peer->slots != NULL || peer->slot_count == 0) return peer->slots;
    struct slot_set set = { { 0 } };
    unsigned left = peer->slot_count;
    for (unsigned slot = 0, end; left > 0; slot = end) {
        end = slot_owner_run_end(cluster, slot, SLOT_COUNT);
        if (cluster->owner[slot] != (int16_t)peer->index) continue;
        slot_set_fill(&set, slot, end, true);
        left -= end - slot;
    }
    peer->slots = slot_map_create(&set);
    return peer->slots;
}

const struct slot_set *peer_slots(const struct cluster *cluster, struct peer *peer)
{
    return slot_map_set(peer_slot_map(cluster, peer));
}

void peer_share_slots(struct peer *peer, struct slot_map *map)
{
    if (peer->slots == map || peer->slot_count == 0) return;
    ensure(map != NULL);
    slot_map_destroy(peer->slots);
    peer->slots = slot_map_share(map);
}
