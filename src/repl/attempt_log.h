/* The limit on log lines about a replica's attempts to connect to its primary. At most one attempt
 * a second is logged, and attempts that keep failing for the same reason only once a minute. */
#ifndef EIR_REPL_ATTEMPT_LOG_H
#define EIR_REPL_ATTEMPT_LOG_H

#include "base/bytes.h"
#include "base/units.h"

/* The state that limits log lines about attempts to connect. All zero: nothing was logged yet. */
struct attempt_log {
    bool may_log;     /* a failure of the current attempt to connect may be logged */
    time_ms begun_ms; /* the start of the last connection attempt for which `may_log` was set */
    uint64_t failure; /* the CRC of the last logged reason for a failure to connect */
    time_ms quiet_until_ms; /* until when the last logged failure to connect is not logged again */
    /* The CRC of the last error text of a connection failure that is usually transient. */
    uint64_t passing;
};

/* Notes that an attempt to connect to the primary begins, and returns whether to log it. */
bool attempt_log_begin(struct attempt_log *log, time_ms now_ms);
/* Notes that the attempt to connect has failed, and returns whether to log the failure: at most
 * once for an attempt. */
bool attempt_log_failure(struct attempt_log *log, struct bytes reason);
/* Like attempt_log_failure, but for a reason that usually passes at once. The reason is logged only
 * if it is met again a second later. */
bool attempt_log_passing_failure(struct attempt_log *log, struct bytes reason);

#endif
