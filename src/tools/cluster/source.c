/* Reads and checks a backup: scans its snapshots, looks for duplicate keys, and prints warnings and
 * errors. */
#include "tools/cluster/source.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/text.h"
#include "os/clock.h"
#include "os/disk.h"
#include "persist/other_formats.h"
#include "persist/snapshot.h"
#include "tools/common/duplicates.h"
#include <inttypes.h>

#define KEY_SHOWN_MAX 200

static bool fail(struct backup_source *source, const char *name, const char *why)
{
    const char *path = strcmp(source->path, "-") == 0 ? "Standard input" : source->path;
    progress_end(&source->progress);
    console_print(source->console, CONSOLE_BAD, "[ERR] %s%s%s%s%s\n", path,
                  path[0] != '\0' && name[0] != '\0' ? ", " : "", name,
                  path[0] != '\0' || name[0] != '\0' ? ": " : "", why);
    return false;
}

/* Prints the reader's warnings, and its error unless `is_good`. Returns `is_good`. */
static bool report(struct backup_source *source, bool is_good)
{
    struct backup_reader *reader = &source->reader;
    struct bytes rest = buffer_bytes(&reader->warnings), line;
    progress_end(&source->progress);
    while (text_next_line(&rest, &line))
        console_print(source->console, CONSOLE_WARNING, "*** %.*s\n", (int)line.size, line.data);
    buffer_clear(&reader->warnings);
    if (!is_good && reader->err) fail(source, reader->culprit.data, reader->why.data);
    return is_good;
}

static bool open_paths(struct backup_source *source, struct console *console,
                       const char *const *paths, size_t count)
{
    struct backup_reader *reader = &source->reader;
    *source = (struct backup_source){ .console = console,
                                      .path = count == 1 ? paths[0] : "",
                                      .disk = os_disk_create(),
                                      .manifest = &reader->manifest };
    if (!report(source, backup_reader_open(reader, source->disk, paths, count))) return false;
    source->is_pipe = reader->is_pipe;
    source->index = reader->index;
    source->survey = survey_create(source->manifest, clock_wall_ms());
    if (reader->root.size > 0)
        console_print(console, CONSOLE_PLAIN, "Reading the sub-directory %.*s\n",
                      (int)reader->root.size - 1, reader->root.data);
    return true;
}

bool source_open(struct backup_source *source, struct console *console, const char *path)
{
    return open_paths(source, console, &path, 1);
}

bool source_open_all(struct backup_source *source, struct console *console, char *const *paths,
                     size_t count)
{
    return open_paths(source, console, (const char *const *)paths, count);
}

void source_fini(struct backup_source *source)
{
    survey_destroy(source->survey);
    backup_reader_fini(&source->reader);
    if (source->disk != NULL) os_disk_destroy(source->disk);
}

/* ---- one reading ---- */

struct source_reading {
    struct backup_source *source;
    const char *label;
    struct snapshot_survey *survey; /* checks the snapshots as they are read; may be NULL */
    source_consumer consume;
    void *context;
    const bool *wanted;
    /* The part that has failed and is read on, only to learn whether it is damaged; or NULL. */
    const struct backup_part *failed;
};

static bool take_bytes(void *context, size_t index, struct bytes bytes)
{
    struct source_reading *reading = context;
    struct backup_source *source = reading->source;
    source->progress.total = source->reader.total;
    progress_advance(&source->progress, source->reader.done);
    const struct backup_part *part = &source->manifest->parts[index];
    if (reading->failed != NULL && reading->failed != part) return true;
    if (reading->survey != NULL && !survey_feed(reading->survey, index, bytes)) {
        reading->failed = part;
        if (survey_wants_rest(reading->survey, index)) return true;
        /* A tar archive gets a special error here, since the usual error for one advises running
         * the tool that is already running. */
        bool is_tar = source->reader.parts[index].size == bytes.size &&
                      other_format_detect(bytes) == OTHER_FORMAT_TAR;
        return fail(source, part->name,
                    is_tar ? "it is a tar archive that is damaged, or is one of several files"
                           : reading->survey->why);
    }
    return reading->consume == NULL || reading->consume(reading->context, index, bytes);
}

