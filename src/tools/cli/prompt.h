/* A line from a person: editing, history, completion. The only door of libedit. */
#ifndef EIR_TOOLS_CLI_PROMPT_H
#define EIR_TOOLS_CLI_PROMPT_H

#include "base/buffer.h"
#include "base/bytes.h"

struct prompt;

/* `history_path` may be NULL: then nothing is remembered. */
struct prompt *prompt_create(const char *program, const char *history_path);
void prompt_destroy(struct prompt *prompt);
/* One more word that <tab> completes at the start of a line, and behind "help"; a copy is kept,
 * unless it is there already. */
void prompt_add_word(struct prompt *prompt, struct bytes word);
/* Writes what may follow the line as it stands; nothing: no hint. */
typedef void prompt_hint(void *context, struct bytes line, struct buffer *into);
/* From now on the hint is shown behind the cursor while somebody types, if the terminal can. */
void prompt_set_hint(struct prompt *prompt, prompt_hint *hint, void *context);
/* A line without its end, borrowed until the next call; false at the end of input. */
bool prompt_read(struct prompt *prompt, const char *text, struct bytes *line);
/* Keeps the line in the history, and the history in its file. */
void prompt_remember(struct prompt *prompt, struct bytes line);

#endif
