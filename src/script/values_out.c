/* Converts a script's return value into the reply to its client.
 *
 * Values may be nested as deep as the Lua stack allows, which is too deep for the C stack, so open
 * tables are kept in an explicit list. Fields are read without metatables, so no script code runs
 * here. The collector does not run either; it could remove entries from a weak table after they
 * were counted. */
#include "script/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "script/steps.h"
#include <string.h>

enum frame_kind { FRAME_ARRAY, FRAME_MAP, FRAME_MAP_VALUE, FRAME_SET };

/* A Lua table that is being converted to a reply. The table is on the Lua stack. For a map or set,
 * the current key lies above it; for a map, that key's value lies above the key. */
struct reply_frame {
    enum frame_kind kind;
    int next;  /* if the Lua table is an array, the index of the next element to write */
    int count; /* how many items or pairs of the Lua table remain to be written */
};

struct reply_writing {
    lua_State *lua;
    struct script_run *run;
    struct resp_writer *writer;
    struct scripts *scripts;
    size_t depth;
};

/* Pushes a field of the table on top if it is there and of this type. */
static bool push_field(lua_State *lua, enum kept name, int type)
{
    push_kept(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type) return true;
    lua_pop(lua, 1);
    return false;
}

static bool is_line_break(char byte)
{
    return byte == '\r' || byte == '\n';
}

/* --- tables that represent one value --------------------------------------------------------- */

static void write_error(struct reply_writing *writing, struct bytes text)
{
    lua_State *lua = writing->lua;
    push_kept(lua, KEPT_COUNTED);
    lua_rawget(lua, -3);
    bool is_counted = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    while (text.size > 0 && is_line_break(text.data[text.size - 1])) text.size--;
    reply_error_bytes(writing->run->call, text, !is_counted);
}

static void write_double(struct reply_writing *writing, double number)
{
    char digits[NUMBER_DOUBLE_MAX];
    resp_double_text(writing->writer, bytes_of(digits, number_print_double(number, digits)));
}

/* A big number is a single line in RESP, so line breaks are replaced. */
static void write_big_number(struct reply_writing *writing, struct bytes digits)
{
    struct buffer *line = &writing->scripts->text;
    buffer_clear(line);
    buffer_append(line, digits);
    for (size_t i = 0; i < line->size; i++)
        if (is_line_break(line->data[i])) line->data[i] = ' ';
    resp_big_number(writing->writer, buffer_bytes(line));
}

/* Replies with the verbatim string { format = "txt", string = "..." }, which stays on top of the
 * Lua stack. */
static bool write_verbatim(struct reply_writing *writing)
{
    lua_State *lua = writing->lua;
    char format[4] = "   "; /* the verbatim string's format: 3 characters, space-padded */
    if (!push_field(lua, KEPT_STRING, LUA_TSTRING)) return false;
    lua_insert(lua, -2);
    bool has_format = push_field(lua, KEPT_FORMAT, LUA_TSTRING);
    if (has_format) {
        struct bytes text = script_text_at(lua, -1);
        memcpy(format, text.data, strnlen(text.data, 3));
        lua_pop(lua, 1);
        resp_verbatim(writing->writer, format, script_text_at(lua, -2));
    }
    lua_remove(lua, -2);
    return has_format;
}

/* Writes a table such as { ok = ... }; returns false for any other. An error or status ends at its
 * first zero byte. */
static bool write_wrapped(struct reply_writing *writing)
{
    lua_State *lua = writing->lua;
    bool is_written = true;
    if (push_field(lua, KEPT_ERR, LUA_TSTRING))
        write_error(writing, bytes_text(lua_tostring(lua, -1)));
    else if (push_field(lua, KEPT_OK, LUA_TSTRING))
        resp_simple_bytes(writing->writer, bytes_text(lua_tostring(lua, -1)));
    else if (push_field(lua, KEPT_DOUBLE, LUA_TNUMBER))
        write_double(writing, lua_tonumber(lua, -1));
    else if (push_field(lua, KEPT_BIG_NUMBER, LUA_TSTRING))
        write_big_number(writing, script_text_at(lua, -1));
    else if (push_field(lua, KEPT_VERBATIM, LUA_TTABLE))
        is_written = write_verbatim(writing);
    else
        return false;
    lua_pop(lua, 1);
    return is_written;
}

/* --- aggregates ------------------------------------------------------------------------------ */

static void frame_push(struct reply_writing *writing, enum frame_kind kind, int count)
{
    struct scripts *scripts = writing->scripts;
    if (writing->depth == scripts->frame_capacity) {
        scripts->frame_capacity = MAX(16, scripts->frame_capacity * 2);
        scripts->frames =
            memory_realloc(scripts->frames, scripts->frame_capacity * sizeof(*scripts->frames));
    }
    scripts->frames[writing->depth++] =
        (struct reply_frame){ .kind = kind, .next = 1, .count = count };
}

