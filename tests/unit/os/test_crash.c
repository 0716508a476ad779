/* Tests how a crashing process dies, even if its report fails. Each crash runs in its own
 * process. */
#include "lib/unit.h"
#include "os/crash.h"

#include <signal.h>
#include <stdlib.h>

static bool yes(void *context)
{
    (void)context;
    return true;
}

static void crash_again(void *context)
{
    (void)context;
    abort();
}

/* Simulates a crash report that blocks on a lock, by raising the signal of the report's timeout. */
static void hang(void *context)
{
    (void)context;
    for (;;) raise(SIGALRM);
}

static void nothing(void *context)
{
    (void)context;
}

static void watch(void (*write_state)(void *context))
{
    static struct crash_watcher watcher = { .program = "a test", .log_path = "/dev/null" };
    watcher.is_wanted = yes;
    watcher.write_state = write_state;
    crash_watch(&watcher);
}

TEST_SIGNAL(a_crash_kills_by_its_signal, SIGFPE)
{
    watch(nothing);
    raise(SIGFPE);
}

TEST_SIGNAL(a_report_that_crashes_hides_no_crash, SIGFPE)
{
    watch(crash_again);
    raise(SIGFPE);
}

TEST_SIGNAL(a_report_that_hangs_comes_to_an_end, SIGFPE)
{
    watch(hang);
    raise(SIGFPE);
}

/* Recurses until the stack overflows. The crash report runs on a separate stack. */
static int fall(volatile int depth)
{
    volatile char room[4096];
    room[depth % 4096] = 1;
    return depth < 0 ? 0 : fall(depth + 1) + room[depth % 4096];
}

TEST_SIGNAL(a_full_stack_is_a_crash_like_others, SIGSEGV)
{
    watch(nothing);
    ck_assert_int_eq(fall(1), 0);
}
