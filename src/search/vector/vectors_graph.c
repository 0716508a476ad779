/* The graph of a vector store: when it is begun, extended, swept and given up.
 *
 * Vectors are linked in the order of their rows, so one id tells which are in the graph. The store
 * does not tell the graph of deaths. Counting them is enough to know when a sweep pays. */
#include "search/vector/vectors_internal.h"

#include "base/ensure.h"
#include "search/vector/graph_file.h"

/* So many vectors, from all over the store, tell where its center is. */
#define SAMPLE_COUNT 256
/* A sweep begins when one in so many nodes is dead, or one in so many slots is free. */
#define DEAD_NODE_SHARE 8
#define FREE_SLOT_SHARE 4
/* With fewer than one in so many nodes alive, a new graph is cheaper and better than a repair. */
#define LIVE_NODE_SHARE 3

enum graph_task {
    TASK_NONE,
    TASK_BEGIN,
    TASK_SAMPLE,
    TASK_LINK,
    TASK_ADD,
    TASK_END_CLAIMS,
    TASK_SWEEP,
    TASK_CLEAR,
};

static struct vector vector_at(const struct vector_store *store,
                               const struct vector_segment *segment, size_t index)
{
    return (struct vector){ segment->elements + index * store->space.size,
                            segment->squares[index] };
}

static bool find_vector(const void *context, struct vector_name name, struct vector *vector)
{
    const struct vector_store *store = context;
    struct vector_segment *segment;
    const struct vector_row *row = vector_store_find_first(store, name.first_id, &segment);
    if (row == NULL || row->death != VECTOR_ALIVE) return false;
    ensure(name.ordinal < row->count);
    *vector = vector_at(store, segment, row->first + name.ordinal);
    return true;
}

/* ---- What is due ---- */

static size_t live_node_count(const struct vector_store *store)
{
    return store->live_count - store->graph.unlinked_count;
}

static bool is_worn_out(const struct vector_store *store)
{
    const struct vector_graph *graph = store->graph.graph;
    if (graph_takes_claims(graph)) return graph_is_foreign(graph);
    return live_node_count(store) * LIVE_NODE_SHARE < graph_stats(graph).node_count ||
           store->live_count == 0;
}

static bool needs_sweep(const struct vector_store *store)
{
    const struct vector_graph *graph = store->graph.graph;
    if (graph_takes_claims(graph)) return false;
    struct graph_stats stats = graph_stats(graph);
    ensure(live_node_count(store) <= stats.node_count);
    return graph_is_sweeping(graph) ||
           (stats.node_count - live_node_count(store)) * DEAD_NODE_SHARE > stats.node_count ||
           (stats.slot_count - stats.node_count) * FREE_SLOT_SHARE > stats.slot_count;
}

static enum graph_task next_task(const struct vector_store *store, struct graph_policy policy)
{
    const struct store_graph *own = &store->graph;
    if (!store->options.is_hnsw) return TASK_NONE;
    if (own->graph == NULL)
        return policy.may_grow && store->live_count >= policy.vectors_min ? TASK_BEGIN : TASK_NONE;
    if (own->is_clearing) return TASK_CLEAR;
    if (graph_is_linking(own->graph)) return TASK_LINK;
    if (is_worn_out(store)) return TASK_CLEAR;
    if (own->sample_count < SAMPLE_COUNT) return TASK_SAMPLE;
    /* Vectors that an AOF has replaced further on would make a good file look foreign. */
    if (graph_takes_claims(own->graph) && !policy.has_all_vectors) return TASK_NONE;
    if (graph_takes_claims(own->graph) && own->unlinked_count == 0) return TASK_END_CLAIMS;

    bool can_add = own->unlinked_count > 0 && (policy.may_grow || graph_takes_claims(own->graph)) &&
                   graph_stats(own->graph).slot_count < SEARCH_GRAPH_NODES_MAX;
    /* Each gets half the work. Unlinked vectors slow every query down, and so do dead nodes. */
    if (needs_sweep(store) && (!can_add || own->sweep_credit >= 0)) return TASK_SWEEP;
    return can_add ? TASK_ADD : TASK_NONE;
}

bool vector_store_has_graph_work(const struct vector_store *store, struct graph_policy policy)
{
    return next_task(store, policy) != TASK_NONE;
}

/* ---- The tasks ---- */

void vector_store_set_graph(struct vector_store *store, struct vector_graph *graph)
{
    ensure(store->graph.graph == NULL);
    graph_set_source(graph, (struct graph_source){ store, find_vector });
    store->graph.graph = graph;
    store->graph.sample_count = graph_takes_claims(graph) ? SAMPLE_COUNT : 0;
}

static void sample(struct vector_store *store, int64_t *work)
{
    uint64_t chance = hash_integer(store->graph.sample_count + 1);
    const struct vector_segment *segment = store->shelves[chance % store->segment_count].segment;
    struct vector vector = vector_at(store, segment, (chance >> 32) % segment->vector_count);
    graph_sample(store->graph.graph, vector, store->graph.sample_count++, work);
}

