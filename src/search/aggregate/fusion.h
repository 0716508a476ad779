/* Combining the rows of the two searches of FT.HYBRID into one row for each key.
 *
 * The first step of the pipeline has sorted the rows of all shards: those of the vector search by
 * distance, and then those of the text search by score. So ranks and windows are global. The rows
 * are read twice, because a key's scores are known only after its second row. */
#ifndef EIR_SEARCH_AGGREGATE_FUSION_H
#define EIR_SEARCH_AGGREGATE_FUSION_H

#include "search/aggregate/pipeline.h"

/* All zero but for the arena's `space` is empty. */
struct fusion {
    struct row_arena arena;
    struct record_list list; /* a record for each key */
    struct record_set keys;
    uint64_t ranks[HYBRID_COMBINED]; /* the last that each search has given */
    size_t ranked_count;             /* of the rows, in the first reading */
};

void fusion_fini(struct fusion *fusion); /* it is empty again */
/* The first reading. */
void fusion_rank(struct fusion *fusion, const struct hybrid_rule *rule, const struct datum *values);
/* The second sets the slots of the scores. False: the row is dropped. */
bool fusion_combine(struct fusion *fusion, const struct aggregate_pipeline *pipeline,
                    struct datum *values);

#endif
