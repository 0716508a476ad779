/* How groups, lists and ranges answer. Each looks at the work only after it has got on, so that a
 * query ends however small its slices are. */
#include "search/index/iterator.h"

#include "base/ensure.h"
#include "base/heap_array.h"
#include "search/index/materialize.h"
#include "search/index/phrase.h"
#include "search/index/proximity.h"
#include "search/index/scoring.h"
#include "search/index/term_iterator.h"
#include <math.h>

/* So many terms, as of a word and its stem, are asked faster than they are materialized. */
#define FEW_TERMS_MAX 16

static void hit_all(struct batch_question *question)
{
    batch_all_places(question->hits);
    question->hit_count = question->batch.count;
}

/* Asks a child about a batch, or goes on with that. NULL: the question is open. */
static const struct batch_question *ask_child(struct iterator_context *context,
                                              struct batch_question *question,
                                              struct search_iterator *child, struct id_batch batch,
                                              uint64_t demand)
{
    if (!question->is_asking) question_begin(context, &question->inner, batch, demand);
    question->is_asking = !iterator_ask(context, child, question->inner);
    return question->is_asking ? NULL : question->inner;
}

/* ---- AND, OR and NOT ---- */

/* Keeps of an AND's ids so far those that the child matches. */
static void narrow(struct batch_question *question, const struct search_iterator *child,
                   const struct batch_question *answer, bool is_scored)
{
    uint32_t count = answer->hit_count;
    const uint8_t *places = answer->hits;
    for (uint32_t i = 0; is_scored && i < count; i++)
        question->shares[i] =
            question->shares[places[i]] + (child->is_scored ? answer->shares[i] : child->share);
    if (count == question->hit_count) return;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t place = places[i];
        question->offsets[i] = question->offsets[place];
        question->hits[i] = question->hits[place];
    }
    question->hit_count = count;
}

static bool ask_and(struct iterator_context *context, struct search_iterator *all,
                    struct batch_question *question)
{
    struct id_batch batch = question->batch;
    if (!question->is_open) {
        hit_all(question);
        memcpy(question->offsets, batch.offsets, batch.count * sizeof(*batch.offsets));
        if (all->is_scored) memset(question->shares, 0, batch.count * sizeof(double));
    }
    while (question->at < all->group.count && question->hit_count > 0) {
        uint32_t at = (question->at + all->group.first) % all->group.count;
        struct search_iterator *child = all->group.children[at];
        struct id_batch rest = { batch.base, question->offsets, question->hit_count };
        uint64_t demand = at == 0 ? question->demand : MIN(question->demand, all->estimate);
        const struct batch_question *answer = ask_child(context, question, child, rest, demand);
        if (answer == NULL) return false;
        all->next = MAX(all->next, child->next);
        narrow(question, child, answer, all->is_scored);
        question->at++;
        if (!context_spend(context, 1 + answer->hit_count / 16)) return false;
    }
    return true;
}

static inline bool is_next_lower(const void *a, const void *b, void *context)
{
    struct search_iterator *const *left = a, *const *right = b;
    return (*left)->next < (*right)->next;
}

/* Puts the first child in its place in the heap. Returns how many levels it has sunk. */
static inline unsigned sink_first(struct search_iterator **children, size_t count)
{
    struct search_iterator *first = children[0];
    const struct heap_array heap = { children, sizeof(void *), count, is_next_lower };
    return heap_sink(heap, 0, &first);
}

/* Until an OR has its answer, its marks and shares stand at the places of their ids. */
static void unite(struct batch_question *question, const struct search_iterator *child,
                  const struct batch_question *answer, bool is_scored, bool takes_best)
{
    uint32_t count = answer->hit_count;
    question->found_count += count > 0;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t place = answer->hits[i];
        question->marks[place] = true;
        if (!is_scored) continue;
        double share = child->is_scored ? answer->shares[i] : child->share;
        double before = question->shares[place];
        question->shares[place] = takes_best ? MAX(before, share) : before + share;
    }
}

static void hit_marked(struct batch_question *question, bool is_scored)
{
    uint32_t count = 0, end = question->batch.count;
    if (memchr(question->marks, false, end) == NULL) {
        hit_all(question);
        return;
    }
    for (uint32_t i = 0; i < end; i++) {
        question->hits[count] = (uint8_t)i;
        if (is_scored) question->shares[count] = question->shares[i];
        count += question->marks[i];
    }
    question->hit_count = count;
}

