/* The operators of a query, by recursive descent.
 *
 *     dialect 2:  expression = sequence ("|" sequence)*     sequence = operand+
 *     dialect 1:  expression = union+                       union = operand ("|" operand)*
 *
 * In dialect 2, `-`, `~` and `@field:` apply to one operand. In dialect 1 they apply to as much of
 * the expression as follows, up to a byte that ends their reach, and a run of plain words is one
 * operand. The forms that dialect 1 lacks are accepted there too, since they have no other meaning.
 *
 * All recursion passes through parse_operand, which counts it. */
#include "base/ensure.h"
#include "search/query/parser.h"

/* In dialect 1, an operand that begins with one of these bytes ends the reach of a prefix. */
#define ENDS_SIGN  "-~"
#define ENDS_FIELD "-~@("

static struct query_node *parse_operand(struct query_parser *parser, const char *ends);

/* ---- Lists of operands ---- */

static bool accept(struct query_parser *parser, const char *literal)
{
    if (parser->has_failed) return false;
    lexer_skip(&parser->lexer);
    return lexer_accept(&parser->lexer, literal);
}

static bool operand_follows(struct query_parser *parser, const char *ends)
{
    if (parser->has_failed) return false;
    int next = lexer_skip(&parser->lexer);
    if (next == LEXER_END || next == ')' || next == '|' || next == '=') return false;
    return lexer_is_word(&parser->lexer, 0) || strchr(ends, next) == NULL;
}

static bool missing_follows(const struct query_parser *parser)
{
    size_t size = strlen("ismissing");
    return lexer_peek(&parser->lexer, size) == '(' &&
           bytes_is_word(bytes_of(parser->lexer.text.data + parser->lexer.at, size), "ismissing");
}

static bool plain_word_follows(struct query_parser *parser)
{
    lexer_skip(&parser->lexer);
    struct lexer ahead = parser->lexer;
    return !parser->has_failed && lexer_word(&ahead).size > 0 && lexer_peek(&ahead, 0) != '*' &&
           !missing_follows(parser);
}

/* Adds the words of dialect 1's run one by one, so that SLOP counts the gaps between them too. */
static bool add_run(const struct query_parser *parser, struct node_list *operands,
                    struct query_node *run)
{
    if (run == NULL || run->kind != QUERY_AND || run->weight != 1) return false;
    if (run->proximity.slop != parser->proximity.slop ||
        run->proximity.is_in_order != parser->proximity.is_in_order)
        return false;
    for (struct query_node *word = run->first_child; word != NULL; word = word->next)
        node_list_add(operands, word);
    return true;
}

static struct query_node *parse_sequence(struct query_parser *parser, const char *ends)
{
    struct node_list operands = { 0 };
    do {
        bool is_run = parser->rules == RULES_DIALECT_1 && plain_word_follows(parser);
        struct node_list alternatives = { 0 };
        do {
            node_list_add(&alternatives, parse_operand(parser, ends));
        } while (parser->rules == RULES_DIALECT_1 && accept(parser, "|"));
        struct query_node *operand = parser_join(parser, QUERY_OR, alternatives);
        bool stands_alone = operands.first == NULL && !operand_follows(parser, ends);
        if (!is_run || stands_alone || !add_run(parser, &operands, operand))
            node_list_add(&operands, operand);
    } while (operand_follows(parser, ends));
    return parser_join(parser, QUERY_AND, operands);
}

static struct query_node *parse_expression(struct query_parser *parser)
{
    struct node_list alternatives = { 0 };
    do {
        node_list_add(&alternatives, parse_sequence(parser, ""));
    } while (accept(parser, "|"));
    return parser_join(parser, QUERY_OR, alternatives);
}

/* Parses what a `-`, `~` or `@field:` applies to. */
static struct query_node *parse_reach(struct query_parser *parser, const char *ends)
{
    if (parser->rules == RULES_DIALECT_1) return parse_sequence(parser, ends);
    return parse_operand(parser, ends);
}

/* ---- Clauses that name fields ---- */

/* Dialect 1 skips single quotes, so that `@f:'a b'` seeks both words in f. Redis OM sends this form
 * and names no dialect, so the quotes act as brackets then. */
