/* Exponential back-off for the full syncs that a replica requests after an error. */
#include "repl/resync.h"

#include "base/ensure.h"

time_ms resync_plan(struct resync *resync, time_ms now_ms)
{
    ensure(resync->due_ms == 0);
    bool was_calm = resync->delay_ms == 0 || now_ms - resync->done_ms >= RESYNC_CALM_MS;
    resync->delay_ms =
        was_calm ? RESYNC_DELAY_FIRST_MS : MIN(2 * resync->delay_ms, RESYNC_DELAY_MAX_MS);
    resync->due_ms = now_ms + resync->delay_ms;
    return resync->delay_ms;
}

void resync_done(struct resync *resync, time_ms now_ms)
{
    ensure(resync->delay_ms <= RESYNC_DELAY_MAX_MS);
    if (resync->due_ms != 0) resync->done_ms = now_ms;
    resync->due_ms = 0;
}
