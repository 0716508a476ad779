/* Debugging the script of --eval line by line. */
#ifndef EIR_TOOLS_CLI_DEBUG_H
#define EIR_TOOLS_CLI_DEBUG_H

#include "tools/client/link.h"

/* Connects anew and starts the script in the debugger of the server: from then on the link is
 * `is_debugging`, and takes the debugger's commands. */
bool cli_debug_start(struct cli_link *link);
/* One command of the debugger, and what it answers; at the end of the script its result too. */
bool cli_debug_run(struct cli_link *link, size_t argc, const struct bytes *argv);

#endif
