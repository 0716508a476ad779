/* The real disk: plain system calls, errors mapped to `enum err`, directories synced on rename.
 *
 * Locks are flock(2) locks: they belong to the open file, and go with it or its process. */
#include "os/disk.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "os/directory.h"
#include "os/orphans.h"
#include "os/owner.h"
#include "os/pipe_file.h"
#include "os/process.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FILE_MAGIC 0x66696c65u
/* Address, offset and size of a direct read are multiples of this, which suits any block size. */
#define DIRECT_SIZE (256 * KIB)

struct os_file {
    struct file file;
    unsigned magic;
    int fd;
};

static struct os_file *os_file_of(struct file *file)
{
    struct os_file *os_file = (struct os_file *)file;
    ensure(os_file->magic == FILE_MAGIC);
    return os_file;
}

static enum err os_file_append(struct file *file, struct bytes bytes)
{
    int fd = os_file_of(file)->fd;
    while (bytes.size > 0) {
        ssize_t written = write(fd, bytes.data, bytes.size);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return err_from_errno(errno);
        bytes = bytes_from(bytes, (size_t)written);
    }
    return ERR_NONE;
}

static enum err os_file_read(struct file *file, uint64_t offset, char *into, size_t capacity,
                             size_t *got)
{
    ssize_t count;
    do count = pread(os_file_of(file)->fd, into, capacity, (off_t)offset);
    while (count < 0 && errno == EINTR);
    *got = count > 0 ? (size_t)count : 0;
    return count < 0 ? err_from_errno(errno) : ERR_NONE;
}

static enum err os_file_truncate(struct file *file, uint64_t size)
{
    return ftruncate(os_file_of(file)->fd, (off_t)size) < 0 ? err_from_errno(errno) : ERR_NONE;
}

static enum err os_file_allocate(struct file *file, uint64_t size)
{
    return fallocate(os_file_of(file)->fd, 0, 0, (off_t)size) < 0 ? err_from_errno(errno)
                                                                  : ERR_NONE;
}

static enum err os_file_size(struct file *file, uint64_t *size)
{
    struct stat about;
    if (fstat(os_file_of(file)->fd, &about) < 0) return err_from_errno(errno);
    *size = (uint64_t)about.st_size;
    return ERR_NONE;
}

static enum err os_file_sync(struct file *file)
{
    return fdatasync(os_file_of(file)->fd) < 0 ? err_from_errno(errno) : ERR_NONE;
}

/* Without the flags that wait: those would take an error away from the next sync. */
static void os_file_write_out(struct file *file)
{
    (void)sync_file_range(os_file_of(file)->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
}

static void os_file_uncache(struct file *file, uint64_t size)
{
    (void)posix_fadvise(os_file_of(file)->fd, 0, (off_t)size, POSIX_FADV_DONTNEED);
}

static int64_t os_file_modified_ns(struct file *file)
{
    struct stat about;
    if (fstat(os_file_of(file)->fd, &about) < 0) return 0;
    if (about.st_mtim.tv_sec < 0 || about.st_mtim.tv_sec >= INT64_MAX / 1000000000) return 0;
    return (int64_t)about.st_mtim.tv_sec * 1000000000 + about.st_mtim.tv_nsec;
}

static bool os_file_has_name(struct file *file, const char *name)
{
    struct stat own;
    struct stat named;
    if (fstat(os_file_of(file)->fd, &own) < 0) return errno != ESTALE;
    if (stat(name, &named) < 0) return errno != ENOENT;
    return own.st_dev == named.st_dev && own.st_ino == named.st_ino;
}

/* Like pread, but from the disk. It leaves the page cache as it is. */
static ssize_t read_direct(int fd, char *into, uint64_t offset)
{
    int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT) < 0) return -1;
    ssize_t count = pread(fd, into, DIRECT_SIZE, (off_t)offset);
    int cause = errno;
    (void)fcntl(fd, F_SETFL, flags);
    errno = cause;
    return count;
}

/* A file system that has no direct reads is trusted. */
static bool os_file_has_lost_writes(struct file *file, uint64_t from)
{
    int fd = os_file_of(file)->fd;
    char *stored = memory_alloc_aligned(2 * DIRECT_SIZE, DIRECT_SIZE);
    char *cached = stored + DIRECT_SIZE;
    bool differs = false;
    ssize_t count = DIRECT_SIZE;
    for (uint64_t at = from - from % DIRECT_SIZE; count == DIRECT_SIZE && !differs;
         at += DIRECT_SIZE) {
        count = read_direct(fd, stored, at);
        if (count < 0)
            differs = errno == EIO;
        else
            differs = pread(fd, cached, DIRECT_SIZE, (off_t)at) != count ||
                      memcmp(stored, cached, (size_t)count) != 0;
    }
    memory_free_aligned(stored, 2 * DIRECT_SIZE, DIRECT_SIZE);
    return differs;
}

