/* Tests which gaps between turns count as pauses of the event loop, and how pauses are left out of
 * elapsed times. */
#include "base/pauses.h"
#include "lib/unit.h"

static struct pauses with_turns(const time_ms *turns, size_t count)
{
    struct pauses pauses = { 0 };
    for (size_t i = 0; i < count; i++) pauses_on_turn(&pauses, turns[i]);
    return pauses;
}

TEST(only_the_part_of_a_pause_that_lies_within_a_wait_is_left_out)
{
    static const time_ms turns[] = { 1000, 1500, 9000, 9100, 20000, 20300 };
    static const struct {
        time_ms from_ms, until_ms, running_ms;
    } waits[] = {
        { 200, 1000, 800 },   /* the wait lies before the event loop's first turn */
        { 1000, 1500, 500 },  /* a gap of 500 ms between turns is not yet a pause */
        { 1500, 9000, 0 },    /* the process is paused for the whole wait */
        { 1000, 20300, 900 }, /* the process is paused twice during the wait */
        { 5000, 9100, 100 }, /* a wait that starts while the process is paused, as by DEBUG SLEEP */
        { 1200, 9050, 350 }, /* a pause of the process after the wait's end is not subtracted */
        { 20000, 20400, 400 }, /* the current turn is too short to count as a pause */
        { 20000, 30000, 300 }, /* the current turn is long enough to count as a pause */
        { 25000, 30000, 0 },   { 20400, 20300, -100 },
    };
    struct pauses pauses = with_turns(turns, COUNT_OF(turns));
    for (size_t i = 0; i < COUNT_OF(waits); i++)
        ck_assert_int_eq(pauses_running_ms(&pauses, waits[i].from_ms, waits[i].until_ms),
                         waits[i].running_ms);
}

TEST(a_wait_grows_although_every_turn_is_a_pause)
{
    struct pauses pauses = { 0 };
    for (time_ms turn = 0; turn < 3 * PAUSES_KEPT; turn++) {
        pauses_on_turn(&pauses, 1000 + turn * 1000);
        ck_assert_int_eq(pauses_running_ms(&pauses, 1000, 1000 + turn * 1000),
                         MAX(turn - PAUSES_KEPT, 0) * 1000);
    }
}
