/* Counts the matches of each tag from the tags' postings, and reads no key. This is the usual
 * facet: GROUPBY one TAG field, with only COUNT. */
#ifndef EIR_SEARCH_AGGREGATE_TALLY_H
#define EIR_SEARCH_AGGREGATE_TALLY_H

#include "search/aggregate/aggregation.h"
#include "search/index/matches.h"

struct tag_tally;

/* Takes over the matches after their first, and borrows them and the aggregation. NULL: the tally
 * would not give the aggregation's result, or would be slower than reading the keys. */
struct tag_tally *tag_tally_create(struct aggregation *aggregation, struct search_matches *matches,
                                   const struct search_doc *first);
void tag_tally_destroy(struct tag_tally *tally); /* at any time; NULL is allowed */
/* True when the aggregation has all counts. A failure is left in its workspace. */
bool tag_tally_step(struct tag_tally *tally, int64_t *work);
uint64_t tag_tally_match_count(const struct tag_tally *tally);

#endif
