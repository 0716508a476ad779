/* Records the pauses of an event loop, and subtracts them from elapsed times: see pauses.h. */
#include "base/pauses.h"

#include "base/ensure.h"
#include <string.h>

static bool is_pause(const struct pauses *pauses, time_ms now_ms)
{
    return pauses->turn_ms != 0 && now_ms - pauses->turn_ms > PAUSE_MIN_MS;
}

/* Records a long gap between two turns as a pause. It is unknown when in that gap the loop stopped,
 * so none of the gap counts towards timeouts. Otherwise a short timeout would expire in the next
 * turn, before any input is read. */
void pauses_on_turn(struct pauses *pauses, time_ms now_ms)
{
    ensure(pauses->count <= PAUSES_KEPT);
    if (is_pause(pauses, now_ms)) {
        memmove(pauses->spans + 1, pauses->spans, (PAUSES_KEPT - 1) * sizeof(pauses->spans[0]));
        pauses->spans[0] = (struct pause_span){ pauses->turn_ms, now_ms };
        pauses->count += pauses->count < PAUSES_KEPT;
    }
    pauses->turn_ms = MAX(pauses->turn_ms, now_ms);
}

time_ms pauses_running_ms(const struct pauses *pauses, time_ms from_ms, time_ms until_ms)
{
    if (pauses == NULL || until_ms <= from_ms) return until_ms - from_ms;
    if (is_pause(pauses, until_ms)) until_ms = MAX(from_ms, pauses->turn_ms);
    time_ms running_ms = until_ms - from_ms;
    for (unsigned i = 0; i < pauses->count && pauses->spans[i].until_ms > from_ms; i++) {
        const struct pause_span *span = &pauses->spans[i];
        time_ms overlap_ms = MIN(span->until_ms, until_ms) - MAX(span->from_ms, from_ms);
        running_ms -= MAX(overlap_ms, (time_ms)0);
    }
    ensure(running_ms >= 0);
    return running_ms;
}
