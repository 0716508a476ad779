/* The number of a backup's keys, for each database and slot that has any. */
#ifndef EIR_TOOLS_BACKUP_KEY_COUNTS_H
#define EIR_TOOLS_BACKUP_KEY_COUNTS_H

#include "base/buffer.h"
#include "base/number_map.h"

struct slot_bitmap;

#define ALL_DATABASES (-1)

/* A part of a cluster's keys. */
struct key_scope {
    int64_t database;                /* or ALL_DATABASES */
    const struct slot_bitmap *slots; /* borrowed; NULL: all */
};

/* A zeroed struct has no keys. */
struct key_counts {
    struct buffer cells;
    struct number_map by_place; /* a cell's index plus 1 */
};

void key_counts_add(struct key_counts *counts, uint32_t database, unsigned slot);
uint64_t key_counts_sum(const struct key_counts *counts, struct key_scope scope);
void key_counts_fini(struct key_counts *counts);

#endif
