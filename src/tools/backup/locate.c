/* Finding the backup among the files of a listing.
 *
 * Its root is the deepest directory that has all indexes and RDB files in or below it. The first
 * of these that the root has decides:
 *
 *   backup.manifest      its parts, as files or as the chunks of a stream
 *   nodes.json           the snapshot of each primary
 *   RDB files            all of them, and none further down
 *   dated directories    the newest, as --cluster-keep names them
 *   other directories    all RDB files in them, as one for each shard */
#include "tools/backup/internal.h"

#include "base/memory.h"
#include "base/text.h"
#include "tools/backup/nodes_json.h"
#include "tools/backup/stream.h"
#include <stdio.h>

#define LISTING_EACH(reader, file)                                                                 \
    for (size_t at = 0; at < (reader)->listing.count; at++)                                        \
        for (const struct listed_file *file = &(reader)->listing.files[at]; file; file = NULL)

static struct bytes root_of(const struct backup_reader *reader)
{
    return reader->root.size > 0 ? buffer_bytes(&reader->root) : BYTES_EMPTY;
}

static const struct listed_file *find(const struct backup_reader *reader, const char *name)
{
    return listing_find(&reader->listing, root_of(reader), name);
}

/* The plain path below the root; empty for a file elsewhere. */
static struct bytes below_root(const struct backup_reader *reader, const struct listed_file *file)
{
    return bytes_starts_with(file->plain, root_of(reader))
               ? bytes_from(file->plain, reader->root.size)
               : BYTES_EMPTY;
}

static bool is_snapshot_in_root(const struct backup_reader *reader, const struct listed_file *file)
{
    struct bytes path = below_root(reader, file);
    return member_path_is_snapshot(path) && bytes_index_of(path, '/') < 0;
}

static void allocate_parts(struct backup_reader *reader)
{
    reader->parts = memory_alloc_zero(reader->manifest.part_count * sizeof(*reader->parts));
}

/* ---- a manifest ---- */

static const char *manifest_fault(enum err err)
{
    if (err == ERR_UNSUPPORTED) return "it was edited, or is of a later release's format";
    if (err == ERR_CHECKSUM) return "its checksum differs: it was edited or damaged";
    return err == ERR_TRUNCATED ? "it does not end with its checksum" : err_text(err);
}

bool backup_locate_parse(struct backup_reader *reader, const char *name, struct bytes text,
                         struct backup_manifest *manifest)
{
    if (text_is_utf16(text))
        return backup_reader_fail(reader, ERR_MALFORMED, name, "it " TEXT_IS_UTF16);
    struct buffer clean = { 0 };
    backup_text_clean(text, &clean);
    enum err err = backup_manifest_parse(buffer_bytes(&clean), manifest);
    buffer_fini(&clean);
    return !err || backup_reader_fail(reader, err, name, "%s", manifest_fault(err));
}

static bool load_manifest(struct backup_reader *reader, const struct listed_file *file,
                          struct backup_manifest *manifest)
{
    struct buffer text = { 0 };
    enum err err = listing_read_text(&reader->listing, file, &text);
    bool is_good = err ? backup_reader_fail_err(reader, err, file->path)
                       : backup_locate_parse(reader, file->path, buffer_bytes(&text), manifest);
    buffer_fini(&text);
    return is_good;
}

static bool take_manifest(struct backup_reader *reader, const struct listed_file *file)
{
    struct backup_manifest *manifest = &reader->manifest;
    if (!load_manifest(reader, file, manifest)) return false;
    reader->index = SOURCE_MANIFEST;
    reader->is_chunked = find(reader, BACKUP_HEADER_NAME) != NULL;
    allocate_parts(reader);
    for (size_t i = 0; i < manifest->part_count; i++) {
        const struct backup_part *part = &manifest->parts[i];
        reader->parts[i].file = find(reader, part->name);
        if (reader->parts[i].file == NULL && !reader->is_chunked &&
            part->kind == BACKUP_PART_SNAPSHOT)
            return backup_reader_fail_err(reader, ERR_NOT_FOUND, part->name);
    }
    return true;
}

/* ---- RDB files alone ---- */

static void name_part(struct backup_part *part, const char *path)
{
    size_t size = strlen(path);
    snprintf(part->name, sizeof(part->name), "%s", path + size - MIN(size, BACKUP_NAME_MAX - 1));
}

