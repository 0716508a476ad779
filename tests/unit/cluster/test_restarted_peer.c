/* Tests how the other nodes treat a peer in the first moments after its restart. */
#include "lib/unit.h"
#include "unit/cluster/toy_group.h"

#define HELD_MAX 32

/* Removes the pending reports of closed links from the network, and returns their number. */
static size_t hold_closes(struct toy *toy, struct toy_event held[HELD_MAX])
{
    size_t count = 0, kept = 0;
    for (size_t i = 0; i < toy->event_count; i++) {
        ck_assert_uint_lt(count, HELD_MAX);
        if (toy->events[i].event.type == CLUSTER_LINK_DOWN)
            held[count++] = toy->events[i];
        else
            toy->events[kept++] = toy->events[i];
    }
    toy->event_count = kept;
    return count;
}

static struct cluster_peer_view view_of(struct toy *toy, int observer, int subject)
{
    struct cluster_peer_view view;
    ck_assert(toy_sees(toy, observer, subject, &view));
    return view;
}

/* The kernel may close a killed process's sockets after its successor has connected. Until then,
 * the peers take the successor for a duplicate, and ignore its PINGs. */
TEST(a_node_that_opened_two_links_before_its_old_ones_closed_is_answered_at_once)
{
    struct toy *toy = toy_settled(3, 3, 1);
    toy_crash(toy, 0);
    struct toy_event held[HELD_MAX];
    size_t count = hold_closes(toy, held);
    toy_restart(toy, 0);
    toy_run(toy, 20);
    toy_meet(toy, 0, 1); /* opens a second link, as the probe of a seed does */
    toy_run(toy, 20);
    ck_assert(!view_of(toy, 0, 1).has_answered);

    for (size_t i = 0; i < count; i++) toy_step(toy, held[i].node, held[i].event);
    toy_run(toy, 300);
    ck_assert(view_of(toy, 0, 1).has_reported);
    ck_assert(view_of(toy, 0, 2).has_reported);
    toy_destroy(toy);
}

/* Checks in each millisecond that the observer does not take the loading node for a synced replica,
 * and at the end that the observer has that node's report. */
static void expect_never_synced(struct toy *toy, int observer, int loading)
{
    for (int waited_ms = 0; waited_ms < 3000; waited_ms++) {
        toy_run(toy, 1);
        struct cluster_peer_view view = view_of(toy, observer, loading);
        ck_assert(!view.has_reported || view.is_unsynced);
    }
    ck_assert(view_of(toy, observer, loading).has_reported);
}

TEST(a_replaced_primary_that_loads_its_data_never_seems_to_be_a_synced_replica)
{
    struct toy *toy = toy_in_group(3, 1, 1);
    toy_set_offset(toy, 1, 1000);
    toy_set_offset(toy, 2, 900);
    toy_crash(toy, 0);
    ck_assert_int_ge(toy_await(toy, 1, 0, 20000), 0);
    toy_create_core(toy, 0); /* the core gets no facts while the node loads */
    expect_never_synced(toy, 1, 0);
    toy_destroy(toy);
}
