/* Sets of hash slots, stored as bitmaps because the checks compare every node with every other. */
#include "tools/client/slots.h"

#include "base/ensure.h"

bool slot_set_has(const struct slot_bitmap *set, size_t slot)
{
    ensure(slot < SLOT_COUNT);
    return set->bits[slot / 8] >> slot % 8 & 1;
}

void slot_set_add(struct slot_bitmap *set, size_t slot)
{
    if (slot_set_has(set, slot)) return;
    set->bits[slot / 8] |= (uint8_t)(1u << slot % 8);
    ++set->count;
}

void slot_set_add_range(struct slot_bitmap *set, size_t first, size_t last)
{
    for (size_t slot = first; slot <= last; ++slot) slot_set_add(set, slot);
}

void slot_set_remove(struct slot_bitmap *set, size_t slot)
{
    if (!slot_set_has(set, slot)) return;
    set->bits[slot / 8] &= (uint8_t)~(1u << slot % 8);
    --set->count;
}

bool slot_set_find_range(const struct slot_bitmap *set, size_t from, struct slot_range *range)
{
    size_t slot = from;
    while (slot < SLOT_COUNT && !slot_set_has(set, slot)) ++slot;
    if (slot >= SLOT_COUNT) return false;
    range->first = slot;
    while (slot + 1 < SLOT_COUNT && slot_set_has(set, slot + 1)) ++slot;
    range->last = slot;
    return true;
}

void slot_set_print(const struct slot_bitmap *set, struct buffer *into)
{
    struct slot_range range;
    for (size_t from = 0; slot_set_find_range(set, from, &range); from = range.last + 1) {
        buffer_printf(into, "%s[%zu", from == 0 ? "" : ",", range.first);
        if (range.last > range.first) buffer_printf(into, "-%zu", range.last);
        buffer_append_byte(into, ']');
    }
}

void slot_set_print_plan(const struct slot_bitmap *set, struct buffer *into)
{
    struct slot_range range;
    for (size_t from = 0; slot_set_find_range(set, from, &range); from = range.last + 1)
        buffer_printf(into, "%s%zu-%zu", from == 0 ? "" : " ", range.first, range.last);
}

void slot_set_print_list(const struct slot_bitmap *set, struct buffer *into)
{
    const char *before = "";
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot) {
        if (!slot_set_has(set, slot)) continue;
        buffer_printf(into, "%s%zu", before, slot);
        before = ",";
    }
}
