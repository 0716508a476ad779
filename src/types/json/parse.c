/* From any JSON text to the canonical one.
 *
 * The canonical form is never longer than its input, so a copy of the input is rewritten in place.
 * Most input is canonical already, and is then only checked. Zero bytes behind the copy end every
 * loop, so that none has to compare its position with the end.
 *
 *   | output | gap | checked, not yet moved | unread | zeros |
 *            ^write ^kept                   ^at
 */
#include "base/ensure.h"
#include "base/hash.h"
#include "base/memory.h"
#include "types/json/text.h"
#include "types/json/words.h"
#include <math.h>
#include <stdlib.h>

#define PADDING SPAN_MAX
/* An object with more members than this is checked for duplicate names by sorting them. */
#define MEMBERS_FEW 64
/* A JSON number with fewer digits than this and an exponent below 100 cannot overflow a double. */
#define DIGITS_SMALL 200

/* The parser is inlined: a value takes a few dozen instructions, and a call would add as many. */
#define INLINED inline __attribute__((always_inline))

struct parsed_member {
    const char *name; /* points to the member's name in the parser's output */
    /* Set only while duplicate names are removed: where this name first occurs in the object, which
     * decides the member's position. */
    const char *place;
    uint32_t name_size;
    uint32_t size; /* bytes in the JSON member's name and value; set only to remove duplicates */
};

struct json_parser {
    char *write;
    char *kept;
    unsigned depth_max;
    unsigned depth_reached;
    enum json_fault fault; /* why parsing failed, if a function returns NULL */
    const char *stop;      /* where parsing failed */
    /* The members of the objects that are being parsed; owned unless they are in the array
     * `few`. */
    struct parsed_member *members;
    size_t member_count;
    size_t member_capacity;
    struct parsed_member few[MEMBERS_FEW];
};

static inline char *stop_at(struct json_parser *parser, const char *at)
{
    parser->stop = at;
    return NULL;
}

static inline char *output_of(const struct json_parser *parser, const char *at)
{
    return parser->write + (at - parser->kept);
}

/* Moves the JSON text that was parsed up to `at` into the output, and leaves out the bytes from
 * there to `next`. */
static void cut(struct json_parser *parser, char *at, char *next)
{
    size_t size = (size_t)(at - parser->kept);
    if (parser->write != parser->kept) memmove(parser->write, parser->kept, size);
    parser->write += size;
    parser->kept = next;
}

static char *cut_space(struct json_parser *parser, char *at)
{
    char *next = at;
    while (*next == ' ' || *next == '\n' || *next == '\r' || *next == '\t') next++;
    cut(parser, at, next);
    return next;
}

static inline char *skip_space(struct json_parser *parser, char *at)
{
    return __builtin_expect((unsigned char)*at > ' ', 1) ? at : cut_space(parser, at);
}

/* ---- Strings ---- */

static char *parse_code_unit(char *at, uint32_t *unit)
{
    if (at[0] != '\\' || at[1] != 'u') return NULL;
    *unit = 0;
    for (int i = 2; i < 6; i++) {
        unsigned digit = (unsigned)(at[i] - '0');
        unsigned letter = (unsigned)((at[i] | ' ') - 'a');
        if (digit > 9 && letter > 5) return NULL;
        *unit = *unit << 4 | (digit <= 9 ? digit : letter + 10);
    }
    return at + 6;
}

static char *parse_code_point(char *at, uint32_t *point)
{
    uint32_t low;
    at = parse_code_unit(at, point);
    if (at == NULL || *point < 0xd800 || *point > 0xdfff) return at;
    at = *point < 0xdc00 ? parse_code_unit(at, &low) : NULL;
    if (at == NULL || low < 0xdc00 || low > 0xdfff) return NULL;
    *point = 0x10000 + ((*point - 0xd800) << 10 | (low - 0xdc00));
    return at;
}

static size_t spell_code_point(uint32_t point, char *text)
{
    if (point < 0x80) return json_byte_spell((unsigned char)point, text);
    size_t size = point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
    for (size_t i = size - 1; i > 0; i--, point >>= 6) text[i] = (char)(0x80 | (point & 63));
    text[0] = (char)(0xf00 >> size | point);
    return size;
}

static char *parse_escape(struct json_parser *parser, char *at)
{
    if (at[1] != '\0' && strchr("\"\\bfnrt", at[1]) != NULL) return at + 2;
    uint32_t point = '/';
    char *next = at[1] == '/' ? at + 2 : parse_code_point(at, &point);
    if (next == NULL) return stop_at(parser, at);
    cut(parser, at, next);
    parser->write += spell_code_point(point, parser->write);
    return next;
}

