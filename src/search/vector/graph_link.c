/* Linking a vector into a graph: a search chooses its neighbours on each of its levels, it becomes
 * a node, and the neighbours link back to it. */
#include "search/vector/graph_internal.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

/* Below this, a COSINE distance is only the rounding of two vectors with one direction. */
#define SAME_DIRECTION_MAX 2.5e-7f

/* ---- Choosing neighbours ---- */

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

size_t graph_choose(const struct vector_graph *graph, const near_node *candidates,
                    size_t candidate_count, uint32_t *links, size_t count, size_t max,
                    int64_t *work)
{
    for (size_t i = 0; i < candidate_count && count < max; i++) {
        uint32_t node = near_number(candidates[i]);
        float distance = near_distance(candidates[i]);
        size_t at = 0;
        while (at < count && links[at] != node &&
               graph_distance(graph, node, links[at], work) >= distance)
            at++;
        if (at == count) links[count++] = node;
    }
    return count;
}

static void link_back(struct vector_graph *graph, uint32_t from, uint32_t to, unsigned level,
                      int64_t *work)
{
    uint32_t *links = node_links(graph, from, level);
    size_t max = links_max(graph, level), count = links_count(links, max);
    *work -= 10;
    if (links_have(links, count, to)) {
        /* The node is being linked anew. */
    } else if (count < max) {
        links[count++] = to;
    } else {
        near_node candidates[GRAPH_LINKS_MAX + 1];
        for (size_t i = 0; i < count; i++) node_prefetch_code(graph, links[i]);
        for (size_t i = 0; i < count; i++)
            candidates[i] = near_make(graph_distance(graph, from, links[i], work), links[i]);
        candidates[count] = near_make(graph_distance(graph, from, to, work), to);
        near_sort(candidates, count + 1);
        memset(links, 0xff, max * sizeof(*links));
        count = graph_choose(graph, candidates, count + 1, links, 0, max, work);
    }
    if (level == 0 && links_have(links, count, to)) node_state(graph, to)->may_be_unreached = false;
}

/* ---- Becoming a node ---- */

static uint32_t add_node(struct vector_graph *graph, enum node_kind kind, unsigned level)
{
    const struct graph_linking *linking = &graph->linking;
    uint32_t node = graph_first_free(graph);
    if (node == graph->slot_count) graph_grow(graph);
    node_init(graph, node, kind, level);
    struct node_facts *facts = node_facts(graph, node);
    facts->first_id = linking->name.first_id;
    facts->ordinal = linking->name.ordinal;
    facts->digest = linking->digest;
    return node;
}

static void add_duplicate(struct vector_graph *graph, uint32_t original)
{
    uint32_t node = add_node(graph, NODE_DUPLICATE, 0);
    memcpy(node_code(graph, node), node_code(graph, original), graph->space.size);
    node_facts(graph, node)->next = node_facts(graph, original)->next;
    node_facts(graph, original)->next = node;
}

/* Returns a node in the beam whose vector is equal to the new one, or NODE_NONE. */
static uint32_t find_original(const struct vector_graph *graph, int64_t *work)
{
    const struct graph_search *search = graph->linking.search;
    enum vector_metric metric = graph->space.vectors.metric;
    /* By IP, a vector need not be the nearest to itself. */
    float own = (float)vector_distance(&graph->space.vectors, search->vector, search->vector, work);
    for (size_t i = 0; i < search->count; i++) {
        float distance = near_distance(search->beam[i]);
        bool is_parallel = metric == METRIC_COSINE && distance <= SAME_DIRECTION_MAX;
        if (distance != own && !is_parallel) continue;
        uint32_t node = node_resolve(graph, near_number(search->beam[i]));
        if (node == NODE_NONE) continue;
        if (is_parallel || node_facts(graph, node)->digest == graph->linking.digest) return node;
    }
    return NODE_NONE;
}

static uint32_t *chosen_at(const struct vector_graph *graph, unsigned level)
{
    return graph->linking.chosen + (size_t)level * graph->m;
}

/* The beam may hold nodes that a sweep is removing, or has moved. */
static void choose_from_beam(struct vector_graph *graph, int64_t *work)
{
    const struct graph_search *search = graph->linking.search;
    uint32_t *chosen = chosen_at(graph, search->level);
    size_t count = 0;
    for (size_t i = 0; i < search->count && count < graph->m; i++) {
        uint32_t node = node_resolve(graph, near_number(search->beam[i]));
        if (node == NODE_NONE || node == graph->linking.node) continue;
        near_node near = near_make(near_distance(search->beam[i]), node);
        count = graph_choose(graph, &near, 1, chosen, count, graph->m, work);
    }
    /* The first nodes of a distant cluster would each choose one neighbour, which a descent can
     * miss. So upper levels fill their lists (the paper's keepPrunedConnections). */
    for (size_t i = 0; search->level > 0 && i < search->count && count < graph->m; i++) {
        uint32_t node = node_resolve(graph, near_number(search->beam[i]));
        if (node != NODE_NONE && node != graph->linking.node && !links_have(chosen, count, node))
            chosen[count++] = node;
    }
}

