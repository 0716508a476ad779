/* What the parts of the query parser share: errors, the request's memory, nodes and parameters.
 *
 * A request lies in an arena, so a parser that fails has nothing to undo, and no tree is freed by
 * recursion. */
#include "search/query/parser.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Errors ---- */

void *parser_fail(struct query_parser *parser, size_t offset, const char *format, ...)
{
    if (parser->has_failed) return NULL;
    parser->has_failed = true;
    char reason[200];
    va_list values;
    va_start(values, format);
    vsnprintf(reason, sizeof(reason), format, values);
    va_end(values);
    search_fail(parser->error, "%s at offset %zu", reason, offset);
    return NULL;
}

void *parser_fail_syntax(struct query_parser *parser)
{
    if (parser->has_failed) return NULL;
    parser->has_failed = true;
    size_t at = parser->lexer.at;
    if (lexer_peek(&parser->lexer, 0) == LEXER_END) {
        search_fail(parser->error, "Syntax error at offset %zu: the query ends too early", at);
    } else {
        search_fail(parser->error, "Syntax error at offset %zu near %s", at,
                    search_shown(bytes_from(parser->lexer.text, at)).text);
    }
    return NULL;
}

void *parser_refuse(struct query_parser *parser, size_t offset, const char *feature)
{
    return parser_fail(parser, offset, "Unsupported query: Eir does not have %s,", feature);
}

void *parser_fail_empty(struct query_parser *parser, size_t offset)
{
    return parser_fail(parser, offset,
                       "Use `INDEXEMPTY` in field creation to query for the empty string");
}

bool parser_expect(struct query_parser *parser, const char *literal)
{
    lexer_skip_space(&parser->lexer);
    if (!parser->has_failed && !lexer_accept(&parser->lexer, literal)) parser_fail_syntax(parser);
    return !parser->has_failed;
}

/* ---- Memory ---- */

void *parser_alloc_zero(struct query_parser *parser, size_t size)
{
    return memset(arena_alloc(&parser->request->arena, size), 0, size);
}

struct bytes parser_keep(struct query_parser *parser, struct bytes text)
{
    if (text.size == 0) return BYTES_EMPTY;
    void *copy = arena_alloc(&parser->request->arena, text.size);
    return bytes_of(memcpy(copy, text.data, text.size), text.size);
}

/* ---- Nodes ---- */

struct query_node *parser_node(struct query_parser *parser, enum query_kind kind)
{
    if (parser->has_failed) return NULL;
    if (parser->node_count == SEARCH_NODES_MAX) {
        return parser_fail(parser, parser->lexer.at, "Query exceeds %d terms and operators",
                           SEARCH_NODES_MAX);
    }
    parser->node_count++;
    struct query_node *node = parser_alloc_zero(parser, sizeof(*node));
    node->kind = kind;
    node->weight = 1;
    if (kind == QUERY_AND) node->proximity = parser->proximity;
    if (kind == QUERY_WORD || kind == QUERY_TAG) {
        node->earlier_term = parser->request->last_term;
        node->term_number = node->earlier_term == NULL ? 0 : node->earlier_term->term_number + 1;
        parser->request->last_term = node;
    }
    return node;
}

struct query_node *parser_nothing(struct query_parser *parser, size_t offset, const char *lack)
{
    if (parser->negation_count == 0) return parser_node(parser, QUERY_NONE);
    return parser_fail(parser, offset, "A negated clause has %s, and would exclude nothing,", lack);
}

void node_list_add(struct node_list *list, struct query_node *node)
{
    if (node == NULL) return;
    if (list->last != NULL)
        list->last->next = node;
    else
        list->first = node;
    list->last = node;
}

struct query_node *parser_join(struct query_parser *parser, enum query_kind kind,
                               struct node_list list)
{
    if (parser->has_failed) return NULL;
    if (list.first == list.last) return list.first;
    struct query_node *node = parser_node(parser, kind);
    if (node != NULL) node->first_child = list.first;
    return node;
}

