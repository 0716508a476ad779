/* Scripts: simulator runs that build one rare situation on purpose, with any seed.
 *
 * A script runs on its own cluster, without other faults. Random runs never choose a script, so
 * adding one does not change what any seed does. tests/sim/deep/meson.build names the coverage mark
 * that each script must reach. */
#ifndef EIR_TESTS_DEEP_SCRIPTS_H
#define EIR_TESTS_DEEP_SCRIPTS_H

#include "faults.h"

struct script {
    struct fault fault;
    /* The scenario's simulator options, where they differ from the defaults in script_options. */
    struct deep_options options;
    /* True if the scenario imports a server's data into a cluster. way_in.c runs such a scenario,
     * and builds the cluster itself. */
    bool moves_in;
};

extern const struct script scripts[]; /* all scripted scenarios; a row without a name ends them */

/* Returns the script with this name, or NULL. */
const struct script *script_find(const char *name);
struct deep_options script_options(const struct script *script, uint64_t seed,
                                   enum deep_trace trace);

/* Starts an AOF rewrite at the node, and waits until its AOF has a new base file. */
void script_rewrite_aof(struct deep *deep, unsigned who);
/* Truncates the node's last incremental AOF file to its first line, as a power cut just after a
 * rewrite may do. */
void script_tear_increment(struct deep *deep, unsigned who);

#endif
