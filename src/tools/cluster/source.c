/* Reading a backup. A file is opened only by a valid name directly in the directory, and never
 * through a link. */
#include "tools/cluster/source.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/disk.h"
#include "os/terminal.h"
#include "tools/backup/nodes_json.h"
#include <stdio.h>

#define SLICE_SIZE      (256 * KIB) /* a few milliseconds of a server's time */
#define FILES_MAX       32          /* read side by side, so that many primaries load at once */
#define MAGIC_SIZE      6
#define SHARD_NAME_PART "-node-" /* after "valkey" or "redis" */

static bool fail(struct source *source, const char *name, const char *why)
{
    progress_end(&source->progress);
    console_print(source->console, CONSOLE_BAD, "[ERR] %s%s%s: %s\n",
                  source->is_pipe ? "Standard input" : source->path, name[0] != '\0' ? ", " : "",
                  name, why);
    return false;
}

static bool fail_err(struct source *source, const char *name, enum err err)
{
    return fail(source, name,
                err == ERR_INVALID ? "it is a link, or no regular file" : err_text(err));
}

static enum err open_file(const struct source *source, const char *name, struct file **file)
{
    if (!source->is_directory) return disk_open(source->disk, source->path, DISK_READ, file);
    struct buffer path = { 0 };
    buffer_printf(&path, "%s/%s%c", source->path, name, '\0');
    enum err err = os_disk_open_regular(path.data, file);
    buffer_fini(&path);
    return err;
}

/* ---- which parts there are ---- */

static enum err parse_file(struct source *source, const char *name,
                           enum err (*parse)(struct bytes text, struct backup_manifest *manifest))
{
    struct file *file;
    enum err err = open_file(source, name, &file);
    if (err) return err;
    struct buffer text = { 0 };
    for (size_t got = 1; !err && got > 0; text.size += got) {
        got = 0;
        err = text.size > BACKUP_MANIFEST_SIZE_MAX
                  ? ERR_TOO_LARGE
                  : file_read(file, text.size, buffer_reserve(&text, SLICE_SIZE), SLICE_SIZE, &got);
    }
    if (!err) err = parse(buffer_bytes(&text), &source->own_manifest);
    buffer_fini(&text);
    file_close(file);
    return err;
}

struct name_search {
    char suffix[MEMBER_ID_SIZE + 8];
    char name[BACKUP_NAME_MAX];
    size_t count;
};

static void match_name(void *context, const char *name)
{
    struct name_search *search = context;
    size_t size = strlen(name), suffix_size = strlen(search->suffix);
    if (size < suffix_size || strcmp(name + size - suffix_size, search->suffix) != 0) return;
    if (!backup_name_is_valid(bytes_text(name))) return;
    memcpy(search->name, name, size + 1);
    search->count++;
}

static bool find_snapshots(struct source *source)
{
    source->index = SOURCE_NODES_JSON;
    for (size_t i = 0; i < source->own_manifest.part_count; i++) {
        struct backup_part *part = &source->own_manifest.parts[i];
        struct name_search search = { 0 };
        snprintf(search.suffix, sizeof(search.suffix), "-%s.rdb", part->node_id);
        enum err err = disk_list(source->disk, source->path, match_name, &search);
        if (err) return fail_err(source, "", err);
        if (search.count != 1)
            return fail(source, part->node_id,
                        search.count == 0 ? "the snapshot of this primary is missing"
                                          : "there are several snapshots of this primary");
        memcpy(part->name, search.name, sizeof(part->name));
    }
    return true;
}

static bool take_one_file(struct source *source, const char *name)
{
    struct backup_part *part =
        backup_manifest_add_part(&source->own_manifest, BACKUP_PART_SNAPSHOT);
    snprintf(part->name, sizeof(part->name), "%s", name);
    slot_set_add_range(&part->slots, 0, SLOT_COUNT - 1);
    source->index = SOURCE_ONE_FILE;
    return true;
}

static enum err read_slice(struct source *source)
{
    size_t got = 0;
    char *room = buffer_reserve(&source->input, SLICE_SIZE);
    enum err err = file_read(source->file, source->offset, room, SLICE_SIZE, &got);
    source->offset += got;
    source->input.size += got;
    return !err && got == 0 ? ERR_CLOSED : err;
}

