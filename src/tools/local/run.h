/* eir-cli --cluster local: starts, shows, breaks and removes a cluster on this machine. */
#ifndef EIR_TOOLS_LOCAL_RUN_H
#define EIR_TOOLS_LOCAL_RUN_H

#include "tools/client/options.h"

/* Runs the subcommand of `eir-cli --cluster local` that the command line names, and returns the
 * exit status. */
int local_run(const struct cli_options *cli);

#endif
