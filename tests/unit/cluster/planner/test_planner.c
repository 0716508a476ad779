/* Table-driven tests of the planner: the cluster that it starts from, the cluster that it arrives
 * at, and the state and reason that it then reports. */
#include "lib/unit.h"
#include "model.h"

TEST_FIXTURE(NULL, model_end);

#define DIFFERS " differs in cluster-pinned-databases from node "

static const struct {
    const char *from;
    unsigned shards, replicas;
    const char *to;
    enum shape_state state;
    const char *reason; /* text that the plan's explanation of its state must contain */
    bool is_named;
} rows[] = {
    /* clang-format off */
    /* Without a wanted number of shards and replicas, the planner moves nothing. */
    { "16384 a1 a2!, 0 a3", 0, 0, "16384 a1 a2, 0 a3", SHAPE_DEGRADED, "fewer working replicas" },
    /* Cases that add or remove shards and replicas. */
    { "16384 a1 a2, 0 a3, 0 a4", 2, 1, "8192 a1 a2, 8192 a3 a4", SHAPE_OK, "" },
    { "16384 a1, 0 a2, 0 a3", 3, 0, "5462 a1, 5461 a2, 5461 a3", SHAPE_OK, "" },
    { "16384 a1 a2, 0 a3", 2, 1, "16384 a1 a2, 0 a3", SHAPE_WAITING, "needs 1 more node" },
    { "16384 a1 a2, 0 a3, 0 a4", 3, 1, "8192 a1 a2, 8192 a3 a4",
      SHAPE_WAITING, "needs 2 more nodes" },
    { "16384 a1 a2, 0 a3 a4", 2, 1, "8192 a1 a2, 8192 a3 a4", SHAPE_OK, "" },
    { "16384 a1, 0 a2* a3", 2, 0, "8192 a1, 0 a2, 8192 a3", SHAPE_OK, "" },
    { "9000 a1 a2, 7384 a3 a4", 1, 1, "16384 a1 a2, 0 a3, 0 a4", SHAPE_OK, "" },
    { "9000 a1* a2*, 7384 a3 a4", 1, 1, "0 a1, 0 a2, 16384 a3 a4", SHAPE_OK, "" },
    { "8192 a1 a2, 8192 a3 a4", 1, 3, "16384 a3 a1 a2 a4", SHAPE_OK, "" },
    { "16384 a1 a2 a3 a4", 2, 1, "8192 a1 a2, 8192 a3 a4", SHAPE_OK, "" },
    { "9000 a1, 7384 a2", 1, 1, "16384 a1 a2", SHAPE_OK, "" },
    /* In these cases the planner must replace lost replicas before it adds shards, and must wait
     * for a node that is down but may return. */
    { "16384 a1 a2!, 0 a3, 0 a4", 2, 1, "16384 a1 a2 a3, 0 a4",
      SHAPE_WAITING, "needs 1 more node" },
    { "16384 a1 a2?, 0 a3", 1, 1, "16384 a1 a2, 0 a3", SHAPE_DEGRADED, "is down" },
    { "16384 a1 a2!", 1, 1, "16384 a1 a2", SHAPE_DEGRADED, "needs 1 more node" },
    { "8192 a1 a2! a3!, 8192 a4 a5 a6", 2, 2, "8192 a1 a2 a3 a5, 8192 a4 a6",
      SHAPE_DEGRADED, "needs 2" },
    { "16384 a1 a2~ a3", 1, 1, "16384 a1 a2 a3", SHAPE_CHANGING, "" },
    { "16384 a1 a2, 0 a3#", 1, 2, "16384 a1 a2, 0 a3", SHAPE_CHANGING, "" },
    /* Cases in which a node is being drained. */
    { "16384 a1* a2, 0 a3", 1, 1, "0 a1, 16384 a3 a2", SHAPE_OK, "" },
    { "16384 a1*, 0 a2", 1, 0, "0 a1, 16384 a2", SHAPE_OK, "" },
    { "16384 a1* a2", 1, 1, "16384 a2 a1", SHAPE_WAITING, "needs 1 more node" },
    { "16384 a1 a2* a3", 1, 2, "16384 a1 a3, 0 a2", SHAPE_DEGRADED, "needs 1 more node" },
    /* Cases in which the nodes are in several availability zones. */
    { "16384 a1 a2, 0 a3, 0 b4", 1, 1, "16384 a1 b4, 0 a2, 0 a3", SHAPE_OK, "" },
    { "16384 a1 a2 b3", 1, 1, "16384 a1 b3, 0 a2", SHAPE_OK, "" },
    { "8192 a1 a2 b3, 8192 b4 c5 c6", 2, 2, "8192 a1 b3 c5, 8192 b4 a2 c6", SHAPE_OK, "" },
    { "8192 a1 a2, 8192 b3 b4", 2, 1, "8192 a1 a2, 8192 b3 b4", SHAPE_OK, "" },
    { "16384 a1 b2, 0 c3, 0 c4", 2, 1, "8192 a1 c4, 8192 c3 b2", SHAPE_OK, "" },
    /* The nodes with the highest member names end up as the spares. */
    { "8192 a10 a2, 8192 a9 a1", 1, 1, "16384 a2 a1, 0 a9, 0 a10", SHAPE_OK, "", true },
    { "16384 a1 a3, 0 a2?", 1, 1, "16384 a1 a3, 0 a2", SHAPE_WAITING, "lower name", true },
    /* The planner does not use a node whose pinned databases differ (marked ^). If no other node
     * will do, the plan's reason names that node. */
    { "16384 a1, 0 a2^, 0 a3", 2, 0, "8192 a1, 0 a2, 8192 a3", SHAPE_OK, "" },
    { "16384 a1, 0 a2^", 2, 0, "16384 a1, 0 a2", SHAPE_WAITING, "02" DIFFERS },
    { "16384 a1 a2, 0 a3, 0 a4^", 2, 1, "16384 a1 a2, 0 a3, 0 a4", SHAPE_WAITING, "04" DIFFERS },
    { "16384 a1 a2, 0 a3, 0 a4^, 0 a5", 2, 1, "8192 a1 a2, 8192 a3 a5, 0 a4", SHAPE_OK, "" },
    { "16384 a1 a2, 0 a3 a4^, 0 a5", 2, 1, "8192 a1 a2, 8192 a3 a5, 0 a4", SHAPE_OK, "" },
    { "16384 a1, 0 a2^ a3", 2, 0, "8192 a1, 0 a2, 8192 a3", SHAPE_OK, "" },
    { "9000 a1^, 7384 a2", 1, 0, "9000 a1, 7384 a2", SHAPE_WAITING, "01" DIFFERS },
    { "9000 a1 a2^, 7384 a3 a4", 1, 1, "9000 a1 a2, 7384 a3 a4", SHAPE_WAITING, "02" DIFFERS },
    { "16384 a1, 0 a2^", 1, 1, "16384 a1, 0 a2", SHAPE_DEGRADED, "02 has another value" },
    { "16384 a1 a2~^", 1, 1, "16384 a1 a2", SHAPE_DEGRADED, "02" DIFFERS },
    { "16384 a1 a3, 0 a2^", 1, 1, "16384 a1 a3, 0 a2", SHAPE_WAITING, "02" DIFFERS, true },
    /* clang-format on */
};

