/* The scores of a request's matches, one document after the other, by rising ids.
 *
 * Iterators skip whatever cannot change their answer, but a score needs every clause that matches.
 * So scores have a tree and cursors of their own, and a query without scores pays nothing. */
#ifndef EIR_SEARCH_INDEX_SCORE_H
#define EIR_SEARCH_INDEX_SCORE_H

#include "search/index/plan.h"
#include "search/index/score_formula.h"

struct search_scores;

/* Borrows what the plan has borrowed. The plan must be complete. */
struct search_scores *scores_create(const struct search_plan *plan,
                                    const struct score_formula *formula);
void scores_destroy(struct search_scores *scores); /* NULL is allowed */

/* The document must match the request. After PLAN_MORE, the caller asks for the same one again. */
enum plan_state scores_step(struct search_scores *scores, const struct search_doc *doc,
                            double *score, int64_t *work);

#endif
