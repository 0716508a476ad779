/* What a person likes about the prompt: the :set command, the file with more of them, the place of
 * the history. Names and words are valkey-cli's, and its files are read too. */
#ifndef EIR_TOOLS_CLI_PREFERENCES_H
#define EIR_TOOLS_CLI_PREFERENCES_H

#include "base/buffer.h"
#include "base/bytes.h"

struct cli_preferences {
    bool hides_hints;
};

/* A line that begins with ':'. False: it is wrong, which was said behind `place`. */
bool cli_preferences_apply(struct cli_preferences *preferences, const char *place, size_t argc,
                           const struct bytes *argv);
/* The lines of the file that VALKEYCLI_RCFILE or REDISCLI_RCFILE name; else of ~/.eirclirc, or of
 * ~/.valkeyclirc. No file is no failure. */
void cli_preferences_load(struct cli_preferences *preferences);
/* The terminated path of the history, from VALKEYCLI_HISTFILE or REDISCLI_HISTFILE, else in the
 * home directory; false when there is no place for one. */
bool cli_preferences_history_path(struct buffer *path);

#endif
