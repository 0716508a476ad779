/* Requests that run scripts go in slices: EVAL, FCALL, and a transaction that holds one.
 *
 *   SLICES_NONE -> SLICES_INSIDE <-> SLICES_SUSPENDED -> SLICES_UNDONE
 *        ^---------------'                                 |
 *        '-------------------------------------------------'
 *
 * Nearly all end in their first slice, and nobody sees more than SLICES_NONE. Between the slices of
 * the others the engine runs only commands that touch no data (busy.c), and keeps back what the
 * request has for the stream, the log and the bus. There is one such request at most. */
#ifndef EIR_ENGINE_SLICES_H
#define EIR_ENGINE_SLICES_H

#include "engine/inner.h"

struct scripts;

enum slices_state {
    SLICES_NONE,
    SLICES_INSIDE,    /* a slice runs */
    SLICES_SUSPENDED, /* between two */
    SLICES_UNDONE,    /* ended; its writes are in the keyspace and nowhere else: see slices_undo */
};

/* The script at hand; it lives with whoever runs it. */
struct sliced_script {
    const char *name; /* borrowed: its digest, or the function's name */
    bool is_function;
    const struct inner *inner;
    const char *ending; /* the error that it shall end with; NULL: it goes on */
    time_ms started_ms;
    size_t memory_max; /* of the data, since its first write; 0: no limit */
    size_t (*own_memory)(const struct scripts *scripts); /* what the interpreters take now */
    size_t own_memory_max;
};

/* What the folders above see of it. Only `state` and the counts have a meaning at all times. */
struct slices {
    enum slices_state state;
    struct session *caller;
    struct sliced_script *script;
    time_ms started_ms;   /* of the request */
    uint64_t write_count; /* commands that write, of the whole request */
    uint64_t forcer_id;   /* the session that waits in KILL FORCE: the node answers it; 0: none */
    bool is_held;         /* set by the node: no slice runs */
    bool began_paused;    /* so it cannot write */
    bool began_leased;
    uint64_t long_count;  /* requests that took more than one slice */
    uint64_t ended_count; /* scripts that were not left to finish */
};

/* The keyspace may hold a part of a script, and it is not the script that asks. */
static inline bool slices_are_open(const struct slices *slices)
{
    return slices->state >= SLICES_SUSPENDED;
}

/* --- for the interpreter (slices_inside.c) ------------------------------------------------- */

void slices_script_begin(struct engine *engine, struct sliced_script *script);
void slices_script_end(struct engine *engine);
/* To be called every few microseconds of a script. When the slice is used up, it returns with the
 * next one. False: the script must end, and its `ending` says why. */
bool slices_go_on(struct engine *engine);
/* The same for work that must be done even if the script is to end: freeing its memory. */
void slices_pause(struct engine *engine);

/* --- for the node (slices.c) --------------------------------------------------------------- */

struct slices *engine_slices(struct engine *engine);
/* Midway, nothing written: the request ends with its next slice, and the rest of its transaction
 * does not run. */
void slices_cancel(struct engine *engine, const char *error);
/* Midway: ends the request now. If it has written, its records stay back (SLICES_UNDONE) until
 * either the data are replaced, or it turns out that they are to be lived with. */
void slices_undo(struct engine *engine, const char *error);
void slices_forget_undone(struct engine *engine);
void slices_keep_undone(struct engine *engine);

/* busy.c: from when on others are told BUSY, and by which words. */
time_ms busy_from_ms(const struct engine *engine);
const char *busy_text(const struct engine *engine);

#endif