TEST_LOOP(a_cluster_comes_to_its_shape_or_says_what_is_missing, 0, COUNT_OF(rows))
{
    model_parse(rows[_i].from);
    model_want(rows[_i].shards, rows[_i].replicas);
    if (rows[_i].is_named) model_name_all();
    struct plan *plan = model_settle();
    ck_assert_str_eq(model_text(), rows[_i].to);
    ck_assert_str_eq(shape_state_name(plan->state), shape_state_name(rows[_i].state));
    ck_assert_msg(strstr(plan->reason, rows[_i].reason) != NULL, "%s", plan->reason);
    ck_assert_int_eq(model.metadata->shape.wanted.shards, rows[_i].shards);
    plan_destroy(plan);
}

static void settle_in(enum shape_state state, const char *reason)
{
    struct plan *plan = model_settle();
    ck_assert_str_eq(shape_state_name(plan->state), shape_state_name(state));
    ck_assert_msg(strstr(plan->reason, reason) != NULL, "%s", plan->reason);
    plan_destroy(plan);
}

#define THREE "5461 a1 a2, 5462 a3 a4, 5461 a5 a6"

TEST(a_fourth_shard_takes_a_quarter_and_no_other_slot_moves)
{
    model_parse(THREE ", 0 a7, 0 a8");
    model_fill(0, SLOT_COUNT, 64 << 10);
    model_want(4, 1);
    settle_in(SHAPE_OK, "");
    ck_assert_uint_eq(model.slots_moved, SLOT_COUNT / 4);
    ck_assert_str_eq(model_text(), "4096 a1 a2, 4096 a3 a4, 4096 a5 a6, 4096 a7 a8");
}

