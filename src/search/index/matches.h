/* The documents that match a request, one after the other, as they were at one moment. */
#ifndef EIR_SEARCH_INDEX_MATCHES_H
#define EIR_SEARCH_INDEX_MATCHES_H

#include "search/index/candidates.h"
#include "search/index/nearest.h"

/* So many records are fetched together, so that their cache misses overlap. */
#define MATCH_FETCH_MAX 16

struct search_match {
    const struct search_doc *doc; /* borrowed until matches_fini */
    double distance;              /* from the vector of KNN, if there is one */
    double score;                 /* with `scores_all` */
};

/* A batch of matches, before any of their records is read. */
struct match_batch {
    struct id_batch ids;
    double *scores;        /* NULL without `scores_all` */
    bool has_exact_scores; /* otherwise the distance of words may still lower them */
};

/* Keeps the matches at these places, which rise. */
void match_batch_keep(struct match_batch *batch, const uint8_t *places, uint32_t count);

struct search_matches {
    struct search_plan plan;
    /* With KNN, the caller may lower this, and then need not get what is farther away. */
    double distance_max;
    /* Each match comes with its score. At first this is set if the request has scores and no KNN,
     * whose matches come in no order. The caller may change it before the first step. */
    bool scores_all;
    /* Without KNN, the caller may set these. It then sees each batch first, and keeps only the
     * matches that it still needs one by one. */
    void (*prefilter)(void *context, struct match_batch *batch, int64_t *work);
    void *prefilter_context;

    /* The caller may read these. */
    struct search_index *index;
    const struct search_request *request;
    struct doc_snapshot snapshot;
    struct doc_filter filter;

    /* The rest is private. */
    /* Owned: one for each of the request's distances, and then one for each VECTOR_RANGE. */
    struct query_scan *vector_scans;
    size_t vector_scan_count;
    struct vector_scan *knn; /* owned, or NULL */
    struct scoring scoring;
    struct late_scores *late; /* owned; NULL before the first matches_score */
    bool awaits_score;        /* the last match that was taken */
    struct nearest nearest;
    bool has_tried_graph;
    size_t nearest_at; /* the next of its hits */
    struct candidates candidates;
    struct batch_question *question; /* in the plan's arena; it has the scores of `batch` */
    bool is_asking;
    struct match_batch batch;
    uint32_t batch_at;
    size_t fetched_at, fetched_count;
    uint32_t offsets[BATCH_ROOM];
    struct search_match fetched[MATCH_FETCH_MAX];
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
