/* The limits of definitions and queries. Each lies above what real libraries send, and is checked
 * before memory is taken. docs/reference/search.md lists them. */
#ifndef EIR_SEARCH_LIMITS_H
#define EIR_SEARCH_LIMITS_H

#include "base/units.h"

#define SEARCH_INDEXES_MAX     1000
#define SEARCH_FIELDS_MAX      1024
#define SEARCH_TEXT_FIELDS_MAX 128
#define SEARCH_DIMENSION_MAX   32768
#define SEARCH_QUERY_SIZE_MAX  MIB
#define SEARCH_DEPTH_MAX       250
/* The words or tags that all affixes of one query may stand for. */
#define SEARCH_EXPANSIONS_MAX 100000
/* LIMIT's offset plus its count, and KNN's k. */
#define SEARCH_ROWS_MAX 1000000

/* Long work is done in slices. A function takes `int64_t *work`, subtracts what it has spent, and
 * returns soon after that has fallen to zero. A unit is about 10 ns. */
#define SEARCH_ANY_WORK INT64_MAX

/* The text of an error reply, with its code if it has one. Parts that a client has chosen are cut
 * short, and have no control characters. */
struct search_error {
    char text[256];
};

#endif
