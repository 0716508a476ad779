/* The encoding of an analyzer's digest.
 *
 *   | RCmb | length 4 | version 2 | 0 0 | c577 | 0 0 | digest 4 | */
#include "cluster/codec/analyzer_report.h"

#include "cluster/codec/cursor.h"

#define MESSAGE_SIZE 20
#define HEADER_TAIL  0x00010000c5770000

void analyzer_report_write(uint32_t digest, struct buffer *into)
{
    ensure(digest != 0);
    buffer_append_text(into, "RCmb");
    put_number(into, MESSAGE_SIZE, 4);
    put_number(into, HEADER_TAIL, 8);
    put_number(into, digest, 4);
}

enum err analyzer_report_read(struct bytes message, uint32_t *digest)
{
    if (!bytes_starts_with(message, BYTES("RCmb"))) return ERR_MALFORMED;
    struct cursor cursor = { .left = bytes_from(message, 4) };
    if (take_number(&cursor, 4) != MESSAGE_SIZE) return ERR_MALFORMED;
    if (take_number(&cursor, 8) != HEADER_TAIL) return ERR_MALFORMED;
    *digest = (uint32_t)take_number(&cursor, 4);
    return *digest != 0 ? cursor_end(&cursor) : ERR_MALFORMED;
}
