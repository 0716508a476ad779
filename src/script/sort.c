/* A faster table.sort for strings or numbers: a merge sort outside of the Lua table.
 *
 * Lua's own sort goes through the API and strcoll for every comparison. This sort gives the same
 * result, because equal strings or numbers cannot be told apart. NaN and negative zero are the
 * exceptions, and are left to Lua's sort. Comparing bytes matches strcoll, because the server never
 * sets a locale. */
#include "script/sort.h"

#include "base/bytes.h"
#include "script/steps.h"
#include <math.h>

/* Shorter arrays are left to Lua's own sort, because the merge sort's allocation would cost more
 * than it saves. */
#define COUNT_MIN 8
#define SIGN_BIT  (UINT64_C(1) << 63)

struct sort_item {
    uint64_t rank;    /* the sort key, made from a number or from a string's first eight bytes */
    const char *data; /* the string to sort, borrowed from the Lua table; empty for a number */
    uint32_t size;
    int index; /* the element's index in the Lua table before the sort */
};

/* Reads the top Lua value into a sort item. Returns false if only the stock sort can handle it. */
static bool read_item(lua_State *lua, int type, struct sort_item *item)
{
    if (lua_type(lua, -1) != type) return false;
    if (type == LUA_TNUMBER) {
        double number = lua_tonumber(lua, -1);
        uint64_t bits;
        memcpy(&bits, &number, sizeof(bits));
        *item = (struct sort_item){ .rank = bits & SIGN_BIT ? ~bits : bits | SIGN_BIT, .data = "" };
        return !isnan(number) && bits != SIGN_BIT;
    }
    size_t size;
    const char *data = lua_tolstring(lua, -1, &size);
    *item = (struct sort_item){ .data = data, .size = (uint32_t)size };
    for (size_t i = 0; i < MIN(size, sizeof(item->rank)); i++)
        item->rank |= (uint64_t)(uint8_t)data[i] << (56 - 8 * i);
    return size <= UINT32_MAX;
}

static bool is_before(const struct sort_item *a, const struct sort_item *b, struct steps *steps)
{
    if (a->rank != b->rank) return a->rank < b->rank;
    size_t common = MIN(a->size, b->size);
    steps_add(steps, common / 16);
    int order = memcmp(a->data, b->data, common);
    return order != 0 ? order < 0 : a->size < b->size;
}

/* Merges the sorted runs from[0, middle) and from[middle, end). */
static void merge(const struct sort_item *from, size_t middle, size_t end, struct sort_item *to,
                  struct steps *steps)
{
    const struct sort_item *left = from, *right = from + middle;
    for (size_t i = 0; i < end; i++) {
        bool takes_right =
            left == from + middle || (right < from + end && is_before(right, left, steps));
        to[i] = takes_right ? *right++ : *left++;
        steps_add(steps, 1);
    }
}

/* Sorts the items, and returns whichever of `items` and `spare` holds the result. */
static struct sort_item *merge_sort(struct sort_item *items, struct sort_item *spare, size_t count,
                                    struct steps *steps)
{
    for (size_t run = 1; run < count; run *= 2) {
        for (size_t at = 0; at < count; at += 2 * run)
            merge(items + at, MIN(run, count - at), MIN(2 * run, count - at), spare + at, steps);
        struct sort_item *merged = spare;
        spare = items;
        items = merged;
    }
    return items;
}

/* Puts the Lua table's values into sorted order, in place, by following the cycles of the
 * permutation. Every index exists already, so nothing is allocated and nothing can fail. */
static void rearrange(lua_State *lua, struct sort_item *sorted, int count)
{
    size_t moves = 0;
    for (int start = 1; start <= count; start++) {
        if (sorted[start - 1].index == start) continue;
        lua_rawgeti(lua, 1, start);
        for (int to = start, from = 0; from != start; to = from) {
            from = sorted[to - 1].index;
            sorted[to - 1].index = to;
            if (from != start) lua_rawgeti(lua, 1, from);
            lua_rawseti(lua, 1, to);
            steps_amid_moves(lua, moves++);
        }
    }
}

static int allocate_items(lua_State *lua)
{
    lua_newuserdata(lua, 2 * lua_objlen(lua, 1) * sizeof(struct sort_item));
    return 1;
}

/* Returns the Lua type that all elements of the table share, or LUA_TNONE. The sort checks this
 * before it allocates, because the length of a table with holes may far exceed its element
 * count. */
static int common_type(lua_State *lua, int count, struct steps *steps)
{
    int common = LUA_TNONE;
    for (int index = 1; index <= count; index++) {
        lua_rawgeti(lua, 1, index);
        int type = lua_type(lua, -1);
        lua_pop(lua, 1);
        if (index == 1 && (type == LUA_TSTRING || type == LUA_TNUMBER)) common = type;
        if (type != common) return LUA_TNONE;
        steps_add(steps, 1);
    }
    return common;
}

bool sort_plain_array(lua_State *lua)
{
    size_t count = lua_objlen(lua, 1);
    if (count < COUNT_MIN || count > INT32_MAX / (2 * sizeof(struct sort_item))) return false;
    struct steps steps = { .lua = lua };
    int type = common_type(lua, (int)count, &steps);
    if (type == LUA_TNONE) return false;

    /* Allocate in a protected call, and fall back to the stock sort on failure. The stock sort
     * needs no memory, so a script must not fail here for lack of memory. */
    lua_pushcfunction(lua, allocate_items);
    lua_pushvalue(lua, 1);
    bool is_possible = lua_pcall(lua, 1, 1, 0) == 0;
    struct sort_item *items = lua_touserdata(lua, -1);
    for (size_t i = 0; i < count && is_possible; i++) {
        lua_rawgeti(lua, 1, (int)i + 1);
        is_possible = read_item(lua, type, &items[i]);
        items[i].index = (int)i + 1;
        lua_pop(lua, 1);
        steps_add(&steps, 1);
    }
    if (is_possible) rearrange(lua, merge_sort(items, items + count, count, &steps), (int)count);
    lua_pop(lua, 1);
    /* Count the steps of even a short sort, so that a script that sorts in a loop can be
     * interrupted. */
    steps_flush(&steps);
    return is_possible;
}
