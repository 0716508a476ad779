/* JSON.GET and JSON.MGET: values as text. */
#include "commands/json.h"
#include "commands/rows.h"
#include "types/json/format.h"

struct get {
    struct json_format format;
    uint32_t path_count;
    uint32_t first_path; /* index of the first path among the arguments */
    bool is_legacy;      /* all paths are in the legacy syntax */
};

/* Parses the option of JSON.GET at argument `at`. Returns how many arguments it takes, including
 * its name, or 0 if the argument is a path. */
static uint32_t take_option(const struct call *call, uint32_t at, struct json_format *format)
{
    struct bytes word = call_arg(call, at);
    if (word.size == 0 || word.data[0] == '$' || word.data[0] == '.') return 0;
    if (bytes_is_word(word, "noescape")) return 1;
    struct bytes *text = bytes_is_word(word, "indent")    ? &format->indent
                         : bytes_is_word(word, "newline") ? &format->newline
                         : bytes_is_word(word, "space")   ? &format->space
                                                          : NULL;
    if (text != NULL && at + 1 < call->argc) *text = call_arg(call, at + 1);
    return text != NULL ? 2 : 0;
}

static bool get_parse(struct call *call, struct get *get)
{
    *get = (struct get){ .first_path = call->argc, .is_legacy = true };
    uint32_t at = 2;
    while (at < call->argc) {
        uint32_t taken = take_option(call, at, &get->format);
        if (taken == 0 && get->path_count++ == 0) get->first_path = at;
        if (taken == 0) get->is_legacy &= json_path_is_legacy(call_arg(call, at));
        at += MAX(taken, 1u);
    }
    if (at > call->argc) reply_error(call, JSON_SYNTAX);
    return at == call->argc;
}

/* Prints the first match for a legacy path, or an array of all matches. Empties the selection. */
static enum json_fault print_matches(struct json_request *request, bool is_legacy,
                                     struct buffer *into)
{
    struct json_values *matches = &request->selection.matches;
    if (is_legacy && matches->count == 0) return json_miss(request);
    size_t count = is_legacy ? 1 : matches->count;
    size_t size = is_legacy ? matches->items[0].size : request->selection.size + count + 1;
    matches->count = request->selection.size = 0;
    if (json_reply_check(request, into->size + size)) return JSON_TOO_COSTLY;
    if (!is_legacy) buffer_append_byte(into, '[');
    for (size_t i = 0; i < count; i++) {
        if (i > 0) buffer_append_byte(into, ',');
        json_value_print(&matches->items[i], into);
    }
    if (!is_legacy) buffer_append_byte(into, ']');
    return JSON_OK;
}

static enum json_fault print_path(struct json_request *request, struct bytes path, bool is_legacy,
                                  struct buffer *into)
{
    enum json_fault fault = json_request_select(request, path, JSON_TO_READ);
    return fault ? fault : print_matches(request, is_legacy, into);
}

static enum json_fault print_paths(struct json_request *request, const struct get *get,
                                   struct buffer *into)
{
    struct call *call = request->call;
    struct json_format ignored;
    for (uint32_t at = get->first_path, taken; at < call->argc; at += MAX(taken, 1u)) {
        if ((taken = take_option(call, at, &ignored)) > 0) continue;
        if (call_arg(call, at).size > JSON_PATH_SIZE_MAX) return JSON_PATH_TOO_LONG;
        buffer_append_byte(into, at == get->first_path ? '{' : ',');
        json_string_encode(call_arg(call, at), into);
        buffer_append_byte(into, ':');
        enum json_fault fault = print_path(request, call_arg(call, at), get->is_legacy, into);
        if (fault) return fault;
    }
    buffer_append_byte(into, '}');
    return JSON_OK;
}

static void reply_formatted(struct json_request *request, struct bytes text,
                            const struct json_format *format)
{
    struct call *call = request->call;
    struct buffer formatted = { 0 };
    if (format->indent.size + format->newline.size + format->space.size == 0)
        reply_bytes(call, text);
    else if (json_format(text, format, json_reply_size_max(request), &formatted))
        reply_bytes(call, buffer_bytes(&formatted));
    else
        (void)json_is_ok(call, JSON_TOO_COSTLY);
    buffer_fini(&formatted);
}

