/* The expressions of APPLY and FILTER. An expression reads the values of a row by their slots, and
 * knows nothing of indexes or keys. */
#ifndef EIR_SEARCH_AGGREGATE_EXPRESSION_H
#define EIR_SEARCH_AGGREGATE_EXPRESSION_H

#include "search/aggregate/datum.h"

struct expression;

struct expression_scope {
    /* Finds the slot of `@name`; the name is borrowed for the call. False: `error` is set. */
    bool (*find_slot)(void *context, struct bytes name, uint32_t *slot);
    void *context;
    /* The operands and operators of all expressions so far, which SEARCH_OPERATIONS_MAX limits. */
    size_t operation_count;
    struct search_error *error;
};

/* NULL: the scope's `error` says why. */
struct expression *expression_create(struct bytes text, struct expression_scope *scope);
void expression_destroy(struct expression *expression); /* NULL is allowed */

/* Whether it is split() of one value at this separator alone. */
bool expression_splits_at(const struct expression *expression, char separator);

/* The result lasts until the end of the workspace's row, as long as the values and the expression
 * do. It means nothing if the workspace has failed. */
struct datum expression_evaluate(struct expression *expression, const struct datum *values,
                                 struct workspace *space);

#endif
