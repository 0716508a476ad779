/* Checks a backup's snapshots and counts what they hold, using the server's own RDB reader. */
#include "tools/backup/survey.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "index_format/record.h"
#include "index_format/time.h"
#include "persist/snapshot.h"
#include <stdio.h>

#define LARGE_VALUE_SIZE   (1 * MIB)
#define LIBRARIES_MAX      10000
#define LIBRARIES_SIZE_MAX (64 * MIB)
/* A server has at most 1,000 indexes, and a usual one takes a few hundred bytes. */
#define INDEXES_MAX      2000
#define INDEXES_SIZE_MAX (2 * GIB)

struct snapshot_survey *survey_create(const struct backup_manifest *manifest, time_ms wall_ms)
{
    struct snapshot_survey *survey = memory_alloc_zero(sizeof(*survey));
    survey->keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
    survey->wall_ms = wall_ms;
    survey->part_count = manifest->part_count;
    survey->parts = memory_alloc_zero(manifest->part_count * sizeof(*survey->parts));
    for (size_t i = 0; i < manifest->part_count; i++)
        survey->parts[i] = (struct part_survey){ .survey = survey, .entry = &manifest->parts[i] };
    return survey;
}

void survey_destroy(struct snapshot_survey *survey)
{
    if (survey == NULL) return;
    for (size_t i = 0; i < survey->part_count; i++) {
        snapshot_reader_destroy(survey->parts[i].reader);
        memory_free(survey->parts[i].unsupported);
        buffer_fini(&survey->parts[i].large_values);
    }
    for (size_t i = 0; i < survey->library_count; i++) buffer_fini(&survey->libraries[i]);
    memory_free(survey->libraries);
    key_counts_fini(&survey->counts);
    buffer_fini(&survey->indexes);
    buffer_fini(&survey->index_names);
    memory_free(survey->parts);
    keyspace_destroy(survey->keyspace);
    memory_free(survey);
}

static void fail(struct snapshot_survey *survey, const char *why)
{
    if (survey->why[0] == '\0') snprintf(survey->why, sizeof(survey->why), "%s", why);
}

struct bytes survey_library_name(struct bytes code)
{
    struct bytes line = BYTES_EMPTY, word;
    if (code.size > 0) bytes_next_part(&code, '\n', &line);
    while (line.size > 0 && bytes_next_part(&line, ' ', &word))
        if (word.size > 5 && bytes_is_word(bytes_of(word.data, 5), "name="))
            return bytes_from(word, 5);
    return BYTES_EMPTY;
}

static void see_library(struct snapshot_survey *survey, struct bytes code)
{
    struct bytes name = survey_library_name(code);
    for (size_t i = 0; i < survey->library_count; i++) {
        struct bytes other = buffer_bytes(&survey->libraries[i]);
        if (!bytes_equal(name, survey_library_name(other))) continue;
        survey->conflict_count += !bytes_equal(code, other);
        return;
    }
    if (survey->library_count == LIBRARIES_MAX ||
        code.size > LIBRARIES_SIZE_MAX - survey->library_bytes) {
        fail(survey, "more than 10,000 function libraries, or more than 64 MB of them");
        return;
    }
    survey->libraries =
        memory_realloc(survey->libraries, (survey->library_count + 1) * sizeof(struct buffer));
    survey->libraries[survey->library_count] = (struct buffer){ 0 };
    buffer_append(&survey->libraries[survey->library_count++], code);
    survey->library_bytes += code.size;
}

/* Lists the index under its database and name. False: it is listed already. A record that cannot be
 * parsed is never listed, so that a restore reports each. */
static bool list_index(struct snapshot_survey *survey, struct bytes text)
{
    struct index_record record;
    if (!index_record_parse(text, &record)) return true;
    struct buffer name = { 0 };
    index_record_describe(&record, &name);
    index_record_fini(&record);
    struct bytes list = buffer_bytes(&survey->index_names), other;
    bool is_new = true;
    while (is_new && index_records_next(&list, &other))
        is_new = !bytes_equal(other, buffer_bytes(&name));
    if (is_new) index_records_add(&survey->index_names, buffer_bytes(&name));
    buffer_fini(&name);
    return is_new;
}

static void see_index(struct snapshot_survey *survey, struct bytes text)
{
    if (index_text_is_time(text)) return;
    if (survey->index_count == INDEXES_MAX || survey->indexes.size + text.size > INDEXES_SIZE_MAX) {
        fail(survey, "more than 2,000 search indexes, or more than 2 GB of them");
    } else if (list_index(survey, text)) {
        index_records_add(&survey->indexes, text);
        survey->index_count++;
    }
}

static void see_record(struct part_survey *part, const struct snapshot_record *record)
{
    struct snapshot_survey *survey = part->survey;
    if (record->unsupported_type != NULL) return;
    unsigned slot = record->slot;
    if (!slot_set_has(&part->entry->slots, slot) && !slot_set_has(&part->entry->importing, slot)) {
        survey->stray_count++;
        return;
    }
    survey->has_documents |= record->module_type == MODULE_JSON;
    survey->has_filters[0] |= record->module_type == MODULE_REDIS_BLOOM;
    survey->has_filters[1] |= record->module_type == MODULE_VALKEY_BLOOM;
    part->key_count++;
    survey->key_count++;
    key_counts_add(&survey->counts, part->database, slot);
    if (record->expiry_ms != EXPIRY_NONE && record->expiry_ms <= survey->wall_ms)
        survey->expired_count++;
}

