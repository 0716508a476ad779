/* The positions of a query's operands, and the least distances between them. */
#include "search/index/word_distance.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <math.h>

#define OPERAND_SHIFT 48

static_assert(PLACE_MAX >> OPERAND_SHIFT == 0, "a position leaves room for an operand");

void operand_positions_fini(struct operand_positions *positions)
{
    memory_free(positions->items);
    *positions = (struct operand_positions){ 0 };
}

void operand_positions_add(struct operand_positions *positions, uint16_t operand, uint64_t position)
{
    if (positions->count == positions->capacity) {
        if (positions->capacity == OPERAND_POSITIONS_MAX) return;
        positions->capacity = MIN(MAX(2 * positions->capacity, 32), OPERAND_POSITIONS_MAX);
        positions->items = memory_realloc(positions->items, positions->capacity * sizeof(uint64_t));
    }
    positions->items[positions->count++] = (uint64_t)operand << OPERAND_SHIFT | position;
}

/* An insertion sort can stop at any point, and most positions come in order. */
bool operand_positions_sort(struct operand_positions *positions, int64_t *work)
{
    uint64_t *items = positions->items;
    while (positions->sorted_count < positions->count) {
        size_t end = positions->sorted_count++, at = end;
        uint64_t item = items[at];
        for (; at > 0 && items[at - 1] > item; at--) items[at] = items[at - 1];
        items[at] = item;
        *work -= (int64_t)(end - at + 15) / 16;
        if (*work <= 0) return false;
    }
    return true;
}

/* The positions of one operand are those from `a` to `middle`, and the next one's end at `end`. */
static uint64_t least_distance(const uint64_t *a, const uint64_t *middle, const uint64_t *end)
{
    uint64_t least = UINT64_MAX;
    for (const uint64_t *b = middle; a < middle && b < end;) {
        uint64_t left = *a & PLACE_MAX, right = *b & PLACE_MAX;
        least = MIN(least, left < right ? right - left : left - right);
        if (left < right)
            a++;
        else
            b++;
    }
    return least;
}

double operand_positions_distance(const struct operand_positions *positions, int64_t *work)
{
    const uint64_t *items = positions->items;
    size_t count = positions->count;
    ensure(positions->sorted_count == count);
    *work -= (int64_t)count / 8;
    double sum = 0;
    for (size_t before = 0, start = 0, end = 0; start < count; before = start, start = end) {
        while (end < count && (items[end] ^ items[start]) >> OPERAND_SHIFT == 0) end++;
        if (start == 0) continue;
        double distance = (double)least_distance(items + before, items + start, items + end);
        sum += distance * distance;
    }
    return (double)(uint64_t)sqrt(sum);
}
