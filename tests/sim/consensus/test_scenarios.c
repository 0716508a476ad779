/* Hand-written test scenarios for the consensus core. Each simulated message and save takes a
 * millisecond. */
#include "world.h"

#include "hooks/marks.h"
#include "lib/suite.h"

static struct world *world;

static void detect_all(void)
{
    for (unsigned i = 0; i < world->node_count; i++) world_detect_failures(world, i);
}

static void begin(unsigned node_count, unsigned voter_count)
{
    world = world_create(1, node_count, voter_count, CONSENSUS_PLANT_NONE, false);
    world_run(world, SILENCE_MS);
}

static void tear_down(void)
{
    ck_assert_msg(world->violated == INVARIANT_NONE, "%s", world->violation);
    world_destroy(world);
}

static struct consensus_view view_of(unsigned index)
{
    return consensus_view(world->nodes[index].core);
}

/* Proposes these voters, given as a bit for each node, if that change is allowed. Returns the
 * verdict on the change. */
static enum proposal_verdict propose_voters(unsigned leader, unsigned voters)
{
    struct voter_config config = { .silence_ms = SILENCE_MS, .lease_ms = SILENCE_MS };
    for (unsigned i = 0; i < world->node_count; i++)
        if (voters >> i & 1) ck_assert(voter_config_add(&config, &world->nodes[i].identity));
    return world_propose_config(world, leader, &config);
}

START_TEST(the_first_voter_replaces_a_crashed_leader_without_waiting)
{
    begin(3, 3);
    world_crash(world, 0);
    detect_all();
    world_run(world, 10); /* enough time for an election: three round trips and four saves */
    ck_assert(view_of(1).is_leader);
    ck_assert_uint_eq(view_of(1).store->committed->stamp.term, 2);
}
END_TEST

START_TEST(a_restarted_or_cut_off_voter_does_not_depose_the_leader)
{
    begin(3, 3);
    world_crash(world, 1);
    world_start(world, 1);
    world_run(world, SILENCE_MS);
    world->nodes[2].unreachable = 1u << 0;
    detect_all();
    world_run(world, 20 * SILENCE_MS);
    ck_assert(view_of(0).is_leader);
    ck_assert_uint_eq(view_of(2).store->term, 1);
    ck_assert_ptr_nonnull(view_of(1).leader);
}
END_TEST

START_TEST(a_leader_without_a_majority_resigns)
{
    begin(3, 3);
    world_crash(world, 1);
    world_crash(world, 2);
    detect_all();
    world_run(world, SILENCE_MS / 2 - 1);
    ck_assert(view_of(0).is_leader);
    world_run(world, 1);
    ck_assert(!view_of(0).is_leader);
}
END_TEST

/* Node 1 needs the vote of node 3, which trusts a leader that no longer knows it. */
START_TEST(a_new_voter_learns_that_its_leader_has_restarted)
{
    begin(4, 3);
    world_crash(world, 2);
    time_ms save_ms = world->nodes[0].save_takes_ms;
    world->nodes[0].save_takes_ms = (time_ms)1 << 40;
    ck_assert_int_eq(propose_voters(0, 0xf), PROPOSAL_ALLOWED);
    world_run(world, 10);
    world_crash(world, 0);
    world->nodes[0].save_takes_ms = save_ms;
    world_start(world, 0);
    detect_all();
    marks_reset();
    world_run(world, 5 * SILENCE_MS);
    ck_assert(view_of(1).is_leader || view_of(3).is_leader);
    ck_assert(marks_was_reached("unknown-voter-trusts-former-leader"));
}
END_TEST

START_TEST(a_leader_whose_disk_hangs_is_replaced)
{
    begin(3, 3);
    world->nodes[0].save_takes_ms = (time_ms)1 << 40;
    world_propose(world, 0);
    world_run(world, SILENCE_MS / 4 + 10);
    ck_assert(view_of(1).is_leader);
    ck_assert(view_of(1).may_propose);
}
END_TEST

/* Runs with saves of about `save_ms` on the slow nodes. The simulator normally draws widely varying
 * save times. Slow storage is steadier, which is the harder case. */
static void run_with_slow_disks(unsigned slow_nodes, time_ms save_ms, time_ms for_ms)
{
    time_ms ends_ms[NODES_MAX] = { 0 };
    for (time_ms end_ms = world->now_ms + for_ms; world->now_ms < end_ms; world_run(world, 5)) {
        if (world->violated != INVARIANT_NONE) return;
        for (unsigned i = 0; i < world->node_count; i++) {
            struct world_node *node = &world->nodes[i];
            if (node->core == NULL) continue;
            world_propose(world, i);
            if (!(slow_nodes >> i & 1)) continue;
            node->save_takes_ms = (time_ms)1 << 40;
            if (node->saved_ms == TIME_NEVER || node->saved_ms == ends_ms[i]) continue;
            node->saved_ms = ends_ms[i] =
                world->now_ms + prng_between(&world->prng, save_ms, save_ms * 5 / 4);
        }
    }
}

/* Runs with every combination of slow disks among five voters. The crashed leader either stays down
 * or restarts. */
