/* The disk of a dry run. It remembers which names were made, moved or removed, because a start
 * opens them again afterwards. What is written to a file is dropped. */
#include "os/dry_disk.h"

#include "base/memory.h"
#include "os/append.h"
#include "os/directory.h"
#include "os/disk.h"
#include "os/process.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum name_state { NAME_ABSENT, NAME_REAL, NAME_NEW_FILE, NAME_NEW_DIRECTORY };

struct name {
    struct name *next; /* owned; the next name in the list */
    char *text;        /* owned; the path of the file or directory */
    enum name_state state;
    const char *real; /* the file's path on the real disk; borrowed from a struct name */
    ino_t inode;      /* the file's inode when it was first opened; 0 before that */
};

struct dry_disk {
    struct disk disk;
    struct disk *real;  /* owned; the real disk, which the dry run only reads */
    struct name *names; /* all file names that the dry run has used; owned */
};

struct dry_file {
    struct file file;
    struct file *real; /* owned; the file on the real disk; NULL: this file reads as empty */
};

static enum err dry_append(struct file *file, struct bytes bytes)
{
    return ERR_NONE;
}

static enum err dry_resize(struct file *file, uint64_t size)
{
    return ERR_NONE;
}

static enum err dry_sync(struct file *file)
{
    return ERR_NONE;
}

static enum err dry_read(struct file *file, uint64_t offset, char *into, size_t capacity,
                         size_t *got)
{
    struct file *real = CONTAINER_OF(file, struct dry_file, file)->real;
    *got = 0;
    return real != NULL ? file_read(real, offset, into, capacity, got) : ERR_NONE;
}

static enum err dry_size(struct file *file, uint64_t *size)
{
    struct file *real = CONTAINER_OF(file, struct dry_file, file)->real;
    *size = 0;
    return real != NULL ? file_size(real, size) : ERR_NONE;
}

static void dry_close(struct file *file)
{
    struct dry_file *dry = CONTAINER_OF(file, struct dry_file, file);
    file_close(dry->real);
    memory_free(dry);
}

static struct file *dry_file_adopt(struct file *real)
{
    static const struct file_ops ops = { .append = dry_append,
                                         .read = dry_read,
                                         .truncate = dry_resize,
                                         .allocate = dry_resize,
                                         .size = dry_size,
                                         .sync = dry_sync,
                                         .close = dry_close };
    struct dry_file *dry = memory_alloc(sizeof(*dry));
    *dry = (struct dry_file){ .file.ops = &ops, .real = real };
    return &dry->file;
}

/* ---- names ---- */

static struct dry_disk *dry_of(struct disk *disk)
{
    return CONTAINER_OF(disk, struct dry_disk, disk);
}

/* A file that cannot be looked up counts as existing, so that opening it gives the real error. */
static struct name *name_of(struct disk *disk, const char *text)
{
    struct dry_disk *dry = dry_of(disk);
    for (struct name *name = dry->names; name != NULL; name = name->next)
        if (strcmp(name->text, text) == 0) return name;
    struct name *name = memory_alloc(sizeof(*name));
    bool is_absent = access(text, F_OK) < 0 && errno == ENOENT;
    *name = (struct name){ .next = dry->names,
                           .text = memory_copy_text(text),
                           .state = is_absent ? NAME_ABSENT : NAME_REAL };
    name->real = name->text;
    dry->names = name;
    return name;
}

static enum err check_access(const char *path, int mode)
{
    return access(path, mode) == 0 ? ERR_NONE : err_from_errno(errno);
}

/* Whether the path is a mount point, which cannot be removed or replaced. Even a regular file can
 * be one, for example when it is mounted into a container. */