/* ERR_CLOSED at the end. */
static enum err read_input(struct source *source)
{
    if (source->unread.size == 0) buffer_clear(&source->input);
    enum err err = source->is_pipe ? terminal_read(&source->input) : read_slice(source);
    source->unread = buffer_bytes(&source->input);
    return err;
}

static bool open_stream(struct source *source)
{
    enum err err = ERR_NONE;
    while (!err && source->unread.size < MAGIC_SIZE) err = read_input(source);
    if (bytes_starts_with(source->unread, BYTES("REDIS")) ||
        bytes_starts_with(source->unread, BYTES("VALKEY")) ||
        bytes_starts_with(source->unread, BYTES("VCS")))
        return take_one_file(source, "");
    source->stream = backup_stream_reader_create();
    while (!err) {
        struct backup_stream_item item;
        if (backup_stream_read(source->stream, &source->unread, &item))
            return fail(source, "", backup_stream_reader_why(source->stream));
        if (item.type == BACKUP_STREAM_HEADER) {
            source->manifest = item.manifest;
            return true;
        }
        err = read_input(source);
    }
    return err == ERR_CLOSED ? fail(source, "", "it ends before its header")
                             : fail_err(source, "", err);
}

/* A tar file begins with the name of its first member. */
static bool open_one_file(struct source *source)
{
    enum err err = open_file(source, "", &source->file);
    if (err) return fail_err(source, "", err);
    err = read_input(source);
    if (!err && bytes_starts_with(source->unread, BYTES(BACKUP_HEADER_NAME)))
        return open_stream(source);
    if (err && err != ERR_CLOSED)
        return fail(source, "", "it cannot be read. For a pipe, use - and standard input");
    return take_one_file(source, "");
}

static bool has_entry(const struct source *source, const char *suffix)
{
    struct name_search search = { 0 };
    snprintf(search.suffix, sizeof(search.suffix), "%s", suffix);
    return disk_list(source->disk, source->path, match_name, &search) == ERR_NONE &&
           search.count > 0;
}

/* The snapshot in a server's directory is not always what that server, or its cluster, has. */
static bool take_servers_file(struct source *source, const char *name)
{
    if (has_entry(source, "appendonlydir") || has_entry(source, ".aof"))
        return fail(source, "",
                    "it has an AOF, which may be newer than its snapshot. Run SAVE on a server "
                    "that has loaded it, and name the RDB file");
    if (has_entry(source, "nodes.conf"))
        return fail(source, "",
                    "it is the directory of one node of a cluster. For only that node's keys, name "
                    "the RDB file");
    return take_one_file(source, name);
}

static void warn_of_interrupted_move(const struct source *source)
{
    struct file *file;
    if (open_file(source, BACKUP_STAGING_NAME "/" BACKUP_MANIFEST_NAME, &file)) return;
    file_close(file);
    console_print(source->console, CONSOLE_WARNING,
                  "*** A newer backup was being moved into place. It is whole in %s/%s\n",
                  source->path, BACKUP_STAGING_NAME);
}

static bool open_path(struct source *source)
{
    struct name_search search = { .suffix = ".rdb" };
    source->is_directory = disk_list(source->disk, source->path, match_name, &search) == ERR_NONE;
    if (!source->is_directory) return open_one_file(source);
    warn_of_interrupted_move(source);
    enum err err = parse_file(source, BACKUP_MANIFEST_NAME, backup_manifest_parse);
    if (err != ERR_NOT_FOUND) return !err || fail_err(source, BACKUP_MANIFEST_NAME, err);
    err = parse_file(source, BACKUP_NODES_NAME, nodes_json_parse);
    if (!err) return find_snapshots(source);
    if (err == ERR_EXISTS) return fail(source, BACKUP_NODES_NAME, "two primaries have one slot");
    if (err != ERR_NOT_FOUND) return fail_err(source, BACKUP_NODES_NAME, err);
    /* One such file is what an interrupted backup of a cluster leaves. */
    if (search.count == 1 && strstr(search.name, SHARD_NAME_PART) == NULL)
        return take_servers_file(source, search.name);
    return fail(source, "",
                "no complete backup: it has neither " BACKUP_MANIFEST_NAME
                " nor " BACKUP_NODES_NAME);
}

