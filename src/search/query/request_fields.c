/* Which fields a request needs. */
#include "search/query/request.h"

struct late_fields {
    size_t first;
    struct text_fields texts;
};

static bool uses_late_field(const struct query_node *node, const struct late_fields *late)
{
    uint64_t texts = 0;
    switch (node->kind) {
    case QUERY_WORD:
    case QUERY_PHRASE:
        for (size_t i = 0; i < COUNT_OF(late->texts.bits); i++)
            texts |= node->text_fields.bits[i] & late->texts.bits[i];
        return texts != 0;
    case QUERY_TAG:
    case QUERY_RANGE:
    case QUERY_MISSING:
    case QUERY_RADIUS: return node->field >= late->first;
    case QUERY_VECTOR_RANGE: return node->vector.field >= late->first;
    default: break;
    }
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next)
        if (uses_late_field(child, late)) return true;
    return false;
}

bool search_request_uses_field_from(const struct search_request *request,
                                    const struct search_definition *definition, size_t first)
{
    struct late_fields late = { first };
    for (size_t i = first; i < definition->field_count; i++) {
        const struct search_field *field = &definition->fields[i];
        if (field->type == FIELD_TEXT && !(field->flags & FIELD_NOINDEX))
            late.texts.bits[field->text_index / 64] |= (uint64_t)1 << field->text_index % 64;
    }
    for (; request != NULL; request = request->second) {
        if (request->has_knn && request->knn.field >= first) return true;
        if (request->order == ORDER_BY_FIELD && request->order_index >= first) return true;
        if (uses_late_field(request->query, &late)) return true;
    }
    return false;
}
