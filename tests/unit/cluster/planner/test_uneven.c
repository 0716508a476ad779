/* The planner on skewed slots, traffic and machines, against a greedy packing that shares no code
 * with it. The first argument is the number of clusters, and the second prints the figures. */
#include "base/prng.h"
#include "lib/unit.h"
#include "model.h"

#include <math.h>

TEST_FIXTURE(NULL, model_end);

#define SHARDS_MAX 8

static struct prng prng;
static uint64_t seed;
static unsigned shard_count;

#define EXPECT(condition)                                                                          \
    do {                                                                                           \
        if (!(condition))                                                                          \
            ck_abort_msg("seed %llu: %s in %s", (unsigned long long)seed, #condition,              \
                         model_text());                                                            \
    } while (0)

static unsigned below(unsigned limit)
{
    return (unsigned)prng_below(&prng, limit);
}

static uint64_t cluster_count(void)
{
    return unit_argument(0) != NULL ? strtoull(unit_argument(0), NULL, 10) : 60;
}

static double limit_of(unsigned node)
{
    return (double)model.facts[node].load.limit_bytes;
}

static double load_of(unsigned node)
{
    return (double)bytes_of_shard(member_of(node)->shard) / limit_of(node);
}

static double greatest_load(void)
{
    double greatest = 0;
    for (unsigned node = 1; node <= shard_count; node++) greatest = fmax(greatest, load_of(node));
    return greatest;
}

/* ---- Drawing ---- */

static void draw_sizes(void)
{
    model_fill(0, SLOT_COUNT, below(4) == 0 ? 0 : 64000);
    for (unsigned left = below(3); left > 0; left--) {
        unsigned first = below(SLOT_COUNT - 4000);
        model_fill(first, first + below(4000), 64000 * (uint64_t)below(10));
    }
    /* Tenants by Zipf's law, of which the largest may have a third of all. */
    uint64_t largest = (uint64_t)below(600) * MB;
    for (unsigned rank = 1, count = 20 + below(300); rank <= count; rank++)
        model.loads[below(SLOT_COUNT)].size += (uint32_t)(largest / rank / SLOT_SIZE_UNIT);
}

/* Each shard is one node, and is between `least` and `most` percent full. `used` have slots. */
static void draw_cluster(unsigned used, unsigned least, unsigned most)
{
    model_begin();
    for (unsigned i = 0; i < shard_count; i++)
        model_add(i + 1, 'a', true, i >= used ? 0 : SLOT_COUNT / used + (i < SLOT_COUNT % used));
    draw_sizes();
    double total = 1, shares = 0, share_of[SHARDS_MAX] = { 0 };
    bool are_equal = below(2);
    for (unsigned i = 0; i < shard_count; i++) {
        total += (double)bytes_of_shard(i);
        share_of[i] = are_equal ? 1 : 1 + below(4);
        shares += i < used ? share_of[i] : 0;
    }
    total *= 100.0 / (least + below(most - least));
    for (unsigned i = 0; i < shard_count; i++)
        model.facts[i + 1].load.limit_bytes = (uint64_t)(total * share_of[i] / shares) + 64 * MB;
    model_want(used, 0);
}

/* ---- The yardstick ---- */

static int by_size(const void *a, const void *b)
{
    const struct slot_load *left = a, *right = b;
    return (left->size < right->size) - (left->size > right->size);
}

/* Returns the greatest load if each slot, the largest first, goes where it gives the lowest. */
static double greedy_load(const bool is_used[SHARDS_MAX])
{
    static struct slot_load sorted[SLOT_COUNT];
    memcpy(sorted, model.loads, sizeof(sorted));
    qsort(sorted, SLOT_COUNT, sizeof(*sorted), by_size);
    double loads[SHARDS_MAX] = { 0 }, greatest = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        double bytes = (double)sorted[slot].size * SLOT_SIZE_UNIT, best_load = INFINITY;
        unsigned best = 0;
        for (unsigned i = 0; i < shard_count; i++) {
            if (!is_used[i] || loads[i] + bytes / limit_of(i + 1) >= best_load) continue;
            best_load = loads[i] + bytes / limit_of(i + 1);
            best = i;
        }
        loads[best] = best_load;
        greatest = fmax(greatest, best_load);
    }
    return greatest;
}

