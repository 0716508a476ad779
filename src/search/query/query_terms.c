/* The clauses of a query on TEXT and TAG fields.
 *
 * A parameter's value goes straight into a node and never reaches the lexer, so nothing in it can
 * act as syntax. */
#include "base/number.h"
#include "search/query/parser.h"

/* ---- What words and tags share ---- */

enum term_form { TERM_BARE, TERM_QUOTED, TERM_PARAMETER };

/* A word or tag as it is written. */
struct term {
    enum term_form form;
    struct bytes text;
    enum term_match match;
    size_t offset;
};

static bool text_follows(const struct lexer *lexer, size_t ahead)
{
    int byte = lexer_peek(lexer, ahead);
    return byte == '"' || byte == '$' || (byte == '\'' && lexer->has_single_quotes) ||
           lexer_is_word(lexer, ahead);
}

bool query_term_follows(const struct query_parser *parser)
{
    return text_follows(&parser->lexer, lexer_peek(&parser->lexer, 0) == '*' ? 1 : 0);
}

/* Takes the `'...'` of a pattern. It keeps its backslashes, and may be just a parameter. */
static bool read_pattern(struct query_parser *parser, struct term *term)
{
    struct lexer *lexer = &parser->lexer, name = *lexer;
    if (lexer_accept(&name, "'$") && lexer_name(&name).size > 0 && lexer_accept(&name, "'")) {
        lexer->at++;
        parser_parameter(parser, &term->text);
        lexer->at = name.at;
    } else if (lexer_peek(lexer, 0) != '\'' || !lexer_quoted(lexer, &term->text)) {
        return false;
    }
    term->match = MATCH_PATTERN;
    if (term->text.size > SEARCH_PATTERN_SIZE_MAX)
        parser_fail(parser, term->offset, "Pattern exceeds %d bytes", SEARCH_PATTERN_SIZE_MAX);
    return true;
}

static bool read_term(struct query_parser *parser, struct term *term)
{
    struct lexer *lexer = &parser->lexer;
    *term = (struct term){ .offset = lexer->at };
    bool is_suffix = lexer_accept(lexer, "*");
    if (lexer_is_word(lexer, 0)) {
        term->text = lexer_word(lexer);
    } else if (lexer_peek(lexer, 0) == '$') {
        term->form = TERM_PARAMETER;
        parser_parameter(parser, &term->text);
    } else {
        term->form = TERM_QUOTED;
        if (!lexer_quoted(lexer, &term->text)) parser_fail_syntax(parser);
    }
    if (term->form == TERM_BARE && bytes_equal(term->text, BYTES("w")) && !is_suffix &&
        parser->rules != RULES_DIALECT_1 && read_pattern(parser, term))
        return !parser->has_failed;

    if (lexer_accept(lexer, "*"))
        term->match = is_suffix ? MATCH_INFIX : MATCH_PREFIX;
    else
        term->match = is_suffix ? MATCH_SUFFIX : MATCH_EXACT;
    return !parser->has_failed;
}

static void unescape(struct query_parser *parser, const struct term *term, bool drops_all)
{
    if (term->match == MATCH_PATTERN)
        buffer_append(&parser->unescaped, term->text);
    else
        lexer_unescape(term->text, drops_all, &parser->unescaped);
}

/* Returns the unescaped term in lower case, borrowed until the next term. */
static struct bytes lowered(struct query_parser *parser)
{
    buffer_clear(&parser->lowered);
    words_append_lower(buffer_bytes(&parser->unescaped), &parser->lowered);
    return buffer_bytes(&parser->lowered);
}

static struct query_node *fail_empty(struct query_parser *parser, size_t offset)
{
    return parser_fail(parser, offset,
                       "Use `INDEXEMPTY` in field creation to query for the empty string");
}

/* ---- Words ---- */

