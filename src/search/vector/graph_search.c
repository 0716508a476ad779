/* The beam search of a graph, for queries and for linking.
 *
 * Its time goes into waiting for memory. So it first gathers the new neighbours of some nodes, and
 * then measures them together. One beam serves all levels, of which the upper ones expand only its
 * nearest nodes, so no node is measured twice. */
#include "search/vector/graph_internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

#define EXPANDED ((near_node)1)
/* `seen` has two cells for each link of a beam that is longer by this, up to a limit. */
#define DESCENT_WIDTH  12
#define SEEN_COUNT_MAX ((size_t)1 << 17)
/* So many nodes are expanded together, which overlaps their waits for memory. But not the leading
 * ones of the beam: while those change, the search is still on its way, and would drop the others.
 */
#define EXPANSIONS_MAX 4
#define LEADING_COUNT  2
/* Coarse estimates have not steered a search if their standard deviation is more than this share
 * of the distance between the middle and the end of its beam. */
#define NOISE_SHARE_MAX 0.6f

/* ---- The beam ---- */

void near_sort(near_node *nodes, size_t count)
{
    /* Shell's sort with Knuth's gaps needs no calls, and the lists are short. */
    size_t gap = 1;
    while (gap < count / 9) gap = 3 * gap + 1;
    for (; gap > 0; gap /= 3) {
        for (size_t i = gap; i < count; i++) {
            near_node near = nodes[i];
            size_t at = i;
            for (; at >= gap && nodes[at - gap] > near; at -= gap) nodes[at] = nodes[at - gap];
            nodes[at] = near;
        }
    }
}

/* The beam is not empty, and has room for one node more than its capacity. */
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
    search->count = MIN(search->count + 1, search->capacity);
    search->next = MIN(search->next, at);
}

/* The neighbours of some nodes that the search has not seen yet. */
struct neighbours {
    size_t count;
    uint32_t nodes[GRAPH_MEASURE_MAX];
};
static_assert((size_t)EXPANSIONS_MAX * GRAPH_LINKS_MAX <= GRAPH_MEASURE_MAX);

static inline void gather(struct graph_search *search, uint32_t node, struct neighbours *fresh)
{
    const uint32_t *links = node_links(search->graph, node, search->level);
    uint32_t *seen = search->seen;
    size_t count = fresh->count, max = links_max(search->graph, search->level);
    for (size_t i = 0, mask = search->seen_mask; i < max && links[i] != NODE_NONE; i++) {
        uint32_t link = fresh->nodes[count] = links[i];
        count += seen[link & mask] != link;
        seen[link & mask] = link;
    }
    fresh->count = count;
}

/* Most nodes leave the beam before their turn, so links are fetched only for the next few. */
static void prefetch_next_links(const struct graph_search *search)
{
    const struct vector_graph *graph = search->graph;
    size_t end = MIN(search->next + EXPANSIONS_MAX + LEADING_COUNT, search->count);
    for (size_t i = search->next; i < end; i++)
        paged_array_prefetch(&graph->links, node_links(graph, near_number(search->beam[i]), 0));
    __asm__ volatile(""); /* gcc drops a call of a function that only prefetches */
}

/* A new node that passes those is expanded at once. Its links can come while the beam changes. */
static void prefetch_new_links(const struct graph_search *search, const near_node *nearer,
                               size_t count)
{
    const struct vector_graph *graph = search->graph;
    size_t end = search->next + EXPANSIONS_MAX, soon_count = 0;
    near_node limit = end < search->count ? search->beam[end] : UINT64_MAX;
    uint32_t soon[GRAPH_MEASURE_MAX];
    for (size_t i = 0; i < count; i++) {
        soon[soon_count] = near_number(nearer[i]);
        soon_count += nearer[i] < limit;
    }
    for (size_t i = 0; i < soon_count; i++)
        paged_array_prefetch(&graph->links, node_links(graph, soon[i], 0));
    __asm__ volatile(""); /* as above */
}

static void expand(struct graph_search *search, const struct neighbours *fresh, int64_t *work)
{
    if (search->level == 0) prefetch_next_links(search);
    float distances[GRAPH_MEASURE_MAX];
    graph_search_measure(search, fresh->nodes, fresh->count, distances, work);
    *work -= 4;

    near_node nearer[GRAPH_MEASURE_MAX];
    near_node worst =
        search->count < search->capacity ? UINT64_MAX : search->beam[search->count - 1];
    size_t count = 0;
    for (size_t i = 0; i < fresh->count; i++) {
        /* NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): gather has written so many */
        near_node near = nearer[count] = near_make(distances[i], fresh->nodes[i]);
        count += near < worst;
    }
    if (search->level == 0) prefetch_new_links(search, nearer, count);
    for (size_t i = 0; i < count; i++) offer(search, nearer[i]);
}

