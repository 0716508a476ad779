/* The state of the wait reasons: which are set, until when, and what follows from that. */
#include "engine/wait/waits.h"

#include "engine/internal.h"

static_assert(WAIT_REASON_COUNT <= 32, "waits.set has one bit for each reason");

/* Returns the next active wait reason after `after`, in the order of their table, or WAIT_NONE. */
static enum wait_reason next_set(const struct waits *waits, enum wait_reason after)
{
    uint32_t later = waits->set & ~1u << after;
    return later == 0 ? WAIT_NONE : (enum wait_reason)__builtin_ctz(later);
}

void waits_init(struct waits *waits)
{
    *waits = (struct waits){ .next_lift_ms = TIME_NEVER };
}

static void add_reason(struct waits *waits, const struct wait_row *row, uint32_t stops,
                       time_ms until_ms)
{
    waits->mask |= stops;
    /* When writes must wait, so must scripts, because a script may write. */
    if (stops & CMD_WRITE) waits->mask |= CMD_MAY_REPLICATE;
    if (row->timeout == TIMEOUT_LIFTS) waits->next_lift_ms = MIN(waits->next_lift_ms, until_ms);
    if (row->pauses == PAUSES_NOTHING) return;
    /* The data must not change during a pause, but a read on the fast path deletes the expired keys
     * that it finds. So a pause takes reads off the fast path too. */
    waits->mask = STOPS_ALL;
    waits->has_pause = true;
    waits->paused_until_ms = MAX(waits->paused_until_ms, until_ms);
    if (row->pauses == PAUSES_STREAM)
        waits->stream_paused_until_ms = MAX(waits->stream_paused_until_ms, until_ms);
}

static void derive(struct engine *engine)
{
    struct waits *waits = &engine->waits;
    waits->mask = 0;
    waits->has_pause = false;
    waits->paused_until_ms = waits->stream_paused_until_ms = 0;
    waits->next_lift_ms = TIME_NEVER;
    for (enum wait_reason reason = WAIT_NONE; (reason = next_set(waits, reason)) != WAIT_NONE;)
        add_reason(waits, wait_row(reason), waits->stops[reason], waits->until_ms[reason]);
    engine->plain.is_known = false;
}

void waits_wake(struct engine *engine)
{
    engine->waiting.retry_ms = 0;
    LIST_EACH(&engine->paused, struct session, session, blocked.link)
    {
        session_unblock(engine, session);
    }
}

void wait_set_for(struct engine *engine, enum wait_reason reason, time_ms until_ms, uint32_t stops)
{
    struct waits *waits = &engine->waits;
    ensure(reason > WAIT_NONE && reason < WAIT_REASON_COUNT);
    /* Waiting sessions keep the old deadline, so wake them if the wait now ends earlier or stops
     * fewer kinds of request. */
    bool is_relaxed = until_ms < waits->until_ms[reason] || waits->stops[reason] & ~stops;
    waits->set |= 1u << reason;
    waits->until_ms[reason] = until_ms;
    waits->stops[reason] = stops;
    derive(engine);
    if (is_relaxed) waits_wake(engine);
}

void wait_set(struct engine *engine, enum wait_reason reason, time_ms until_ms)
{
    wait_set_for(engine, reason, until_ms, wait_row(reason)->stops);
}

static void clear(struct waits *waits, enum wait_reason reason)
{
    waits->set &= ~(1u << reason);
    waits->until_ms[reason] = 0;
    waits->stops[reason] = 0;
}

void wait_lift(struct engine *engine, enum wait_reason reason)
{
    if (!wait_is_set(engine, reason)) return;
    clear(&engine->waits, reason);
    derive(engine);
    waits_wake(engine);
}

void wait_switch(struct engine *engine, enum wait_reason reason, bool is_set)
{
    if (!is_set)
        wait_lift(engine, reason);
    else if (!wait_is_set(engine, reason))
        wait_set(engine, reason, TIME_NEVER);
}

/* Lifting an expired wait reason need not wake the sessions that wait for it: each has its own
 * timer in the engine's heap, with the reason's deadline. */
void waits_lift_due(struct engine *engine)
{
    struct waits *waits = &engine->waits;
    for (enum wait_reason reason = WAIT_NONE; (reason = next_set(waits, reason)) != WAIT_NONE;) {
        bool is_due = waits->until_ms[reason] <= engine->clock.now_ms;
        if (is_due && wait_row(reason)->timeout == TIMEOUT_LIFTS) clear(waits, reason);
    }
    derive(engine);
}

enum wait_reason waits_find(const struct engine *engine, uint32_t flags)
{
    const struct waits *waits = &engine->waits;
    for (enum wait_reason reason = WAIT_NONE; (reason = next_set(waits, reason)) != WAIT_NONE;) {
        const struct wait_row *row = wait_row(reason);
        if (row->decided_by != NULL) continue;
        if (waits->stops[reason] != STOPS_ALL && !(flags & waits->stops[reason])) continue;
        bool is_due = waits->until_ms[reason] <= engine->clock.now_ms;
        if (!is_due || row->timeout == TIMEOUT_FAILS) return reason;
    }
    return WAIT_NONE;
}

bool wait_is_set(const struct engine *engine, enum wait_reason reason)
{
    return engine->waits.set & 1u << reason;
}

time_ms wait_until_ms(const struct engine *engine, enum wait_reason reason)
{
    return engine->waits.until_ms[reason];
}

uint32_t wait_stops(const struct engine *engine, enum wait_reason reason)
{
    return engine->waits.stops[reason];
}

bool engine_is_paused(const struct engine *engine)
{
    return engine->clock.now_ms < engine->waits.paused_until_ms;
}

time_ms engine_stream_paused_until_ms(const struct engine *engine)
{
    return engine->waits.stream_paused_until_ms;
}
