/* Building iterators. A group remembers how far it has got, so a step descends to where the last
 * one has stopped. Terms that it has seen stay allocated while the snapshot is open. */
#include "search/index/plan.h"

#include "base/ensure.h"
#include "search/index/materialize.h"
#include "search/index/proximity.h"
#include "search/index/stop_word_count.h"
#include "search/query/term_match.h"

/* An AND keeps this many of its rarest operands in order. The rest are seldom reached. */
#define SORTED_OPERANDS_MAX 8
/* The lists of all ranges may take two bytes for each document, which is 16 bitmaps while the ids
 * are dense. Further ranges read their columns. */
#define LIST_BYTES_PER_DOC 2
#define LIST_BYTES_MIN     (64 * KIB)

static_assert(SEARCH_NODES_MAX <= UINT16_MAX + 1, "an operand's number takes 16 bits");

static uint64_t doc_count(const struct search_plan *plan)
{
    return doc_table_id_count(&plan->context.index->docs);
}

static struct search_iterator *create(struct search_plan *plan, enum iterator_kind kind,
                                      const struct query_node *node)
{
    struct search_iterator *iterator = context_alloc(&plan->context, sizeof(*iterator));
    memset(iterator, 0, sizeof(*iterator));
    iterator->kind = kind;
    iterator->node = node;
    /* An OR keeps these until it gets a child that lacks them. */
    iterator->is_listable = iterator->is_exactly_listable =
        kind == ITERATOR_TERM || kind == ITERATOR_RANGE || kind == ITERATOR_LIST ||
        kind == ITERATOR_OR;
    *plan->context.reader.work -= 3;
    return iterator;
}

static void add_child(struct search_plan *plan, struct search_iterator *group,
                      struct search_iterator *child)
{
    uint32_t at = group->group.count++;
    if (at == group->group.capacity) {
        group->group.capacity = MAX(4, 2 * at);
        size_t size = sizeof(struct search_iterator *);
        void *grown = context_alloc(&plan->context, group->group.capacity * size);
        if (at > 0) memcpy(grown, group->group.children, at * size);
        group->group.children = grown;
    }
    struct search_iterator **children = group->group.children;
    if (group->kind == ITERATOR_OR) {
        group->estimate += child->estimate;
        group->is_listable &= child->is_listable;
        group->is_exactly_listable &= child->is_exactly_listable;
        group->group.leaf_count += child->kind == ITERATOR_OR ? child->group.leaf_count : 1;
    } else {
        group->estimate = at == 0 ? child->estimate : MIN(group->estimate, child->estimate);
    }
    while (group->kind == ITERATOR_AND && at > 0) {
        uint32_t before = MIN(at, SORTED_OPERANDS_MAX) - 1;
        if (children[before]->estimate <= child->estimate) break;
        children[at] = children[before];
        at = before;
    }
    children[at] = child;
    if (group->kind == ITERATOR_AND) group->is_listable = children[0]->is_listable;
}

/* ---- Words and tags: each is an OR of the terms that it stands for ---- */

static const struct search_dictionary *dictionary_of(const struct search_plan *plan,
                                                     const struct query_node *node)
{
    const struct search_index *index = plan->context.index;
    return node->kind == QUERY_TAG ? &index->fields[node->field].tags : &index->words;
}

static bool is_stop_word(const struct search_plan *plan, struct bytes word)
{
    return words_is_stop_word(plan->context.index->definition->language, word);
}

/* A phrase stands wherever one of its words does. Its stop words stand almost everywhere, so only
 * the last one counts, and only if the phrase has no other word. The empty word has no position. */
static bool counts_for_slop(const struct search_plan *plan, const struct search_iterator *group,
                            const struct search_term *term)
{
    if (group->kind != ITERATOR_PHRASE || !is_stop_word(plan, term_text(term)))
        return term->size > 0;
    return group->group.next_node == NULL && plan->words.group.count == group->group.first_word;
}

static bool has_all_fields(const struct search_index *index, const struct text_fields *fields)
{
    uint64_t others = 0;
    for (size_t i = 0; i < COUNT_OF(fields->bits); i++)
        others |= index->text_fields.bits[i] & ~fields->bits[i];
    return others == 0;
}

