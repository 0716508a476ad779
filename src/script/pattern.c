/* Compiles Lua 5.1 patterns into items for the matcher; pattern.h says why. */
#include "script/pattern.h"
#include <lauxlib.h>

/* --- Character classes, always as in the C locale --- */

#define IS_LETTER  0x01
#define IS_DIGIT   0x02
#define IS_LOWER   0x04
#define IS_UPPER   0x08
#define IS_SPACE   0x10
#define IS_CONTROL 0x20
#define IS_PUNCT   0x40
#define IS_HEX     0x80
#define IS_ZERO    0x100

static const uint16_t kinds[256] = {
    [0] = IS_CONTROL | IS_ZERO,
    [1 ... 8] = IS_CONTROL,
    ['\t' ... '\r'] = IS_CONTROL | IS_SPACE,
    [14 ... 31] = IS_CONTROL,
    [' '] = IS_SPACE,
    ['!' ... '/'] = IS_PUNCT,
    ['0' ... '9'] = IS_DIGIT | IS_HEX,
    [':' ... '@'] = IS_PUNCT,
    ['A' ... 'F'] = IS_LETTER | IS_UPPER | IS_HEX,
    ['G' ... 'Z'] = IS_LETTER | IS_UPPER,
    ['[' ... '`'] = IS_PUNCT,
    ['a' ... 'f'] = IS_LETTER | IS_LOWER | IS_HEX,
    ['g' ... 'z'] = IS_LETTER | IS_LOWER,
    ['{' ... '~'] = IS_PUNCT,
    [127] = IS_CONTROL,
};

/* Returns the bitmask of a Lua character class such as %a, or 0 if the letter names no class. */
static uint32_t class_of(uint8_t letter)
{
    switch (letter | 0x20) {
    case 'a': return IS_LETTER;
    case 'c': return IS_CONTROL;
    case 'd': return IS_DIGIT;
    case 'l': return IS_LOWER;
    case 'p': return IS_PUNCT;
    case 's': return IS_SPACE;
    case 'u': return IS_UPPER;
    case 'w': return IS_LETTER | IS_DIGIT;
    case 'x': return IS_HEX;
    case 'z': return IS_ZERO;
    default: return 0;
    }
}

static bool is_letter(uint8_t byte)
{
    return (kinds[byte] & IS_LETTER) != 0;
}

bool class_has(const struct pattern_item *item, uint8_t byte)
{
    return ((kinds[byte] & item->number) != 0) != (item->other != 0);
}

bool pattern_set_has(const struct set *set, uint8_t byte)
{
    bool is_named = (set->bytes[byte / 64] >> (byte % 64) & 1) || (kinds[byte] & set->class);
    return is_named != set->is_opposite;
}

/* --- Errors --- */

enum { ERROR_PERCENT, ERROR_SET, ERROR_FRONTIER, ERROR_BALANCE };

void pattern_raise(lua_State *lua, const struct pattern_item *item)
{
    static const char *const errors[] = {
        [ERROR_PERCENT] = "malformed pattern (ends with '%%')",
        [ERROR_SET] = "malformed pattern (missing ']')",
        [ERROR_FRONTIER] = "missing '[' after '%%f' in pattern",
        [ERROR_BALANCE] = "unbalanced pattern",
    };
    luaL_error(lua, errors[item->number]);
}

/* --- Reading --- */

/* The arrays of a pattern are contiguous in memory: choices, sets, items. */
struct counts {
    size_t items, choices, sets;
};

static struct counts count_parts(const char *text)
{
    struct counts counts = { .items = 1 }; /* every pattern has a final ITEM_END */
    for (; *text != '\0'; ++text) {
        ++counts.items;
        if (strchr("?*+-()", *text)) ++counts.choices;
        if (*text == '[') ++counts.sets;
    }
    return counts;
}

size_t pattern_size(const char *text)
{
    struct counts counts = count_parts(text);
    return sizeof(struct pattern) + counts.items * sizeof(struct pattern_item) +
           counts.choices * sizeof(struct choice) + counts.sets * sizeof(struct set);
}

struct pattern_reader {
    const char *text; /* the part of the pattern that is not compiled yet */
    struct pattern_item *item;
    struct set *sets;
    uint32_t set_count;
};

static void item_break(struct pattern_item *item, uint32_t error)
{
    *item = (struct pattern_item){ .kind = ITEM_ERROR, .number = error };
}

static void set_add_range(struct set *set, uint8_t first, uint8_t last)
{
    for (unsigned byte = first; byte <= last; ++byte)
        set->bytes[byte / 64] |= UINT64_C(1) << (byte % 64);
}

static void set_add_class(struct set *set, uint8_t letter)
{
    uint32_t class = is_letter(letter) ? class_of(letter) : 0;
    if (class == 0) {
        set_add_range(set, letter, letter);
    } else if (kinds[letter] & IS_LOWER) {
        set->class |= class;
    } else {
        for (unsigned byte = 0; byte < 256; ++byte)
            if (!(kinds[byte] & class)) set_add_range(set, (uint8_t)byte, (uint8_t)byte);
    }
}

/* `text` follows a `[`. Returns the set's closing `]`, or NULL. A `]` that comes first is a
 * member. */
static const char *set_end(const char *text)
{
    if (*text == '^') ++text;
    do {
        if (*text == '\0') return NULL;
        if (*text++ == '%' && *text != '\0') ++text;
    } while (*text != ']');
    return text;
}

