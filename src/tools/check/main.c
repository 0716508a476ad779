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

static bool options_parse(struct check_options *options, enum file_kind *kind, int count,
                          char *const *words)
{
    for (int i = 1; i < count; i++) {
        const char *word = words[i];
        bool has_next = i + 1 < count;
        bool may_act = options->action == CHECK_EXAMINE;
        if (strcmp(word, "--stats") == 0) {
            options->has_stats = true;
        } else if (strcmp(word, "--json") == 0) {
            options->is_json = true;
        } else if (strcmp(word, "--format") == 0 && has_next) {
            if (!format_parse(words[++i], &options->format)) return false;
        } else if (strcmp(word, "--output") == 0 && has_next) {
            options->output = words[++i];
        } else if (strcmp(word, "--yes") == 0) {
            options->is_confirmed = true;
        } else if (strcmp(word, "--rdb") == 0 || strcmp(word, "--aof") == 0) {
            *kind = word[2] == 'r' ? FILE_RDB : FILE_AOF;
        } else if (strcmp(word, "--fix") == 0 && may_act) {
            options->action = CHECK_FIX;
        } else if (strcmp(word, "--accept-edits") == 0 && may_act) {
            options->action = CHECK_ACCEPT_EDITS;
        } else if (strcmp(word, "--truncate-to-timestamp") == 0 && has_next && may_act) {
            options->action = CHECK_TRUNCATE;
            if (number_parse(bytes_text(words[++i]), &options->until_s)) continue;
            printf("Invalid timestamp, aborting...\n");
            return false;
        } else if (options->file == NULL && (word[0] != '-' || strcmp(word, "-") == 0)) {
            options->file = word;
        } else {
            return false;
        }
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

static bool run(struct disk *disk, const struct check_options *options, enum file_kind kind)
{
    if (options->action == CHECK_TRUNCATE || options->action == CHECK_ACCEPT_EDITS) kind = FILE_AOF;
    if (kind == FILE_ANY && check_is_metadata(options->file)) return check_metadata(disk, options);
    if (kind == FILE_ANY && !options->has_stats && check_is_aof(disk, options->file))
        kind = FILE_AOF;
    if (is_of_backup(disk, options->file)) kind = FILE_RDB;
    struct file *lock = NULL;
    if (options->action != CHECK_EXAMINE && !repair_lock(disk, options->file, &lock)) return false;
    bool is_good = kind == FILE_AOF ? check_aof(disk, options) : check_rdb(disk, options);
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
        printf("eir-check %s\n", EIR_VERSION);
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
