/* How many documents and records an index has in each slot. Only slots that have some take memory,
 * since a shard may have thousands of small indexes. */
#ifndef EIR_SEARCH_INDEX_SLOT_COUNTS_H
#define EIR_SEARCH_INDEX_SLOT_COUNTS_H

#include "base/units.h"

struct slot_docs {
    uint32_t slot, count;
    uint64_t record_count;
};

/* All zero is empty. `bytes` is the sum that counts the memory (counted.h). */
struct slot_doc_counts {
    struct slot_docs *items; /* owned; by rising slots */
    uint32_t count, capacity;
    uint8_t *bits; /* owned; one for each slot that is among the items. NULL while those are few */
};

void slot_docs_fini(struct slot_doc_counts *counts, size_t *bytes);
void slot_docs_add(struct slot_doc_counts *counts, struct slot_docs docs, size_t *bytes);
/* Subtracts up to so many documents, and returns how many that were. */
uint32_t slot_docs_take(struct slot_doc_counts *counts, struct slot_docs docs, size_t *bytes);
/* Removes the slots whose bits are set. */
void slot_docs_remove(struct slot_doc_counts *counts, const uint8_t *slots, size_t *bytes);

/* Whether the bits of all its slots are set. Every query in a cluster asks that. */
bool slot_docs_are_all_in(const struct slot_doc_counts *counts, const uint8_t *slots);

static inline bool slot_docs_are_in(struct slot_docs docs, const uint8_t *slots)
{
    return slots[docs.slot / 8] >> docs.slot % 8 & 1;
}

#endif
