/* The back-off before a replica requests a full sync, after it failed to apply its primary's stream
 * or to load its snapshot.
 *
 * A full sync repairs the data, but not the cause: the primary's clients may send the same unknown
 * command again at once. So the delay doubles each time, and is reset after a period without
 * errors. */
#ifndef EIR_REPL_RESYNC_H
#define EIR_REPL_RESYNC_H

#include "base/units.h"

#define RESYNC_DELAY_FIRST_MS 1000
#define RESYNC_DELAY_MAX_MS   300000
/* After this long without an error, the delay between full syncs is reset. */
#define RESYNC_CALM_MS 600000

/* The schedule of the full syncs that a replica requests after errors. It is all zero before the
 * first error. */
struct resync {
    time_ms due_ms;   /* when to request the next full sync; 0: none is planned */
    time_ms delay_ms; /* the back-off delay of the last planned full sync */
    time_ms done_ms;  /* when the last full sync that was scheduled after an error ended */
};

/* Schedules a replica's full sync after an error, and returns how long the replica waits before
 * it. */
time_ms resync_plan(struct resync *resync, time_ms now_ms);
/* Records that a full sync has ended, whether or not resync_plan scheduled it. */
void resync_done(struct resync *resync, time_ms now_ms);

#endif
