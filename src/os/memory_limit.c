/* The memory limit of the process's control group, for cgroup v1 and v2.
 *
 * /proc/self/cgroup names the group, with one line per hierarchy:
 *
 *   0::/system.slice/eir.service     version 2: memory.max and memory.high
 *   4:memory:/docker/3f2a            version 1: memory.limit_in_bytes
 *
 * The limits of all parent groups apply too. Inside a container the path may be the host's, while
 * the container's own group is mounted as the root. Then only the root has a limit file, and it is
 * the right one. So a missing file means no limit. */
#include "os/memory_limit.h"

#include "base/number.h"
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PATH_SIZE 4096
#define TEXT_SIZE (4 * PATH_SIZE) /* a dozen hierarchies, of which few have long names */

/* The result is zero-terminated, and empty if the file does not exist. */
static void read_text(const char *path, char *text, size_t capacity)
{
    size_t size = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    while (fd >= 0 && size < capacity - 1) {
        ssize_t got = read(fd, text + size, capacity - 1 - size);
        if (got <= 0) break;
        size += (size_t)got;
    }
    if (fd >= 0) close(fd);
    text[size] = '\0';
}

/* "max", an empty file and 0 mean no limit. Version 1 writes a number near 2^63 instead, which
 * exceeds any machine's memory. */
static size_t limit_in(const char *path, size_t limit)
{
    char text[64];
    uint64_t value;
    read_text(path, text, sizeof(text));
    bool is_limit = number_parse_unsigned(bytes_trim(bytes_text(text)), &value) && value > 0;
    return is_limit ? MIN(limit, (size_t)value) : limit;
}

/* The lowest limit of the group and all its parents. */
static size_t limit_along(const char *mount, const char *group, const char *file, size_t limit)
{
    char path[PATH_SIZE];
    char name[PATH_SIZE + 64];
    int size = snprintf(path, sizeof(path), "%s%s", mount, group);
    if (size < 0 || (size_t)size >= sizeof(path)) return limit;
    char *last;
    do {
        snprintf(name, sizeof(name), "%s/%s", path, file);
        limit = limit_in(name, limit);
        last = strrchr(path + strlen(mount), '/');
        if (last != NULL) *last = '\0';
    } while (last != NULL);
    return limit;
}

/* Whether "memory" is in a list of controllers such as "cpu,memory". */
static bool has_memory(const char *names)
{
    char list[256];
    snprintf(list, sizeof(list), ",%s,", names);
    return strstr(list, ",memory,") != NULL;
}

size_t memory_limit(const char *root, size_t installed)
{
    char path[PATH_SIZE];
    char text[TEXT_SIZE];
    char mount[PATH_SIZE];
    size_t limit = installed;
    snprintf(path, sizeof(path), "%s/proc/self/cgroup", root);
    read_text(path, text, sizeof(text));
    char *rest = text;
    char *line;
    while ((line = strsep(&rest, "\n")) != NULL) {
        (void)strsep(&line, ":"); /* the number of the hierarchy */
        const char *names = strsep(&line, ":");
        if (line == NULL) continue;
        bool is_v2 = names[0] == '\0';
        if (!is_v2 && !has_memory(names)) continue;
        snprintf(mount, sizeof(mount), "%s/sys/fs/cgroup%s", root, is_v2 ? "" : "/memory");
        limit = limit_along(mount, line, is_v2 ? "memory.max" : "memory.limit_in_bytes", limit);
        /* Above memory.high the process is not killed, but throttled almost to a halt. */
        if (is_v2) limit = limit_along(mount, line, "memory.high", limit);
    }
    return limit;
}
