/* Removing the nodes of dead vectors. Nobody knows which nodes link to one, so a sweep visits them
 * all, three times:
 *
 *     marking     finds the dead ones, and copies the last nodes into the gaps of earlier sweeps
 *     repairing   replaces each link to a removed node by one to a neighbour of that
 *     freeing     frees what nothing leads to any more, and links anew what no search finds
 *
 * Searches go on meanwhile, since a removed node keeps its links until it is freed. */
#include "search/vector/graph_internal.h"

#include "base/ensure.h"

/* So many neighbours of removed nodes are weighed for one list. */
#define CANDIDATES_MAX ((size_t)2 * GRAPH_LINKS_MAX)

static bool stays(const struct vector_graph *graph, uint32_t node)
{
    enum node_kind kind = node_state(graph, node)->kind;
    return kind == NODE_LINKED || kind == NODE_DUPLICATE;
}

/* ---- Marking ---- */

static void retire(struct vector_graph *graph, uint32_t node, enum node_kind kind)
{
    ensure(stays(graph, node));
    node_state(graph, node)->kind = kind;
    graph->node_count--;
    graph->change_count++;
}

/* A dead node stays for its duplicates, and takes the name of the first one. */
static void take_duplicate(struct vector_graph *graph, uint32_t node)
{
    struct node_facts *facts = node_facts(graph, node);
    uint32_t duplicate = facts->next;
    const struct node_facts *its = node_facts(graph, duplicate);
    facts->next = its->next;
    if (!stays(graph, duplicate)) return;
    facts->first_id = its->first_id;
    facts->ordinal = its->ordinal;
    facts->digest = its->digest;
    retire(graph, duplicate, NODE_REMOVED);
}

static void move_node(struct vector_graph *graph, uint32_t from, uint32_t to)
{
    struct node_state state = *node_state(graph, from);
    node_init(graph, to, state.kind, state.level);
    *node_state(graph, to) = state;
    struct node_facts facts = *node_facts(graph, from);
    facts.upper = node_facts(graph, to)->upper;
    *node_facts(graph, to) = facts;
    node_set_code(graph, to, node_code(graph, from));
    for (unsigned level = 0; level <= state.level; level++)
        memcpy(node_links(graph, to, level), node_links(graph, from, level),
               links_max(graph, level) * sizeof(uint32_t));
    retire(graph, from, NODE_MOVED);
    node_facts(graph, from)->next = to;
}

/* False: the node needs another step. */
static bool mark(struct vector_graph *graph, uint32_t node, int64_t *work)
{
    if (!stays(graph, node)) return true;
    *work -= 15;
    struct vector vector;
    if (node_find_vector(graph, node, &vector)) {
        if (node < graph->sweep.move_from || graph_first_free(graph) >= graph->sweep.move_from)
            return true;
        move_node(graph, node, graph_first_free(graph));
        *work -= 20 + (int64_t)graph->space.size / 64;
    } else if (node_state(graph, node)->kind == NODE_LINKED &&
               node_facts(graph, node)->next != NODE_NONE) {
        take_duplicate(graph, node);
        return false;
    } else {
        retire(graph, node, NODE_REMOVED);
    }
    return true;
}

/* ---- Repairing ---- */

struct repair {
    uint32_t node;
    unsigned level;
    uint32_t links[GRAPH_LINKS_MAX];
    size_t count;
    uint32_t candidates[CANDIDATES_MAX];
    size_t candidate_count;
    uint32_t removed[GRAPH_LINKS_MAX]; /* whose neighbours are the candidates */
    size_t removed_count;
};

static bool is_new_link(const struct repair *repair, uint32_t node)
{
    return node != NODE_NONE && node != repair->node &&
           !links_have(repair->links, repair->count, node);
}

static void queue_removed(const struct vector_graph *graph, struct repair *repair,
                          const uint32_t *links, size_t count)
{
    for (size_t i = 0; i < count && repair->removed_count < GRAPH_LINKS_MAX; i++) {
        if (node_state(graph, links[i])->kind != NODE_REMOVED) continue;
        if (!links_have(repair->removed, repair->removed_count, links[i]))
            repair->removed[repair->removed_count++] = links[i];
    }
}

static void gather_neighbours(const struct vector_graph *graph, struct repair *repair,
                              uint32_t removed)
{
    const uint32_t *links = node_links(graph, removed, repair->level);
    size_t count = links_count(links, links_max(graph, repair->level));
    for (size_t i = 0; i < count && repair->candidate_count < CANDIDATES_MAX; i++) {
        uint32_t node = node_resolve(graph, links[i]);
        if (!is_new_link(repair, node)) continue;
        if (links_have(repair->candidates, repair->candidate_count, node)) continue;
        repair->candidates[repair->candidate_count++] = node;
    }
    /* A whole cluster may be gone, and have been the only way to another. The upper levels are
     * small enough to walk through it. */
    if (repair->level > 0) queue_removed(graph, repair, links, count);
}

/* Every new direction gets a link, so that the near ones do not crowd out a long one. The list also
 * gets its former length back, or else deletions alone would thin the graph out. */
