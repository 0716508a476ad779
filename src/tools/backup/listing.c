/* Listing a directory or an archive. A name in an archive is only compared, never opened. */
#include "tools/backup/listing.h"

#include "base/memory.h"
#include "os/directory.h"
#include "os/disk.h"
#include "persist/other_formats.h"
#include "tools/backup/input.h"
#include "tools/backup/stream.h"
#include <stdlib.h>

#define LISTING_SIZE_MAX (64 * MIB)
#define DEPTH_MAX        8

const char *const listing_suffixes[5] = { "", ".gz", ".zst", ".zstd", ".lz4" };

/* ---- paths ---- */

struct bytes member_path_trim(const char *path)
{
    while (path[0] == '/' || (path[0] == '.' && path[1] == '/')) path++;
    struct bytes trimmed = bytes_text(path);
    while (member_path_ends_with(trimmed, "/")) trimmed.size--;
    return trimmed;
}

bool member_path_ends_with(struct bytes path, const char *ending)
{
    size_t size = strlen(ending);
    return path.size >= size && bytes_is_word(bytes_from(path, path.size - size), ending);
}

struct bytes member_path_plain(struct bytes path)
{
    for (size_t i = 1; i < COUNT_OF(listing_suffixes); i++)
        if (member_path_ends_with(path, listing_suffixes[i]))
            return bytes_of(path.data, path.size - strlen(listing_suffixes[i]));
    return path;
}

struct bytes member_path_directory(struct bytes path)
{
    while (path.size > 0 && path.data[path.size - 1] != '/') path.size--;
    return path;
}

struct bytes member_path_name(struct bytes path)
{
    return bytes_from(path, member_path_directory(path).size);
}

static bool is_staged(struct bytes path)
{
    struct bytes name;
    while (path.size > 0 && bytes_next_part(&path, '/', &name))
        if (bytes_starts_with(name, BYTES(BACKUP_STAGING_NAME))) return true;
    return false;
}

bool member_path_is_ignored(struct bytes path)
{
    struct bytes name = member_path_name(path);
    return is_staged(path) || name.size == 0 || name.data[0] == '.';
}

bool member_path_is_index(struct bytes path)
{
    struct bytes name = member_path_name(path);
    return bytes_equal(name, BYTES(BACKUP_MANIFEST_NAME)) ||
           bytes_equal(name, BYTES(BACKUP_HEADER_NAME)) ||
           bytes_equal(name, BYTES(BACKUP_NODES_NAME));
}

bool member_path_is_snapshot(struct bytes path)
{
    return member_path_ends_with(path, ".rdb");
}

/* ---- the list ---- */

static void file_fini(struct listed_file *file)
{
    memory_free(file->path);
    buffer_fini(&file->text);
}

void listing_fini(struct backup_listing *listing)
{
    for (size_t i = 0; i < listing->count; i++) file_fini(&listing->files[i]);
    memory_free(listing->files);
    buffer_fini(&listing->unlisted);
    *listing = (struct backup_listing){ 0 };
}

struct listed_file *listing_add(struct backup_listing *listing, struct bytes path)
{
    size_t count = listing->count;
    listing->size += path.size;
    listing->is_full |= count == LISTING_FILES_MAX || listing->size > LISTING_SIZE_MAX;
    if (listing->is_full) return NULL;
    /* The array grows by doubling, so it is full when `count` is 0 or a power of two. */
    if ((count & (count - 1)) == 0)
        listing->files =
            memory_realloc(listing->files, MAX(2 * count, (size_t)1) * sizeof(*listing->files));
    struct listed_file *file = &listing->files[listing->count++];
    *file = (struct listed_file){ .path = bytes_copy_text(path), .is_regular = true };
    file->plain = member_path_plain(bytes_of(file->path, path.size));
    return file;
}

static void note_unlisted(struct backup_listing *listing, struct bytes path)
{
    listing->size += path.size;
    listing->is_full |= listing->size > LISTING_SIZE_MAX;
    if (listing->is_full) return;
    buffer_append(&listing->unlisted, path);
    buffer_append_byte(&listing->unlisted, '\0');
}

static struct listed_file *add_unless_ignored(struct backup_listing *listing, struct bytes path)
{
    struct backup_chunk chunk;
    struct bytes name = member_path_name(path);
    if (name.size > 1 && name.data[0] == '.' && name.data[1] != '_' && !is_staged(path))
        note_unlisted(listing, path);
    if (member_path_is_ignored(path) ||
        backup_chunk_parse_name(member_path_name(member_path_plain(path)), &chunk))
        return NULL;
    return listing_add(listing, path);
}

static bool begins_like_keys(struct byte_source *content)
{
    struct archive_reader *reader = archive_reader_create(content, false);
    struct byte_source *plain = archive_reader_content(reader);
    struct archive_member member;
    struct bytes head = BYTES_EMPTY;
    bool is_like = archive_reader_next(reader, &member) || plain->read(plain, &head) ||
                   archive_head_is_snapshot(head);
    enum other_format format = is_like ? OTHER_FORMAT_UNKNOWN : other_format_detect(head);
    archive_reader_destroy(reader);
    return is_like || (format >= OTHER_FORMAT_TAR && format <= OTHER_FORMAT_ZIP);
}

void listing_add_member(struct backup_listing *listing, const struct archive_member *member,
                        size_t ordinal, struct byte_source *content)
{
    struct listed_file *file = add_unless_ignored(listing, member_path_trim(member->path));
    if (file == NULL) return;
    file->ordinal = ordinal;
    file->is_regular = member->is_regular;
    file->is_entered = member->is_directory;
    if (member->is_directory || !member_path_is_index(file->plain)) {
        file->may_have_keys =
            !file->is_regular || member_path_is_snapshot(file->plain) || begins_like_keys(content);
        return;
    }
    file->text_err = file->is_regular ? listing_read_content(content, &file->text) : ERR_INVALID;
    listing->size += file->text.size;
}