static void get_paths(struct json_request *request)
{
    struct call *call = request->call;
    struct get get;
    if (!get_parse(call, &get) || !json_exists_or_null(request)) return;
    struct buffer text = { 0 };
    struct bytes path = json_path_argument(call, get.first_path);
    enum json_fault fault = get.path_count > 1 ? print_paths(request, &get, &text)
                                               : print_path(request, path, get.is_legacy, &text);
    if (json_is_ok(call, fault)) reply_formatted(request, buffer_bytes(&text), &get.format);
    buffer_fini(&text);
}

/* The fast path for the most common JSON.GET: replies with a whole small document, without
 * evaluating the path. Returns false if the document is too large for that. */
static bool reply_whole(struct call *call, const struct json_document *document, struct bytes path)
{
    struct json_value root = json_root(document);
    char text[4 * KIB];
    if (root.node != NULL || root.size > sizeof(text) - 2) return false;
    if (json_path_is_legacy(path)) {
        reply_bytes(call, json_value_text(&root));
        return true;
    }
    text[0] = '[';
    memcpy(text + 1, root.text, root.size);
    text[root.size + 1] = ']';
    reply_bytes(call, bytes_of(text, root.size + 2));
    return true;
}

static void get(struct call *call)
{
    struct bytes path = json_path_argument(call, 2);
    if (call->argc > 3 || !json_path_is_root(path)) {
        json_run(call, 0, get_paths);
        return;
    }
    struct key key = call_key(call, 1);
    struct entry *entry = keyspace_find_for_read(call->keyspace, call->access, &key);
    if (entry == NULL) {
        reply_null(call);
    } else if (entry_type(entry) != VALUE_JSON) {
        reply_error(call, JSON_WRONG_TYPE);
    } else if (!reply_whole(call, entry_value(entry), path)) {
        struct json_request request;
        json_request_init(&request, call);
        request.entry = entry;
        request.document = entry_value(entry);
        get_paths(&request);
        json_request_fini(&request);
    }
}

/* JSON.MGET gathers all values before it replies, because any key may fail the whole command. */
static bool mget_gather(struct json_request *request, struct buffer *texts, size_t *ends)
{
    struct call *call = request->call;
    struct bytes path = call_arg(call, call->argc - 1);
    bool is_legacy = json_path_is_legacy(path);
    bool is_compiled = false;
    for (uint32_t at = 1; at < call->argc - 1; at++) {
        if (!json_find(request, at)) return false;
        ends[at] = texts->size;
        if (request->entry == NULL) continue;
        enum json_fault fault = is_compiled ? json_request_select_again(request, JSON_TO_READ)
                                            : json_request_select(request, path, JSON_TO_READ);
        is_compiled = true;
        if (!fault) fault = print_matches(request, is_legacy, texts);
        if (fault != JSON_NO_MATCH && !json_is_ok(call, fault)) return false;
        ends[at] = texts->size;
    }
    return true;
}

static void mget(struct call *call)
{
    struct json_request request;
    struct buffer texts = { 0 };
    size_t *ends = memory_alloc_zero(call->argc * sizeof(*ends));
    json_request_init(&request, call);
    bool is_gathered = mget_gather(&request, &texts, ends);
    if (is_gathered) reply_array(call, call->argc - 2);
    for (uint32_t at = 1; is_gathered && at < call->argc - 1; at++) {
        ensure(ends[at] == ends[at - 1] || texts.data != NULL);
        if (ends[at] == ends[at - 1])
            reply_null(call);
        else
            reply_bytes(call, bytes_of(texts.data + ends[at - 1], ends[at] - ends[at - 1]));
    }
    json_request_fini(&request);
    buffer_fini(&texts);
    memory_free(ends);
}

/* clang-format off */
const struct command json_get_commands[] = {
    { .name = "json.get", .run = get, .arity = -2, JSON_READS,
      .args = "key [INDENT=indent] [NEWLINE=newline] [SPACE=space] [NOESCAPE] [path...]",
      .summary = "Returns the values at paths of a document as JSON text.", .is_ours = true },
    { .name = "json.mget", .run = mget, .arity = -3, JSON_ROW, .flags = CMD_READ | CMD_FAST,
      .keys = KEY_RANGE(1, -2, 1), .args = "key... path",
      .summary = "Returns the values at one path of several documents.", .is_ours = true },
    { 0 },
};
/* clang-format on */