/* A word may be sought for itself and be in its stem too. Beside an affix or a fuzzy term, the
 * words of the stem count as further expansions. */
static void score_term(struct search_plan *plan, struct word_score *word,
                       struct search_iterator *term)
{
    const struct postings *postings = term->term.cursor.postings;
    struct bytes text = term_text(term_of_postings(postings));
    bool is_text = bytes_equal(text, term->node->text);
    term->is_scored = true;
    term->is_exactly_listable = false;
    term->word = word;
    term->term.idf = NAN;
    if (is_text && word->has_stem) word->whole_word = postings;
    term->term.is_own = !word->has_stem || is_text || bytes_equal(text, term->node->stem);
    term->term.is_in_stem = !term->term.is_own || (is_text && word->is_in_own_stem);
    if (!term->term.is_in_stem) return;
    size_t at = word->stem.count++;
    if ((at & (at - 1)) == 0) {
        void *grown = context_alloc(&plan->context, MAX(2 * at, 1) * sizeof(void *));
        if (at > 0) memcpy(grown, (const void *)word->stem.lists, at * sizeof(void *));
        word->stem.lists = (const struct postings **)grown;
    }
    word->stem.lists[at] = postings;
}

static void add_term(struct search_plan *plan, struct search_iterator *group,
                     const struct search_term *term, const struct text_fields *fields)
{
    struct search_iterator *child = create(plan, ITERATOR_TERM, group->node);
    child->estimate = term->postings.doc_count;
    child->term.cursor.postings = &term->postings;
    bool is_word = group->node->kind == QUERY_WORD || group->node->kind == QUERY_PHRASE;
    child->term.fields = is_word ? fields : NULL;
    child->term.takes_all_fields =
        child->term.fields == NULL || has_all_fields(plan->context.index, fields);
    if (group->word != NULL) score_term(plan, group->word, child);
    add_child(plan, group, child);
    if (plan->open_proximity_count > 0 && is_word && counts_for_slop(plan, group, term))
        add_child(plan, &plan->words, child);
}

/* NULL if the index lacks the text. */
static const struct search_term *find_term(struct search_plan *plan,
                                           const struct search_dictionary *dictionary,
                                           struct bytes text)
{
    *plan->context.reader.work -= 15 + (int64_t)text.size / 16;
    return dictionary_find(dictionary, dictionary_hash(dictionary, text), text);
}

/* False if the index lacks the text. */
static bool add_exact(struct search_plan *plan, struct search_iterator *group, struct bytes text)
{
    const struct search_term *term = find_term(plan, dictionary_of(plan, group->node), text);
    if (term != NULL) add_term(plan, group, term, &group->node->text_fields);
    return term != NULL;
}

/* Those of the node's fields in which a stem matches. */
static const struct text_fields *stemmed_fields(struct search_plan *plan,
                                                const struct query_node *node)
{
    struct text_fields *fields = context_alloc(&plan->context, sizeof(*fields));
    for (size_t i = 0; i < COUNT_OF(fields->bits); i++)
        fields->bits[i] = node->text_fields.bits[i] & plan->context.index->stemmed_fields.bits[i];
    return fields;
}

static bool is_expansion(const struct search_plan *plan, const struct query_node *node,
                         struct bytes text)
{
    if (node->kind != QUERY_WORD) return term_matches(node, text, plan->context.reader.work);
    return !index_is_marked(text) && term_matches_word(plan->context.index->definition->language,
                                                       node, text, plan->context.reader.work);
}

/* A term stays in its dictionary until a sweep finds it dead, which may be never. It must not count
 * towards the limit on expansions meanwhile. Only its first block is read, to keep steps short. */
