/* Views: read-only tables, which Lua 5.1 does not have.
 *
 * Scripts never see a shared table itself, only its view, an empty proxy table. Reads reach the
 * real table through __index, and writes fail in __newindex. Every function that bypasses
 * metatables (rawset, next, table.insert) must handle views. */
#ifndef EIR_SCRIPT_VIEWS_H
#define EIR_SCRIPT_VIEWS_H

#include <lua.h>

/* Replaces the table on top of the Lua stack with a view of it: a read-only proxy table. */
void view_make(lua_State *lua);
/* If the value at `index` is a view, pushes its real table and returns true. That table must never
 * reach a script. */
bool view_push_real(lua_State *lua, int index);
/* Pops a table from the Lua stack, and makes the view (a read-only proxy table) at `index` read
 * from that table. */
void view_set_real(lua_State *lua, int index);
/* Raises a Lua error if the value at `index` is a view, the read-only proxy of a table. */
void view_refuse(lua_State *lua, int index);
/* Pushes a metatable that raises an error when a missing key is read. */
void view_push_strict(lua_State *lua);

#endif
