/* Planning how many slots move between which primaries. Pure functions. */
#ifndef EIR_TOOLS_CLUSTER_BALANCE_H
#define EIR_TOOLS_CLUSTER_BALANCE_H

#include "tools/client/slots.h"

struct slot_share {
    size_t slot_count; /* slots that the primary has now */
    double weight;     /* the primary's relative share of the slots; 0: it gives all away */
};

struct balance_move {
    size_t from; /* the primary that gives up the slots, as an index in the array of primaries */
    size_t to;
    size_t slot_count;
};

struct transfers {
    struct balance_move *items; /* owned; an array of `count` slot moves */
    size_t count;
};

/* A primary's deviation from its share, in percent of its current slots. INFINITY if it has no
 * slots but should have some. */
double balance_error(const struct slot_share *share, double total_weight);
/* Plans the transfers that give every primary its weighted share, largest deficit first.
 * `total_weight` is the sum of the weights and must be positive. */
void balance_plan(const struct slot_share *shares, size_t count, double total_weight,
                  struct transfers *transfers);
void transfers_fini(struct transfers *transfers);

/* Divides `wanted` slots among the sources in proportion to their slot counts, one entry of `taken`
 * per source. The entries sum to `wanted` if the sources have that many. */
void balance_take(const size_t *slot_counts, size_t count, size_t wanted, size_t *taken);

#endif
