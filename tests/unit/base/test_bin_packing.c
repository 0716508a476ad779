/* The search for a packing, against trying every assignment. */
#include "base/bin_packing.h"

#include "base/prng.h"
#include "lib/unit.h"

#define ITEMS_MAX 7
#define BINS_MAX  3

static bool does_fit(const struct bin_packing *packing)
{
    uint64_t loads[BINS_MAX] = { 0 };
    for (size_t i = 0; i < packing->item_count; i++) {
        const struct bin_item *item = &packing->items[i];
        loads[item->bin] += item->size;
        if (loads[item->bin] > packing->rooms[item->bin]) return false;
    }
    return true;
}

static bool can_fit(const struct bin_packing *packing)
{
    for (size_t choices = 0;; choices++) {
        size_t rest = choices;
        for (size_t i = 0; i < packing->item_count; i++, rest /= packing->bin_count)
            packing->items[i].bin = rest % packing->bin_count;
        if (rest > 0) return false;
        if (does_fit(packing)) return true;
    }
}

TEST(a_small_problem_is_solved_exactly)
{
    struct prng prng;
    prng_init(&prng, 1);
    unsigned found_count = 0;
    for (unsigned round = 0; round < 1000; round++) {
        struct bin_item items[ITEMS_MAX];
        uint64_t rooms[BINS_MAX], size = 20;
        struct bin_packing packing = { items, prng_below(&prng, ITEMS_MAX + 1), rooms,
                                       1 + prng_below(&prng, BINS_MAX) };
        for (size_t i = 0; i < BINS_MAX; i++) rooms[i] = prng_below(&prng, 60);
        for (size_t i = 0; i < ITEMS_MAX; i++, size -= prng_below(&prng, 3))
            items[i] = (struct bin_item){ size, prng_below(&prng, packing.bin_count) };
        bool is_found = bin_packing_search(&packing);
        ck_assert(is_found ? does_fit(&packing) : !can_fit(&packing));
        found_count += is_found;
    }
    ck_assert_uint_gt(found_count, 200);
    ck_assert_uint_lt(found_count, 800);
}

TEST(the_larger_items_stay_at_home)
{
    struct bin_item items[] = { { 3, 1 }, { 3, 0 }, { 2, 0 }, { 2, 1 }, { 2, 1 } };
    ck_assert(bin_packing_search(&(struct bin_packing){ items, 5, (uint64_t[]){ 6, 6 }, 2 }));
    for (size_t i = 0; i < 5; i++) ck_assert_uint_eq(items[i].bin, i < 2);
}

/* Even sizes cannot fill odd rooms, but only 2^100 steps would show it. */
TEST(a_hopeless_search_ends)
{
    struct bin_item items[101];
    for (size_t i = 0; i < COUNT_OF(items); i++) items[i] = (struct bin_item){ 2 };
    struct bin_packing packing = { items, COUNT_OF(items), (uint64_t[]){ 101, 101 }, 2 };
    ck_assert(!bin_packing_search(&packing));
}
