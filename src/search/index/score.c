/* Summing the shares of the clauses that match a document.
 *
 * Like an iterator, a clause may leave a question open when the work is used up. It keeps its sum
 * meanwhile, and looks at the work only after it has got on. */
#include "search/index/score.h"

#include "base/ensure.h"
#include "base/heap_array.h"
#include "base/memory.h"
#include "search/index/score_clause.h"
#include "search/index/stop_word_count.h"
#include "search/index/word_distance.h"
#include <float.h>

struct search_scores {
    struct search_plan plan; /* its arena owns the clauses */
    struct score_formula formula;
    struct score_clause *root;
    uint64_t demand; /* at least the number of documents that will be asked for */
    bool uses_positions;
    bool has_too_many_expansions;

    /* These are for the document that is being asked for. */
    uint64_t id;
    bool is_summed;
    struct doc_size size;
    struct operand_positions positions;
    struct doc_frequency frequency;
};

struct search_scores *scores_create(const struct search_plan *plan,
                                    const struct score_formula *formula)
{
    struct search_scores *scores = memory_alloc(sizeof(*scores));
    *scores = (struct search_scores){ .formula = *formula, .demand = plan->root->estimate };
    plan_init(&scores->plan, plan->context.index, plan->context.snapshot, plan->request,
              plan->vector_scans);
    scores->root = score_clause_create(&scores->plan, plan->request->query);
    enum score_kind kind = scores->root->kind;
    scores->uses_positions =
        score_uses_distance(formula) && (kind == SCORE_ALL_OF || kind == SCORE_ANY_OF);
    return scores;
}

void scores_destroy(struct search_scores *scores)
{
    if (scores == NULL) return;
    plan_fini(&scores->plan);
    operand_positions_fini(&scores->positions);
    doc_frequency_fini(&scores->frequency);
    memory_free(scores);
}

/* ---- Sums ---- */

/* A heap hands out its clauses in an order that depends on the documents before. Shares of single
 * precision have an exact sum in any order, so equal documents tie, and then go by key. */
static inline void add_share(struct score_clause *clause, double share, bool takes_best)
{
    share = (float)MIN(share, FLT_MAX);
    clause->sum = takes_best ? MAX(clause->sum, share) : clause->sum + share;
}

/* Only the best of an affix's words counts, or a short affix would outweigh all other clauses. */
static inline bool takes_best(const struct search_scores *scores, const struct score_clause *clause)
{
    if (clause->kind == SCORE_ALL_OF) return false;
    return scores->formula.scorer == SCORER_DISMAX ||
           (clause->kind == SCORE_TERMS && clause->node->match != MATCH_EXACT);
}

static inline double weight_of(const struct score_clause *clause)
{
    return MIN(clause->node->weight, FLT_MAX);
}

/* ---- Terms ---- */

/* False: the work is used up. Most words of an affix are in no match, and never need their own.
 * Such a word is taken to be as common on the other shards as it is here. */
static bool find_idf(struct search_scores *scores, const struct score_clause *clause,
                     struct term_group group, double *idf)
{
    const struct search_statistics *statistics = scores->plan.request->statistics;
    const struct score_formula *formula = &scores->formula;
    if (statistics != NULL && clause->node->match == MATCH_EXACT) {
        enum term_role role =
            clause->kind == SCORE_TERM ? score_clause_role(clause) : TERM_STEM_GROUP;
        *idf = score_idf(formula, (double)statistics->doc_counts[clause->node->term_number][role]);
        return true;
    }
    if (!doc_frequency_step(&scores->frequency, &scores->plan.context, group)) return false;
    double scale = formula->doc_count / MAX(formula->own_doc_count, 1);
    *idf = score_idf(formula, scores->frequency.result * scale);
    return true;
}

/* False: the work is used up. */
static bool find_whole_word_idf(struct search_scores *scores, struct score_clause *word)
{
    const struct search_statistics *statistics = scores->plan.request->statistics;
    double count = 0;
    if (statistics != NULL) {
        count = (double)statistics->doc_counts[word->node->term_number][TERM_TEXT];
    } else if (word->whole_word != NULL) {
        struct term_group whole = { &word->whole_word, 1, NULL };
        if (!doc_frequency_step(&scores->frequency, &scores->plan.context, whole)) return false;
        count = scores->frequency.result;
    }
    word->idf = count > 0 ? score_idf(&scores->formula, count) : 0;
    return true;
}

/* False: the work is used up. */
static inline bool find_term_idf(struct search_scores *scores, struct score_clause *term)
{
    struct score_clause *word = term->parent;
    if (score_prefers_whole_word(&scores->formula, term->node)) {
        if (isnan(word->idf) && !find_whole_word_idf(scores, word)) return false;
        if (word->idf > 0) {
            term->idf = word->idf;
            return true;
        }
    }
    struct term_group own = { &term->iterator->term.cursor.postings, 1, NULL };
    return find_idf(scores, term, own, &term->idf);
}

static inline bool takes_position(const struct search_scores *scores,
                                  const struct score_clause *term)
{
    return scores->uses_positions && term->node->kind == QUERY_WORD &&
           term->seen_count < WORD_POSITIONS_MAX;
}

