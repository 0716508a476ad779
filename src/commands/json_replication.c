/* Decides which JSON writes go to replicas as they were sent, and which writes from valkey-json can
 * be replayed.
 *
 * The replication stream has only writes that release 0.4 and this release interpret alike, so it
 * needs no version. With json.peers-have-module it has only portable writes: those that valkey-json
 * 1.0 interprets alike too. Any other write is sent as its effect: simple writes with the same
 * result. A replayed write is passed on unchanged. If it is not portable, it is counted, and
 * node/repl/module_types.c keeps it from replicas with the module.
 *
 * Each key-path-value triple of a JSON.MSET may have the same large object as its effect. So once
 * the effects have outgrown the command's documents, whole documents are sent in place of the
 * remaining triples, each document once. */
#include "commands/json_replication.h"

#include "base/number.h"
#include "commands/json_limits.h"
#include "persist/aof/foreign.h"
#include "persist/entry_commands.h"
#include "types/json/effect.h"

enum json_writer json_writer_of(const struct call *call)
{
    if (!call_is_replayed(call)) return JSON_BY_CLIENT;
    return aof_json_write_is_ours(call_arg(call, 0)) ? JSON_BY_EIR : JSON_BY_MODULE;
}

/* Whether to check this replayed JSON write for ambiguity. A write that the module valkey-json has
 * run is refused if Eir might compute a different result. Writes in this node's own AOF are exempt:
 * a replica of release 0.4 applied and logged them unchecked, and loading its AOF must reproduce
 * the data that it had. */
bool json_may_be_unclear(const struct call *call)
{
    return json_writer_of(call) == JSON_BY_MODULE &&
           !engine_counters(call->engine)->replays_own_aof;
}

static bool is_command(const struct json_request *request, const char *name)
{
    return strcmp(request->call->command->name, name) == 0;
}

static bool appends_with_zero_byte(const struct json_request *request)
{
    const struct json_values *matches = &request->selection.matches;
    if (!is_command(request, "json.strappend")) return false;
    for (size_t i = 0; i < matches->count; i++)
        if (json_value_type(&matches->items[i]) == JSON_STRING &&
            json_stored_string_has_zero(&matches->items[i]))
            return true;
    return json_text_has_zero(json_plan_text(&request->plan, request->argument));
}

/* ---- Writes that valkey-json and release 0.4 read as this release does ---- */

/* Whether valkey-json would replay this write with the same result. Its version 1.0 lacks MERGE,
 * and mishandles an MSET that names one key twice. Its arithmetic and its CLEAR depend on whether a
 * whole number was computed as a double, which JSON text does not show. */
static bool is_portable(const struct json_request *request)
{
    static const char *const commands[] = {
        "json.set",    "json.del",     "json.forget", "json.arrappend", "json.arrinsert",
        "json.arrpop", "json.arrtrim", "json.toggle", "json.strappend",
    };
    for (size_t i = 0; i < COUNT_OF(commands) && request->path.is_plain; i++)
        if (is_command(request, commands[i])) return !appends_with_zero_byte(request);
    return false;
}

/* Whether this JSON write has the same result when it is replayed. A stored write does not tell its
 * release, so all are replayed by the rules of 0.4, whose JSON.DEL deletes the key whenever the
 * path matches the root. */
static bool suits_release_4(const struct json_request *request)
{
    const struct json_selection *selection = &request->selection;
    if (request->path.is_new) return false;
    if (request->path.is_plain) return true;
    for (size_t i = 0; i < selection->matches.count; i++)
        if (selection->matches.items[i].depth == 0)
            return !is_command(request, "json.del") && !is_command(request, "json.forget");
    return true;
}

static bool peers_have_module(const struct json_request *request)
{
    return engine_settings(request->call->engine)->peers_have_json_module;
}

static bool needs_effect(const struct json_request *request)
{
    /* One pair of absolute indexes does not fit arrays of different lengths. */
    if (request->has_negative_bound && request->selection.matches.count > 1) return true;
    return peers_have_module(request) ? !is_portable(request) : !suits_release_4(request);
}

/* ---- Propagating ---- */

/* Propagates a command on the request's key. Its name is in JSON_OWN_SPELLING, which marks the
 * write as Eir's. */
static void propagate(const struct json_request *request, const char *command,
                      const struct bytes *words, uint32_t count)
{
    char name[sizeof("json.strappend")];
    struct bytes few[8];
    uint32_t argc = 2 + count;
    struct bytes *argv = argc <= COUNT_OF(few) ? few : memory_alloc(argc * sizeof(*argv));
    argv[0] = bytes_of(name, strlen(command));
    ensure(argv[0].size <= sizeof(name));
    memcpy(name, command, argv[0].size);
    memcpy(name, JSON_OWN_SPELLING, sizeof(JSON_OWN_SPELLING) - 1);
    argv[1] = request->key.bytes;
    memcpy(argv + 2, words, count * sizeof(*argv));
    call_propagate(request->call, argc, argv);
    if (argv != few) memory_free(argv);
}

/* Every reader of the stream, also this release, takes a negative bound of JSON.ARRTRIM as
 * valkey-json does. */
