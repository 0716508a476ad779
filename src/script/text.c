/* A growable byte buffer in Lua's memory; text.h says why it lives there. */
#include "script/text.h"
#include <lauxlib.h>

void text_init(struct text *text, lua_State *lua)
{
    luaL_checkstack(lua, 1, "no room for a result");
    lua_pushnil(lua);
    text->lua = lua;
    text->data = text->first;
    text->size = 0;
    text->capacity = sizeof(text->first);
    text->slot = lua_gettop(lua);
}

/* When the buffer grows, its old block becomes garbage. The capacity at least doubles, so all
 * garbage together is smaller than the last block. */
char *text_grow(struct text *text, size_t size)
{
    if (size > SIZE_MAX / 4 - text->size) luaL_error(text->lua, "resulting string too large");
    size_t needed = text->size + size;
    size_t capacity = MAX(needed, 2 * text->capacity);
    luaL_checkstack(text->lua, 1, "no room for a result");
    char *data = lua_newuserdata(text->lua, capacity);
    memcpy(data, text->data, text->size);
    lua_replace(text->lua, text->slot);
    text->data = data;
    text->capacity = capacity;
    return data + text->size;
}

void text_append(struct text *text, const void *data, size_t size)
{
    char *room = text_reserve(text, size);
    if (size > 0) memcpy(room, data, size);
    text->size += size;
}

void text_push(struct text *text)
{
    lua_pushlstring(text->lua, text->data, text->size);
}
