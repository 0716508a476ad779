/* The documents that match a request, one after the other, as they were at one moment. */
#ifndef EIR_SEARCH_INDEX_MATCHES_H
#define EIR_SEARCH_INDEX_MATCHES_H

#include "search/index/nearest.h"
#include "search/index/score.h"

/* Documents are fetched in batches, so that their cache misses overlap. */
#define MATCH_BATCH_MAX 32

struct search_match {
    const struct search_doc *doc; /* borrowed until matches_fini */
    double distance;              /* from the vector of KNN, if there is one */
    double score;                 /* with `scores_all` */
};

struct search_matches {
    struct search_plan plan;
    /* With KNN, the caller may lower this, and then need not get what is farther away. */
    double distance_max;
    /* Each match comes with its score. At first this is set if the request has scores and no KNN,
     * whose matches come in no order. The caller may change it before the first match. */
    bool scores_all;

    /* The rest is private. */
    struct search_index *index;
    const struct search_request *request;
    struct search_scope scope;
    struct doc_snapshot snapshot;
    /* Owned: one for each of the request's distances, and then one for each VECTOR_RANGE. */
    struct query_scan *vector_scans;
    size_t vector_scan_count;
    struct vector_scan *knn; /* owned, or NULL */
    struct score_formula formula;
    struct search_scores *scores; /* owned; NULL before the first score */
    bool awaits_score;            /* the batch's last document so far has matched */
    struct nearest nearest;
    bool has_tried_graph;
    size_t nearest_at; /* the next of its hits */
    uint64_t id;       /* the next to ask for */
    size_t batch_at, batch_count;
    struct vector_hit batch[MATCH_BATCH_MAX];
    const struct search_doc *batch_docs[MATCH_BATCH_MAX];
};

/* Takes the snapshot. Borrows the index and the request. */
void matches_init(struct search_matches *matches, struct search_index *index,
                  const struct search_request *request, const struct search_scope *scope);
void matches_fini(struct search_matches *matches);

enum match_result { MATCH_FOUND, MATCH_PAUSED, MATCH_END, MATCH_FAILED };
/* MATCH_FAILED: `error` names the limit that was passed. */
enum match_result matches_next(struct search_matches *matches, struct search_match *match,
                               int64_t *work, struct search_error *error);
/* Without `scores_all`, the caller may ask for the scores of matches afterwards, by rising ids.
 * After MATCH_PAUSED, it asks for the same one again. */
enum match_result matches_score(struct search_matches *matches, struct search_match *match,
                                int64_t *work, struct search_error *error);
/* One of the request's `distances` for a match, or NaN if it lacks that. */
double matches_distance(struct search_matches *matches, const struct search_doc *doc, size_t index,
                        int64_t *work);

#endif
