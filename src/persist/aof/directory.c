/* The folder of a log. It may be a volume of its own, or hold the logs of several servers: so the
 * folder itself is never moved, and only what carries this log's name is touched. */
#include "persist/aof/directory.h"

#include "base/digest.h"
#include "base/log.h"
#include <stdio.h>
#include <stdlib.h>

#define NOTE_SIZE   48
#define SAMPLE_SIZE 512
#define COPIES_MAX  1000
#define HEAD_SIZE   4096 /* more than the comments with which an increment begins */

/* What cannot be opened is there all the same: an error must not pass for "no log". */
static bool exists(struct disk *disk, const char *path)
{
    struct file *file = NULL;
    enum err err = disk_open(disk, path, DISK_READ, &file);
    file_close(file);
    return err != ERR_NOT_FOUND;
}

/* From one folder to another: both are synced. */
static enum err move(struct disk *disk, const char *from, const char *to)
{
    enum err err = disk_rename(disk, from, to);
    return err ? err : disk_sync_name(disk, from);
}

struct aof_path aof_directory_find(const struct aof_location *location)
{
    struct aof_path path = aof_manifest_path(location);
    if (!exists(location->disk, path.text))
        snprintf(path.text, sizeof(path.text), "%s",
                 exists(location->disk, location->stem) ? location->stem : "");
    return path;
}

bool aof_directory_lacks_files(const struct aof_location *location,
                               const struct aof_manifest *manifest)
{
    for (const struct aof_part *part = NULL; (part = aof_manifest_next(manifest, part)) != NULL;)
        if (!exists(location->disk, aof_path(location, part->name).text)) return true;
    return !exists(location->disk, aof_manifest_path(location).text);
}

enum err aof_directory_open(const struct aof_location *location, struct aof_manifest *manifest,
                            bool *is_upgraded, char *why)
{
    *is_upgraded = false;
    enum err err =
        aof_manifest_read(location->disk, aof_manifest_path(location).text, manifest, why);
    if (err && err != ERR_NOT_FOUND) return err;
    if (strcmp(location->stem, location->directory) == 0 || !exists(location->disk, location->stem))
        return ERR_NONE;

    /* The manifest comes first: one that names the single file alone tells of a move to finish. */
    struct aof_path target = aof_path(location, location->stem);
    bool is_taken = exists(location->disk, target.text);
    if (manifest->count == 0) {
        aof_manifest_add(manifest, location->stem, 1, AOF_BASE);
        err = is_taken ? ERR_EXISTS : disk_sync_name(location->disk, location->directory);
        if (!err) err = aof_manifest_save(manifest, location);
    } else if (is_taken || manifest->count > 1 ||
               strcmp(manifest->parts[0].name, location->stem) != 0) {
        return ERR_NONE;
    }
    if (!err) err = move(location->disk, location->stem, target.text);
    if (err)
        snprintf(why, AOF_REASON_SIZE,
                 "Error trying to move the old AOF file %.60s into dir %.60s: %s", location->stem,
                 location->directory, err_text(err));
    *is_upgraded = !err;
    return err;
}

/* ---- names -------------------------------------------------------------------------------- */

/* Names are gathered first: a folder must not change while it is listed. */
struct gathering {
    const char *stem;
    bool (*wants)(const char *stem, const char *name);
    struct aof_manifest found;
};

static void gather(void *context, const char *name)
{
    struct gathering *gathering = context;
    if (gathering->wants(gathering->stem, name))
        aof_manifest_add(&gathering->found, name, 0, AOF_HISTORY);
}

/* What follows `prefix`; NULL when `text` is NULL or begins otherwise. */
static const char *behind(const char *text, const char *prefix)
{
    return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix)
                                                                      : NULL;
}

static bool is_part(const char *stem, const char *name)
{
    const char *rest = behind(behind(name, stem), ".");
    if (rest == NULL) return strcmp(name, stem) == 0;
    rest += strspn(rest, "0123456789");
    return behind(rest, ".base.") != NULL || behind(rest, ".incr.") != NULL;
}