bool source_open(struct source *source, struct console *console, const char *path)
{
    *source = (struct source){ .console = console,
                               .path = path,
                               .disk = os_disk_create(),
                               .is_pipe = strcmp(path, "-") == 0,
                               .manifest = &source->own_manifest };
    if (!(source->is_pipe ? open_stream(source) : open_path(source))) return false;
    source->survey = survey_create(source->manifest, clock_wall_ms());
    source->checksums = memory_alloc_zero(source->manifest->part_count * sizeof(uint64_t));
    return true;
}

void source_fini(struct source *source)
{
    survey_destroy(source->survey);
    memory_free(source->checksums);
    backup_stream_reader_destroy(source->stream);
    backup_stream_reader_destroy(source->checked_stream);
    file_close(source->file);
    backup_manifest_fini(&source->own_manifest);
    buffer_fini(&source->input);
    if (source->disk != NULL) os_disk_destroy(source->disk);
}

/* ---- reading the parts ---- */

struct reading {
    struct source *source;
    source_consumer consume;
    void *context;
    bool surveys;
    uint64_t done;
    uint64_t *checksums; /* owned */
    char *slice;         /* owned */
};

static bool take_bytes(struct reading *reading, size_t index, struct bytes bytes)
{
    struct source *source = reading->source;
    const struct backup_part *part = &source->manifest->parts[index];
    reading->checksums[index] = backup_checksum(reading->checksums[index], bytes);
    progress_advance(&source->progress, reading->done += bytes.size);
    if (part->kind != BACKUP_PART_SNAPSHOT) return true;
    if (reading->surveys && !survey_feed(source->survey, index, bytes))
        return fail(source, part->name, source->survey->why);
    return reading->consume == NULL || reading->consume(reading->context, index, bytes);
}

static bool end_part(struct reading *reading, size_t index)
{
    struct source *source = reading->source;
    const struct backup_part *part = &source->manifest->parts[index];
    uint64_t checksum = reading->checksums[index];
    if (source->is_checked && checksum != source->checksums[index])
        return fail(source, part->name, "it has changed since it was checked");
    if (source->index == SOURCE_MANIFEST && !source->is_pipe && checksum != part->checksum)
        return fail(source, part->name, "its checksum differs from that in the manifest");
    source->checksums[index] = checksum;
    if (part->kind != BACKUP_PART_SNAPSHOT || !reading->surveys) return true;
    return survey_end(source->survey, index) || fail(source, part->name, source->survey->why);
}

static bool read_files(struct reading *reading, size_t first, size_t count)
{
    struct source *source = reading->source;
    const struct backup_part *parts = &source->manifest->parts[first];
    struct file *files[FILES_MAX] = { NULL };
    bool is_good = true;
    for (size_t i = 0; is_good && i < count; i++) {
        enum err err = open_file(source, parts[i].name, &files[i]);
        is_good = !err || fail_err(source, parts[i].name, err);
    }
    uint64_t offsets[FILES_MAX] = { 0 };
    for (size_t i = 0, left = count; is_good && left > 0; i = (i + 1) % count) {
        if (files[i] == NULL) continue;
        size_t got = 0;
        enum err err = file_read(files[i], offsets[i], reading->slice, SLICE_SIZE, &got);
        offsets[i] += got;
        if (err) {
            is_good = fail_err(source, parts[i].name, err);
        } else if (got > 0) {
            is_good = take_bytes(reading, first + i, bytes_of(reading->slice, got));
        } else {
            file_close(files[i]);
            files[i] = NULL;
            left--;
            is_good = end_part(reading, first + i);
        }
    }
    for (size_t i = 0; i < count; i++) file_close(files[i]);
    return is_good;
}

/* Finds a missing or short part before any is read. */
static bool measure_files(struct source *source, uint64_t *total)
{
    for (size_t i = 0; i < source->manifest->part_count; i++) {
        const struct backup_part *part = &source->manifest->parts[i];
        struct file *file = NULL;
        uint64_t size = 0;
        enum err err = open_file(source, part->name, &file);
        if (!err) err = file_size(file, &size);
        file_close(file);
        if (err) return fail_err(source, part->name, err);
        if (source->index == SOURCE_MANIFEST && size != part->size)
            return fail(source, part->name, "its size differs from that in the manifest");
        *total += size;
    }
    return true;
}

