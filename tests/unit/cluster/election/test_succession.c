/* Failovers and restarts in which the nodes of one shard know different things. Nodes 0 to 2 are
 * primaries; 3 and 6 are the replicas of node 0. */
#include "unit/cluster/toy_story.h"

#include "lib/unit.h"

enum { FIRST = 3, SECOND = 6, SLOT_OF_1 = SLOT_COUNT / 2 };

static bool follows(struct toy *toy, int index, int primary)
{
    struct node_id id = toy_id(toy, primary);
    struct cluster_peer_view view = toy_self(toy, index);
    return node_id_equal(&view.primary_id, &id);
}

static void set_slot(struct toy *toy, int index, enum set_slot_kind kind, int partner)
{
    struct cluster_order order = { .type = ORDER_SET_SLOT,
                                   .slot = SLOT_OF_1,
                                   .set_slot = kind,
                                   .id = toy_id(toy, partner),
                                   .is_replicated = index >= FIRST };
    ck_assert_str_eq(toy_do(toy, index, order), "OK");
}

static void fail_over(struct toy *toy, int index, enum failover_kind kind)
{
    struct cluster_order order = { .type = ORDER_FAILOVER, .failover = kind };
    ck_assert_str_eq(toy_do(toy, index, order), "OK");
}

TEST(reads_need_the_lease_before_the_former_primary_has_become_a_replica)
{
    struct toy *toy = toy_settled(6, 3, 1);
    toy_crash(toy, 0);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 1000), 0);
    /* The new primary needs a lease for reads although it has no replica now: the crashed node 0
     * can return, learn of the new primary from others, and be elected in its place. */
    ck_assert(toy_status(toy, FIRST).reads_need_lease);
    toy_destroy(toy);

    toy = toy_settled(3, 3, 1);
    ck_assert(!toy_status(toy, 0).reads_need_lease);
    toy_destroy(toy);
}

TEST_LOOP(a_replica_that_alone_knows_of_an_imported_slot_follows_its_elected_sibling, 0, 4)
{
    struct toy *toy = toy_settled(9, 3, (uint64_t)_i);
    for (int i = 0; i < 9; i += 3) set_slot(toy, i, SET_SLOT_IMPORTING, 1);
    set_slot(toy, 1, SET_SLOT_MIGRATING, 0);
    toy_set_offset(toy, FIRST, 2000);
    toy_run(toy, 2000);
    toy->nodes[0].is_cut = true;
    set_slot(toy, SECOND, SET_SLOT_NODE, 0);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 30000), 0);
    toy_watch(toy, 10000);
    ck_assert(follows(toy, SECOND, FIRST));
    ck_assert(toy_executes(toy, 1, SLOT_OF_1));
    toy_destroy(toy);
}

TEST(a_restarted_primary_is_judged_by_the_offset_of_its_files)
{
    struct toy *toy = toy_settled(6, 3, 1);
    toy_set_offset(toy, FIRST, 1100);
    toy_run(toy, 200);
    toy_crash(toy, 0);
    /* The primary restarts from files at offset 1000, and deleting expired keys raises its offset
     * to 1200. The replica, at 1100, has more of the clients' writes, and must take over. */
    toy->nodes[0].facts.fork_offset = 1000;
    toy->nodes[0].facts.offset = 1200;
    toy_restart(toy, 0);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 3000), 0);
    toy_destroy(toy);
}

TEST(a_restarted_replica_does_not_take_over_while_another_one_is_absent)
{
    struct toy *toy = toy_settled(9, 3, 1);
    toy_set_offset(toy, SECOND, 1100);
    toy_run(toy, 2000);
    toy->nodes[SECOND].is_cut = true;
    toy_crash(toy, FIRST);
    toy_crash(toy, 0);
    toy->nodes[FIRST].facts.link_is_up = false;
    toy->nodes[FIRST].facts.link_active_ms = 0;
    toy->nodes[0].facts = (struct cluster_facts){ 0 };
    toy->nodes[0].options.node_timeout_ms = 15000; /* the bound of its wait */
    toy_restart(toy, 0);
    toy_restart(toy, FIRST);
    ck_assert_int_eq(toy_await(toy, FIRST, 0, 10000), -1);
    toy->nodes[SECOND].is_cut = false;
    ck_assert_int_ge(toy_await(toy, SECOND, 0, 30000), 0);
    toy_destroy(toy);
}

TEST_LOOP(a_replica_that_is_connected_and_slow_to_answer_is_waited_for, 0, 2)
{
    struct toy *toy = toy_settled(9, 3, 1);
    /* Make the second replica slow to answer: while it is loading, it does not report its
     * replication position. */
    toy->nodes[SECOND].facts.is_loading = true;
    toy_set_offset(toy, SECOND, 1100);
    toy_run(toy, 2000);
    toy_crash(toy, 0);
    toy->nodes[0].facts = (struct cluster_facts){ 0 };
    toy_restart(toy, 0);
    ck_assert_int_eq(toy_await(toy, FIRST, 0, 1500), -1);
    if (_i == 0) {
        toy->nodes[SECOND].facts.is_loading = false;
        toy_facts(toy, SECOND);
    } else {
        /* The replica FIRST must not take over while the other replica, SECOND, is loading its
         * data, however long that takes. */
        ck_assert_int_eq(toy_await(toy, FIRST, 0, 10000), -1);
        toy->nodes[SECOND].is_cut = true;
    }
    ck_assert_int_ge(toy_await(toy, _i == 0 ? SECOND : FIRST, 0, 20000), 0);
    toy_destroy(toy);
}

