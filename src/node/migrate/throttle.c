/* The write throttle of a slot export.
 *
 * Clients may add one byte for every two that the target takes. So the backlog halves with each
 * pass, whatever the speed of the link, and a job sends at most twice the size of its snapshot.
 *
 * Over that share, writes wait, but only for milliseconds at a time, so clients do not notice a
 * brief stall of the target. The waits grow only if the writes between two waits still outrun the
 * link. A target that has stopped entirely throttles no writes; its job ends at a limit of memory
 * or time. */
#include "node/migrate/throttle.h"

#define SHARE 2
/* Over CROWDED_BYTES the share is smaller: a snapshot of many gigabytes must not have half its size
 * queued behind it. */
#define SHARE_CROWDED 16
#define CROWDED_BYTES (64 * MIB)
/* The excess that is tolerated until the handover: some tens of milliseconds of a target's work. */
#define SLACK_BYTES (4 * MIB)

#define WAIT_FIRST_MS 4
#define DOUBLINGS_MAX 8
#define JUDGED_AFTER  32 /* waits */
#define JUDGED_MAX_MS 500
#define STOPPED_MS    1000

static time_ms longest_wait_ms(const struct slot_pace *pace)
{
    return (time_ms)WAIT_FIRST_MS << pace->doublings;
}

static void count(struct slot_pace *pace, const struct pace_facts *facts, time_ms now_ms)
{
    uint64_t taken = facts->taken - pace->seen.taken;
    if (taken > 0 || facts->behind == 0) pace->progress_ms = now_ms;
    pace->debt += facts->written - pace->seen.written;
    pace->debt -= MIN(pace->debt, taken / (facts->behind > CROWDED_BYTES ? SHARE_CROWDED : SHARE));
    pace->debt = MIN(pace->debt, facts->behind);
    pace->seen = *facts;
}

static void judge(struct slot_pace *pace, bool is_over, time_ms now_ms)
{
    time_ms period_ms = MIN(JUDGED_AFTER * longest_wait_ms(pace), JUDGED_MAX_MS);
    if (is_over && now_ms - pace->judged_ms < period_ms) return;
    bool is_losing = pace->debt > pace->judged_debt && pace->progress_ms > pace->judged_ms;
    if (is_over && is_losing && pace->doublings < DOUBLINGS_MAX) pace->doublings++;
    pace->judged_ms = now_ms;
    pace->judged_debt = pace->debt;
}

bool slot_pace_step(struct slot_pace *pace, const struct pace_facts *facts, time_ms now_ms)
{
    count(pace, facts, now_ms);
    bool is_over = pace->debt > (facts->is_ending ? 0 : SLACK_BYTES) &&
                   now_ms - pace->progress_ms < STOPPED_MS;
    judge(pace, is_over, now_ms);
    if (!is_over || (pace->until_ms != 0 && now_ms >= pace->until_ms))
        pace->until_ms = 0;
    else if (pace->until_ms == 0)
        pace->until_ms = now_ms + longest_wait_ms(pace);
    return pace->until_ms != 0;
}
