/* Tests duplicate node ids: a data directory was copied, and both processes run. The cluster must
 * accept only one of them as that node, whatever their addresses. A node that merely restarts at
 * another address must not be taken for a duplicate. */
#include "lib/unit.h"
#include "unit/cluster/toy_net.h"

#define COPY 6

/* Forms a cluster of six nodes. A seventh process stays down, so that a test can start it at
 * another address from a copy of one node's files. */
static struct toy *formed(uint64_t seed)
{
    struct toy *toy = toy_create(7, seed);
    toy_crash(toy, COPY);
    toy->node_count = 6;
    toy_form(toy, 3);
    toy->node_count = 7;
    return toy;
}

static void copy_directory(struct toy *toy, int of)
{
    toy_do(toy, of, (struct cluster_order){ .type = ORDER_SAVE_CONFIG });
    struct buffer *disk = &toy->nodes[COPY].disk;
    buffer_clear(disk);
    buffer_append(disk, buffer_bytes(&toy->nodes[of].disk));
    toy->nodes[COPY].facts = toy->nodes[of].facts;
}

static bool serves_writes(struct toy *toy, int index)
{
    if (toy->nodes[index].core == NULL) return false;
    struct cluster_status status = toy_status(toy, index);
    return status.is_ok && status.serves && status.is_primary &&
           lease_allows_writes(status.lease_until_ms, toy->now_ms);
}

/* Checks that all other nodes see the node at this process's address, and are connected to it. */
static void check_is_at(struct toy *toy, int node, int process)
{
    struct node_id id = toy_id(toy, process);
    for (int i = 0; i < 6; i++) {
        struct cluster_peer_view view;
        if (i == node) continue;
        ck_assert(toy_sees_id(toy, i, &id, &view));
        ck_assert_uint_eq(view.address.port, 7000 + process);
        ck_assert(view.is_connected);
    }
}

TEST(of_a_node_and_its_copy_only_the_first_serves)
{
    /* The first iteration copies a primary's directory, and the second a replica's. */
    for (int of = 1; of < 6; of += 3) {
        struct toy *toy = formed(1 + (uint64_t)of);
        copy_directory(toy, of);
        toy_restart(toy, COPY);
        for (int step = 0; step < 100; step++) {
            toy_run(toy, 100);
            ck_assert(!serves_writes(toy, COPY));
            ck_assert_int_eq(serves_writes(toy, of), of < 3);
            check_is_at(toy, of, of);
        }
        struct cluster_status status = toy_status(toy, COPY);
        ck_assert(!status.serves);
        ck_assert_str_eq(status.why_not,
                         "Another process with the id of this node is a member of the cluster");
        ck_assert(toy_trace_has(toy, COPY, "If the data directory was copied"));
        ck_assert(toy_trace_has(toy, 0, "Two processes use the id of node"));
        toy_destroy(toy);
    }
}

TEST(a_copy_stays_out_when_the_first_ends_and_counts_after_a_restart)
{
    struct toy *toy = formed(3);
    toy_forbid_failover(toy, 4);
    copy_directory(toy, 1);
    toy_restart(toy, COPY);
    toy_run(toy, 3000);
    toy_crash(toy, 1);
    toy_run(toy, 1000);
    ck_assert(!toy_status(toy, COPY).serves);
    toy_crash(toy, COPY);
    toy_restart(toy, COPY);
    toy_run(toy, 5000);
    ck_assert(serves_writes(toy, COPY));
    check_is_at(toy, 1, COPY);
    toy_destroy(toy);
}

/* A node's directory moves to another machine, where a new process starts just as the old one ends.
 * The cluster must accept the new address without delay. */
TEST(a_node_that_moves_is_no_copy)
{
    struct toy *toy = formed(4);
    toy_forbid_failover(toy, 4);
    copy_directory(toy, 1);
    toy_crash(toy, 1);
    toy_restart(toy, COPY);
    toy_run(toy, 50);
    check_is_at(toy, 1, COPY);
    toy_run(toy, 3000);
    ck_assert(serves_writes(toy, COPY));
    for (int i = 0; i < 6; i++)
        if (i != 1) ck_assert(!toy_trace_has(toy, i, "Two processes"));
    toy_destroy(toy);
}

/* If a node's machine is unreachable, its old process counts as ended after a node timeout of
 * silence, and a new process may use its id. */
TEST(a_node_whose_machine_is_unreachable_may_start_elsewhere)
{
    struct toy *toy = formed(5);
    toy_forbid_failover(toy, 4);
    copy_directory(toy, 1);
    toy->nodes[1].is_cut = true;
    toy_restart(toy, COPY);
    toy_run(toy, 6000);
    ck_assert(serves_writes(toy, COPY));
    check_is_at(toy, 1, COPY);
    /* Reconnect the node's old process, while its replacement runs elsewhere with the same node
     * id. */
    toy->nodes[1].is_cut = false;
    for (int step = 0; step < 100; step++) {
        toy_run(toy, 100);
        ck_assert(serves_writes(toy, COPY));
        ck_assert(!serves_writes(toy, 1));
    }
    ck_assert(!toy_status(toy, 1).serves);
    check_is_at(toy, 1, COPY);
    toy_destroy(toy);
}

TEST(of_two_that_start_at_once_one_serves)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct toy *toy = formed(10 + seed);
        copy_directory(toy, 1);
        for (int i = 0; i < 6; i++) toy_crash(toy, i);
        toy_run(toy, 100);
        for (int i = 0; i < 7; i++) toy_restart(toy, i);
        for (int step = 0; step < 100; step++) {
            toy_run(toy, 100);
            ck_assert(!serves_writes(toy, 1) || !serves_writes(toy, COPY));
        }
        ck_assert_int_ne(serves_writes(toy, 1), serves_writes(toy, COPY));
        ck_assert_int_ne(toy_status(toy, 1).serves, toy_status(toy, COPY).serves);
        toy_destroy(toy);
    }
}
