/* A parsed FT.SEARCH: its query as a tree, and its options. Parameters are filled in, and names are
 * resolved against one definition. The request owns all that it points to. */
#ifndef EIR_SEARCH_QUERY_REQUEST_H
#define EIR_SEARCH_QUERY_REQUEST_H

#include "base/arena.h"
#include "search/definition.h"
#include "search/numeric.h"
#include "search/points.h"
#include "search/profile.h"

enum query_kind {
    QUERY_ALL,
    QUERY_NONE,
    QUERY_AND, /* of the children */
    QUERY_OR,
    QUERY_NOT,    /* of the one child */
    QUERY_PHRASE, /* its children are exact words, which must be adjacent and in order */
    QUERY_WORD,
    QUERY_TAG,
    QUERY_RANGE,
    QUERY_VECTOR_RANGE,
    QUERY_OPTIONAL, /* matches all documents; its one child only adds to the score */
    QUERY_MISSING,
    QUERY_RADIUS,
};

enum term_match {
    MATCH_EXACT,
    MATCH_PREFIX,
    MATCH_SUFFIX,
    MATCH_INFIX,
    MATCH_PATTERN, /* the text has `*`, `?`, and backslashes that make a character literal */
    MATCH_FUZZY,
};

#define QUERY_ANY_SLOP UINT32_MAX

/* Where the words of an AND's operands must stand. */
struct query_proximity {
    uint32_t slop; /* how many other words may lie between the first and the last */
    bool is_in_order;
    bool counts_stop_words; /* among those other words */
};

/* A set of TEXT fields, by their text_index. */
struct text_fields {
    uint64_t bits[SEARCH_TEXT_FIELDS_MAX / 64];
};

/* HYBRID_POLICY: whether KNN uses a graph. */
enum vector_policy { POLICY_BY_COST, POLICY_GRAPH, POLICY_SCAN };

/* A vector of a query, which has the type and size of its field. */
struct query_vector {
    uint32_t field;
    struct bytes bytes;
    /* Rows have the distance under this name; empty: they lack it. */
    struct bytes distance_name;
    /* These tune the search of a graph, and are the field's unless the query has others. */
    uint64_t ef_runtime;
    double epsilon;
    enum vector_policy policy;
};

struct query_node {
    enum query_kind kind;
    struct query_node *first_child, *next;
    double weight;                    /* in the score */
    struct query_proximity proximity; /* QUERY_AND */
    /* QUERY_WORD and QUERY_TAG: normalized as in the index. */
    struct bytes text;
    uint32_t term_number;                  /* its place in struct search_statistics */
    const struct query_node *earlier_term; /* the one with the number before, or NULL */
    enum term_match match;
    uint8_t edit_count;    /* MATCH_FUZZY */
    bool skips_stop_words; /* an affix, pattern or fuzzy term stands for none but its own text */
    /* QUERY_WORD: it also matches this among the stems, and among the words. Empty: no stems. */
    struct bytes stem;
    struct text_fields text_fields;     /* QUERY_WORD and QUERY_PHRASE */
    uint32_t field;                     /* QUERY_TAG, QUERY_RANGE, QUERY_MISSING and QUERY_RADIUS */
    struct numeric min, max;            /* QUERY_RANGE, both included; `min` may be the greater */
    double radius;                      /* QUERY_VECTOR_RANGE */
    struct query_vector vector;         /* QUERY_VECTOR_RANGE */
    const struct search_circle *circle; /* QUERY_RADIUS */
};

static inline bool query_has_proximity(const struct query_node *node)
{
    return node->kind == QUERY_AND &&
           (node->proximity.slop != QUERY_ANY_SLOP || node->proximity.is_in_order);
}

enum search_order {
    ORDER_BY_KEY, /* or nearest first, with KNN. Every order breaks its ties by key */
    ORDER_BY_FIELD,
    ORDER_BY_DISTANCE,
    ORDER_BY_SCORE, /* always descending, and never with KNN */
};

struct search_returned {
    struct bytes identifier; /* a field's name, a hash's field, a JSON path or a distance */
    struct bytes name;       /* in the reply */
};

enum search_scorer {
    SCORER_TFIDF,
    SCORER_TFIDF_DOCNORM,
    SCORER_BM25STD,
    SCORER_BM25,
    SCORER_DISMAX,
    SCORER_DOCSCORE,
};

/* The fields of a reply that HIGHLIGHT or SUMMARIZE applies to. */
struct search_marked_fields {
    bool is_wanted;      /* the request has the option */
    struct bytes *names; /* none: all fields */
    size_t count;
};

struct search_highlight {
    struct search_marked_fields fields;
    struct bytes open, close;
};

struct search_summary {
    struct search_marked_fields fields;
    uint64_t fragment_count, fragment_words;
    struct bytes separator;
};

struct doc_totals {
    uint64_t live_count;
    uint64_t length_sum, measured_count; /* the second is the number of documents in that sum */
};

