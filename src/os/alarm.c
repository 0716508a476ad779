/* Alarms, implemented as timerfds. Unlike the timeouts of epoll and poll, they are not delayed by
 * the timer slack, which is 50 us by default and so longer than a request takes. */
#include "os/alarm.h"

#include "base/ensure.h"
#include <errno.h>
#include <sys/timerfd.h>

enum err alarm_create(int *fd)
{
    *fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    return *fd < 0 ? err_from_errno(errno) : ERR_NONE;
}

void alarm_set(int fd, uint64_t at_ns)
{
    struct itimerspec at = { .it_value = { .tv_sec = (time_t)(at_ns / 1000000000u),
                                           .tv_nsec = (long)(at_ns % 1000000000u) } };
    int result = timerfd_settime(fd, TFD_TIMER_ABSTIME, &at, NULL);
    ensure(result == 0);
}
