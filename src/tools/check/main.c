/* eir-check checks and repairs snapshots and AOFs. It replaces valkey-check-rdb and
 * valkey-check-aof, with their options and output. When run under one of those names, it treats
 * every file as that type. */
#include "base/number.h"
#include "os/disk.h"
#include "os/pipe_file.h"
#include "persist/other_formats.h"
#include "tools/check/aof.h"
#include "tools/check/metadata.h"
#include "tools/check/rdb.h"
#include "tools/check/repair.h"
#include "tools/common/version.h"

#include <stdio.h>

enum file_kind { FILE_ANY, FILE_RDB, FILE_AOF };

static int print_usage(FILE *stream, int code)
{
    fprintf(
        stream,
        "Usage: eir-check <rdb-file-name> [--format table|info|csv] [--stats] [--output <file>]\n"
        "                 [--json|--fix]\n"
        "       eir-check [--json|--fix|--truncate-to-timestamp <seconds>|--accept-edits]\n"
        "                 <file.manifest|file.aof|directory>\n"
        "       eir-check [--json] <nodes.conf.meta>\n"
        "\n"
        "  --stats          print statistics per type and database of a snapshot\n"
        "  --format FORMAT  format of the statistics: table (default), info or csv\n"
        "  --output FILE    write the statistics to this file\n"
        "  --json           print one JSON object; it includes the statistics of --stats\n"
        "  --fix            truncate the file before the damage, and keep a copy of the rest\n"
        "  --yes            do not ask for confirmation\n"
        "  --truncate-to-timestamp SECONDS  drop what an AOF recorded after this Unix time\n"
        "                   (it must have been written with aof-timestamp-enabled)\n"
        "  --accept-edits   remove the checksums from an AOF that was edited on purpose\n"
        "  --rdb, --aof     type of the file (default: detected from its name and first bytes)\n"
        "  -h, --help       print this help\n"
        "  -v, --version    print the version\n"
        "\n"
        "The file name - reads a snapshot from standard input. The exit code is 0 if the file\n"
        "is valid or was repaired. For files of Redis 7.4 and later it is 1 if eir-server\n"
        "would refuse their types or version at its default options. Commands and functions\n"
        "are not checked: eir-server may refuse a valid file for an unknown or failing one.\n");
    return code;
}

static bool format_parse(const char *word, enum check_format *format)
{
    static const char *const names[] = { "table", "info", "csv" };
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        if (strcmp(word, names[i]) != 0) continue;
        *format = (enum check_format)i;
        return true;
    }
    return false;
}

enum { OPTION_FORMAT = OPTION_CUSTOM, OPTION_KIND, OPTION_ACTION, OPTION_TIME };

/* What eir-check does depends on the file. */
enum check_verb { VERB_SNAPSHOT, VERB_INPUT, VERB_AOF, VERB_METADATA };

static const char *const verb_names[] = {
    [VERB_SNAPSHOT] = "the check of a snapshot",
    [VERB_INPUT] = "the check of standard input",
    [VERB_AOF] = "the check of an AOF",
    [VERB_METADATA] = "the check of metadata",
};

struct check_row {
    struct tool_option option;
    int choice; /* the kind of file or the action that the option selects */
};

#define FIELD(name) offsetof(struct check_options, name)
#define FOR(verb)   OPTION_VERB(VERB_##verb)
#define SNAPSHOTS   (FOR(SNAPSHOT) | FOR(INPUT))

static const struct check_row rows[] = {
    { { "--stats", OPTION_FLAG, FIELD(has_stats), .verbs = SNAPSHOTS } },
    { { "--format", OPTION_FORMAT, 0, "FORMAT", .verbs = SNAPSHOTS } },
    { { "--output", OPTION_TEXT, FIELD(output), "FILE", .verbs = SNAPSHOTS } },
    { { "--json", OPTION_FLAG, FIELD(is_json), .verbs = ALL_VERBS } },
    { { "--yes", OPTION_FLAG, FIELD(is_confirmed), .verbs = ALL_VERBS } },
    { { "--rdb", OPTION_KIND, .verbs = SNAPSHOTS }, FILE_RDB },
    { { "--aof", OPTION_KIND, .verbs = FOR(AOF) }, FILE_AOF },
    { { "--fix", OPTION_ACTION, .verbs = FOR(SNAPSHOT) | FOR(AOF) }, CHECK_FIX },
    { { "--accept-edits", OPTION_ACTION, .verbs = FOR(AOF) }, CHECK_ACCEPT_EDITS },
    { { "--truncate-to-timestamp", OPTION_TIME, 0, "SECONDS", .verbs = FOR(AOF) }, CHECK_TRUNCATE },
};

static const struct tool_option_table table = { OPTION_ROWS(rows) };

