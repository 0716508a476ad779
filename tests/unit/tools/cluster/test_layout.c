/* Tests the layout of a new cluster. The expected plans are those that valkey-cli --cluster create
 * prints for the same nodes; tests/interop/test_cluster_cli.py compares the two. */
#include "tools/cluster/layout.h"

#include "base/memory.h"
#include "lib/unit.h"

#define NODES_MAX 64

/* A test case for assigning roles in a new cluster. `nodes` has one letter per node, which names
 * its host. In `follows`, "0>3" means that node 3 replicates node 0. */
struct plan {
    const char *nodes;
    size_t replicas;
    const char *primaries;
    const char *follows;
};

static struct layout layout_of(const char *nodes, size_t replicas)
{
    static const char names[26][2] = { "a", "b", "c", "d", "e", "f", "g", "h", "i",
                                       "j", "k", "l", "m", "n", "o", "p", "q", "r",
                                       "s", "t", "u", "v", "w", "x", "y", "z" };
    const char *hosts[NODES_MAX];
    size_t count = strlen(nodes);
    ck_assert_uint_le(count, NODES_MAX);
    for (size_t i = 0; i < count; ++i) hosts[i] = names[nodes[i] - 'a'];
    struct layout layout;
    layout_init(&layout, hosts, count, replicas);
    return layout;
}

static void expect_plan(const struct plan *plan)
{
    struct layout layout = layout_of(plan->nodes, plan->replicas);
    struct buffer primaries = { 0 };
    struct buffer follows = { 0 };
    for (size_t i = 0; i < layout.primary_count; ++i)
        buffer_printf(&primaries, "%s%zu", i > 0 ? " " : "", layout.primaries[i]);
    for (size_t i = 0; i < layout.replica_count; ++i)
        buffer_printf(&follows, "%s%zu>%zu", i > 0 ? " " : "",
                      layout.nodes[layout.replicas[i]].primary, layout.replicas[i]);
    buffer_append_byte(&primaries, '\0');
    buffer_append_byte(&follows, '\0');
    ck_assert_str_eq(primaries.data, plan->primaries);
    ck_assert_str_eq(follows.data, plan->follows);
    buffer_fini(&primaries);
    buffer_fini(&follows);
    layout_fini(&layout);
}

TEST(plans_are_those_of_valkey_cli)
{
    static const struct plan plans[] = {
        { "aaa", 0, "0 1 2", "" },
        { "aaaaaa", 1, "0 1 2", "0>4 1>5 2>3" },
        { "aabbcc", 1, "0 2 4", "0>3 2>5 4>1" },
        { "aaabbb", 1, "0 3 1", "0>5 3>2 1>4" },
        { "abcdabcd", 1, "0 1 2 3", "0>5 1>6 2>7 3>4" },
        { "abcabcabc", 2, "0 1 2", "0>4 0>5 1>6 1>8 2>7 2>3" },
        /* The node that is left over becomes an extra replica of node 0. */
        { "abcabca", 1, "0 1 2", "0>4 1>5 2>6 0>3" },
    };
    for (size_t i = 0; i < COUNT_OF(plans); ++i) expect_plan(&plans[i]);
}

TEST(every_slot_goes_to_one_primary)
{
    static const char nodes[] = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    for (size_t count = 1; count <= NODES_MAX; ++count) {
        struct layout layout = layout_of(nodes + NODES_MAX - count, 0);
        size_t next = 0;
        for (size_t i = 0; i < count; ++i) {
            const struct layout_node *node = &layout.nodes[layout.primaries[i]];
            size_t slots = node->last - node->first + 1;
            ck_assert_uint_eq(node->first, next);
            ck_assert_uint_ge(slots, SLOT_COUNT / count - 1);
            ck_assert_uint_le(slots, SLOT_COUNT / count + 1);
            next = node->last + 1;
        }
        ck_assert_uint_eq(next, SLOT_COUNT);
        layout_fini(&layout);
    }
}

TEST(every_node_has_a_part)
{
    static const char nodes[] = "abcabcabcabcabcabcabcabcabcabc";
    for (size_t count = 1; count < sizeof(nodes); ++count) {
        for (size_t replicas = 0; replicas < count; ++replicas) {
            struct layout layout = layout_of(nodes + sizeof(nodes) - 1 - count, replicas);
            ck_assert_uint_eq(layout.primary_count, count / (replicas + 1));
            ck_assert_uint_eq(layout.primary_count + layout.replica_count, count);
            ck_assert_uint_eq(layout.extra_count, count % (replicas + 1));
            layout_fini(&layout);
        }
    }
}

TEST(an_exchange_parts_replicas_from_their_primaries)
{
    struct layout layout = layout_of("abcabca", 1);
    ck_assert_uint_eq(layout.extra_count, 1);
    ck_assert_uint_eq(layout_shared_primaries(&layout), 1);
    layout_improve(&layout);
    ck_assert_uint_eq(layout_cost(&layout), 0);
    layout_fini(&layout);
}

/* With only two hosts, two of a shard's three nodes must share one. The layout puts the two
 * replicas together, which it rates better than a replica on its primary's host. */
TEST(replicas_share_a_host_rather_than_that_of_their_primary)
{
    struct layout layout = layout_of("aaaabbaab", 2);
    layout_improve(&layout);
    ck_assert_uint_eq(layout.primary_count, 3);
    ck_assert_uint_gt(layout_cost(&layout), 0);
    for (size_t i = 0; i < layout.primary_count; ++i) {
        size_t followers = 0;
        for (size_t j = 0; j < layout.replica_count; ++j)
            followers += layout.nodes[layout.replicas[j]].primary == layout.primaries[i];
        ck_assert_uint_eq(followers, 2); /* each primary must still have two replicas */
    }
    layout_fini(&layout);

    layout = layout_of("aaabbbbbb", 2);
    layout_improve(&layout);
    size_t shared = layout_shared_primaries(&layout);
    size_t cost = layout_cost(&layout);
    layout_improve(&layout); /* a second pass must find nothing to improve in the layout */
    ck_assert_uint_eq(layout_shared_primaries(&layout), shared);
    ck_assert_uint_eq(layout_cost(&layout), cost);
    layout_fini(&layout);
}