struct query_node *parser_wrap(struct query_parser *parser, enum query_kind kind,
                               struct query_node *child)
{
    struct query_node *node = child != NULL ? parser_node(parser, kind) : NULL;
    if (node != NULL) node->first_child = child;
    return node;
}

/* ---- Parameters and fields ---- */

static int compare_parameters(const void *a, const void *b)
{
    const struct query_parameter *left = a, *right = b;
    return bytes_compare(left->name, right->name);
}

bool parser_sort_parameters(struct query_parser *parser, struct bytes *duplicate)
{
    struct query_parameter *parameters = parser->parameters;
    qsort(parameters, parser->parameter_count, sizeof(*parameters), compare_parameters);
    for (size_t i = 1; i < parser->parameter_count; i++) {
        *duplicate = parameters[i].name;
        if (bytes_equal(parameters[i - 1].name, *duplicate)) return false;
    }
    return true;
}

const struct query_parameter *parser_find_parameter(const struct query_parser *parser,
                                                    struct bytes name)
{
    if (parser->parameter_count == 0) return NULL;
    struct query_parameter wanted = { .name = name };
    return bsearch(&wanted, parser->parameters, parser->parameter_count, sizeof(wanted),
                   compare_parameters);
}

bool parser_parameter(struct query_parser *parser, struct bytes *value)
{
    *value = BYTES_EMPTY;
    if (!parser_expect(parser, "$")) return false;
    size_t offset = parser->lexer.at - 1;
    struct bytes name = lexer_name(&parser->lexer);
    const struct query_parameter *found = parser_find_parameter(parser, name);
    if (found == NULL) {
        parser_fail(parser, offset, "No such parameter `%s`", search_shown(name).text);
        return false;
    }
    parser->parameter_bytes += found->value.size;
    if (parser->parameter_bytes > SEARCH_PARAMETER_BYTES_MAX) {
        parser_fail(parser, offset, "Parameters stand for more than %zu bytes",
                    (size_t)SEARCH_PARAMETER_BYTES_MAX);
        return false;
    }
    *value = found->value;
    return true;
}

struct bytes parser_name(struct query_parser *parser)
{
    buffer_clear(&parser->unescaped);
    lexer_unescape(lexer_field_name(&parser->lexer), &parser->unescaped);
    if (parser->unescaped.size == 0) parser_fail_syntax(parser);
    return buffer_bytes(&parser->unescaped);
}

const struct search_field *query_find_field(const struct search_definition *definition,
                                            struct bytes name, enum search_field_type type,
                                            struct search_error *reason)
{
    ptrdiff_t index = search_definition_find_field(definition, name);
    const struct search_field *field = index >= 0 ? &definition->fields[index] : NULL;
    if (field == NULL) {
        search_fail(reason, "Unknown field `%s`", search_shown(name).text);
    } else if (field->type != type) {
        search_fail(reason, "Expected a %s field, but `%s` is a %s field",
                    search_field_type_name(type), search_shown(name).text,
                    search_field_type_name(field->type));
    } else if (field->flags & FIELD_NOINDEX) {
        search_fail(reason, "The %s field `%s` has NOINDEX", search_field_type_name(type),
                    search_shown(name).text);
    } else {
        return field;
    }
    return NULL;
}

const struct search_field *parser_field(struct query_parser *parser, struct bytes name,
                                        size_t offset, enum search_field_type type)
{
    struct search_error reason;
    const struct search_field *field = query_find_field(parser->definition, name, type, &reason);
    return field != NULL ? field : parser_fail(parser, offset, "%s", reason.text);
}

struct text_fields text_fields_select(struct text_fields fields, struct text_fields other,
                                      bool is_in_other)
{
    for (size_t i = 0; i < SEARCH_TEXT_FIELDS_MAX / 64; i++)
        fields.bits[i] &= is_in_other ? other.bits[i] : ~other.bits[i];
    return fields;
}

bool text_fields_are_empty(struct text_fields fields)
{
    uint64_t any = 0;
    for (size_t i = 0; i < SEARCH_TEXT_FIELDS_MAX / 64; i++) any |= fields.bits[i];
    return any == 0;
}
