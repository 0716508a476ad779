/* Reads the values of a key by a definition. A missing value, or a JSON null, is no value. One that
 * does not fit leaves out its whole field, so that no query is answered from half an array. */
#include "search/document.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "search/aggregate/expression.h"
#include "search/aggregate/functions.h"
#include "search/arguments.h"
#include "search/points.h"
#include "types/hash.h"
#include "types/json/select.h"
#include <float.h>
#include <math.h>

/* After a large key, the buffers give back what exceeds the largest vector. */
#define KEPT_SIZE_MAX (SEARCH_DIMENSION_MAX * sizeof(double))
/* A unit of json_select takes as long as this many units of search. */
#define WORK_PER_JSON_WORK 3
#define WORK_PER_VALUE     4
#define BYTES_PER_WORK     64

struct key_reading {
    struct search_document *document;
    const struct search_field *field;
    uint32_t field_index;
    time_ms wall_ms;
    struct search_error *error;
    /* What all the paths of a definition may still spend on one JSON document. Both depend only on
     * its text, so every replica leaves out the same documents. */
    int64_t path_work_left, size_left;
    bool has_spent_paths; /* the path of an option has failed for lack of work */
};

static bool refuse(struct key_reading *reading, const char *reason)
{
    search_fail(reading->error, "Field '%s' %s", search_shown(reading->field->name).text, reason);
    return false;
}

static struct search_value *add_value(struct key_reading *reading)
{
    struct search_document *document = reading->document;
    struct search_value *value = (void *)buffer_reserve(&document->room, sizeof(*value));
    document->room.size += sizeof(*value);
    document->value_count++;
    document->work += WORK_PER_VALUE;
    *value = (struct search_value){ .field = reading->field_index, .text = BYTES_EMPTY };
    return value;
}

/* Adds a value whose text is the end of `texts`, from `start` on. That buffer may still move, so
 * the text has no address until finish() gives it one. */
static void add_own_text(struct key_reading *reading, size_t start)
{
    size_t size = reading->document->texts.size - start;
    struct search_value *value = add_value(reading);
    if (size > 0) value->text = bytes_of(NULL, size);
}

static void finish(struct search_document *document)
{
    document->values = (void *)document->room.data;
    document->misfits = (void *)document->misfit_room.data;
    size_t at = 0;
    for (size_t i = 0; at < document->texts.size; i++) {
        ensure(i < document->value_count);
        struct bytes *text = &document->values[i].text;
        if (text->data != NULL) continue;
        text->data = document->texts.data + at;
        at += text->size;
    }
}

static size_t vector_size(const struct search_field *field)
{
    return field->vector.dimension * vector_element_size(field->vector.type);
}

/* --- hashes --- */

static bool check_blob(struct key_reading *reading, struct bytes blob)
{
    const struct search_field *field = reading->field;
    if (blob.size != vector_size(field)) {
        search_fail(reading->error, "Field '%s' has %zu bytes, but its vectors have %zu",
                    search_shown(field->name).text, blob.size, vector_size(field));
        return false;
    }
    reading->document->work += (int64_t)(blob.size / BYTES_PER_WORK);
    return vector_is_finite(field->vector.type, blob) ||
           refuse(reading, "has a vector with NaN or an infinity");
}

static bool read_hash_field(struct key_reading *reading, const struct hash *hash)
{
    struct search_document *document = reading->document;
    const struct search_field *field = reading->field;
    struct hash_item item;
    document->work += WORK_PER_VALUE;
    if (!hash_find(hash, field->identifier, reading->wall_ms, &item)) return true;
    if (item.expiry_ms != HASH_EXPIRY_NONE)
        document->due_ms = MIN(document->due_ms, item.expiry_ms);

    if (field->type == FIELD_NUMERIC) {
        struct numeric number;
        document->work += (int64_t)(item.value.size / BYTES_PER_WORK);
        if (!numeric_parse(item.value, &number)) return refuse(reading, "is not a number");
        add_value(reading)->number = number;
        return true;
    }
    if (field->type == FIELD_VECTOR && !check_blob(reading, item.value)) return false;

    /* A small hash keeps an integer as a number, whose text exists only in `item`. */
    if ((uintptr_t)item.value.data - (uintptr_t)&item < sizeof(item)) {
        size_t start = document->texts.size;
        buffer_append(&document->texts, item.value);
        add_own_text(reading, start);
    } else {
        add_value(reading)->text = item.value.size == 0 ? BYTES_EMPTY : item.value;
    }
    return true;
}

