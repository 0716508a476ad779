/* Writing a snapshot file. It appears under its final name only when it is complete and durable. */
#include "persist/snapshot_steps.h"

#include <stdio.h>

/* Pages are synced periodically; otherwise the final sync would stall on all of them. */
#define SYNC_PERIOD (4 * MIB)
/* Write-back starts after this many bytes, more often than the file is synced: 4 MiB at once
 * occupies a CPU core in the kernel for 0.5 ms, which delays clients. */
#define OUT_PERIOD (256 * KIB)

enum save_step { SAVE_OPEN, SAVE_WRITE, SAVE_RENAME };

static void print_temporary(char *name, size_t capacity, long process_id)
{
    (void)snprintf(name, capacity, "temp-%ld.rdb", process_id);
}

/* A failed removal is ignored: a leftover file is overwritten by the next save, or removed at the
 * next start. */
static void remove_temporary(struct disk *disk, const char *name)
{
    enum err ignored = disk_remove(disk, name);
    (void)ignored;
}

void snapshot_forget(struct disk *disk, long process_id)
{
    char temporary[64];
    print_temporary(temporary, sizeof(temporary), process_id);
    remove_temporary(disk, temporary);
}

/* Writes the error message for a failed snapshot save, including any details already in
 * `error->reason`. The wording is Valkey's, which operators search their logs for. */
static void explain(struct snapshot_error *error, enum save_step step, const char *temporary,
                    const char *name, enum err err)
{
    char known[96];
    (void)snprintf(known, sizeof(known), "%.*s", (int)sizeof(known) - 1,
                   error->reason[0] != 0 ? error->reason : err_text(err));
    char *reason = error->reason;
    size_t size = sizeof(error->reason);
    switch (step) {
    case SAVE_OPEN:
        (void)snprintf(reason, size, "Failed opening the temp RDB file %.24s for saving: %s",
                       temporary, known);
        break;
    case SAVE_WRITE:
        (void)snprintf(reason, size, "Write error while saving DB to the disk: %s", known);
        break;
    case SAVE_RENAME:
        (void)snprintf(reason, size,
                       "Error moving temp DB file %.24s on the final destination %.48s: %s",
                       temporary, name, known);
        break;
    }
}

static enum err open_once(struct snapshot_file *to)
{
    return to->file != NULL ? ERR_NONE : disk_open(to->disk, to->name, DISK_CREATE, &to->file);
}

/* Gives up the CPU between system calls on the snapshot file. Some kernels do not preempt system
 * calls, so a write followed at once by its write-back would delay other threads on this core by
 * 0.2 ms. O_DIRECT does not avoid that delay. */
static void yield(const struct snapshot_file *to)
{
    if (to->writer != NULL) snapshot_writer_yield(to->writer);
}

static enum err file_write(struct sink *sink, struct bytes bytes)
{
    struct snapshot_file *to = CONTAINER_OF(sink, struct snapshot_file, sink);
    enum err err = open_once(to);
    yield(to);
    if (!err) err = file_append(to->file, bytes);
    to->unsynced += bytes.size;
    if (err || to->syncs_at_end) return err;
    yield(to);
    if (to->unsynced % OUT_PERIOD < bytes.size) {
        file_write_out(to->file);
        yield(to);
    }
    if (to->unsynced < SYNC_PERIOD) return ERR_NONE;
    to->unsynced = 0;
    return file_sync(to->file);
}

void snapshot_file_init_in_place(struct snapshot_file *file, struct disk *disk, const char *name)
{
    *file = (struct snapshot_file){ .sink = { .write = file_write },
                                    .disk = disk,
                                    .name = memory_copy_text(name) };
}

void snapshot_file_init(struct snapshot_file *file, struct disk *disk, const char *name,
                        long process_id)
{
    char temporary[64];
    print_temporary(temporary, sizeof(temporary), process_id);
    snapshot_file_init_in_place(file, disk, temporary);
    file->final_name = memory_copy_text(name);
}

enum err snapshot_file_end(struct snapshot_file *file, enum err err, struct snapshot_error *error)
{
    /* Create the file if nothing was written, as for an empty data set in command format. */
    if (!err) err = open_once(file);
    enum save_step step = file->file == NULL ? SAVE_OPEN : SAVE_WRITE;
    if (!err) err = file_sync(file->file);
    file_close(file->file);
    file->file = NULL;
    if (file->final_name == NULL) return err;
    if (!err) {
        step = SAVE_RENAME;
        err = disk_rename(file->disk, file->name, file->final_name);
    }
    if (!err) return ERR_NONE;

    explain(error, step, file->name, file->final_name, err);
    remove_temporary(file->disk, file->name);
    return err;
}

void snapshot_file_fini(struct snapshot_file *file)
{
    file_close(file->file);
    memory_free(file->name);
    memory_free(file->final_name);
}
