/* What the scenarios of consensus mode share. */
#ifndef EIR_TESTS_SIM_GROUP_STORY_TEST_H
#define EIR_TESTS_SIM_GROUP_STORY_TEST_H

#include "sim/story_test.h"
#include "sim/world.h"

/* Runs the world, a millisecond at a time, until the expression is true or a check has failed. */
#define run_until(sim, expression, duration_ms)                                                    \
    for (time_ms end_ms_ = sim_now_ms(sim) + (duration_ms);                                        \
         sim_violation(sim) == NULL && !(expression) && sim_now_ms(sim) < end_ms_;)                \
    sim_run((sim), 1)

#define expect_within(sim, expression, duration_ms)                                                \
    do {                                                                                           \
        run_until((sim), (expression), (duration_ms));                                             \
        sim_expect_no_violation(sim);                                                              \
        ck_assert_msg(expression, "not within %lld ms: %s (%s)", (long long)(duration_ms),         \
                      #expression, sim_complaint(sim));                                            \
    } while (0)

#define expect_throughout(sim, expression, duration_ms)                                            \
    do {                                                                                           \
        run_until((sim), !(expression), (duration_ms));                                            \
        sim_expect_no_violation(sim);                                                              \
        ck_assert_msg(expression, "it has ceased to hold: %s", #expression);                       \
    } while (0)

static inline struct sim *world_in_consensus(struct sim_options options)
{
    options.has_consensus = true;
    struct sim *sim = sim_create(&options);
    wait_for(sim, sim_has_consensus, 20000, PRIMARY(0));
    sim_run(sim, 3000); /* let the replicas sync, and the links carry their first packets */
    sim_expect_no_violation(sim);
    sim_mark(sim);
    return sim;
}

static inline struct sim *shape_in_consensus(unsigned primaries, unsigned replicas, int seed)
{
    return world_in_consensus((struct sim_options){ .primaries = primaries,
                                                    .replicas = replicas,
                                                    .seed = (uint64_t)seed,
                                                    .serves_partly = true });
}

/* Heals all faults, restarts the nodes that are down, expects `condition` to come true without a
 * violation, and destroys the simulation. */
static inline void heal_and_finish(struct sim *sim, sim_condition condition)
{
    sim_heal(sim);
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (sim_core(sim, i) == NULL) sim_restart(sim, i, RESTART_WITH_DATA);
    sim_run_until(sim, condition, 30000);
    sim_expect_no_violation(sim);
    ck_assert_msg(condition(sim), "%s", sim_complaint(sim));
    sim_destroy(sim);
}

static inline struct group_view view_of(struct sim *sim, sim_who who)
{
    struct group_view view = { 0 };
    if (sim_core(sim, who) != NULL) cluster_group_view(sim_core(sim, who), &view);
    return view;
}

/* Returns a node's consensus state. Here and in metadata_of, the node must be running and in a
 * consensus group. */
static inline const struct consensus_store *store_of(struct sim *sim, sim_who who)
{
    const struct consensus_store *store = view_of(sim, who).store;
    ensure(store != NULL);
    return store;
}

static inline const struct metadata *metadata_of(struct sim *sim, sim_who who)
{
    const struct metadata *metadata = view_of(sim, who).metadata;
    ensure(metadata != NULL);
    return metadata;
}

/* Whether node `who` is a voter, according to the metadata that node `viewer` has last accepted. */
static inline bool is_voter(struct sim *sim, sim_who viewer, sim_who who)
{
    struct group_view view = view_of(sim, viewer);
    if (view.store == NULL || view.store->accepted == NULL) return false;
    const struct voter_config *config = &view.store->accepted->config;
    struct node_id id = sim_id(sim, who);
    for (unsigned i = 0; i < config->count; i++)
        if (node_id_equal(&config->voters[i].node, &id)) return true;
    return false;
}

/* The node to which a client could write in `slot`, or NOBODY if there is none. */
static inline unsigned writer_of(struct sim *sim, unsigned slot)
{
    unsigned owner = sim_owner_of(sim, slot);
    return owner != NOBODY && sim_may_write(sim, owner) ? owner : NOBODY;
}

static inline void all_say(struct sim *sim, enum consensus_setting setting)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_set_consensus(sim, i, setting);
}

static inline struct sim *world_in_classic(struct sim_options options)
{
    /* Enables the checkers of consensus mode, and lets the scenario switch that mode on. */
    options.has_consensus = true;
    struct sim *sim = sim_create(&options);
    all_say(sim, CONSENSUS_AUTO);
    wait_for(sim, sim_is_classic, 10000, PRIMARY(0));
    sim_run(sim, 3000);
    return sim;
}

static inline struct sim *shape_in_classic(unsigned primaries, unsigned replicas, int seed)
{
    return world_in_classic((struct sim_options){
        .primaries = primaries, .replicas = replicas, .seed = (uint64_t)seed });
}

/* Creates a cluster in consensus mode, and sets all nodes to CONSENSUS_AUTO, so that the mode can
 * be switched off later. The setting must be made before any fault, because the last setting of a
 * node that is down still counts. */
static inline struct sim *shape_that_may_switch_off(unsigned primaries, unsigned replicas, int seed)
{
    struct sim *sim = shape_in_consensus(primaries, replicas, seed);
    all_say(sim, CONSENSUS_AUTO);
    sim_run(sim, 100);
    return sim;
}

static inline void switch_off_at(struct sim *sim, sim_who who)
{
    all_say(sim, CONSENSUS_AUTO);
    sim_set_consensus(sim, who, CONSENSUS_NO);
}

static inline void cut_both_ways(struct sim *sim, sim_who a, sim_who b)
{
    sim_cut(sim, a, b);
    sim_cut(sim, b, a);
}

/* Waits for the answer to the node's last order, which must not be an error. */
static inline void expect_done(struct sim *sim, sim_who who)
{
    expect_within(sim, sim_node(sim, who)->group.orders_pending == 0, 3 * ORDER_TIMEOUT_MS);
    ck_assert_msg(!sim_answer(sim, who)->is_error, "%s", sim_answer(sim, who)->text);
}

static inline void order_about(struct sim *sim, sim_who who, enum cluster_order_type type,
                               sim_who whom)
{
    sim_order(sim, who, &(struct cluster_order){ .type = type, .id = sim_id(sim, whom) }, NULL);
    expect_done(sim, who);
}

#endif