static double greedy_load_of_largest(unsigned count)
{
    bool is_used[SHARDS_MAX] = { false };
    while (count-- > 0) {
        unsigned best = SHARDS_MAX;
        for (unsigned i = 0; i < shard_count; i++)
            if (!is_used[i] && (best == SHARDS_MAX || limit_of(i + 1) > limit_of(best + 1)))
                best = i;
        ensure(best < SHARDS_MAX);
        is_used[best] = true;
    }
    return greedy_load(is_used);
}

/* ---- Running ---- */

/* Returns the last plan's state. */
static enum shape_state settle(void)
{
    for (unsigned round = 0;; round++) {
        EXPECT(round < 1000);
        struct plan *plan = model_plan();
        enum shape_state state = plan->state;
        size_t count =
            plan->step_count > 0 && plan->steps[0].is_hypothetical ? 0 : plan->step_count;
        for (size_t i = 0; i < count; i++) {
            const struct plan_step *step = &plan->steps[i];
            double before = greatest_load();
            model_apply(step);
            if (step->action != STEP_MOVE_SLOTS || step->bytes == 0) continue;
            EXPECT(load_of(number_of(&step->target)) <= 0.9 + 1e-6);
            EXPECT(step->reason != REASON_BALANCE || greatest_load() <= before + 1e-9);
        }
        plan_destroy(plan);
        if (count == 0) return state;
    }
}

/* The slots' rest ends again and again, until that leads to no move. */
static void settle_for_good(void)
{
    for (unsigned round = 0, steps = UINT32_MAX; steps != model.steps; round++) {
        EXPECT(round < 8);
        steps = model.steps;
        model.metadata->shape.resting = (struct slot_set){ { 0 } };
        EXPECT(settle() == SHAPE_OK);
    }
}

struct figure {
    double sum, worst;
    unsigned count, over_count;
};

static void note(struct figure *figure, double ratio, double target)
{
    *figure = (struct figure){ figure->sum + ratio, fmax(figure->worst, ratio), figure->count + 1,
                               figure->over_count + (ratio > target) };
    if (ratio > target && unit_argument(1) != NULL)
        printf("seed %llu: %.3f\n", (unsigned long long)seed, ratio);
}

static void print(const char *name, const struct figure *figure)
{
    ck_assert_uint_gt(figure->count, 0);
    if (unit_argument(1) == NULL) return;
    printf("%s: mean %.3f, worst %.3f; %u of %u miss the target\n", name,
           figure->sum / figure->count, figure->worst, figure->over_count, figure->count);
    (void)fflush(stdout);
}

TEST(balance_lowers_the_greatest_load_and_comes_to_rest)
{
    struct figure figure = { 0 };
    for (seed = 1; seed <= cluster_count(); seed++) {
        prng_init(&prng, seed);
        shard_count = 2 + below(SHARDS_MAX - 1);
        draw_cluster(shard_count, 20, 60);
        model.metadata->shape.rebalances = true;
        settle_for_good();
        double best = greedy_load_of_largest(shard_count);
        if (best < 0.85) note(&figure, greatest_load() / fmax(best, 1e-9), 1.1);
    }
    print("greatest load, relative to a greedy packing", &figure);
    ck_assert_uint_le(figure.over_count, figure.count / 20);
}

TEST(a_shape_that_fits_is_reached_and_any_other_changes_nothing)
{
    unsigned reached_count = 0;
    for (seed = 1; seed <= cluster_count(); seed++) {
        prng_init(&prng, seed);
        shard_count = 2 + below(SHARDS_MAX - 1);
        unsigned wanted = shard_count - 1 - below(shard_count / 2);
        draw_cluster(shard_count, 30, 70);
        model.metadata->shape.rebalances = true;
        settle_for_good();
        model.metadata->shape.rebalances = false;
        model_want(wanted, 0);
        model.steps = 0;
        bool is_reached = settle() == SHAPE_OK;
        EXPECT(is_reached || (model.steps == 0 && greedy_load_of_largest(wanted) > 0.89));
        reached_count += is_reached;
    }
    ck_assert_uint_gt(reached_count, cluster_count() / 4);
    ck_assert_uint_lt(reached_count, cluster_count());
}

