/* Replacements for the functions of Lua's `table` library that write, or whose running time is
 * unbounded.
 *
 * Lua's own insert shifts everything from the given position on, even from minus two billion, and
 * creates an entry for each index. Its sort takes n^2 comparisons in the worst case, and the hook
 * that counts instructions never runs if they are made in C. Its remove and foreachi loop up to the
 * table's length, which thirty entries at the powers of two raise to a billion. */
#include "script/libs.h"
#include "script/sort.h"
#include "script/steps.h"
#include "script/views.h"
#include <lauxlib.h>

/* --- insert --- */

/* Shifts the elements from `position` to `last` up by one. Never writes nil over nil. */
static void move_up(lua_State *lua, int position, int last)
{
    bool is_empty = true; /* whether the element at `at + 1`, to be overwritten next, is nil */
    for (int64_t at = last; at >= position; --at) {
        lua_rawgeti(lua, 1, (int)at);
        bool is_nil = lua_isnil(lua, -1);
        if (is_nil && is_empty)
            lua_pop(lua, 1);
        else
            lua_rawseti(lua, 1, (int)at + 1);
        is_empty = is_nil;
        steps_amid_moves(lua, (size_t)(last - at));
    }
}

static int table_insert(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    view_refuse(lua, 1);
    int end = (int)MIN(lua_objlen(lua, 1) + 1, INT32_MAX); /* the index after the last element */
    int arguments = lua_gettop(lua);
    if (arguments != 2 && arguments != 3)
        return luaL_error(lua, "wrong number of arguments to 'insert'");
    int position = end;
    if (arguments == 3) {
        position = luaL_checkint(lua, 2);
        if (position < end) move_up(lua, position, end - 1);
    }
    lua_settop(lua, arguments);
    lua_rawseti(lua, 1, position);
    return 0;
}

/* --- remove, foreachi --- */

static int table_remove_at(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    /* The length of a read-only view of a table is 0, so nothing is removed from such a view. */
    int last = (int)lua_objlen(lua, 1);
    int at = luaL_optint(lua, 2, last);
    if (at < 1 || at > last) return 0;
    lua_rawgeti(lua, 1, at);
    for (size_t moves = 0; at < last; at++) {
        lua_rawgeti(lua, 1, at + 1);
        lua_rawseti(lua, 1, at);
        steps_amid_moves(lua, moves++);
    }
    lua_pushnil(lua);
    lua_rawseti(lua, 1, last);
    return 1;
}

static int table_for_each(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    struct steps steps = { .lua = lua };
    for (size_t at = 1, last = lua_objlen(lua, 1); at <= last; at++) {
        lua_settop(lua, 2);
        lua_pushvalue(lua, 2);
        lua_pushinteger(lua, (lua_Integer)at);
        lua_rawgeti(lua, 1, (int)at);
        lua_call(lua, 2, 1);
        if (!lua_isnil(lua, -1)) return 1;
        steps_add(&steps, 8);
    }
    return 0;
}

/* --- sort --- */

/* A long table.sort counts its work, so that the script can be interrupted. A sort of up to this
 * many elements need not: it takes milliseconds at worst. */
#define SORT_UNCOUNTED 500

/* Returns the extra steps charged for comparing a value. They grow with a string's length, because
 * comparing two strings takes time in proportion to their common prefix. */
static size_t steps_of_value(lua_State *lua, int index)
{
    return lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) / 16 : 0;
}

static bool is_quickly_sorted(lua_State *lua)
{
    size_t count = lua_objlen(lua, 1);
    size_t steps = 0;
    if (count > SORT_UNCOUNTED) return false;
    for (size_t at = 1; at <= count; at++) {
        lua_rawgeti(lua, 1, (int)at);
        steps += steps_of_value(lua, -1);
        lua_pop(lua, 1);
    }
    /* Count the elements as steps, so that a script that sorts in a loop can be interrupted. */
    if (count > 16) script_steps(lua, (uint32_t)count);
    return steps < STEPS_BATCH;
}

/* The comparator for table.sort. It counts its work, so that a long sort can be interrupted. It
 * compares with the C function in the first upvalue, or with `<` if that is nil. */
static int compare(lua_State *lua)
{
    struct steps *steps = lua_touserdata(lua, lua_upvalueindex(2));
    steps->lua = lua;
    steps_add(steps, 8 + steps_of_value(lua, 1));
    if (lua_isnil(lua, lua_upvalueindex(1))) {
        lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    } else {
        lua_pushvalue(lua, lua_upvalueindex(1));
        lua_insert(lua, 1);
        lua_call(lua, 2, 1);
    }
    return 1;
}

/* Calls the stock sort in this frame, so that the order of equal elements and the error messages
 * stay the same. */
static int table_sort(lua_State *lua)
{
    lua_CFunction sort = lua_tocfunction(lua, lua_upvalueindex(1));
    if (lua_isnoneornil(lua, 2) && lua_istable(lua, 1) && sort_plain_array(lua)) return 0;
    bool is_counted = lua_isnoneornil(lua, 2) || lua_iscfunction(lua, 2);
    if (is_counted && lua_istable(lua, 1) && !is_quickly_sorted(lua)) {
        lua_settop(lua, 2);
        struct steps *steps = lua_newuserdata(lua, sizeof(*steps));
        *steps = (struct steps){ .lua = lua, .count = STEPS_BATCH };
        lua_pushcclosure(lua, compare, 2);
    }
    return sort(lua);
}

void script_open_table(lua_State *lua)
{
    lua_pushcfunction(lua, table_insert);
    lua_setfield(lua, -2, "insert");
    lua_pushcfunction(lua, table_remove_at);
    lua_setfield(lua, -2, "remove");
    lua_pushcfunction(lua, table_for_each);
    lua_setfield(lua, -2, "foreachi");
    lua_getfield(lua, -1, "sort");
    lua_pushcclosure(lua, table_sort, 1);
    lua_setfield(lua, -2, "sort");
}
