/* Checks that a new backup overwrites only an older backup of the same cluster. File names do not
 * show that. A snapshot has its node's id in its name, but the manifest, nodes.json and users.acl
 * have the same names in every backup, and the last two names occur outside backups too. */
#include "tools/cluster/backup_replace.h"

#include "base/memory.h"
#include "base/text.h"
#include "os/directory.h"
#include "os/disk.h"
#include "tools/backup/nodes_json.h"

#define SLICE_SIZE (64 * KIB)

char *backup_path(const char *directory, const char *name)
{
    struct buffer path = { 0 };
    size_t size;
    buffer_printf(&path, "%s/%s", directory, name);
    return buffer_take(&path, &size);
}

bool backup_manifest_load(struct disk *disk, const char *directory,
                          struct backup_manifest *manifest)
{
    struct buffer text = { 0 };
    char *path = backup_path(directory, BACKUP_MANIFEST_NAME);
    *manifest = (struct backup_manifest){ 0 };
    enum err err = disk_read_whole(disk, path, BACKUP_MANIFEST_SIZE_MAX, &text);
    if (!err) err = backup_manifest_parse(buffer_bytes(&text), manifest);
    memory_free(path);
    buffer_fini(&text);
    return !err;
}

const struct backup_part *backup_find_part(const struct backup_manifest *manifest, const char *name)
{
    for (size_t i = 0; i < manifest->part_count; i++)
        if (strcmp(manifest->parts[i].name, name) == 0) return &manifest->parts[i];
    return NULL;
}

static bool exists(const char *directory, const char *name)
{
    char *path = backup_path(directory, name);
    bool is_there = directory_has_entry(path);
    memory_free(path);
    return is_there;
}

/* Does the file have this checksum? Returns false for a link, which no backup writes. */
static bool has_checksum(const char *directory, const char *name, uint64_t expected)
{
    char *path = backup_path(directory, name), *slice = memory_alloc(SLICE_SIZE);
    struct file *file = NULL;
    uint64_t checksum = 0, offset = 0;
    enum err err = os_disk_open_regular(path, &file);
    for (size_t got = 1; !err && got > 0; offset += got) {
        got = 0;
        err = file_read(file, offset, slice, SLICE_SIZE, &got);
        checksum = backup_checksum(checksum, bytes_of(slice, got));
    }
    file_close(file);
    memory_free(slice);
    memory_free(path);
    return !err && checksum == expected;
}

/* Whether somebody has replaced this file of a backup on purpose. That is assumed only of a changed
 * users.acl, the one file with a use outside the backup. A change in any other file is damage. */
bool backup_part_is_replaced(const char *directory, const struct backup_part *part)
{
    return part->kind == BACKUP_PART_USERS && exists(directory, part->name) &&
           !has_checksum(directory, part->name, part->checksum);
}

/* Collects the node ids in a backup's nodes.json by a text search. The file's parser is not used,
 * because it refuses a file that describes a broken cluster. */
static void find_node_ids(const char *text, struct buffer *ids)
{
    for (const char *at = text; (at = strstr(at, "\"name\"")) != NULL;) {
        at += strlen("\"name\"");
        at += strspn(at, " \t\r\n:\"");
        if (strcspn(at, "\"") == MEMBER_ID_SIZE) buffer_append(ids, bytes_of(at, MEMBER_ID_SIZE));
    }
}

/* Whether the nodes.json in `directory` belongs to a backup of the same cluster as `manifest`. */
static bool describes_cluster(struct disk *disk, const char *directory,
                              const struct backup_manifest *manifest)
{
    struct buffer text = { 0 };
    struct backup_manifest earlier = { 0 };
    char *path = backup_path(directory, BACKUP_NODES_NAME);
    enum err err = disk_read_whole(disk, path, BACKUP_MANIFEST_SIZE_MAX, &text);
    bool has_slots = !err && !nodes_json_parse(text_skip_bom(buffer_bytes(&text)), &earlier);
    buffer_append_byte(&text, '\0');
    if (has_slots || (!err && strstr(text.data, "\"slots_count\"") != NULL))
        find_node_ids(text.data, &earlier.node_ids);
    bool is_same = backup_is_of_same_cluster(&earlier, manifest);
    backup_manifest_fini(&earlier);
    memory_free(path);
    buffer_fini(&text);
    return is_same;
}

/* Returns what a new backup must not overwrite in the directory, or NULL. `earlier` is the valid
 * manifest there, or NULL: valkey-cli writes none, nor does an incomplete backup. */
static const char *find_obstacle(struct disk *disk, const char *directory,
                                 const struct backup_manifest *earlier,
                                 const struct backup_manifest *manifest, uint64_t users_checksum)
{
    if (earlier != NULL && !backup_is_of_same_cluster(earlier, manifest))
        return "a backup of another cluster";
    if (earlier != NULL && earlier->created_ms > manifest->created_ms)
        return "a backup that is dated later than this host's clock";
    if (earlier == NULL && !describes_cluster(disk, directory, manifest)) {
        if (exists(directory, BACKUP_MANIFEST_NAME))
            return "a " BACKUP_MANIFEST_NAME " that cannot be read, perhaps of another cluster";
        if (exists(directory, BACKUP_NODES_NAME))
            return "a " BACKUP_NODES_NAME " that is of no backup of this cluster";
    }
    if (backup_find_part(manifest, BACKUP_USERS_NAME) == NULL ||
        !exists(directory, BACKUP_USERS_NAME) ||
        has_checksum(directory, BACKUP_USERS_NAME, users_checksum))
        return NULL;
    const struct backup_part *users =
        earlier != NULL ? backup_find_part(earlier, BACKUP_USERS_NAME) : NULL;
    if (users != NULL && !backup_part_is_replaced(directory, users)) return NULL;
    return "a " BACKUP_USERS_NAME " that is of no backup";
}

bool backup_may_replace(struct console *console, struct disk *disk, const char *directory,
                        const struct backup_manifest *manifest, uint64_t users_checksum)
{
    struct backup_manifest earlier;
    bool has_earlier = backup_manifest_load(disk, directory, &earlier);
    const char *obstacle =
        find_obstacle(disk, directory, has_earlier ? &earlier : NULL, manifest, users_checksum);
    backup_manifest_fini(&earlier);
    if (obstacle != NULL)
        console_print(console, CONSOLE_BAD,
                      "[ERR] %s has %s. Nothing was written. Move that away, name another "
                      "directory, or use --cluster-keep.\n",
                      directory, obstacle);
    return obstacle == NULL;
}
