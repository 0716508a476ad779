/* The exact scan of a vector store. Between calls a scan holds no place, only ids and a time of the
 * store's clock, so it neither hinders a merge nor is harmed by one. */
#include "search/vector/vectors_internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

#define LINE_SIZE 64
/* The sums at the end of each vector interrupt the processor's own reading ahead, which costs a
 * quarter of the speed. Prefetching this far ahead covers the latency of main memory. */
#define PREFETCH_DISTANCE (6 * KIB)
/* Of a vector that is found by its id, so much is fetched ahead. The processor follows up. */
#define PREFETCH_START_SIZE (2 * KIB)

struct vector_scan *vector_scan_create(struct vector_store *store, struct bytes query)
{
    ensure(query.size == store->space.size);
    /* The query is read once for each vector, so its copy begins at a cache line. */
    struct vector_scan *scan = memory_alloc(sizeof(*scan) + LINE_SIZE + query.size);
    char *copy = (char *)(scan + 1);
    copy = memcpy(copy + -(uintptr_t)copy % LINE_SIZE, query.data, query.size);
    *scan = (struct vector_scan){
        .store = store,
        .query = { .elements = copy, .square = vector_square(&store->space, copy) },
        .last_id = store->last_id,
        .clock = store->clock,
        .cursor = 1,
        .linked_id = vector_store_linked_id(store),
        .generation = store->graph.generation,
    };
    list_append(&store->scans, &scan->link);
    return scan;
}

void vector_scan_destroy(struct vector_scan *scan)
{
    if (scan == NULL) return;
    vector_scan_end_search(scan);
    memory_free(scan->range.ids);
    list_remove(&scan->link);
    memory_free(scan);
}

static double nearest(const struct vector_scan *scan, const struct vector_segment *segment,
                      const struct vector_row *row, int64_t *work)
{
    const struct vector_space *space = &scan->store->space;
    double least = INFINITY;
    for (size_t i = row->first; i < row->first + row->count; i++) {
        struct vector vector = { segment->elements + i * space->size, segment->squares[i] };
        double distance = vector_distance(space, scan->query, vector, work);
        least = MIN(least, distance);
    }
    return least;
}

struct found_row {
    struct vector_segment *segment;
    const struct vector_row *row; /* NULL: the scan sees none */
};

static struct found_row find_row(const struct vector_scan *scan, uint64_t id, int64_t *work)
{
    struct found_row found;
    found.row = vector_store_find(scan->store, id, &found.segment);
    *work -= 5;
    return found.row != NULL && vector_scan_sees(scan, found.row) ? found : (struct found_row){ 0 };
}

bool vector_scan_distance(struct vector_scan *scan, uint64_t id, double *distance, int64_t *work)
{
    struct found_row found = find_row(scan, id, work);
    if (found.row != NULL) *distance = nearest(scan, found.segment, found.row, work);
    return found.row != NULL;
}

/* It is inlined, because gcc drops a call of a function that only prefetches. */
static inline __attribute__((always_inline)) void prefetch_row(struct found_row found, size_t size)
{
    if (found.row == NULL) return;
    __builtin_prefetch(&found.segment->squares[found.row->first]);
    for (size_t at = 0; at < MIN(size, PREFETCH_START_SIZE); at += LINE_SIZE)
        __builtin_prefetch(found.segment->elements + found.row->first * size + at);
}

size_t vector_scan_measure(struct vector_scan *scan, struct vector_hit *hits, size_t count,
                           int64_t *work)
{
    ensure(count > 0 && count <= VECTOR_BATCH_MAX);
    struct found_row found[VECTOR_BATCH_MAX];
    size_t size = scan->store->space.size, taken = 0, total_size = 0;
    do {
        found[taken] = find_row(scan, hits[taken].id, work);
        if (found[taken].row != NULL) total_size += found[taken].row->count * size;
    } while (++taken < count && (int64_t)(total_size / VECTOR_READ_BYTES_PER_WORK) < *work);

    size_t lead = PREFETCH_DISTANCE / MIN(size, PREFETCH_START_SIZE);
    for (size_t i = 0; i < MIN(lead, taken); i++) prefetch_row(found[i], size);
    for (size_t i = 0; i < taken; i++) {
        if (i + lead < taken) prefetch_row(found[i + lead], size);
        hits[i].distance =
            found[i].row != NULL ? nearest(scan, found[i].segment, found[i].row, work) : NAN;
    }
    return taken;
}

bool vector_scan_is_done(const struct vector_scan *scan)
{
    return scan->cursor > scan->last_id;
}

static inline __attribute__((always_inline)) void prefetch_after(
    const struct vector_segment *segment, const struct vector_row *row, size_t size)
{
    size_t start = row->first * size + MAX(size, PREFETCH_DISTANCE);
    size_t end = MIN(start + MIN(size, PREFETCH_DISTANCE), segment->vector_count * size);
    for (size_t at = start; at < end; at += LINE_SIZE) __builtin_prefetch(segment->elements + at);
}

size_t vector_scan_next(struct vector_scan *scan, struct vector_hit *hits, size_t capacity,
                        int64_t *work)
{
    ensure(capacity > 0);
    const struct vector_store *store = scan->store;
    struct vector_place place = vector_store_seek(store, scan->cursor);
    size_t count = 0;
    while (!vector_scan_is_done(scan)) {
        if (place.segment == store->segment_count) {
            scan->cursor = scan->last_id + 1;
            break;
        }
        const struct vector_segment *segment = store->shelves[place.segment].segment;
        const struct vector_row *row = &segment->rows[place.row];
        *work -= 1;
        if (vector_scan_sees(scan, row)) {
            prefetch_after(segment, row, store->space.size);
            hits[count++] = (struct vector_hit){ row->id, nearest(scan, segment, row, work) };
        }
        scan->cursor = row->first_id + 1;
        if (++place.row == segment->row_count)
            place = (struct vector_place){ .segment = place.segment + 1 };
        if (count == capacity || *work <= 0) break;
    }
    return count;
}
