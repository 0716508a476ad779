/* The entry point of eir-cli --cluster. */
#ifndef EIR_TOOLS_CLUSTER_SUBCOMMANDS_H
#define EIR_TOOLS_CLUSTER_SUBCOMMANDS_H

#include "tools/client/options.h"

/* Runs the subcommand named in the options, and returns the exit status. */
int cluster_run_subcommand(const struct cli_options *options);
/* Prints the help of one subcommand, or for "help" of all. Returns the exit status. */
int cluster_print_help(const char *subcommand);
/* After cli_options_read has failed: prints the JSON document, if the arguments ask for one. */
void cluster_report_refusal(const struct cli_options *options, int argc, char **argv);

#endif