static INLINED char *parse_string(struct json_parser *parser, char *at)
{
    for (at++;;) {
        unsigned span = string_span(at);
        at += span;
        if (*at == '"') return at + 1;
        if (span == SPAN_MAX) continue;
        if (*at != '\\') return stop_at(parser, at);
        if ((at = parse_escape(parser, at)) == NULL) return NULL;
    }
}

/* ---- Numbers and words ---- */

static INLINED char *parse_digits(char *at)
{
    char *start = at;
    while ((unsigned)(*at - '0') <= 9) at++;
    return at == start ? NULL : at;
}

static INLINED char *parse_number(struct json_parser *parser, char *start)
{
    char *at = start + (*start == '-');
    bool may_overflow = false;
    at = *at == '0' ? at + 1 : parse_digits(at);
    if (at != NULL && *at == '.') at = parse_digits(at + 1);
    if (at != NULL && (*at == 'e' || *at == 'E')) {
        char *exponent = at + 1 + (at[1] == '+' || at[1] == '-');
        at = parse_digits(exponent);
        may_overflow = at != NULL && at - exponent > 2;
    }
    if (at == NULL) return stop_at(parser, start);
    size_t size = (size_t)(at - start);
    if ((may_overflow || size > DIGITS_SMALL) && isinf(json_numeric_of(bytes_of(start, size)).real))
        return stop_at(parser, start);
    if (start[0] == '-' && start[1] == '0' && size == 2) cut(parser, start, start + 1);
    return at;
}

static INLINED char *parse_word(struct json_parser *parser, char *at, struct bytes word)
{
    uint64_t wanted = 0;
    memcpy(&wanted, word.data, word.size);
    return (word_load(at) ^ wanted) << 8 * (WORD_SIZE - word.size) == 0 ? at + word.size
                                                                        : stop_at(parser, at);
}

/* ---- Duplicate names: the last value stays, in the place of the first ---- */

static inline struct bytes name_of(const struct parsed_member *member)
{
    return bytes_of(member->name, member->name_size);
}

/* Looks for duplicate names in a small object. A filter of 1024 bits spares nearly all comparisons;
 * names that are chosen to defeat it only cause all pairs to be compared. */
static bool has_duplicates(const struct parsed_member *members, size_t count)
{
    uint64_t seen[16] = { 0 };
    for (size_t i = 0; i < count; i++) {
        struct bytes name = name_of(&members[i]);
        uint64_t word = word_load(name.data);
        if (name.size < WORD_SIZE)
            word <<= 8 * (WORD_SIZE - name.size);
        else
            word += 3 * word_load(name.data + name.size - WORD_SIZE);
        uint64_t hash = word * UINT64_C(0x9e3779b97f4a7c15) >> 54;
        uint64_t bit = (uint64_t)1 << hash % 64;
        for (size_t j = 0; seen[hash / 64] & bit && j < i; j++)
            if (bytes_equal(name, name_of(&members[j]))) return true;
        seen[hash / 64] |= bit;
    }
    return false;
}

static int by_place(const void *left, const void *right)
{
    const struct parsed_member *a = left, *b = right;
    return (a->place > b->place) - (a->place < b->place);
}

static int by_name(const void *left, const void *right)
{
    int order = bytes_compare(name_of(left), name_of(right));
    return order != 0 ? order : by_place(left, right);
}

/* Removes duplicate names from an object, whose members must be at the end of the output. */
static void remove_duplicates(struct json_parser *parser, struct parsed_member *members,
                              size_t count)
{
    char *start = parser->write - (parser->write - members[0].name);
    for (size_t i = 0; i < count; i++) {
        const char *end = i + 1 < count ? members[i + 1].name - 1 : parser->write;
        members[i].place = members[i].name;
        members[i].size = (uint32_t)(end - members[i].name);
    }
    qsort(members, count, sizeof(*members), by_name);
    size_t distinct = 1;
    for (size_t i = 1; i < count; i++) {
        if (bytes_equal(name_of(&members[i]), name_of(&members[distinct - 1])))
            members[i].place = members[--distinct].place;
        members[distinct++] = members[i];
    }
    if (distinct == count) return;
    qsort(members, distinct, sizeof(*members), by_place);
    struct buffer text = { 0 };
    for (size_t i = 0; i < distinct; i++) {
        if (i > 0) buffer_append_byte(&text, ',');
        buffer_append(&text, bytes_of(members[i].name, members[i].size));
    }
    memcpy(start, text.data, text.size);
    parser->write = start + text.size;
    buffer_fini(&text);
}

static void grow_members(struct json_parser *parser)
{
    bool is_few = parser->members == parser->few;
    parser->member_capacity *= 2;
    size_t size = parser->member_capacity * sizeof(struct parsed_member);
    parser->members = is_few ? memory_alloc(size) : memory_realloc(parser->members, size);
    if (is_few) memcpy(parser->members, parser->few, sizeof(parser->few));
}

