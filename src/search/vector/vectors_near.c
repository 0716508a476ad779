/* What a scan can ask of its store's graph: the candidates for the nearest documents, and for those
 * within a radius. The scan measures each of them exactly, so a graph can only leave one out. */
#include "search/vector/vectors_internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>
#include <stdlib.h>

/* What it costs to come to a vector, in bytes read: in the order of the store, or by its id. */
#define COST_IN_ORDER 192
#define COST_BY_ID    1024
/* The first search for a radius is at least this wide. */
#define RANGE_WIDTH_MIN 32
/* Tight groups that lie far apart give a search no direction, and a few of them fill its beam. It
 * can then miss the right group as a whole: with 30 vectors in each, one search in 140 did at a
 * width of 64, one in 1,600 at 256, and none of 18,000 at 512. So by default, only a search of this
 * width is believed that a radius is empty. */
#define EMPTY_RANGE_WIDTH 1024

static const struct vector_graph *graph_of(const struct vector_scan *scan)
{
    const struct vector_store *store = scan->store;
    /* A later graph has other vectors than `linked_id` says. */
    bool is_same = scan->linked_id != 0 && scan->generation == store->graph.generation;
    return is_same ? vector_store_graph(store) : NULL;
}

uint64_t vector_scan_linked_id(const struct vector_scan *scan)
{
    return scan->linked_id;
}

double vector_scan_live_share(const struct vector_scan *scan)
{
    const struct vector_graph *graph = graph_of(scan);
    if (graph == NULL) return 0;
    size_t live_count = scan->store->live_count - scan->store->graph.unlinked_count;
    return (double)live_count / (double)MAX(graph_stats(graph).node_count, (size_t)1);
}

/* A search misses mostly the last of what it keeps, so it keeps more than is wanted. That margin
 * was fitted to 1,250 to 20,000 embeddings, on which it doubles with sixteen times the vectors. For
 * 10 of 20,000 the width is 61, and for 100 it is 171; of a million, 146 and 290. */
double vector_scan_default_width(const struct vector_scan *scan, double count)
{
    const struct vector_store *store = scan->store;
    double linked_count = (double)(store->live_count - store->graph.unlinked_count);
    return count + sqrt(sqrt(linked_count)) * (14 + sqrt(count)) / 4;
}

bool vector_scan_can_search(const struct vector_scan *scan, size_t width)
{
    return graph_of(scan) != NULL && width <= SEARCH_GRAPH_WIDTH_MAX;
}

bool vector_scan_should_search(const struct vector_scan *scan, size_t width, double share)
{
    if (!vector_scan_can_search(scan, width)) return false;
    const struct vector_store *store = scan->store;
    double count = share * (double)(store->live_count - store->graph.unlinked_count);
    double each = (double)(store->space.size + (share >= 1 ? COST_IN_ORDER : COST_BY_ID));
    return (double)graph_search_cost(graph_of(scan), width) < count * each;
}

/* ---- One search ---- */

void vector_scan_end_search(struct vector_scan *scan)
{
    graph_search_destroy(scan->search);
    memory_free(scan->hits);
    scan->search = NULL;
    scan->hits = NULL;
    scan->hit_count = 0;
}

bool vector_scan_search(struct vector_scan *scan, size_t width, int64_t *work)
{
    const struct vector_graph *graph = graph_of(scan);
    if (graph == NULL || scan->search == NULL) vector_scan_end_search(scan);
    if (graph == NULL) return true;
    if (scan->search == NULL) {
        scan->store->graph.search_count++;
        scan->search = graph_search_create(graph, scan->query, width, work);
    }
    if (!graph_search_step(scan->search, work)) return false;
    scan->hits = memory_alloc(width * sizeof(*scan->hits));
    scan->hit_count = graph_search_take(scan->search, scan->hits, work);
    graph_search_destroy(scan->search);
    scan->search = NULL;
    return true;
}

size_t vector_scan_candidate_count(const struct vector_scan *scan)
{
    return scan->hit_count;
}

double vector_scan_candidate_min(const struct vector_scan *scan, size_t index)
{
    return scan->hits[index].distance_min;
}

uint64_t vector_scan_candidate_id(const struct vector_scan *scan, size_t index, int64_t *work)
{
    ensure(index < scan->hit_count);
    *work -= 10;
    uint64_t first_id = scan->hits[index].name.first_id;
    if (first_id == 0 || first_id > scan->linked_id) return 0;
    struct vector_segment *segment;
    const struct vector_row *row = vector_store_find_first(scan->store, first_id, &segment);
    return row != NULL && vector_scan_sees(scan, row) ? row->id : 0;
}

void vector_scan_skip_linked(struct vector_scan *scan)
{
    scan->cursor = scan->linked_id + 1;
}

/* ---- A radius ---- */

static int compare_ids(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

/* A search is reliable only for the nearer half of what it finds. */
static bool has_passed(const struct vector_scan *scan, double bound)
{
    size_t width = scan->range.width;
    return scan->hits != NULL && scan->hit_count == width &&
           scan->hits[width / 2].distance_min > bound;
}

/* Returns the width of the next search, or 0 if the last one is enough. */
static size_t next_width(const struct vector_scan *scan, struct vector_radius radius)
{
    size_t width = scan->range.width;
    if (!has_passed(scan, radius.radius * (1 + radius.epsilon))) return width * VECTOR_WIDTH_FACTOR;
    bool is_empty = scan->hits[0].distance_min > radius.radius;
    return is_empty && radius.width == 0 && width < EMPTY_RANGE_WIDTH ? EMPTY_RANGE_WIDTH : 0;
}

static bool list_candidates(struct vector_scan *scan, double radius, int64_t *work)
{
    struct scan_range *range = &scan->range;
    while (range->hit_at < scan->hit_count) {
        size_t at = range->hit_at++;
        if (scan->hits[at].distance_min > radius) continue;
        uint64_t id = vector_scan_candidate_id(scan, at, work);
        if (id != 0) range->ids[range->count++] = id;
        if (*work <= 0) return false;
    }
    qsort(range->ids, range->count, sizeof(*range->ids), compare_ids);
    *work -= 5 * (int64_t)range->count;
    return true;
}

bool vector_scan_narrow(struct vector_scan *scan, struct vector_radius radius, double share,
                        int64_t *work)
{
    struct scan_range *range = &scan->range;
    if (range->is_decided) return true;
    if (range->width == 0) {
        size_t usual = (size_t)vector_scan_default_width(scan, RANGE_WIDTH_MIN / 2.0);
        range->width = MAX(radius.width != 0 ? radius.width : usual, RANGE_WIDTH_MIN);
    }
    while (range->ids == NULL) {
        if (scan->search == NULL && !vector_scan_should_search(scan, range->width, share)) break;
        if (!vector_scan_search(scan, range->width, work)) return false;
        size_t width = next_width(scan, radius);
        if (width == 0)
            range->ids = memory_alloc(range->width * sizeof(*range->ids));
        else
            range->width = width;
    }
    if (range->ids != NULL && !list_candidates(scan, radius.radius, work)) return false;
    vector_scan_end_search(scan);
    range->is_decided = true;
    return true;
}

uint64_t vector_scan_seek(const struct vector_scan *scan, uint64_t id)
{
    const struct scan_range *range = &scan->range;
    if (range->ids == NULL || id > scan->linked_id) return id;
    size_t low = 0, high = range->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (range->ids[middle] < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < range->count ? MIN(range->ids[low], scan->linked_id + 1) : scan->linked_id + 1;
}
