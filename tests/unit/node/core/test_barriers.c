/* Tests the queue of pending barriers. A barrier is a marker in the replication stream that the
 * in-sync set must acknowledge before synchronous replies are sent. */
#include "node/core/barriers.h"

#include "lib/unit.h"

TEST(a_barrier_passes_with_all_before_it)
{
    struct barriers barriers = { 0 };
    for (uint64_t number = 1; number <= 3; number++)
        barriers_add(&barriers, number, (int64_t)number * 100);
    ck_assert_uint_eq(barriers_take_until(&barriers, 99), 0);
    ck_assert_uint_eq(barriers_take_until(&barriers, 299), 2);
    ck_assert_uint_eq(barriers_take_until(&barriers, 299), 0);
    ck_assert_uint_eq(barriers_take_until(&barriers, 300), 3);
    barriers_fini(&barriers);
}

TEST(a_delay_counts_from_the_end_of_the_turn)
{
    struct barriers barriers = { 0 };
    barriers_add(&barriers, 1, 100);
    ck_assert_int_eq(barriers_delay_ms(&barriers, 0, 5000), 0);
    barriers_mark_sent(&barriers, 5000);
    barriers_mark_sent(&barriers, 5100);
    barriers_add(&barriers, 2, 200);
    barriers_mark_sent(&barriers, 5200);
    ck_assert_int_eq(barriers_delay_ms(&barriers, 99, 5300), 300);
    ck_assert_int_eq(barriers_delay_ms(&barriers, 100, 5300), 100);
    ck_assert_int_eq(barriers_delay_ms(&barriers, 200, 5300), 0);
    barriers_fini(&barriers);
}

TEST(in_a_full_queue_no_barrier_passes_early)
{
    struct barriers barriers = { 0 };
    for (uint64_t number = 1; number <= BARRIERS_MAX + 10; number++)
        barriers_add(&barriers, number, (int64_t)number);
    ck_assert_uint_eq(barriers.count, BARRIERS_MAX);
    ck_assert_uint_eq(barriers_take_until(&barriers, BARRIERS_MAX + 9), BARRIERS_MAX - 1);
    barriers_add(&barriers, 5000, 5000); /* this wraps around the end of the ring buffer */
    ck_assert_uint_eq(barriers_take_until(&barriers, 4999), BARRIERS_MAX + 10);
    ck_assert_uint_eq(barriers_take_until(&barriers, 5000), 5000);
    barriers_fini(&barriers);
}
