/* Driving the iterators, or the scan of all vectors, and passing on what the snapshot sees. */
#include "search/index/matches.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>
#include <stdio.h>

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
    matches->id = 1;
    matches->batch_at = matches->batch_count = 0;
}

void matches_init(struct search_matches *matches, struct search_index *index,
                  const struct search_request *request, const struct search_scope *scope)
{
    memset(matches, 0, offsetof(struct search_matches, batch));
    matches->index = index;
    matches->request = request;
    matches->scope = *scope;
    matches->scores_all = request->has_scores && !request->has_knn;
    matches->formula = score_formula_of(request, &index->docs);
    doc_table_begin_snapshot(&index->docs, &matches->snapshot);
    index->last_scan_ms = MAX(index->last_scan_ms, scope->wall_ms);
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
    scores_destroy(matches->scores);
    plan_fini(&matches->plan);
    nearest_fini(&matches->nearest);
    for (size_t i = 0; i < matches->vector_scan_count; i++)
        vector_scan_destroy(matches->vector_scans[i].scan);
    memory_free(matches->vector_scans);
    vector_scan_destroy(matches->knn);
    doc_table_end_snapshot(&matches->snapshot);
}

/* Without a filter, KNN reads the vectors in the order in which they are stored. */
static bool reads_all_vectors(const struct search_matches *matches)
{
    return matches->knn != NULL && plan_matches_all(&matches->plan);
}

/* False: the graph needs another step. Afterwards only what is not in the graph is left to scan. */
static bool try_graph(struct search_matches *matches, int64_t *work)
{
    struct nearest_query query = { &matches->plan, matches->knn, &matches->scope,
                                   matches->request->k };
    probe_enter(matches->request->probe, STAGE_MATCHING, NULL);
    enum nearest_state state = nearest_step(&matches->nearest, &query, work);
    if (state == NEAREST_REPLAN) {
        plan_fini(&matches->plan);
        begin(matches);
    } else if (state == NEAREST_FOUND) {
        matches->id = vector_scan_linked_id(matches->knn) + 1;
        vector_scan_skip_linked(matches->knn);
    }
    matches->has_tried_graph = state == NEAREST_FOUND || state == NEAREST_GIVEN_UP;
    return matches->has_tried_graph;
}

static struct search_match next_nearest(struct search_matches *matches)
{
    struct vector_hit hit = matches->nearest.hits[matches->nearest_at++];
    /* The snapshot sees the document, and so keeps it. */
    void *const *cell = id_trie_find(&matches->index->docs.ids, hit.id);
    ensure(cell != NULL);
    return (struct search_match){ .doc = *cell, .distance = hit.distance };
}

static size_t fetch_by_vectors(struct search_matches *matches, int64_t *work)
{
    probe_enter(matches->request->probe, STAGE_MATCHING, NULL);
    size_t count = vector_scan_next(matches->knn, matches->batch, MATCH_BATCH_MAX, work), kept = 0;
    for (size_t i = 0; i < count; i++)
        if (matches->batch[i].distance <= matches->distance_max)
            matches->batch[kept++] = matches->batch[i];
    if (vector_scan_is_done(matches->knn)) matches->id = ID_END;
    return kept;
}

static size_t fetch_by_iterators(struct search_matches *matches, int64_t *work)
{
    struct search_iterator *root = matches->plan.root;
    const struct doc_table *docs = &matches->index->docs;
    uint64_t id = matches->id, demand = table_count(docs->by_key) + docs->tombstone_count;
    size_t count = 0;
    do {
        enum iterator_answer answer = iterator_ask(&matches->plan.context, root, id, demand);
        if (answer == ANSWER_OPEN) break;
        if (answer == ANSWER_YES) matches->batch[count++].id = id;
        /* An iterator that cannot skip must not walk through the ids of long dead documents. */
        bool is_gap = root->next == id + 1 && id_trie_find(&docs->ids, id + 1) == NULL;
        id = is_gap ? id_trie_next(&docs->ids, id + 1) : root->next;
    } while (*work > 0 && id <= matches->snapshot.last_id && count < MATCH_BATCH_MAX);
    matches->id = id;
    return count;
}

