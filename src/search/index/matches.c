/* Driving the iterators, or the scan of all vectors, and passing on what the snapshot sees. */
#include "search/index/matches.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>
#include <stdio.h>

/* A second plan scores one document at a time: those of a page that goes by something else, or
 * those for which the distance of words has to be found. */
struct late_scores {
    struct search_plan plan;
    struct scoring scoring;
    struct search_iterator *root; /* NULL at first */
    struct batch_question *question;
    uint64_t id; /* that is being scored */
    bool is_summed;
    uint32_t offsets[1 + BATCH_PADDING];
};

void match_batch_keep(struct match_batch *batch, const uint8_t *places, uint32_t count)
{
    for (uint32_t i = 0; batch->scores != NULL && count < batch->ids.count && i < count; i++)
        batch->scores[i] = batch->scores[places[i]];
    batch_keep(&batch->ids, places, count);
}

/* ---- The beginning and the end ---- */

static struct vector_scan *scan_vectors(const struct search_matches *matches,
                                        const struct query_vector *vector)
{
    return vector_scan_create(matches->index->fields[vector->field].vectors, vector->bytes);
}

static void add_vector_scan(struct search_matches *matches, const struct query_vector *vector)
{
    size_t count = matches->vector_scan_count++;
    if ((count & (count + 1)) == 0)
        matches->vector_scans =
            memory_realloc(matches->vector_scans, (2 * count + 1) * sizeof(struct query_scan));
    matches->vector_scans[count] = (struct query_scan){ vector, scan_vectors(matches, vector) };
}

static void add_range_scans(struct search_matches *matches, const struct query_node *node)
{
    if (node->kind == QUERY_VECTOR_RANGE) add_vector_scan(matches, &node->vector);
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next)
        add_range_scans(matches, child);
}

static void begin(struct search_matches *matches)
{
    const struct query_scan *scans = matches->vector_scans;
    plan_init(&matches->plan, matches->index, &matches->snapshot, matches->request,
              scans == NULL ? NULL : scans + matches->request->distance_count);
    matches->distance_max = INFINITY;
}

void matches_init(struct search_matches *matches, struct search_index *index,
                  const struct search_request *request, const struct search_scope *scope)
{
    memset(matches, 0, offsetof(struct search_matches, offsets));
    matches->index = index;
    matches->request = request;
    matches->filter = doc_table_filter(&index->docs, scope->wall_ms, scope->slots);
    matches->candidates.from = 1;
    matches->batch.ids.offsets = matches->offsets;
    matches->scores_all = request->has_scores && !request->has_knn;
    matches->scoring.request = request;
    matches->scoring.formula = score_formula_of(request, &index->docs);
    doc_table_begin_snapshot(&index->docs, &matches->snapshot);
    /* A scan of vectors is a snapshot too, so all of them begin now. */
    if (index->has_vectors) {
        if (request->has_knn) matches->knn = scan_vectors(matches, &request->knn);
        for (size_t i = 0; i < request->distance_count; i++)
            add_vector_scan(matches, request->distances[i]);
        add_range_scans(matches, request->query);
    }
    begin(matches);
}

void matches_fini(struct search_matches *matches)
{
    if (matches->late != NULL) {
        scoring_fini(&matches->late->scoring);
        plan_fini(&matches->late->plan);
        memory_free(matches->late);
    }
    scoring_fini(&matches->scoring);
    plan_fini(&matches->plan);
    nearest_fini(&matches->nearest);
    for (size_t i = 0; i < matches->vector_scan_count; i++)
        vector_scan_destroy(matches->vector_scans[i].scan);
    memory_free(matches->vector_scans);
    vector_scan_destroy(matches->knn);
    doc_table_end_snapshot(&matches->snapshot);
}

/* ---- Vectors ---- */

/* Without a filter, KNN reads the vectors in the order in which they are stored. */
static bool reads_all_vectors(const struct search_matches *matches)
{
    return matches->knn != NULL && plan_matches_all(&matches->plan);
}