TEST(a_primary_that_is_elected_again_after_a_forced_failover_gets_its_lease_at_once)
{
    struct toy *toy = toy_settled(6, 3, 1);
    fail_over(toy, FIRST, FAILOVER_FORCE);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 20000), 0);
    toy_run(toy, 50);
    ck_assert(follows(toy, 0, FIRST));
    toy->nodes[0].facts.link_is_up = true;
    toy_set_offset(toy, 0, toy->nodes[FIRST].facts.offset);
    fail_over(toy, 0, FAILOVER_PLAIN);
    ck_assert_int_ge(toy_await(toy, 0, 0, 300), 0);
    toy_destroy(toy);
}

TEST_LOOP(a_stranger_at_the_address_of_a_member_is_not_met, 0, 3)
{
    struct toy *toy = toy_settled(6, 3, (uint64_t)_i);
    toy_crash(toy, FIRST);
    toy_run(toy, 40000);
    buffer_clear(&toy->nodes[FIRST].disk);
    toy->nodes[FIRST].facts = (struct cluster_facts){ 0 };
    toy_restart(toy, FIRST);
    toy_run(toy, 20000);
    ck_assert_uint_eq(cluster_peer_count(toy->nodes[FIRST].core), 1);
    ck_assert_uint_eq(cluster_peer_count(toy->nodes[0].core), 6);
    toy_destroy(toy);
}

TEST_LOOP(a_replica_that_missed_the_failure_of_a_replaced_primary_is_told_of_it, 0, 3)
{
    struct toy *toy = toy_settled(6, 3, (uint64_t)_i);
    toy->nodes[FIRST].is_cut = true;
    toy_crash(toy, 0);
    buffer_clear(&toy->nodes[0].disk);
    toy->nodes[0].facts = (struct cluster_facts){ 0 };
    toy_restart(toy, 0); /* with an empty disk, this is a new node at node 0's address */
    toy_run(toy, 40000);
    toy->nodes[FIRST].is_cut = false;
    toy_set_offset(toy, FIRST, 1000);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 30000), 0);
    toy_destroy(toy);
}

TEST_LOOP(a_voter_that_missed_the_failure_of_a_replaced_primary_agrees_on_it, 0, 3)
{
    struct toy *toy = toy_settled(5, 5, (uint64_t)_i);
    struct node_id gone = toy_id(toy, 0);
    toy->nodes[1].is_cut = true;
    toy_crash(toy, 0);
    buffer_clear(&toy->nodes[0].disk);
    toy->nodes[0].facts = (struct cluster_facts){ 0 };
    toy_restart(toy, 0);
    toy_run(toy, 40000);
    toy->nodes[1].is_cut = false;
    toy_run(toy, 60000);
    struct cluster_peer_view view;
    ck_assert(toy_sees_id(toy, 1, &gone, &view));
    ck_assert_uint_eq(view.flags & (NODE_FAIL | NODE_NOADDR), NODE_FAIL | NODE_NOADDR);
    ck_assert(!toy_status(toy, 1).is_ok);
    toy_destroy(toy);
}

/* If a reset replica kept its primary's config epoch, its slot claims would tie with those of that
 * primary for ever. */
TEST(a_former_replica_does_not_keep_the_epoch_of_its_primary)
{
    struct toy *toy = toy_settled(6, 3, 0);
    struct cluster_peer_view view;
    toy_crash(toy, 0);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 30000), 0);
    toy_restart(toy, 0);
    toy_run(toy, 20000);
    ck_assert(follows(toy, 0, FIRST));
    ck_assert_str_eq(toy_do(toy, 0, (struct cluster_order){ .type = ORDER_RESET }), "OK");
    toy_run(toy, 20000);
    ck_assert(toy_sees(toy, 1, 0, &view));
    ck_assert(view.flags & NODE_PRIMARY);
    ck_assert_uint_lt(view.config_epoch, toy_self(toy, FIRST).config_epoch);
    toy_destroy(toy);
}

TEST_LOOP(a_replica_waits_for_a_sibling_that_is_still_applying_the_stream, 0, 6)
{
    struct toy *toy = toy_settled(9, 3, (uint64_t)_i);
    toy->nodes[SECOND].drains_slowly = true;
    /* Advance this replica's offset just before the primary crashes, so that no bus message has
     * told the other nodes of it. */
    toy_set_offset(toy, SECOND, 1100);
    toy_crash(toy, 0);
    ck_assert_int_ge(toy_await(toy, SECOND, 0, 1000), 0);
    toy_destroy(toy);
}
