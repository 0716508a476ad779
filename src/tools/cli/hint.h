/* The hint at the prompt: the arguments of a command that have not been typed yet. */
#ifndef EIR_TOOLS_CLI_HINT_H
#define EIR_TOOLS_CLI_HINT_H

#include "resp/read.h"

/* Appends a hint with the arguments that the command in `line` still lacks. `docs` is the reply to
 * COMMAND DOCS. Appends nothing if the line names no command or is complete. */
void cli_hint(const struct resp_value *docs, struct bytes line, struct buffer *into);

#endif
