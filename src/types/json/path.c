/* Compiling a path into steps.
 *
 *   path     = [ "$" ] { step } [ ".." ]         a dot may be left out at the start and behind "]"
 *   step     = ( "." | ".." ) ( name | "*" ) | [ "." | ".." ] "[" bracket "]"
 *   bracket  = "*" | string { "," string } | index { "," index } | slice | "?(" any ")"
 *   any      = all { "||" all }
 *   all      = test { "&&" test }
 *   test     = "(" any ")" | operand [ "[?(" any ")]" ] | operand order value
 *            | value order operand
 *   operand  = "@" { member | "[" index "]" }
 *   value    = number | string | "true" | "false" | "null" | "$" { member | "[" index "]" }
 */
#include "types/json/path.h"

/* Array indexes in a JSON path are capped at this value, which exceeds every array's length and is
 * far from overflow. */
#define INDEX_MAX ((int64_t)1 << 40)
#define END       (-1)

struct compiler {
    struct json_path *path;
    struct bytes rest;
    enum json_syntax syntax;
    struct json_range operand; /* the `@...` operand of the filter test parsed last */
    unsigned depth;
    enum json_fault fault; /* the first error; it empties the input `rest`, so every loop ends */
};

static void fail(struct compiler *compiler, enum json_fault fault)
{
    if (!compiler->fault) compiler->fault = fault;
    compiler->rest.size = 0;
}

/* ---- Names ---- */

bool json_name_is_misread(struct bytes name)
{
    return name.size <= 2 || bytes_index_of(name, '/') >= 0 || bytes_index_of(name, '~') >= 0 ||
           json_text_has_zero(name);
}