/* With another dot it would be of a log whose name begins like ours. */
static bool is_temporary(const char *stem, const char *name)
{
    const char *rest = behind(behind(behind(name, "temp-"), stem), ".");
    return (rest != NULL && strchr(rest, '.') == NULL) || behind(name, "temp-rewriteaof-") != NULL;
}

size_t aof_directory_clean(const struct aof_location *location)
{
    struct gathering gathering = { .stem = location->stem, .wants = is_temporary };
    enum err err = disk_list(location->disk, location->directory, gather, &gathering);
    size_t count = 0;
    for (size_t i = 0; !err && i < gathering.found.count; i++)
        count +=
            !disk_remove(location->disk, aof_path(location, gathering.found.parts[i].name).text);
    aof_manifest_fini(&gathering.found);
    return count;
}

/* ---- files that no manifest lists --------------------------------------------------------- */

/* The mark is the manifest's temporary file, so saving the manifest removes it. Where it cannot be
 * made, a crash at the wrong moment costs a refused start. */
static void mark_unfinished(const struct aof_location *location)
{
    struct aof_path path = aof_temporary_path(location, "manifest");
    (void)(disk_write_synced(location->disk, path.text, BYTES("")) ||
           disk_sync_name(location->disk, path.text));
}

void aof_directory_mark_unfinished(const struct aof_location *location)
{
    if (!exists(location->disk, aof_manifest_path(location).text)) mark_unfinished(location);
}

/* Not what was cut off, nor an operator's copy. */
static bool is_whole_part(const char *stem, const char *name)
{
    const char *ending = strrchr(name, '.');
    if (strcmp(name, stem) == 0) return true;
    return is_part(stem, name) && (strcmp(ending, ".aof") == 0 || strcmp(ending, ".rdb") == 0);
}

static struct aof_path find_without_manifest(const struct aof_location *location)
{
    struct aof_path path = { .text = "" };
    if (exists(location->disk, aof_temporary_path(location, "manifest").text)) return path;
    struct gathering gathering = { .stem = location->stem, .wants = is_whole_part };
    enum err err = disk_list(location->disk, location->directory, gather, &gathering);
    if (!err && gathering.found.count > 0) path = aof_path(location, gathering.found.parts[0].name);
    aof_manifest_fini(&gathering.found);
    return path;
}

/* What cannot be read may hold some. */
static bool holds_records(struct disk *disk, const char *path)
{
    struct file *file = NULL;
    char head[HEAD_SIZE];
    size_t got = 0;
    enum err err = disk_open(disk, path, DISK_READ, &file);
    if (!err) err = file_read(file, 0, head, sizeof(head), &got);
    file_close(file);
    if (err) return err != ERR_NOT_FOUND;
    for (size_t i = 0; i < got; i++)
        if (head[i] == '*' && (i == 0 || head[i - 1] == '\n')) return true;
    return got == sizeof(head);
}

static bool is_listed(const struct aof_manifest *manifest, const char *name)
{
    for (size_t i = 0; i < manifest->count; i++)
        if (strcmp(manifest->parts[i].name, name) == 0) return true;
    return false;
}

static int64_t first_increment(const struct aof_manifest *manifest)
{
    for (size_t i = 0; i < manifest->count; i++)
        if (manifest->parts[i].kind == AOF_INCREMENT) return manifest->parts[i].sequence;
    return 0;
}

/* The unlisted files of one kind that hold data, but for history: that has lower numbers than what
 * is listed, and outlives its line where a removal was cut off. `found` is due for `fini`. */
