/* string.find, match, gmatch and gsub, built on Eir's own matcher (pattern.h says why). */
#include "script/libs.h"
#include "script/pattern.h"
#include "script/text.h"
#include <lauxlib.h>

static struct bytes check_bytes(lua_State *lua, int argument)
{
    size_t size;
    const char *data = luaL_checklstring(lua, argument, &size);
    return bytes_of(data, size);
}

/* --- find, match --- */

/* Finds `word` in `subject`, or returns NULL. memmem is linear, but still takes long on a large
 * string. So the string is searched in parts, and the work for each part is added to the script's
 * step count. */
static const char *find_plain(lua_State *lua, struct bytes subject, struct bytes word)
{
    struct steps steps = { .lua = lua };
    size_t part = MAX(MIB, 2 * word.size);
    while (subject.size >= word.size) {
        size_t size = MIN(subject.size, part);
        const char *found = memmem(subject.data, size, word.data, word.size);
        if (found != NULL) return found;
        steps_add(&steps, size / 16);
        if (size == subject.size) return NULL;
        subject = bytes_from(subject, size - word.size + 1);
    }
    return NULL;
}

/* Returns the start offset from the third argument, which counts from the end if negative. */
static size_t check_start(lua_State *lua, size_t size)
{
    lua_Integer start = luaL_optinteger(lua, 3, 1);
    if (start < 0) start = start < -(lua_Integer)size ? 1 : start + (lua_Integer)size + 1;
    if (start == 0) return 0;
    return MIN((size_t)start - 1, size);
}

/* Compiles the pattern into `room` if it fits, else into a userdata that stays on the stack. */
static struct pattern *read_pattern(lua_State *lua, const char *text, void *room, size_t size)
{
    size_t needed = pattern_size(text);
    return pattern_read(text, needed <= size ? room : lua_newuserdata(lua, needed));
}

static int search(lua_State *lua, struct bytes subject, const char *text, bool is_find)
{
    max_align_t room[64]; /* 1 KiB of stack for the compiled Lua pattern: about twenty items */
    struct pattern_match match;
    bool is_anchored = *text == '^';
    const char *at = subject.data + check_start(lua, subject.size);
    match_init(&match, lua, read_pattern(lua, text + is_anchored, room, sizeof(room)), subject);
    do {
        const char *end = match_at(&match, at);
        if (end == NULL) continue;
        if (!is_find) return match_push_captures(&match, at, end);
        lua_pushinteger(lua, at - subject.data + 1);
        lua_pushinteger(lua, end - subject.data);
        return 2 + match_push_captures(&match, NULL, NULL);
    } while (at++ < match.end && !is_anchored);
    lua_pushnil(lua);
    return 1;
}

static int string_find(lua_State *lua)
{
    struct bytes subject = check_bytes(lua, 1);
    struct bytes word = check_bytes(lua, 2);
    size_t start = check_start(lua, subject.size);
    if (!lua_toboolean(lua, 4) && strpbrk(word.data, "^$*+?.([%-") != NULL)
        return search(lua, subject, word.data, true);

    const char *found = find_plain(lua, bytes_from(subject, start), word);
    if (found == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, found - subject.data + 1);
    lua_pushinteger(lua, found - subject.data + (lua_Integer)word.size);
    return 2;
}

static int string_match(lua_State *lua)
{
    struct bytes subject = check_bytes(lua, 1);
    return search(lua, subject, luaL_checkstring(lua, 2), false);
}

/* --- gmatch --- */

struct iteration {
    struct pattern_match match;
    const char *at;     /* where the next match may start */
    uint64_t pattern[]; /* the compiled pattern; uint64_t matches the alignment of Lua userdata */
};

static int iterate(lua_State *lua)
{
    struct iteration *iteration = lua_touserdata(lua, lua_upvalueindex(2));
    struct pattern_match *match = &iteration->match;
    size_t size;
    const char *subject = lua_tolstring(lua, lua_upvalueindex(1), &size);
    /* Set up the match with the current Lua state on every call, because the gmatch iterator may be
     * called from a different coroutine each time. */
    match_init(match, lua, match->pattern, bytes_of(subject, size));
    for (const char *at = iteration->at; at <= match->end; ++at) {
        const char *end = match_at(match, at);
        if (end == NULL) continue;
        iteration->at = end == at ? end + 1 : end; /* advance past an empty match */
        return match_push_captures(match, at, end);
    }
    iteration->at = match->end + 1;
    return 0;
}

