/* The pattern matcher: backtracking without recursion, with memoization.
 *
 * A Lua pattern repeats only single bytes, so one path through it passes each item once. The number
 * of open choice points is therefore at most the number of items, and their memory is known in
 * advance.
 *
 * Unless the pattern has a back-reference (`%1`), whether its rest matches depends only on the item
 * and the position. A pair of these that has failed once need not be tried again, which turns n^k
 * paths into n times k. Recording the pairs costs memory and time, so it starts only when a search
 * has taken enough steps to make that cost negligible. */
#include "script/pattern.h"
#include <lauxlib.h>

/* A search of fewer steps is fast enough without memoization. */
#define MEMOIZE_AFTER_STEPS 1000
/* The largest memoization bitmap. A pattern search that would need more runs without one, but still
 * counts its steps, so that the script can be interrupted. */
#define VISITED_BYTES_MAX (4 * MIB)

void match_init(struct pattern_match *match, lua_State *lua, const struct pattern *pattern,
                struct bytes subject)
{
    match->pattern = pattern;
    match->start = subject.data;
    match->end = subject.data + subject.size;
    match->steps = (struct steps){ .lua = lua };
    match->work = 0;
    match->visited = NULL;
    match->capture_count = 0;
    luaL_checkstack(lua, 1, "no room for a match");
    lua_pushnil(lua);
    match->slot = lua_gettop(lua);
}

static void add_work(struct pattern_match *match, size_t steps)
{
    match->work += steps;
    steps_add(&match->steps, steps);
}

/* --- Memoization --- */

static void begin_memoization(struct pattern_match *match)
{
    size_t places = (size_t)(match->end - match->start) + 1;
    if (places > VISITED_BYTES_MAX || match->pattern->item_count > VISITED_BYTES_MAX) return;
    size_t size = places * match->pattern->item_count / 8 + 1;
    if (size > VISITED_BYTES_MAX || size > match->work) return;
    match->visited = lua_newuserdata(match->steps.lua, size);
    memset(match->visited, 0, size);
    lua_replace(match->steps.lua, match->slot);
}

/* Returns whether backtracking has already tried this pattern item at this position of the subject
 * string, and marks it as tried. */
static bool was_tried(struct pattern_match *match, const struct pattern_item *item, const char *at)
{
    if (match->visited == NULL) {
        if (match->work < MEMOIZE_AFTER_STEPS || !match->pattern->can_memoize) return false;
        begin_memoization(match);
        if (match->visited == NULL) return false;
    }
    size_t places = (size_t)(match->end - match->start) + 1;
    size_t bit = (size_t)(item - match->pattern->items) * places + (size_t)(at - match->start);
    uint8_t mask = (uint8_t)(1u << (bit % 8));
    if (match->visited[bit / 8] & mask) return true;
    match->visited[bit / 8] |= mask;
    return false;
}

/* --- Captures --- */

static void capture_open(struct pattern_match *match, const char *at, ptrdiff_t size)
{
    if (match->capture_count >= CAPTURES_MAX) luaL_error(match->steps.lua, "too many captures");
    match->captures[match->capture_count++] = (struct capture){ .start = at, .size = size };
}

/* Returns the capture that a `)` in a Lua pattern closes: the last one that is still open. */
static struct capture *capture_to_close(struct pattern_match *match)
{
    for (int i = match->capture_count - 1; i >= 0; --i)
        if (match->captures[i].size == CAPTURE_OPEN) return &match->captures[i];
    luaL_error(match->steps.lua, "invalid pattern capture");
    return NULL;
}

/* Matches a back-reference. Returns its end, or NULL. */
static const char *match_back_reference(struct pattern_match *match,
                                        const struct pattern_item *item, const char *at)
{
    int index = item->byte - '1';
    if (index < 0 || index >= match->capture_count || match->captures[index].size == CAPTURE_OPEN)
        luaL_error(match->steps.lua, "invalid capture index");
    const struct capture *capture = &match->captures[index];
    if (capture->size == CAPTURE_POSITION || match->end - at < capture->size) return NULL;
    add_work(match, (size_t)capture->size / 16);
    return memcmp(at, capture->start, (size_t)capture->size) == 0 ? at + capture->size : NULL;
}

/* --- Items --- */

static bool matches_byte(const struct pattern_match *match, const struct pattern_item *item,
                         uint8_t byte)
{
    switch (item->kind) {
    case ITEM_BYTE: return byte == item->byte;
    case ITEM_ANY: return true;
    case ITEM_CLASS: return class_has(item, byte);
    default: return pattern_set_has(&match->pattern->sets[item->number], byte);
    }
}

static bool matches_one(const struct pattern_match *match, const struct pattern_item *item,
                        const char *at)
{
    return at < match->end && matches_byte(match, item, (uint8_t)*at);
}

/* Matches %b. Returns the position after the balancing closing byte, or NULL. */
static const char *match_balance(struct pattern_match *match, const struct pattern_item *item,
                                 const char *at)
{
    if (at == match->end || (uint8_t)*at != item->byte) return NULL;
    size_t depth = 1;
    const char *start = at;
    for (++at; at < match->end; ++at) {
        if ((uint8_t)*at == item->other) {
            if (--depth == 0) break;
        } else if ((uint8_t)*at == item->byte) {
            ++depth;
        }
    }
    add_work(match, (size_t)(at - start));
    return at < match->end ? at + 1 : NULL;
}

