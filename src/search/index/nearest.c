/* The rounds of a KNN query on a graph. Each searches, filters the candidates in the order of their
 * ids, which iterators need, and measures them in the order of their estimates. */
#include "search/index/nearest.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>
#include <stdlib.h>

/* The first round is so wide that too few matches are this many standard deviations away. */
#define WIDTH_DEVIATIONS 3

struct near_match {
    uint64_t id;
    size_t rank;
};

static void end_round(struct nearest *nearest)
{
    memory_free(nearest->hits);
    memory_free(nearest->candidates);
    memory_free(nearest->matches);
    *nearest = (struct nearest){ .width = nearest->width, .share = nearest->share };
}

void nearest_fini(struct nearest *nearest)
{
    if (nearest->width == 0) return;
    end_round(nearest);
    nearest->width = 0;
}

/* ---- The width ---- */

/* Of the nodes that the search finds, EF_RUNTIME are to be matches. By default, it is as wide as
 * for the number of nearest nodes among which enough matches are expected. */
static void choose_first_width(struct nearest *nearest, const struct nearest_query *query)
{
    const struct search_plan *plan = query->plan;
    const struct doc_table *docs = &plan->context.index->docs;
    double doc_count = (double)MAX(doc_table_id_count(docs), (uint64_t)1);
    nearest->share = plan_matches_all(plan) ? 1 : MIN((double)plan->root->estimate / doc_count, 1);
    double share = MIN(nearest->share * vector_scan_live_share(query->vectors), 1);
    double wanted = (double)query->wanted_count;
    double count = MAX(wanted + WIDTH_DEVIATIONS * sqrt(wanted * (1 - share)),
                       (double)plan->request->knn.ef_runtime);
    if (plan->request->knn.ef_runtime == 0 && share > 0)
        count = share * vector_scan_default_width(query->vectors, count / share);
    bool is_too_wide = count > share * SEARCH_GRAPH_WIDTH_MAX;
    nearest->width = is_too_wide ? SEARCH_GRAPH_WIDTH_MAX + 1 : (size_t)lround(count / share);
}

static bool is_worth_a_round(const struct nearest *nearest, const struct nearest_query *query)
{
    enum vector_policy policy = query->plan->request->knn.policy;
    if (policy == POLICY_SCAN || query->wanted_count == 0) return false;
    if (policy == POLICY_GRAPH) return vector_scan_can_search(query->vectors, nearest->width);
    return vector_scan_should_search(query->vectors, nearest->width, nearest->share);
}

/* ---- The phases. Each returns true when it is done ---- */

