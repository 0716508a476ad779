/* Writes the files of a backup (backup_writer.h).
 *
 * The destination may hold an earlier backup with the same file names. So the new backup, manifest
 * included, is first completed in a sub-directory. If it is to have its own dated directory, one
 * rename publishes it. Otherwise its files are linked into the destination one by one, and the
 * sub-directory stays complete until all are there. If the tool is killed meanwhile, its next run
 * finishes the linking first. */
#include "tools/cluster/backup_writer.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/directory.h"
#include "os/disk.h"
#include "os/terminal.h"
#include "tools/backup/listing.h"
#include "tools/backup/stream.h"
#include <errno.h>
#include <stdio.h>

#define DATED_STAGING_NAME BACKUP_STAGING_NAME "-dated"
#define DATED_STAGINGS_MAX 100
#define SPARE_NAME         ".link"
/* Write-back of a backup file to disk is started after every this many bytes, which keeps the final
 * fsync short. */
#define WRITE_OUT_BYTES (8 * MIB)

struct part_output {
    /* Owned: the file for this part of the backup. NULL if the backup is a stream, or nothing is
     * written yet. */
    struct file *file;
    uint64_t chunk_count;
    uint64_t written_out;
};

static bool check(struct backup_writer *writer, enum err err, const char *path)
{
    if (err && !writer->has_failed)
        console_print(writer->console, CONSOLE_BAD, "[ERR] Error writing '%s': %s\n", path,
                      err_text(err));
    writer->has_failed |= err != ERR_NONE;
    return !writer->has_failed;
}

/* ---- the staging directory ---- */

/* A failure to remove a file is ignored here: it shows when the next step cannot create the
 * file. */
static void remove_file(struct disk *disk, const char *directory, const char *name)
{
    char *path = backup_path(directory, name);
    enum err ignored = disk_remove(disk, path);
    (void)ignored;
    memory_free(path);
}

static bool is_name_of_part(const char *name)
{
    return strcmp(name, BACKUP_NODES_NAME) == 0 || strcmp(name, BACKUP_USERS_NAME) == 0 ||
           (bytes_starts_with(bytes_text(name), BYTES("valkey-node-")) &&
            member_path_is_snapshot(bytes_text(name)));
}

static void remove_staged(void *context, const char *name)
{
    struct backup_writer *writer = context;
    if (is_name_of_part(name) || strcmp(name, SPARE_NAME) == 0 ||
        strcmp(name, BACKUP_MANIFEST_NAME ".tmp") == 0)
        remove_file(writer->disk, writer->staging, name);
}

/* Removes the staged files. The staging directory stays if it also has files of others. */
static enum err clear_staging(struct backup_writer *writer)
{
    if (!directory_is_real(writer->staging)) return ERR_NONE;
    /* Remove the backup's manifest first. If the removal is interrupted, no manifest is then left
     * that lists missing files. */
    char *manifest = backup_path(writer->staging, BACKUP_MANIFEST_NAME);
    enum err err = disk_remove(writer->disk, manifest);
    memory_free(manifest);
    if (err && err != ERR_NOT_FOUND) return err;
    err = disk_list(writer->disk, writer->staging, remove_staged, writer);
    enum err ignored = directory_remove(writer->staging);
    (void)ignored;
    return err;
}

/* Creates the staging directory in which the backup is written. For a backup that is named by its
 * date, the whole directory is renamed at the end, so it must hold no unrelated files. */
static enum err create_staging(struct backup_writer *writer)
{
    enum err err = clear_staging(writer);
    for (int i = 1; !err && writer->is_dated && directory_has_entry(writer->staging); i++) {
        if (i == DATED_STAGINGS_MAX) return ERR_EXISTS;
        char name[sizeof(DATED_STAGING_NAME) + 16];
        snprintf(name, sizeof(name), DATED_STAGING_NAME "-%d", i);
        memory_free(writer->staging);
        writer->staging = backup_path(writer->root, name);
        err = clear_staging(writer);
    }
    if (!err) err = directory_create_private(writer->staging);
    return !err && !directory_is_real(writer->staging) ? ERR_EXISTS : err;
}

static bool publish_file(struct backup_writer *writer, const char *name)
{
    char *from = backup_path(writer->staging, name), *to = backup_path(writer->root, name);
    char *spare = backup_path(writer->staging, SPARE_NAME);
    enum err err = directory_publish(from, spare, to);
    /* A missing file is no error: an earlier run has already moved it into place. */
    if (err == ERR_NOT_FOUND) err = ERR_NONE;
    if (!err) err = disk_sync_name(writer->disk, to);
    check(writer, err, to);
    memory_free(from);
    memory_free(to);
    memory_free(spare);
    return !err;
}

