/* JSON commands for strings. */
#include "commands/json.h"
#include "commands/rows.h"

/* Replies with a JSON string's length plus `numbers[0]`, which is the number of bytes that
 * JSON.STRAPPEND is about to add. */
static void reply_length(struct json_request *request, const struct json_value *match)
{
    reply_integer(request->call, (int64_t)json_stored_string_length(match) + request->numbers[0]);
}

static void strlen_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_STRING, .reply = reply_length };
    if (json_exists_or_null(request))
        json_operate(request, json_path_argument(request->call, 2), &operation);
}

static void string_length(struct call *call)
{
    json_run(call, 3, strlen_path);
}

static enum json_fault plan_append(struct json_request *request, const struct json_value *match)
{
    json_plan_extend(&request->plan, match, request->argument);
    return JSON_OK;
}

static void strappend_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_STRING, "json.strappend",
                                                     .reports_last = true, .plan = plan_append,
                                                     .reply = reply_length };
    struct call *call = request->call;
    if (!json_exists(request) || !json_values_argument(request, call->argc - 1, 1)) return;
    struct bytes string = json_plan_text(&request->plan, request->argument);
    if (json_type_at(string.data) != JSON_STRING) {
        reply_error(call, "WRONGTYPE Value is not a string");
        return;
    }
    request->numbers[0] = (int64_t)json_string_length(string);
    json_operate(request, call->argc == 4 ? call_arg(call, 2) : JSON_DEFAULT_PATH, &operation);
}

static void strappend(struct call *call)
{
    json_run(call, 4, strappend_path);
}

/* clang-format off */
const struct command json_string_commands[] = {
    { .name = "json.strappend", .run = strappend, .arity = -3,
      .flags = CMD_WRITE | CMD_DENY_OOM | CMD_FAST, JSON_WRITES, .args = "key [path] json",
      .summary = "Appends a JSON string to strings in a document.", .is_ours = true },
    { .name = "json.strlen", .run = string_length, .arity = -2, JSON_READS, .args = "key [path]",
      .summary = "Returns the length in bytes of strings in a document.", .is_ours = true },
    { 0 },
};
/* clang-format on */
