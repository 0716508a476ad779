/* Running one command of a person or a script: send, follow redirects, print. */
#ifndef EIR_TOOLS_CLI_RUN_H
#define EIR_TOOLS_CLI_RUN_H

#include "tools/client/link.h"

/* Runs the command as often as asked; false when it could not be run, or when it failed and the
 * options say that this matters. Everything worth saying was printed. */
bool cli_run(struct cli_link *link, int64_t repeat, size_t argc, const struct bytes *argv);
/* Runs the command once, follows redirects, and returns the reply, which the caller owns. NULL: the
 * command could not be run, which was printed. */
struct resp_value *cli_run_quietly(struct cli_link *link, size_t argc, const struct bytes *argv);

#endif