static void note_if_large(struct part_survey *part, const struct snapshot_sighting *sighting)
{
    if (MAX(sighting->offset - part->key_offset, sighting->record->skipped_size) > LARGE_VALUE_SIZE)
        buffer_append(&part->large_values, bytes_of(&part->key_offset, sizeof(part->key_offset)));
}

static void see(void *context, const struct snapshot_sighting *sighting)
{
    struct part_survey *part = context;
    struct snapshot_survey *survey = part->survey;
    if (survey->observe != NULL)
        survey->observe(survey->observer, (size_t)(part - survey->parts), sighting);
    if (sighting->sight == SNAPSHOT_SEES_RECORD) see_record(part, sighting->record);
    if (sighting->sight == SNAPSHOT_SEES_RECORD) note_if_large(part, sighting);
    if (sighting->sight == SNAPSHOT_SEES_DATABASE) part->database = (uint32_t)sighting->number;
    if (sighting->sight == SNAPSHOT_SEES_KEY) part->key_offset = sighting->offset;
    if (sighting->is_relaxed) survey->later_version = (int)sighting->number;
    if (sighting->sight == SNAPSHOT_SEES_LIBRARY) see_library(survey, sighting->value);
    if (sighting->sight == SNAPSHOT_SEES_INDEX) see_index(survey, sighting->value);
    if (sighting->sight != SNAPSHOT_SEES_DATABASE) return;
    survey->last_database = MAX(survey->last_database, sighting->number);
    if (sighting->number < DATABASE_SET_LIMIT)
        database_set_add(sighting->is_pinned ? &survey->pinned : &survey->ordinary,
                         (uint32_t)sighting->number);
}

static bool is_at_large_value(const struct part_survey *part)
{
    return part->large_values_passed < part->large_values.size &&
           memcmp(part->large_values.data + part->large_values_passed, &part->key_offset,
                  sizeof(part->key_offset)) == 0;
}

static void see_while_decoding(void *context, const struct snapshot_sighting *sighting)
{
    struct part_survey *part = context;
    if (sighting->sight == SNAPSHOT_SEES_KEY) part->key_offset = sighting->offset;
    if (sighting->sight == SNAPSHOT_SEES_RECORD && is_at_large_value(part))
        part->large_values_passed += sizeof(part->key_offset);
}

static bool wants_to_decode(void *context, struct bytes key)
{
    const struct part_survey *part = context;
    return !part->has_checksum || !is_at_large_value(part);
}

static bool wants_no_key(void *context, struct bytes key)
{
    return false;
}

static void begin_part(struct part_survey *part, bool decodes)
{
    part->reader = snapshot_reader_create(&(struct snapshot_reader_options){
        .keyspace = part->survey->keyspace,
        .visit = decodes ? see_while_decoding : see,
        .wants_key = decodes ? wants_to_decode : wants_no_key,
        .visit_context = part,
        .keeps_libraries = true,
        .is_relaxed = part->survey->is_relaxed,
        .skips_unsupported = part->survey->skips_unsupported,
    });
}

void survey_begin_decoding(struct snapshot_survey *survey, size_t part_index)
{
    ensure(part_index < survey->part_count && survey->parts[part_index].reader == NULL);
    survey->parts[part_index].large_values_passed = 0;
    begin_part(&survey->parts[part_index], true);
}

bool survey_feed(struct snapshot_survey *survey, size_t part_index, struct bytes bytes)
{
    ensure(part_index < survey->part_count);
    struct part_survey *part = &survey->parts[part_index];
    size_t consumed;
    if (part->reader == NULL) begin_part(part, false);
    if (snapshot_reader_wants_rest(part->reader)) survey->why[0] = '\0'; /* the reason may grow */
    if (snapshot_reader_feed(part->reader, bytes, &consumed))
        fail(survey, snapshot_reader_error(part->reader)->reason);
    if (consumed < bytes.size && !part->has_excess) {
        part->has_excess = true;
        part->first_excess = bytes.data[consumed];
    }
    return survey->why[0] == '\0';
}

bool survey_wants_rest(const struct snapshot_survey *survey, size_t part_index)
{
    ensure(part_index < survey->part_count);
    const struct snapshot_reader *reader = survey->parts[part_index].reader;
    return reader != NULL && snapshot_reader_wants_rest(reader);
}

bool survey_end(struct snapshot_survey *survey, size_t part_index)
{
    ensure(part_index < survey->part_count);
    struct part_survey *part = &survey->parts[part_index];
    if (part->reader == NULL) begin_part(part, false);
    if (snapshot_reader_end(part->reader))
        fail(survey, snapshot_reader_error(part->reader)->reason);
    const struct snapshot_result *result = snapshot_reader_result(part->reader);
    part->is_of_restore = result->restore_mark.stage == RESTORE_LOADING;
    part->has_checksum = result->has_checksum;
    if (result->unsupported.count > 0 && part->unsupported == NULL) {
        part->unsupported = memory_alloc(sizeof(*part->unsupported));
        *part->unsupported = result->unsupported;
    }
    snapshot_reader_destroy(part->reader);
    part->reader = NULL;
    return survey->why[0] == '\0';
}