static int string_gmatch(lua_State *lua)
{
    const char *subject = luaL_checkstring(lua, 1);
    const char *text = luaL_checkstring(lua, 2);
    lua_settop(lua, 1);
    struct iteration *iteration = lua_newuserdata(lua, sizeof(*iteration) + pattern_size(text));
    iteration->match.pattern = pattern_read(text, iteration->pattern);
    iteration->at = subject;
    lua_pushcclosure(lua, iterate, 2);
    return 1;
}

/* --- gsub --- */

/* The state of a gsub is kept in a userdata to save C stack: the script's callback may call gsub
 * again, up to two hundred levels deep. */
struct substitution {
    struct pattern_match match;
    struct text result;
    uint64_t pattern[]; /* the compiled pattern; uint64_t matches the alignment of Lua userdata */
};

/* A `%1` in the replacement is a capture, `%0` the whole match. */
static void append_replacement(struct substitution *gsub, const char *start, const char *end)
{
    lua_State *lua = gsub->match.steps.lua;
    size_t size;
    const char *text = lua_tolstring(lua, 3, &size);
    for (const char *rest = text + size; text < rest;) {
        const char *percent = memchr(text, '%', (size_t)(rest - text));
        if (percent == NULL) percent = rest;
        text_append(&gsub->result, text, (size_t)(percent - text));
        if (percent == rest) return;
        text = percent + 2;
        /* If the replacement string ends with %, this reads its terminating zero byte. */
        char what = percent[1];
        if (what < '0' || what > '9') {
            text_append_byte(&gsub->result, what);
        } else if (what == '0') {
            text_append(&gsub->result, start, (size_t)(end - start));
        } else {
            match_push_capture(&gsub->match, what - '1', start, end);
            size_t captured_size;
            const char *captured = lua_tolstring(lua, -1, &captured_size);
            text_append(&gsub->result, captured, captured_size);
            lua_pop(lua, 1);
        }
    }
}

/* Appends the replacement from the script's table or function. With false or nil, keeps the
 * match. */
static void append_answer(struct substitution *gsub, const char *start, const char *end)
{
    lua_State *lua = gsub->match.steps.lua;
    if (lua_type(lua, 3) == LUA_TFUNCTION) {
        lua_pushvalue(lua, 3);
        lua_call(lua, match_push_captures(&gsub->match, start, end), 1);
    } else {
        match_push_capture(&gsub->match, 0, start, end);
        lua_gettable(lua, 3);
    }
    if (!lua_toboolean(lua, -1)) {
        text_append(&gsub->result, start, (size_t)(end - start));
    } else if (lua_isstring(lua, -1)) {
        size_t size;
        const char *answer = lua_tolstring(lua, -1, &size);
        text_append(&gsub->result, answer, size);
    } else {
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    }
    lua_pop(lua, 1);
}

static lua_Integer substitute(struct substitution *gsub, lua_Integer count_max, bool is_anchored)
{
    struct pattern_match *match = &gsub->match;
    bool is_text = lua_isstring(match->steps.lua, 3);
    const char *at = match->start;
    lua_Integer count = 0;
    while (count < count_max) {
        const char *end = match_at(match, at);
        if (end != NULL) {
            ++count;
            if (is_text)
                append_replacement(gsub, at, end);
            else
                append_answer(gsub, at, end);
        }
        if (end != NULL && end > at)
            at = end;
        else if (at < match->end)
            text_append_byte(&gsub->result, *at++);
        else
            break;
        if (is_anchored) break;
    }
    text_append(&gsub->result, at, (size_t)(match->end - at));
    return count;
}

static int string_gsub(lua_State *lua)
{
    struct bytes subject = check_bytes(lua, 1);
    const char *text = luaL_checkstring(lua, 2);
    int type = lua_type(lua, 3);
    luaL_argcheck(lua,
                  type == LUA_TSTRING || type == LUA_TNUMBER || type == LUA_TTABLE ||
                      type == LUA_TFUNCTION,
                  3, "string/function/table expected");
    lua_Integer count_max = luaL_optinteger(lua, 4, (lua_Integer)subject.size + 1);
    bool is_anchored = *text == '^';
    text += is_anchored;
    struct substitution *gsub = lua_newuserdata(lua, sizeof(*gsub) + pattern_size(text));
    match_init(&gsub->match, lua, pattern_read(text, gsub->pattern), subject);
    text_init(&gsub->result, lua);
    lua_Integer count = substitute(gsub, count_max, is_anchored);
    text_push(&gsub->result);
    lua_pushinteger(lua, count);
    return 2;
}

void script_open_patterns(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        { "find", string_find },    { "match", string_match }, { "gmatch", string_gmatch },
        { "gfind", string_gmatch }, { "gsub", string_gsub },   { NULL, NULL },
    };
    luaL_register(lua, NULL, functions);
}
