/* Private directories, their locks, and moving finished files into them. */
#include "os/directory.h"

#include "base/memory.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static enum err create_one(const char *path)
{
    struct stat about;
    if (mkdir(path, 0700) == 0) return ERR_NONE;
    enum err err = err_from_errno(errno);
    return stat(path, &about) == 0 && S_ISDIR(about.st_mode) ? ERR_NONE : err;
}

enum err directory_create_private(const char *path)
{
    char *copy = memory_copy_text(path);
    enum err err = ERR_NONE;
    for (char *at = copy; !err && *at != '\0'; at++) {
        if (*at != '/' || at == copy) continue;
        *at = '\0';
        err = create_one(copy);
        *at = '/';
    }
    memory_free(copy);
    return err ? err : create_one(path);
}

enum err directory_remove(const char *path)
{
    if (rmdir(path) == 0) return ERR_NONE;
    return errno == ENOTEMPTY ? ERR_EXISTS : err_from_errno(errno);
}

bool directory_is_real(const char *path)
{
    struct stat about;
    return lstat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

enum err directory_lock(const char *path, int *lock)
{
    *lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*lock < 0) return err_from_errno(errno);
    if (flock(*lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return ERR_NONE;
    close(*lock);
    *lock = -1;
    return ERR_LOCKED;
}

void directory_unlock(int lock)
{
    if (lock >= 0) close(lock);
}

enum err directory_publish(const char *from, const char *spare, const char *to)
{
    (void)unlink(spare);
    return rename(link(from, spare) == 0 ? spare : from, to) < 0 ? err_from_errno(errno) : ERR_NONE;
}