static bool ask_or(struct iterator_context *context, struct search_iterator *any,
                   struct batch_question *question)
{
    struct id_batch batch = question->batch;
    struct search_iterator **heap = any->group.children;
    bool takes_best = any->is_scored && scoring_takes_best(context->scoring, any);
    if (!question->is_open) {
        question->found_count = 0;
        memset(question->marks, any->kind == ITERATOR_OPTIONAL, sizeof(question->marks));
        if (any->is_scored) memset(question->shares, 0, batch.count * sizeof(double));
        if (any->is_scored && any->is_lead) scoring_keep_lengths(context, question);
        if (any->word != NULL) scoring_begin_word(context, any->word, batch.count);
    }
    while (question->is_asking || heap[0]->next <= batch_last(batch)) {
        const struct batch_question *answer =
            ask_child(context, question, heap[0], batch, question->demand);
        if (answer == NULL) return false;
        unite(question, heap[0], answer, any->is_scored, takes_best);
        int64_t work = answer->hit_count / 16 + sink_first(heap, any->group.count);
        if (!context_spend(context, work)) return false;
    }
    if (any->word != NULL && !scoring_add_stem(context, any, question)) return false;
    if (any->is_scored && any->is_lead) context->scoring->measured = NULL;
    if (any->kind == ITERATOR_OR) any->next = heap[0]->next;
    hit_marked(question, any->is_scored);
    return true;
}

static bool ask_not(struct iterator_context *context, struct search_iterator *negation,
                    struct batch_question *question)
{
    const struct batch_question *answer = ask_child(context, question, negation->group.children[0],
                                                    question->batch, question->demand);
    if (answer == NULL) return false;
    memset(question->marks, true, sizeof(question->marks));
    for (uint32_t i = 0; i < answer->hit_count; i++) question->marks[answer->hits[i]] = false;
    hit_marked(question, false);
    context_spend(context, question->batch.count / 8);
    return true;
}

/* ---- Lists and ranges ---- */

static bool ask_list(struct iterator_context *context, struct search_iterator *iterator,
                     struct batch_question *question)
{
    question->hit_count = id_list_keep(iterator->list, question->batch, question->hits);
    iterator->next = id_list_seek(iterator->list, batch_last(question->batch) + 1);
    context_spend(context, question->batch.count / 8);
    return true;
}

/* Whether a range or an OR costs less as a list, if it is asked for so many ids. */
static bool should_materialize(const struct iterator_context *context,
                               const struct search_iterator *iterator, uint64_t demand)
{
    uint64_t estimate = iterator->estimate;
    if (iterator->kind == ITERATOR_OR) {
        uint64_t count = iterator->group.leaf_count;
        return count > FEW_TERMS_MAX && estimate / 16 / count <= demand;
    }
    ensure(iterator->node != NULL);
    /* An item of a column costs as much as an id that is materialized, and a record as 16. */
    if (iterator->node->kind == QUERY_RADIUS) return estimate / 2 <= demand;
    bool has_column = doc_columns_find(&context->index->docs.columns, iterator->node->field) != 0;
    return (has_column ? 2 * estimate : estimate / 16) <= demand;
}

/* False: the work is used up. */
static bool turn_into_list_if_cheaper(struct iterator_context *context,
                                      struct search_iterator *iterator, uint64_t demand)
{
    if (!iterator->has_chosen && should_materialize(context, iterator, demand))
        iterator->list = materialize_create_list_within_budget(context, iterator->estimate);
    iterator->has_chosen = true;
    if (iterator->list == NULL) return true;
    if (!materialize_and_sort(context, iterator, iterator->list)) return false;
    iterator->kind = ITERATOR_LIST;
    return true;
}

static bool is_in_range(const struct query_node *node, struct numeric number, int64_t *work)
{
    if (node->kind == QUERY_RADIUS) return search_circle_contains(node->circle, number.real, work);
    return numeric_compare(number, node->min) >= 0 && numeric_compare(number, node->max) <= 0;
}

static bool has_number_in_range(struct iterator_context *context, const struct query_node *node,
                                uint64_t id)
{
    const struct search_doc *doc = doc_table_doc(&context->index->docs, context->snapshot, id);
    if (doc == NULL) return false;
    struct doc_numbers numbers = doc_numbers_of(doc);
    context_spend(context, 5 + (numbers.end - numbers.at) / 16);
    for (struct numeric number; !isnan((number = doc_numbers_next(&numbers, node->field)).real);)
        if (is_in_range(node, number, context->reader.work)) return true;
    return false;
}

/* Goes on from `at` for as long as the items decide. */
static void compare_items(const struct query_node *node, const uint64_t *items,
                          struct batch_question *question)
{
    uint64_t min = numeric_key_of_real(node->min.real) + (node->min.remainder > 0);
    uint64_t max = numeric_key_of_real(node->max.real) - (node->max.remainder < 0);
    uint64_t width = min <= max ? max - min + 1 : 0;
    uint32_t at = question->at, count = question->hit_count;
    for (uint32_t end = question->batch.count; at < end && items[at] != ITEM_IN_RECORD; at++) {
        question->hits[count] = (uint8_t)at;
        count += items[at] - min < width;
    }
    question->at = at;
    question->hit_count = count;
}

