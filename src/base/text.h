/* Reading text files that users write: byte-order marks, line ends, comments and UTF-8. */
#ifndef EIR_BASE_TEXT_H
#define EIR_BASE_TEXT_H

#include "base/buffer.h"
#include "base/err.h"

#define TEXT_BOM BYTES("\xef\xbb\xbf")
/* The error message for a UTF-16 file. The caller puts the file's name in front. */
#define TEXT_IS_UTF16 "is encoded as UTF-16 (\"Unicode\"): save the file as UTF-8"

/* The text without the UTF-8 byte-order marks at its start. */
struct bytes text_skip_bom(struct bytes text);
/* Whether a text is UTF-16, judged by its first two bytes. */
bool text_is_utf16(struct bytes text);
/* Takes the next line from `rest`, without its LF, CR LF or lone CR. False at the end. */
bool text_next_line(struct bytes *rest, struct bytes *line);
/* Is the first visible character a '#'? */
bool text_is_comment(struct bytes line);
/* The size of the UTF-8 character at the start of `text`; 0 if no valid one begins there. */
size_t text_character_size(struct bytes text);
/* Like buffer_append_quoted, for a name that people read: characters beyond ASCII stay as they are.
 * Those that are invisible, control a terminal or change the direction of text are escaped. */
void text_append_quoted(struct buffer *into, struct bytes text);

/* Finds the password in the text of a file: its only line that is not blank. Returns NULL, or why
 * the text is no password or could mean several. Static storage. */
const char *text_find_password(struct bytes text, struct bytes *password);

/* Why a file could not be read or rewritten, for the user who named it. Static storage. */
const char *text_file_error(enum err err);

#endif
