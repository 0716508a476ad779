/* Writing the tree of a query. Operators have RediSearch's names, and a clause is written as a
 * query would have it. A client's text is escaped, so that it cannot pass for another line. */
#include "search/query/explain.h"

#include "base/number.h"
#include "search/query/parser.h"
#include <float.h>

struct explainer {
    const struct search_definition *definition;
    struct buffer *text;
    struct text_fields all_fields; /* those in which a word without `@field:` is sought */
    size_t size_max;
};

static void add(struct explainer *explainer, const char *text)
{
    buffer_append_text(explainer->text, text);
}

static void add_text(struct explainer *explainer, struct bytes text, const char *escaped)
{
    if (text.size == 0) add(explainer, "\"\"");
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = (uint8_t)text.data[i];
        if (byte < ' ' || byte == 0x7f) {
            buffer_printf(explainer->text, "\\x%02x", byte);
            continue;
        }
        if (strchr(escaped, byte) != NULL) add(explainer, "\\");
        buffer_append_byte(explainer->text, (char)byte);
    }
}

static void add_escaped(struct explainer *explainer, struct bytes text)
{
    add_text(explainer, text, " !\"#$%&'()*+,-./:;<=>?@[\\]^`{|}~");
}

static void add_number(struct explainer *explainer, double number)
{
    char text[NUMBER_DOUBLE_MAX];
    buffer_append(explainer->text, bytes_of(text, number_print_double(number, text)));
}

static void add_field(struct explainer *explainer, uint32_t field)
{
    add(explainer, "@");
    add_escaped(explainer, explainer->definition->fields[field].name);
}

/* ---- Clauses ---- */

static void add_text_fields(struct explainer *explainer, struct text_fields fields)
{
    if (text_fields_are_empty(text_fields_select(explainer->all_fields, fields, false))) return;
    const char *before = "@";
    for (size_t i = 0; i < explainer->definition->field_count; i++) {
        const struct search_field *field = &explainer->definition->fields[i];
        unsigned text = field->text_index;
        if (field->type != FIELD_TEXT || !(fields.bits[text / 64] >> text % 64 & 1)) continue;
        add(explainer, before);
        add_escaped(explainer, field->name);
        before = "|";
    }
    add(explainer, ":");
}

static void add_term(struct explainer *explainer, const struct query_node *node)
{
    if (node->match == MATCH_PATTERN) {
        /* A pattern still has its own backslashes. */
        add(explainer, "w'");
        add_text(explainer, node->text, "");
        add(explainer, "'");
        return;
    }
    if (node->match == MATCH_SUFFIX || node->match == MATCH_INFIX) add(explainer, "*");
    for (unsigned i = 0; i < node->edit_count; i++) add(explainer, "%");
    add_escaped(explainer, node->text);
    for (unsigned i = 0; i < node->edit_count; i++) add(explainer, "%");
    if (node->match == MATCH_PREFIX || node->match == MATCH_INFIX) add(explainer, "*");
}

static void add_word(struct explainer *explainer, const struct query_node *node)
{
    add_text_fields(explainer, node->text_fields);
    add_term(explainer, node);
    if (node->stem.size == 0) return;
    add(explainer, " (stem ");
    add_escaped(explainer, node->stem);
    add(explainer, ")");
}

/* `excluded` is what the client wrote, if that was an exclusive bound. */
static void add_bound(struct explainer *explainer, struct numeric bound, struct numeric excluded)
{
    char text[NUMBER_DOUBLE_MAX];
    if (!numeric_is_valid(bound)) {
        add(explainer, "(");
        bound = excluded;
    }
    __int128 integer;
    if (numeric_to_integer(bound, &integer))
        buffer_append(explainer->text, numeric_print(bound, DBL_DECIMAL_DIG, text));
    else
        add_number(explainer, bound.real);
}

static void add_range(struct explainer *explainer, const struct query_node *node)
{
    if (numeric_compare(node->min, node->max) > 0) {
        add(explainer, "<empty>");
        return;
    }
    add_field(explainer, node->field);
    add(explainer, ":[");
    add_bound(explainer, node->min, numeric_just_below(node->min));
    add(explainer, " ");
    add_bound(explainer, node->max, numeric_just_above(node->max));
    add(explainer, "]");
}

static void add_circle(struct explainer *explainer, const struct query_node *node)
{
    const struct geo_shape *shape = &node->circle->shape;
    const double numbers[] = { shape->center.longitude, shape->center.latitude, shape->radius_m };
    add_field(explainer, node->field);
    add(explainer, ":[");
    for (size_t i = 0; i < COUNT_OF(numbers); i++) {
        add_number(explainer, numbers[i]);
        add(explainer, " ");
    }
    add(explainer, "m]");
}

static void add_distance_name(struct explainer *explainer, const struct query_vector *vector)
{
    if (vector->distance_name.size == 0) return;
    add(explainer, " AS ");
    add_escaped(explainer, vector->distance_name);
}