/* Counts the array items of the table on top of the Lua stack, up to the first nil. */
static int count_items(lua_State *lua)
{
    int count = 0;
    for (;;) {
        lua_rawgeti(lua, -1, count + 1);
        bool is_there = !lua_isnil(lua, -1);
        lua_pop(lua, 1);
        if (!is_there) return count;
        count++;
    }
}

static int count_pairs(lua_State *lua)
{
    int count = 0;
    lua_pushnil(lua);
    while (lua_next(lua, -2)) {
        lua_pop(lua, 1);
        count++;
    }
    return count;
}

/* Begins a map or set. Its table is on top, above the table that wraps it. */
static void begin_pairs(struct reply_writing *writing, enum frame_kind kind)
{
    lua_State *lua = writing->lua;
    lua_remove(lua, -2);
    int count = count_pairs(lua);
    /* A nil key makes lua_next start at the table's first key. */
    lua_pushnil(lua);
    if (kind == FRAME_MAP)
        resp_map(writing->writer, (size_t)count);
    else
        resp_set(writing->writer, (size_t)count);
    frame_push(writing, kind, count);
}

static void write_table(struct reply_writing *writing)
{
    lua_State *lua = writing->lua;
    if (!lua_checkstack(lua, 4)) {
        reply_error(writing->run->call, "ERR reached lua stack limit");
        lua_pop(lua, 1);
    } else if (write_wrapped(writing)) {
        lua_pop(lua, 1);
    } else if (push_field(lua, KEPT_MAP, LUA_TTABLE)) {
        begin_pairs(writing, FRAME_MAP);
    } else if (push_field(lua, KEPT_SET, LUA_TTABLE)) {
        begin_pairs(writing, FRAME_SET);
    } else {
        int count = count_items(lua);
        resp_array(writing->writer, (size_t)count);
        frame_push(writing, FRAME_ARRAY, count);
    }
}

/* --- any value --------------------------------------------------------------------------- */

/* A number out of range becomes INT64_MIN, as a cast gives on x86-64; C leaves it undefined. */
static int64_t integer_of(double number)
{
    bool fits = number >= -9223372036854775808.0 && number < 9223372036854775808.0;
    return fits ? (int64_t)number : INT64_MIN;
}

static void write_boolean(const struct reply_writing *writing, bool value)
{
    if (writing->scripts->session->writer.protocol == 3)
        resp_bool(writing->writer, value);
    else if (value)
        resp_integer(writing->writer, 1);
    else
        resp_null(writing->writer);
}

/* Writes the value on top of the Lua stack as RESP, and pops it. An array, map or set is only
 * begun: it stays on the stack, and a new frame in `writing` tracks its remaining elements. */
static void write_top(struct reply_writing *writing)
{
    lua_State *lua = writing->lua;
    switch (lua_type(lua, -1)) {
    case LUA_TTABLE: write_table(writing); return;
    case LUA_TSTRING: resp_bulk(writing->writer, script_text_at(lua, -1)); break;
    case LUA_TNUMBER: resp_integer(writing->writer, integer_of(lua_tonumber(lua, -1))); break;
    case LUA_TBOOLEAN: write_boolean(writing, lua_toboolean(lua, -1)); break;
    default: resp_null(writing->writer); break;
    }
    lua_pop(lua, 1);
}

/* Writes the next element of the innermost table, or ends that table. */
static void write_next(struct reply_writing *writing)
{
    lua_State *lua = writing->lua;
    struct reply_frame *frame = &writing->scripts->frames[writing->depth - 1];
    if (frame->count == 0 && frame->kind != FRAME_MAP_VALUE) {
        lua_pop(lua, frame->kind == FRAME_ARRAY ? 1 : 2);
        writing->depth--;
        return;
    }
    switch (frame->kind) {
    case FRAME_ARRAY:
        frame->count--;
        lua_rawgeti(lua, -1, frame->next++);
        break;
    case FRAME_MAP:
        frame->count--;
        frame->kind = FRAME_MAP_VALUE;
        lua_next(lua, -2);
        lua_pushvalue(lua, -2);
        break;
    case FRAME_MAP_VALUE: frame->kind = FRAME_MAP; break;
    case FRAME_SET:
        frame->count--;
        lua_next(lua, -2);
        lua_pop(lua, 1);
        lua_pushvalue(lua, -1);
        break;
    }
    write_top(writing);
}

void reply_value(lua_State *lua, struct script_run *run)
{
    struct reply_writing writing = {
        .lua = lua, .run = run, .writer = run->call->writer, .scripts = interpreter_of(lua)->scripts
    };
    const struct output *output = writing.writer->output;
    size_t size_max = output->size + writing.scripts->memory_max;
    struct steps steps = { .lua = lua };
    write_top(&writing);
    while (writing.depth > 0) {
        write_next(&writing);
        /* Limit the reply's size: a small table that contains itself twice would produce a
         * practically endless reply. */
        if (output->size > size_max) luaL_error(lua, "reply is too large" MEMORY_HINT);
        steps_add(&steps, 8);
    }
}