static bool may_have_docs(struct search_plan *plan, const struct search_term *term)
{
    struct iterator_context *context = &plan->context;
    if (context->snapshot->sees_all || term->postings.doc_count > BATCH_MAX) return true;
    postings_cursor_reuse(&context->materialize.cursor, &term->postings);
    struct id_batch docs = postings_docs_from(&context->materialize.cursor, 1, &context->reader);
    bool has_more = docs.count < term->postings.doc_count;
    docs.count = batch_seek(context->reader.loops, docs, context->snapshot->last_id + 1);
    uint8_t places[BATCH_MAX];
    return has_more ||
           doc_table_keep_seen(&context->index->docs, context->snapshot, (struct doc_filter){ 0 },
                               docs, places, context->reader.work) > 0;
}

/* Whether the node finds this word without its stem. */
static bool is_own_word(const struct search_plan *plan, const struct query_node *node,
                        struct bytes text)
{
    return node->match == MATCH_EXACT ? bytes_equal(text, node->text)
                                      : is_expansion(plan, node, text);
}

/* The words of a stem are found by its hash alone, which is keyed and has 64 bits. */
static enum plan_state add_words_of_stem(struct search_plan *plan, struct search_iterator *group)
{
    const struct search_index *index = plan->context.index;
    const struct query_node *node = group->node;
    const struct text_fields *fields = stemmed_fields(plan, node);
    struct search_term before_all = { .size = 0 };
    struct tree_pair last = { .key = dictionary_hash(&index->words, node->stem) };
    for (;;) {
        const struct search_term *term = group->group.last_term;
        last.pointer = term == NULL ? &before_all : (void *)(uintptr_t)term;
        struct pair_run run = pair_tree_after(&index->stems, term_compare, last);
        *plan->context.reader.work -= 20;
        if (run.count == 0 || run.pairs[0].key != last.key) return PLAN_DONE;
        term = group->group.last_term = run.pairs[0].pointer;
        if (is_own_word(plan, node, term_text(term))) {
            if (group->word != NULL) group->word->is_in_own_stem = group->word->has_stem;
        } else if (may_have_docs(plan, term)) {
            if (++plan->expansion_count > SEARCH_EXPANSIONS_MAX) return PLAN_TOO_MANY_EXPANSIONS;
            add_term(plan, group, term, fields);
        }
        if (*plan->context.reader.work <= 0) return PLAN_MORE;
    }
}

/* Adds the stem as a marked term, and as a word. "Being" is not to find every "be". */
static void add_stem(struct search_plan *plan, struct search_iterator *group)
{
    const struct search_dictionary *words = &plan->context.index->words;
    const struct query_node *node = group->node;
    char *text = context_alloc(&plan->context, 1 + node->stem.size);
    text[0] = MARK_STEM;
    memcpy(text + 1, node->stem.data, node->stem.size);
    const struct search_term *term = find_term(plan, words, bytes_of(text, 1 + node->stem.size));
    if (term != NULL) add_term(plan, group, term, stemmed_fields(plan, node));
    if (is_own_word(plan, node, node->stem) || is_stop_word(plan, node->stem)) return;
    term = find_term(plan, words, node->stem);
    if (term != NULL) add_term(plan, group, term, stemmed_fields(plan, node));
}

/* The terms with a prefix follow each other. Without a prefix, all terms are read. */
static enum plan_state add_expansions(struct search_plan *plan, struct search_iterator *group)
{
    const struct query_node *node = group->node;
    const struct search_dictionary *dictionary = dictionary_of(plan, node);
    struct bytes prefix = term_match_prefix(node);
    for (;;) {
        const struct search_term *term = group->group.last_term;
        struct pair_run run = term != NULL      ? dictionary_after(dictionary, term)
                              : prefix.size > 0 ? dictionary_from(dictionary, prefix)
                                                : pair_tree_first(&dictionary->order);
        *plan->context.reader.work -= 15 + (int64_t)prefix.size / 16;
        if (run.count == 0) return PLAN_DONE;
        for (size_t i = 0; i < run.count; i++) {
            if (i + 4 < run.count) __builtin_prefetch(run.pairs[i + 4].pointer);
            term = group->group.last_term = run.pairs[i].pointer;
            *plan->context.reader.work -= 4;
            if (!bytes_starts_with(term_text(term), prefix)) return PLAN_DONE;
            if (is_expansion(plan, node, term_text(term)) && may_have_docs(plan, term)) {
                if (++plan->expansion_count > SEARCH_EXPANSIONS_MAX)
                    return PLAN_TOO_MANY_EXPANSIONS;
                add_term(plan, group, term, &node->text_fields);
            }
            if (*plan->context.reader.work <= 0) return PLAN_MORE;
        }
    }
}

