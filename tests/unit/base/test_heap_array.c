/* A heap in an array hands out its items in order, by either way of sinking. */
#include "base/heap_array.h"

#include "base/prng.h"
#include "lib/expect.h"

#define COUNT_MAX 70
#define KEYS      20 /* few, so that many items are equal */

struct item {
    uint8_t key, name[2];
};

static bool is_lower(const void *a, const void *b, void *context)
{
    const struct item *left = a, *right = b;
    return left->key < right->key;
}

static void check_order(size_t count, bool sinks_far)
{
    struct item items[COUNT_MAX];
    size_t counts[KEYS] = { 0 };
    struct heap_array heap = { items, sizeof(*items), 0, is_lower };
    struct prng prng;
    prng_init(&prng, count);
    while (heap.count < count) {
        struct item item = { .key = (uint8_t)prng_below(&prng, KEYS) };
        item.name[1] = item.key;
        counts[item.key]++;
        heap.count++;
        heap_lift(heap, heap.count - 1, &item);
    }
    for (size_t key = 0; key < KEYS; key++) {
        while (counts[key]-- > 0) {
            expect(items[0].key == key);
            expect(items[0].name[1] == key);
            struct item last = items[--heap.count];
            if (sinks_far)
                heap_sink_far(heap, &last);
            else
                heap_sink(heap, 0, &last);
        }
    }
    expect(heap.count == 0);
}

TEST(items_leave_in_order)
{
    for (size_t count = 0; count <= COUNT_MAX; count++) {
        check_order(count, false);
        check_order(count, true);
    }
}

TEST(sinking_counts_its_levels_and_stops_above_an_equal_item)
{
    struct item items[] = { { 0 }, { 1 }, { 5 }, { 2 }, { 3 } };
    const struct heap_array heap = { items, sizeof(*items), COUNT_OF(items), is_lower };
    expect(heap_sink(heap, 0, &(struct item){ 1 }) == 0);
    expect(heap_sink(heap, 0, &(struct item){ 9 }) == 2);
    expect(items[3].key == 9);
}