/* Reads a pattern's character set, after its `[`. */
static void read_set(struct pattern_reader *reader, struct pattern_item *item)
{
    const char *at = reader->text;
    const char *end = set_end(at);
    if (end == NULL) {
        item_break(item, ERROR_SET);
        return;
    }
    struct set *set = &reader->sets[reader->set_count];
    *set = (struct set){ .is_opposite = *at == '^' };
    if (set->is_opposite) ++at;
    for (; at < end; ++at) {
        if (*at == '%') {
            set_add_class(set, (uint8_t)*++at);
        } else if (at[1] == '-' && at + 2 < end) {
            set_add_range(set, (uint8_t)at[0], (uint8_t)at[2]);
            at += 2;
        } else {
            set_add_range(set, (uint8_t)*at, (uint8_t)*at);
        }
    }
    reader->text = end + 1;
    item->number = reader->set_count++;
}

/* Reads what follows a `%` in a pattern: a character class or an escaped byte. */
static void read_escaped(struct pattern_reader *reader, struct pattern_item *item)
{
    uint8_t byte = (uint8_t)*reader->text;
    if (byte == '\0') {
        item_break(item, ERROR_PERCENT);
        return;
    }
    ++reader->text;
    item->byte = byte;
    item->number = is_letter(byte) ? class_of(byte) : 0;
    item->other = (kinds[byte] & IS_UPPER) != 0;
    if (item->number != 0) item->kind = ITEM_CLASS;
}

/* Reads an item that matches one byte, and its quantifier. */
static void read_single(struct pattern_reader *reader, struct pattern_item *item)
{
    char byte = *reader->text++;
    *item = (struct pattern_item){ .kind = ITEM_BYTE, .byte = (uint8_t)byte };
    if (byte == '.') {
        item->kind = ITEM_ANY;
    } else if (byte == '[') {
        item->kind = ITEM_SET;
        read_set(reader, item);
    } else if (byte == '%') {
        read_escaped(reader, item);
    }
    if (item->kind == ITEM_ERROR) return;
    switch (*reader->text) {
    case '?': item->repeat = REPEAT_OPTIONAL; break;
    case '*': item->repeat = REPEAT_MANY; break;
    case '+': item->repeat = REPEAT_SOME; break;
    case '-': item->repeat = REPEAT_FEW; break;
    default: return;
    }
    ++reader->text;
}

/* `%b()`, `%f[a]` and `%1` take no quantifier: a `*` after them is a literal. */
static bool read_special(struct pattern_reader *reader, struct pattern_item *item)
{
    const char *text = reader->text;
    if (text[0] != '%') return false;
    if (text[1] == 'b') {
        if (text[2] == '\0' || text[3] == '\0') {
            item_break(item, ERROR_BALANCE);
            return true;
        }
        *item = (struct pattern_item){ ITEM_BALANCE, .byte = (uint8_t)text[2],
                                       .other = (uint8_t)text[3] };
        reader->text += 4;
    } else if (text[1] == 'f') {
        *item = (struct pattern_item){ .kind = ITEM_FRONTIER };
        reader->text += 3;
        if (text[2] == '[')
            read_set(reader, item);
        else
            item_break(item, ERROR_FRONTIER);
    } else if (text[1] >= '0' && text[1] <= '9') {
        *item = (struct pattern_item){ .kind = ITEM_BACK_REFERENCE, .byte = (uint8_t)text[1] };
        reader->text += 2;
    } else {
        return false;
    }
    return true;
}

static void read_item(struct pattern_reader *reader, struct pattern_item *item)
{
    const char *text = reader->text;
    if (text[0] == '(' && text[1] == ')') {
        *item = (struct pattern_item){ .kind = ITEM_POSITION };
        reader->text += 2;
    } else if (text[0] == '(' || text[0] == ')') {
        *item = (struct pattern_item){ .kind = text[0] == '(' ? ITEM_OPEN : ITEM_CLOSE };
        ++reader->text;
    } else if (text[0] == '$' && text[1] == '\0') {
        *item = (struct pattern_item){ .kind = ITEM_TAIL };
        ++reader->text;
    } else if (!read_special(reader, item)) {
        read_single(reader, item);
    }
}

struct pattern *pattern_read(const char *text, void *memory)
{
    struct counts counts = count_parts(text);
    struct pattern *pattern = memory;
    struct choice *choices = (struct choice *)(pattern + 1);
    struct set *sets = (struct set *)(choices + counts.choices);
    struct pattern_item *items = (struct pattern_item *)(sets + counts.sets);
    struct pattern_reader reader = { .text = text, .sets = sets };
    struct pattern_item *item = items;
    bool has_back_reference = false;

    while (*reader.text != '\0') {
        read_item(&reader, item);
        has_back_reference = has_back_reference || item->kind == ITEM_BACK_REFERENCE;
        if (item++->kind == ITEM_ERROR) break; /* matching never gets past a malformed item */
    }
    *item = (struct pattern_item){ .kind = ITEM_END };
    *pattern = (struct pattern){ .items = items,
                                 .sets = sets,
                                 .choices = choices,
                                 .item_count = (size_t)(item - items) + 1,
                                 .can_memoize = !has_back_reference };
    return pattern;
}
