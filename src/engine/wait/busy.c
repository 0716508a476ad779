/* Requests of other clients while a script is suspended: they run, wait, or get BUSY. */
#include "engine/internal.h"

/* The default of busy-reply-threshold. A script that waits for TIME must end under any value. */
#define TIME_FROZEN_MAX_MS 5000

time_ms busy_from_ms(const struct engine *engine)
{
    time_ms started_ms = engine->runner.coroutine.started_ms;
    time_ms threshold_ms = engine->settings.busy_threshold_ms;
    bool is_never = threshold_ms == 0 || threshold_ms >= TIME_NEVER - started_ms;
    return is_never ? TIME_NEVER : started_ms + threshold_ms;
}

bool busy_frees_time(const struct engine *engine)
{
    ensure(engine->runner.coroutine.state == COROUTINE_RUNNING);
    time_ms threshold_ms = engine->settings.busy_threshold_ms;
    if (threshold_ms == 0 || threshold_ms > TIME_FROZEN_MAX_MS) threshold_ms = TIME_FROZEN_MAX_MS;
    return (time_ms)((engine->ticks() - engine->request_ticks) / 1000000) >= threshold_ms;
}

const char *busy_text(const struct engine *engine)
{
    if (engine->runner.coroutine.state == COROUTINE_ABORTED)
        return "LOADING Valkey is loading the dataset in memory";
    if (engine->runner.coroutine.script->is_function)
        return "BUSY Valkey is busy running a script. You can only call FUNCTION KILL or SHUTDOWN "
               "NOSAVE.";
    return "BUSY Valkey is busy running a script. You can only call SCRIPT KILL or SHUTDOWN "
           "NOSAVE.";
}

static bool is_named(const struct call *call, const char *name)
{
    return strcmp(call->entry->name, name) == 0;
}

static bool shutdown_needs_data(const struct call *call)
{
    for (uint32_t i = 1; i < call->argc; i++)
        if (call_arg_is(call, i, "nosave") || call_arg_is(call, i, "force") ||
            call_arg_is(call, i, "abort"))
            return false;
    return true;
}

/* The flag CMD_ALLOW_BUSY must match Valkey, since COMMAND shows it. The further commands that Eir
 * allows during a script are therefore listed by name. */
static bool passes(const struct call *call, bool is_function, bool is_late)
{
    if (is_named(call, "info") || is_named(call, "client|list") || is_named(call, "client|kill"))
        return true;
    if (is_named(call, "script|kill")) return !is_function;
    if (is_named(call, "function|kill") || is_named(call, "function|stats")) return is_function;
    if (is_named(call, "shutdown")) return !is_late || !shutdown_needs_data(call);
    /* While a script runs, WATCH is delayed, or the script's next write would needlessly abort the
     * client's transaction. Once the script has run so long that other commands get BUSY, WATCH is
     * let through. */
    if (is_named(call, "watch")) return is_late;
    return call->entry->flags & CMD_ALLOW_BUSY;
}

/* Whether the command must not see a script's half-done writes, as is true of commands that save or
 * load data. REPLICAOF and similar commands, which have CMD_STALE, are exempt, because an operator
 * needs them to recover from an aborted script. */
static bool needs_consistent_keyspace(const struct call *call)
{
    uint32_t flags = call->entry->flags;
    if (flags & CMD_IS_EXEC) return true;
    if (flags & (CMD_READ | CMD_WRITE | CMD_MAY_REPLICATE | CMD_RUNS)) return true;
    return (flags & CMD_NO_ASYNC_LOADING && !(flags & CMD_STALE)) || is_named(call, "debug");
}

enum busy_verdict busy_judge(const struct engine *engine, const struct call *call)
{
    if (engine->runner.coroutine.state == COROUTINE_ABORTED)
        return needs_consistent_keyspace(call) ? BUSY_REFUSES : BUSY_PASSES;
    const struct running_script *script = engine->runner.coroutine.script;
    /* Once a script is being killed, requests wait instead of getting BUSY: a client that was told
     * that the script is killed must not get BUSY afterwards. */
    bool is_late = engine->clock.now_ms >= busy_from_ms(engine) && script->ending == NULL;
    if (passes(call, script->is_function, is_late)) return BUSY_PASSES;
    return is_late ? BUSY_REFUSES : BUSY_WAITS;
}

void busy_wait(struct engine *engine, struct session *session)
{
    time_ms until_ms = TIME_NEVER;
    if (engine->runner.coroutine.state == COROUTINE_SUSPENDED)
        until_ms = MAX(busy_from_ms(engine), engine->clock.now_ms + 1);
    session_block(engine, session, BLOCK_SCRIPT, until_ms, NULL);
    wait_statistics_begin(engine, session, WAIT_SCRIPT);
    list_append(&engine->runner.waiting, &session->blocked.link);
}
