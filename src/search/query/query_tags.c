/* The clauses of a query on TAG fields.
 *
 * A tag is all that stands between the braces and bars, without the white space around it, as
 * valkey-search's libraries send it. Only backslashes, a star at either end, the name of a
 * parameter, and quotes or `w'...'` around the whole tag have a meaning. */
#include "search/query/parser.h"

static bool is_space(int byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

/* Unlike elsewhere in a query, a comma is no space. */
static int skip_space(struct lexer *lexer)
{
    while (is_space(lexer_peek(lexer, 0))) lexer->at++;
    return lexer_peek(lexer, 0);
}

static bool ends_tag(int byte)
{
    return byte == '|' || byte == '}' || byte == LEXER_END;
}

/* Whether nothing is left of the tag but perhaps a star. */
static bool is_at_end(struct lexer ahead)
{
    lexer_accept(&ahead, "*");
    return ends_tag(skip_space(&ahead));
}

/* ---- One tag. Each function appends what it reads to `unescaped` ---- */

static bool accept_pattern(struct query_parser *parser)
{
    struct lexer ahead = parser->lexer;
    struct bytes pattern;
    if (!lexer_accept(&ahead, "w") || lexer_peek(&ahead, 0) != '\'' ||
        !lexer_quoted(&ahead, &pattern) || !ends_tag(skip_space(&ahead)))
        return false;
    parser->lexer.at++;
    if (query_read_pattern(parser, &pattern)) buffer_append(&parser->unescaped, pattern);
    return true;
}

static bool accept_quoted(struct query_parser *parser)
{
    struct lexer ahead = parser->lexer;
    struct bytes content;
    if (!lexer_quoted(&ahead, &content) || !is_at_end(ahead)) return false;
    parser->lexer = ahead;
    lexer_unescape(content, &parser->unescaped);
    return true;
}

/* A dollar sign is part of the tag unless a parameter has the name behind it. A name that is the
 * whole tag must be a parameter's, or a forgotten PARAMS would go unnoticed. */
static bool accept_parameter(struct query_parser *parser, bool is_first)
{
    struct lexer ahead = parser->lexer;
    if (!lexer_accept(&ahead, "$")) return false;
    struct bytes name = lexer_name(&ahead), value;
    if (name.size == 0) return false;
    if (parser_find_parameter(parser, name) == NULL && !(is_first && is_at_end(ahead)))
        return false;
    if (parser_parameter(parser, &value)) lexer_unescape(value, &parser->unescaped);
    return true;
}

/* Only for 0.6, which has read punctuation and runs of white space as one space, or refused them.
 */
static void note_literal(struct query_parser *parser, struct bytes text)
{
    struct lexer lexer = { .text = text };
    lexer_accept(&lexer, "$");
    while (lexer_word(&lexer).size > 0) lexer_accept(&lexer, " ");
    if (lexer.at < text.size) parser->request->new_in_0_7 = "a tag with unescaped punctuation";
}

/* Stops before a last star, and before the white space at the end. */
static void read_literal(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    size_t start = lexer->at;
    while (!parser->has_failed && !ends_tag(lexer_peek(lexer, 0))) {
        if (accept_parameter(parser, lexer->at == start)) continue;
        struct lexer ahead = *lexer;
        if (is_space(lexer_peek(lexer, 0)) ? ends_tag(skip_space(&ahead)) : is_at_end(ahead)) break;
        if (ahead.at == lexer->at && lexer_name(&ahead).size == 0) ahead.at++;
        lexer_unescape(bytes_of(lexer->text.data + lexer->at, ahead.at - lexer->at),
                       &parser->unescaped);
        lexer->at = ahead.at;
    }
    if (lexer->at == start) parser_fail_syntax(parser);
    note_literal(parser, bytes_of(lexer->text.data + start, lexer->at - start));
}

static struct query_node *tag_node(struct query_parser *parser, const struct search_field *field,
                                   enum term_match match, size_t offset)
{
    struct bytes tag = buffer_bytes(&parser->unescaped);
    if (tag.size == 0 && match != MATCH_EXACT) return parser_nothing(parser, offset, "no tag");
    struct query_node *node = parser_node(parser, QUERY_TAG);
    if (node == NULL) return NULL;
    /* The index has trimmed the same text. */
    if (match == MATCH_EXACT && field->separator != 0 && words_trim_tag(tag).size < tag.size) {
        tag = words_trim_tag(tag);
        parser->request->new_in_0_7 = "a tag with spaces around it";
    }
    if (!(field->flags & FIELD_CASESENSITIVE)) {
        buffer_clear(&parser->lowered);
        characters_append_tag(tag, &parser->lowered);
        tag = buffer_bytes(&parser->lowered);
    }
    node->text = parser_keep(parser, tag);
    node->match = match;
    node->field = (uint32_t)(field - parser->definition->fields);
    return node;
}

static struct query_node *parse_tag(struct query_parser *parser, const struct search_field *field)
{
    struct lexer *lexer = &parser->lexer;
    skip_space(lexer);
    size_t offset = lexer->at;
    buffer_clear(&parser->unescaped);
    if (accept_pattern(parser)) return tag_node(parser, field, MATCH_PATTERN, offset);

    bool is_suffix = lexer_accept(lexer, "*"), is_quoted = accept_quoted(parser);
    if (!is_quoted) read_literal(parser);
    enum term_match match = term_match_of_stars(is_suffix, lexer_accept(lexer, "*"));
    /* An empty parameter is data, and just finds nothing. */
    if (is_quoted && match == MATCH_EXACT && parser->unescaped.size == 0 &&
        !(field->flags & FIELD_INDEXEMPTY))
        return parser_fail_empty(parser, offset);
    return tag_node(parser, field, match, offset);
}

/* ---- Lists of tags ---- */

/* In dialect 1, the words after `{...} |` are one more tag. NULL: none follow. */
static struct query_node *parse_tag_after_braces(struct query_parser *parser,
                                                 const struct search_field *field)
{
    struct lexer *lexer = &parser->lexer, ahead = *lexer;
    ahead.language = NULL; /* the punctuation of an index applies only to its words */
    lexer_skip(&ahead);
    if (!lexer_accept(&ahead, "|")) return NULL;
    lexer_skip(&ahead);
    size_t offset = ahead.at;
    if (!lexer_is_word(&ahead, 0) || lexer_is_missing(&ahead)) return NULL;

    buffer_clear(&parser->unescaped);
    bool is_prefix = false;
    while (!is_prefix && lexer_is_word(&ahead, 0)) {
        if (ahead.at > MAX(offset, lexer->at)) buffer_append_byte(&parser->unescaped, ' ');
        lexer_unescape(lexer_word(&ahead), &parser->unescaped);
        is_prefix = lexer_accept(&ahead, "*");
        lexer->at = ahead.at;
        lexer_skip(&ahead);
    }
    return tag_node(parser, field, term_match_of_stars(false, is_prefix), offset);
}

static void read_braces(struct query_parser *parser, const struct search_field *field,
                        struct node_list *tags)
{
    if (!parser_expect(parser, "{")) return;
    do {
        node_list_add(tags, parse_tag(parser, field));
    } while (!parser->has_failed && skip_space(&parser->lexer) == '|' &&
             lexer_accept(&parser->lexer, "|"));
    parser_expect(parser, "}");
}

bool query_tags_follow(const struct query_parser *parser)
{
    struct lexer ahead = parser->lexer;
    lexer_accept(&ahead, "(");
    return lexer_skip_space(&ahead) == '{';
}

struct query_node *query_parse_tags(struct query_parser *parser, const struct search_field *field)
{
    struct lexer *lexer = &parser->lexer;
    struct node_list tags = { 0 };
    if (lexer_accept(lexer, "(")) {
        /* LangChain writes a list as `@f:({a}|{b})`. */
        do {
            read_braces(parser, field, &tags);
        } while (!parser->has_failed && skip_space(lexer) == '|' && lexer_accept(lexer, "|"));
        parser_expect(parser, ")");
        return parser_join(parser, QUERY_OR, tags);
    }
    read_braces(parser, field, &tags);
    while (parser->binding == BINDING_DIALECT_1 && !parser->has_failed) {
        struct query_node *tag = parse_tag_after_braces(parser, field);
        if (tag == NULL) break;
        node_list_add(&tags, tag);
    }
    return parser_join(parser, QUERY_OR, tags);
}
