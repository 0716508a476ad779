/* The pauses of an event loop: SIGSTOP, a frozen machine, a long command.
 *
 * A paused loop sends and receives nothing, so a timeout that blames a peer or the disk must leave
 * that time out. Timestamps stay on the one monotonic clock; pauses are taken off only when an
 * elapsed time is computed. A timeout that protects others from this process, such as a lease,
 * counts the pauses too. */
#ifndef EIR_BASE_PAUSES_H
#define EIR_BASE_PAUSES_H

#include "base/units.h"

/* A gap between two turns that exceeds this time is a pause. The event loop must never plan to
 * sleep as long. */
#define PAUSE_MIN_MS 500
/* The number of event loop pauses that are remembered, and left out of timeouts. Older pauses count
 * as running time, so that a loop whose every turn is slow still detects a dead peer. A live peer
 * answers in fewer turns than this number: the longest exchanges have about six round trips. */
#define PAUSES_KEPT 16

/* The recent pauses of an event loop. The struct is all zero before the first turn. */
struct pauses {
    time_ms turn_ms; /* when the last turn began */
    unsigned count;
    struct pause_span {
        time_ms from_ms, until_ms;
    } spans[PAUSES_KEPT]; /* the event loop's recent pauses, newest first */
};

void pauses_on_turn(struct pauses *pauses, time_ms now_ms);

/* Returns the time from `from_ms` to `until_ms` minus the pauses of the event loop, including a
 * pause since its last turn. If `pauses` is NULL, nothing is subtracted. */
time_ms pauses_running_ms(const struct pauses *pauses, time_ms from_ms, time_ms until_ms);

#endif
