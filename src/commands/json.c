/* The steps that all JSON commands take, and their error texts, which are valkey-json's. */
#include "commands/json.h"

#include "base/error_text.h"
#include "base/number.h"
#include "commands/unsupported.h"
#include "engine/engine.h"
#include "persist/aof/foreign.h"
#include "persist/entry_commands.h"

static const char *const fault_texts[JSON_FAULT_COUNT] = {
    [JSON_BAD_TEXT] = "SYNTAXERR Failed to parse JSON string due to syntax error",
    [JSON_TOO_DEEP] = "LIMIT Document path nesting limit is exceeded",
    [JSON_TOO_LARGE] = "LIMIT Document size limit is exceeded",
    [JSON_TOO_COSTLY] = error_json_too_costly,
    [JSON_BAD_PATH] = "SYNTAXERR Invalid JSON path",
    [JSON_BAD_NAME] = "SYNTAXERR Invalid object member name",
    [JSON_BAD_NUMBER] = "SYNTAXERR Invalid number",
    [JSON_BAD_INDEX] = "SYNTAXERR Array index is not a number",
    [JSON_EMPTY_TOKEN] = "SYNTAXERR Expression token cannot be empty",
    [JSON_ZERO_STEP] = "SYNTAXERR Step in the slice cannot be zero",
    [JSON_PATH_TOO_LONG] = "LIMIT Query string size limit is exceeded",
    [JSON_PATH_TOO_DEEP] = "LIMIT Parser recursion depth is exceeded",
    [JSON_TOO_MANY_DESCENTS] =
        "LIMIT Total number of recursive descent tokens in the query string exceeds the limit",
    [JSON_NO_MATCH] = "NONEXISTENT JSON path does not exist",
    [JSON_NO_PLACE_FOR_MEMBER] = "ERROR Cannot insert a member into a non-object value",
    [JSON_OUT_OF_BOUNDS] = "OUTOFBOUNDARIES Array index is out of bounds",
    [JSON_NOT_BOOLEAN] = "WRONGTYPE JSON element is not a bool",
    [JSON_NOT_NUMBER] = "WRONGTYPE JSON element is not a number",
    [JSON_NOT_STRING] = "WRONGTYPE JSON element is not a string",
    [JSON_NOT_ARRAY] = "WRONGTYPE JSON element is not an array",
    [JSON_NOT_OBJECT] = "WRONGTYPE JSON element is not an object",
    [JSON_SUM_OVERFLOWS] = "OVERFLOW Addition would overflow",
    [JSON_PRODUCT_OVERFLOWS] = "OVERFLOW Multiplication would overflow",
};

bool json_is_ok(struct call *call, enum json_fault fault)
{
    if (fault) reply_error(call, fault_texts[fault]);
    return !fault;
}

/* ---- A request ---- */

/* The options bind clients. What a primary, an AOF or the source of a slot has accepted must get
 * in, whatever they say here and now. */
static struct json_limits limits_of(const struct call *call)
{
    if (call_is_replayed(call)) return JSON_LIMITS_WIDEST;
    const struct value_rules *rules = keyspace_value_rules(call->keyspace);
    size_t size_max = rules->json_size_max == 0 ? JSON_SIZE_MAX : rules->json_size_max;
    /* One short write to many matches could otherwise take many times maxmemory. */
    const struct engine_settings *settings = engine_settings(call->engine);
    if (settings->memory_max != 0) size_max = MIN(size_max, MAX(settings->memory_max, MIB));
    size_max = MIN(size_max, (size_t)settings->bulk_size_max); /* a slot move sends it whole */
    return (struct json_limits){ MIN(rules->json_depth_max, (unsigned)JSON_DEPTH_MAX),
                                 MIN(size_max, JSON_SIZE_MAX) };
}

void json_request_init(struct json_request *request, struct call *call)
{
    *request = (struct json_request){ .call = call, .path.is_root = true };
    json_plan_init(&request->plan, limits_of(call),
                   &keyspace_value_rules(call->keyspace)->hash_key);
}

void json_request_fini(struct json_request *request)
{
    json_path_fini(&request->path);
    json_selection_fini(&request->selection);
    json_plan_fini(&request->plan);
}

bool json_may_write(struct call *call)
{
    if (call_is_replayed(call) && engine_counters(call->engine)->replays_redis &&
        !aof_json_write_is_ours(call_arg(call, 0))) {
        unsupported_command.run(call);
        return false;
    }
    return !(call->command->flags & CMD_DENY_OOM) || call_may_create_json(call);
}

void json_run(struct call *call, uint32_t argc_max, void (*run)(struct json_request *request))
{
    if (call->command->flags & CMD_WRITE && !json_may_write(call)) return;
    if (argc_max != 0 && call->argc > argc_max) {
        reply_wrong_arity(call);
        return;
    }
    struct json_request request;
    json_request_init(&request, call);
    if (json_find(&request, (uint32_t)call->command->keys[0].start)) run(&request);
    json_request_fini(&request);
}

bool json_find(struct json_request *request, uint32_t index)
{
    struct call *call = request->call;
    request->key = call_key(call, index);
    request->entry = call->command->flags & CMD_WRITE
                         ? keyspace_find_for_write(call->keyspace, call->access, &request->key)
                         : keyspace_find_for_read(call->keyspace, call->access, &request->key);
    if (request->entry != NULL && entry_type(request->entry) != VALUE_JSON) {
        reply_error(call, JSON_WRONG_TYPE);
        return false;
    }
    request->document = request->entry == NULL ? NULL : entry_value(request->entry);
    return true;
}

