/* Interning of Lua's strings: similar strings do not collide, and scripts see no other change. */
#include "lib/c/interpreter.h"
#include "lib/unit.h"
#include "script/string_table.h"
#include <stdlib.h>

static void check(struct interpreter *interpreter, const char *code)
{
    ck_assert(interpreter_check(interpreter, code, NULL, 0));
}

#ifdef EIR_STATIC_LUA

#define JOBS 4000

/* A Lua script that keeps JOBS strings of `size` bytes, which differ only in a number at offset
 * `at`. */
#define MAKING(expression)                                                                         \
    "local size, at = ... local before, after = ('x'):rep(at), ('x'):rep(size - at - 4) "          \
    "jobs = {} for id = 1000, 4999 do jobs[#jobs + 1] = " expression " end"
static const char *const makers[] = {
    MAKING("before .. id .. after"),
    MAKING("cjson.decode('\"' .. before .. id .. after .. '\"')"),
};
static const struct {
    const char *size, *at;
} shapes[] = { { "32", "0" },   { "37", "33" },   { "127", "60" }, { "128", "124" },
               { "543", "52" }, { "543", "539" }, { "2048", "1" } };

/* Returns how many comparisons it takes to look up every string of the hash table once. */
static size_t comparisons_of(const struct string_table *table)
{
    size_t sum = 0;
    for (int i = 0; i < table->bucket_count; i++) {
        size_t depth = 0;
        for (const struct interned *string = table->buckets[i]; string; string = string->next)
            sum += ++depth;
    }
    return sum;
}

/* Counts the distinct buckets that the strings in `jobs` would hash to, in a Lua table with room
 * for all of them. */
static size_t places_of_jobs(lua_State *lua)
{
    bool is_taken[4096] = { false };
    size_t count = 0;
    lua_getglobal(lua, "jobs");
    for (int i = 1; i <= JOBS; i++, lua_pop(lua, 1)) {
        lua_rawgeti(lua, -1, i);
        const struct interned *job = (const struct interned *)(const void *)lua_tostring(lua, -1);
        bool *place = &is_taken[job[-1].key_hash % COUNT_OF(is_taken)];
        count += !*place;
        *place = true;
    }
    return count;
}

/* For comparison with this test's limits: with a truly random hash, a lookup in a full table takes
 * 1.5 comparisons on average, and 64 % of the buckets are in use. */
TEST_LOOP(similar_strings_are_found_with_few_comparisons, 0, COUNT_OF(shapes))
{
    for (size_t i = 0; i < COUNT_OF(makers); i++) {
        struct interpreter *interpreter = interpreter_create();
        struct bytes shape[] = { bytes_text(shapes[_i].size), bytes_text(shapes[_i].at) };
        string_table_verify(interpreter->lua);
        ck_assert(interpreter_check(interpreter, makers[i], shape, COUNT_OF(shape)));
        const struct string_table *table = string_table_of(interpreter->lua);
        ck_assert_uint_gt(table->count, JOBS);
        ck_assert_uint_lt(comparisons_of(table), 3 * (size_t)table->count);
        if (strtol(shapes[_i].size, NULL, 10) >= 128)
            ck_assert_uint_gt(places_of_jobs(interpreter->lua), JOBS / 2);
        interpreter_destroy(interpreter);
    }
}

#endif

/* The expected order is that of an unchanged Lua 5.1.5. */
TEST(keys_of_up_to_127_bytes_keep_their_order)
{
    struct interpreter *interpreter = interpreter_create();
    check(interpreter, "local t, sum = {}, 0 "
                       "for size = 0, 127 do t[('a\\200\\0bc'):rep(26):sub(1, size)] = true end "
                       "for key in pairs(t) do sum = (sum * 131 + #key) % 1000000007 end "
                       "assert(sum == 455044626, sum)");
    interpreter_destroy(interpreter);
}

/* Strings die and are made again in every phase of the collector, while the table grows and
 * shrinks. Lua compares strings by address, so a string that was interned twice fails here. */
TEST(equal_strings_stay_one_string_while_the_collector_runs)
{
    struct interpreter *interpreter = interpreter_create();
    check(interpreter, "local function make(i) return ('y'):rep(i % 150) .. i end "
                       "for _, count in ipairs{ 3000, 20, 700, 5, 3000 } do "
                       "  local kept = {} "
                       "  for round = 1, 20000 do "
                       "    local i = math.random(count) "
                       "    assert(kept[i] == nil or kept[i] == make(i)) "
                       "    kept[i] = math.random(2) == 1 and make(i) or nil "
                       "    if round % 50 == 0 then collectgarbage('step') end "
                       "  end "
                       "end");
    interpreter_destroy(interpreter);
}

TEST(memory_may_run_out_for_a_string_or_for_the_buckets)
{
    static const char code[] = "local t = {} for i = 1, 600 do t[i] = ('z'):rep(i % 140) .. i end "
                               "for i = 1, 600 do assert(t[i] == ('z'):rep(i % 140) .. i) end";
    struct interpreter *interpreter = interpreter_create();
    size_t room = 0;
    do {
        interpreter->used_max = 0;
        lua_gc(interpreter->lua, LUA_GCCOLLECT, 0);
        interpreter->used_max = interpreter->used + (room += 512);
    } while (!interpreter_check(interpreter, code, NULL, 0));
    ck_assert_uint_gt(interpreter->failures, 50);
    interpreter_destroy(interpreter);
}
