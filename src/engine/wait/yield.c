/* The queue of calls that have yielded. */
#include "engine/wait/yield.h"

#include "base/error_text.h"
#include "engine/internal.h"
#include "engine/wait/blocking.h"

/* A turn begins no further slice after this time, or after so many. The number also bounds a turn
 * whose clock stands still, as in the simulators. */
#define TURN_NS         100000
#define TURN_SLICES_MAX 8
/* A call that is idle, or may not run, as during CLIENT PAUSE, is tried this often. */
#define RETRY_MS 2

bool call_may_yield(const struct call *call)
{
    const struct session *session = call->session;
    return session->kind == SESSION_CLIENT &&
           !(session->flags & (SESSION_EXECUTING | SESSION_MULTI));
}

static bool has_passed(uint64_t now_ticks, uint64_t start_ticks, time_ms limit_ms)
{
    return limit_ms > 0 && (time_ms)((now_ticks - start_ticks) / 1000000) >= limit_ms;
}

/* Nothing else runs during a transaction, so all its commands share one busy-reply-threshold. */
bool call_may_go_on(struct call *call, uint64_t start_ticks, time_ms timeout_ms)
{
    struct engine *engine = call->engine;
    const struct script_coroutine *coroutine = &engine->runner.coroutine;
    bool is_in_script = coroutine->state == COROUTINE_RUNNING && coroutine->script != NULL;
    const char *error = NULL;
    uint64_t now = engine->ticks(), busy_ticks = is_in_script ? start_ticks : engine->request_ticks;
    if (has_passed(now, start_ticks, timeout_ms))
        error = error_query_timeout;
    else if (has_passed(now, busy_ticks, engine->settings.busy_threshold_ms))
        error = error_query_holds_server;
    else if (is_in_script && !coroutine_poll(engine))
        error = coroutine->script->ending;
    if (error != NULL) reply_error(call, error);
    return error == NULL;
}

void *call_yielded_state(const struct call *call)
{
    const struct waiter *waiter = call->session->blocked.waiter;
    return waiter != NULL ? waiter->state : NULL;
}

static void timed_out(struct engine *engine, struct session *session)
{
    session->last_command->statistics.calls++;
    session->last_command->statistics.failed++;
    session->command_count++;
    engine->counters.commands++;
    /* The error says nothing of the data, so it needs no barrier. */
    session->needs_barrier = false;
    if (!session->blocked.is_muted) engine_error(engine, &session->writer, error_query_timeout);
}

static void move_to(struct list *list, struct waiter *waiter)
{
    list_remove(&waiter->link);
    list_append(list, &waiter->link);
}

static void delay(struct engine *engine, struct waiter *waiter)
{
    struct waiting *waiting = &engine->waiting;
    if (list_is_empty(&waiting->delayed)) waiting->delayed_ms = engine->clock.now_ms + RETRY_MS;
    move_to(&waiting->delayed, waiter);
}

static void block(struct call *call, const struct yield *yield)
{
    struct engine *engine = call->engine;
    /* CLIENT UNBLOCK ends only calls that can time out, and so no write that is half done. */
    bool can_end = !(call->entry->flags & CMD_WRITE);
    ensure(can_end || yield->deadline_ms == TIME_NEVER);
    bool is_blocked = call_block(call, BLOCK_HOST, yield->deadline_ms, can_end ? timed_out : NULL);
    ensure(is_blocked);
    struct waiter *waiter = waiter_create(&engine->waiting, call, &(struct block_wish){ 0 });
    waiter->state = yield->state;
    waiter->destroy = yield->destroy;
    call->session->blocked.waiter = waiter;
    call->session->blocked.is_muted = call->writer == &engine->nowhere_writer;
    call->session->held_bytes += waiter->memory;
    memory_waits(MEMORY_QUERIES, (int64_t)waiter->memory); /* until waiter_destroy */
    if (call->session->has_ended) session_limit_yield(engine, call->session);
}

void call_yield(struct call *call, const struct yield *yield)
{
    ensure(yield->state != NULL);
    if (call->session->blocked.waiter == NULL) block(call, yield);
    struct waiter *waiter = call->session->blocked.waiter;
    ensure(waiter->state == yield->state);
    waiter->is_waiting = true;
    waiter->asleep_ms = yield->is_asleep ? call->now_ms : TIME_NEVER;
    if (yield->is_asleep)
        list_remove(&waiter->link);
    else if (yield->is_idle)
        delay(call->engine, waiter);
    else
        move_to(&call->engine->waiting.yielded, waiter);
}

void yield_wake(struct engine *engine, struct session *session)
{
    struct waiter *waiter = session->blocked.waiter;
    if (waiter == NULL || waiter->state == NULL || list_link_is_in(&waiter->link)) return;
    waiter_end_sleep(engine, waiter);
    list_append(&engine->waiting.yielded, &waiter->link);
}

void yield_count_slice(struct session *session, uint64_t taken_ns)
{
    struct waiter *waiter = session->blocked.waiter;
    if (waiter->state != NULL) waiter->spent_ns += taken_ns;
}

static void run_slice(struct engine *engine, struct waiter *waiter)
{
    struct waiting *waiting = &engine->waiting;
    if (waiter->session->close != SESSION_STAYS) {
        session_unblock(engine, waiter->session);
        return;
    }
    /* A slice that must wait is no reason for those to wait whose keys are ready. */
    time_ms retry_ms = waiting->retry_ms;
    if (blocking_run_again(engine, waiter)) return;
    waiting->retry_ms = retry_ms;
    delay(engine, waiter);
}

void yield_turn(struct engine *engine)
{
    struct waiting *waiting = &engine->waiting;
    if (coroutine_is_unfinished(&engine->runner.coroutine)) return;
    if (engine->clock.now_ms >= waiting->delayed_ms) {
        LIST_EACH(&waiting->delayed, struct waiter, waiter, link)
        {
            move_to(&waiting->yielded, waiter);
        }
    }
    uint64_t start = engine->ticks_last;
    for (int i = 0; i < TURN_SLICES_MAX && engine->ticks_last - start < TURN_NS; i++) {
        struct waiter *waiter = LIST_FIRST(&waiting->yielded, struct waiter, link);
        if (waiter == NULL) break;
        run_slice(engine, waiter);
    }
    engine->plain.is_known = false;
}
