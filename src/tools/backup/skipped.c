/* Handling files that lie in a backup's directory or archive but are not among its parts.
 *
 * Without a manifest or nodes.json nothing shows that a shard is missing, so an extra file that may
 * hold a shard's data is an error. A manifest or nodes.json says which files belong to the backup,
 * and the other files are then only reported. */
#include "tools/backup/internal.h"

#include "base/memory.h"
#include "tools/common/plural.h"

#define NAMED_MAX 20

struct skipping {
    struct backup_reader *reader;
    bool has_index;
    size_t count;
};

/* Whether the file's name suggests a snapshot, such as s1.rdb.gpg, which cannot be recognized by
 * its content. The names of checksum and description files do not match. */
static bool is_named_like_snapshot(const char *path)
{
    static const char *const harmless[] = { ".md5",    ".sha1", ".sha256", ".sha256sum",
                                            ".sha512", ".sig",  ".json",   ".txt" };
    struct bytes name = member_path_name(bytes_text(path));
    for (size_t i = 0; i < COUNT_OF(harmless); i++)
        if (member_path_ends_with(name, harmless[i])) return false;
    return strstr(name.data, ".rdb") != NULL;
}

/* Warns of a skipped file, or fails if it may hold keys. `file` is NULL for an unlisted path. */
static bool skip(struct skipping *skipping, const char *path, const struct listed_file *file)
{
    struct backup_reader *reader = skipping->reader;
    if (!skipping->has_index && (is_named_like_snapshot(path) ||
                                 (file != NULL && listing_may_have_keys(&reader->listing, file))))
        return backup_reader_fail(reader, ERR_INVALID, path,
                                  "it may hold keys, and would not be read. Unpack it beside the "
                                  "other RDB files, move it away, or name the files to read");
    if (++skipping->count <= NAMED_MAX)
        backup_reader_warn(reader, "Skipped %s, which is no part of the backup.", path);
    return true;
}

/* Whether a file is skipped without a warning: it is the backup's index of files, or belongs to
 * another backup that --cluster-keep has kept. */
static bool is_expected(const struct skipping *skipping, struct bytes path)
{
    struct bytes root = buffer_bytes(&skipping->reader->root), name;
    if (bytes_equal(member_path_directory(path), root)) {
        if (member_path_is_index(path)) return true;
        if (!backup_name_is_date(member_path_name(path))) return false;
    }
    while (skipping->has_index && path.size > 0 && bytes_next_part(&path, '/', &name))
        if (backup_name_is_date(name)) return true;
    return false;
}

bool backup_check_skipped(struct backup_reader *reader)
{
    const struct backup_listing *listing = &reader->listing;
    struct skipping skipping = { .reader = reader,
                                 .has_index = reader->index == SOURCE_MANIFEST ||
                                              reader->index == SOURCE_NODES_JSON };
    bool *is_part = memory_alloc_zero(listing->count * sizeof(*is_part)), is_good = true;
    for (size_t i = 0; i < reader->manifest.part_count; i++)
        if (reader->parts[i].file != NULL) is_part[reader->parts[i].file - listing->files] = true;
    for (size_t i = 0; is_good && i < listing->count; i++) {
        const struct listed_file *file = &listing->files[i];
        if (!is_part[i] && !file->is_entered && !is_expected(&skipping, file->plain))
            is_good = skip(&skipping, file->path, file);
    }
    memory_free(is_part);
    const struct buffer *unlisted = &listing->unlisted;
    for (size_t at = 0; is_good && at < unlisted->size; at += strlen(unlisted->data + at) + 1)
        is_good = skip(&skipping, unlisted->data + at, NULL);
    if (is_good && skipping.count > NAMED_MAX)
        backup_reader_warn(reader, "Skipped %zu more file%s.", skipping.count - NAMED_MAX,
                           plural(skipping.count - NAMED_MAX));
    return is_good;
}