/* True: the search has chosen the neighbours of all levels. */
static bool search_some(struct vector_graph *graph, int64_t *work)
{
    struct graph_search *search = graph->linking.search;
    for (;; graph_search_descend(search)) {
        bool is_own_level = search->level <= graph->linking.level;
        size_t reach = is_own_level ? search->width : graph_search_reach(search);
        if (!graph_search_level(search, reach, work)) return false;
        if (is_own_level) choose_from_beam(graph, work);
        if (search->level == 0) return true;
    }
}

/* False: the vector is a duplicate, and needs no links. */
static bool take_links(struct vector_graph *graph, int64_t *work)
{
    struct graph_linking *linking = &graph->linking;
    if (linking->node == NODE_NONE) {
        uint32_t original = find_original(graph, work);
        if (original != NODE_NONE) {
            add_duplicate(graph, original);
            return false;
        }
        linking->node = add_node(graph, NODE_LINKED, linking->level);
        memcpy(node_code(graph, linking->node), linking->search->code, graph->space.size);
        node_state(graph, linking->node)->may_be_unreached = true;
    }
    for (unsigned level = 0; level <= linking->level; level++) {
        uint32_t *links = node_links(graph, linking->node, level);
        memset(links, 0xff, links_max(graph, level) * sizeof(*links));
        memcpy(links, chosen_at(graph, level), graph->m * sizeof(*links));
    }
    if (graph->entry == NODE_NONE || linking->level > node_state(graph, graph->entry)->level)
        graph->entry = linking->node;
    return true;
}

/* ---- The steps ---- */

static void begin(struct vector_graph *graph, struct vector vector, uint32_t node, unsigned level,
                  int64_t *work)
{
    struct graph_linking *linking = &graph->linking;
    ensure(linking->search == NULL);
    size_t level_size = graph->m * sizeof(*linking->chosen);
    if (linking->chosen == NULL) linking->chosen = memory_alloc((GRAPH_LEVEL_MAX + 1) * level_size);
    memset(linking->chosen, 0xff, (level + 1) * level_size);
    /* The source may move or free the vector between two slices. */
    buffer_clear(&linking->vector);
    buffer_append(&linking->vector, bytes_of(vector.elements, graph->space.vectors.size));
    vector.elements = linking->vector.data;
    linking->search = graph_search_create(graph, vector, graph->ef_construction, work);
    linking->node = node;
    linking->level = level;
    linking->back_count = 0;
    linking->has_searched = false;
    graph->change_count++;
}

/* Each level has about one in M of the nodes of the level below. The digest stands in for chance.
 */
static unsigned level_of(const struct vector_graph *graph, uint64_t digest)
{
    uint64_t chance = hash_integer(digest + 1);
    unsigned level = 0;
    for (; level < GRAPH_LEVEL_MAX && chance % graph->m == 0; chance /= graph->m) level++;
    return level;
}

/* True: a node from a file has a vector with the same bytes, and has taken this one. */
static bool claim(struct vector_graph *graph)
{
    const struct graph_linking *linking = &graph->linking;
    uint32_t node = *claims_find(graph, linking->digest);
    if (node == NODE_NONE) {
        graph->claims.miss_count++;
        return false;
    }
    graph->claims.hit_count++;
    struct node_facts *facts = node_facts(graph, node);
    if (facts->first_id != 0) {
        add_duplicate(graph, node);
        return true;
    }
    facts->first_id = linking->name.first_id;
    facts->ordinal = linking->name.ordinal;
    return true;
}

void graph_add(struct vector_graph *graph, struct vector_name name, struct vector vector,
               int64_t *work)
{
    ensure(name.first_id != 0);
    size_t size = graph->space.vectors.size;
    graph->linking.name = name;
    graph->linking.digest = crc64(0, bytes_of(vector.elements, size));
    *work -= 20 + (int64_t)size / 128;
    if (graph->claims.nodes != NULL && claim(graph)) return;
    begin(graph, vector, NODE_NONE, level_of(graph, graph->linking.digest), work);
}

void graph_relink(struct vector_graph *graph, uint32_t node, struct vector vector, int64_t *work)
{
    begin(graph, vector, node, node_state(graph, node)->level, work);
}

bool graph_is_linking(const struct vector_graph *graph)
{
    return graph->linking.search != NULL;
}

void graph_link(struct vector_graph *graph, int64_t *work)
{
    struct graph_linking *linking = &graph->linking;
    size_t end = (size_t)(linking->level + 1) * graph->m;
    if (!linking->has_searched) {
        if (!search_some(graph, work)) return;
        linking->has_searched = true;
        if (!take_links(graph, work)) linking->back_count = end;
    }
    while (linking->back_count < end) {
        size_t at = linking->back_count++;
        if (linking->chosen[at] == NODE_NONE) continue;
        link_back(graph, linking->chosen[at], linking->node, (unsigned)(at / graph->m), work);
        if (*work <= 0) return;
    }
    graph_stop_linking(graph);
}
