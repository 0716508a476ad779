/* Interning of Lua's strings; string_table.h says why it is replaced.
 *
 * A string has two hashes. One chooses its bucket here, and always covers every byte. The other
 * places it in Lua's tables. That one stays Lua's own for strings that may be names, because some
 * scripts store or compare what cjson.encode made of a table, and the order of its keys must not
 * change with an upgrade. Neither hash is seeded, so that the order is the same on every node. */
#include "script/string_table.h"

#ifdef EIR_STATIC_LUA

#include "base/crc32c.h"
#include "base/ensure.h"
#include "base/hash.h"
#include <limits.h>

#define SAMPLED_SIZE_MIN 32 /* Lua hashes every byte of a string that is shorter than this */
/* In strings up to this length, Lua's hash function reads at least every fourth byte. */
#define NAME_SIZE_MAX 127
/* The mask of the two "white" bits of Lua's garbage collector. They mark dead objects in alternate
 * cycles. */
#define WHITES 3
/* The phase in which Lua's garbage collector sweeps the string table. */
#define SWEEPING_STRINGS 2

/* Lua's internal allocation: it counts the bytes for the collector, and raises an error on failure.
 */
void *lua_reallocate(lua_State *lua, void *block, size_t before,
                     size_t after) __asm__("luaM_realloc_");
/* The linker's --wrap option replaces functions of Lua's string table. The __real_ symbol is Lua's
 * original, and the __wrap_ symbols are this file's replacements. */
struct interned *stock_intern(lua_State *lua, const char *data,
                              size_t size) __asm__("__real_luaS_newlstr");
struct interned *string_table_intern(lua_State *lua, const char *data,
                                     size_t size) __asm__("__wrap_luaS_newlstr");
void string_table_resize(lua_State *lua, int bucket_count) __asm__("__wrap_luaS_resize");

/* Computes the same string hash as Lua 5.1, which skips bytes of long strings. */
static uint32_t sampled_hash(struct bytes text)
{
    size_t stride = text.size / SAMPLED_SIZE_MIN + 1;
    uint32_t hash = (uint32_t)text.size;
    for (size_t left = text.size; left >= stride; left -= stride)
        hash ^= hash * 32 + hash / 4 + (uint8_t)text.data[left - 1];
    return hash;
}

/* Hashes every byte of a string. The last word overlaps the one before, since the CPU's instruction
 * takes whole words. A CRC is linear, so it is mixed before its low bits choose a bucket. */
static uint32_t full_hash(struct bytes text)
{
    const size_t word = sizeof(uint64_t);
    uint32_t crc = crc32c(0, bytes_of(text.data, (text.size - 1) / word * word));
    crc = crc32c(crc, bytes_from(text, text.size - word));
    return (uint32_t)hash_integer((uint64_t)text.size << 32 | crc);
}

static uint32_t bucket_hash(struct bytes text)
{
    return text.size < SAMPLED_SIZE_MIN ? sampled_hash(text) : full_hash(text);
}

static bool has_two_hashes(size_t size)
{
    return size >= SAMPLED_SIZE_MIN && size <= NAME_SIZE_MAX;
}

static struct bytes text_of(const struct interned *string)
{
    return bytes_of((const char *)(string + 1), string->size);
}

static struct interned **bucket_of(const struct string_table *table, uint32_t hash)
{
    return &table->buckets[hash & (uint32_t)(table->bucket_count - 1)];
}

static void add_to_bucket(struct string_table *table, struct interned *string, uint32_t hash)
{
    struct interned **bucket = bucket_of(table, hash);
    string->next = *bucket;
    *bucket = string;
}

__attribute__((used)) void string_table_resize(lua_State *lua, int bucket_count)
{
    struct string_table *table = string_table_of(lua);
    /* Do not resize while Lua's garbage collector sweeps strings: it would miss those that move. */
    if (table->collector_phase == SWEEPING_STRINGS) return;
    struct interned **old = table->buckets;
    size_t old_count = (size_t)table->bucket_count;
    size_t size = (size_t)bucket_count * sizeof(void *);
    table->buckets = memset(lua_reallocate(lua, NULL, 0, size), 0, size);
    table->bucket_count = bucket_count;
    for (size_t i = 0; i < old_count; i++) {
        while (old[i] != NULL) {
            struct interned *string = old[i];
            old[i] = string->next;
            bool is_stored = !has_two_hashes(string->size);
            add_to_bucket(table, string, is_stored ? string->key_hash : full_hash(text_of(string)));
        }
    }
    lua_reallocate(lua, old, old_count * sizeof(void *), 0);
}

static struct interned *create(lua_State *lua, struct bytes text, uint32_t hash)
{
    struct string_table *table = string_table_of(lua);
    /* The allocation's size cannot overflow, because the string's bytes are in memory already. */
    struct interned *string = lua_reallocate(lua, NULL, 0, sizeof(*string) + text.size + 1);
    *string = (struct interned){
        .type = LUA_TSTRING,
        .color = table->white & WHITES,
        .key_hash = has_two_hashes(text.size) ? sampled_hash(text) : hash,
        .size = text.size,
    };
    char *data = memcpy(string + 1, text.data, text.size);
    data[text.size] = '\0';
    add_to_bucket(table, string, hash);
    if (++table->count > (uint32_t)table->bucket_count && table->bucket_count <= INT_MAX / 2 &&
        (size_t)table->bucket_count <= SIZE_MAX / 2 / sizeof(void *))
        string_table_resize(lua, table->bucket_count * 2);
    return string;
}

__attribute__((used)) struct interned *string_table_intern(lua_State *lua, const char *data,
                                                           size_t size)
{
    struct string_table *table = string_table_of(lua);
    struct bytes text = bytes_of(size > 0 ? data : "", size);
    uint32_t hash = bucket_hash(text);
    for (struct interned *string = *bucket_of(table, hash); string != NULL; string = string->next) {
        if (string->size != size || (string->key_hash != hash && !has_two_hashes(size))) continue;
        if (memcmp(string + 1, text.data, size) != 0) continue;
        /* A string that is garbage, but not swept yet, is marked as live again. */
        if (string->color & ~table->white & WHITES) string->color ^= WHITES;
        return string;
    }
    return create(lua, text, hash);
}

/* Verifies that this file agrees with the Lua library on how strings are interned: Lua must find a
 * string that this file has created, and read it unchanged. */
void string_table_verify(lua_State *lua)
{
    const struct string_table *table = string_table_of(lua);
    void *context;
    ensure(table->allocate == lua_getallocf(lua, &context));
    ensure(table->allocate_context == context);
    lua_pushliteral(lua, "while");
    struct bytes text = bytes_of(lua_tostring(lua, -1), lua_objlen(lua, -1));
    const struct interned *string = stock_intern(lua, text.data, text.size);
    ensure(text_of(string).data == text.data);
    ensure(text.size == strlen("while"));
    ensure(string->keyword != 0);
    lua_pop(lua, 1);
}

#else

void string_table_verify(lua_State *lua)
{
}

#endif