static void os_file_close(struct file *file)
{
    struct os_file *os_file = os_file_of(file);
    if (os_file->fd >= 0) close(os_file->fd);
    os_file->magic = 0;
    memory_free(os_file);
}

static const struct file_ops os_file_ops = {
    .append = os_file_append,
    .read = os_file_read,
    .truncate = os_file_truncate,
    .allocate = os_file_allocate,
    .size = os_file_size,
    .sync = os_file_sync,
    .write_out = os_file_write_out,
    .uncache = os_file_uncache,
    .modified_ns = os_file_modified_ns,
    .has_name = os_file_has_name,
    .has_lost_writes = os_file_has_lost_writes,
    .close = os_file_close,
};

static struct file *os_file_create(int fd)
{
    struct os_file *os_file = memory_alloc_zero(sizeof(*os_file));
    *os_file = (struct os_file){ .file.ops = &os_file_ops, .magic = FILE_MAGIC, .fd = fd };
    return &os_file->file;
}

bool os_disk_is_temporary(const char *name)
{
    const char *slash = strrchr(name, '/');
    const char *dot = strrchr(name, '.');
    return bytes_starts_with(bytes_text(slash != NULL ? slash + 1 : name), BYTES("temp-")) ||
           (dot != NULL && (strcmp(dot, ".tmp") == 0 || strcmp(dot, ".later") == 0));
}

static enum err open_pipe(const char *name, struct file **file)
{
    int fd;
    enum err err = pipe_file_read(name, &fd);
    if (!err) *file = os_file_create(fd);
    return err;
}

static enum err os_disk_open(struct disk *disk, const char *name, enum disk_mode mode,
                             struct file **file)
{
    (void)disk;
    static const int flags_of[] = {
        [DISK_READ] = O_RDONLY,
        [DISK_APPEND] = O_RDWR | O_CREAT | O_APPEND,
        [DISK_CREATE] = O_RDWR | O_CREAT | O_TRUNC | O_APPEND,
        [DISK_OVERWRITE] = O_WRONLY | O_NOFOLLOW,
    };
    if (pipe_file_was_read(name)) return ERR_CLOSED;
    if (mode == DISK_READ && pipe_file_is_pipe(name)) return open_pipe(name, file);
    int fd = open(name, flags_of[mode] | O_CLOEXEC, 0644);
    /* A run as root may have left it, and would otherwise block this name for good. */
    if (fd < 0 && errno == EACCES && mode == DISK_CREATE && os_disk_is_temporary(name)) {
        (void)unlink(name);
        fd = open(name, flags_of[mode] | O_CLOEXEC, 0644);
    }
    if (fd < 0) return err_from_errno(errno);
    struct stat about;
    if (fstat(fd, &about) == 0 && S_ISDIR(about.st_mode)) {
        close(fd);
        return ERR_DIRECTORY;
    }
    if (mode == DISK_CREATE) orphans_protect(fd, name);
    *file = os_file_create(fd);
    return ERR_NONE;
}