static struct query_node *parse_in_scope(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    struct bytes content, whole = lexer->text;
    if (parser->rules != RULES_BOTH || lexer_peek(lexer, 0) != '\'' ||
        !lexer_quoted(lexer, &content))
        return parse_reach(parser, ENDS_FIELD);

    size_t after = lexer->at;
    lexer->text.size = after - 1;
    lexer->at = after - 1 - content.size;
    struct query_node *node = lexer_skip(lexer) != LEXER_END ? parse_expression(parser) : NULL;
    if (lexer_skip(lexer) != LEXER_END) parser_fail_syntax(parser);
    lexer->text = whole;
    lexer->at = after;
    return node;
}

static struct query_node *parse_text_clause(struct query_parser *parser, struct text_fields fields)
{
    struct text_scope outer = parser->scope;
    parser->scope.fields = text_fields_select(outer.fields, fields, true);
    parser->scope.is_named = true;
    struct query_node *node = parse_in_scope(parser);
    parser->scope = outer;
    return node;
}

/* Begins after the first name of `@a|b|c:`. */
static struct query_node *parse_text_fields(struct query_parser *parser, struct bytes name,
                                            size_t offset)
{
    struct lexer *lexer = &parser->lexer;
    struct text_fields fields = { 0 };
    while (!parser->has_failed) {
        const struct search_field *field = parser_field(parser, name, offset, FIELD_TEXT, false);
        if (field != NULL) text_fields_add(&fields, field->text_index);
        if (lexer_skip_space(lexer) != '|') break;
        lexer->at++;
        lexer_skip_space(lexer);
        offset = lexer->at;
        name = parser_name(parser);
    }
    if (!parser_expect(parser, ":")) return NULL;
    lexer_skip_space(lexer);
    return parse_text_clause(parser, fields);
}

static struct query_node *parse_brackets(struct query_parser *parser, struct bytes name,
                                         size_t offset)
{
    struct lexer *lexer = &parser->lexer;
    lexer_skip_space(lexer);
    size_t start = lexer->at;
    if (bytes_is_word(lexer_name(lexer), "VECTOR_RANGE")) {
        const struct search_field *field = parser_field(parser, name, offset, FIELD_VECTOR, true);
        return field != NULL ? query_parse_vector_range(parser, field) : NULL;
    }
    lexer->at = start;
    /* Three values are neither form, and are a syntax error whatever the field is. */
    unsigned count = query_count_values(parser);
    if (count == 3) return query_parse_range(parser, NULL);
    if (count == 4)
        return query_parse_circle(parser, parser_field(parser, name, offset, FIELD_GEO, false));
    return query_parse_range(parser, parser_field(parser, name, offset, FIELD_NUMERIC, false));
}

/* What follows a field's name says which type the field must have. */
static struct query_node *parse_field_clause(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    if (parser->scope.is_named && parser->rules == RULES_DIALECT_2)
        return parser_fail_syntax(parser);
    size_t offset = lexer->at++;
    struct bytes name = parser_name(parser);
    int next = lexer_skip_space(lexer);
    if (parser->has_failed) return NULL;
    if (next == '<' || next == '>' || next == '=' || next == '!') {
        return query_parse_comparison(parser,
                                      parser_field(parser, name, offset, FIELD_NUMERIC, false));
    }
    size_t after_name = lexer->at;
    if (lexer_accept(lexer, ":")) {
        lexer_skip_space(lexer);
        if (lexer_accept(lexer, "[")) return parse_brackets(parser, name, offset);
        if (lexer_accept(lexer, "{"))
            return query_parse_tags(parser, parser_field(parser, name, offset, FIELD_TAG, false));
    } else if (next != '|') {
        return parser_fail_syntax(parser);
    }
    lexer->at = after_name;
    return parse_text_fields(parser, name, offset);
}