/* --- JSON --- */

/* Paths can match one value many times, so a small document could yield a huge index entry. */
static bool spend_size(struct key_reading *reading, size_t size)
{
    reading->document->work += (int64_t)(size / BYTES_PER_WORK);
    reading->size_left -= (int64_t)size;
    if (reading->size_left >= 0 && reading->document->value_count < SEARCH_VALUES_MAX) return true;
    return refuse(reading, "matches too many values, or too large ones");
}

static bool refuse_type(struct key_reading *reading, enum json_type type)
{
    static const char *const names[] = {
        [JSON_NULL] = "null",       [JSON_BOOLEAN] = "a boolean", [JSON_NUMBER] = "a number",
        [JSON_STRING] = "a string", [JSON_ARRAY] = "an array",    [JSON_OBJECT] = "an object",
    };
    search_fail(reading->error, "Field '%s' has %s, which does not fit a %s field",
                search_shown(reading->field->name).text, names[type],
                search_field_type_name(reading->field->type));
    return false;
}

static double read_element(struct key_reading *reading, const struct json_value *number)
{
    reading->document->work += 2 * WORK_PER_VALUE;
    return json_numeric_of(json_value_text(number)).real;
}

static void add_number(struct key_reading *reading, struct bytes text)
{
    reading->document->work += 2 * WORK_PER_VALUE;
    add_value(reading)->number = numeric_of_json(text);
}

static void add_string(struct key_reading *reading, struct bytes string)
{
    struct bytes inner = bytes_of(string.data + 1, string.size - 2);
    if (bytes_index_of(inner, '\\') < 0) {
        add_value(reading)->text = inner;
        return;
    }
    size_t start = reading->document->texts.size;
    json_string_decode(string, &reading->document->texts);
    add_own_text(reading, start);
}

static bool read_scalar(struct key_reading *reading, const struct json_value *value, bool is_alone)
{
    enum json_type type = json_value_type(value);
    enum search_field_type wanted = reading->field->type;
    if (!spend_size(reading, value->size)) return false;
    if (type == JSON_NULL) return true;

    if (type == JSON_NUMBER && wanted == FIELD_NUMERIC)
        add_number(reading, json_value_text(value));
    else if (type == JSON_STRING && wanted != FIELD_NUMERIC)
        add_string(reading, json_value_text(value));
    else if (type == JSON_BOOLEAN && wanted == FIELD_TAG && is_alone)
        add_value(reading)->text = json_value_text(value);
    else if (type == JSON_BOOLEAN && wanted == FIELD_TAG)
        return refuse(reading, "has a boolean among several tags");
    else
        return refuse_type(reading, type);
    return true;
}

static bool read_vector(struct key_reading *reading, const struct json_value *array)
{
    const struct vector_options *options = &reading->field->vector;
    if (json_value_type(array) == JSON_NULL) return true;
    if (json_value_type(array) != JSON_ARRAY) return refuse_type(reading, json_value_type(array));
    if (json_count(array) != options->dimension) {
        search_fail(reading->error, "Field '%s' has %zu elements, but its vectors have %u",
                    search_shown(reading->field->name).text, json_count(array), options->dimension);
        return false;
    }
    size_t size = vector_size(reading->field);
    if (!spend_size(reading, MAX(size, array->size))) return false;

    struct buffer *texts = &reading->document->texts;
    char *elements = buffer_reserve(texts, size);
    struct json_cursor cursor;
    json_cursor_init(&cursor, array, 0);
    for (size_t at = 0; at < size; at += vector_element_size(options->type)) {
        struct json_value element;
        if (!json_cursor_next(&cursor, &element)) ensure_unreachable();
        if (json_value_type(&element) != JSON_NUMBER)
            return refuse(reading, "has a vector with an element that is not a number");
        if (!vector_element_write(options->type, read_element(reading, &element), elements + at))
            return refuse(reading, options->type == VECTOR_INT8
                                       ? "has an element that is no integer from -128 to 127"
                                       : "has an element that is no integer from 0 to 255");
    }
    if (!vector_is_finite(options->type, bytes_of(elements, size)))
        return refuse(reading, "has a vector with a number that is too large for its type");
    texts->size += size;
    add_own_text(reading, texts->size - size);
    return true;
}

