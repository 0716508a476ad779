/* Slices as the turn meets them: a request is started on a stack of its own, gone on with, ended.
 *
 * The whole request is on that stack, not the interpreter alone: so EXEC, statistics and
 * propagation stay straight code that knows nothing of slices. It takes nothing along that belongs
 * to the turn: its arguments are copied, and what the batch knew of a key ends with the first
 * slice. */
#include "base/fiber.h"
#include "engine/internal.h"
#include "engine/wait/uncommitted.h"

/* Lua nests 200 calls of C at most, the largest of which (gsub) holds a buffer of 8 KiB; a command
 * on top of them finds about what the main stack has. Only touched pages are memory. */
#define STACK_SIZE     (8 * MIB)
#define ARGUMENTS_KEPT (64 * KIB)
/* TCP does not tell a client that has left from one that has sent all and waits for the reply. */
#define HALF_CLOSED_PATIENCE_MS 500

#define EXCHANGE(one, other)                                                                       \
    do {                                                                                           \
        __typeof__(one) kept = (one);                                                              \
        (one) = (other);                                                                           \
        (other) = kept;                                                                            \
    } while (0)

struct slices *engine_slices(struct engine *engine)
{
    return &engine->slicer.shown;
}

static void exchange_context(struct engine *engine)
{
    struct request_context *other = &engine->slicer.other;
    EXCHANGE(engine->clock, other->clock);
    EXCHANGE(engine->access, other->access);
    EXCHANGE(engine->running, other->running);
    EXCHANGE(engine->begin_ticks, other->begin_ticks);
    EXCHANGE(engine->request_ticks, other->request_ticks);
    EXCHANGE(engine->stall_ns, other->stall_ns);
    EXCHANGE(engine->request_bytes, other->request_bytes);
    EXCHANGE(engine->nowhere, other->nowhere);
    EXCHANGE(engine->nowhere_writer, other->nowhere_writer);
    EXCHANGE(engine->after, other->after);
    engine->plain.is_known = false;
}

/* --- what is kept back --------------------------------------------------------------------- */

/* How many records and publications stand before those of the request. */
struct older {
    size_t records;
    size_t publications;
};

static struct older count_older(const struct engine *engine)
{
    return (struct older){ engine->propagation.count - engine->propagation.held,
                           engine->pubsub.publication_count - engine->pubsub.publications_held };
}

static void hold_newer(struct engine *engine, struct older older)
{
    ensure(engine->propagation.count >= older.records);
    engine->propagation.held = engine->propagation.count - older.records;
    engine->pubsub.publications_held = engine->pubsub.publication_count - older.publications;
}

static void release_held(struct engine *engine)
{
    engine->propagation.held = 0;
    engine->pubsub.publications_held = 0;
}

/* --- the first slice ----------------------------------------------------------------------- */

static void copy_arguments(struct buffer *into, const struct bytes *argv, uint32_t argc)
{
    size_t size = argc * sizeof(*argv);
    for (uint32_t i = 0; i < argc; i++) size += argv[i].size;
    buffer_reserve(into, size);
    struct bytes *copies = (void *)into->data;
    char *text = (char *)(copies + argc);
    for (uint32_t i = 0; i < argc; i++) {
        if (argv[i].size > 0) memcpy(text, argv[i].data, argv[i].size);
        copies[i] = bytes_of(text, argv[i].size);
        text += argv[i].size;
    }
}

/* Most calls of a script are about its first key: they need not hash and search for it again. */
static void copy_declared(struct engine *engine, const struct batch_item *item,
                          const struct bytes *argv)
{
    struct slicer *slicer = &engine->slicer;
    const struct key *key = engine->batch.keys + item->key_at;
    slicer->has_declared = item->argc > 3 && item->key_at < engine->batch.key_count &&
                           key->bytes.data == argv[3].data && key->bytes.size == argv[3].size;
    if (!slicer->has_declared) return;
    const struct bytes *copies = (void *)slicer->arguments.data;
    slicer->declared = *key;
    slicer->declared.bytes = copies[3];
}

static void run_request(void *context)
{
    struct engine *engine = context;
    struct slicer *slicer = &engine->slicer;
    const struct bytes *argv = (void *)slicer->arguments.data;
    enum executed executed = engine_run_request(engine, slicer->shown.caller, &slicer->item, argv);
    slicer->must_wait = executed == MUST_WAIT;
}

static void enter(struct engine *engine)
{
    struct slicer *slicer = &engine->slicer;
    slicer->shown.state = SLICES_INSIDE;
    slicer->slice_ms = engine->clock.now_ms;
    slicer->slice_ticks = engine->ticks_last;
}

