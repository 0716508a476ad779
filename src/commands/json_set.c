/* JSON.SET, JSON.MSET, JSON.MERGE, JSON.DEL and JSON.CLEAR: writes to values of any type. */
#include "commands/json.h"
#include "commands/json_replication.h"
#include "commands/rows.h"

#define NEW_KEY_NEEDS_ROOT "SYNTAXERR A new Valkey key's path must be root"

/* ---- Setting ---- */

/* Selects the values that a write replaces, and the objects to which it adds a member. */
static enum json_fault select_places(struct json_request *request, struct bytes path)
{
    enum json_fault fault = json_request_select(request, path, JSON_TO_ADD);
    return fault || request->selection.parents.count > 0 ? fault : request->selection.miss;
}

static void plan_members(struct json_request *request, struct json_span value)
{
    const struct json_values *parents = &request->selection.parents;
    if (parents->count == 0) return;
    struct json_span member = json_plan_member(&request->plan, request->selection.name, value);
    for (size_t i = 0; i < parents->count; i++)
        json_plan_insert(&request->plan, &parents->items[i], NULL, member);
}

static enum json_fault plan_set(struct json_request *request)
{
    const struct json_values *matches = &request->selection.matches;
    for (size_t i = 0; i < matches->count; i++)
        json_plan_replace(&request->plan, &matches->items[i], request->argument);
    plan_members(request, request->argument);
    return json_plan_check(&request->plan, request->document);
}

static enum json_fault check_root(const struct json_request *request, struct json_span value)
{
    return value.size > request->plan.limits.size_max ? JSON_TOO_LARGE : JSON_OK;
}

/* Stores a new document, without an expiry, in place of whatever the key had. */
static void put_root(struct json_request *request, struct json_span value, const char *event)
{
    struct call *call = request->call;
    struct bytes text = json_plan_text(&request->plan, value);
    struct json_document *document = json_document_create(text, request->plan.key);
    keyspace_put_value(call->keyspace, call->access, &request->key, VALUE_JSON, document,
                       PUT_PLAIN);
    json_propagate_root(request, text);
    call_notify(call, NOTIFY_GENERIC, event, &request->key);
}

static void set_path(struct json_request *request)
{
    struct call *call = request->call;
    const struct json_selection *selection = &request->selection;
    bool only_adds = call_arg_is(call, 4, "nx");
    bool only_replaces = call_arg_is(call, 4, "xx");
    bool is_root = json_path_is_root(call_arg(call, 2));
    if (call->argc == 5 && !only_adds && !only_replaces) {
        reply_error(call, JSON_SYNTAX);
        return;
    }
    if (request->entry == NULL && !is_root) {
        reply_error(call, NEW_KEY_NEEDS_ROOT);
        return;
    }
    if (!json_values_argument(request, 3, 1)) return;
    if (!is_root && !json_is_ok(call, select_places(request, call_arg(call, 2)))) return;
    bool replaces = is_root ? request->entry != NULL : selection->matches.count > 0;
    if (only_adds ? replaces : only_replaces && (!replaces || selection->parents.count > 0)) {
        reply_null(call);
        return;
    }
    if (!json_is_ok(call, is_root ? check_root(request, request->argument) : plan_set(request)))
        return;
    reply_ok(call);
    if (is_root)
        put_root(request, request->argument, "json.set");
    else
        json_commit(request, "json.set");
}

static void set(struct call *call)
{
    json_run(call, 5, set_path);
}

/* ---- MSET ----
 *
 * Each triple is checked against the data before the command, as in valkey-json. But an earlier
 * triple may also take away the path of a later one, or bring a document to its limit. Only trying
 * shows that, so the triples are rehearsed and taken back before anybody is told of a change. */