static bool ask_range(struct iterator_context *context, struct search_iterator *range,
                      struct batch_question *question)
{
    const struct query_node *node = range->node;
    ensure(node != NULL);
    struct id_batch batch = question->batch;
    uint64_t items[BATCH_MAX];
    doc_columns_gather(&context->index->docs.columns, node->field, batch, items);
    context_spend(context, 2 + batch.count / 4);
    for (;;) {
        if (node->kind == QUERY_RANGE) compare_items(node, items, question);
        if (question->at == batch.count) return true;
        uint64_t item = items[question->at];
        bool matches = item == ITEM_IN_RECORD
                           ? has_number_in_range(context, node, batch_id(batch, question->at))
                           : item != ITEM_NONE &&
                                 is_in_range(node, numeric_of_double(numeric_real_of_key(item)),
                                             context->reader.work);
        question->hits[question->hit_count] = (uint8_t)question->at++;
        question->hit_count += matches;
        if (!context_spend(context, 1)) return false;
    }
}

/* ---- What is asked about one id at a time ---- */

static enum iterator_answer ask_vector_range(struct iterator_context *context,
                                             struct search_iterator *range, uint64_t id,
                                             uint64_t demand)
{
    ensure(range->node != NULL);
    const struct query_vector *vector = &range->node->vector;
    struct vector_radius radius = { range->node->radius, vector->epsilon,
                                    MIN(vector->ef_runtime, SEARCH_GRAPH_WIDTH_MAX + 1) };
    /* The plan's estimate is one more than the number of documents. */
    double share = vector->policy == POLICY_SCAN ? 0 : (double)demand / (double)range->estimate;
    int64_t *work = context->reader.work;
    if (!vector_scan_narrow(range->vectors, radius, share, work)) return ANSWER_OPEN;
    range->next = vector_scan_seek(range->vectors, id);
    if (range->next > id) return ANSWER_NO;

    double distance;
    if (!vector_scan_distance(range->vectors, id, &distance, work)) return ANSWER_NO;
    return distance <= range->node->radius ? ANSWER_YES : ANSWER_NO;
}

static bool ask_each(struct iterator_context *context, struct search_iterator *iterator,
                     struct batch_question *question)
{
    while (question->at < question->batch.count) {
        uint64_t id = batch_id(question->batch, question->at);
        if (id < iterator->next) {
            question->at = batch_seek(context->reader.loops, question->batch, iterator->next);
            continue;
        }
        enum iterator_answer answer =
            iterator->kind == ITERATOR_PROXIMITY
                ? proximity_ask(context, iterator, id)
                : ask_vector_range(context, iterator, id, question->demand);
        if (answer == ANSWER_OPEN) return false;
        question->hits[question->hit_count] = (uint8_t)question->at++;
        question->hit_count += answer == ANSWER_YES;
        if (!context_spend(context, 1)) return false;
    }
    return true;
}

/* ---- Any iterator ---- */

static bool ask_by_kind(struct iterator_context *context, struct search_iterator *iterator,
                        struct batch_question *question)
{
    switch (iterator->kind) {
    case ITERATOR_NONE: iterator->next = ID_END; return true;
    case ITERATOR_ALL:
        hit_all(question);
        if (iterator->is_scored) scoring_share_all(context, question);
        return true;
    case ITERATOR_TERM: return term_ask(context, iterator, question);
    case ITERATOR_PHRASE: return phrase_ask(context, iterator, question);
    case ITERATOR_AND: return ask_and(context, iterator, question);
    case ITERATOR_OR:
    case ITERATOR_OPTIONAL: return ask_or(context, iterator, question);
    case ITERATOR_NOT: return ask_not(context, iterator, question);
    case ITERATOR_LIST: return ask_list(context, iterator, question);
    case ITERATOR_RANGE: return ask_range(context, iterator, question);
    case ITERATOR_VECTOR_RANGE:
    case ITERATOR_PROXIMITY: return ask_each(context, iterator, question);
    }
    ensure_unreachable();
}

bool iterator_ask(struct iterator_context *context, struct search_iterator *iterator,
                  struct batch_question *question)
{
    uint64_t last = batch_last(question->batch);
    context_spend(context, 1);
    /* The time of an iterator without a clause of its own goes to the clause around it. */
    if (iterator->node != NULL) probe_enter(context->probe, STAGE_MATCHING, iterator->node);
    if (!question->is_open) {
        question->hit_count = question->at = question->pending_at = question->pending_end = 0;
        question->place = 0;
        question->is_asking = false;
        bool is_implied = iterator->is_lead && iterator->is_exactly_listable;
        if (is_implied) hit_all(question);
        if (is_implied || iterator->next > last) return true;
        bool may_turn = iterator->kind == ITERATOR_RANGE ||
                        (iterator->kind == ITERATOR_OR && iterator->is_exactly_listable);
        if (may_turn && !turn_into_list_if_cheaper(context, iterator, question->demand))
            return false;
        if (iterator->is_scored) scoring_begin(context->scoring, question);
    }
    question->is_open = !ask_by_kind(context, iterator, question);
    if (question->is_open) return false;
    iterator->next = MAX(iterator->next, last + 1);
    if (iterator->is_scored) scoring_end(context->scoring, iterator, question);
    return true;
}