static void replace_links(const struct vector_graph *graph, struct repair *repair, size_t length,
                          int64_t *work)
{
    near_node nearest[CANDIDATES_MAX];
    graph_rank(graph, repair->node, repair->candidates, repair->candidate_count, nearest, work);
    struct link_choice choice = { .links = repair->links,
                                  .count = repair->count,
                                  .max = links_max(graph, repair->level),
                                  .keeps_long_links = repair->level == 0 };
    graph_measure(graph, repair->node, repair->links, repair->count, choice.lengths, work);
    graph_choose(graph, nearest, repair->candidate_count, &choice, work);
    repair->count = choice.count;
    for (size_t i = 0; i < repair->candidate_count && repair->count < length; i++)
        if (is_new_link(repair, near_number(nearest[i])))
            repair->links[repair->count++] = near_number(nearest[i]);
    *work -= 4 * (int64_t)repair->candidate_count;
}

static void repair_links(struct vector_graph *graph, uint32_t node, unsigned level, int64_t *work)
{
    uint32_t *links = node_links(graph, node, level);
    size_t length = links_count(links, links_max(graph, level));
    struct repair repair;
    repair.node = node;
    repair.level = level;
    repair.count = repair.candidate_count = repair.removed_count = 0;
    for (size_t i = 0; i < length; i++) {
        uint32_t target = node_resolve(graph, links[i]);
        if (is_new_link(&repair, target)) repair.links[repair.count++] = target;
    }
    if (repair.count < length) queue_removed(graph, &repair, links, length);
    for (size_t i = 0; i < repair.removed_count && repair.candidate_count < CANDIDATES_MAX; i++)
        gather_neighbours(graph, &repair, repair.removed[i]);
    if (repair.candidate_count > 0) replace_links(graph, &repair, length, work);
    memset(links, 0xff, length * sizeof(*links));
    memcpy(links, repair.links, repair.count * sizeof(*links));
    *work -= 5 + (int64_t)length + 20 * (int64_t)repair.removed_count;
}

/* False: the node needs another step, for its next duplicate. */
static bool repair(struct vector_graph *graph, uint32_t node, int64_t *work)
{
    struct graph_sweep *sweep = &graph->sweep;
    struct node_state state = *node_state(graph, node);
    if (state.kind != NODE_LINKED) return true;
    if (sweep->chain_at == NODE_NONE) sweep->chain_at = node;
    uint32_t *next = &node_facts(graph, sweep->chain_at)->next;
    if (*next != NODE_NONE) {
        if (stays(graph, *next))
            sweep->chain_at = *next;
        else
            *next = node_facts(graph, *next)->next;
        *work -= 10;
        return false;
    }
    sweep->chain_at = NODE_NONE;
    node_state(graph, node)->may_be_unreached = true;
    for (unsigned level = 0; level <= state.level; level++) repair_links(graph, node, level, work);
    if (sweep->highest == NODE_NONE || state.level > node_state(graph, sweep->highest)->level)
        sweep->highest = node;
    return true;
}

/* ---- Freeing. It goes downwards, so that the last slots can go ---- */

static void begin_freeing(struct vector_graph *graph)
{
    if (graph->entry != NODE_NONE && !stays(graph, graph->entry))
        graph->entry = graph->sweep.highest;
    graph->version++;
    graph->sweep.phase = SWEEP_FREEING;
}

static void free_or_relink(struct vector_graph *graph, uint32_t node, int64_t *work)
{
    if (!stays(graph, node)) {
        node_free(graph, node);
        *work -= 2;
        return;
    }
    struct node_state *state = node_state(graph, node);
    struct vector vector;
    if (state->kind != NODE_LINKED) return;
    /* Links to a node prove nothing: they may all come from a cluster that is cut off with it. */
    bool may_be_cut_off = state->may_be_unreached || node_links(graph, node, 0)[0] == NODE_NONE;
    state->may_be_unreached = false;
    *work -= 1;
    if (may_be_cut_off && node_find_vector(graph, node, &vector))
        graph_relink(graph, node, vector, work);
}

/* ---- The phases ---- */

bool graph_is_sweeping(const struct vector_graph *graph)
{
    return graph->sweep.phase != SWEEP_NONE;
}

static void sweep_step(struct vector_graph *graph, int64_t *work)
{
    struct graph_sweep *sweep = &graph->sweep;
    *work -= 1;
    if (sweep->phase == SWEEP_FREEING) {
        if (sweep->node == 0)
            sweep->phase = SWEEP_NONE;
        else
            free_or_relink(graph, --sweep->node, work);
    } else if (sweep->node < graph->slot_count) {
        sweep->node += (sweep->phase == SWEEP_MARKING ? mark : repair)(graph, sweep->node, work);
    } else if (sweep->phase == SWEEP_MARKING) {
        sweep->phase = SWEEP_REPAIRING;
        sweep->node = 0;
    } else {
        begin_freeing(graph);
    }
}

void graph_sweep(struct vector_graph *graph, int64_t *work)
{
    ensure(!graph_is_linking(graph));
    ensure(graph->claims.nodes == NULL);
    if (!graph_is_sweeping(graph))
        graph->sweep = (struct graph_sweep){ .phase = SWEEP_MARKING,
                                             .chain_at = NODE_NONE,
                                             .move_from = graph->node_count,
                                             .highest = NODE_NONE };
    do sweep_step(graph, work);
    while (*work > 0 && graph_is_sweeping(graph) && !graph_is_linking(graph));
}