static struct query_node *word_node(struct query_parser *parser, struct bytes word,
                                    struct text_fields fields)
{
    if (text_fields_are_empty(fields)) return parser_node(parser, QUERY_NONE);
    struct query_node *node = parser_node(parser, QUERY_WORD);
    if (node == NULL) return NULL;
    node->text = parser_keep(parser, word);
    node->text_fields = fields;
    return node;
}

static struct query_node *empty_word(struct query_parser *parser, size_t offset)
{
    struct text_fields all = parser->scope.fields;
    struct text_fields fields = text_fields_select(all, parser->empty_fields, true);
    if (text_fields_are_empty(fields) && !text_fields_are_empty(all))
        return fail_empty(parser, offset);
    return word_node(parser, BYTES_EMPTY, fields);
}

/* A NOSTEM field is spared the stem only if the query names it. */
static struct query_node *stemmed_word(struct query_parser *parser, struct bytes word)
{
    struct text_fields stemmed = parser->scope.fields, exact = { 0 };
    if (parser->scope.is_named) {
        exact = text_fields_select(stemmed, parser->unstemmed_fields, true);
        stemmed = text_fields_select(stemmed, exact, false);
    }
    if (parser->stemmer == NULL || text_fields_are_empty(stemmed))
        return word_node(parser, word, parser->scope.fields);

    struct query_node *node = word_node(parser, word, stemmed);
    if (node == NULL) return NULL;
    node->stem = parser_keep(parser, words_stem(parser->stemmer, word));
    if (text_fields_are_empty(exact)) return node;

    struct node_list both = { node, node };
    node_list_add(&both, word_node(parser, word, exact));
    return parser_join(parser, QUERY_OR, both);
}

/* A phrase is cut as a stored text is, so it finds the text from which it was copied. */
static struct query_node *phrase(struct query_parser *parser, struct bytes text)
{
    struct text_fields fields = parser->scope.fields;
    struct node_list words = { 0 };
    while (!parser->has_failed &&
           words_next(parser->definition->language, &text, &parser->lowered)) {
        node_list_add(&words, word_node(parser, buffer_bytes(&parser->lowered), fields));
        if (text_fields_are_empty(fields)) break;
    }
    struct query_node *node = parser_join(parser, QUERY_PHRASE, words);
    if (node != NULL) node->text_fields = fields;
    return node;
}

static struct query_node *word_of_term(struct query_parser *parser, const struct term *term)
{
    buffer_clear(&parser->unescaped);
    unescape(parser, term, term->form != TERM_PARAMETER);
    struct bytes word = lowered(parser);
    if (term->match == MATCH_EXACT) {
        if (words_is_stop_word(parser->definition->language, word)) return NULL;
        return stemmed_word(parser, word);
    }
    if (word.size == 0) return parser_node(parser, QUERY_NONE);
    struct query_node *node = word_node(parser, word, parser->scope.fields);
    if (node != NULL) node->match = term->match;
    return node;
}

struct query_node *query_parse_term(struct query_parser *parser)
{
    struct term term;
    if (!read_term(parser, &term)) return NULL;
    if (term.match != MATCH_EXACT) return word_of_term(parser, &term);
    if (term.text.size == 0) return empty_word(parser, term.offset);
    return term.form == TERM_QUOTED ? phrase(parser, term.text) : word_of_term(parser, &term);
}

struct query_node *query_parse_fuzzy(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    uint8_t edit_count = 0;
    while (edit_count < SEARCH_EDITS_MAX && lexer_accept(lexer, "%")) edit_count++;
    struct term term = { .match = MATCH_FUZZY };
    if (lexer_skip_space(lexer) == '$') {
        term.form = TERM_PARAMETER;
        parser_parameter(parser, &term.text);
    } else if ((term.text = lexer_word(lexer)).size == 0) {
        return parser_fail_syntax(parser);
    }
    for (unsigned i = 0; i < edit_count; i++)
        if (!parser_expect(parser, "%")) return NULL;
    struct query_node *node = word_of_term(parser, &term);
    if (node != NULL) node->edit_count = edit_count;
    return node;
}