/* False: the graph needs another step. Afterwards only what is not in the graph is left to scan. */
static bool try_graph(struct search_matches *matches, int64_t *work)
{
    struct nearest_query query = { &matches->plan, matches->knn, matches->filter,
                                   matches->request->k };
    probe_enter(matches->request->probe, STAGE_MATCHING, NULL);
    enum nearest_state state = nearest_step(&matches->nearest, &query, work);
    if (state == NEAREST_REPLAN) {
        plan_fini(&matches->plan);
        begin(matches);
    } else if (state == NEAREST_FOUND) {
        matches->candidates.from = vector_scan_linked_id(matches->knn) + 1;
        vector_scan_skip_linked(matches->knn);
    }
    matches->has_tried_graph = state == NEAREST_FOUND || state == NEAREST_GIVEN_UP;
    return matches->has_tried_graph;
}

static struct search_match next_nearest(struct search_matches *matches)
{
    struct vector_hit hit = matches->nearest.hits[matches->nearest_at++];
    /* The snapshot sees the document, and so keeps it. */
    const struct search_doc *doc = doc_table_doc(&matches->index->docs, &matches->snapshot, hit.id);
    ensure(doc != NULL);
    return (struct search_match){ .doc = doc, .distance = hit.distance };
}

/* Most hits are too far, and their records are not read. Only documents that the snapshot sees are
 * kept, since any other may be freed before its turn. */
static void fetch_hits(struct search_matches *matches, const struct vector_hit *hits,
                       size_t hit_count, int64_t *work)
{
    const struct doc_table *docs = &matches->index->docs;
    size_t count = 0;
    for (size_t i = 0; i < hit_count; i++) {
        if (!(hits[i].distance <= matches->distance_max)) continue;
        const struct search_doc *doc = doc_table_doc(docs, &matches->snapshot, hits[i].id);
        __builtin_prefetch(doc);
        matches->fetched[count] = (struct search_match){ doc, hits[i].distance };
        count += doc != NULL;
    }
    matches->fetched_at = matches->fetched_count = 0;
    for (size_t i = 0; i < count; i++) {
        struct search_match match = matches->fetched[i];
        if (doc_table_sees(docs, &matches->snapshot, match.doc) &&
            doc_filter_admits(matches->filter, match.doc))
            matches->fetched[matches->fetched_count++] = match;
    }
    *work -= 1 + 2 * (int64_t)count;
}

static void fetch_by_vectors(struct search_matches *matches, int64_t *work)
{
    probe_enter(matches->request->probe, STAGE_MATCHING, NULL);
    struct vector_hit hits[MATCH_FETCH_MAX];
    size_t count = vector_scan_next(matches->knn, hits, MATCH_FETCH_MAX, work);
    if (vector_scan_is_done(matches->knn)) matches->candidates.from = ID_END;
    fetch_hits(matches, hits, count, work);
}

static void measure_from_batch(struct search_matches *matches, int64_t *work)
{
    static_assert(MATCH_FETCH_MAX <= VECTOR_BATCH_MAX);
    probe_enter(matches->request->probe, STAGE_MATCHING, NULL);
    struct vector_hit hits[MATCH_FETCH_MAX];
    size_t count = MIN(matches->batch.ids.count - matches->batch_at, (uint32_t)MATCH_FETCH_MAX);
    for (uint32_t i = 0; i < count; i++)
        hits[i].id = batch_id(matches->batch.ids, matches->batch_at + i);
    count = vector_scan_measure(matches->knn, hits, count, work);
    matches->batch_at += (uint32_t)count;
    fetch_hits(matches, hits, count, work);
}

/* ---- Scores ---- */

static enum match_result result_of_unfinished(enum plan_state state, struct search_error *error)
{
    if (state == PLAN_MORE) return MATCH_PAUSED;
    snprintf(error->text, sizeof(error->text),
             "The query's affixes, patterns, fuzzy terms, stems and slops expand to more "
             "than %d words or tags",
             SEARCH_EXPANSIONS_MAX);
    return MATCH_FAILED;
}

