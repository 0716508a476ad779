/* The engine's private state for running the script coroutine (coroutine.h). */
#ifndef EIR_ENGINE_COROUTINE_RUNNER_H
#define EIR_ENGINE_COROUTINE_RUNNER_H

#include "engine/batch.h"
#include "engine/coroutine.h"

/* How long a script runs before it yields to the event loop. A loop iteration costs a few
 * microseconds, which is under 1 % of this time. */
#define SLICE_NS 1000000

/* The engine's per-request state, saved when a script yields and restored when it resumes. So the
 * script keeps its frozen clock, while requests that run in between see the current time. */
struct saved_request {
    struct engine_clock clock;
    struct access access;
    struct session *running;
    uint64_t begin_ticks;
    uint64_t request_ticks;
    uint64_t stall_ns;
    size_t request_bytes;
    struct output nowhere;
    struct resp_writer nowhere_writer;
    struct output after;
};

struct coroutine_runner {
    struct script_coroutine coroutine;
    struct fiber *fiber; /* owned; the fiber on which scripts run; NULL until the first script */
    struct batch_item item;
    struct buffer arguments;  /* a copy of the request's argv array, followed by its strings */
    struct output_mark reply; /* where the reply to EXEC begins in the client's output */
    uint64_t reply_from;      /* the offset of the reply in the session's total output */
    bool must_wait;           /* a wait reason has kept the request with the script from starting */
    const char *cancelled;    /* the error reply of a cancelled request; NULL: not cancelled */
    bool is_orphan; /* the script's client has gone; its session is freed when the script ends */
    /* A script and the event loop each have their own state of the current request. This field
     * saves the state of whichever is not running. */
    struct saved_request other;
    /* Push messages for the caller of a suspended script, kept until its reply is complete. */
    struct resp_writer pushes;
    time_ms slice_ms;     /* when the running script's current time slice began */
    uint64_t slice_ticks; /* when the script's time slice began, on the clock engine->ticks */

    uint64_t spent_ns;   /* time spent on scripts in this turn */
    uint64_t last_id;    /* the session whose script ran last */
    struct list waiting; /* sessions that wait for scripts to end, in the order of arrival */
    struct key declared; /* the script request's first key, as looked up for its request batch */
    bool has_declared;
};

/* Whether a request runs a script, and so needs the coroutine of coroutine.c. */
static inline bool request_runs_script(const struct session *session,
                                       const struct command_entry *entry)
{
    if (entry == NULL || !(entry->flags & (CMD_RUNS | CMD_IS_EXEC))) return false;
    if (session->kind != SESSION_CLIENT || session->intercept.origin == ORIGIN_PROXY_PORT)
        return false;
    if (entry->flags & CMD_IS_EXEC) return session->queue_flags_any & CMD_RUNS;
    return !(session->flags & SESSION_MULTI);
}
/* Runs the first time slice of a script's request. False: the request must wait, and has not
 * run. */
bool coroutine_start(struct engine *engine, struct session *session, const struct batch_item *item,
                     const struct bytes *argv);
/* At the start of a turn: runs the next slice of a suspended script. When the script has finished,
 * wakes the clients that waited for it. */
void coroutine_turn(struct engine *engine);
void coroutine_fini(struct engine *engine);

/* coroutine_script.c: called before each command of a script. Returns the error that ends the
 * script instead, or NULL. */
const char *coroutine_before_command(struct engine *engine);
/* Counts a write command of a script or of its transaction, before the command runs. */
void coroutine_count_write(struct engine *engine);

/* What happens to another client's request while a script is unfinished (wait/busy.c). */
enum busy_verdict { BUSY_PASSES, BUSY_WAITS, BUSY_REFUSES };
enum busy_verdict busy_judge(const struct engine *engine, const struct call *call);
/* Blocks the session until scripts allow its request to run, or until BUSY is due. */
void busy_wait(struct engine *engine, struct session *session);

#endif
