/* MULTI, EXEC with its conditions, DISCARD, WATCH, UNWATCH. */
#include "engine/multi.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "engine/internal.h"
#include "engine/wait/deferred.h"

#define WATCH_BYTES 128 /* about: a watch, the key that it may be the first to watch */

void multi_queue(struct session *session, struct command_entry *entry, const struct bytes *argv,
                 uint32_t argc)
{
    size_t size = sizeof(struct queued_command) + argc * sizeof(struct bytes);
    size_t text_at = size;
    for (uint32_t i = 0; i < argc; i++) size += argv[i].size;

    struct queued_command *queued = memory_alloc(size);
    *queued = (struct queued_command){ .entry = entry, .argc = argc, .memory = size };
    char *text = (char *)queued + text_at;
    for (uint32_t i = 0; i < argc; i++) {
        if (argv[i].size > 0) memcpy(text, argv[i].data, argv[i].size);
        queued->argv[i] = bytes_of(text, argv[i].size);
        text += argv[i].size;
    }
    if (session->queue_count == 0) {
        session->queue_first = queued;
        session->queue_flags_any = 0;
        session->queue_flags_all = UINT32_MAX;
    } else {
        session->queue_last->next = queued;
    }
    session->queue_last = queued;
    session->queue_count++;
    session->queue_bytes += size;
    memory_waits(MEMORY_QUERIES, (int64_t)size);
    session->queue_flags_any |= entry->flags;
    session->queue_flags_all &= entry->flags;
}

static void unwatch_all(struct engine *engine, struct session *session)
{
    if (session->watch_count > 0) engine->counters.clients_watching--;
    session->watch_count = 0;
    session->watch_bytes = 0;
    watcher_clear(&session->watcher);
}

static void drop_queue(struct session *session)
{
    while (session->queue_first != NULL) {
        struct queued_command *next = session->queue_first->next;
        memory_free_sized(session->queue_first, session->queue_first->memory);
        session->queue_first = next;
    }
    memory_waits(MEMORY_QUERIES, -(int64_t)session->queue_bytes);
    session->queue_last = NULL;
    session->queue_count = 0;
    session->queue_bytes = 0;
    session->queue_flags_any = session->queue_flags_all = 0;
}

void multi_fail(struct session *session)
{
    session->flags |= SESSION_DIRTY_EXEC;
    drop_queue(session);
}

void multi_discard(struct engine *engine, struct session *session)
{
    drop_queue(session);
    session->flags &= ~(uint32_t)(SESSION_MULTI | SESSION_DIRTY_EXEC);
    unwatch_all(engine, session);
}

static void multi(struct call *call)
{
    call->session->flags |= SESSION_MULTI | SESSION_KNOWS_MULTI;
    call->session->queue_db = call->session->db;
    reply_ok(call);
}

static void discard(struct call *call)
{
    if (!(call->session->flags & SESSION_MULTI)) {
        reply_error(call, "ERR DISCARD without MULTI");
        return;
    }
    multi_discard(call->engine, call->session);
    reply_ok(call);
}

/* The slot of a transaction was found on the assumption that each of its SELECTs would run. */
static bool changes_slots(const struct call *call)
{
    uint32_t db = (uint32_t)call->session->db;
    uint32_t next = database_after(call->keyspace, db, call->entry, call->argv, call->argc);
    return next != db &&
           (keyspace_is_pinned(call->keyspace, db) || keyspace_is_pinned(call->keyspace, next));
}

