/* Counting the documents of each word and tag of a request, by the clauses that would score it. */
#include "search/index/term_counts.h"

#include "base/memory.h"
#include "search/index/score_clause.h"

struct term_counts {
    struct doc_snapshot snapshot;
    struct search_plan plan;       /* its arena owns the clauses */
    const struct query_node *node; /* that is being counted; NULL at the end */
    struct score_clause *clause;   /* of that node, or NULL */
    uint32_t child_at;
    struct doc_frequency frequency;
    struct search_statistics *result; /* owned */
};

struct term_counts *term_counts_create(struct search_index *index,
                                       const struct search_request *request)
{
    struct term_counts *counts = memory_alloc(sizeof(*counts));
    *counts = (struct term_counts){ .node = request->last_term,
                                    .result = memory_alloc_zero(search_statistics_size(request)) };
    counts->result->index = doc_table_totals(&index->docs);
    doc_table_begin_snapshot(&index->docs, &counts->snapshot);
    plan_init(&counts->plan, index, &counts->snapshot, request, NULL);
    return counts;
}

void term_counts_destroy(struct term_counts *counts)
{
    if (counts == NULL) return;
    doc_frequency_fini(&counts->frequency);
    plan_fini(&counts->plan);
    doc_table_end_snapshot(&counts->snapshot);
    memory_free(counts->result);
    memory_free(counts);
}

static bool count_group(struct term_counts *counts, struct term_group group, enum term_role role)
{
    if (!doc_frequency_step(&counts->frequency, &counts->plan.context, group)) return false;
    counts->result->doc_counts[counts->node->term_number][role] =
        (uint64_t)(MAX(counts->frequency.result, 0) + 0.5);
    return true;
}

/* False: the work is used up. */
static bool count_node(struct term_counts *counts, int64_t *work)
{
    if (counts->clause == NULL) counts->clause = score_clause_create(&counts->plan, counts->node);
    struct score_clause *clause = counts->clause;
    if (counts->node->match != MATCH_EXACT)
        return clause->whole_word == NULL ||
               count_group(counts, (struct term_group){ &clause->whole_word, 1, NULL }, TERM_TEXT);
    if (!clause->is_planned) {
        /* With too many expansions, the query itself will fail. */
        enum plan_state state = score_clause_plan(&counts->plan, clause);
        if (state != PLAN_DONE) return state == PLAN_TOO_MANY_EXPANSIONS;
        clause->is_planned = true;
    }
    while (counts->child_at < clause->count) {
        struct score_clause *term = clause->children[counts->child_at];
        struct term_group own = { &term->iterator->term.cursor.postings, 1, NULL };
        if (term->is_own_term && !count_group(counts, own, score_clause_role(term))) return false;
        counts->child_at++;
        if (--*work <= 0) return false;
    }
    return clause->stem == NULL || clause->stem->words.count == 0 ||
           count_group(counts, clause->stem->words, TERM_STEM_GROUP);
}

bool term_counts_step(struct term_counts *counts, int64_t *work)
{
    counts->plan.context.work = work;
    while (counts->node != NULL) {
        if (!count_node(counts, work)) return false;
        counts->node = counts->node->earlier_term;
        counts->clause = NULL;
        counts->child_at = 0;
        if (--*work <= 0) break;
    }
    return counts->node == NULL;
}

struct bytes term_counts_result(const struct term_counts *counts)
{
    return bytes_of(counts->result, search_statistics_size(counts->plan.request));
}
