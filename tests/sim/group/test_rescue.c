/* Scenarios in which most voters, or all nodes of a shard, are gone. They test the rescue of the
 * consensus group by the remaining nodes, the recovery of shards, and shards whose data are known
 * to be lost. */
#include "sim/group/story_test.h"

#include "cluster/election/recovery_rules.h"
#include "cluster/state/mode.h"

static uint64_t bit_of(unsigned who)
{
    ensure(who < 64);
    return (uint64_t)1 << who;
}

static struct sim *named_world(unsigned primaries, unsigned replicas, int seed,
                               enum cluster_plant plant)
{
    return world_in_consensus((struct sim_options){ .primaries = primaries,
                                                    .replicas = replicas,
                                                    .seed = (uint64_t)seed,
                                                    .by_formation = true,
                                                    .has_names = true,
                                                    .serves_partly = true,
                                                    .silence_timeout_ms = 1000,
                                                    .plant = plant });
}

static uint64_t shard_of(struct sim *sim, unsigned slot)
{
    const struct metadata *metadata = metadata_of(sim, writer_of(sim, slot));
    uint64_t nodes = 0;
    for (size_t i = 0; i < metadata->member_count; i++)
        if (metadata->members[i].shard == metadata->owners[slot])
            nodes |= bit_of(sim_find_node(sim, &metadata->members[i].identity.node)->index);
    return nodes;
}

static unsigned first_of(uint64_t nodes)
{
    ensure(nodes != 0);
    return (unsigned)__builtin_ctzll(nodes);
}

static uint64_t all_but(struct sim *sim, uint64_t nodes)
{
    return (bit_of(sim_node_count(sim)) - 1) & ~nodes;
}

/* Chooses a majority of the voters, preferring primaries, but never all nodes of a shard. Returns a
 * bit for each chosen node. */
static uint64_t most_voters(struct sim *sim)
{
    unsigned left = view_of(sim, 0).voter_count / 2 + 1;
    uint64_t chosen = 0;
    for (unsigned at = 0; at < 2 * sim_node_count(sim) && left > 0; at++) {
        unsigned who = at % sim_node_count(sim);
        if (!is_voter(sim, 0, who) || sim_is_primary(sim, who) != (at == who)) continue;
        bool empties_shard = false;
        for (unsigned slot = 0; slot < SLOT_COUNT; slot += SLOT_COUNT / 8)
            empties_shard |= (shard_of(sim, slot) & ~(chosen | bit_of(who))) == 0;
        if (empties_shard) continue;
        chosen |= bit_of(who);
        left--;
    }
    ck_assert_uint_eq(left, 0);
    return chosen;
}

static void restart_all(struct sim *sim, uint64_t nodes, enum sim_restart how)
{
    for (uint64_t left = nodes; left != 0; left &= left - 1) sim_crash(sim, first_of(left));
    for (uint64_t left = nodes; left != 0; left &= left - 1) sim_restart(sim, first_of(left), how);
}

/* A copy of a node's disk, kept while the node runs on another disk. */
struct volume {
    struct buffer conf, file;
};

static struct volume copy_volume(struct sim *sim, unsigned who)
{
    struct volume volume = { 0 };
    buffer_append(&volume.conf, buffer_bytes(&sim_node(sim, who)->disk));
    buffer_append(&volume.file, buffer_bytes(&sim_node(sim, who)->group.file));
    return volume;
}

/* Restarts the node with the files in `volume`, and takes ownership of them. */
static void restart_on(struct sim *sim, unsigned who, struct volume volume)
{
    struct sim_node *node = sim_node(sim, who);
    sim_crash(sim, who);
    buffer_fini(&node->disk);
    buffer_fini(&node->group.file);
    node->disk = volume.conf;
    node->group.file = volume.file;
    sim_restart(sim, who, RESTART_EMPTY);
}

static bool has_logged(struct sim *sim, const char *text)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (strstr(sim_trace(sim, i), text) != NULL) return true;
    return false;
}

static bool says_lost(struct sim *sim, unsigned who)
{
    struct cluster_status status;
    sim_status(sim, who, &status);
    return status.needs_operator && strstr(status.why_not, "lost on all its nodes") != NULL;
}

