/* The table in which Lua interns its strings, with a hash that reads every byte.
 *
 * Lua 5.1 samples at most 31 bytes of a string for its hash. Long strings that differ in a few
 * bytes, such as the jobs of a queue, then share one chain, and creating n of them takes n^2
 * comparisons. No API changes the hash. But where Lua is linked statically (EIR_STATIC_LUA), the
 * linker can send its calls of luaS_newlstr and luaS_resize to string_table.c.
 *
 * Lua installs no header for its objects. The structs here describe the fields of release 5.1.5,
 * the last of its line, that those two functions touch. */
#ifndef EIR_SCRIPT_STRING_TABLE_H
#define EIR_SCRIPT_STRING_TABLE_H

#include "base/units.h"
#include <lua.h>

/* The header of a Lua string. Its bytes and a terminating zero follow. */
struct interned {
    alignas(double) struct interned *next; /* the next string in the same hash bucket */
    uint8_t type;
    uint8_t color;     /* the mark that Lua's garbage collector puts on the string */
    uint8_t keyword;   /* which reserved word of Lua the string is, set by the lexer; 0: none */
    uint32_t key_hash; /* the string's hash as a table key, which decides the order of `pairs` */
    size_t size;
};

/* Lua's table of interned strings. This struct mirrors the first fields of the global state that
 * all coroutines of an interpreter share. */
struct string_table {
    struct interned **buckets;
    uint32_t count;
    int bucket_count; /* the size of Lua's hash table of strings; a power of two */
    lua_Alloc allocate;
    void *allocate_context;
    /* The color that Lua's garbage collector gives new objects. It is one of two whites; the other
     * marks garbage. */
    uint8_t white;
    uint8_t collector_phase;
};

static inline struct string_table *string_table_of(lua_State *lua)
{
    struct {
        void *next;
        uint8_t type, color, status;
        void *top, *base;
        struct string_table *shared;
    } *start = (void *)lua;
    return start->shared;
}

/* Aborts unless a new interpreter's memory layout matches the structs of this header. Does nothing
 * if Lua is a shared library. */
void string_table_verify(lua_State *lua);

#endif
