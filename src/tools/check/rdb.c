/* Checking a snapshot: whether it is valid, what it contains, and whether a server would load it.
 *
 * The file is read in slices by the server's own code. Each value is dropped after it was
 * inspected, so memory use depends on the largest value and not on the file size. */
#include "tools/check/rdb.h"

#include "os/clock.h"
#include "os/directory.h"
#include "os/disk.h"
#include "os/terminal.h"
#include "tools/check/repair.h"
#include "tools/check/report.h"
#include "tools/common/plural.h"
#include <stdio.h>

#define SLICE_SIZE    ((size_t)1 * MIB)
#define PROGRESS_STEP (64 * MIB) /* smaller files finish too fast to show progress */

/* ---- reading ---- */

/* The input: a file, or standard input, which cannot seek. */
struct rdb_source {
    struct file *file; /* owned; the RDB file, or NULL when reading standard input */
    struct buffer slice;
    uint64_t offset;
    uint64_t size;     /* the input's size in bytes; 0: not known */
    bool has_progress; /* show progress on the terminal */
};

static enum err source_read(struct rdb_source *source)
{
    buffer_clear(&source->slice);
    if (source->file == NULL) {
        enum err err = terminal_read(&source->slice);
        return err == ERR_CLOSED ? ERR_NONE : err;
    }
    size_t got;
    char *room = buffer_reserve(&source->slice, SLICE_SIZE);
    enum err err = file_read(source->file, source->offset, room, SLICE_SIZE, &got);
    if (!err) source->slice.size = got;
    return err;
}

static void source_show_progress(const struct rdb_source *source)
{
    if (!source->has_progress || source->offset % PROGRESS_STEP != 0) return;
    fprintf(stderr, "\r%3d %%\r", (int)(source->offset * 100 / source->size));
}

static enum err read_all(struct rdb_source *source, struct snapshot_reader *reader)
{
    while (!snapshot_reader_is_complete(reader)) {
        size_t consumed;
        enum err err = source_read(source);
        if (err) return err;
        if (source->slice.size == 0) break;
        err = snapshot_reader_feed(reader, buffer_bytes(&source->slice), &consumed);
        if (err && !snapshot_reader_wants_rest(reader)) return err;
        source->offset += source->slice.size;
        source_show_progress(source);
    }
    return snapshot_reader_end(reader);
}

/* ---- checking ---- */

/* Creates the keyspace into which the checked keys are loaded. It has the server's default size
 * limits for encodings, so values are encoded as in a server. */