static bool apply(struct check_options *options, enum file_kind *kind, const struct check_row *row,
                  const char *value)
{
    options->has_format |= row->option.kind == OPTION_FORMAT;
    if (row->option.kind == OPTION_FORMAT) return format_parse(value, &options->format);
    if (row->option.kind == OPTION_KIND) *kind = (enum file_kind)row->choice;
    if (row->option.kind != OPTION_ACTION && row->option.kind != OPTION_TIME) return true;
    if (options->action != CHECK_EXAMINE) return false;
    options->action = (enum check_action)row->choice;
    if (row->option.kind == OPTION_ACTION || number_parse(bytes_text(value), &options->until_s))
        return true;
    printf("Invalid timestamp, aborting...\n");
    return false;
}

static bool options_parse(struct check_options *options, enum file_kind *kind, int count,
                          char **words)
{
    for (int i = 1; i < count; i++) {
        if (options->file == NULL && (words[i][0] != '-' || strcmp(words[i], "-") == 0)) {
            options->file = words[i];
            continue;
        }
        struct option_match match =
            option_table_read(&table, options, &options->given, (size_t)(count - i), words + i);
        if (match.fault != OPTION_OK || !apply(options, kind, match.row, match.value)) return false;
        i += match.word_count - 1;
    }
    return options->file != NULL && !(options->is_json && options->action != CHECK_EXAMINE);
}

static enum file_kind kind_of_program(const char *path)
{
    const char *name = strrchr(path, '/') != NULL ? strrchr(path, '/') : path;
    if (strstr(name, "check-aof") != NULL) return FILE_AOF;
    return strstr(name, "check-rdb") != NULL ? FILE_RDB : FILE_ANY;
}

/* Whether the file is a backup's archive or manifest. If such a file were checked as an AOF, it
 * would be reported as damaged, and --fix would offer to truncate it. */
static bool is_of_backup(struct disk *disk, const char *path)
{
    struct file *file = NULL;
    char head[OTHER_FORMAT_HEAD_SIZE];
    size_t got = 0;
    enum err err = pipe_file_is_input(path) ? ERR_CLOSED : disk_open(disk, path, DISK_READ, &file);
    if (!err) err = file_read(file, 0, head, sizeof(head), &got);
    file_close(file);
    enum other_format format = other_format_detect(bytes_of(head, err ? 0 : got));
    return format == OTHER_FORMAT_TAR || format == OTHER_FORMAT_BACKUP_MANIFEST;
}

static enum check_verb verb_of(struct disk *disk, const struct check_options *options,
                               enum file_kind kind)
{
    if (options->action == CHECK_TRUNCATE || options->action == CHECK_ACCEPT_EDITS) return VERB_AOF;
    if (kind == FILE_ANY && check_is_metadata(options->file)) return VERB_METADATA;
    if (kind == FILE_AOF || (kind == FILE_ANY && check_is_aof(disk, options->file)))
        return VERB_AOF;
    bool is_input = strcmp(options->file, "-") == 0 || pipe_file_is_input(options->file);
    return is_input ? VERB_INPUT : VERB_SNAPSHOT;
}

static bool takes_options(const struct check_options *options, enum check_verb verb)
{
    const char *refused = given_options_find_refused(&options->given, verb);
    if (refused != NULL)
        fprintf(stderr, OPTION_REFUSED "\n", refused, verb_names[verb]);
    else if ((options->output != NULL || options->has_format) &&
             (!options->has_stats || options->is_json))
        fprintf(stderr, "%s needs --stats, without --json\n",
                options->output != NULL ? "--output" : "--format");
    else if (options->output != NULL && os_disk_is_same_file(options->output, options->file))
        fprintf(stderr, "--output would overwrite the file that is checked\n");
    else
        return true;
    return false;
}

static bool run(struct disk *disk, const struct check_options *options, enum file_kind kind)
{
    enum check_verb verb = verb_of(disk, options, kind);
    if (!takes_options(options, verb)) return false;
    if (verb == VERB_METADATA) return check_metadata(disk, options);
    bool is_aof = verb == VERB_AOF && !is_of_backup(disk, options->file);
    struct file *lock = NULL;
    if (options->action != CHECK_EXAMINE && !repair_lock(disk, options->file, &lock)) return false;
    bool is_good = is_aof ? check_aof(disk, options) : check_rdb(disk, options);
    file_close(lock);
    return is_good;
}

int main(int count, char **words)
{
    struct check_options options = { 0 };
    enum file_kind kind = kind_of_program(words[0]);
    if (count == 2 && (strcmp(words[1], "-h") == 0 || strcmp(words[1], "--help") == 0))
        return print_usage(stdout, 0);
    if (count == 2 && (strcmp(words[1], "-v") == 0 || strcmp(words[1], "--version") == 0)) {
        version_print("eir-check");
        return 0;
    }
    if (!options_parse(&options, &kind, count, words)) return print_usage(stderr, 1);
    if (pipe_file_is_pipe(options.file)) {
        fprintf(stderr, "'%s' is a pipe, which cannot be read twice: save it to a file first\n",
                options.file);
        return 1;
    }
    struct disk *disk = os_disk_create();
    char manifest[AOF_PATH_SIZE];
    if (check_find_manifest(disk, options.file, manifest)) options.file = manifest;
    bool is_good = run(disk, &options, kind);
    os_disk_destroy(disk);
    return is_good && fflush(stdout) == 0 ? 0 : 1;
}
