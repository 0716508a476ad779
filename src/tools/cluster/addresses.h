/* The addresses among the arguments of a subcommand, with -h and -p as their defaults. */
#ifndef EIR_TOOLS_CLUSTER_ADDRESSES_H
#define EIR_TOOLS_CLUSTER_ADDRESSES_H

#include "tools/client/options.h"

struct address_rules {
    enum {
        /* No argument of the subcommand gets a default host or port: it takes no address, or only
         * those of new nodes. */
        ADDRESSES_NONE,
        ADDRESSES_ONLY_ONE, /* as "host:port" or "host port" */
        ADDRESSES_FIRST,    /* the first argument is an address, and other arguments follow */
    } kind;
    size_t most;     /* the maximum number of arguments that the subcommand accepts */
    bool only_reads; /* the subcommand changes nothing, so it may default to 127.0.0.1:6379 */
    bool needs_port; /* an address must include a port */
};

/* Returns a copy of the options of --cluster, with owned arguments whose addresses are complete. An
 * argument that is no address stays as it is, for the subcommand to refuse. */
struct cluster_options addresses_complete(const struct cli_options *options,
                                          struct address_rules rules);
void addresses_fini(struct cluster_options *completed);

#endif
