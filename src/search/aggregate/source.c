/* Finding the documents of an aggregation, and loading their values. */
#include "search/aggregate/source.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/aggregate/tally.h"
#include "search/moment.h"
#include "types/hash.h"
#include "types/json/select.h"
#include <math.h>

#define KEY_WORK 30 /* finding a key misses the cache about three times */
/* A unit of json_select takes as long as this many units of search. */
#define WORK_PER_JSON_WORK 3

struct row_source {
    struct source_options options;
    const struct aggregate_pipeline *pipeline; /* borrowed */
    struct workspace *space;                   /* borrowed */
    uint64_t match_count;
    struct search_document document;
    struct json_selection selection;
    struct buffer text;
    struct tag_tally *tally; /* owned, or NULL; it takes most matches */
    bool has_all_matches;
    struct search_matches matches; /* not with KNN */
};

/* One document while its row is loaded. */
struct source_row {
    const struct search_doc *doc;
    double score;
    /* Its distances are measured by the first of these, or else stand in the second. */
    struct search_matches *matches;
    const double *distances;
    const struct entry *entry;     /* once it has been looked up */
    const struct tag_pieces *tags; /* without a document: the value that the tally has counted */
};

bool row_source_reads_keys(const struct aggregation *aggregation)
{
    const struct aggregate_pipeline *pipeline = aggregation_pipeline(aggregation);
    for (size_t i = 0; i < pipeline->load_count; i++)
        if (pipeline->loads[i].kind >= LOAD_INDEXED && pipeline->loads[i].time != LOAD_NEVER)
            return true;
    return false;
}

struct row_source *row_source_create(const struct source_options *options)
{
    ensure(!options->request->has_knn || options->nearest != NULL);
    struct row_source *source = memory_alloc_zero(sizeof(*source));
    source->options = *options;
    source->pipeline = aggregation_pipeline(options->aggregation);
    source->space = aggregation_workspace(options->aggregation);
    if (options->nearest != NULL) return source;
    matches_init(&source->matches, options->index, options->request, &options->scope);
    source->tally = tag_tally_create(options->aggregation, &source->matches);
    source->has_all_matches = source->tally != NULL && tag_tally_has_all(source->tally);
    return source;
}

void row_source_destroy(struct row_source *source)
{
    if (source == NULL) return;
    tag_tally_destroy(source->tally);
    if (source->options.nearest == NULL) matches_fini(&source->matches);
    search_document_fini(&source->document);
    json_selection_fini(&source->selection);
    buffer_fini(&source->text);
    memory_free(source);
}

uint64_t row_source_match_count(const struct row_source *source)
{
    return source->match_count + (source->tally != NULL ? tag_tally_match_count(source->tally) : 0);
}

/* ---- Values ---- */

/* NULL: the query has to begin anew, so this row does not matter. */
static const struct entry *find_entry(struct row_source *source, struct bytes name)
{
    source->space->row_work += KEY_WORK + (int64_t)name.size / 16;
    return search_scope_find(&source->options.scope, name, NULL);
}

static struct datum keep_list(struct workspace *space, enum datum_kind kind)
{
    return (struct datum){ .kind = kind,
                           .bytes = workspace_keep(space, buffer_bytes(&space->unfinished)) };
}

/* A JSON field with several values gives a list. */
static struct datum load_texts(struct row_source *source, const struct pipeline_load *load,
                               const struct search_value *values, size_t count)
{
    struct workspace *space = source->space;
    for (size_t i = 0; i < count; i++) {
        struct bytes text = values[i].text;
        if (!workspace_spend(space, text.size)) break;
        if (load->is_lowered) {
            buffer_clear(&source->text);
            characters_append_lower(text, &source->text);
            text = buffer_bytes(&source->text);
        }
        if (count == 1) return datum_text(workspace_keep(space, text));
        datum_write(space, datum_text(text), &space->unfinished);
    }
    return count == 0 ? (struct datum){ 0 } : keep_list(space, DATUM_LIST);
}

