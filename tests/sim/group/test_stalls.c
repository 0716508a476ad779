/* Tests planned failovers while disks stall or fail. No such failover may begin unless the voters
 * can write to their disks. */
#include "sim/group/story_test.h"

enum cause { BY_ALARM, BY_SCRIPT, BY_ORDER, BY_CANCELLED_STOP, CAUSE_COUNT };

static const struct {
    unsigned primaries, replicas;
} shapes[] = { { 3, 1 }, { 1, 2 }, { 1, 1 } };

static bool all_serve(struct sim *sim)
{
    for (unsigned i = 0; i < sim->options.primaries; i++)
        if (!sim_may_write(sim, PRIMARY(i))) return false;
    return true;
}

static void repair_disks(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_set_disk(sim, i, false, 0);
}

static void ask_for_failover(struct sim *sim, enum cause cause)
{
    struct sim_node *primary = sim_node(sim, PRIMARY(0));
    if (cause == BY_ORDER) ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_PLAIN));
    if (cause == BY_ALARM) primary->group.stalled_us = sim->now_us;
    primary->group.wants_successor = cause == BY_SCRIPT;
    if (cause != BY_CANCELLED_STOP) return;
    sim_stop(sim, PRIMARY(0));
    sim_run(sim, 500);
    primary->data.is_stopping = false; /* cancel the stop, as when SHUTDOWN's final save fails */
}

/* Provokes a failover while most voters cannot write to disk. `index` selects the failover's cause.
 * The nodes do not report their bad disks, so the disks cause no failover themselves. */
static struct sim *play(int index, enum cluster_plant plant)
{
    enum cause cause = (enum cause)(index % CAUSE_COUNT);
    bool fails = index / CAUSE_COUNT % 2;
    size_t shape = (size_t)index / CAUSE_COUNT / 2;
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = shapes[shape].primaries,
                                                               .replicas = shapes[shape].replicas,
                                                               .seed = (uint64_t)index,
                                                               .plant = plant });
    sim->group.keeps_writes = true;
    stall_majority(sim, (unsigned)index, fails);
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_node(sim, i)->group.stalled_us = 0;
    ask_for_failover(sim, cause);
    return sim;
}

#define STORY_COUNT (COUNT_OF(shapes) * 2 * CAUSE_COUNT)

START_TEST(a_primary_serves_on_while_the_voters_cannot_save)
{
    struct sim *sim = play(_i, PLANT_NONE);
    expect_throughout(sim, all_serve(sim), 12000);
    ck_assert_ptr_nonnull(
        strstr(sim_trace(sim, PRIMARY(0)), "no majority of the voters has saved"));
    sim_node(sim, PRIMARY(0))->group.wants_successor = false;
    repair_disks(sim);
    expect_throughout(sim, all_serve(sim), 5000);
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_PLAIN));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 1000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(without_the_commit_it_loses_its_lease_until_they_can)
{
    struct sim *sim = play(_i, PLANT_HAND_OVER_WITHOUT_COMMIT);
    sim_run(sim, 12000);
    ck_assert(!sim_may_write(sim, PRIMARY(0)));
    sim_node(sim, PRIMARY(0))->group.wants_successor = false;
    repair_disks(sim);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Only one disk stalls or fails: that of a primary that also leads the three or five voters.
 * Another node must take over its slots soon after the first disk alarm, which comes after 1.5
 * s. */
START_TEST(a_primary_whose_disk_alone_fails_hands_over_at_the_first_alarm)
{
    struct sim *sim = shape_in_consensus(shapes[_i % 2].primaries, shapes[_i % 2].replicas, _i);
    sim->group.keeps_writes = true;
    unsigned primary = sim_leader(sim), slot = 0;
    ck_assert(sim_is_primary(sim, primary));
    while (sim_owner_of(sim, slot) != primary) slot += SAMPLE_STRIDE;
    stall_disk(sim, sim_node(sim, primary), _i / 2 % 2);
    expect_within(sim, writer_of(sim, slot) != primary && writer_of(sim, slot) != NOBODY, 2900);
    repair_disks(sim);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A primary with a failing disk must hand over to its healthy replica, although the other replica's
 * disk fails too. The two runs swap the replicas, so in one the primary asks the failing replica
 * first. */
START_TEST(a_primary_whose_disk_fails_asks_its_replicas_in_turn)
{
    struct sim *sim =
        world_in_consensus((struct sim_options){ .primaries = 3, .replicas = 2, .seed = 1 });
    sim_node(sim, REPLICA(0, _i))->group.stalled_us = sim->now_us;
    sim_run(sim, 2000);
    /* Pause the primary, so that both replicas have all its writes. */
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = TIME_NEVER;
    ask_for_failover(sim, BY_ALARM);
    expect_within(sim, sim_may_write(sim, REPLICA(0, 1 - _i)), 4000);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_planned_failover_takes_two_commits)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    uint64_t commits = sim->group.commits;
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_PLAIN));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 500);
    ck_assert_uint_eq(sim->group.commits, commits + 2);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_stop_while_the_voters_cannot_save_ends_and_loses_nothing)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    sim->group.keeps_writes = true;
    stall_majority(sim, (unsigned)_i, true);
    sim_stop(sim, PRIMARY(0));
    expect_within(sim, sim_core(sim, PRIMARY(0)) == NULL, 3500);
    repair_disks(sim);
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 10000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_failover_that_waits_for_its_commit_goes_on_in_classic_mode)
{
    struct sim *sim = shape_that_may_switch_off(3, 1, _i);
    stall_majority(sim, 0, true);
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_PLAIN));
    sim_run(sim, 200);
    sim_order(sim, PRIMARY(0), &(struct cluster_order){ .type = ORDER_ABANDON }, NULL);
    repair_disks(sim);
    expect_within(sim, sim_is_primary(sim, REPLICA(0, 0)), 4000);
    ck_assert_uint_eq(view_of(sim, REPLICA(0, 0)).mode, MODE_CLASSIC);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group stalls");
    tcase_add_loop_test(tcase, a_primary_serves_on_while_the_voters_cannot_save, 0, STORY_COUNT);
    tcase_add_loop_test(tcase, without_the_commit_it_loses_its_lease_until_they_can, 0,
                        2 * CAUSE_COUNT);
    tcase_add_loop_test(tcase, a_primary_whose_disk_alone_fails_hands_over_at_the_first_alarm, 0,
                        12);
    tcase_add_loop_test(tcase, a_primary_whose_disk_fails_asks_its_replicas_in_turn, 0, 2);
    tcase_add_loop_test(tcase, a_planned_failover_takes_two_commits, 1, 3);
    tcase_add_loop_test(tcase, a_stop_while_the_voters_cannot_save_ends_and_loses_nothing, 1, 4);
    tcase_add_loop_test(tcase, a_failover_that_waits_for_its_commit_goes_on_in_classic_mode, 1, 3);
    return run_stories(tcase, "group stalls");
}
