/* The slots for which this node answers a request without keys, and their digest. */
#include "node/proxy/internal.h"

static uint64_t digest_of(const struct slot_set *slots)
{
    uint64_t digest = 0;
    for (unsigned first = 0, end = 0; first < SLOT_COUNT; first = end) {
        bool has_run = slot_set_has(slots, first);
        while (end < SLOT_COUNT && slot_set_has(slots, end) == has_run) end++;
        if (has_run) digest = slots_digest_add(digest, first, end);
    }
    return digest;
}

uint64_t permit_served_digest(const struct permit *permit)
{
    struct slot_set slots = { 0 };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (permit->verdicts[slot] == SLOT_SERVED) slot_set_add(&slots, slot);
    return digest_of(&slots);
}

/* A slot that leaves key by key still counts, since the gather's caller also asks its target. */
const struct owned_slots *owned_slots(struct node *node)
{
    const struct permit *permit = engine_permit(node->engine);
    struct owned_slots *owned = &node->proxy->owned;
    if (owned->is_known && owned->generation == permit->generation) return owned;
    *owned = (struct owned_slots){ .generation = permit->generation, .is_known = true };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint8_t verdict = permit->verdicts[slot];
        if (verdict == SLOT_SERVED || verdict == SLOT_MIGRATING_AWAY || verdict == SLOT_SHARD ||
            TEST_HOOK(verdict == SLOT_WAIT && node->proxy->plant == PROXY_PLANT_CONFIRMS_UNDECIDED))
            slot_set_add(&owned->slots, slot);
    }
    owned->digest = digest_of(&owned->slots);
    return owned;
}