/* Removes the previous backup's files that the new backup lacks. After a failover a shard's
 * snapshot has a new file name, and the old file would look like an additional shard. */
static void remove_superseded(struct backup_writer *writer, const struct backup_manifest *earlier,
                              const struct backup_manifest *manifest)
{
    if (!backup_is_of_same_cluster(earlier, manifest)) return;
    for (size_t i = 0; i < earlier->part_count; i++)
        if (!backup_find_part(manifest, earlier->parts[i].name) &&
            !backup_part_is_replaced(writer->root, &earlier->parts[i]))
            remove_file(writer->disk, writer->root, earlier->parts[i].name);
}

static void keep_staging(struct backup_writer *writer)
{
    console_print(writer->console, CONSOLE_BAD, "[ERR] The new backup is in %s\n", writer->staging);
    /* Forget the staging directory's path, so that the cleanup does not remove the new backup in
     * it. */
    memory_free(writer->staging);
    writer->staging = NULL;
}

static bool may_replace(struct backup_writer *writer, const struct backup_manifest *manifest,
                        uint64_t users_checksum)
{
    if (backup_may_replace(writer->console, writer->disk, writer->root, manifest, users_checksum))
        return true;
    writer->has_failed = writer->is_refused = true;
    return false;
}

static bool publish(struct backup_writer *writer, const struct backup_manifest *manifest,
                    bool has_manifest)
{
    struct backup_manifest earlier;
    bool has_earlier = backup_manifest_load(writer->disk, writer->root, &earlier);
    bool is_good = true;
    for (size_t i = 0; is_good && i < manifest->part_count; i++)
        is_good = publish_file(writer, manifest->parts[i].name);
    if (is_good && has_manifest) is_good = publish_file(writer, BACKUP_MANIFEST_NAME);
    if (is_good && has_earlier) remove_superseded(writer, &earlier, manifest);
    backup_manifest_fini(&earlier);
    if (is_good) return check(writer, clear_staging(writer), writer->staging);
    keep_staging(writer);
    return false;
}

static bool finish_earlier_run(struct backup_writer *writer)
{
    struct backup_manifest staged;
    if (writer->is_dated || !directory_is_real(writer->staging) ||
        !backup_manifest_load(writer->disk, writer->staging, &staged))
        return true;
    const struct backup_part *users = backup_find_part(&staged, BACKUP_USERS_NAME);
    bool is_good = may_replace(writer, &staged, users != NULL ? users->checksum : 0);
    if (!is_good) keep_staging(writer);
    is_good = is_good && publish(writer, &staged, true);
    backup_manifest_fini(&staged);
    return is_good;
}

/* ---- opening and closing ---- */

bool backup_writer_open(struct backup_writer *writer, struct console *console, const char *root,
                        bool is_dated)
{
    *writer = (struct backup_writer){ .console = console,
                                      .is_dated = is_dated,
                                      .disk = os_disk_create(),
                                      .lock = -1,
                                      .path = memory_copy_text(root) };
    if (strcmp(root, "-") == 0) {
        if (!terminal_is_attached(TERMINAL_OUT)) return true;
        console_print(console, CONSOLE_BAD, "[ERR] A backup is not written to a terminal.\n");
        return false;
    }
    writer->root = root;
    enum err err = directory_create_private(root);
    if (!err) err = directory_lock(root, &writer->lock);
    if (err == ERR_LOCKED)
        console_print(console, CONSOLE_BAD, "[ERR] Another backup is writing to %s\n", root);
    else if (err)
        console_print(console, CONSOLE_BAD, "[ERR] %s is not a valid directory: %s\n", root,
                      err == ERR_EXISTS ? "a file is in the way" : err_text(err));
    if (err) return false;
    writer->staging = backup_path(root, is_dated ? DATED_STAGING_NAME : BACKUP_STAGING_NAME);
    return finish_earlier_run(writer);
}

static void close_outputs(struct backup_writer *writer)
{
    for (size_t i = 0; i < writer->output_count; i++) file_close(writer->outputs[i].file);
    memory_free(writer->outputs);
    writer->outputs = NULL;
    writer->output_count = 0;
}

void backup_writer_close(struct backup_writer *writer)
{
    close_outputs(writer);
    if (writer->staging != NULL) check(writer, clear_staging(writer), writer->staging);
    directory_unlock(writer->lock);
    os_disk_destroy(writer->disk);
    memory_free(writer->staging);
    memory_free(writer->path);
    buffer_fini(&writer->archive);
}

