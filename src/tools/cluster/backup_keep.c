/* Removes old backups. Whatever is in doubt stays: a directory with another kind of name, a link,
 * one without a valid manifest, another cluster's, a newer one, and files that no manifest lists.
 */
#include "tools/cluster/backup_keep.h"

#include "base/memory.h"
#include "os/directory.h"
#include <stdlib.h>

struct older {
    time_ms created_ms;
    uint64_t key_count;
    char name[BACKUP_DATE_SIZE + 1];
};

struct search {
    const struct backup_writer *writer;
    struct buffer found; /* of struct older */
};

static bool is_date(const char *name)
{
    static const char pattern[BACKUP_DATE_SIZE + 1] = "00000000T000000.000Z";
    for (size_t i = 0; i < sizeof(pattern); i++)
        if (pattern[i] == '0' ? name[i] < '0' || name[i] > '9' : name[i] != pattern[i])
            return false;
    return true;
}

static void consider(void *context, const char *name)
{
    struct search *search = context;
    const struct backup_manifest *newest = search->writer->manifest;
    /* A backup that was copied or renamed has two dates. It is older only by both. */
    if (!is_date(name) || strcmp(name, strrchr(search->writer->path, '/') + 1) >= 0) return;
    char *path = backup_path(search->writer->root, name);
    struct backup_manifest manifest = { 0 };
    if (directory_is_real(path) && backup_manifest_load(search->writer->disk, path, &manifest) &&
        manifest.created_ms < newest->created_ms && backup_is_of_same_cluster(&manifest, newest)) {
        struct older older = { .created_ms = manifest.created_ms,
                               .key_count = backup_manifest_key_count(&manifest) };
        memcpy(older.name, name, sizeof(older.name));
        buffer_append(&search->found, bytes_of(&older, sizeof(older)));
    }
    backup_manifest_fini(&manifest);
    memory_free(path);
}

static int newest_first(const void *a, const void *b)
{
    time_ms left = ((const struct older *)a)->created_ms;
    time_ms right = ((const struct older *)b)->created_ms;
    return (left < right) - (left > right);
}

static enum err remove_file(struct disk *disk, const char *directory, const char *name)
{
    char *path = backup_path(directory, name);
    enum err err = disk_remove(disk, path);
    memory_free(path);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* The manifest goes last, so that the next run finishes an interrupted removal. */
static bool remove_backup(const struct backup_writer *writer, const char *name)
{
    char *path = backup_path(writer->root, name);
    struct backup_manifest manifest;
    enum err err = backup_manifest_load(writer->disk, path, &manifest) ? ERR_NONE : ERR_MALFORMED;
    for (size_t i = 0; !err && i < manifest.part_count; i++)
        if (!backup_part_is_replaced(path, &manifest.parts[i]))
            err = remove_file(writer->disk, path, manifest.parts[i].name);
    if (!err) err = remove_file(writer->disk, path, BACKUP_MANIFEST_NAME);
    if (err)
        console_print(writer->console, CONSOLE_BAD, "[ERR] Cannot remove %s: %s\n", path,
                      err_text(err));
    else if (directory_remove(path))
        console_print(writer->console, CONSOLE_WARNING,
                      "*** Removed the backup in %s, and left its other files.\n", path);
    else
        console_print(writer->console, CONSOLE_PLAIN, "Removed the older backup %s\n", path);
    backup_manifest_fini(&manifest);
    memory_free(path);
    return !err;
}

/* Every older backup counts. A comparison with the last one alone would pass on the second run
 * after a loss, and the good backups would then be removed one by one. */
static bool has_kept_keys(const struct backup_writer *writer, const struct older *all, size_t count,
                          uint64_t key_count)
{
    for (size_t i = 0; i < count; i++) {
        if (all[i].key_count == 0 || key_count > all[i].key_count / 2) continue;
        console_print(writer->console, CONSOLE_BAD,
                      "[ERR] The keys have fallen by half: %s/%s has %llu, the new backup %llu. "
                      "Nothing was removed. If that is expected, move the larger backups away.\n",
                      writer->root, all[i].name, (unsigned long long)all[i].key_count,
                      (unsigned long long)key_count);
        return false;
    }
    return true;
}

bool backup_keep(const struct backup_writer *writer, size_t count, uint64_t key_count,
                 size_t *removed_count)
{
    struct search search = { .writer = writer };
    enum err err = disk_list(writer->disk, writer->root, consider, &search);
    if (err)
        console_print(writer->console, CONSOLE_BAD, "[ERR] Cannot list %s: %s\n", writer->root,
                      err_text(err));
    struct older *all = (void *)search.found.data;
    size_t older_count = search.found.size / sizeof(*all);
    if (older_count > 0) qsort(all, older_count, sizeof(*all), newest_first);
    bool is_good = !err && has_kept_keys(writer, all, older_count, key_count);
    for (size_t i = older_count; is_good && i >= count; i--) {
        is_good = remove_backup(writer, all[i - 1].name);
        *removed_count += is_good;
    }
    buffer_fini(&search.found);
    return is_good;
}
