/* Tests the reply tape: a script reads what a command wrote, also across block boundaries. */
#include "resp/tape.h"

#include "base/memory.h"
#include "lib/expect.h"
#include "lib/unit.h"
#include "resp/inline.h"
#include <string.h>

static struct output output;
static struct tape_reader reader;

static struct resp_writer begin(int protocol)
{
    output_init(&output);
    return (struct resp_writer){ .output = &output, .protocol = protocol, .is_taped = true };
}

static void expect_value(char type, int64_t number)
{
    struct tape_value value;
    tape_next(&reader, &value);
    ck_assert_int_eq(value.type, type);
    ck_assert_int_eq(value.value, number);
}

static void expect_text(char type, struct bytes text)
{
    struct tape_value value;
    tape_next(&reader, &value);
    ck_assert_int_eq(value.type, type);
    expect(bytes_equal(value.text, text));
}

static void end(void)
{
    tape_end(&reader);
    expect(output.size == 0);
    output_fini(&output);
}

TEST(every_kind_comes_back)
{
    struct resp_writer writer = begin(3);
    resp_fast_ok(&writer);
    resp_error(&writer, "ERR no\r\n");
    resp_fast_integer(&writer, INT64_MIN);
    resp_bool(&writer, true);
    resp_double(&writer, 0.1);
    resp_fast_null(&writer);
    resp_null_array(&writer);
    resp_fast_bulk(&writer, bytes_of("a\r\n\0b", 5));
    resp_fast_bulk(&writer, BYTES_EMPTY);
    resp_big_number(&writer, BYTES("123"));
    resp_verbatim(&writer, "txt", BYTES("text"));
    resp_map(&writer, 2);
    resp_set(&writer, 3);
    resp_array(&writer, 4);
    tape_begin(&reader, &output);
    expect_text('+', BYTES("OK"));
    /* The error keeps its line breaks; they are removed only when an error is written as RESP. */
    expect_text('-', BYTES("ERR no\r\n"));
    expect_value(':', INT64_MIN);
    expect_value('#', 1);
    expect_text(',', BYTES("0.1"));
    expect_value('_', 0);
    expect_value('_', 0);
    expect_text('$', bytes_of("a\r\n\0b", 5));
    expect_text('$', BYTES_EMPTY);
    expect_text('(', BYTES("123"));
    expect_text('=', BYTES("txt:text"));
    expect_value('%', 2);
    expect_value('~', 3);
    expect_value('*', 4);
    end();
}

TEST(the_older_protocol_knows_fewer_kinds)
{
    struct resp_writer writer = begin(2);
    resp_bool(&writer, true);
    resp_double(&writer, 1.5);
    resp_map(&writer, 2);
    resp_verbatim(&writer, "txt", BYTES("text"));
    tape_begin(&reader, &output);
    expect_value(':', 1);
    expect_text('$', BYTES("1.5"));
    expect_value('*', 4);
    expect_text('$', BYTES("text"));
    end();
}

TEST(a_header_that_is_written_late_is_read_first)
{
    struct resp_writer writer = begin(2);
    resp_integer(&writer, 1);
    struct output_mark start = resp_begin(&writer);
    struct output_mark items = resp_begin(&writer);
    for (int i = 0; i < 5000; i++) resp_integer(&writer, i);
    resp_end_array(&writer, items, 5000);
    resp_insert_bulk(&writer, start, BYTES("cursor"));
    resp_end_array(&writer, start, 2);
    tape_begin(&reader, &output);
    expect_value(':', 1);
    expect_value('*', 2);
    expect_text('$', BYTES("cursor"));
    expect_value('*', 5000);
    for (int i = 0; i < 5000; i++) expect_value(':', i);
    end();
}

TEST(large_texts_are_put_together)
{
    struct resp_writer writer = begin(2);
    struct buffer text = { 0 };
    for (int i = 0; i < 100000; i++) buffer_append_byte(&text, (char)i);
    for (size_t size = 0; size <= text.size; size = size * 3 + 1)
        resp_bulk(&writer, bytes_of(text.data, size));
    tape_begin(&reader, &output);
    for (size_t size = 0; size <= text.size; size = size * 3 + 1)
        expect_text('$', bytes_of(text.data, size));
    end();
    buffer_fini(&text);
}