static void declare_a_cache(struct sim *sim)
{
    struct shared_items items = { 0 };
    struct buffer change = { 0 };
    shared_items_put(&items, SHARED_OPTION, BYTES(SHARED_ACCEPT_LOSS), BYTES("yes"));
    put_shared_items(&change, &items);
    sim_order(sim, 0,
              &(struct cluster_order){ .type = ORDER_SHARE,
                                       .change = buffer_bytes(&change),
                                       .change_id = 1,
                                       .group_number = view_of(sim, 0).group_number,
                                       .revision = metadata_of(sim, 0)->shared.revision },
              NULL);
    expect_done(sim, 0);
    ck_assert(metadata_accepts_loss(metadata_of(sim, 0)));
    buffer_fini(&change);
    shared_items_fini(&items);
    sim_run(sim, 500);
}

static bool is_whole(struct sim *sim)
{
    return sim_has_consensus(sim) && metadata_of(sim, 0)->member_count == sim_node_count(sim);
}

/* --- rescue --- */

static const struct {
    unsigned primaries, replicas;
} shapes[] = { { 1, 1 }, { 1, 2 }, { 1, 4 }, { 2, 1 }, { 3, 1 }, { 3, 2 } };

/* Most voters restart without their files, and the cluster must recover with its data. With one
 * primary and one replica, this means that an empty node must replace the only voter. */
START_TEST(a_cluster_whose_voters_are_gone_goes_on_with_its_data)
{
    size_t row = (size_t)_i / 2;
    struct sim *sim = named_world(shapes[row].primaries, shapes[row].replicas, _i, PLANT_NONE);
    uint64_t number = view_of(sim, 0).group_number, lost = most_voters(sim);
    uint64_t offset = sim_offset(sim, first_of(shard_of(sim, 0) & ~lost));
    unsigned voter_count = view_of(sim, 0).voter_count;
    for (uint64_t left = lost; left != 0 && _i % 2; left &= left - 1)
        sim_power_off(sim, first_of(left));
    restart_all(sim, lost, RESTART_WIPED);
    expect_within(sim, writer_of(sim, 0) != NOBODY, 10000);
    ck_assert_uint_ge(sim_offset(sim, writer_of(sim, 0)), offset);
    expect_within(sim, is_whole(sim) && view_of(sim, 0).voter_count == voter_count, 30000);
    ck_assert_uint_eq(view_of(sim, 0).group_number, number);
    ck_assert(has_logged(sim, "Rescue: "));
    ck_assert(!has_logged(sim, "waits for node"));
    sim_destroy(sim);
}
END_TEST

/* Two of three members lose their files. The empty nodes that replace them restart once more, each
 * with a nodes.conf that shows a primary without replicas. They must still count as new nodes, so
 * that the cluster recovers. */
START_TEST(successors_that_restart_before_the_rescue_stay_fresh)
{
    struct sim *sim = named_world(1, 2, _i, PLANT_NONE);
    uint64_t lost = all_but(sim, bit_of(writer_of(sim, 0)));
    restart_all(sim, lost, RESTART_WIPED);
    sim_run(sim, 300);
    for (uint64_t left = lost; left != 0; left &= left - 1) sim_crash(sim, first_of(left));
    sim_run(sim, 1500);
    restart_all(sim, lost, RESTART_WITH_DATA);
    expect_within(sim, is_whole(sim), 30000);
    sim_destroy(sim);
}
END_TEST

/* The leader proposes to admit a new node in place of a member whose disk was wiped. The only other
 * voter cannot save that proposal, so it is never committed. When that voter is wiped too, the
 * rescue must not wait for the new node. */
START_TEST(a_rescue_does_not_wait_for_a_successor_whose_admission_is_not_committed)
{
    struct sim *sim = named_world(1, 2, 1, PLANT_NONE);
    unsigned leader = sim_leader(sim), first = (leader + 1) % 3, second = (leader + 2) % 3;
    sim_set_disk(sim, second, true, 0);
    restart_all(sim, bit_of(first), RESTART_WIPED);
    expect_within(sim, store_of(sim, leader)->accepted != store_of(sim, leader)->committed, 3000);
    sim_set_disk(sim, second, false, 0);
    restart_all(sim, bit_of(second), RESTART_WIPED);
    expect_within(sim, is_whole(sim), 30000);
    ck_assert(has_logged(sim, "Rescue: "));
    expect_reached("rescue-skips-applicant");
    sim_destroy(sim);
}
END_TEST

