/* Setting and lifting wait reasons (reasons.h).
 *
 * One call does everything: it updates the fast path's mask and wakes the waiting clients. A
 * waiting request has not run; it stays in its session's input and is checked again when woken. */
#ifndef EIR_ENGINE_WAIT_WAITS_H
#define EIR_ENGINE_WAIT_WAITS_H

#include "base/units.h"
#include "engine/wait/reasons.h"

struct engine;

/* Requests wait for this reason until it is lifted, or at most until the monotonic deadline
 * (TIME_NEVER: none). Setting it again replaces the deadline. */
void wait_set(struct engine *engine, enum wait_reason reason, time_ms until_ms);
/* Like wait_set, but `stops` gives the flags of the commands that must wait, in place of the wait
 * reason's default flags. CLIENT PAUSE ALL needs this, for example. */
void wait_set_for(struct engine *engine, enum wait_reason reason, time_ms until_ms, uint32_t stops);
/* Lifts a wait reason and wakes the waiting requests. Does nothing if the reason is not set. */
void wait_lift(struct engine *engine, enum wait_reason reason);
/* Sets the reason without a deadline, or lifts it. Cheap when nothing changes. */
void wait_switch(struct engine *engine, enum wait_reason reason, bool is_set);

bool wait_is_set(const struct engine *engine, enum wait_reason reason);
/* wait_until_ms and wait_stops return 0 if the wait reason is not set. */
time_ms wait_until_ms(const struct engine *engine, enum wait_reason reason);
uint32_t wait_stops(const struct engine *engine, enum wait_reason reason);

/* Whether the data must not change now: a wait reason that pauses changes is set, and its deadline
 * has not come. */
bool engine_is_paused(const struct engine *engine);
/* Until when wait reasons pause the replication stream. The time may have passed; 0: no pause. */
time_ms engine_stream_paused_until_ms(const struct engine *engine);

static inline bool engine_stream_is_paused(const struct engine *engine)
{
    return engine_stream_paused_until_ms(engine) != 0;
}

/* --- for the engine ------------------------------------------------------------------------ */

struct waits {
    uint32_t set; /* one bit for each wait reason that is set */
    time_ms until_ms[WAIT_REASON_COUNT];
    uint32_t stops[WAIT_REASON_COUNT];

    /* The following fields are recomputed whenever a wait reason changes, so that no request or
     * turn walks the table. */
    uint32_t mask;  /* commands with any of these flags leave the fast path; STOPS_ALL: all do */
    bool has_pause; /* a wait reason that forbids changes of the data is set */
    time_ms paused_until_ms; /* the time until which a wait reason forbids changes to the data */
    time_ms stream_paused_until_ms; /* when wait reasons stop pausing the replication stream */
    time_ms next_lift_ms;           /* when the next wait reason is lifted by its timeout */
};

void waits_init(struct waits *waits);
/* Returns the first wait reason that stops a command with these flags, or WAIT_NONE. Reasons that
 * need a closer look at the request (those with `decided_by`) are skipped. */
enum wait_reason waits_find(const struct engine *engine, uint32_t flags);
/* Lifts the wait reasons that end at their deadline (TIMEOUT_LIFTS), if it has come. */
void waits_lift_due(struct engine *engine);
/* Wakes all waiting requests. Those that are still stopped will wait again. */
void waits_wake(struct engine *engine);

#endif
