/* The operators of a query, by recursive descent.
 *
 *     dialect 2:  expression = sequence ("|" sequence)*     sequence = operand+
 *     dialect 1:  expression = union+                       union = operand ("|" operand)*
 *
 * In dialect 2, `-`, `~` and `@field:` apply to one operand. In dialect 1 they apply to as much of
 * the expression as follows, up to a byte that ends their reach, and a run of plain words is one
 * operand. The forms that dialect 1 lacks are accepted there too, since they have no other meaning.
 *
 * If neither the query nor the configuration has chosen a dialect, operators bind as in dialect 2,
 * but a field holds for the words behind it. Where that may differ from dialect 1, the query is
 * parsed once more by those rules, and is refused unless both trees mean the same.
 *
 * Brackets are kept on a stack, since libraries nest thousands around a chain of one operator. All
 * recursion passes through parse_operand, which counts it. */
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

/* Whether a term or a fuzzy term stands next. */
static bool text_follows(struct query_parser *parser)
{
    if (lexer_skip(&parser->lexer) == '%') return true;
    return query_term_follows(parser) && !lexer_is_missing(&parser->lexer);
}

static bool plain_word_follows(struct query_parser *parser)
{
    lexer_skip(&parser->lexer);
    struct lexer ahead = parser->lexer;
    return !parser->has_failed && lexer_word(&ahead).size > 0 && lexer_peek(&ahead, 0) != '*' &&
           !lexer_is_missing(&parser->lexer);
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

static bool accept_bar(struct query_parser *parser)
{
    size_t before = parser->lexer.at;
    if (!accept(parser, "|")) return false;
    if (parser->binding == BINDING_DIALECT_2) parser->may_be_ambiguous = true;
    if (parser->binding != BINDING_WORDS || text_follows(parser)) return true;
    parser->lexer.at = before;
    return false;
}

/* What has been read inside one pair of brackets, or outside all. */
struct bracket_level {
    struct node_list operands, alternatives; /* of a space, and of a bar */
    bool is_run;                             /* the alternatives begin with plain words */
};

/* Both add an operand to the level, and return true if another follows. If not, `*node` becomes
 * the whole level. */
static bool add_as_dialect_2(struct query_parser *parser, struct bracket_level *level,
                             struct query_node **node)
{
    node_list_add(&level->operands, *node);
    if (operand_follows(parser, "")) return true;
    node_list_add(&level->alternatives, parser_join(parser, QUERY_AND, level->operands));
    level->operands = (struct node_list){ 0 };
    if (accept_bar(parser)) return true;
    *node = parser_join(parser, QUERY_OR, level->alternatives);
    return false;
}

static bool add_as_dialect_1(struct query_parser *parser, struct bracket_level *level,
                             struct query_node **node, const char *ends)
{
    node_list_add(&level->alternatives, *node);
    if (accept_bar(parser)) return true;
    struct query_node *operand = parser_join(parser, QUERY_OR, level->alternatives);
    level->alternatives = (struct node_list){ 0 };
    bool goes_on = operand_follows(parser, ends);
    bool stands_alone = level->operands.first == NULL && !goes_on;
    if (!level->is_run || stands_alone || !add_run(parser, &level->operands, operand))
        node_list_add(&level->operands, operand);
    if (!goes_on) *node = parser_join(parser, QUERY_AND, level->operands);
    return goes_on;
}

static void open_brackets(struct query_parser *parser, struct bracket_level *level)
{
    for (;;) {
        if (parser->binding != BINDING_DIALECT_2 && level->alternatives.first == NULL)
            level->is_run = plain_word_follows(parser);
        if (!accept(parser, "(")) return;
        /* A chain needs a node for each bracket, so it meets the limit on nodes first. */
        if (parser->levels.size / sizeof(*level) == SEARCH_NODES_MAX) {
            parser_fail(parser, parser->lexer.at, "Brackets are nested more than %d deep",
                        SEARCH_NODES_MAX);
            return;
        }
        buffer_append(&parser->levels, bytes_of(level, sizeof(*level)));
        *level = (struct bracket_level){ 0 };
    }
}

static struct query_node *parse_attributes(struct query_parser *parser, struct query_node *node);

/* Parses operands with the operators and brackets between them. `ends` applies outside those. */
static struct query_node *parse_expression(struct query_parser *parser, const char *ends)
{
    struct buffer *levels = &parser->levels;
    size_t outside = levels->size;
    struct bracket_level level = { 0 };
    for (;;) {
        open_brackets(parser, &level);
        struct query_node *node = parse_operand(parser, levels->size == outside ? ends : "");
        while (
            parser->binding == BINDING_DIALECT_2
                ? !add_as_dialect_2(parser, &level, &node)
                : !add_as_dialect_1(parser, &level, &node, levels->size == outside ? ends : "")) {
            if (levels->size == outside) return node;
            levels->size -= sizeof(level);
            memcpy(&level, levels->data + levels->size, sizeof(level));
            node = parser_expect(parser, ")") ? parse_attributes(parser, node) : NULL;
        }
    }
}

/* Parses what a `-`, `~` or `@field:` applies to. */
static struct query_node *parse_reach(struct query_parser *parser, const char *ends)
{
    if (parser->binding != BINDING_DIALECT_2) return parse_expression(parser, ends);
    struct query_node *node = parse_operand(parser, ends);
    if (operand_follows(parser, ends)) parser->may_be_ambiguous = true;
    return node;
}

/* ---- Clauses that name fields ---- */

/* Dialect 1 skips single quotes, so that `@f:'a b'` seeks both words in f. Redis OM sends this form
 * and names no dialect. So the quotes act as brackets if the configuration has chosen another. */
static struct query_node *parse_in_scope(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    bool is_quoted = lexer_peek(lexer, 0) == '\'';
    if (parser->rules == RULES_UNCHOSEN && parser->binding == BINDING_DIALECT_2 &&
        text_follows(parser)) {
        size_t term_count = parser->text_term_count, start = lexer->at;
        parser->binding = BINDING_WORDS;
        struct query_node *words = parse_expression(parser, ENDS_FIELD);
        parser->binding = BINDING_DIALECT_2;
        if (parser->text_term_count <= term_count + 1) return words;
        parser->request->new_in_0_7 = "a field for several words without DIALECT";
        if (!is_quoted) parser->bare_words_at = start;
        return words;
    }
    struct bytes content, whole = lexer->text;
    if (parser->rules != RULES_BOTH || lexer_peek(lexer, 0) != '\'' ||
        !lexer_quoted(lexer, &content))
        return parse_reach(parser, ENDS_FIELD);

    size_t after = lexer->at;
    lexer->text.size = after - 1;
    lexer->at = after - 1 - content.size;
    struct query_node *node = lexer_skip(lexer) != LEXER_END ? parse_expression(parser, "") : NULL;
    if (lexer_skip(lexer) != LEXER_END) parser_fail_syntax(parser);
    lexer->text = whole;
    lexer->at = after;
    return node;
}

/* A clause that names a field is never dropped, or the filter would vanish. */
static struct query_node *parse_text_clause(struct query_parser *parser, struct text_fields fields)
{
    size_t offset = parser->lexer.at, term_count = parser->text_term_count;
    struct text_scope outer = parser->scope;
    parser->scope.fields = text_fields_select(outer.fields, fields, true);
    parser->scope.is_named = true;
    parser->scope.earlier_term_count = term_count;
    bool has_single_quotes = parser->lexer.has_single_quotes;
    parser->lexer.has_single_quotes = parser->rules == RULES_DIALECT_2;
    struct query_node *node = parse_in_scope(parser);
    parser->lexer.has_single_quotes = has_single_quotes;
    parser->scope = outer;
    /* The value is missing, and the field has taken the next clause for it. */
    if (node != NULL && node->kind != QUERY_ALL && parser->text_term_count == term_count)
        return parser_fail(parser, offset, "Syntax error: a TEXT field has no word,");
    if (node != NULL) return node;
    parser->request->new_in_0_7 = "a filter without a word";
    return parser_nothing(parser, offset, "no word");
}

/* Begins after the first name of `@a|b|c:`. */
static struct query_node *parse_text_fields(struct query_parser *parser, struct bytes name,
                                            size_t offset)
{
    struct lexer *lexer = &parser->lexer;
    struct text_fields fields = { 0 };
    while (!parser->has_failed) {
        const struct search_field *field = parser_field(parser, name, offset, FIELD_TEXT);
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
        const struct search_field *field = parser_field(parser, name, offset, FIELD_VECTOR);
        return field != NULL ? query_parse_vector_range(parser, field) : NULL;
    }
    lexer->at = start;
    unsigned count = query_count_values(parser);
    if (count == 3)
        return parser_fail(parser, start, "Syntax error: three values are no range and no circle,");
    const struct search_field *field =
        parser_field(parser, name, offset, count == 4 ? FIELD_GEO : FIELD_NUMERIC);
    if (field == NULL) return NULL;
    return count == 4 ? query_parse_circle(parser, field) : query_parse_range(parser, field);
}

/* Returns the size of the sign that ends `text`, if that means NOT elsewhere or is what an editor
 * makes of `-`. Punctuation without a meaning is skipped, which would turn a filter round. */
static size_t false_negation_size(struct bytes text)
{
    static const char *const signs[] = { "!", "\u2212" /* minus */, "\u2013" /* en dash */ };
    for (size_t i = 0; i < COUNT_OF(signs); i++) {
        struct bytes sign = bytes_text(signs[i]);
        if (text.size >= sign.size && bytes_equal(bytes_from(text, text.size - sign.size), sign))
            return sign.size;
    }
    return 0;
}

/* What follows a field's name says which type the field must have. */
static struct query_node *parse_field_clause(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    if (parser->scope.is_named && parser->rules == RULES_DIALECT_2)
        return parser_fail_syntax(parser);
    size_t offset = lexer->at++;
    size_t start = offset;
    while (start > 0 && lexer->text.data[start - 1] == '(') start--;
    size_t sign_size = false_negation_size(bytes_of(lexer->text.data, start));
    if (sign_size > 0)
        return parser_fail(parser, start - sign_size, "Syntax error: write - for NOT,");
    struct bytes name = parser_name(parser);
    int next = lexer_skip_space(lexer);
    if (parser->has_failed) return NULL;
    if (next == '<' || next == '>' || next == '=' || next == '!') {
        const struct search_field *field = parser_field(parser, name, offset, FIELD_NUMERIC);
        return field != NULL ? query_parse_comparison(parser, field) : NULL;
    }
    size_t after_name = lexer->at;
    if (lexer_accept(lexer, ":")) {
        lexer_skip_space(lexer);
        if (lexer_accept(lexer, "[")) return parse_brackets(parser, name, offset);
        if (query_tags_follow(parser)) {
            const struct search_field *field = parser_field(parser, name, offset, FIELD_TAG);
            return field != NULL ? query_parse_tags(parser, field) : NULL;
        }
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
    const struct search_field *field = parser_field(parser, name, offset, type);
    if (field == NULL) return NULL;
    if (!(field->flags & FIELD_INDEXMISSING)) {
        return parser_fail(parser, offset,
                           "'ismissing' requires field '%s' to be defined with 'INDEXMISSING'",
                           search_shown(name).text);
    }
    if (!parser_expect(parser, ")")) return NULL;
    struct query_node *node = parser_node(parser, QUERY_MISSING);
    if (node != NULL) node->field = (uint32_t)index;
    return node;
}

/* ---- Operands ---- */

static struct query_node *parse_words(struct query_parser *parser)
{
    bool is_run = parser->binding != BINDING_DIALECT_2 && plain_word_follows(parser);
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

/* Without a dialect, `-@f:a b` would negate both words, and so keep all that the client has not
 * sought. Redis OM means just that when it puts the words in single quotes. */
static struct query_node *parse_behind_sign(struct query_parser *parser, const char *ends,
                                            bool takes_one)
{
    bool names_field = lexer_skip(&parser->lexer) == '@';
    size_t start = parser->lexer.at;
    struct query_node *node = takes_one ? parse_operand(parser, ends) : parse_reach(parser, ends);
    if (!names_field || parser->bare_words_at <= start) return node;
    return parser_fail(parser, start,
                       "Ambiguous query: the sign may apply to all words behind the field, or to "
                       "the first. Add brackets or DIALECT,");
}

static struct query_node *parse_negation(struct query_parser *parser, const char *ends)
{
    parser->negation_count++;
    struct query_node *node = parse_behind_sign(parser, ends, parser->negates_one_operand);
    parser->negation_count--;
    return parser_wrap(parser, QUERY_NOT, node);
}

static struct query_node *parse_clause(struct query_parser *parser, const char *ends)
{
    struct lexer *lexer = &parser->lexer;
    int next = lexer_skip(lexer);
    if (lexer_is_missing(lexer)) return parse_missing(parser);
    if (query_term_follows(parser)) return parse_words(parser);
    if (next == '@') return parse_field_clause(parser);
    if (next == '*') return parse_star(parser);
    if (next == '%') return query_parse_fuzzy(parser);

    /* A sign within the reach of a field ends where that reach does. */
    if (ends[0] == 0) ends = ENDS_SIGN;
    if (lexer_accept(lexer, "-")) return parse_negation(parser, ends);
    if (lexer_accept(lexer, "~"))
        return parser_wrap(parser, QUERY_OPTIONAL, parse_behind_sign(parser, ends, false));
    if (!lexer_accept(lexer, "(")) return parser_fail_syntax(parser);
    struct query_node *node = parse_expression(parser, "");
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

static struct query_node *parse_attributes(struct query_parser *parser, struct query_node *node)
{
    bool has_vector = node != NULL && node->kind == QUERY_VECTOR_RANGE;
    while (accept_attributes(parser)) {
        size_t offset = parser->lexer.at;
        parser->may_be_ambiguous |= parser->text_term_count > 1;
        parser->takes_any_word = false;
        query_parse_attributes(parser, node, has_vector ? &node->vector : NULL);
        if (parser->takes_any_word) node = query_take_any_word(parser, node, offset);
    }
    return parser->has_failed ? NULL : node;
}

static struct query_node *parse_operand(struct query_parser *parser, const char *ends)
{
    if (parser->has_failed) return NULL;
    if (parser->depth > SEARCH_DEPTH_MAX) {
        return parser_fail(parser, parser->lexer.at, "Query is nested more than %d deep",
                           SEARCH_DEPTH_MAX);
    }
    parser->depth++;
    struct query_node *node = parse_clause(parser, ends);
    parser->depth--;
    return parse_attributes(parser, node);
}

/* ---- The whole query ---- */

static struct query_node *parse_all(struct query_parser *parser)
{
    struct query_node *node = NULL;
    if (lexer_skip(&parser->lexer) != LEXER_END) node = parse_expression(parser, "");
    if (accept(parser, "=>") && parser_expect(parser, "[")) query_parse_knn(parser);
    if (lexer_skip(&parser->lexer) != LEXER_END) parser_fail_syntax(parser);
    ensure(parser->depth == 0);
    ensure(parser->negation_count == 0);
    ensure(parser->levels.size == 0);
    buffer_fini(&parser->levels);
    if (parser->has_failed) return NULL;
    if (node == NULL) return parser_node(parser, QUERY_NONE);
    if (query_tree_flatten(node)) return node;
    return parser_fail(parser, 0, "Operators are nested more than %d deep", QUERY_TREE_DEPTH_MAX);
}

static bool is_union_of_clauses(const struct query_node *tree)
{
    for (const struct query_node *child = tree->first_child; child != NULL; child = child->next)
        if (child->kind == QUERY_AND) return false;
    return tree->kind == QUERY_OR;
}

/* Takes the parser as it was before the query. Dialect 1 nests `@f:a | @f:b | ...`, and so fails on
 * a long one. That is safe to accept, since no filter stands beside its bars. */
static bool is_ambiguous(struct query_parser parser, const struct query_node *tree)
{
    struct search_request request = { 0 };
    struct search_error error;
    parser.request = &request;
    parser.error = &error;
    parser.binding = BINDING_DIALECT_1;
    parser.stemmer = NULL;
    parser.unescaped = parser.lowered = (struct buffer){ 0 };
    const struct query_node *other = parse_all(&parser);
    bool differs = other != NULL ? !query_trees_agree(tree, other) : !is_union_of_clauses(tree);
    buffer_fini(&parser.unescaped);
    buffer_fini(&parser.lowered);
    arena_fini(&request.arena);
    return differs;
}

struct query_node *query_parse(struct query_parser *parser)
{
    parser->binding = parser->rules == RULES_DIALECT_1 ? BINDING_DIALECT_1 : BINDING_DIALECT_2;
    struct query_parser before = *parser;
    struct query_node *tree = parse_all(parser);
    /* Neither module has vectors in dialect 1, so Haystack's `(-@a:{x} @b:{y})=>[KNN ...]` has only
     * one meaning. A bar beside a filter is still refused, since that is a person's mistake. */
    before.negates_one_operand = parser->vector_count > 0;
    if (tree == NULL || parser->rules != RULES_UNCHOSEN || !parser->may_be_ambiguous ||
        !is_ambiguous(before, tree))
        return tree;
    parser->has_failed = true;
    search_fail(parser->error,
                "Ambiguous query: dialects 1 and 2 apply its operators to different clauses. Add "
                "DIALECT 1, DIALECT 2 or brackets, or set search-default-dialect");
    return NULL;
}
