/* The functions and operators of expressions, as one table. */
#ifndef EIR_SEARCH_AGGREGATE_FUNCTIONS_H
#define EIR_SEARCH_AGGREGATE_FUNCTIONS_H

#include "search/aggregate/datum.h"

struct datum_function;

/* An operator is found by its sign. NULL if there is none. */
const struct datum_function *datum_function_find(struct bytes name);
bool datum_function_takes(const struct datum_function *function, size_t argument_count);
/* It may change the arguments. The result lasts as long as they do, or until the end of the row. */
struct datum datum_function_call(const struct datum_function *function, struct datum *arguments,
                                 size_t count, struct workspace *space);

/* False for no value, 0, NaN and the empty text. */
bool datum_is_true(struct datum datum);

#endif
