/* Tests how the planner spreads primaries over hosts. In a node's name, such as a1, the letter
 * gives both its zone and its host. */
#include "base/prng.h"
#include "lib/unit.h"
#include "model.h"

TEST_FIXTURE(NULL, model_end);

#define CROWDED "8192 a1 b2, 8192 a3 b4"

static void want_rebalancing(unsigned replicas)
{
    model_want((unsigned)model.metadata->shard_count, replicas);
    model.metadata->shape.rebalances = model.is_calm = true;
    for (size_t i = 0; i < NODES_MAX; i++) model.facts[i].host = model.facts[i].zone;
}

/* Runs the planner until it has spread the primaries over the hosts. Returns how many failovers
 * that took. */
static unsigned spread(void)
{
    for (unsigned failovers = 0;; failovers++) {
        ck_assert_uint_lt(failovers, 1000);
        struct plan *plan = model_plan();
        bool has_step = plan->step_count > 0 && plan->steps[0].reason == REASON_PRIMARIES;
        if (has_step) ck_assert_uint_eq(plan->step_count, 1);
        if (has_step) model_apply(&plan->steps[0]);
        plan_destroy(plan);
        if (!has_step) return failovers;
    }
}

static const struct {
    const char *from, *to;
    unsigned failovers;
} rows[] = {
    /* clang-format off */
    { CROWDED, "8192 b2 a1, 8192 a3 b4", 1 },
    { "5461 a1 b2, 5461 a3 c4, 5462 b5 c6", "5461 a1 b2, 5461 c4 a3, 5462 b5 c6", 1 },
    /* The hosts differ by only one primary, so a failover would just reverse the imbalance. */
    { "5461 a1 b2, 5461 a3 b4, 5462 b5 a6", "5461 a1 b2, 5461 a3 b4, 5462 b5 a6", 0 },
    /* Host a has two primaries, b has one, and c has none. Evening this out takes two failovers:
     * first from b to c, and then from a to b. */
    { "5461 a1 b2, 5461 a3 b4, 5462 b5 c6", "5461 b2 a1, 5461 a3 b4, 5462 c6 b5", 2 },
    /* clang-format on */
};

TEST_LOOP(primaries_are_spread_by_the_fewest_failovers, 0, COUNT_OF(rows))
{
    model_parse(rows[_i].from);
    want_rebalancing(1);
    ck_assert_uint_eq(spread(), rows[_i].failovers);
    ck_assert_str_eq(model_text(), rows[_i].to);
}

TEST_LOOP(primaries_stay_unless_the_cluster_is_healthy_and_calm, 0, 8)
{
    model_parse(CROWDED);
    want_rebalancing(1);
    switch (_i) {
    case 0: model.metadata->shape.rebalances = false; break;
    case 1: model.is_calm = false; break;
    case 2: model.versions_differ = true; break;
    case 3: model.facts[4].health = HEALTH_DOWN; break;
    case 4: model.facts[4].health = HEALTH_LOST; break;
    case 5: model.facts[4].is_synced = false; break;
    case 6: model.facts[4].is_busy = true; break;
    default: model_want(3, 1);
    }
    ck_assert_uint_eq(spread(), 0);
}

TEST_LOOP(a_replica_that_should_not_be_a_primary_is_passed_over, 0, 4)
{
    model_parse(CROWDED);
    want_rebalancing(1);
    model_fill(0, SLOT_COUNT, 6400);
    /* Balance would move the slots away from a small replica. */
    slot_set_fill(&model.metadata->shape.pinned, 0, SLOT_COUNT, true);
    switch (_i) {
    case 0: model.facts[2].refuses_failover = true; break;
    case 1: model.facts[2].has_disk_alarm = true; break;
    case 2: model.facts[2].pinned = 1; break;
    default: model.facts[2].load.limit_bytes = MB;
    }
    ck_assert_uint_eq(spread(), 1);
    ck_assert_str_eq(model_text(), "8192 a1 b2, 8192 b4 a3");
}

/* Both primaries are on one host. Each shard's only replica on the other host is outside the
 * in-sync set, which is full. So the planner must order no failover to spread the primaries. */
TEST(a_replica_outside_the_in_sync_set_does_not_take_over)
{
    model_begin();
    for (unsigned i = 0; i < 2 * (IN_SYNC_MAX + 1); i++) {
        unsigned place = i % (IN_SYNC_MAX + 1);
        model_add(i + 1, place < IN_SYNC_MAX ? 'a' : 'b', place == 0, SLOT_COUNT / 2);
        member_of(i + 1)->in_sync_incarnation = place < IN_SYNC_MAX;
    }
    want_rebalancing(IN_SYNC_MAX);
    for (size_t i = 0; i < 2; i++) model.metadata->shards[i].has_in_sync_set = true;
    ck_assert_uint_eq(spread(), 0);
    for (size_t i = 0; i < 2; i++) model.metadata->shards[i].has_in_sync_set = false;
    ck_assert_uint_eq(spread(), 1);
}

/* Shard n always has a node on host `n % hosts`, so the primaries can be spread evenly over the
 * hosts. */
TEST(from_any_roles_each_host_ends_with_its_share)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int round = 0; round < 100; round++) {
        unsigned hosts = (unsigned)prng_between(&prng, 2, 8);
        unsigned share = (unsigned)prng_between(&prng, 1, 4), counts[8] = { 0 };
        model_begin();
        for (unsigned shard = 0; shard < hosts * share; shard++) {
            unsigned other = shard + (unsigned)prng_between(&prng, 1, hosts - 1);
            bool is_swapped = prng_chance(&prng, 1, 2);
            model_add(2 * shard + 1, 'a' + (is_swapped ? other : shard) % hosts, true, 100);
            model_add(2 * shard + 2, 'a' + (is_swapped ? shard : other) % hosts, false, 0);
        }
        want_rebalancing(1);
        (void)spread();
        for (size_t i = 0; i < model.metadata->shard_count; i++)
            counts[model.facts[number_of(&model.metadata->shards[i].primary.node)].host - 'a']++;
        for (unsigned i = 0; i < hosts; i++) ck_assert_uint_eq(counts[i], share);
    }
}
