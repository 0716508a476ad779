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
/* The part of a word's idf that lies between the word and its completions (score_whole_word). */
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

/* The share of a term that occurs in the document with this frequency. */
static inline double score_term(const struct score_formula *formula, double idf, double frequency,
                                struct doc_size size)
{
    double length = formula->mean_length, b = formula->is_of_0_6 ? BM25_B : BM25STD_B;
    switch (formula->scorer) {
    case SCORER_BM25STD:
        length = length > 0 ? (double)size.length / length : 1;
        return idf * (BM25_K1 + 1) * frequency / (frequency + BM25_K1 * (1 - b + b * length));
    case SCORER_BM25:
        return idf * frequency / (frequency + BM25_K1 * (1 - BM25_B + BM25_B * length));
    case SCORER_DISMAX: return frequency;
    default: return idf * frequency;
    }
}

static inline bool score_prefers_whole_word(const struct score_formula *formula,
                                            const struct query_node *node)
{
    return node->match != MATCH_EXACT && node->kind == QUERY_WORD &&
           formula->scorer == SCORER_BM25STD && !formula->is_of_0_6;
}

/* The share of one word of an affix or fuzzy term whose own text is a word too, which has this idf.
 * By their own idf, rare completions would come first. The whole word's share is above the lead,
 * and any other's below it, however long their documents are. */
static inline double score_whole_word(const struct score_formula *formula, double idf,
                                      bool is_whole, double frequency, struct doc_size size)
{
    double share = score_term(formula, idf, frequency, size);
    return is_whole ? share + WHOLE_WORD_LEAD * idf : share * WHOLE_WORD_LEAD / (BM25_K1 + 1);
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

/* The document's score, from the sum of the shares. */
static inline double score_total(const struct score_formula *formula, double sum, double doc_score,
                                 struct doc_size size)
{
    switch (formula->scorer) {
    case SCORER_TFIDF: return sum * doc_score / (double)MAX(size.frequency_max, 1);
    case SCORER_TFIDF_DOCNORM: return sum * doc_score / (double)MAX(size.length, 1);
    case SCORER_DISMAX: return sum;
    case SCORER_DOCSCORE: return doc_score;
    default: return sum * doc_score;
    }
}

#endif
