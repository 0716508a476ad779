/* The clauses of a query on VECTOR fields, and the attributes that may follow any clause. */
#include "base/number.h"
#include "search/query/parser.h"
#include <math.h>

/* A value in brackets or braces, written out or given by a parameter. */
struct value {
    struct bytes text;
    size_t offset;
};

static bool read_value(struct query_parser *parser, struct value *value)
{
    struct lexer *lexer = &parser->lexer;
    int first = lexer_skip_space(lexer);
    *value = (struct value){ .offset = lexer->at };
    if (first == '$') return parser_parameter(parser, &value->text);
    if (lexer_quoted(lexer, &value->text)) return !parser->has_failed;

    /* A value such as `-1.5` or `my_distance` consists of both kinds of piece. */
    while (lexer_number(lexer).size + lexer_name(lexer).size > 0) continue;
    value->text = bytes_of(lexer->text.data + value->offset, lexer->at - value->offset);
    if (value->text.size == 0) parser_fail_syntax(parser);
    return !parser->has_failed;
}

static void fail_value(struct query_parser *parser, struct value value, const char *expected)
{
    parser_fail(parser, value.offset, "Syntax error: expected %s instead of `%s`", expected,
                search_shown(value.text).text);
}

static double amount_of(struct query_parser *parser, struct value value)
{
    double amount;
    if (number_parse_double(value.text, &amount) && amount >= 0) return amount;
    fail_value(parser, value, "a number that is not negative");
    return 0;
}

static uint64_t count_of(struct query_parser *parser, struct value value)
{
    uint64_t count;
    if (number_parse_unsigned(value.text, &count)) return count;
    fail_value(parser, value, "a count");
    return 0;
}

/* ---- Distances ---- */

static bool is_distance_name(const struct search_request *request, struct bytes name)
{
    for (size_t i = 0; i < request->distance_count; i++) {
        if (bytes_equal(request->distances[i]->distance_name, name)) return true;
    }
    return false;
}

static void name_distance(struct query_parser *parser, struct query_vector *vector,
                          struct bytes name, size_t offset)
{
    struct search_request *request = parser->request;
    if (vector->distance_name.size > 0) {
        parser_fail(parser, offset, "Distance field was specified twice");
    } else if (search_definition_find_field(parser->definition, name) >= 0) {
        parser_fail(parser, offset, "Property `%s` already exists in schema,",
                    search_shown(name).text);
    } else if (is_distance_name(request, name)) {
        parser_fail(parser, offset, "Property `%s` specified more than once,",
                    search_shown(name).text);
    }
    if (parser->has_failed) return;

    /* Vectors are counted against the same limit, and each has one name. */
    size_t count = request->distance_count++;
    if ((count & (count - 1)) == 0) {
        const struct query_vector **grown =
            parser_alloc_zero(parser, (count > 0 ? 2 * count : 1) * sizeof(void *));
        for (size_t i = 0; i < count; i++) grown[i] = request->distances[i];
        request->distances = grown;
    }
    size_t place = vector == &request->knn ? 0 : count;
    for (size_t i = count; i > place; i--) request->distances[i] = request->distances[i - 1];
    request->distances[place] = vector;
    vector->distance_name = parser_keep(parser, name);
}

static void name_distance_as(struct query_parser *parser, struct query_vector *vector,
                             struct value value)
{
    if (value.text.size == 0 || value.text.size > SEARCH_DISTANCE_NAME_SIZE_MAX) {
        parser_fail(parser, value.offset, "Name of a distance must have 1 to %d bytes,",
                    SEARCH_DISTANCE_NAME_SIZE_MAX);
        return;
    }
    buffer_clear(&parser->unescaped);
    lexer_unescape(value.text, &parser->unescaped);
    name_distance(parser, vector, buffer_bytes(&parser->unescaped), value.offset);
}

static void name_distance_by_default(struct query_parser *parser, struct query_vector *vector)
{
    struct buffer *name = &parser->unescaped;
    buffer_clear(name);
    buffer_append_text(name, "__");
    buffer_append(name, parser->definition->fields[vector->field].name);
    buffer_append_text(name, "_score");
    name_distance(parser, vector, buffer_bytes(name), parser->lexer.at);
}

/* ---- Attributes ---- */