static enum plan_state add_terms(struct search_plan *plan, struct search_iterator *group)
{
    const struct query_node *node = group->node;
    probe_enter(plan->context.probe, STAGE_PLANNING, node);
    if (node->kind == QUERY_WORD && node->stem.size > 0 && !group->group.has_stem) {
        enum plan_state state = add_words_of_stem(plan, group);
        if (state != PLAN_DONE) return state;
        add_stem(plan, group);
        group->group.has_stem = true;
        group->group.last_term = NULL;
    }
    if (node->match != MATCH_EXACT) return add_expansions(plan, group);
    char room[MISSING_TERM_SIZE];
    add_exact(plan, group,
              node->kind == QUERY_MISSING ? index_missing_term(node->field, room) : node->text);
    return PLAN_DONE;
}

static void note_last_word(struct search_iterator *phrase)
{
    struct search_iterator **words = phrase->group.children;
    uint32_t *rare_at = phrase->group.phrase.rare_at, last = phrase->group.count - 1;
    if (words[last]->estimate < words[rare_at[0]]->estimate) {
        rare_at[1] = rare_at[0];
        rare_at[0] = last;
    } else if (last == 1 || words[last]->estimate < words[rare_at[1]]->estimate) {
        rare_at[1] = last;
    }
}

static enum plan_state add_phrase_words(struct search_plan *plan, struct search_iterator *phrase)
{
    for (const struct query_node *word; (word = phrase->group.next_node) != NULL;) {
        phrase->group.next_node = word->next;
        if (word->kind == QUERY_WORD && add_exact(plan, phrase, word->text))
            note_last_word(phrase);
        else
            phrase->group.phrase.lacks_word = true;
        if (*plan->context.reader.work <= 0) return PLAN_MORE;
    }
    if (phrase->group.phrase.lacks_word) phrase->group.count = 0;
    phrase->is_listable = true;
    return PLAN_DONE;
}

/* ---- Slop and order ---- */

static void begin_proximity(struct search_plan *plan, struct search_iterator *all)
{
    struct search_iterator *proximity = create(plan, ITERATOR_PROXIMITY, all->node);
    proximity->group.window = context_alloc(&plan->context, sizeof(*proximity->group.window));
    *proximity->group.window = (struct proximity_window){ 0 };
    all->group.proximity = proximity;
    plan->open_proximity_count++;
}

/* Copies the terms of the AND's latest operand, whose cursors have not moved yet. Each AND above
 * copies them again, so the copies count as expansions. */
static enum plan_state add_proximity_operand(struct search_plan *plan, struct search_iterator *all)
{
    struct search_iterator *proximity = all->group.proximity;
    while (all->group.first_word < plan->words.group.count) {
        if (++plan->expansion_count > SEARCH_EXPANSIONS_MAX) return PLAN_TOO_MANY_EXPANSIONS;
        if (proximity->group.open_child == NULL) {
            proximity->group.open_child = create(plan, ITERATOR_OR, NULL);
            if (!all->node->proximity.counts_stop_words)
                proximity->group.open_child->group.stops = stop_word_count_create(&plan->context);
            add_child(plan, proximity, proximity->group.open_child);
        }
        struct search_iterator *term = create(plan, ITERATOR_TERM, NULL);
        *term = *plan->words.group.children[all->group.first_word++];
        add_child(plan, proximity->group.open_child, term);
        if (*plan->context.reader.work <= 0) return PLAN_MORE;
    }
    proximity->group.open_child = NULL;
    return PLAN_DONE;
}

/* ---- Values that do not fit ----
 *
 * A clause on such a value is neither true nor false, as a comparison with NULL is in SQL. A
 * negation matches only where its operand is false. So below an odd number of negations a clause
 * counts as true for these documents, and elsewhere as false. */

