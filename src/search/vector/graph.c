/* A graph's nodes: their slots, and their memory. */
#include "search/vector/graph_internal.h"

#include "base/ensure.h"
#include "base/memory.h"

struct vector_graph *graph_create(const struct vector_options *options)
{
    struct vector_graph *graph = memory_alloc_zero(sizeof(*graph));
    code_space_init(&graph->space,
                    vector_space_of(options->type, options->metric, options->dimension));
    graph->m = MIN(MAX(options->m, SEARCH_GRAPH_M_MIN), SEARCH_GRAPH_M_MAX);
    graph->ef_construction = MIN(MAX(options->ef_construction, graph->m), SEARCH_GRAPH_WIDTH_MAX);
    graph->joined = memory_alloc(sizeof(*graph->joined) + graph->space.size);
    *graph->joined = (struct joined_code){ NODE_NONE, (struct vector_code *)(graph->joined + 1) };
    paged_array_init(&graph->coarse, sizeof(struct coarse_plane) + graph->space.plane_size);
    paged_array_init(&graph->fine, sizeof(struct fine_plane) + graph->space.plane_size);
    paged_array_init(&graph->links, links_max(graph, 0) * sizeof(uint32_t));
    paged_array_init(&graph->facts, sizeof(struct node_facts));
    paged_array_init(&graph->states, sizeof(struct node_state));
    graph->entry = NODE_NONE;
    return graph;
}

void graph_stop_linking(struct vector_graph *graph)
{
    memory_free(graph->linking.search);
    graph->linking.search = NULL;
}

bool graph_clear(struct vector_graph *graph, int64_t *work)
{
    graph->version++;
    graph->entry = NODE_NONE;
    graph_stop_linking(graph);
    for (; graph->slot_count > 0 && *work > 0; *work -= 2) node_free(graph, graph->slot_count - 1);
    return graph->slot_count == 0;
}

void graph_destroy(struct vector_graph *graph)
{
    if (graph == NULL) return;
    graph_clear(graph, &(int64_t){ SEARCH_ANY_WORK });
    ensure(graph->node_count == 0);
    ensure(graph->upper_bytes == 0);
    buffer_fini(&graph->linking.vector);
    memory_free(graph->linking.chosen);
    memory_free(graph->claims.nodes);
    memory_free(graph->joined);
    code_space_fini(&graph->space);
    memory_free(graph);
}

void graph_set_source(struct vector_graph *graph, struct graph_source source)
{
    graph->source = source;
}

void graph_sample(struct vector_graph *graph, struct vector vector, size_t earlier_count,
                  int64_t *work)
{
    ensure(graph->slot_count == 0);
    code_space_center(&graph->space, vector, earlier_count);
    *work -= 10 + (int64_t)graph->space.count / 8;
}

struct graph_stats graph_stats(const struct vector_graph *graph)
{
    size_t claims_size = graph->claims.nodes == NULL ? 0 : graph->claims.mask + 1;
    return (struct graph_stats){
        .node_count = graph->node_count,
        .slot_count = graph->slot_count,
        .bytes = sizeof(*graph) + 3 * graph->space.count * sizeof(float) + graph->space.size +
                 graph->coarse.bytes + graph->fine.bytes + graph->links.bytes + graph->facts.bytes +
                 graph->states.bytes + graph->upper_bytes + claims_size * sizeof(uint32_t),
        .node_bytes = graph->coarse.item_size + graph->fine.item_size + graph->links.item_size +
                      graph->facts.item_size + graph->states.item_size,
        .claims_bytes = claims_size * sizeof(uint32_t),
        .change_count = graph->change_count,
    };
}

/* ---- Slots ---- */

static void set_slot_count(struct vector_graph *graph, uint32_t count)
{
    graph->slot_count = count;
    graph->first_free = MIN(graph->first_free, count);
    paged_array_fit(&graph->coarse, count);
    paged_array_fit(&graph->fine, count);
    paged_array_fit(&graph->links, count);
    paged_array_fit(&graph->facts, count);
    paged_array_fit(&graph->states, count);
}

