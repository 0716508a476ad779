/* The limit on log lines about a replica's attempts to connect to its primary. At most one attempt
 * a second is logged, and attempts that keep failing for the same reason only once a minute. */
#ifndef EIR_REPL_ATTEMPT_LOG_H
#define EIR_REPL_ATTEMPT_LOG_H

#include "base/bytes.h"
#include "base/units.h"

/* All zero: nothing was logged yet. */
struct attempt_log {
    bool may_log;           /* the failure of the current attempt */
    time_ms begun_ms;       /* of the last attempt that could be logged */
    uint64_t failure;       /* the CRC of the last reason that was logged */
    time_ms quiet_until_ms; /* until then, that reason is not logged again */
    uint64_t passing;       /* the CRC of the last reason that was expected to pass */
};

/* An attempt begins. Returns whether to log that. */
bool attempt_log_begin(struct attempt_log *log, time_ms now_ms);
/* The attempt has failed. Returns whether to log that: true at most once for an attempt. */
bool attempt_log_failure(struct attempt_log *log, struct bytes reason);
/* The same for a reason that usually passes at once: it is logged if it is met a second later. */
bool attempt_log_passing_failure(struct attempt_log *log, struct bytes reason);

#endif
