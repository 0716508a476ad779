/* Debugging the script of --eval line by line. */
#ifndef EIR_TOOLS_CLI_DEBUG_H
#define EIR_TOOLS_CLI_DEBUG_H

#include "tools/client/link.h"

/* Reconnects and starts the script in the server's debugger. The link then has `is_debugging` set
 * and accepts debugger commands. */
bool cli_debug_start(struct cli_link *link);
/* Runs one debugger command and prints its reply, followed by the script's result if that ended. */
bool cli_debug_run(struct cli_link *link, size_t argc, const struct bytes *argv);

#endif