static enum err list_unlisted(const struct aof_location *location,
                              const struct aof_manifest *manifest, enum aof_part_kind kind,
                              struct aof_manifest *found)
{
    struct gathering all = { .stem = location->stem, .wants = is_whole_part };
    enum err err = disk_list(location->disk, location->directory, gather, &all);
    int64_t first = kind == AOF_BASE ? manifest->base_sequence : first_increment(manifest);
    *found = (struct aof_manifest){ 0 };
    for (size_t i = 0; !err && i < all.found.count; i++) {
        const char *name = all.found.parts[i].name;
        const char *number = behind(behind(name, location->stem), ".");
        if (number == NULL) continue;
        char *rest;
        int64_t sequence = strtoll(number, &rest, 10);
        bool is_of_kind = kind == AOF_BASE
                              ? strcmp(rest, ".base.rdb") == 0 || strcmp(rest, ".base.aof") == 0
                              : strcmp(rest, ".incr.aof") == 0;
        if (!is_of_kind || sequence <= first || is_listed(manifest, name)) continue;
        if (kind == AOF_BASE || holds_records(location->disk, aof_path(location, name).text))
            aof_manifest_add(found, name, sequence, AOF_HISTORY);
    }
    aof_manifest_fini(&all.found);
    return err;
}

/* An increment gets records only once it is listed, with one exception. The rewrite that switches
 * an AOF on names its base, then its increment, and then saves the manifest: so what a crash leaves
 * unlisted always includes a new base. A rewrite also opens a further increment, by which a first
 * base that is not listed yet differs from one whose line was lost. */
struct aof_path aof_directory_find_unlisted(const struct aof_location *location,
                                            const struct aof_manifest *manifest)
{
    if (manifest->count == 0) return find_without_manifest(location);
    struct aof_manifest bases;
    struct aof_manifest increments = { 0 };
    enum err err = list_unlisted(location, manifest, AOF_BASE, &bases);
    if (!err) err = list_unlisted(location, manifest, AOF_INCREMENT, &increments);
    struct aof_path path = { .text = "" };
    if (!err && bases.count == 0 && increments.count > 0) {
        path = aof_path(location, increments.parts[0].name);
    } else if (!err && bases.count > 0 && aof_manifest_base(manifest) == NULL) {
        struct aof_manifest next = aof_manifest_copy(manifest);
        const char *name = aof_manifest_add_increment(&next, location->stem)->name;
        bool has_further = first_increment(manifest) < manifest->increment_sequence ||
                           exists(location->disk, aof_path(location, name).text);
        if (!has_further || bases.parts[0].sequence > 1)
            path = aof_path(location, bases.parts[0].name);
        aof_manifest_fini(&next);
    }
    aof_manifest_fini(&bases);
    aof_manifest_fini(&increments);
    return path;
}

static enum err rename_unlisted(const struct aof_location *location,
                                const struct aof_manifest *manifest, enum aof_part_kind kind)
{
    struct aof_manifest found;
    enum err err = list_unlisted(location, manifest, kind, &found);
    for (size_t i = 0; !err && i < found.count; i++) {
        struct aof_path from = aof_path(location, found.parts[i].name);
        struct aof_path to;
        err = ERR_EXISTS;
        for (int number = 1; err == ERR_EXISTS && number <= COPIES_MAX; number++) {
            snprintf(to.text, sizeof(to.text), "%.4300s.unlisted-%d", from.text, number);
            if (!exists(location->disk, to.text))
                err = disk_rename(location->disk, from.text, to.text);
        }
        if (!err) log_warning("%s is not in the manifest: renamed to %s", from.text, to.text);
    }
    aof_manifest_fini(&found);
    return err;
}

/* Increments first: without its base, one would refuse the next start. */
enum err aof_directory_rename_unlisted(const struct aof_location *location,
                                       const struct aof_manifest *manifest)
{
    enum err err = rename_unlisted(location, manifest, AOF_INCREMENT);
    return err ? err : rename_unlisted(location, manifest, AOF_BASE);
}

/* ---- setting a log aside ------------------------------------------------------------------ */

