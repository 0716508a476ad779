/* The `cmsgpack` library: MessagePack encoding and decoding, with the names and error messages of
 * lua-cmsgpack.
 *
 * The first byte of a value gives its type and, for small values, its size. Numbers are big-endian.
 *
 *   00-7f 0..127    80-8f map        90-9f array    a0-bf string     e0-ff -32..-1
 *   c0 nil          c2 false, c3 true               ca float, cb double
 *   cc cd ce cf unsigned of 1 2 4 8 bytes           d0 d1 d2 d3 signed
 *   d9 da db string with a size of 1 2 4 bytes      dc dd array, de df map, of 2 4 bytes */
#include "script/libs.h"
#include "script/steps.h"
#include "script/text.h"
#include <lauxlib.h>
#include <math.h>

/* --- Packing --- */

/* The nesting limit of cmsgpack.pack. Deeper tables are packed as nil, so that packing a cyclic
 * table terminates. */
#define PACK_DEPTH_MAX 16

struct msgpack_packer {
    lua_State *lua;
    struct text text;
    struct steps steps;
};

/* Writes a type byte and a number of `size` bytes. */
static void pack_head(struct msgpack_packer *packer, uint8_t type, uint64_t value, size_t size)
{
    uint8_t *bytes = (uint8_t *)text_reserve(&packer->text, 1 + size);
    bytes[0] = type;
    for (size_t i = size; i > 0; --i, value >>= 8) bytes[i] = (uint8_t)value;
    packer->text.size += 1 + size;
}

/* Packs an unsigned number in 1, 2, 4 or 8 bytes, the fewest that hold it. MessagePack's type codes
 * for these sizes are consecutive, and begin at `type`. */
static void pack_unsigned(struct msgpack_packer *packer, uint8_t type, uint64_t value)
{
    int log = value <= UINT8_MAX ? 0 : value <= UINT16_MAX ? 1 : value <= UINT32_MAX ? 2 : 3;
    pack_head(packer, (uint8_t)(type + log), value, (size_t)1 << log);
}

static void pack_integer(struct msgpack_packer *packer, int64_t value)
{
    if (value >= -32 && value <= 127) {
        text_append_byte(&packer->text, (char)value);
    } else if (value > 0) {
        pack_unsigned(packer, 0xCC, (uint64_t)value);
    } else {
        int log = value >= INT8_MIN ? 0 : value >= INT16_MIN ? 1 : value >= INT32_MIN ? 2 : 3;
        pack_head(packer, (uint8_t)(0xD0 + log), (uint64_t)value, (size_t)1 << log);
    }
}

static void pack_number(struct msgpack_packer *packer, double number)
{
    if (number == floor(number) && number >= -0x1p63 && number < 0x1p63) {
        pack_integer(packer, (int64_t)number);
        return;
    }
    float narrow = (float)number;
    if ((double)narrow == number) {
        uint32_t bits;
        memcpy(&bits, &narrow, sizeof(bits));
        pack_head(packer, 0xCA, bits, sizeof(bits));
    } else {
        uint64_t bits;
        memcpy(&bits, &number, sizeof(bits));
        pack_head(packer, 0xCB, bits, sizeof(bits));
    }
}

static void pack_string(struct msgpack_packer *packer, int index)
{
    size_t size;
    const char *data = lua_tolstring(packer->lua, index, &size);
    if (size > UINT32_MAX) luaL_error(packer->lua, "string too long for MessagePack");
    if (size < 32)
        text_append_byte(&packer->text, (char)(0xA0 | size));
    else
        pack_unsigned(packer, 0xD9, size);
    text_append(&packer->text, data, size);
    steps_add(&packer->steps, size / 16);
}

/* Counts the entries of the top table, and finds out whether its keys are exactly 1 to n. */
static size_t count_entries(struct msgpack_packer *packer, bool *is_array)
{
    lua_State *lua = packer->lua;
    size_t count = 0;
    double highest = 0;
    *is_array = true;
    for (lua_pushnil(lua); lua_next(lua, -2); ++count) {
        lua_pop(lua, 1);
        double key = lua_type(lua, -1) == LUA_TNUMBER ? lua_tonumber(lua, -1) : 0;
        if (key < 1 || key != floor(key)) *is_array = false;
        highest = MAX(highest, key);
        steps_add(&packer->steps, 1);
    }
    *is_array = *is_array && highest == (double)count;
    if (count > UINT32_MAX) luaL_error(lua, "table too large for MessagePack");
    return count;
}

static void pack_table(struct msgpack_packer *packer, int depth);

/* Encodes the value on top of the Lua stack as MessagePack, and pops it. */
static void pack_value(struct msgpack_packer *packer, int depth)
{
    lua_State *lua = packer->lua;
    int type = lua_type(lua, -1);
    if (type == LUA_TSTRING)
        pack_string(packer, -1);
    else if (type == LUA_TNUMBER)
        pack_number(packer, lua_tonumber(lua, -1));
    else if (type == LUA_TBOOLEAN)
        text_append_byte(&packer->text, (char)(0xC2 + lua_toboolean(lua, -1)));
    else if (type == LUA_TTABLE && depth < PACK_DEPTH_MAX)
        pack_table(packer, depth + 1);
    else
        text_append_byte(&packer->text, (char)0xC0);
    lua_pop(lua, 1);
    steps_add(&packer->steps, 1);
}

