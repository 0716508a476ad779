/* The summary of heavy hitters, against exact sums. */
#include "base/hash.h"
#include "base/heavy_hitters.h"
#include "base/memory.h"
#include "base/prng.h"
#include "lib/unit.h"

static void add(struct heavy_hitters *summary, uint32_t number, uint64_t weight)
{
    struct weighted_name added = { .hash = hash_integer(number),
                                   .name = bytes_of(&number, sizeof(number)),
                                   .weight = weight,
                                   .is_marked = weight % 2 };
    heavy_hitters_add(summary, &added);
}

static uint32_t number_of(const struct heavy_hitter *item)
{
    uint32_t number;
    memcpy(&number, item->name, sizeof(number));
    return number;
}

TEST(few_names_are_counted_exactly)
{
    struct heavy_hitters summary = { .capacity = 2 };
    add(&summary, 7, 10);
    add(&summary, 8, 12);
    add(&summary, 7, 5);
    heavy_hitters_sort(&summary);
    ck_assert_uint_eq(summary.error, 0);
    ck_assert_uint_eq(number_of(summary.items[0]), 7);
    ck_assert_uint_eq(summary.items[0]->weight, 15);
    ck_assert_uint_eq(summary.items[0]->marked_weight, 5);
    ck_assert_uint_eq(summary.items[0]->count, 2);
    ck_assert_uint_eq(summary.items[1]->weight, 12);
    heavy_hitters_fini(&summary);
}

#define NAMES 100000

/* The heavy name comes throughout, or only at the end, or only at the start. */
TEST_LOOP(the_error_bounds_every_name_and_is_small, 0, 3)
{
    uint64_t *exact = memory_alloc_zero(NAMES * sizeof(*exact)), total = 0;
    struct heavy_hitters summary = { .capacity = 256 };
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = 0; i < 300000; i++) {
        bool is_heavy = _i == 0 ? i % 20 == 0 : _i == 1 ? i >= 285000 : i < 15000;
        uint32_t number = is_heavy ? 0 : (uint32_t)prng_between(&prng, 1, NAMES - 1);
        uint64_t weight = (uint64_t)prng_between(&prng, 1, 100);
        add(&summary, number, weight);
        exact[number] += weight;
        total += weight;
    }
    ck_assert_uint_le(summary.count, 256);
    ck_assert_uint_gt(summary.error, 0);
    ck_assert_uint_le(summary.error, total * 5 / 2 / 256);
    heavy_hitters_sort(&summary);
    ck_assert_uint_eq(number_of(summary.items[0]), 0);
    for (uint32_t i = 0; i < summary.count; i++) {
        ck_assert_uint_le(summary.items[i]->weight, exact[number_of(summary.items[i])]);
        exact[number_of(summary.items[i])] -= summary.items[i]->weight;
    }
    uint64_t lack = 0;
    for (size_t i = 0; i < NAMES; i++) lack = MAX(lack, exact[i]);
    ck_assert_uint_le(lack, summary.error);
    heavy_hitters_fini(&summary);
    memory_free(exact);
}
