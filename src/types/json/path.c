/* Compiling a path into steps.
 *
 *   path     = [ "$" ] { step }                  a legacy path may leave out its first dot
 *   step     = ( "." | ".." ) ( name | "*" ) | [ "." | ".." ] "[" bracket "]"
 *   bracket  = "*" | string { "," string } | index { "," index } | slice | "?(" any ")"
 *   any      = all { "||" all }
 *   all      = test { "&&" test }
 *   test     = "(" any ")" | "@" member [ "[?(" any ")]" ] | operand order value
 *            | value order operand
 *   operand  = "@" [ member [ "[" index "]" ] ]
 *   value    = number | string | "true" | "false" | "null" | "$" { member | "[" index "]" }
 */
#include "types/json/path.h"

#define INDEX_MAX ((int64_t)1 << 40) /* beyond every array, and far from overflow */
#define END       (-1)

struct compiler {
    struct json_path *path;
    struct bytes rest;
    unsigned depth;
    enum json_fault fault; /* the first; from then on `rest` is empty, so every loop ends */
};

static void fail(struct compiler *compiler, enum json_fault fault)
{
    if (!compiler->fault) compiler->fault = fault;
    compiler->rest.size = 0;
}

/* ---- Tokens ---- */

static int peek(const struct compiler *compiler)
{
    return compiler->rest.size == 0 ? END : (unsigned char)compiler->rest.data[0];
}

static void advance(struct compiler *compiler, size_t size)
{
    compiler->rest = bytes_from(compiler->rest, size);
}

static bool take(struct compiler *compiler, char byte)
{
    if (peek(compiler) != byte) return false;
    advance(compiler, 1);
    return true;
}

static void skip_spaces(struct compiler *compiler)
{
    while (take(compiler, ' ')) continue;
}

/* With the spaces around it. */
static bool take_token(struct compiler *compiler, const char *token)
{
    skip_spaces(compiler);
    if (peek(compiler) != token[0] || !bytes_starts_with(compiler->rest, bytes_text(token)))
        return false;
    advance(compiler, strlen(token));
    skip_spaces(compiler);
    return true;
}

static void expect(struct compiler *compiler, char byte)
{
    skip_spaces(compiler);
    if (!take(compiler, byte)) fail(compiler, JSON_BAD_PATH);
}

static bool is_quote(int byte)
{
    return byte == '"' || byte == '\'';
}

static bool is_among(int byte, const char *bytes)
{
    return byte > 0 && strchr(bytes, byte) != NULL;
}

static bool ends_name(char byte)
{
    return byte < 'a' ? is_among(byte, " .[]()<>=!'\"&") : byte == '|';
}

static struct json_range text_since(const struct compiler *compiler, size_t start)
{
    return (struct json_range){ (uint32_t)start, (uint32_t)(compiler->path->texts.size - start) };
}

static struct json_range take_name(struct compiler *compiler)
{
    size_t start = compiler->path->texts.size;
    size_t size = 0;
    while (size < compiler->rest.size && !ends_name(compiler->rest.data[size])) size++;
    json_string_encode(bytes_of(compiler->rest.data, size), &compiler->path->texts);
    advance(compiler, size);
    if (size == 0) fail(compiler, JSON_BAD_NAME);
    return text_since(compiler, start);
}

/* In either kind of quotes. It is respelled as a JSON string, whose parser knows the escapes. */
static struct json_range take_string(struct compiler *compiler)
{
    size_t start = compiler->path->texts.size;
    struct buffer string = { 0 };
    int quote = peek(compiler);
    unsigned depth;
    advance(compiler, 1);
    buffer_append_byte(&string, '"');
    for (int byte; (byte = peek(compiler)) != END && byte != quote;) {
        char *room = buffer_reserve(&string, JSON_ESCAPE_MAX);
        size_t size = byte == '\\' && compiler->rest.size > 1 ? 2 : 1;
        if (size == 2 && compiler->rest.data[1] != '\'')
            buffer_append(&string, bytes_of(compiler->rest.data, size));
        else
            string.size += json_byte_spell((unsigned char)compiler->rest.data[size - 1], room);
        advance(compiler, size);
    }
    buffer_append_byte(&string, '"');
    if (!take(compiler, (char)quote) ||
        json_parse(buffer_bytes(&string), 0, &compiler->path->texts, &depth))
        fail(compiler, JSON_BAD_PATH);
    buffer_fini(&string);
    return text_since(compiler, start);
}

static bool has_index(const struct compiler *compiler)
{
    return is_among(peek(compiler), "0123456789+-");
}

static int64_t take_index(struct compiler *compiler)
{
    bool is_negative = take(compiler, '-');
    int64_t index = -1;
    if (!is_negative) (void)take(compiler, '+');
    for (int byte; (byte = peek(compiler)) >= '0' && byte <= '9'; advance(compiler, 1))
        index = MIN(MAX(index, 0) * 10 + (byte - '0'), INDEX_MAX);
    if (index < 0) fail(compiler, JSON_BAD_INDEX);
    skip_spaces(compiler);
    return is_negative ? -index : index;
}

