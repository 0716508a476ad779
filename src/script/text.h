/* A growable byte buffer in Lua's memory, for results of unknown length.
 *
 * Any allocation can raise an error, which leaves a C function by longjmp and would leak memory
 * from another allocator. So the bytes live in a userdata, held by a slot of the function's Lua
 * stack. luaL_Buffer would work too, but it takes 8 KiB of the C stack, and gsub calls script
 * functions while it holds a buffer. */
#ifndef EIR_SCRIPT_TEXT_H
#define EIR_SCRIPT_TEXT_H

#include "base/bytes.h"
#include <lua.h>

#define TEXT_FIRST 240

struct text {
    lua_State *lua;
    char *data; /* the text's bytes: in the array `first`, or in a userdata on the Lua stack */
    size_t size, capacity;
    char first[TEXT_FIRST]; /* inline storage, which suffices for most results */
    int slot;
};

/* Creates an empty buffer in the next slot of the Lua stack. `text` must not move afterwards. */
void text_init(struct text *text, lua_State *lua);
/* Returns a pointer to room for `size` more bytes. Raises a Lua error if memory runs out. */
char *text_grow(struct text *text, size_t size);
void text_append(struct text *text, const void *data, size_t size);
/* Pushes the buffer's content as a Lua string. */
void text_push(struct text *text);

static inline char *text_reserve(struct text *text, size_t size)
{
    if (size <= text->capacity - text->size) return text->data + text->size;
    return text_grow(text, size);
}

static inline void text_append_byte(struct text *text, char byte)
{
    *text_reserve(text, 1) = byte;
    ++text->size;
}

#define TEXT_APPEND(text, literal) text_append(text, literal, sizeof(literal) - 1)

#endif
