/* The clauses of a query on NUMERIC and GEO fields: ranges, comparisons and circles. */
#include "search/query/parser.h"
#include <math.h>

/* ---- Numbers ---- */

bool query_bound_parse(struct bytes text, struct query_bound *bound)
{
    bound->is_excluded = text.size > 0 && text.data[0] == '(';
    return numeric_parse(bound->is_excluded ? bytes_from(text, 1) : text, &bound->value);
}

struct query_node *query_range(struct query_parser *parser, const struct search_field *field,
                               struct query_bound min, struct query_bound max)
{
    struct query_node *node = parser_node(parser, QUERY_RANGE);
    if (node == NULL) return NULL;
    node->field = (uint32_t)(field - parser->definition->fields);
    node->min = min.is_excluded ? numeric_just_above(min.value) : min.value;
    node->max = max.is_excluded ? numeric_just_below(max.value) : max.value;
    /* Only for 0.6: it would find the neighbours of an id too. A wider range is hardly changed. */
    __int128 integer;
    if (min.value.real == max.value.real && fabs(min.value.real) >= NUMERIC_LARGE_MIN &&
        numeric_to_integer(min.value, &integer))
        parser->request->new_in_0_7 = "exact integers above 2^53";
    return node;
}

static bool read_number(struct query_parser *parser, struct query_bound *bound)
{
    struct lexer *lexer = &parser->lexer;
    lexer_skip_space(lexer);
    size_t offset = lexer->at;
    struct bytes text = lexer_number(lexer);
    bool is_negated = bytes_equal(text, BYTES("-"));
    bool has_only_sign = text.size == 0 || is_negated || bytes_equal(text, BYTES("+"));
    if (!has_only_sign || lexer_peek(lexer, 0) != '$') {
        if (query_bound_parse(text, bound)) return true;
        lexer->at = offset;
        parser_fail_syntax(parser);
        return false;
    }
    if (!parser_parameter(parser, &text)) return false;
    if (!query_bound_parse(text, bound)) {
        parser_fail(parser, offset, "Bad range: `%s` is no number,", search_shown(text).text);
        return false;
    }
    if (is_negated)
        bound->value = (struct numeric){ 0.0 - bound->value.real, -bound->value.remainder };
    return true;
}

static bool read_bound(struct query_parser *parser, struct query_bound *bound)
{
    lexer_skip_space(&parser->lexer);
    bool is_excluded = lexer_accept(&parser->lexer, "(");
    if (!read_number(parser, bound)) return false;
    bound->is_excluded |= is_excluded;
    return true;
}

struct query_node *query_parse_range(struct query_parser *parser, const struct search_field *field)
{
    struct query_bound min;
    if (!read_bound(parser, &min)) return NULL;
    struct query_bound max = min;
    bool is_single = !min.is_excluded && lexer_skip_space(&parser->lexer) == ']';
    if (!is_single && !read_bound(parser, &max)) return NULL;
    return parser_expect(parser, "]") ? query_range(parser, field, min, max) : NULL;
}

struct query_node *query_parse_comparison(struct query_parser *parser,
                                          const struct search_field *field)
{
    struct lexer *lexer = &parser->lexer;
    int first = lexer_peek(lexer, 0);
    bool has_equals = lexer_peek(lexer, 1) == '=';
    if (first != '<' && first != '>' && !has_equals) return parser_fail_syntax(parser);
    lexer->at += has_equals ? 2 : 1;

    struct query_bound bound;
    if (!read_number(parser, &bound)) return NULL;
    bound.is_excluded = !has_equals;
    struct query_bound min = first == '<' ? (struct query_bound){ .value.real = -INFINITY } : bound;
    struct query_bound max = first == '>' ? (struct query_bound){ .value.real = INFINITY } : bound;
    struct query_node *range = query_range(parser, field, min, max);
    return first == '!' ? parser_wrap(parser, QUERY_NOT, range) : range;
}

/* ---- Circles ---- */

struct query_node *query_circle(struct query_parser *parser, const struct search_field *field,
                                const struct search_circle *circle)
{
    struct query_node *node = parser_node(parser, QUERY_RADIUS);
    if (node == NULL) return NULL;
    node->field = (uint32_t)(field - parser->definition->fields);
    node->circle = memcpy(parser_alloc_zero(parser, sizeof(*circle)), circle, sizeof(*circle));
    return node;
}

unsigned query_count_values(const struct query_parser *parser)
{
    struct lexer ahead = parser->lexer;
    for (unsigned count = 0; count < 4; count++) {
        lexer_skip_space(&ahead);
        size_t size = lexer_number(&ahead).size;
        if (lexer_accept(&ahead, "$")) size += lexer_name(&ahead).size;
        if (size == 0) return count;
    }
    return 4;
}

struct query_node *query_parse_circle(struct query_parser *parser, const struct search_field *field)
{
    size_t offset = parser->lexer.at;
    struct query_bound longitude, latitude, radius;
    if (!read_number(parser, &longitude) || !read_number(parser, &latitude) ||
        !read_number(parser, &radius))
        return NULL;
    struct bytes unit;
    if (lexer_skip_space(&parser->lexer) == '$')
        parser_parameter(parser, &unit);
    else
        unit = lexer_name(&parser->lexer);
    if (!parser_expect(parser, "]")) return NULL;

    struct search_circle circle;
    struct geo_point center = { longitude.value.real, latitude.value.real };
    const char *fault = search_circle_init(&circle, center, radius.value.real, unit);
    if (fault != NULL) return parser_fail(parser, offset, "%s", fault);
    return query_circle(parser, field, &circle);
}