static bool uses_distance(const struct search_matches *matches)
{
    enum query_kind kind = matches->request->query->kind;
    return score_uses_distance(&matches->scoring.formula) &&
           (kind == QUERY_AND || kind == QUERY_PHRASE || kind == QUERY_OR);
}

static bool sums_shares(const struct search_matches *matches)
{
    return matches->scoring.formula.scorer != SCORER_DOCSCORE;
}

/* Gives each hit the share that the root has for all, unless it has given them their own. */
static void fill_shares(const struct search_matches *matches, const struct search_iterator *root,
                        struct batch_question *question)
{
    for (uint32_t i = 0; !root->is_scored && i < question->hit_count; i++)
        question->shares[i] = sums_shares(matches) ? root->share : 1;
}

static struct late_scores *create_late_scores(const struct search_matches *matches)
{
    struct late_scores *late = memory_alloc_zero(sizeof(*late));
    late->scoring =
        (struct scoring){ matches->request, matches->scoring.formula, uses_distance(matches) };
    plan_init(&late->plan, matches->index, &matches->snapshot, matches->request,
              matches->plan.vector_scans);
    if (sums_shares(matches)) late->plan.context.scoring = &late->scoring;
    return late;
}

/* Operands that have no distance count as if each stood next to the one before. */
static double distance_of_operands(struct late_scores *late, int64_t *work)
{
    if (!late->scoring.has_positions) return 1;
    uint32_t count =
        late->root->kind == ITERATOR_OR ? late->question->found_count : late->plan.operand;
    if (count < 2) return 1;
    double distance = operand_positions_distance(&late->scoring.positions, work);
    return distance > 0 ? distance : count - 1;
}

enum match_result matches_score(struct search_matches *matches, struct search_match *match,
                                int64_t *work, struct search_error *error)
{
    if (matches->late == NULL) matches->late = create_late_scores(matches);
    struct late_scores *late = matches->late;
    struct iterator_context *context = &late->plan.context;
    struct operand_positions *positions = &late->scoring.positions;
    context->reader.work = work;
    if (late->id == 0) {
        enum plan_state state = plan_clause(&late->plan, matches->request->query, &late->root);
        if (state != PLAN_DONE) return result_of_unfinished(state, error);
    }
    struct id_batch batch = { match->doc->id, late->offsets, 1 };
    ensure(batch.base >= late->id);
    if (batch.base != late->id) {
        late->id = batch.base;
        late->is_summed = false;
        positions->count = positions->sorted_count = 0;
        question_begin(context, &late->question, batch, matches->plan.root->estimate);
    }
    if (!late->is_summed) late->is_summed = iterator_ask(context, late->root, late->question);
    if (!late->is_summed || !operand_positions_sort(positions, work)) return MATCH_PAUSED;
    ensure(late->question->hit_count == 1);
    fill_shares(matches, late->root, late->question);
    match->score = late->question->shares[0];
    scoring_total(context, &late->scoring.formula, batch, &match->score);
    match->score /= distance_of_operands(late, work);
    *work -= 2;
    return MATCH_FOUND;
}

/* ---- Batches ---- */

static void take_answer(struct search_matches *matches, int64_t *work)
{
    struct batch_question *answer = matches->question;
    struct match_batch *batch = &matches->batch;
    batch_keep(&batch->ids, answer->hits, answer->hit_count);
    batch->scores = matches->scores_all ? answer->shares : NULL;
    if (batch->ids.count == 0) return;
    if (matches->scores_all) fill_shares(matches, matches->plan.root, answer);
    match_batch_keep(batch, answer->hits,
                     doc_table_keep_seen(&matches->index->docs, &matches->snapshot, matches->filter,
                                         batch->ids, answer->hits, work));
    if (batch->ids.count == 0) return;
    if (matches->scores_all)
        scoring_total(&matches->plan.context, &matches->scoring.formula, batch->ids, batch->scores);
    if (matches->prefilter != NULL) matches->prefilter(matches->prefilter_context, batch, work);
}

