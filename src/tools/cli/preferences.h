/* Preferences for the prompt: the :set command, the rc file, and the history file's path. The names
 * and syntax are valkey-cli's, and its files are read too. */
#ifndef EIR_TOOLS_CLI_PREFERENCES_H
#define EIR_TOOLS_CLI_PREFERENCES_H

#include "base/buffer.h"
#include "base/bytes.h"

struct cli_preferences {
    bool hides_hints;
};

/* Applies a line that starts with ':'. If it is invalid, prints an error prefixed with `place`. */
bool cli_preferences_apply(struct cli_preferences *preferences, const char *place, size_t argc,
                           const struct bytes *argv);
/* Applies the file named by VALKEYCLI_RCFILE or REDISCLI_RCFILE, or else ~/.eirclirc or
 * ~/.valkeyclirc. A missing file is not an error. */
void cli_preferences_load(struct cli_preferences *preferences);
/* Writes the null-terminated history path: VALKEYCLI_HISTFILE, REDISCLI_HISTFILE, or a file in the
 * home directory. Returns false if there is none. */
bool cli_preferences_history_path(struct buffer *path);

#endif