static void add_misfits_of_field(struct search_plan *plan, struct search_iterator *any,
                                 size_t field)
{
    const struct search_index *index = plan->context.index;
    if (!index->fields[field].has_misfits) return;
    char room[MISSING_TERM_SIZE];
    struct bytes text = index_misfit_term(field, room);
    const struct search_term *term =
        dictionary_find(&index->words, dictionary_hash(&index->words, text), text);
    *plan->context.reader.work -= 15;
    if (term == NULL) return;
    plan->expansion_count++;
    add_term(plan, any, term, NULL);
}

static void add_misfits_of_words(struct search_plan *plan, struct search_iterator *any,
                                 const struct text_fields *wanted)
{
    const struct search_index *index = plan->context.index;
    *plan->context.reader.work -= (int64_t)index->field_count / 4;
    for (size_t i = 0; i < index->field_count; i++) {
        const struct search_field *field = &index->definition->fields[i];
        if (field->type != FIELD_TEXT || (field->flags & FIELD_NOINDEX)) continue;
        if (wanted->bits[field->text_index / 64] >> field->text_index % 64 & 1)
            add_misfits_of_field(plan, any, i);
    }
}

/* Returns what matches `operand`, which `group` has planned for its next node, and the documents in
 * which a field of that node does not fit. */
static struct search_iterator *admit_misfits(struct search_plan *plan,
                                             const struct search_iterator *group,
                                             struct search_iterator *operand)
{
    const struct query_node *node = group->group.next_node;
    /* It takes the group's node, since the OR of a word is expected to have only terms. */
    struct search_iterator *any = create(plan, ITERATOR_OR, group->node);
    switch (node->kind) {
    case QUERY_WORD:
    case QUERY_PHRASE: add_misfits_of_words(plan, any, &node->text_fields); break;
    case QUERY_TAG:
    case QUERY_RANGE:
    case QUERY_RADIUS:
    case QUERY_MISSING: add_misfits_of_field(plan, any, node->field); break;
    case QUERY_VECTOR_RANGE: add_misfits_of_field(plan, any, node->vector.field); break;
    case QUERY_ALL:
    case QUERY_NONE:
    case QUERY_AND:
    case QUERY_OR:
    case QUERY_NOT:
    case QUERY_OPTIONAL: break;
    }
    if (any->group.count == 0) return operand;
    add_child(plan, any, operand);
    any->is_planned = true;
    return any;
}

/* The same for a slop or an order, since the words may be nearer in a field that is left out. */
static struct search_iterator *admit_misfits_near(struct search_plan *plan,
                                                  struct search_iterator *proximity)
{
    struct text_fields fields = { 0 };
    for (uint32_t i = 0; i < proximity->group.count; i++) {
        const struct search_iterator *operand = proximity->group.children[i];
        *plan->context.reader.work -= 1 + operand->group.count / 4;
        for (uint32_t j = 0; j < operand->group.count; j++)
            for (size_t k = 0; k < COUNT_OF(fields.bits); k++)
                fields.bits[k] |= operand->group.children[j]->term.fields->bits[k];
    }
    struct search_iterator *any = create(plan, ITERATOR_OR, proximity->node);
    add_misfits_of_words(plan, any, &fields);
    add_child(plan, any, proximity);
    return any;
}

/* ---- The tree ---- */

static uint64_t count_between(struct search_plan *plan, uint32_t field, struct numeric min,
                              struct numeric max)
{
    if (numeric_compare(min, max) > 0) return 0;
    const struct pair_tree *numbers = &plan->context.index->fields[field].numbers;
    *plan->context.reader.work -= 60;
    return pair_tree_rank(numbers, index_number_pair(numeric_just_above(max), 0)) -
           pair_tree_rank(numbers, index_number_pair(min, 0));
}

static uint64_t count_range(struct search_plan *plan, const struct query_node *node)
{
    if (node->kind == QUERY_RANGE) return count_between(plan, node->field, node->min, node->max);
    uint64_t count = 0;
    for (size_t i = 0; i < node->circle->area_count; i++) {
        struct geo_area area = node->circle->areas[i];
        count += count_between(plan, node->field, numeric_of_double(area.min),
                               numeric_of_double(area.max - 1));
    }
    return count;
}

