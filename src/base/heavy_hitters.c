/* The summary of Misra and Gries with weights, as in Anderson et al., "A high-performance algorithm
 * for identifying frequent items in data streams" (2017). When all counters are taken, those up to
 * the median of a sample are dropped, so an addition costs O(1) on average.
 *
 * Difference: the counters that stay are not lowered. Instead the summary's error rises, and a new
 * counter starts from it. So the sums of a name that was never dropped are exact. */
#include "base/heavy_hitters.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <stdlib.h>

#define MEDIAN_SAMPLES 31u

void heavy_hitters_fini(struct heavy_hitters *summary)
{
    for (uint32_t i = 0; i < summary->count; i++) memory_free(summary->items[i]);
    memory_free((void *)summary->items);
    number_map_fini(&summary->by_id);
    *summary = (struct heavy_hitters){ .capacity = summary->capacity };
}

static uint64_t upper_bound(const struct heavy_hitter *item)
{
    return item->error + item->weight;
}

static uint64_t sample_median(const struct heavy_hitters *summary)
{
    uint64_t sorted[MEDIAN_SAMPLES] = { 0 };
    for (size_t i = 0; i < MEDIAN_SAMPLES; i++) {
        uint64_t bound = upper_bound(summary->items[i * summary->count / MEDIAN_SAMPLES]);
        size_t at = i;
        for (; at > 0 && sorted[at - 1] > bound; at--) sorted[at] = sorted[at - 1];
        sorted[at] = bound;
    }
    return sorted[MEDIAN_SAMPLES / 2];
}

static void drop_lighter_half(struct heavy_hitters *summary)
{
    uint64_t median = sample_median(summary);
    ensure(median >= summary->error);
    summary->error = median;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < summary->count; i++) {
        struct heavy_hitter *item = summary->items[i];
        if (upper_bound(item) > median) {
            summary->items[kept++] = item;
            continue;
        }
        number_map_remove(&summary->by_id, item->id);
        memory_free(item);
    }
    summary->count = kept;
}

static struct heavy_hitter *add_counter(struct heavy_hitters *summary, uint64_t id,
                                        const struct weighted_name *added)
{
    ensure(summary->capacity > 0);
    if (summary->items == NULL)
        summary->items = (struct heavy_hitter **)memory_alloc(summary->capacity * sizeof(void *));
    if (summary->count == summary->capacity) drop_lighter_half(summary);
    ensure(summary->count < summary->capacity);
    struct heavy_hitter *item = memory_alloc(sizeof(*item) + added->name.size);
    *item = (struct heavy_hitter){
        .id = id, .error = summary->error, .db = added->db, .name_size = (uint32_t)added->name.size
    };
    if (added->name.size > 0) memcpy(item->name, added->name.data, added->name.size);
    summary->items[summary->count++] = item;
    number_map_put(&summary->by_id, id, item);
    return item;
}

void heavy_hitters_add(struct heavy_hitters *summary, const struct weighted_name *added)
{
    uint64_t id = added->hash + added->db * 0x9e3779b97f4a7c15u;
    struct heavy_hitter *item = number_map_find(&summary->by_id, id);
    if (item == NULL) item = add_counter(summary, id, added);
    item->weight += added->weight;
    item->marked_weight += added->is_marked ? added->weight : 0;
    item->count++;
}

static int by_weight(const void *a, const void *b)
{
    const struct heavy_hitter *left = *(struct heavy_hitter *const *)a,
                              *right = *(struct heavy_hitter *const *)b;
    if (left->weight != right->weight) return left->weight > right->weight ? -1 : 1;
    return bytes_compare(bytes_of(left->name, left->name_size),
                         bytes_of(right->name, right->name_size));
}

void heavy_hitters_sort(struct heavy_hitters *summary)
{
    if (summary->count > 1)
        qsort((void *)summary->items, summary->count, sizeof(void *), by_weight);
}
