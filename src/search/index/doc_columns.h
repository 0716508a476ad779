/* Which fields have columns, and what stands in them.
 *
 * The item of a number is its numeric_key_of_real, and that of a tag its ordinal. Only the first
 * fields get columns, since each takes memory for all documents of a page. */
#ifndef EIR_SEARCH_INDEX_DOC_COLUMNS_H
#define EIR_SEARCH_INDEX_DOC_COLUMNS_H

#include "search/index/doc.h"
#include "search/index/doc_pages.h"
#include "search/index/tag_values.h"

static_assert((int)ITEM_NONE == ORDINAL_NONE && (int)ITEM_IN_RECORD == ORDINAL_UNKNOWN,
              "an ordinal is an item");

/* A length or frequency of at least this is only in the record. */
#define SIZE_ITEM_MAX UINT16_MAX

struct field_column {
    uint32_t field;
    struct tag_values *tags; /* owned; NULL for numbers */
};

/* All zero is empty. */
struct doc_columns {
    struct doc_pages pages;
    struct field_column *fields; /* owned; of the columns from COLUMN_FIELDS on */
    unsigned field_count;
};

/* Gives the field a column, if there is room. `tag_key` is NULL for a field of numbers. */
void doc_columns_add(struct doc_columns *columns, uint32_t field, const struct hash_key *tag_key);
/* `bytes` is the sum that counts the memory (counted.h). It also frees the records. */
void doc_columns_fini(struct doc_columns *columns, size_t *bytes);

/* Returns 0 if the field has none. */
static inline unsigned doc_columns_find(const struct doc_columns *columns, uint32_t field)
{
    for (unsigned i = 0; i < columns->field_count; i++)
        if (columns->fields[i].field == field) return COLUMN_FIELDS + i;
    return 0;
}

/* NULL unless it is a TAG field with a column. */
static inline struct tag_values *doc_columns_tags(const struct doc_columns *columns, uint32_t field)
{
    unsigned column = doc_columns_find(columns, field);
    return column == 0 ? NULL : columns->fields[column - COLUMN_FIELDS].tags;
}

/* Makes the record that of its row. With `has_versions`, the fields' items are ITEM_IN_RECORD. */
void doc_columns_write(struct doc_columns *columns, struct doc_row row, struct search_doc *doc,
                       bool has_versions, size_t *bytes);
/* Gives up the references that these numbers have to tag values. */
void doc_columns_release(struct doc_columns *columns, struct doc_numbers numbers, size_t *bytes);
/* Writes the field's item for each id. */
void doc_columns_gather(const struct doc_columns *columns, uint32_t field, struct id_batch batch,
                        uint64_t *items);
/* For a TAG field that has a column. */
static inline void doc_columns_read_ordinals(struct doc_numbers numbers, uint32_t field,
                                             struct tag_ordinals *ordinals)
{
    ordinals->count = doc_numbers_read_small(numbers, field, ordinals->items);
    ordinals->is_list = ordinals->count > 0 && ordinals->items[ordinals->count - 1] == ORDINAL_NONE;
    ordinals->count -= ordinals->is_list;
}

/* Finds the value of any field. False: only the key has it. */
bool doc_columns_read_tags(const struct doc_columns *columns, struct doc_numbers numbers,
                           uint32_t field, struct tag_pieces *pieces);

#endif