/* The third shard is the cheapest to empty, but the others have no room to exchange two slots. */
TEST(slots_that_fit_only_in_one_way_get_there)
{
    model_parse("5462 a1, 5461 a2, 5461 a3");
    shard_count = 3;
    static const unsigned slots[] = { 10, 20, 6000, 6010, 12000 }, sizes[] = { 31, 21, 31, 21, 21 };
    for (unsigned i = 0; i < COUNT_OF(slots); i++)
        model_fill(slots[i], slots[i] + 1, sizes[i] * MB);
    for (unsigned node = 1; node <= 3; node++) model.facts[node].load.limit_bytes = 72 * MB;
    model_want(2, 0);
    EXPECT(settle() == SHAPE_OK);
    ck_assert_uint_eq(model.metadata->owners[10], model.metadata->owners[6000]);
    model.metadata->shape.rebalances = true;
    model.steps = 0;
    settle_for_good();
    ck_assert_uint_eq(model.steps, 0);
}

/* A few tenants that fill `wanted` shards to the brim lie at random on one shard more. */
static void draw_tight_cluster(unsigned wanted)
{
    shard_count = wanted + 1;
    model_begin();
    for (unsigned i = 0; i < shard_count; i++) {
        model_add(i + 1, 'a', true, SLOT_COUNT / shard_count + (i < SLOT_COUNT % shard_count));
        model.facts[i + 1].load.limit_bytes = 1000 * MB;
    }
    model_fill(0, SLOT_COUNT, below(2) * (uint64_t)wanted * 1024);
    for (unsigned i = 0; i < wanted; i++) {
        for (unsigned left = 870, size; left > 0; left -= size) {
            size = left < 450 ? left : 150 + below(250);
            unsigned slot = below(SLOT_COUNT);
            for (unsigned tries = 0; tries < 20; tries++, slot = below(SLOT_COUNT))
                if (bytes_of_shard(model.metadata->owners[slot]) + size * MB < 900 * MB) break;
            model.loads[slot].size += (uint32_t)(size * MB / SLOT_SIZE_UNIT);
        }
    }
    model_want(wanted, 0);
}

TEST(a_tight_fit_is_reached_by_moves_that_fit)
{
    unsigned missed_count = 0;
    for (seed = 1; seed <= cluster_count(); seed++) {
        prng_init(&prng, seed);
        draw_tight_cluster(2 + below(3));
        bool is_reached = settle() == SHAPE_OK;
        EXPECT(is_reached || model.steps == 0);
        missed_count += !is_reached;
        model.metadata->shape.rebalances = true;
        if (is_reached) settle_for_good();
    }
    if (unit_argument(1) != NULL) printf("tight fits: %u are missed\n", missed_count);
    ck_assert_uint_le(missed_count, cluster_count() / 20);
}

/* Returns 0 if the plan asks for no memory. */
static uint64_t missing_bytes(void)
{
    struct plan *plan = model_plan();
    const char *figure = strstr(plan->reason, "need ");
    uint64_t bytes = figure != NULL ? strtoull(figure + strlen("need "), NULL, 10) * MB : 0;
    plan_destroy(plan);
    return bytes;
}

static void raise_limits(uint64_t bytes)
{
    for (unsigned node = 1; node <= shard_count; node++)
        model.facts[node].load.limit_bytes += bytes;
}

/* 120 MB are nine tenths of twice 66.7 MB. */
TEST(full_caches_are_told_what_their_limits_lack)
{
    model_parse("5462 a1, 5461 a2, 5461 a3");
    shard_count = 3;
    model_fill(0, SLOT_COUNT, 120 * MB / SLOT_COUNT);
    for (unsigned node = 1; node <= 3; node++) model.facts[node].load.limit_bytes = 40 * MB;
    model_want(2, 0);
    ck_assert_uint_eq(missing_bytes(), 27 * MB);
    raise_limits(27 * MB);
    EXPECT(settle() == SHAPE_OK);
}