bool json_name_is_plain(struct bytes name)
{
    for (size_t i = 1; i + 1 < name.size; i++)
        if (name.data[i] == '/' || name.data[i] == '~' || name.data[i] == '\\') return false;
    return name.size > 2;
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

/* Consumes `token` and the spaces around it, if it comes next in the path. */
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

static struct bytes text_at(const struct compiler *compiler, struct json_range range)
{
    if (range.count == 0) return BYTES_EMPTY;
    return bytes_of(compiler->path->texts.data + range.first, range.count);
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

/* Respells what stood between quotes as a JSON string, whose parser knows the escapes. Without
 * `has_escapes` a backslash stands for itself, except before a single quote. */
static bool add_string(struct json_path *path, struct bytes text, bool has_escapes)
{
    struct buffer string = { 0 };
    unsigned depth;
    buffer_append_byte(&string, '"');
    for (size_t i = 0; i < text.size; i++) {
        char *room = buffer_reserve(&string, JSON_ESCAPE_MAX);
        bool is_pair = text.data[i] == '\\' && i + 1 < text.size;
        bool is_apostrophe = is_pair && text.data[i + 1] == '\'';
        if (is_apostrophe) i++;
        if (is_pair && !is_apostrophe && has_escapes)
            buffer_append(&string, bytes_of(text.data + i++, 2));
        else
            string.size += json_byte_spell((unsigned char)text.data[i], room);
    }
    buffer_append_byte(&string, '"');
    enum json_fault fault = json_parse(buffer_bytes(&string), 0, &path->texts, &depth);
    buffer_fini(&string);
    return !fault;
}

/* Parses a string in single or double quotes. In single quotes, a text with a backslash that begins
 * no escape is taken literally, so that 'C:\dir\new' works. */
static struct json_range take_string(struct compiler *compiler)
{
    struct json_path *path = compiler->path;
    size_t start = path->texts.size;
    int quote = peek(compiler);
    advance(compiler, 1);
    struct bytes text = compiler->rest;
    for (int byte; (byte = peek(compiler)) != END && byte != quote;) {
        advance(compiler, 1);
        if (byte != '\\' || peek(compiler) == END) continue;
        path->is_plain = false;
        path->is_unclear |= is_among(peek(compiler), quote == '"' ? "'" : "\"\\/bfnrtu");
        advance(compiler, 1);
    }
    text.size -= compiler->rest.size;
    if (!take(compiler, (char)quote)) {
        fail(compiler, JSON_BAD_PATH);
    } else if (!add_string(path, text, true)) {
        path->is_new = true;
        if (quote == '"' || !add_string(path, text, false)) fail(compiler, JSON_BAD_PATH);
    }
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
    /* A huge index may overflow in valkey-json, so the path's meaning there is unknown. */
    if (index == INDEX_MAX) compiler->path->is_unclear = true;
    skip_spaces(compiler);
    return is_negative ? -index : index;
}

/* Appends a name or index to a range of the path's selectors. A range is contiguous, so it must be
 * complete before the next one begins. */
static void add_selector(struct compiler *compiler, struct json_range *range,
                         struct json_selector selector)
{
    struct buffer *selectors = &compiler->path->selectors;
    if (range->count++ == 0) range->first = (uint32_t)(selectors->size / sizeof(selector));
    buffer_append(selectors, bytes_of(&selector, sizeof(selector)));
}

static const struct json_selector *selector_at(const struct compiler *compiler, uint32_t index)
{
    return (const struct json_selector *)(void *)compiler->path->selectors.data + index;
}

/* ---- Filters ---- */

static uint32_t add_test(struct compiler *compiler, struct json_test test)
{
    struct buffer *tests = &compiler->path->tests;
    buffer_append(tests, bytes_of(&test, sizeof(test)));
    return (uint32_t)(tests->size / sizeof(test) - 1);
}

/* Parses `.name`, `['name']` or `.['name']`, if that comes next in the path. */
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

/* Parses `[index]`, if that comes next in the path. */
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

/* Parses a comparison operator into bits of enum json_order. Returns 0 if none comes next. */
static unsigned take_orders(struct compiler *compiler)
{
    if (take_token(compiler, "==")) return ORDER_EQUAL;
    if (take_token(compiler, "!=")) return ORDER_LESS | ORDER_GREATER;
    if (take_token(compiler, "<=")) return ORDER_LESS | ORDER_EQUAL;
    if (take_token(compiler, ">=")) return ORDER_GREATER | ORDER_EQUAL;
    if (take_token(compiler, "<")) return ORDER_LESS;
    return take_token(compiler, ">") ? ORDER_GREATER : 0;
}

static bool are_equal(const struct compiler *compiler, struct json_range a, struct json_range b)
{
    for (uint32_t i = 0; i < a.count && a.count == b.count; i++) {
        const struct json_selector *ours = selector_at(compiler, a.first + i);
        const struct json_selector *theirs = selector_at(compiler, b.first + i);
        if (ours->index != theirs->index ||
            !bytes_equal(text_at(compiler, ours->name), text_at(compiler, theirs->name)))
            return false;
    }
    return a.count == b.count;
}

/* Records that the JSON path being compiled uses syntax that other servers may not understand: Eir
 * 0.4 does not support it, and valkey-json is not known to. */
static void note_extension(struct compiler *compiler)
{
    compiler->path->is_new = compiler->path->is_unclear = true;
}

static void take_operand(struct compiler *compiler, struct json_test *test)
{
    expect(compiler, '@');
    if (take_member(compiler, &test->operand)) (void)take_element(compiler, &test->operand);
    while (take_member(compiler, &test->operand) || take_element(compiler, &test->operand))
        note_extension(compiler);
    if (are_equal(compiler, test->operand, compiler->operand)) test->operand = compiler->operand;
    compiler->operand = test->operand;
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
    } else if (test.operand.count == 0) {
        fail(compiler, JSON_BAD_PATH);
    } else if (take_token(compiler, "[?")) {
        test.kind = TEST_ELEMENT;
        test.inner = take_group(compiler);
        expect(compiler, ']');
    } else {
        test.kind = TEST_EXISTS;
    }
    if (test.kind != TEST_COMPARE && test.operand.count > 1) note_extension(compiler);
    return add_test(compiler, test);
}

/* Parses a filter's conditions that are joined by `||` or by `&&`. They become siblings in the
 * syntax tree, so that a long chain adds no depth. */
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

/* Merges a JSONPath filter with the wildcard directly before it into one step. They stay two steps
 * if a dot stands between them. */
static void join_steps(struct compiler *compiler, struct json_step *step, bool has_dot)
{
    struct json_path *path = compiler->path;
    const struct json_step *last = (void *)(path->steps.data + path->steps.size - sizeof(*step));
    /* Mark a path with an index right after a filter, such as [?(...)][0], as ambiguous:
     * valkey-json might take the index to select one of the filter's matches. */
    if (last->kind == STEP_FILTER && step->kind == STEP_CHILDREN && !has_dot)
        path->is_unclear |= selector_at(compiler, step->selectors.first)->name.count == 0;
    if (step->kind != STEP_FILTER || last->kind != STEP_WILDCARD) return;
    if (last->descends) {
        path->is_unclear |= !has_dot;
    } else if (has_dot && compiler->syntax == JSON_SYNTAX_CURRENT) {
        path->is_new = true;
    } else {
        step->has_wildcard = true;
        path->steps.size -= sizeof(*step);
    }
}

static void add_step(struct compiler *compiler, struct json_step *step, bool has_dot)
{
    struct json_path *path = compiler->path;
    if (path->steps.size > 0 && !step->descends) join_steps(compiler, step, has_dot);
    if (step->selectors.count != 1 || step->descends) path->is_plain = false;
    for (uint32_t i = 0; i < step->selectors.count; i++) {
        struct bytes name =
            text_at(compiler, selector_at(compiler, step->selectors.first + i)->name);
        if (name.size == 0 || json_name_is_plain(name)) continue;
        path->is_plain = false;
        path->is_unclear |= json_name_is_misread(name);
    }
    buffer_append(&path->steps, bytes_of(step, sizeof(*step)));
}

/* Checks a name or `*` without a dot before it, which is valid only at the start or after `]`. */
static void check_missing_dot(struct compiler *compiler)
{
    struct json_path *path = compiler->path;
    if (ends_name((char)peek(compiler)))
        fail(compiler, JSON_BAD_NAME);
    else if (path->steps.size == 0)
        path->is_new = !path->is_legacy;
    else if (compiler->rest.data[-1] == ']')
        note_extension(compiler);
    else
        fail(compiler, JSON_BAD_PATH);
}

static void take_step(struct compiler *compiler)
{
    struct json_path *path = compiler->path;
    struct json_step step = { .kind = STEP_CHILDREN };
    bool has_dot = take(compiler, '.');
    step.descends = has_dot && take(compiler, '.');
    if (step.descends && ++path->descent_count > JSON_PATH_DESCENTS_MAX)
        fail(compiler, JSON_TOO_MANY_DESCENTS);
    if (!has_dot && peek(compiler) != '[') check_missing_dot(compiler);
    if (take(compiler, '[')) {
        take_bracket(compiler, &step);
    } else if (step.descends && peek(compiler) == END) {
        step.kind = STEP_SELF;
        path->is_new = true;
    } else if (take(compiler, '*')) {
        step.kind = STEP_WILDCARD;
    } else {
        add_selector(compiler, &step.selectors,
                     (struct json_selector){ .name = take_name(compiler) });
    }
    if (!compiler->fault) add_step(compiler, &step, has_dot);
}

enum json_fault json_path_init(struct json_path *path, struct bytes text, enum json_syntax syntax)
{
    *path = (struct json_path){ .is_legacy = json_path_is_legacy(text),
                                .is_root = json_path_is_root(text),
                                .is_plain = text.size > 0 };
    if (path->is_root) return JSON_OK;
    if (text.size > JSON_PATH_SIZE_MAX) return JSON_PATH_TOO_LONG;
    struct compiler compiler = { .path = path, .rest = text, .syntax = syntax };
    (void)take(&compiler, '$');
    while (compiler.rest.size > 0) take_step(&compiler);
    if (path->is_new || path->steps.size > JSON_PLAIN_STEPS_MAX * sizeof(struct json_step))
        path->is_plain = false;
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
