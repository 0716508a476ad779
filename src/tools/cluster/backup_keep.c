/* Removes old backups. Anything doubtful is kept: a directory that is not named like a backup or
 * has no valid manifest, a link, another cluster's backup, a newer backup, and files that no
 * manifest lists. */
#include "tools/cluster/backup_keep.h"

#include "base/memory.h"
#include "os/directory.h"
#include "os/terminal.h"
#include "tools/backup/listing.h"
#include "tools/cluster/backup_loss.h"
#include "tools/cluster/json.h"
#include "tools/common/plural.h"
#include <inttypes.h>
#include <stdlib.h>

struct older_backup {
    time_ms created_ms;
    char name[BACKUP_DATE_SIZE + 1];
    bool stays;
};

struct backup_search {
    const struct backup_writer *writer;
    struct buffer found; /* the backups found, as an array of struct older_backup */
};

static void consider(void *context, const char *name)
{
    struct backup_search *search = context;
    const struct backup_manifest *newest = search->writer->manifest;
    /* A backup may have been copied or renamed. So it counts as older than the new backup only if
     * the dates in both its name and its manifest are earlier. */
    if (!backup_name_is_date(bytes_text(name)) ||
        strcmp(name, strrchr(search->writer->path, '/') + 1) >= 0)
        return;
    char *path = backup_path(search->writer->root, name);
    struct backup_manifest manifest = { 0 };
    if (directory_is_real(path) && backup_manifest_load(search->writer->disk, path, &manifest) &&
        manifest.created_ms < newest->created_ms) {
        struct older_backup older = { .created_ms = manifest.created_ms };
        memcpy(older.name, name, sizeof(older.name));
        buffer_append(&search->found, bytes_of(&older, sizeof(older)));
    }
    backup_manifest_fini(&manifest);
    memory_free(path);
}

static int newest_first(const void *a, const void *b)
{
    time_ms left = ((const struct older_backup *)a)->created_ms;
    time_ms right = ((const struct older_backup *)b)->created_ms;
    return (left < right) - (left > right);
}

/* Moves this cluster's backups to the front of `all`, and returns their number. A backup without a
 * cluster id is recognized by its node ids. If nodes are replaced one by one, the oldest backup
 * shares no node with the newest, so it is also compared with the next newer backup of this
 * cluster. */
static size_t select_own(const struct backup_writer *writer, struct older_backup *all, size_t count)
{
    const struct backup_manifest *newest = writer->manifest;
    struct backup_manifest next = { 0 };
    size_t own_count = 0;
    for (size_t i = 0; i < count; i++) {
        struct backup_manifest manifest;
        char *path = backup_path(writer->root, all[i].name);
        bool is_loaded = backup_manifest_load(writer->disk, path, &manifest);
        bool have_ids = manifest.cluster_id[0] != '\0' && newest->cluster_id[0] != '\0';
        memory_free(path);
        if (is_loaded && (backup_is_of_same_cluster(&manifest, newest) ||
                          (!have_ids && backup_is_of_same_cluster(&manifest, &next)))) {
            all[own_count++] = all[i];
            backup_manifest_fini(&next);
            next = manifest;
        } else {
            backup_manifest_fini(&manifest);
        }
    }
    backup_manifest_fini(&next);
    return own_count;
}

struct conversion_search {
    const char *directory;
    const struct backup_manifest *manifest;
    char found[BACKUP_NAME_MAX]; /* the name of a compressed or encrypted backup file, or empty */
};

/* Looks for a file of the backup that someone has compressed or encrypted. The tool must not remove
 * such a file, which is also of little use without the backup's other files. */
static void find_converted(void *context, const char *name)
{
    struct conversion_search *search = context;
    for (size_t i = 0; i < search->manifest->part_count; i++) {
        struct bytes part = bytes_text(search->manifest->parts[i].name);
        if (!bytes_starts_with(bytes_text(name), part) || name[part.size] != '.') continue;
        char *path = backup_path(search->directory, part.data);
        if (!directory_has_entry(path) || bytes_equal(member_path_plain(bytes_text(name)), part))
            bytes_to_text(bytes_text(name), search->found, sizeof(search->found));
        memory_free(path);
    }
}

