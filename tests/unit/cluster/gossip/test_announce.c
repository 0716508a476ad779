/* Tests that a change of a node's announced addresses reaches all nodes at once and at a bounded
 * cost, even if it comes with a restart. Every TEST_LOOP runs in classic mode and in consensus
 * mode. */
#include "lib/unit.h"
#include "unit/cluster/toy_group.h"

#define NODES 6

static struct toy *formed(int mode)
{
    return mode == 0 ? toy_settled(NODES, 3, 5) : toy_in_group(NODES, 3, 5);
}

static void configure(struct toy *toy, int index)
{
    cluster_configure(toy->nodes[index].core, &toy->nodes[index].options);
}

static struct cluster_peer_view seen(struct toy *toy, int by, int index)
{
    struct cluster_peer_view view;
    ck_assert(toy_sees(toy, by, index, &view));
    return view;
}

static void expect_known(struct toy *toy, int index)
{
    const struct cluster_options *options = &toy->nodes[index].options;
    for (int i = 0; i < NODES; i++) {
        struct cluster_peer_view view = seen(toy, i, index);
        ck_assert_uint_eq(view.client_port, options->client_port);
        ck_assert_uint_eq(view.client_tls_port, options->client_tls_port);
        ck_assert_uint_eq(view.address.port, options->announced.port);
        ck_assert_uint_eq(view.address.port_other, options->announced.port_other);
        ck_assert_str_eq(view.client_ipv4, options->client_ipv4);
        ck_assert_str_eq(view.client_ipv6, options->client_ipv6);
        ck_assert_str_eq(view.hostname, options->hostname);
        ck_assert_str_eq(view.nodename, options->nodename);
        ck_assert_str_eq(view.zone, options->zone);
    }
}

#define SET_TEXT(field, text) bytes_to_text(BYTES(text), field, sizeof(field))
#define CHANGE_COUNT          9

static void change(struct cluster_options *options, int which)
{
    if (which == 0) options->client_port = 1234;
    if (which == 1) options->client_tls_port = 1235;
    if (which == 2) options->announced.port = 1236;
    if (which == 3) options->announced.port_other = 1237;
    if (which == 4) SET_TEXT(options->client_ipv4, "192.0.2.1");
    if (which == 5) SET_TEXT(options->client_ipv6, "2001:db8::1");
    if (which == 6) SET_TEXT(options->hostname, "one.example");
    if (which == 7) SET_TEXT(options->nodename, "one");
    if (which == 8) SET_TEXT(options->zone, "west");
}

TEST_LOOP(each_change_and_its_end_reach_all_nodes_at_once, 0, 2)
{
    struct toy *toy = formed(_i);
    struct cluster_options before = toy->nodes[4].options;
    for (int step = 0; step < 2 * CHANGE_COUNT; step++) {
        toy->nodes[4].options = before;
        if (step % 2 == 0) change(&toy->nodes[4].options, step / 2);
        configure(toy, 4);
        toy_run(toy, 3);
        expect_known(toy, 4);
        toy_run(toy, 100);
    }
    toy_destroy(toy);
}

static uint64_t pings_sent(struct toy *toy, int index)
{
    struct cluster_counters counters;
    cluster_counters(toy->nodes[index].core, &counters);
    return counters.sent[MESSAGE_PING];
}

TEST_LOOP(changes_in_a_loop_are_told_ten_times_a_second, 0, 2)
{
    struct toy *toy = formed(_i);
    uint64_t start = pings_sent(toy, 4);
    toy_run(toy, 1000);
    uint64_t before = pings_sent(toy, 4), usual = before - start;
    for (uint16_t port = 1; port <= 1000; port++) {
        toy->nodes[4].options.client_port = port;
        configure(toy, 4);
        toy_run(toy, 1);
    }
    /* In one second the node may announce its changed address at most eleven times, each with a
     * PING on both links to each peer. Its usual PINGs come on top. */
    ck_assert_uint_le(pings_sent(toy, 4) - before, 11 * 2 * (NODES - 1) + usual);
    toy_run(toy, 103);
    expect_known(toy, 4);
    toy_destroy(toy);
}

/* Two nodes change their announced ports, and a third node crashes right afterwards. After its
 * restart it must know both ports, although the second change came too soon after the first for an
 * ordinary save of nodes.conf. */
TEST_LOOP(a_node_that_crashes_right_after_a_change_remembers_it, 0, 2)
{
    struct toy *toy = formed(_i);
    for (int i = 0; i < 2; i++) {
        toy->nodes[i].options.client_port = (uint16_t)(1000 + i);
        configure(toy, i);
        toy_run(toy, 3);
    }
    toy_crash(toy, 4);
    toy_restart(toy, 4);
    expect_known(toy, 0);
    expect_known(toy, 1);
    toy_destroy(toy);
}

static uint64_t pings_received(struct toy *toy, int index)
{
    struct cluster_counters counters;
    cluster_counters(toy->nodes[index].core, &counters);
    return counters.received[MESSAGE_PING];
}

TEST_LOOP(the_first_ping_after_a_restart_has_the_new_address, 0, 4)
{
    struct toy *toy = formed(_i % 2);
    for (int i = 0; i < NODES; i++) {
        toy->nodes[i].options.client_port = (uint16_t)(1000 + i);
        configure(toy, i);
    }
    toy_run(toy, 200);
    toy_crash(toy, 4);
    toy_run(toy, 200);
    toy->nodes[4].options.client_port = _i < 2 ? 2000 : 0;
    toy_restart(toy, 4);
    /* Make the restarted node refuse connections. Its peers can then learn its new address only
     * from the PINGs that it sends, not from answers to theirs. */
    toy->nodes[4].refuses = true;
    uint64_t before = pings_received(toy, 0);
    for (int ms = 0; pings_sent(toy, 4) < NODES - 1; ms++) {
        ck_assert_int_lt(ms, 100);
        toy_run(toy, 1);
    }
    toy_run(toy, 1);
    ck_assert_uint_gt(pings_received(toy, 0), before);
    expect_known(toy, 4);
    toy_destroy(toy);
}

/* A restarted node that accepts no connections must still tell its peers its announced address. The
 * peers announce no address of their own, so in classic mode they might run Redis, and the node
 * must first ask them to find out. */
TEST_LOOP(a_restarted_node_tells_its_address_to_peers_that_cannot_ask, 0, 2)
{
    struct toy *toy = formed(_i);
    toy_crash(toy, 4);
    toy->nodes[4].options.client_port = 2000;
    toy_restart(toy, 4);
    toy->nodes[4].refuses = true;
    toy_run(toy, 10);
    expect_known(toy, 4);
    toy_destroy(toy);
}
