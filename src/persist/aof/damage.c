/* Classifying AOF damage by the bytes after it, and truncating a damaged file.
 *
 * Record boundaries after the damage are unknown, so the rest of the file is searched for records
 * and sync lines (the AOF's checksum lines). A match may be mere user data, since a value can
 * contain even a copy of an AOF. So a match within the declared length of the damaged record counts
 * only if it proves that this length is itself corrupt. */
#include "persist/aof/damage.h"

#include "base/crc32c.h"
#include "base/ensure.h"
#include "persist/aof/annotations.h"
#include <stdio.h>

#define SECTOR_SIZE 512
/* A power cut may expose the old content of one disk block at the end of an AOF. A longer invalid
 * tail is treated as real data. */
#define GARBAGE_MAX (4 * KIB)

/* Advances `at` to the next occurrence of `byte`, or to the end of the file. */
static enum err find_byte(struct aof_window *window, char byte, uint64_t *at)
{
    while (*at < window->end) {
        enum err err = aof_window_hold(window, *at, 1);
        if (err) return err;
        struct bytes held = aof_window_at(window, *at);
        ptrdiff_t index = bytes_index_of(held, byte);
        *at += index < 0 ? held.size : (size_t)index;
        if (index >= 0) break;
    }
    return ERR_NONE;
}

/* Finds how much of a damaged AOF file was durable, according to the sync annotations after the
 * damage. Stops at the first annotation that shows that the damaged place was synced. */
static enum err find_synced(struct aof_window *window, const struct aof_damage *damage,
                            bool *has_line, uint64_t *synced)
{
    for (uint64_t at = damage->valid_size; *synced <= damage->valid_size; at++) {
        enum err err = find_byte(window, '#', &at);
        if (!err) err = aof_window_hold(window, at, AOF_SYNC_LINE_SIZE);
        if (err || window->end - at < AOF_SYNC_LINE_SIZE) return err;
        struct bytes line = bytes_of(aof_window_at(window, at).data, AOF_SYNC_LINE_SIZE);
        struct aof_annotation annotation = aof_annotation_parse(line, at);
        bool may_be_value =
            !annotation.is_in_place && at < damage->end && at + line.size < window->end;
        if (annotation.kind != AOF_ANNOTATION_SYNC || may_be_value) continue;
        *has_line = true;
        *synced = MAX(*synced, annotation.synced);
    }
    return ERR_NONE;
}

static enum err find_record(struct aof_window *window, const struct aof_damage *damage,
                            bool *is_found)
{
    /* Limit the search for a valid record after the damage: in crafted input every '*' can start a
     * long invalid record. Once the search has parsed more arguments than there are bytes, it
     * assumes that a valid record follows, so that the AOF is not truncated. */
    uint64_t words = 0;
    struct aof_record record = { 0 };
    enum err err = ERR_NONE;
    for (uint64_t at = damage->at + 1; !*is_found && at < window->end; at++) {
        enum aof_shape shape;
        err = find_byte(window, '*', &at);
        if (!err) err = aof_record_read(window, at, at, &record, &shape);
        if (err) break;
        uint64_t end = at + record.size;
        words += record.argc;
        *is_found = (shape == AOF_COMMAND && (end >= damage->end || end == window->end)) ||
                    words > window->end - damage->at;
    }
    aof_record_fini(&record);
    return err;
}

/* ---- damage that an interrupted write cannot explain ----------------------------------------- */

const char *aof_conversion_of(struct bytes head)
{
    static const char *const signatures[][2] = {
        { "\x1f\x8b", "is compressed with gzip" },
        { "\x28\xb5\x2f\xfd", "is compressed with zstd" },
        { "\xfd\x37zXZ", "is compressed with xz" },
        { "BZh", "is compressed with bzip2" },
        { "\x04\x22\x4d\x18", "is compressed with lz4" },
        { "PK\x03\x04", "is a zip archive" },
        { "\xef\xbb\xbf", "has a byte-order mark" },
        { "\xff\xfe", "was saved as UTF-16" },
        { "\xfe\xff", "was saved as UTF-16" },
    };
    for (size_t i = 0; i < COUNT_OF(signatures); i++)
        if (bytes_starts_with(head, bytes_text(signatures[i][0]))) return signatures[i][1];
    return NULL;
}

