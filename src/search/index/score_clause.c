/* Building the clauses of a score, in slices. A clause is planned when it is first asked, so a
 * query without matches expands no optional word. */
#include "search/index/score_clause.h"

#include "base/ensure.h"
#include "search/words.h"
#include <math.h>

static_assert(SEARCH_NODES_MAX <= UINT16_MAX + 1, "an operand's number takes 16 bits");

static enum score_kind kind_of(const struct query_node *node)
{
    switch (node->kind) {
    case QUERY_WORD:
    case QUERY_TAG: return SCORE_TERMS;
    case QUERY_AND:
    case QUERY_PHRASE: return SCORE_ALL_OF;
    case QUERY_OR: return SCORE_ANY_OF;
    case QUERY_OPTIONAL: return SCORE_OPTIONAL;
    default: return SCORE_FILTER;
    }
}

static const struct postings *find_whole_word(struct search_plan *plan,
                                              const struct query_node *node)
{
    if (node->kind != QUERY_WORD || node->match == MATCH_EXACT) return NULL;
    const struct search_dictionary *words = &plan->context.index->words;
    const struct search_term *term =
        dictionary_find(words, dictionary_hash(words, node->text), node->text);
    return term != NULL ? &term->postings : NULL;
}

static struct score_clause *create(struct search_plan *plan, enum score_kind kind,
                                   const struct query_node *node)
{
    struct score_clause *clause = arena_alloc(&plan->context.arena, sizeof(*clause));
    *clause = (struct score_clause){
        .kind = kind, .node = node, .next_node = node->first_child, .idf = NAN
    };
    if (kind == SCORE_TERMS) clause->whole_word = find_whole_word(plan, node);
    return clause;
}

struct score_clause *score_clause_create(struct search_plan *plan, const struct query_node *node)
{
    struct score_clause *root = create(plan, kind_of(node), node);
    root->is_implied = true;
    return root;
}

static struct score_clause *add_child(struct search_plan *plan, struct score_clause *parent,
                                      enum score_kind kind, const struct query_node *node)
{
    uint32_t at = parent->count++;
    if ((at & (at - 1)) == 0) {
        size_t size = sizeof(struct score_clause *);
        void *grown = arena_alloc(&plan->context.arena, MAX(2 * at, 1) * size);
        if (at > 0) memcpy(grown, parent->children, at * size);
        parent->children = grown;
    }
    struct score_clause *child = parent->children[at] = create(plan, kind, node);
    child->parent = parent;
    child->is_implied = parent->is_implied && parent->kind == SCORE_ALL_OF;
    child->is_in_tested = parent->is_in_tested || parent->iterator != NULL;
    child->operand = parent->parent == NULL ? (uint16_t)at : parent->operand;
    *plan->context.work -= 4;
    return child;
}

/* ---- Words and tags: their terms are those that an iterator would read ---- */

/* A word may be sought for itself and be in its stem too. If stems are marked terms, none is. */
static bool has_stem(const struct search_index *index, const struct search_term *word,
                     struct bytes stem)
{
    return !index_marks_stems(index) &&
           bytes_equal(words_indexed_stem(index->definition->language, term_text(word)), stem);
}

static void add_term(struct search_plan *plan, struct score_clause *word,
                     struct search_iterator *iterator)
{
    ensure(iterator->kind == ITERATOR_TERM);
    const struct query_node *node = word->node;
    const struct postings *postings = iterator->term.cursor.postings;
    const struct search_term *term = term_of_postings(postings);
    struct score_clause *child = add_child(plan, word, SCORE_TERM, node);
    child->is_planned = true;
    child->iterator = iterator;
    child->is_own_term = word->stem == NULL || bytes_equal(term_text(term), node->text) ||
                         bytes_equal(term_text(term), node->stem);
    if (word->stem == NULL) return;
    *plan->context.work -= 20;
    child->is_in_stem = !child->is_own_term || has_stem(plan->context.index, term, node->stem);
    if (child->is_in_stem) word->stem->words.lists[word->stem->words.count++] = postings;
}

static enum plan_state add_terms(struct search_plan *plan, struct score_clause *word)
{
    enum plan_state state = plan_clause(plan, word->node, &word->terms);
    if (state != PLAN_DONE || word->terms->kind == ITERATOR_NONE) return state;
    bool are_several = word->terms->kind == ITERATOR_OR;
    struct search_iterator **terms = are_several ? word->terms->group.children : &word->terms;
    size_t count = are_several ? word->terms->group.count : 1;
    /* Beside an affix or a fuzzy term, the words of the stem count as further expansions. */
    if (word->stem == NULL && word->node->match == MATCH_EXACT && word->node->stem.size > 0) {
        struct arena *arena = &plan->context.arena;
        word->stem = arena_alloc(arena, sizeof(*word->stem));
        *word->stem = (struct score_stem){
            .words.lists = arena_alloc(arena, count * sizeof(void *)),
            .words.fields = &plan->context.index->stemmed_fields,
            .idf = NAN,
        };
    }
    while (word->count < count) {
        add_term(plan, word, terms[word->count]);
        if (*plan->context.work <= 0) return PLAN_MORE;
    }
    return PLAN_DONE;
}

enum term_role score_clause_role(const struct score_clause *term)
{
    ensure(term->is_own_term);
    struct bytes text = term_text(term_of_postings(term->iterator->term.cursor.postings));
    return bytes_equal(text, term->node->text) ? TERM_TEXT : TERM_STEM;
}

/* ---- The other clauses ---- */

/* A slop within a slop is not tested again, or each level of a query would plan all below it. */
static bool needs_iterator(const struct score_clause *clause)
{
    const struct query_node *node = clause->node;
    if (clause->is_implied) return false;
    if (node->kind == QUERY_AND) return query_has_proximity(node) && !clause->is_in_tested;
    return clause->kind == SCORE_FILTER || node->kind == QUERY_PHRASE;
}

enum plan_state score_clause_plan(struct search_plan *plan, struct score_clause *clause)
{
    if (clause->kind == SCORE_TERMS) return add_terms(plan, clause);
    if (needs_iterator(clause)) {
        enum plan_state state = plan_clause(plan, clause->node, &clause->iterator);
        if (state != PLAN_DONE) return state;
    }
    if (clause->kind == SCORE_FILTER) return PLAN_DONE;
    for (const struct query_node *node; (node = clause->next_node) != NULL;) {
        add_child(plan, clause, kind_of(node), node);
        clause->next_node = node->next;
        if (*plan->context.work <= 0) return PLAN_MORE;
    }
    return PLAN_DONE;
}
