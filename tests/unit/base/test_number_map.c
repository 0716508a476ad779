/* Tests the integer hash map: insertions and removals in any order. */
#include "base/ensure.h"
#include "base/number_map.h"
#include "base/prng.h"
#include "lib/unit.h"

#define KEYS 2000

TEST(what_is_put_is_found_and_what_is_removed_is_not)
{
    struct number_map map = { 0 };
    static char values[KEYS];
    bool is_in[KEYS] = { false };
    struct prng prng;
    prng_init(&prng, 5);
    for (unsigned round = 0; round < 50000; round++) {
        uint64_t key = prng_below(&prng, KEYS);
        void *expected = is_in[key] ? &values[key] : NULL;
        ck_assert_ptr_eq(number_map_find(&map, key), expected);
        if (is_in[key])
            number_map_remove(&map, key);
        else
            number_map_put(&map, key, &values[key]);
        is_in[key] = !is_in[key];
    }
    uint32_t count = 0;
    for (uint64_t key = 0; key < KEYS; key++) {
        count += is_in[key];
        ck_assert_ptr_eq(number_map_find(&map, key), is_in[key] ? &values[key] : NULL);
    }
    ck_assert_uint_eq(map.count, count);
    number_map_fini(&map);
}

TEST(an_empty_map_answers)
{
    struct number_map map = { 0 };
    ck_assert_ptr_null(number_map_find(&map, 1));
    number_map_remove(&map, 1);
    number_map_prefetch(&map, 1);
    number_map_fini(&map);
    ck_assert_uint_eq(map.count, 0);
}
