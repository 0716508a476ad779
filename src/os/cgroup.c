/* The walk through the control groups of the process.
 *
 * /proc/self/cgroup names the group, with one line per hierarchy:
 *
 *   0::/system.slice/eir.service     version 2: all controllers, in /sys/fs/cgroup
 *   4:memory:/docker/3f2a            version 1: these controllers, in /sys/fs/cgroup/memory
 *
 * The limits of all parent groups apply too. Inside a container the path may be the host's, while
 * the container's own group is mounted as the root. Then only the root has a limit file, and it is
 * the right one. So a missing file means no limit. */
#include "os/cgroup.h"

#include "base/number.h"
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PATH_SIZE 4096
/* The buffer size for reading a file. It fits /proc/self/cgroup, which has a dozen lines, few of
 * them long. */
#define TEXT_SIZE (4 * PATH_SIZE)

/* Reads a file into `text`, zero-terminated. The text is empty if the file does not exist. */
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

uint64_t cgroup_number(const char *directory, const char *file, size_t index, size_t count)
{
    char path[PATH_SIZE + 64];
    char text[64];
    snprintf(path, sizeof(path), "%s/%s", directory, file);
    read_text(path, text, sizeof(text));
    uint64_t value = 0;
    size_t seen = 0;
    char *rest = text;
    const char *word;
    while ((word = strsep(&rest, " \n")) != NULL) {
        if (word[0] == '\0') continue;
        if (seen++ == index && !number_parse_unsigned(bytes_text(word), &value)) value = 0;
    }
    return seen == count && value > 0 ? value : CGROUP_NO_LIMIT;
}

/* Returns the lowest limit that `limit_of` reads from the cgroup or any of its ancestors. */
static uint64_t limit_along(const char *mount, const char *group, bool is_v2,
                            cgroup_limit_fn *limit_of)
{
    char path[PATH_SIZE];
    uint64_t lowest = CGROUP_NO_LIMIT;
    int size = snprintf(path, sizeof(path), "%s%s", mount, group);
    if (size < 0 || (size_t)size >= sizeof(path)) return lowest;
    char *last;
    do {
        uint64_t limit = limit_of(path, is_v2);
        lowest = MIN(lowest, limit);
        last = strrchr(path + strlen(mount), '/');
        if (last != NULL) *last = '\0';
    } while (last != NULL);
    return lowest;
}

/* `names` is a list of controllers such as "cpu,memory". */
static bool has_controller(char *names, const char *controller)
{
    const char *name;
    while ((name = strsep(&names, ",")) != NULL)
        if (strcmp(name, controller) == 0) return true;
    return false;
}

uint64_t cgroup_lowest_limit(const char *root, const char *controller, cgroup_limit_fn *limit_of)
{
    char path[PATH_SIZE];
    char text[TEXT_SIZE];
    char mount[PATH_SIZE];
    uint64_t lowest = CGROUP_NO_LIMIT;
    snprintf(path, sizeof(path), "%s/proc/self/cgroup", root);
    read_text(path, text, sizeof(text));
    char *rest = text;
    char *line;
    while ((line = strsep(&rest, "\n")) != NULL) {
        (void)strsep(&line, ":"); /* skip the first field, the cgroup hierarchy's id */
        char *names = strsep(&line, ":");
        if (line == NULL) continue;
        bool is_v2 = names[0] == '\0';
        if (!is_v2 && !has_controller(names, controller)) continue;
        /* In cgroup v1 the controller's name always works as the directory: controllers that share
         * a hierarchy, as "cpu,cpuacct" do, each have a symlink to the shared directory. */
        snprintf(mount, sizeof(mount), "%s/sys/fs/cgroup/%s", root, is_v2 ? "" : controller);
        uint64_t limit = limit_along(mount, line, is_v2, limit_of);
        lowest = MIN(lowest, limit);
    }
    return lowest;
}