/* False: the work is used up. */
static bool count_stop_words(struct iterator_context *context, struct score_clause *term)
{
    if (term->stops == NULL && term->seen_count == 0) term->stops = stop_word_count_create(context);
    return stop_word_count_step(term->stops, context, term->iterator->term.cursor.posting);
}

/* A frequency is that in all fields, whichever the clause names. */
static inline void count_occurrence(struct search_scores *scores, struct score_clause *term,
                                    uint64_t place)
{
    const struct iterator_context *context = &scores->plan.context;
    const struct search_index *index = context->index;
    bool matches = iterator_is_in_fields(context, term->iterator->term.fields, place);
    term->found_count |= matches;
    if (term->node->kind != QUERY_WORD) {
        term->sum = 1;
        return;
    }
    uint32_t weight = index->text_weights[index_field_of(index, place)];
    term->sum += weight;
    if (term->is_in_stem && iterator_is_in_fields(context, &index->stemmed_fields, place)) {
        term->parent->stem->frequency += MAX(weight / 5, 1);
        term->parent->stem->matches |= matches;
    }
    if (takes_position(scores, term)) {
        operand_positions_add(&scores->positions, term->operand,
                              position_without_stop_words(term->stops, index, place));
        term->seen_count++;
    }
}

/* As in RediSearch, the weight of a word does not apply to what only its stem finds. */
static inline double share_of_term(struct search_scores *scores, struct score_clause *term)
{
    const struct postings *postings = term->iterator->term.cursor.postings;
    double share =
        term->parent->idf > 0
            ? score_whole_word(&scores->formula, term->idf, postings == term->parent->whole_word,
                               term->sum, scores->size)
            : score_term(&scores->formula, term->idf, term->sum, scores->size);
    if (term->node->weight == 1) return share;
    bool is_stem = term->parent->stem != NULL &&
                   !bytes_equal(term_text(term_of_postings(postings)), term->node->text);
    return is_stem ? share : share * weight_of(term);
}

static enum iterator_answer ask_term(struct search_scores *scores, struct score_clause *term)
{
    struct iterator_context *context = &scores->plan.context;
    struct postings_cursor *cursor = &term->iterator->term.cursor;
    uint64_t id = scores->id, version = context->index->version;
    probe_enter(context->probe, STAGE_MATCHING, term->node);
    postings_seek(cursor, (struct posting){ id, 0 }, version, context->work);
    while (cursor->posting.id == id) {
        if (takes_position(scores, term) && !count_stop_words(context, term)) return ANSWER_OPEN;
        count_occurrence(scores, term, cursor->posting.place);
        postings_seek(cursor, (struct posting){ id, cursor->posting.place + 1 }, version,
                      context->work);
        if (--*context->work <= 0) return ANSWER_OPEN;
    }
    bool has_share = term->found_count > 0 && term->is_own_term;
    if (has_share && isnan(term->idf) && !find_term_idf(scores, term)) return ANSWER_OPEN;
    term->next = cursor->posting.id;
    term->sum = has_share ? share_of_term(scores, term) : 0;
    return term->found_count > 0 ? ANSWER_YES : ANSWER_NO;
}

/* False: the work is used up. */
static bool add_stem(struct search_scores *scores, struct score_clause *word)
{
    struct score_stem *stem = word->stem;
    if (isnan(stem->idf) && !find_idf(scores, word, stem->words, &stem->idf)) return false;
    add_share(word, score_term(&scores->formula, stem->idf, stem->frequency, scores->size),
              takes_best(scores, word));
    return true;
}

/* ---- Groups ---- */

static enum iterator_answer ask(struct search_scores *scores, struct score_clause *clause);

static inline bool is_next_lower(const void *a, const void *b, void *context)
{
    struct score_clause *const *left = a, *const *right = b;
    return (*left)->next < (*right)->next;
}

/* Puts the first clause in its place in the heap. Returns how many levels it has sunk. */
static inline unsigned sink_first(struct score_clause **children, size_t count)
{
    struct score_clause *first = children[0];
    const struct heap_array heap = { children, sizeof(void *), count, is_next_lower };
    return heap_sink(heap, 0, &first);
}

static enum iterator_answer ask_any(struct search_scores *scores, struct score_clause *any)
{
    struct score_clause **heap = any->children;
    int64_t *work = scores->plan.context.work;
    while (any->count > 0 && heap[0]->next <= scores->id) {
        enum iterator_answer answer = ask(scores, heap[0]);
        if (answer == ANSWER_OPEN) return answer;
        if (answer == ANSWER_YES) add_share(any, heap[0]->sum, takes_best(scores, any));
        any->found_count += answer == ANSWER_YES;
        *work -= 1 + sink_first(heap, any->count);
        if (*work <= 0) return ANSWER_OPEN;
    }
    if (any->stem != NULL && any->stem->matches && !add_stem(scores, any)) return ANSWER_OPEN;
    if (any->kind == SCORE_OPTIONAL) return ANSWER_YES;
    any->next = any->count > 0 ? heap[0]->next : ID_END;
    return any->found_count > 0 ? ANSWER_YES : ANSWER_NO;
}

