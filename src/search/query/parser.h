/* What the files that parse an FT.SEARCH share: request.c reads the options, query.c the operators,
 * and the other query_*.c the clauses. */
#ifndef EIR_SEARCH_QUERY_PARSER_H
#define EIR_SEARCH_QUERY_PARSER_H

#include "search/arguments.h"
#include "search/query/lexer.h"
#include "search/query/request.h"

/* The operators that may lie above a clause. One pair of brackets can hold an OR of ANDs. */
#define QUERY_TREE_DEPTH_MAX (2 * SEARCH_DEPTH_MAX)

/* A query without DIALECT may use the forms of all dialects, unless the configuration chooses 1. */
enum dialect_rules {
    RULES_DIALECT_1,
    RULES_DIALECT_2,
    RULES_BOTH,     /* the configuration has chosen the precedence of dialect 2 */
    RULES_UNCHOSEN, /* it has chosen none; query.c says what follows */
};

/* How operators bind at the parser's place. */
enum operator_binding {
    BINDING_DIALECT_1,
    BINDING_DIALECT_2,
    BINDING_WORDS, /* as in dialect 1, but only among the words behind a field */
};

struct query_parameter {
    struct bytes name, value;
};

/* The TEXT fields in which a word is sought. */
struct text_scope {
    struct text_fields fields;
    bool is_named;             /* by `@field:` */
    size_t earlier_term_count; /* of the query, before that name */
};

enum term_form { TERM_BARE, TERM_QUOTED, TERM_PARAMETER };

/* A term on TEXT fields as it is written, before it is cut into words. */
struct text_term {
    enum term_form form;
    struct bytes text; /* borrowed */
    bool is_value;     /* of a parameter, which may stand in quotes too */
    enum term_match match;
    uint8_t edit_count;
    bool takes_any_word;
    struct text_scope scope;
    size_t offset;
};

/* All that is needed to build a term once more. */
struct built_term {
    struct text_term term;
    struct query_node *node;
    const struct query_node *earlier_term;
    size_t earlier_node_count, node_count;
};

/* A function that returns a node returns NULL after a failure, which sets `has_failed`. It also
 * returns NULL for a clause that is dropped together with its operator, as a stop word is. */
struct query_parser {
    const struct search_definition *definition;
    struct search_request *request;
    struct search_error *error;
    bool has_failed;

    struct lexer lexer;
    enum dialect_rules rules;
    enum operator_binding binding;
    bool negates_one_operand; /* in spite of dialect 1's binding */
    bool may_be_ambiguous;    /* dialect 1 might bind an operator otherwise */
    bool has_met_knn;
    bool takes_any_word;    /* the latest attributes have `$operator: or` */
    size_t negation_count;  /* around the parser's place */
    size_t text_term_count; /* so far */
    size_t bare_words_at;   /* where a field has last taken several words without brackets */
    struct built_term last_term;
    struct buffer levels;               /* owned; what has been read outside each open bracket */
    struct search_language *stemmer;    /* NULL with VERBATIM */
    struct query_parameter *parameters; /* owned, and sorted; their texts are borrowed */
    size_t parameter_count;
    struct text_scope scope;
    struct query_proximity proximity;                  /* SLOP and INORDER, for each AND */
    struct text_fields unstemmed_fields, empty_fields; /* those with NOSTEM, and INDEXEMPTY */
    struct buffer unescaped, lowered;                  /* owned; room for one term */

    /* These are counted against their limits. */
    size_t depth, node_count, vector_count, parameter_bytes;
};

/* ---- parser.c ---- */

