/* JSON commands for arrays. */
#include "commands/json.h"
#include "commands/rows.h"

static int64_t length_of(const struct json_value *array)
{
    return (int64_t)json_count(array);
}

static struct json_value element_at(const struct json_value *array, int64_t index)
{
    struct json_value element;
    bool exists = json_element(array, (size_t)index, &element);
    ensure(exists);
    return element;
}

/* An index from either end as one from the front, which may lie outside the array. */
static int64_t from_front(int64_t index, int64_t length)
{
    return index < 0 ? index + length : index;
}

/* ---- Length, and adding ---- */

/* Replies with the array's length, including the `numbers[1]` elements that are being added. */
static void reply_length(struct json_request *request, const struct json_value *array)
{
    reply_integer(request->call, length_of(array) + request->numbers[1]);
}

static void arrlen_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_ARRAY, .reply = reply_length };
    if (json_exists_or_null(request))
        json_operate(request, json_path_argument(request->call, 2), &operation);
}

static void arrlen(struct call *call)
{
    json_run(call, 3, arrlen_path);
}

static void add_elements(struct json_request *request, uint32_t first,
                         const struct json_operation *operation)
{
    struct call *call = request->call;
    request->numbers[1] = call->argc - first;
    if (json_exists(request) && json_values_argument(request, first, call->argc - first))
        json_operate(request, call_arg(call, 2), operation);
}

static enum json_fault plan_append(struct json_request *request, const struct json_value *array)
{
    json_plan_insert(&request->plan, array, NULL, request->argument);
    return JSON_OK;
}

static void arrappend_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_ARRAY, "json.arrappend",
                                                     .plan = plan_append, .reply = reply_length };
    add_elements(request, 3, &operation);
}

static void arrappend(struct call *call)
{
    json_run(call, 0, arrappend_path);
}

static enum json_fault plan_insert(struct json_request *request, const struct json_value *array)
{
    int64_t length = length_of(array);
    int64_t index = request->numbers[0];
    if (index < 0) index = length == 0 ? 0 : length + index;
    if (index < 0 || index > length) return JSON_OUT_OF_BOUNDS;
    if (index == length) return plan_append(request, array);
    struct json_value before = element_at(array, index);
    json_plan_insert(&request->plan, array, &before, request->argument);
    return JSON_OK;
}

static void arrinsert_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_ARRAY, "json.arrinsert",
                                                     .plan = plan_insert, .reply = reply_length };
    if (json_integer_argument(request->call, 3, 0, &request->numbers[0]))
        add_elements(request, 4, &operation);
}

static void arrinsert(struct call *call)
{
    json_run(call, 0, arrinsert_path);
}

/* ---- Removing ---- */

static bool find_popped(const struct json_request *request, const struct json_value *array,
                        struct json_value *element)
{
    int64_t length = length_of(array);
    int64_t index = request->numbers[0];
    if (length == 0) return false;
    *element = element_at(array, index < 0 ? MAX(length + index, 0) : MIN(index, length - 1));
    return true;
}

static enum json_fault plan_pop(struct json_request *request, const struct json_value *array)
{
    struct json_value element;
    if (find_popped(request, array, &element)) json_plan_remove(&request->plan, &element, &element);
    return JSON_OK;
}

static void reply_popped(struct json_request *request, const struct json_value *array)
{
    struct json_value element;
    if (find_popped(request, array, &element))
        json_reply_text(request->call, &element);
    else
        reply_null(request->call);
}

static size_t measure_popped(const struct json_request *request, const struct json_value *array)
{
    struct json_value element;
    return find_popped(request, array, &element) ? element.size : 0;
}

static void arrpop_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_ARRAY, "json.arrpop",
                                                     .plan = plan_pop, .reply = reply_popped,
                                                     .measure = measure_popped };
    struct call *call = request->call;
    if (json_integer_argument(call, 3, -1, &request->numbers[0]) && json_exists(request))
        json_operate(request, json_path_argument(call, 2), &operation);
}

static void arrpop(struct call *call)
{
    json_run(call, 4, arrpop_path);
}

/* A range of array indexes that includes `start` and excludes `end`. */
struct window {
    int64_t start;
    int64_t end;
};

/* A client's negative bounds count from the end. In a replayed write they mean what they meant to
 * its sender, which is valkey-json or Eir up to 0.6: they lie before the first element. */
static struct window kept_of(const struct json_request *request, int64_t length)
{
    int64_t start = request->numbers[0], stop = request->numbers[1];
    if (request->writer == JSON_BY_CLIENT) {
        start = from_front(start, length);
        stop = from_front(stop, length);
    }
    struct window kept = { MAX(start, 0), MIN(stop, length - 1) + 1 };
    return kept.start < kept.end ? kept : (struct window){ 0, 0 };
}

static void remove_window(struct json_plan *plan, const struct json_value *array,
                          struct window window)
{
    if (window.start == window.end) return;
    struct json_value first = element_at(array, window.start);
    struct json_value last = element_at(array, window.end - 1);
    json_plan_remove(plan, &first, &last);
}

static enum json_fault plan_trim(struct json_request *request, const struct json_value *array)
{
    int64_t length = length_of(array);
    struct window kept = kept_of(request, length);
    if (request->numbers[0] < 0 || request->numbers[1] < 0) {
        request->has_negative_bound = true;
        request->absolute_bounds[0] = kept.start < kept.end ? kept.start : 1;
        request->absolute_bounds[1] = kept.start < kept.end ? kept.end - 1 : 0;
    }
    remove_window(&request->plan, array, (struct window){ 0, kept.start });
    remove_window(&request->plan, array, (struct window){ kept.end, length });
    return JSON_OK;
}