START_TEST(a_leader_is_elected_and_stays_however_slow_the_disks_are)
{
    const time_ms save_ms = _i & 64 ? 5 * SILENCE_MS : SILENCE_MS / 2;
    world = world_create((uint64_t)_i, 5, 5, CONSENSUS_PLANT_NONE, false);
    world_run(world, SILENCE_MS);
    world_crash(world, 0);
    detect_all();
    if (_i & 32) world_start(world, 0);
    detect_all();
    uint64_t commits = world->commits;
    run_with_slow_disks(_i & 31, save_ms, 20 * save_ms);
    ck_assert_uint_ge(world->commits, commits + 3);
    ck_assert_uint_le(view_of(1).store->term, 4);
}
END_TEST

START_TEST(with_three_voters_one_changes_at_a_time_and_never_the_leader)
{
    begin(5, 3);
    ck_assert_int_eq(propose_voters(1, 0x0f), PROPOSAL_NOT_LEADER);
    ck_assert_int_eq(propose_voters(0, 0x0b), PROPOSAL_CHANGE_TOO_LARGE);
    ck_assert_int_eq(propose_voters(0, 0x06), PROPOSAL_REMOVES_LEADER);
    ck_assert_int_eq(propose_voters(0, 0x0f), PROPOSAL_ALLOWED);
    ck_assert_int_eq(propose_voters(0, 0x1f), PROPOSAL_LAST_UNCOMMITTED);
    world_run(world, 10);
    world_hand_over(world, 0);
    world_run(world, 20);
    ck_assert_int_eq(propose_voters(1, 0x0e), PROPOSAL_ALLOWED);
}
END_TEST

START_TEST(a_leader_goes_on_when_the_other_voters_die_one_after_the_other)
{
    begin(3, 3);
    world_crash(world, 2);
    ck_assert_int_eq(propose_voters(0, 0x3), PROPOSAL_ALLOWED);
    world_run(world, 10);
    world_crash(world, 1);
    detect_all();
    world_run(world, 5 * SILENCE_MS);
    ck_assert_int_eq(propose_voters(0, 0x1), PROPOSAL_ALLOWED);
    world_run(world, 10);
    ck_assert_uint_eq(view_of(0).store->committed->config.count, 1);
}
END_TEST

START_TEST(a_sole_voter_that_crashes_as_it_passes_the_vote_on_leaves_a_committed_value)
{
    begin(2, 1);
    ck_assert_int_eq(propose_voters(0, 0x2), PROPOSAL_ALLOWED);
    world->nodes[0].unreachable = 1u << 1;
    world_run(world, 1);
    world_crash(world, 0);
    world_start(world, 0);
    world->nodes[0].unreachable = 0;
    world_relay(world, 0, 1);
    world_run(world, 10);
    ck_assert(view_of(1).is_leader);
}
END_TEST

START_TEST(a_store_that_was_restored_from_a_copy_stops_its_node)
{
    begin(3, 3);
    struct buffer copy = { 0 };
    buffer_append(&copy, buffer_bytes(&world->nodes[1].disk));
    world_propose(world, 0);
    world_run(world, 10);
    world_crash(world, 1);
    buffer_fini(&world->nodes[1].disk);
    world->nodes[1].disk = copy;
    world_start(world, 1);
    world_run(world, 10);
    ck_assert(view_of(1).has_stopped);
    /* The simulator's checker takes a node that halts itself for a violation
     * (INVARIANT_NO_FALSE_ALARM). Expect and clear that violation, because in this test the node is
     * right to halt. */
    ck_assert_int_eq(world->violated, INVARIANT_NO_FALSE_ALARM);
    world->violated = INVARIANT_NONE;
}
END_TEST

START_TEST(two_committed_values_of_one_version_stop_a_node)
{
    begin(2, 1);
    const struct consensus_value *mine = view_of(0).store->committed;
    struct consensus_message relay = {
        .type = CONSENSUS_RELAY,
        .sender = world->nodes[1].identity,
        .value = consensus_value_create(mine->stamp, &mine->config, BYTES("other")),
    };
    struct consensus_event event = { CONSENSUS_RECEIVED, world->now_ms, &relay, NULL, 0 };
    struct consensus_effects effects = { 0 };
    consensus_step(world->nodes[0].core, &event, &effects);
    ck_assert_uint_eq(effects.count, 1);
    ck_assert_int_eq(effects.items[0].type, CONSENSUS_FORKED);
    ck_assert(!view_of(0).is_leader);
    consensus_effects_fini(&effects);
    consensus_message_fini(&relay);
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("consensus");
    tcase_add_checked_fixture(tests, NULL, tear_down);
    tcase_add_test(tests, the_first_voter_replaces_a_crashed_leader_without_waiting);
    tcase_add_test(tests, a_restarted_or_cut_off_voter_does_not_depose_the_leader);
    tcase_add_test(tests, a_leader_without_a_majority_resigns);
    tcase_add_test(tests, a_new_voter_learns_that_its_leader_has_restarted);
    tcase_add_test(tests, a_leader_whose_disk_hangs_is_replaced);
    tcase_add_loop_test(tests, a_leader_is_elected_and_stays_however_slow_the_disks_are, 0, 128);
    tcase_add_test(tests, with_three_voters_one_changes_at_a_time_and_never_the_leader);
    tcase_add_test(tests, a_leader_goes_on_when_the_other_voters_die_one_after_the_other);
    tcase_add_test(tests,
                   a_sole_voter_that_crashes_as_it_passes_the_vote_on_leaves_a_committed_value);
    tcase_add_test(tests, a_store_that_was_restored_from_a_copy_stops_its_node);
    tcase_add_test(tests, two_committed_values_of_one_version_stop_a_node);
    return suite_run("consensus", tests);
}
