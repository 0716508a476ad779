/* Formation over links: seeds, discovery, the plan carried out, late comers, restarts. */
#include "unit/cluster/toy_group.h"

#include <check.h>

static struct cluster_seed seed_of(int index)
{
    struct cluster_seed seed = { .host = "localhost", .port = (uint16_t)(7000 + index) };
    return seed;
}

/* Creates `count` nodes of this shape whose seeds are the first two; those from `started` on are
 * not running yet. */
static struct toy *shaped(int count, int started, unsigned shards, unsigned replicas, uint64_t seed)
{
    struct cluster_seed seeds[2] = { seed_of(0), seed_of(1) };
    struct toy *toy = toy_create(count, seed);
    for (int i = 0; i < count; i++) {
        struct toy_node *node = &toy->nodes[i];
        node->options.shards = shards;
        node->options.replicas_per_shard = replicas;
        node->options.seeds = memory_alloc(sizeof(seeds)); /* kept until toy_end */
        memcpy((void *)node->options.seeds, seeds, sizeof(seeds));
        node->options.seed_count = 2;
        cluster_destroy(node->core);
        node->core = NULL;
        if (i < started) toy_restart(toy, i);
    }
    return toy;
}

static void toy_end(struct toy *toy)
{
    for (int i = 0; i < toy->node_count; i++) memory_free((void *)toy->nodes[i].options.seeds);
    toy_destroy(toy);
}

static unsigned count_serving_primaries(struct toy *toy)
{
    unsigned count = 0;
    for (int i = 0; i < toy->node_count; i++) {
        if (toy->nodes[i].core == NULL) continue;
        struct cluster_status status = toy_status(toy, i);
        struct cluster_peer_view me;
        cluster_peer_view(toy->nodes[i].core, 0, &me);
        if (status.serves && status.is_primary && me.slot_count > 0) count++;
    }
    return count;
}

START_TEST(six_fresh_nodes_form_three_shards_within_a_second)
{
    struct toy *toy = shaped(6, 6, 3, 1, 1);
    time_ms start_ms = toy->now_ms;
    while (count_serving_primaries(toy) < 3 && toy->now_ms < start_ms + 5000) toy_run(toy, 10);
    ck_assert_int_le(toy->now_ms - start_ms, 1000);
    toy_run(toy, 3000);
    uint64_t id = toy_status(toy, 0).cluster_id;
    ck_assert_uint_ne(id, 0);
    for (int i = 0; i < 6; i++) {
        ck_assert(!toy_trace_has(toy, i, "Address updated")); /* nobody moved */
        struct cluster_status status = toy_status(toy, i);
        ck_assert_uint_eq(status.cluster_id, id);
        ck_assert(status.is_ok);
        ck_assert(status.serves);
        ck_assert_uint_eq(status.current_epoch, 3);
        ck_assert_uint_eq(status.slots_assigned, SLOT_COUNT);
        ck_assert_uint_eq(status.size, 3);
    }
    ck_assert_uint_eq(count_serving_primaries(toy), 3);
    toy_end(toy);
}
END_TEST

static bool is_settled_as(struct toy *toy, unsigned shards, unsigned replicas)
{
    for (int i = 0; i < toy->node_count; i++) {
        if (toy->nodes[i].core == NULL) continue;
        struct cluster_status status = toy_status(toy, i);
        if (!status.serves || !status.is_ok || status.size != shards) return false;
    }
    unsigned primaries = 0, found = 0;
    for (int i = 0; i < toy->node_count; i++) {
        if (toy->nodes[i].core == NULL) continue;
        struct cluster_peer_view self;
        cluster_peer_view(toy->nodes[i].core, 0, &self);
        if (self.slot_count > 0) primaries++;
        if (self.flags & NODE_REPLICA) found++;
    }
    return primaries == shards && found == shards * replicas;
}

START_TEST(nodes_that_start_one_after_the_other_form_when_the_last_is_there)
{
    struct toy *toy = shaped(6, 1, 3, 1, 2);
    for (int i = 1; i < 6; i++) {
        toy_run(toy, 700);
        ck_assert(!toy_status(toy, 0).serves);
        ck_assert_ptr_nonnull(toy_status(toy, 0).why_not);
        toy_restart(toy, i);
    }
    toy_run(toy, 3000);
    ck_assert(is_settled_as(toy, 3, 1));
    toy_end(toy);
}
END_TEST

