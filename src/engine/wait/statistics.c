/* Wait statistics are updated only when a wait begins or ends, and reading them visits no session.
 * The total time waited is the sum of all end times minus the sum of all start times, where a wait
 * that still lasts counts as ending now. */
#include "engine/wait/statistics.h"

#include "engine/internal.h"

static time_ms present_ms(const struct engine *engine)
{
    return MAX(engine->clock.now_ms, engine->wait_statistics.now_ms);
}

void wait_statistics_set_time(struct engine *engine, time_ms now_ms)
{
    engine->wait_statistics.now_ms = now_ms;
}

bool wait_has_begun(const struct session *session, enum wait_reason reason)
{
    const struct session_wait *wait = &session->blocked.wait;
    return wait->previous == reason && wait->command_count == session->command_count;
}

void wait_statistics_begin(struct engine *engine, struct session *session, enum wait_reason reason)
{
    struct session_wait *wait = &session->blocked.wait;
    struct wait_count *count = &engine->wait_statistics.of[reason];
    ensure(wait->reason == WAIT_NONE);
    ensure(reason != WAIT_NONE);
    if (!wait_has_begun(session, reason)) {
        wait->since_ms = present_ms(engine);
        wait->command_count = session->command_count;
        count->requests++;
    }
    wait->reason = wait->previous = (uint8_t)reason;
    count->clients++;
    count->balance_ms -= present_ms(engine);
}

void wait_statistics_end(struct engine *engine, struct session *session)
{
    struct session_wait *wait = &session->blocked.wait;
    /* A blocked session may have no wait reason: a client whose script is suspended counts as
     * running in these statistics. */
    if (wait->reason == WAIT_NONE) return;
    struct wait_count *count = &engine->wait_statistics.of[wait->reason];
    ensure(count->clients > 0);
    count->clients--;
    count->balance_ms += present_ms(engine);
    wait->reason = WAIT_NONE;
}

struct wait_totals wait_totals(const struct engine *engine, enum wait_reason reason)
{
    const struct wait_count *count = &engine->wait_statistics.of[reason];
    return (struct wait_totals){
        .clients = count->clients,
        .requests = count->requests,
        .waited_ms = count->balance_ms + (time_ms)count->clients * present_ms(engine),
    };
}

void wait_statistics_reset(struct engine *engine)
{
    for (unsigned reason = 0; reason < WAIT_REASON_COUNT; reason++) {
        struct wait_count *count = &engine->wait_statistics.of[reason];
        count->requests = 0;
        count->balance_ms = -(time_ms)count->clients * present_ms(engine);
    }
}