static bool read_elements(struct key_reading *reading, const struct json_value *array)
{
    struct json_cursor cursor;
    json_cursor_init(&cursor, array, 0);
    for (struct json_value element; json_cursor_next(&cursor, &element);)
        if (!read_scalar(reading, &element, false)) return false;
    return true;
}

static bool read_matches(struct key_reading *reading, const struct json_values *matches)
{
    bool is_vector = reading->field->type == FIELD_VECTOR, is_alone = matches->count == 1;
    if (!is_vector && is_alone && json_value_type(matches->items) == JSON_ARRAY)
        return read_elements(reading, matches->items);
    for (size_t i = 0; i < matches->count; i++) {
        const struct json_value *match = &matches->items[i];
        if (!(is_vector ? read_vector(reading, match) : read_scalar(reading, match, is_alone)))
            return false;
    }
    return true;
}

static bool read_json_field(struct key_reading *reading, const struct json_document *json)
{
    struct json_selection selection = { 0 };
    enum json_fault fault =
        json_select(json, reading->field->path, JSON_TO_READ, reading->path_work_left, &selection);
    reading->path_work_left -= selection.work;
    reading->document->work += WORK_PER_JSON_WORK * (WORK_PER_VALUE + selection.work);
    bool is_read = fault == JSON_OK ? read_matches(reading, &selection.matches)
                                    : refuse(reading, "has a path that takes too much work");
    json_selection_fini(&selection);
    return is_read;
}

/* --- fields that options name --- */

/* An array stands for its first element. */
static struct json_value first_scalar(const struct json_value *match)
{
    struct json_value first = *match;
    if (json_value_type(match) != JSON_ARRAY) return first;
    struct json_cursor cursor;
    json_cursor_init(&cursor, match, 0);
    return json_cursor_next(&cursor, &first) ? first : *match;
}

/* Finds the text of such a field, or of the path's first value, which has its quotes if it is a
 * string. It is borrowed from the key or from `item`. */
static bool find_option_value(struct key_reading *reading, const struct entry *entry,
                              const struct search_field *field, struct hash_item *item)
{
    struct search_document *document = reading->document;
    if (entry_type(entry) == VALUE_HASH) {
        document->work += WORK_PER_VALUE;
        if (!hash_find(entry_value(entry), field->identifier, reading->wall_ms, item)) return false;
        if (item->expiry_ms != HASH_EXPIRY_NONE)
            document->due_ms = MIN(document->due_ms, item->expiry_ms);
        return true;
    }
    if (field->path == NULL) return false;
    struct json_selection selection = { 0 };
    enum json_fault fault = json_select(entry_value(entry), field->path, JSON_TO_READ,
                                        reading->path_work_left, &selection);
    reading->path_work_left -= selection.work;
    document->work += WORK_PER_JSON_WORK * (WORK_PER_VALUE + selection.work);
    reading->has_spent_paths |= fault != JSON_OK;
    bool is_found = fault == JSON_OK && selection.matches.count > 0;
    if (is_found) {
        struct json_value value = first_scalar(selection.matches.items);
        enum json_type type = json_value_type(&value);
        is_found = type == JSON_NUMBER || type == JSON_STRING || type == JSON_BOOLEAN;
        if (is_found) item->value = json_value_text(&value);
    }
    json_selection_fini(&selection);
    return is_found;
}

/* A bad score does not keep its key out of the index, which then uses its own SCORE. */
static void read_score(struct key_reading *reading, const struct search_definition *definition,
                       const struct entry *entry)
{
    struct search_field field = { .identifier = definition->score_field,
                                  .path = definition->score_path };
    struct hash_item item;
    double score;
    if (!find_option_value(reading, entry, &field, &item)) return;
    reading->document->work += (int64_t)(item.value.size / BYTES_PER_WORK);
    if (!number_parse_double(item.value, &score) || score < 0 || score > FLT_MAX) return;
    reading->document->has_score = true;
    reading->document->score = (float)score + 0.0f;
}

/* An unknown language does not keep its key out either. */
static void read_language(struct key_reading *reading, const struct search_definition *definition,
                          const struct entry *entry)
{
    struct search_field field = { .identifier = definition->language_field,
                                  .path = definition->language_path };
    struct hash_item item;
    if (!find_option_value(reading, entry, &field, &item)) return;
    struct bytes name = item.value;
    if (definition->is_json && name.data[0] == '"') name = bytes_of(name.data + 1, name.size - 2);
    reading->document->language = words_find_language(name);
    reading->document->work += 4 * WORK_PER_VALUE;
}

