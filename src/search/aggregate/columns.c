/* Finding, for a name in a pipeline, its column and what a row must load for it. */
#include "search/aggregate/columns.h"

#include "base/ensure.h"
#include "base/memory.h"

void *pipeline_grow(void *items, size_t count, size_t size)
{
    if ((count & (count - 1)) == 0) items = memory_realloc(items, MAX(2 * count, 1) * size);
    ensure(items != NULL);
    memset((char *)items + count * size, 0, size);
    return items;
}

bool pipeline_has_older_member(const struct pipeline_reader *reader)
{
    return reader->pipeline->arena.space->has_older_member;
}

struct pipeline_column *columns_find(const struct pipeline_reader *reader, struct bytes name)
{
    const struct aggregate_pipeline *pipeline = reader->pipeline;
    for (size_t i = 0; i < pipeline->column_count; i++) {
        struct pipeline_column *column = &pipeline->columns[i];
        if (bytes_equal(column->name, name) && !column->has_all_fields) return column;
    }
    return NULL;
}

static uint32_t add_slot(struct pipeline_reader *reader)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    pipeline->slot_count_max = MAX(pipeline->slot_count_max, reader->slot_count + 1);
    return reader->slot_count++;
}

struct pipeline_column *columns_set(struct pipeline_reader *reader, struct bytes name,
                                    bool has_all_fields)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    if (++reader->item_count > SEARCH_COLUMNS_MAX) {
        arguments_fail(&reader->arguments, "The steps load and compute more than %d values",
                       SEARCH_COLUMNS_MAX);
        return NULL;
    }
    struct pipeline_column *column = has_all_fields ? NULL : columns_find(reader, name);
    if (column == NULL) {
        pipeline->columns =
            pipeline_grow(pipeline->columns, pipeline->column_count, sizeof(*column));
        column = &pipeline->columns[pipeline->column_count++];
        column->name = row_arena_keep(&pipeline->arena, name);
        column->has_all_fields = has_all_fields;
    }
    column->slot = add_slot(reader);
    for (size_t form = 0; form < FORM_COUNT; form++) column->loads[form] = -1;
    column->traits = (struct column_traits){ 0 };
    return column;
}

static ptrdiff_t append_load(struct aggregate_pipeline *pipeline, struct pipeline_load load)
{
    pipeline->loads = pipeline_grow(pipeline->loads, pipeline->load_count, sizeof(load));
    pipeline->loads[pipeline->load_count] = load;
    return (ptrdiff_t)pipeline->load_count++;
}

/* NULL: the load is of no field of the index. */
static const struct search_field *field_of(const struct pipeline_reader *reader,
                                           const struct pipeline_load *load)
{
    bool has_field = load->kind >= LOAD_NUMBER && load->index >= 0;
    return has_field ? &reader->definition->fields[load->index] : NULL;
}

static bool is_numeric(const struct search_field *field)
{
    return field != NULL && field->type == FIELD_NUMERIC;
}

static bool sorts_folded(const struct search_field *field)
{
    return field != NULL &&
           (field->flags & (FIELD_SORTABLE | FIELD_UNF | FIELD_CASESENSITIVE)) == FIELD_SORTABLE;
}

struct pipeline_column *columns_load(struct pipeline_reader *reader, struct bytes name,
                                     struct pipeline_load load)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    struct pipeline_column *column = columns_set(reader, name, load.kind == LOAD_ALL_FIELDS);
    if (column == NULL) return NULL;
    load.slot = column->slot;
    load.identifier = row_arena_keep(&pipeline->arena, load.identifier);
    if (load.kind == LOAD_PATH && load.index < 0 &&
        json_path_init(&load.path, load.identifier, JSON_SYNTAX_CURRENT) != JSON_OK)
        load.kind = LOAD_ABSENT;
    column->traits.is_stored = load.kind >= LOAD_NUMBER;
    column->traits.is_folded = sorts_folded(field_of(reader, &load));
    if (pipeline_has_older_member(reader)) {
        /* Only for 0.6: a name has one slot, which has the form for expressions. */
        load.form = FORM_OPERAND;
        load.is_lowered = load.kind == LOAD_INDEXED && column->traits.is_folded;
        if (is_numeric(field_of(reader, &load))) load.kind = LOAD_NUMBER;
        column->traits.is_folded = false;
    }
    column->loads[FORM_SHOWN] = append_load(pipeline, load);
    return column;
}

