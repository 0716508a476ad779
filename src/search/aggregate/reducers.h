/* The functions of REDUCE. Each has a state in each group, and the states of shards can be merged
 * into exactly that of one server, but for the rounding of sums. */
#ifndef EIR_SEARCH_AGGREGATE_REDUCERS_H
#define EIR_SEARCH_AGGREGATE_REDUCERS_H

#include "search/aggregate/datum.h"
#include "search/aggregate/rows.h"

struct arguments;

enum reducer_kind {
    /* The state of these is a struct reducer_sums. */
    REDUCE_COUNT,
    REDUCE_SUM,
    REDUCE_AVG,
    REDUCE_MIN,
    REDUCE_MAX,
    REDUCE_STDDEV,
    /* These keep records. */
    REDUCE_QUANTILE,
    REDUCE_COUNT_DISTINCT,
    REDUCE_TOLIST,
    REDUCE_FIRST_VALUE,
    REDUCE_RANDOM_SAMPLE,
};

struct reducer {
    enum reducer_kind kind;
    uint32_t slot;
    double share;       /* of QUANTILE */
    uint64_t count_max; /* of the values that FIRST_VALUE and RANDOM_SAMPLE keep */
    bool has_order;     /* FIRST_VALUE's BY */
    struct row_key order;
};

/* The names of a reducer's columns. They are borrowed from the arguments, or lie in the arena. */
struct reducer_names {
    struct bytes result; /* by default */
    struct bytes value;  /* but for COUNT */
    struct bytes order;  /* with BY */
};

/* Reads what follows REDUCE, up to AS. The caller finds the slots. False: the error is set. */
bool reducer_read(struct reducer *reducer, struct arguments *arguments, struct row_arena *arena,
                  struct reducer_names *names);

/* Whether its result is one or several of the values that it has read. */
static inline bool reducer_selects(const struct reducer *reducer)
{
    return reducer->kind == REDUCE_MIN || reducer->kind == REDUCE_MAX ||
           (reducer->kind >= REDUCE_QUANTILE && reducer->kind != REDUCE_COUNT_DISTINCT);
}

static inline bool reducer_keeps_records(const struct reducer *reducer)
{
    return reducer->kind >= REDUCE_QUANTILE;
}

/* `value` is a sum, mean or extreme. `rest` is what rounding has taken from a sum or an extreme, or
 * the sum of squared deviations. Between them, the two hold a sum of integers exactly. */
struct reducer_sums {
    double count, value, rest;
};

/* All zero is empty. It must not move. */
union reducer_state {
    struct reducer_sums sums;
    struct record_list list; /* a quantile, once it is selected, is the first number of these */
};

/* What all states of one GROUPBY share. */
struct reducer_store {
    struct row_arena arena;
    struct record_set distinct;
    struct prng prng;
    struct buffer bytes, order; /* of one record, while it is made */
    /* The progress of selecting one quantile. */
    struct quantile_search *search; /* in the arena */
};

void reducer_add_row(const struct reducer *reducer, union reducer_state *state,
                     struct reducer_store *store, const struct datum *values, struct bytes order);
/* These add a part of another state: its sums, or one of its records. */
void reducer_add_sums(const struct reducer *reducer, union reducer_state *state,
                      struct reducer_sums sums);
void reducer_add_record(const struct reducer *reducer, union reducer_state *state,
                        struct reducer_store *store, struct bytes bytes, struct bytes order);
/* The order with which another node has to add this record. */
struct bytes reducer_shared_order(const struct reducer *reducer, const struct row_record *record);

/* True when the state is ready for reducer_result, whose value lasts until the end of the row. */
bool reducer_finish(const struct reducer *reducer, union reducer_state *state,
                    struct reducer_store *store, int64_t *work);
struct datum reducer_result(const struct reducer *reducer, const union reducer_state *state,
                            struct workspace *space);

#endif
