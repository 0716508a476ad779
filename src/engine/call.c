/* What rows call: arguments, errors, effects. */
#include "engine/call.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "base/number.h"
#include "engine/intercept.h"
#include "engine/internal.h"
#include "engine/modules.h"
#include "keyspace/inline.h"
#include <stdarg.h>
#include <stdio.h>

#define TIMEOUT_MAX_MS (INT64_MAX / 4) /* as good as for ever; sums cannot overflow */

static const char not_an_integer[] = "ERR value is not an integer or out of range";

/* --- arguments --------------------------------------------------------------------------- */

const char *call_name(const struct call *call)
{
    return call->entry->name;
}

bool call_integer(struct call *call, uint32_t index, int64_t *value)
{
    return call_integer_or(call, index, not_an_integer, value);
}

bool call_integer_or(struct call *call, uint32_t index, const char *error, int64_t *value)
{
    if (number_parse(call_arg(call, index), value)) return true;
    reply_error(call, error);
    return false;
}

bool call_database(struct call *call, uint32_t index, uint32_t *db)
{
    int64_t value;
    if (!call_integer(call, index, &value)) return false;
    if (value < INT32_MIN || value > INT32_MAX) {
        reply_error(call, "ERR value is out of range, value must between -2147483648 and "
                          "2147483647");
        return false;
    }
    if (!keyspace_has_database(call->keyspace, value)) {
        reply_error(call, "ERR DB index is out of range");
        return false;
    }
    *db = (uint32_t)value;
    return true;
}

bool call_target_database(struct call *call, uint32_t index, uint32_t *db)
{
    if (!call_database(call, index, db)) return false;
    const struct permit *permit = &call->engine->permit;
    if (!database_set_contains(&permit->closed_databases, *db) || call_is_replayed(call))
        return true;
    reply_error(call, error_pinned_differs);
    return false;
}

bool call_timeout_ms(struct call *call, uint32_t index, time_ms *deadline_ms)
{
    int64_t timeout_ms;
    if (!call_integer_or(call, index, "ERR timeout is not an integer or out of range", &timeout_ms))
        return false;
    if (timeout_ms < 0) {
        reply_error(call, "ERR timeout is negative");
        return false;
    }
    /* Valkey adds it to the wall clock. */
    if (timeout_ms > INT64_MAX - call->wall_ms) {
        reply_error(call, "ERR timeout is out of range");
        return false;
    }
    *deadline_ms = timeout_ms == 0 ? TIME_NEVER : call->now_ms + MIN(timeout_ms, TIMEOUT_MAX_MS);
    return true;
}

time_us call_wall_us(const struct call *call)
{
    const struct engine *engine = call->engine;
    bool is_late = engine->runner.coroutine.state == COROUTINE_RUNNING && busy_frees_time(engine);
    return engine_wall_us(engine, is_late ? engine->ticks() : engine->request_ticks);
}

struct key call_key_beside(const struct call *call, uint32_t index)
{
    uint32_t place = index - call->first_key_index;
    if (call->key_count > 1 && place % call->key_step == 0 &&
        place / call->key_step < call->key_count)
        return call->first_key[place / call->key_step];
    return keyspace_key(call->keyspace, (uint32_t)call->session->db, call->argv[index]);
}

struct entry *call_find_untouched(struct call *call, const struct key *key)
{
    struct access access = *call->access;
    access.keeps_clock = true;
    return keyspace_find_for_read(call->keyspace, &access, key);
}

void *engine_host(const struct engine *engine)
{
    ensure(engine->host != NULL);
    ensure(*(const uint32_t *)engine->host == engine->host_magic);
    return engine->host;
}

void *call_host(const struct call *call)
{
    return engine_host(call->engine);
}

/* --- replies ----------------------------------------------------------------------------- */

void reply_string(struct call *call, struct entry *entry)
{
    if (entry_form(entry) == FORM_SHORT) { /* most of them */
        resp_fast_bulk(call->writer, entry_short_inline(entry));
        return;
    }
    struct scratch scratch;
    struct bytes text = entry_string(entry, &scratch);
    if (text.size < STRING_SHARE_MIN)
        resp_fast_bulk(call->writer, text);
    else
        resp_bulk_shared(call->writer, entry_string_shared(entry), text);
}

void reply_verbatim(struct call *call, struct bytes text)
{
    resp_verbatim(call->writer, "txt", text);
}

