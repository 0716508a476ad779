/* Tests alarms in an event loop. */
#include "os/alarm.h"

#include "lib/unit.h"
#include "os/clock.h"
#include "os/loop.h"

#define TAG 7

/* Waits for the next alarm, however late a busy machine makes it. */
static void wait_for_alarm(struct loop *loop)
{
    struct loop_event events[64];
    size_t count = 0;
    for (int tries = 0; tries < 300 && count == 0; tries++)
        count = loop_wait(loop, 100, events, COUNT_OF(events));
    ck_assert_uint_eq(count, 1);
    ck_assert_int_eq(events[0].type, LOOP_RECEIVED);
    ck_assert_uint_eq(events[0].tag, TAG);
}

TEST(it_wakes_a_loop_each_time_and_never_early)
{
    struct loop *loop = loop_create(LOOP_EPOLL);
    loop_handle handle;
    int fd;
    ck_assert_int_eq(alarm_create(&fd), ERR_NONE);
    ck_assert_int_eq(loop_adopt(loop, fd, TAG, &handle), ERR_NONE);
    for (int i = 0; i < 5; i++) {
        uint64_t at_ns = clock_ticks() + 300000;
        /* Set the alarm an hour ahead first, to show that a second alarm_set replaces the first. */
        alarm_set(fd, at_ns + 3600000000000u);
        alarm_set(fd, at_ns);
        wait_for_alarm(loop);
        ck_assert_uint_ge(clock_ticks(), at_ns);
    }
    alarm_set(fd, clock_ticks() - 1); /* set the alarm for a time in the past */
    wait_for_alarm(loop);
    loop_destroy(loop);
}