/* A phrase with an affix or a fuzzy word is an AND. */
static bool is_phrase(const struct query_node *node)
{
    struct query_proximity proximity = node->proximity;
    return proximity.counts_stop_words && proximity.slop == 0 && proximity.is_in_order;
}

/* Writes a clause, or the name of an operator. */
static void add_head(struct explainer *explainer, const struct query_node *node)
{
    switch (node->kind) {
    case QUERY_ALL: add(explainer, "<WILDCARD>"); break;
    case QUERY_NONE: add(explainer, "<empty>"); break;
    case QUERY_AND: add(explainer, is_phrase(node) ? "EXACT" : "INTERSECT"); break;
    case QUERY_OR: add(explainer, "UNION"); break;
    case QUERY_NOT: add(explainer, "NOT"); break;
    case QUERY_PHRASE: add(explainer, "EXACT"); break;
    case QUERY_WORD: add_word(explainer, node); break;
    case QUERY_RANGE: add_range(explainer, node); break;
    case QUERY_RADIUS: add_circle(explainer, node); break;
    case QUERY_OPTIONAL: add(explainer, "OPTIONAL"); break;
    case QUERY_MISSING:
        add(explainer, "ismissing(");
        add_field(explainer, node->field);
        add(explainer, ")");
        break;
    case QUERY_TAG:
        add_field(explainer, node->field);
        add(explainer, ":{");
        add_term(explainer, node);
        add(explainer, "}");
        break;
    case QUERY_VECTOR_RANGE:
        add_field(explainer, node->vector.field);
        add(explainer, ":[VECTOR_RANGE ");
        add_number(explainer, node->radius);
        add(explainer, "]");
        add_distance_name(explainer, &node->vector);
        break;
    }
}

static void add_attributes(struct explainer *explainer, const struct query_node *node)
{
    if (query_has_proximity(node) && !is_phrase(node)) {
        if (node->proximity.slop != QUERY_ANY_SLOP)
            buffer_printf(explainer->text, " SLOP %u", node->proximity.slop);
        if (node->proximity.is_in_order) add(explainer, " INORDER");
    }
    if (node->weight == 1) return;
    add(explainer, " WEIGHT ");
    add_number(explainer, node->weight);
}

/* ---- The tree, whose depth the parser has bounded ---- */

static void add_node(struct explainer *explainer, const struct query_node *node, int depth)
{
    if (explainer->text->size > explainer->size_max) return;
    buffer_printf(explainer->text, "%*s", 2 * depth, "");
    add_head(explainer, node);
    add_attributes(explainer, node);
    add(explainer, node->first_child != NULL ? " {\n" : "\n");
    if (node->first_child == NULL) return;
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next)
        add_node(explainer, child, depth + 1);
    buffer_printf(explainer->text, "%*s}\n", 2 * depth, "");
}

static void add_inline(struct explainer *explainer, const struct query_node *node)
{
    add_head(explainer, node);
    add_attributes(explainer, node);
    if (node->first_child == NULL) return;
    add(explainer, " {");
    for (const struct query_node *child = node->first_child;
         child != NULL && explainer->text->size <= explainer->size_max; child = child->next) {
        add(explainer, " ");
        add_inline(explainer, child);
    }
    add(explainer, " }");
}

static void add_knn(struct explainer *explainer, const struct search_request *request)
{
    buffer_printf(explainer->text, "KNN %llu ", (unsigned long long)request->k);
    add_field(explainer, request->knn.field);
    add_distance_name(explainer, &request->knn);
}

static struct explainer explainer_of(const struct search_definition *definition,
                                     struct buffer *into, size_t size_max)
{
    struct explainer explainer = { .definition = definition,
                                   .text = into,
                                   .size_max = into->size + size_max };
    for (size_t i = 0; i < definition->field_count; i++) {
        const struct search_field *field = &definition->fields[i];
        if (field->type == FIELD_TEXT && !(field->flags & FIELD_NOINDEX))
            text_fields_add(&explainer.all_fields, field->text_index);
    }
    return explainer;
}

void search_explain_clause(const struct search_definition *definition,
                           const struct search_request *request, const struct query_node *clause,
                           size_t size_max, struct buffer *into)
{
    struct explainer explainer = explainer_of(definition, into, size_max);
    if (clause != NULL)
        add_inline(&explainer, clause);
    else
        add_knn(&explainer, request);
}

bool search_explain(const struct search_definition *definition,
                    const struct search_request *request, struct buffer *into,
                    struct search_error *error)
{
    struct explainer explainer = explainer_of(definition, into, SEARCH_EXPLANATION_SIZE_MAX);
    if (request->has_knn) {
        add_knn(&explainer, request);
        add(&explainer, " {\n");
    }
    add_node(&explainer, request->query, request->has_knn);
    if (request->has_knn) add(&explainer, "}\n");
    if (into->size <= explainer.size_max) return true;
    return search_fail(error, "The explanation exceeds %zu bytes",
                       (size_t)SEARCH_EXPLANATION_SIZE_MAX);
}