static struct datum load_indexed(struct row_source *source, const struct pipeline_load *load,
                                 const struct entry *entry)
{
    struct search_document *document = &source->document;
    search_document_read_field(document, source->options.index->definition, entry,
                               (uint32_t)load->index, source->options.scope.wall_ms);
    source->space->row_work += document->work;
    return load_texts(source, load, document->values, document->value_count);
}

/* False: only the key has the value. */
static bool load_tags(struct row_source *source, const struct pipeline_load *load,
                      const struct source_row *row, struct datum *datum)
{
    const struct search_index *index = source->options.index;
    if (!tag_tally_knows_load(index, load)) return false;
    struct tag_pieces own;
    const struct tag_pieces *pieces = row->doc != NULL ? &own : row->tags;
    if (row->doc != NULL && !doc_columns_read_tags(&index->docs.columns, doc_numbers_of(row->doc),
                                                   (uint32_t)load->index, &own))
        return false;
    struct search_value values[TAG_PIECES_MAX];
    char room[TAG_VALUE_SIZE_MAX];
    size_t count = pieces->count;
    for (size_t i = 0; i < count; i++) values[i].text = pieces->items[i];
    if (count > 1 && !pieces->is_list) {
        values[0].text =
            tag_pieces_join(pieces, index->definition->fields[load->index].separator, room);
        count = 1;
    }
    *datum = load_texts(source, load, values, count);
    return true;
}

static struct datum load_hash_field(struct row_source *source, const struct pipeline_load *load,
                                    const struct hash *hash)
{
    struct hash_item item;
    source->space->row_work += 4;
    if (!hash_find(hash, load->identifier, source->options.scope.wall_ms, &item))
        return (struct datum){ 0 };
    /* A small hash keeps an integer as a number, whose text exists only in `item`. */
    bool is_short = item.value.size <= sizeof(item.value_scratch);
    return datum_text(is_short ? workspace_keep(source->space, item.value) : item.value);
}

static bool is_column(const struct aggregate_pipeline *pipeline, struct bytes name)
{
    for (size_t i = 0; i < pipeline->column_count; i++)
        if (bytes_equal(pipeline->columns[i].name, name) && !pipeline->columns[i].has_all_fields)
            return true;
    return false;
}

/* A name may stand only once in a map, so a column hides the hash's field of the same name. */
static struct datum load_all_fields(struct row_source *source, const struct hash *hash)
{
    struct workspace *space = source->space;
    struct hash_walk walk = { 0 };
    struct hash_item item;
    while (hash_walk_next(hash, &walk, source->options.scope.wall_ms, &item) &&
           workspace_spend(space, item.value.size + source->pipeline->column_count * 8)) {
        if (is_column(source->pipeline, item.field)) continue;
        datum_write(space, datum_text(item.field), &space->unfinished);
        datum_write(space, datum_text(item.value), &space->unfinished);
    }
    return keep_list(space, DATUM_FIELDS);
}

/* Its text is that of RETURN, and lasts until the next use of the source's buffer. */
static struct datum convert_json(struct row_source *source, const struct json_value *value,
                                 enum load_form form)
{
    enum json_type type = json_value_type(value);
    if (type == JSON_NULL) return (struct datum){ .kind = DATUM_NULL };
    if (type == JSON_BOOLEAN) return datum_number(value->text[0] == 't');
    if (type == JSON_NUMBER && form != FORM_SHOWN)
        return datum_exact(numeric_of_json(json_value_text(value)));
    buffer_clear(&source->text);
    if (type == JSON_STRING)
        json_string_decode(json_value_text(value), &source->text);
    else
        json_value_print(value, &source->text);
    return datum_text(buffer_bytes(&source->text));
}

static void append_element(struct row_source *source, const struct json_value *value)
{
    if (!workspace_spend(source->space, value->size)) return;
    struct datum element = convert_json(source, value, FORM_ELEMENTS);
    if (datum_exists(element)) datum_write(source->space, element, &source->space->unfinished);
}