static void stop_suspended(struct engine *engine, struct older older)
{
    struct slices *slices = &engine->slicer.shown;
    ensure(slices->script != NULL);
    slices->state = SLICES_SUSPENDED;
    hold_newer(engine, older);
    session_block(engine, slices->caller, BLOCK_SCRIPT, TIME_NEVER, NULL);
    engine->ticks_last = engine->ticks();
}

/* All that a long request needs and a short one is spared. */
static void become_long(struct engine *engine)
{
    struct slicer *slicer = &engine->slicer;
    struct slices *slices = &slicer->shown;
    slices->long_count++;
    slicer->has_declared = false;
    slices->started_ms = engine->clock.now_ms;
    slices->began_paused = engine->clock.now_ms < engine_stream_paused_until_ms(engine);
    slices->began_leased = permit_has_lease(&engine->permit, engine->clock.now_ms);
    slices->caller->is_suspended = true;
    slicer->other = (struct request_context){ .clock = engine->clock,
                                              .access = engine->access,
                                              .begin_ticks = engine->begin_ticks,
                                              .nowhere_writer = engine->nowhere_writer };
    output_init(&slicer->other.nowhere);
    output_init(&slicer->other.after);
    slicer->pushes = (struct resp_writer){ .output = &slicer->other.after };
    exchange_context(engine);
    /* Who waited for its share of a turn waits for this script now, and has a BUSY coming. */
    LIST_EACH(&slicer->waiting, struct session, session, blocked.link)
    {
        heap_set(&engine->deadlines, &session->blocked.deadline, busy_from_ms(engine));
    }
}

static void finish(struct slicer *slicer)
{
    slicer->shown.state = SLICES_NONE;
    slicer->has_declared = false;
    buffer_trim(&slicer->arguments, ARGUMENTS_KEPT);
}

bool slices_start(struct engine *engine, struct session *session, const struct batch_item *item,
                  const struct bytes *argv)
{
    struct slicer *slicer = &engine->slicer;
    ensure(slicer->shown.state == SLICES_NONE);
    /* Short scripts count together. What runs last in a turn would never find time left. */
    if (slicer->spent_ns >= TURN_LIMIT_NS && !(session->queue_flags_any & CMD_LAST)) {
        busy_wait(engine, session);
        return false;
    }
    if (slicer->fiber == NULL) slicer->fiber = fiber_create(STACK_SIZE);
    copy_arguments(&slicer->arguments, argv, item->argc);
    copy_declared(engine, item, argv);
    slicer->item = (struct batch_item){ .entry = item->entry, .argc = item->argc };
    slicer->shown.caller = session;
    slicer->shown.write_count = 0;
    slicer->last_id = session->id;
    slicer->reply_from = session_output_end(session);
    if (item->entry->flags & CMD_IS_EXEC) slicer->reply = output_mark(&session->output);
    struct older older = count_older(engine);
    enter(engine);
    if (fiber_run(slicer->fiber, run_request, engine)) {
        slicer->spent_ns += engine->ticks_last - slicer->slice_ticks;
        finish(slicer);
        return !slicer->must_wait;
    }
    become_long(engine);
    stop_suspended(engine, older);
    return true;
}

/* --- further slices ------------------------------------------------------------------------ */

/* No OK may be heard of a transaction that did not happen. */
static void answer_cancelled(struct engine *engine, struct session *caller)
{
    struct slicer *slicer = &engine->slicer;
    caller->uncommitted_write = 0; /* the error waits for no disk */
    if (!(slicer->item.entry->flags & CMD_IS_EXEC)) return;
    if (caller->output.size == slicer->reply.size) return; /* CLIENT REPLY OFF */
    output_rewind(&caller->output, slicer->reply);
    resp_error(&caller->writer, slicer->cancelled);
}

static void finish_long(struct engine *engine)
{
    struct slicer *slicer = &engine->slicer;
    struct session *caller = slicer->shown.caller;
    if (slicer->cancelled != NULL)
        answer_cancelled(engine, caller);
    else if (slicer->shown.write_count > 0)
        session_mark_write(engine, caller); /* it is this turn that acknowledges them */
    /* By the turn's clock: by the script's own, the disk's time might be up already. */
    if (caller->uncommitted_write != 0) uncommitted_note_reply(engine, caller, slicer->reply_from);
    caller->is_suspended = false;
    caller->active_ms = engine->clock.now_ms;
    if (caller->sent_suspended > 0) output_consume(&caller->output, caller->sent_suspended);
    caller->sent_suspended = 0;
    if (slicer->is_orphan) session_destroy(engine, caller);
    slicer->is_orphan = slicer->shown.is_held = false;
    slicer->cancelled = NULL;
    output_fini(&slicer->other.nowhere);
    output_fini(&slicer->other.after);
    /* No script starts in the rest of this turn: all that has waited gets its chance. */
    slicer->spent_ns = TURN_LIMIT_NS;
    finish(slicer);
}