static bool end_part(void *context, size_t index)
{
    struct source_reading *reading = context;
    const struct backup_part *part = &reading->source->manifest->parts[index];
    if (reading->failed != NULL && reading->failed != part) return true;
    return reading->survey == NULL || survey_end(reading->survey, index) ||
           fail(reading->source, part->name, reading->survey->why);
}

static bool read_parts(struct source_reading reading)
{
    struct backup_source *source = reading.source;
    struct backup_consumer consumer = { take_bytes, end_part, &reading, reading.wanted };
    progress_begin(&source->progress, reading.label, 0);
    return report(source, backup_reader_read(&source->reader, &consumer));
}

/* Decodes the backup's values, to test that a server could load them. A backup with a manifest is
 * skipped, because a server wrote its files. Files without a manifest may come from any program, so
 * a correct checksum does not prove that they load. */
static bool decode_values(struct backup_source *source)
{
    if (source->index == SOURCE_MANIFEST || source->is_pipe) return true;
    for (size_t i = 0; i < source->survey->part_count; i++)
        survey_begin_decoding(source->survey, i);
    return read_parts(
        (struct source_reading){ .source = source, .label = "Decoding", .survey = source->survey });
}

/* ---- files that no index gives slots ---- */

struct part_keys {
    uint64_t db; /* the database of the snapshot's next key */
    struct slot_bitmap slots;
};

struct key_search {
    struct backup_source *source;
    struct part_keys *parts;       /* owned; the state of the key scan in each backup part */
    struct duplicates *duplicates; /* owned; the key fingerprints, for finding duplicates */
    struct duplicates_found found;
    uint64_t found_db;
    struct buffer found_key; /* a duplicate key's name, quoted */
};

static void see_key(void *context, size_t index, const struct snapshot_sighting *sighting)
{
    struct key_search *search = context;
    struct part_keys *part = &search->parts[index];
    if (sighting->sight == SNAPSHOT_SEES_VERSION) part->db = 0;
    if (sighting->sight == SNAPSHOT_SEES_DATABASE) part->db = sighting->number;
    if (sighting->sight != SNAPSHOT_SEES_RECORD) return;
    struct bytes key = sighting->record->key;
    time_ms expiry_ms = sighting->record->expiry_ms;
    slot_set_add(&part->slots, sighting->record->slot);
    /* Leave expired keys and keys of unsupported types out of the search for duplicate keys, since
     * the restore drops them anyway. */
    if (sighting->record->unsupported_type != NULL ||
        (expiry_ms != EXPIRY_NONE && expiry_ms <= search->source->survey->wall_ms))
        return;
    if (search->found.count == 0) {
        duplicates_add(search->duplicates, index, part->db, key);
    } else if (search->found_key.size == 0 &&
               duplicates_is_key(search->duplicates, &search->found, part->db, key)) {
        search->found_db = part->db;
        buffer_append_quoted(&search->found_key, bytes_of(key.data, MIN(key.size, KEY_SHOWN_MAX)));
    }
}

/* Finds the name of a duplicate key. Only its fingerprint was kept, so a file that contains the key
 * is read again. */
static bool name_duplicate(struct key_search *search)
{
    struct backup_source *source = search->source;
    struct snapshot_survey *survey = survey_create(source->manifest, source->survey->wall_ms);
    survey->skips_unsupported = survey->is_relaxed = true;
    survey->observe = see_key;
    survey->observer = search;
    bool *wanted = memory_alloc_zero(survey->part_count * sizeof(*wanted));
    wanted[search->found.parts[0]] = true;
    bool is_good =
        read_parts((struct source_reading){ source, "Searching", survey, .wanted = wanted });
    memory_free(wanted);
    survey_destroy(survey);
    return is_good;
}

static bool report_duplicates(struct key_search *search)
{
    if (search->source->is_pipe) return fail(search->source, "", "a key appears twice");
    if (!name_duplicate(search)) return false;
    const struct duplicates_found *found = &search->found;
    const struct backup_part *parts = search->source->manifest->parts;
    bool is_in_one = found->parts[0] == found->parts[1];
    struct buffer why = { 0 };
    buffer_append_text(&why, "the key ");
    buffer_append(&why, buffer_bytes(&search->found_key));
    buffer_printf(&why, " of database %" PRIu64, search->found_db);
    if (is_in_one)
        buffer_append_text(&why, " appears twice");
    else
        buffer_printf(&why,
                      " is in both %s and %s. Duplicate keys: %" PRIu64
                      ". Take one file of each shard, without replicas and older snapshots",
                      parts[found->parts[0]].name, parts[found->parts[1]].name, found->count);
    buffer_append_byte(&why, '\0');
    fail(search->source, is_in_one ? parts[found->parts[0]].name : "", why.data);
    buffer_fini(&why);
    return false;
}

