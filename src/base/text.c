/* Byte-order marks, line ends, comments and UTF-8: one set of rules for all files users write. */
#include "base/text.h"

struct bytes text_skip_bom(struct bytes text)
{
    while (bytes_starts_with(text, TEXT_BOM)) text = bytes_from(text, TEXT_BOM.size);
    return text;
}

/* Windows editors call UTF-16 "Unicode". An ASCII letter takes two bytes in it, one of them zero.
 * Most such files begin with a byte-order mark that is invalid in UTF-8. */
bool text_is_utf16(struct bytes text)
{
    return bytes_starts_with(text, BYTES("\xff\xfe")) ||
           bytes_starts_with(text, BYTES("\xfe\xff")) ||
           (text.size >= 2 && (text.data[0] == '\0') != (text.data[1] == '\0'));
}

/* A lone CR ends a line too, or a file with such line ends could be read as one long comment. */
bool text_next_line(struct bytes *rest, struct bytes *line)
{
    if (rest->size == 0) return false;
    size_t size = 0;
    while (size < rest->size && rest->data[size] != '\n' && rest->data[size] != '\r') size++;
    *line = bytes_of(rest->data, size);
    size_t end_size = bytes_starts_with(bytes_from(*rest, size), BYTES("\r\n")) ? 2 : 1;
    *rest = bytes_from(*rest, MIN(size + end_size, rest->size));
    return true;
}

bool text_is_comment(struct bytes line)
{
    return bytes_starts_with(bytes_trim(line), BYTES("#"));
}

size_t text_character_size(struct bytes text)
{
    const unsigned char *at = (const unsigned char *)text.data;
    if (text.size == 0) return 0;
    if (at[0] < 0x80) return 1;
    if (at[0] < 0xc2 || at[0] > 0xf4) return 0;
    size_t size = at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
    if (size > text.size) return 0;
    for (size_t i = 1; i < size; i++)
        if ((at[i] & 0xc0) != 0x80) return 0;
    /* Reject overlong UTF-8 sequences, surrogates and code points above U+10FFFF. The first two
     * bytes suffice to detect them. */
    if ((at[0] == 0xe0 && at[1] < 0xa0) || (at[0] == 0xed && at[1] > 0x9f)) return 0;
    if ((at[0] == 0xf0 && at[1] < 0x90) || (at[0] == 0xf4 && at[1] > 0x8f)) return 0;
    return size;
}

const char *text_file_error(enum err err)
{
    if (err == ERR_NOT_FOUND) return "No such file or directory";
    /* Opening a file yields ERR_CLOSED only for a pipe that has been read already. */
    if (err == ERR_CLOSED) return "It is a pipe, and has been read already";
    return err_text(err);
}