/* The batch is that of the candidates until the question has its answer. */
static void find_batch(struct search_matches *matches, int64_t *work)
{
    struct iterator_context *context = &matches->plan.context;
    matches->batch_at = 0;
    if (!matches->is_asking) {
        candidates_next(&matches->candidates, context, matches->plan.root, &matches->batch.ids);
        if (matches->batch.ids.count == 0) return;
        question_begin(context, &matches->question, matches->batch.ids,
                       doc_table_id_count(&matches->index->docs));
    }
    matches->is_asking = !iterator_ask(context, matches->plan.root, matches->question);
    if (!matches->is_asking) take_answer(matches, work);
}

static void fetch_from_batch(struct search_matches *matches, int64_t *work)
{
    const struct match_batch *batch = &matches->batch;
    uint32_t at = matches->batch_at, count = MIN(batch->ids.count - at, (uint32_t)MATCH_FETCH_MAX);
    const struct search_doc *docs[MATCH_FETCH_MAX];
    doc_table_fetch(&matches->index->docs, &matches->snapshot,
                    (struct id_batch){ batch->ids.base, batch->ids.offsets + at, count }, docs);
    for (uint32_t i = 0; i < count; i++)
        matches->fetched[i] =
            (struct search_match){ .doc = docs[i],
                                   .score = batch->scores != NULL ? batch->scores[at + i] : 0 };
    matches->batch_at += count;
    matches->fetched_at = 0;
    matches->fetched_count = count;
    *work -= 1 + 2 * (int64_t)count;
}

/* ---- One match after the other ---- */

static enum match_result score_last(struct search_matches *matches, struct search_match *match,
                                    int64_t *work, struct search_error *error)
{
    *match = matches->fetched[matches->fetched_at - 1];
    enum match_result result = matches_score(matches, match, work, error);
    matches->awaits_score = result != MATCH_FOUND;
    return result;
}

enum match_result matches_next(struct search_matches *matches, struct search_match *match,
                               int64_t *work, struct search_error *error)
{
    if (matches->plan.root == NULL) {
        ensure(!matches->scores_all || matches->knn == NULL);
        if (matches->scores_all && sums_shares(matches))
            matches->plan.context.scoring = &matches->scoring;
        matches->batch.has_exact_scores = !matches->scores_all || !uses_distance(matches);
        enum plan_state state = plan_step(&matches->plan, work);
        if (state != PLAN_DONE) return result_of_unfinished(state, error);
    }
    matches->plan.context.reader.work = work;
    if (matches->awaits_score) return score_last(matches, match, work, error);
    if (matches->knn != NULL && !matches->has_tried_graph && !try_graph(matches, work))
        return MATCH_PAUSED;
    if (matches->nearest_at < matches->nearest.hit_count) {
        *match = next_nearest(matches);
        return MATCH_FOUND;
    }
    do {
        if (matches->fetched_at < matches->fetched_count) {
            *match = matches->fetched[matches->fetched_at++];
            return matches->batch.has_exact_scores ? MATCH_FOUND
                                                   : score_last(matches, match, work, error);
        }
        if (!matches->is_asking && matches->batch_at < matches->batch.ids.count) {
            (matches->knn != NULL ? measure_from_batch : fetch_from_batch)(matches, work);
        } else if (!matches->is_asking &&
                   candidates_have_ended(&matches->candidates, &matches->snapshot)) {
            return MATCH_END;
        } else if (reads_all_vectors(matches)) {
            fetch_by_vectors(matches, work);
        } else {
            find_batch(matches, work);
        }
    } while (*work > 0);
    return MATCH_PAUSED;
}

double matches_distance(struct search_matches *matches, const struct search_doc *doc, size_t index,
                        int64_t *work)
{
    const struct query_vector *vector = matches->request->distances[index];
    double distance;
    if (!vector_scan_distance(matches->vector_scans[index].scan, doc->id, &distance, work))
        return NAN;
    if (vector == &matches->request->knn) return distance;
    /* A document that another branch of an OR has found may be outside the radius. */
    const struct query_node *range =
        (const void *)((const char *)vector - offsetof(struct query_node, vector));
    return distance <= range->radius ? distance : NAN;
}
