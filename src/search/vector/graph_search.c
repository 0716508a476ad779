/* The beam search of a graph, for queries and for linking.
 *
 * Its time goes into waiting for memory. So it first gathers all new neighbours of a node, and
 * fetches their codes ahead of measuring them. One beam serves all levels, of which the upper ones
 * expand only its nearest nodes, so no node is measured twice. */
#include "search/vector/graph_internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

#define EXPANDED  ((near_node)1)
#define LINE_SIZE 64
/* So many bytes of codes are on their way from memory at a time. */
#define PREFETCH_SIZE (4 * KIB)
/* `seen` has two cells for each link of a beam that is longer by this, up to a limit. */
#define DESCENT_WIDTH  12
#define SEEN_COUNT_MAX ((size_t)1 << 17)
/* Measuring a code takes a unit of work for so many bytes. */
#define CODE_BYTES_PER_WORK 512

/* ---- Distances ---- */

static inline __attribute__((always_inline)) void prefetch(const void *start, size_t size)
{
    const char *at = (const char *)start - (uintptr_t)start % LINE_SIZE;
    for (; at < (const char *)start + size; at += LINE_SIZE) __builtin_prefetch(at);
}

void node_prefetch_code(const struct vector_graph *graph, uint32_t node)
{
    prefetch(node_code(graph, node), MIN(graph->space.size, PREFETCH_SIZE));
    __asm__ volatile(""); /* gcc drops a call of a function that only prefetches */
}

static int64_t code_work(const struct vector_graph *graph)
{
    return 1 + (int64_t)graph->space.size / CODE_BYTES_PER_WORK;
}

/* A dead vector has only its code. Its node is then a mere stepping stone. */
static float true_distance(const struct vector_graph *graph, struct vector vector, uint32_t node,
                           float estimate, int64_t *work)
{
    struct vector other;
    *work -= 10;
    if (!node_find_vector(graph, node, &other)) return estimate;
    return (float)vector_distance(&graph->space.vectors, vector, other, work);
}

float graph_distance(const struct vector_graph *graph, uint32_t a, uint32_t b, int64_t *work)
{
    const struct vector_code *first = node_code(graph, a), *second = node_code(graph, b);
    float gap = code_gap(&graph->space, first, second);
    float estimate = code_distance(&graph->space, first, second, gap);
    *work -= code_work(graph);
    struct vector vector;
    if (code_gap_is_trusted(&graph->space, first, second, gap) ||
        !node_find_vector(graph, a, &vector))
        return estimate;
    return true_distance(graph, vector, b, estimate, work);
}

static inline float measure(const struct graph_search *search, uint32_t node,
                            const struct vector_code *code, int64_t *work)
{
    const struct code_space *space = &search->graph->space;
    float gap = code_gap(space, search->code, code);
    float estimate = code_distance(space, search->code, code, gap);
    if (code_gap_is_trusted(space, search->code, code, gap)) return estimate;
    return true_distance(search->graph, search->vector, node, estimate, work);
}

float graph_search_distance(const struct graph_search *search, uint32_t node, int64_t *work)
{
    *work -= code_work(search->graph);
    return measure(search, node, node_code(search->graph, node), work);
}

/* ---- The beam ---- */

/* The beam is not empty, and has room for one node more than its width. */
static void offer(struct graph_search *search, near_node near)
{
    near_node *beam = search->beam;
    size_t at = 0;
    for (size_t count = search->count; count > 1; count -= count / 2)
        at += beam[at + count / 2] < near ? count / 2 : 0;
    at += beam[at] < near;
    if (at < search->count && (beam[at] & ~EXPANDED) == near) return;
    memmove(beam + at + 1, beam + at, (search->count - at) * sizeof(*beam));
    beam[at] = near;
    search->count = MIN(search->count + 1, search->width);
    search->next = MIN(search->next, at);
}

static void expand(struct graph_search *search, uint32_t node, int64_t *work)
{
    const struct vector_graph *graph = search->graph;
    const uint32_t *links = node_links(graph, node, search->level);
    uint32_t fresh[GRAPH_LINKS_MAX];
    size_t count = 0, max = links_max(graph, search->level);
    for (size_t i = 0; i < max && links[i] != NODE_NONE; i++) {
        uint32_t *cell = &search->seen[links[i] & search->seen_mask];
        fresh[count] = links[i];
        count += *cell != links[i];
        *cell = links[i];
    }
    *work -= 4 + (int64_t)count * code_work(graph);

    const struct vector_code *codes[GRAPH_LINKS_MAX];
    size_t size = MIN(graph->space.size, PREFETCH_SIZE), lead = PREFETCH_SIZE / size;
    for (size_t i = 0; i < count; i++) {
        /* NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): `count` grows by at most 1 above */
        codes[i] = node_code(graph, fresh[i]);
        if (i < lead) prefetch(codes[i], size);
    }
    near_node nearer[GRAPH_LINKS_MAX];
    near_node worst = search->count < search->width ? UINT64_MAX : search->beam[search->count - 1];
    size_t nearer_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (lead < count - i) prefetch(codes[i + lead], size);
        float distance = measure(search, fresh[i], codes[i], work);
        nearer[nearer_count] = near_make(distance, fresh[i]);
        nearer_count += nearer[nearer_count] < worst;
    }
    for (size_t i = 0; i < nearer_count; i++) {
        prefetch(node_links(graph, near_number(nearer[i]), 0), graph->links.item_size);
        offer(search, nearer[i]);
    }
}

