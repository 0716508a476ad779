/* Throttles client writes to slots that are being migrated away, so that the target catches up.
 *
 * Clients may write one byte for every two that the target receives. So sending the queued data
 * leaves at most half as much newly queued, whatever the speed of the link, and a migration sends
 * at most twice the size of its snapshot.
 *
 * Writes above that rate wait, but only for milliseconds at a time, so clients do not notice a
 * brief stall of the target. The waits grow only if the writes between two waits still outrun the
 * link. If the target has stopped entirely, writes are not throttled; the migration then ends at a
 * limit of space or time. */
#include "node/migrate/throttle.h"

#define SHARE 2
/* When the migration's target is more than CROWDED_BYTES behind, clients may write only one byte
 * for every SHARE_CROWDED bytes that the target takes: a snapshot of many gigabytes must not have
 * half its size queued behind it. */
#define SHARE_CROWDED 16
#define CROWDED_BYTES (64 * MIB)
/* Writes to migrating slots are throttled so that the target can keep up. Until the migration's
 * last phase, clients may exceed their allowance by this many bytes before they must wait. A target
 * applies that much in some tens of milliseconds. */
#define SLACK_BYTES (4 * MIB)

#define WAIT_FIRST_MS 4
#define DOUBLINGS_MAX 8
/* Clients that write to migrating slots are slowed by short waits. The length of a wait is reviewed
 * after the time of this many waits. */
#define JUDGED_AFTER  32
#define JUDGED_MAX_MS 500
#define STOPPED_MS    1000

static time_ms longest_wait_ms(const struct slot_throttle *throttle)
{
    return (time_ms)WAIT_FIRST_MS << throttle->doublings;
}

static void count(struct slot_throttle *throttle, const struct throttle_facts *facts,
                  time_ms now_ms)
{
    uint64_t taken = facts->taken - throttle->seen.taken;
    if (taken > 0 || facts->behind == 0) throttle->progress_ms = now_ms;
    throttle->debt += facts->written - throttle->seen.written;
    throttle->debt -=
        MIN(throttle->debt, taken / (facts->behind > CROWDED_BYTES ? SHARE_CROWDED : SHARE));
    throttle->debt = MIN(throttle->debt, facts->behind);
    throttle->seen = *facts;
}

static void judge(struct slot_throttle *throttle, bool is_over, time_ms now_ms)
{
    time_ms period_ms = MIN(JUDGED_AFTER * longest_wait_ms(throttle), JUDGED_MAX_MS);
    if (is_over && now_ms - throttle->judged_ms < period_ms) return;
    bool is_losing =
        throttle->debt > throttle->judged_debt && throttle->progress_ms > throttle->judged_ms;
    if (is_over && is_losing && throttle->doublings < DOUBLINGS_MAX) throttle->doublings++;
    throttle->judged_ms = now_ms;
    throttle->judged_debt = throttle->debt;
}

bool slot_throttle_step(struct slot_throttle *throttle, const struct throttle_facts *facts,
                        time_ms now_ms)
{
    count(throttle, facts, now_ms);
    bool is_over = throttle->debt > (facts->is_ending ? 0 : SLACK_BYTES) &&
                   now_ms - throttle->progress_ms < STOPPED_MS;
    judge(throttle, is_over, now_ms);
    if (!is_over || (throttle->until_ms != 0 && now_ms >= throttle->until_ms))
        throttle->until_ms = 0;
    else if (throttle->until_ms == 0)
        throttle->until_ms = now_ms + longest_wait_ms(throttle);
    return throttle->until_ms != 0;
}
