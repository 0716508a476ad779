/* How far a standby's clock is ahead of its active primary's, which turns the time in a heartbeat
 * into an age.
 *
 * The estimate is the least difference in any message on the link, so it includes the link's
 * shortest delay. A minimum only falls, so the ways in which clocks raise the difference are
 * allowed for one by one. Otherwise each would pass for a lag until the link is next opened. */
#ifndef EIR_REPL_PAIR_SKEW_H
#define EIR_REPL_PAIR_SKEW_H

#include "base/units.h"

/* All zero: nothing was measured, and the clocks are taken to agree. */
struct pair_skew {
    time_ms ahead_ms;
    time_ms own_offset_ms; /* this node's wall clock less its monotonic one, as last seen */
    time_ms other_wall_ms; /* the time in the last message, and when that was first seen */
    time_ms heard_ms;
};

/* A new link has brought the other node's time. */
void pair_skew_init(struct pair_skew *skew, time_ms now_ms, time_ms wall_ms, time_ms other_wall_ms);
/* Takes this node's clocks, and the time in the newest message of that link; 0: there is none. */
void pair_skew_update(struct pair_skew *skew, time_ms now_ms, time_ms wall_ms,
                      time_ms other_wall_ms);

#endif