static struct vector_scan *find_vector_scan(const struct search_plan *plan,
                                            const struct query_vector *vector)
{
    const struct query_scan *found = plan->vector_scans;
    while (found->vector != vector) found++;
    return found->scan;
}

const struct postings *plan_find_whole_word(struct search_plan *plan, const struct query_node *node)
{
    if (node->kind != QUERY_WORD || node->match == MATCH_EXACT) return NULL;
    const struct search_term *term = find_term(plan, &plan->context.index->words, node->text);
    return term != NULL ? &term->postings : NULL;
}

static struct word_score *create_word_score(struct search_plan *plan, const struct query_node *node)
{
    const struct search_index *index = plan->context.index;
    bool are_all_stemmed = has_all_fields(index, &index->stemmed_fields);
    struct word_score *word = context_alloc(&plan->context, sizeof(*word));
    *word = (struct word_score){
        .whole_word = plan_find_whole_word(plan, node),
        .whole_word_count = NAN,
        .stem_idf = NAN,
        .stem = { .fields = are_all_stemmed ? NULL : &index->stemmed_fields, .node = node },
        .has_stem = node->match == MATCH_EXACT && node->stem.size > 0,
        .operand = (uint16_t)plan->operand,
    };
    return word;
}

/* Scores need every clause that matches. So an optional clause is asked after all, and a phrase is
 * the AND of its positions and its words. */
static void make_scored(struct search_plan *plan, struct search_iterator *iterator)
{
    const struct query_node *node = iterator->node;
    bool is_word = node->kind == QUERY_WORD || node->kind == QUERY_TAG;
    bool is_group = node->first_child != NULL && node->kind != QUERY_NOT;
    iterator->is_scored =
        is_word || is_group || (node->kind == QUERY_ALL && !plan->request->has_knn);
    if (!iterator->is_scored) return;
    iterator->is_exactly_listable = false;
    if (is_word) iterator->word = create_word_score(plan, node);
    if (node->kind == QUERY_OPTIONAL) iterator->kind = ITERATOR_OPTIONAL;
    if (node->kind == QUERY_PHRASE) iterator->kind = ITERATOR_AND;
}

static struct search_iterator *begin_node(struct search_plan *plan, const struct query_node *node,
                                          bool is_scored)
{
    static const enum iterator_kind kinds[] = {
        [QUERY_ALL] = ITERATOR_ALL,      [QUERY_NONE] = ITERATOR_NONE,
        [QUERY_AND] = ITERATOR_AND,      [QUERY_OR] = ITERATOR_OR,
        [QUERY_NOT] = ITERATOR_NOT,      [QUERY_PHRASE] = ITERATOR_PHRASE,
        [QUERY_WORD] = ITERATOR_OR,      [QUERY_TAG] = ITERATOR_OR,
        [QUERY_RANGE] = ITERATOR_RANGE,  [QUERY_VECTOR_RANGE] = ITERATOR_VECTOR_RANGE,
        [QUERY_OPTIONAL] = ITERATOR_ALL, [QUERY_MISSING] = ITERATOR_OR,
        [QUERY_RADIUS] = ITERATOR_RANGE,
    };
    probe_enter(plan->context.probe, STAGE_PLANNING, node);
    struct search_iterator *iterator = create(plan, kinds[node->kind], node);
    iterator->is_planned = true;
    if (is_scored) make_scored(plan, iterator);
    if (iterator->kind == ITERATOR_ALL) {
        iterator->estimate = doc_count(plan);
    } else if (iterator->kind == ITERATOR_RANGE) {
        iterator->estimate = count_range(plan, node);
        if (iterator->estimate == 0) iterator->kind = ITERATOR_NONE;
    } else if (node->kind == QUERY_VECTOR_RANGE) {
        /* A distance costs the most, so an AND should ask for it last. */
        iterator->estimate = doc_count(plan) + 1;
        iterator->vectors = find_vector_scan(plan, &node->vector);
    } else if (node->kind == QUERY_NONE) {
        iterator->is_listable = iterator->is_exactly_listable = true;
    } else {
        iterator->is_planned = false;
        iterator->group.next_node = node->first_child;
        iterator->group.first_word = plan->words.group.count;
        if (query_has_proximity(node)) begin_proximity(plan, iterator);
    }
    return iterator;
}

