/* Rewriting a file that belongs to the operator and may hold secrets.
 *
 * The preferred way is to create a new file with the old one's owner and mode, and rename it over
 * the old one. That is impossible if the file is a mount point (as in containers) or a link, if its
 * directory is not writable, or if the process may not set that owner. The file is then written in
 * place. A crash could leave it half written, so a complete copy of the new content is kept beside
 * it until the write has succeeded. */
#include "base/disk.h"
#include "base/log.h"

static void discard(struct disk *disk, const char *name)
{
    enum err ignored = disk_remove(disk, name); /* ignore errors, as the file may not exist */
    (void)ignored;
}

static enum err fill_and_close(struct file *file, struct bytes content)
{
    enum err err = file_append(file, content);
    if (!err) err = file_sync(file);
    file_close(file);
    return err;
}

/* Writes `stem`.tmp, or removes it on failure. Stores its path in `name`. */
static enum err copy_write(struct disk *disk, const char *stem, const char *model,
                           struct bytes content, struct buffer *name)
{
    buffer_clear(name);
    buffer_printf(name, "%s.tmp", stem);
    buffer_append_byte(name, '\0');
    struct file *file;
    enum err err = disk_create_like(disk, name->data, model, &file);
    if (!err) err = fill_and_close(file, content);
    if (err) discard(disk, name->data);
    return err;
}

enum err disk_replace_private(struct disk *disk, const char *name, struct bytes content)
{
    struct buffer temporary = { 0 };
    enum err err = copy_write(disk, name, NULL, content, &temporary);
    if (!err) err = disk_rename(disk, temporary.data, name);
    buffer_fini(&temporary);
    return err;
}

static enum err write_in_place(struct disk *disk, const char *name, struct bytes content,
                               struct buffer *spare)
{
    const char *slash = strrchr(name, '/');
    enum err err = copy_write(disk, name, NULL, content, spare);
    /* If the safety copy cannot be written next to the file, write it to the working directory. */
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
    bool has_other_owner = err == ERR_PERMISSION;
    if (err == ERR_BUSY || err == ERR_READ_ONLY || has_other_owner)
        err = write_in_place(disk, name, content, &copy);
    /* This process may neither write the file nor give a new file the same owner, as with a
     * read-only file of root in a writable directory. As a last resort, replace the file and let
     * its owner change, as Valkey does. */
    if (err == ERR_PERMISSION && has_other_owner) err = replace(disk, name, NULL, content, &copy);
    buffer_fini(&copy);
    return err;
}
