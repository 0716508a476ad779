/* SCRIPT KILL, FUNCTION KILL, and the running script in FUNCTION STATS. They run between the
 * script's time slices, and only if they match its kind (engine/wait/busy.c). */
#include "engine/acl/acl.h"
#include "script/internal.h"

/* Handles KILL FORCE for a script, and blocks the client that sent it. The node later decides
 * whether the script's writes can be undone, and replies. */
static void force(struct call *call, struct script_coroutine *coroutine)
{
    if (coroutine->forcer_id != 0) {
        reply_error(call, "ERR The script is already being killed.");
    } else if (call_block(call, BLOCK_HOST, TIME_NEVER, NULL)) {
        call->session->blocked.is_muted = call->writer != &call->session->writer;
        coroutine->forcer_id = call->session->id;
    }
}

static void kill_running(struct call *call, const char *ending)
{
    struct script_coroutine *coroutine = engine_coroutine(call->engine);
    bool is_forced = call->argc == 3 && call_arg_is(call, 2, "force");
    /* Killing a script with FORCE may have the effect of SHUTDOWN NOSAVE, so the user needs
     * permission for SHUTDOWN. */
    if (is_forced && !acl_permit_also(call, "shutdown")) return;
    if (call->argc > 2 && !is_forced) {
        reply_wrong_arity(call);
    } else if (coroutine->state != COROUTINE_SUSPENDED) {
        reply_error(call, "NOTBUSY No scripts in execution right now.");
    } else if (is_forced) {
        force(call, coroutine);
    } else if (coroutine->script->inner->has_written) {
        reply_error(call, "UNKILLABLE Sorry the script already executed write commands against the "
                          "dataset. You can either wait the script termination or kill the server "
                          "in a hard way using the SHUTDOWN NOSAVE command.");
    } else {
        coroutine->script->ending = ending;
        reply_ok(call);
    }
}

void script_kill(struct call *call)
{
    kill_running(call, "ERR Script killed by user with SCRIPT KILL.");
}

void function_kill(struct call *call)
{
    kill_running(call, "ERR Script killed by user with FUNCTION KILL.");
}

void function_reply_running(struct call *call)
{
    const struct script_coroutine *coroutine = engine_coroutine(call->engine);
    if (coroutine->state != COROUTINE_SUSPENDED) {
        reply_null(call);
        return;
    }
    const struct call *running = call_scripts(call)->run->call;
    reply_map(call, 3);
    reply_text(call, "name");
    reply_text(call, coroutine->script->name);
    reply_text(call, "command");
    reply_array(call, running->argc);
    for (uint32_t i = 0; i < running->argc; i++) reply_bytes(call, call_arg(running, i));
    reply_text(call, "duration_ms");
    reply_integer(call, call->now_ms - coroutine->script->started_ms);
}
