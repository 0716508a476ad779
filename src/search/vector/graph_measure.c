/* The distances from a vector to some nodes. Each comes from the cheapest source that is precise
 * enough: the node's coarse plane, both of its planes, or its vector. */
#include "search/vector/graph_internal.h"

#include "base/ensure.h"

/* So many bytes of codes are on their way from memory at a time. A processor has room for few
 * misses, and beyond those a prefetch would stall the products. */
#define PREFETCH_SIZE (2 * KIB)
/* Measuring a code takes a unit of work for so many bytes. */
#define CODE_BYTES_PER_WORK 512

static int64_t code_work(const struct vector_graph *graph)
{
    return 1 + (int64_t)graph->space.count / CODE_BYTES_PER_WORK;
}

/* The places in a list of nodes whose estimates cannot be trusted. */
struct doubts {
    size_t count;
    uint32_t places[GRAPH_MEASURE_MAX];
};

static inline __attribute__((always_inline)) void prefetch_code(const struct vector_graph *graph,
                                                                bool is_fine, uint32_t node)
{
    paged_array_prefetch(&graph->coarse, node_coarse(graph, node));
    if (is_fine) paged_array_prefetch(&graph->fine, node_fine(graph, node));
}

/* The last of the nodes fills the lanes that are left. */
static inline __attribute__((always_inline)) struct code_gaps estimate_lanes(
    const struct vector_graph *graph, const struct vector_code *code, bool is_fine,
    const uint32_t *nodes, size_t count)
{
    const struct coarse_plane *coarse[LANE_COUNT];
    const struct fine_plane *fine[LANE_COUNT];
    for (size_t i = 0; i < LANE_COUNT; i++) {
        uint32_t node = nodes[MIN(i, count - 1)];
        coarse[i] = node_coarse(graph, node);
        if (is_fine) fine[i] = node_fine(graph, node);
    }
    return is_fine ? code_fine_gaps(&graph->space, code, coarse, fine)
                   : code_coarse_gaps(&graph->space, code, coarse);
}

/* It is inlined so that `is_fine` is a constant. */
static inline __attribute__((always_inline)) void estimate(const struct vector_graph *graph,
                                                           const struct vector_code *code,
                                                           bool is_fine, const uint32_t *nodes,
                                                           size_t count, float *restrict distances,
                                                           struct doubts *restrict doubts)
{
    ensure(count <= GRAPH_MEASURE_MAX);
    size_t lead = LANE_COUNT + PREFETCH_SIZE / graph->coarse.item_size, fetched = 0;
    doubts->count = 0;
    for (size_t at = 0; at < count; at += LANE_COUNT) {
        for (; fetched < MIN(at + lead, count); fetched++)
            prefetch_code(graph, is_fine, nodes[fetched]);
        struct code_gaps gaps = estimate_lanes(graph, code, is_fine, nodes + at, count - at);
        integer_lanes trusted = gaps.is_trusted;
        if (count - at >= LANE_COUNT && (trusted[0] & trusted[1] & trusted[2] & trusted[3])) {
            *(float_lanes *)(distances + at) = gaps.distance;
            continue;
        }
        for (size_t i = at; i < MIN(at + LANE_COUNT, count); i++) {
            distances[i] = gaps.distance[i - at];
            if (trusted[i - at]) continue;
            if (!is_fine) paged_array_prefetch(&graph->fine, node_fine(graph, nodes[i]));
            doubts->places[doubts->count++] = (uint32_t)i;
        }
    }
}

static void estimate_finely(const struct vector_graph *graph, const struct vector_code *code,
                            const uint32_t *nodes, size_t count, float *distances,
                            struct doubts *doubts)
{
    estimate(graph, code, true, nodes, count, distances, doubts);
}

static void estimate_cheaply(const struct vector_graph *graph, const struct vector_code *code,
                             const uint32_t *nodes, size_t count, float *distances,
                             struct doubts *doubts)
{
    struct doubts coarse;
    estimate(graph, code, false, nodes, count, distances, &coarse);
    doubts->count = 0;
    if (coarse.count == 0) return;
    uint32_t again[GRAPH_MEASURE_MAX];
    float finer[GRAPH_MEASURE_MAX];
    for (size_t i = 0; i < coarse.count; i++) again[i] = nodes[coarse.places[i]];
    estimate_finely(graph, code, again, coarse.count, finer, doubts);
    for (size_t i = 0; i < coarse.count; i++) distances[coarse.places[i]] = finer[i];
    for (size_t i = 0; i < doubts->count; i++) doubts->places[i] = coarse.places[doubts->places[i]];
}

/* A dead vector has only its code. Its node is then a mere stepping stone. */
static void measure_exactly(const struct vector_graph *graph, struct vector vector,
                            const uint32_t *nodes, const struct doubts *doubts, float *distances,
                            int64_t *work)
{
    for (size_t i = 0; i < doubts->count; i++) {
        size_t at = doubts->places[i];
        struct vector other;
        *work -= 10;
        if (node_find_vector(graph, nodes[at], &other))
            distances[at] = (float)vector_distance(&graph->space.vectors, vector, other, work);
    }
}

/* It chooses links, and those are worse if coarse planes choose them. */
void graph_measure(const struct vector_graph *graph, uint32_t from, const uint32_t *nodes,
                   size_t count, float *distances, int64_t *work)
{
    struct doubts doubts;
    struct vector vector;
    estimate_finely(graph, node_code(graph, from), nodes, count, distances, &doubts);
    *work -= (int64_t)count * code_work(graph);
    if (doubts.count > 0 && node_find_vector(graph, from, &vector))
        measure_exactly(graph, vector, nodes, &doubts, distances, work);
}

void graph_search_measure(const struct graph_search *search, const uint32_t *nodes, size_t count,
                          float *distances, int64_t *work)
{
    const struct vector_graph *graph = search->graph;
    struct doubts doubts;
    if (search->is_fine)
        estimate_finely(graph, search->code, nodes, count, distances, &doubts);
    else
        estimate_cheaply(graph, search->code, nodes, count, distances, &doubts);
    *work -= (int64_t)count * code_work(graph);
    measure_exactly(graph, search->vector, nodes, &doubts, distances, work);
}

void graph_search_refine(struct graph_search *search, int64_t *work)
{
    const struct vector_graph *graph = search->graph;
    for (size_t start = 0; start < search->count; start += GRAPH_MEASURE_MAX) {
        near_node *beam = search->beam + start;
        size_t count = MIN(search->count - start, GRAPH_MEASURE_MAX);
        uint32_t nodes[GRAPH_MEASURE_MAX];
        float distances[GRAPH_MEASURE_MAX];
        struct doubts doubts;
        for (size_t i = 0; i < count; i++) nodes[i] = near_number(beam[i]);
        estimate_finely(graph, search->code, nodes, count, distances, &doubts);
        /* The search had the same doubts, and has measured those vectors. */
        for (size_t i = 0; i < doubts.count; i++)
            distances[doubts.places[i]] = near_distance(beam[doubts.places[i]]);
        for (size_t i = 0; i < count; i++) beam[i] = near_make(distances[i], nodes[i]);
    }
    *work -= (int64_t)search->count * code_work(graph);
}