bool query_slop_parse(struct bytes text, uint32_t *slop)
{
    uint64_t count = QUERY_ANY_SLOP;
    if (!bytes_equal(text, BYTES("-1")) && !number_parse_unsigned(text, &count)) return false;
    *slop = (uint32_t)MIN(count, QUERY_ANY_SLOP);
    return true;
}

/* ---- Tags ---- */

/* Reads the terms of one tag into `unescaped`, joined by single spaces. Terms that touch, as in
 * `user-1`, stay together. A star may stand only at the ends of the tag, and a pattern is a whole
 * tag. */
static enum term_match read_tag(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    bool is_suffix = false, is_prefix = false;
    size_t start = lexer->at, end = start;
    buffer_clear(&parser->unescaped);
    do {
        struct term term;
        if (end > start && lexer_peek(lexer, 0) == '*') break;
        if (lexer->at > end) buffer_append_byte(&parser->unescaped, ' ');
        if (!read_term(parser, &term)) break;
        unescape(parser, &term, false);
        if (term.match == MATCH_PATTERN) {
            if (end > start) parser_fail(parser, term.offset, "Syntax error: a pattern in a tag");
            lexer_skip(lexer);
            return MATCH_PATTERN;
        }
        is_suffix |= term.match == MATCH_SUFFIX || term.match == MATCH_INFIX;
        is_prefix = term.match == MATCH_PREFIX || term.match == MATCH_INFIX;
        end = lexer->at;
        lexer_skip(lexer);
    } while (!is_prefix && query_term_follows(parser));

    if (is_prefix) return is_suffix ? MATCH_INFIX : MATCH_PREFIX;
    return is_suffix ? MATCH_SUFFIX : MATCH_EXACT;
}

static struct query_node *parse_tag(struct query_parser *parser, const struct search_field *field)
{
    lexer_skip(&parser->lexer);
    size_t offset = parser->lexer.at;
    if (!query_term_follows(parser)) return parser_fail_syntax(parser);
    enum term_match match = read_tag(parser);
    struct bytes tag = buffer_bytes(&parser->unescaped);
    if (field == NULL || (tag.size == 0 && match != MATCH_EXACT))
        return parser_node(parser, QUERY_NONE);
    if (tag.size == 0 && !(field->flags & FIELD_INDEXEMPTY)) return fail_empty(parser, offset);

    struct query_node *node = parser_node(parser, QUERY_TAG);
    if (node == NULL) return NULL;
    node->text = parser_keep(parser, field->flags & FIELD_CASESENSITIVE ? tag : lowered(parser));
    node->match = match;
    node->field = (uint32_t)(field - parser->definition->fields);
    return node;
}

/* In dialect 1, the words after `{...} |` are further tags. */
static bool accept_bar_before_tag(struct query_parser *parser)
{
    size_t before = parser->lexer.at;
    if (lexer_skip(&parser->lexer) == '|') {
        parser->lexer.at++;
        lexer_skip(&parser->lexer);
        if (lexer_is_word(&parser->lexer, 0)) return true;
    }
    parser->lexer.at = before;
    return false;
}

struct query_node *query_parse_tags(struct query_parser *parser, const struct search_field *field)
{
    /* The punctuation of an index applies to its words, and not to its tags. */
    parser->lexer.language = NULL;
    struct node_list tags = { 0 };
    do {
        node_list_add(&tags, parse_tag(parser, field));
    } while (!parser->has_failed && lexer_accept(&parser->lexer, "|"));
    parser_expect(parser, "}");

    while (parser->rules == RULES_DIALECT_1 && !parser->has_failed && accept_bar_before_tag(parser))
        node_list_add(&tags, parse_tag(parser, field));
    parser->lexer.language = parser->definition->language;
    return parser_join(parser, QUERY_OR, tags);
}
