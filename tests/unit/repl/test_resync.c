/* The back-off between full syncs of a replica that keeps diverging. */
#include "repl/resync.h"

#include "lib/unit.h"

TEST(the_delay_doubles_up_to_a_limit_and_is_reset_after_a_calm_period)
{
    static const time_ms waits_s[] = { 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300 };
    struct resync resync = { 0 };
    time_ms now_ms = 1;
    for (size_t i = 0; i < COUNT_OF(waits_s); i++) {
        ck_assert_int_eq(resync_plan(&resync, now_ms), waits_s[i] * 1000);
        /* The delay before the next resync is reset after a calm period. A long full sync must not
         * count as such a period. */
        now_ms = resync.due_ms + RESYNC_CALM_MS;
        resync_done(&resync, now_ms);
        now_ms += RESYNC_CALM_MS - 1;
    }
    ck_assert_int_eq(resync_plan(&resync, now_ms + 1), RESYNC_DELAY_FIRST_MS);
}
