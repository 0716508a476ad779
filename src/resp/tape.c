/* The reply tape: writing typed reply values into an output, and reading them back. */
#include "resp/tape.h"

#include "base/ensure.h"
#include <string.h>

#define SHORT_TEXT 1024 /* a text up to this size is stored contiguously with its header */

size_t tape_print(char *at, char type, int64_t value)
{
    at[0] = type;
    memcpy(at + 1, &value, sizeof(value));
    return TAPE_ITEM_SIZE;
}

void tape_item(struct output *output, char type, int64_t value)
{
    output_commit(output, tape_print(output_reserve(output, TAPE_ITEM_SIZE), type, value));
}

void tape_text(struct output *output, char type, struct bytes text)
{
    if (text.size > SHORT_TEXT) {
        tape_item(output, type, (int64_t)text.size);
        output_append(output, text);
        return;
    }
    char *at = output_reserve(output, TAPE_ITEM_SIZE + text.size);
    size_t size = tape_print(at, type, (int64_t)text.size);
    if (text.size > 0) memcpy(at + size, text.data, text.size);
    output_commit(output, size + text.size);
}

void tape_verbatim(struct output *output, const char *format, struct bytes text)
{
    tape_item(output, '=', (int64_t)text.size + 4);
    output_append(output, bytes_of(format, 3));
    output_append(output, BYTES(":"));
    output_append(output, text);
}

/* --- reading ----------------------------------------------------------------------------- */

void tape_begin(struct tape_reader *reader, struct output *output)
{
    *reader = (struct tape_reader){ .output = output };
}

/* Consumes the current block of the output and moves to the next. */
static void next_piece(struct tape_reader *reader)
{
    struct iovec piece;
    output_consume(reader->output, reader->taken);
    reader->taken = 0;
    size_t count = output_slices(reader->output, &piece, 1);
    ensure(count == 1);
    reader->rest = bytes_of(piece.iov_base, piece.iov_len);
}

static struct bytes take(struct tape_reader *reader, size_t size)
{
    struct bytes taken = bytes_of(reader->rest.data, size);
    reader->rest = bytes_from(reader->rest, size);
    reader->taken += size;
    return taken;
}

/* Returns the next `size` bytes contiguously, and copies them if they span blocks. */
static struct bytes take_whole(struct tape_reader *reader, size_t size)
{
    if (size == 0) return BYTES_EMPTY;
    if (reader->rest.size == 0) next_piece(reader);
    if (reader->rest.size >= size) return take(reader, size);
    buffer_clear(&reader->whole);
    buffer_reserve(&reader->whole, size);
    while (reader->whole.size < size) {
        if (reader->rest.size == 0) next_piece(reader);
        size_t part = MIN(size - reader->whole.size, reader->rest.size);
        buffer_append(&reader->whole, take(reader, part));
    }
    return buffer_bytes(&reader->whole);
}

void tape_next(struct tape_reader *reader, struct tape_value *value)
{
    struct bytes head = take_whole(reader, TAPE_ITEM_SIZE);
    value->type = head.data[0];
    memcpy(&value->value, head.data + 1, sizeof(value->value));
    value->text = BYTES_EMPTY;
    char type = value->type;
    if (type != '$' && type != '+' && type != '-' && type != ',' && type != '(' && type != '=')
        return;
    value->text = take_whole(reader, (size_t)value->value);
}

void tape_end(struct tape_reader *reader)
{
    output_consume(reader->output, reader->output->size);
    if (reader->whole.capacity > 0) buffer_fini(&reader->whole);
}