/* ---- Containers ---- */

static char *parse_container(struct json_parser *parser, char *at, unsigned depth);

/* Parses a JSON value, and the white space around it. */
static INLINED char *parse_value(struct json_parser *parser, char *at, unsigned depth)
{
    at = skip_space(parser, at);
    if (*at == '"')
        at = parse_string(parser, at);
    else if (*at <= '9')
        at = parse_number(parser, at);
    else if (json_is_opener(*at))
        at = parse_container(parser, at, depth + 1);
    else if (*at == 'f')
        at = parse_word(parser, at, BYTES("false"));
    else
        at = *at == 't' ? parse_word(parser, at, BYTES("true"))
                        : parse_word(parser, at, BYTES("null"));
    return at == NULL ? NULL : skip_space(parser, at);
}

/* Parses the name of an object's member, and its colon. */
static INLINED char *parse_name(struct json_parser *parser, char *at)
{
    at = skip_space(parser, at);
    const char *name = output_of(parser, at);
    if (*at != '"') return stop_at(parser, at);
    if ((at = parse_string(parser, at)) == NULL) return NULL;
    if (parser->member_count == parser->member_capacity) grow_members(parser);
    struct parsed_member *member = &parser->members[parser->member_count++];
    member->name = name;
    member->name_size = (uint32_t)(output_of(parser, at) - name);
    at = skip_space(parser, at);
    return *at == ':' ? at + 1 : stop_at(parser, at);
}

static char *parse_container(struct json_parser *parser, char *at, unsigned depth)
{
    if (depth > parser->depth_max) {
        parser->fault = JSON_TOO_DEEP;
        return NULL;
    }
    parser->depth_reached = MAX(parser->depth_reached, depth);
    bool is_object = *at == '{';
    char closer = is_object ? '}' : ']';
    size_t first = parser->member_count;
    at = skip_space(parser, at + 1);
    if (*at == closer) return at + 1;
    for (;; at++) {
        if (is_object && (at = parse_name(parser, at)) == NULL) return NULL;
        if ((at = parse_value(parser, at, depth)) == NULL) return NULL;
        if (*at != ',') break;
    }
    if (*at != closer) return stop_at(parser, at);
    size_t count = parser->member_count - first;
    parser->member_count = first;
    if (count < 2) return at + 1;
    cut(parser, at, at);
    if (count > MEMBERS_FEW || has_duplicates(parser->members + first, count))
        remove_duplicates(parser, parser->members + first, count);
    return at + 1;
}

/* `rest_size` is set with JSON_BAD_TEXT: the size of the input from the fault on. */
static enum json_fault parse(struct bytes input, unsigned depth_max, struct buffer *into,
                             unsigned *depth, size_t *rest_size)
{
    ensure(depth_max <= JSON_DEPTH_MAX);
    if (input.size > JSON_SIZE_MAX) return JSON_TOO_LARGE;
    if (input.size > 3 && memcmp(input.data, "\xef\xbb\xbf", 3) == 0) input = bytes_from(input, 3);
    *rest_size = 0;
    if (input.size == 0) return JSON_BAD_TEXT;
    char *text = buffer_reserve(into, input.size + PADDING);
    memcpy(text, input.data, input.size);
    memset(text + input.size, 0, PADDING);

    /* Set the parser's fields one by one. Zeroing the whole struct would waste time on its large
     * inline array `few`. */
    struct json_parser parser;
    parser.stop = parser.write = parser.kept = text;
    parser.depth_max = depth_max;
    parser.depth_reached = 0;
    parser.fault = JSON_BAD_TEXT;
    parser.members = parser.few;
    parser.member_count = 0;
    parser.member_capacity = COUNT_OF(parser.few);
    char *end = parse_value(&parser, text, 0);
    if (parser.members != parser.few) memory_free(parser.members);
    if (end != text + input.size) {
        *rest_size = (size_t)(text + input.size - (end != NULL ? end : parser.stop));
        return parser.fault;
    }
    cut(&parser, end, end);
    into->size += (size_t)(parser.write - text);
    *depth = parser.depth_reached;
    return JSON_OK;
}

enum json_fault json_parse(struct bytes input, unsigned depth_max, struct buffer *into,
                           unsigned *depth)
{
    size_t rest_size;
    return parse(input, depth_max, into, depth, &rest_size);
}

size_t json_fault_offset(struct bytes input)
{
    struct buffer text = { 0 };
    unsigned depth;
    size_t rest_size = 0;
    enum json_fault fault = parse(input, JSON_DEPTH_MAX, &text, &depth, &rest_size);
    ensure(fault == JSON_BAD_TEXT);
    ensure(rest_size <= input.size);
    buffer_fini(&text);
    return input.size - rest_size;
}
