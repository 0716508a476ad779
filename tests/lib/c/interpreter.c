/* A bare Lua interpreter for tests. It also implements script_steps for the libraries. */
#include "lib/c/interpreter.h"
#include "base/ensure.h"
#include "script/steps.h"
#include <lauxlib.h>
#include <lualib.h>
#include <stdlib.h>

static void *allocate(void *data, void *block, size_t size_before, size_t size)
{
    struct interpreter *interpreter = data;
    if (size == 0) {
        free(block);
        interpreter->used -= size_before;
        return NULL;
    }
    size_t used = interpreter->used - size_before + size;
    /* Lua assumes that shrinking a block never fails. */
    if (size > size_before && interpreter->used_max > 0 && used > interpreter->used_max) {
        ++interpreter->failures;
        return NULL;
    }
    void *moved = realloc(block, size);
    if (moved != NULL) interpreter->used = used;
    return moved;
}

static struct interpreter *interpreter_of(lua_State *lua)
{
    void *data;
    lua_getallocf(lua, &data);
    return data;
}

void script_steps(lua_State *lua, uint32_t count)
{
    struct interpreter *interpreter = interpreter_of(lua);
    interpreter->steps += count;
    if (interpreter->steps_max > 0 && interpreter->steps > interpreter->steps_max)
        luaL_error(lua, "too many steps");
}

void script_moves(lua_State *lua, size_t moves)
{
    script_steps(lua, STEPS_BATCH);
}

static void open_string_and_table(lua_State *lua)
{
    static const char *const replaced[] = { "find", "match", "gmatch", "gsub", "rep" };
    lua_getglobal(lua, "string");
    lua_newtable(lua);
    for (size_t i = 0; i < COUNT_OF(replaced); ++i) {
        lua_getfield(lua, 1, replaced[i]);
        lua_setfield(lua, 2, replaced[i]);
    }
    lua_setglobal(lua, "stock");
    script_open_patterns(lua);
    script_open_repeat(lua);
    lua_getglobal(lua, "table");
    script_open_table(lua);
    lua_getglobal(lua, "math");
    script_open_random(lua, &interpreter_of(lua)->random);
    lua_settop(lua, 0);
}

struct interpreter *interpreter_create(void)
{
    struct interpreter *interpreter = calloc(1, sizeof(*interpreter));
    ensure(interpreter != NULL);
    interpreter->random = SCRIPT_RANDOM_START;
    lua_State *lua = interpreter->lua = lua_newstate(allocate, interpreter);
    ensure(lua != NULL);
    luaL_openlibs(lua);
    open_string_and_table(lua);
    script_open_cjson(lua);
    lua_setglobal(lua, "cjson");
    script_open_cmsgpack(lua);
    lua_setglobal(lua, "cmsgpack");
    script_open_struct(lua);
    lua_setglobal(lua, "struct");
    script_open_bit(lua);
    lua_setglobal(lua, "bit");
    return interpreter;
}

void interpreter_destroy(struct interpreter *interpreter)
{
    lua_close(interpreter->lua);
    ensure(interpreter->used == 0);
    free(interpreter);
}

/* --- Results as replies --- */

static void append_line(struct buffer *reply, char type, const char *text)
{
    buffer_append_byte(reply, type);
    buffer_append_text(reply, text);
    buffer_append_text(reply, "\r\n");
}

static void append_integer(struct buffer *reply, char type, int64_t value)
{
    buffer_append_byte(reply, type);
    buffer_append_int(reply, value);
    buffer_append_text(reply, "\r\n");
}

static void append_value(lua_State *lua, struct buffer *reply);

