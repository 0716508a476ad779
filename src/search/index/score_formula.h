/* The formulas of the scorers. BM25STD has the constants of Redis 8, and the others give the
 * numbers of RediSearch 2.10, so that a threshold that was chosen there keeps its meaning. */
#ifndef EIR_SEARCH_INDEX_SCORE_FORMULA_H
#define EIR_SEARCH_INDEX_SCORE_FORMULA_H

#include "search/index/doc_table.h"
#include "search/query/request.h"
#include <math.h>

/* BM25's constants: how soon a frequency saturates, and how much a document's length matters. */
#define BM25_K1   1.2
#define BM25_B    0.5
#define BM25STD_B 0.75
/* The part of a word's idf that lies between the word and its completions
 * (score_prefer_whole_word). */
#define WHOLE_WORD_LEAD 0.5

/* The scorer, and the statistics of the index when the scan began, or those of all shards. */
struct score_formula {
    enum search_scorer scorer;
    double doc_count, mean_length;
    double own_doc_count; /* of this shard */
    bool is_of_0_6;       /* Only for 0.6: its BM25STD has BM25_B, and prefers no whole word */
};

static inline struct score_formula score_formula_of(const struct search_request *request,
                                                    const struct doc_table *docs)
{
    struct doc_totals own = doc_table_totals(docs);
    struct doc_totals all = request->statistics != NULL ? request->statistics->index : own;
    /* Documents may have come since the shards were counted. They must not count, or shards would
     * score equal documents differently. */
    return (struct score_formula){ request->scorer, (double)MAX(all.live_count, 1),
                                   (double)all.length_sum / (double)MAX(all.measured_count, 1),
                                   (double)own.live_count, request->scores_as_0_6 };
}

/* The inverse document frequency of a term that so many documents have. An estimate may lie outside
 * of what is possible, and must not make the result negative. */
static inline double score_idf(const struct score_formula *formula, double doc_frequency)
{
    double all = formula->doc_count, some = fmax(fmin(doc_frequency, all), 1);
    if (formula->scorer == SCORER_BM25STD) return log(1 + (all - some + 0.5) / (some + 0.5));
    return floor(log2(1 + (all + 1) / some));
}

/* The rule for the shares of a term with this idf. */
static inline struct share_rule score_rule(const struct score_formula *formula, double idf)
{
    double mean = formula->mean_length, b = formula->is_of_0_6 ? BM25_B : BM25STD_B;
    struct share_rule rule = { .scale = idf, .base = 1, .weight = 1 };
    if (formula->scorer == SCORER_BM25STD) {
        rule.scale *= BM25_K1 + 1;
        rule.saturation = 1;
        rule.base = mean > 0 ? BM25_K1 * (1 - b) : BM25_K1;
        rule.per_length = mean > 0 ? BM25_K1 * b / mean : 0;
    } else if (formula->scorer == SCORER_BM25) {
        rule.saturation = 1;
        rule.base = BM25_K1 * (1 - BM25_B + BM25_B * mean);
    } else if (formula->scorer == SCORER_DISMAX) {
        rule.scale = 1;
    }
    return rule;
}

static inline bool score_prefers_whole_word(const struct score_formula *formula,
                                            const struct query_node *node)
{
    return node->match != MATCH_EXACT && node->kind == QUERY_WORD &&
           formula->scorer == SCORER_BM25STD && !formula->is_of_0_6;
}

/* Changes the rule of one word of an affix or fuzzy term whose own text is a word too, which has
 * this idf. By their own idf, rare completions would come first. The whole word's share is above
 * the lead, and any other's below it, however long their documents are. */
static inline void score_prefer_whole_word(struct share_rule *rule, double idf, bool is_whole)
{
    if (is_whole)
        rule->lead = WHOLE_WORD_LEAD * idf;
    else
        rule->scale *= WHOLE_WORD_LEAD / (BM25_K1 + 1);
}

/* The share of a clause without terms, such as a range. */
static inline double score_filter(const struct score_formula *formula)
{
    return formula->scorer != SCORER_BM25STD;
}

/* Whether words that stand far apart lower the score (word_distance.h). */
static inline bool score_uses_distance(const struct score_formula *formula)
{
    return formula->scorer == SCORER_TFIDF || formula->scorer == SCORER_TFIDF_DOCNORM ||
           formula->scorer == SCORER_BM25;
}

#endif