bool backup_locate_add_file(struct backup_reader *reader, const struct listed_file *file)
{
    size_t count = reader->manifest.part_count;
    if (count == BACKUP_PARTS_MAX)
        return backup_reader_fail(reader, ERR_TOO_LARGE, "", "more than %d RDB files",
                                  BACKUP_PARTS_MAX);
    struct backup_part *part = backup_manifest_add_part(&reader->manifest, BACKUP_PART_SNAPSHOT);
    name_part(part, file->path + reader->root.size);
    slot_set_add_range(&part->slots, 0, SLOT_COUNT - 1);
    reader->parts = memory_realloc(reader->parts, (count + 1) * sizeof(*reader->parts));
    reader->parts[count] = (struct part_reading){ .file = file };
    /* An interrupted backup of a cluster leaves such files. */
    reader->may_lack_shards |= backup_name_is_of_shard(member_path_name(file->plain).data);
    return true;
}

/* Does the name of an entry of the root end so, or with `goes_down` of any entry below it? */
static bool has_entry(const struct backup_reader *reader, const char *ending, bool goes_down)
{
    LISTING_EACH(reader, file)
    {
        struct bytes rest = below_root(reader, file), name;
        while (rest.size > 0 && bytes_next_part(&rest, '/', &name)) {
            if (member_path_ends_with(name, ending)) return true;
            if (!goes_down) break;
        }
    }
    return false;
}

static bool take_files(struct backup_reader *reader, bool goes_down)
{
    LISTING_EACH(reader, file)
    {
        if (goes_down ? !member_path_is_snapshot(file->plain) : !is_snapshot_in_root(reader, file))
            continue;
        if (!backup_locate_add_file(reader, file)) return false;
    }
    size_t count = reader->manifest.part_count;
    if (count == 0)
        return backup_reader_fail(reader, ERR_NOT_FOUND, "",
                                  "no complete backup: it has neither " BACKUP_MANIFEST_NAME
                                  " nor a file named *.rdb");
    /* The snapshot in a server's directory is not always what that server, or its cluster, has. */
    if (has_entry(reader, "appendonlydir", goes_down) || has_entry(reader, ".aof", goes_down))
        return backup_reader_fail(reader, ERR_INVALID, "",
                                  "it has an AOF, which may be newer than its snapshot. Run SAVE "
                                  "on a server that has loaded it, and name the RDB file");
    if (count == 1 && has_entry(reader, "nodes.conf", false))
        return backup_reader_fail(reader, ERR_INVALID, "",
                                  "it is the directory of one node of a cluster. For only that "
                                  "node's keys, name the RDB file");
    reader->index = count == 1 && !reader->may_lack_shards ? SOURCE_ONE_FILE : SOURCE_FILES;
    return true;
}

/* ---- nodes.json ---- */

/* Returns how many there are. */
static size_t find_snapshot(struct backup_reader *reader, size_t index)
{
    char ending[MEMBER_ID_SIZE + 8];
    size_t count = 0;
    snprintf(ending, sizeof(ending), "-%s.rdb", reader->manifest.parts[index].node_id);
    LISTING_EACH(reader, file)
    {
        if (!member_path_ends_with(file->plain, ending) || !is_snapshot_in_root(reader, file))
            continue;
        reader->parts[index].file = file;
        name_part(&reader->manifest.parts[index], file->path + reader->root.size);
        count++;
    }
    return count;
}

/* Returns what is wrong with it, or NULL. */
static const char *load_nodes(struct backup_reader *reader, const struct listed_file *file)
{
    struct buffer text = { 0 };
    enum err err = listing_read_text(&reader->listing, file, &text);
    bool is_utf16 = text_is_utf16(buffer_bytes(&text));
    if (!err) err = nodes_json_parse(text_skip_bom(buffer_bytes(&text)), &reader->manifest);
    buffer_fini(&text);
    if (is_utf16 && err) return "it " TEXT_IS_UTF16;
    if (err) return err == ERR_EXISTS ? "two primaries have one slot" : err_text(err);
    allocate_parts(reader);
    for (size_t i = 0; i < reader->manifest.part_count; i++)
        if (find_snapshot(reader, i) > 0) return NULL;
    return "no file is named after one of its primaries";
}