static bool is_mount_point(const char *text)
{
#ifdef STATX_ATTR_MOUNT_ROOT
    struct statx about;
    return statx(AT_FDCWD, text, AT_SYMLINK_NOFOLLOW, 0, &about) == 0 &&
           (about.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
#else
    return false;
#endif
}

/* Whether the directory's sticky bit would keep this process from removing the file. With that bit,
 * removal requires owning the directory or the file, or having CAP_FOWNER. Opening with O_NOATIME
 * also requires owning the file or having CAP_FOWNER, so it tests the permission without removing
 * anything. */
static bool is_kept_by_sticky_bit(const char *parent, const char *text)
{
    struct stat about;
    if (stat(parent, &about) < 0 || !(about.st_mode & S_ISVTX) || about.st_uid == geteuid())
        return false;
    int fd = open(text, O_RDONLY | O_NOATIME | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0) close(fd);
    if (fd >= 0 || errno == EPERM) return fd < 0;
    return geteuid() != 0 && lstat(text, &about) == 0 && about.st_uid != geteuid();
}

/* Checks whether the real disk would let this file be created, replaced or removed. */
static enum err check_change(struct disk *disk, const struct name *name)
{
    char *parent = directory_parent(name->text);
    bool is_new = name_of(disk, parent)->state == NAME_NEW_DIRECTORY;
    enum err err = is_new ? ERR_NONE : check_access(parent, W_OK | X_OK);
    bool is_untouched = name->state == NAME_REAL && name->real == name->text;
    if (!err && is_untouched && is_kept_by_sticky_bit(parent, name->text)) err = ERR_PERMISSION;
    if (!err && is_untouched && is_mount_point(name->text)) err = ERR_BUSY;
    memory_free(parent);
    return err;
}

static enum err set_state(struct disk *disk, struct name *name, enum name_state state)
{
    enum err err = check_change(disk, name);
    if (!err) name->state = state;
    return err;
}

static bool is_dangling_link(const char *text)
{
    return directory_has_entry(text) && access(text, F_OK) < 0;
}

/* ---- the operations ---- */

static enum err dry_open(struct disk *disk, const char *text, enum disk_mode mode,
                         struct file **file)
{
    struct name *name = name_of(disk, text);
    struct file *real = NULL;
    enum err err = ERR_NONE;
    switch (name->state) {
    case NAME_NEW_FILE: break;
    case NAME_NEW_DIRECTORY: return ERR_DIRECTORY;
    case NAME_ABSENT:
        if (mode == DISK_READ) return ERR_NOT_FOUND;
        if (is_dangling_link(text) && os_append_forecast(text) != NULL) return ERR_NOT_FOUND;
        err = set_state(disk, name, NAME_NEW_FILE);
        break;
    case NAME_REAL:
        if (mode != DISK_READ) err = check_access(name->real, R_OK | W_OK);
        struct stat about;
        if (name->inode == 0 && stat(text, &about) == 0) name->inode = about.st_ino;
        if (!err) err = disk_open(dry_of(disk)->real, name->real, DISK_READ, &real);
        break;
    }
    if (!err) *file = dry_file_adopt(real);
    return err;
}

static enum err dry_remove(struct disk *disk, const char *text)
{
    struct name *name = name_of(disk, text);
    return name->state == NAME_ABSENT ? ERR_NOT_FOUND : set_state(disk, name, NAME_ABSENT);
}

/* Simulates opening a lock file or a temporary file. As on the real disk, a file that another user
 * has left behind is replaced. */
static enum err open_or_replace(struct disk *disk, const char *text, enum disk_mode mode,
                                struct file **file)
{
    enum err err = dry_open(disk, text, mode, file);
    if (err == ERR_PERMISSION) err = dry_remove(disk, text) ? err : ERR_NOT_FOUND;
    return err == ERR_NOT_FOUND ? dry_open(disk, text, DISK_CREATE, file) : err;
}

static enum err dry_open_any(struct disk *disk, const char *text, enum disk_mode mode,
                             struct file **file)
{
    bool is_replaceable = mode == DISK_CREATE && os_disk_is_temporary(text);
    return (is_replaceable ? open_or_replace : dry_open)(disk, text, mode, file);
}

static enum err dry_lock(struct disk *disk, const char *text, struct file **file)
{
    return open_or_replace(disk, text, DISK_READ, file);
}

static enum err dry_rename(struct disk *disk, const char *from, const char *to, bool is_synced)
{
    struct name before = *name_of(disk, from);
    enum err err = check_change(disk, name_of(disk, to));
    if (!err) err = dry_remove(disk, from);
    if (err) return err;
    struct name *target = name_of(disk, to);
    target->state = before.state;
    target->real = before.real;
    return ERR_NONE;
}

/* Only names on the real disk are listed, not those that the dry run has made. */
static enum err dry_list(struct disk *disk, const char *directory,
                         void (*visit)(void *context, const char *name), void *context)
{
    if (name_of(disk, directory)->state == NAME_NEW_DIRECTORY) return ERR_NONE;
    return disk_list(dry_of(disk)->real, directory, visit, context);
}

static enum err dry_make_directory(struct disk *disk, const char *text)
{
    struct name *name = name_of(disk, text);
    if (name->state != NAME_ABSENT || is_dangling_link(text)) return ERR_EXISTS;
    return set_state(disk, name, NAME_NEW_DIRECTORY);
}

static enum err dry_sync_name(struct disk *disk, const char *text)
{
    return ERR_NONE;
}

static struct disk_room dry_room(struct disk *disk, const char *directory)
{
    return disk_room(dry_of(disk)->real, directory);
}

struct disk *dry_disk_create(void)
{
    static const struct disk_ops ops = { .open = dry_open_any,
                                         .rename = dry_rename,
                                         .remove = dry_remove,
                                         .list = dry_list,
                                         .make_directory = dry_make_directory,
                                         .lock = dry_lock,
                                         .sync_name = dry_sync_name,
                                         .room = dry_room };
    struct dry_disk *dry = memory_alloc(sizeof(*dry));
    *dry = (struct dry_disk){ .disk.ops = &ops, .real = os_disk_create() };
    return &dry->disk;
}

void dry_disk_destroy(struct disk *disk)
{
    struct dry_disk *dry = dry_of(disk);
    while (dry->names != NULL) {
        struct name *name = dry->names;
        dry->names = name->next;
        memory_free(name->text);
        memory_free(name);
    }
    os_disk_destroy(dry->real);
    memory_free(dry);
}

const char *dry_disk_find_replaced(struct disk *disk)
{
    for (const struct name *name = dry_of(disk)->names; name != NULL; name = name->next) {
        struct stat about;
        if (name->inode != 0 && (stat(name->text, &about) < 0 || about.st_ino != name->inode))
            return name->text;
    }
    return NULL;
}