static enum iterator_answer ask_all(struct search_scores *scores, struct score_clause *all)
{
    while (all->found_count < all->count) {
        struct score_clause *child = all->children[all->found_count];
        enum iterator_answer answer = ask(scores, child);
        if (answer == ANSWER_NO) all->next = child->next;
        if (answer != ANSWER_YES) return answer;
        add_share(all, child->sum, false);
        all->found_count++;
        if (--*scores->plan.context.work <= 0) return ANSWER_OPEN;
    }
    return ANSWER_YES;
}

static double share_of_filter(const struct search_scores *scores, const struct query_node *node)
{
    if (node->kind == QUERY_NOT || node->kind == QUERY_VECTOR_RANGE) return 0;
    if (node->kind != QUERY_ALL) return score_filter(&scores->formula);
    /* Before KNN, the star only says that there is no filter. */
    return scores->plan.request->has_knn ? 0 : score_term(&scores->formula, 1, 1, scores->size);
}

/* ---- Any clause ---- */

static inline void begin_document(struct search_scores *scores, struct score_clause *clause)
{
    clause->id = scores->id;
    clause->is_tested = clause->iterator == NULL || clause->kind == SCORE_TERM;
    clause->found_count = clause->seen_count = 0;
    clause->first_position = (uint32_t)scores->positions.count;
    clause->sum = 0;
    if (clause->stem == NULL) return;
    clause->stem->frequency = 0;
    clause->stem->matches = false;
}

static inline enum iterator_answer ask_by_kind(struct search_scores *scores,
                                               struct score_clause *clause)
{
    if (!clause->is_tested) {
        enum iterator_answer answer =
            iterator_ask(&scores->plan.context, clause->iterator, scores->id, scores->demand);
        if (answer == ANSWER_NO) clause->next = clause->iterator->next;
        if (answer != ANSWER_YES) return answer;
        clause->is_tested = true;
    }
    switch (clause->kind) {
    case SCORE_TERM: return ask_term(scores, clause);
    case SCORE_ALL_OF: return ask_all(scores, clause);
    case SCORE_FILTER: clause->sum = share_of_filter(scores, clause->node); return ANSWER_YES;
    default: return ask_any(scores, clause);
    }
}

static enum iterator_answer ask(struct search_scores *scores, struct score_clause *clause)
{
    if (clause->next > scores->id) return ANSWER_NO;
    if (!clause->is_planned) {
        enum plan_state state = score_clause_plan(&scores->plan, clause);
        scores->has_too_many_expansions = state == PLAN_TOO_MANY_EXPANSIONS;
        if (state != PLAN_DONE) return ANSWER_OPEN;
        clause->is_planned = true;
    }
    if (clause->id != scores->id) begin_document(scores, clause);
    enum iterator_answer answer = ask_by_kind(scores, clause);
    if (answer == ANSWER_OPEN) return answer;
    clause->next = MAX(clause->next, scores->id + 1);
    if (answer == ANSWER_NO)
        scores->positions.count = clause->first_position;
    else if (clause->kind != SCORE_TERM && clause->kind != SCORE_TERMS)
        clause->sum *= weight_of(clause);
    return answer;
}

/* ---- The document ---- */

/* Operands that have no distance count as if each stood next to the one before. */
static double distance_of_operands(struct search_scores *scores, int64_t *work)
{
    uint32_t count = scores->root->found_count;
    if (!scores->uses_positions || count < 2) return 1;
    double distance = operand_positions_distance(&scores->positions, work);
    return distance > 0 ? distance : count - 1;
}

static double score_of_doc(const struct search_scores *scores, const struct search_doc *doc)
{
    const struct search_definition *definition = scores->plan.context.index->definition;
    double own =
        definition->score_field.size > 0 ? doc_first_number(doc, DOC_SCORE_FIELD).real : NAN;
    return (float)(isnan(own) ? definition->score : own);
}

enum plan_state scores_step(struct search_scores *scores, const struct search_doc *doc,
                            double *score, int64_t *work)
{
    ensure(doc->id >= scores->id);
    scores->plan.context.work = work;
    if (doc->id != scores->id) {
        scores->id = doc->id;
        scores->size = doc_size_of(doc);
        scores->positions.count = scores->positions.sorted_count = 0;
        scores->is_summed = scores->formula.scorer == SCORER_DOCSCORE;
    }
    if (!scores->is_summed) {
        enum iterator_answer answer = ask(scores, scores->root);
        if (scores->has_too_many_expansions) return PLAN_TOO_MANY_EXPANSIONS;
        if (answer == ANSWER_OPEN) return PLAN_MORE;
        ensure(answer == ANSWER_YES);
        scores->is_summed = true;
    }
    if (!operand_positions_sort(&scores->positions, work)) return PLAN_MORE;
    *score =
        score_total(&scores->formula, scores->root->sum, score_of_doc(scores, doc), scores->size) /
        distance_of_operands(scores, work);
    *work -= 2;
    return PLAN_DONE;
}