START_TEST(one_node_alone_forms_a_cluster_of_one_shard)
{
    struct toy *toy = shaped(1, 1, 1, 0, 3);
    toy_run(toy, 1500);
    ck_assert(is_settled_as(toy, 1, 0));
    ck_assert_str_eq(toy_group(toy, 0).reason, "the cluster has only one node");
    toy_end(toy);
}
END_TEST

START_TEST(who_comes_later_takes_the_place_of_a_missing_replica_or_stays_a_spare)
{
    struct toy *toy = shaped(8, 6, 3, 1, 4);
    toy_run(toy, 3000);
    ck_assert(is_settled_as(toy, 3, 1));
    int lost = -1;
    for (int i = 0; i < 6 && lost < 0; i++) {
        struct cluster_peer_view self;
        cluster_peer_view(toy->nodes[i].core, 0, &self);
        if ((self.flags & NODE_REPLICA) && i > 1) lost = i;
    }
    ck_assert_int_gt(lost, 1);
    toy_crash(toy, lost);
    toy_run(toy, 6000); /* it fails by silence */
    toy_restart(toy, 6);
    toy_run(toy, 6000);
    ck_assert(toy_trace_has(toy, 6, "which had formed without this node"));
    ck_assert(toy_trace_has(toy, 6, "lacks a replica; becoming its replica"));
    ck_assert_uint_eq(toy_status(toy, 6).cluster_id, toy_status(toy, 0).cluster_id);
    toy_restart(toy, 7);
    toy_run(toy, 6000);
    struct cluster_peer_view spare;
    cluster_peer_view(toy->nodes[7].core, 0, &spare);
    ck_assert(spare.flags & NODE_PRIMARY);
    ck_assert_uint_eq(spare.slot_count, 0);
    ck_assert_uint_eq(toy_status(toy, 7).cluster_id, toy_status(toy, 0).cluster_id);
    toy_end(toy);
}
END_TEST

START_TEST(several_late_comers_do_not_crowd_on_one_primary)
{
    struct toy *toy = shaped(6, 3, 3, 0, 5);
    toy_run(toy, 3000);
    ck_assert(is_settled_as(toy, 3, 0));
    for (int i = 0; i < 6; i++) {
        toy->nodes[i].options.replicas_per_shard = 0;
        if (i >= 3) toy_restart(toy, i);
    }
    toy_run(toy, 500);
    /* The operator wants a replica a shard now. */
    for (int i = 0; i < 6; i++) {
        toy->nodes[i].options.replicas_per_shard = 1;
        cluster_configure(toy->nodes[i].core, &toy->nodes[i].options);
    }
    toy_run(toy, 6000);
    ck_assert(is_settled_as(toy, 3, 1));
    for (int i = 0; i < 6; i++) {
        for (int j = i + 1; j < 6; j++) {
            struct cluster_peer_view a, b;
            cluster_peer_view(toy->nodes[i].core, 0, &a);
            cluster_peer_view(toy->nodes[j].core, 0, &b);
            bool are_replicas = (a.flags & NODE_REPLICA) && (b.flags & NODE_REPLICA);
            if (are_replicas) ck_assert(!node_id_equal(&a.primary_id, &b.primary_id));
        }
    }
    toy_end(toy);
}
END_TEST

START_TEST(a_node_of_another_shape_takes_no_part_and_joins_what_the_others_form)
{
    struct toy *toy = shaped(7, 6, 3, 1, 6);
    toy->nodes[5].options.shards = 2;
    cluster_configure(toy->nodes[5].core, &toy->nodes[5].options);
    toy_run(toy, 4000);
    for (int i = 0; i < 6; i++) ck_assert(!toy_status(toy, i).serves);
    ck_assert_str_eq(toy_status(toy, 0).why_not,
                     "The cluster is forming: 5 of 6 empty nodes found; node 127.0.0.1:7005 has "
                     "cluster-shards 2, this node 3");
    ck_assert(toy_status(toy, 0).needs_operator);
    ck_assert(toy_trace_has(toy, 5, "has cluster-shards 3, this node 2 (and 4 more)"));
    toy_restart(toy, 6);
    toy_run(toy, 4000);
    unsigned serving = 0;
    for (int i = 0; i < 7; i++)
        if (i != 5 && toy_status(toy, i).serves) serving++;
    ck_assert_uint_eq(serving, 6);
    ck_assert_uint_eq(toy_status(toy, 5).cluster_id, toy_status(toy, 0).cluster_id);
    ck_assert(is_settled_as(toy, 3, 1));
    toy_end(toy);
}
END_TEST