/* Any field may be missing, so its own type is the one that is asked for. */
static struct query_node *parse_missing(struct query_parser *parser)
{
    const struct search_definition *definition = parser->definition;
    lexer_name(&parser->lexer);
    if (!parser_expect(parser, "(") || !parser_expect(parser, "@")) return NULL;
    size_t offset = parser->lexer.at - 1;
    struct bytes name = parser_name(parser);
    ptrdiff_t index = search_definition_find_field(definition, name);
    enum search_field_type type = index >= 0 ? definition->fields[index].type : FIELD_TEXT;
    const struct search_field *field = parser_field(parser, name, offset, type, false);
    if (field != NULL && !(field->flags & FIELD_INDEXMISSING)) {
        return parser_fail(parser, offset,
                           "'ismissing' requires field '%s' to be defined with 'INDEXMISSING'",
                           search_shown(name).text);
    }
    if (!parser_expect(parser, ")")) return NULL;
    struct query_node *node = parser_node(parser, field != NULL ? QUERY_MISSING : QUERY_NONE);
    if (node != NULL && field != NULL) node->field = (uint32_t)index;
    return node;
}

/* ---- Operands ---- */

static struct query_node *parse_words(struct query_parser *parser)
{
    bool is_run = parser->rules == RULES_DIALECT_1 && plain_word_follows(parser);
    struct node_list words = { 0 };
    do {
        node_list_add(&words, query_parse_term(parser));
    } while (is_run && plain_word_follows(parser));

    /* A star apart from the word before it is more likely a mistyped prefix than a clause. */
    if (lexer_skip(&parser->lexer) == '*' && !query_term_follows(parser))
        return parser_fail_syntax(parser);
    return parser_join(parser, QUERY_AND, words);
}

static struct query_node *parse_star(struct query_parser *parser)
{
    if (parser->scope.is_named) return parser_fail_syntax(parser);
    parser->lexer.at++;
    lexer_skip(&parser->lexer);
    return query_term_follows(parser) ? parser_fail_syntax(parser) : parser_node(parser, QUERY_ALL);
}

static struct query_node *parse_clause(struct query_parser *parser, const char *ends)
{
    struct lexer *lexer = &parser->lexer;
    int next = lexer_skip(lexer);
    if (missing_follows(parser)) return parse_missing(parser);
    if (query_term_follows(parser)) return parse_words(parser);
    if (next == '@') return parse_field_clause(parser);
    if (next == '*') return parse_star(parser);
    if (next == '%') return query_parse_fuzzy(parser);

    /* A sign within the reach of a field ends where that reach does. */
    if (ends[0] == 0) ends = ENDS_SIGN;
    if (lexer_accept(lexer, "-")) return parser_wrap(parser, QUERY_NOT, parse_reach(parser, ends));
    if (lexer_accept(lexer, "~"))
        return parser_wrap(parser, QUERY_OPTIONAL, parse_reach(parser, ends));
    if (!lexer_accept(lexer, "(")) return parser_fail_syntax(parser);
    struct query_node *node = parse_expression(parser);
    return parser_expect(parser, ")") ? node : NULL;
}

/* Takes `=>{`. Any other arrow is left for KNN, and is remembered so that not every level of the
 * query skips the white space after it again. */
static bool accept_attributes(struct query_parser *parser)
{
    if (parser->has_met_knn || !accept(parser, "=>")) return false;
    size_t arrow = parser->lexer.at - 2;
    lexer_skip_space(&parser->lexer);
    if (lexer_accept(&parser->lexer, "{")) return true;
    parser->lexer.at = arrow;
    parser->has_met_knn = true;
    return false;
}

static struct query_node *parse_operand(struct query_parser *parser, const char *ends)
{
    if (parser->depth > SEARCH_DEPTH_MAX) {
        return parser_fail(parser, parser->lexer.at, "Query is nested more than %d deep",
                           SEARCH_DEPTH_MAX);
    }
    parser->depth++;
    struct query_node *node = parse_clause(parser, ends);
    parser->depth--;

    bool has_vector = node != NULL && node->kind == QUERY_VECTOR_RANGE;
    while (accept_attributes(parser))
        query_parse_attributes(parser, node, has_vector ? &node->vector : NULL);
    return parser->has_failed ? NULL : node;
}

struct query_node *query_parse(struct query_parser *parser)
{
    struct query_node *node = NULL;
    if (lexer_skip(&parser->lexer) != LEXER_END) node = parse_expression(parser);
    if (accept(parser, "=>") && parser_expect(parser, "[")) query_parse_knn(parser);
    if (lexer_skip(&parser->lexer) != LEXER_END) parser_fail_syntax(parser);
    ensure(parser->depth == 0);
    if (parser->has_failed) return NULL;
    return node != NULL ? node : parser_node(parser, QUERY_NONE);
}
