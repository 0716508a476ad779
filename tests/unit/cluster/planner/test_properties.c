/* Property tests of the planner. In random runs every step must be safe, and the cluster must end
 * with the wanted shards and replicas, balanced, and with no step left to do. EIR_HISTORIES sets
 * the number of runs. */
#include "base/prng.h"
#include "lib/unit.h"
#include "model.h"

#include <time.h>

TEST_FIXTURE(NULL, model_end);

static struct prng prng;
static unsigned node_count;

static unsigned below(unsigned limit)
{
    return (unsigned)prng_below(&prng, limit);
}

static unsigned count_up(uint16_t shard)
{
    unsigned count = 0;
    for (unsigned number = 1; number <= node_count; number++)
        count += member_of(number)->shard == shard && model.facts[number].health == HEALTH_UP;
    return count;
}

static void check_step(const struct plan_step *step, bool *is_touched)
{
    const struct metadata_shape *shape = &model.metadata->shape;
    uint16_t from = metadata_find_member(model.metadata, &step->node)->shard;
    ck_assert(!is_touched[from]);
    is_touched[from] = true;
    if (step_is_mark(step->action)) return;
    uint16_t to = metadata_find_member(model.metadata, &step->target)->shard;
    ck_assert(to == from || !is_touched[to]);
    is_touched[to] = true;
    ck_assert_int_eq(model.facts[number_of(&step->node)].health, HEALTH_UP);
    unsigned copies = MIN(shape->wanted.replicas + 1u, 2u);
    bool takes_copy = step->action == STEP_ADD_REPLICA || step->action == STEP_REMOVE_REPLICA;
    if (takes_copy && slots_of_shard(from) > 0) ck_assert_uint_gt(count_up(from), copies);
    if (step->action != STEP_MOVE_SLOTS) return;
    if (step->reason != REASON_SHRINK) ck_assert_uint_ge(count_up(to), copies);
    uint8_t pinned = 0;
    for (size_t i = 0; i < sizeof(step->slots.bits); i++)
        pinned |= step->slots.bits[i] & shape->pinned.bits[i];
    ck_assert_uint_eq(pinned, 0);
}

/* Runs the planner up to `count` times, and checks and applies its steps. About one step in four is
 * not applied, to simulate its failure. */
static void run_plans(unsigned count)
{
    for (size_t steps = 1; count-- > 0 && steps > 0;) {
        struct plan *plan = model_plan();
        bool is_touched[NODES_MAX] = { false };
        steps = plan->step_count > 0 && !plan->steps[0].is_hypothetical ? plan->step_count : 0;
        for (size_t i = 0; i < steps; i++) check_step(&plan->steps[i], is_touched);
        for (size_t i = 0; i < steps; i++)
            if (below(4) > 0) model_apply(&plan->steps[i]);
        plan_destroy(plan);
    }
}

static void want_any(void)
{
    unsigned replicas = below(MIN(node_count, 3u));
    model_want(1 + below(node_count / (replicas + 1)), replicas);
}

static void disturb(void)
{
    unsigned number = 1 + below(node_count), first = below(SLOT_COUNT - 100);
    switch (below(6)) {
    case 0: model.facts[number].health = below(2) ? HEALTH_LOST : HEALTH_DOWN; break;
    case 1: model.facts[number].health = HEALTH_UP; break;
    case 2: member_of(number)->is_draining ^= true; break;
    case 3: slot_set_fill(&model.metadata->shape.pinned, first, first + 100, true); break;
    default: want_any();
    }
}

static void check_end(bool is_even, bool is_named)
{
    struct shape_size wanted = model.metadata->shape.wanted;
    unsigned size = wanted.replicas + 1u, shards = 0;
    for (size_t i = 0; i < model.metadata->shard_count; i++) {
        unsigned slots = slots_of_shard(i);
        ck_assert_int_eq(model.metadata->shards[i].mark, MARK_NONE);
        if (slots == 0) continue;
        shards++;
        ck_assert_uint_eq(count_up((uint16_t)i), size);
        if (is_even) ck_assert_msg(slots - SLOT_COUNT / wanted.shards <= 1, "%s", model_text());
    }
    ck_assert_uint_eq(shards, wanted.shards);
    for (unsigned number = 1; is_named && number <= node_count; number++)
        ck_assert((slots_of_shard(member_of(number)->shard) > 0) == (number <= shards * size));
}

