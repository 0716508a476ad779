/* Sorting and reading a list of ids. */
#include "search/id_list.h"

#include "base/ensure.h"
#include <string.h>

/* The counters of a digit stay in the first cache. A short list has fewer, since each pass has to
 * clear and sum them. */
#define DIGIT_BITS_MAX 11
#define DIGIT_BITS_MIN 4
#define IDS_IN_A_STEP  256

static unsigned bit_count(uint64_t value)
{
    return value == 0 ? 0 : 64 - (unsigned)__builtin_clzll(value);
}

static unsigned widest_digit(size_t count)
{
    return MIN(MAX(bit_count(count), DIGIT_BITS_MIN), DIGIT_BITS_MAX);
}

size_t id_list_room_size(size_t capacity)
{
    return 2 * capacity * sizeof(uint64_t) + (sizeof(size_t) << widest_digit(capacity));
}

void id_list_init(struct id_list *list, size_t capacity, void *room)
{
    uint64_t *ids = room;
    *list = (struct id_list){ .ids = ids,
                              .spare = ids + capacity,
                              .starts = (size_t *)(ids + 2 * capacity),
                              .capacity = capacity,
                              .min = ID_END };
}

void id_list_add(struct id_list *list, uint64_t id)
{
    ensure(list->count < list->capacity);
    list->ids[list->count++] = id;
    list->min = MIN(list->min, id);
    list->max = MAX(list->max, id);
}

/* Counts the digits of some ids, or moves them to their places. */
static void pass_over(struct id_list *list, size_t end)
{
    const uint64_t *ids = list->ids, min = list->min, mask = ((uint64_t)1 << list->digit_bits) - 1;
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
    if (list->count == 0 || list->min == list->max) return true;
    unsigned bits = bit_count(list->max - list->min);
    if (list->digit_bits == 0) {
        unsigned widest = widest_digit(list->count), pass_count = (bits + widest - 1) / widest;
        list->digit_bits = (bits + pass_count - 1) / pass_count;
    }
    do {
        if (list->at == 0 && !list->has_counted)
            memset(list->starts, 0, sizeof(size_t) << list->digit_bits);
        size_t count = MIN(list->count - list->at, IDS_IN_A_STEP);
        pass_over(list, list->at + count);
        *work -= 1 + (int64_t)count / 4;
        if (list->at == list->count) finish_pass(list);
    } while (list->shift<bits && * work> 0);
    return list->shift >= bits;
}

uint64_t id_list_seek(struct id_list *list, uint64_t id)
{
    /* The sought id is usually near, so the steps double until they pass it, and then halve. */
    size_t at = list->at, step = 1;
    for (; at + step <= list->count && list->ids[at + step - 1] < id; step *= 2) at += step;
    while ((step /= 2) > 0)
        if (at + step <= list->count && list->ids[at + step - 1] < id) at += step;
    list->at = at;
    return at == list->count ? ID_END : list->ids[at];
}
