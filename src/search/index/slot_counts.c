/* A sorted array of slots and their counts. */
#include "search/index/slot_counts.h"

#include "base/digest.h"
#include "search/index/counted.h"
#include <string.h>

#define FEW_SLOTS 128
#define BITS_SIZE (SLOT_COUNT / 8)

static void flip_bit(struct slot_doc_counts *counts, uint32_t slot)
{
    if (counts->bits != NULL) counts->bits[slot / 8] ^= (uint8_t)(1u << slot % 8);
}

static void resize(struct slot_doc_counts *counts, uint32_t capacity, size_t *bytes)
{
    size_t size = sizeof(*counts->items);
    counts->items = counted_resize(bytes, counts->items, counts->capacity * size, capacity * size);
    bool had_bits = counts->capacity > FEW_SLOTS, has_bits = capacity > FEW_SLOTS;
    counts->capacity = capacity;
    counts->bits =
        counted_resize(bytes, counts->bits, had_bits ? BITS_SIZE : 0, has_bits ? BITS_SIZE : 0);
    if (had_bits || !has_bits) return;
    memset(counts->bits, 0, BITS_SIZE);
    for (uint32_t i = 0; i < counts->count; i++) flip_bit(counts, counts->items[i].slot);
}

static void shrink(struct slot_doc_counts *counts, size_t *bytes)
{
    if (counts->count <= counts->capacity / 4) resize(counts, 2 * counts->count, bytes);
}

void slot_docs_fini(struct slot_doc_counts *counts, size_t *bytes)
{
    counts->count = 0;
    resize(counts, 0, bytes);
}

/* Returns the place of the first slot that is not below this one. */
static uint32_t find(const struct slot_doc_counts *counts, uint32_t slot)
{
    if (counts->count == 0) return 0;
    /* A large index has documents in every slot of its shard's range. */
    uint32_t guess = slot - counts->items[0].slot;
    if (guess < counts->count && counts->items[guess].slot == slot) return guess;
    uint32_t low = 0, high = counts->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (counts->items[middle].slot < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void slot_docs_add(struct slot_doc_counts *counts, struct slot_docs docs, size_t *bytes)
{
    uint32_t at = find(counts, docs.slot);
    if (at == counts->count || counts->items[at].slot != docs.slot) {
        if (counts->count == counts->capacity) resize(counts, MAX(2 * counts->count, 1u), bytes);
        memmove(counts->items + at + 1, counts->items + at,
                (counts->count++ - at) * sizeof(*counts->items));
        counts->items[at] = (struct slot_docs){ docs.slot };
        flip_bit(counts, docs.slot);
    }
    counts->items[at].count += docs.count;
    counts->items[at].record_count += docs.record_count;
}

uint32_t slot_docs_take(struct slot_doc_counts *counts, struct slot_docs docs, size_t *bytes)
{
    uint32_t at = find(counts, docs.slot);
    if (at == counts->count || counts->items[at].slot != docs.slot) return 0;
    uint32_t count = MIN(docs.count, counts->items[at].count);
    counts->items[at].count -= count;
    counts->items[at].record_count -= docs.record_count;
    if (counts->items[at].count > 0) return count;
    flip_bit(counts, docs.slot);
    memmove(counts->items + at, counts->items + at + 1,
            (--counts->count - at) * sizeof(*counts->items));
    shrink(counts, bytes);
    return count;
}

void slot_docs_remove(struct slot_doc_counts *counts, const uint8_t *slots, size_t *bytes)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < counts->count; i++) {
        if (slot_docs_are_in(counts->items[i], slots))
            flip_bit(counts, counts->items[i].slot);
        else
            counts->items[kept++] = counts->items[i];
    }
    counts->count = kept;
    shrink(counts, bytes);
}

bool slot_docs_are_all_in(const struct slot_doc_counts *counts, const uint8_t *slots)
{
    uint8_t outside = 0;
    if (counts->bits != NULL)
        for (size_t i = 0; i < BITS_SIZE; i++) outside |= counts->bits[i] & ~slots[i];
    else
        for (uint32_t i = 0; i < counts->count; i++)
            outside |= !slot_docs_are_in(counts->items[i], slots);
    return outside == 0;
}
