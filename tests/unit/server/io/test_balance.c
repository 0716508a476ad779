/* Tests when connections move between threads, and how many. */
#include "server/io/balance.h"

#include "lib/unit.h"

static const struct {
    const char *story;
    unsigned used_count, limit;
    struct io_load loads[3];
    struct io_move move;
    unsigned used_after;
} steps[] = {
    /* clang-format off */
    { "a main thread with time to spare keeps all", 1, 8, { { 75, 500 } }, { 0 }, 1 },
    { "a busy one gives half to a new thread", 1, 8, { { 100, 500 } }, { 0, 1, 250 }, 2 },
    { "but not a lone client", 1, 8, { { 100, 1 } }, { 0 }, 1 },
    { "nor beyond the limit", 1, 1, { { 100, 500 } }, { 0 }, 1 },
    { "a thread with room is filled before another starts",
      2, 8, { { 100, 100 }, { 40, 100 } }, { 0, 1, 30 }, 2 },
    { "a half busy one is not", 2, 8, { { 100, 100 }, { 50, 100 } }, { 0, 2, 50 }, 3 },
    { "at the limit the two are levelled", 2, 2, { { 100, 100 }, { 60, 100 } }, { 0, 1, 20 }, 2 },
    { "until they are about equal", 2, 2, { { 100, 100 }, { 90, 100 } }, { 0 }, 2 },
    { "the main thread takes a share back", 2, 2, { { 20, 0 }, { 100, 500 } }, { 1, 0, 200 }, 2 },
    { "one thread relieves another",
      3, 3, { { 100, 0 }, { 100, 100 }, { 20, 10 } }, { 1, 2, 40 }, 3 },
    { "a lowered limit holds at once", 3, 2, { { 60, 9 }, { 60, 9 }, { 100, 9 } }, { 0 }, 2 },
    /* clang-format on */
};

TEST_LOOP(one_period_decides_a_move, 0, COUNT_OF(steps))
{
    struct io_balance balance = { .used_count = steps[_i].used_count };
    struct io_move move =
        io_balance_step(&balance, steps[_i].loads, steps[_i].limit, IO_BALANCE_PERIOD_MS);
    ck_assert_msg(memcmp(&move, &steps[_i].move, sizeof(move)) == 0, "%s: %u from %u to %u",
                  steps[_i].story, move.count, move.from, move.to);
    ck_assert_msg(balance.used_count == steps[_i].used_after, "%s", steps[_i].story);
}

static unsigned used_after(struct io_balance *balance, unsigned percent, time_ms ms)
{
    const struct io_load loads[4] = {
        { percent, 9 }, { percent, 9 }, { percent, 9 }, { percent, 9 }
    };
    for (; ms > 0; ms -= IO_BALANCE_PERIOD_MS)
        ck_assert_uint_eq(io_balance_step(balance, loads, 4, IO_BALANCE_PERIOD_MS).count, 0);
    return balance->used_count;
}

TEST(threads_are_given_up_after_seconds_of_low_load)
{
    struct io_balance balance = { .used_count = 4 };
    ck_assert_uint_eq(used_after(&balance, 0, 1900), 4);
    ck_assert_uint_eq(used_after(&balance, 60, 100), 4);
    /* An I/O thread is taken out of use only after two seconds of low load. The burst of load has
     * restarted that wait, so all four threads must still be in use. */
    ck_assert_uint_eq(used_after(&balance, 0, 1900), 4);
    ck_assert_uint_eq(used_after(&balance, 30, 100), 3);
    ck_assert_uint_eq(used_after(&balance, 40, 60000), 3);
    ck_assert_uint_eq(used_after(&balance, 0, 2000), 1);
}