/* BATCH_SIZE and SHARD_K_RATIO tune what other servers do, and are only checked. */
static bool set_tuning(struct query_parser *parser, struct query_vector *vector, struct bytes name,
                       struct value value)
{
    if (bytes_is_word(name, "EF_RUNTIME")) {
        vector->ef_runtime = count_of(parser, value);
    } else if (bytes_is_word(name, "EPSILON")) {
        vector->epsilon = amount_of(parser, value);
    } else if (bytes_is_word(name, "HYBRID_POLICY")) {
        vector->policy = bytes_is_word(value.text, "BATCHES") ? POLICY_GRAPH : POLICY_SCAN;
        if (vector->policy == POLICY_SCAN && !bytes_is_word(value.text, "ADHOC_BF"))
            fail_value(parser, value, "BATCHES or ADHOC_BF");
    } else if (bytes_is_word(name, "BATCH_SIZE")) {
        count_of(parser, value);
    } else if (bytes_is_word(name, "SHARD_K_RATIO")) {
        amount_of(parser, value);
    } else {
        return false;
    }
    return true;
}

/* False: this is none of the attributes that any clause takes. */
static bool set_common(struct query_parser *parser, struct query_node *node, struct bytes name,
                       struct value value)
{
    bool is_off = bytes_is_word(value.text, "false");
    if (bytes_is_word(name, "weight")) {
        node->weight = amount_of(parser, value);
        if (isinf(node->weight)) fail_value(parser, value, "a finite number");
    } else if (bytes_is_word(name, "slop")) {
        if (!query_slop_parse(value.text, &node->proximity.slop))
            fail_value(parser, value, "a count");
    } else if (bytes_is_word(name, "inorder")) {
        node->proximity.is_in_order = bytes_is_word(value.text, "true");
        if (!is_off && !node->proximity.is_in_order) fail_value(parser, value, "true or false");
    } else if (bytes_is_word(name, "operator")) {
        parser->takes_any_word = bytes_is_word(value.text, "or");
        if (!parser->takes_any_word && !bytes_is_word(value.text, "and"))
            fail_value(parser, value, "`and` or `or`");
    } else if (bytes_is_word(name, "phonetic")) {
        if (!is_off) parser_refuse(parser, value.offset, "$phonetic");
    } else {
        return false;
    }
    return true;
}

/* False: a vector has no such attribute. */
static bool set_for_vector(struct query_parser *parser, struct query_vector *vector,
                           struct bytes name, struct value value)
{
    if (!bytes_is_word(name, "YIELD_DISTANCE_AS")) return set_tuning(parser, vector, name, value);
    name_distance_as(parser, vector, value);
    return true;
}

void query_parse_attributes(struct query_parser *parser, struct query_node *node,
                            struct query_vector *vector)
{
    struct lexer *lexer = &parser->lexer;
    struct query_node dropped;
    while (lexer_skip_space(lexer) != '}') {
        size_t offset = lexer->at;
        if (!parser_expect(parser, "$")) return;
        struct bytes name = lexer_name(lexer);
        struct value value;
        if (!parser_expect(parser, ":") || !read_value(parser, &value)) return;
        if (!set_common(parser, node != NULL ? node : &dropped, name, value) &&
            (vector == NULL || !set_for_vector(parser, vector, name, value)))
            parser_fail(parser, offset, "Invalid attribute `%s`", search_shown(name).text);
        lexer_skip_space(lexer);
        if (!lexer_accept(lexer, ";")) break;
    }
    parser_expect(parser, "}");
}

/* ---- Clauses ---- */

static size_t vector_size_of(const struct search_field *field)
{
    return field->vector.dimension * vector_element_size(field->vector.type);
}

static bool set_vector(struct query_parser *parser, const struct search_field *field,
                       struct bytes bytes, size_t offset, struct query_vector *vector)
{
    size_t size = vector_size_of(field);
    if (++parser->vector_count > SEARCH_QUERY_VECTORS_MAX) {
        parser_fail(parser, offset, "Query exceeds %d vectors", SEARCH_QUERY_VECTORS_MAX);
    } else if (bytes.size != size) {
        parser_fail(parser, offset,
                    "Error parsing vector similarity query: query vector blob size (%zu) does not "
                    "match index's expected size (%zu),",
                    bytes.size, size);
    } else if (!vector_is_finite(field->vector.type, bytes)) {
        parser_fail(parser, offset, "Query vector has a NaN or an infinity,");
    }
    if (parser->has_failed) return false;
    vector->field = (uint32_t)(field - parser->definition->fields);
    vector->bytes = parser_keep(parser, bytes);
    vector->ef_runtime = field->vector.ef_runtime;
    vector->epsilon = field->vector.epsilon;
    return true;
}

static bool read_vector(struct query_parser *parser, const struct search_field *field,
                        struct query_vector *vector)
{
    lexer_skip_space(&parser->lexer);
    size_t offset = parser->lexer.at;
    struct bytes bytes;
    return parser_parameter(parser, &bytes) && set_vector(parser, field, bytes, offset, vector);
}

struct query_node *query_parse_vector_range(struct query_parser *parser,
                                            const struct search_field *field)
{
    struct value value;
    if (!read_value(parser, &value)) return NULL;
    double radius = amount_of(parser, value);
    struct query_node *node = parser_node(parser, QUERY_VECTOR_RANGE);
    if (node == NULL || !read_vector(parser, field, &node->vector)) return NULL;
    node->radius = radius;
    return parser_expect(parser, "]") ? node : NULL;
}

