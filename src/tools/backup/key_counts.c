/* Counts keys by database and slot. The cells are sparse, since a file may name any number of
 * databases. */
#include "tools/backup/key_counts.h"

#include "base/ensure.h"
#include "tools/backup/manifest.h"

struct key_cell {
    uint32_t database, slot;
    uint64_t count;
};

void key_counts_add(struct key_counts *counts, uint32_t database, unsigned slot)
{
    ensure(slot < SLOT_COUNT);
    uint64_t place = (uint64_t)database * SLOT_COUNT + slot;
    uintptr_t number = (uintptr_t)number_map_find(&counts->by_place, place);
    if (number == 0) {
        struct key_cell cell = { .database = database, .slot = slot };
        buffer_append(&counts->cells, bytes_of(&cell, sizeof(cell)));
        number = counts->cells.size / sizeof(cell);
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the map's value is a number here */
        number_map_put(&counts->by_place, place, (void *)number);
    }
    struct key_cell *cells = (void *)counts->cells.data;
    cells[number - 1].count++;
}

uint64_t key_counts_sum(const struct key_counts *counts, struct key_scope scope)
{
    const struct key_cell *cells = (const void *)counts->cells.data;
    uint64_t sum = 0;
    for (size_t i = 0; i < counts->cells.size / sizeof(*cells); i++)
        if ((scope.database == ALL_DATABASES || scope.database == cells[i].database) &&
            (scope.slots == NULL || slot_set_has(scope.slots, cells[i].slot)))
            sum += cells[i].count;
    return sum;
}

void key_counts_fini(struct key_counts *counts)
{
    buffer_fini(&counts->cells);
    number_map_fini(&counts->by_place);
}
