/* Checking an AOF. The output matches valkey-check-aof wherever the meaning is the same, because
 * scripts parse it. Files are read, and damage is classified, by the server's own loading code.
 * Commands are not executed, so an unknown command passes, unless it is one of a type that Eir
 * lacks. */
#include "tools/check/aof.h"

#include "os/terminal.h"
#include "persist/aof/directory.h"
#include "persist/aof/reader.h"
#include "tools/check/rdb.h"
#include "tools/check/repair.h"
#include <inttypes.h>
#include <stdio.h>

#define PROGRESS_STEP (64 * MIB)

struct examination {
    struct disk *disk;
    const struct check_options *options;
    struct aof_summary summary;
    struct check_support support;
    uint64_t lines;
    struct json json;
    bool is_torn; /* the only damage is a torn tail, which the server truncates itself */
};

struct checked_aof {
    const char *path;
    const char *name; /* the file's name as shown in messages */
    const char *role; /* the kind of AOF file, for display: "BASE ", "INCR " or "" */
    bool is_last;
    struct file *file;
    uint64_t size;
};

#define PRINT(exam, ...) ((exam)->options->is_json ? (void)0 : (void)printf(__VA_ARGS__))

static bool fail(struct examination *exam, const char *what, const char *name, const char *why)
{
    PRINT(exam, "%s %s: %s\n", what, name, why);
    json_text(&exam->json, "error", why);
    return false;
}

/* ---- commands ----------------------------------------------------------------------------- */

static uint64_t lines_of(const struct aof_reader *reader, enum aof_step step)
{
    /* valkey-check-aof leaves an AOF's annotations out of its count of lines. */
    if (step != AOF_READ_RUN && reader->record.argc == 0) return 0;
    if (step != AOF_READ_RUN) return 1 + 2 * (uint64_t)reader->record.argc;
    uint64_t lines = 0;
    for (uint32_t i = 0; i < reader->run.count; i++) lines += 1 + 2 * reader->run.argc[i];
    return lines;
}

static void survey_commands(struct examination *exam, const struct aof_reader *reader,
                            enum aof_step step)
{
    const struct request_run *run = &reader->run;
    uint32_t db = (uint32_t)run->db;
    exam->support.has_redis_json |= exam->summary.lineage.is_of_redis;
    if (step == AOF_READ_COMMAND)
        check_support_add_command(&exam->support, db, reader->record.argv, reader->record.argc);
    if (step != AOF_READ_RUN) return;
    const struct bytes *argv = run->argv;
    for (uint32_t i = 0; i < run->count; argv += run->argc[i++])
        check_support_add_command(&exam->support, db, argv, run->argc[i]);
}

/* Reads the AOF until its end, damage or an error, and returns which. When truncating to a time, it
 * stops at the first later timestamp and returns AOF_READ_ANNOTATION. */
static enum aof_step read_through(struct examination *exam, struct aof_reader *reader)
{
    bool has_progress = terminal_is_attached(TERMINAL_ERROR);
    for (;;) {
        enum aof_step step = aof_reader_next(reader);
        if (step >= AOF_READ_END) return step;
        exam->lines += lines_of(reader, step);
        survey_commands(exam, reader, step);
        bool is_time =
            step == AOF_READ_ANNOTATION && reader->annotation.kind == AOF_ANNOTATION_TIME;
        if (is_time && exam->options->action == CHECK_TRUNCATE &&
            reader->annotation.wall_s > exam->options->until_s)
            return step;
        if (has_progress && reader->at / PROGRESS_STEP != reader->step_at / PROGRESS_STEP)
            fprintf(stderr, "\r%3d %%\r", (int)(reader->at * 100 / reader->window.end));
    }
}

static bool may_cut(const struct checked_aof *subject)
{
    if (subject->is_last) return true;
    printf("Failed to truncate AOF %s because it is not the last file\n"
           "To discard everything written later, first remove the later files from the manifest\n"
           "and move them away.\n",
           subject->name);
    return false;
}

static bool cut_at_time(const struct examination *exam, const struct checked_aof *subject,
                        uint64_t at)
{
    int64_t until_s = exam->options->until_s;
    if (at == 0) {
        printf("AOF %s has nothing before timestamp %" PRId64 ", aborting...\n", subject->path,
               until_s);
        return false;
    }
    if (!may_cut(subject) || !repair_cut(exam->disk, subject->path, at)) return false;
    printf("Successfully truncated AOF %s to timestamp %" PRId64 "\n", subject->name, until_s);
    fprintf(stderr, "Move a newer snapshot away before the server starts: it may be loaded in "
                    "place of the AOF\n");
    return true;
}

