/* The names that the steps of a pipeline use: each is a column with a slot in the rows, and may
 * have loads that fill it. Only pipeline.c includes this. */
#ifndef EIR_SEARCH_AGGREGATE_COLUMNS_H
#define EIR_SEARCH_AGGREGATE_COLUMNS_H

#include "search/aggregate/pipeline.h"
#include "search/arguments.h"

struct pipeline_reader {
    struct arguments arguments;
    struct aggregate_pipeline *pipeline;
    const struct search_definition *definition;
    struct search_request *request;
    struct hybrid_clauses *hybrid; /* NULL for FT.AGGREGATE */
    bool has_load;
    struct expression_scope scope;
    size_t item_count;   /* of loads, columns and slots, which SEARCH_COLUMNS_MAX limits */
    uint32_t slot_count; /* since the last GROUPBY */
    size_t first_step;   /* after the last GROUPBY */
    bool has_collected, has_grouped, has_all_fields;
    /* Of the last SORTBY or LIMIT since the last GROUPBY: its place, or -1; what has set its count;
     * and whether a FILTER has followed it. */
    ptrdiff_t last_sort;
    enum { COUNTED_BY_DEFAULT, COUNTED_BY_MAX, COUNTED_BY_LIMIT } sort_count;
    bool has_filtered;
    bool has_count; /* any step has had a MAX or LIMIT */
};

/* Makes room for one more zeroed item. The capacity is the next power of two. */
void *pipeline_grow(void *items, size_t count, size_t size);
/* Only for 0.6. */
bool pipeline_has_older_member(const struct pipeline_reader *reader);

/* Returns NULL if no column has the name. */
struct pipeline_column *columns_find(const struct pipeline_reader *reader, struct bytes name);

/* A function below that returns NULL or false has set the error. */

/* Gives the name a new slot. A name that has one already keeps its place in the reply. */
struct pipeline_column *columns_set(struct pipeline_reader *reader, struct bytes name,
                                    bool has_all_fields);
struct pipeline_column *columns_load(struct pipeline_reader *reader, struct bytes name,
                                     struct pipeline_load load);
/* Finds what RETURN would give for this identifier. */
struct pipeline_load columns_resolve(const struct pipeline_reader *reader, struct bytes identifier);
/* Finds the column that a step names, and the slot that has it in this form. */
const struct pipeline_column *columns_use(struct pipeline_reader *reader, struct bytes name,
                                          enum load_form form, uint32_t *slot);
bool columns_find_slot(void *context, struct bytes name, uint32_t *slot);
bool columns_find_key(struct pipeline_reader *reader, struct bytes name, enum load_form form,
                      struct row_key *key);

#endif
