/* Tests how the limit of open files is divided. */
#include "server/budget.h"

#include "base/units.h"
#include "lib/unit.h"
#include "node/core/shell.h"

static const size_t peer_counts[] = { 0, 2, 99, 999 };

TEST_LOOP(the_wanted_limit_has_room_for_all_clients_and_all_links, 0, COUNT_OF(peer_counts))
{
    size_t peers = peer_counts[_i];
    struct budget_needs needs = { .maxclients = 10000, .has_bus = true, .peer_count = peers };
    struct budget budget = budget_divide(&needs, budget_wanted(&needs));
    const size_t *ceilings = budget.ceilings;
    /* The file descriptor budget must cover all clients and four bus links per peer. Two of those
     * four are already counted in maxclients. */
    ck_assert_uint_gt(ceilings[BUDGET_CLIENT], needs.maxclients + 2 * peers + 100);
    ck_assert_uint_gt(ceilings[BUDGET_CALLER] - ceilings[BUDGET_CLIENT], 2 * peers);
    ck_assert_uint_gt(ceilings[BUDGET_LINK] - ceilings[BUDGET_CALLER], 2 * peers);
    ck_assert_uint_gt(budget.callers_max, 2 * peers);
}

/* Under a low limit of open files, only a few of the highest descriptor numbers may be reserved for
 * bus links. Links that are already open mostly have low numbers, so a large reserve would stay
 * unused. */
TEST(a_large_cluster_under_a_low_limit_leaves_most_of_it_to_clients_and_open_links)
{
    struct budget_needs needs = { .maxclients = 992, .has_bus = true, .peer_count = 99 };
    ck_assert_uint_ge(budget_divide(&needs, 1024).ceilings[BUDGET_CLIENT], 1024 * 5 / 6);
}

TEST(any_limit_is_divided_in_order_and_leaves_clients_half)
{
    struct budget_needs needs = {
        .maxclients = 10000, .has_bus = true, .peer_count = 99, .threads_to_start = 15
    };
    for (size_t limit = 0; limit < 4000; limit++) {
        struct budget budget = budget_divide(&needs, limit);
        const size_t *ceilings = budget.ceilings;
        ck_assert(limit / 2 <= ceilings[BUDGET_CLIENT] &&
                  ceilings[BUDGET_CLIENT] <= ceilings[BUDGET_CALLER] &&
                  ceilings[BUDGET_CALLER] <= ceilings[BUDGET_LINK] &&
                  ceilings[BUDGET_LINK] + MIN(limit / 4, 16) <= limit);
    }
}

TEST(no_limit_admits_more_connections_than_the_node_can_number)
{
    struct budget_needs needs = { .maxclients = 5000000, .has_bus = true, .peer_count = 99 };
    struct budget budget = budget_divide(&needs, budget_wanted(&needs));
    ck_assert_uint_lt(budget.ceilings[BUDGET_LINK], CONNECTION_PLACE_MASK);
    ck_assert_uint_gt(budget.ceilings[BUDGET_CLIENT], 1000000);
}