static bool check_triple(struct json_request *request, uint32_t at, struct buffer *undo)
{
    struct call *call = request->call;
    if (!json_find(request, at)) return false;
    if (request->entry == NULL && !json_path_is_root(call_arg(call, at + 1))) {
        reply_error(call, JSON_SYNTAX);
        return false;
    }
    if (!json_values_argument(request, at + 2, 1)) return false;
    if (request->entry == NULL) return json_is_ok(call, check_root(request, request->argument));
    enum json_fault fault = select_places(request, call_arg(call, at + 1));
    if (!fault) fault = plan_set(request);
    return json_is_ok(call, fault ? fault : json_charge_growth(request));
}

/* JSON.MSET can try out its writes and then undo them. The undo data are limited to the maximum
 * size of a document, but that limit is never lower than this value. */
#define UNDO_SIZE_LEAST (16 * MIB)

struct rehearsed {
    size_t total_size; /* total bytes of the plans that undo this JSON write and earlier ones */
    struct entry *entry;
    struct json_plan inverse;
};

static void apply_silently(struct entry *entry, struct json_plan *plan)
{
    struct json_document *document = entry_value(entry);
    json_plan_apply(plan, &document);
    entry_value_set(entry, document);
}

/* Applies one write of JSON.MSET on trial, and records how to undo it. The recorded pointer to the
 * key's entry stays valid, because the command has already looked up all its keys and removed the
 * expired ones. */
static bool rehearse_triple(struct json_request *request, uint32_t at, struct buffer *undo)
{
    if (!check_triple(request, at, undo)) return false;
    if (request->entry == NULL) return true;
    struct rehearsed rehearsed = { .entry = request->entry };
    json_plan_invert(&request->plan, request->document, &rehearsed.inverse);
    if (undo->size > 0) {
        struct rehearsed last;
        memcpy(&last, undo->data + undo->size - sizeof(last), sizeof(last));
        rehearsed.total_size = last.total_size;
    }
    bool has_room = rehearsed.total_size <= MAX(request->plan.limits.size_max, UNDO_SIZE_LEAST);
    rehearsed.total_size += rehearsed.inverse.texts.size + rehearsed.inverse.edits.size;
    buffer_append(undo, bytes_of(&rehearsed, sizeof(rehearsed)));
    apply_silently(request->entry, &request->plan);
    return json_is_ok(request->call, has_room ? JSON_OK : JSON_TOO_COSTLY);
}

static void take_back(struct buffer *undo)
{
    for (struct rehearsed last; undo->size > 0; json_plan_fini(&last.inverse)) {
        undo->size -= sizeof(last);
        memcpy(&last, undo->data + undo->size, sizeof(last));
        apply_silently(last.entry, &last.inverse);
    }
    buffer_fini(undo);
}

/* Writes one key, path and value of JSON.MSET. The command has checked its limits before the first
 * write. So this fails only in a replay, if this node's data differ from those on which the command
 * first ran. */
static bool write_triple(struct json_request *request, uint32_t at, struct buffer *undo)
{
    request->budget.is_unlimited = true;
    request->plan.limits = JSON_LIMITS_WIDEST;
    if (!check_triple(request, at, undo)) return false;
    if (json_path_is_root(call_arg(request->call, at + 1)))
        put_root(request, request->argument, "json.mset");
    else
        json_commit(request, "json.mset");
    return true;
}

static bool each_triple(struct call *call,
                        bool (*run)(struct json_request *request, uint32_t at, struct buffer *undo))
{
    struct buffer undo = { 0 };
    struct json_budget budget = { .is_unlimited = call_is_replayed(call) };
    bool goes_on = true;
    for (uint32_t at = 1; goes_on && at < call->argc; at += 3) {
        struct json_request request;
        json_request_init(&request, call);
        request.budget = budget;
        goes_on = run(&request, at, &undo);
        budget = request.budget;
        json_request_fini(&request);
    }
    take_back(&undo);
    if (budget.unsent_index != 0) json_propagate_documents(call, budget.unsent_index);
    return goes_on;
}

static bool needs_rehearsal(const struct call *call)
{
    for (uint32_t at = 4; at < call->argc && !call_is_replayed(call); at += 3)
        if (!json_path_is_root(call_arg(call, at + 1))) return true;
    return false;
}

