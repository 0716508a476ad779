/* eir-cli --cluster: from the words of the command line to a verb. */
#ifndef EIR_TOOLS_CLUSTER_SUBCOMMANDS_H
#define EIR_TOOLS_CLUSTER_SUBCOMMANDS_H

#include "tools/client/options.h"

/* The exit status. */
int cluster_run_subcommand(const struct cli_options *options);

#endif
