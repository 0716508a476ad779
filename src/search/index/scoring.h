/* The shares of scored iterators, and the scores that their sums give.
 *
 * A heap hands out an OR's children in an order that depends on the documents before. Shares of
 * single precision have an exact sum in any order, so equal documents tie, and then go by key. */
#ifndef EIR_SEARCH_INDEX_SCORING_H
#define EIR_SEARCH_INDEX_SCORING_H

#include "search/index/doc_frequency.h"
#include "search/index/score_formula.h"
#include "search/index/word_distance.h"

/* A word or tag of the query, for all terms that it stands for. It lies in the plan's arena. */
struct word_score {
    /* Of an affix, a fuzzy term or a word with a stem: those of its own text, or NULL. */
    const struct postings *whole_word;
    /* The documents with that text on all shards, and the stem's idf. NaN until they are needed. */
    double whole_word_count, stem_idf;
    struct term_group stem; /* the words that its stem stands for; it may have none */
    bool has_stem;
    bool is_in_own_stem; /* its own text is one of those words */
    uint16_t operand;    /* the child of the root that it belongs to */
};

/* What the terms of one word have counted for its stem, at the places of the batch. */
struct stem_counts {
    double frequencies[BATCH_MAX];
    bool matches[BATCH_MAX];
};

/* What the scored iterators of one plan share. All but the first three fields begin as zero. */
struct scoring {
    const struct search_request *request; /* borrowed */
    struct score_formula formula;
    /* The terms note their positions. Then each batch must have one id. */
    bool has_positions;
    struct operand_positions positions;
    struct doc_frequency frequency;
    struct stem_counts *stem; /* owned, or NULL; words do not nest */
    /* While `measured` is the offsets of a batch, these are the lengths of its documents. */
    const uint32_t *measured, *lengths; /* borrowed */
};

void scoring_fini(struct scoring *scoring);

/* ---- For iterators. False: the work is used up, and the call must be repeated ---- */

/* These two enclose the answer of each scored iterator. */
static inline void scoring_begin(const struct scoring *scoring, struct batch_question *question)
{
    question->position_count = scoring->positions.count;
}
void scoring_end(struct scoring *scoring, const struct search_iterator *iterator,
                 struct batch_question *question);

/* Whether an OR takes its children's best share, and not their sum. */
bool scoring_takes_best(const struct scoring *scoring, const struct search_iterator *any);
/* Turns the frequencies of the hits into shares. */
bool scoring_share_term(struct iterator_context *context, struct search_iterator *term,
                        struct batch_question *question);
void scoring_share_all(struct iterator_context *context, struct batch_question *question);
/* Reads the lengths of a batch once, for an OR whose terms will need nearly all. They take the
 * room of the question's offsets. */
void scoring_keep_lengths(struct iterator_context *context, struct batch_question *question);
/* These two enclose the answers of a word's terms. Its shares stand at the places of their ids. */
void scoring_begin_word(struct iterator_context *context, const struct word_score *word,
                        uint32_t count);
bool scoring_add_stem(struct iterator_context *context, const struct search_iterator *word,
                      struct batch_question *question);

/* ---- For the plan and its user ---- */

/* The share of a clause whose iterator is not scored. */
double scoring_constant_share(const struct scoring *scoring, const struct query_node *node);
/* Of a term that has a share of its own in an exact word or tag. */
enum term_role scoring_role(const struct search_iterator *term);
/* Turns the sums of the batch's documents into scores, before the distance of words. */
void scoring_total(struct iterator_context *context, const struct score_formula *formula,
                   struct id_batch batch, double *sums);

#endif
