/* The Lua side of a script run: passes the arguments in, and turns the result or error into the
 * reply. */
#include "script/internal.h"

#include "base/ensure.h"

#define BUFFER_KEPT (16 * KIB)
/* KEYS and ARGV tables of up to this many elements are reused by the next script. Checking a longer
 * table costs more than creating one. */
#define REUSED_COUNT_MAX 4

static void fill_arguments(lua_State *lua, const struct bytes *argv, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        push_bytes(lua, argv[i]);
        lua_rawseti(lua, -2, (int)i + 1);
        steps_at_item(lua, i);
    }
}

static void push_arguments(lua_State *lua, const struct bytes *argv, uint32_t count)
{
    lua_createtable(lua, (int)count, 0);
    fill_arguments(lua, argv, count);
}

/* Whether the top value is an array of exactly `count` elements, with no other keys and no
 * metatable. If not, extra values may be left on the stack. */
static bool is_plain_array(lua_State *lua, uint32_t count)
{
    if (!lua_istable(lua, -1) || lua_getmetatable(lua, -1)) return false;
    uint32_t seen = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
        if (++seen > count || lua_type(lua, -2) != LUA_TNUMBER || lua_tonumber(lua, -2) != seen)
            return false;
    return seen == count;
}

/* Sets KEYS or ARGV in the globals, which are at the bottom of the stack. These two tables are most
 * of a short script's garbage, so those of the previous run are reused. A script cannot notice,
 * since unlike a function it has nowhere to keep a reference. */
static void set_arguments(lua_State *lua, enum kept name, const struct bytes *argv, uint32_t count)
{
    push_kept(lua, name);
    lua_rawget(lua, 1);
    if (count <= REUSED_COUNT_MAX && is_plain_array(lua, count)) {
        fill_arguments(lua, argv, count);
        return;
    }
    lua_settop(lua, 1);
    push_kept(lua, name);
    push_arguments(lua, argv, count);
    lua_rawset(lua, 1);
}

int run_in_lua(lua_State *lua)
{
    struct script_run *run = interpreter_of(lua)->scripts->run;
    const struct bytes *keys = run->call->argv + run->key_at;
    uint32_t other_count = run->call->argc - run->key_at - run->key_count;
    if (run->is_function) {
        push_kept(lua, run->function);
        push_arguments(lua, keys, run->key_count);
        push_arguments(lua, keys + run->key_count, other_count);
        lua_call(lua, 2, 1);
    } else {
        push_kept(lua, KEPT_GLOBALS);
        set_arguments(lua, KEPT_KEYS, keys, run->key_count);
        set_arguments(lua, KEPT_ARGV, keys + run->key_count, other_count);
        push_kept(lua, run->function);
        lua_call(lua, 0, 1);
    }
    reply_value(lua, run);
    return 0;
}

/* --- errors ------------------------------------------------------------------------------ */

/* Appends the source line that raised the error. C functions have none and are skipped. */
static void append_location(lua_State *lua, struct buffer *error)
{
    lua_Debug place;
    for (int level = 1; lua_getstack(lua, level, &place); level++) {
        lua_getinfo(lua, "Sl", &place);
        if (place.currentline <= 0) continue;
        buffer_printf(error, " script: on %s:%d.", place.source, place.currentline);
        return;
    }
}

/* The error handler. The raised value may be a string, an error table, or anything else. */
int run_on_error(lua_State *lua)
{
    struct scripts *scripts = interpreter_of(lua)->scripts;
    struct buffer *error = &scripts->error;
    buffer_clear(error);
    scripts->error_is_counted = false;
    if (lua_istable(lua, 1)) {
        push_kept(lua, KEPT_COUNTED);
        lua_rawget(lua, 1);
        scripts->error_is_counted = lua_toboolean(lua, -1);
        push_kept(lua, KEPT_ERR);
        lua_rawget(lua, 1);
        if (lua_isstring(lua, -1))
            buffer_append_text(error, lua_tostring(lua, -1));
        else
            buffer_append_text(error, "ERR unknown error");
    } else {
        push_error_text(lua, 1);
        buffer_append_text(error, lua_tostring(lua, -1));
    }
    append_location(lua, error);
    return 0;
}

/* Replies with the error of a failed script. The error handler run_on_error has normally built the
 * message. Lua does not call it after running out of memory or stack, so the message for those
 * cases is built here. */
static void reply_failure(struct scripts *scripts, struct call *call, int status)
{
    if (status != LUA_ERRRUN) {
        script_begin_error(scripts, status == LUA_ERRMEM ? "ERR not enough memory" MEMORY_HINT
                                                         : "ERR error in error handling");
        scripts->error_is_counted = false;
    }
    reply_error_bytes(call, buffer_bytes(&scripts->error), !scripts->error_is_counted);
    buffer_clear(&scripts->error);
    buffer_trim(&scripts->error, BUFFER_KEPT);
    tape_end(&scripts->reader); /* the error may have left a command's reply half read */
}

/* The script's commands run in its caller's database, with its READONLY and NO-TOUCH flags. */
static void prepare_calls(struct scripts *scripts, struct script_run *run)
{
    const uint32_t inherited = SESSION_READONLY | SESSION_NO_TOUCH;
    if (scripts->session == NULL) {
        struct session_options options = { .kind = SESSION_SCRIPT, .fd = -1 };
        scripts->session = session_create(scripts->engine, &options, 0);
    }
    scripts->session->db = run->call->session->db;
    /* The script's session inherits the offset of the caller's last write, which WAIT uses. */
    scripts->session->write_offset = run->call->session->write_offset;
    scripts->session->flags = run->call->session->flags & inherited;
    scripts->session->writer.protocol = 2;
    run->inner.session = scripts->session;
    run->inner.replies = &scripts->replies;
    run->inner.readers = INNER_ALL_READERS;
}

void script_invoke(struct interpreter *interpreter, struct script_run *run)
{
    struct scripts *scripts = interpreter->scripts;
    lua_State *lua = interpreter->lua;
    ensure(scripts->run == run);
    struct resp_writer *writer = run->call->writer;
    struct output_mark start = resp_begin(writer);
    prepare_calls(scripts, run);
    push_kept(lua, KEPT_ON_ERROR);
    push_kept(lua, KEPT_RUN);
    int status = lua_pcall(lua, 0, 0, -2);
    if (status != 0) {
        output_rewind(writer->output, start); /* discard a partly written reply */
        reply_failure(scripts, run->call, status);
    }
    if (scripts->text.capacity > BUFFER_KEPT) buffer_fini(&scripts->text);
    interpreter_tidy(interpreter);
}
