/* A fast path of table.sort, for arrays of only strings or only numbers in their natural order. */
#ifndef EIR_SCRIPT_SORT_H
#define EIR_SCRIPT_SORT_H

#include "base/units.h"
#include <lua.h>

/* Sorts the table at index 1. Returns false, with the table unchanged, if it is not an array of
 * only strings or only numbers, or if memory is short. */
bool sort_plain_array(lua_State *lua);

#endif
