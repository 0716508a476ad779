/* Helpers for unit tests that run the small simulated cluster of toy_net.h in consensus mode. */
#ifndef EIR_TESTS_TOY_GROUP_H
#define EIR_TESTS_TOY_GROUP_H

#include "cluster/group_view.h"
#include "unit/cluster/toy_story.h"

static inline struct group_view toy_group(struct toy *toy, int index)
{
    struct group_view view;
    cluster_group_view(toy->nodes[index].core, &view);
    return view;
}

static inline void toy_set_consensus(struct toy *toy, int index, enum consensus_setting setting)
{
    toy->nodes[index].options.consensus = setting;
    cluster_configure(toy->nodes[index].core, &toy->nodes[index].options);
}

static inline void toy_expect_mode(struct toy *toy, enum cluster_mode mode)
{
    for (int i = 0; i < toy->node_count; i++) {
        if (!toy_lives(toy, i)) continue;
        struct group_view view = toy_group(toy, i);
        ck_assert_msg(view.mode == mode, "node %d: %s", i, view.reason);
    }
}

/* Creates a cluster as toy_settled does, and switches it to consensus mode by setting CONSENSUS_YES
 * at node 0. */
static inline struct toy *toy_in_group(int nodes, int primaries, uint64_t seed)
{
    struct toy *toy = toy_settled(nodes, primaries, seed);
    toy_set_consensus(toy, 0, CONSENSUS_YES);
    toy_run(toy, 5000);
    toy_expect_mode(toy, MODE_CONSENSUS);
    for (int i = 0; i < nodes; i++) toy_trace_clear(toy, i);
    return toy;
}

#endif
