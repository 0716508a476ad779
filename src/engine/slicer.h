/* The engine's own side of slices.h. */
#ifndef EIR_ENGINE_SLICER_H
#define EIR_ENGINE_SLICER_H

#include "engine/batch.h"
#include "engine/slices.h"

/* A turn of the loop costs some microseconds: under a hundredth of this. */
#define SLICE_NS 1000000

/* What the engine knows of the request that runs. Those that run between the slices have their
 * own; so the clock stands still for the script and for nobody else. */
struct request_context {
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

struct slicer {
    struct slices shown;
    struct fiber *fiber; /* owned; NULL: no script has come yet */
    struct batch_item item;
    struct buffer arguments;      /* item.argc slices, then their bytes */
    struct output_mark reply;     /* where that of a transaction begins */
    uint64_t reply_from;          /* of any request, as wait/uncommitted.h counts */
    bool must_wait;               /* the request was not touched */
    const char *cancelled;        /* the error of the whole request; NULL: it goes on */
    bool is_orphan;               /* the caller's session is ours to destroy */
    struct request_context other; /* midway: the request's; inside: that of the turn */
    struct resp_writer pushes;    /* midway: for the caller, behind its reply */
    time_ms slice_ms;             /* when the slice at hand began, */
    uint64_t slice_ticks;         /* by both clocks */

    uint64_t spent_ns;   /* on scripts in this turn */
    uint64_t last_id;    /* the session whose script ran last */
    struct list waiting; /* BLOCK_SCRIPT, in the order of arrival */
    struct key declared; /* the first key of the request, as the batch found it */
    bool has_declared;
};

/* slices.c */
static inline bool request_runs_script(const struct session *session,
                                       const struct command_entry *entry)
{
    if (entry == NULL || !(entry->flags & (CMD_RUNS | CMD_IS_EXEC))) return false;
    if (session->kind != SESSION_CLIENT) return false;
    if (entry->flags & CMD_IS_EXEC) return session->queue_flags_any & CMD_RUNS;
    return !(session->flags & SESSION_MULTI);
}
/* Runs its first slice. False: it must wait, and was not touched. */
bool slices_start(struct engine *engine, struct session *session, const struct batch_item *item,
                  const struct bytes *argv);
/* At the start of a turn: the next slice, and who waited for the last one. */
void slices_turn(struct engine *engine);
void slices_fini(struct engine *engine);

/* slices_inside.c: before a command of a script; answers the error that ends it instead, or NULL.
 */
const char *slices_before_command(struct engine *engine);
/* Before a command of a script or of a transaction that writes. */
void slices_count_write(struct engine *engine);

/* busy.c: what becomes of a request of somebody else while slices are open. */
enum busy_verdict { BUSY_PASSES, BUSY_WAITS, BUSY_REFUSES };
enum busy_verdict busy_judge(const struct engine *engine, const struct call *call);
/* Its next request is looked at again when scripts let it, or are too long at it. */
void busy_wait(struct engine *engine, struct session *session);

#endif