START_TEST(voters_that_lose_their_stores_keep_the_group_and_every_write)
{
    struct sim *sim = shape_in_consensus(shapes[_i].primaries, shapes[_i].replicas, _i);
    uint64_t number = view_of(sim, 0).group_number, lost = most_voters(sim);
    sim->group.keeps_writes = true;
    for (uint64_t left = lost; left != 0; left &= left - 1) {
        sim_crash(sim, first_of(left));
        sim_lose_store(sim, first_of(left), false);
    }
    restart_all(sim, lost, RESTART_WITH_DATA);
    expect_within(sim, sim_has_consensus(sim), 15000);
    ck_assert_uint_eq(view_of(sim, 0).group_number, number);
    sim_run(sim, 2000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Most voters are lost, and one of the two surviving nodes has older metadata and data. With some
 * seeds, that node would be the first to attempt the rescue. The newest metadata and data must
 * still be kept. */
START_TEST(a_rescue_waits_for_every_member_and_keeps_the_newest_commit_and_data)
{
    struct sim *sim = named_world(1, 4, _i, PLANT_NONE);
    unsigned primary = writer_of(sim, 0);
    uint64_t lost = most_voters(sim), survivors = all_but(sim, lost);
    unsigned behind = first_of(survivors), ahead = first_of(survivors & ~bit_of(behind));
    sim_crash(sim, behind);
    sim_order_slot(sim, primary, ORDER_PIN, 7);
    expect_done(sim, primary);
    sim_run(sim, 1000);
    sim_crash(sim, ahead);
    uint64_t offset = sim_offset(sim, ahead);
    sim_restart(sim, behind, RESTART_WITH_DATA);
    restart_all(sim, lost, RESTART_WIPED);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 90000);
    ck_assert(has_logged(sim, "The cluster recovers by itself when every remaining member"));
    /* The nodes `ahead` and `behind` have both restarted, so neither knows the age of its data. */
    sim_restart(sim, ahead, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) != NOBODY, 10000);
    ck_assert_uint_eq(writer_of(sim, 0), ahead);
    ck_assert_uint_ge(sim_offset(sim, ahead), offset);
    ck_assert_uint_eq(view_of(sim, ahead).recoveries, 1);
    ck_assert(slot_set_has(&metadata_of(sim, ahead)->shape.pinned, 7));
    heal_and_finish(sim, is_whole);
}
END_TEST

START_TEST(a_cache_waits_for_a_member_without_a_vote_for_a_minute)
{
    struct sim *sim = named_world(1, 3, _i, PLANT_NONE);
    declare_a_cache(sim);
    uint64_t lost = most_voters(sim);
    unsigned away = 0;
    while (is_voter(sim, 0, away)) away++;
    sim_crash(sim, away);
    restart_all(sim, lost, RESTART_WIPED);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, LOSS_PATIENCE_MS - 5000);
    expect_within(sim, writer_of(sim, 0) != NOBODY, 15000);
    ck_assert(metadata_accepts_loss(metadata_of(sim, writer_of(sim, 0))));
    heal_and_finish(sim, is_whole);
}
END_TEST

static unsigned find_rescuer(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        struct group_view view = view_of(sim, i);
        if (view.rescue_ballot == 0 || view.store->accepted == NULL) continue;
        if (view.store->accepted->stamp.version == view.rescue_ballot) return i;
    }
    return NOBODY;
}

static bool has_anybody_voted(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (view_of(sim, i).rescue_ballot != 0) return true;
    return false;
}

/* A cluster that has lost most voters must recover even if another fault interrupts the recovery.
 * For various n, the fault hits the node that takes the n-th protocol step after the first vote. */