static void reply_kept(struct json_request *request, const struct json_value *array)
{
    struct window kept = kept_of(request, length_of(array));
    reply_integer(request->call, kept.end - kept.start);
}

static void arrtrim_path(struct json_request *request)
{
    static const struct json_operation operation = { JSON_NOT_ARRAY, "json.arrtrim",
                                                     .plan = plan_trim, .reply = reply_kept };
    struct call *call = request->call;
    if (json_integer_argument(call, 3, 0, &request->numbers[0]) &&
        json_integer_argument(call, 4, 0, &request->numbers[1]) && json_exists(request))
        json_operate(request, call_arg(call, 2), &operation);
}

static void arrtrim(struct call *call)
{
    json_run(call, 5, arrtrim_path);
}

/* ---- Searching ---- */

static int64_t index_of(const struct json_request *request, const struct json_value *array,
                        const struct json_value *wanted, int64_t *work)
{
    int64_t stop = request->numbers[1], length = length_of(array);
    struct window window = { MAX(from_front(request->numbers[0], length), 0),
                             stop == 0 || stop == -1 ? length : from_front(stop, length) };
    struct json_cursor cursor;
    struct json_value element;
    json_cursor_init(&cursor, array, (size_t)window.start);
    for (int64_t i = window.start;
         i < window.end && *work >= 0 && json_cursor_next(&cursor, &element); i++)
        if (json_equal(&element, wanted, work)) return i;
    return -1;
}

/* Replies to JSON.ARRINDEX. All matched arrays are searched before any of the reply is written,
 * because a search may exceed the command's work limit, and the whole reply must then be an
 * error. */
static void reply_indexes(struct json_request *request, const struct json_value *reported,
                          const struct json_value *wanted)
{
    struct call *call = request->call;
    const struct json_values *matches = &request->selection.matches;
    const struct json_value *arrays = request->path.is_legacy ? reported : matches->items;
    size_t count = request->path.is_legacy ? 1 : matches->count;
    int64_t work = json_work_left(request);
    int64_t *indexes = memory_alloc((count + 1) * sizeof(*indexes));
    for (size_t i = 0; i < count; i++)
        indexes[i] = json_value_type(&arrays[i]) != JSON_ARRAY
                         ? INT64_MIN
                         : index_of(request, &arrays[i], wanted, &work);
    if (!json_is_ok(call, work < 0 ? JSON_TOO_COSTLY : JSON_OK))
        count = 0;
    else if (!request->path.is_legacy)
        reply_array(call, count);
    for (size_t i = 0; i < count; i++) {
        if (indexes[i] == INT64_MIN)
            reply_null(call);
        else
            reply_integer(call, indexes[i]);
    }
    memory_free(indexes);
}

static void arrindex_path(struct json_request *request)
{
    static const struct json_operation operation = { .misfit = JSON_NOT_ARRAY };
    struct call *call = request->call;
    const struct json_value *reported;
    if (!json_integer_argument(call, 4, 0, &request->numbers[0]) ||
        !json_integer_argument(call, 5, 0, &request->numbers[1]) || !json_exists(request) ||
        !json_values_argument(request, 3, 1) ||
        !json_prepare(request, call_arg(call, 2), &operation, &reported))
        return;
    /* Turn the value that JSON.ARRINDEX searches for into a document. Unlike plain text, a large
     * document has a count and an index of its children, for the comparisons to use. */
    struct json_document *document =
        json_document_create(json_plan_text(&request->plan, request->argument), request->plan.key);
    struct json_value wanted = json_root(document);
    reply_indexes(request, reported, &wanted);
    json_document_destroy(document);
}

static void arrindex(struct call *call)
{
    json_run(call, 6, arrindex_path);
}

#define ADDS (CMD_WRITE | CMD_DENY_OOM | CMD_FAST)

/* clang-format off */
const struct command json_array_commands[] = {
    { .name = "json.arrappend", .run = arrappend, .arity = -4, .flags = ADDS, JSON_WRITES,
      .args = "key path json...", .summary = "Appends values to arrays in a document.",
      .is_ours = true },
    { .name = "json.arrindex", .run = arrindex, .arity = -4, JSON_READS,
      .args = "key path json [range{start:integer [stop:integer]}]",
      .summary = "Returns where a value first occurs in arrays of a document, or -1.",
      .is_ours = true },
    { .name = "json.arrinsert", .run = arrinsert, .arity = -5, .flags = ADDS, JSON_WRITES,
      .args = "key path index:integer json...",
      .summary = "Inserts values before an index of arrays in a document.", .is_ours = true },
    { .name = "json.arrlen", .run = arrlen, .arity = -2, JSON_READS, .args = "key [path]",
      .summary = "Returns the length of arrays in a document.", .is_ours = true },
    { .name = "json.arrpop", .run = arrpop, .arity = -2, .flags = CMD_WRITE | CMD_FAST, JSON_POPS,
      .args = "key [place{path [index:integer]}]",
      .summary = "Removes and returns an element of arrays in a document, by default the last.",
      .is_ours = true },
    { .name = "json.arrtrim", .run = arrtrim, .arity = 5, .flags = CMD_WRITE | CMD_FAST,
      JSON_DELETES, .args = "key path start:integer stop:integer",
      .summary = "Keeps only the elements from start to stop of arrays in a document.",
      .more = "As in LTRIM, negative indexes count from the end.", .is_ours = true },
    { 0 },
};
/* clang-format on */
