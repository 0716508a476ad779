/* JSON commands that describe values: their types, names, structure and size. */
#include "base/number.h"
#include "commands/json.h"
#include "commands/rows.h"

#define FRAMING_SIZE 4 /* the rough number of bytes that RESP adds to each JSON value or name */

static void inspect(struct json_request *request, const struct json_operation *operation)
{
    uint32_t key_at = (uint32_t)request->call->command->keys[0].start;
    if (request->entry == NULL && operation->is_wrapped) reply_array(request->call, 1);
    if (json_exists_or_null(request))
        json_operate(request, json_path_argument(request->call, key_at + 1), operation);
}

static void reply_string_bytes(struct call *call, struct bytes string)
{
    struct buffer bytes = { 0 };
    json_string_decode(string, &bytes);
    reply_bytes(call, buffer_bytes(&bytes));
    buffer_fini(&bytes);
}

/* ---- TYPE ---- */

static void reply_type(struct json_request *request, const struct json_value *match)
{
    static const char *const names[] = {
        [JSON_NULL] = "null",     [JSON_BOOLEAN] = "boolean", [JSON_NUMBER] = "number",
        [JSON_STRING] = "string", [JSON_ARRAY] = "array",     [JSON_OBJECT] = "object",
    };
    enum json_type type = json_value_type(match);
    int64_t integer;
    bool is_integer = type == JSON_NUMBER && number_parse(json_value_text(match), &integer);
    reply_simple(request->call, is_integer ? "integer" : names[type]);
}

static void type_path(struct json_request *request)
{
    inspect(request, &(struct json_operation){ .has_null_for_miss = true,
                                               .is_wrapped = json_replies_as_redis(request->call),
                                               .reply = reply_type });
}

static void type(struct call *call)
{
    json_run(call, 3, type_path);
}

/* ---- OBJLEN and OBJKEYS ---- */

static void reply_count(struct json_request *request, const struct json_value *object)
{
    reply_integer(request->call, (int64_t)json_count(object));
}

static void objlen_path(struct json_request *request)
{
    inspect(request, &(struct json_operation){ JSON_NOT_OBJECT, .reply = reply_count });
}

static void objlen(struct call *call)
{
    json_run(call, 3, objlen_path);
}

static void reply_names(struct json_request *request, const struct json_value *object)
{
    struct json_cursor cursor;
    struct json_value member;
    reply_array(request->call, json_count(object));
    for (json_cursor_init(&cursor, object, 0); json_cursor_next(&cursor, &member);)
        reply_string_bytes(request->call, json_value_name(&member));
}

static size_t measure_names(const struct json_request *request, const struct json_value *object)
{
    struct json_cursor cursor;
    struct json_value member;
    size_t size = FRAMING_SIZE;
    for (json_cursor_init(&cursor, object, 0); json_cursor_next(&cursor, &member);)
        size += FRAMING_SIZE + member.name_size;
    return size;
}

static void reply_no_names(struct call *call)
{
    reply_array(call, 0);
}

static void objkeys_path(struct json_request *request)
{
    inspect(request, &(struct json_operation){ JSON_NOT_OBJECT, .has_null_for_miss = true,
                                               .reply = reply_names, .reply_misfit = reply_no_names,
                                               .measure = measure_names });
}

static void objkeys(struct call *call)
{
    json_run(call, 3, objkeys_path);
}

/* ---- RESP ---- */

static bool is_whole(struct bytes number)
{
    for (size_t i = 1; i < number.size; i++)
        if (number.data[i] < '0' || number.data[i] > '9') return false;
    return true;
}

static void reply_number(struct call *call, struct bytes stored)
{
    struct json_numeric numeric = json_numeric_of(stored);
    if (numeric.is_integer) {
        reply_integer(call, numeric.integer);
        return;
    }
    /* RESP has no integer of this size, and a double would lose its last digits. */
    if (numeric.real != 0 && is_whole(stored)) {
        reply_bytes(call, stored);
        return;
    }
    struct buffer text = { 0 };
    json_double_print(numeric.real, &text);
    reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
}

static void reply_structure(struct json_request *request, const struct json_value *value)
{
    struct call *call = request->call;
    enum json_type type = json_value_type(value);
    if (type == JSON_NULL) reply_null(call);
    if (type == JSON_BOOLEAN) resp_simple_bytes(call->writer, json_value_text(value));
    if (type == JSON_NUMBER) reply_number(call, json_value_text(value));
    if (type == JSON_STRING) reply_string_bytes(call, json_value_text(value));
    if (!json_is_container(value)) return;

    struct json_cursor cursor;
    struct json_value child;
    reply_array(call, 1 + json_count(value));
    reply_simple(call, type == JSON_OBJECT ? "{" : "[");
    for (json_cursor_init(&cursor, value, 0); json_cursor_next(&cursor, &child);) {
        if (type == JSON_OBJECT) {
            reply_array(call, 2);
            reply_string_bytes(call, json_value_name(&child));
        }
        reply_structure(request, &child);
    }
}

