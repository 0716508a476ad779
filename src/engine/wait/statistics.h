/* Wait statistics: how many clients wait for each reason, and for how long. */
#ifndef EIR_ENGINE_WAIT_STATISTICS_H
#define EIR_ENGINE_WAIT_STATISTICS_H

#include "base/units.h"
#include "engine/wait/reasons.h"

struct engine;
struct session;

struct wait_totals {
    uint64_t clients;  /* how many clients are waiting now */
    uint64_t requests; /* how many requests have begun to wait */
    time_ms waited_ms; /* the total wait of all requests, including those that still wait */
};

struct wait_totals wait_totals(const struct engine *engine, enum wait_reason reason);
/* A service may end a wait before the engine's turn begins, when the engine's clock is still that
 * of the previous turn. The node therefore passes the time in at the start of its own turn. */
void wait_statistics_set_time(struct engine *engine, time_ms now_ms);

/* --- for the engine ------------------------------------------------------------------------ */

/* A session's current wait. A request that is woken and stopped again for the same reason, as
 * happens in every turn with some reasons, continues its wait instead of starting another. */
struct session_wait {
    uint8_t reason;   /* enum wait_reason; WAIT_NONE while the session does not wait */
    uint8_t previous; /* the request's last wait reason; cleared when the slow path runs it */
    /* The session's count of commands when its request began to wait. If the count has changed, the
     * wait is over: the request has run on the fast path. */
    uint64_t command_count;
    time_ms since_ms;
};

struct wait_statistics {
    time_ms now_ms;
    struct wait_count {
        uint64_t clients;
        uint64_t requests;
        /* The sum of the waits' end times minus the sum of their start times. Adding the present
         * time for each unfinished wait gives the total time waited. */
        time_ms balance_ms;
    } of[WAIT_REASON_COUNT];
};

/* Whether the session's present request has last waited for this reason. */
bool wait_has_begun(const struct session *session, enum wait_reason reason);
/* Starts counting the wait of a session that has just been blocked. */
void wait_statistics_begin(struct engine *engine, struct session *session, enum wait_reason reason);
void wait_statistics_end(struct engine *engine, struct session *session);
void wait_statistics_reset(struct engine *engine);

#endif
