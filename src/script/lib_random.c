/* math.random and math.randomseed, with the same sequence as in Valkey.
 *
 * The generator is POSIX's lrand48: x = x * 0x5DEECE66D + 0xB on 48 bits. Scripts rely on getting
 * the same numbers from the same seed. */
#include "script/libs.h"
#include <lauxlib.h>
#include <math.h>

#define STATE_MASK 0xFFFFFFFFFFFF
#define VALUE_MAX  2147483647 /* the largest output of the 31-bit random generator */

/* Returns a number in [0, 1). */
static double random_fraction(struct script_random *random)
{
    random->state = (random->state * 0x5DEECE66D + 0xB) & STATE_MASK;
    return (double)((random->state >> 17) % VALUE_MAX) / VALUE_MAX;
}

static struct script_random *random_of(lua_State *lua)
{
    return lua_touserdata(lua, lua_upvalueindex(1));
}

static int math_random(lua_State *lua)
{
    double fraction = random_fraction(random_of(lua));
    int arguments = lua_gettop(lua);
    if (arguments == 0) {
        lua_pushnumber(lua, fraction);
        return 1;
    }
    if (arguments > 2) return luaL_error(lua, "wrong number of arguments");
    int first = arguments == 2 ? luaL_checkint(lua, 1) : 1;
    int last = luaL_checkint(lua, arguments);
    luaL_argcheck(lua, first <= last, arguments, "interval is empty");
    lua_pushnumber(lua, floor(fraction * ((double)last - first + 1)) + first);
    return 1;
}

static int math_randomseed(lua_State *lua)
{
    uint32_t seed = (uint32_t)luaL_checkint(lua, 1);
    random_of(lua)->state = (uint64_t)seed << 16 | 0x330E;
    return 0;
}

void script_open_random(lua_State *lua, struct script_random *random)
{
    lua_pushlightuserdata(lua, random);
    lua_pushcclosure(lua, math_random, 1);
    lua_setfield(lua, -2, "random");
    lua_pushlightuserdata(lua, random);
    lua_pushcclosure(lua, math_randomseed, 1);
    lua_setfield(lua, -2, "randomseed");
}