static size_t measure_structure(const struct json_request *request, const struct json_value *value)
{
    if (!json_is_container(value)) return FRAMING_SIZE + value->size;
    struct json_cursor cursor;
    struct json_value child;
    /* Count the header of the reply's array, and its first element, "[" or "{". */
    size_t size = FRAMING_SIZE + FRAMING_SIZE;
    for (json_cursor_init(&cursor, value, 0); json_cursor_next(&cursor, &child);) {
        if (child.name_size > 0) size += FRAMING_SIZE + FRAMING_SIZE + child.name_size;
        size += measure_structure(request, &child);
    }
    return size;
}

static void resp_path(struct json_request *request)
{
    inspect(request,
            &(struct json_operation){ .reply = reply_structure, .measure = measure_structure });
}

static void resp(struct call *call)
{
    json_run(call, 3, resp_path);
}

/* ---- DEBUG ---- */

struct json_census {
    int64_t descendants;
    uint32_t depth; /* the nesting depth of the most deeply nested value */
};

static void count_below(const struct json_value *value, struct json_census *census)
{
    struct json_cursor cursor;
    struct json_value child;
    census->depth = MAX(census->depth, value->depth);
    if (!json_is_container(value)) return;
    for (json_cursor_init(&cursor, value, 0); json_cursor_next(&cursor, &child);) {
        census->descendants++;
        count_below(&child, census);
    }
}

static void reply_fields(struct json_request *request, const struct json_value *match)
{
    struct json_census census = { .descendants = !json_is_container(match) };
    count_below(match, &census);
    reply_integer(request->call, census.descendants);
}

static void fields_path(struct json_request *request)
{
    inspect(request, &(struct json_operation){ .reply = reply_fields });
}

static void debug_fields(struct call *call)
{
    json_run(call, 4, fields_path);
}

static void reply_depth(struct json_request *request, const struct json_value *root)
{
    struct json_census census = { 0 };
    count_below(root, &census);
    reply_integer(request->call, census.depth);
}

static void depth_of_root(struct json_request *request)
{
    inspect(request, &(struct json_operation){ .reply = reply_depth });
}

static void debug_depth(struct call *call)
{
    json_run(call, 3, depth_of_root);
}

/* The memory of a value inside a document is just the size of its text. */
static void reply_memory(struct json_request *request, const struct json_value *match)
{
    size_t size = match->depth > 0 ? match->size : value_memory(VALUE_JSON, request->document, 0);
    reply_integer(request->call, (int64_t)size);
}

static void memory_path(struct json_request *request)
{
    inspect(request, &(struct json_operation){ .reply = reply_memory });
}

static void debug_memory(struct call *call)
{
    json_run(call, 4, memory_path);
}

static void debug_help(struct call *call)
{
    static const char *const lines[] = {
        "DEPTH <key>",
        "    Return how deep the deepest value of the document lies.",
        "FIELDS <key> [<path>]",
        "    Return the number of values inside each match.",
        "MEMORY <key> [<path>]",
        "    Return the memory of each match in bytes.",
        NULL,
    };
    reply_help(call, lines);
}

#define DEBUG_READS JSON_ROW, .flags = CMD_READ, .keys = KEY_AT(2)

/* clang-format off */
static const struct command debug_commands[] = {
    { .name = "depth", .run = debug_depth, .arity = 3, DEBUG_READS, .args = "key",
      .summary = "Returns how deep the deepest value of a document lies.", .is_ours = true },
    { .name = "fields", .run = debug_fields, .arity = -3, DEBUG_READS, .args = "key [path]",
      .summary = "Returns the number of values inside values of a document.", .is_ours = true },
    { .name = "help", .run = debug_help, .arity = 2, JSON_ROW, .flags = CMD_READ,
      .summary = "Returns helpful text about the different subcommands.", .is_ours = true },
    { .name = "memory", .run = debug_memory, .arity = -3, DEBUG_READS, .args = "key [path]",
      .summary = "Returns the memory of a document, or of values in it.", .is_ours = true },
    { 0 },
};

const struct command json_inspect_commands[] = {
    { .name = "json.debug", .arity = -2, JSON_ROW, .subcommands = debug_commands,
      .summary = "A container for commands that measure a document.", .is_ours = true },
    { .name = "json.objkeys", .run = objkeys, .arity = -2, JSON_READS, .args = "key [path]",
      .summary = "Returns the names of the members of objects in a document.", .is_ours = true },
    { .name = "json.objlen", .run = objlen, .arity = -2, JSON_READS, .args = "key [path]",
      .summary = "Returns the number of members of objects in a document.", .is_ours = true },
    { .name = "json.resp", .run = resp, .arity = -2, JSON_READS, .args = "key [path]",
      .summary = "Returns values of a document as nested replies.", .is_ours = true },
    { .name = "json.type", .run = type, .arity = -2, JSON_READS, .args = "key [path]",
      .summary = "Returns the type of values in a document.", .is_ours = true },
    { 0 },
};
/* clang-format on */