static int compare_candidates(const void *a, const void *b)
{
    const struct near_match *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

/* A vector that has kept its place under a later id is left to the caller, whose iterators can only
 * go forwards. */
static bool name_candidates(struct nearest *nearest, const struct nearest_query *query,
                            int64_t *work)
{
    size_t count = vector_scan_candidate_count(query->vectors);
    if (plan_matches_all(query->plan) || count == 0) return true;
    if (nearest->candidates == NULL) {
        nearest->candidates = memory_alloc(count * sizeof(*nearest->candidates));
        nearest->matches = memory_alloc_zero(count * sizeof(*nearest->matches));
    }
    while (nearest->at < count) {
        size_t rank = nearest->at++;
        uint64_t id = vector_scan_candidate_id(query->vectors, rank, work);
        if (id != 0 && id <= vector_scan_linked_id(query->vectors))
            nearest->candidates[nearest->candidate_count++] = (struct near_match){ id, rank };
        if (*work <= 0) return false;
    }
    qsort(nearest->candidates, nearest->candidate_count, sizeof(*nearest->candidates),
          compare_candidates);
    *work -= 5 * (int64_t)nearest->candidate_count;
    return true;
}

/* A document may be several candidates, which follow each other. */
static void begin_question(struct nearest *nearest, struct iterator_context *context)
{
    if (nearest->offsets == NULL)
        nearest->offsets = context_alloc(context, BATCH_ROOM * sizeof(*nearest->offsets));
    struct id_batch batch = { nearest->candidates[nearest->at].id, nearest->offsets };
    for (size_t i = nearest->at; i < nearest->candidate_count && batch.count < BATCH_MAX; i++) {
        uint64_t offset = nearest->candidates[i].id - batch.base;
        if (offset >= BATCH_SPAN) break;
        if (batch.count == 0 || batch.offsets[batch.count - 1] < offset)
            batch.offsets[batch.count++] = (uint32_t)offset;
    }
    question_begin(context, &nearest->question, batch, nearest->candidate_count);
}

static void take_answer(struct nearest *nearest)
{
    const struct batch_question *answer = nearest->question;
    for (uint32_t hit = 0; nearest->at < nearest->candidate_count; nearest->at++) {
        struct near_match candidate = nearest->candidates[nearest->at];
        if (candidate.id > batch_last(answer->batch)) return;
        while (hit < answer->hit_count && batch_id(answer->batch, answer->hits[hit]) < candidate.id)
            hit++;
        nearest->matches[candidate.rank] =
            hit < answer->hit_count && batch_id(answer->batch, answer->hits[hit]) == candidate.id;
    }
}

static bool filter_candidates(struct nearest *nearest, const struct nearest_query *query,
                              int64_t *work)
{
    struct iterator_context *context = &query->plan->context;
    while (nearest->at < nearest->candidate_count) {
        if (!nearest->is_asking) begin_question(nearest, context);
        nearest->is_asking = !iterator_ask(context, query->plan->root, nearest->question);
        if (nearest->is_asking) return false;
        take_answer(nearest);
        *work -= nearest->question->batch.count / 4;
        if (*work <= 0) return false;
    }
    return true;
}

/* A document with several vectors may come again, and has the same distance then. */
static void keep_hit(struct nearest *nearest, struct vector_hit hit, size_t wanted_count)
{
    struct vector_hit *hits = nearest->hits;
    size_t at = nearest->hit_count;
    while (at > 0 && (hits[at - 1].distance > hit.distance ||
                      (hits[at - 1].distance == hit.distance && hits[at - 1].id > hit.id)))
        at--;
    if (at > 0 && hits[at - 1].id == hit.id) return;
    memmove(hits + at + 1, hits + at, (nearest->hit_count - at) * sizeof(*hits));
    hits[at] = hit;
    nearest->hit_count = MIN(nearest->hit_count + 1, wanted_count);
}

static void measure(struct nearest *nearest, const struct nearest_query *query,
                    struct vector_hit *hits, size_t count, int64_t *work)
{
    const struct iterator_context *context = &query->plan->context;
    const struct search_doc *docs[VECTOR_BATCH_MAX];
    for (size_t i = 0; i < count; i++) {
        docs[i] = doc_table_doc(&context->index->docs, context->snapshot, hits[i].id);
        __builtin_prefetch(docs[i]);
    }
    for (size_t done = 0; done < count;)
        done += vector_scan_measure(query->vectors, hits + done, count - done, work);
    for (size_t i = 0; i < count; i++) {
        if (docs[i] == NULL || isnan(hits[i].distance)) continue;
        *work -= 15;
        if (doc_table_sees(&context->index->docs, context->snapshot, docs[i]) &&
            doc_filter_admits(query->filter, docs[i]))
            keep_hit(nearest, hits[i], query->wanted_count);
    }
}

/* Several are measured together, so that their waits for memory overlap. */
static bool measure_candidates(struct nearest *nearest, const struct nearest_query *query,
                               int64_t *work)
{
    size_t wanted_count = query->wanted_count, end = vector_scan_candidate_count(query->vectors);
    if (nearest->hits == NULL)
        nearest->hits = memory_alloc((wanted_count + 1) * sizeof(*nearest->hits));
    while (nearest->at < end) {
        struct vector_hit hits[VECTOR_BATCH_MAX];
        size_t count = 0, lack = wanted_count - nearest->hit_count;
        size_t count_max = lack > 0 ? MIN(lack, (size_t)VECTOR_BATCH_MAX) : VECTOR_BATCH_MAX;
        double max = lack > 0 ? INFINITY : nearest->hits[wanted_count - 1].distance;
        for (; count < count_max && nearest->at < end; nearest->at++)
            if ((nearest->matches == NULL || nearest->matches[nearest->at]) &&
                !(vector_scan_candidate_min(query->vectors, nearest->at) > max))
                hits[count++].id = vector_scan_candidate_id(query->vectors, nearest->at, work);
        measure(nearest, query, hits, count, work);
        if (*work <= 0) return false;
    }
    return true;
}

static bool run_phase(struct nearest *nearest, const struct nearest_query *query, int64_t *work)
{
    switch (nearest->phase) {
    case NEAREST_SEARCHING: return vector_scan_search(query->vectors, nearest->width, work);
    case NEAREST_NAMING: return name_candidates(nearest, query, work);
    case NEAREST_FILTERING: return filter_candidates(nearest, query, work);
    case NEAREST_MEASURING: return measure_candidates(nearest, query, work);
    case NEAREST_NEW: break;
    }
    ensure_unreachable();
}

enum nearest_state nearest_step(struct nearest *nearest, const struct nearest_query *query,
                                int64_t *work)
{
    if (nearest->phase == NEAREST_NEW) {
        if (nearest->width == 0) choose_first_width(nearest, query);
        if (!is_worth_a_round(nearest, query)) return NEAREST_GIVEN_UP;
        nearest->phase = NEAREST_SEARCHING;
    }
    for (;; nearest->phase++, nearest->at = 0) {
        if (!run_phase(nearest, query, work)) return NEAREST_MORE;
        if (nearest->phase == NEAREST_MEASURING) break;
    }
    vector_scan_end_search(query->vectors);
    if (nearest->hit_count == query->wanted_count) return NEAREST_FOUND;
    end_round(nearest);
    nearest->width *= VECTOR_WIDTH_FACTOR;
    return NEAREST_REPLAN;
}