static void mset(struct call *call)
{
    if (!json_may_write(call)) return;
    if (call->argc % 3 != 1) {
        reply_wrong_arity(call);
        return;
    }
    /* Refuse to replay a JSON.MSET from valkey-json that names a key twice. Its result on the
     * original server is unknown, because the releases of valkey-json treat it differently. */
    if (json_may_be_unclear(call) && json_repeats_key(call)) {
        (void)json_is_ok(call, JSON_UNCLEAR_WRITE);
        return;
    }
    if (!each_triple(call, check_triple)) return;
    if (needs_rehearsal(call) && !each_triple(call, rehearse_triple)) return;
    if (each_triple(call, write_triple)) reply_ok(call);
}

/* ---- MERGE ---- */

static enum json_fault plan_merge(struct json_request *request, struct bytes path)
{
    struct json_plan *plan = &request->plan;
    struct json_selection *selection = &request->selection;
    enum json_fault fault = select_places(request, path);
    if (fault) return fault;
    if (selection->parents.count > 0)
        plan_members(request, json_patch_strip(plan, request->argument));
    fault = json_plan_merge(plan, selection->matches.items, selection->matches.count,
                            request->argument);
    return fault ? fault : json_plan_check(plan, request->document);
}

static void merge_path(struct json_request *request)
{
    struct call *call = request->call;
    if (request->entry == NULL && !json_path_is_root(call_arg(call, 2))) {
        reply_error(call, NEW_KEY_NEEDS_ROOT);
        return;
    }
    if (!json_values_argument(request, 3, 1)) return;
    if (request->entry == NULL) {
        struct json_span value = json_patch_strip(&request->plan, request->argument);
        if (!json_is_ok(call, check_root(request, value))) return;
        reply_ok(call);
        put_root(request, value, "json.merge");
    } else if (json_is_ok(call, plan_merge(request, call_arg(call, 2)))) {
        reply_ok(call);
        json_commit(request, "json.merge");
    }
}

static void merge(struct call *call)
{
    json_run(call, 4, merge_path);
}

/* ---- DEL and CLEAR ---- */

/* For JSON.DEL and JSON.CLEAR a missing member is no error. With a JSONPath, a value of the wrong
 * type is no error either. */
static bool select_or_nothing(struct json_request *request, bool checks_index)
{
    struct call *call = request->call;
    enum json_fault fault =
        json_request_select(request, json_path_argument(call, 2), JSON_TO_WRITE);
    enum json_fault miss = request->selection.miss;
    if (!fault && request->path.is_legacy && miss != JSON_NO_MATCH) fault = miss;
    if (!fault && checks_index && miss == JSON_OUT_OF_BOUNDS) fault = miss;
    return json_is_ok(call, fault);
}

static void commit_with_count(struct json_request *request, size_t count, const char *event)
{
    if (!json_is_ok(request->call, json_plan_check(&request->plan, request->document))) return;
    reply_integer(request->call, (int64_t)count);
    json_commit(request, event);
}

static void delete_path(struct json_request *request)
{
    struct call *call = request->call;
    const struct json_values *matches = &request->selection.matches;
    if (request->entry == NULL) {
        reply_integer(call, 0);
        return;
    }
    if (!select_or_nothing(request, true)) return;
    /* JSON.DEL normally deletes the key itself only for the path `$` or `.`. Release 0.4 did so for
     * any path that matched the root. Commands that Eir has logged keep that rule, so that an AOF
     * of 0.4 loads to the same data. */
    bool may_delete_key = request->path.is_root || request->writer == JSON_BY_EIR;
    size_t count = 0;
    for (size_t i = 0; i < matches->count; i++) {
        if (matches->items[i].depth > 0) {
            json_plan_remove(&request->plan, &matches->items[i], &matches->items[i]);
            count++;
            continue;
        }
        if (!may_delete_key) continue;
        reply_integer(call, (int64_t)matches->count);
        json_propagate(request);
        (void)keyspace_delete(call->keyspace, call->access, &request->key);
        call_notify(call, NOTIFY_GENERIC, "json.del", &request->key);
        return;
    }
    commit_with_count(request, count, "json.del");
}

