/* Small files beside the data: log, pid file, standard input. */
#include "os/append.h"

#include "base/buffer.h"
#include "base/memory.h"
#include "os/directory.h"
#include "os/process.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINKS_MAX 40 /* that Linux follows in one name */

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

void os_spare_take(struct os_spare *spare)
{
    if (spare == NULL || atomic_load(&spare->fd) > 0) return;
    int fd = open("/", O_PATH | O_CLOEXEC);
    int none = 0;
    if (fd == 0 || (fd > 0 && !atomic_compare_exchange_strong(&spare->fd, &none, fd))) close(fd);
}

void os_spare_release(struct os_spare *spare)
{
    int fd = spare != NULL ? atomic_exchange(&spare->fd, 0) : 0;
    if (fd > 0) close(fd);
}

/* Keeping the file itself open would also keep its blocks, after an operator has removed it from
 * a full disk. */
void os_append_line(const char *path, struct os_spare *spare, struct bytes line)
{
    if (path[0] == 0) {
        (void)!process_write_all(STDOUT_FILENO, line.data, line.size);
        return;
    }
    int fd = open_to_append(path);
    if (fd < 0 && (errno == EMFILE || errno == ENFILE)) {
        os_spare_release(spare);
        fd = open_to_append(path);
        if (fd < 0) os_tell_terminal(line); /* the limit is below the spare's number */
    }
    if (fd >= 0) {
        (void)!process_write_all(fd, line.data, line.size);
        close(fd);
    }
    os_spare_take(spare);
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
    /* With "/.", a parent that is a file fails as it does for open: with ENOTDIR. */
    char *parent = directory_parent(path);
    struct buffer directory = { 0 };
    buffer_printf(&directory, "%s/.%c", parent, '\0');
    const char *refusal = access(directory.data, W_OK | X_OK) == 0 ? NULL : strerror(errno);
    buffer_fini(&directory);
    memory_free(parent);
    return refusal;
}

/* Opening a link to a missing file creates that file. stat has found no loop among the links. */
static const char *missing_file_forecast(const char *path)
{
    char name[PATH_MAX], target[PATH_MAX];
    if (!bytes_to_text(bytes_text(path), name, sizeof(name))) return strerror(ENAMETOOLONG);
    for (int followed = 0; followed < LINKS_MAX; followed++) {
        ssize_t size = readlink(name, target, sizeof(target));
        if (size <= 0) break;
        const char *slash = target[0] == '/' ? NULL : strrchr(name, '/');
        size_t kept = slash != NULL ? (size_t)(slash + 1 - name) : 0;
        if (!bytes_to_text(bytes_of(target, (size_t)size), name + kept, sizeof(name) - kept))
            return strerror(ENAMETOOLONG);
    }
    return os_create_forecast(name);
}

const char *os_append_forecast(const char *path)
{
    struct stat status;
    if (stat(path, &status) < 0)
        return errno == ENOENT ? missing_file_forecast(path) : strerror(errno);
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