static void print_analyzed(struct examination *exam, const struct checked_aof *subject,
                           uint64_t valid_size)
{
    PRINT(exam,
          "AOF analyzed: filename=%s, size=%" PRIu64 ", ok_up_to=%" PRIu64
          ", ok_up_to_line=%" PRIu64 ", diff=%" PRIu64 "\n",
          subject->name, subject->size, valid_size, exam->lines + 1, subject->size - valid_size);
    json_integer(&exam->json, "sound_bytes", (int64_t)valid_size);
}

static bool handle_damage(struct examination *exam, const struct checked_aof *subject,
                          const struct aof_damage *damage)
{
    char what[AOF_REASON_SIZE];
    aof_damage_describe(damage, what);
    exam->is_torn = damage->verdict == AOF_TORN && subject->is_last;
    json_text(&exam->json, "error", what);
    json_integer(&exam->json, "error_offset", (int64_t)damage->at);
    PRINT(exam, "0x%16" PRIx64 ": Found: %s%s\n", damage->at, what,
          exam->is_torn ? " (a torn tail, which eir-server truncates by itself)" : "");
    if (damage->fault == AOF_FAULT_FORMAT) PRINT(exam, "AOF %s format error\n", subject->name);
    print_analyzed(exam, subject, damage->valid_size);
    if (damage->conversion != NULL) {
        PRINT(exam, "AOF %s is not valid. Convert it back: truncating would lose its data.\n",
              subject->name);
        return false;
    }
    if (exam->options->action == CHECK_ACCEPT_EDITS)
        return repair_drop_annotations(exam->disk, subject->path);
    if (exam->options->action != CHECK_FIX) {
        PRINT(exam, "AOF %s is not valid. Use the --fix option to try fixing it.\n", subject->name);
        return false;
    }
    if (!may_cut(subject)) return false;
    printf("This will shrink the AOF %s from %" PRIu64 " bytes, with %" PRIu64 " bytes, to %" PRIu64
           " bytes\n",
           subject->name, subject->size, subject->size - damage->valid_size, damage->valid_size);
    if (!repair_is_wanted(exam->options) ||
        !repair_cut(exam->disk, subject->path, damage->valid_size))
        return false;
    printf("Successfully truncated AOF %s\n", subject->name);
    return true;
}

static bool check_commands(struct examination *exam, const struct checked_aof *subject,
                           uint64_t start)
{
    struct aof_reader *reader =
        aof_reader_create(subject->file, start, subject->size, &exam->summary);
    enum aof_step step = read_through(exam, reader);
    bool is_good = true;
    if (step == AOF_READ_ERROR)
        is_good = fail(exam, "Cannot read", subject->name, err_text(reader->err));
    else if (step == AOF_READ_DAMAGE)
        is_good = handle_damage(exam, subject, &reader->damage);
    else if (step == AOF_READ_ANNOTATION)
        is_good = cut_at_time(exam, subject, reader->step_at);
    else if (exam->options->action == CHECK_TRUNCATE)
        printf("Truncate nothing in AOF %s to timestamp %" PRId64 "\n", subject->name,
               exam->options->until_s);
    else
        print_analyzed(exam, subject, subject->size);
    if (step == AOF_READ_END) PRINT(exam, "%sAOF %s is valid\n", subject->role, subject->name);
    aof_reader_destroy(reader);
    return is_good;
}

/* ---- files -------------------------------------------------------------------------------- */

static bool check_preamble(struct examination *exam, const struct checked_aof *subject,
                           uint64_t *size)
{
    struct check_outcome outcome =
        check_rdb_preamble(subject->file, subject->path, exam->options, &exam->support);
    *size = outcome.size;
    aof_summary_set_time(&exam->summary, outcome.created_s);
    if (outcome.err) {
        json_text(&exam->json, "error", outcome.error.reason);
        if (exam->support.is_unreadable) return false;
        PRINT(exam, "RDB preamble of AOF file is not sane, aborting.\n"
                    "'eir-check --rdb --fix' on that file recovers the keys before the damage.\n");
        return false;
    }
    const struct check_options *options = exam->options;
    if (options->action == CHECK_TRUNCATE && outcome.created_s > options->until_s)
        return cut_at_time(exam, subject, 0);
    PRINT(exam, "RDB preamble is OK, proceeding with AOF tail...\n");
    return true;
}

