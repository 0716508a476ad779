/* The limit on log lines about a replica's attempts to connect to its primary. */
#include "repl/attempt_log.h"

#include "base/digest.h"

#define ATTEMPT_PERIOD_MS 1000
#define REPEAT_PERIOD_MS  60000

bool attempt_log_begin(struct attempt_log *log, time_ms now_ms)
{
    log->may_log = log->begun_ms == 0 || now_ms - log->begun_ms >= ATTEMPT_PERIOD_MS;
    if (log->may_log) log->begun_ms = now_ms;
    return log->may_log && now_ms >= log->quiet_until_ms;
}

bool attempt_log_failure(struct attempt_log *log, struct bytes reason)
{
    if (!log->may_log) return false;
    log->may_log = false;
    uint64_t failure = crc64(0, reason);
    if (failure == log->failure && log->begun_ms < log->quiet_until_ms) return false;
    log->failure = failure;
    log->quiet_until_ms = log->begun_ms + REPEAT_PERIOD_MS;
    return true;
}

bool attempt_log_passing_failure(struct attempt_log *log, struct bytes reason)
{
    if (!log->may_log) return false;
    uint64_t failure = crc64(0, reason);
    if (failure == log->passing) return attempt_log_failure(log, reason);
    log->passing = failure;
    log->may_log = false;
    return false;
}
