/* A parsed FT.AGGREGATE: what it loads from each document, and its steps.
 *
 * Names are resolved to *slots*, which are places in a row. A GROUPBY makes new rows, whose slots
 * count from 0 again. No step overwrites a slot, so all loads can come before all steps. */
#ifndef EIR_SEARCH_AGGREGATE_PIPELINE_H
#define EIR_SEARCH_AGGREGATE_PIPELINE_H

#include "search/aggregate/expression.h"
#include "search/aggregate/reducers.h"
#include "search/query/hybrid.h"
#include "types/json/path.h"

enum load_kind {
    LOAD_ABSENT, /* such as a malformed path */
    LOAD_KEY,
    LOAD_SCORE,
    LOAD_DISTANCE,
    LOAD_FUSED, /* a score of FT.HYBRID, which fusion.h sets; `index` is its enum hybrid_score */
    LOAD_NUMBER,
    /* The index does not have the following ones, so they are read from the key. */
    LOAD_INDEXED, /* a field's values, as the index reads them */
    LOAD_HASH_FIELD,
    LOAD_PATH,
    LOAD_ALL_FIELDS,
};

/* A value that only the result or a later step needs is not read for a row that is cut anyway. */
enum load_time { LOAD_NEVER, LOAD_LATE, LOAD_EARLY };

/* The reply shows a loaded value as RETURN does, which may be the text of a number, or only the
 * first of several. So a step that needs another form of it gets a load and a slot of its own. */
enum load_form {
    FORM_SHOWN,
    FORM_OPERAND,  /* for an expression or an order: a number is a number */
    FORM_ELEMENTS, /* for groups and reducers: also, a path gives all its values */
    FORM_COUNT,
};

struct pipeline_load {
    enum load_kind kind;
    enum load_form form; /* LOAD_PATH */
    enum load_time time;
    uint32_t slot;
    ptrdiff_t index;         /* of the index's field, or into the request's `distances`; or -1 */
    bool is_lowered;         /* Only for 0.6: it groups a SORTABLE text in lower case */
    struct bytes identifier; /* LOAD_HASH_FIELD */
    struct json_path path;   /* LOAD_PATH without a field */
    bool borrows_path;       /* from the load of which this is another form */
};

/* The last two kinds *collect*: they see all their rows before they pass any on. */
enum pipeline_step_kind { PIPE_APPLY, PIPE_FILTER, PIPE_GROUP, PIPE_SORT };

struct pipeline_step {
    enum pipeline_step_kind kind;
    uint32_t slot_count;           /* of the rows that it gets */
    struct expression *expression; /* owned */
    uint32_t slot;                 /* that PIPE_APPLY sets */
    struct row_key *keys;
    size_t key_count;
    struct reducer *reducers; /* owned */
    size_t reducer_count;
    /* PIPE_SORT passes on the rows from `offset` up to `end`. LIMIT alone is one without keys. */
    uint64_t offset, end;
    bool gives_total; /* the reply's total counts the rows that this step gets */
};

/* What a column keeps from its field, also through groups and the reducers that select values. */
struct column_traits {
    bool is_stored; /* its numbers are printed with all their digits */
    bool is_folded; /* when it is sorted */
};

struct pipeline_column {
    struct bytes name;
    uint32_t slot;
    ptrdiff_t loads[FORM_COUNT]; /* the first sets the slot; -1: there is none */
    bool has_all_fields;
    struct column_traits traits;
};

/* The first slots of FT.HYBRID. A row of the text search has no distance, and one of the vector
 * search has no score. */
enum { HYBRID_SLOT_KEY, HYBRID_SLOT_DISTANCE, HYBRID_SLOT_SCORE, HYBRID_SLOT_COMBINED };

/* The arrays are owned, and all else lies in the arena. */
struct aggregate_pipeline {
    struct row_arena arena;
    struct pipeline_load *loads;
    size_t load_count;
    struct pipeline_step *steps; /* the last one is a PIPE_SORT */
    size_t step_count;
    struct pipeline_column *columns; /* of the result */
    size_t column_count;
    uint32_t slot_count_max;
    bool has_all_matches; /* of a JSON path, as an array: from dialect 3 on */

    bool is_hybrid; /* the rows are combined by this rule after the first step */
    struct hybrid_rule rule;

    bool has_cursor;
    uint64_t cursor_count, cursor_idle_ms;
};

/* Reads the arguments of FT.AGGREGATE, from the query on. Returns the request for its documents,
 * which the caller owns. NULL: the workspace has failed. Either way, the pipeline needs its fini.
 */
struct search_request *aggregate_pipeline_init(struct aggregate_pipeline *pipeline,
                                               struct workspace *space,
                                               const struct search_definition *definition,
                                               const struct bytes *argv, size_t argc,
                                               unsigned default_dialect);
/* The same for FT.HYBRID, from SEARCH on. */
struct search_request *hybrid_pipeline_init(struct aggregate_pipeline *pipeline,
                                            struct workspace *space,
                                            const struct search_definition *definition,
                                            const struct bytes *argv, size_t argc);
void aggregate_pipeline_fini(struct aggregate_pipeline *pipeline);
/* Whether it loads this field of the index, or a later one. */
static inline bool aggregate_pipeline_loads_field_from(const struct aggregate_pipeline *pipeline,
                                                       size_t first)
{
    for (size_t i = 0; i < pipeline->load_count; i++)
        if (pipeline->loads[i].kind >= LOAD_NUMBER && pipeline->loads[i].index >= (ptrdiff_t)first)
            return true;
    return false;
}
/* Is to FT.AGGREGATE what search_request_peek is to FT.SEARCH. */
void aggregate_pipeline_peek(const struct bytes *argv, size_t argc, time_ms *timeout_ms,
                             bool *takes_some_shards);
void hybrid_pipeline_peek(const struct bytes *argv, size_t argc, time_ms *timeout_ms,
                          bool *takes_some_shards);

#endif
