/* A batch of ids, which is the unit in which postings are decoded and queries are evaluated. */
#ifndef EIR_SEARCH_INDEX_ID_BATCH_H
#define EIR_SEARCH_INDEX_ID_BATCH_H

#include "search/index/loops.h"

/* It is above every id. */
#define ID_END UINT64_MAX

#define BATCH_MAX 128
/* The loops may read so many offsets beyond those of a batch. */
#define BATCH_PADDING 16
#define BATCH_ROOM    (BATCH_MAX + BATCH_PADDING)
/* Offsets are below this, so that vector instructions can compare them as signed numbers. */
#define BATCH_SPAN ((uint64_t)INT32_MAX)

/* The ids rise strictly. A place in a batch fits a byte. */
struct id_batch {
    uint64_t base;
    uint32_t *offsets; /* borrowed */
    uint32_t count;
};

static inline uint64_t batch_id(struct id_batch batch, size_t at)
{
    return batch.base + batch.offsets[at];
}

static inline uint64_t batch_last(struct id_batch batch)
{
    return batch_id(batch, batch.count - 1);
}

/* Returns the place of the first id that is not below `id`, or the count. */
static inline uint32_t batch_seek(const struct index_loops *loops, struct id_batch batch,
                                  uint64_t id)
{
    if (batch.count == 0 || id <= batch_id(batch, 0)) return 0;
    if (id > batch_last(batch)) return batch.count;
    return loops->count_below(batch.offsets, batch.count, (uint32_t)(id - batch.base));
}

/* Keeps the ids at these places, which rise. */
static inline void batch_keep(struct id_batch *batch, const uint8_t *places, uint32_t count)
{
    uint32_t *offsets = batch->offsets;
    if (count < batch->count)
        for (uint32_t i = 0; i < count; i++) offsets[i] = offsets[places[i]];
    batch->count = count;
}

/* Writes the places 0 to BATCH_MAX - 1. */
void batch_all_places(uint8_t *places);
/* Finds the ids that both have. Writes their places in each, and returns their number. */
uint32_t batch_intersect(const struct index_loops *loops, struct id_batch a, struct id_batch b,
                         uint8_t *a_places, uint8_t *b_places);

#endif