static void run_slice(struct engine *engine)
{
    struct slicer *slicer = &engine->slicer;
    struct older older = count_older(engine);
    release_held(engine);
    session_unblock(engine, slicer->shown.caller);
    enter(engine);
    exchange_context(engine);
    bool is_done = fiber_resume(slicer->fiber);
    exchange_context(engine);
    if (is_done)
        finish_long(engine);
    else
        stop_suspended(engine, older);
}

/* Only a script that is declared to only read is of no use without its client. The rest of a
 * transaction may write. */
static bool is_abandoned(const struct engine *engine)
{
    const struct slices *slices = &engine->slicer.shown;
    if (!(slices->script->inner->flags & INNER_ONLY_READS)) return false;
    if (engine->slicer.item.entry->flags & CMD_IS_EXEC) return false;
    if (slices->caller->close != SESSION_STAYS) return true;
    return slices->caller->has_ended &&
           engine->clock.now_ms - slices->started_ms >= HALF_CLOSED_PATIENCE_MS;
}

/* What has written nothing is ended when nobody wants it any more. */
static void end_unwanted(struct engine *engine)
{
    const struct slices *slices = &engine->slicer.shown;
    struct sliced_script *script = slices->script;
    time_ms timeout_ms = engine->settings.script_read_timeout_ms;
    if (script->ending != NULL || script->inner->has_written) return;
    if (is_abandoned(engine))
        slices_cancel(engine, "ERR Script ended: its client is gone.");
    else if (timeout_ms > 0 && engine->clock.now_ms - script->started_ms >= timeout_ms)
        script->ending = "ERR Script ended: it ran longer than 'script-read-timeout'.";
}

/* Who had the last script comes last, or its pipeline would keep the others waiting. */
static void wake_waiting(struct engine *engine)
{
    LIST_EACH(&engine->slicer.waiting, struct session, session, blocked.link)
    {
        session_unblock(engine, session);
    }
    struct session *last = engine_session_find(engine, engine->slicer.last_id);
    if (last == NULL || !list_link_is_in(&last->work_link)) return;
    list_remove(&last->work_link);
    list_append(&engine->work, &last->work_link);
}

void slices_turn(struct engine *engine)
{
    struct slicer *slicer = &engine->slicer;
    slicer->spent_ns = 0;
    if (slicer->shown.state == SLICES_SUSPENDED && !slicer->shown.is_held) {
        end_unwanted(engine);
        run_slice(engine);
    }
    if (slicer->shown.state != SLICES_SUSPENDED && !list_is_empty(&slicer->waiting))
        wake_waiting(engine);
}

/* --- ends that the node asks for ----------------------------------------------------------- */

void slices_cancel(struct engine *engine, const char *error)
{
    ensure(engine->slicer.shown.state == SLICES_SUSPENDED);
    engine->slicer.cancelled = engine->slicer.shown.script->ending = error;
}

void slices_undo(struct engine *engine, const char *error)
{
    struct slices *slices = &engine->slicer.shown;
    struct older older = count_older(engine);
    slices_cancel(engine, error);
    while (slices->state != SLICES_NONE) run_slice(engine); /* more than one: slices_pause */
    slices->state = SLICES_UNDONE;
    hold_newer(engine, older);
    /* Keys that it found expired are changes, too. */
    if (slices->write_count == 0 && engine->propagation.held == 0) slices_forget_undone(engine);
}

void slices_keep_undone(struct engine *engine)
{
    ensure(engine->slicer.shown.state == SLICES_UNDONE);
    engine->slicer.shown.state = SLICES_NONE;
    release_held(engine);
}

void slices_forget_undone(struct engine *engine)
{
    engine->propagation.count -= engine->propagation.held;
    engine->pubsub.publication_count -= engine->pubsub.publications_held;
    slices_keep_undone(engine); /* nothing is left of it */
}

void slices_fini(struct engine *engine)
{
    fiber_destroy(engine->slicer.fiber);
    buffer_fini(&engine->slicer.arguments);
}