START_TEST(a_rescue_survives_a_fault_at_each_step)
{
    bool has_names = _i / STEP_FAULTS % 2 == 0;
    for (unsigned step = 1; step <= 40; step += 1 + step / 6) {
        struct sim *sim = has_names ? named_world(1, 4, (int)step, PLANT_NONE)
                                    : shape_in_consensus(1, 4, (int)step);
        uint64_t lost = most_voters(sim);
        /* Expect only the data up to the lowest replication offset among the surviving nodes,
         * because the injected fault may hit a survivor with more data. */
        uint64_t offset = UINT64_MAX;
        for (uint64_t left = all_but(sim, lost); left != 0; left &= left - 1)
            offset = MIN(offset, sim_offset(sim, first_of(left)));
        for (uint64_t left = lost; left != 0; left &= left - 1) {
            sim_crash(sim, first_of(left));
            sim_lose_store(sim, first_of(left), false);
        }
        restart_all(sim, lost, has_names ? RESTART_WIPED : RESTART_WITH_DATA);
        expect_within(sim, has_anybody_voted(sim), 10000);
        sim->group.trap = (struct step_trap){ step, _i % STEP_FAULTS, 3000 };
        sim_run(sim, step % 2 ? 100 : 4000);
        sim->group.trap.countdown = 0;
        sim_heal(sim);
        for (unsigned i = 0; i < sim_node_count(sim); i++)
            if (sim_core(sim, i) == NULL) sim_restart(sim, i, RESTART_WITH_DATA);
        expect_within(sim, writer_of(sim, 0) != NOBODY, 30000);
        ck_assert_uint_ge(sim_offset(sim, writer_of(sim, 0)), offset);
        heal_and_finish(sim, is_whole);
    }
}
END_TEST

/* Two voters start on empty disks by mistake, and then again on their original disks. By then the
 * third voter has voted for a rescue, and no other node has heard of that vote. */
START_TEST(a_member_that_has_voted_returns_to_a_group_that_works_after_all)
{
    struct sim *sim = named_world(1, 3, _i, PLANT_NONE);
    unsigned primary = writer_of(sim, 0);
    uint64_t lost = 0;
    for (unsigned i = 0; i < 4 && __builtin_popcountll(lost) < 2; i++)
        if (i != primary && is_voter(sim, primary, i)) lost |= bit_of(i);
    unsigned one = first_of(lost), other = first_of(lost & ~bit_of(one));
    struct volume volumes[] = { copy_volume(sim, one), copy_volume(sim, other) };
    restart_all(sim, lost, RESTART_WIPED);
    expect_within(sim, has_anybody_voted(sim), 10000);
    ck_assert_uint_eq(find_rescuer(sim), NOBODY);
    uint64_t survivors = all_but(sim, lost);
    for (uint64_t left = survivors; left != 0; left &= left - 1) sim_power_off(sim, first_of(left));
    restart_on(sim, one, volumes[0]);
    restart_on(sim, other, volumes[1]);
    expect_within(sim, sim_leader(sim) != NOBODY, 10000);
    restart_all(sim, survivors, RESTART_WITH_DATA);
    expect_within(sim, sim_has_consensus(sim), 30000);
    ck_assert(has_logged(sim, "Rescue: 4 of 4 members remain"));
    expect_reached("restarted-leader-is-trusted");
    sim_destroy(sim);
}
END_TEST

/* A cluster's only voter adds more voters, and one of those dies. The change must still commit,
 * because a sole voter needs only its own save to disk for that. */
