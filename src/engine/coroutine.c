/* The script coroutine as the engine's turn drives it: starting, resuming and ending a request.
 *
 * The whole request runs on the coroutine's stack, not only the interpreter, so the code of EXEC,
 * statistics and propagation needs no knowledge of it. The request keeps nothing that belongs to
 * the turn: its arguments are copied, and the batch's key look-up is used only in the first
 * slice. */
#include "base/error_text.h"
#include "base/fiber.h"
#include "engine/internal.h"
#include "engine/wait/uncommitted.h"

/* Lua nests at most 200 C calls, the largest of which (gsub) holds a buffer of 8 KiB. A command
 * called on top of them has about as much stack as the main thread. Only touched pages use
 * memory. */
#define STACK_SIZE     (8 * MIB)
#define ARGUMENTS_KEPT (64 * KIB)
/* A read-only script whose client's input has ended is stopped only after it has run this long. TCP
 * cannot distinguish a client that has left from one that has shut down its sending side and waits
 * for the reply. */
#define HALF_CLOSED_TIMEOUT_MS 500

#define EXCHANGE(one, other)                                                                       \
    do {                                                                                           \
        typeof(one) saved = (one);                                                                 \
        (one) = (other);                                                                           \
        (other) = saved;                                                                           \
    } while (0)

struct script_coroutine *engine_coroutine(struct engine *engine)
{
    return &engine->runner.coroutine;
}

