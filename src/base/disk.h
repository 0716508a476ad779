/* The disk as the code above the operating system sees it: names in one directory tree.
 *
 * `os/disk.c` is the real one, `tests/lib` has one in memory that loses what was not synced,
 * fails, fills up and stalls on command. Names are relative to the working directory, with '/'
 * between parts. */
#ifndef EIR_BASE_DISK_H
#define EIR_BASE_DISK_H

#include "base/buffer.h"
#include "base/err.h"

struct disk;
struct file;

enum disk_mode {
    DISK_READ,   /* must exist */
    DISK_APPEND, /* created when absent; writes go to the end */
    DISK_CREATE, /* created or emptied, for writing */
    /* Must exist. Writes begin at its start, and go into the blocks that it has. The caller must
     * truncate it behind them. */
    DISK_OVERWRITE,
};

/* Of a file system, in bytes. */
struct disk_room {
    uint64_t free;
    uint64_t total;
};
#define DISK_ROOM_UNKNOWN ((struct disk_room){ .free = INT64_MAX, .total = INT64_MAX })

/* Implementations embed these as their first member. Every function may be called through the
 * wrappers below only. */
struct disk_ops {
    enum err (*open)(struct disk *disk, const char *name, enum disk_mode mode, struct file **file);
    enum err (*rename)(struct disk *disk, const char *from, const char *to, bool is_synced);
    enum err (*remove)(struct disk *disk, const char *name);
    enum err (*list)(struct disk *disk, const char *directory,
                     void (*visit)(void *context, const char *name), void *context);
    enum err (*make_directory)(struct disk *disk, const char *name);
    enum err (*lock)(struct disk *disk, const char *name, struct file **file);
    enum err (*sync_name)(struct disk *disk, const char *name);
    struct disk_room (*room)(struct disk *disk, const char *directory);
    /* A new file with the owner and mode of `model`; without one it is private. ERR_BUSY: the model
     * is a link, or has some. NULL where files have no owners. */
    enum err (*create_like)(struct disk *disk, const char *name, const char *model,
                            struct file **file);
    enum err (*exchange)(struct disk *disk, const char *from, const char *to); /* may be NULL */
};

struct file_ops {
    enum err (*append)(struct file *file, struct bytes bytes);
    enum err (*read)(struct file *file, uint64_t offset, char *into, size_t capacity, size_t *got);
    enum err (*truncate)(struct file *file, uint64_t size);
    enum err (*allocate)(struct file *file, uint64_t size);
    enum err (*size)(struct file *file, uint64_t *size);
    enum err (*sync)(struct file *file);
    void (*write_out)(struct file *file);              /* may be NULL */
    void (*uncache)(struct file *file, uint64_t size); /* may be NULL */
    int64_t (*modified_ns)(struct file *file);         /* may be NULL */
    bool (*has_name)(struct file *file, const char *name); /* may be NULL */
    bool (*has_lost_writes)(struct file *file, uint64_t from); /* may be NULL */
    void (*close)(struct file *file);
};

struct disk {
    const struct disk_ops *ops;
};

struct file {
    const struct file_ops *ops;
};

NODISCARD enum err disk_open(struct disk *disk, const char *name, enum disk_mode mode,
                             struct file **file);
/* A new file for writing, as `create_like` makes it. */
NODISCARD enum err disk_create_like(struct disk *disk, const char *name, const char *model,
                                    struct file **file);
/* Atomic; the directory is synced before it returns. */
NODISCARD enum err disk_rename(struct disk *disk, const char *from, const char *to);
/* Atomic too, and without waiting for the disk: after a crash `to` may be what it was before. */
NODISCARD enum err disk_rename_unsynced(struct disk *disk, const char *from, const char *to);
/* Like disk_rename, but the replaced file lives on as `from`, where the file system can do that. */
NODISCARD enum err disk_exchange(struct disk *disk, const char *from, const char *to);
NODISCARD enum err disk_remove(struct disk *disk, const char *name);
/* Calls visit for every name in the directory; "." is the working directory. */
NODISCARD enum err disk_list(struct disk *disk, const char *directory,
                             void (*visit)(void *context, const char *name), void *context);
NODISCARD enum err disk_make_directory(struct disk *disk, const char *name);
/* An exclusive advisory lock on the name, held until the file is closed; ERR_LOCKED when another
 * process holds it. */
NODISCARD enum err disk_lock(struct disk *disk, const char *name, struct file **file);
/* Syncs the directory that holds the name. */
NODISCARD enum err disk_sync_name(struct disk *disk, const char *name);
struct disk_room disk_room(struct disk *disk, const char *directory);
uint64_t disk_size_of(struct disk *disk, const char *name); /* 0 if it cannot be opened */

NODISCARD enum err file_append(struct file *file, struct bytes bytes);
/* Reads up to capacity bytes; *got is 0 at the end of the file. */
NODISCARD enum err file_read(struct file *file, uint64_t offset, char *into, size_t capacity,
                             size_t *got);
NODISCARD enum err file_truncate(struct file *file, uint64_t size);
/* Gives an empty file this size and the blocks for it, or more of both; truncating it gives room
 * back. Not every file system can. */
NODISCARD enum err file_allocate(struct file *file, uint64_t size);
NODISCARD enum err file_size(struct file *file, uint64_t *size);
NODISCARD enum err file_sync(struct file *file);
/* Advice: what was written may start on its way to the disk. Only a sync says how that went. */
void file_write_out(struct file *file);
/* Advice: nobody will read its first `size` bytes, which are synced. */
void file_uncache(struct file *file, uint64_t size);
/* Unix time of its last write, which a copy changes; 0: not known. */
int64_t file_modified_ns(struct file *file);
/* False: the name is known to lead to another file by now, or to none. */
bool file_has_name(struct file *file, const char *name);
/* Of a file that was just synced: whether the disk lacks bytes at or after `from` that the page
 * cache shows. A sync that has failed leaves such bytes, and later syncs do not report them. */
bool file_has_lost_writes(struct file *file, uint64_t from);
void file_close(struct file *file); /* NULL is allowed */

/* The whole file at the end of `into`; ERR_TOO_LARGE over size_max. */
NODISCARD enum err disk_read_whole(struct disk *disk, const char *name, size_t size_max,
                                   struct buffer *into);
/* Created or replaced in place, and synced. */
NODISCARD enum err disk_write_synced(struct disk *disk, const char *name, struct bytes content);
/* Crash-safe: written to `name`.tmp, synced, renamed over `name`. */
NODISCARD enum err disk_replace(struct disk *disk, const char *name, struct bytes content);
/* The same, and a new file is readable only by its owner. */
NODISCARD enum err disk_replace_private(struct disk *disk, const char *name, struct bytes content);
/* The same for a file of the operator's: owner, mode and links stay, and it is written in place
 * where it cannot be replaced. */
NODISCARD enum err disk_rewrite(struct disk *disk, const char *name, struct bytes content);

#endif
