/* Intersecting two batches. */
#include "search/index/id_batch.h"

#include <string.h>

/* With fewer ids to seek, it does not pay to see whether the other side has fewer still. */
#define FEW_IDS 16

static void write_places(uint8_t *places, uint32_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) places[i] = (uint8_t)(first + i);
}

void batch_all_places(uint8_t *places)
{
    write_places(places, 0, BATCH_MAX);
}

/* The part of the batch from the id `first` to the id `last`. */
static struct offset_run overlap(const struct index_loops *loops, struct id_batch batch,
                                 uint64_t first, uint64_t last)
{
    return (struct offset_run){ batch.offsets, batch_seek(loops, batch, first),
                                batch_seek(loops, batch, last + 1) };
}

uint32_t batch_intersect(const struct index_loops *loops, struct id_batch a, struct id_batch b,
                         uint8_t *a_places, uint8_t *b_places)
{
    if (b.count == 0) return 0;
    struct offset_run left = overlap(loops, a, batch_id(b, 0), batch_last(b));
    struct offset_run right = { b.offsets, 0, b.count };
    uint32_t count = left.end - left.start, shift = (uint32_t)(a.base - b.base);
    if (count == 0) return 0;
    if (count <= FEW_IDS) return loops->find(left, shift, right, a_places, b_places);

    right = overlap(loops, b, batch_id(a, left.start), batch_id(a, left.end - 1));
    if (right.end - right.start < count)
        return loops->find(right, -shift, left, b_places, a_places);
    /* A term is often asked for the very ids that it has proposed. */
    if (shift != 0 || right.end - right.start > count ||
        memcmp(a.offsets + left.start, b.offsets + right.start, count * sizeof(uint32_t)) != 0)
        return loops->find(left, shift, right, a_places, b_places);
    write_places(a_places, left.start, count);
    write_places(b_places, right.start, count);
    return count;
}
