/* Rates a member that does not answer a proxy or relay, mainly by how long that has lasted. The
 * rating (verdict.h) decides which requests are still sent to it. */
#include "node/relay/verdict.h"

/* The minimum time before a silent member counts as gone, however short proxy-timeout is. It is
 * needed because TCP resends a lost SYN only after a second. */
#define UNREACHED_MIN_MS 2000

enum verdict verdict_decide(const struct verdict_facts *facts)
{
    time_ms gone_ms = MAX(facts->timeout_ms, facts->accepts ? VERDICT_BUSY_MS : UNREACHED_MIN_MS);
    if (facts->is_failed || facts->silent_ms >= gone_ms) return VERDICT_GONE;
    if (facts->silent_ms >= facts->timeout_ms) return VERDICT_SILENT;
    return facts->silent_ms >= VERDICT_LATE_MS ? VERDICT_LATE : VERDICT_ANSWERS;
}