TEST(a_new_shard_gets_as_much_as_its_smallest_member_is_large)
{
    model_parse("16384 a1 a2, 0 a3, 0 a4");
    model_fill(0, SLOT_COUNT, 64 << 10);
    for (unsigned i = 1; i <= 4; i++) model.facts[i].load.limit_bytes = (i < 4 ? 3000 : 1000) * MB;
    model_want(2, 1);
    settle_in(SHAPE_OK, "");
    ck_assert_uint_le(bytes_of_shard(member_of(1)->shard), 768 * MB * 103 / 100);
    ck_assert_uint_le(bytes_of_shard(member_of(3)->shard), 256 * MB * 103 / 100);
}

TEST(shards_of_unequal_size_without_data_get_equal_numbers_of_slots)
{
    model_parse("16384 a1, 0 a2");
    model_fill(100, 200, 640);
    model.facts[2].load.limit_bytes = 100 * MB;
    model_want(2, 0);
    settle_in(SHAPE_OK, "");
    ck_assert_str_eq(model_text(), "8192 a1, 8192 a2");
}

TEST(a_cache_of_sixteen_full_shards_grows_although_the_last_slots_do_not_fit)
{
    model_begin();
    for (unsigned i = 1; i <= 17; i++) {
        model_add(i, 'a', true, i <= 16 ? 1024 : 0);
        model.facts[i].load.limit_bytes = 64 * MB;
    }
    model_fill(0, SLOT_COUNT, 64 << 10);
    model_want(17, 0);
    settle_in(SHAPE_OK, "");
    ck_assert_uint_le(model.slots_moved, 1024 * 9 / 10);
    ck_assert_uint_ge(model.slots_moved, SLOT_COUNT / 17 * 7 / 8);
}

TEST(a_leaving_shard_gives_its_last_slot_alone)
{
    model_parse("8192 a1, 8192 a2");
    model_want(1, 0);
    unsigned moves = 0;
    for (bool has_step = true; has_step;) {
        struct plan *plan = model_plan();
        const struct plan_step *step = plan->steps;
        has_step = plan->step_count > 0;
        if (has_step && step->action == STEP_MOVE_SLOTS) {
            ck_assert_uint_eq(slot_set_count(&step->slots), moves == 0 ? 8191 : 1);
            ck_assert(step->is_last_slot == (moves++ == 1));
        }
        if (has_step) model_apply(step);
        plan_destroy(plan);
    }
    ck_assert_uint_eq(moves, 2);
}

TEST(a_shape_that_would_not_fit_changes_nothing)
{
    model_parse("4096 a1, 4096 a2, 4096 a3, 4096 a4");
    model_fill(0, SLOT_COUNT, 64 << 10);
    for (unsigned i = 1; i <= 4; i++) model.facts[i].load.limit_bytes = 700 * MB;
    model_want(1, 0);
    settle_in(SHAPE_WAITING, "would not fit: the other shards each need 438 MB more");
    ck_assert_uint_eq(model.steps, 0);
    model_want(3, 0);
    settle_in(SHAPE_OK, "");
    ck_assert_str_eq(model_text(), "0 a1, 5462 a2, 5461 a3, 5461 a4");
}

TEST(a_slot_that_fits_nowhere_is_named)
{
    model_parse("8192 a1, 8192 a2");
    model_name_all();
    member_of(1)->name[0] = 'z';
    model_fill(7, 8, 200 * MB);
    model.facts[2].load.limit_bytes = 100 * MB;
    model_want(1, 0);
    struct plan *plan = model_plan();
    ck_assert_msg(strstr(plan->reason, "slot 7 of node") != NULL, "%s", plan->reason);
    plan_destroy(plan);
}

TEST(the_small_shard_leaves_if_the_data_fit_only_into_the_large_one)
{
    model_parse("8000 a1, 8384 a2");
    model_fill(0, SLOT_COUNT, 8 << 10);
    model.facts[2].load.limit_bytes = 100 * MB;
    model_want(1, 0);
    settle_in(SHAPE_OK, "");
    ck_assert_str_eq(model_text(), "16384 a1, 0 a2");
}

/* The names make the tenant's shard leave, and its slot fits only where room is made for it. */
TEST(small_slots_make_room_for_a_large_one)
{
    model_parse("5461 a1, 5461 a2, 5461 a3, 1 a4");
    model_name_all();
    model_fill(0, SLOT_COUNT - 1, 4 << 10);
    model_fill(SLOT_COUNT - 1, SLOT_COUNT, 28 * MB);
    for (unsigned i = 1; i <= 4; i++) model.facts[i].load.limit_bytes = 40 * MB;
    model_want(3, 0);
    settle_in(SHAPE_OK, "");
    for (unsigned i = 1; i <= 3; i++)
        ck_assert_uint_lt(bytes_of_shard(member_of(i)->shard), 33 * MB);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) ck_assert_uint_le(model.moves[slot], 1);
}