static void add_next(struct vector_store *store, int64_t *work)
{
    struct store_graph *own = &store->graph;
    struct vector_place place = vector_store_seek(store, own->next.first_id);
    ensure(place.segment < store->segment_count);
    const struct vector_segment *segment = store->shelves[place.segment].segment;
    const struct vector_row *row = &segment->rows[place.row];
    struct vector_name name = { row->first_id,
                                row->first_id == own->next.first_id ? own->next.ordinal : 0 };
    own->next = (struct vector_name){ row->first_id + 1, 0 };
    *work -= 3;
    if (row->death != VECTOR_ALIVE) return;
    if (name.ordinal + 1 < row->count)
        own->next = (struct vector_name){ name.first_id, name.ordinal + 1 };
    own->unlinked_count--;
    own->adding_id = name.first_id;
    graph_add(own->graph, name, vector_at(store, segment, row->first + name.ordinal), work);
    own->cached_count += !graph_is_linking(own->graph);
}

static void clear(struct vector_store *store, int64_t *work)
{
    struct store_graph *own = &store->graph;
    if (!own->is_clearing) {
        struct graph_stats stats = graph_stats(own->graph);
        *own = (struct store_graph){
            .graph = own->graph,
            .is_clearing = true,
            .unlinked_count = store->live_count,
            .generation = own->generation + 1,
            .earlier_change_count = own->earlier_change_count + stats.node_count,
            .search_count = own->search_count,
            .cached_count = own->cached_count,
        };
    }
    if (!graph_clear(own->graph, work)) return;
    own->earlier_change_count += graph_stats(own->graph).change_count;
    graph_destroy(own->graph);
    own->graph = NULL;
    own->is_clearing = false;
}

static void run_task(struct vector_store *store, enum graph_task task, int64_t *work)
{
    struct vector_graph *graph = store->graph.graph;
    switch (task) {
    case TASK_BEGIN: vector_store_set_graph(store, graph_create(&store->options)); break;
    case TASK_SAMPLE: sample(store, work); break;
    case TASK_LINK: graph_link(graph, work); break;
    case TASK_ADD: add_next(store, work); break;
    case TASK_END_CLAIMS: graph_end_claims(graph); break;
    case TASK_SWEEP: graph_sweep(graph, work); break;
    case TASK_CLEAR: clear(store, work); break;
    case TASK_NONE: ensure_unreachable();
    }
}

void vector_store_build(struct vector_store *store, struct graph_policy policy, int64_t *work)
{
    struct store_graph *own = &store->graph;
    for (enum graph_task task; *work > 0 && (task = next_task(store, policy)) != TASK_NONE;) {
        int64_t before = *work;
        bool is_for_sweep = task == TASK_SWEEP || (task == TASK_LINK && own->adding_id == 0);
        run_task(store, task, work);
        if (own->graph == NULL || !graph_is_linking(own->graph)) own->adding_id = 0;
        /* Neither side saves up, so neither has to wait long for the other. */
        if (is_for_sweep)
            own->sweep_credit = MAX(own->sweep_credit, 0) - (before - *work);
        else if (own->sweep_credit < 0 || (own->graph != NULL && graph_is_sweeping(own->graph)))
            own->sweep_credit += before - *work;
    }
}

/* ---- For the rest of the store ---- */

const struct vector_graph *vector_store_graph(const struct vector_store *store)
{
    const struct store_graph *own = &store->graph;
    return own->is_clearing || own->sample_count < SAMPLE_COUNT ? NULL : own->graph;
}

bool vector_store_wants_graph(const struct vector_store *store)
{
    return store->options.is_hnsw && store->graph.graph == NULL;
}

uint64_t vector_store_linked_id(const struct vector_store *store)
{
    const struct store_graph *own = &store->graph;
    if (vector_store_graph(store) == NULL) return 0;
    if (own->adding_id != 0) return own->adding_id - 1;
    return own->unlinked_count == 0 ? store->last_id : MAX(own->next.first_id, 1) - 1;
}

void vector_store_graph_stats_add(const struct vector_store *store, struct graph_totals *totals)
{
    const struct store_graph *own = &store->graph;
    if (!store->options.is_hnsw) return;
    totals->unlinked_count += own->unlinked_count + (own->adding_id != 0);
    totals->search_count += own->search_count;
    totals->cached_count += own->cached_count;
    totals->change_count += own->earlier_change_count;
    if (own->graph == NULL) return;
    struct graph_stats stats = graph_stats(own->graph);
    totals->node_count += stats.node_count;
    totals->change_count += stats.change_count;
    totals->bytes += stats.bytes;
    totals->dead_bytes += stats.claims_bytes;
    totals->dead_bytes +=
        (stats.slot_count - MIN(live_node_count(store), stats.slot_count)) * stats.node_bytes;
}
