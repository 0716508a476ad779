/* Finding the backup among the files of a listing.
 *
 * Its root is the deepest directory that has all indexes and RDB files in or below it. The first
 * of these that the root has decides:
 *
 *   dated directories    the newest, as --cluster-keep names them, or the root's own if it is newer
 *   backup.manifest      its parts, as files or as the chunks of a stream
 *   nodes.json           the snapshot of each primary
 *   RDB files            all of them, and none further down
 *   other directories    all RDB files in them, as one for each shard */
#include "tools/backup/internal.h"

#include "base/memory.h"
#include "base/text.h"
#include "os/clock.h"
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

/* Returns a file's plain path relative to the backup's root; empty for a file elsewhere. */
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
    /* A shard's snapshot without a manifest may come from an interrupted backup of a cluster, so
     * other shards may be missing. */
    reader->may_lack_shards |= backup_name_is_of_shard(member_path_name(file->plain).data);
    return true;
}

/* Whether a file or directory in the backup's root has a name that ends with `ending`. With
 * `goes_down`, sub-directories are searched too. */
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
    /* A server's data directory is refused as a backup if its snapshot may lack data: an AOF may be
     * newer, and a cluster node has the keys of only one shard. */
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

/* Finds the snapshot named after a part's primary. Returns how many files have such a name. */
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

/* Loads nodes.json. Returns what is wrong with the file, or NULL. */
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

/* If the file is, or lies in, a subdirectory of `home` whose name is a date, returns that name.
 * Otherwise the result is empty. */
static struct bytes date_of(struct bytes home, const struct listed_file *file)
{
    if (!bytes_starts_with(file->plain, home)) return BYTES_EMPTY;
    struct bytes rest = bytes_from(file->plain, home.size), name = BYTES_EMPTY;
    return rest.size > 0 && bytes_next_part(&rest, '/', &name) && backup_name_is_date(name)
               ? name
               : BYTES_EMPTY;
}

static bool is_dated_manifest(struct bytes home, const struct listed_file *file)
{
    return date_of(home, file).size > 0 &&
           bytes_equal(bytes_from(file->plain, home.size + BACKUP_DATE_SIZE),
                       BYTES("/" BACKUP_MANIFEST_NAME));
}

/* The backups in a directory that was written with --cluster-keep. */
struct series {
    struct bytes home; /* the path of the backups' directory: empty, or ending in '/' */
    /* The manifest of a backup in the same directory that is not named by its date. */
    const struct listed_file *plain;
    const struct listed_file *newest; /* the newest dated backup's manifest, or NULL */
};

/* Compares the newest backup's key count with those of older backups. After FLUSHALL, or when all
 * nodes have lost their disks, the newest backup is empty. */
static bool has_kept_keys(struct backup_reader *reader, const struct series *series)
{
    struct backup_manifest last = { 0 };
    if (!load_manifest(reader, series->newest, &last)) return false;
    bool is_good = true;
    for (size_t i = reader->listing.count; is_good && i-- > 0;) {
        const struct listed_file *file = &reader->listing.files[i];
        struct backup_manifest older = { 0 };
        bool is_plain = series->plain != NULL && file == series->plain;
        if ((!is_plain && !is_dated_manifest(series->home, file)) ||
            !load_manifest(reader, file, &older))
            continue;
        uint64_t count = backup_manifest_key_count(&older), left = backup_manifest_key_count(&last);
        if (count > 0 && left <= count / 2)
            is_good = backup_reader_fail(
                reader, ERR_INVALID, "",
                "the newest backup, %s,%s has at most half the keys of %s: %llu against %llu. "
                "Name the manifest or the sub-directory that you want",
                series->newest->path,
                backup_is_of_same_cluster(&older, &last) ? "" : " is of another cluster, and",
                file->path, (unsigned long long)left, (unsigned long long)count);
        backup_manifest_fini(&older);
    }
    backup_manifest_fini(&last);
    /* Clear any error from reading an older backup's manifest: only the newest backup must be
     * intact. */
    if (is_good) reader->err = ERR_NONE;
    return is_good;
}

/* Fails if a backup without a manifest may be newer than `date`. */
static bool is_none_newer(struct backup_reader *reader, const struct series *series,
                          struct bytes date)
{
    LISTING_EACH(reader, file)
    {
        struct bytes other = date_of(series->home, file);
        bool is_undated =
            series->plain == NULL &&
            bytes_equal(member_path_directory(file->plain), series->home) &&
            (member_path_is_index(file->plain) || member_path_is_snapshot(file->plain));
        if (!is_undated && (other.size == 0 || bytes_compare(other, date) <= 0)) continue;
        if (is_undated) other = member_path_name(bytes_text(file->path));
        return backup_reader_fail(reader, ERR_INVALID, "",
                                  "%.*s has no manifest that can be read, and may be newer than "
                                  "%s. Name the backup that you want",
                                  (int)other.size, other.data, series->newest->path);
    }
    return true;
}

static bool take_newest(struct backup_reader *reader, struct series *series)
{
    const struct listed_file *dated = series->newest;
    struct bytes date = date_of(series->home, dated);
    char plain_date[CLOCK_COMPACT_SIZE];
    if (series->plain != NULL) {
        struct backup_manifest plain = { 0 };
        if (!load_manifest(reader, series->plain, &plain)) return false;
        clock_print_compact(plain.created_ms, plain_date);
        backup_manifest_fini(&plain);
        if (dated == series->plain || bytes_compare(bytes_text(plain_date), date) > 0) {
            series->newest = series->plain;
            date = bytes_text(plain_date);
        }
    }
    if (!is_none_newer(reader, series, date) || !has_kept_keys(reader, series)) return false;
    if (series->plain != NULL && dated != series->plain)
        backup_reader_warn(reader, "There are both dated backups and a plain one; the newest is %s",
                           series->newest->path);
    buffer_clear(&reader->root);
    buffer_append(&reader->root, member_path_directory(series->newest->plain));
    return take_manifest(reader, series->newest);
}

/* Finds the backups that --cluster-keep has written, each in a directory named by its date. If only
 * one of those directories has files, the reader has taken it as its root, so the search begins in
 * its parent. */
static struct series find_series(const struct backup_reader *reader)
{
    struct series series = { .home = root_of(reader) };
    struct bytes root = bytes_of(series.home.data, series.home.size - (series.home.size > 0));
    if (backup_name_is_date(member_path_name(root))) series.home = member_path_directory(root);
    series.plain = listing_find(&reader->listing, series.home, BACKUP_MANIFEST_NAME);
    LISTING_EACH(reader, file)
    {
        if (is_dated_manifest(series.home, file))
            series.newest = file;
        else if (series.newest == NULL && file->is_entered && date_of(series.home, file).size > 0)
            series.newest = series.plain;
    }
    return series;
}

static bool take_subdirectories(struct backup_reader *reader)
{
    const struct listed_file *index = NULL;
    LISTING_EACH(reader, file)
    {
        if (member_path_is_index(file->plain)) index = file;
    }
    if (index == NULL) return take_files(reader, true);
    return backup_reader_fail(reader, ERR_INVALID, "",
                              "it holds several backups. Name one sub-directory, such as %.*s",
                              (int)member_path_directory(index->plain).size, index->path);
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
    struct series series = find_series(reader);
    if (series.newest != NULL) return take_newest(reader, &series);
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