TEST(a_spare_with_too_little_memory_replaces_no_replica)
{
    model_parse("16384 a1 a2!, 0 a3");
    model_fill(0, SLOT_COUNT, 64 << 10);
    model.facts[3].load.limit_bytes = 1000 * MB;
    model_want(1, 1);
    settle_in(SHAPE_DEGRADED, "any spare");
}

TEST(pinned_slots_stay_where_they_are)
{
    model_parse("8192 a1, 8192 a2, 0 a3");
    slot_set_fill(&model.metadata->shape.pinned, 1000, 8193, true);
    model_want(1, 0);
    settle_in(SHAPE_WAITING, "pinned");
    model_want(3, 0);
    settle_in(SHAPE_OK, "");
    for (unsigned slot = 1000; slot < 8193; slot++) ck_assert_uint_eq(model.moves[slot], 0);
    ck_assert_uint_gt(slots_of_shard(member_of(3)->shard), 3700);
}

TEST(a_new_shard_is_given_up_if_its_node_restarts_with_other_pinned_databases)
{
    model_parse("16384 a1, 0 a2^, 0 a3");
    model.metadata->shards[member_of(2)->shard].mark = MARK_FILLING;
    model_want(2, 0);
    settle_in(SHAPE_OK, "");
    ck_assert_str_eq(model_text(), "8192 a1, 0 a2, 8192 a3");
}

TEST(a_draining_primary_hands_over_only_to_a_replica_that_can_hold_its_data)
{
    model_parse("16384 a1* a2 a3");
    model_fill(0, SLOT_COUNT, 8 << 10);
    model.facts[2].load.limit_bytes = model.facts[3].load.limit_bytes = 100 * MB;
    model_want(1, 1);
    settle_in(SHAPE_WAITING, "would not fit in the memory of any replica");
    model.facts[3].load.limit_bytes = 1000 * MB;
    plan_destroy(model_settle());
    ck_assert_str_eq(model_text(), "0 a1, 16384 a3 a2");
}

TEST(a_drained_node_can_go_when_it_votes_no_more)
{
    model_parse("16384 a1* a2, 0 a3");
    model.facts[1].is_voter = true;
    model_want(1, 1);
    for (int is_voter = 1; is_voter >= 0; is_voter--) {
        model.facts[1].is_voter = is_voter;
        struct plan *plan = model_settle();
        ck_assert_uint_eq(plan->draining_count, 1);
        ck_assert(plan->draining[0].can_go == !is_voter);
        plan_destroy(plan);
    }
}

TEST(an_operator_who_adds_or_empties_a_shard_changes_the_wanted_number)
{
    model_parse("16384 a1, 0 a2");
    model_want(1, 0);
    struct plan_step step = { STEP_MOVE_SLOTS, .node = id_of(1), .target = id_of(2) };
    slot_set_add(&step.slots, 7);
    model_apply(&step);
    settle_in(SHAPE_OK, "");
    ck_assert_str_eq(model_text(), "16383 a1, 1 a2");
    step.node = id_of(2);
    step.target = id_of(1);
    model_apply(&step);
    settle_in(SHAPE_OK, "");
    ck_assert_str_eq(model_text(), "16384 a1, 0 a2");
}

static void begin_skewed(void)
{
    model_parse(THREE);
    model_want(3, 1);
    model_fill(0, SLOT_COUNT, 6400);
    model_fill(0, 1000, 64000);
}

TEST(balance_rests_while_nodes_differ_in_their_pinned_databases)
{
    begin_skewed();
    model.metadata->shape.rebalances = true;
    model.facts[4].pinned = 1;
    struct plan *plan = model_plan();
    ck_assert_uint_eq(plan->step_count, 0);
    ck_assert_ptr_nonnull(strstr(plan->notes[0], "cluster-pinned-databases"));
    plan_destroy(plan);
}

TEST(balance_is_only_shown_while_it_is_off)
{
    begin_skewed();
    struct plan *plan = model_settle();
    ck_assert_uint_eq(model.steps, 0);
    ck_assert(plan->state == SHAPE_OK && plan->step_count >= 1 && plan->steps[0].is_hypothetical);
    plan_destroy(plan);
}