/* All return NULL, and keep the first error. They name an offset, or the next byte. */
void *parser_fail(struct query_parser *parser, size_t offset, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void *parser_fail_syntax(struct query_parser *parser);
void *parser_refuse(struct query_parser *parser, size_t offset, const char *feature);
void *parser_fail_empty(struct query_parser *parser, size_t offset); /* it needs INDEXEMPTY */
/* Skips white space, and takes the literal or fails. */
bool parser_expect(struct query_parser *parser, const char *literal);

/* Memory that the request owns. */
void *parser_alloc_zero(struct query_parser *parser, size_t size);
struct bytes parser_keep(struct query_parser *parser, struct bytes text);

struct query_node *parser_node(struct query_parser *parser, enum query_kind kind);
/* Returns the node of a clause that lacks something to seek. Its negation is a failure, since the
 * index cannot tell which documents the client means to exclude. */
struct query_node *parser_nothing(struct query_parser *parser, size_t offset, const char *lack);
struct node_list {
    struct query_node *first, *last;
};
void node_list_add(struct node_list *list, struct query_node *node); /* NULL is left out */
/* Returns a node of this kind with the list as its children. A single node stays as it is. */
struct query_node *parser_join(struct query_parser *parser, enum query_kind kind,
                               struct node_list list);
/* Returns a node of this kind with the one child. */
struct query_node *parser_wrap(struct query_parser *parser, enum query_kind kind,
                               struct query_node *child);

/* False: the parameters have this name twice. */
bool parser_sort_parameters(struct query_parser *parser, struct bytes *duplicate);
const struct query_parameter *parser_find_parameter(const struct query_parser *parser,
                                                    struct bytes name);
/* Takes the `$name` that stands next, and gives its value. */
bool parser_parameter(struct query_parser *parser, struct bytes *value);
/* Both return the field with this name if it has this type and is indexed, and otherwise fail. */
const struct search_field *query_find_field(const struct search_definition *definition,
                                            struct bytes name, enum search_field_type type,
                                            struct search_error *reason);
const struct search_field *parser_field(struct query_parser *parser, struct bytes name,
                                        size_t offset, enum search_field_type type);
/* Takes a field's name, and returns it unescaped until the next term is read. */
struct bytes parser_name(struct query_parser *parser);

static inline void text_fields_add(struct text_fields *fields, unsigned text_index)
{
    fields->bits[text_index / 64] |= (uint64_t)1 << (text_index % 64);
}

/* Returns those of `fields` that are in `other`, or those that are not. */
struct text_fields text_fields_select(struct text_fields fields, struct text_fields other,
                                      bool is_in_other);
bool text_fields_are_empty(struct text_fields fields);

static inline enum term_match term_match_of_stars(bool is_before, bool is_after)
{
    if (is_after) return is_before ? MATCH_INFIX : MATCH_PREFIX;
    return is_before ? MATCH_SUFFIX : MATCH_EXACT;
}

/* ---- query_terms.c ---- */

/* Whether a word, an affix, a quoted string or a parameter stands next. */
bool query_term_follows(const struct query_parser *parser);
struct query_node *query_parse_term(struct query_parser *parser);
/* This begins at the first percent sign. */
struct query_node *query_parse_fuzzy(struct query_parser *parser);
/* Applies `$operator: or` to the node, which must be that of the parameter just before. */
struct query_node *query_take_any_word(struct query_parser *parser, struct query_node *node,
                                       size_t offset);
/* Takes the `'...'` behind a `w`, with its backslashes, or the parameter in it. False: there is
 * none. */
bool query_read_pattern(struct query_parser *parser, struct bytes *pattern);
/* Reads the value of SLOP, or of $slop. -1 stands for any distance. */
bool query_slop_parse(struct bytes text, uint32_t *slop);

/* ---- query_tags.c. Both begin behind `@field:` and white space ---- */

bool query_tags_follow(const struct query_parser *parser);
struct query_node *query_parse_tags(struct query_parser *parser, const struct search_field *field);

/* ---- query_numbers.c ---- */

/* These begin after the opening bracket, and at the operator. */
struct query_node *query_parse_range(struct query_parser *parser, const struct search_field *field);
/* Counts the values in brackets, up to four. They tell a circle from a range. */
unsigned query_count_values(const struct query_parser *parser);
struct query_node *query_parse_circle(struct query_parser *parser,
                                      const struct search_field *field);
struct query_node *query_parse_comparison(struct query_parser *parser,
                                          const struct search_field *field);

struct query_bound {
    struct numeric value;
    bool is_excluded;
};
/* Reads a number that may begin with `(`. */
bool query_bound_parse(struct bytes text, struct query_bound *bound);
struct query_node *query_range(struct query_parser *parser, const struct search_field *field,
                               struct query_bound min, struct query_bound max);
struct query_node *query_circle(struct query_parser *parser, const struct search_field *field,
                                const struct search_circle *circle);

/* ---- query_vector.c ---- */

/* These begin after `=>[`, after VECTOR_RANGE, and after `=>{`. `node` is NULL for KNN, and for a
 * clause that is dropped. `vector` is NULL for a clause without one. */
void query_parse_knn(struct query_parser *parser);
struct query_node *query_parse_vector_range(struct query_parser *parser,
                                            const struct search_field *field);
void query_parse_attributes(struct query_parser *parser, struct query_node *node,
                            struct query_vector *vector);

/* ---- query_tree.c ---- */

/* Turns each chain of one operator into one node. False: the tree is still too deep. */
bool query_tree_flatten(struct query_node *root);
/* Whether two readings of one query, both flattened, mean the same. */
bool query_trees_agree(const struct query_node *first, const struct query_node *second);
/* Makes the query that has been parsed the filter of this search. */
void query_add_vsim(struct query_parser *parser, const struct vsim_clause *vsim);

/* ---- query.c ---- */

/* Parses all of the lexer's text, and returns NULL only after a failure. */
struct query_node *query_parse(struct query_parser *parser);

#endif