static bool check_contents(struct examination *exam, struct checked_aof *subject)
{
    bool has_preamble = false;
    enum err err = disk_open(exam->disk, subject->path, DISK_READ, &subject->file);
    if (!err) err = file_size(subject->file, &subject->size);
    if (!err) err = aof_has_preamble(subject->file, subject->path, &has_preamble);
    if (err)
        return fail(exam, "Cannot open file", subject->name,
                    err == ERR_NOT_FOUND ? "No such file or directory" : err_text(err));
    json_integer(&exam->json, "bytes", (int64_t)subject->size);
    if (subject->role[0] == 0) PRINT(exam, "Start checking Old-Style AOF\n");
    if (subject->role[0] == 'B')
        PRINT(exam, "Start to check BASE AOF (%s format).\n", has_preamble ? "RDB" : "RESP");
    uint64_t start = 0;
    if (has_preamble && !check_preamble(exam, subject, &start)) return false;
    if (subject->size > 0) return check_commands(exam, subject, start);
    PRINT(exam, "%sAOF %s is empty\n", subject->role, subject->name);
    return true;
}

static bool check_file(struct examination *exam, struct checked_aof subject)
{
    json_open(&exam->json, NULL, '{');
    json_text(&exam->json, "file", subject.name);
    /* Control characters in a name from the manifest must not reach the terminal. */
    char shown[AOF_PATH_SIZE];
    snprintf(shown, sizeof(shown), "%s", subject.name);
    for (char *at = shown; *at != 0; at++)
        if ((unsigned char)*at < ' ') *at = '?';
    subject.name = shown;
    bool is_good = check_contents(exam, &subject);
    json_close(&exam->json, '}');
    file_close(subject.file);
    return is_good;
}

/* Looks for files of this AOF that its manifest does not list. This is skipped if the manifest was
 * renamed, because the names of those files are derived from the manifest's name. */
static bool check_unlisted(struct examination *exam, const struct aof_manifest *manifest)
{
    const char *file = exam->options->file;
    const char *slash = strrchr(file, '/');
    char directory[AOF_PATH_SIZE] = ".";
    char stem[AOF_PATH_SIZE];
    if (slash != NULL) snprintf(directory, sizeof(directory), "%.*s", (int)(slash - file), file);
    snprintf(stem, sizeof(stem), "%s", slash != NULL ? slash + 1 : file);
    char *ending = strrchr(stem, '.');
    if (ending == NULL || strcmp(ending, ".manifest") != 0) return true;
    *ending = 0;
    struct aof_location location = { .disk = exam->disk, .directory = directory, .stem = stem };
    struct aof_path unlisted = aof_directory_find_unlisted(&location, manifest);
    if (unlisted.text[0] == 0) return true;
    return fail(exam, "Found", unlisted.text,
                "a file with data is not in the manifest. Add its line, or move it away");
}

static bool check_parts(struct examination *exam, const struct aof_manifest *manifest)
{
    const char *file = exam->options->file;
    const char *slash = strrchr(file, '/');
    enum aof_part_kind before = AOF_BASE;
    for (const struct aof_part *part = NULL; (part = aof_manifest_next(manifest, part)) != NULL;) {
        char path[AOF_PATH_SIZE];
        snprintf(path, sizeof(path), "%.*s%s", slash != NULL ? (int)(slash + 1 - file) : 0, file,
                 part->name);
        if (part->kind != before) PRINT(exam, "Start to check INCR files.\n");
        before = part->kind;
        struct checked_aof subject = { .path = path,
                                       .name = part->name,
                                       .role = part->kind == AOF_BASE ? "BASE " : "INCR ",
                                       .is_last = aof_manifest_next(manifest, part) == NULL };
        if (!check_file(exam, subject)) return false;
    }
    PRINT(exam, "All AOF files and manifest are valid\n");
    return true;
}

