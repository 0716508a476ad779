/* Private directories, their locks, and moving finished files into them. */
#include "os/directory.h"

#include "base/bytes.h"
#include "base/memory.h"
#include <dirent.h>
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

#define TREE_DEPTH_MAX 64

/* Removes a file or a directory tree. It descends by descriptors and not by paths, so that swapping
 * a directory for a symbolic link meanwhile cannot make it delete files outside the tree. */
static enum err remove_entry(int parent, const char *name, const dev_t *device, unsigned depth)
{
    struct stat about;
    if (depth > TREE_DEPTH_MAX) return ERR_TOO_LARGE;
    if (unlinkat(parent, name, 0) == 0 || errno == ENOENT) return ERR_NONE;
    enum err err = err_from_errno(errno);
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return err;
    /* Try rmdir before emptying the directory, to detect a mount point: only rmdir recognizes a
     * bind mount from the same file system. */
    bool is_gone = unlinkat(parent, name, AT_REMOVEDIR) == 0;
    bool is_mounted = !is_gone && errno == EBUSY;
    is_mounted |= fstat(fd, &about) < 0 || (device != NULL && about.st_dev != *device);
    DIR *entries = is_gone || is_mounted ? NULL : fdopendir(fd);
    if (entries == NULL) {
        close(fd);
        return is_gone ? ERR_NONE : ERR_BUSY;
    }
    err = ERR_NONE;
    for (const struct dirent *entry; !err && (entry = readdir(entries)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            err = remove_entry(fd, entry->d_name, &about.st_dev, depth + 1);
    closedir(entries);
    if (!err && unlinkat(parent, name, AT_REMOVEDIR) < 0) err = err_from_errno(errno);
    return err;
}

enum err directory_remove_tree(const char *path)
{
    return remove_entry(AT_FDCWD, path, NULL, 0);
}

char *directory_parent(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL) return memory_copy_text(".");
    return bytes_copy_text(bytes_of(path, slash == path ? 1 : (size_t)(slash - path)));
}

bool directory_has_entry(const char *path)
{
    struct stat about;
    return lstat(path, &about) == 0;
}

bool directory_is_other(const char *path, const char *other)
{
    struct stat a, b;
    return stat(path, &a) == 0 && stat(other, &b) == 0 &&
           (a.st_dev != b.st_dev || a.st_ino != b.st_ino);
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