static void run_history(uint64_t seed)
{
    prng_init(&prng, seed);
    model_begin();
    node_count = 2 + below(20);
    unsigned zones = 1 + below(4);
    for (unsigned number = 1; number <= node_count; number++)
        model_add(number, 'a' + below(zones), true, number == 1 ? SLOT_COUNT : 0);
    bool is_named = below(2), has_had_pins = false;
    if (is_named) model_name_all();
    model_fill(0, SLOT_COUNT, 64 * (uint64_t)below(2000));
    want_any();
    for (unsigned left = below(10); left > 0; left--) {
        run_plans(below(30));
        disturb();
        has_had_pins |= !slot_set_is_empty(&model.metadata->shape.pinned);
    }
    model.metadata->shape.pinned = (struct slot_set){ { 0 } };
    for (unsigned number = 1; number <= node_count; number++) {
        model.facts[number].health = HEALTH_UP;
        member_of(number)->is_draining = false;
    }
    run_plans(2000);
    struct plan *plan = model_plan();
    ck_assert_msg(plan->state == SHAPE_OK, "seed %llu: %s, %s: %s", (unsigned long long)seed,
                  shape_state_name(plan->state), plan->reason, model_text());
    plan_destroy(plan);
    check_end(!has_had_pins, is_named);
}

TEST(every_history_ends_in_the_shape)
{
    const char *histories = getenv("EIR_HISTORIES");
    for (uint64_t seed = histories != NULL ? strtoull(histories, NULL, 10) : 150; seed > 0; seed--)
        run_history(seed);
}

static double cpu_ms(void)
{
    struct timespec now;
    ck_assert_int_eq(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now), 0);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* Runs the planner until it has no step left, and prints the CPU time of the slowest plan. Each
 * plan is computed three times, and its fastest time counts. */
static void settle_timed(const char *what)
{
    double slowest_ms = 0;
    for (size_t steps = 1; steps > 0;) {
        struct planner_input input = model_input();
        struct plan *plan = NULL;
        double best_ms = 1e9;
        for (unsigned i = 0; i < 3; i++) {
            plan_destroy(plan);
            double began_ms = cpu_ms();
            plan = planner_plan(&input);
            double took_ms = cpu_ms() - began_ms;
            best_ms = MIN(best_ms, took_ms);
        }
        slowest_ms = MAX(slowest_ms, best_ms);
        steps = plan->step_count > 0 && !plan->steps[0].is_hypothetical ? plan->step_count : 0;
        ck_assert(steps > 0 || plan->state == SHAPE_OK);
        for (size_t i = 0; i < steps; i++) model_apply(&plan->steps[i]);
        plan_destroy(plan);
    }
    printf("1000 nodes, %s: %u steps so far; the slowest plan took %.2f ms\n", what, model.steps,
           slowest_ms);
    (void)fflush(stdout);
}

TEST(a_thousand_nodes_grow_and_shrink)
{
    model_begin();
    node_count = 1000;
    for (unsigned i = 0; i < node_count; i++) {
        unsigned slots = i < 800 ? SLOT_COUNT / 400 + (i / 2 < SLOT_COUNT % 400) : 0;
        model_add(i + 1, 'a' + i % 3, i >= 800 || i % 2 == 0, slots);
    }
    model_name_all();
    model_fill(0, SLOT_COUNT, 64000);
    model_want(500, 1);
    settle_timed("from 400 to 500 shards");
    ck_assert_uint_eq(model.slots_moved, 100 * (SLOT_COUNT / 500));
    model_want(480, 1);
    settle_timed("to 480 shards");
    check_end(true, true);
}