static void pack_table(struct msgpack_packer *packer, int depth)
{
    lua_State *lua = packer->lua;
    bool is_array;
    luaL_checkstack(lua, 5, "in a table");
    size_t count = count_entries(packer, &is_array);
    if (count < 16)
        text_append_byte(&packer->text, (char)((is_array ? 0x90 : 0x80) | count));
    else if (count <= UINT16_MAX)
        pack_head(packer, is_array ? 0xDC : 0xDE, count, 2);
    else
        pack_head(packer, is_array ? 0xDD : 0xDF, count, 4);
    if (is_array) {
        for (size_t i = 1; i <= count; ++i) {
            lua_rawgeti(lua, -1, (int)i);
            pack_value(packer, depth);
        }
        return;
    }
    for (lua_pushnil(lua); lua_next(lua, -2);) {
        lua_pushvalue(lua, -2);
        pack_value(packer, depth); /* packs the entry's key; the next call packs its value */
        pack_value(packer, depth);
    }
}

static int pack(lua_State *lua)
{
    int count = lua_gettop(lua);
    luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
    struct msgpack_packer packer = { .lua = lua, .steps = { .lua = lua } };
    text_init(&packer.text, lua);
    luaL_checkstack(lua, 2, "too many values");
    for (int i = 1; i <= count; ++i) {
        lua_pushvalue(lua, i);
        pack_value(&packer, 0);
    }
    text_push(&packer.text);
    return 1;
}

/* --- Unpacking --- */

/* An array or map of MessagePack that is still being decoded. Its table is on the Lua stack. For a
 * map, a key that waits for its value lies above the table. */
struct msgpack_level {
    uint32_t left; /* elements still to decode; a map's keys and values both count */
    uint32_t next; /* the index of the array's next element; 0 if the table is a map */
};

struct msgpack_unpacker {
    lua_State *lua;
    const uint8_t *at, *end;
    struct text levels;
    struct steps steps;
};

static const uint8_t *take_bytes(struct msgpack_unpacker *unpacker, size_t size)
{
    if ((size_t)(unpacker->end - unpacker->at) < size)
        luaL_error(unpacker->lua, "Missing bytes in input.");
    unpacker->at += size;
    return unpacker->at - size;
}

static uint64_t take_number(struct msgpack_unpacker *unpacker, size_t size)
{
    const uint8_t *bytes = take_bytes(unpacker, size);
    uint64_t value = 0;
    for (size_t i = 0; i < size; ++i) value = value << 8 | bytes[i];
    return value;
}

static void push_string(struct msgpack_unpacker *unpacker, size_t size)
{
    lua_pushlstring(unpacker->lua, (const char *)take_bytes(unpacker, size), size);
    steps_add(&unpacker->steps, size / 16);
}

/* Pushes a table, and returns true if it is complete (empty). Nothing is preallocated, because
 * `count` is untrusted. */
static bool push_table(struct msgpack_unpacker *unpacker, uint32_t count, bool is_array)
{
    luaL_checkstack(unpacker->lua, 6, "tables are nested too deeply");
    lua_newtable(unpacker->lua);
    if (count == 0) return true;
    if (!is_array && count > UINT32_MAX / 2) luaL_error(unpacker->lua, "Missing bytes in input.");
    struct msgpack_level level = { .left = is_array ? count : 2 * count, .next = is_array };
    text_append(&unpacker->levels, &level, sizeof(level));
    return false;
}

static void push_float(struct msgpack_unpacker *unpacker, uint8_t type)
{
    if (type == 0xCA) {
        uint32_t bits = (uint32_t)take_number(unpacker, sizeof(bits));
        float number;
        memcpy(&number, &bits, sizeof(number));
        lua_pushnumber(unpacker->lua, number);
    } else {
        uint64_t bits = take_number(unpacker, sizeof(bits));
        double number;
        memcpy(&number, &bits, sizeof(number));
        lua_pushnumber(unpacker->lua, number);
    }
}

/* Decodes the MessagePack value that begins with the byte `type`, and pushes it on the Lua stack.
 * Returns false for an array or map whose elements are still to be decoded. */