/* An array stands for its elements, as it does in a field of the index. */
static struct datum list_matches(struct row_source *source, const struct json_values *matches)
{
    for (size_t i = 0; i < matches->count; i++) {
        const struct json_value *match = &matches->items[i];
        if (json_value_type(match) != JSON_ARRAY) {
            append_element(source, match);
            continue;
        }
        struct json_cursor cursor;
        json_cursor_init(&cursor, match, 0);
        for (struct json_value element;
             !source->space->has_failed && json_cursor_next(&cursor, &element);)
            append_element(source, &element);
    }
    return keep_list(source->space, DATUM_LIST);
}

static struct datum print_matches(struct row_source *source, const struct json_values *matches)
{
    struct buffer *text = &source->text;
    buffer_clear(text);
    for (size_t i = 0; i < matches->count; i++) {
        buffer_append_byte(text, i == 0 ? '[' : ',');
        json_value_print(&matches->items[i], text);
    }
    buffer_append_byte(text, ']');
    return datum_text(workspace_keep(source->space, buffer_bytes(text)));
}

static struct datum load_path(struct row_source *source, const struct pipeline_load *load,
                              const struct json_document *json)
{
    const struct search_field *fields = source->options.index->definition->fields;
    struct json_selection *selection = &source->selection;
    struct workspace *space = source->space;
    selection->matches.count = 0;
    selection->size = 0;
    int64_t work_max = MAX(SEARCH_ROW_WORK_MAX - space->row_work, 0) / WORK_PER_JSON_WORK;
    enum json_fault fault =
        json_select(json, load->index < 0 ? &load->path : fields[load->index].path, JSON_TO_READ,
                    work_max, selection);
    space->row_work += WORK_PER_JSON_WORK * selection->work;
    if (fault != JSON_OK) workspace_fail(space, "The JSON paths of LOAD take too much work");
    if (selection->matches.count == 0) return (struct datum){ 0 };
    /* Only for 0.6: the last condition. */
    bool is_shown = load->form == FORM_SHOWN || space->has_older_member;
    bool takes_all = (is_shown && source->pipeline->has_all_matches) || load->form == FORM_ELEMENTS;
    /* The text is printed before it is kept, so there must be room for it first. */
    size_t size = takes_all ? selection->size : selection->matches.items[0].size;
    if (!workspace_spend(space, size) || !workspace_take(space, size)) return (struct datum){ 0 };
    workspace_give(space, size);
    if (load->form == FORM_ELEMENTS) return list_matches(source, &selection->matches);
    if (takes_all) return print_matches(source, &selection->matches);
    struct datum first = convert_json(source, selection->matches.items, load->form);
    first.bytes = workspace_keep(space, first.bytes);
    return first;
}

/* A JSON field with several numbers gives a list. */
static struct datum load_numbers(struct row_source *source, const struct search_doc *doc,
                                 uint32_t field)
{
    struct workspace *space = source->space;
    struct doc_numbers numbers = doc_numbers_of(doc);
    struct numeric first = doc_numbers_next(&numbers, field);
    if (isnan(first.real)) return (struct datum){ 0 };
    /* Only for 0.6: it takes the first number of a JSON field too. */
    if (!source->options.index->definition->is_json || space->has_older_member)
        return datum_exact(first);
    struct numeric next = doc_numbers_next(&numbers, field);
    if (isnan(next.real)) return datum_exact(first);
    datum_write(space, datum_exact(first), &space->unfinished);
    for (; !isnan(next.real) && workspace_spend(space, 0); next = doc_numbers_next(&numbers, field))
        datum_write(space, datum_exact(next), &space->unfinished);
    return keep_list(space, DATUM_LIST);
}

static struct datum number_or_missing(double number)
{
    return isnan(number) ? (struct datum){ 0 } : datum_number(number);
}

static struct datum load_distance(struct row_source *source, const struct source_row *row,
                                  size_t index)
{
    /* The text search of FT.HYBRID has no distance. */
    if (index >= source->options.request->distance_count) return (struct datum){ 0 };
    if (row->matches == NULL) return number_or_missing(row->distances[index]);
    int64_t work = 0;
    double distance = matches_distance(row->matches, row->doc, index, &work);
    source->space->row_work -= work;
    return number_or_missing(distance);
}