TEST(the_memory_that_a_plan_asks_for_is_enough)
{
    unsigned asked_count = 0;
    for (seed = 1; seed <= cluster_count(); seed++) {
        prng_init(&prng, seed);
        shard_count = 2 + below(SHARDS_MAX - 1);
        draw_cluster(shard_count, 70, 110);
        model_want(shard_count - 1 - below(shard_count / 2), 0);
        uint64_t bytes = missing_bytes();
        asked_count += bytes > 0;
        raise_limits(bytes);
        EXPECT(settle() == SHAPE_OK);
    }
    ck_assert_uint_gt(asked_count, cluster_count() / 2);
}

TEST_LOOP(a_slot_is_too_busy_only_on_a_busy_shard, 0, 2)
{
    model_parse("5462 a1, 5461 a2, 5461 a3");
    model.loads[10].cpu_us_per_s = 150000;
    model.loads[20].cpu_us_per_s = _i ? 60000 : 40000;
    struct plan *plan = model_plan();
    ck_assert_uint_eq(slot_set_count(&plan->hot), _i);
    plan_destroy(plan);
}

/* No placement at the level moves less than what the shards have above it. */
TEST(a_new_shard_costs_few_bytes)
{
    struct figure bytes = { 0 }, loads = { 0 };
    for (seed = 1; seed <= cluster_count(); seed++) {
        prng_init(&prng, seed);
        shard_count = 3 + below(SHARDS_MAX - 2);
        draw_cluster(shard_count - 1, 20, 60);
        model.metadata->shape.rebalances = true;
        settle_for_good();
        double level = greedy_load_of_largest(shard_count), total = 0, limits = 0, least = 0;
        for (unsigned node = 1; node <= shard_count; node++) {
            total += load_of(node) * limit_of(node);
            limits += limit_of(node);
            least += fmax(load_of(node) - level, 0) * limit_of(node);
        }
        model.bytes_moved = 0;
        model_want(shard_count, 0);
        EXPECT(settle() == SHAPE_OK);
        if (level < 0.85) note(&loads, greatest_load() / fmax(level, 1e-9), 1.1);
        /* Beside a slot that alone sets the level, the new shard need get nothing at all. */
        if (level < total / limits * 1.01) note(&bytes, (double)model.bytes_moved / least, 1.2);
    }
    print("greatest load with a new shard", &loads);
    print("bytes moved, relative to the least", &bytes);
    ck_assert_uint_le(loads.over_count, loads.count / 20);
    ck_assert_uint_le(bytes.over_count, bytes.count / 10);
}

static double greatest_cpu(void)
{
    double cpu[SHARDS_MAX] = { 0 }, greatest = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        cpu[model.metadata->owners[slot]] += model.loads[slot].cpu_us_per_s;
        greatest = fmax(greatest, cpu[model.metadata->owners[slot]]);
    }
    return greatest;
}

TEST(traffic_is_evened_out_within_the_limits_of_memory_and_comes_to_rest)
{
    struct figure cpu = { 0 };
    for (seed = 1; seed <= cluster_count(); seed++) {
        prng_init(&prng, seed);
        shard_count = 2 + below(SHARDS_MAX - 1);
        draw_cluster(shard_count, 20, 60);
        model.metadata->shape.rebalances = true;
        settle_for_good();
        double before = greatest_load(), best = greedy_load_of_largest(shard_count), total = 0;
        unsigned range = below(2) ? SLOT_COUNT : SLOT_COUNT / shard_count;
        uint32_t busiest = 40000 * shard_count;
        for (unsigned rank = 1; rank <= 1000; rank++) {
            model.loads[below(range)].cpu_us_per_s += busiest / rank;
            total += (double)busiest / rank;
        }
        model.has_traffic_lasted = true;
        settle_for_good();
        EXPECT(greatest_load() <= fmax(before, best * 1.1));
        note(&cpu, greatest_cpu() / fmax(total / shard_count, busiest), 1.3);
    }
    print("greatest CPU time, relative to the mean or the busiest slot", &cpu);
    ck_assert_uint_le(cpu.over_count, cpu.count / 4);
}