void graph_grow(struct vector_graph *graph)
{
    ensure(graph->slot_count < SEARCH_GRAPH_NODES_MAX);
    set_slot_count(graph, graph->slot_count + 1);
    *node_state(graph, graph->slot_count - 1) = (struct node_state){ .kind = NODE_FREE };
    graph->free_count++;
}

/* The cursor goes back only in a sweep, which visits every slot anyway. */
uint32_t graph_first_free(struct vector_graph *graph)
{
    if (graph->free_count == 0) graph->first_free = graph->slot_count;
    while (graph->first_free < graph->slot_count &&
           node_state(graph, graph->first_free)->kind != NODE_FREE)
        graph->first_free++;
    return graph->first_free;
}

/* ---- Nodes ---- */

static size_t upper_size(const struct vector_graph *graph, unsigned level)
{
    return level * links_max(graph, 1) * sizeof(uint32_t);
}

void node_init(struct vector_graph *graph, uint32_t node, enum node_kind kind, unsigned level)
{
    ensure(node_state(graph, node)->kind == NODE_FREE);
    ensure(level <= GRAPH_LEVEL_MAX);
    *node_state(graph, node) = (struct node_state){ .kind = kind, .level = level };
    struct node_facts *facts = node_facts(graph, node);
    *facts = (struct node_facts){ .next = NODE_NONE };
    memset(node_links(graph, node, 0), 0xff, graph->links.item_size);
    if (level > 0) {
        size_t size = upper_size(graph, level);
        facts->upper = memset(memory_alloc(size), 0xff, size);
        graph->upper_bytes += memory_class(size);
    }
    graph->free_count--;
    graph->node_count++;
}

void node_free(struct vector_graph *graph, uint32_t node)
{
    struct node_state *state = node_state(graph, node);
    if (state->kind == NODE_LINKED || state->kind == NODE_DUPLICATE) graph->node_count--;
    if (state->kind != NODE_FREE) graph->free_count++;
    if (state->level > 0) {
        memory_free(node_facts(graph, node)->upper);
        graph->upper_bytes -= memory_class(upper_size(graph, state->level));
    }
    *state = (struct node_state){ .kind = NODE_FREE };
    graph->first_free = MIN(graph->first_free, node);
    if (node + 1 < graph->slot_count) return;
    graph->free_count--;
    set_slot_count(graph, node);
}

const struct vector_code *node_code(const struct vector_graph *graph, uint32_t node)
{
    struct joined_code *joined = graph->joined;
    if (joined->node != node)
        code_join(&graph->space, node_coarse(graph, node), node_fine(graph, node), joined->code);
    joined->node = node;
    return joined->code;
}

void node_set_code(struct vector_graph *graph, uint32_t node, const struct vector_code *code)
{
    code_split(&graph->space, code, node_coarse(graph, node), node_fine(graph, node));
    graph->joined->node = NODE_NONE;
}

uint32_t node_resolve(const struct vector_graph *graph, uint32_t node)
{
    if (node_state(graph, node)->kind == NODE_MOVED) node = node_facts(graph, node)->next;
    return node_state(graph, node)->kind == NODE_LINKED ? node : NODE_NONE;
}

bool node_find_vector(const struct vector_graph *graph, uint32_t node, struct vector *vector)
{
    const struct node_facts *facts = node_facts(graph, node);
    struct vector_name name = { facts->first_id, facts->ordinal };
    return name.first_id != 0 && graph->source.find(graph->source.context, name, vector);
}

size_t links_count(const uint32_t *links, size_t max)
{
    size_t count = 0;
    while (count < max && links[count] != NODE_NONE) count++;
    return count;
}

bool links_have(const uint32_t *links, size_t count, uint32_t node)
{
    for (size_t i = 0; i < count; i++)
        if (links[i] == node) return true;
    return false;
}
