/* The exact scan of a vector store. Between calls a scan holds no place, only ids and a time of the
 * store's clock, so it neither hinders a merge nor is harmed by one. */
#include "search/vectors_internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

struct vector_scan *vector_scan_create(struct vector_store *store, struct bytes query)
{
    ensure(query.size == store->space.size);
    struct vector_scan *scan = memory_alloc(sizeof(*scan));
    *scan = (struct vector_scan){
        .store = store,
        .query = { .elements = query.data, .square = vector_square(&store->space, query.data) },
        .last_id = store->last_id,
        .clock = store->clock,
        .cursor = 1,
    };
    list_append(&store->scans, &scan->link);
    return scan;
}

void vector_scan_destroy(struct vector_scan *scan)
{
    if (scan == NULL) return;
    list_remove(&scan->link);
    memory_free(scan);
}

static bool sees(const struct vector_scan *scan, const struct vector_row *row)
{
    return row->id <= scan->last_id && row->death > scan->clock;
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

bool vector_scan_distance(struct vector_scan *scan, uint64_t id, double *distance, int64_t *work)
{
    *work -= 5;
    struct vector_segment *segment;
    const struct vector_row *row = vector_store_find(scan->store, id, &segment);
    if (row == NULL || !sees(scan, row)) return false;
    *distance = nearest(scan, segment, row, work);
    return true;
}

bool vector_scan_is_done(const struct vector_scan *scan)
{
    return scan->cursor > scan->last_id;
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
        if (sees(scan, row))
            hits[count++] = (struct vector_hit){ row->id, nearest(scan, segment, row, work) };
        else
            *work -= 1;
        scan->cursor = row->first_id + 1;
        if (++place.row == segment->row_count)
            place = (struct vector_place){ .segment = place.segment + 1 };
        if (count == capacity || *work <= 0) break;
    }
    return count;
}

void vector_scan_rewind(struct vector_scan *scan)
{
    scan->cursor = 1;
}