static enum err move_files(const struct aof_location *location, const struct aof_manifest *files,
                           char separator, int64_t wall_s, struct aof_path *aside)
{
    enum err err = ERR_EXISTS;
    for (long long number = wall_s; err == ERR_EXISTS; number++) {
        snprintf(aside->text, sizeof(aside->text), "%s%creplaced-%lld", location->directory,
                 separator, number);
        err = disk_make_directory(location->disk, aside->text);
    }
    if (!err) err = disk_sync_name(location->disk, aside->text);
    if (err) return err;
    /* The manifest first: without it there is no log, and a next start moves the rest. */
    struct aof_location target = { .disk = location->disk,
                                   .directory = aside->text,
                                   .stem = location->stem };
    err = move(location->disk, aof_manifest_path(location).text, aof_manifest_path(&target).text);
    for (size_t i = 0; (!err || err == ERR_NOT_FOUND) && i < files->count; i++) {
        const char *name = files->parts[i].name;
        err = move(location->disk, aof_path(location, name).text, aof_path(&target, name).text);
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err aof_directory_set_aside(const struct aof_location *location,
                                 const struct aof_manifest *manifest, int64_t wall_s,
                                 struct aof_path *aside)
{
    aside->text[0] = 0;
    struct gathering gathering = { .stem = location->stem,
                                   .wants = is_part,
                                   .found = aof_manifest_copy(manifest) };
    enum err err = disk_list(location->disk, location->directory, gather, &gathering);
    if (!err && gathering.found.count > 0) mark_unfinished(location);
    /* Beside the folder; or within, since files cannot be renamed out of a volume. */
    if (!err && gathering.found.count > 0 &&
        move_files(location, &gathering.found, '.', wall_s, aside))
        err = move_files(location, &gathering.found, '/', wall_s, aside);
    aof_manifest_fini(&gathering.found);
    return err;
}

/* ---- the snapshot beside it --------------------------------------------------------------- */

/* Its size, its beginning with time and offset, and its end with the checksum. */
static enum err describe_snapshot(struct disk *disk, const char *name, char *note)
{
    struct file *file = NULL;
    char sample[2 * SAMPLE_SIZE] = { 0 };
    uint64_t size = 0;
    size_t got;
    enum err err = disk_open(disk, name, DISK_READ, &file);
    if (!err) err = file_size(file, &size);
    if (!err) err = file_read(file, 0, sample, SAMPLE_SIZE, &got);
    if (!err)
        err =
            file_read(file, size - MIN(size, SAMPLE_SIZE), sample + SAMPLE_SIZE, SAMPLE_SIZE, &got);
    file_close(file);
    /* No CRC-64: that of a short snapshot, which ends with its own, is always zero. */
    uint8_t digest[SHA1_SIZE];
    char hex[16];
    sha1(bytes_of(sample, sizeof(sample)), digest);
    digest_hex(digest, sizeof(hex) / 2, hex);
    snprintf(note, NOTE_SIZE, "%llu %.16s\n", (unsigned long long)size, hex);
    return err;
}

bool aof_remembers_snapshot(const struct aof_location *location, const char *snapshot)
{
    char note[NOTE_SIZE];
    struct buffer noted = { 0 };
    bool is_noted = !describe_snapshot(location->disk, snapshot, note) &&
                    !disk_read_whole(location->disk, aof_hidden_path(location, "snapshot").text,
                                     NOTE_SIZE, &noted) &&
                    bytes_equal(buffer_bytes(&noted), bytes_text(note));
    buffer_fini(&noted);
    return is_noted;
}

void aof_remember_snapshot(const struct aof_location *location, const char *snapshot)
{
    char note[NOTE_SIZE];
    if (describe_snapshot(location->disk, snapshot, note) ||
        aof_remembers_snapshot(location, snapshot))
        return;
    enum err ignored =
        disk_replace(location->disk, aof_hidden_path(location, "snapshot").text, bytes_text(note));
    (void)ignored;
}
