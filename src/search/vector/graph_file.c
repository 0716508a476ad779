/* Writing and reading a graph. Numbers are little-endian, like the vectors themselves.
 *
 *     head   u32 type, metric, dimension, M, EF_CONSTRUCTION, slots | the center, as floats
 *     slot   u8 0: it is free, or has a duplicate, which is cheap to find again
 *            u8 level + 1 | u64 digest | the code | 2 M links | M links for each higher level
 *
 * A graph may be written in the middle of a sweep. What that has removed is then written as any
 * node is, and is found to be dead again, since no vector claims it. */
#include "search/vector/graph_file.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/vector/graph_internal.h"
#include <math.h>

/* So many more misses than hits are no bad luck. */
#define FOREIGN_MISSES 256

struct graph_head {
    uint32_t type, metric, dimension, m, ef_construction;
    uint32_t slot_count;
};

static struct graph_head head_of(const struct vector_graph *graph, uint32_t slot_count)
{
    const struct vector_space *vectors = &graph->space.vectors;
    return (struct graph_head){ vectors->type, vectors->metric,        (uint32_t)vectors->dimension,
                                graph->m,      graph->ef_construction, slot_count };
}

/* ---- Writing ---- */

void graph_write_head(const struct vector_graph *graph, struct buffer *into)
{
    struct graph_head head = head_of(graph, graph->slot_count);
    buffer_append(into, bytes_of(&head, sizeof(head)));
    buffer_append(into, bytes_of(graph->space.center, head.dimension * sizeof(float)));
}

static void write_node(const struct vector_graph *graph, uint32_t node, struct buffer *into)
{
    struct node_state state = *node_state(graph, node);
    if (state.kind == NODE_FREE || state.kind == NODE_DUPLICATE) {
        buffer_append_byte(into, 0);
        return;
    }
    buffer_append_byte(into, (char)(state.level + 1));
    buffer_append(into, bytes_of(&node_facts(graph, node)->digest, sizeof(uint64_t)));
    buffer_append(into, bytes_of((const char *)node_code(graph, node) + CODE_STORED_FROM,
                                 code_stored_size(&graph->space)));
    for (unsigned level = 0; level <= state.level; level++)
        buffer_append(into, bytes_of(node_links(graph, node, level),
                                     links_max(graph, level) * sizeof(uint32_t)));
}

bool graph_write_nodes(const struct vector_graph *graph, uint32_t *cursor, struct buffer *into,
                       int64_t *work)
{
    while (*cursor < graph->slot_count) {
        size_t before = into->size;
        write_node(graph, (*cursor)++, into);
        *work -= 1 + (int64_t)(into->size - before) / 64;
        if (*work <= 0) break;
    }
    return *cursor == graph->slot_count;
}

/* ---- Claims ---- */

uint32_t *claims_find(const struct vector_graph *graph, uint64_t digest)
{
    const struct graph_claims *claims = &graph->claims;
    /* Clients can choose digests, so the place needs a secret. */
    size_t at = hash_bytes(&claims->hash_key, bytes_of(&digest, sizeof(digest))) & claims->mask;
    while (claims->nodes[at] != NODE_NONE && node_facts(graph, claims->nodes[at])->digest != digest)
        at = (at + 1) & claims->mask;
    return &claims->nodes[at];
}

bool graph_takes_claims(const struct vector_graph *graph)
{
    return graph->claims.nodes != NULL;
}

bool graph_is_foreign(const struct vector_graph *graph)
{
    return graph->claims.miss_count > graph->claims.hit_count + FOREIGN_MISSES;
}

void graph_end_claims(struct vector_graph *graph)
{
    memory_free(graph->claims.nodes);
    graph->claims = (struct graph_claims){ 0 };
}

/* ---- Reading ---- */

static bool take(struct bytes *rest, void *into, size_t size)
{
    if (rest->size < size) return false;
    memcpy(into, rest->data, size);
    *rest = bytes_of(rest->data + size, rest->size - size);
    return true;
}

