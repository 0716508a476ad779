/* Takes from a batch of matches those that cannot be among the first rows. It reads only scores and
 * columns, so most matches never have their records read. */
#ifndef EIR_SEARCH_INDEX_TOP_PRUNE_H
#define EIR_SEARCH_INDEX_TOP_PRUNE_H

#include "search/index/matches.h"
#include "search/index/top_rows.h"

/* `top` has the first rows so far, in the order of the matches' request. */
void top_prune(const struct top_rows *top, const struct search_matches *matches,
               struct match_batch *batch, int64_t *work);

#endif
