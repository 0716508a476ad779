/* How each kind of iterator answers. Each looks at the work only after it has got on, so that a
 * query ends however small its slices are. */
#include "search/index/iterator.h"

#include "base/ensure.h"
#include "base/heap_array.h"
#include "search/index/proximity.h"

/* With so many of a term's postings between two ids of a list, skipping begins to pay. */
#define DENSITY_RATIO_MAX 64
/* So many terms, as of a word and its stem, are looked at one by one faster than through a heap. */
#define FEW_TERMS_MAX 16
/* A list that takes no more than this costs about as much as its iterator, and needs no budget. */
#define SMALL_LIST_SIZE_MAX KIB

/* ---- Words and tags ---- */

static struct posting seek(struct iterator_context *context, struct search_iterator *term,
                           uint64_t id, uint64_t place)
{
    postings_seek(&term->term.cursor, (struct posting){ id, place }, context->index->version,
                  context->work);
    return term->term.cursor.posting;
}

static enum iterator_answer ask_term(struct iterator_context *context, struct search_iterator *term,
                                     uint64_t id)
{
    struct posting found = seek(context, term, id, 0);
    while (found.id == id && !iterator_is_in_fields(context, term->term.fields, found.place)) {
        found = seek(context, term, id, found.place + 1);
        if (--*context->work <= 0) return ANSWER_OPEN;
    }
    bool matches = found.id == id;
    term->next = matches ? seek(context, term, id + 1, 0).id : found.id;
    return matches ? ANSWER_YES : ANSWER_NO;
}

/* Each word in turn seeks the position that it would have. One that is found further on moves the
 * phrase's first position, and the words begin again. */
static enum iterator_answer ask_phrase(struct iterator_context *context,
                                       struct search_iterator *phrase, uint64_t id)
{
    unsigned field_bits = context->index->field_bits;
    for (;;) {
        uint32_t at = phrase->group.at;
        uint64_t wanted = phrase->group.bound + at;
        struct posting found = seek(context, phrase->group.children[at], id, wanted << field_bits);
        uint64_t position = found.place >> field_bits;
        uint64_t field = index_field_of(context->index, found.place);
        if (at == 0) phrase->group.field = field;
        /* Positions run on into the next field, but a phrase does not. */
        position += !iterator_is_in_fields(context, &phrase->node->text_fields, found.place) ||
                    (position == wanted && field != phrase->group.field);
        bool fits = found.id == id && position == wanted;
        if (found.id != id || (fits && at + 1 == phrase->group.count)) {
            phrase->next = fits ? id + 1 : found.id;
            phrase->group.at = 0;
            phrase->group.bound = 0;
            return fits ? ANSWER_YES : ANSWER_NO;
        }
        phrase->group.at = fits ? at + 1 : 0;
        phrase->group.bound = position - at;
        if (--*context->work <= 0) return ANSWER_OPEN;
    }
}

/* ---- AND, OR and NOT ---- */

/* A term and a bitmap that are about equally dense would take turns at every step. It is much
 * faster to read the term's postings straight through, and to test the bit of each. */
static void skip_by_bitmap(struct iterator_context *context, struct search_iterator *all)
{
    if (all->group.count < 2) return;
    struct search_iterator **children = all->group.children;
    bool is_term_first = children[0]->kind == ITERATOR_TERM;
    struct search_iterator *term = children[!is_term_first], *list = children[is_term_first];
    if (term->kind != ITERATOR_TERM || list->kind != ITERATOR_LIST) return;
    if (list->ids.list->bitmap.words == NULL || all->next == ID_END) return;
    if (term->estimate / DENSITY_RATIO_MAX > list->estimate) return;
    seek(context, term, all->next, 0);
    postings_skip_to_bit(&term->term.cursor, &list->ids.list->bitmap, context->work);
    all->next = term->term.cursor.posting.id;
}

static bool has_few_terms(const struct search_iterator *iterator)
{
    if (iterator->kind != ITERATOR_OR) return iterator->kind == ITERATOR_TERM;
    return iterator->node->first_child == NULL && iterator->group.count <= FEW_TERMS_MAX &&
           iterator->group.set == NULL;
}

/* Returns the first id from `id` on that any of those terms has, in whichever field. */
static inline uint64_t seek_terms(struct iterator_context *context,
                                  struct search_iterator *iterator, uint64_t id)
{
    if (iterator->kind == ITERATOR_TERM) return seek(context, iterator, id, 0).id;
    uint64_t first = ID_END;
    for (uint32_t i = 0; i < iterator->group.count; i++) {
        struct search_iterator *term = iterator->group.children[i];
        if (term->term.cursor.posting.id < id) seek(context, term, id, 0);
        first = MIN(first, term->term.cursor.posting.id);
    }
    return first;
}