void reply_help(struct call *call, const char *const *lines)
{
    const char *name = call->entry->parent != NULL ? call->entry->parent->name : call->entry->name;
    struct buffer head = { 0 };
    for (; *name != '\0'; name++)
        buffer_append_byte(&head, (char)(*name >= 'a' && *name <= 'z' ? *name - 32 : *name));
    buffer_append_text(&head, " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    size_t count = 0;
    while (lines[count] != NULL) count++;

    resp_array(call->writer, count + 3);
    resp_simple_bytes(call->writer, buffer_bytes(&head));
    for (size_t i = 0; i < count; i++) resp_simple(call->writer, lines[i]);
    resp_simple(call->writer, "HELP");
    resp_simple(call->writer, "    Print this help.");
    buffer_fini(&head);
}

/* A script may have made it up, and it becomes the name of a field in INFO. */
static void read_error_code(struct bytes text, char code[ERROR_CODE_MAX])
{
    ptrdiff_t space = bytes_index_of(bytes_of(text.data, MIN(text.size, ERROR_CODE_MAX)), ' ');
    bytes_to_text(space > 0 ? bytes_of(text.data, (size_t)space) : BYTES("ERR"), code,
                  ERROR_CODE_MAX);
    for (char *at = code; *at != '\0'; at++)
        if (*at < '!' || *at > '~' || *at == ':' || *at == '#') *at = '_';
}

/* NULL: there are `count_max` codes already, and this is none of them. */
static struct error_count *error_count_of(struct engine *engine, const char *code,
                                          uint32_t count_max)
{
    for (uint32_t i = 0; i < engine->error_count; i++)
        if (strcmp(engine->errors[i].code, code) == 0) return &engine->errors[i];
    if (engine->error_count >= count_max) return NULL;
    struct error_count *error = &engine->errors[engine->error_count++];
    *error = (struct error_count){ .count = 0 };
    bytes_to_text(bytes_text(code), error->code, sizeof(error->code));
    return error;
}

/* The last place is kept for the count of all that find none. */
static void count_error(struct engine *engine, struct bytes text, bool is_own)
{
    char code[ERROR_CODE_MAX];
    read_error_code(text, code);
    is_own = is_own || strcmp(code, "ERR") == 0;
    struct error_count *error =
        error_count_of(engine, code, is_own ? ERROR_CODES_MAX - 1 : ERROR_CODES_OPEN);
    if (error == NULL) error = error_count_of(engine, "ERRORSTATS_OVERFLOW", ERROR_CODES_MAX);
    error->count++;
    engine->counters.error_replies++;
}

/* Some errors of search are sentences without a code, because libraries compare their whole text.
 * Their first words must not use up the places of the codes. */
static bool has_code(struct bytes text)
{
    size_t size = 0;
    while (size < text.size && text.data[size] >= 'A' && text.data[size] <= 'Z') size++;
    return size > 1 && size < text.size && text.data[size] == ' ';
}

void engine_count_error(struct engine *engine, struct bytes text)
{
    count_error(engine, has_code(text) ? text : BYTES("ERR"), true);
}

void engine_error(struct engine *engine, struct resp_writer *writer, const char *text)
{
    engine_count_error(engine, bytes_text(text));
    resp_error(writer, text);
}

static void fail(struct call *call, struct bytes error)
{
    call->is_failed = true;
    /* The code may stand behind that of EXEC or of a script. */
    struct bytes code = BYTES("READONLY ");
    if (call->engine->permit.is_standby && error.size > 0 &&
        memmem(error.data, error.size, code.data, code.size) != NULL)
        call->session->was_refused_by_standby = true;
    const struct session *caller =
        call->session->kind == SESSION_SCRIPT ? call->engine->running : call->session;
    if (caller != NULL && session_is_stream(caller) && call->engine->on_stream_error != NULL)
        call->engine->on_stream_error(call, error);
}

void reply_error(struct call *call, const char *text)
{
    fail(call, bytes_text(text));
    engine_error(call->engine, call->writer, text);
}

void reply_error_bytes(struct call *call, struct bytes text, bool is_new)
{
    fail(call, text);
    if (is_new) count_error(call->engine, text, false);
    resp_error_bytes(call->writer, text);
}

void reply_error_relayed(struct call *call, struct bytes text)
{
    engine_count_error(call->engine, text);
    reply_error_bytes(call, text, false);
}

struct command_entry *call_find_original(const struct call *call, struct bytes name)
{
    return command_table_find_original(&call->engine->table, name);
}

bool call_is_in_cluster(const struct call *call)
{
    if (call_origin(call) == ORIGIN_HOP &&
        keyspace_is_pinned(call->keyspace, (uint32_t)call->session->db))
        return false;
    return call->engine->permit.is_cluster;
}

bool call_is_replayed(const struct call *call)
{
    return call->session->kind == SESSION_PRIMARY || call->session->kind == SESSION_LOADING;
}

void call_note_redis_write(struct call *call)
{
    if (call_is_replayed(call)) call->engine->counters.redis_writes++;
}

void call_note_unsupported(struct call *call, const char *type, const struct key *key)
{
    if (call->engine->on_unsupported != NULL) call->engine->on_unsupported(call, type, key);
}

void reply_unfit_replica(struct call *call, enum module_type type)
{
    ensure(type != MODULE_NONE);
    reply_error(call, type == MODULE_JSON ? error_json_unfit_replica : error_bloom_unfit_replica);
}

bool call_may_create(struct call *call, enum module_type type)
{
    const struct engine *engine = call->engine;
    if (type == MODULE_NONE || engine->refuses_type == NULL || !engine->refuses_type(call, type))
        return true;
    reply_unfit_replica(call, type);
    return false;
}

size_t call_output_room(const struct call *call)
{
    const struct running_script *script = call->engine->runner.coroutine.script;
    if (call->session->kind == SESSION_SCRIPT && script != NULL) return script->own_memory_max;
    if (call->session->kind != SESSION_CLIENT || call->engine->output_room == NULL) return SIZE_MAX;
    return call->engine->output_room(call);
}

bool call_sees_cluster(const struct call *call)
{
    const struct permit *permit = &call->engine->permit;
    if (call_origin(call) != ORIGIN_DIRECT) return call_sees_announced_proxy(call);
    return permit->is_cluster || (permit->hides_cluster && call->session->has_cluster_view);
}

void reply_error_format(struct call *call, const char *format, ...)
{
    char small[256];
    va_list list;
    va_start(list, format);
    int size = vsnprintf(small, sizeof(small), format, list);
    va_end(list);
    ensure(size >= 0);
    if ((size_t)size < sizeof(small)) {
        reply_error(call, small);
        return;
    }
    char *large = memory_alloc((size_t)size + 1);
    va_start(list, format);
    vsnprintf(large, (size_t)size + 1, format, list);
    va_end(list);
    reply_error(call, large);
    memory_free(large);
}

void reply_syntax_error(struct call *call)
{
    reply_error(call, "ERR syntax error");
}

void reply_wrong_arity(struct call *call)
{
    const struct engine_module *module = engine_module_of(call->keyspace, call->entry->acl);
    char name[2 * COMMAND_NAME_MAX + 2];
    (void)bytes_to_text(bytes_text(call->entry->name), name, sizeof(name));
    for (char *at = name; module != NULL && module->is_upper_case && *at != '\0'; at++)
        if (*at >= 'a' && *at <= 'z') *at -= 'a' - 'A';
    reply_error_format(call, "ERR wrong number of arguments for '%s' command", name);
}

void reply_wrong_type(struct call *call)
{
    reply_error(call, "WRONGTYPE Operation against a key holding the wrong kind of value");
}

void reply_subcommand_error(struct call *call)
{
    struct bytes word = call->argc > 1 ? call_arg(call, 1) : call_arg(call, 0);
    const char *name = call->entry->parent != NULL ? call->entry->parent->name : call->entry->name;
    char upper[COMMAND_NAME_MAX + 1] = { 0 };
    for (size_t i = 0; name[i] != '\0' && i < COMMAND_NAME_MAX; i++)
        upper[i] = (char)(name[i] >= 'a' && name[i] <= 'z' ? name[i] - 32 : name[i]);
    reply_error_format(call,
                       "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %s "
                       "HELP.",
                       (int)MIN(word.size, 128), word.data, upper);
}

/* --- effects ----------------------------------------------------------------------------- */

void call_changed(struct call *call)
{
    call->is_changed = true;
}

void call_propagate(struct call *call, uint32_t argc, const struct bytes *argv)
{
    call_propagate_in(call, call->session->db, argc, argv);
}

void call_propagate_in(struct call *call, int32_t db, uint32_t argc, const struct bytes *argv)
{
    call->is_propagation_overridden = true;
    enum session_kind kind = call->session->kind;
    if (kind == SESSION_PRIMARY || kind == SESSION_LOADING) return;
    /* Keys that expired while this call looked for them were gone before it did anything. */
    if (call->engine->changes.count > 0) propagation_of_changes(call->engine);
    propagation_append(call->engine, call->session, db, argc, argv);
}

void call_propagate_nothing(struct call *call)
{
    call->is_propagation_overridden = true;
}

void call_edited(struct call *call, const struct key *key, struct entry *entry, void *value)
{
    entry_value_set(entry, value);
    keyspace_modified(call->keyspace, call->access, key);
}

void call_emptied(struct call *call, const struct key *key)
{
    bool was_there = keyspace_delete(call->keyspace, call->access, key);
    ensure(was_there);
    call_notify(call, NOTIFY_GENERIC, "del", key);
}

bool call_block(struct call *call, enum block_reason reason, time_ms deadline_ms,
                void (*timed_out)(struct engine *engine, struct session *session))
{
    if (call->session->kind != SESSION_CLIENT) return false;
    if (call->session->flags & (SESSION_EXECUTING | SESSION_MULTI)) return false;
    if (deadline_ms != TIME_NEVER) deadline_ms -= call->session->intercept.waited_ms;
    session_block(call->engine, call->session, reason, deadline_ms, timed_out);
    return true;
}
