/* The bounds of the files with discarded data. A file's age comes from its name, because a copy
 * changes its modification time. An operator keeps a file by giving it another name. */
#include "persist/removed_files.h"

#include "base/log.h"
#include "base/number.h"
#include <stdio.h>
#include <stdlib.h>

/* As long as a loss is reported, so that the file is there for whoever follows the report. */
#define KEPT_MS ((time_ms)24 * 60 * 60 * 1000)

struct old_file {
    struct removed_file file;
    bool is_doomed;
};

void removed_file_name(const struct removed_file *file, char name[REMOVED_NAME_SIZE])
{
    (void)snprintf(name, REMOVED_NAME_SIZE, "removed-%llu.%s", (unsigned long long)file->wall_ms,
                   file->is_snapshot ? "rdb" : "aof");
}

static void note_name(void *found, const char *name)
{
    struct bytes prefix = BYTES("removed-"), text = bytes_text(name);
    const char *dot = strrchr(name, '.');
    if (!bytes_starts_with(text, prefix) || dot == NULL) return;
    struct old_file old = { .file.is_snapshot = strcmp(dot, ".rdb") == 0 };
    struct bytes digits = bytes_from(bytes_of(name, (size_t)(dot - name)), prefix.size);
    if (!number_parse(digits, &old.file.wall_ms) || old.file.wall_ms < 0) return;
    if (old.file.is_snapshot || strcmp(dot, ".aof") == 0)
        buffer_append(found, bytes_of(&old, sizeof(old)));
}

static uint64_t size_on_disk(struct disk *disk, const struct removed_file *file)
{
    char name[REMOVED_NAME_SIZE];
    removed_file_name(file, name);
    return disk_size_of(disk, name);
}

static int compare_age(const void *a, const void *b)
{
    time_ms a_ms = ((const struct old_file *)a)->file.wall_ms;
    time_ms b_ms = ((const struct old_file *)b)->file.wall_ms;
    return (a_ms > b_ms) - (a_ms < b_ms);
}

/* Snapshots are bounded by their number, and commands by their bytes. */
static uint64_t weight_of(const struct removed_file *file)
{
    return file->is_snapshot ? 1 : file->size;
}

static enum err choose(struct old_file *olds, size_t count, const struct removed_file *file,
                       uint64_t free_bytes)
{
    uint64_t limit = file->is_snapshot ? REMOVED_SNAPSHOTS_MAX : REMOVED_COMMANDS_BYTES_MAX;
    uint64_t weight = weight_of(file);
    for (size_t i = 0; i < count; i++)
        if (olds[i].file.is_snapshot == file->is_snapshot) weight += weight_of(&olds[i].file);
    for (size_t i = 0; i < count && file->wall_ms - olds[i].file.wall_ms >= KEPT_MS; i++) {
        bool is_same_kind = olds[i].file.is_snapshot == file->is_snapshot;
        olds[i].is_doomed = free_bytes < file->free_min || (is_same_kind && weight > limit);
        if (!olds[i].is_doomed) continue;
        free_bytes += olds[i].file.size;
        if (is_same_kind) weight -= weight_of(&olds[i].file);
    }
    if (free_bytes < file->free_min) return ERR_NO_SPACE;
    return weight > limit && !file->is_required ? ERR_EXISTS : ERR_NONE;
}

enum err removed_files_make_room(struct disk *disk, const struct removed_file *file)
{
    struct buffer found = { 0 };
    enum err err = disk_list(disk, ".", note_name, &found);
    struct old_file *olds = (struct old_file *)(void *)found.data;
    size_t count = found.size / sizeof(*olds);
    for (size_t i = 0; i < count; i++) olds[i].file.size = size_on_disk(disk, &olds[i].file);
    if (count > 0) qsort(olds, count, sizeof(*olds), compare_age);
    if (!err) err = choose(olds, count, file, disk_room(disk, ".").free);
    for (size_t i = 0; i < count && !err; i++) {
        if (!olds[i].is_doomed) continue;
        char name[REMOVED_NAME_SIZE];
        removed_file_name(&olds[i].file, name);
        err = disk_remove(disk, name);
        if (!err) log_notice("Deleted %s, to make room for newer data that are set aside", name);
    }
    buffer_fini(&found);
    return err;
}
