/* Writers may add one byte for every two that the target takes. So what is left halves with each
 * round, whatever the speed of the link, and a job sends at most twice its picture.
 *
 * Who is over that share waits, but only for milliseconds at a time: a target that hiccups is not
 * felt. Only where the writes between two waits still outrun the link do the waits grow. A target
 * that has stopped altogether slows nobody; its job ends by a limit of memory or time. */
#include "node/migrate/throttle.h"

#define SHARE 2
/* A picture of many gigabytes must not have half as much waiting behind it. */
#define SHARE_CROWDED 16
#define CROWDED_BYTES (64 * MIB)
/* Debt that slows nobody before the end: a few hundredths of a second for a target. */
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
