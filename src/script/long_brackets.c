/* Rewrites long strings and comments that contain an opening bracket, such as [[a[[b]].
 *
 * Valkey's Lua accepts them, as the Lua 5.1 manual specifies. The system's Lua is usually built
 * with LUA_COMPAT_LSTR, which rejects them. Brackets of a higher level, [=[a[[b]=], mean the same
 * to both, and do not change line numbers. */
#include "script/internal.h"

#include "script/text.h"

/* Counts the equals signs that start at `at`. */
static size_t count_equals(struct bytes code, size_t at)
{
    size_t end = at;
    while (end < code.size && code.data[end] == '=') end++;
    return end - at;
}

/* Returns the size of the long bracket at `at`, or 0 if there is none. */
static size_t bracket_size(struct bytes code, size_t at, char bracket)
{
    if (at >= code.size || code.data[at] != bracket) return 0;
    size_t last = at + 1 + count_equals(code, at + 1);
    return last < code.size && code.data[last] == bracket ? last + 1 - at : 0;
}

static void append_bracket(struct text *into, char bracket, size_t level)
{
    text_append_byte(into, bracket);
    for (size_t i = 0; i < level; i++) text_append_byte(into, '=');
    text_append_byte(into, bracket);
}

/* Copies the long string whose opening bracket of `size` bytes is at `at`. Returns its end. */
static size_t copy_long(struct text *into, struct bytes code, size_t at, size_t size)
{
    /* The level is the number of `=` in the rewritten brackets. It exceeds the number after any `]`
     * in the string, so that nothing in the string closes the brackets. */
    size_t level = 1;
    size_t end = at + size;
    for (; end < code.size && bracket_size(code, end, ']') != size; end++)
        if (code.data[end] == ']') level = MAX(level, count_equals(code, end + 1) + 1);
    if (size > 2) level = size - 2;
    append_bracket(into, '[', level);
    text_append(into, code.data + at + size, end - at - size);
    /* An unterminated long bracket stays open, so that Lua's parser reports the error. */
    if (end == code.size) return end;
    append_bracket(into, ']', level);
    return end + size;
}

/* Returns the end of the quoted string, short comment or single byte at `at`. */
static size_t skip_short(struct bytes code, size_t at)
{
    char first = code.data[at];
    size_t end = at + 1;
    if (first == '"' || first == '\'') {
        while (end < code.size && code.data[end] != first) end += code.data[end] == '\\' ? 2 : 1;
        return MIN(end + 1, code.size);
    }
    if (first != '-' || end == code.size || code.data[end] != '-') return end;
    if (bracket_size(code, ++end, '[') > 0) return end;
    while (end < code.size && code.data[end] != '\n' && code.data[end] != '\r') end++;
    return end;
}

void long_brackets_push_raised(lua_State *lua, struct bytes code)
{
    struct text text;
    struct steps steps = { .lua = lua };
    text_init(&text, lua);
    for (size_t at = 0, end; at < code.size; at = end) {
        size_t size = bracket_size(code, at, '[');
        end = size > 0 ? copy_long(&text, code, at, size) : skip_short(code, at);
        if (size == 0) text_append(&text, code.data + at, end - at);
        steps_add(&steps, 1 + (end - at) / 16);
    }
    text_push(&text);
    lua_replace(lua, text.slot);
}
