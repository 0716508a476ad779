/* Commands that work in slices, such as a long query: other clients are served in between.
 *
 * A row that is not done yields, and runs again in a later turn, like one that has waited for a key
 * (blocking.h). So each slice is admitted as a request of its own: it needs the user's rights, the
 * permit and a lease as they are then, and what it writes is propagated. The call is counted once,
 * with the time of all its slices. The slow log adds the time for which it has slept. */
#ifndef EIR_ENGINE_WAIT_YIELD_H
#define EIR_ENGINE_WAIT_YIELD_H

#include "engine/call.h"
#include "engine/wait/waiters.h"

struct yield {
    /* Adopted. The engine destroys it when the call ends, for whatever reason. */
    void *state;
    void (*destroy)(void *state);
    /* When the call ends with an error; TIME_NEVER: it does not. Only the first yield sets it. */
    time_ms deadline_ms;
    /* The call can only wait for work of others, so its next slice comes after a pause. */
    bool is_idle;
    /* The call gets no further slice until yield_wake, as when it awaits other nodes. */
    bool is_asleep;
};

/* False in a transaction, a script or a stream, where the row must finish at once. */
bool call_may_yield(const struct call *call);
/* Such a row may call this between its steps. False: the row has replied with an error, because it
 * has run for `timeout_ms` since `start_ticks` (0: no limit), or for busy-reply-threshold, or
 * because its script must end. A script lets SCRIPT KILL and the node's own work run meanwhile. */
bool call_may_go_on(struct call *call, uint64_t start_ticks, time_ms timeout_ms);
/* Ends a slice, in which the row has not replied. In later slices, the state must be the same. */
void call_yield(struct call *call, const struct yield *yield);
/* The state that the call has yielded with, or NULL in its first slice. */
void *call_yielded_state(const struct call *call);
/* Gives the session's call its next slice, if it has yielded and is not running. */
void yield_wake(struct engine *engine, struct session *session);

/* ---- for the engine ---- */

static inline time_ms yield_due_ms(const struct waiting *waiting)
{
    if (!list_is_empty(&waiting->yielded)) return 0;
    return list_is_empty(&waiting->delayed) ? TIME_NEVER : waiting->delayed_ms;
}

/* Gives slices to the calls that have yielded, in turn, within one budget for all of them. */
void yield_turn(struct engine *engine);
/* The session's row has run for so long, and waits. */
void yield_count_slice(struct session *session, uint64_t taken_ns);

#endif