START_TEST(a_node_with_keys_or_files_is_not_fresh)
{
    struct toy *toy = shaped(6, 5, 3, 1, 7);
    toy->nodes[5].facts.has_data_files = true;
    toy_restart(toy, 5);
    toy_run(toy, 4000);
    for (int i = 0; i < 5; i++) ck_assert(!toy_status(toy, i).serves);
    ck_assert(toy_trace_has(toy, 5, "This node has keys or data files"));
    ck_assert(toy_trace_has(toy, 0, "node 127.0.0.1:7005 has keys or data files"));
    toy_end(toy);
}
END_TEST

/* Crashes at every millisecond of the decisive ones; who was locked comes back locked. */
START_TEST(a_member_that_crashes_at_any_moment_of_the_formation_is_waited_for)
{
    for (time_ms crash_ms = 495; crash_ms <= 530; crash_ms++) {
        struct toy *toy = shaped(6, 6, 3, 1, 8);
        toy_run(toy, crash_ms);
        toy_crash(toy, 2);
        toy_crash(toy, 4);
        toy_run(toy, 1000);
        toy_restart(toy, 2);
        toy_run(toy, 300);
        toy_restart(toy, 4);
        toy_run(toy, 9000);
        ck_assert(is_settled_as(toy, 3, 1));
        uint64_t id = toy_status(toy, 0).cluster_id;
        for (int i = 1; i < 6; i++) ck_assert_uint_eq(toy_status(toy, i).cluster_id, id);
        toy_end(toy);
    }
}
END_TEST

START_TEST(a_node_that_has_locked_refuses_to_be_placed_by_hand)
{
    struct toy *toy = shaped(6, 6, 3, 1, 9);
    toy_run(toy, 400);
    toy_crash(toy, 5);
    toy_run(toy, 60);
    /* It listens: placing it by hand ends its part in the formation. */
    ck_assert_str_eq(toy_add_slots(toy, 4, 0, 10), "OK");
    ck_assert(toy_status(toy, 4).serves);
    toy_end(toy);

    toy = shaped(3, 3, 3, 0, 10);
    while (!toy_trace_has(toy, 1, "locked set")) {
        toy_run(toy, 1);
        if (toy_trace_has(toy, 1, "locked set")) break;
        if (toy_trace_has(toy, 0, "locked set")) toy->nodes[0].is_cut = true;
    }
    if (!toy_status(toy, 1).serves) {
        const char *answer = toy_add_slots(toy, 1, 0, 10);
        ck_assert_ptr_nonnull(strstr(answer, "has agreed to form a cluster"));
    }
    toy_end(toy);
}
END_TEST

START_TEST(the_cluster_id_outlives_restarts_and_addresses)
{
    struct toy *toy = shaped(3, 3, 3, 0, 11);
    toy_run(toy, 3000);
    uint64_t id = toy_status(toy, 0).cluster_id;
    ck_assert_uint_ne(id, 0);
    for (int i = 0; i < 3; i++) toy_crash(toy, i);
    for (int i = 0; i < 3; i++) toy_restart(toy, i);
    toy_run(toy, 5000);
    for (int i = 0; i < 3; i++) ck_assert_uint_eq(toy_status(toy, i).cluster_id, id);
    ck_assert(is_settled_as(toy, 3, 0));
    toy_end(toy);
}
END_TEST

static void set_name(struct toy *toy, int index, const char *name)
{
    snprintf(toy->nodes[index].options.name, sizeof(toy->nodes[index].options.name), "%s", name);
}