static enum plan_state complete(struct search_plan *plan, struct search_iterator **iterator,
                                bool is_negated);

static void end_proximity(struct search_plan *plan, struct search_iterator *all, bool is_negated)
{
    struct search_iterator *proximity = all->group.proximity;
    if (proximity->group.count > 1) {
        if (is_negated && plan->context.index->has_misfits)
            proximity = admit_misfits_near(plan, proximity);
        /* It cannot skip, and reads positions, so the AND asks it last. */
        proximity->estimate = UINT64_MAX;
        add_child(plan, all, proximity);
    }
    if (--plan->open_proximity_count == 0) plan->words.group.count = 0;
}

/* The children of an OR that can be materialized together get an OR of their own. */
static void add_operand(struct search_plan *plan, struct search_iterator *group,
                        struct search_iterator *child)
{
    if (group->kind == ITERATOR_OR && !group->is_scored && child->is_exactly_listable) {
        if (group->group.listable_children == NULL)
            group->group.listable_children = create(plan, ITERATOR_OR, group->node);
        group = group->group.listable_children;
    }
    add_child(plan, group, child);
}

static void end_operands(struct search_plan *plan, struct search_iterator *group, bool is_negated)
{
    if (group->kind == ITERATOR_OR && group->group.listable_children != NULL) {
        struct search_iterator *any = group->group.listable_children;
        add_child(plan, group, any->group.count == 1 ? any->group.children[0] : any);
    } else if (group->kind == ITERATOR_AND && group->group.proximity != NULL) {
        end_proximity(plan, group, is_negated);
    }
}

/* Plans the positions of a scored phrase, as its first child. */
static enum plan_state add_positions(struct search_plan *plan, struct search_iterator *group)
{
    if (group->group.open_child == NULL)
        group->group.open_child = begin_node(plan, group->node, false);
    enum plan_state state = complete(plan, &group->group.open_child, false);
    if (state != PLAN_DONE) return state;
    add_child(plan, group, group->group.open_child);
    group->group.open_child = NULL;
    return PLAN_DONE;
}

static enum plan_state add_operands(struct search_plan *plan, struct search_iterator *group,
                                    bool is_negated)
{
    enum query_kind kind = group->node->kind;
    is_negated ^= kind == QUERY_NOT;
    if (kind == QUERY_PHRASE && group->group.count == 0) {
        enum plan_state state = add_positions(plan, group);
        if (state != PLAN_DONE) return state;
    }
    for (const struct query_node *node; (node = group->group.next_node) != NULL;) {
        struct search_iterator **child = &group->group.open_child;
        if (*child == NULL) {
            group->group.first_word = plan->words.group.count;
            *child = begin_node(plan, node, group->is_scored);
        }
        enum plan_state state = complete(plan, child, is_negated);
        if (state == PLAN_DONE && query_has_proximity(group->node))
            state = add_proximity_operand(plan, group);
        if (state != PLAN_DONE) return state;
        if (kind != QUERY_AND && kind != QUERY_OR)
            plan->words.group.count = group->group.first_word;
        if (is_negated && plan->context.index->has_misfits)
            *child = admit_misfits(plan, group, *child);
        if (plan->expansion_count > SEARCH_EXPANSIONS_MAX) return PLAN_TOO_MANY_EXPANSIONS;
        if (group->is_scored) (*child)->share = scoring_constant_share(plan->context.scoring, node);
        add_operand(plan, group, *child);
        *child = NULL;
        group->group.next_node = node->next;
        plan->operand += group->node == plan->request->query;
        if (*plan->context.reader.work <= 0) return PLAN_MORE;
    }
    end_operands(plan, group, is_negated);
    return PLAN_DONE;
}

