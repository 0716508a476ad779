/* How many slots should go from which primary to which. Pure. */
#ifndef EIR_TOOLS_CLUSTER_BALANCE_H
#define EIR_TOOLS_CLUSTER_BALANCE_H

#include "tools/client/slots.h"

struct share {
    size_t slot_count; /* that the primary has */
    double weight;     /* 0: it shall have none */
};

struct transfer {
    size_t from; /* indexes of shares */
    size_t to;
    size_t slot_count;
};

struct transfers {
    struct transfer *items; /* owned */
    size_t count;
};

/* How far a primary is from its part, in percent of what it has. INFINITY: it has none, and should.
 */
double balance_error(const struct share *share, double total_weight);
/* Transfers after which every primary has its part of all slots, by weight: the neediest first.
 * `total_weight` is the sum and above 0. */
void balance_plan(const struct share *shares, size_t count, double total_weight,
                  struct transfers *transfers);
void transfers_fini(struct transfers *transfers);

/* Divides `wanted` slots among sources by what they have: into `taken`, one number a source. All of
 * them are found if the sources have so many. */
void balance_take(const size_t *slot_counts, size_t count, size_t wanted, size_t *taken);

#endif
