/* New content for a file that belongs to the operator and may hold secrets.
 *
 * The best way is a new file with the old one's owner and mode, renamed over it. That cannot be
 * where the file is mounted by itself, as containers do, where it is a link, where its folder is
 * closed to us or its owner is not ours to give. Then it is written in place; and because a crash
 * could leave half of it, the new text exists as a whole beside it for as long. */
#include "base/disk.h"
#include "base/log.h"

static void discard(struct disk *disk, const char *name)
{
    enum err ignored = disk_remove(disk, name); /* it may not be there */
    (void)ignored;
}

static enum err fill_and_close(struct file *file, struct bytes content)
{
    enum err err = file_append(file, content);
    if (!err) err = file_sync(file);
    file_close(file);
    return err;
}

/* Writes `stem`.tmp, whole or not at all, and leaves that in `name`. */
static enum err copy_write(struct disk *disk, const char *stem, const char *model,
                           struct bytes content, struct buffer *name)
{
    buffer_clear(name);
    buffer_printf(name, "%s.tmp", stem);
    buffer_append_byte(name, '\0');
    struct file *file;
    enum err err = disk->ops->create_like != NULL
                       ? disk->ops->create_like(disk, name->data, model, &file)
                       : disk_open(disk, name->data, DISK_CREATE, &file);
    if (!err) err = fill_and_close(file, content);
    if (err) discard(disk, name->data);
    return err;
}

static enum err write_in_place(struct disk *disk, const char *name, struct bytes content,
                               struct buffer *spare)
{
    const char *slash = strrchr(name, '/');
    enum err err = copy_write(disk, name, NULL, content, spare);
    /* The working directory is ours, if the file's folder is not. */
    if (err && slash != NULL) err = copy_write(disk, slash + 1, NULL, content, spare);
    if (err) return err;

    struct file *file;
    err = disk_open(disk, name, DISK_CREATE, &file);
    bool is_touched = err == ERR_NONE;
    if (is_touched) err = fill_and_close(file, content);
    if (err && is_touched)
        log_warning("Failed to write %s completely (%s); its new content is in %s", name,
                    err_text(err), spare->data);
    else
        discard(disk, spare->data);
    return err;
}

static enum err replace(struct disk *disk, const char *name, const char *model,
                        struct bytes content, struct buffer *copy)
{
    enum err err = copy_write(disk, name, model, content, copy);
    if (err) return err;
    err = disk_rename(disk, copy->data, name);
    if (err) discard(disk, copy->data);
    return err;
}

enum err disk_rewrite(struct disk *disk, const char *name, struct bytes content)
{
    struct buffer copy = { 0 };
    enum err err = replace(disk, name, name, content, &copy);
    bool is_foreign = err == ERR_PERMISSION;
    if (err == ERR_BUSY || err == ERR_READ_ONLY || is_foreign)
        err = write_in_place(disk, name, content, &copy);
    /* Root's read-only file in our own directory: it becomes ours, as with Valkey. */
    if (err == ERR_PERMISSION && is_foreign) err = replace(disk, name, NULL, content, &copy);
    buffer_fini(&copy);
    return err;
}