bool graph_read_head(struct vector_graph *graph, struct bytes bytes, size_t slot_count_max,
                     const struct hash_key *hash_key)
{
    ensure(graph->slot_count == 0 && graph->claims.nodes == NULL);
    struct graph_head head;
    if (!take(&bytes, &head, sizeof(head))) return false;
    struct graph_head wanted = head_of(graph, head.slot_count);
    if (memcmp(&head, &wanted, sizeof(head)) != 0) return false;
    if (head.slot_count > MIN(slot_count_max, SEARCH_GRAPH_NODES_MAX)) return false;
    if (!take(&bytes, graph->space.center, head.dimension * sizeof(float))) return false;
    for (size_t i = 0; i < head.dimension; i++)
        if (!isfinite(graph->space.center[i])) return false;

    size_t count = 2;
    while (count < 2 * (size_t)head.slot_count) count *= 2;
    size_t size = count * sizeof(uint32_t);
    graph->claims = (struct graph_claims){ .nodes = memset(memory_alloc(size), 0xff, size),
                                           .mask = count - 1,
                                           .hash_key = *hash_key,
                                           .slot_count = head.slot_count };
    return bytes.size == 0;
}

static bool read_node(struct vector_graph *graph, uint32_t node, unsigned top, struct bytes *rest)
{
    if (top > GRAPH_LEVEL_MAX) return false;
    node_init(graph, node, NODE_LINKED, top);
    uint64_t *digest = &node_facts(graph, node)->digest;
    if (!take(rest, digest, sizeof(*digest))) return false;
    struct vector_code *code = graph->joined->code;
    graph->joined->node = NODE_NONE;
    if (!take(rest, (char *)code + CODE_STORED_FROM, code_stored_size(&graph->space))) return false;
    if (!code_is_valid(&graph->space, code)) return false;
    node_set_code(graph, node, code);
    for (unsigned level = 0; level <= top; level++)
        if (!take(rest, node_links(graph, node, level), links_max(graph, level) * sizeof(uint32_t)))
            return false;
    uint32_t *cell = claims_find(graph, *digest);
    if (*cell == NODE_NONE) *cell = node;
    if (graph->entry == NODE_NONE || top > node_state(graph, graph->entry)->level)
        graph->entry = node;
    return true;
}

bool graph_has_all_nodes(const struct vector_graph *graph)
{
    return graph->slot_count == graph->claims.slot_count;
}

bool graph_read_nodes(struct vector_graph *graph, struct bytes rest)
{
    for (uint8_t tag; take(&rest, &tag, sizeof(tag));) {
        if (graph_has_all_nodes(graph)) return false;
        graph_grow(graph);
        if (tag != 0 && !read_node(graph, graph->slot_count - 1, tag - 1u, &rest)) return false;
    }
    return true;
}

static void check_links(struct vector_graph *graph, uint32_t node, unsigned level)
{
    uint32_t *links = node_links(graph, node, level);
    size_t max = links_max(graph, level), count = 0;
    for (size_t i = 0; i < max; i++) {
        uint32_t target = links[i];
        links[i] = NODE_NONE;
        if (target >= graph->slot_count || target == node) continue;
        struct node_state state = *node_state(graph, target);
        if (state.kind == NODE_LINKED && state.level >= level) links[count++] = target;
    }
}

bool graph_check_links(struct vector_graph *graph, uint32_t *cursor, int64_t *work)
{
    ensure(graph_has_all_nodes(graph));
    for (; *work > 0 && *cursor < graph->slot_count; (*cursor)++) {
        struct node_state state = *node_state(graph, *cursor);
        for (unsigned level = 0; state.kind == NODE_LINKED && level <= state.level; level++)
            check_links(graph, *cursor, level);
        *work -= 1 + graph->m / 4;
    }
    return *cursor == graph->slot_count;
}
