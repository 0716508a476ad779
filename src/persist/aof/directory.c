/* Operations on the AOF directory. It may be a mount point, or hold the AOFs of several servers. So
 * the directory itself is never moved, and only files with this AOF's name are touched. */
#include "persist/aof/directory.h"

#include "base/digest.h"
#include "base/log.h"
#include <stdio.h>
#include <stdlib.h>

#define FINGERPRINT_SIZE 48
#define SAMPLE_SIZE      512
#define COPIES_MAX       1000
/* How many bytes are read from the start of an incremental AOF file: more than its opening
 * annotations take. */
#define HEAD_SIZE 4096

/* A file that cannot be opened counts as existing: an error must not be taken for "no AOF". */
static bool exists(struct disk *disk, const char *path)
{
    struct file *file = NULL;
    enum err err = disk_open(disk, path, DISK_READ, &file);
    file_close(file);
    return err != ERR_NOT_FOUND;
}

/* Moves a file between directories and syncs both. */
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

    /* When a single-file AOF is moved into the AOF directory, the manifest is saved first. So if
     * the manifest already lists just that file, the move was interrupted and has to be
     * finished. */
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

/* Names are collected first, because a directory must not change while it is being listed. */
struct aof_listing {
    const char *stem;
    bool (*wants)(const char *stem, const char *name);
    struct aof_manifest found;
};

static void collect(void *context, const char *name)
{
    struct aof_listing *listing = context;
    if (listing->wants(listing->stem, name))
        aof_manifest_add(&listing->found, name, 0, AOF_HISTORY);
}

/* What follows `prefix`; NULL when `text` is NULL or begins otherwise. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix)
                                                                      : NULL;
}

static bool is_part(const char *stem, const char *name)
{
    const char *rest = skip_prefix(skip_prefix(name, stem), ".");
    if (rest == NULL) return strcmp(name, stem) == 0;
    rest += strspn(rest, "0123456789");
    return skip_prefix(rest, ".base.") != NULL || skip_prefix(rest, ".incr.") != NULL;
}

/* Whether `name` is a temporary file of this AOF. A name with a further dot after "temp-STEM."
 * belongs to another AOF, whose name merely starts with the same stem. */
static bool is_temporary(const char *stem, const char *name)
{
    const char *rest = skip_prefix(skip_prefix(skip_prefix(name, "temp-"), stem), ".");
    return (rest != NULL && strchr(rest, '.') == NULL) ||
           skip_prefix(name, "temp-rewriteaof-") != NULL;
}

size_t aof_directory_clean(const struct aof_location *location)
{
    struct aof_listing listing = { .stem = location->stem, .wants = is_temporary };
    enum err err = disk_list(location->disk, location->directory, collect, &listing);
    size_t count = 0;
    for (size_t i = 0; !err && i < listing.found.count; i++)
        count += !disk_remove(location->disk, aof_path(location, listing.found.parts[i].name).text);
    aof_manifest_fini(&listing.found);
    return count;
}

/* ---- files that no manifest lists --------------------------------------------------------- */

/* Creates a marker file which says that a new AOF has no manifest yet. The marker has the name of
 * the manifest's temporary file, so saving the manifest removes it. Failure is ignored: at worst,
 * after a crash before that save, the next start refuses to load the AOF. */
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

/* Whether a file is an AOF base or increment, and not a cut-off tail or an operator's copy. */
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
    struct aof_listing listing = { .stem = location->stem, .wants = is_whole_part };
    enum err err = disk_list(location->disk, location->directory, collect, &listing);
    if (!err && listing.found.count > 0) path = aof_path(location, listing.found.parts[0].name);
    aof_manifest_fini(&listing.found);
    return path;
}

/* Whether the AOF file may contain commands. An unreadable file is assumed to contain some. */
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

/* Finds the AOF files of one kind that hold data but are not in the manifest. Obsolete (history)
 * files are skipped: they have lower sequence numbers than the manifest's files, and remain if
 * their removal was interrupted. The caller finalizes `found`. */
