/* The additional libraries of the sandbox, and replacements for some of Lua's functions.
 *
 * A stock function is kept if its time is proportional to the size of its arguments and results,
 * since creating those took as long. These are replaced:
 *
 *   string.find match gmatch gfind gsub   a pattern can take unbounded time (pattern.h)
 *   string.rep                            an empty string, two billion times
 *   table.insert                          at a position far below zero
 *   table.remove foreachi                 a table's length may far exceed its size
 *   table.sort                            n^2 comparisons that run no Lua instruction
 *   math.random randomseed                must give the same sequence as in Valkey */
#ifndef EIR_SCRIPT_LIBS_H
#define EIR_SCRIPT_LIBS_H

#include "base/units.h"
#include <lua.h>

/* Each of these functions pushes its library's table onto the Lua stack. */
void script_open_cjson(lua_State *lua);
void script_open_cmsgpack(lua_State *lua);
void script_open_struct(lua_State *lua);
void script_open_bit(lua_State *lua);

/* Each of the next three functions adds Lua functions to the `string` or `table` library, whose
 * table is at the top of the stack and stays there. */
void script_open_patterns(lua_State *lua);
void script_open_repeat(lua_State *lua);
void script_open_table(lua_State *lua);

/* Pushes the result of string.format for the arguments on the stack, if that is simple and short.
 * Otherwise returns false and changes nothing. */
bool script_format_plain(lua_State *lua);

/* The state of math.random. It is shared by all scripts and outlives the interpreters. */
struct script_random {
    uint64_t state;
};

#define SCRIPT_RANDOM_START ((struct script_random){ .state = 0x1234ABCD330E })

/* Puts `random` and `randomseed` into Lua's `math`, at the top of the stack. Borrows `random`. */
void script_open_random(lua_State *lua, struct script_random *random);

#endif
