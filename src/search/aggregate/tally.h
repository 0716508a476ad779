/* Counts the matches of each distinct piece of a TAG field by its ordinal, and reads no key.
 * This is the usual facet: GROUPBY what comes from one such field, with only COUNT. */
#ifndef EIR_SEARCH_AGGREGATE_TALLY_H
#define EIR_SEARCH_AGGREGATE_TALLY_H

#include "search/aggregate/aggregation.h"
#include "search/index/matches.h"

struct tag_tally;

/* Whether the load gives a value that the index may have (tag_values.h). */
bool tag_tally_knows_load(const struct search_index *index, const struct pipeline_load *load);

/* Counts the matches, which must not have begun, and borrows them and the aggregation. Only those
 * that it has not counted are left. NULL: counts would not give the aggregation's result. */
struct tag_tally *tag_tally_create(struct aggregation *aggregation, struct search_matches *matches);
void tag_tally_destroy(struct tag_tally *tally); /* at any time; NULL is allowed */
/* Whether it has counted all matches without looking at them. The caller must then take none. */
bool tag_tally_has_all(const struct tag_tally *tally);

struct tag_count {
    struct tag_pieces value; /* one piece, or none */
    uint64_t count;
};

/* After the last match: takes the next value that some have, unless its count is too low for the
 * result. False: there is none. */
bool tag_tally_next(struct tag_tally *tally, struct tag_count *next, int64_t *work);
/* The matches that it has counted. */
uint64_t tag_tally_match_count(const struct tag_tally *tally);

#endif