bool graph_search_level(struct graph_search *search, size_t reach, int64_t *work)
{
    for (;;) {
        size_t end = MIN(search->count, reach);
        while (search->next < end && (search->beam[search->next] & EXPANDED)) search->next++;
        if (search->next >= end || graph_search_is_at_goal(search)) return true;
        search->beam[search->next] |= EXPANDED;
        expand(search, near_number(search->beam[search->next++]), work);
        if (*work <= 0) return false;
    }
}

/* A greedy descent can end in a cluster beside the right one. The lowest level has links between
 * clusters only from the time when they were small, and replacements wear those away. So the level
 * above it is searched more widely. */
size_t graph_search_reach(const struct graph_search *search)
{
    return search->level == 1 ? MIN(2 + search->width / 8, DESCENT_WIDTH) : 1;
}

/* A node of one level is on all lower ones, so the whole beam can stay. */
void graph_search_descend(struct graph_search *search)
{
    ensure(search->level > 0);
    search->level--;
    search->next = 0;
    for (size_t i = 0; i < search->count; i++) search->beam[i] &= ~EXPANDED;
}

/* ---- A whole search ---- */

static size_t seen_count_for(const struct vector_graph *graph, size_t width)
{
    size_t wanted = MIN((width + DESCENT_WIDTH) * 2 * links_max(graph, 0), graph->slot_count);
    size_t count = 1;
    while (count < MIN(wanted, SEEN_COUNT_MAX)) count *= 2;
    return count;
}

struct graph_search *graph_search_create(const struct vector_graph *graph, struct vector vector,
                                         size_t width, int64_t *work)
{
    ensure(width > 0 && width <= SEARCH_GRAPH_WIDTH_MAX);
    size_t seen_count = seen_count_for(graph, width);
    struct graph_search *search = memory_alloc(sizeof(*search) + (width + 1) * sizeof(near_node) +
                                               seen_count * sizeof(uint32_t) + graph->space.size);
    *search = (struct graph_search){ .graph = graph,
                                     .version = graph->version,
                                     .vector = vector,
                                     .beam = (near_node *)(search + 1),
                                     .width = width,
                                     .seen_mask = seen_count - 1 };
    search->seen = memset(search->beam + width + 1, 0xff, seen_count * sizeof(uint32_t));
    search->code = (struct vector_code *)(search->seen + seen_count);
    code_write(&graph->space, vector, search->code);
    *work -= (int64_t)(10 + seen_count / 128 + graph->space.count / 16);
    if (graph->entry == NODE_NONE) return search;
    search->level = node_state(graph, graph->entry)->level;
    search->beam[search->count++] =
        near_make(graph_search_distance(search, graph->entry, work), graph->entry);
    return search;
}

void graph_search_destroy(struct graph_search *search)
{
    memory_free(search);
}

bool graph_search_step(struct graph_search *search, int64_t *work)
{
    if (search->version != search->graph->version) return true;
    for (; search->level > 0; graph_search_descend(search))
        if (!graph_search_level(search, graph_search_reach(search), work)) return false;
    return graph_search_level(search, search->width, work);
}

size_t graph_search_take(const struct graph_search *search, struct graph_hit *hits, int64_t *work)
{
    const struct vector_graph *graph = search->graph;
    if (search->version != graph->version) return 0;
    /* Nothing has steered a search whose distances are all equal, as beyond the range of floats. */
    if (search->count > 1 &&
        near_distance(search->beam[0]) == near_distance(search->beam[search->count - 1]))
        return 0;
    for (size_t i = 0; i < search->count; i++)
        __builtin_prefetch(node_facts(graph, near_number(search->beam[i])));
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++) {
        uint32_t node = near_number(search->beam[i]);
        float distance = near_distance(search->beam[i]);
        float margin = code_margin(&graph->space, search->code, node_code(graph, node), distance);
        float distance_min = isinf(margin) ? -INFINITY : distance - margin;
        for (; node != NODE_NONE && count < search->width; node = node_facts(graph, node)->next) {
            const struct node_facts *facts = node_facts(graph, node);
            hits[count++] = (struct graph_hit){ { facts->first_id, facts->ordinal }, distance_min };
        }
    }
    *work -= 2 * (int64_t)count;
    return count;
}

/* An expansion measures about half of a full list, and each code costs a wait for memory. */
uint64_t graph_search_cost(const struct vector_graph *graph, size_t width)
{
    return (uint64_t)(width + DESCENT_WIDTH) * graph->m * (graph->space.size + 8 * LINE_SIZE);
}