/* Nothing else may be added to the selectors until the range is complete. */
static void add_selector(struct compiler *compiler, struct json_range *range,
                         struct json_selector selector)
{
    struct buffer *selectors = &compiler->path->selectors;
    if (range->count++ == 0) range->first = (uint32_t)(selectors->size / sizeof(selector));
    buffer_append(selectors, bytes_of(&selector, sizeof(selector)));
}

/* ---- Filters ---- */

static uint32_t add_test(struct compiler *compiler, struct json_test test)
{
    struct buffer *tests = &compiler->path->tests;
    buffer_append(tests, bytes_of(&test, sizeof(test)));
    return (uint32_t)(tests->size / sizeof(test) - 1);
}

/* `.name`, `['name']` or `.['name']`, if one comes next. */
static bool take_member(struct compiler *compiler, struct json_range *range)
{
    struct bytes before = compiler->rest;
    if (take(compiler, '.') && peek(compiler) != '[') {
        add_selector(compiler, range, (struct json_selector){ .name = take_name(compiler) });
        return true;
    }
    if (!take_token(compiler, "[") || !is_quote(peek(compiler))) {
        compiler->rest = before;
        return false;
    }
    add_selector(compiler, range, (struct json_selector){ .name = take_string(compiler) });
    expect(compiler, ']');
    return true;
}

/* `[index]`, if one comes next. */
static bool take_element(struct compiler *compiler, struct json_range *range)
{
    struct bytes before = compiler->rest;
    if (!take_token(compiler, "[") || !has_index(compiler)) {
        compiler->rest = before;
        return false;
    }
    add_selector(compiler, range, (struct json_selector){ .index = take_index(compiler) });
    expect(compiler, ']');
    return true;
}

static void take_value(struct compiler *compiler, struct json_test *test)
{
    if (is_quote(peek(compiler))) {
        test->constant = take_string(compiler);
    } else if (take(compiler, '$')) {
        while (take_member(compiler, &test->root) || take_element(compiler, &test->root)) continue;
    } else {
        size_t start = compiler->path->texts.size;
        struct bytes word = bytes_of(compiler->rest.data, 0);
        unsigned depth;
        for (; is_among(peek(compiler), "0123456789+-.Etruefalsn"); word.size++)
            advance(compiler, 1);
        if (json_parse(word, 0, &compiler->path->texts, &depth)) fail(compiler, JSON_BAD_NUMBER);
        test->constant = text_since(compiler, start);
    }
}

/* 0 if no comparison comes next. */
static unsigned take_orders(struct compiler *compiler)
{
    if (take_token(compiler, "==")) return ORDER_EQUAL;
    if (take_token(compiler, "!=")) return ORDER_LESS | ORDER_GREATER;
    if (take_token(compiler, "<=")) return ORDER_LESS | ORDER_EQUAL;
    if (take_token(compiler, ">=")) return ORDER_GREATER | ORDER_EQUAL;
    if (take_token(compiler, "<")) return ORDER_LESS;
    return take_token(compiler, ">") ? ORDER_GREATER : 0;
}

static void take_operand(struct compiler *compiler, struct json_test *test)
{
    expect(compiler, '@');
    if (take_member(compiler, &test->operand)) (void)take_element(compiler, &test->operand);
}

static uint32_t take_group(struct compiler *compiler);

static uint32_t take_test(struct compiler *compiler)
{
    struct json_test test = { .kind = TEST_COMPARE, .next = JSON_NO_TEST };
    skip_spaces(compiler);
    if (peek(compiler) == '(') return take_group(compiler);
    if (peek(compiler) != '@') {
        take_value(compiler, &test);
        unsigned orders = take_orders(compiler);
        if (orders == 0) fail(compiler, JSON_BAD_PATH);
        test.orders = (orders & ORDER_EQUAL) | (orders & ORDER_LESS ? ORDER_GREATER : 0) |
                      (orders & ORDER_GREATER ? ORDER_LESS : 0);
        take_operand(compiler, &test);
        return add_test(compiler, test);
    }
    take_operand(compiler, &test);
    if ((test.orders = take_orders(compiler)) != 0) {
        take_value(compiler, &test);
    } else if (test.operand.count != 1) {
        fail(compiler, JSON_BAD_PATH);
    } else if (take_token(compiler, "[?")) {
        test.kind = TEST_ELEMENT;
        test.inner = take_group(compiler);
        expect(compiler, ']');
    } else {
        test.kind = TEST_EXISTS;
    }
    return add_test(compiler, test);
}

