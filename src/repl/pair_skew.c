/* Estimates the difference between the clocks of two sites. */
#include "repl/pair_skew.h"

#include "base/ensure.h"

/* Clocks drift by less than a millisecond in this time, which is 500 parts in a million. A real lag
 * is understated by at most that share of the time for which it has lasted. */
#define DRIFT_PERIOD_MS 2000

void pair_skew_init(struct pair_skew *skew, time_ms now_ms, time_ms wall_ms, time_ms other_wall_ms)
{
    *skew = (struct pair_skew){ .ahead_ms = wall_ms - other_wall_ms,
                                .own_offset_ms = wall_ms - now_ms,
                                .other_wall_ms = other_wall_ms,
                                .heard_ms = now_ms };
}

void pair_skew_update(struct pair_skew *skew, time_ms now_ms, time_ms wall_ms,
                      time_ms other_wall_ms)
{
    if (skew->heard_ms == 0) return;
    ensure(now_ms >= skew->heard_ms);
    /* This node's clock was set, which it can measure. */
    skew->ahead_ms += wall_ms - now_ms - skew->own_offset_ms;
    skew->own_offset_ms = wall_ms - now_ms;
    if (other_wall_ms == 0 || other_wall_ms == skew->other_wall_ms) return;

    /* The other clock was set back. This message is taken to be as late as the one before. */
    if (other_wall_ms < skew->other_wall_ms)
        skew->ahead_ms += skew->other_wall_ms - other_wall_ms + now_ms - skew->heard_ms;
    skew->ahead_ms += now_ms / DRIFT_PERIOD_MS - skew->heard_ms / DRIFT_PERIOD_MS;
    skew->ahead_ms = MIN(skew->ahead_ms, wall_ms - other_wall_ms);
    skew->other_wall_ms = other_wall_ms;
    skew->heard_ms = now_ms;
}