static bool is_frontier(const struct pattern_match *match, const struct pattern_item *item,
                        const char *at)
{
    const struct set *set = &match->pattern->sets[item->number];
    uint8_t before = at == match->start ? '\0' : (uint8_t)at[-1];
    return !pattern_set_has(set, before) &&
           pattern_set_has(set, (uint8_t)*at); /* the subject is zero-terminated */
}

/* --- Backtracking --- */

/* The current path through the pattern. The first path that reaches ITEM_END is the match. */
struct path {
    const struct pattern_item *item; /* the next item of the Lua pattern to match */
    const char *at;
    struct choice *choice; /* the top of the backtracking stack: its first free entry */
};

static void push_choice(struct path *path, const char *at, const char *lowest)
{
    *path->choice++ = (struct choice){ .item = path->item, .at = at, .lowest = lowest };
}

/* Matches a repeated item: takes its preferred length, and records a choice point for the
 * others. */
static bool take_repeat(struct pattern_match *match, struct path *path)
{
    const struct pattern_item *item = path->item;
    const char *at = path->at;
    if (was_tried(match, item, at)) return false;
    if (item->repeat == REPEAT_FEW) {
        push_choice(path, at, NULL);
    } else {
        const char *lowest = item->repeat == REPEAT_SOME ? at + 1 : at;
        const char *most = item->repeat == REPEAT_OPTIONAL && at < match->end ? at + 1 : match->end;
        while (at < most && matches_byte(match, item, (uint8_t)*at)) ++at;
        add_work(match, (size_t)(at - path->at));
        if (at < lowest) return false;
        if (at > lowest) push_choice(path, at, lowest);
        path->at = at;
    }
    ++path->item;
    return true;
}

/* Matches an item of a Lua pattern that can match in only one way, such as the start of a
 * capture. */
static bool take_special(struct pattern_match *match, struct path *path)
{
    const struct pattern_item *item = path->item;
    switch (item->kind) {
    case ITEM_OPEN:
    case ITEM_POSITION:
        capture_open(match, path->at, item->kind == ITEM_OPEN ? CAPTURE_OPEN : CAPTURE_POSITION);
        push_choice(path, NULL, NULL);
        break;
    case ITEM_CLOSE: {
        struct capture *capture = capture_to_close(match);
        capture->size = path->at - capture->start;
        push_choice(path, path->at, NULL);
        path->choice[-1].capture = capture;
        break;
    }
    case ITEM_BACK_REFERENCE: path->at = match_back_reference(match, item, path->at); break;
    case ITEM_BALANCE: path->at = match_balance(match, item, path->at); break;
    case ITEM_FRONTIER:
        if (!is_frontier(match, item, path->at)) return false;
        break;
    case ITEM_TAIL:
        if (path->at != match->end) return false;
        break;
    default: pattern_raise(match->steps.lua, item);
    }
    ++path->item;
    return path->at != NULL;
}

static bool take_item(struct pattern_match *match, struct path *path)
{
    if (path->item->kind > ITEM_SET) return take_special(match, path);
    if (path->item->repeat != REPEAT_ONCE) return take_repeat(match, path);
    if (!matches_one(match, path->item, path->at)) return false;
    ++path->item;
    ++path->at;
    return true;
}

/* Backtracks to the last choice point that has an alternative. Returns false if there is none. */
static bool backtrack(struct pattern_match *match, struct path *path)
{
    for (; path->choice > match->pattern->choices; --path->choice) {
        struct choice *choice = &path->choice[-1];
        const struct pattern_item *item = choice->item;
        if (item->kind == ITEM_CLOSE) {
            choice->capture->size = CAPTURE_OPEN;
            continue;
        }
        if (item->kind > ITEM_SET) {
            --match->capture_count;
            continue;
        }
        if (item->repeat == REPEAT_FEW) {
            if (!matches_one(match, item, choice->at)) continue;
            ++choice->at;
            path->at = choice->at;
        } else {
            path->at = --choice->at;
            if (choice->at == choice->lowest) --path->choice;
        }
        path->item = item + 1;
        return true;
    }
    return false;
}

const char *match_at(struct pattern_match *match, const char *from)
{
    struct path path = { match->pattern->items, from, match->pattern->choices };
    match->capture_count = 0;
    while (path.item->kind != ITEM_END) {
        add_work(match, 1);
        if (!take_item(match, &path) && !backtrack(match, &path)) return NULL;
    }
    match->work = 0;
    /* `visited` lets the matcher skip positions that it has tried, on the assumption that they
     * failed. Some have now led to a match, so discard it. */
    match->visited = NULL;
    return path.at;
}

/* --- Results --- */

void match_push_capture(struct pattern_match *match, int index, const char *start, const char *end)
{
    lua_State *lua = match->steps.lua;
    if (index >= match->capture_count) {
        if (index != 0) luaL_error(lua, "invalid capture index");
        lua_pushlstring(lua, start, (size_t)(end - start));
        return;
    }
    const struct capture *capture = &match->captures[index];
    if (capture->size == CAPTURE_OPEN) luaL_error(lua, "unfinished capture");
    if (capture->size == CAPTURE_POSITION)
        lua_pushinteger(lua, capture->start - match->start + 1);
    else
        lua_pushlstring(lua, capture->start, (size_t)capture->size);
}

int match_push_captures(struct pattern_match *match, const char *start, const char *end)
{
    int count = match->capture_count == 0 && start != NULL ? 1 : match->capture_count;
    luaL_checkstack(match->steps.lua, count, "too many captures");
    for (int i = 0; i < count; ++i) match_push_capture(match, i, start, end);
    return count;
}