/* The first three are a cluster: formed by their seeds, or set up by hand. */
START_TEST(another_name_keeps_fresh_nodes_out_of_the_cluster_of_their_seeds)
{
    struct toy *toy = shaped(4, 0, 3, 0, 12);
    for (int i = 0; i < 3; i++) {
        set_name(toy, i, "blue");
        if (_i == 1) toy->nodes[i].options.shards = 0;
        toy_restart(toy, i);
        if (_i == 1) ck_assert_str_eq(toy_add_slots(toy, i, (unsigned)i, (unsigned)i), "OK");
    }
    toy_run(toy, 3000);
    set_name(toy, 3, "green");
    toy_restart(toy, 3);
    toy_run(toy, 6000);
    ck_assert_str_eq(toy_meet(toy, 0, 3), "OK");
    toy_run(toy, 6000);
    struct cluster_peer_view view;
    for (int i = 0; i < 3; i++) {
        ck_assert(!toy_sees(toy, i, 3, &view));
        ck_assert(!toy_sees(toy, 3, i, &view));
    }
    ck_assert(toy_trace_has(toy, 0, "has another cluster-name: MEET refused"));
    ck_assert_str_eq(toy_status(toy, 3).why_not,
                     "The cluster is forming: 1 of 3 empty nodes found; seed localhost:7000 "
                     "(127.0.0.1) has another cluster-name (and 1 more)");
    toy_end(toy);
}
END_TEST

/* Nodes 2 to 4 are a cluster that was built by hand, and so has no id. Its empty member changes
 * sides, but still knows the others by their slots, and answers them. */
START_TEST(an_empty_member_that_joins_another_cluster_takes_no_primary_along)
{
    struct toy *toy = shaped(5, 2, 2, 0, 60 + (uint64_t)_i);
    for (int i = 2; i < 5; i++) {
        toy->nodes[i].options.shards = 0;
        toy->nodes[i].options.seed_count = 0;
        toy_restart(toy, i);
    }
    ck_assert_str_eq(toy_add_slots(toy, 2, 0, 8191), "OK");
    ck_assert_str_eq(toy_add_slots(toy, 3, 8192, SLOT_COUNT - 1), "OK");
    for (int i = 3; i < 5; i++) ck_assert_str_eq(toy_meet(toy, 2, i), "OK");
    toy_run(toy, 5000);
    ck_assert_str_eq(toy_meet(toy, 0, 4), "OK");
    toy_run(toy, 10000);
    ck_assert_uint_ne(toy_status(toy, 4).cluster_id, 0);
    for (int i = 2; i < 4; i++) ck_assert_uint_eq(toy_status(toy, i).cluster_id, 0);
    toy_end(toy);
}
END_TEST

START_TEST(a_node_that_never_joined_goes_on_forming_with_the_empty_snapshot_of_its_stop)
{
    struct toy *toy = shaped(3, 2, 3, 0, 13);
    toy_run(toy, 1000);
    toy_crash(toy, 0);
    toy->nodes[0].facts.has_data_files = true;
    toy_restart(toy, 0);
    toy_restart(toy, 2);
    toy_run(toy, 4000);
    ck_assert(is_settled_as(toy, 3, 0));
    toy_end(toy);
}
END_TEST

/* Only node 1 has the owner as a seed, and finds it just before the others would form. */
START_TEST(a_node_that_finds_a_cluster_takes_the_fresh_nodes_that_it_knows_along)
{
    struct toy *toy = shaped(4, 0, 2, 0, 20 + (uint64_t)_i);
    toy->nodes[0].options.shards = 0;
    toy->nodes[0].options.seed_count = 0;
    toy_restart(toy, 0);
    ck_assert_str_eq(toy_add_slots(toy, 0, 0, SLOT_COUNT - 1), "OK");
    toy_crash(toy, 0);
    for (int i = 1; i < 4; i++) {
        if (i > 1) ((struct cluster_seed *)toy->nodes[i].options.seeds)[0] = seed_of(1);
        toy_restart(toy, i);
    }
    toy_run(toy, 350);
    toy_restart(toy, 0);
    for (int ms = 0; ms < 200 && !toy_trace_has(toy, 1, "Admitted"); ms++) toy_run(toy, 1);
    toy->nodes[0].is_cut = true; /* it is slow to call the others */
    toy_run(toy, 1000);
    toy->nodes[0].is_cut = false;
    toy_run(toy, 10000);
    for (int i = 1; i < 4; i++) ck_assert(!toy_trace_has(toy, i, "formed cluster"));
    ck_assert(is_settled_as(toy, 1, 0));
    toy_end(toy);
}
END_TEST

