/* What is done with the tree of a query after it has been parsed. */
#include "search/query/parser.h"

/* Whether `inner`, an operand of `outer`, means the same as its own operands in its place. */
static bool continues_chain(const struct query_node *outer, const struct query_node *inner)
{
    if (outer == NULL || outer->kind != inner->kind || inner->weight != 1) return false;
    if (inner->kind == QUERY_OR) return true;
    return inner->kind == QUERY_AND && !query_has_proximity(outer) && !query_has_proximity(inner);
}

/* Each list of operands is walked once more than it was built, and the recursion ends at the limit.
 * The root keeps its operands, since TFIDF and BM25 measure the distances between them. */
static bool flatten(struct query_node *node, size_t depth)
{
    if (depth > QUERY_TREE_DEPTH_MAX) return false;
    for (struct query_node **link = &node->first_child; *link != NULL; link = &(*link)->next) {
        while (depth > 0 && continues_chain(node, *link)) {
            struct query_node *last = (*link)->first_child;
            while (last->next != NULL) last = last->next;
            last->next = (*link)->next;
            *link = (*link)->first_child;
        }
        if (!flatten(*link, depth + 1)) return false;
    }
    return true;
}

bool query_tree_flatten(struct query_node *root)
{
    return flatten(root, 0);
}

/* Writes all that the binding of operators can change, in a form that has no chains. */
static void describe(const struct query_node *outer, const struct query_node *node,
                     struct buffer *into)
{
    bool is_own_level = !continues_chain(outer, node);
    if (is_own_level) {
        buffer_append_byte(into, (char)('A' + node->kind));
        buffer_append(into, bytes_of(&node->text_fields, sizeof(node->text_fields)));
        buffer_append(into, bytes_of(&node->weight, sizeof(node->weight)));
        bool has_proximity = query_has_proximity(node);
        buffer_append_int(into, has_proximity ? (int64_t)node->proximity.slop : -1);
        buffer_append_byte(into, has_proximity && node->proximity.is_in_order ? '>' : '(');
    }
    for (const struct query_node *child = node->first_child; child != NULL; child = child->next)
        describe(node, child, into);
    if (is_own_level) buffer_append_byte(into, ')');
}

bool query_trees_agree(const struct query_node *first, const struct query_node *second)
{
    struct buffer left = { 0 }, right = { 0 };
    describe(NULL, first, &left);
    describe(NULL, second, &right);
    bool agree = bytes_equal(buffer_bytes(&left), buffer_bytes(&right));
    buffer_fini(&left);
    buffer_fini(&right);
    return agree;
}
