/* The script coroutine: a request that runs a script (EVAL, FCALL, or a transaction with one)
 * executes on its own stack, and yields to the event loop after each time slice.
 *
 *   COROUTINE_NONE -> COROUTINE_RUNNING <-> COROUTINE_SUSPENDED -> COROUTINE_ABORTED
 *        ^-------------------'                                            |
 *        '----------------------------------------------------------------'
 *
 * Nearly all finish in their first slice, and the node sees only COROUTINE_NONE. While one is
 * suspended, the engine runs only commands that touch no data (wait/busy.c), and withholds the
 * request's records from the replication stream, the AOF and the bus. There is at most one such
 * request at a time. */
#ifndef EIR_ENGINE_COROUTINE_H
#define EIR_ENGINE_COROUTINE_H

#include "engine/inner.h"

struct scripts;

enum coroutine_state {
    COROUTINE_NONE,
    COROUTINE_RUNNING,   /* a time slice of a script is running */
    COROUTINE_SUSPENDED, /* the script is paused between two of its time slices */
    /* The request was ended early. Its writes are in the keyspace, but were not propagated: see
     * coroutine_abort. */
    COROUTINE_ABORTED,
};

/* The script that is running; the interpreter owns this struct. */
struct running_script {
    const char *name; /* borrowed: the script's digest, or the function's name */
    bool is_function;
    const struct inner_call *inner;
    const char *ending; /* the error with which the script must end; NULL: it continues */
    time_ms started_ms;
    size_t memory_max; /* the limit on memory for data, set at the script's first write; 0: none */
    size_t (*own_memory)(const struct scripts *scripts); /* returns the memory that Lua uses */
    size_t own_memory_max;
};

/* What the node sees of the coroutine. Only `state` and the counts are valid at all times. */
struct script_coroutine {
    enum coroutine_state state;
    struct session *caller;
    struct running_script *script;
    time_ms started_ms;   /* when the request that runs the script began */
    uint64_t write_count; /* how many write commands the request that runs the script has run */
    uint64_t forcer_id; /* session awaiting the reply to its SCRIPT or FUNCTION KILL FORCE; or 0 */
    bool is_frozen;     /* set by the node to keep the suspended script from being resumed */
    bool began_paused;  /* writes were paused when the script began, so it cannot write */
    bool began_leased;
    uint64_t long_count;  /* counts the script requests that ran for more than one time slice */
    uint64_t ended_count; /* counts the scripts that were stopped before they had finished */
};

/* True if the keyspace may hold a part of a script's writes, and the caller is not that script. */
static inline bool coroutine_is_unfinished(const struct script_coroutine *coroutine)
{
    return coroutine->state >= COROUTINE_SUSPENDED;
}

/* --- for the interpreter (coroutine_script.c) -------------------------------------------- */

void coroutine_script_begin(struct engine *engine, struct running_script *script);
void coroutine_script_end(struct engine *engine);
/* Call this every few microseconds while a script runs. If the script's time slice is used up, the
 * call yields to the event loop, and returns when the next slice starts. Returns false if the
 * script must end; the script's `ending` says why. */
bool coroutine_poll(struct engine *engine);
/* Like coroutine_poll, but yields even if the script is ending, for work such as freeing memory. */
void coroutine_yield_if_due(struct engine *engine);

/* --- for the node (coroutine.c) ---------------------------------------------------------- */

struct script_coroutine *engine_coroutine(struct engine *engine);
/* Cancels a suspended script that has written nothing: it ends in its next slice, and the rest of
 * its transaction does not run. */
void coroutine_cancel(struct engine *engine, const char *error);
/* Ends a request whose script is suspended, at once. If it has written, its propagation records
 * stay withheld (COROUTINE_ABORTED). The node later either keeps them, or discards them because its
 * data are replaced. */
void coroutine_abort(struct engine *engine, const char *error);
void coroutine_discard_aborted(struct engine *engine);
void coroutine_keep_aborted(struct engine *engine);

/* When a running script starts to cause BUSY errors, and the error's text (in wait/busy.c). */
time_ms busy_from_ms(const struct engine *engine);
/* Whether the running script has taken so long that its TIME no longer stands still. */
bool busy_frees_time(const struct engine *engine);
const char *busy_text(const struct engine *engine);

#endif
