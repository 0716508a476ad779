/* Tests how the source of a slot migration throttles its clients' writes. The link to the target is
 * simulated, and each turn takes one millisecond. */
#include "node/migrate/throttle.h"

#include "lib/unit.h"

#define SNAPSHOT_BYTES (20 * MIB)

struct outcome {
    time_ms ended_ms; /* when the migration's target had caught up; 0: never */
    time_ms longest_wait_ms;
    time_ms last_wait_ms; /* the last time at which the throttle made writing clients wait */
};

static struct outcome run(uint64_t written_a_ms, uint64_t taken_a_ms)
{
    struct slot_throttle pace = { 0 };
    struct throttle_facts facts = { 0 };
    struct outcome outcome = { 0 };
    time_ms waited_ms = 0;
    for (time_ms now_ms = 1; now_ms < 200000 && outcome.ended_ms == 0; now_ms++) {
        if (waited_ms == 0) facts.written += written_a_ms;
        facts.taken = MIN(facts.taken + taken_a_ms, SNAPSHOT_BYTES + facts.written);
        facts.behind = SNAPSHOT_BYTES + facts.written - facts.taken;
        facts.is_ending = facts.taken >= SNAPSHOT_BYTES;
        if (facts.behind == 0) outcome.ended_ms = now_ms;
        waited_ms = slot_throttle_step(&pace, &facts, now_ms) ? waited_ms + 1 : 0;
        if (waited_ms > 0) outcome.last_wait_ms = now_ms;
        outcome.longest_wait_ms = MAX(outcome.longest_wait_ms, waited_ms);
    }
    return outcome;
}

TEST(writers_within_their_share_never_wait)
{
    struct outcome outcome = run(40 * KIB, 100 * KIB);
    ck_assert_int_gt(outcome.ended_ms, 0);
    ck_assert_int_eq(outcome.longest_wait_ms, 0);
}

TEST(writers_faster_than_the_target_wait_for_milliseconds)
{
    struct outcome outcome = run(200 * KIB, 100 * KIB);
    ck_assert_int_gt(outcome.ended_ms, 0);
    ck_assert_int_le(outcome.longest_wait_ms, 4);
}

TEST(a_job_ends_over_a_link_a_hundred_times_slower_than_its_writers)
{
    struct outcome outcome = run(200 * KIB, 2 * KIB);
    ck_assert_int_gt(outcome.ended_ms, 0);
    ck_assert_int_le(outcome.ended_ms, 4 * SNAPSHOT_BYTES / (2 * KIB));
}

TEST(a_target_that_has_stopped_slows_nobody_for_long)
{
    struct outcome outcome = run(200 * KIB, 0);
    ck_assert_int_le(outcome.last_wait_ms, 1000);
    ck_assert_int_le(outcome.longest_wait_ms, 4);
}