enum err os_disk_open_regular(const char *name, struct file **file)
{
    /* Without O_NONBLOCK, opening a named pipe would wait for a writer. */
    int fd = open(name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return errno == ELOOP ? ERR_INVALID : err_from_errno(errno);
    struct stat about;
    if (fstat(fd, &about) < 0 || !S_ISREG(about.st_mode)) {
        close(fd);
        return ERR_INVALID;
    }
    *file = os_file_create(fd);
    return ERR_NONE;
}

const char *os_disk_temporary_directory(void)
{
    const char *chosen = getenv("TMPDIR");
    if (chosen != NULL && chosen[0] != '\0') return chosen;
    return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

enum err os_disk_open_temporary(struct file **file)
{
    char name[PATH_MAX];
    int size = snprintf(name, sizeof(name), "%s/eir-XXXXXX", os_disk_temporary_directory());
    if (size < 0 || (size_t)size >= sizeof(name)) return ERR_TOO_LARGE;
    int fd = mkostemp(name, O_CLOEXEC);
    if (fd < 0) return err_from_errno(errno);
    (void)unlink(name);
    *file = os_file_create(fd);
    return ERR_NONE;
}

static bool take_permissions(int fd, const struct stat *model)
{
    struct stat own;
    if (fstat(fd, &own) < 0) return false;
    bool has_owner = own.st_uid == model->st_uid && own.st_gid == model->st_gid;
    /* A filter may kill for fchown. Writing in place keeps the owner without it. */
    if (!has_owner && (process_has_filter() || fchown(fd, model->st_uid, model->st_gid) < 0))
        return false;
    return own.st_mode == model->st_mode || fchmod(fd, model->st_mode & 07777) == 0;
}

/* Private from its first moment: who has opened a file keeps it, whatever its mode becomes. */
static enum err os_disk_create_like(struct disk *disk, const char *name, const char *model,
                                    struct file **file)
{
    struct stat about;
    if (model != NULL && pipe_file_was_read(model)) return ERR_CLOSED;
    bool has_model = model != NULL && lstat(model, &about) == 0;
    if (has_model && (!S_ISREG(about.st_mode) || about.st_nlink > 1)) return ERR_BUSY;
    (void)unlink(name); /* left by a crash */
    int fd = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return err_from_errno(errno);
    if (has_model && !take_permissions(fd, &about)) {
        close(fd);
        return ERR_PERMISSION;
    }
    *file = os_file_create(fd);
    return ERR_NONE;
}

/* A rename is durable only when the directory that holds the name is. */
static enum err sync_directory_of(const char *name)
{
    char *parent = directory_parent(name);
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int cause = errno;
    memory_free(parent);
    if (fd < 0) return err_from_errno(cause);
    /* Folders that are shared with another machine or system often cannot be synced at all: then
     * the name is as durable as it gets, and what was renamed is in its place. */
    bool is_failed = fsync(fd) < 0 && errno != EINVAL && errno != EBADF && errno != ENOTSUP;
    enum err err = is_failed ? err_from_errno(errno) : ERR_NONE;
    close(fd);
    return err;
}

/* What replaces a file is as open to others as the file was: a configuration with a password must
 * not become readable because it was rewritten. Where that fails the new file is as it is. */
static void keep_mode(const char *from, const char *to)
{
    struct stat now;
    if (stat(to, &now) < 0 || !S_ISREG(now.st_mode)) return;
    int ignored = chmod(from, now.st_mode & 07777);
    (void)ignored;
}

static enum err os_disk_rename(struct disk *disk, const char *from, const char *to, bool is_synced)
{
    (void)disk;
    keep_mode(from, to);
    if (rename(from, to) < 0) return err_from_errno(errno);
    return is_synced ? sync_directory_of(to) : ERR_NONE;
}

/* A file with a second link is somebody's copy, which must not be overwritten later. musl has no
 * wrapper for renameat2, and file systems such as NFS refuse the flag. */
static enum err os_disk_exchange(struct disk *disk, const char *from, const char *to)
{
    const unsigned exchange = 2; /* RENAME_EXCHANGE */
    struct stat about;
    keep_mode(from, to);
    if (lstat(to, &about) == 0 && S_ISREG(about.st_mode) && about.st_nlink == 1 &&
        syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, exchange) == 0)
        return sync_directory_of(to);
    return os_disk_rename(disk, from, to, true);
}

static enum err os_disk_remove(struct disk *disk, const char *name)
{
    (void)disk;
    return unlink(name) < 0 ? err_from_errno(errno) : ERR_NONE;
}

static enum err os_disk_list(struct disk *disk, const char *directory,
                             void (*visit)(void *context, const char *name), void *context)
{
    (void)disk;
    DIR *open_directory = opendir(directory);
    if (open_directory == NULL) return err_from_errno(errno);
    for (struct dirent *at; (at = readdir(open_directory)) != NULL;)
        if (strcmp(at->d_name, ".") != 0 && strcmp(at->d_name, "..") != 0)
            visit(context, at->d_name);
    closedir(open_directory);
    return ERR_NONE;
}

static enum err os_disk_make_directory(struct disk *disk, const char *name)
{
    (void)disk;
    return mkdir(name, 0755) < 0 ? err_from_errno(errno) : ERR_NONE;
}

/* NFS without its lock service says ENOLCK, and EBADF of a file that is open for reading only.
 * EPERM is the word of a system call filter. */
static bool means_no_locks(int errno_value)
{
    return errno_value == ENOLCK || errno_value == ENOSYS || errno_value == ENOTSUP ||
           errno_value == EINVAL || errno_value == EBADF || errno_value == EPERM;
}

/* By the kernel's list, which has only the processes that we can see. The device is left out: on
 * btrfs and overlays it is not the one that stat reports. */
static bool is_seen_locked(ino_t inode)
{
    FILE *locks = fopen("/proc/locks", "re");
    if (locks == NULL) return false;
    char wanted[32];
    char line[256];
    snprintf(wanted, sizeof(wanted), ":%llu ", (unsigned long long)inode);
    bool is_locked = false;
    while (!is_locked && fgets(line, sizeof(line), locks) != NULL)
        is_locked = strstr(line, wanted) != NULL;
    (void)fclose(locks);
    return is_locked;
}

/* A run as root may have left the file. Locking it takes no right to write; one that cannot even be
 * read is replaced. */
static enum err open_lock(const char *name, int *fd)
{
    *fd = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (*fd >= 0) return ERR_NONE;
    if (errno != EACCES) return err_from_errno(errno);
    *fd = open(name, O_RDONLY | O_CLOEXEC);
    if (*fd >= 0) return ERR_NONE;
    struct stat about;
    if (stat(name, &about) < 0) return ERR_PERMISSION;
    if (is_seen_locked(about.st_ino)) return ERR_LOCKED;
    if (unlink(name) < 0) {
        log_warning("Failed to read or replace the lock file %s: remove it", name);
        return ERR_PERMISSION;
    }
    log_warning("The lock file %s could not be read, and was replaced", name);
    *fd = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    return *fd < 0 ? err_from_errno(errno) : ERR_NONE;
}

static enum err os_disk_lock(struct disk *disk, const char *name, struct file **file)
{
    (void)disk;
    int fd;
    enum err err = open_lock(name, &fd);
    if (err) return err;
    /* Whatever the umask: the next server may be another user's. */
    struct stat about;
    if (fstat(fd, &about) == 0 && (about.st_mode & 0044) != 0044 && about.st_size == 0 &&
        about.st_nlink == 1)
        (void)fchmod(fd, (about.st_mode & 0777) | 0044);
    int refusal = flock(fd, LOCK_EX | LOCK_NB) < 0 ? errno : 0;
    if (means_no_locks(refusal)) {
        log_warning("Cannot lock %s (%s): make sure that no other server uses these files", name,
                    strerror(refusal));
    } else if (refusal != 0) {
        close(fd);
        return refusal == EACCES ? ERR_LOCKED : err_from_errno(refusal); /* SMB's word for it */
    }
    *file = os_file_create(fd);
    return ERR_NONE;
}

static enum err os_disk_sync_name(struct disk *disk, const char *name)
{
    (void)disk;
    return sync_directory_of(name);
}

/* File systems without a limit say that they have no blocks. */
static struct disk_room os_disk_room(struct disk *disk, const char *directory)
{
    (void)disk;
    struct statvfs about;
    if (statvfs(directory, &about) < 0 || about.f_blocks == 0) return DISK_ROOM_UNKNOWN;
    return (struct disk_room){ .free = (uint64_t)about.f_bavail * about.f_frsize,
                               .total = (uint64_t)about.f_blocks * about.f_frsize };
}

static const struct disk_ops os_disk_ops = {
    .open = os_disk_open,
    .create_like = os_disk_create_like,
    .rename = os_disk_rename,
    .exchange = os_disk_exchange,
    .remove = os_disk_remove,
    .list = os_disk_list,
    .make_directory = os_disk_make_directory,
    .lock = os_disk_lock,
    .sync_name = os_disk_sync_name,
    .room = os_disk_room,
};

struct disk *os_disk_create(void)
{
    struct disk *disk = memory_alloc(sizeof(*disk));
    disk->ops = &os_disk_ops;
    return disk;
}

void os_disk_destroy(struct disk *disk)
{
    memory_free(disk);
}

bool os_disk_is_same_file(const char *first, const char *second)
{
    struct stat a, b;
    return stat(first, &a) == 0 && stat(second, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

char *os_disk_name_to_replace(const char *name)
{
    struct stat about;
    char real[PATH_MAX];
    if (lstat(name, &about) < 0) return memory_copy_text(name);
    if (stat(name, &about) < 0 || !S_ISREG(about.st_mode) || realpath(name, real) == NULL)
        return NULL;
    return memory_copy_text(real);
}

enum err os_disk_copy_permissions(const char *name, const char *model, bool *has_owner)
{
    struct stat about;
    struct stat own;
    *has_owner = true;
    if (stat(model, &about) < 0) return errno == ENOENT ? ERR_NONE : err_from_errno(errno);
    if (stat(name, &own) < 0) return err_from_errno(errno);
    /* The mode first: it can no longer be changed once the file is somebody else's. */
    bool has_mode = (own.st_mode & 0777) == (about.st_mode & 0777);
    if (!has_mode && chmod(name, about.st_mode & 0777) < 0) return err_from_errno(errno);
    *has_owner = owner_change(name, about.st_uid, about.st_gid) == ERR_NONE;
    return ERR_NONE;
}