static void exchange_context(struct engine *engine)
{
    struct saved_request *other = &engine->runner.other;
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

/* --- withheld records -------------------------------------------------------------------- */

/* The numbers of propagation records and Pub/Sub messages that precede those of the script. */
struct older {
    size_t records;
    size_t publications;
};

static struct older count_older(const struct engine *engine)
{
    return (struct older){ engine->propagation.count - engine->propagation.held,
                           engine->pubsub.publication_count - engine->pubsub.publications_held };
}

static void withhold_newer(struct engine *engine, struct older older)
{
    ensure(engine->propagation.count >= older.records);
    engine->propagation.held = engine->propagation.count - older.records;
    engine->pubsub.publications_held = engine->pubsub.publication_count - older.publications;
}

static void release_withheld(struct engine *engine)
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

/* Keeps the hash and lookup of a script's first declared key. Most commands that a script calls use
 * that key, and then need not hash it and look it up again. */
static void copy_declared(struct engine *engine, const struct batch_item *item,
                          const struct bytes *argv)
{
    struct coroutine_runner *runner = &engine->runner;
    const struct key *key = engine->batch.keys + item->key_at;
    runner->has_declared = item->argc > 3 && item->key_at < engine->batch.key_count &&
                           key->bytes.data == argv[3].data && key->bytes.size == argv[3].size;
    if (!runner->has_declared) return;
    const struct bytes *copies = (void *)runner->arguments.data;
    runner->declared = *key;
    runner->declared.bytes = copies[3];
}

static void run_request(void *context)
{
    struct engine *engine = context;
    struct coroutine_runner *runner = &engine->runner;
    const struct bytes *argv = (void *)runner->arguments.data;
    enum executed executed =
        engine_run_request(engine, runner->coroutine.caller, &runner->item, argv);
    runner->must_wait = executed == MUST_WAIT;
}

static void enter(struct engine *engine)
{
    struct coroutine_runner *runner = &engine->runner;
    runner->coroutine.state = COROUTINE_RUNNING;
    runner->slice_ms = engine->clock.now_ms;
    runner->slice_ticks = engine->batch.samples.run_ticks = engine->ticks_last;
}

static void mark_suspended(struct engine *engine, struct older older)
{
    struct script_coroutine *coroutine = &engine->runner.coroutine;
    ensure(coroutine->script != NULL);
    coroutine->state = COROUTINE_SUSPENDED;
    withhold_newer(engine, older);
    session_block(engine, coroutine->caller, BLOCK_SCRIPT, TIME_NEVER, NULL);
    engine->ticks_last = engine->ticks();
    const struct batch_item *item = &engine->runner.item;
    const struct bytes *argv = (void *)engine->runner.arguments.data;
    engine_count_run(engine, coroutine->caller, item->entry, argv, item->argc);
}

/* Sets up what a script needs only if it runs for more than one time slice. */
static void become_long(struct engine *engine)
{
    struct coroutine_runner *runner = &engine->runner;
    struct script_coroutine *coroutine = &runner->coroutine;
    coroutine->long_count++;
    runner->has_declared = false;
    coroutine->started_ms = engine->clock.now_ms;
    coroutine->began_paused = engine->clock.now_ms < engine_stream_paused_until_ms(engine);
    coroutine->began_leased = permit_has_lease(&engine->permit, engine->clock.now_ms);
    coroutine->caller->is_suspended = true;
    runner->other = (struct saved_request){ .clock = engine->clock,
                                            .access = engine->access,
                                            .begin_ticks = engine->begin_ticks,
                                            .nowhere_writer = engine->nowhere_writer };
    output_init(&runner->other.nowhere);
    output_init(&runner->other.after);
    runner->pushes = (struct resp_writer){ .output = &runner->other.after };
    exchange_context(engine);
    /* Some clients were waiting because this turn's time budget for scripts was used up. They now
     * wait for the suspended script instead, so set their deadline to the time when BUSY errors
     * begin. */
    LIST_EACH(&runner->waiting, struct session, session, blocked.link)
    {
        heap_set(&engine->deadlines, &session->blocked.deadline, busy_from_ms(engine));
    }
}

static void finish(struct coroutine_runner *runner)
{
    runner->coroutine.state = COROUTINE_NONE;
    runner->has_declared = false;
    buffer_trim(&runner->arguments, ARGUMENTS_KEPT);
}

bool coroutine_start(struct engine *engine, struct session *session, const struct batch_item *item,
                     const struct bytes *argv)
{
    struct coroutine_runner *runner = &engine->runner;
    ensure(runner->coroutine.state == COROUTINE_NONE);
    /* Scripts share one time budget per turn; once it is used up, the next script waits. A
     * transaction with a CMD_LAST command does not wait: it always runs at the end of a turn, and
     * would never find time left. */
    if (runner->spent_ns >= TURN_LIMIT_NS && !(session->queue_flags_any & CMD_LAST)) {
        busy_wait(engine, session);
        return false;
    }
    if (runner->fiber == NULL) runner->fiber = fiber_create(STACK_SIZE);
    copy_arguments(&runner->arguments, argv, item->argc);
    copy_declared(engine, item, argv);
    runner->item = (struct batch_item){ .entry = item->entry, .argc = item->argc };
    runner->coroutine.caller = session;
    runner->coroutine.write_count = 0;
    runner->last_id = session->id;
    runner->reply_from = session_output_end(session);
    if (item->entry->flags & CMD_IS_EXEC) runner->reply = output_mark(&session->output);
    struct older older = count_older(engine);
    enter(engine);
    if (fiber_run(runner->fiber, run_request, engine)) {
        runner->spent_ns += engine->ticks_last - runner->slice_ticks;
        finish(runner);
        return !runner->must_wait;
    }
    become_long(engine);
    mark_suspended(engine, older);
    return true;
}

/* --- further slices ------------------------------------------------------------------------ */

/* Finishes the reply to a cancelled script. If the script ran inside EXEC, a single error replaces
 * the whole reply, including the results of the transaction's earlier commands. */
static void answer_cancelled(struct engine *engine, struct session *caller)
{
    struct coroutine_runner *runner = &engine->runner;
    caller->uncommitted_write = 0; /* a cancelled script's error reply need not wait for the AOF */
    if (!(runner->item.entry->flags & CMD_IS_EXEC)) return;
    /* The partial reply of a cancelled transaction is replaced by an error. Under CLIENT REPLY OFF
     * there is no reply to replace, and no error must be sent. */
    if (caller->output.size == runner->reply.size) return;
    output_rewind(&caller->output, runner->reply);
    resp_error(&caller->writer, runner->cancelled);
}

static void finish_long(struct engine *engine)
{
    struct coroutine_runner *runner = &engine->runner;
    struct session *caller = runner->coroutine.caller;
    if (runner->cancelled != NULL)
        answer_cancelled(engine, caller);
    else if (runner->coroutine.write_count > 0)
        /* A reply to a write is sent only if the primary's lease still holds, and that is checked
         * for the current turn's writes. A long script may have written in an earlier turn, so
         * count it as a write of this turn. */
        session_mark_write(engine, caller);
    /* If the script's reply must wait for the AOF, count that wait from the current turn's time.
     * The script's own clock stood still while it ran, so by that clock the wait might have timed
     * out already. */
    if (session_reply_may_wait(caller)) uncommitted_note_reply(engine, caller, runner->reply_from);
    caller->is_suspended = false;
    caller->active_ms = engine->clock.now_ms;
    if (caller->sent_suspended > 0) output_consume(&caller->output, caller->sent_suspended);
    caller->sent_suspended = 0;
    if (runner->is_orphan) session_destroy(engine, caller);
    runner->is_orphan = runner->coroutine.is_frozen = false;
    runner->cancelled = NULL;
    output_fini(&runner->other.nowhere);
    output_fini(&runner->other.after);
    /* Use up this turn's time budget for scripts, so that the requests that waited behind the long
     * script run before another script starts. */
    runner->spent_ns = TURN_LIMIT_NS;
    finish(runner);
}

static void run_slice(struct engine *engine)
{
    struct coroutine_runner *runner = &engine->runner;
    struct older older = count_older(engine);
    release_withheld(engine);
    session_unblock(engine, runner->coroutine.caller);
    enter(engine);
    exchange_context(engine);
    bool is_done = fiber_resume(runner->fiber);
    exchange_context(engine);
    if (is_done)
        finish_long(engine);
    else
        mark_suspended(engine, older);
}

/* Whether the running script is useless because its client has left. That holds only for a script
 * that is declared read-only, and not inside a transaction, where later commands may write. */
static bool is_abandoned(const struct engine *engine)
{
    const struct script_coroutine *coroutine = &engine->runner.coroutine;
    if (!(coroutine->script->inner->flags & INNER_ONLY_READS)) return false;
    if (engine->runner.item.entry->flags & CMD_IS_EXEC) return false;
    if (coroutine->caller->close != SESSION_STAYS) return true;
    return coroutine->caller->has_ended &&
           engine->clock.now_ms - coroutine->started_ms >= HALF_CLOSED_TIMEOUT_MS;
}

/* Ends a script that has written nothing if its client is gone or its time is up. */
static void end_unwanted(struct engine *engine)
{
    const struct script_coroutine *coroutine = &engine->runner.coroutine;
    struct running_script *script = coroutine->script;
    time_ms timeout_ms = engine->settings.script_read_timeout_ms;
    if (script->ending != NULL || script->inner->has_written) return;
    if (is_abandoned(engine))
        coroutine_cancel(engine, error_script_client);
    else if (timeout_ms > 0 && engine->clock.now_ms - script->started_ms >= timeout_ms)
        script->ending = error_script_timeout;
}

/* Unblocks the clients that waited for a script to end. The client that ran that script is queued
 * last, or its pipelined scripts would starve the others. */
static void wake_waiting(struct engine *engine)
{
    LIST_EACH(&engine->runner.waiting, struct session, session, blocked.link)
    {
        session_unblock(engine, session);
    }
    struct session *last = engine_session_find(engine, engine->runner.last_id);
    if (last == NULL || !list_link_is_in(&last->work_link)) return;
    list_remove(&last->work_link);
    list_append(&engine->work, &last->work_link);
}

void coroutine_turn(struct engine *engine)
{
    struct coroutine_runner *runner = &engine->runner;
    runner->spent_ns = 0;
    if (runner->coroutine.state == COROUTINE_SUSPENDED && !runner->coroutine.is_frozen) {
        end_unwanted(engine);
        run_slice(engine);
    }
    if (runner->coroutine.state != COROUTINE_SUSPENDED && !list_is_empty(&runner->waiting))
        wake_waiting(engine);
}

/* --- cancellation by the node ------------------------------------------------------------ */

void coroutine_cancel(struct engine *engine, const char *error)
{
    ensure(engine->runner.coroutine.state == COROUTINE_SUSPENDED);
    engine->runner.cancelled = engine->runner.coroutine.script->ending = error;
}

void coroutine_abort(struct engine *engine, const char *error)
{
    struct script_coroutine *coroutine = &engine->runner.coroutine;
    struct older older = count_older(engine);
    coroutine_cancel(engine, error);
    while (coroutine->state != COROUTINE_NONE)
        run_slice(engine); /* a cancelled script may still yield, as when it frees memory */
    coroutine->state = COROUTINE_ABORTED;
    withhold_newer(engine, older);
    /* An aborted script that changed nothing is discarded at once. Deleting a key that it found
     * expired counts as a change. */
    if (coroutine->write_count == 0 && engine->propagation.held == 0)
        coroutine_discard_aborted(engine);
}

void coroutine_keep_aborted(struct engine *engine)
{
    ensure(engine->runner.coroutine.state == COROUTINE_ABORTED);
    engine->runner.coroutine.state = COROUTINE_NONE;
    release_withheld(engine);
}

void coroutine_discard_aborted(struct engine *engine)
{
    propagation_truncate(engine, engine->propagation.count - engine->propagation.held);
    engine->pubsub.publication_count -= engine->pubsub.publications_held;
    /* The aborted script's propagation records were just dropped, so coroutine_keep_aborted has
     * nothing to keep, and only resets the coroutine's state. */
    coroutine_keep_aborted(engine);
}

void coroutine_fini(struct engine *engine)
{
    fiber_destroy(engine->runner.fiber);
    buffer_fini(&engine->runner.arguments);
}
