/* Tests getting entropy and CPU time when a seccomp filter refuses the system calls for them. */
#include "lib/unit.h"
#include "os/clock.h"
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

static bool refuse(unsigned call)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = { .len = COUNT_OF(steps), .filter = steps };
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
}

struct readings {
    bool is_filtered;
    uint64_t first, second;
    time_us user_us, system_us;
};

/* Runs on its own thread, because a seccomp filter cannot be removed, but ends with its thread. */
static void *read_filtered(void *context)
{
    struct readings *readings = context;
    readings->is_filtered = refuse(SYS_getrandom) && refuse(SYS_getrusage);
    readings->first = clock_entropy();
    readings->second = clock_entropy();
    clock_cpu(false, &readings->user_us, &readings->system_us);
    return NULL;
}

TEST(a_sandbox_that_refuses_getrandom_and_getrusage_ends_no_process)
{
    struct readings readings = { .user_us = -1 };
    pthread_t thread;
    ck_assert_int_eq(pthread_create(&thread, NULL, read_filtered, &readings), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_uint_ne(readings.first, readings.second);
    if (readings.is_filtered)
        ck_assert_int_eq(readings.user_us, 0);
    else
        puts("skipped: no filters can be set here");
}
