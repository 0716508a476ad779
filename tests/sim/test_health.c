/* What the nodes say of a primary that they cannot reach, and that no replica may replace. */
#include "cluster/health_view.h"
#include "cluster/state/rules.h"
#include "sim/group/story_test.h"
#include <limits.h>

#define SILENCE_MS 2000

/* Whether the node would report cluster_state:ok from its own observations alone. In this test the
 * nodes exchange no health reports. */
static bool says_ok(struct sim *sim, unsigned who)
{
    const struct cluster *core = sim_core(sim, who);
    struct health_facts facts;
    health_facts_init(&facts, core);
    facts.now_ms = node_local_ms(sim, sim_node(sim, who));
    facts.quorum_ms = facts.assigned_ms = facts.now_ms;
    facts.was_ok = facts.has_been_ok = true;
    struct health health;
    health_judge(&facts, &health);
    bool is_ok = health.is_ok;
    health_fini(&health);
    health_facts_fini(&facts);
    return is_ok;
}

static unsigned count_saying_ok(struct sim *sim)
{
    unsigned count = 0;
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        count += sim_core(sim, i) != NULL && says_ok(sim, i);
    return count;
}

static struct sim *world_without_failover(unsigned primaries, unsigned replicas, int seed)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = primaries,
                                                               .replicas = replicas,
                                                               .node_timeout_ms = 120000,
                                                               .silence_timeout_ms = SILENCE_MS,
                                                               .seed = (uint64_t)seed });
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        struct sim_node *node = sim_node(sim, i);
        node->options.replica_no_failover = true;
        cluster_configure(node->core, &node->options);
        node_pump(sim, node);
    }
    sim_run(sim, 100 + 37 * seed);
    ck_assert_uint_eq(count_saying_ok(sim), sim_node_count(sim));
    return sim;
}

/* The primary is frozen before it crashes. It thus dies with unread input, so its peers see their
 * connections reset instead of closed. */
START_TEST(no_node_says_ok_for_long_after_a_crash)
{
    struct sim *sim = _i % 2 ? world_without_failover(3, 1, _i) : world_without_failover(1, 2, _i);
    sim_freeze(sim, PRIMARY(0), 5000);
    sim_run(sim, 1500);
    sim_crash(sim, PRIMARY(0));
    sim_run(sim, 2 * SILENCE_MS);
    sim_expect_no_violation(sim);
    ck_assert_uint_eq(count_saying_ok(sim), 0);
    sim_destroy(sim);
}
END_TEST

/* A firewall that resets and refuses connections makes a primary look crashed. But the primary's
 * replica still gets the replication stream, which shows that it runs. */
START_TEST(a_node_that_a_firewall_rejects_goes_on_saying_ok)
{
    struct sim *sim = world_without_failover(3, 1, _i);
    struct sim_node *rejected = sim_node(sim, PRIMARY(1));
    rejected->false_refusals = sim_node(sim, PRIMARY(0))->false_refusals = UINT_MAX;
    for (unsigned i = 0; i < 4 * sim_node_count(sim); i++) net_break(sim, rejected, 0, false);
    sim_run(sim, 3 * SILENCE_MS);
    const struct peer *primary = peers_find(rejected->core, &sim_node(sim, PRIMARY(0))->id);
    ck_assert_int_ne(primary->evidence.refused_first_ms, 0);
    ck_assert(says_ok(sim, PRIMARY(1)));
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("health");
    tcase_add_loop_test(tcase, no_node_says_ok_for_long_after_a_crash, 0, 16);
    tcase_add_loop_test(tcase, a_node_that_a_firewall_rejects_goes_on_saying_ok, 0, 2);
    return run_stories(tcase, "health");
}
