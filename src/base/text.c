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

/* Whatever is doubtful is refused. A wrong guess would start a server with a password that nobody
 * knows. */
const char *text_find_password(struct bytes text, struct bytes *password)
{
    if (text_is_utf16(text) && text.size % 2 == 0) return "the file " TEXT_IS_UTF16;
    if (bytes_index_of(text, '\0') >= 0) return "the file has a zero byte";
    *password = BYTES_EMPTY;
    for (struct bytes line; text_next_line(&text, &line);) {
        line = text_skip_bom(line);
        if (bytes_trim(line).size == 0) continue;
        if (password->size > 0) return "the file has several lines: keep only the password";
        *password = line;
    }
    /* An empty password would admit everybody. */
    if (password->size == 0) return "the file is empty";
    if (bytes_trim(*password).size != password->size)
        return "the password begins or ends with white space: remove that";
    return NULL;
}

/* Takes one valid character beyond ASCII. The joiners U+200C and U+200D are not listed, because
 * Persian, Indic scripts and emoji need them. */
static bool is_visible(struct bytes character)
{
    static const struct {
        uint32_t first, last;
    } hidden[] = {
        { 0x80, 0x9f },     { 0xad, 0xad },     { 0x61c, 0x61c },     { 0x180e, 0x180e },
        { 0x200b, 0x200b }, { 0x200e, 0x200f }, { 0x2028, 0x202e },   { 0x2060, 0x206f },
        { 0xfeff, 0xfeff }, { 0xfff9, 0xfffb }, { 0xe0000, 0xe007f },
    };
    const unsigned char *at = (const unsigned char *)character.data;
    uint32_t point = at[0] & 0x7fu >> character.size;
    for (size_t i = 1; i < character.size; i++) point = point << 6 | (at[i] & 0x3fu);
    for (size_t i = 0; i < COUNT_OF(hidden); i++)
        if (point >= hidden[i].first && point <= hidden[i].last) return false;
    return true;
}

void text_append_quoted(struct buffer *into, struct bytes text)
{
    struct buffer quoted = { 0 };
    buffer_append_byte(into, '"');
    while (text.size > 0) {
        struct bytes character = bytes_of(text.data, MAX(text_character_size(text), (size_t)1));
        text = bytes_from(text, character.size);
        if (character.size == 1 || !is_visible(character)) {
            buffer_clear(&quoted);
            buffer_append_quoted(&quoted, character);
            character = bytes_of(quoted.data + 1, quoted.size - 2);
        }
        buffer_append(into, character);
    }
    buffer_append_byte(into, '"');
    buffer_fini(&quoted);
}

const char *text_file_error(enum err err)
{
    if (err == ERR_NOT_FOUND) return "No such file or directory";
    /* Opening a file yields ERR_CLOSED only for a pipe that has been read already. */
    if (err == ERR_CLOSED) return "It is a pipe, and has been read already";
    return err_text(err);
}
