/* Copying a record into its row, and reading the columns of fields. */
#include "search/index/doc_columns.h"

#include "base/memory.h"

void doc_columns_add(struct doc_columns *columns, uint32_t field, const struct hash_key *tag_key)
{
    unsigned at = columns->field_count;
    if (COLUMN_FIELDS + at == COLUMNS_MAX) return;
    columns->fields =
        memory_realloc(columns->fields, ++columns->field_count * sizeof(*columns->fields));
    columns->fields[at] = (struct field_column){ field };
    if (tag_key == NULL) return;
    columns->fields[at].tags = memory_alloc(sizeof(struct tag_values));
    tag_values_init(columns->fields[at].tags, tag_key);
}

void doc_columns_fini(struct doc_columns *columns, size_t *bytes)
{
    doc_pages_clear(&columns->pages, doc_destroy, bytes);
    for (unsigned i = 0; i < columns->field_count; i++) {
        if (columns->fields[i].tags != NULL) tag_values_fini(columns->fields[i].tags, bytes);
        memory_free(columns->fields[i].tags);
    }
    memory_free(columns->fields);
}

static uint64_t item_of(struct field_column column, struct doc_numbers own)
{
    struct numeric number = doc_numbers_next(&own, column.field);
    if (own.at < own.end || number.remainder != 0) return ITEM_IN_RECORD;
    return column.tags != NULL ? (uint64_t)number.real : numeric_key_of_real(number.real);
}

void doc_columns_write(struct doc_columns *columns, struct doc_row row, struct search_doc *doc,
                       bool has_versions, size_t *bytes)
{
    struct doc_size size = doc_size_of(doc);
    uint64_t items[COLUMNS_MAX];
    items[COLUMN_DOC] = (uintptr_t)doc;
    items[COLUMN_LENGTH] = MIN(size.length, (uint64_t)SIZE_ITEM_MAX);
    items[COLUMN_FREQUENCY_MAX] = MIN(size.frequency_max, (uint64_t)SIZE_ITEM_MAX);
    unsigned end = COLUMN_FIELDS + columns->field_count;
    for (unsigned i = COLUMN_FIELDS; i < end; i++)
        items[i] = has_versions ? ITEM_IN_RECORD : ITEM_NONE;
    for (struct doc_numbers rest = doc_numbers_of(doc); !has_versions && rest.at < rest.end;) {
        uint32_t field = doc_numbers_field(rest);
        struct doc_numbers own = doc_numbers_take(&rest, field);
        unsigned column = doc_columns_find(columns, field);
        if (column != 0) items[column] = item_of(columns->fields[column - COLUMN_FIELDS], own);
    }
    for (unsigned i = 0; i < end; i++)
        if (i != COLUMN_KEY) doc_row_set(row, i, items[i], bytes);
    doc_row_note_expiry(row, doc_expiry_ms(doc));
}

void doc_columns_release(struct doc_columns *columns, struct doc_numbers numbers, size_t *bytes)
{
    for (unsigned i = 0; i < columns->field_count; i++) {
        struct field_column column = columns->fields[i];
        if (column.tags == NULL) continue;
        struct tag_ordinals ordinals;
        doc_columns_read_ordinals(doc_numbers_take(&numbers, column.field), column.field,
                                  &ordinals);
        tag_values_release(column.tags, &ordinals, bytes);
    }
}

void doc_columns_gather(const struct doc_columns *columns, uint32_t field, struct id_batch batch,
                        uint64_t *items)
{
    unsigned column = doc_columns_find(columns, field);
    if (column != 0)
        doc_pages_gather(&columns->pages, column, batch, items);
    else
        for (uint32_t i = 0; i < batch.count; i++) items[i] = ITEM_IN_RECORD;
}

bool doc_columns_read_tags(const struct doc_columns *columns, struct doc_numbers numbers,
                           uint32_t field, struct tag_pieces *pieces)
{
    const struct tag_values *values = doc_columns_tags(columns, field);
    if (values == NULL) return false;
    struct tag_ordinals ordinals;
    doc_columns_read_ordinals(numbers, field, &ordinals);
    if (ordinals.count > 0 && ordinals.items[0] == ORDINAL_UNKNOWN) return false;
    pieces->count = ordinals.count;
    pieces->is_list = ordinals.is_list;
    for (size_t i = 0; i < ordinals.count; i++)
        pieces->items[i] = tag_values_at(values, ordinals.items[i]);
    return true;
}