/* --- FILTER --- */

static struct datum datum_of_json(struct bytes text, struct workspace *space)
{
    if (text.data[0] == 't' || text.data[0] == 'f') return datum_number(text.data[0] == 't');
    if (text.data[0] != '"') return datum_exact(numeric_of_json(text));
    buffer_clear(&space->unfinished);
    if (workspace_reserve(space, &space->unfinished, text.size) != NULL)
        json_string_decode(text, &space->unfinished);
    return datum_text(workspace_keep(space, buffer_bytes(&space->unfinished)));
}

static struct datum read_operand(struct key_reading *reading, const struct entry *entry,
                                 const struct search_field *field, struct workspace *space)
{
    if (field == NULL) return datum_text(entry_key(entry));
    struct hash_item item;
    struct numeric number;
    if (!find_option_value(reading, entry, field, &item) ||
        !workspace_spend(space, item.value.size))
        return (struct datum){ .kind = DATUM_MISSING };
    /* As a text, a word would be greater than every number. */
    if (field->type == FIELD_NUMERIC)
        return numeric_parse(item.value, &number) ? datum_exact(number) : datum_number(NAN);
    if (entry_type(entry) == VALUE_JSON) return datum_of_json(item.value, space);
    return datum_text(workspace_keep(space, item.value));
}

/* Each key has a quota of its own, so that all replicas leave out the same keys. */
static enum document_result apply_filter(struct key_reading *reading,
                                         const struct search_filter *filter,
                                         const struct entry *entry)
{
    struct workspace space = { .quota = &(struct memory_quota){ 0, SEARCH_AGGREGATIONS_SIZE_MAX } };
    struct datum *values = memory_alloc((filter->operand_count + 1) * sizeof(*values));
    for (size_t i = 0; i < filter->operand_count && !space.has_failed; i++) {
        values[i] = read_operand(reading, entry, filter->operands[i].field, &space);
        if (reading->has_spent_paths) workspace_fail(&space, "a path takes too much work");
    }
    bool is_true =
        !space.has_failed && datum_is_true(expression_evaluate(filter->expression, values, &space));
    enum document_result result = is_true ? DOCUMENT_READ : DOCUMENT_FILTERED;
    if (space.has_failed) {
        search_fail(reading->error, "FILTER has failed: %.200s", space.error.text);
        result = DOCUMENT_BAD;
    }
    reading->document->work += 2 * WORK_PER_VALUE + space.row_work;
    workspace_fini(&space);
    memory_free(values);
    return result;
}

/* --- keys --- */

/* How far the reading had got before a field. */
struct reading_mark {
    size_t value_count, texts_size;
};

static bool read_points(struct key_reading *reading, struct reading_mark mark)
{
    struct search_document *document = reading->document;
    struct search_value *values = (void *)document->room.data;
    for (size_t i = mark.value_count, at = mark.texts_size; i < document->value_count; i++) {
        struct bytes text = values[i].text;
        if (text.data == NULL) {
            text.data = document->texts.data + at;
            at += text.size;
        }
        struct geo_point point;
        document->work += 4 * WORK_PER_VALUE + (int64_t)(text.size / BYTES_PER_WORK);
        if (!search_point_parse(text, &point))
            return refuse(reading, "is no longitude and latitude on the map");
        values[i].number = numeric_of_double(search_point_number(point));
    }
    return true;
}

static void leave_out_field(struct key_reading *reading, struct reading_mark mark)
{
    struct search_document *document = reading->document;
    document->value_count = mark.value_count;
    document->room.size = mark.value_count * sizeof(struct search_value);
    document->texts.size = mark.texts_size;
    struct search_misfit misfit = { reading->field_index, *reading->error };
    buffer_append(&document->misfit_room, bytes_of(&misfit, sizeof(misfit)));
    document->misfit_count++;
    document->work += 8 * WORK_PER_VALUE;
}

