/* The readable syntax of a command, such as "key value [NX|XX]", built from COMMAND DOCS. */
#ifndef EIR_TOOLS_CLI_SYNTAX_H
#define EIR_TOOLS_CLI_SYNTAX_H

#include "resp/read.h"

/* Returns the string at `key` in the map that describes a command or argument; "" if it is
 * missing. */
const char *cli_syntax_text(const struct resp_value *map, const char *key);
bool cli_syntax_has_flag(const struct resp_value *argument, const char *flag);
void cli_syntax_append(const struct resp_value *argument, struct buffer *into);
/* Appends the repetition of an argument: "[key ...]". */
void cli_syntax_append_repeat(const struct resp_value *argument, struct buffer *into);
void cli_syntax_append_all(const struct resp_value *arguments, const char *between,
                           struct buffer *into);

#endif
