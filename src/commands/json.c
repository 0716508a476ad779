/* The steps that all JSON commands take, and their error texts, which are valkey-json's. */
#include "commands/json.h"

#include "base/error_text.h"
#include "base/number.h"
#include "commands/json_replication.h"
#include "commands/unsupported.h"
#include "engine/engine.h"

/* Invalid JSON of up to this many bytes gets exactly valkey-json's error, without an offset. */
#define TEXT_SHORT 8
/* A RESP reply is at most this many times as large as its JSON: `1e20,` becomes 30 bytes. */
#define REPLY_GROWTH 6
/* Each JSON command has a budget of work for evaluating paths. For a simple path such as $.a.b,
 * this much work is not counted. It is enough to descend four levels in a large document. */
#define WORK_FREE     512
#define WORK_PER_EDIT 4
/* Replying with this many bytes of matched JSON values costs one unit of the command's work
 * budget. */
#define BYTES_PER_WORK 32

static const char *const fault_texts[JSON_FAULT_COUNT] = {
    [JSON_BAD_TEXT] = "SYNTAXERR Failed to parse JSON string due to syntax error",
    [JSON_TOO_DEEP] = "LIMIT Document path nesting limit is exceeded",
    [JSON_TOO_LARGE] = "LIMIT Document size limit is exceeded",
    [JSON_TOO_COSTLY] = error_json_too_costly,
    [JSON_UNCLEAR_WRITE] = error_json_write_unclear,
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

/* The JSON limits apply only to clients. A write that a primary, an AOF or the source of a slot has
 * accepted must be applied, whatever this node's limits are. */
void json_request_init(struct json_request *request, struct call *call)
{
    enum json_writer writer = json_writer_of(call);
    bool is_replayed = writer != JSON_BY_CLIENT;
    *request = (struct json_request){
        .call = call, .writer = writer, .path = JSON_PATH_ROOT, .budget.is_unlimited = is_replayed
    };
    json_plan_init(&request->plan, is_replayed ? JSON_LIMITS_WIDEST : json_client_limits(call),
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
    if (json_writer_of(call) == JSON_BY_MODULE && engine_counters(call->engine)->replays_redis) {
        unsupported_command.run(call);
        return false;
    }
    return !(call->command->flags & CMD_DENY_OOM) || call_may_create(call, MODULE_JSON);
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
    request->key_index = index;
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
    struct json_plan *plan = &request->plan;
    enum json_fault fault = json_plan_parse(plan, &call->argv[index], count, &request->argument);
    if (fault != JSON_BAD_TEXT || plan->refused->size <= TEXT_SHORT) return json_is_ok(call, fault);
    reply_error_format(call, "%s at offset %zu of argument %td", fault_texts[fault],
                       json_fault_offset(*plan->refused), plan->refused - call->argv);
    return false;
}

enum json_fault json_request_select_again(struct json_request *request, enum json_purpose purpose)
{
    struct json_selection *selection = &request->selection;
    bool is_plain = request->path.is_plain;
    /* One plain JSON path, such as $.a.b, cannot use up the command's work budget, so most commands
     * never compute that budget. */
    int64_t work_max =
        is_plain && request->budget.work_done == 0 ? JSON_ANY_WORK : json_work_left(request);
    enum json_fault fault =
        json_select(request->document, &request->path, purpose, work_max, selection);
    size_t edits =
        purpose == JSON_TO_READ ? 0 : selection->matches.count + selection->parents.count;
    int64_t work = selection->work + WORK_PER_EDIT * (int64_t)edits;
    request->budget.work_done += is_plain ? MAX(work - WORK_FREE, 0) : work;
    if (fault || purpose == JSON_TO_READ) return fault;
    bool is_unclear = request->writer == JSON_BY_MODULE && json_may_be_unclear(request->call) &&
                      json_is_unclear(request, purpose);
    return is_unclear ? JSON_UNCLEAR_WRITE : JSON_OK;
}

enum json_fault json_request_select(struct json_request *request, struct bytes path,
                                    enum json_purpose purpose)
{
    json_path_fini(&request->path);
    enum json_syntax syntax =
        request->writer == JSON_BY_EIR ? JSON_SYNTAX_RELEASE_4 : JSON_SYNTAX_CURRENT;
    enum json_fault fault = json_path_init(&request->path, path, syntax);
    return fault ? fault : json_request_select_again(request, purpose);
}

enum json_fault json_miss(const struct json_request *request)
{
    enum json_fault miss = request->selection.miss;
    return miss == JSON_OK || miss == JSON_NO_PLACE_FOR_MEMBER ? JSON_NO_MATCH : miss;
}

void json_commit(struct json_request *request, const char *event)
{
    if (!json_plan_is_empty(&request->plan)) {
        json_propagate(request);
        json_plan_apply(&request->plan, &request->document);
        call_edited(request->call, &request->key, request->entry, request->document);
    }
    call_notify(request->call, NOTIFY_GENERIC, event, &request->key);
}

/* ---- Operations on each match of a path ---- */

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
    if (operation->is_wrapped) reply_array(request->call, 1);
    reply_null(request->call);
    return false;
}

/* Checks that the reply for all matches of a JSON path stays within the limits on work and size.
 * Matches may repeat or nest, so the reply can be far larger than the document. */
static enum json_fault check_replies(struct json_request *request,
                                     const struct json_operation *operation)
{
    const struct json_selection *selection = &request->selection;
    if (request->path.is_legacy || selection->matches.count < 2) return JSON_OK;
    if (operation->event == NULL &&
        (int64_t)(selection->size / BYTES_PER_WORK) > json_work_left(request))
        return JSON_TOO_COSTLY;
    if (operation->measure == NULL) return JSON_OK;
    size_t size = 0, size_max = json_reply_size_max(request);
    if (REPLY_GROWTH * selection->size <= size_max) return JSON_OK;
    for (size_t i = 0; i < selection->matches.count && size <= size_max; i++)
        if (fits(operation, &selection->matches.items[i]))
            size += operation->measure(request, &selection->matches.items[i]);
    return size <= size_max ? JSON_OK : JSON_TOO_COSTLY;
}

void json_operate(struct json_request *request, struct bytes path,
                  const struct json_operation *operation)
{
    const struct json_values *matches = &request->selection.matches;
    const struct json_value *reported;
    if (!json_prepare(request, path, operation, &reported)) return;
    if (!json_is_ok(request->call, check_replies(request, operation))) return;
    if (operation->is_wrapped) reply_array(request->call, 1);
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
