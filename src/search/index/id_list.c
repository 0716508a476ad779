/* Sorting and reading a list of ids. */
#include "search/index/id_list.h"

#include <string.h>

/* The counters of a digit stay in the first cache. A short list has fewer, since each pass has to
 * clear and sum them. */
#define DIGIT_BITS_MAX 11
#define DIGIT_BITS_MIN 4
#define IDS_IN_A_STEP  256
/* Clearing and reading this many words of a bitmap costs as much as sorting one id. */
#define WORDS_PER_ID_MAX 16
#define WORDS_IN_A_STEP  1024
#define WORDS_IN_A_SEEK  16

static unsigned bit_count(uint64_t value)
{
    return value == 0 ? 0 : 64 - (unsigned)__builtin_clzll(value);
}

static unsigned widest_digit(size_t count)
{
    return MIN(MAX(bit_count(count), DIGIT_BITS_MIN), DIGIT_BITS_MAX);
}

static uint64_t span_of(struct id_bounds bounds)
{
    return bounds.first > bounds.last ? 0 : bounds.last - bounds.first + 1;
}

static size_t word_count(struct id_bounds bounds)
{
    return span_of(bounds) / 64 + 1;
}

bool id_list_is_dense(struct id_bounds bounds)
{
    return span_of(bounds) / 64 <= bounds.count * WORDS_PER_ID_MAX;
}

size_t id_list_room_size(struct id_bounds bounds)
{
    if (id_list_is_dense(bounds)) return word_count(bounds) * sizeof(uint64_t);
    return 2 * bounds.count * sizeof(uint64_t) + (sizeof(size_t) << widest_digit(bounds.count));
}

void id_list_init(struct id_list *list, struct id_bounds bounds, void *room)
{
    *list = (struct id_list){ .bounds = bounds };
    if (id_list_is_dense(bounds)) {
        list->bitmap = (struct id_bitmap){ room, bounds.first, span_of(bounds) };
        return;
    }
    list->ids = room;
    list->spare = list->ids + bounds.count;
    list->starts = (size_t *)(list->spare + bounds.count);
}

bool id_list_prepare(struct id_list *list, int64_t *work)
{
    size_t end = list->bitmap.words == NULL ? 0 : word_count(list->bounds);
    while (list->at < end) {
        size_t count = MIN(end - list->at, WORDS_IN_A_STEP);
        memset(list->bitmap.words + list->at, 0, count * sizeof(uint64_t));
        list->at += count;
        *work -= 1 + (int64_t)count / 32;
        if (*work <= 0) break;
    }
    return list->at >= end;
}

void id_list_add_batch(struct id_list *list, struct id_batch batch)
{
    /* The compiler can keep a copy in registers, whatever is written to the list's room. */
    struct id_list copy = *list;
    for (uint32_t i = 0; i < batch.count; i++) id_list_add(&copy, batch_id(batch, i));
    list->count = copy.count;
}

/* Counts the digits of some ids, or moves them to their places. */
static void pass_over(struct id_list *list, size_t end)
{
    const uint64_t *ids = list->ids, min = list->bounds.first,
                   mask = ((uint64_t)1 << list->digit_bits) - 1;
    uint64_t *spare = list->spare;
    size_t *starts = list->starts;
    unsigned shift = list->shift;
    if (list->has_counted)
        for (size_t i = list->at; i < end; i++)
            spare[starts[(ids[i] - min) >> shift & mask]++] = ids[i];
    else
        for (size_t i = list->at; i < end; i++) starts[(ids[i] - min) >> shift & mask]++;
    list->at = end;
}

static void finish_pass(struct id_list *list)
{
    if (list->has_counted) {
        uint64_t *sorted = list->spare;
        list->spare = list->ids;
        list->ids = sorted;
        list->shift += list->digit_bits;
    } else {
        for (size_t digit = 0, sum = 0; digit < (size_t)1 << list->digit_bits; digit++) {
            size_t count = list->starts[digit];
            list->starts[digit] = sum;
            sum += count;
        }
    }
    list->has_counted = !list->has_counted;
    list->at = 0;
}