/* Only documents that the snapshot sees are kept, since any other may be freed before its turn. */
static void fetch_batch(struct search_matches *matches, int64_t *work)
{
    const struct doc_table *docs = &matches->index->docs;
    size_t count = reads_all_vectors(matches) ? fetch_by_vectors(matches, work)
                                              : fetch_by_iterators(matches, work);
    void *const *cells[MATCH_BATCH_MAX];
    for (size_t i = 0; i < count; i++) {
        cells[i] = id_trie_find(&docs->ids, matches->batch[i].id);
        __builtin_prefetch(cells[i]);
    }
    for (size_t i = 0; i < count; i++) {
        if (cells[i] == NULL) continue;
        __builtin_prefetch(*cells[i]);
        __builtin_prefetch((const char *)*cells[i] + 48);
    }
    matches->batch_at = matches->batch_count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct search_doc *doc = cells[i] == NULL ? NULL : *cells[i];
        if (doc == NULL || !doc_table_sees(docs, &matches->snapshot, doc)) continue;
        if (!scope_has(&matches->scope, doc)) continue;
        matches->batch[matches->batch_count].distance =
            reads_all_vectors(matches) ? matches->batch[i].distance : 0;
        matches->batch_docs[matches->batch_count++] = doc;
    }
    *work -= 1 + 2 * (int64_t)count;
}

static enum iterator_answer check_next(struct search_matches *matches, struct search_match *match,
                                       int64_t *work)
{
    struct search_plan *plan = &matches->plan;
    *match = (struct search_match){ .doc = matches->batch_docs[matches->batch_at],
                                    .distance = matches->batch[matches->batch_at].distance };
    enum iterator_answer answer =
        plan->filter == NULL ? ANSWER_YES
                             : iterator_ask(&plan->context, plan->filter, match->doc->id, 0);
    if (answer == ANSWER_OPEN) return answer;
    matches->batch_at++;
    if (answer == ANSWER_NO || matches->knn == NULL || reads_all_vectors(matches)) return answer;
    probe_enter(plan->context.probe, STAGE_MATCHING, NULL);
    bool has_vector = vector_scan_distance(matches->knn, match->doc->id, &match->distance, work);
    return has_vector ? ANSWER_YES : ANSWER_NO;
}

static enum match_result result_of_unfinished(enum plan_state state, struct search_error *error)
{
    if (state == PLAN_MORE) return MATCH_PAUSED;
    snprintf(error->text, sizeof(error->text),
             "The query's affixes, patterns, fuzzy terms, stems and slops expand to more "
             "than %d words or tags",
             SEARCH_EXPANSIONS_MAX);
    return MATCH_FAILED;
}

enum match_result matches_score(struct search_matches *matches, struct search_match *match,
                                int64_t *work, struct search_error *error)
{
    if (matches->scores == NULL) matches->scores = scores_create(&matches->plan, &matches->formula);
    enum plan_state state = scores_step(matches->scores, match->doc, &match->score, work);
    return state == PLAN_DONE ? MATCH_FOUND : result_of_unfinished(state, error);
}

static enum match_result score_last(struct search_matches *matches, struct search_match *match,
                                    int64_t *work, struct search_error *error)
{
    ensure(matches->knn == NULL);
    *match = (struct search_match){ .doc = matches->batch_docs[matches->batch_at - 1] };
    enum match_result result = matches_score(matches, match, work, error);
    matches->awaits_score = result != MATCH_FOUND;
    return result;
}

enum match_result matches_next(struct search_matches *matches, struct search_match *match,
                               int64_t *work, struct search_error *error)
{
    if (matches->plan.root == NULL) {
        enum plan_state state = plan_step(&matches->plan, work);
        if (state != PLAN_DONE) return result_of_unfinished(state, error);
    }
    matches->plan.context.work = work;
    if (matches->awaits_score) return score_last(matches, match, work, error);
    if (matches->knn != NULL && !matches->has_tried_graph && !try_graph(matches, work))
        return MATCH_PAUSED;
    if (matches->nearest_at < matches->nearest.hit_count) {
        *match = next_nearest(matches);
        return MATCH_FOUND;
    }
    do {
        if (matches->batch_at < matches->batch_count) {
            if (check_next(matches, match, work) == ANSWER_YES)
                return matches->scores_all ? score_last(matches, match, work, error) : MATCH_FOUND;
        } else if (matches->id > matches->snapshot.last_id) {
            return MATCH_END;
        } else {
            fetch_batch(matches, work);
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
