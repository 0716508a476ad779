/* Tests how a crashing process dies, even if its report fails. Each crash runs in its own
 * process. */
#include "os/crash.h"

#include <check.h>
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

/* Simulates the report's timeout, which fires when it blocks on a lock. */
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

START_TEST(a_crash_kills_by_its_signal)
{
    watch(nothing);
    raise(SIGFPE);
}
END_TEST

START_TEST(a_report_that_crashes_hides_no_crash)
{
    watch(crash_again);
    raise(SIGFPE);
}
END_TEST

START_TEST(a_report_that_hangs_comes_to_an_end)
{
    watch(hang);
    raise(SIGFPE);
}
END_TEST

/* Deeper than any stack; the report has one of its own. */
static int fall(volatile int depth)
{
    volatile char room[4096];
    room[depth % 4096] = 1;
    return depth < 0 ? 0 : fall(depth + 1) + room[depth % 4096];
}

START_TEST(a_full_stack_is_a_crash_like_others)
{
    watch(nothing);
    ck_assert_int_eq(fall(1), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("crash");
    TCase *tcase = tcase_create("crash");
    tcase_add_test_raise_signal(tcase, a_crash_kills_by_its_signal, SIGFPE);
    tcase_add_test_raise_signal(tcase, a_report_that_crashes_hides_no_crash, SIGFPE);
    tcase_add_test_raise_signal(tcase, a_report_that_hangs_comes_to_an_end, SIGFPE);
    tcase_add_test_raise_signal(tcase, a_full_stack_is_a_crash_like_others, SIGSEGV);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
