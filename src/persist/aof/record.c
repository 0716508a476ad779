/* The parser of AOF records. A record is `*COUNT CRLF` followed by COUNT times `$SIZE CRLF bytes
 * CRLF`. A comment runs from '#' to LF. */
#include "persist/aof/record.h"

#include "base/ensure.h"
#include "base/memory.h"

/* How much of the AOF is read at once. This much fits the L2 cache together with the keys loaded
 * from it. */
#define READ_SIZE   (128 * KIB)
#define COMMENT_MAX 1024 /* the size limit of an AOF comment line; Valkey reads no longer ones */
#define DIGITS_MAX  12

enum err aof_window_hold(struct aof_window *window, uint64_t at, uint64_t size)
{
    ensure(at <= window->end);
    struct buffer *held = &window->held;
    size_t have = aof_window_at(window, at).size;
    if (have >= MIN(size, window->end - at)) return ERR_NONE;
    if (have == 0)
        buffer_clear(held);
    else
        buffer_consume(held, held->size - have);
    window->start = at;
    /* Grow the buffered data by at least half. A long record is parsed again after each read, and
     * this keeps the total cost linear. */
    size_t wanted = (size_t)MIN(MAX(size, have + have / 2) + READ_SIZE, window->end - at);
    while (held->size < wanted) {
        size_t more = wanted - held->size;
        size_t got;
        enum err err =
            file_read(window->file, at + held->size, buffer_reserve(held, more), more, &got);
        if (err) return err;
        if (got == 0) return ERR_TRUNCATED; /* another process truncated the file */
        held->size += got;
    }
    return ERR_NONE;
}

void aof_record_fini(struct aof_record *record)
{
    memory_free(record->argv);
}

/* The take_* functions parse one element of an AOF record at the offset record->size, and advance
 * that offset. They return AOF_COMMAND if the record is valid so far. */
static enum aof_shape take_byte(struct bytes input, struct aof_record *record, char byte)
{
    if (record->size++ >= input.size) return AOF_SHORT;
    return input.data[record->size - 1] == byte ? AOF_COMMAND : AOF_BAD;
}

static enum aof_shape take_line_end(struct bytes input, struct aof_record *record)
{
    enum aof_shape shape = take_byte(input, record, '\r');
    return shape == AOF_COMMAND ? take_byte(input, record, '\n') : shape;
}

static enum aof_shape take_head(struct bytes input, struct aof_record *record, char kind,
                                uint64_t *number)
{
    *number = 0;
    enum aof_shape shape = take_byte(input, record, kind);
    if (shape != AOF_COMMAND) return shape;
    for (int count = 0; count < DIGITS_MAX && record->size < input.size; count++, record->size++) {
        unsigned digit = (unsigned)(unsigned char)input.data[record->size] - '0';
        if (digit > 9 && count == 0) return AOF_BAD;
        if (digit > 9) break;
        *number = *number * 10 + digit;
    }
    return take_line_end(input, record);
}

static enum aof_shape take_word(struct bytes input, struct aof_record *record)
{
    uint64_t size;
    enum aof_shape shape = take_head(input, record, '$', &size);
    if (shape != AOF_COMMAND) return shape;
    /* Grow `argv` as arguments are read, instead of trusting the argument count that the record
     * declares. */
    if (record->argc == record->capacity) {
        record->capacity = MAX(2 * record->capacity, 16);
        record->argv = memory_realloc(record->argv, record->capacity * sizeof(*record->argv));
    }
    record->argv[record->argc++] = bytes_of(input.data + record->size, (size_t)size);
    record->size += size;
    return take_line_end(input, record);
}

/* Reads a comment line of an AOF, and rejects zero bytes in it. A power cut leaves blocks of zeros,
 * so accepting them could hide lost records. */
static enum aof_shape take_comment(struct bytes input, struct aof_record *record)
{
    while (record->size++ < input.size) {
        char byte = input.data[record->size - 1];
        if (byte == '\n') return AOF_COMMENT;
        if (byte == 0 || record->size == COMMENT_MAX) return AOF_BAD;
    }
    return AOF_SHORT;
}

enum aof_shape aof_record_parse(struct bytes input, struct aof_record *record)
{
    record->size = 0;
    record->argc = 0;
    if (input.size > 0 && input.data[0] == '#') return take_comment(input, record);
    uint64_t count;
    enum aof_shape shape = take_head(input, record, '*', &count);
    if (shape == AOF_COMMAND && (count == 0 || count > INT32_MAX)) return AOF_BAD;
    while (shape == AOF_COMMAND && record->argc < count) shape = take_word(input, record);
    return shape;
}

enum err aof_record_read(struct aof_window *window, uint64_t kept, uint64_t at,
                         struct aof_record *record, enum aof_shape *shape)
{
    ensure(kept <= at);
    for (;;) {
        *shape = aof_record_parse(aof_window_at(window, at), record);
        if (*shape != AOF_SHORT || at + record->size > window->end) return ERR_NONE;
        enum err err = aof_window_hold(window, kept, at - kept + record->size);
        if (err) return err;
    }
}
