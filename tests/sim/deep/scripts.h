/* Scripts: histories that build one rare situation on purpose, whatever the seed draws.
 *
 * A script has a cluster of its own and is the only episode. No other history draws it, so a new
 * script changes no seed. tests/sim/deep/meson.build names the coverage mark that it must reach. */
#ifndef EIR_TESTS_DEEP_SCRIPTS_H
#define EIR_TESTS_DEEP_SCRIPTS_H

#include "faults.h"

struct script {
    struct fault fault;
    struct deep_options options; /* what differs from script_options' defaults */
    bool moves_in;               /* way_in.c plays this script, in its own cluster */
};

extern const struct script scripts[]; /* ends with a row without a name */

/* Returns the script with this name, or NULL. */
const struct script *script_find(const char *name);
struct deep_options script_options(const struct script *script, uint64_t seed,
                                   enum deep_trace trace);

/* Orders a rewrite, and waits until the node's AOF has a new base. */
void script_rewrite_aof(struct deep *deep, unsigned who);
/* Leaves only the first line of the last increment, as a power cut just after a rewrite may. */
void script_tear_increment(struct deep *deep, unsigned who);

#endif