static void delete(struct call *call)
{
    json_run(call, 3, delete_path);
}

/* Returns the text that JSON.CLEAR gives a value, or empty bytes if the value stays as it is. */
static struct bytes cleared(const struct json_value *value)
{
    switch (json_value_type(value)) {
    case JSON_NULL: break;
    case JSON_BOOLEAN: return *value->text == 't' ? BYTES("false") : BYTES_EMPTY;
    case JSON_STRING: return value->size > 2 ? BYTES("\"\"") : BYTES_EMPTY;
    case JSON_ARRAY: return value->size > 2 ? BYTES("[]") : BYTES_EMPTY;
    case JSON_OBJECT: return value->size > 2 ? BYTES("{}") : BYTES_EMPTY;
    case JSON_NUMBER: {
        struct json_numeric numeric = json_numeric_of(json_value_text(value));
        if (numeric.real != 0) return numeric.is_integer ? BYTES("0") : BYTES("0.0");
    }
    }
    return BYTES_EMPTY;
}

static void clear_path(struct json_request *request)
{
    const struct json_values *matches = &request->selection.matches;
    size_t count = 0;
    uint32_t cleared_until = 0;
    if (!json_exists(request) || !select_or_nothing(request, false)) return;
    json_values_sort(matches->items, matches->count);
    for (size_t i = 0; i < matches->count; i++) {
        const struct json_value *match = &matches->items[i];
        struct bytes text = cleared(match);
        if (text.size == 0) continue;
        if (match->offset < cleared_until) {
            /* As in valkey-json, the count that JSON.CLEAR returns includes matches inside a value
             * that is already being cleared, unless they are objects. */
            count += json_value_type(match) != JSON_OBJECT;
            continue;
        }
        json_plan_replace(&request->plan, match, json_plan_keep(&request->plan, text));
        cleared_until = match->offset + match->size;
        count++;
    }
    commit_with_count(request, count, "json.clear");
}

static void clear(struct call *call)
{
    json_run(call, 3, clear_path);
}

/* Redis accepts more arguments for JSON.SET and JSON.MERGE than Eir does. The arities in this table
 * allow the extra arguments, so that such a request is refused as a write that only Redis supports,
 * rather than as malformed. */
/* clang-format off */
const struct command json_set_commands[] = {
    { .name = "json.clear", .run = clear, .arity = -2, .flags = CMD_WRITE | CMD_FAST, JSON_WRITES,
      .args = "key [path]",
      .summary = "Empties containers and strings, and sets numbers to 0 and booleans to false.",
      .is_ours = true },
    { .name = "json.del", .run = delete, .arity = -2, .flags = CMD_WRITE | CMD_FAST, JSON_DELETES,
      .args = "key [path]",
      .summary = "Deletes values from a document, or with its root the key.", .is_ours = true },
    { .name = "json.forget", .run = delete, .arity = -2, .flags = CMD_WRITE | CMD_FAST,
      JSON_DELETES, .args = "key [path]", .summary = "Another name for JSON.DEL.",
      .is_ours = true },
    { .name = "json.merge", .run = merge, .arity = -4, .flags = CMD_WRITE | CMD_DENY_OOM,
      JSON_WRITES, .args = "key path json",
      .summary = "Applies a merge patch (RFC 7396) to values of a document.", .is_ours = true },
    { .name = "json.mset", .run = mset, .arity = -4, .flags = CMD_WRITE | CMD_DENY_OOM, JSON_ROW,
      .keys = KEY_RANGE(1, -3, 3), .args = "triple{key path json}...",
      .summary = "Sets values in several documents: all of them, or none.", .is_ours = true },
    { .name = "json.set", .run = set, .arity = -4, .flags = CMD_WRITE | CMD_DENY_OOM, JSON_WRITES,
      .args = "key path json [condition(NX|XX)]",
      .summary = "Creates a document, replaces values in it, or adds a member to objects.",
      .is_ours = true },
    { 0 },
};
/* clang-format on */