static bool read_all_files(struct reading *reading)
{
    struct source *source = reading->source;
    size_t count = source->manifest->part_count;
    for (size_t first = 0; first < count; first += FILES_MAX)
        if (!read_files(reading, first, MIN(count - first, FILES_MAX))) return false;
    /* Where no checksum vouches for the values, only decoding them can find damage. */
    for (size_t i = 0; reading->surveys && source->index != SOURCE_MANIFEST && i < count; i++) {
        if (source->survey->parts[i].has_checksum) continue;
        survey_begin_decoding(source->survey, i);
        reading->consume = NULL;
        reading->checksums[i] = 0;
        if (!read_files(reading, i, 1)) return false;
    }
    return true;
}

static bool take_unread(struct reading *reading)
{
    struct source *source = reading->source;
    while (source->unread.size > 0) {
        struct backup_stream_item item = { .type = BACKUP_STREAM_DATA, .data = source->unread };
        if (source->stream == NULL)
            source->unread = BYTES_EMPTY;
        else if (backup_stream_read(source->stream, &source->unread, &item))
            return fail(source, "", backup_stream_reader_why(source->stream));
        if (item.type == BACKUP_STREAM_MANIFEST && !source->is_checked)
            source->manifest = item.manifest;
        if (item.type == BACKUP_STREAM_HEADER &&
            item.manifest->part_count != source->manifest->part_count)
            return fail(source, "", "it has changed since it was checked");
        if (item.type == BACKUP_STREAM_DATA && !take_bytes(reading, item.part_index, item.data))
            return false;
    }
    return true;
}

static bool read_all_input(struct reading *reading)
{
    struct source *source = reading->source;
    enum err err = ERR_NONE;
    for (; !err; err = read_input(source))
        if (!take_unread(reading)) return false;
    if (err != ERR_CLOSED) return fail_err(source, "", err);
    if (source->stream != NULL && backup_stream_reader_end(source->stream))
        return fail(source, "", backup_stream_reader_why(source->stream));
    for (size_t i = 0; i < source->manifest->part_count; i++)
        if (!end_part(reading, i)) return false;
    return true;
}

/* The first reader stays, since it owns the manifest. */
static void rewind_stream(struct source *source)
{
    ensure(!source->is_pipe);
    if (source->checked_stream == NULL)
        source->checked_stream = source->stream;
    else
        backup_stream_reader_destroy(source->stream);
    source->stream = backup_stream_reader_create();
    source->offset = 0;
    source->unread = BYTES_EMPTY;
}

bool source_read(struct source *source, source_consumer consume, void *context)
{
    ensure(!(source->is_pipe && source->is_checked));
    bool is_one_input = source->is_pipe || source->stream != NULL;
    uint64_t total = 0;
    if (!is_one_input && !measure_files(source, &total)) return false;
    if (is_one_input && source->file != NULL && file_size(source->file, &total)) total = 0;
    if (is_one_input && source->is_checked) rewind_stream(source);
    struct reading reading = {
        .source = source,
        .consume = consume,
        .context = context,
        .surveys = !source->is_checked,
        .checksums = memory_alloc_zero(source->manifest->part_count * sizeof(uint64_t)),
        .slice = memory_alloc(SLICE_SIZE),
    };
    progress_begin(&source->progress, consume != NULL ? "Restoring" : "Checking", total);
    source->is_checked = is_one_input ? read_all_input(&reading) : read_all_files(&reading);
    progress_end(&source->progress);
    memory_free(reading.checksums);
    memory_free(reading.slice);
    return source->is_checked;
}

int64_t source_digest(const struct source *source)
{
    ensure(source->is_checked);
    uint64_t digest = 0;
    for (size_t i = 0; i < source->manifest->part_count; i++)
        digest = digest * 1000003 + source->checksums[i];
    return (int64_t)(digest & INT64_MAX);
}

bool source_is_one_shard(const struct source *source)
{
    const char *slash = strrchr(source->path, '/');
    return source->index == SOURCE_ONE_FILE &&
           strstr(slash != NULL ? slash : source->path, SHARD_NAME_PART) != NULL;
}

size_t source_missing_slot_count(const struct source *source)
{
    size_t count = SLOT_COUNT;
    for (size_t i = 0; i < source->manifest->part_count; i++)
        count -= source->manifest->parts[i].slots.count;
    return count;
}
