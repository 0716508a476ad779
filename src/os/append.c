/* Small files beside the data: log, pid file, standard input. */
#include "os/append.h"

#include "base/buffer.h"
#include "os/process.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool write_to(const char *path, int flags, struct bytes content)
{
    int fd = open(path, flags | O_CLOEXEC, 0644);
    if (fd < 0) return false;
    enum err err = process_write_all(fd, content.data, content.size);
    close(fd);
    return err == ERR_NONE;
}

static int open_to_append(const char *path)
{
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
}

void os_append_line(const char *path, int kept, struct bytes line)
{
    int opened = path[0] != 0 ? open_to_append(path) : -1;
    /* In one step, since other threads and the crash handler may be writing to it. */
    if (opened >= 0 && kept > 0) (void)dup3(opened, kept, O_CLOEXEC);
    int fd = path[0] == 0 ? STDOUT_FILENO : opened >= 0 ? opened : kept;
    if (opened >= 0 || fd > 0) (void)!process_write_all(fd, line.data, line.size);
    if (opened >= 0) close(opened);
}

int os_append_keep(const char *path)
{
    int fd = path[0] != 0 ? open_to_append(path) : -1;
    if (fd < 0) return 0;
    int kept = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    close(fd);
    return MAX(kept, 0);
}

void os_append_release(int kept)
{
    if (kept > 0) close(kept);
}

void os_tell_terminal(struct bytes text)
{
    enum err err = process_write_all(STDERR_FILENO, text.data, text.size);
    (void)err;
}

bool os_write_file(const char *path, struct bytes content)
{
    return write_to(path, O_WRONLY | O_CREAT | O_TRUNC, content);
}

const char *os_append_refusal(const char *path)
{
    int fd = open_to_append(path);
    if (fd < 0) return strerror(errno);
    close(fd);
    return NULL;
}

const char *os_create_forecast(const char *path)
{
    const char *slash = strrchr(path, '/');
    struct buffer directory = { 0 };
    buffer_printf(&directory, "%.*s.", slash != NULL ? (int)(slash + 1 - path) : 0, path);
    buffer_append_byte(&directory, '\0');
    const char *refusal = access(directory.data, W_OK | X_OK) == 0 ? NULL : strerror(errno);
    buffer_fini(&directory);
    return refusal;
}

const char *os_append_forecast(const char *path)
{
    struct stat status;
    if (stat(path, &status) < 0)
        return errno == ENOENT ? os_create_forecast(path) : strerror(errno);
    if (S_ISDIR(status.st_mode)) return strerror(EISDIR);
    return access(path, W_OK) == 0 ? NULL : strerror(errno);
}

void os_remove_file(const char *path)
{
    int result = unlink(path);
    (void)result;
}

void os_read_input(struct buffer *into)
{
    for (;;) {
        char *room = buffer_reserve(into, 4096);
        ssize_t got = read(STDIN_FILENO, room, 4096);
        if (got <= 0) return;
        into->size += (size_t)got;
    }
}
