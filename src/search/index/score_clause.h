/* The tree of clauses by which scores are summed. score_clause.c builds it, and score.c asks it. */
#ifndef EIR_SEARCH_INDEX_SCORE_CLAUSE_H
#define EIR_SEARCH_INDEX_SCORE_CLAUSE_H

#include "search/index/doc_frequency.h"
#include "search/index/plan.h"

enum score_kind {
    SCORE_TERM,   /* one term of the index */
    SCORE_TERMS,  /* a word or tag of the query, whose children are the terms that it stands for */
    SCORE_ALL_OF, /* an AND or a phrase */
    SCORE_ANY_OF, /* an OR */
    SCORE_OPTIONAL, /* it matches whether or not its one child does */
    SCORE_FILTER,   /* it has no terms: a range, a negation or the star */
};

/* The words that the stem of a query's word stands for. */
struct score_stem {
    struct term_group words;
    double idf;       /* NaN until it is needed */
    double frequency; /* in the document that is being asked for */
    bool matches;
};

/* All that a clause points to lies in the plan's arena. */
struct score_clause {
    enum score_kind kind;
    bool is_planned;
    bool is_implied;   /* every match of the query matches it, so it needs no test */
    bool is_in_tested; /* an ancestor's iterator has tested the slop of this one too */
    bool is_own_term;  /* a term that has a share of its own, and not only in the stem */
    bool is_in_stem;
    uint16_t operand; /* the child of the root that it belongs to */
    const struct query_node *node;
    struct score_clause *parent;
    /* A term reads this one's cursor. Any other clause matches only if this does; it may be NULL.
     */
    struct search_iterator *iterator;
    struct score_stem *stem;       /* of SCORE_TERMS, or NULL */
    struct stop_word_count *stops; /* of a term whose positions count, or NULL */
    /* Of an affix or fuzzy term: those of its own text, or NULL. */
    const struct postings *whole_word;
    /* Of a term, or of a whole word, and then 0 if no shard has that. NaN until it is needed. */
    double idf;
    uint64_t next; /* no id below this matches, of those not yet asked for */

    /* The children of SCORE_TERMS and SCORE_ANY_OF are a heap by `next`. */
    struct score_clause **children;
    uint32_t count;
    /* While it is planned: what comes next. */
    const struct query_node *next_node;
    struct search_iterator *terms;

    /* These are for the document that is being asked for. */
    uint64_t id;
    bool is_tested;
    uint32_t found_count;    /* of the children that match, or of a term's occurrences that do */
    uint32_t seen_count;     /* of a term's occurrences */
    uint32_t first_position; /* the count of positions before those of this clause */
    double sum;              /* its share; at first, a term's frequency */
};

/* Makes the root of a tree. */
struct score_clause *score_clause_create(struct search_plan *plan, const struct query_node *node);
/* Of a term that has a share of its own in an exact word or tag. */
enum term_role score_clause_role(const struct score_clause *term);
/* Gives the clause its iterator and its children, which are not planned yet. */
enum plan_state score_clause_plan(struct search_plan *plan, struct score_clause *clause);

#endif