/* Tests that are joined by one operator are siblings, so that a long chain nests no deeper. */
static uint32_t take_chain(struct compiler *compiler, enum json_test_kind kind)
{
    uint32_t first = kind == TEST_ANY ? take_chain(compiler, TEST_ALL) : take_test(compiler);
    uint32_t last = first;
    while (take_token(compiler, kind == TEST_ANY ? "||" : "&&")) {
        uint32_t next = kind == TEST_ANY ? take_chain(compiler, TEST_ALL) : take_test(compiler);
        ((struct json_test *)(void *)compiler->path->tests.data)[last].next = next;
        last = next;
    }
    if (last == first) return first;
    return add_test(compiler,
                    (struct json_test){ .kind = kind, .inner = first, .next = JSON_NO_TEST });
}

static uint32_t take_group(struct compiler *compiler)
{
    expect(compiler, '(');
    if (++compiler->depth > JSON_PATH_DEPTH_MAX) fail(compiler, JSON_PATH_TOO_DEEP);
    uint32_t test = take_chain(compiler, TEST_ANY);
    compiler->depth--;
    expect(compiler, ')');
    return test;
}

/* ---- Steps ---- */

static void take_names(struct compiler *compiler, struct json_step *step)
{
    do {
        if (!is_quote(peek(compiler))) {
            fail(compiler, JSON_BAD_PATH);
            return;
        }
        add_selector(compiler, &step->selectors,
                     (struct json_selector){ .name = take_string(compiler) });
    } while (take_token(compiler, ","));
}

static void take_indexes(struct compiler *compiler, struct json_step *step)
{
    int64_t index = peek(compiler) == ':' ? 0 : take_index(compiler);
    if (take_token(compiler, ":")) {
        step->kind = STEP_SLICE;
        step->start = index;
        step->end = has_index(compiler) ? take_index(compiler) : INDEX_MAX;
        step->stride = take_token(compiler, ":") && has_index(compiler) ? take_index(compiler) : 1;
        if (step->stride == 0) fail(compiler, JSON_ZERO_STEP);
        return;
    }
    add_selector(compiler, &step->selectors, (struct json_selector){ .index = index });
    while (take_token(compiler, ",")) {
        if (!has_index(compiler)) fail(compiler, JSON_BAD_PATH);
        add_selector(compiler, &step->selectors,
                     (struct json_selector){ .index = take_index(compiler) });
    }
}

static void take_bracket(struct compiler *compiler, struct json_step *step)
{
    skip_spaces(compiler);
    if (peek(compiler) == END) {
        fail(compiler, JSON_EMPTY_TOKEN);
    } else if (take(compiler, '*')) {
        step->kind = STEP_WILDCARD;
    } else if (take(compiler, '?')) {
        step->kind = STEP_FILTER;
        step->test = take_group(compiler);
    } else if (is_quote(peek(compiler))) {
        take_names(compiler, step);
    } else {
        take_indexes(compiler, step);
    }
    expect(compiler, ']');
}

static void add_step(struct json_path *path, struct json_step step)
{
    struct buffer *steps = &path->steps;
    if (step.kind == STEP_FILTER && !step.descends && steps->size > 0) {
        const struct json_step *last = (void *)(steps->data + steps->size - sizeof(step));
        step.has_wildcard = last->kind == STEP_WILDCARD && !last->descends;
        if (step.has_wildcard) steps->size -= sizeof(step);
    }
    buffer_append(steps, bytes_of(&step, sizeof(step)));
}

static void take_step(struct compiler *compiler)
{
    struct json_path *path = compiler->path;
    struct json_step step = { .kind = STEP_CHILDREN };
    bool has_dot = take(compiler, '.');
    step.descends = has_dot && take(compiler, '.');
    if (step.descends && ++path->descent_count > JSON_PATH_DESCENTS_MAX)
        fail(compiler, JSON_TOO_MANY_DESCENTS);
    if (take(compiler, '[')) {
        take_bracket(compiler, &step);
    } else if (!has_dot && (!path->is_legacy || path->steps.size > 0)) {
        fail(compiler, ends_name((char)peek(compiler)) ? JSON_BAD_NAME : JSON_BAD_PATH);
    } else if (take(compiler, '*')) {
        step.kind = STEP_WILDCARD;
    } else {
        add_selector(compiler, &step.selectors,
                     (struct json_selector){ .name = take_name(compiler) });
    }
    add_step(path, step);
}

enum json_fault json_path_init(struct json_path *path, struct bytes text)
{
    *path = (struct json_path){ .is_legacy = json_path_is_legacy(text),
                                .is_root = json_path_is_root(text) };
    if (path->is_root) return JSON_OK;
    if (text.size > JSON_PATH_SIZE_MAX) return JSON_PATH_TOO_LONG;
    struct compiler compiler = { .path = path, .rest = text };
    (void)take(&compiler, '$');
    while (compiler.rest.size > 0) take_step(&compiler);
    return compiler.fault;
}

void json_path_fini(struct json_path *path)
{
    if (path->is_root) return;
    buffer_fini(&path->steps);
    buffer_fini(&path->selectors);
    buffer_fini(&path->tests);
    buffer_fini(&path->texts);
}