/* The samples open for ever, and mean what they meant. */
START_TEST(a_stored_membership_is_read_again)
{
    bool is_removed = _i == 0;
    FILE *file = fopen(is_removed ? TESTS_DATA "/released/removed/nodes.conf"
                                  : TESTS_DATA "/released/joined/nodes.conf", "r");
    ck_assert_ptr_nonnull(file);
    char text[512];
    size_t size = fread(text, 1, sizeof(text), file);
    fclose(file);
    struct toy *toy = shaped(4, 3, 3, 0, 14);
    toy_run(toy, 3000);
    buffer_clear(&toy->nodes[3].disk);
    buffer_append(&toy->nodes[3].disk, bytes_of(text, size));
    toy->nodes[3].options.replicas_per_shard = 1;
    toy_restart(toy, 3);
    toy_run(toy, 6000);
    ck_assert_uint_eq(cluster_peer_count(toy->nodes[3].core), is_removed ? 1 : 4);
    ck_assert_int_eq(toy_status(toy, 3).is_primary, is_removed);
    toy_end(toy);
}
END_TEST

START_TEST(the_first_message_to_a_node_that_was_just_met_arrives)
{
    struct toy *toy = toy_create(2, 15);
    ck_assert_str_eq(toy_meet(toy, 0, 1), "OK");
    struct cluster_peer_view view;
    while (!toy_sees(toy, 0, 1, &view) || !toy_sees(toy, 1, 0, &view)) toy_run(toy, 1);
    cluster_publish(toy->nodes[0].core, false, BYTES("news"), BYTES("first"),
                    &toy->nodes[0].effects);
    toy_perform(toy, 0);
    toy_run(toy, 10);
    ck_assert_uint_eq(toy->nodes[1].delivered, 1);
    toy_destroy(toy);
}
END_TEST

/* Replaces the options of a node that does not run yet, and starts it as a witness. */
static void start_witness(struct toy *toy, int index, bool has_shape)
{
    struct cluster_options *options = &toy->nodes[index].options;
    options->is_witness = true;
    if (!has_shape) options->shards = options->replicas_per_shard = 0;
    toy_restart(toy, index);
}

static void expect_witness_of(struct toy *toy, int witness, int member)
{
    struct cluster_peer_view view;
    ck_assert(toy_sees(toy, member, witness, &view));
    ck_assert((view.flags & NODE_PRIMARY) && view.slot_count == 0);
    struct cluster_status status = toy_status(toy, witness);
    ck_assert(status.is_primary && status.serves && !status.looks_for_place);
    ck_assert_uint_eq(status.cluster_id, toy_status(toy, member).cluster_id);
    ck_assert_uint_eq(status.slots_assigned, SLOT_COUNT);
    ck_assert(!toy_trace_has(toy, witness, "cluster-shards"));
    ck_assert(toy_group(toy, witness).is_member);
}

START_TEST(a_witness_is_no_member_of_a_set_and_joins_once_the_cluster_has_formed)
{
    bool has_shape = _i & 1;
    bool is_first = _i & 2;
    int witness = _i & 4 ? 0 : 6; /* a seed, or none */
    struct toy *toy = shaped(7, 0, 3, 1, 20 + (uint64_t)_i);
    for (int i = 0; i < 7; i++) {
        if (i != witness && i != 5) toy_restart(toy, i);
    }
    if (is_first) start_witness(toy, witness, has_shape);
    toy_run(toy, 3000);
    ck_assert_str_eq(toy_status(toy, 1).why_not,
                     is_first || witness != 0
                         ? "The cluster is forming: 5 of 6 empty nodes found"
                         : "The cluster is forming: 5 of 6 empty nodes found; seed localhost:7000 "
                           "(127.0.0.1) refuses connections to its cluster bus port");
    if (is_first)
        ck_assert_str_eq(toy_status(toy, witness).why_not,
                         "This witness waits for its cluster to form");
    toy_restart(toy, 5);
    toy_run(toy, 1500);
    if (!is_first) start_witness(toy, witness, has_shape);
    toy_run(toy, is_first ? 500 : 4000);
    ck_assert(is_settled_as(toy, 3, 1));
    for (int i = 1; i < 6; i++) expect_witness_of(toy, witness, i);
    toy_end(toy);
}
END_TEST

START_TEST(a_witness_may_be_the_only_seed)
{
    struct toy *toy = shaped(6, 0, 2, 1, 30 + (uint64_t)_i);
    for (int i = 0; i < 6; i++) toy->nodes[i].options.seed_count = 1;
    start_witness(toy, 0, _i & 1);
    for (int i = 1; i < 5; i++) toy_restart(toy, i);
    toy_run(toy, 4000);
    ck_assert(is_settled_as(toy, 2, 1));
    expect_witness_of(toy, 0, 1);
    toy_restart(toy, 5);
    toy_run(toy, 5000);
    ck_assert(is_settled_as(toy, 2, 1));
    expect_witness_of(toy, 0, 5);
    toy_end(toy);
}
END_TEST

