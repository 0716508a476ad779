/* The parts of HSCAN, SSCAN and ZSCAN that are the same. */
#include "commands/scan_elements.h"

#include "base/ensure.h"
#include "base/number.h"
#include "engine/intercept.h"

#define SCAN_COUNT_DEFAULT 10

/* A cursor through the proxy has 46 bits, because Lua prints only 14 digits of a number:
 *
 *    45              38  37  36             30 29        0
 *   | epoch, bits 14-7 | 1 | epoch, bits 6-0  | position |
 *
 * A table of more than 8 billion elements has positions of 31 bits. Bit 46 takes the last one. */
#define POSITION_MASK ((UINT64_C(1) << CURSOR_POSITION_BITS) - 1)
#define CURSOR_BITS   46

uint64_t cursor_with_epoch(const struct call *call, uint64_t position)
{
    ensure(position >> (CURSOR_POSITION_BITS + 1) == 0);
    uint64_t epoch = engine_permit(call->engine)->owner_stamp;
    uint64_t stamp = (epoch >> 7 & 0xff) << 8 | 0x80 | (epoch & 0x7f);
    return position >> CURSOR_POSITION_BITS << CURSOR_BITS | stamp << CURSOR_POSITION_BITS |
           (position & POSITION_MASK);
}

uint64_t cursor_position(const struct call *call, uint64_t cursor)
{
    uint64_t position = (cursor >> CURSOR_BITS & 1) << CURSOR_POSITION_BITS;
    position |= cursor & POSITION_MASK;
    return cursor == cursor_with_epoch(call, position) ? position : 0;
}

/* Valkey refuses plain negative numbers and takes whatever else strtoull takes. */
bool scan_cursor_parse(struct call *call, uint32_t index, struct scan_options *options)
{
    int64_t number;
    *options = (struct scan_options){ .count = SCAN_COUNT_DEFAULT };
    bool is_negative = number_parse(call_arg(call, index), &number) && number < 0;
    if (is_negative || !number_parse_loose(call_arg(call, index), &options->cursor)) {
        reply_error(call, "ERR invalid cursor");
        return false;
    }
    if (call_origin(call) == ORIGIN_HOP) options->cursor = cursor_position(call, options->cursor);
    return true;
}

/* One option; false when an error was answered. */
static bool parse_one(struct call *call, uint32_t *at, const char *without,
                      struct scan_options *options)
{
    bool has_value = *at + 1 < call->argc;
    if (call_arg_is(call, *at, "count") && has_value) {
        if (!call_integer(call, ++*at, &options->count)) return false;
        if (options->count >= 1) return true;
    } else if (call_arg_is(call, *at, "match") && has_value) {
        struct bytes pattern = call_arg(call, ++*at);
        options->pattern = bytes_equal(pattern, BYTES("*")) ? (struct bytes){ 0 } : pattern;
        return true;
    } else if (without != NULL && call_arg_is(call, *at, without)) {
        options->is_without = true;
        return true;
    } else if (call_arg_is(call, *at, "novalues")) {
        reply_error(call, "ERR NOVALUES option can only be used in HSCAN");
        return false;
    } else if (call_arg_is(call, *at, "noscores")) {
        reply_error(call, "ERR NOSCORES option can only be used in ZSCAN");
        return false;
    }
    reply_syntax_error(call);
    return false;
}

bool scan_options_parse(struct call *call, uint32_t first, const char *without,
                        struct scan_options *options)
{
    for (uint32_t at = first; at < call->argc; at++)
        if (!parse_one(call, &at, without, options)) return false;
    return true;
}

void scan_reply_begin(struct call *call, struct scan_reply *reply)
{
    reply->start = output_mark(call->writer->output);
    reply->elements = resp_begin(call->writer);
}

void scan_reply_end(struct call *call, struct scan_reply *reply, uint64_t cursor, size_t found)
{
    char text[NUMBER_TEXT_MAX];
    if (cursor != 0 && call_origin(call) == ORIGIN_HOP) cursor = cursor_with_epoch(call, cursor);
    size_t size = number_print_unsigned(cursor, text);
    resp_end_array(call->writer, reply->elements, found);
    resp_insert_bulk(call->writer, reply->start, bytes_of(text, size));
    resp_end_array(call->writer, reply->start, 2);
}

void scan_reply_empty(struct call *call)
{
    reply_array(call, 2);
    reply_bytes(call, BYTES("0"));
    reply_array(call, 0);
}
