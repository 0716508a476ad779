/* Tests how a standby's planner reproduces the slot map of the active cluster. */
#include "base/prng.h"
#include "lib/unit.h"
#include "model.h"

TEST_FIXTURE(NULL, model_end);

static void follow(struct bytes map)
{
    struct shared_items *items = &model.metadata->shared.items;
    shared_items_put(items, SHARED_OPTION, BYTES(SHARED_PAIR), BYTES("standby:"));
    shared_items_put(items, SHARED_OPTION, BYTES(SHARED_PAIR_SLOTS), map);
    struct pair_slots *active = shared_pair_slots_create(items);
    ck_assert_ptr_nonnull(active);
    model_want(active->shard_count, 1);
    memory_free(active);
}

TEST(only_the_slots_that_differ_move_even_if_they_are_pinned)
{
    model_parse("8192 a1 b2, 8192 a3 b4");
    slot_set_fill(&model.metadata->shape.pinned, 0, SLOT_COUNT, true);
    follow(BYTES("10:0,8182:1,8192:0,"));
    plan_destroy(model_settle());
    ck_assert_str_eq(model_text(), "8182 a1 b2, 8202 a3 b4");
    ck_assert_uint_eq(model.slots_moved, 10);
}

TEST(a_standby_without_spares_says_so_and_moves_nothing)
{
    model_parse("16384 a1 b2");
    follow(BYTES("8192:0,8192:1,"));
    struct plan *plan = model_settle();
    ck_assert_str_eq(plan->reason, "needs 2 more nodes");
    ck_assert_uint_eq(model.slots_moved, 0);
    plan_destroy(plan);
}

static const struct {
    const char *before, *reason;
    unsigned shards;
} shortages[] = {
    { "16384 a1 b2 c3, 0 a4", "needs 2 more nodes", 2 },
    { "16384 a1 b2 c3, 0 a4, 0 b5", "needs 1 more node", 2 },
    { "16384 a1 b2 c3", "needs 1 more node to copy again", 1 },
    { "16384 a1 b2 c3 a4!", "needs 1 more node to copy again", 1 },
};

TEST_LOOP(a_new_shard_takes_replicas_as_long_as_each_shard_keeps_one, 0, COUNT_OF(shortages))
{
    model_parse(shortages[_i].before);
    follow(BYTES("8192:0,8192:1,"));
    model_want(2, 2);
    struct plan *plan = model_settle();
    ck_assert_uint_eq(model.slots_moved, shortages[_i].shards == 2 ? 8192 : 0);
    ck_assert_uint_eq(plan->spares, 0);
    ck_assert_str_eq(plan->reason, shortages[_i].reason);
    plan_destroy(plan);
}

static void print_random_map(struct prng *prng, struct buffer *map)
{
    static uint16_t owners[SLOT_COUNT];
    uint64_t shards = 1 + prng_below(prng, 4);
    for (unsigned slot = 0; slot < SLOT_COUNT;) {
        uint16_t owner = (uint16_t)prng_below(prng, shards);
        uint64_t count = prng_chance(prng, 1, 2) ? 1 : prng_below(prng, 9000);
        while (count-- > 0 && slot < SLOT_COUNT) owners[slot++] = owner;
    }
    pair_slots_print(owners, map);
}

TEST_LOOP(any_map_is_reached_even_from_an_unfinished_one, 0, 12)
{
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    model_parse("16384 a1 b2, 0 a3, 0 b4, 0 a5, 0 b6, 0 a7, 0 b8");
    for (int round = 0; round < 6; round++) {
        struct buffer wanted = { 0 }, reached = { 0 };
        print_random_map(&prng, &wanted);
        follow(buffer_bytes(&wanted));
        bool is_interrupted = round % 3 == 1;
        memset(model.moves, 0, sizeof(model.moves));
        struct plan *plan = is_interrupted ? model_plan() : model_settle();
        for (size_t i = 0; i < plan->step_count; i++) model_apply(&plan->steps[i]);
        pair_slots_print(model.metadata->owners, &reached);
        if (!is_interrupted) {
            ck_assert_int_eq(plan->state, SHAPE_OK);
            ck_assert(bytes_equal(buffer_bytes(&wanted), buffer_bytes(&reached)));
        }
        uint8_t most = 0;
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++) most = MAX(most, model.moves[slot]);
        ck_assert_uint_le(most, 1);
        plan_destroy(plan);
        buffer_fini(&wanted);
        buffer_fini(&reached);
    }
}
