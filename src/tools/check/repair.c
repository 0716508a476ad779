/* Repairing files. A rewritten file is complete and synced before it replaces the old one. The name
 * always refers to one of the two, because a server that found no file would start empty. */
#include "tools/check/repair.h"

#include "base/compress.h"
#include "base/digest.h"
#include "os/disk.h"
#include "os/process.h"
#include "persist/aof/annotations.h"
#include "persist/aof/damage.h"
#include "persist/aof/lock.h"
#include "persist/snapshot.h"
#include "tools/common/plural.h"
#include <stdio.h>

static bool exists(struct disk *disk, const char *path)
{
    struct file *file = NULL;
    enum err err = disk_open(disk, path, DISK_READ, &file);
    file_close(file);
    return !err;
}

/* An AOF's file names consist of its stem and up to three more dot-separated parts. */
bool repair_lock(struct disk *disk, const char *path, struct file **lock)
{
    char text[AOF_PATH_SIZE];
    snprintf(text, sizeof(text), "%s%s", strchr(path, '/') != NULL ? "" : "./", path);
    char *slash = strrchr(text, '/');
    if (slash == NULL) return true;
    *slash = 0;
    struct aof_location location = { .disk = disk, .directory = text, .stem = slash + 1 };
    while (!exists(disk, aof_hidden_path(&location, "lock").text)) {
        char *dot = strrchr(slash + 1, '.');
        if (dot == NULL) return true;
        *dot = 0;
    }
    char holder[AOF_HOLDER_SIZE];
    enum err err = aof_lock(&location, process_id(), lock, holder);
    if (err == ERR_LOCKED)
        printf("The AOF is in use by %s: stop that server first\n", holder);
    else if (err)
        printf("Cannot lock the AOF: %s\n", err_text(err));
    return !err;
}

bool repair_is_wanted(const struct check_options *options)
{
    if (options->is_confirmed) return true;
    printf("Continue? [y/N]: ");
    fflush(stdout);
    int answer = getchar();
    if (answer == 'y' || answer == 'Y') return true;
    printf("Aborting...\n");
    return false;
}

bool repair_cut(struct disk *disk, const char *path, uint64_t size)
{
    struct aof_cut cut;
    enum err err = aof_cut(disk, path, size, &cut);
    if (err)
        printf("Failed to truncate AOF %s: %s\n", path, err_text(err));
    else
        fprintf(stderr, "The %llu truncated byte%s (CRC-32C %08x) %s %s%s\n",
                (unsigned long long)cut.size, plural(cut.size), cut.checksum,
                plural_choose(cut.size, "is", "are"),
                cut.kept.text[0] ? "kept in " : "not kept: the disk is full", cut.kept.text);
    return !err;
}

/* ---- rewriting a file ------------------------------------------------------------------------ */

struct file_copy {
    struct aof_window from;
    struct file *to;
    uint64_t valid_size; /* the length of a snapshot's undamaged start */
    int version;
    bool has_libraries; /* the snapshot has functions, whose code may still be damaged */
};
typedef enum err (*copy_filter)(struct file_copy *copy);

static enum err copy_all(struct file_copy *copy)
{
    enum err err = ERR_NONE;
    for (uint64_t at = 0; !err && at < copy->from.end; at += aof_window_at(&copy->from, at).size) {
        err = aof_window_hold(&copy->from, at, 1);
        if (!err) err = file_append(copy->to, aof_window_at(&copy->from, at));
    }
    return err;
}

static enum err copy_snapshot(struct file_copy *copy)
{
    struct unpacker *unpacker = unpacker_create(PACKED_SNAPSHOT);
    enum err err = ERR_NONE;
    struct bytes input = BYTES_EMPTY;
    uint64_t at = 0;
    uint64_t crc = 0;
    for (uint64_t left = copy->valid_size; !err && left > 0;) {
        struct bytes piece;
        err = unpacker_next(unpacker, &input, &piece);
        if (!err && piece.size == 0) {
            err = at < copy->from.end ? aof_window_hold(&copy->from, at, 1) : ERR_TRUNCATED;
            input = aof_window_at(&copy->from, at);
            at += input.size;
        } else if (!err) {
            piece.size = (size_t)MIN(piece.size, left);
            left -= piece.size;
            crc = crc64(crc, piece);
            err = file_append(copy->to, piece);
        }
    }
    unpacker_destroy(unpacker);
    uint8_t end[1 + sizeof(crc)] = { 0xff };
    crc = crc64(crc, bytes_of(end, 1));
    for (size_t i = 0; i < sizeof(crc); i++) end[1 + i] = (uint8_t)(crc >> 8 * i);
    size_t size = copy->version >= SNAPSHOT_VERSION_CHECKSUM ? sizeof(end) : 1;
    return err ? err : file_append(copy->to, bytes_of(end, size));
}

