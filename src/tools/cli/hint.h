/* What may still be typed behind a line: the arguments of its command that are left. */
#ifndef EIR_TOOLS_CLI_HINT_H
#define EIR_TOOLS_CLI_HINT_H

#include "resp/read.h"

/* `docs` is COMMAND DOCS. Adds nothing when the line is no command yet, or takes no more. */
void cli_hint(const struct resp_value *docs, struct bytes line, struct buffer *into);

#endif