bool id_list_sort(struct id_list *list, int64_t *work)
{
    if (list->count <= 1) return true;
    unsigned bits = bit_count(span_of(list->bounds));
    ensure(bits > 0); /* ids outside the bounds were left out */
    if (list->digit_bits == 0) {
        unsigned widest = widest_digit(list->count), pass_count = 1 + (bits - 1) / widest;
        list->digit_bits = (bits + pass_count - 1) / pass_count;
    }
    do {
        if (list->at == 0 && !list->has_counted)
            memset(list->starts, 0, sizeof(size_t) << list->digit_bits);
        size_t count = MIN(list->count - list->at, IDS_IN_A_STEP);
        pass_over(list, list->at + count);
        *work -= 1 + (int64_t)count / 4;
        if (list->at == list->count) finish_pass(list);
    } while (*work > 0 && list->shift < bits);
    return list->shift >= bits;
}

static uint64_t seek_bit(const struct id_bitmap *bitmap, uint64_t id)
{
    uint64_t offset = id < bitmap->first ? 0 : id - bitmap->first;
    for (unsigned i = 0; i < WORDS_IN_A_SEEK; i++, offset = (offset | 63) + 1) {
        if (offset >= bitmap->count) return ID_END;
        uint64_t bits = bitmap->words[offset / 64] >> offset % 64;
        if (bits != 0) return bitmap->first + offset + (unsigned)__builtin_ctzll(bits);
    }
    return bitmap->first + offset;
}

uint64_t id_list_seek(struct id_list *list, uint64_t id)
{
    if (list->bitmap.words != NULL) return seek_bit(&list->bitmap, id);
    /* The sought id is usually near, so the steps double until they pass it, and then halve. */
    size_t at = list->at, step = 1;
    for (; at + step <= list->count && list->ids[at + step - 1] < id; step *= 2) at += step;
    while ((step /= 2) > 0)
        if (at + step <= list->count && list->ids[at + step - 1] < id) at += step;
    list->at = at;
    return at == list->count ? ID_END : list->ids[at];
}

uint32_t id_list_keep(struct id_list *list, struct id_batch batch, uint8_t *places)
{
    const struct id_bitmap bitmap = list->bitmap;
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch.count; i++) {
        uint64_t id = batch_id(batch, i), offset = id - bitmap.first;
        places[count] = (uint8_t)i;
        if (bitmap.words == NULL)
            count += id_list_seek(list, id) == id;
        else if (offset < bitmap.count)
            count += bitmap.words[offset / 64] >> offset % 64 & 1;
    }
    return count;
}

static uint64_t read_bitmap(const struct id_bitmap *bitmap, const struct index_loops *loops,
                            uint64_t from, struct id_batch *batch, int64_t *work)
{
    uint64_t offset = from < bitmap->first ? 0 : from - bitmap->first;
    if (offset >= bitmap->count) return ID_END;
    uint64_t first = offset / 64, left = (bitmap->count + 63) / 64 - first;
    struct bit_run run = { bitmap->words + first, (uint32_t)MIN(left, (uint64_t)WORDS_IN_A_STEP),
                           offset % 64 };
    batch->base = bitmap->first + 64 * first;
    batch->count = loops->list_bits(&run, batch->offsets, BATCH_MAX);
    *work -= 2 + run.count / 16 + batch->count / 8;
    return batch->base + 64 * (uint64_t)run.count;
}

uint64_t id_list_read(const struct id_list *list, const struct index_loops *loops, uint64_t from,
                      struct id_batch *batch, int64_t *work)
{
    batch->count = 0;
    if (list->bitmap.words != NULL) return read_bitmap(&list->bitmap, loops, from, batch, work);
    size_t at = 0;
    for (size_t end = list->count; at < end;) {
        size_t middle = at + (end - at) / 2;
        if (list->ids[middle] < from)
            at = middle + 1;
        else
            end = middle;
    }
    if (at == list->count) return ID_END;
    batch->base = list->ids[at];
    size_t end = MIN(list->count, at + BATCH_MAX);
    for (uint64_t before = 0; at < end && list->ids[at] - batch->base < BATCH_SPAN; at++) {
        batch->offsets[batch->count] = (uint32_t)(list->ids[at] - batch->base);
        batch->count += list->ids[at] != before;
        before = list->ids[at];
    }
    *work -= 5 + batch->count / 8;
    return at == list->count ? ID_END : batch_last(*batch) + 1;
}
