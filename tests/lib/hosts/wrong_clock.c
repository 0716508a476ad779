/* Preloaded into a server, this adds WRONG_CLOCK_S seconds to its wall clock. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t id, struct timespec *now)
{
    if (syscall(SYS_clock_gettime, id, now) != 0) return -1;
    const char *seconds = getenv("WRONG_CLOCK_S");
    if (id == CLOCK_REALTIME && seconds != NULL) now->tv_sec += strtol(seconds, NULL, 10);
    return 0;
}
