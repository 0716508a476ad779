/* Tests the steps that eir-cli --cluster recover plans for one shard in consensus mode whose
 * primary is absent. */
#include "lib/unit.h"
#include "tools/cluster/recover_plan.h"

static struct recover_node nodes[3];
static struct recover_plan plan;

static void set_up(void)
{
    nodes[0] = (struct recover_node){ .member = { .id = "primary", .epoch = 1 } };
    slot_set_add_range(&nodes[0].member.slots, 0, SLOT_COUNT - 1);
    for (int i = 1; i < 3; i++)
        nodes[i] = (struct recover_node){
            .member = { .is_replica = true, .primary_id = "primary" },
            .answers = true,
            .is_in_consensus = true,
            .has_quorum = true,
            .wait_ms = TIME_NEVER,
            .position = { .exists = true, .epoch = { 1 }, .offset = i, .history_id = "a" },
        };
    plan = (struct recover_plan){ 0 };
}

static void tear_down(void)
{
    recover_plan_fini(&plan);
}

TEST_FIXTURE(set_up, tear_down);

static const struct recover_plan *plan_again(void)
{
    recover_plan_fini(&plan);
    recover_plan_init(&plan, nodes, COUNT_OF(nodes));
    return &plan;
}

TEST(a_later_history_beats_a_higher_offset_unless_it_has_diverged)
{
    ck_assert_ptr_eq(plan_again()->shards->best, &nodes[2]);
    nodes[1].position.history_id[0] = 'b';
    nodes[1].position.epoch.config_epoch = 2;
    ck_assert_ptr_eq(plan_again()->shards->best, &nodes[1]);
    nodes[1].position.has_diverged = true;
    ck_assert_ptr_eq(plan_again()->shards->best, &nodes[2]);
}

TEST(absent_nodes_must_be_named_only_without_a_quorum)
{
    ck_assert(!plan_again()->needs_stopped);
    nodes[1].has_quorum = nodes[2].has_quorum = false;
    ck_assert(plan_again()->needs_stopped);
    ck_assert_int_eq(plan.obstacle, RECOVER_POSSIBLE);
    nodes[2].is_missed = true;
    ck_assert_int_eq(plan_again()->obstacle, RECOVER_NETWORK_CUT);
}

TEST(a_node_that_loads_or_that_others_hear_is_not_given_up)
{
    nodes[2].is_loading = true;
    ck_assert_int_eq(plan_again()->obstacle, RECOVER_NODE_LOADS);
    nodes[2].answers = false;
    nodes[2].is_heard = true;
    ck_assert_int_eq(plan_again()->obstacle, RECOVER_NODE_RUNS);
    ck_assert_ptr_eq(plan.obstacle_node, &nodes[2]);
}