/* The first line of a record or comment may contain CR and LF only as its CRLF ending. */
static bool has_other_line_end(struct bytes record)
{
    if (record.size == 0 || (record.data[0] != '*' && record.data[0] != '#')) return false;
    for (size_t i = 1; i < record.size && record.data[i] != 0; i++) {
        if (record.data[i] == '\n') return true;
        if (record.data[i] != '\r') continue;
        return i + 1 < record.size && record.data[i + 1] != '\n' && record.data[i + 1] != 0;
    }
    return false;
}

static enum err find_conversion(struct aof_window *window, struct aof_damage *damage)
{
    enum err err = aof_window_hold(window, damage->at, AOF_ANNOTATION_MAX);
    if (err) return err;
    struct bytes head = aof_window_at(window, damage->at);
    head.size = MIN(head.size, AOF_ANNOTATION_MAX);
    damage->conversion =
        has_other_line_end(head) ? "has other line ends than CRLF" : aof_conversion_of(head);
    return ERR_NONE;
}

/* Checks whether the damage in an AOF is a sector that never reached the disk, and so reads as
 * zeros. The parser has stopped at or just after the byte that it rejected. */
static enum err find_hole(struct aof_window *window, const struct aof_damage *damage, bool *is_hole)
{
    ensure(damage->at < damage->end && damage->end <= window->end);
    uint64_t at = damage->end - 1;
    enum err err = aof_window_hold(window, at, 1 + SECTOR_SIZE);
    if (err) return err;
    if (aof_window_at(window, at).data[0] != 0) at++;
    uint64_t end = MIN(at - at % SECTOR_SIZE + SECTOR_SIZE, window->end);
    *is_hole = at < end;
    for (; at < end && *is_hole; at++) *is_hole = aof_window_at(window, at).data[0] == 0;
    return ERR_NONE;
}

/* Sets `is_edit` if AOF damage must come from an edit and not from a power cut. A disk writes each
 * sector atomically, so a power cut cannot leave the start of a record intact and damage later
 * bytes of the same sector. */
static enum err find_edit(struct aof_window *window, const struct aof_damage *damage, bool *is_edit)
{
    enum err err = aof_window_hold(window, damage->at, 1);
    *is_edit = !err && aof_window_at(window, damage->at).data[0] == '*' &&
               damage->at / SECTOR_SIZE == damage->end / SECTOR_SIZE;
    return err;
}

/* Decides from the bytes alone whether damage in an AOF is a torn write. This is needed when no
 * sync line, the annotation that records an fsync, follows the damage. */
static enum err classify_by_shape(struct aof_window *window, struct aof_damage *damage)
{
    bool is_bad = damage->fault == AOF_FAULT_FORMAT;
    bool is_hole = false;
    bool has_record = false;
    enum err err = is_bad ? find_hole(window, damage, &is_hole) : ERR_NONE;
    bool is_garbage = is_bad && !is_hole;
    bool is_edit = false;
    if (!err && is_garbage) err = find_edit(window, damage, &is_edit);
    if (!err && (is_garbage || !damage->has_annotations))
        err = find_record(window, damage, &has_record);
    if (has_record)
        damage->verdict = AOF_IN_MIDDLE;
    else if (damage->conversion != NULL || is_edit || (is_bad && damage->at == 0) ||
             (is_garbage && window->end - damage->end > GARBAGE_MAX))
        damage->verdict = AOF_FOREIGN;
    return err;
}

enum err aof_damage_classify(struct aof_window *window, struct aof_damage *damage)
{
    ensure(damage->checked_size <= damage->valid_size);
    bool has_line = false;
    uint64_t synced = 0;
    damage->verdict = AOF_TORN;
    enum err err = find_synced(window, damage, &has_line, &synced);
    /* Check whether the damage comes from a conversion of the file, such as compression or changed
     * line ends. A conversion affects the whole file, so it cannot explain damage in the middle of
     * an AOF that has intact sync lines. */
    if (!err && (!has_line || damage->at == 0) && damage->fault != AOF_FAULT_CHECKSUM)
        err = find_conversion(window, damage);
    if (!err && !has_line) err = classify_by_shape(window, damage);
    if (synced > damage->valid_size) {
        damage->verdict = AOF_WAS_SYNCED;
        if (damage->fault == AOF_FAULT_CHECKSUM) damage->valid_size = damage->checked_size;
    } else if (has_line) {
        /* Intact data follow the damage, so the blocks of an unsynced AOF write reached the disk
         * out of order. Drop that whole write: an earlier block may be missing too, unnoticed
         * inside a value. */
        damage->valid_size = MAX(damage->checked_size, synced);
    }
    return err;
}