static bool read_knn_options(struct query_parser *parser, struct query_vector *vector)
{
    struct lexer *lexer = &parser->lexer;
    while (!parser->has_failed && lexer_skip_space(lexer) != ']') {
        size_t offset = lexer->at;
        struct bytes name = lexer_name(lexer);
        struct value value;
        if (name.size == 0) break;
        if (!read_value(parser, &value)) return false;
        if (bytes_is_word(name, "AS"))
            name_distance_as(parser, vector, value);
        else if (!set_tuning(parser, vector, name, value))
            parser_fail(parser, offset, "Invalid option of KNN `%s`", search_shown(name).text);
    }
    return parser_expect(parser, "]");
}

static bool read_k(struct query_parser *parser)
{
    struct value value;
    if (!read_value(parser, &value)) return false;
    parser->request->k = count_of(parser, value);
    if (parser->request->k > SEARCH_ROWS_MAX)
        parser_fail(parser, value.offset, "KNN exceeds maximum of %d", SEARCH_ROWS_MAX);
    return !parser->has_failed;
}

void query_parse_knn(struct query_parser *parser)
{
    struct lexer *lexer = &parser->lexer;
    struct query_vector *vector = &parser->request->knn;
    lexer_skip_space(lexer);
    struct value keyword = { .offset = lexer->at };
    keyword.text = lexer_name(lexer);
    if (!bytes_is_word(keyword.text, "KNN")) fail_value(parser, keyword, "KNN");
    if (!read_k(parser) || !parser_expect(parser, "@")) return;

    size_t offset = lexer->at - 1;
    const struct search_field *field =
        parser_field(parser, parser_name(parser), offset, FIELD_VECTOR);
    if (field == NULL || !read_vector(parser, field, vector) || !read_knn_options(parser, vector))
        return;
    lexer_skip_space(lexer);
    if (lexer_accept(lexer, "=>") && parser_expect(parser, "{"))
        query_parse_attributes(parser, NULL, vector);
    if (vector->distance_name.size == 0) name_distance_by_default(parser, vector);
    parser->request->has_knn = true;
}

/* ---- VSIM ---- */

/* The bytes of a vector may begin with `$` too. They are then no name, or have the field's size. */
static bool read_vsim_vector(struct query_parser *parser, const struct search_field *field,
                             struct bytes text, struct query_vector *vector)
{
    parser->lexer.text = text;
    parser->lexer.at = 0;
    struct lexer ahead = parser->lexer;
    bool is_name = lexer_accept(&ahead, "$") && lexer_name(&ahead).size + 1 == text.size;
    if (is_name && (parser->parameter_count > 0 || text.size != vector_size_of(field)))
        return read_vector(parser, field, vector);
    return set_vector(parser, field, text, 0, vector);
}

void query_add_vsim(struct query_parser *parser, const struct vsim_clause *vsim)
{
    struct search_request *request = parser->request;
    if (request->has_knn) parser_fail(parser, 0, "The FILTER of VSIM cannot have KNN,");
    const struct search_field *field = parser_field(parser, vsim->field, 0, FIELD_VECTOR);
    struct query_node *range = vsim->is_range ? parser_node(parser, QUERY_VECTOR_RANGE) : NULL;
    struct query_vector *vector = range != NULL ? &range->vector : &request->knn;
    if (parser->has_failed || !read_vsim_vector(parser, field, vsim->vector, vector)) return;
    if (vsim->ef_runtime.size > 0)
        set_tuning(parser, vector, BYTES("EF_RUNTIME"), (struct value){ vsim->ef_runtime });
    /* RedisVL writes it unasked here, as it does in a definition. */
    if (vector->ef_runtime == VECTOR_USUAL_EF_RUNTIME)
        vector->ef_runtime = field->vector.ef_runtime;
    if (vsim->epsilon.size > 0)
        set_tuning(parser, vector, BYTES("EPSILON"), (struct value){ vsim->epsilon });
    vector->policy = vsim->policy;

    request->distances = parser_alloc_zero(parser, sizeof(void *));
    request->distances[0] = vector;
    request->distance_count = 1;
    request->order = ORDER_BY_DISTANCE;
    request->order_index = 0;
    request->is_descending = request->has_scores = false;
    request->has_knn = range == NULL;
    if (range == NULL) return;
    range->radius = vsim->radius;
    struct node_list operands = { 0 };
    if (request->query->kind != QUERY_ALL) node_list_add(&operands, request->query);
    node_list_add(&operands, range);
    request->query = parser_join(parser, QUERY_AND, operands);
}
