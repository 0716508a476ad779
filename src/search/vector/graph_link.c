/* Linking a vector into a graph: a search chooses its neighbours on each of its levels, it becomes
 * a node, and the neighbours link back to it. */
#include "search/vector/graph_internal.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

/* Below this, a COSINE distance is only the rounding of two vectors with one direction. */
#define SAME_DIRECTION_MAX 2.5e-7f
/* Distances are squares, so this stands for a link that is three times as long as another. */
#define LONG_LINK_FACTOR 9
/* The same for twice as long. */
#define HUB_FACTOR 4
/* So many candidates are pruned together. A list that becomes full wastes the work on the rest. */
#define BATCH_SIZE 48

/* ---- Choosing neighbours ---- */

void graph_rank(const struct vector_graph *graph, uint32_t from, const uint32_t *nodes,
                size_t count, near_node *nearest, int64_t *work)
{
    float distances[GRAPH_MEASURE_MAX];
    graph_measure(graph, from, nodes, count, distances, work);
    for (size_t i = 0; i < count; i++) nearest[i] = near_make(distances[i], nodes[i]);
    near_sort(nearest, count);
}

/* Candidates in the order of their distances from the node whose links are chosen. */
struct candidate_batch {
    uint32_t nodes[BATCH_SIZE];
    float distances[BATCH_SIZE];
    size_t start, end;
};

/* A link leads the way to a candidate if it ends nearer to it. But a short step says nothing of a
 * distant cluster: its end need have no link there, and the last such link would be dropped. */
static void drop_reached(const struct vector_graph *graph, const struct link_choice *choice,
                         size_t at, struct candidate_batch *batch, int64_t *work)
{
    uint32_t link = choice->links[at], *nodes = batch->nodes + batch->start;
    float length = choice->lengths[at], *distances = batch->distances + batch->start;
    float reach = choice->keeps_long_links && length >= 0 ? length * LONG_LINK_FACTOR : INFINITY;
    float from_link[BATCH_SIZE];
    size_t count = batch->end - batch->start, left = 0;
    graph_measure(graph, link, nodes, count, from_link, work);
    for (size_t i = 0; i < count; i++) {
        bool stays = (nodes[i] != link) & ((distances[i] > reach) | (from_link[i] >= distances[i]));
        nodes[left] = nodes[i];
        distances[left] = distances[i];
        left += stays;
    }
    batch->end = batch->start + left;
}

/* Each link in turn drops candidates, so that only the links' codes have to be joined. */
static void choose_in_batch(const struct vector_graph *graph, struct candidate_batch *batch,
                            struct link_choice *choice, int64_t *work)
{
    for (size_t at = 0; batch->start < batch->end; at++) {
        if (at == choice->count) {
            choice->links[at] = batch->nodes[batch->start];
            choice->lengths[at] = batch->distances[batch->start++];
            if (++choice->count == choice->max || batch->start == batch->end) return;
        }
        drop_reached(graph, choice, at, batch, work);
    }
}

void graph_choose(const struct vector_graph *graph, const near_node *candidates,
                  size_t candidate_count, struct link_choice *choice, int64_t *work)
{
    for (size_t i = 0; i < candidate_count && choice->count < choice->max;) {
        struct candidate_batch batch = {};
        for (; i < candidate_count && batch.end < BATCH_SIZE; i++, batch.end++) {
            batch.nodes[batch.end] = near_number(candidates[i]);
            batch.distances[batch.end] = near_distance(candidates[i]);
        }
        choose_in_batch(graph, &batch, choice, work);
    }
}

/* Fills a short list with the nearest of the other candidates (the paper's keepPrunedConnections).
 * One link may have displaced them all: the only one into a distant cluster, which a descent can
 * miss, or that to a hub, such as a vector of zeros, which has room for links to few of them. */
static void keep_pruned(struct link_choice *choice, uint32_t node, size_t count_min)
{
    if (choice->count < count_min && !links_have(choice->links, choice->count, node))
        choice->links[choice->count++] = node;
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
        links[count] = to;
    } else {
        uint32_t nodes[GRAPH_LINKS_MAX + 1];
        near_node candidates[GRAPH_LINKS_MAX + 1];
        memcpy(nodes, links, count * sizeof(*links));
        nodes[count] = to;
        graph_rank(graph, from, nodes, count + 1, candidates, work);
        memset(links, 0xff, max * sizeof(*links));
        struct link_choice choice = { .links = links, .max = max, .keeps_long_links = level == 0 };
        graph_choose(graph, candidates, count + 1, &choice, work);
        /* The room that is left spares the next few links this work. */
        for (size_t i = 0; i <= count; i++)
            keep_pruned(&choice, near_number(candidates[i]), max - max / 4);
    }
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
    node_set_code(graph, node, node_code(graph, original));
    node_facts(graph, node)->next = node_facts(graph, original)->next;
    node_facts(graph, original)->next = node;
}