static void find_backup_file(void *context, const char *name)
{
    *(bool *)context |= strcmp(name, BACKUP_NODES_NAME) == 0 ||
                        strcmp(name, BACKUP_MANIFEST_NAME) == 0 ||
                        bytes_starts_with(bytes_text(name), BYTES("valkey-node-"));
}

bool backup_writer_replaces(const struct backup_writer *writer)
{
    bool is_found = false;
    if (writer->root == NULL || writer->is_dated) return false;
    return disk_list(writer->disk, writer->root, find_backup_file, &is_found) || is_found;
}

/* ---- writing ---- */

static bool flush_archive(struct backup_writer *writer)
{
    struct buffer *archive = &writer->archive;
    bool is_out = fwrite(archive->data, 1, archive->size, stdout) == archive->size;
    enum err err = is_out && fflush(stdout) == 0 ? ERR_NONE : err_from_errno(errno);
    buffer_clear(archive);
    return check(writer, err, "standard output");
}

bool backup_writer_begin(struct backup_writer *writer, struct backup_manifest *manifest,
                         struct bytes users)
{
    ensure(writer->root != NULL || writer->manifest == NULL);
    close_outputs(writer);
    writer->manifest = manifest;
    writer->output_count = manifest->part_count;
    writer->outputs = memory_alloc_zero(manifest->part_count * sizeof(*writer->outputs));
    if (writer->root == NULL) {
        backup_stream_write_header(manifest, &writer->archive);
        return flush_archive(writer);
    }
    if (writer->is_dated) {
        char date[CLOCK_COMPACT_SIZE];
        static_assert(sizeof(date) > BACKUP_DATE_SIZE, "the name is such a date");
        clock_print_compact(manifest->created_ms, date);
        memory_free(writer->path);
        writer->path = backup_path(writer->root, date);
    } else if (!may_replace(writer, manifest, backup_checksum(0, users))) {
        return false;
    }
    enum err err = create_staging(writer);
    return check(writer, err, writer->staging);
}

static bool append_to_file(struct backup_writer *writer, const struct backup_part *part,
                           struct part_output *output, struct bytes bytes)
{
    char *path = backup_path(writer->staging, part->name);
    enum err err = ERR_NONE;
    if (output->file == NULL)
        err = writer->disk->ops->create_like(writer->disk, path, NULL, &output->file);
    if (!err) err = file_append(output->file, bytes);
    if (!err && part->size - output->written_out >= WRITE_OUT_BYTES) {
        file_write_out(output->file);
        output->written_out = part->size;
    }
    check(writer, err, path);
    memory_free(path);
    return !err;
}

bool backup_writer_append(struct backup_writer *writer, size_t part_index, struct bytes bytes)
{
    ensure(part_index < writer->output_count);
    struct backup_part *part = &writer->manifest->parts[part_index];
    struct part_output *output = &writer->outputs[part_index];
    part->size += bytes.size;
    part->checksum = backup_checksum(part->checksum, bytes);
    if (writer->root != NULL) return append_to_file(writer, part, output, bytes);
    while (bytes.size > 0 && !writer->has_failed) {
        struct bytes chunk = bytes_of(bytes.data, MIN(bytes.size, BACKUP_CHUNK_SIZE_MAX));
        backup_stream_write_chunk(writer->manifest, part_index, output->chunk_count++, chunk,
                                  &writer->archive);
        flush_archive(writer);
        bytes = bytes_from(bytes, chunk.size);
    }
    return !writer->has_failed;
}

static bool stage_manifest(struct backup_writer *writer)
{
    struct buffer text = { 0 };
    char *path = backup_path(writer->staging, BACKUP_MANIFEST_NAME);
    backup_manifest_write(writer->manifest, &text);
    check(writer, disk_replace_private(writer->disk, path, buffer_bytes(&text)), path);
    memory_free(path);
    buffer_fini(&text);
    return !writer->has_failed;
}

bool backup_writer_commit(struct backup_writer *writer, bool has_manifest)
{
    ensure(!writer->has_failed);
    ensure(has_manifest || (writer->root != NULL && !writer->is_dated));
    if (writer->root == NULL) {
        backup_stream_write_end(writer->manifest, &writer->archive);
        return flush_archive(writer);
    }
    for (size_t i = 0; i < writer->output_count; i++)
        if (!check(writer, file_sync(writer->outputs[i].file), writer->staging)) return false;
    close_outputs(writer);
    if (has_manifest && !stage_manifest(writer)) return false;
    if (!check(writer, disk_sync_name(writer->disk, writer->staging), writer->root)) return false;
    if (!writer->is_dated) return publish(writer, writer->manifest, has_manifest);
    return check(writer, disk_rename(writer->disk, writer->staging, writer->path), writer->path);
}