static enum err remove_file(struct disk *disk, const char *directory, const char *name)
{
    char *path = backup_path(directory, name);
    enum err err = disk_remove(disk, path);
    memory_free(path);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Removes a backup's files. The manifest, which lists them, goes last, so that the tool's next run
 * can finish an interrupted removal. */
static enum err remove_files(struct disk *disk, const char *directory,
                             const struct backup_manifest *manifest)
{
    enum err err = ERR_NONE;
    for (size_t i = 0; !err && i < manifest->part_count; i++)
        if (!backup_part_is_replaced(directory, &manifest->parts[i]))
            err = remove_file(disk, directory, manifest->parts[i].name);
    return err ? err : remove_file(disk, directory, BACKUP_MANIFEST_NAME);
}

static bool remove_backup(const struct backup_writer *writer, const char *name,
                          size_t *removed_count)
{
    char *path = backup_path(writer->root, name);
    struct backup_manifest manifest;
    struct conversion_search search = { .directory = path, .manifest = &manifest };
    enum err err = backup_manifest_load(writer->disk, path, &manifest) ? ERR_NONE : ERR_MALFORMED;
    if (!err) err = disk_list(writer->disk, path, find_converted, &search);
    bool stays = search.found[0] != '\0';
    if (!err && !stays) err = remove_files(writer->disk, path, &manifest);
    *removed_count += !err && !stays;
    if (err)
        console_print(writer->console, CONSOLE_BAD, "[ERR] Cannot remove %s: %s\n", path,
                      err_text(err));
    else if (stays)
        console_print(writer->console, CONSOLE_WARNING,
                      "*** Left the older backup %s whole, because this tool did not write %s. "
                      "Remove it yourself.\n",
                      path, search.found);
    else if (directory_remove(path))
        console_print(writer->console, CONSOLE_WARNING,
                      "*** Removed the backup in %s, and left its other files.\n", path);
    else
        console_print(writer->console, CONSOLE_PLAIN, "Removed the older backup %s\n", path);
    backup_manifest_fini(&manifest);
    memory_free(path);
    return !err;
}

static void report_loss(const struct backup_writer *writer, const char *name,
                        const struct backup_loss *loss)
{
    struct json *json = &writer->console->result;
    struct buffer place = { 0 };
    json_open(json, NULL, '{');
    json_text(json, "name", name);
    if (loss->scope.database != ALL_DATABASES) {
        json_integer(json, "database", loss->scope.database);
        buffer_printf(&place, "database %" PRId64, loss->scope.database);
    }
    if (loss->scope.slots != NULL) {
        json_slots(json, "slots", loss->scope.slots);
        buffer_append_text(&place, place.size > 0 ? ", slots " : "slots ");
        slot_set_print(loss->scope.slots, &place);
    }
    if (loss->witness != NULL) json_text(json, "witness", strrchr(loss->witness, '/') + 1);
    json_integer(json, "keys_then", (int64_t)loss->keys_then);
    json_integer(json, "keys_now", (int64_t)loss->keys_now);
    json_close(json, '}');
    console_print(writer->console, CONSOLE_WARNING,
                  "*** Kept the older backup %s/%s: it has %s%" PRIu64 " key%s in %.*s, and the "
                  "new one has %" PRIu64 ". If that is expected, remove it yourself.\n",
                  writer->root, name, loss->is_exact ? "" : "up to ", loss->keys_then,
                  plural(loss->keys_then), (int)place.size, place.data, loss->keys_now);
    if (loss->witness != NULL)
        console_print(writer->console, CONSOLE_WARNING,
                      "*** %s stays as long, because no other backup has a shard with these "
                      "slots.\n",
                      loss->witness);
    buffer_fini(&place);
}

static void keep_witness(struct older_backup *all, size_t count, const char *path)
{
    for (size_t i = 0; path != NULL && i < count; i++)
        all[i].stays |= strcmp(all[i].name, strrchr(path, '/') + 1) == 0;
}

/* Goes from the newest backup to the oldest, because each is compared with the newer ones that
 * stay. */
static void mark_staying(const struct backup_writer *writer, struct backup_series *series,
                         struct older_backup *all, size_t older_count, size_t count)
{
    json_open(&writer->console->result, "kept", '[');
    for (size_t i = 0; i < older_count; i++) {
        char *path = backup_path(writer->root, all[i].name);
        struct backup_loss loss;
        bool is_loaded = backup_series_add(series, writer->disk, path);
        all[i].stays = !is_loaded || i + 1 < count;
        if (!all[i].stays) {
            all[i].stays = backup_series_find_loss(series, &loss);
            if (all[i].stays) {
                report_loss(writer, all[i].name, &loss);
                keep_witness(all, i, loss.witness);
            } else {
                backup_series_drop_oldest(series);
            }
        }
        memory_free(path);
    }
    json_close(&writer->console->result, ']');
}

bool backup_keep(const struct backup_writer *writer, size_t count, const struct key_counts *counts,
                 size_t *removed_count)
{
    struct backup_search search = { .writer = writer };
    enum err err = disk_list(writer->disk, writer->root, consider, &search);
    if (err)
        console_print(writer->console, CONSOLE_BAD, "[ERR] Cannot list %s: %s\n", writer->root,
                      err_text(err));
    struct older_backup *all = (void *)search.found.data;
    size_t older_count = search.found.size / sizeof(*all);
    if (older_count > 0) qsort(all, older_count, sizeof(*all), newest_first);
    older_count = select_own(writer, all, older_count);
    struct backup_series *series = backup_series_create(writer->manifest, counts);
    mark_staying(writer, series, all, older_count, count);
    backup_series_destroy(series);
    /* After Ctrl-C, a backup may have been read only in part. */
    bool is_good = !err && !terminal_is_interrupted();
    for (size_t i = older_count; is_good && i-- > 0;)
        if (!all[i].stays) is_good = remove_backup(writer, all[i].name, removed_count);
    buffer_fini(&search.found);
    return is_good;
}