START_TEST(a_sole_voter_goes_on_if_a_new_voter_dies)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    unsigned primary = writer_of(sim, 0), one = (primary + 1) % 3, other = (primary + 2) % 3;
    sim_crash(sim, one);
    sim_stop(sim, other);
    expect_within(sim, sim_core(sim, other) == NULL, 5000);
    expect_within(sim, view_of(sim, primary).voter_count == 1, 1000);
    sim_restart(sim, other, RESTART_WITH_DATA);
    sim_restart(sim, one, RESTART_WITH_DATA);
    expect_within(sim, is_voter(sim, primary, one), 10000);
    sim_crash(sim, _i % 2 ? one : other);
    expect_throughout(sim, sim_may_write(sim, primary), 15000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* --- two rules of the rescue, each with the bug that breaks it --- */

/* Scenario: most voters stop one by one, and lose their files. Of the two surviving nodes, one is
 * down meanwhile; the other becomes the primary and the sole voter, and is then cut off. The first
 * survivor returns unaware of this, and is told to force a failover. */
static void a_survivor_has_become_the_sole_voter(struct sim *sim)
{
    uint64_t lost = most_voters(sim), survivors = all_but(sim, lost);
    unsigned behind = first_of(survivors), last = first_of(survivors & ~bit_of(behind));
    sim_crash(sim, behind);
    for (uint64_t left = lost; left != 0; left &= left - 1) {
        sim_run(sim, 8000);
        sim_stop(sim, first_of(left));
    }
    expect_within(sim, sim_may_write(sim, last) && view_of(sim, last).voter_count == 1, 20000);
    sim_isolate(sim, last);
    sim_restart(sim, behind, RESTART_WITH_DATA);
    restart_all(sim, lost, RESTART_WIPED);
    sim_run(sim, 5000);
    sim_failover(sim, behind, FAILOVER_FORCE);
    sim_run(sim, 8000);
}

/* The primary commits a metadata change while two nodes are down. Then most voters, including the
 * primary, lose their disks, and those two nodes attempt a rescue. When one has voted for the
 * rescue and the other has begun it, the primary restarts from a copy of its old disk, in place of
 * the empty node that replaced it. */
static void a_gone_node_returns_during_the_rescue(struct sim *sim)
{
    unsigned primary = writer_of(sim, 0);
    uint64_t lost = most_voters(sim);
    for (uint64_t left = all_but(sim, lost); left != 0; left &= left - 1)
        sim_crash(sim, first_of(left));
    run_until(sim, sim_leader(sim) != NOBODY, 3000);
    sim_order_slot(sim, primary, ORDER_PIN, 7);
    expect_done(sim, primary);
    sim_run(sim, 200);
    struct volume volume = copy_volume(sim, primary);
    restart_all(sim, lost, RESTART_WIPED);
    restart_all(sim, all_but(sim, lost), RESTART_WITH_DATA);
    expect_within(sim, find_rescuer(sim) != NOBODY, 10000);
    sim_isolate(sim, find_rescuer(sim));
    restart_on(sim, primary, volume);
    sim_run(sim, 5000);
    sim_restart(sim, primary, RESTART_WIPED);
}

static const struct {
    void (*story)(struct sim *sim);
    enum cluster_plant plant;
    const char *invariant;
} plants[] = {
    { a_survivor_has_become_the_sole_voter, PLANT_RESCUE_BY_SOME, "one-writer" },
    { a_gone_node_returns_during_the_rescue, PLANT_HEARING_THE_GONE, "rescue-keeps-commits" },
};

START_TEST(with_the_rule_the_cluster_recovers)
{
    struct sim *sim = named_world(1, 4, 1, PLANT_NONE);
    plants[_i].story(sim);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(without_it_the_invariant_is_violated)
{
    struct sim *sim = named_world(1, 4, 1, plants[_i].plant);
    plants[_i].story(sim);
    ck_assert_pstr_eq(sim->invariant, plants[_i].invariant);
    sim_destroy(sim);
}
END_TEST

/* --- known loss --- */

static const enum sim_restart losses[] = { RESTART_WIPED, RESTART_EMPTY };

static unsigned find_saying_lost(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (says_lost(sim, i)) return i;
    return NOBODY;
}

/* A shard whose nodes have all lost their data must accept no write until an operator allows it. In
 * the runs with two shards, that shard may hold most of the voters, so the test also covers
 * recovery from their loss (a rescue). */
START_TEST(a_shard_without_a_copy_waits_for_the_operator)
{
    struct sim *sim = named_world(2 + (unsigned)_i / 2 % 2, 1, _i, PLANT_NONE);
    restart_all(sim, shard_of(sim, 0), losses[_i % 2]);
    expect_within(sim, find_saying_lost(sim) != NOBODY, 10000);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 2 * LOSS_PATIENCE_MS);
    ck_assert_uint_ne(writer_of(sim, SLOT_COUNT - 1), NOBODY);
    ck_assert(has_logged(sim, "without them, run eir-cli --cluster recover"));
    unsigned who = find_saying_lost(sim);
    ck_assert(sim_order(sim, who, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL));
    expect_within(sim, writer_of(sim, 0) == who, 5000);
    heal_and_finish(sim, is_whole);
}
END_TEST

/* cluster-accept-loss is set to yes either before the shard loses its data, or while the shard
 * waits for the operator. */
START_TEST(a_cache_serves_such_a_shard_by_itself)
{
    struct sim *sim = named_world(3, 1, _i, PLANT_NONE);
    if (_i / 2 % 2 == 0) declare_a_cache(sim);
    restart_all(sim, shard_of(sim, 0), losses[_i % 2]);
    if (_i / 2 % 2 == 1) {
        expect_within(sim, find_saying_lost(sim) != NOBODY, 10000);
        sim_run(sim, 2000);
        declare_a_cache(sim);
    }
    expect_within(sim, writer_of(sim, 0) != NOBODY, 10000);
    heal_and_finish(sim, is_whole);
}
END_TEST

/* An absent replica may still have the data that its primary has lost, so the shard waits for it.
 * Even a cluster that is declared a cache waits for a minute. */
START_TEST(a_replica_that_is_away_is_no_known_loss)
{
    struct sim *sim = named_world(3, 1, _i, PLANT_NONE);
    bool is_cache = _i / 2 % 2 == 1;
    if (is_cache) declare_a_cache(sim);
    unsigned primary = writer_of(sim, 0), replica = first_of(shard_of(sim, 0) & ~bit_of(primary));
    sim_crash(sim, replica);
    sim_restart(sim, primary, losses[_i % 2]);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY && !says_lost(sim, primary),
                      is_cache ? LOSS_PATIENCE_MS - 5000 : 2 * LOSS_PATIENCE_MS);
    if (is_cache) sim_node(sim, primary)->data.was_emptied = false;
    if (!is_cache) sim_restart(sim, replica, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) == (is_cache ? primary : replica), 15000);
    heal_and_finish(sim, is_whole);
}
END_TEST

