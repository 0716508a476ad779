/* Tests which slots the shards of an empty cluster get, so that a backup fits. */
#include "tools/cluster/restore_placement.h"

#include "base/prng.h"
#include "lib/unit.h"

#define SHARDS_MAX 8

static uint64_t rooms[SHARDS_MAX], sizes[SLOT_COUNT];
static uint16_t present[SLOT_COUNT], parts[SLOT_COUNT], owners[SLOT_COUNT];
static struct placement_input input;

/* An even cluster, and a backup without a division of its own. */
static void begin(size_t shard_count, uint64_t room, uint64_t size)
{
    input = (struct placement_input){ shard_count, rooms, sizes, present, parts };
    for (size_t shard = 0; shard < shard_count; shard++) rooms[shard] = room;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        sizes[slot] = size;
        present[slot] = (uint16_t)(slot * shard_count / SLOT_COUNT);
        parts[slot] = PLACEMENT_NO_PART;
    }
}

/* Expects a placement that keeps all promises. Returns the load of the fullest shard. */
static uint64_t expect_fit(void)
{
    ck_assert(placement_find(&input, owners));
    uint64_t most = 0;
    size_t placed = 0;
    for (size_t shard = 0; shard < input.shard_count; shard++) {
        uint64_t load = 0;
        bool keeps_one = false;
        for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
            if (owners[slot] != shard) continue;
            load += sizes[slot];
            keeps_one |= present[slot] == shard;
            placed++;
        }
        ck_assert(keeps_one);
        ck_assert_uint_le(load, rooms[shard]);
        most = MAX(most, load);
    }
    ck_assert_uint_eq(placed, SLOT_COUNT);
    return most;
}

static size_t range_count(void)
{
    size_t count = 1;
    for (size_t slot = 1; slot < SLOT_COUNT; slot++) count += owners[slot] != owners[slot - 1];
    return count;
}

TEST(a_large_tenant_gets_room_and_the_ranges_stay_few)
{
    begin(3, 8000000, 1000);
    sizes[9000] = 6000000;
    ck_assert_uint_le(expect_fit(), (16383000 + 6000000) / 3 + 1000);
    ck_assert_uint_le(range_count(), 10);
}

TEST(shards_are_filled_in_proportion_to_their_rooms)
{
    begin(3, 10000000, 1000);
    rooms[1] = 1000000;
    ck_assert_uint_le(expect_fit(), 16384000 * 10 / 21 + 1000);
}

TEST(nothing_fits_if_one_slot_or_all_are_too_large)
{
    begin(3, 5461000, 1000);
    ck_assert(!placement_find(&input, owners));
    begin(3, 100000000, 1000);
    sizes[7] = 100000001;
    ck_assert(!placement_find(&input, owners));
}

TEST(a_fixed_slot_stays)
{
    begin(2, 100, 0);
    sizes[1] = sizes[2] = 60;
    slot_set_add(&input.fixed, 2);
    expect_fit();
    ck_assert_uint_eq(owners[2], 0);
    slot_set_add(&input.fixed, 1);
    ck_assert(!placement_find(&input, owners));
}

/* Largest first gives 3 + 2 + 2 and 3 + 2. */
TEST(a_search_finds_the_fit_that_largest_first_misses)
{
    begin(2, 6000, 0);
    for (size_t slot = 1; slot <= 5; slot++) sizes[slot] = slot <= 2 ? 3000 : 2000;
    expect_fit();
    rooms[0]--;
    ck_assert(!placement_find(&input, owners));
}

/* The rooms are those of machines that held the backup, in another order. */
TEST_LOOP(the_machines_that_held_a_backup_hold_it_again, 0, 50)
{
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    size_t count = 2 + prng_below(&prng, SHARDS_MAX - 1), shift = prng_below(&prng, count);
    begin(count, 0, 0);
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        sizes[slot] = prng_below(&prng, prng_below(&prng, 1000) == 0 ? 10000000 : 1000);
        parts[slot] = (uint16_t)prng_below(&prng, 1 + prng_below(&prng, count));
        rooms[(parts[slot] + shift) % count] += sizes[slot];
    }
    for (size_t shard = 0; shard < count; shard++) rooms[shard] += 1000;
    expect_fit();
}
