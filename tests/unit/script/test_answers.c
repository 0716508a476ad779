/* Runs hundreds of Lua scripts, and compares the libraries' results and error texts with replies
 * recorded from Valkey (tests/data/scripting). */
#include "lib/c/interpreter.h"
#include "lib/unit.h"
#include <stdio.h>

/* Appends the bytes, escaped as from_peer.py escapes them. */
static void append_escaped(struct buffer *into, struct bytes bytes)
{
    for (size_t i = 0; i < bytes.size; ++i) {
        uint8_t byte = (uint8_t)bytes.data[i];
        char text[8];
        if (byte == '\n')
            buffer_append_text(into, "\\n");
        else if (byte == '\r')
            buffer_append_text(into, "\\r");
        else if (byte == '\\')
            buffer_append_text(into, "\\\\");
        else if (byte >= 32 && byte < 127)
            buffer_append_byte(into, (char)byte);
        else {
            snprintf(text, sizeof(text), "\\x%02x", byte);
            buffer_append_text(into, text);
        }
    }
}

static bool read_line(FILE *file, char *line, size_t capacity)
{
    if (fgets(line, (int)capacity, file) == NULL) return false;
    size_t size = strlen(line);
    ck_assert(size > 0 && line[size - 1] == '\n');
    line[size - 1] = '\0';
    return true;
}

TEST(every_reply_is_valkeys)
{
    static char script[64 * KIB], expected[64 * KIB];
    FILE *file = fopen(TESTS_DATA "/scripting/answers.txt", "re");
    ck_assert_ptr_nonnull(file);
    struct interpreter *interpreter = interpreter_create();
    struct buffer reply = { 0 };
    struct buffer text = { 0 };
    size_t count = 0;
    size_t wrong = 0;
    while (read_line(file, script, sizeof(script))) {
        if (script[0] == '#') continue;
        ck_assert(read_line(file, expected, sizeof(expected)));
        buffer_clear(&reply);
        buffer_clear(&text);
        interpreter_run(interpreter, bytes_text(script), &reply);
        append_escaped(&text, buffer_bytes(&reply));
        ++count;
        if (bytes_equal(buffer_bytes(&text), bytes_text(expected))) continue;
        printf("%s\nours:   %.*s\ntheirs: %s\n", script, (int)text.size, text.data, expected);
        ++wrong;
    }
    fclose(file);
    buffer_fini(&reply);
    buffer_fini(&text);
    interpreter_destroy(interpreter);
    ck_assert_uint_eq(wrong, 0);
    ck_assert_uint_ge(count, 600);
}