static void propagate_absolute_trim(const struct json_request *request)
{
    char start[NUMBER_TEXT_MAX], stop[NUMBER_TEXT_MAX];
    struct bytes words[] = { call_arg(request->call, 2),
                             bytes_of(start, number_print(request->absolute_bounds[0], start)),
                             bytes_of(stop, number_print(request->absolute_bounds[1], stop)) };
    propagate(request, "json.arrtrim", words, COUNT_OF(words));
}

/* Propagates a JSON write as the client's original command. Returns false if the caller must
 * propagate the resulting changes instead. Each key, path and value of a JSON.MSET is treated as a
 * separate write. */
static bool propagate_as_sent(const struct json_request *request)
{
    struct call *call = request->call;
    bool is_for_module = peers_have_module(request);
    if (request->writer == JSON_BY_MODULE) return true;
    if (!is_for_module || (request->writer == JSON_BY_EIR && !is_portable(request)))
        engine_counters(call->engine)->unportable_json_writes++;
    if (request->writer == JSON_BY_EIR) return true;
    /* Nothing is propagated here if json_propagate_documents will send the whole documents. */
    if (request->budget.unsent_index != 0) return true;
    if (needs_effect(request)) return false;
    if (request->has_negative_bound) {
        propagate_absolute_trim(request);
        return true;
    }
    bool is_triple = call->command->keys[0].last < 0;
    propagate(request, call->command->name, &call->argv[request->key_index + 1],
              is_triple ? 2 : call->argc - 2);
    return true;
}

/* Propagates one write of a JSON edit. The edit has kept the key's expiry, but a JSON.SET of the
 * root would remove that expiry on replicas. So such a JSON.SET is followed by PEXPIREAT. */
static void propagate_write(void *context, const struct json_write *write)
{
    const struct json_request *request = context;
    time_ms expiry_ms = entry_expiry_ms(request->entry);
    propagate(request, write->command, write->words, write->word_count);
    if (expiry_ms == EXPIRY_NONE || !json_path_is_root(write->words[0]) ||
        strcmp(write->command, "json.set") != 0)
        return;
    char digits[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("PEXPIREAT"), request->key.bytes,
                            bytes_of(digits, number_print(expiry_ms, digits)) };
    call_propagate(request->call, COUNT_OF(argv), argv);
}

void json_propagate(struct json_request *request)
{
    if (propagate_as_sent(request)) return;
    struct json_effect_sink sink = { peers_have_module(request), request->key.bytes.size,
                                     propagate_write, request };
    struct json_budget *budget = &request->budget;
    budget->effects_size += json_plan_effect(&request->plan, request->document, &sink);
    if (budget->effects_size > json_documents_size(request))
        budget->unsent_index = request->key_index + 3;
}

static void propagate_document(void *context, const struct key *key, struct entry *entry)
{
    struct json_request request = { .call = context, .key = *key, .entry = entry };
    struct json_value root = json_root(entry_value(entry));
    struct buffer text = { 0 };
    json_value_print(&root, &text);
    struct json_write write = { "json.set", { BYTES("$"), buffer_bytes(&text) }, 2 };
    propagate_write(&request, &write);
    buffer_fini(&text);
}

void json_propagate_documents(struct call *call, uint32_t key_index)
{
    (void)json_each_document(call, key_index, propagate_document, call);
}

void json_propagate_root(struct json_request *request, struct bytes text)
{
    if (!propagate_as_sent(request))
        propagate(request, "json.set", (struct bytes[]){ BYTES("$"), text }, 2);
}

/* ---- Writes of valkey-json ---- */

/* Whether a JSON write to the selected `values` may have another result in Valkey's JSON module
 * than in Eir. That is so if the path to a value has a member name that the module misreads. Unless
 * `may_nest` is set, it is also so if one selected value contains another. */
static bool are_unclear(const struct json_request *request, const struct json_values *values,
                        bool may_nest)
{
    if (values->count == 0) return false;
    struct json_value root = json_root(request->document);
    struct json_value *sorted = memory_alloc(values->count * sizeof(*sorted));
    memcpy(sorted, values->items, values->count * sizeof(*sorted));
    json_values_sort(sorted, values->count);
    bool is_unclear = json_has_misread_name(&root, sorted, values->count);
    for (size_t i = 1; i < values->count && !may_nest; i++)
        is_unclear |= sorted[i].offset < sorted[i - 1].offset + sorted[i - 1].size;
    memory_free(sorted);
    return is_unclear;
}

bool json_is_unclear(const struct json_request *request, enum json_purpose purpose)
{
    const struct json_selection *selection = &request->selection;
    if (request->path.is_unclear || selection->has_misfit_in_union) return true;
    if (appends_with_zero_byte(request)) return true;
    if (request->path.is_plain) return false;
    /* If a write's path matches one value inside another, its result in valkey-json may differ from
     * Eir's: valkey-json sets the outer match, and then looks for the inner one in the new
     * value. */
    bool sets_children =
        purpose == JSON_TO_ADD && request->argument.depth > 0 && request->argument.size > 2;
    return are_unclear(request, &selection->matches, !sets_children) ||
           are_unclear(request, &selection->parents, true);
}