START_TEST(without_names_a_cluster_that_restarts_empty_serves_as_the_releases_do)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    restart_all(sim, all_but(sim, 0), RESTART_EMPTY);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group rescue");
    const int shape_count = (int)COUNT_OF(shapes), plant_count = (int)COUNT_OF(plants);
    tcase_add_loop_test(tcase, a_cluster_whose_voters_are_gone_goes_on_with_its_data, 0,
                        2 * shape_count);
    tcase_add_loop_test(tcase, voters_that_lose_their_stores_keep_the_group_and_every_write, 0,
                        shape_count);
    tcase_add_loop_test(tcase, a_rescue_waits_for_every_member_and_keeps_the_newest_commit_and_data,
                        0, 4);
    tcase_add_loop_test(tcase, a_cache_waits_for_a_member_without_a_vote_for_a_minute, 0, 2);
    tcase_add_loop_test(tcase, a_rescue_survives_a_fault_at_each_step, 0, 2 * STEP_FAULTS);
    tcase_add_loop_test(tcase, a_member_that_has_voted_returns_to_a_group_that_works_after_all, 2,
                        5);
    tcase_add_loop_test(tcase, a_sole_voter_goes_on_if_a_new_voter_dies, 0, 2);
    tcase_add_loop_test(tcase, with_the_rule_the_cluster_recovers, 0, plant_count);
    tcase_add_loop_test(tcase, without_it_the_invariant_is_violated, 0, plant_count);
    tcase_add_loop_test(tcase, a_shard_without_a_copy_waits_for_the_operator, 0, 4);
    tcase_add_loop_test(tcase, a_cache_serves_such_a_shard_by_itself, 0, 4);
    tcase_add_loop_test(tcase, a_replica_that_is_away_is_no_known_loss, 0, 4);
    tcase_add_loop_test(
        tcase, without_names_a_cluster_that_restarts_empty_serves_as_the_releases_do, 0, 2);
    tcase_add_loop_test(tcase, successors_that_restart_before_the_rescue_stay_fresh, 0, 4);
    tcase_add_test(tcase, a_rescue_does_not_wait_for_a_successor_whose_admission_is_not_committed);
    return run_stories(tcase, "group rescue");
}
