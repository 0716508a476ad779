/* Counting the documents of each word and tag of a request, by the iterators that would score it.
 */
#include "search/index/term_counts.h"

#include "base/memory.h"
#include "search/index/plan.h"

struct term_counts {
    struct doc_snapshot snapshot;
    struct search_plan plan;       /* its arena owns the iterators */
    const struct query_node *node; /* that is being counted; NULL at the end */
    struct search_iterator *word;  /* of that node, or NULL */
    uint32_t child_at;
    struct scoring scoring;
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
    counts->scoring.request = request;
    counts->plan.context.scoring = &counts->scoring;
    return counts;
}

void term_counts_destroy(struct term_counts *counts)
{
    if (counts == NULL) return;
    scoring_fini(&counts->scoring);
    plan_fini(&counts->plan);
    doc_table_end_snapshot(&counts->snapshot);
    memory_free(counts->result);
    memory_free(counts);
}

static bool count_group(struct term_counts *counts, struct term_group group, enum term_role role)
{
    if (!doc_frequency_step(&counts->scoring.frequency, &counts->plan.context, group)) return false;
    counts->result->doc_counts[counts->node->term_number][role] =
        (uint64_t)counts->scoring.frequency.result;
    return true;
}

/* False: the work is used up. */
static bool count_node(struct term_counts *counts, int64_t *work)
{
    const struct query_node *node = counts->node;
    if (node->match != MATCH_EXACT) {
        const struct postings *whole = plan_find_whole_word(&counts->plan, node);
        return whole == NULL ||
               count_group(counts, (struct term_group){ &whole, 1, NULL, node }, TERM_TEXT);
    }
    /* With too many expansions, the query itself will fail. */
    enum plan_state state = plan_clause(&counts->plan, node, &counts->word);
    if (state != PLAN_DONE) return state == PLAN_TOO_MANY_EXPANSIONS;
    struct search_iterator *word = counts->word;
    bool is_term = word->kind == ITERATOR_TERM;
    while (counts->child_at < (is_term ? 1 : word->group.count)) {
        struct search_iterator *term = is_term ? word : word->group.children[counts->child_at];
        struct term_group own = { &term->term.cursor.postings, 1, NULL, node };
        if (term->term.is_own && !count_group(counts, own, scoring_role(term))) return false;
        counts->child_at++;
        if (--*work <= 0) return false;
    }
    return word->word->stem.count == 0 || count_group(counts, word->word->stem, TERM_STEM_GROUP);
}

bool term_counts_step(struct term_counts *counts, int64_t *work)
{
    counts->plan.context.reader.work = work;
    while (counts->node != NULL) {
        if (!count_node(counts, work)) return false;
        counts->node = counts->node->earlier_term;
        counts->word = NULL;
        counts->child_at = 0;
        if (--*work <= 0) break;
    }
    return counts->node == NULL;
}

struct bytes term_counts_result(const struct term_counts *counts)
{
    return bytes_of(counts->result, search_statistics_size(counts->plan.request));
}
