/* Tests switching consensus mode on and off, and how a node interprets its saved files
 * afterwards. */
#include "lib/unit.h"
#include "unit/cluster/toy_group.h"

TEST(a_cluster_built_by_hand_switches_on_one_yes_unless_a_node_says_no)
{
    struct toy *toy = toy_settled(6, 3, 1);
    toy_expect_mode(toy, MODE_CLASSIC);
    toy_set_consensus(toy, 4, CONSENSUS_NO);
    toy_set_consensus(toy, 5, CONSENSUS_YES);
    toy_run(toy, 15000);
    toy_expect_mode(toy, MODE_CLASSIC);
    toy_set_consensus(toy, 4, CONSENSUS_AUTO);
    toy_run(toy, 15000);
    toy_expect_mode(toy, MODE_CONSENSUS);
    ck_assert_uint_eq(toy_group(toy, 0).voter_count, 5);
    toy_destroy(toy);
}

TEST(neither_switch_interrupts_a_primary)
{
    struct toy *toy = toy_settled(6, 3, 2);
    for (int round = 0; round < 3; round++) {
        bool is_on = round != 1;
        toy_set_consensus(toy, 4, is_on ? CONSENSUS_YES : CONSENSUS_NO);
        for (int ms = 0; ms < 15000; ms++) {
            toy_run(toy, 1);
            if (!toy_executes(toy, 0, 0)) ck_abort_msg("stopped in round %d at %d ms", round, ms);
        }
        toy_expect_mode(toy, is_on ? MODE_CONSENSUS : MODE_CLASSIC);
    }
    toy_destroy(toy);
}

TEST_LOOP(a_node_may_crash_at_any_moment_of_the_switch, 0, 48)
{
    struct toy *toy = toy_settled(4, 3, 3);
    int victim = _i % 4;
    toy_set_consensus(toy, 0, CONSENSUS_YES);
    for (int ms = 0, begun = 0; begun == 0; ms++) {
        ck_assert_int_lt(ms, 5000);
        toy_run(toy, 1);
        for (int i = 0; i < 4; i++) begun += toy_group(toy, i).mode != MODE_CLASSIC;
    }
    toy_watch(toy, _i / 4);
    toy_crash(toy, victim);
    toy_watch(toy, 50);
    toy_restart(toy, victim);
    toy_watch(toy, 20000);
    toy_expect_mode(toy, MODE_CONSENSUS);
    ck_assert_int_ge(toy_executor(toy, 0), 0);
    ck_assert_int_ge(toy_executor(toy, SLOT_COUNT - 1), 0);
    toy_destroy(toy);
}

/* Starts a cluster core from the node's nodes.conf and the metadata file `file`. Returns whether
 * the core has loaded the metadata. */
static bool finds_store(struct toy *toy, int index, struct bytes file)
{
    const struct toy_node *node = &toy->nodes[index];
    struct cluster *core;
    char why[256];
    ck_assert_int_eq(cluster_create(&node->options, buffer_bytes(&node->disk), 9, toy->now_ms,
                                    TOY_WALL_MS, &core, why),
                     ERR_NONE);
    cluster_load_metadata(core, file);
    struct cluster_effects effects;
    cluster_effects_init(&effects);
    struct cluster_event first = {
        .type = CLUSTER_FACTS, .facts = &node->facts, .now_ms = toy->now_ms, .wall_ms = TOY_WALL_MS
    };
    cluster_step(core, &first, &effects);
    cluster_effects_fini(&effects);
    struct group_view view;
    cluster_group_view(core, &view);
    struct cluster_status status;
    cluster_status(core, &status);
    ck_assert_int_eq(view.mode, MODE_CONSENSUS);
    ck_assert(!status.serves || !lease_allows_writes(status.lease_until_ms, toy->now_ms));
    bool is_found = view.version != 0;
    uint64_t store_id = toy_group(toy, index).store->me.store_id;
    ck_assert(is_found == (view.store->me.store_id == store_id));
    cluster_destroy(core);
    return is_found;
}

TEST(a_node_with_any_damage_to_its_metadata_stays_in_the_group_as_another_voter)
{
    struct toy *toy = toy_in_group(2, 1, 4);
    struct buffer *file = &toy->nodes[0].metadata;
    ck_assert(finds_store(toy, 0, buffer_bytes(file)));
    ck_assert(!finds_store(toy, 0, buffer_bytes(&toy->nodes[1].metadata)));
    for (size_t at = 0; at < file->size; at++) {
        uint8_t *byte = (uint8_t *)file->data + at;
        ck_assert(!finds_store(toy, 0, bytes_of(file->data, at)));
        *byte ^= 1U << at % 8;
        ck_assert(!finds_store(toy, 0, buffer_bytes(file)));
        *byte ^= 1U << at % 8;
    }
    toy_destroy(toy);
}

TEST_LOOP(a_node_that_has_lost_its_metadata_is_admitted_again, 0, 3)
{
    struct toy *toy = toy_in_group(3, 3, 5);
    toy_crash(toy, _i);
    buffer_clear(&toy->nodes[_i].metadata);
    toy_restart(toy, _i);
    ck_assert(!toy_group(toy, _i).is_member);
    ck_assert_int_ge(toy_await(toy, _i, (unsigned)(SLOT_COUNT * _i / 3), 20000), 0);
    toy_watch(toy, 5000);
    ck_assert(toy_group(toy, _i).is_member);
    ck_assert_uint_eq(toy_group(toy, _i).voters_reachable, 3);
    toy_destroy(toy);
}

TEST(a_replica_may_be_reset_during_a_classic_election_after_a_group)
{
    struct toy *toy = toy_in_group(6, 3, 6);
    toy_set_consensus(toy, 0, CONSENSUS_NO);
    toy_run(toy, 1000);
    toy_expect_mode(toy, MODE_CLASSIC);
    toy->nodes[3].is_cut = true;
    struct cluster_order force = { .type = ORDER_FAILOVER, .failover = FAILOVER_FORCE };
    ck_assert_str_eq(toy_do(toy, 3, force), "OK");
    toy_run(toy, 10);
    ck_assert_uint_gt(toy_status(toy, 3).current_epoch, toy_status(toy, 0).current_epoch);
    ck_assert_str_eq(toy_do(toy, 3, (struct cluster_order){ .type = ORDER_RESET }), "OK");
    toy_run(toy, 1000);
    ck_assert_uint_eq(cluster_peer_count(toy->nodes[3].core), 1);
    toy_destroy(toy);
}

/* Edits the text of a nodes.conf so that every replica is failed and has no address. */
static void lose_addresses(struct buffer *conf)
{
    struct buffer edited = { 0 };
    for (size_t end = 1; end <= conf->size; end++) {
        buffer_append_byte(&edited, conf->data[end - 1]);
        if (end >= 6 && memcmp(conf->data + end - 6, " slave", 6) == 0)
            buffer_append_text(&edited, ",fail,noaddr");
    }
    ck_assert_uint_gt(edited.size, conf->size);
    buffer_fini(conf);
    *conf = edited;
}

TEST(a_primary_without_metadata_does_not_abandon_a_group_whose_voters_it_cannot_hear)
{
    struct toy *toy = toy_in_group(3, 1, 7);
    toy_crash(toy, 0);
    buffer_clear(&toy->nodes[0].metadata);
    lose_addresses(&toy->nodes[0].disk);
    toy->nodes[0].is_cut = true;
    toy_restart(toy, 0);
    toy_watch(toy, 20000);
    toy_expect_mode(toy, MODE_CONSENSUS);
    ck_assert_int_gt(toy_executor(toy, 0), 0);
    toy_destroy(toy);
}