/* Whether a group with one child has nothing to add to that child's answers. */
static bool is_like_child(const struct search_iterator *group)
{
    return !group->is_scored || (group->word != NULL && group->word->stem.count == 0);
}

/* Gives a group its children. One with a single child may be replaced by that. */
static enum plan_state complete(struct search_plan *plan, struct search_iterator **iterator,
                                bool is_negated)
{
    struct search_iterator *group = *iterator;
    if (group->is_planned) return PLAN_DONE;
    enum plan_state state = group->node->first_child == NULL ? add_terms(plan, group)
                            : group->kind == ITERATOR_PHRASE
                                ? add_phrase_words(plan, group)
                                : add_operands(plan, group, is_negated);
    if (state != PLAN_DONE) return state;

    if (group->kind == ITERATOR_NOT || group->kind == ITERATOR_OPTIONAL) {
        ensure(group->group.count == 1);
        group->estimate = doc_count(plan);
    } else if (group->group.count == 0) {
        group->kind = ITERATOR_NONE;
        group->estimate = 0;
    } else if (group->group.count == 1 && is_like_child(group)) {
        *iterator = group->group.children[0];
    }
    (*iterator)->is_planned = true;
    return PLAN_DONE;
}

enum plan_state plan_clause(struct search_plan *plan, const struct query_node *node,
                            struct search_iterator **iterator)
{
    const struct scoring *scoring = plan->context.scoring;
    if (*iterator == NULL) *iterator = begin_node(plan, node, scoring != NULL);
    enum plan_state state = complete(plan, iterator, false);
    if (state == PLAN_DONE && scoring != NULL)
        (*iterator)->share = scoring_constant_share(scoring, node);
    return state;
}

/* True when `plan->keys` has the documents of INKEYS. */
static bool list_keys(struct search_plan *plan)
{
    struct iterator_context *context = &plan->context;
    if (plan->keys == NULL) {
        plan->keys = create(plan, ITERATOR_LIST, NULL);
        plan->keys->list = materialize_create_list(
            context, materialize_bounds(context, plan->request->key_count, 0));
    }
    struct id_list *list = plan->keys->list;
    if (!id_list_prepare(list, context->reader.work)) return false;
    while (plan->key_index < plan->request->key_count) {
        struct bytes key = plan->request->keys[plan->key_index++];
        const struct search_doc *doc = doc_table_find_seen(&context->index->docs, context->snapshot,
                                                           key, context->reader.work);
        if (doc != NULL) id_list_add(list, doc->id);
        if (*context->reader.work <= 0) return false;
    }
    plan->keys->estimate = plan->request->key_count;
    return id_list_sort(list, context->reader.work);
}

void plan_init(struct search_plan *plan, const struct search_index *index,
               const struct doc_snapshot *snapshot, const struct search_request *request,
               const struct query_scan *vector_scans)
{
    *plan = (struct search_plan){
        .context = { .index = index,
                     .snapshot = snapshot,
                     .reader = { .loops = index->loops, .version = &index->version },
                     .probe = request->probe },
        .request = request,
        .vector_scans = vector_scans,
    };
    plan->context.list_bytes_left = MAX(doc_count(plan) * LIST_BYTES_PER_DOC, LIST_BYTES_MIN);
}

void plan_fini(struct search_plan *plan)
{
    arena_fini(&plan->context.reader.arena);
}

enum plan_state plan_step(struct search_plan *plan, int64_t *work)
{
    ensure(plan->root == NULL);
    plan->context.reader.work = work;
    enum plan_state state = plan_clause(plan, plan->request->query, &plan->query);
    if (state != PLAN_DONE) return state;
    if (plan->request->has_keys && !list_keys(plan)) return PLAN_MORE;

    plan->root = plan->query;
    if (plan->request->has_keys) {
        plan->root = create(plan, ITERATOR_AND, NULL);
        plan->root->is_scored = plan->context.scoring != NULL;
        add_child(plan, plan->root, plan->keys);
        add_child(plan, plan->root, plan->query);
    }
    return PLAN_DONE;
}