static void run_queue(struct call *exec)
{
    struct engine *engine = exec->engine;
    struct session *session = exec->session;
    struct output_mark start = output_mark(&session->output);
    reply_array(exec, session->queue_count);
    unwatch_all(engine, session); /* before its own writes would mark it */
    session->flags &= ~(uint32_t)SESSION_MULTI;
    session->flags |= SESSION_EXECUTING;
    propagation_group_begin(engine);
    bool has_lost_database = false;
    for (struct queued_command *queued = session->queue_first; queued != NULL;
         queued = queued->next) {
        struct call call;
        call_init(&call, engine, session, queued->entry, queued->argv, queued->argc);
        call.slot = exec->slot;
        call.writer = session->close == SESSION_STAYS ? exec->writer : &engine->nowhere_writer;
        if (engine->runner.cancelled != NULL) break; /* coroutine.c answers for all of it */
        /* Rules, user and database may all have changed since it was queued. */
        if (has_lost_database) {
            reply_error(&call, "NOPERM A SELECT before this command was not permitted");
            continue;
        }
        if (session->flags & SESSION_RESTRICTED && !acl_permit(&call)) {
            has_lost_database = changes_slots(&call);
            continue;
        }
        if (queued->entry->flags & CMD_WRITE) coroutine_count_write(engine);
        engine_run_call(engine, &call);
    }
    propagation_group_end(engine);
    session->flags &= ~(uint32_t)SESSION_EXECUTING;
    if (engine->runner.cancelled != NULL) deferred_reply_drop(session);
    if (session->deferred != NULL) deferred_reply_withhold(engine, session, start);
}

void multi_run_one(struct engine *engine, struct session *session,
                   const struct queued_command *queued, struct resp_writer *writer)
{
    ensure(engine->running == NULL);
    ensure(!(queued->entry->flags & (CMD_READ | CMD_WRITE)));
    struct call call;
    call_init(&call, engine, session, queued->entry, queued->argv, queued->argc);
    call.writer = writer;
    engine->request_bytes = 0;
    engine->running = session;
    session->flags |= SESSION_EXECUTING;
    if (!(session->flags & SESSION_RESTRICTED) || acl_permit(&call)) engine_run_call(engine, &call);
    session->flags &= ~(uint32_t)SESSION_EXECUTING;
    engine->running = NULL;
}

/* --- the conditions of EXEC -------------------------------------------------------------- */

enum condition { IF_EQUAL, IF_UNEQUAL, IF_ABSENT, IF_PRESENT, IF_UNKNOWN };

static enum condition condition_of(struct bytes word)
{
    static const char *const words[] = { "ifeq", "ifne", "nx", "xx" };
    enum condition condition = IF_EQUAL;
    while (condition < IF_UNKNOWN && !bytes_is_word(word, words[condition])) condition++;
    return condition;
}

static bool compares(enum condition condition)
{
    return condition == IF_EQUAL || condition == IF_UNEQUAL;
}

static bool condition_keys(const struct bytes *argv, uint32_t argc, struct key_places *places)
{
    for (uint32_t at = 1; at < argc;) {
        enum condition condition = condition_of(argv[at]);
        uint32_t words = compares(condition) ? 3 : 2;
        if (condition == IF_UNKNOWN || words > argc - at) return false;
        key_places_add(places, at + 1, KEY_RO | KEY_ACCESS);
        at += words;
    }
    return true;
}

/* False: answered. */
static bool conditions_are_valid(struct call *call)
{
    if (keys_find(call->entry, call->argv, call->argc, &call->engine->places)) return true;
    bool is_meant = condition_of(call_arg(call, 1)) != IF_UNKNOWN;
    reply_error_format(call, "EXECABORT Transaction discarded because of: %s",
                       is_meant ? "syntax error" : "wrong number of arguments for 'exec' command");
    return false;
}

/* False: answered. The keys are those of the database that was selected before MULTI. */
static bool conditions_hold(struct call *call)
{
    for (uint32_t at = 1; at < call->argc;) {
        enum condition condition = condition_of(call_arg(call, at));
        struct key key = call_key(call, at + 1);
        const struct entry *entry = keyspace_find_for_read(call->keyspace, call->access, &key);
        bool is_met = entry != NULL;
        if (compares(condition) && entry != NULL) {
            struct scratch scratch;
            if (entry_type(entry) != VALUE_STRING) {
                reply_error(call, "EXECABORT Transaction discarded because of: WRONGTYPE Operation "
                                  "against a key holding the wrong kind of value");
                return false;
            }
            is_met = bytes_equal(entry_string(entry, &scratch), call_arg(call, at + 2));
        }
        if (is_met != (condition == IF_EQUAL || condition == IF_PRESENT)) {
            reply_null_array(call);
            return false;
        }
        at += compares(condition) ? 3 : 2;
    }
    return true;
}