static enum err list_unlisted(const struct aof_location *location,
                              const struct aof_manifest *manifest, enum aof_part_kind kind,
                              struct aof_manifest *found)
{
    struct aof_listing all = { .stem = location->stem, .wants = is_whole_part };
    enum err err = disk_list(location->disk, location->directory, collect, &all);
    int64_t first = kind == AOF_BASE ? manifest->base_sequence : first_increment(manifest);
    *found = (struct aof_manifest){ 0 };
    for (size_t i = 0; !err && i < all.found.count; i++) {
        const char *name = all.found.parts[i].name;
        const char *number = skip_prefix(skip_prefix(name, location->stem), ".");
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

/* Looks for an AOF file that the manifest should list but does not. An incremental file gets
 * records only after it is listed, with one exception: the rewrite that enables the AOF renames its
 * base, then its incremental file, and only then saves the manifest. So the unlisted files left by
 * a crash always include a new base. A rewrite also opens a further incremental file, which
 * distinguishes a first base that is not listed yet from one whose manifest line was lost. */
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

/* Renames the AOF files that the manifest does not list, incremental files before base files. In
 * the other order, a crash in between could leave an unlisted incremental file without its base,
 * which would make the next start fail. */
enum err aof_directory_rename_unlisted(const struct aof_location *location,
                                       const struct aof_manifest *manifest)
{
    enum err err = rename_unlisted(location, manifest, AOF_INCREMENT);
    return err ? err : rename_unlisted(location, manifest, AOF_BASE);
}

/* ---- setting an AOF aside -------------------------------------------------------------------- */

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
    /* Move the manifest aside first, since without it the other files no longer count as an AOF. If
     * the server then crashes, its next start moves the remaining files. */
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
    struct aof_listing listing = { .stem = location->stem,
                                   .wants = is_part,
                                   .found = aof_manifest_copy(manifest) };
    enum err err = disk_list(location->disk, location->directory, collect, &listing);
    if (!err && listing.found.count > 0) mark_unfinished(location);
    /* Move the old AOF files into a directory next to the AOF directory. If that fails, use a
     * subdirectory: the AOF directory may be a mount point, and rename cannot move files out of
     * one. */
    if (!err && listing.found.count > 0 && move_files(location, &listing.found, '.', wall_s, aside))
        err = move_files(location, &listing.found, '/', wall_s, aside);
    aof_manifest_fini(&listing.found);
    return err;
}

/* ---- the snapshot next to the AOF ------------------------------------------------------------ */

/* Fingerprints a snapshot by its size, its start (time and offset) and its end (checksum). */
static enum err fingerprint_snapshot(struct disk *disk, const char *name, char *fingerprint)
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
    /* CRC-64 would not work as a fingerprint: over a short snapshot, which ends with its own CRC,
     * it is always zero. */
    uint8_t digest[SHA1_SIZE];
    char hex[16];
    sha1(bytes_of(sample, sizeof(sample)), digest);
    digest_hex(digest, sizeof(hex) / 2, hex);
    snprintf(fingerprint, FINGERPRINT_SIZE, "%llu %.16s\n", (unsigned long long)size, hex);
    return err;
}

bool aof_remembers_snapshot(const struct aof_location *location, const char *snapshot)
{
    char fingerprint[FINGERPRINT_SIZE];
    struct buffer stored = { 0 };
    bool is_same = !fingerprint_snapshot(location->disk, snapshot, fingerprint) &&
                   !disk_read_whole(location->disk, aof_hidden_path(location, "snapshot").text,
                                    FINGERPRINT_SIZE, &stored) &&
                   bytes_equal(buffer_bytes(&stored), bytes_text(fingerprint));
    buffer_fini(&stored);
    return is_same;
}

void aof_remember_snapshot(const struct aof_location *location, const char *snapshot)
{
    char fingerprint[FINGERPRINT_SIZE];
    if (fingerprint_snapshot(location->disk, snapshot, fingerprint) ||
        aof_remembers_snapshot(location, snapshot))
        return;
    enum err ignored = disk_replace(location->disk, aof_hidden_path(location, "snapshot").text,
                                    bytes_text(fingerprint));
    (void)ignored;
}
