/* Tests a primary's term of office (tenure) in consensus mode: its lease, and the wait for that
 * lease to end before a successor starts (the fence). The lowest-numbered nodes are primaries, and
 * the others are assigned to them in turn as replicas. toy_watch and toy_await check every
 * millisecond that no two nodes accept writes for one slot. */
#include "lib/unit.h"
#include "unit/cluster/toy_group.h"

#define TIMEOUT_MS 2000 /* the test cluster's node timeout; also the length of a lease grant */

static const struct metadata_shard *shard_of(struct toy *toy, int index)
{
    struct node_id id = toy_id(toy, index);
    return metadata_shard_of(toy_group(toy, index).metadata, &id);
}

TEST_LOOP(a_primary_that_is_cut_off_stops_before_its_successor_starts, 0, 2)
{
    int primaries = _i == 0 ? 1 : 3;
    int replica = primaries;
    struct toy *toy = toy_in_group(_i == 0 ? 3 : 6, primaries, 1);
    if (_i == 0) toy_forbid_failover(toy, 2);
    uint64_t epoch = toy_status(toy, 0).current_epoch;
    toy->nodes[0].is_cut = true;
    toy_watch(toy, TIMEOUT_MS * 4 / 5);
    ck_assert(!toy_executes(toy, 0, 0));
    ck_assert_int_ge(toy_await(toy, replica, 0, 4 * TIMEOUT_MS), 0);
    ck_assert_uint_gt(toy_status(toy, replica).config_epoch, epoch);
    toy->nodes[0].is_cut = false;
    toy_watch(toy, 2 * TIMEOUT_MS);
    ck_assert(!toy_status(toy, 0).is_primary);
    toy_destroy(toy);
}

TEST_LOOP(a_forced_successor_waits_for_the_lease_of_a_primary_that_has_not_heard_of_it, 0, 4)
{
    struct toy *toy = toy_in_group(6, 3, 2 + (uint64_t)_i);
    toy->nodes[0].is_cut = true;
    toy_order(toy, 3, (struct cluster_order){ .type = ORDER_FAILOVER, .failover = FAILOVER_FORCE });
    bool has_fenced = false;
    for (time_ms waited_ms = 0; !toy_executes(toy, 3, 0); waited_ms++) {
        ck_assert_int_lt(waited_ms, 4 * TIMEOUT_MS);
        toy_watch(toy, 1);
        if (shard_of(toy, 3)->state != SHARD_FENCING) continue;
        has_fenced = true;
        ck_assert(!toy_status(toy, 3).is_primary && !toy_group(toy, 3).is_started);
    }
    ck_assert(has_fenced && toy_group(toy, 3).is_started);
    toy_destroy(toy);
}

TEST_LOOP(hard_evidence_completes_the_fence_without_waiting_for_the_lease, 0, 3)
{
    struct toy *toy = toy_in_group(6, 3, 3);
    toy_crash(toy, _i); /* in one of the three runs, the crashed node is the consensus leader */
    unsigned slot = (unsigned)(SLOT_COUNT * _i / 3);
    ck_assert_int_ge(toy_await(toy, 3 + _i, slot, TIMEOUT_MS / 4), 0);
    toy_destroy(toy);
}

TEST(a_restarted_primary_serves_only_under_a_new_tenure)
{
    struct toy *toy = toy_in_group(3, 3, 4);
    struct tenure before = shard_of(toy, 0)->primary;
    toy_crash(toy, 0);
    toy_restart(toy, 0);
    ck_assert(!toy_executes(toy, 0, 0) && !toy_group(toy, 0).is_started);
    ck_assert_int_ge(toy_await(toy, 0, 0, 4 * TIMEOUT_MS), 0);
    ck_assert_uint_gt(shard_of(toy, 0)->primary.version, before.version);
    ck_assert_uint_eq(shard_of(toy, 0)->primary.incarnation, toy->nodes[0].incarnation);
    toy_destroy(toy);
}

