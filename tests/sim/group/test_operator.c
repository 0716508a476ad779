/* Scenarios of cluster states that only an operator can repair. They test the simulated operator
 * that random histories use: if it could not repair one of these states, those histories would fail
 * although the server has no bug. */
#include "sim/group/faults.h"
#include "sim/group/story_test.h"

static bool is_repaired(struct sim *sim)
{
    group_history_operate(sim);
    return sim_is_healthy(sim);
}

/* Creates a simulated cluster in classic mode that gets no writes, because a node gives up its
 * slots only if it has no keys. */
static struct sim *classic_without_keys(unsigned primaries, unsigned replicas, int seed)
{
    return world_in_classic((struct sim_options){
        .primaries = primaries, .replicas = replicas, .no_writes = true, .seed = (uint64_t)seed });
}

static void reset(struct sim *sim, sim_who who, bool is_hard)
{
    sim->members_may_change = true;
    check_forgiven(sim, sim_node(sim, who));
    struct cluster_order order = { .type = ORDER_RESET, .is_hard = is_hard };
    ck_assert(sim_order(sim, who, &order, NULL));
}

/* In classic mode, the other nodes still list a node as a slot's owner after it has dropped the
 * slot by DELSLOTS. */
START_TEST(a_slot_that_only_its_owner_has_dropped_is_added_there_again)
{
    struct sim *sim = classic_without_keys(3, 0, _i);
    const unsigned slot = SLOT_COUNT / 2;
    ck_assert(sim_order_slot(sim, PRIMARY(1), ORDER_DEL_SLOTS, slot));
    expect_throughout(sim, sim_owner_of(sim, slot) == NOBODY, 3000);
    wait_for(sim, is_repaired, 5000, PRIMARY(1));
    expect_reached("operator-adds-dropped-slot");
    ck_assert_uint_eq(sim_owner_of(sim, slot), 1);
    sim_destroy(sim);
}
END_TEST

START_TEST(the_only_owner_gets_its_slots_again_after_a_reset)
{
    struct sim *sim = classic_without_keys(1, 1, _i);
    reset(sim, PRIMARY(0), false);
    sim_meet(sim, PRIMARY(0), REPLICA(0, 0));
    expect_throughout(sim, sim_owner_of(sim, 1) == NOBODY, 3000);
    wait_for(sim, is_repaired, 10000, PRIMARY(0));
    expect_reached("operator-restores-reset-owner");
    ck_assert_uint_eq(sim_owner_of(sim, 1), 0);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_reset_and_a_wiped_member_that_know_only_each_other_are_introduced)
{
    struct sim *sim = shape_in_classic(3, 1, _i);
    const sim_who wiped = REPLICA(1, 0), was_reset = REPLICA(0, 0);
    sim_restart(sim, wiped, RESTART_WIPED);
    reset(sim, was_reset, true);
    sim_meet(sim, was_reset, wiped);
    sim_run(sim, 3000);
    ck_assert_uint_eq(cluster_peer_count(sim_core(sim, wiped)), 2);
    wait_for(sim, is_repaired, 10000, wiped);
    expect_reached("members-know-only-each-other");
    ck_assert_int_ge(cluster_peer_find(sim_core(sim, wiped), &sim_node(sim, PRIMARY(0))->id), 0);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group operator");
    tcase_add_loop_test(tcase, a_slot_that_only_its_owner_has_dropped_is_added_there_again, 1, 4);
    tcase_add_loop_test(tcase, the_only_owner_gets_its_slots_again_after_a_reset, 1, 4);
    tcase_add_loop_test(tcase, a_reset_and_a_wiped_member_that_know_only_each_other_are_introduced,
                        1, 4);
    return run_stories(tcase, "group operator");
}