/* What a word of a query can have a share for: its text, its stem as a word, and all words of that
 * stem together. A tag has only the first. */
enum term_role { TERM_TEXT, TERM_STEM, TERM_STEM_GROUP, TERM_ROLE_COUNT };

/* What scores depend on beside their document. It has only uint64_t, so that a node can add those
 * of several shards without knowing the query. An affix, pattern or fuzzy term has no counts here,
 * since it stands for other words on each shard. */
struct search_statistics {
    struct doc_totals index;
    uint64_t doc_counts[][TERM_ROLE_COUNT]; /* by term_number */
};

/* The clause VSIM of FT.HYBRID. Its texts are borrowed. */
struct vsim_clause {
    struct bytes field;
    struct bytes vector; /* `$name`, or the bytes themselves */
    bool is_range;
    double radius;
    struct bytes ef_runtime, epsilon; /* empty: that of the field */
    enum vector_policy policy;
};

struct search_request {
    struct query_node *query; /* with KNN: its filter */
    bool has_knn;
    uint64_t k;
    struct query_vector knn;
    /* Each vector that has a distance_name, that of KNN first. */
    const struct query_vector **distances;
    size_t distance_count;

    enum search_order order;
    uint32_t order_index; /* of the field, or into `distances` */
    bool is_descending;
    uint64_t offset, limit;
    enum search_scorer scorer;
    bool has_named_scorer;
    bool scores_as_0_6;                   /* Only for 0.6: see search_request_score_as_0_6 */
    bool has_scores;                      /* WITHSCORES */
    const struct query_node *last_term;   /* of the words and tags, or NULL */
    struct search_statistics *statistics; /* owned; of all shards. NULL: those of the index count */

    bool has_keys; /* INKEYS */
    struct bytes *keys;
    size_t key_count;

    bool has_sort_keys;               /* WITHSORTKEYS */
    bool has_content;                 /* false with NOCONTENT or RETURN 0 */
    struct search_returned *returned; /* none: all fields */
    size_t returned_count;
    struct search_highlight highlight;
    struct search_summary summary;
    unsigned dialect;   /* 0: the client has named none */
    time_ms timeout_ms; /* -1: the client has named none */
    /* Only for 0.6: a part of the query that such a node would read otherwise, or NULL. */
    const char *new_in_0_7;

    struct query_probe *probe;     /* borrowed; NULL unless the query is profiled */
    struct search_request *second; /* owned; the vector search of FT.HYBRID, or NULL */
    struct arena arena;            /* all that the request points to lies in it */
};

static inline size_t search_statistics_size(const struct search_request *request)
{
    size_t count = request->last_term == NULL ? 0 : request->last_term->term_number + 1;
    return sizeof(struct search_statistics) + count * TERM_ROLE_COUNT * sizeof(uint64_t);
}

/* Only for 0.6: makes the request score as that release does. Its default is TFIDF, and its BM25STD
 * has another constant and does not prefer a whole word. */
static inline void search_request_score_as_0_6(struct search_request *request)
{
    request->scores_as_0_6 = true;
    if (!request->has_named_scorer) request->scorer = SCORER_TFIDF;
}

/* Whether the request searches or sorts by this field of the definition, or by a later one. */
bool search_request_uses_field_from(const struct search_request *request,
                                    const struct search_definition *definition, size_t first);
/* Whether the request's result depends on statistics. */
bool search_request_uses_statistics(const struct search_request *request);
/* Copies them. Those of another size are of another definition, and are ignored. */
void search_request_set_statistics(struct search_request *request, struct bytes statistics);

/* The values that a row has in a flat reply. */
static inline size_t search_request_row_width(const struct search_request *request)
{
    return 1 + (size_t)request->has_scores + request->has_sort_keys + request->has_content;
}

/* Reads the arguments of FT.SEARCH, from the query on. `default_dialect` is that of the
 * configuration, or 0 if it has chosen none. NULL: `error` says why, and names the place. */
struct search_request *search_request_create(const struct search_definition *definition,
                                             const struct bytes *argv, size_t argc,
                                             unsigned default_dialect, struct search_error *error);
/* The same, in dialect 2, for the query's matches nearest first. The distance is the request's
 * only one. The caller sets `k` and `limit`. */
struct search_request *search_request_create_vsim(const struct search_definition *definition,
                                                  const struct bytes *argv, size_t argc,
                                                  const struct vsim_clause *vsim,
                                                  struct search_error *error);
void search_request_destroy(struct search_request *request); /* NULL is allowed */
/* Finds TIMEOUT and SOMESHARDS among the same arguments, for a node that lacks the definition. It
 * leaves each result as it is if its option is absent, and may do so if the request is faulty. */
void search_request_peek(const struct bytes *argv, size_t argc, time_ms *timeout_ms,
                         bool *takes_some_shards);

#endif
