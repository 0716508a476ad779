/* Fuzzes the queries and options of FT.SEARCH: a request is refused with a reason, or it has a tree
 * on which a scan can rely. HIGHLIGHT and SUMMARIZE get the whole input as their text. */
#include "search/highlight.h"
#include "search/query/term_match.h"
#include "search_lines.h"
#include <math.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define FIELDS                                                                                     \
    "SCHEMA t TEXT u TEXT NOSTEM INDEXEMPTY o TEXT NOINDEX g TAG c TAG CASESENSITIVE INDEXEMPTY "  \
    "n NUMERIC m NUMERIC NOINDEX v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 "           \
    "p GEO INDEXMISSING"

static void check_field(const struct search_definition *definition, uint32_t field,
                        enum search_field_type type)
{
    ensure(field < definition->field_count);
    ensure(definition->fields[field].type == type);
    ensure(!(definition->fields[field].flags & FIELD_NOINDEX));
}

static void check_vector(const struct search_definition *definition,
                         const struct query_vector *vector)
{
    check_field(definition, vector->field, FIELD_VECTOR);
    ensure(vector->bytes.size == 4);
    ensure(vector_is_finite(VECTOR_FLOAT32, vector->bytes));
}

/* Returns how many vectors of the tree name their distance. */
static size_t check_node(const struct search_definition *definition, const struct query_node *node,
                         size_t depth)
{
    ensure(depth <= 2 * SEARCH_DEPTH_MAX + 8);
    size_t child_count = 0, named_count = node->vector.distance_name.size > 0;
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next) {
        if (node->kind == QUERY_PHRASE) ensure(child->kind == QUERY_WORD && child->stem.size == 0);
        named_count += check_node(definition, child, depth + 1);
        child_count++;
    }
    if (node->kind == QUERY_AND || node->kind == QUERY_OR || node->kind == QUERY_PHRASE)
        ensure(child_count >= 2);
    else
        ensure(child_count == (node->kind == QUERY_NOT || node->kind == QUERY_OPTIONAL));

    if (node->kind == QUERY_WORD)
        ensure(node->text_fields.bits[0] >= 1 && node->text_fields.bits[0] <= 3);
    if (node->kind == QUERY_WORD || node->kind == QUERY_TAG)
        ensure(node->match == MATCH_EXACT || node->text.size > 0);
    if (node->kind == QUERY_TAG) check_field(definition, node->field, FIELD_TAG);
    if (node->kind == QUERY_RANGE) check_field(definition, node->field, FIELD_NUMERIC);
    if (node->kind == QUERY_VECTOR_RANGE) check_vector(definition, &node->vector);
    if (node->kind == QUERY_MISSING) ensure(definition->fields[node->field].type == FIELD_GEO);
    if (node->kind == QUERY_RADIUS) check_field(definition, node->field, FIELD_GEO);
    if (node->kind == QUERY_RADIUS) ensure(node->circle->area_count > 0);
    ensure(!isnan(node->min.real) && !isnan(node->max.real));
    ensure(node->weight >= 0 && isfinite(node->weight));
    if (node->kind == QUERY_WORD || node->kind == QUERY_TAG) {
        /* All that a term matches has its prefix, which is where the plan looks. */
        struct bytes text = BYTES("r\xc3\xa9"
                                  "d*\xc3");
        if (term_matches(node, text, &(int64_t){ 0 }))
            ensure(bytes_starts_with(text, term_match_prefix(node)));
    }
    return named_count;
}

static void check_request(const struct search_definition *definition,
                          const struct search_request *request)
{
    ensure(request->query->next == NULL);
    size_t named_count = check_node(definition, request->query, 0);
    ensure(request->distance_count == named_count + request->has_knn);
    if (request->has_knn) check_vector(definition, &request->knn);
    if (request->has_knn) ensure(request->distances[0] == &request->knn);
    if (request->order == ORDER_BY_DISTANCE) ensure(request->order_index < request->distance_count);
    if (request->order == ORDER_BY_FIELD) ensure(request->order_index < definition->field_count);
    ensure(request->offset + request->limit <= SEARCH_ROWS_MAX);
}

static void check_highlight(const struct search_definition *definition,
                            const struct search_request *request, struct bytes text)
{
    struct highlighter *highlighter = highlighter_create(definition, request);
    const struct search_field *field = highlighter_find(highlighter, BYTES("t"));
    struct buffer marked = { 0 };
    if (field != NULL && highlighter_write(highlighter, field, text, &marked) &&
        !request->summary.fields.is_wanted) {
        /* The tags come in pairs, and the text keeps all its bytes in their order. */
        size_t pair_size = request->highlight.open.size + request->highlight.close.size, kept = 0;
        for (size_t i = 0; i < marked.size && kept < text.size; i++)
            kept += marked.data[i] == text.data[kept];
        ensure(kept == text.size);
        ensure(pair_size > 0 ? (marked.size - kept) % pair_size == 0 : marked.size == kept);
    }
    buffer_fini(&marked);
    highlighter_destroy(highlighter);
}

static void run(struct bytes schema, struct bytes input)
{
    struct lines lines;
    struct search_error error;
    lines_init(&lines, schema, ' ');
    struct search_definition *definition = search_definition_create(lines.argv, lines.argc, &error);
    ensure(definition != NULL);
    lines_fini(&lines);

    for (unsigned dialect = 0; dialect <= 2; dialect++) {
        error.text[0] = 0;
        lines_init(&lines, input, '\n');
        struct search_request *request =
            search_request_create(definition, lines.argv, lines.argc, dialect, &error);
        time_ms timeout_ms = -1;
        bool takes_some_shards = false;
        search_request_peek(lines.argv, lines.argc, &timeout_ms, &takes_some_shards);
        ensure(request == NULL || request->timeout_ms == timeout_ms);
        lines_fini(&lines);
        if (request != NULL) {
            check_request(definition, request);
            check_highlight(definition, request, input);
        } else {
            check_error(&error);
        }
        search_request_destroy(request);
    }
    search_definition_destroy(definition);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    run(size % 4 > 0 ? BYTES("i " FIELDS) : BYTES("i PUNCTUATION _e, " FIELDS),
        bytes_of(data, size));
    return 0;
}
