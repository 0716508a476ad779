/* An LD_PRELOAD library that makes fdatasync of incremental AOF files slow or failing, as the test
 * decides. It does not really sync them, so the host's disk has no influence. It can also make
 * their writes hang. See slow_disk.py. */
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define STEP_US 10000 /* a long sync ends early if the test lowers the delay */

/* The slow disk's settings and counters, which the test shares through a mapped file. */
static volatile struct {
    int64_t delay_us;
    int64_t failures;    /* how many more syncs are to fail */
    int64_t synced_size; /* the file's size when the last completed sync began */
    int64_t holds_writes;
    int64_t held_writes; /* how many writes have been blocked so far */
} *knobs;

__attribute__((constructor)) static void map_knobs(void)
{
    const char *path = getenv("SLOW_DISK");
    int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    knobs = mmap(NULL, sizeof(*knobs), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (knobs == MAP_FAILED) abort();
    close(fd);
}

static bool is_increment(int fd)
{
    char link[64];
    char path[4096] = "";
    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof(path) - 1) >= 0 && strstr(path, ".incr") != NULL;
}

ssize_t write(int fd, const void *data, size_t size)
{
    if (knobs != NULL && knobs->holds_writes && is_increment(fd)) {
        knobs->held_writes++;
        while (knobs->holds_writes)
            nanosleep(&(struct timespec){ .tv_nsec = 1000L * STEP_US }, NULL);
    }
    return syscall(SYS_write, fd, data, size);
}

int fdatasync(int fd)
{
    struct stat about;
    if (!is_increment(fd) || fstat(fd, &about) < 0) return (int)syscall(SYS_fdatasync, fd);
    for (int64_t done_us = 0, left_us; (left_us = knobs->delay_us - done_us) > 0;
         done_us += STEP_US)
        nanosleep(&(struct timespec){ .tv_nsec = 1000 * (left_us < STEP_US ? left_us : STEP_US) },
                  NULL);
    if (knobs->failures > 0) {
        knobs->failures--;
        errno = EIO;
        return -1;
    }
    knobs->synced_size = about.st_size;
    return 0;
}