static struct datum load_value(struct row_source *source, const struct pipeline_load *load,
                               struct source_row *row)
{
    struct datum tags;
    source->space->unfinished.size = 0;
    if (load_tags(source, load, row, &tags)) return tags;
    if (load->kind >= LOAD_INDEXED && row->entry == NULL &&
        (row->entry = find_entry(source, doc_key(row->doc))) == NULL)
        return (struct datum){ 0 };
    switch (load->kind) {
    case LOAD_ABSENT:
    case LOAD_FUSED: return (struct datum){ 0 };
    case LOAD_KEY: return datum_text(doc_key(row->doc));
    case LOAD_SCORE:
        return number_or_missing(source->options.request->has_scores ? row->score : NAN);
    case LOAD_DISTANCE: return load_distance(source, row, (size_t)load->index);
    case LOAD_NUMBER: return load_numbers(source, row->doc, (uint32_t)load->index);
    case LOAD_INDEXED: return load_indexed(source, load, row->entry);
    case LOAD_HASH_FIELD: return load_hash_field(source, load, entry_value(row->entry));
    case LOAD_PATH: return load_path(source, load, entry_value(row->entry));
    case LOAD_ALL_FIELDS: return load_all_fields(source, entry_value(row->entry));
    }
    ensure_unreachable();
}

static void load_values(struct row_source *source, struct source_row *row, enum load_time time,
                        struct datum *values)
{
    for (size_t i = 0; i < source->pipeline->load_count && !source->space->has_failed; i++) {
        const struct pipeline_load *load = &source->pipeline->loads[i];
        if (load->time == time) values[load->slot] = load_value(source, load, row);
    }
}

/* ---- Rows ---- */

static void add_row(struct row_source *source, struct source_row *row)
{
    struct aggregation *aggregation = source->options.aggregation;
    struct datum *values = aggregation_begin_row(aggregation);
    load_values(source, row, LOAD_EARLY, values);
    const struct moment *moment = source->options.scope.moment;
    if (moment != NULL && moment->has_missed) return;
    if (!aggregation_add_row(aggregation, doc_key(row->doc), row->doc->slot)) return;
    load_values(source, row, LOAD_LATE, values);
    aggregation_keep_row(aggregation, doc_key(row->doc));
}

/* Each of these three returns true at the end. */
static bool add_next_nearest(struct row_source *source)
{
    if (source->match_count == search_scan_row_count(source->options.nearest)) return true;
    struct search_row row = search_scan_row_at(source->options.nearest, source->match_count++);
    add_row(source, &(struct source_row){ row.doc, row.score, .distances = row.distances });
    return false;
}

static bool add_next_count(struct row_source *source, int64_t *work)
{
    struct aggregation *aggregation = source->options.aggregation;
    struct tag_count next;
    if (source->tally == NULL || !tag_tally_next(source->tally, &next, work)) return true;
    probe_enter(source->options.request->probe, STAGE_MATCHING, NULL);
    load_values(source, &(struct source_row){ .tags = &next.value }, LOAD_EARLY,
                aggregation_begin_row(aggregation));
    aggregation_add_equal_rows(aggregation, next.count);
    return false;
}

static bool add_next_match(struct row_source *source, int64_t *work)
{
    if (source->has_all_matches) return add_next_count(source, work);
    struct search_match match;
    struct search_error error;
    enum match_result result = matches_next(&source->matches, &match, work, &error);
    if (result == MATCH_FAILED) workspace_fail(source->space, "%s", error.text);
    source->has_all_matches = result == MATCH_END;
    if (result != MATCH_FOUND) return false;
    source->match_count++;
    probe_enter(source->options.request->probe, STAGE_MATCHING, NULL);
    add_row(source, &(struct source_row){ match.doc, match.score, .matches = &source->matches });
    return false;
}

enum scan_state row_source_step(struct row_source *source, int64_t *work,
                                struct search_error *error)
{
    bool is_done;
    do {
        is_done = source->options.nearest != NULL ? add_next_nearest(source)
                                                  : add_next_match(source, work);
        workspace_end_row(source->space, work);
    } while (!is_done && *work > 0 && !source->space->has_failed);
    return aggregation_end_slice(source->options.aggregation, is_done, error);
}