/* Returns the load that has a loaded column in this form, and adds it if there is none yet. */
static struct pipeline_load *find_form(struct pipeline_reader *reader,
                                       struct pipeline_column *column, enum load_form form)
{
    struct aggregate_pipeline *pipeline = reader->pipeline;
    struct pipeline_load load = pipeline->loads[column->loads[FORM_SHOWN]];
    /* Steps get numbers and points as the index reads them, so one that does not fit is missing. */
    const struct search_field *field = field_of(reader, &load);
    enum load_kind kind = is_numeric(field)                           ? LOAD_NUMBER
                          : field != NULL && field->type == FIELD_GEO ? LOAD_INDEXED
                                                                      : load.kind;
    bool differs = kind != load.kind || kind == LOAD_PATH;
    if (!differs || pipeline_has_older_member(reader)) form = FORM_SHOWN;
    if (column->loads[form] < 0) {
        load.kind = kind;
        load.form = form;
        load.slot = add_slot(reader);
        load.borrows_path = true;
        column->loads[form] = append_load(pipeline, load);
    }
    return &pipeline->loads[column->loads[form]];
}

/* Returns the score of FT.HYBRID that has this name, or -1. */
static ptrdiff_t find_hybrid_score(const struct hybrid_clauses *hybrid, struct bytes name)
{
    if (hybrid == NULL || name.size == 0) return -1;
    for (ptrdiff_t i = 0; i < HYBRID_SCORE_COUNT; i++)
        if (bytes_equal(hybrid->score_names[i], name)) return i;
    bool is_combined =
        bytes_equal(name, BYTES("__score")) || bytes_equal(name, BYTES("__combined_score"));
    return is_combined ? HYBRID_COMBINED : -1;
}

struct pipeline_load columns_resolve(const struct pipeline_reader *reader, struct bytes identifier)
{
    const struct search_definition *definition = reader->definition;
    const struct search_request *request = reader->request;
    ptrdiff_t score = find_hybrid_score(reader->hybrid, identifier);
    if (score >= 0) return (struct pipeline_load){ .kind = LOAD_FUSED, .index = score };
    for (size_t i = 0; i < request->distance_count; i++)
        if (bytes_equal(request->distances[i]->distance_name, identifier))
            return (struct pipeline_load){ .kind = LOAD_DISTANCE, .index = (ptrdiff_t)i };
    struct pipeline_load load = { .kind = definition->is_json ? LOAD_PATH : LOAD_HASH_FIELD,
                                  .index = search_definition_find_field(definition, identifier),
                                  .identifier = identifier };
    if (load.index >= 0) {
        load.identifier = definition->fields[load.index].identifier;
    } else if (bytes_equal(identifier, BYTES("__key"))) {
        load.kind = LOAD_KEY;
    } else if (bytes_equal(identifier, BYTES("__score")) && request->has_scores) {
        load.kind = LOAD_SCORE;
    } else if (definition->is_json && json_path_is_legacy(identifier)) {
        load.kind = LOAD_ABSENT;
    }
    return load;
}

/* A step may use a field that no LOAD has named. False: there is none of this name. */
static bool resolve_unloaded(const struct pipeline_reader *reader, struct bytes name,
                             struct pipeline_load *load)
{
    *load = columns_resolve(reader, name);
    if (reader->has_grouped) return false;
    if (load->kind < LOAD_INDEXED) return load->kind != LOAD_ABSENT;
    if (reader->has_all_fields && load->kind == LOAD_HASH_FIELD) return true;
    const struct search_field *field = field_of(reader, load);
    if (field == NULL) return false;
    if (field->type != FIELD_VECTOR) load->kind = is_numeric(field) ? LOAD_NUMBER : LOAD_INDEXED;
    return true;
}

const struct pipeline_column *columns_use(struct pipeline_reader *reader, struct bytes name,
                                          enum load_form form, uint32_t *slot)
{
    struct pipeline_column *column = columns_find(reader, name);
    struct pipeline_load unloaded;
    if (column == NULL && !resolve_unloaded(reader, name, &unloaded)) {
        arguments_fail(&reader->arguments, "Property `%s` not loaded nor in %s",
                       search_shown(name).text, reader->has_grouped ? "pipeline" : "schema");
        return NULL;
    }
    if (column == NULL && (column = columns_load(reader, name, unloaded)) == NULL) return NULL;
    *slot = column->slot;
    if (column->loads[FORM_SHOWN] < 0) return column;
    struct pipeline_load *load = find_form(reader, column, form);
    load->time = MAX(load->time, reader->has_collected ? LOAD_LATE : LOAD_EARLY);
    *slot = load->slot;
    return column;
}

bool columns_find_slot(void *context, struct bytes name, uint32_t *slot)
{
    return columns_use(context, name, FORM_OPERAND, slot) != NULL;
}

bool columns_find_key(struct pipeline_reader *reader, struct bytes name, enum load_form form,
                      struct row_key *key)
{
    const struct pipeline_column *column = columns_use(reader, name, form, &key->slot);
    if (column != NULL) key->is_folded = column->traits.is_folded;
    return column != NULL;
}
