/* The command that eir-cli is to send, from the words of its command line. */
#ifndef EIR_TOOLS_CLIENT_COMMAND_WORDS_H
#define EIR_TOOLS_CLIENT_COMMAND_WORDS_H

#include "base/buffer.h"
#include "tools/client/options.h"

struct command_words {
    struct bytes *argv;   /* owned */
    struct buffer *words; /* owned; the text of each argument */
    size_t argc;
};

/* Applies -x, -X and --quoted-input to the words. On false it has printed why. In either case, call
 * command_words_fini. */
bool command_words_init(struct command_words *command, const struct cli_options *options,
                        size_t argc, char *const *argv);
void command_words_fini(struct command_words *command);

#endif
