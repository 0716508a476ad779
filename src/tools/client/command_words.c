/* Builds a command from the command line and from standard input. */
#include "tools/client/command_words.h"

#include "base/memory.h"
#include "os/terminal.h"
#include <stdio.h>

static bool read_all(struct buffer *into)
{
    enum err err;
    do {
        err = terminal_read(into);
    } while (!err);
    if (err != ERR_CLOSED) fprintf(stderr, "Error reading standard input: %s\n", err_text(err));
    return err == ERR_CLOSED;
}

void command_words_fini(struct command_words *command)
{
    for (size_t i = 0; i < command->argc; ++i) buffer_fini(&command->words[i]);
    memory_free(command->words);
    memory_free(command->argv);
}

bool command_words_init(struct command_words *command, const struct cli_options *options,
                        size_t argc, char *const *argv)
{
    size_t room = argc + 1;
    *command = (struct command_words){ .argv = memory_alloc_zero(room * sizeof(struct bytes)),
                                       .words = memory_alloc_zero(room * sizeof(struct buffer)) };
    bool is_right = true;
    for (size_t i = 0; i < argc && is_right; ++i) {
        struct buffer *word = &command->words[command->argc++];
        const char *text = argv[i];
        if (options->tag != NULL && strcmp(text, options->tag) == 0)
            is_right = read_all(word);
        else if (!options->has_quoted_input)
            buffer_append_text(word, text);
        else if (!(is_right = cli_options_unquote(text, word)))
            fprintf(cli_options_notes(options), "Invalid quoted string\n");
    }
    if (options->reads_last_argument && is_right)
        is_right = read_all(&command->words[command->argc++]);
    for (size_t i = 0; i < command->argc; ++i) command->argv[i] = buffer_bytes(&command->words[i]);
    return is_right;
}