bool json_exists_or_null(struct json_request *request)
{
    if (request->entry == NULL) reply_null(request->call);
    return request->entry != NULL;
}

bool json_exists(struct json_request *request)
{
    if (request->entry == NULL) reply_error(request->call, JSON_NO_KEY);
    return request->entry != NULL;
}

bool json_integer_argument(struct call *call, uint32_t index, int64_t preset, int64_t *value)
{
    *value = preset;
    return index >= call->argc ||
           call_integer_or(call, index, "WRONGTYPE Value is not an integer", value);
}

bool json_values_argument(struct json_request *request, uint32_t index, uint32_t count)
{
    struct call *call = request->call;
    return json_is_ok(
        call, json_plan_parse(&request->plan, &call->argv[index], count, &request->argument));
}

enum json_fault json_request_select(struct json_request *request, struct bytes path,
                                    enum json_purpose purpose)
{
    json_path_fini(&request->path);
    enum json_fault fault = json_path_init(&request->path, path);
    if (fault) return fault;
    return json_select(request->document, &request->path, purpose, &request->selection);
}

enum json_fault json_miss(const struct json_request *request)
{
    enum json_fault miss = request->selection.miss;
    return miss == JSON_OK || miss == JSON_NO_PLACE_FOR_MEMBER ? JSON_NO_MATCH : miss;
}

void json_propagate(struct call *call)
{
    if (call_is_replayed(call) || call->is_propagation_overridden) return;
    char name[sizeof("json.strappend")];
    struct bytes few[8];
    struct bytes *argv =
        call->argc <= COUNT_OF(few) ? few : memory_alloc(call->argc * sizeof(*argv));
    memcpy(argv, call->argv, call->argc * sizeof(*argv));
    argv[0] = bytes_of(name, strlen(call->command->name));
    ensure(argv[0].size <= sizeof(name));
    memcpy(name, call->command->name, argv[0].size);
    memcpy(name, JSON_OWN_SPELLING, sizeof(JSON_OWN_SPELLING) - 1);
    call_propagate(call, call->argc, argv);
    if (argv != few) memory_free(argv);
}

void json_commit(struct json_request *request, const char *event)
{
    if (!json_plan_is_empty(&request->plan)) {
        json_plan_apply(&request->plan, &request->document);
        call_edited(request->call, &request->key, request->entry, request->document);
        json_propagate(request->call);
    }
    call_notify(request->call, NOTIFY_GENERIC, event, &request->key);
}

/* ---- One thing at each match ---- */

static bool fits(const struct json_operation *operation, const struct json_value *match)
{
    static const enum json_fault misfits[] = {
        [JSON_BOOLEAN] = JSON_NOT_BOOLEAN, [JSON_NUMBER] = JSON_NOT_NUMBER,
        [JSON_STRING] = JSON_NOT_STRING,   [JSON_ARRAY] = JSON_NOT_ARRAY,
        [JSON_OBJECT] = JSON_NOT_OBJECT,
    };
    return !operation->misfit || operation->misfit == misfits[json_value_type(match)];
}

bool json_prepare(struct json_request *request, struct bytes path,
                  const struct json_operation *operation, const struct json_value **reported)
{
    const struct json_values *matches = &request->selection.matches;
    enum json_purpose purpose = operation->event != NULL ? JSON_TO_WRITE : JSON_TO_READ;
    enum json_fault fault = json_request_select(request, path, purpose);
    *reported = NULL;
    for (size_t i = 0; i < matches->count && !fault; i++) {
        if (!fits(operation, &matches->items[i])) continue;
        if (*reported == NULL || operation->reports_last) *reported = &matches->items[i];
        if (operation->plan != NULL) fault = operation->plan(request, &matches->items[i]);
    }
    if (!fault && request->path.is_legacy && *reported == NULL)
        fault = matches->count > 0 ? operation->misfit : json_miss(request);
    if (!fault && operation->event != NULL)
        fault = json_plan_check(&request->plan, request->document);
    if (fault != JSON_NO_MATCH || !operation->has_null_for_miss)
        return json_is_ok(request->call, fault);
    reply_null(request->call);
    return false;
}

void json_operate(struct json_request *request, struct bytes path,
                  const struct json_operation *operation)
{
    const struct json_values *matches = &request->selection.matches;
    const struct json_value *reported;
    if (!json_prepare(request, path, operation, &reported)) return;
    if (request->path.is_legacy)
        operation->reply(request, reported);
    else
        reply_array(request->call, matches->count);
    for (size_t i = 0; i < matches->count && !request->path.is_legacy; i++) {
        if (fits(operation, &matches->items[i]))
            operation->reply(request, &matches->items[i]);
        else if (operation->reply_misfit != NULL)
            operation->reply_misfit(request->call);
        else
            reply_null(request->call);
    }
    if (operation->event != NULL) json_commit(request, operation->event);
}

void json_reply_text(struct call *call, const struct json_value *value)
{
    if (value->node == NULL) {
        reply_bytes(call, json_value_text(value));
        return;
    }
    struct buffer text = { 0 };
    json_value_print(value, &text);
    reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
}