static struct keyspace *keyspace_new(void)
{
    return keyspace_create(
        &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
}

static struct check_report report_new(const struct check_options *options,
                                      struct check_support *support)
{
    return (struct check_report){ .is_json = options->is_json,
                                  .wall_ms = clock_wall_ms(),
                                  .support = support };
}

static uint64_t count_duplicates(struct duplicates *duplicates)
{
    struct duplicates_found found;
    enum err err = duplicates_find(duplicates, &found);
    if (err)
        fprintf(stderr, "Not checked for duplicate keys: cannot write to %s (%s). Set TMPDIR\n",
                os_disk_temporary_directory(), err_text(err));
    return found.count;
}

/* Checks a snapshot, and prints the result unless `name` is NULL. */
static struct check_outcome check(struct rdb_source *source, const char *name,
                                  struct check_report *report)
{
    if (source->file != NULL && file_size(source->file, &source->size) == ERR_NONE)
        source->has_progress = source->size > PROGRESS_STEP && terminal_is_attached(TERMINAL_ERROR);
    struct keyspace *keyspace = keyspace_new();
    struct snapshot_reader_options reading = { .keyspace = keyspace,
                                               .visit = check_report_visit,
                                               .visit_context = report,
                                               .wall_ms = report->wall_ms,
                                               .keeps_libraries = true,
                                               .skips_unsupported = true,
                                               .is_relaxed = true };
    struct snapshot_reader *reader = snapshot_reader_create(&reading);
    enum err err = read_all(source, reader);
    const struct snapshot_result *result = snapshot_reader_result(reader);
    struct check_support *support = report->support;
    snapshot_losses_add(&support->losses, &result->losses);
    support->is_intact = snapshot_reader_is_intact(reader);
    support->has_unknown_type =
        (err == ERR_UNSUPPORTED || support->is_intact) && support->later_version != 0;
    support->is_unreadable = support->is_intact || support->has_unknown_type;
    if (!err && report->duplicates != NULL)
        report->duplicate_count = count_duplicates(report->duplicates);
    if (report->duplicate_count > 0 && result->has_checksum)
        support->is_intact = support->is_unreadable = true;
    if (name != NULL) check_report_end(report, name, reader, err);
    struct check_outcome outcome = { .err = err,
                                     .error = *snapshot_reader_error(reader),
                                     .size = result->bytes,
                                     .created_s = result->created_s,
                                     .version = result->version };
    snapshot_reader_destroy(reader);
    keyspace_destroy(keyspace);
    buffer_fini(&source->slice);
    return outcome;
}

struct check_outcome check_rdb_preamble(struct file *file, const char *name,
                                        const struct check_options *options,
                                        struct check_support *support)
{
    bool is_quiet = options->is_json;
    struct check_report report = report_new(options, support);
    if (!is_quiet) printf("[offset 0] Checking RDB file %s\n", name);
    return check(&(struct rdb_source){ .file = file }, is_quiet ? NULL : name, &report);
}

/* Repairs a damaged RDB file by dropping everything from the damage on. Later keys cannot be found,
 * because the format has no marker for the start of a key. */
static bool fix(struct disk *disk, const struct check_options *options,
                const struct check_report *report, const struct check_outcome *outcome)
{
    if (report->support->is_intact) {
        printf("The checksum of %s is right, so it is not damaged: it is not cut\n", options->file);
        return false;
    }
    if (report->support->is_unreadable) {
        printf("%s is of a later version, and may be intact: it is not cut\n", options->file);
        return false;
    }
    if (report->valid_size == 0) {
        printf("Nothing can be recovered from %s\n", options->file);
        return false;
    }
    printf("This will keep the %llu key%s before offset %llu of %s, with a new checksum.\n%s\n",
           (unsigned long long)report->whole_keys, plural(report->whole_keys),
           (unsigned long long)report->valid_size, options->file,
           outcome->err == ERR_CHECKSUM ? "The old checksum is wrong: any of them may be corrupt."
                                        : "No checksum confirms that they are intact.");
    return repair_is_wanted(options) && repair_snapshot(disk, options->file, report->valid_size,
                                                        outcome->version, report->libraries > 0);
}

static bool print_stats(struct disk *disk, const struct check_options *options,
                        const struct check_stats *stats)
{
    struct buffer text = { 0 };
    enum err err = ERR_NONE;
    check_stats_print(stats, options->format, &text);
    if (options->output != NULL)
        err = disk_write_synced(disk, options->output, buffer_bytes(&text));
    else
        fwrite(text.data, 1, text.size, stdout);
    if (err)
        fprintf(stderr, "Cannot write output file: '%s': %s\n", options->output, err_text(err));
    buffer_fini(&text);
    return !err;
}

bool check_rdb(struct disk *disk, const struct check_options *options)
{
    struct rdb_source source = { 0 };
    struct check_support support = { 0 };
    struct check_report report = report_new(options, &support);
    bool is_input = strcmp(options->file, "-") == 0 || strcmp(options->file, "/dev/stdin") == 0;
    if (!options->is_json) printf("[offset 0] Checking RDB file %s\n", options->file);
    enum err err = is_input ? ERR_NONE : disk_open(disk, options->file, DISK_READ, &source.file);
    if (err) {
        fprintf(stderr, "Cannot open '%s': %s\n", options->file, err_text(err));
        if (directory_is_real(options->file))
            fprintf(stderr, "For a directory of RDB files or backups, run eir-cli --cluster "
                            "verify\n");
        if (!options->is_json)
            printf("[offset 0] Check RDB returned error code 1 (0 means success)\n");
        return false;
    }
    if (options->has_stats) report.stats = check_stats_create();
    report.duplicates = duplicates_create(0);
    struct check_outcome outcome = check(&source, options->file, &report);
    bool is_good = outcome.err == ERR_NONE;
    if (!is_good && options->action == CHECK_FIX && !is_input)
        is_good = fix(disk, options, &report, &outcome);
    if (options->has_stats && !options->is_json)
        is_good = print_stats(disk, options, report.stats) && is_good;
    if (check_support_fails(&support) || report.duplicate_count > 0) is_good = false;
    duplicates_destroy(report.duplicates);
    check_support_fini(&support);
    check_stats_destroy(report.stats);
    file_close(source.file);
    return is_good;
}
