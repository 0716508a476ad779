/* Decodes the selected keys of a backup with the server's RDB reader, and steps over the others.
 * Each key is dropped after its visit, so the memory in use is that of the largest one. */
#include "tools/backup/selection.h"

#include "base/ensure.h"
#include "base/glob.h"
#include "base/memory.h"
#include "persist/dump.h"
#include <stdio.h>

struct selection_part {
    struct key_selection *selection;
    const struct backup_part *entry; /* borrowed from the manifest */
    struct snapshot_reader *reader;  /* owned; NULL before the part's first byte in a reading */
};

struct key_selection {
    const struct snapshot_survey *survey; /* borrowed */
    struct key_filter filter;
    struct slot_bitmap moving;
    struct keyspace *scratch;     /* owned; holds the key that is being visited */
    struct keyspace *owned_names; /* owned; the keys that the owners of `moving` had */
    struct selection_part *parts; /* owned; one for each part of the manifest */
    selection_visit visit;
    void *context;
    bool is_stopped;
    struct selection_result result;
};

static const struct access any_key = { .ignores_expiry = true };

struct key_selection *selection_create(const struct snapshot_survey *survey,
                                       struct key_filter filter)
{
    ensure(survey->last_database < SELECTION_DATABASES_MAX);
    struct key_selection *selection = memory_alloc_zero(sizeof(*selection));
    struct keyspace_options options = { .database_count = (uint32_t)survey->last_database + 1,
                                        .values = value_rules_preset };
    selection->survey = survey;
    selection->filter = filter;
    selection->scratch = keyspace_create(&options);
    selection->owned_names = keyspace_create(&options);
    selection->parts = memory_alloc_zero(survey->part_count * sizeof(*selection->parts));
    for (size_t i = 0; i < survey->part_count; i++) {
        const struct backup_part *entry = survey->parts[i].entry;
        selection->parts[i] = (struct selection_part){ .selection = selection, .entry = entry };
        for (size_t slot = 0; entry->importing.count > 0 && slot < SLOT_COUNT; slot++)
            if (slot_set_has(&entry->importing, slot)) slot_set_add(&selection->moving, slot);
    }
    return selection;
}

static void destroy_readers(struct key_selection *selection)
{
    for (size_t i = 0; i < selection->survey->part_count; i++) {
        snapshot_reader_destroy(selection->parts[i].reader);
        selection->parts[i].reader = NULL;
    }
}

void selection_destroy(struct key_selection *selection)
{
    destroy_readers(selection);
    memory_free(selection->parts);
    keyspace_destroy(selection->scratch);
    keyspace_destroy(selection->owned_names);
    memory_free(selection);
}

bool selection_has_moving_slots(const struct key_selection *selection)
{
    return selection->moving.count > 0;
}

static bool filter_matches(const struct key_filter *filter, uint32_t db, struct bytes name)
{
    if (filter->database != ALL_DATABASES && filter->database != db) return false;
    return filter->pattern == NULL || glob_matches(bytes_text(filter->pattern), name);
}

static bool wants_key(void *context, struct bytes name)
{
    const struct selection_part *part = context;
    struct key_selection *selection = part->selection;
    uint32_t db = snapshot_reader_database(part->reader);
    if (selection->is_stopped || !filter_matches(&selection->filter, db, name)) return false;
    unsigned slot = snapshot_reader_slot(part->reader, name);
    bool is_owner = slot_set_has(&part->entry->slots, slot);
    struct key key = keyspace_key(selection->owned_names, db, name);
    if (selection->visit != NULL)
        return is_owner || (slot_set_has(&part->entry->importing, slot) &&
                            keyspace_peek(selection->owned_names, &any_key, &key) == NULL);
    if (is_owner && slot_set_has(&selection->moving, slot))
        keyspace_put_integer(selection->owned_names, &any_key, &key, 0);
    return false;
}

static void take_key(void *context, uint32_t db, const struct entry *entry)
{
    struct key_selection *selection = ((struct selection_part *)context)->selection;
    time_ms expiry_ms = entry_expiry_ms(entry);
    struct selected_key selected = { .db = db,
                                     .name = entry_key(entry),
                                     .expiry_ms = expiry_ms == EXPIRY_NONE ? 0 : expiry_ms,
                                     .memory_bytes = entry_memory(entry, 0),
                                     .entry = entry };
    if (!selection->is_stopped)
        selection->is_stopped = !selection->visit(selection->context, &selected);
    struct key key = keyspace_key(selection->scratch, db, selected.name);
    bool existed = keyspace_delete(selection->scratch, &any_key, &key);
    ensure(existed);
    garbage_destroy(keyspace_garbage_take(selection->scratch));
}

void selection_begin(struct key_selection *selection, selection_visit visit, void *context)
{
    destroy_readers(selection);
    selection->visit = visit;
    selection->context = context;
    selection->is_stopped = false;
    selection->result = (struct selection_result){ 0 };
}

static bool fail(const struct selection_part *part)
{
    struct selection_result *result = &part->selection->result;
    (void)snprintf(result->why, sizeof(result->why), "%.60s: %s", part->entry->name,
                   snapshot_reader_error(part->reader)->reason);
    return false;
}

bool selection_feed(struct key_selection *selection, size_t part_index, struct bytes bytes)
{
    ensure(part_index < selection->survey->part_count);
    struct selection_part *part = &selection->parts[part_index];
    if (part->reader == NULL)
        part->reader = snapshot_reader_create(&(struct snapshot_reader_options){
            .keyspace = selection->scratch,
            .visit_context = part,
            .wants_key = wants_key,
            .has_put = take_key,
            .wall_ms = selection->survey->wall_ms,
            .is_relaxed = selection->survey->is_relaxed,
            .skips_unsupported = true,
            .keeps_libraries = true,
        });
    size_t consumed;
    if (snapshot_reader_feed(part->reader, bytes, &consumed)) return fail(part);
    return !selection->is_stopped;
}

/* The examples of the first part that has such keys stand for all. */
static void add_unsupported(struct unsupported_keys *sum, const struct unsupported_keys *more)
{
    if (sum->count == 0)
        *sum = *more;
    else
        sum->count += more->count;
}

bool selection_end(struct key_selection *selection)
{
    for (size_t i = 0; i < selection->survey->part_count; i++) {
        const struct selection_part *part = &selection->parts[i];
        if (part->reader == NULL) continue;
        if (snapshot_reader_end(part->reader)) return fail(part);
        const struct snapshot_result *found = snapshot_reader_result(part->reader);
        selection->result.expired_count += found->keys_expired;
        add_unsupported(&selection->result.unsupported, &found->unsupported);
    }
    destroy_readers(selection);
    return true;
}

const struct selection_result *selection_result(const struct key_selection *selection)
{
    return &selection->result;
}

bool selected_key_dump(const struct selected_key *key, struct buffer *into)
{
    return dump_write(key->entry, true, into) == ERR_NONE;
}