/* False: the key is of another type. */
static bool begin(struct key_reading *reading, const struct search_definition *definition,
                  const struct entry *entry)
{
    struct search_document *document = reading->document;
    buffer_trim(&document->room, KEPT_SIZE_MAX);
    buffer_trim(&document->misfit_room, KEPT_SIZE_MAX);
    buffer_trim(&document->texts, KEPT_SIZE_MAX);
    document->values = NULL;
    document->misfits = NULL;
    document->value_count = document->misfit_count = 0;
    document->has_score = false;
    document->language = NULL;
    document->expiry_ms = entry_expiry_ms(entry);
    document->due_ms = TIME_NEVER;
    document->work = 1;
    if (entry_type(entry) != (definition->is_json ? VALUE_JSON : VALUE_HASH)) return false;
    if (definition->is_json) {
        size_t size = json_document_size(entry_value(entry));
        reading->path_work_left = json_work_allowed(size);
        reading->size_left = (int64_t)(SEARCH_VALUES_SIZE_BASE + SEARCH_VALUES_SIZE_FACTOR * size);
    }
    return true;
}

/* Reads the fields from the reading's `field_index` up to `end`. */
static void read_fields(struct key_reading *reading, const struct search_definition *definition,
                        const struct entry *entry, size_t end)
{
    struct search_document *document = reading->document;
    const void *value = entry_value(entry);
    for (; reading->field_index < end; reading->field_index++) {
        reading->field = &definition->fields[reading->field_index];
        struct reading_mark mark = { document->value_count, document->texts.size };
        bool fits =
            definition->is_json ? read_json_field(reading, value) : read_hash_field(reading, value);
        if (fits && reading->field->type == FIELD_GEO) fits = read_points(reading, mark);
        if (!fits) leave_out_field(reading, mark);
    }
    finish(document);
}

enum document_result search_document_read(struct search_document *document,
                                          const struct search_definition *definition,
                                          const struct entry *entry, time_ms wall_ms,
                                          struct search_error *error)
{
    struct key_reading reading = { .document = document, .wall_ms = wall_ms, .error = error };
    if (!begin(&reading, definition, entry)) return DOCUMENT_OTHER_TYPE;
    if (definition->filter.expression != NULL) {
        enum document_result result = apply_filter(&reading, &definition->filter, entry);
        if (result != DOCUMENT_READ) return result;
    }
    read_fields(&reading, definition, entry, definition->field_count);
    if (definition->score_field.size > 0) read_score(&reading, definition, entry);
    if (definition->language_field.size > 0) read_language(&reading, definition, entry);
    return DOCUMENT_READ;
}

enum document_result search_document_read_field(struct search_document *document,
                                                const struct search_definition *definition,
                                                const struct entry *entry, uint32_t field,
                                                time_ms wall_ms)
{
    ensure(field < definition->field_count);
    struct search_error error;
    struct key_reading reading = {
        .document = document, .field_index = field, .wall_ms = wall_ms, .error = &error
    };
    if (!begin(&reading, definition, entry)) return DOCUMENT_OTHER_TYPE;
    read_fields(&reading, definition, entry, (size_t)field + 1);
    return DOCUMENT_READ;
}

const char *search_document_read_language(struct search_document *document,
                                          const struct search_definition *definition,
                                          const struct entry *entry, time_ms wall_ms)
{
    if (definition->language_field.size == 0) return NULL;
    struct search_error error;
    struct key_reading reading = { .document = document, .wall_ms = wall_ms, .error = &error };
    if (begin(&reading, definition, entry)) read_language(&reading, definition, entry);
    return document->language;
}

static void *copy_items(struct buffer *into, const void *items, size_t size)
{
    if (size == 0) return NULL;
    buffer_reserve_towards(into, size, size);
    buffer_append(into, bytes_of(items, size));
    return into->data;
}

size_t search_document_copy(struct search_document *into, const struct search_document *from)
{
    *into = *from;
    into->room = into->misfit_room = into->texts = (struct buffer){ 0 };
    into->values = copy_items(&into->room, from->values, from->value_count * sizeof(*from->values));
    into->misfits =
        copy_items(&into->misfit_room, from->misfits, from->misfit_count * sizeof(*from->misfits));
    size_t size = 0;
    for (size_t i = 0; i < from->value_count; i++) size += from->values[i].text.size;
    if (size > 0) buffer_reserve_towards(&into->texts, size, size);
    for (size_t i = 0; i < from->value_count; i++) {
        struct bytes text = from->values[i].text;
        if (text.size == 0) continue;
        into->values[i].text.data = into->texts.data + into->texts.size;
        buffer_append(&into->texts, text);
    }
    return into->room.capacity + into->misfit_room.capacity + into->texts.capacity;
}

void search_document_fini(struct search_document *document)
{
    buffer_fini(&document->room);
    buffer_fini(&document->misfit_room);
    buffer_fini(&document->texts);
    *document = (struct search_document){ 0 };
}
