/* An exact search for a way to put items into bins, for when a greedy packing has failed. */
#ifndef EIR_BASE_BIN_PACKING_H
#define EIR_BASE_BIN_PACKING_H

#include "base/units.h"

struct bin_item {
    uint64_t size;
    size_t home; /* the bin that has it now */
    size_t bin;  /* the result */
};

struct bin_packing {
    struct bin_item *items; /* borrowed; the largest first */
    size_t item_count;
    const uint64_t *rooms; /* borrowed; of each bin */
    size_t bin_count;
};

/* Gives each item a bin, so that no bin has more than its room. It prefers to leave items at home,
 * the largest first. False: there is no way, or a fixed number of steps has found none. */
bool bin_packing_search(const struct bin_packing *packing);

#endif