START_TEST(a_witness_takes_no_place_and_no_slots)
{
    struct toy *toy = shaped(7, 6, 3, 1, 40);
    start_witness(toy, 6, true);
    toy_run(toy, 3000);
    int replica = 0;
    while (toy_status(toy, replica).is_primary) replica++;
    toy_crash(toy, replica);
    toy_run(toy, 15000);
    expect_witness_of(toy, 6, (replica + 1) % 6);
    struct cluster_order order = { .type = ORDER_REPLICATE };
    int primary = 0;
    while (primary == replica || !toy_status(toy, primary).is_primary) primary++;
    order.id = toy_id(toy, primary);
    ck_assert_ptr_nonnull(strstr(toy_do(toy, 6, order), "witness"));
    order.type = ORDER_SET_SLOT;
    order.set_slot = SET_SLOT_NODE;
    while (!slot_set_has(cluster_peer_slots(toy->nodes[primary].core, 0), order.slot)) order.slot++;
    ck_assert_str_eq(toy_do(toy, 6, order), "OK");
    order.id = toy_id(toy, 6);
    ck_assert_ptr_nonnull(strstr(toy_do(toy, 6, order), "witness"));
    toy_end(toy);
}
END_TEST

START_TEST(a_witness_of_another_name_stays_out)
{
    struct toy *toy = shaped(3, 2, 1, 1, 41);
    bytes_to_text(BYTES("other"), toy->nodes[2].options.name, sizeof(toy->nodes[2].options.name));
    start_witness(toy, 2, false);
    toy_run(toy, 5000);
    ck_assert_uint_ne(toy_status(toy, 0).cluster_id, 0);
    ck_assert_uint_eq(toy_status(toy, 2).cluster_id, 0);
    ck_assert_ptr_nonnull(strstr(toy_status(toy, 2).why_not, "has another cluster-name"));
    toy_end(toy);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("formation");
    TCase *tests = tcase_create("formation");
    tcase_add_test(tests, six_fresh_nodes_form_three_shards_within_a_second);
    tcase_set_timeout(tests, 100);
    tcase_add_test(tests, nodes_that_start_one_after_the_other_form_when_the_last_is_there);
    tcase_add_test(tests, one_node_alone_forms_a_cluster_of_one_shard);
    tcase_add_test(tests, who_comes_later_takes_the_place_of_a_missing_replica_or_stays_a_spare);
    tcase_add_test(tests, several_late_comers_do_not_crowd_on_one_primary);
    tcase_add_test(tests, a_node_of_another_shape_takes_no_part_and_joins_what_the_others_form);
    tcase_add_test(tests, a_node_with_keys_or_files_is_not_fresh);
    tcase_add_test(tests, a_member_that_crashes_at_any_moment_of_the_formation_is_waited_for);
    tcase_add_test(tests, a_node_that_has_locked_refuses_to_be_placed_by_hand);
    tcase_add_test(tests, the_cluster_id_outlives_restarts_and_addresses);
    tcase_add_loop_test(tests, another_name_keeps_fresh_nodes_out_of_the_cluster_of_their_seeds, 0,
                        2);
    tcase_add_test(tests,
                   a_node_that_never_joined_goes_on_forming_with_the_empty_snapshot_of_its_stop);
    tcase_add_loop_test(tests, an_empty_member_that_joins_another_cluster_takes_no_primary_along, 0,
                        12);
    tcase_add_loop_test(tests, a_stored_membership_is_read_again, 0, 2);
    tcase_add_test(tests, the_first_message_to_a_node_that_was_just_met_arrives);
    tcase_add_loop_test(
        tests, a_node_that_finds_a_cluster_takes_the_fresh_nodes_that_it_knows_along, 0, 12);
    tcase_add_loop_test(
        tests, a_witness_is_no_member_of_a_set_and_joins_once_the_cluster_has_formed, 0, 8);
    tcase_add_loop_test(tests, a_witness_may_be_the_only_seed, 0, 6);
    tcase_add_test(tests, a_witness_takes_no_place_and_no_slots);
    tcase_add_test(tests, a_witness_of_another_name_stays_out);
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
