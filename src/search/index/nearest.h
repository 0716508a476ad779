/* The nearest matches of a KNN query, among the documents that are in a graph.
 *
 * The graph knows no filter. It proposes candidates, the plan says which of them match, and if too
 * few do, a wider search follows. Once that would cost more than measuring every match, the graph
 * is given up. So a filter never costs results. */
#ifndef EIR_SEARCH_INDEX_NEAREST_H
#define EIR_SEARCH_INDEX_NEAREST_H

#include "search/index/plan.h"
#include "search/index/scan.h"

enum nearest_phase {
    NEAREST_NEW,
    NEAREST_SEARCHING,
    NEAREST_NAMING,
    NEAREST_FILTERING,
    NEAREST_MEASURING
};

/* All zero is new. */
struct nearest {
    /* After NEAREST_FOUND: as many as were wanted, nearest first. */
    struct vector_hit *hits; /* owned */
    size_t hit_count;

    /* The rest is private. */
    enum nearest_phase phase;
    size_t width, at;
    double share;                  /* of the documents that match, at most */
    struct near_match *candidates; /* owned: by rising ids; only with a filter */
    bool *matches;                 /* owned: by rank; only with a filter */
    size_t candidate_count;
    struct batch_question *question; /* in the plan's arena */
    uint32_t *offsets;               /* there too; of its batch */
    bool is_asking;
};

struct nearest_query {
    struct search_plan *plan; /* it is complete, and has not been asked yet */
    struct vector_scan *vectors;
    struct doc_filter filter;
    size_t wanted_count;
};

enum nearest_state {
    NEAREST_MORE,
    NEAREST_FOUND,   /* the caller measures the documents that are not in the graph */
    NEAREST_REPLAN,  /* the caller makes the plan anew, and goes on stepping */
    NEAREST_GIVEN_UP /* the caller measures all matches; the plan has not been asked */
};
enum nearest_state nearest_step(struct nearest *nearest, const struct nearest_query *query,
                                int64_t *work);
void nearest_fini(struct nearest *nearest); /* it is new again */

#endif