static bool push_typed(struct msgpack_unpacker *unpacker, uint8_t type)
{
    lua_State *lua = unpacker->lua;
    /* The size of an integer: MessagePack's integer types come in groups of four, for 1, 2, 4 and 8
     * bytes. */
    size_t size = (size_t)1 << (type & 3);
    switch (type) {
    case 0xC0: lua_pushnil(lua); return true;
    case 0xC2:
    case 0xC3: lua_pushboolean(lua, type & 1); return true;
    case 0xCA:
    case 0xCB: push_float(unpacker, type); return true;
    case 0xCC ... 0xCF: /* unsigned integers; from 2^63 on they turn negative, as in lua-cmsgpack */
        lua_pushnumber(lua, (double)(int64_t)take_number(unpacker, size));
        return true;
    case 0xD0 ... 0xD3: {
        unsigned shift = 64 - 8 * (unsigned)size; /* shifting left and back extends the sign */
        lua_pushnumber(lua, (double)((int64_t)(take_number(unpacker, size) << shift) >> shift));
        return true;
    }
    case 0xD9 ... 0xDB:
        push_string(unpacker, take_number(unpacker, (size_t)1 << (type - 0xD9)));
        return true;
    case 0xDC:
    case 0xDD:
        return push_table(unpacker, (uint32_t)take_number(unpacker, type == 0xDC ? 2 : 4), true);
    case 0xDE:
    case 0xDF:
        return push_table(unpacker, (uint32_t)take_number(unpacker, type == 0xDE ? 2 : 4), false);
    default: luaL_error(lua, "Bad data format in input."); return false;
    }
}

static bool push_value(struct msgpack_unpacker *unpacker)
{
    uint8_t type = *take_bytes(unpacker, 1);
    steps_add(&unpacker->steps, 1);
    if (type < 0x80 || type >= 0xE0) {
        lua_pushinteger(unpacker->lua, (int8_t)type);
    } else if (type < 0xA0) {
        return push_table(unpacker, type & 0x0F, type >= 0x90);
    } else if (type < 0xC0) {
        push_string(unpacker, type & 0x1F);
    } else {
        return push_typed(unpacker, type);
    }
    return true;
}

/* Stores the top value in the innermost table. Returns true if that completes the table. */
static bool store_value(struct msgpack_unpacker *unpacker)
{
    struct msgpack_level *level =
        (struct msgpack_level *)(void *)(unpacker->levels.data + unpacker->levels.size) - 1;
    --level->left;
    if (level->next > 0)
        lua_rawseti(unpacker->lua, -2, (int)level->next++);
    else if (level->left % 2 == 0)
        lua_rawset(unpacker->lua, -3);
    if (level->left > 0) return false;
    unpacker->levels.size -= sizeof(*level);
    return true;
}

/* Decodes one MessagePack value, with all that is nested in it, onto the Lua stack. */
static void unpack_value(struct msgpack_unpacker *unpacker)
{
    for (;;) {
        bool is_complete = push_value(unpacker);
        while (is_complete) {
            if (unpacker->levels.size == 0) return;
            is_complete = store_value(unpacker);
        }
    }
}

/* Unpacks all values, or at most `limit` from `offset` on. In the second case the first result is
 * the offset of the next value, or -1. */
static int unpack_values(lua_State *lua, lua_Integer limit, lua_Integer offset, bool is_all)
{
    size_t size;
    const char *data = luaL_checklstring(lua, 1, &size);
    if (offset < 0 || limit < 0)
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                          (int)offset, (int)size);
    if ((size_t)offset > size)
        return luaL_error(lua, "Start offset %d greater than input length %d.", (int)offset,
                          (int)size);

    struct msgpack_unpacker unpacker = { .lua = lua, .steps = { .lua = lua } };
    text_init(&unpacker.levels, lua);
    unpacker.at = (const uint8_t *)data + offset;
    unpacker.end = (const uint8_t *)data + size;
    /* Reserve a place on the Lua stack for the offset that is returned before the values. */
    if (!is_all) lua_pushnil(lua);
    int place = lua_gettop(lua);
    int count = 0;
    for (; unpacker.at < unpacker.end && (is_all || count < limit); ++count) {
        luaL_checkstack(lua, 6,
                        "too many return values at once; use unpack_one or unpack_limit instead.");
        unpack_value(&unpacker);
    }
    if (is_all) return count;
    lua_pushinteger(lua, unpacker.at == unpacker.end ? -1 : (const char *)unpacker.at - data);
    lua_replace(lua, place);
    return count + 1;
}

static int unpack(lua_State *lua)
{
    return unpack_values(lua, 0, 0, true);
}

static int unpack_one(lua_State *lua)
{
    return unpack_values(lua, 1, luaL_optinteger(lua, 2, 0), false);
}

static int unpack_limit(lua_State *lua)
{
    lua_Integer limit = luaL_checkinteger(lua, 2);
    lua_Integer offset = luaL_optinteger(lua, 3, 0);
    return unpack_values(lua, limit, offset, limit == 0 && offset == 0);
}

void script_open_cmsgpack(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        { "pack", pack },
        { "unpack", unpack },
        { "unpack_one", unpack_one },
        { "unpack_limit", unpack_limit },
        { NULL, NULL },
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    lua_pushliteral(lua, "cmsgpack");
    lua_setfield(lua, -2, "_NAME");
    /* Report the version of lua-cmsgpack that this file imitates. */
    lua_pushliteral(lua, "lua-cmsgpack 0.4.0");
    lua_setfield(lua, -2, "_VERSION");
}