static void append_table(lua_State *lua, struct buffer *reply)
{
    struct buffer elements = { 0 };
    int count = 0;
    ensure(lua_checkstack(lua, 2));
    for (;; ++count) {
        lua_rawgeti(lua, -1, count + 1);
        if (lua_isnil(lua, -1)) break;
        append_value(lua, &elements);
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    append_integer(reply, '*', count);
    buffer_append(reply, buffer_bytes(&elements));
    buffer_fini(&elements);
}

/* Appends the top value of the Lua stack to `reply` as RESP, without popping it. */
static void append_value(lua_State *lua, struct buffer *reply)
{
    size_t size;
    double number;
    switch (lua_type(lua, -1)) {
    case LUA_TNUMBER:
        number = lua_tonumber(lua, -1);
        append_integer(reply, ':',
                       number > -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN);
        break;
    case LUA_TSTRING: {
        const char *data = lua_tolstring(lua, -1, &size);
        append_integer(reply, '$', (int64_t)size);
        buffer_append(reply, bytes_of(data, size));
        buffer_append_text(reply, "\r\n");
        break;
    }
    case LUA_TBOOLEAN:
        if (lua_toboolean(lua, -1))
            append_line(reply, ':', "1");
        else
            append_line(reply, '$', "-1");
        break;
    case LUA_TTABLE: append_table(lua, reply); break;
    default: append_line(reply, '$', "-1");
    }
}

void interpreter_run(struct interpreter *interpreter, struct bytes script, struct buffer *reply)
{
    lua_State *lua = interpreter->lua;
    lua_settop(lua, 0);
    if (luaL_loadbuffer(lua, script.data, script.size, "@user_script") != 0) {
        buffer_append_text(reply, "-ERR Error compiling script (new function): ");
        buffer_append_text(reply, lua_tostring(lua, -1));
        buffer_append_text(reply, "\r\n");
    } else if (lua_pcall(lua, 0, 1, 0) != 0) {
        buffer_append_text(reply, "-ERR ");
        buffer_append_text(reply,
                           lua_isstring(lua, -1) ? lua_tostring(lua, -1) : luaL_typename(lua, -1));
        buffer_append_text(reply, " script: on @user_script:1.\r\n");
    } else {
        append_value(lua, reply);
    }
    lua_settop(lua, 0);
}

/* Pushes `code` as a Lua function. It is compiled once, and cached by its address. */
static void push_chunk(lua_State *lua, const char *code)
{
    lua_pushlightuserdata(lua, (void *)(uintptr_t)code);
    lua_rawget(lua, LUA_REGISTRYINDEX);
    if (!lua_isnil(lua, -1)) return;
    lua_pop(lua, 1);
    if (luaL_loadstring(lua, code) != 0) ensure_failed(lua_tostring(lua, -1), __FILE__, __LINE__);
    lua_pushlightuserdata(lua, (void *)(uintptr_t)code);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, LUA_REGISTRYINDEX);
}

bool interpreter_check(struct interpreter *interpreter, const char *code,
                       const struct bytes *arguments, size_t count)
{
    lua_State *lua = interpreter->lua;
    size_t used_max = interpreter->used_max;
    interpreter->used_max = 0; /* no memory limit while the check's code and arguments are loaded */
    lua_settop(lua, 0);
    push_chunk(lua, code);
    for (size_t i = 0; i < count; ++i) lua_pushlstring(lua, arguments[i].data, arguments[i].size);
    interpreter->used_max = used_max;
    int result = lua_pcall(lua, (int)count, 0, 0);
    if (result != 0 && result != LUA_ERRMEM) {
        const char *error = lua_tostring(lua, -1);
        ensure_failed(error == NULL ? "an error without a text" : error, __FILE__, __LINE__);
    }
    lua_settop(lua, 0);
    return result == 0;
}

void interpreter_fuzz(const char *code, struct bytes input)
{
    static struct interpreter *interpreter;
    if (interpreter == NULL) interpreter = interpreter_create();
    interpreter_check(interpreter, code, &input, 1);
    interpreter->used_max = interpreter->used + input.size % 64 * 100;
    interpreter_check(interpreter, code, &input, 1);
    interpreter->used_max = 0;
}