static bool take_nodes(struct backup_reader *reader, const struct listed_file *file)
{
    const char *fault = load_nodes(reader, file);
    if (fault != NULL) {
        backup_reader_warn(reader, "%s is left aside: %s.", file->path, fault);
        backup_manifest_fini(&reader->manifest);
        memory_free(reader->parts);
        reader->parts = NULL;
        return take_files(reader, false);
    }
    reader->index = SOURCE_NODES_JSON;
    for (size_t i = 0; i < reader->manifest.part_count; i++) {
        size_t count = find_snapshot(reader, i);
        if (count != 1)
            return backup_reader_fail(reader, ERR_NOT_FOUND, reader->manifest.parts[i].node_id,
                                      count == 0 ? "the snapshot of this primary is missing"
                                                 : "there are several snapshots of this primary");
    }
    return true;
}

/* ---- directories of backups ---- */

static bool is_dated_manifest(const struct backup_reader *reader, const struct listed_file *file)
{
    static const char pattern[] = "00000000T000000.000Z/" BACKUP_MANIFEST_NAME;
    struct bytes path = below_root(reader, file);
    if (path.size != sizeof(pattern) - 1) return false;
    for (size_t i = 0; i < path.size; i++)
        if (pattern[i] == '0' ? path.data[i] < '0' || path.data[i] > '9'
                              : path.data[i] != pattern[i])
            return false;
    return true;
}

/* After all nodes have lost their disks, the newest backup is that of a new, empty cluster. */
static bool is_newest_plausible(struct backup_reader *reader, const struct listed_file *newest)
{
    struct backup_manifest last = { 0 };
    bool is_good = load_manifest(reader, newest, &last);
    LISTING_EACH(reader, file)
    {
        struct backup_manifest older = { 0 };
        if (!is_good || !is_dated_manifest(reader, file) || !load_manifest(reader, file, &older))
            continue;
        uint64_t count = backup_manifest_key_count(&older);
        if (count > 0 && backup_manifest_key_count(&last) <= count / 2 &&
            !backup_is_of_same_cluster(&older, &last))
            is_good = backup_reader_fail(
                reader, ERR_INVALID, "",
                "the newest backup, %.*s, is of another cluster than %.*s, and has at most half "
                "its keys. Name the sub-directory that you want",
                (int)member_path_directory(newest->plain).size, newest->path,
                (int)member_path_directory(file->plain).size, file->path);
        backup_manifest_fini(&older);
    }
    backup_manifest_fini(&last);
    if (is_good) reader->err = ERR_NONE; /* an older one may be damaged */
    return is_good;
}

static bool take_subdirectories(struct backup_reader *reader)
{
    const struct listed_file *newest = NULL, *index = NULL;
    LISTING_EACH(reader, file)
    {
        if (is_dated_manifest(reader, file)) newest = file;
        if (member_path_is_index(file->plain)) index = file;
    }
    if (newest == NULL && index == NULL) return take_files(reader, true);
    if (newest == NULL)
        return backup_reader_fail(reader, ERR_INVALID, "",
                                  "it holds several backups. Name one sub-directory, such as %.*s",
                                  (int)member_path_directory(index->plain).size, index->path);
    if (!is_newest_plausible(reader, newest)) return false;
    buffer_clear(&reader->root);
    buffer_append(&reader->root, member_path_directory(newest->plain));
    return take_manifest(reader, newest);
}

/* ---- the whole ---- */

static void find_root(struct backup_reader *reader)
{
    struct bytes root = BYTES_EMPTY;
    bool is_first = true;
    LISTING_EACH(reader, file)
    {
        if (!member_path_is_index(file->plain) && !member_path_is_snapshot(file->plain)) continue;
        if (is_first) root = member_path_directory(file->plain);
        is_first = false;
        while (!bytes_starts_with(file->plain, root))
            root = member_path_directory(bytes_of(root.data, root.size - 1));
    }
    buffer_append(&reader->root, root);
}

bool backup_locate(struct backup_reader *reader)
{
    find_root(reader);
    const struct listed_file *file = find(reader, BACKUP_MANIFEST_NAME);
    if (file != NULL) return take_manifest(reader, file);
    if (find(reader, BACKUP_HEADER_NAME) != NULL)
        return backup_reader_fail(reader, ERR_TRUNCATED, "",
                                  "it is a stream that ends before its manifest");
    file = find(reader, BACKUP_NODES_NAME);
    if (file != NULL) return take_nodes(reader, file);
    for (size_t i = 0; i < reader->listing.count; i++)
        if (is_snapshot_in_root(reader, &reader->listing.files[i]))
            return take_files(reader, false);
    return take_subdirectories(reader);
}
