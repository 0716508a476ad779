/* Downloading a server's snapshot to a file.
 *
 * The file is written under a temporary name and renamed once it is complete and synced, so a
 * failed download leaves the previous backup intact. Standard output, devices and pipes are written
 * directly; there, only the exit status shows a failure.
 *
 * The file is opened before the request is sent, so that a wrong path does not cost the server a
 * snapshot. */
#include "tools/client/sync_file.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/disk.h"
#include "os/process.h"
#include "os/terminal.h"
#include "tools/client/transfer.h"
#include <errno.h>
#include <stdio.h>

#define PROGRESS_MS 200

struct sync_target {
    struct disk *disk;
    struct file *file; /* owned; the file that receives the snapshot; NULL: standard output */
    const char *path;  /* borrowed; the output file's path, as the user gave it */
    /* Owned. The output file's final path, with symlinks resolved; NULL if the output is written
     * directly, without a temporary file. */
    char *name;
    char *temporary_name; /* owned; the output file's name while it is incomplete */
    /* Owned. The output file, if it already exists and belongs to another user. It is overwritten
     * in place, because renaming a new file over it would change its owner. */
    struct file *foreign;
};

static enum err print_failure(const char *what, const struct sync_target *target, enum err err)
{
    fprintf(stderr, "Error %s '%s': %s\n", what, target->path,
            err == ERR_NOT_FOUND ? "No such file or directory" : err_text(err));
    return err;
}

static enum err target_open(struct sync_target *target, struct disk *disk, const char *path)
{
    *target = (struct sync_target){ .disk = disk, .path = path };
    if (strcmp(path, "-") == 0) return ERR_NONE;
    target->name = os_disk_name_to_replace(path);
    if (target->name == NULL) {
        enum err err = disk_open(disk, path, DISK_CREATE, &target->file);
        return err ? print_failure("opening", target, err) : ERR_NONE;
    }
    struct buffer text = { 0 };
    buffer_printf(&text, "%s.%ld.part", target->name, process_id());
    target->temporary_name = bytes_copy_text(buffer_bytes(&text));
    buffer_fini(&text);
    enum err err = *path == '\0'
                       ? ERR_NOT_FOUND
                       : disk_open(disk, target->temporary_name, DISK_CREATE, &target->file);
    if (err) {
        /* Forget the temporary name, because no file was created that would have to be removed. */
        memory_free(target->temporary_name);
        target->temporary_name = NULL;
        return print_failure("opening", target, err);
    }
    bool has_owner;
    err = os_disk_copy_permissions(target->temporary_name, target->name, &has_owner);
    if (!err && !has_owner) err = disk_open(disk, target->name, DISK_APPEND, &target->foreign);
    return err ? print_failure("opening", target, err) : ERR_NONE;
}

static enum err target_write(struct sync_target *target, struct bytes piece)
{
    enum err err = ERR_NONE;
    if (target->file != NULL)
        err = file_append(target->file, piece);
    else if (fwrite(piece.data, 1, piece.size, stdout) != piece.size)
        err = err_from_errno(errno);
    return err ? print_failure("writing", target, err) : ERR_NONE;
}

static enum err overwrite(struct file *to, struct file *from)
{
    char piece[64 * KIB];
    size_t got = 1;
    enum err err = file_truncate(to, 0);
    for (uint64_t at = 0; !err && got > 0; at += got) {
        err = file_read(from, at, piece, sizeof(piece), &got);
        if (!err) err = file_append(to, bytes_of(piece, got));
    }
    return err ? err : file_sync(to);
}

/* If overwriting the target fails, the temporary file is the only complete copy, so it is kept. */
static enum err target_copy_in_place(struct sync_target *target)
{
    enum err err = overwrite(target->foreign, target->file);
    if (!err) return ERR_NONE;
    fprintf(stderr, "The complete snapshot is in %s\n", target->temporary_name);
    memory_free(target->temporary_name);
    target->temporary_name = NULL;
    return err;
}

/* Syncs the data before the file gets its final name. */
static enum err target_finish(struct sync_target *target)
{
    enum err err = ERR_NONE;
    if (target->file == NULL && fflush(stdout) != 0) err = err_from_errno(errno);
    if (target->foreign != NULL) {
        err = file_sync(target->file);
        if (!err) err = target_copy_in_place(target);
    } else if (target->temporary_name != NULL) {
        err = file_sync(target->file);
        if (!err) err = disk_rename(target->disk, target->temporary_name, target->name);
        if (!err) {
            memory_free(target->temporary_name);
            target->temporary_name = NULL;
        }
    }
    return err ? print_failure("writing", target, err) : ERR_NONE;
}

static void target_close(struct sync_target *target)
{
    file_close(target->file);
    file_close(target->foreign);
    if (target->temporary_name != NULL) {
        enum err err = disk_remove(target->disk, target->temporary_name);
        if (err)
            fprintf(stderr, "Failed to remove %s: %s\n", target->temporary_name, err_text(err));
    }
    memory_free(target->temporary_name);
    memory_free(target->name);
}

/* The progress callback, and when it was last called. */
struct sync_watch {
    sync_file_progress *on_progress; /* reports the transfer's progress; may be NULL */
    const char *path;
    time_ms reported_ms;
    bool has_line; /* the terminal shows an unfinished progress line */
};

static void report_progress(struct sync_watch *watch, const struct cli_transfer *transfer,
                            bool is_over)
{
    struct sync_file state = { .size = transfer->size,
                               .received = transfer->passed,
                               .is_over = is_over };
    watch->reported_ms = clock_now_ms();
    watch->has_line = transfer->passed > 0 && terminal_is_attached(TERMINAL_ERROR);
    if (watch->on_progress != NULL) watch->on_progress(watch->path, &state);
}

static enum err copy_piece(struct cli_transfer *transfer, struct sync_target *target,
                           struct sync_watch *watch)
{
    struct bytes piece;
    enum err err = cli_transfer_next(transfer, &piece);
    if (err && watch->has_line) fputc('\n', stderr);
    if (err)
        fprintf(stderr, "I/O Error reading RDB payload from socket: %s after %llu bytes\n",
                cli_link_reason(transfer->link, err), (unsigned long long)transfer->passed);
    else
        err = target_write(target, piece);
    return err;
}

static enum err copy(struct cli_transfer *transfer, struct sync_target *target,
                     struct sync_watch *watch)
{
    enum err err = ERR_NONE;
    report_progress(watch, transfer, false);
    while (!err && !transfer->is_over) {
        err = copy_piece(transfer, target, watch);
        if (!err && clock_now_ms() - watch->reported_ms >= PROGRESS_MS)
            report_progress(watch, transfer, false);
    }
    if (!err) err = target_finish(target);
    if (!err) report_progress(watch, transfer, true);
    return err;
}

enum err sync_file_fetch(struct cli_link *link, struct disk *disk, const char *path,
                         sync_file_configure *configure, sync_file_progress *on_progress)
{
    struct sync_target target;
    struct cli_transfer transfer = { 0 };
    struct sync_watch watch = { .on_progress = on_progress, .path = path };
    terminal_catch_interrupt(); /* catch Ctrl-C, so that the incomplete file can be removed */
    enum err err = target_open(&target, disk, path);
    if (!err) {
        err = configure(link);
        if (err) fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
    }
    if (!err && !cli_transfer_start(&transfer, link)) err = ERR_REFUSED;
    if (!err) err = copy(&transfer, &target, &watch);
    cli_transfer_end(&transfer);
    target_close(&target);
    cli_link_close(link);
    return err;
}
