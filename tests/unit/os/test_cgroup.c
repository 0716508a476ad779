/* Tests cgroup limits of memory and CPU, in directories that imitate those of a container. */
#include "os/cgroup.h"

#include "lib/unit.h"
#include "os/append.h"
#include "os/cpu_limit.h"
#include "os/memory_limit.h"
#include "os/probe.h"
#include <ftw.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define INSTALLED ((size_t)(16 * GIB))

static char root[256];

/* Writes a file below `root`, and creates its parent directories. */
static void put(const char *name, const char *content)
{
    char path[1024];
    snprintf(path, sizeof(path), "%s%s", root, name);
    for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')) != NULL; at++) {
        *at = '\0';
        mkdir(path, 0700);
        *at = '/';
    }
    ck_assert(os_write_file(path, bytes_text(content)));
}

static void set_up(void)
{
    ck_assert_int_eq(probe_make_directory(root, sizeof(root)), ERR_NONE);
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)status, (void)type, (void)place;
    return remove(path);
}

static void tear_down(void)
{
    nftw(root, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

TEST_FIXTURE(set_up, tear_down);

TEST(without_groups_the_machine_is_the_limit)
{
    ck_assert_uint_eq(memory_limit(root, INSTALLED), INSTALLED);
    put("/proc/self/cgroup", "0::/\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), INSTALLED);
    put("/proc/self/cgroup", "nonsense\n1:\n::\n\n2:memory");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), INSTALLED);
}

TEST(the_tightest_group_above_counts)
{
    put("/proc/self/cgroup", "0::/pods/eir/main\n");
    put("/sys/fs/cgroup/pods/eir/main/memory.max", "max\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), INSTALLED);
    put("/sys/fs/cgroup/pods/memory.max", "2147483648\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 2 * GIB);
    put("/sys/fs/cgroup/pods/eir/memory.max", "1073741824\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 1 * GIB);
    put("/sys/fs/cgroup/pods/eir/main/memory.max", "3221225472\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 1 * GIB);
}

TEST(the_limit_that_throttles_counts_too)
{
    put("/proc/self/cgroup", "0::/system.slice/eir.service\n");
    put("/sys/fs/cgroup/system.slice/eir.service/memory.max", "2147483648\n");
    put("/sys/fs/cgroup/system.slice/eir.service/memory.high", "max\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 2 * GIB);
    put("/sys/fs/cgroup/system.slice/memory.high", "1073741824\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 1 * GIB);
}

TEST(a_container_sees_its_group_as_the_root)
{
    put("/proc/self/cgroup", "0::/docker/of-the-host\n");
    put("/sys/fs/cgroup/memory.max", "536870912\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 512 * MIB);
    put("/proc/self/cgroup", "0::/../../elsewhere\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 512 * MIB);
}

TEST(the_first_version_has_a_hierarchy_of_memory)
{
    put("/proc/self/cgroup", "9:cpu,cpuacct:/a\n4:hugetlb,memory:/docker/a\n0::/\n");
    put("/sys/fs/cgroup/cpu,cpuacct/a/memory.limit_in_bytes", "1000000\n");
    put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), INSTALLED);
    put("/sys/fs/cgroup/memory/docker/a/memory.limit_in_bytes", "805306368\n");
    ck_assert_uint_eq(memory_limit(root, INSTALLED), 768 * MIB);
}

TEST(what_cannot_be_a_limit_is_none)
{
    static const char *const texts[] = { "",        "0\n",
                                         "-1\n",    "99999999999999999999999\n",
                                         "12 mb\n", "18446744073709551615\n" };
    put("/proc/self/cgroup", "0::/\n");
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        put("/sys/fs/cgroup/memory.max", texts[i]);
        ck_assert_uint_eq(memory_limit(root, INSTALLED), INSTALLED);
    }
}

/* Returns the expected result of cpu_limit() under a cgroup quota of `quota` CPUs: the quota, or
 * the number of CPUs available to this process if that is lower. */
static unsigned allowed_of(unsigned quota)
{
    cpu_set_t set;
    ck_assert_int_eq(sched_getaffinity(0, sizeof(set), &set), 0);
    return MIN((unsigned)CPU_COUNT(&set), quota);
}

TEST(the_affinity_limits_the_cpus)
{
    ck_assert_uint_eq(cpu_limit(root), allowed_of(CPU_SETSIZE));
    put("/proc/self/cgroup", "0::/\n");
    put("/sys/fs/cgroup/cpu.max", "400000 100000\n");
    cpu_set_t before;
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    ck_assert_int_eq(sched_getaffinity(0, sizeof(before), &before), 0);
    ck_assert_int_eq(sched_setaffinity(0, sizeof(one), &one), 0);
    ck_assert_uint_eq(cpu_limit(root), 1);
    ck_assert_int_eq(sched_setaffinity(0, sizeof(before), &before), 0);
}

TEST(the_tightest_quota_counts_rounded_down)
{
    put("/proc/self/cgroup", "0::/pods/eir\n");
    put("/sys/fs/cgroup/pods/eir/cpu.max", "100000 50000\n");
    ck_assert_uint_eq(cpu_limit(root), allowed_of(2));
    put("/sys/fs/cgroup/pods/cpu.max", "199999 100000\n");
    ck_assert_uint_eq(cpu_limit(root), 1);
    put("/sys/fs/cgroup/pods/cpu.max", "10000 100000\n");
    ck_assert_uint_eq(cpu_limit(root), 1);
}

TEST(the_first_version_has_a_hierarchy_of_cpu)
{
    put("/proc/self/cgroup", "9:cpu,cpuacct:/docker/a\n4:cpuset:/b\n0::/\n");
    put("/sys/fs/cgroup/cpu/b/cpu.cfs_quota_us", "100000\n");
    put("/sys/fs/cgroup/cpu/b/cpu.cfs_period_us", "100000\n");
    put("/sys/fs/cgroup/cpu/docker/cpu.cfs_quota_us", "-1\n");
    put("/sys/fs/cgroup/cpu/docker/cpu.cfs_period_us", "100000\n");
    ck_assert_uint_eq(cpu_limit(root), allowed_of(CPU_SETSIZE));
    put("/sys/fs/cgroup/cpu/docker/cpu.cfs_quota_us", "150000\n");
    ck_assert_uint_eq(cpu_limit(root), 1);
}

TEST(what_cannot_be_a_quota_is_none)
{
    static const char *const texts[] = { "",        "max 100000\n", "100000\n", "100000 0\n",
                                         "1 max\n", "0 100000\n",   "1 1 1\n" };
    put("/proc/self/cgroup", "0::/\n");
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        put("/sys/fs/cgroup/cpu.max", texts[i]);
        ck_assert_uint_eq(cpu_limit(root), allowed_of(CPU_SETSIZE));
    }
}