static void exec(struct call *call)
{
    struct session *session = call->session;
    if (multi_has_conditions(call) && !conditions_are_valid(call)) {
        multi_discard(call->engine, session);
        return;
    }
    if (!(session->flags & SESSION_MULTI)) {
        reply_error(call, "ERR EXEC without MULTI");
        return;
    }
    if (session->flags & SESSION_DIRTY_EXEC)
        reply_error(call, "EXECABORT Transaction discarded because of previous errors.");
    else if (keyspace_watcher_is_dirty(call->keyspace, call->access, &session->watcher))
        reply_null_array(call);
    else if (conditions_hold(call))
        run_queue(call);
    multi_discard(call->engine, session);
}

static void watch(struct call *call)
{
    struct session *session = call->session;
    session->flags |= SESSION_KNOWS_MULTI;
    if (session->watcher.is_dirty) { /* EXEC will fail whatever comes */
        reply_ok(call);
        return;
    }
    for (uint32_t i = 1; i < call->argc; i++) {
        struct key key = call_key(call, i);
        if (!keyspace_watch(call->keyspace, call->access, &session->watcher, &key)) continue;
        if (session->watch_count == 0) call->engine->counters.clients_watching++;
        session->watch_count++;
        session->watch_bytes += WATCH_BYTES + key.bytes.size;
    }
    reply_ok(call);
}

/* A dirty watcher need not watch any more; that is seen to here, where somebody counts. */
static bool is_watching(struct session *session)
{
    struct watcher *watcher = &session->watcher;
    if (!watcher->is_dirty) return watcher_has_watches(watcher);
    watcher_clear(watcher);
    watcher->is_dirty = true;
    return false;
}

struct engine_watches engine_watches(struct engine *engine)
{
    struct engine_watches watches = { 0 };
    if (engine->counters.clients_watching == 0) return watches;
    LIST_EACH(&engine->sessions, struct session, session, link)
    if (is_watching(session)) watches.clients++;
    watches.keys = keyspace_watched_count(engine->keyspace);
    return watches;
}

static void unwatch(struct call *call)
{
    unwatch_all(call->engine, call->session);
    reply_ok(call);
}

/* clang-format off */
const struct command multi_commands[] = {
    { .name = "multi", .run = multi, .arity = 1,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_NO_MULTI | CMD_ALLOW_BUSY,
      .acl = ACL_TRANSACTION, .group = GROUP_TRANSACTIONS, .since = "1.2.0", .complexity = "O(1)",
      .summary = "Starts a transaction." },
    { .name = "exec", .run = exec, .arity = -1, .find_keys = condition_keys,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE | CMD_SKIP_LOG | CMD_NOT_QUEUED |
          CMD_IS_EXEC, .acl = ACL_TRANSACTION,
      .group = GROUP_TRANSACTIONS, .since = "1.2.0",
      .complexity = "Depends on commands in the transaction",
      .summary = "Executes all commands in a transaction.",
      .more = "Takes any number of conditions: `IFEQ key value`, `IFNE key value`, `NX key` and "
          "`XX key`. Unless all hold, it answers null and runs nothing. It follows the description "
          "of Valkey 9.2." },
    { .name = "discard", .run = discard, .arity = 1,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY |
          CMD_NOT_QUEUED,
      .acl = ACL_TRANSACTION, .group = GROUP_TRANSACTIONS, .since = "2.0.0",
      .complexity = "O(N), when N is the number of queued commands",
      .summary = "Discards a transaction." },
    { .name = "watch", .run = watch, .arity = -2,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_NO_MULTI | CMD_ALLOW_BUSY,
      .acl = ACL_TRANSACTION, .keys = KEY_RANGE(1, -1, 1), .key_flags = KEY_RO,
      .group = GROUP_TRANSACTIONS, .args = "key...", .since = "2.2.0",
      .complexity = "O(1) for every key.",
      .summary = "Monitors changes to keys to determine the execution of a transaction." },
    { .name = "unwatch", .run = unwatch, .arity = 1,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY,
      .acl = ACL_TRANSACTION, .group = GROUP_TRANSACTIONS, .since = "2.2.0", .complexity = "O(1)",
      .summary = "Forgets about watched keys of a transaction." },
    { 0 },
};
/* clang-format on */