static bool begins_with(struct disk *disk, const char *path, struct bytes beginning)
{
    struct file *file = NULL;
    char head[8];
    size_t got = 0;
    enum err err = disk_open(disk, path, DISK_READ, &file);
    if (!err) err = file_read(file, 0, head, sizeof(head), &got);
    file_close(file);
    return !err && bytes_starts_with(bytes_of(head, got), beginning);
}

static bool has_ending(const char *path, const char *ending)
{
    const char *dot = strrchr(path, '.');
    return dot != NULL && strcmp(dot, ending) == 0;
}

static bool is_manifest(struct disk *disk, const char *path)
{
    return has_ending(path, ".manifest") || begins_with(disk, path, BYTES("file "));
}

bool check_is_aof(struct disk *disk, const char *path)
{
    if (has_ending(path, ".rdb") || strcmp(path, "/dev/stdin") == 0) return false;
    return has_ending(path, ".aof") || is_manifest(disk, path) ||
           begins_with(disk, path, BYTES("*")) || begins_with(disk, path, BYTES("#"));
}

struct manifest_search {
    const char *directory;
    char *path;
    size_t count;
};

static void see_name(void *context, const char *name)
{
    struct manifest_search *search = context;
    /* A manifest named "temp-..." was left by a crash while the manifest was being replaced. */
    if (!has_ending(name, ".manifest") || bytes_starts_with(bytes_text(name), BYTES("temp-")))
        return;
    int size = snprintf(search->path, AOF_PATH_SIZE, "%s/%s", search->directory, name);
    search->count += size > 0 && size < AOF_PATH_SIZE ? 1 : 2;
}

bool check_find_manifest(struct disk *disk, const char *directory, char path[AOF_PATH_SIZE])
{
    struct manifest_search search = { .directory = directory, .path = path };
    return disk_list(disk, directory, see_name, &search) == ERR_NONE && search.count == 1;
}

static bool check_all(struct examination *exam)
{
    const char *file = exam->options->file;
    bool has_manifest = is_manifest(exam->disk, file);
    struct aof_manifest manifest = { 0 };
    char why[AOF_REASON_SIZE];
    if (has_manifest) PRINT(exam, "Start checking Multi Part AOF\n");
    if (has_manifest && aof_manifest_read(exam->disk, file, &manifest, why))
        return fail(exam, "*** FATAL AOF MANIFEST FILE ERROR ***", file, why);
    if (has_manifest && !check_unlisted(exam, &manifest)) {
        aof_manifest_fini(&manifest);
        return false;
    }
    struct checked_aof alone = { .path = file, .name = file, .role = "", .is_last = true };
    json_open(&exam->json, "parts", '[');
    bool is_good = has_manifest ? check_parts(exam, &manifest) : check_file(exam, alone);
    json_close(&exam->json, ']');
    aof_manifest_fini(&manifest);
    return is_good;
}

bool check_aof(struct disk *disk, const struct check_options *options)
{
    struct examination exam = { .disk = disk, .options = options, .support.is_aof = true };
    struct json *json = &exam.json;
    json_open(json, NULL, '{');
    json_text(json, "file", options->file);
    bool is_good = check_all(&exam);
    const char *failure = exam.is_torn ? "torn" : "broken";
    bool is_refused = check_support_is_refused(&exam.support);
    bool fails = check_support_fails(&exam.support);
    /* The verdict "refused", for data that Eir does not support, takes precedence over "torn", for
     * an incomplete last write. The server would truncate that write, but still not load the
     * AOF. */
    bool is_readable = is_good || exam.is_torn || exam.support.is_unreadable;
    json_text(json, "verdict", is_readable && is_refused ? "refused" : is_good ? "good" : failure);
    check_support_json(&exam.support, json);
    if (!options->is_json) check_support_print(&exam.support);
    json_integer(json, "commands", (int64_t)exam.summary.commands);
    if (exam.summary.is_dated) json_integer(json, "written", exam.summary.written_s);
    if (is_good && exam.summary.lineage.is_known) {
        char id[AOF_ID_SIZE + 1];
        bytes_to_text(bytes_of(exam.summary.lineage.id, AOF_ID_SIZE), id, sizeof(id));
        json_text(json, "replication_id", id);
        json_integer(json, "replication_offset", exam.summary.lineage.offset);
    }
    json_close(json, '}');
    if (options->is_json) json_print(json);
    json_fini(json);
    check_support_fini(&exam.support);
    return is_good && !fails;
}