TEST(balance_evens_out_memory_and_moves_no_slot_twice)
{
    begin_skewed();
    model.metadata->shape.rebalances = true;
    settle_in(SHAPE_OK, "");
    uint64_t mean = (bytes_of_shard(0) + bytes_of_shard(1) + bytes_of_shard(2)) / 3;
    for (size_t i = 0; i < 3; i++) ck_assert_uint_le(bytes_of_shard(i), mean * 105 / 100);
    /* Make the slots that have just moved the largest ones. The planner must still not move them
     * again. */
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        model_fill(slot, slot + 1, model.moves[slot] > 0 ? 64000 : 640);
    settle_in(SHAPE_OK, "");
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) ck_assert_uint_le(model.moves[slot], 1);
}

TEST_LOOP(balance_rests_while_a_node_is_down_or_versions_differ_or_little_is_gained, 0, 3)
{
    begin_skewed();
    model.metadata->shape.rebalances = true;
    model.versions_differ = _i == 0;
    if (_i == 1) model.facts[6].health = HEALTH_LOST;
    if (_i == 2) model_fill(0, 1000, 10000);
    plan_destroy(model_settle());
    ck_assert_uint_eq(model.steps, 0);
}

TEST(a_slot_that_is_too_large_or_too_busy_is_named_and_not_moved)
{
    model_parse(THREE);
    model_want(3, 1);
    model.metadata->shape.rebalances = true;
    model_fill(0, SLOT_COUNT, 640);
    model_fill(5000, 5001, 100 * MB);
    model.loads[6000].cpu_us_per_s = 800000;
    model.facts[3].load.busiest = slot_name_of(6000, BYTES("ac\nme"));
    struct plan *plan = model_settle();
    ck_assert_uint_eq(slot_set_count(&plan->hot), 2);
    ck_assert_ptr_nonnull(strstr(plan->notes[0], "slot 5000 is hot"));
    ck_assert_ptr_nonnull(strstr(plan->notes[1], "slot 6000 is hot"));
    const struct slot_name *name = &plan->note_names[1];
    ck_assert(bytes_equal(bytes_of(name->text, name->size), BYTES("ac\nme")));
    ck_assert_uint_eq(plan->note_names[0].size, 0);
    ck_assert_uint_eq(model.moves[5000] + model.moves[6000], 0);
    plan_destroy(plan);
}

TEST(balance_makes_no_move_that_gains_next_to_nothing)
{
    model_parse(THREE);
    model_want(3, 1);
    model.metadata->shape.rebalances = true;
    model_fill(5000, 5001, 10 * MB);
    model_fill(100, 105, 64);
    settle_in(SHAPE_OK, "");
    ck_assert_uint_eq(model.steps, 0);
}

TEST(balance_makes_a_small_shard_as_full_as_the_others)
{
    model_parse(THREE);
    model_want(3, 1);
    model.metadata->shape.rebalances = true;
    model_fill(0, SLOT_COUNT, 3840);
    for (unsigned i = 1; i <= 6; i++) model.facts[i].load.limit_bytes = (i == 6 ? 20 : 50) * MB;
    settle_in(SHAPE_OK, "");
    ck_assert_double_eq_tol((double)bytes_of_shard(2) / MB, 10, 0.5);
}

static uint64_t cpu_of_shard(size_t shard)
{
    uint64_t cpu = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (model.metadata->owners[slot] == shard) cpu += model.loads[slot].cpu_us_per_s;
    return cpu;
}

static void begin_with_six_busy_slots(uint32_t cpu_us_per_s)
{
    model_parse(THREE);
    model_want(3, 1);
    model_fill(0, SLOT_COUNT, 6400);
    model.metadata->shape.rebalances = model.has_traffic_lasted = true;
    for (unsigned slot = 100; slot <= 600; slot += 100)
        model.loads[slot].cpu_us_per_s = cpu_us_per_s;
}

TEST(busy_slots_are_shared_out)
{
    begin_with_six_busy_slots(100000);
    settle_in(SHAPE_OK, "");
    for (size_t i = 0; i < 3; i++) ck_assert_uint_eq(cpu_of_shard(i), 200000);
    ck_assert_uint_eq(model.slots_moved, 4);
}

TEST_LOOP(traffic_moves_nothing_if_it_is_light_or_new_or_rebalancing_is_off_or_memory_forbids, 0, 4)
{
    begin_with_six_busy_slots(_i == 0 ? 30000 : 100000);
    model.has_traffic_lasted = _i != 1;
    model.metadata->shape.rebalances = _i != 2;
    for (unsigned i = 1; _i == 3 && i <= 6; i++) model.facts[i].load.limit_bytes = 35 * MB;
    struct plan *plan = model_settle();
    ck_assert_uint_eq(model.steps, 0);
    ck_assert(plan->has_uneven_traffic == (_i == 1 || _i == 2));
    ck_assert_uint_eq(plan->note_count, _i != 0);
    plan_destroy(plan);
}
