/* When a replica that could not apply its primary's stream, or load its snapshot, asks for a full
 * sync.
 *
 * A full sync repairs the data, but not the cause: the primary's clients may send the same unknown
 * command again at once. So the wait doubles each time, and starts anew after a calm period. */
#ifndef EIR_REPL_RESYNC_H
#define EIR_REPL_RESYNC_H

#include "base/units.h"

#define RESYNC_DELAY_FIRST_MS 1000
#define RESYNC_DELAY_MAX_MS   300000
#define RESYNC_CALM_MS        600000 /* without a failure, since the last full sync */

/* All zero: nothing has failed yet. */
struct resync {
    time_ms due_ms;   /* 0: none is planned */
    time_ms delay_ms; /* of the last one that was */
    time_ms done_ms;  /* when that ended */
};

/* Plans one, and returns the wait. */
time_ms resync_plan(struct resync *resync, time_ms now_ms);
/* A full sync has ended, planned or not. */
void resync_done(struct resync *resync, time_ms now_ms);

#endif