static enum err copy_without_annotations(struct file_copy *copy)
{
    struct aof_record record = { 0 };
    struct buffer kept = { 0 };
    enum err err = ERR_NONE;
    for (uint64_t at = 0; !err && at < copy->from.end; at += record.size) {
        enum aof_shape shape;
        err = aof_record_read(&copy->from, at, at, &record, &shape);
        if (!err && shape != AOF_COMMAND && shape != AOF_COMMENT) {
            printf("There is a bad record at offset %llu\n", (unsigned long long)at);
            err = ERR_MALFORMED;
        }
        if (err) break;
        struct bytes bytes = bytes_of(aof_window_at(&copy->from, at).data, (size_t)record.size);
        enum aof_annotation_kind kind =
            shape == AOF_COMMENT ? aof_annotation_parse(bytes, at).kind : AOF_ANNOTATION_COMMENT;
        if (kind == AOF_ANNOTATION_COMMENT || kind == AOF_ANNOTATION_TIME)
            buffer_append(&kept, bytes);
        if (kept.size < MIB && at + record.size < copy->from.end) continue;
        err = file_append(copy->to, buffer_bytes(&kept));
        buffer_clear(&kept);
    }
    buffer_fini(&kept);
    aof_record_fini(&record);
    return err;
}

static void discard(struct disk *disk, const char *path)
{
    enum err ignored = disk_remove(disk, path);
    (void)ignored;
}

static enum err write_copy(struct disk *disk, const char *from, const char *to,
                           struct file_copy copy, copy_filter filter)
{
    enum err err = disk_open(disk, from, DISK_READ, &copy.from.file);
    if (!err) err = file_size(copy.from.file, &copy.from.end);
    if (!err) err = disk_open(disk, to, DISK_CREATE, &copy.to);
    bool has_owner = true;
    if (!err) err = os_disk_copy_permissions(to, from, &has_owner);
    if (!has_owner) fprintf(stderr, "Warning: %s will have another owner or group\n", from);
    if (!err) err = filter(&copy);
    if (!err) err = file_sync(copy.to);
    file_close(copy.to);
    file_close(copy.from.file);
    buffer_fini(&copy.from.held);
    if (err) discard(disk, to);
    return err;
}

static bool replace(struct disk *disk, const char *path, struct file_copy copy, copy_filter filter)
{
    char repaired[AOF_PATH_SIZE];
    char original[AOF_PATH_SIZE];
    snprintf(repaired, sizeof(repaired), "%s.repairing", path);
    snprintf(original, sizeof(original), "%s.original", path);
    for (unsigned number = 2; exists(disk, original); number++)
        snprintf(original, sizeof(original), "%s.original.%u", path, number);
    enum err err = write_copy(disk, path, repaired, copy, filter);
    if (!err) err = write_copy(disk, path, original, copy, copy_all);
    if (!err) err = disk_rename(disk, repaired, path);
    if (err) {
        discard(disk, repaired);
        printf("Failed to repair %s: %s\n", path, err_text(err));
        return false;
    }
    printf("%s %s; the original is kept as %s\n",
           copy.has_libraries ? "Rewrote" : "Successfully repaired", path, original);
    if (copy.has_libraries)
        printf("It has function libraries, which eir-check does not compile. If the damage is in "
               "one, the server still refuses the file: restore it from a backup or a replica.\n");
    return true;
}

bool repair_snapshot(struct disk *disk, const char *path, uint64_t valid_size, int version,
                     bool has_libraries)
{
    return replace(disk, path,
                   (struct file_copy){ .valid_size = valid_size,
                                       .version = version,
                                       .has_libraries = has_libraries },
                   copy_snapshot);
}

bool repair_drop_annotations(struct disk *disk, const char *path)
{
    return replace(disk, path, (struct file_copy){ 0 }, copy_without_annotations);
}
