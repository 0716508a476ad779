/* The modes of eir-cli other than running commands. Each is one function that returns the exit
 * status, and most are in a file of the same name. */
#ifndef EIR_TOOLS_CLI_MODES_H
#define EIR_TOOLS_CLI_MODES_H

#include "tools/client/link.h"

int cli_scan(struct cli_link *link);    /* runs eir-cli --scan */
int cli_bigkeys(struct cli_link *link); /* runs eir-cli --bigkeys or --memkeys */
int cli_hotkeys(struct cli_link *link);
int cli_stat(struct cli_link *link);
int cli_latency(struct cli_link *link); /* runs eir-cli --latency and --latency-history */
int cli_latency_dist(struct cli_link *link);
int cli_intrinsic_latency(const struct cli_options *options);
int cli_lru_test(struct cli_link *link);
int cli_rdb(struct cli_link *link); /* runs the modes --rdb and --functions-rdb */
int cli_replica(struct cli_link *link);
int cli_eval(struct cli_link *link);
/* Runs --test_hint, which prints the syntax hint that the interactive prompt would show. */
int cli_print_hint(struct cli_link *link);

#endif
