/* The arguments of a command as people read them, "key value [NX|XX]", out of COMMAND DOCS. */
#ifndef EIR_TOOLS_CLI_SYNTAX_H
#define EIR_TOOLS_CLI_SYNTAX_H

#include "resp/read.h"

/* The text behind a key of the map that describes a command or an argument; "" when there is
 * none. */
const char *cli_syntax_text(const struct resp_value *map, const char *key);
bool cli_syntax_has_flag(const struct resp_value *argument, const char *flag);
void cli_syntax_append(const struct resp_value *argument, struct buffer *into);
/* "[key ...]": once more, if you like. */
void cli_syntax_append_repeat(const struct resp_value *argument, struct buffer *into);
void cli_syntax_append_all(const struct resp_value *arguments, const char *between,
                           struct buffer *into);

#endif