TEST(without_a_majority_of_voters_no_primary_writes)
{
    struct toy *toy = toy_in_group(3, 1, 5);
    toy->nodes[1].is_cut = toy->nodes[2].is_cut = true;
    toy_watch(toy, TIMEOUT_MS * 4 / 5);
    for (int round = 0; round < 10; round++) {
        ck_assert_int_eq(toy_executor(toy, 0), -1);
        toy_watch(toy, TIMEOUT_MS);
    }
    toy->nodes[1].is_cut = false;
    toy_watch(toy, 4 * TIMEOUT_MS);
    ck_assert_int_ge(toy_executor(toy, 0), 0);
    toy_destroy(toy);
}

TEST(a_sole_voter_needs_nobody)
{
    struct toy *toy = toy_in_group(2, 1, 6);
    ck_assert_uint_eq(toy_group(toy, 0).voter_count, 1);
    toy_crash(toy, 1);
    for (int round = 0; round < 1000; round++) {
        toy_run(toy, 10);
        ck_assert(toy_executes(toy, 0, 0));
    }
    toy_destroy(toy);
}

/* A voter must save the end of a primary's tenure before it confirms that the primary's leases are
 * over (the fence). Otherwise it would grant that primary leases again after a restart. */
TEST_LOOP(a_voter_confirms_no_fence_by_a_value_that_it_has_not_saved, 0, 2)
{
    bool can_save = _i == 1;
    struct toy *toy = toy_in_group(7, 3, 7);
    struct node_id leader = toy_group(toy, 0).leader;
    struct node_id first = toy_id(toy, 0);
    int primary = node_id_equal(&first, &leader) ? 1 : 0;
    ck_assert_uint_eq(toy_group(toy, 0).voter_count, 7);
    /* Unless `can_save` is set, make one voter's saves of the metadata fail. Node 5 is chosen
     * because it is a replica, and so not the leader. */
    toy->nodes[5].metadata_save_fails = !can_save;
    toy_crash(toy, primary);
    toy_watch(toy, TIMEOUT_MS);
    ck_assert_int_ge(toy_executor(toy, (unsigned)(SLOT_COUNT * primary / 3)), 0);
    ck_assert((toy->nodes[5].fences > 0) == can_save);
    toy_destroy(toy);
}

/* In a planned failover the replica may have been promoted without waiting for the primary's lease
 * to end. So the primary must not resume writes just because its write pause has ended. */
TEST(a_primary_that_has_offered_its_place_writes_again_only_after_a_commit)
{
    struct toy *toy = toy_in_group(6, 3, 8);
    /* Put the primary ahead of its replica, which never catches up, so that the planned failover
     * cannot finish. */
    toy_set_offset(toy, 0, 2000);
    ck_assert_str_eq(toy_do(toy, 3, (struct cluster_order){ .type = ORDER_FAILOVER }), "OK");
    toy_watch(toy, 100);
    ck_assert_int_le(toy_status(toy, 0).lease_until_ms, toy->nodes[0].paused_until_ms);
    uint64_t revision = shard_of(toy, 0)->revision;
    ck_assert_int_gt(toy_await(toy, 0, 0, 6000), 0);
    ck_assert_uint_gt(shard_of(toy, 0)->revision, revision);
    toy_destroy(toy);
}

/* A replica that has asked to be promoted must not start a sync until it knows the outcome. A
 * duplicate of its request may still get it promoted, and a full sync would discard the data that
 * it then needs. */
TEST(a_replica_opens_no_stream_while_its_promotion_is_in_doubt)
{
    struct toy *toy = toy_in_group(6, 3, 9);
    const struct cluster *replica = toy->nodes[3].core;
    toy->nodes[3].facts.unchecked_connection = 7;
    toy_facts(toy, 3);
    toy_run(toy, 100);
    ck_assert(cluster_primary_is_checked(replica, 7));
    toy->nodes[3].is_cut = true;
    toy_order(toy, 3, (struct cluster_order){ .type = ORDER_FAILOVER, .failover = FAILOVER_FORCE });
    /* Run for eight seconds, long enough for the forced failover to time out. */
    for (int round = 0; round < 80; round++) {
        toy_run(toy, 100);
        ck_assert(!cluster_primary_is_checked(replica, 7));
    }
    toy->nodes[3].is_cut = false;
    toy_watch(toy, 3 * TIMEOUT_MS);
    ck_assert(toy_executes(toy, 0, 0));
    ck_assert(cluster_primary_is_checked(replica, 7));
    toy_destroy(toy);
}