/* By IP, a vector need not be the nearest to itself. */
static float own_distance(const struct graph_search *search, int64_t *work)
{
    return (float)vector_distance(&search->graph->space.vectors, search->vector, search->vector,
                                  work);
}

/* Returns a node in the beam whose vector is equal to the new one, or NODE_NONE. */
static uint32_t find_original(const struct vector_graph *graph, int64_t *work)
{
    const struct graph_search *search = graph->linking.search;
    enum vector_metric metric = graph->space.vectors.metric;
    float own = own_distance(search, work);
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

/* Hubs that are many would take all links of a new node, and have no room for links back. By IP
 * they are long vectors. Otherwise they lie far nearer to each other than to the node. */
static bool may_be_hub(const struct vector_graph *graph, near_node near, int64_t *work)
{
    const struct graph_search *search = graph->linking.search;
    uint32_t node = near_number(near);
    if (graph->space.vectors.metric == METRIC_IP)
        return CODE_LENGTH_SQUARED(node_coarse(graph, node)->offset) >
               HUB_FACTOR * CODE_LENGTH_SQUARED(search->code->offset);
    uint32_t first = node_links(graph, node, search->level)[0];
    if (first == NODE_NONE) return false;
    float length;
    graph_measure(graph, node, &first, 1, &length, work);
    return HUB_FACTOR * length < near_distance(near);
}

/* False: the beam has no candidate there. A sweep may be removing that node, or have moved it. */
static bool find_candidate(const struct vector_graph *graph, size_t at, near_node *near)
{
    near_node found = graph->linking.search->beam[at];
    uint32_t node = node_resolve(graph, near_number(found));
    *near = near_make(near_distance(found), node);
    return node != NODE_NONE && node != graph->linking.node;
}

static void fill_from_beam(const struct vector_graph *graph, struct link_choice *choice,
                           bool takes_hubs, int64_t *work)
{
    near_node near;
    for (size_t i = 0; i < graph->linking.search->count && choice->count < choice->max; i++)
        if (find_candidate(graph, i, &near) && (takes_hubs || !may_be_hub(graph, near, work)))
            keep_pruned(choice, near_number(near), choice->max);
}

static void choose_from_beam(struct vector_graph *graph, int64_t *work)
{
    const struct graph_search *search = graph->linking.search;
    struct link_choice choice = { .links = chosen_at(graph, search->level), .max = graph->m };
    for (size_t i = 0; i < search->count && choice.count < choice.max;) {
        near_node candidates[BATCH_SIZE];
        size_t count = 0;
        for (; i < search->count && count < BATCH_SIZE; i++)
            count += find_candidate(graph, i, &candidates[count]);
        graph_choose(graph, candidates, count, &choice, work);
    }
    fill_from_beam(graph, &choice, false, work);
    fill_from_beam(graph, &choice, true, work);
}

/* True: the search has chosen the neighbours of all levels, or is at its goal. */
static bool search_some(struct vector_graph *graph, int64_t *work)
{
    struct graph_search *search = graph->linking.search;
    for (;; graph_search_descend(search)) {
        bool is_own_level = search->level <= graph->linking.level;
        size_t reach = is_own_level ? search->width : graph_search_reach(search);
        if (!graph_search_level(search, reach, work)) return false;
        if (graph_search_is_at_goal(search)) return true;
        if (is_own_level) choose_from_beam(graph, work);
        if (search->level == 0) return true;
    }
}

/* A search that comes to a node also comes to its neighbours, so those need none of their own. */
static void note_reached(struct vector_graph *graph, uint32_t node)
{
    const uint32_t *links = node_links(graph, node, 0);
    for (size_t i = links_count(links, links_max(graph, 0)); i-- > 0;)
        node_state(graph, links[i])->may_be_unreached = false;
}

/* False: the vector needs no new links, because it has been found, or is a duplicate. */
static bool take_links(struct vector_graph *graph, int64_t *work)
{
    struct graph_linking *linking = &graph->linking;
    if (graph_search_is_at_goal(linking->search)) {
        note_reached(graph, near_number(linking->search->beam[0]));
        return false;
    }
    graph->change_count++;
    if (linking->node == NODE_NONE) {
        uint32_t original = find_original(graph, work);
        if (original != NODE_NONE) {
            add_duplicate(graph, original);
            return false;
        }
        linking->node = add_node(graph, NODE_LINKED, linking->level);
        node_set_code(graph, linking->node, linking->search->code);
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
    linking->search->capacity = linking->search->width; /* its last nodes hardly become links */
    linking->node = node;
    linking->level = level;
    linking->back_count = 0;
    linking->has_searched = false;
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
    /* A node without links would be a dead end, even if it is found. */
    if (node_links(graph, node, 0)[0] == NODE_NONE) return;
    struct graph_search *search = graph->linking.search;
    search->goal = near_make(own_distance(search, work), 0) | UINT32_MAX;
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