void aof_damage_describe(const struct aof_damage *damage, char *text)
{
    static const char *const faults[] = {
        [AOF_FAULT_SHORT] = "the file ends inside the record",
        [AOF_FAULT_TRANSACTION] = "no EXEC follows the MULTI",
        [AOF_FAULT_FORMAT] = "a bad record",
        [AOF_FAULT_CHECKSUM] = "a wrong checksum for the records that begin",
    };
    static const char *const verdicts[] = {
        [AOF_TORN] = "",
        [AOF_WAS_SYNCED] = ", in a part that was synced to the disk",
        [AOF_IN_MIDDLE] = ", and valid records follow it",
        [AOF_FOREIGN] = ", which no interrupted write explains",
    };
    uint64_t at = damage->fault == AOF_FAULT_TRANSACTION ? damage->valid_size : damage->at;
    if (damage->conversion != NULL)
        snprintf(text, AOF_REASON_SIZE, "the file %s (at offset %llu)", damage->conversion,
                 (unsigned long long)damage->at);
    else
        snprintf(text, AOF_REASON_SIZE, "%s at offset %llu%s", faults[damage->fault],
                 (unsigned long long)at, verdicts[damage->verdict]);
}

/* ---- truncation ------------------------------------------------------------------------------ */

/* Picks an unused file name for the copy that is kept when an AOF file is truncated, so that the
 * copy from an earlier truncation to the same size survives. */
static struct aof_path unused_name(struct disk *disk, const char *path, uint64_t size)
{
    struct aof_path name;
    snprintf(name.text, sizeof(name.text), "%s.cut-%llu", path, (unsigned long long)size);
    struct file *file;
    for (unsigned number = 2; !disk_open(disk, name.text, DISK_READ, &file); number++) {
        file_close(file);
        snprintf(name.text, sizeof(name.text), "%s.cut-%llu.%u", path, (unsigned long long)size,
                 number);
    }
    return name;
}

/* Copies the tail to be truncated. A full disk must not prevent the server from starting, so that
 * error is ignored; any other is returned. */
static enum err copy_tail(struct disk *disk, struct aof_window *window, uint64_t at,
                          struct aof_cut *cut)
{
    struct file *copy = NULL;
    enum err copy_err = disk_open(disk, cut->kept.text, DISK_CREATE, &copy);
    enum err err = ERR_NONE;
    while (!err && at < window->end) {
        err = aof_window_hold(window, at, 1);
        struct bytes held = aof_window_at(window, at);
        cut->checksum = crc32c(cut->checksum, held);
        cut->size += held.size;
        at += held.size;
        if (!copy_err) copy_err = file_append(copy, held);
    }
    if (!copy_err) copy_err = file_sync(copy);
    file_close(copy);
    if (!copy_err) copy_err = disk_sync_name(disk, cut->kept.text);
    if (!err && !copy_err) return ERR_NONE;

    enum err ignored = disk_remove(disk, cut->kept.text);
    (void)ignored;
    cut->kept.text[0] = 0;
    return err || copy_err == ERR_NO_SPACE ? err : copy_err;
}

enum err aof_cut(struct disk *disk, const char *path, uint64_t size, struct aof_cut *cut)
{
    *cut = (struct aof_cut){ .kept = unused_name(disk, path, size) };
    struct aof_window window = { 0 };
    enum err err = disk_open(disk, path, DISK_APPEND, &window.file);
    if (!err) err = file_size(window.file, &window.end);
    if (!err && window.end < size) err = ERR_TRUNCATED;
    if (!err) err = copy_tail(disk, &window, size, cut);
    if (!err) err = file_truncate(window.file, size);
    if (!err) err = file_sync(window.file);
    file_close(window.file);
    buffer_fini(&window.held);
    return err;
}