static int compare_files(const void *a, const void *b)
{
    const struct listed_file *left = a, *right = b;
    int order = bytes_compare(left->plain, right->plain);
    if (order == 0) order = strcmp(left->path, right->path);
    if (order != 0) return order;
    return (left->ordinal < right->ordinal) - (left->ordinal > right->ordinal);
}

void listing_sort(struct backup_listing *listing)
{
    if (listing->count == 0) return;
    qsort(listing->files, listing->count, sizeof(*listing->files), compare_files);
    size_t kept = 1;
    for (size_t i = 1; i < listing->count; i++) {
        struct listed_file *file = &listing->files[i], *last = &listing->files[kept - 1];
        if (!bytes_equal(file->plain, last->plain)) {
            listing->files[kept++] = *file;
            continue;
        }
        if (strcmp(file->path, last->path) != 0) note_unlisted(listing, bytes_text(file->path));
        file_fini(file);
    }
    listing->count = kept;
}

static int compare_with_plain(const void *plain, const void *file)
{
    return bytes_compare(*(const struct bytes *)plain, ((const struct listed_file *)file)->plain);
}

const struct listed_file *listing_find(const struct backup_listing *listing, struct bytes directory,
                                       const char *name)
{
    if (listing->count == 0) return NULL;
    struct buffer path = { 0 };
    buffer_printf(&path, "%.*s%s", (int)directory.size, directory.data, name);
    struct bytes plain = buffer_bytes(&path);
    const struct listed_file *file =
        bsearch(&plain, listing->files, listing->count, sizeof(*file), compare_with_plain);
    buffer_fini(&path);
    return file;
}

/* ---- directories ---- */

static char *full_path(const struct backup_listing *listing, const char *path)
{
    struct buffer full = { 0 };
    buffer_printf(&full, "%s/%s", listing->directory, path);
    return buffer_take(&full, NULL);
}

struct directory_walk {
    struct backup_listing *listing;
    const char *below; /* the sub-directory being listed; empty at the top */
};

static void see_entry(void *context, const char *name)
{
    struct directory_walk *walk = context;
    struct buffer path = { 0 };
    buffer_printf(&path, "%s%s%s", walk->below, walk->below[0] != '\0' ? "/" : "", name);
    add_unless_ignored(walk->listing, buffer_bytes(&path));
    buffer_fini(&path);
}

static size_t depth_of(const char *path)
{
    size_t depth = 0;
    for (; *path != '\0'; path++) depth += *path == '/';
    return depth;
}

enum err listing_read_directory(struct backup_listing *listing, struct disk *disk,
                                const char *directory, bool is_flat)
{
    struct directory_walk walk = { .listing = listing, .below = "" };
    enum err err = disk_list(disk, directory, see_entry, &walk);
    if (err) return err;
    listing->directory = directory;
    bool has_index = false;
    for (size_t i = 0; i < listing->count; i++)
        has_index |= member_path_is_index(listing->files[i].plain);
    /* Walk the subdirectories breadth-first, with the growing listing as the queue. Skip
     * lost+found, which only root can read. */
    for (size_t i = 0; !is_flat && !err && i < listing->count && !listing->is_full; i++) {
        struct listed_file *file = &listing->files[i];
        walk.below = file->path;
        file->is_entered = member_path_ends_with(file->plain, "lost+found");
        if (file->is_entered || depth_of(file->path) == DEPTH_MAX) continue;
        if (has_index && !backup_name_is_date(bytes_text(file->path))) continue;
        char *path = full_path(listing, file->path);
        file->is_entered = directory_is_real(path);
        if (file->is_entered) err = disk_list(disk, path, see_entry, &walk);
        memory_free(path);
    }
    return err;
}

enum err listing_open(const struct backup_listing *listing, const char *path, struct file **file)
{
    char *full = full_path(listing, path);
    enum err err = os_disk_open_regular(full, file);
    memory_free(full);
    return err;
}

bool listing_may_have_keys(const struct backup_listing *listing, const struct listed_file *file)
{
    if (listing->directory == NULL) return file->may_have_keys;
    struct file *opened;
    if (listing_open(listing, file->path, &opened)) return true;
    struct input input;
    uint64_t done = 0;
    input_init(&input, opened, &done);
    bool may_have = begins_like_keys(&input.source);
    input_fini(&input);
    return may_have;
}

/* ---- texts ---- */

enum err listing_read_content(struct byte_source *content, struct buffer *into)
{
    struct archive_reader *reader = archive_reader_create(content, false);
    struct byte_source *plain = archive_reader_content(reader);
    struct archive_member member;
    enum err err = archive_reader_next(reader, &member);
    for (struct bytes bytes; !err;) {
        err = plain->read(plain, &bytes);
        if (err || bytes.size == 0) break;
        if (into->size + bytes.size > BACKUP_MANIFEST_SIZE_MAX)
            err = ERR_TOO_LARGE;
        else
            buffer_append(into, bytes);
    }
    archive_reader_destroy(reader);
    return err;
}

enum err listing_read_text(const struct backup_listing *listing, const struct listed_file *file,
                           struct buffer *into)
{
    if (listing->directory == NULL) {
        buffer_append(into, buffer_bytes(&file->text));
        return file->text_err;
    }
    struct file *opened;
    enum err err = listing_open(listing, file->path, &opened);
    if (err) return err;
    struct input input;
    uint64_t done = 0;
    input_init(&input, opened, &done);
    err = listing_read_content(&input.source, into);
    input_fini(&input);
    return err;
}
