/* JSON commands for numbers and booleans. */
#include "commands/json.h"
#include "commands/rows.h"

/* ---- Numbers ---- */

struct arithmetic {
    const char *event;
    enum json_fault (*compute)(struct json_numeric a, struct json_numeric b, struct buffer *into);
};

/* Plans the new value of each matched number, and appends the results to the reply: the last one
 * for a legacy path, otherwise an array of all. Redis has that array under both kinds of path. */
static enum json_fault plan_results(struct json_request *request,
                                    const struct arithmetic *arithmetic, struct buffer *reply)
{
    struct json_plan *plan = &request->plan;
    const struct json_values *matches = &request->selection.matches;
    struct json_numeric operand = json_numeric_of(json_plan_text(plan, request->argument));
    size_t size_max = MAX(plan->limits.size_max, json_document_size(request->document));
    bool is_legacy = request->path.is_legacy && !json_replies_as_redis(request->call);
    if (!is_legacy) buffer_append_byte(reply, '[');
    for (size_t i = 0; i < matches->count; i++) {
        const struct json_value *match = &matches->items[i];
        if (!is_legacy && i > 0) buffer_append_byte(reply, ',');
        if (json_value_type(match) != JSON_NUMBER) {
            if (!is_legacy) buffer_append_text(reply, "null");
            continue;
        }
        if (is_legacy) buffer_clear(reply);
        size_t start = reply->size;
        enum json_fault fault =
            arithmetic->compute(json_numeric_of(json_value_text(match)), operand, reply);
        if (fault) return fault;
        if (plan->texts.size - request->argument.size > size_max) return JSON_TOO_LARGE;
        if (json_reply_check(request, reply->size)) return JSON_TOO_COSTLY;
        json_plan_replace(plan, match,
                          json_plan_keep(plan, bytes_from(buffer_bytes(reply), start)));
    }
    if (!is_legacy) buffer_append_byte(reply, ']');
    return json_plan_check(plan, request->document);
}

/* Replies with the elements of `text`, a JSON array of `count` numbers and nulls. */
static void reply_numbers(struct call *call, struct bytes text, size_t count)
{
    reply_array(call, count);
    struct bytes rest = bytes_of(text.data + 1, text.size - 2);
    for (size_t i = 0; i < count; i++) {
        ptrdiff_t comma = bytes_index_of(rest, ',');
        ensure((comma < 0) == (i == count - 1));
        struct bytes element = comma < 0 ? rest : bytes_of(rest.data, (size_t)comma);
        rest = bytes_from(rest, (size_t)(comma + 1));
        if (json_type_at(element.data) == JSON_NULL) {
            reply_null(call);
            continue;
        }
        struct json_numeric number = json_numeric_of(element);
        if (number.is_integer)
            reply_integer(call, number.integer);
        else
            reply_double(call, number.real);
    }
}

static void calculate(struct json_request *request, const struct arithmetic *arithmetic)
{
    struct call *call = request->call;
    const struct json_operation operation = { JSON_NOT_NUMBER, arithmetic->event };
    const struct json_value *reported;
    if (json_plan_parse(&request->plan, &call->argv[3], 1, &request->argument) ||
        json_type_at(json_plan_text(&request->plan, request->argument).data) != JSON_NUMBER) {
        reply_error(call, "WRONGTYPE Value is not a number");
        return;
    }
    if (!json_exists(request) || !json_prepare(request, call_arg(call, 2), &operation, &reported))
        return;
    struct buffer reply = { 0 };
    if (json_is_ok(call, plan_results(request, arithmetic, &reply))) {
        if (json_replies_as_redis(call))
            reply_numbers(call, buffer_bytes(&reply), request->selection.matches.count);
        else
            reply_bytes(call, buffer_bytes(&reply));
        json_commit(request, arithmetic->event);
    }
    buffer_fini(&reply);
}

static void add_at_path(struct json_request *request)
{
    calculate(request, &(struct arithmetic){ "json.numincrby", json_numeric_add });
}

static void numincrby(struct call *call)
{
    json_run(call, 4, add_at_path);
}

static void multiply_at_path(struct json_request *request)
{
    calculate(request, &(struct arithmetic){ "json.nummultby", json_numeric_multiply });
}

static void nummultby(struct call *call)
{
    json_run(call, 4, multiply_at_path);
}

/* ---- Booleans ---- */

static struct bytes toggled(const struct json_value *match)
{
    return *match->text == 't' ? BYTES("false") : BYTES("true");
}

static enum json_fault plan_toggle(struct json_request *request, const struct json_value *match)
{
    json_plan_replace(&request->plan, match, json_plan_keep(&request->plan, toggled(match)));
    return JSON_OK;
}

static void reply_toggled(struct json_request *request, const struct json_value *match)
{
    if (request->path.is_legacy)
        reply_bytes(request->call, toggled(match));
    else
        reply_integer(request->call, *match->text != 't');
}

static void toggle_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_BOOLEAN, "json.toggle",
                                                     .plan = plan_toggle, .reply = reply_toggled };
    if (json_exists(request))
        json_operate(request, json_path_argument(request->call, 2), &operation);
}

static void toggle(struct call *call)
{
    json_run(call, 3, toggle_path);
}

/* clang-format off */
const struct command json_scalar_commands[] = {
    { .name = "json.numincrby", .run = numincrby, .arity = 4, .flags = CMD_WRITE | CMD_FAST,
      JSON_SHOWS, .args = "key path number:double", .summary = "Adds to numbers in a document.",
      .is_ours = true },
    { .name = "json.nummultby", .run = nummultby, .arity = 4, .flags = CMD_WRITE | CMD_FAST,
      JSON_SHOWS, .args = "key path number:double",
      .summary = "Multiplies numbers in a document.", .is_ours = true },
    { .name = "json.toggle", .run = toggle, .arity = -2,
      .flags = CMD_WRITE | CMD_DENY_OOM | CMD_FAST, JSON_SHOWS, .args = "key [path]",
      .summary = "Negates booleans in a document.", .is_ours = true },
    { 0 },
};
/* clang-format on */
