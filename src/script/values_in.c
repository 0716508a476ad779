/* Converts a command's reply into Lua values. */
#include "script/internal.h"

#include "base/ensure.h"
#include "base/number.h"
#include "resp/tape.h"
#include <stdlib.h>

void push_error(lua_State *lua, struct bytes text, bool is_counted)
{
    lua_createtable(lua, 0, 2);
    push_bytes(lua, text);
    lua_setfield(lua, -2, "err");
    if (!is_counted) return;
    lua_pushboolean(lua, true);
    lua_setfield(lua, -2, "ignore_error_stats_update");
}

void push_error_text(lua_State *lua, int index)
{
    lua_pushliteral(lua, "ERR ");
    if (lua_isstring(lua, index))
        lua_pushvalue(lua, index);
    else if (lua_isboolean(lua, index))
        lua_pushstring(lua, lua_toboolean(lua, index) ? "true" : "false");
    else
        lua_pushstring(lua, luaL_typename(lua, index));
    lua_concat(lua, 2);
}

/* Replaces the value on top of the Lua stack by the table { name = value }. */
static void wrap(lua_State *lua, enum kept name)
{
    lua_createtable(lua, 0, 1);
    push_kept(lua, name);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_replace(lua, -2);
}

static void push_array(lua_State *lua, struct tape_reader *reader, int64_t count)
{
    luaL_checkstack(lua, 8, "a reply is nested too deeply");
    lua_createtable(lua, (int)MIN(count, INT32_MAX), 0);
    for (int64_t i = 1; i <= count; i++) {
        push_reply(lua, reader);
        lua_rawseti(lua, -2, (int)i);
        steps_at_item(lua, (size_t)i);
    }
}

static void push_pairs(lua_State *lua, struct tape_reader *reader, int64_t count, bool has_values)
{
    luaL_checkstack(lua, 8, "a reply is nested too deeply");
    lua_createtable(lua, 0, (int)MIN(count, INT32_MAX));
    for (int64_t i = 0; i < count; i++) {
        push_reply(lua, reader);
        if (has_values)
            push_reply(lua, reader);
        else
            lua_pushboolean(lua, true);
        lua_rawset(lua, -3);
        steps_at_item(lua, (size_t)i);
    }
}

static void push_verbatim(lua_State *lua, struct bytes text)
{
    ensure(text.size >= 4);
    lua_createtable(lua, 0, 2);
    push_bytes(lua, bytes_of(text.data, 3));
    lua_setfield(lua, -2, "format");
    push_bytes(lua, bytes_from(text, 4));
    lua_setfield(lua, -2, "string");
}

static double double_of(struct bytes text)
{
    char digits[NUMBER_DOUBLE_MAX + 1];
    bytes_to_text(text, digits, sizeof(digits));
    return strtod(digits, NULL);
}

void push_reply(lua_State *lua, struct tape_reader *reader)
{
    struct tape_value value;
    tape_next(reader, &value);
    switch (value.type) {
    case ':': lua_pushnumber(lua, (lua_Number)value.value); return;
    case '$': push_bytes(lua, value.text); return;
    case '#': lua_pushboolean(lua, value.value != 0); return;
    case '*':
    case '>': push_array(lua, reader, value.value); return;
    case '-': push_error(lua, value.text, true); return;
    case '+':
        push_bytes(lua, value.text);
        wrap(lua, KEPT_OK);
        return;
    case ',':
        lua_pushnumber(lua, double_of(value.text));
        wrap(lua, KEPT_DOUBLE);
        return;
    case '(':
        push_bytes(lua, value.text);
        wrap(lua, KEPT_BIG_NUMBER);
        return;
    case '=':
        push_verbatim(lua, value.text);
        wrap(lua, KEPT_VERBATIM);
        return;
    case '%':
        push_pairs(lua, reader, value.value, true);
        wrap(lua, KEPT_MAP);
        return;
    case '~':
        push_pairs(lua, reader, value.value, false);
        wrap(lua, KEPT_SET);
        return;
    case '|': /* scripts do not see RESP3 attributes, only the reply that follows them */
        push_pairs(lua, reader, value.value, true);
        lua_pop(lua, 1);
        push_reply(lua, reader);
        return;
    case '_':
        /* In RESP2 a null becomes false, so that arrays have no holes. */
        if (interpreter_of(lua)->scripts->session->writer.protocol == 2)
            lua_pushboolean(lua, false);
        else
            lua_pushnil(lua);
        return;
    default: ensure(false);
    }
}