static bool share_a_slot(const struct key_search *search)
{
    struct slot_bitmap taken = { 0 };
    for (size_t i = 0; i < search->source->manifest->part_count; i++) {
        struct slot_bitmap own = { 0 };
        backup_claim_slots(&search->parts[i].slots, &taken, &own);
        if (own.count < search->parts[i].slots.count) return true;
    }
    return false;
}

static bool has_no_duplicates(struct key_search *search)
{
    enum err err = duplicates_find(search->duplicates, &search->found);
    if (search->found.count > 0) return report_duplicates(search);
    /* If the search for duplicates could not write its temporary file, that is harmless when the
     * snapshots share no slot: they cannot share a key then. */
    if (!err || !share_a_slot(search)) return true;
    console_print(search->source->console, CONSOLE_BAD,
                  "[ERR] The search for duplicate keys cannot write to %s: %s. Set TMPDIR to a "
                  "directory with 16 bytes of room for each key.\n",
                  os_disk_temporary_directory(), err_text(err));
    return false;
}

static bool check_files(struct source_reading reading)
{
    struct backup_source *source = reading.source;
    struct backup_manifest *manifest = &source->reader.manifest;
    struct key_search search = {
        .source = source,
        .parts = memory_alloc_zero(manifest->part_count * sizeof(*search.parts)),
        .duplicates = duplicates_create(0),
    };
    source->survey->observe = see_key;
    source->survey->observer = &search;
    bool is_good = read_parts(reading);
    source->survey->observe = NULL;
    source->survey->observer = NULL;
    is_good = is_good && has_no_duplicates(&search);
    /* Record which slots each RDB file has keys in, so that a restore sends the file only to the
     * owners of those slots. */
    for (size_t i = 0; is_good && source->index == SOURCE_FILES && i < manifest->part_count; i++)
        manifest->parts[i].slots = search.parts[i].slots;
    duplicates_destroy(search.duplicates);
    buffer_fini(&search.found_key);
    memory_free(search.parts);
    return is_good;
}

/* ---- the whole ---- */

bool source_read(struct backup_source *source, source_consumer consume, void *context)
{
    ensure(!(source->is_pipe && source->is_checked));
    struct source_reading reading = { .source = source,
                                      .label = consume != NULL ? "Restoring" : "Checking",
                                      .consume = consume,
                                      .context = context };
    if (source->is_checked) return source->is_checked = read_parts(reading);
    reading.survey = source->survey;
    bool has_index = source->index == SOURCE_MANIFEST || source->index == SOURCE_NODES_JSON;
    bool is_good = has_index ? read_parts(reading) : check_files(reading);
    return source->is_checked = is_good && decode_values(source);
}

int64_t source_digest(const struct backup_source *source)
{
    ensure(source->is_checked);
    uint64_t digest = 0;
    for (size_t i = 0; i < source->manifest->part_count; i++)
        digest = digest * 1000003 + (source->index == SOURCE_MANIFEST
                                         ? source->manifest->parts[i].checksum
                                         : source->reader.parts[i].first_checksum);
    return (int64_t)(digest & INT64_MAX);
}

bool source_is_one_shard(const struct backup_source *source)
{
    const char *slash = strrchr(source->path, '/');
    return source->index == SOURCE_ONE_FILE &&
           backup_name_is_of_shard(slash != NULL ? slash : source->path);
}

bool source_is_set_aside(const struct backup_source *source)
{
    const char *slash = strrchr(source->path, '/');
    struct bytes name = bytes_text(slash != NULL ? slash + 1 : source->path);
    return source->index == SOURCE_ONE_FILE && bytes_starts_with(name, BYTES("removed-"));
}

size_t source_missing_slot_count(const struct backup_source *source)
{
    if (source->index == SOURCE_FILES) return 0;
    size_t count = SLOT_COUNT;
    for (size_t i = 0; i < source->manifest->part_count; i++)
        count -= source->manifest->parts[i].slots.count;
    return count;
}