bool graph_search_level(struct graph_search *search, size_t reach, int64_t *work)
{
    while (!graph_search_is_at_goal(search)) {
        struct neighbours fresh;
        size_t end = MIN(search->count, reach), taken = 0;
        for (fresh.count = 0; search->next < end; search->next++) {
            if (search->beam[search->next] & EXPANDED) continue;
            search->beam[search->next] |= EXPANDED;
            gather(search, near_number(search->beam[search->next]), &fresh);
            if (++taken == EXPANSIONS_MAX || search->next < LEADING_COUNT) break;
        }
        if (taken == 0) break;
        expand(search, &fresh, work);
        if (*work <= 0) return false;
    }
    return true;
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

static void begin_at_entry(struct graph_search *search, int64_t *work)
{
    const struct vector_graph *graph = search->graph;
    memset(search->seen, 0xff, (search->seen_mask + 1) * sizeof(uint32_t));
    *work -= (int64_t)search->seen_mask / 128;
    search->count = search->next = 0;
    if (graph->entry == NODE_NONE) return;
    search->seen[graph->entry & search->seen_mask] = graph->entry;
    search->level = node_state(graph, graph->entry)->level;
    float distance;
    graph_search_measure(search, &graph->entry, 1, &distance, work);
    search->beam[search->count++] = near_make(distance, graph->entry);
}

struct graph_search *graph_search_create(const struct vector_graph *graph, struct vector vector,
                                         size_t width, int64_t *work)
{
    ensure(width > 0 && width <= SEARCH_GRAPH_WIDTH_MAX);
    size_t seen_count = seen_count_for(graph, width), capacity = width + width / 4 + 4;
    struct graph_search *search =
        memory_alloc(sizeof(*search) + (capacity + 1) * sizeof(near_node) +
                     seen_count * sizeof(uint32_t) + graph->space.size);
    *search = (struct graph_search){ .graph = graph,
                                     .version = graph->version,
                                     .vector = vector,
                                     .beam = (near_node *)(search + 1),
                                     .width = width,
                                     .capacity = capacity,
                                     .seen_mask = seen_count - 1 };
    search->seen = (uint32_t *)(search->beam + capacity + 1);
    search->code = (struct vector_code *)(search->seen + seen_count);
    code_write(&graph->space, vector, search->code);
    *work -= (int64_t)(10 + graph->space.count / 16);
    begin_at_entry(search, work);
    return search;
}

void graph_search_destroy(struct graph_search *search)
{
    memory_free(search);
}

/* An estimate can be precise beside its own gap, and still not tell the nodes apart. That is so if
 * the query is about as far from all of them, such as one near the center, or far outside. */
static bool was_misled(const struct graph_search *search)
{
    if (search->is_fine || search->count < search->capacity) return false;
    const struct code_space *space = &search->graph->space;
    near_node last = search->beam[search->count - 1];
    const struct coarse_plane *coarse = node_coarse(search->graph, near_number(last));
    const struct coarse_plane *planes[LANE_COUNT] = { coarse, coarse, coarse, coarse };
    struct code_gaps gaps = code_coarse_gaps(space, search->code, planes);
    float spread = near_distance(last) - near_distance(search->beam[search->count / 2]);
    return gaps.is_trusted[0] && 2 * space->factor * sqrtf(gaps.gap[0]) * sqrtf(gaps.variance[0]) >
                                     NOISE_SHARE_MAX * spread;
}

bool graph_search_step(struct graph_search *search, int64_t *work)
{
    if (search->version != search->graph->version) return true;
    for (;;) {
        for (; search->level > 0; graph_search_descend(search))
            if (!graph_search_level(search, graph_search_reach(search), work)) return false;
        if (!graph_search_level(search, search->width, work)) return false;
        if (!was_misled(search)) return true;
        search->is_fine = true;
        begin_at_entry(search, work);
    }
}

static float least_distance(const struct graph_search *search, near_node near)
{
    const struct code_space *space = &search->graph->space;
    uint32_t node = near_number(near);
    float distance = near_distance(near);
    float offsets = search->code->offset + node_coarse(search->graph, node)->offset;
    float margin = code_margin(space, (distance - offsets) / space->factor,
                               search->code->error + node_fine(search->graph, node)->error);
    return isinf(margin) ? -INFINITY : distance - space->factor * margin;
}

size_t graph_search_take(struct graph_search *search, struct graph_hit *hits, int64_t *work)
{
    const struct vector_graph *graph = search->graph;
    if (search->version != graph->version) return 0;
    /* Beyond the range of floats, distances are infinite or all equal, and have steered nothing. */
    float least = search->count > 0 ? near_distance(search->beam[0]) : 0;
    if (isinf(least) ||
        (search->count > 1 && least == near_distance(search->beam[search->count - 1])))
        return 0;
    for (size_t i = 0; i < MIN(search->count, search->width); i++)
        __builtin_prefetch(node_facts(graph, near_number(search->beam[i])));
    graph_search_refine(search, work);
    near_sort(search->beam, search->count);
    size_t count = 0;
    for (size_t i = 0; i < search->count && count < search->width; i++) {
        uint32_t node = near_number(search->beam[i]);
        float distance_min = least_distance(search, search->beam[i]);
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
    return (uint64_t)(width + DESCENT_WIDTH) * graph->m *
           (graph->space.count + 8 * CACHE_LINE_SIZE);
}
