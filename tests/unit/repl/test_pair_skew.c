/* Tests that the age of a standby's copy shows a lag, and not what the sites' clocks do. */
#include "lib/unit.h"
#include "repl/pair_skew.h"

#define HOUR_MS 3600000

/* A heartbeat comes every half second. After the first hour, the clocks are set by these amounts,
 * and the link begins to lag. The standby's clock also runs fast all the time. */
static const struct {
    time_ms own_step_ms, other_step_ms, lag_ms;
    int drift_ppm;
} rows[] = {
    { 0, 0, 0, 0 },      { 600000, 0, 0, 0 },  { -600000, 0, 0, 0 },
    { 0, 600000, 0, 0 }, { 0, -600000, 0, 0 }, { 0, 0, 0, 400 },
    { 0, 0, 0, -400 },   { 0, 0, 30000, 0 },   { 600000, 0, 30000, 0 },
};

TEST_LOOP(the_age_is_the_lag_whatever_the_clocks_do, 0, COUNT_OF(rows))
{
    time_ms start_ms = 1800000000000, age_ms = 0;
    struct pair_skew skew;
    pair_skew_init(&skew, 1, start_ms + 90000, start_ms);
    for (time_ms now_ms = 500; now_ms < HOUR_MS + 120000; now_ms += 500) {
        bool is_late = now_ms > HOUR_MS;
        time_ms own_ms = now_ms + now_ms * rows[_i].drift_ppm / 1000000;
        time_ms wall_ms = start_ms + 90000 + own_ms + (is_late ? rows[_i].own_step_ms : 0);
        time_ms other_ms = start_ms + now_ms;
        if (is_late)
            other_ms += rows[_i].other_step_ms - MIN(rows[_i].lag_ms, (now_ms - HOUR_MS) / 2);
        pair_skew_update(&skew, own_ms, wall_ms, other_ms);
        age_ms = wall_ms - skew.ahead_ms - other_ms;
    }
    ck_assert_int_le(age_ms, rows[_i].lag_ms + 10);
    ck_assert_int_ge(age_ms, rows[_i].lag_ms - 100);
}