/* The cursors of the two rarest words leapfrog to the next id that both have, which costs half as
 * much as asking for each id between. That is wasted on an AND that is asked only now and then. */
static void skip_by_terms(struct iterator_context *context, struct search_iterator *all,
                          uint64_t demand)
{
    struct search_iterator **children = all->group.children;
    if (all->group.count < 2 || demand < all->estimate / 4) return;
    if (!has_few_terms(children[0]) || !has_few_terms(children[1])) return;
    while (all->next != ID_END && (*context->work -= 3) > 0) {
        uint64_t id = seek_terms(context, children[0], all->next);
        all->next = id == ID_END ? id : seek_terms(context, children[1], id);
        if (all->next == id) return;
    }
}

static enum iterator_answer ask_and(struct iterator_context *context, struct search_iterator *all,
                                    uint64_t id, uint64_t demand)
{
    struct search_iterator **children = all->group.children;
    for (;;) {
        struct search_iterator *child = children[all->group.at];
        uint64_t its_demand = all->group.at == 0 ? demand : MIN(demand, children[0]->estimate);
        enum iterator_answer answer = iterator_ask(context, child, id, its_demand);
        if (answer == ANSWER_OPEN) return answer;
        all->group.bound = MAX(all->group.bound, child->next);
        if (answer == ANSWER_NO || ++all->group.at == all->group.count) {
            all->group.at = 0;
            all->next = all->group.bound;
            skip_by_bitmap(context, all);
            skip_by_terms(context, all, demand);
            return answer;
        }
        if (*context->work <= 0) return ANSWER_OPEN;
    }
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

static enum iterator_answer ask_or(struct iterator_context *context, struct search_iterator *any,
                                   uint64_t id, uint64_t demand)
{
    struct search_iterator **heap = any->group.children;
    enum iterator_answer answer = ANSWER_NO;
    while (answer == ANSWER_NO && heap[0]->next <= id) {
        answer = iterator_ask(context, heap[0], id, demand);
        if (answer == ANSWER_OPEN) return answer;
        *context->work -= sink_first(heap, any->group.count);
        if (answer == ANSWER_NO && *context->work <= 0 && heap[0]->next <= id) return ANSWER_OPEN;
    }
    any->next = MAX(id + 1, heap[0]->next);
    return answer;
}

static enum iterator_answer ask_not(struct iterator_context *context,
                                    struct search_iterator *negation, uint64_t id, uint64_t demand)
{
    enum iterator_answer answer = iterator_ask(context, negation->group.children[0], id, demand);
    if (answer == ANSWER_OPEN) return answer;
    negation->next = id + 1;
    return answer == ANSWER_YES ? ANSWER_NO : ANSWER_YES;
}

/* ---- Lists and ranges ---- */

static struct id_bounds bounds_of(const struct iterator_context *context, uint64_t count)
{
    return (struct id_bounds){ count, context->first_id, context->snapshot->last_id };
}

struct id_list *iterator_create_list(struct iterator_context *context, size_t capacity)
{
    struct id_bounds bounds = bounds_of(context, capacity);
    struct id_list *list = arena_alloc(&context->arena, sizeof(*list) + id_list_room_size(bounds));
    id_list_init(list, bounds, list + 1);
    return list;
}

static enum iterator_answer ask_list(struct search_iterator *iterator, uint64_t id)
{
    uint64_t found = id_list_seek(iterator->ids.list, id);
    iterator->next = found == id ? id_list_seek(iterator->ids.list, id + 1) : found;
    return found == id ? ANSWER_YES : ANSWER_NO;
}

static bool has_room(const struct iterator_context *context, struct id_bounds bounds)
{
    return id_list_room_size(bounds) <= MAX(context->list_bytes_left, SMALL_LIST_SIZE_MAX);
}

static struct id_list *create_counted_list(struct iterator_context *context, size_t capacity)
{
    size_t size = id_list_room_size(bounds_of(context, capacity));
    if (size > SMALL_LIST_SIZE_MAX) context->list_bytes_left -= MIN(size, context->list_bytes_left);
    return iterator_create_list(context, capacity);
}

/* Reading a document costs as much as setting the bits of 16 ids, as sorting two, or as testing two
 * points. */
bool iterator_should_collect(const struct iterator_context *context,
                             const struct search_iterator *range, uint64_t demand)
{
    struct id_bounds bounds = bounds_of(context, range->estimate);
    bool sets_bits = id_list_is_dense(bounds) && range->node->kind == QUERY_RANGE;
    return has_room(context, bounds) && range->estimate / (sets_bits ? 16 : 2) <= demand;
}

/* True when all ids are there. The list has room for them: they were counted after the snapshot
 * had begun, and later documents are left out. */
static bool collect_range(struct iterator_context *context, struct search_iterator *range)
{
    const struct pair_tree *numbers = &context->index->fields[range->node->field].numbers;
    struct tree_pair end = index_number_pair(range->node->max, INDEX_ID_MAX);
    do {
        struct pair_run run = pair_tree_after(numbers, NULL, range->ids.last);
        if (run.count == 0) return true;
        *context->work -= 15 + (int64_t)run.count / 4;
        /* The compiler can keep a copy in registers, whatever is written to the list's room. */
        struct id_list list = *range->ids.list;
        size_t i = 0;
        for (; i < run.count && run.pairs[i].key < end.key; i++)
            id_list_add(&list, index_id_of_pair(run.pairs[i]));
        for (; i < run.count && run.pairs[i].key == end.key && run.pairs[i].number <= end.number;
             i++)
            id_list_add(&list, index_id_of_pair(run.pairs[i]));
        range->ids.list->count = list.count;
        if (i < run.count) return true;
        range->ids.last = run.pairs[run.count - 1];
    } while (*context->work > 0);
    return false;
}

/* The same for a circle, whose areas also have points that lie outside it. */
static bool collect_circle(struct iterator_context *context, struct search_iterator *range)
{
    const struct pair_tree *numbers = &context->index->fields[range->node->field].numbers;
    const struct search_circle *circle = range->node->circle;
    do {
        struct geo_area area = circle->areas[range->ids.area];
        if (range->ids.last.key == 0) range->ids.last.key = numeric_key_of_real(area.min);
        struct pair_run run = pair_tree_after(numbers, NULL, range->ids.last);
        *context->work -= 15;
        size_t i = 0;
        for (; i < run.count && numeric_real_of_key(run.pairs[i].key) < area.max; i++) {
            range->ids.last = run.pairs[i];
            if (search_circle_contains(circle, numeric_real_of_key(run.pairs[i].key),
                                       context->work))
                id_list_add(range->ids.list, index_id_of_pair(run.pairs[i]));
        }
        if (i > 0 && i == run.count) continue;
        range->ids.last = (struct tree_pair){ 0 };
        if (++range->ids.area == circle->area_count) return true;
    } while (*context->work > 0);
    return false;
}

static void begin_collecting(struct search_iterator *range, struct id_list *list)
{
    range->ids.list = list;
    if (range->node->kind == QUERY_RANGE) range->ids.last = index_number_pair(range->node->min, 0);
}

static bool collect(struct iterator_context *context, struct search_iterator *range)
{
    if (!id_list_prepare(range->ids.list, context->work)) return false;
    return range->node->kind == QUERY_RADIUS ? collect_circle(context, range)
                                             : collect_range(context, range);
}

static enum iterator_answer ask_range(struct iterator_context *context,
                                      struct search_iterator *range, uint64_t id, uint64_t demand)
{
    const struct query_node *node = range->node;
    if (!range->ids.has_chosen && iterator_should_collect(context, range, demand))
        begin_collecting(range, create_counted_list(context, range->estimate));
    range->ids.has_chosen = true;
    if (range->ids.list != NULL) {
        if (!range->ids.has_collected && !collect(context, range)) return ANSWER_OPEN;
        range->ids.has_collected = true;
        if (!id_list_sort(range->ids.list, context->work)) return ANSWER_OPEN;
        range->kind = ITERATOR_LIST;
        return ask_list(range, id);
    }
    void *const *doc = id_trie_find(&context->index->docs.ids, id);
    range->next = id + 1;
    *context->work -= 3;
    if (doc == NULL) return ANSWER_NO;
    bool matches =
        node->kind == QUERY_RADIUS
            ? doc_has_point_within(*doc, node->field, node->circle, context->work)
            : doc_has_number_between(*doc, node->field, &node->min, &node->max, context->work);
    return matches ? ANSWER_YES : ANSWER_NO;
}

static enum iterator_answer ask_vector_range(struct iterator_context *context,
                                             struct search_iterator *range, uint64_t id,
                                             uint64_t demand)
{
    const struct query_vector *vector = &range->node->vector;
    struct vector_radius radius = { range->node->radius, vector->epsilon,
                                    MIN(vector->ef_runtime, SEARCH_GRAPH_WIDTH_MAX + 1) };
    /* The plan's estimate is one more than the number of documents. */
    double share = vector->policy == POLICY_SCAN ? 0 : (double)demand / (double)range->estimate;
    if (!vector_scan_narrow(range->vectors, radius, share, context->work)) return ANSWER_OPEN;
    range->next = vector_scan_seek(range->vectors, id);
    if (range->next > id) return ANSWER_NO;

    double distance;
    range->next = id + 1;
    if (!vector_scan_distance(range->vectors, id, &distance, context->work)) return ANSWER_NO;
    return distance <= range->node->radius ? ANSWER_YES : ANSWER_NO;
}

/* ---- A wide OR pours its terms and ranges into one list, which takes their place ---- */

/* Without the list, each id that is asked for may cost a step of each child. A list may pass the
 * budget, as long as some of that is left. */
static void choose_set(struct iterator_context *context, struct search_iterator *any,
                       uint64_t demand)
{
    uint64_t count = any->group.pourable_count, estimate = any->estimate;
    if (count <= FEW_TERMS_MAX || estimate / 16 / count > demand) return;
    if (context->list_bytes_left == 0 && !has_room(context, bounds_of(context, estimate))) return;
    struct search_iterator *set = arena_alloc(&context->arena, sizeof(*set));
    *set = (struct search_iterator){ .kind = ITERATOR_LIST, .estimate = estimate };
    set->ids.list = create_counted_list(context, estimate);
    any->group.set = set;
}

/* These return true when they are done. */
static bool pour_term(struct iterator_context *context, struct search_iterator *term,
                      struct id_list *list)
{
    const struct postings_cursor *cursor = &term->term.cursor;
    if (cursor->posting.id == 0) seek(context, term, 1, 0);
    while (cursor->posting.id <= context->snapshot->last_id) {
        struct posting found = cursor->posting;
        bool matches = iterator_is_in_fields(context, term->term.fields, found.place);
        if (matches) id_list_add(list, found.id);
        seek(context, term, found.id + matches, matches ? 0 : found.place + 1);
        if (--*context->work <= 0) return false;
    }
    return true;
}

static bool pour(struct iterator_context *context, struct search_iterator *any)
{
    struct search_iterator **children = any->group.children, *set = any->group.set;
    if (!set->ids.has_collected && !id_list_prepare(set->ids.list, context->work)) return false;
    while (any->group.at < any->group.count) {
        struct search_iterator *child = children[any->group.at];
        if (child->kind == ITERATOR_RANGE && child->ids.list == NULL)
            begin_collecting(child, set->ids.list);
        if (!iterator_can_pour(child))
            any->group.at++;
        else if (child->kind == ITERATOR_TERM ? pour_term(context, child, set->ids.list)
                                              : collect(context, child))
            children[any->group.at] = children[--any->group.count];
        if (--*context->work <= 0) return false;
    }
    set->ids.has_collected = true;
    if (!id_list_sort(set->ids.list, context->work)) return false;
    /* No child has been asked yet, so they are a heap in any order. */
    children[any->group.count++] = set;
    any->group.set = NULL;
    return true;
}

static enum iterator_answer ask_any(struct iterator_context *context, struct search_iterator *any,
                                    uint64_t id, uint64_t demand)
{
    if (!any->group.has_chosen) choose_set(context, any, demand);
    any->group.has_chosen = true;
    if (any->group.set != NULL && !pour(context, any)) return ANSWER_OPEN;
    if (any->group.count > 1 || any->group.children[0]->kind != ITERATOR_LIST)
        return ask_or(context, any, id, demand);
    struct id_list *list = any->group.children[0]->ids.list;
    any->kind = ITERATOR_LIST;
    any->ids.list = list;
    return ask_list(any, id);
}

/* The time of an iterator without a clause of its own goes to the clause around it. */
static void note_clause(struct iterator_context *context, const struct query_node *clause)
{
    if (clause != NULL) probe_enter(context->probe, STAGE_MATCHING, clause);
}

enum iterator_answer iterator_ask(struct iterator_context *context,
                                  struct search_iterator *iterator, uint64_t id, uint64_t demand)
{
    *context->work -= 1;
    if (iterator->next > id) return ANSWER_NO;
    note_clause(context, iterator->node);
    switch (iterator->kind) {
    case ITERATOR_NONE: iterator->next = ID_END; return ANSWER_NO;
    case ITERATOR_ALL: iterator->next = id + 1; return ANSWER_YES;
    case ITERATOR_TERM: return ask_term(context, iterator, id);
    case ITERATOR_PHRASE: return ask_phrase(context, iterator, id);
    case ITERATOR_AND: return ask_and(context, iterator, id, demand);
    case ITERATOR_OR: return ask_any(context, iterator, id, demand);
    case ITERATOR_NOT: return ask_not(context, iterator, id, demand);
    case ITERATOR_LIST: return ask_list(iterator, id);
    case ITERATOR_RANGE: return ask_range(context, iterator, id, demand);
    case ITERATOR_VECTOR_RANGE: return ask_vector_range(context, iterator, id, demand);
    case ITERATOR_PROXIMITY: return proximity_ask(context, iterator, id);
    }
    ensure_unreachable();
}
