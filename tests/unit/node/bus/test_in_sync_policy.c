/* Tests the policy for the in-sync set, with a primary P, the replicas B and C, and a heartbeat
 * timeout S of 2 s. */
#include "node/bus/in_sync_policy.h"

#include "lib/unit.h"

enum { B, C };

static struct in_sync_policy policy;
static struct in_sync_facts facts;
static struct in_sync_decision decision;

/* The tests name processes by letters: 'B' is the first process of node b, and 'b' is its process
 * after a restart. */
static struct process process_of(char name)
{
    struct process process = { .incarnation = name >= 'a' ? 2 : 1 };
    memset(process.node.hex, name | 0x20, NODE_ID_SIZE);
    return process;
}

static struct processes set_of(const char *names)
{
    struct processes set = { 0 };
    for (; *names != '\0'; names++) set.items[set.count++] = process_of(*names);
    return set;
}

static void begin(unsigned copies, const char *committed, const char *connected)
{
    policy = (struct in_sync_policy){ 0 };
    facts = (struct in_sync_facts){ .now_ms = 1000,
                                    .silence_ms = 2000,
                                    .copies = copies,
                                    .offset = 100,
                                    .myself = process_of('P'),
                                    .committed = set_of(committed) };
    for (; *connected != '\0'; connected++)
        facts.replicas[facts.replica_count++] = (struct copy_facts){
            .process = process_of(*connected), .offset = facts.offset, .may_be_added = true
        };
}

static bool decides(const char *wanted, const char *joining)
{
    in_sync_decide(&policy, &facts, &decision);
    struct processes wanted_set = set_of(wanted), joining_set = set_of(joining);
    return processes_equal(&decision.wanted, &wanted_set) &&
           processes_equal(&decision.joining, &joining_set);
}

static void answer_barrier(unsigned replica, time_ms after_ms)
{
    facts.now_ms += after_ms;
    facts.offset += 50;
    facts.replicas[replica].offset = facts.offset;
}

TEST(the_first_set_is_requested_only_with_enough_copies)
{
    begin(3, "", "BC");
    ck_assert(decides("", "BC"));
    ck_assert(decision.needs_barrier);
    answer_barrier(B, 1);
    ck_assert(decides("", "BC"));
    /* Replica C joins the first in-sync set however slowly it acknowledges, since nobody waits for
     * it yet. */
    answer_barrier(C, 5000);
    ck_assert(decides("PBC", "BC"));
    ck_assert_uint_eq(in_sync_count_present(&facts), 0);
    facts.committed = set_of("PBC");
    ck_assert(decides("PBC", ""));
    ck_assert_uint_eq(policy.count, 0);

    begin(1, "", "");
    ck_assert(decides("P", ""));
}

TEST(barriers_wait_for_a_replica_before_it_is_added)
{
    begin(2, "PB", "BC");
    ck_assert(decides("PB", ""));
    answer_barrier(C, 251);
    /* Replica C acknowledged too slowly to join the in-sync set, so its lag must be measured
     * again. */
    ck_assert(decides("PB", ""));
    ck_assert(decision.needs_barrier);
    answer_barrier(C, 250);
    ck_assert(decides("PB", "C"));
    /* Acknowledgements that replica C sent before it began to join the in-sync set do not count. */
    ck_assert(decides("PB", "C"));
    answer_barrier(C, 1);
    ck_assert(decides("PBC", "C"));
}

TEST(a_joining_replica_that_stalls_or_may_not_be_added_delays_nobody)
{
    begin(2, "PB", "BC");
    ck_assert(decides("PB", ""));
    answer_barrier(C, 1);
    ck_assert(decides("PB", "C"));
    facts.replicas[C].delay_ms = 500;
    ck_assert(decides("PB", ""));
    answer_barrier(C, 1);
    facts.replicas[C].may_be_added = false;
    ck_assert(decides("PB", ""));
    ck_assert_uint_eq(policy.count, 0);
}

TEST(a_slow_or_absent_member_leaves_only_if_enough_remain)
{
    begin(2, "PBC", "BC");
    facts.replicas[C].delay_ms = 499;
    ck_assert(decides("PBC", ""));
    facts.replicas[C].delay_ms = 500;
    ck_assert(decides("PB", ""));
    facts.replicas[B].delay_ms = 1999;
    ck_assert(decides("PBC", ""));
    ck_assert_uint_eq(in_sync_count_present(&facts), 3);
    facts.replicas[B].delay_ms = 2000;
    ck_assert_uint_eq(in_sync_count_present(&facts), 2);

    begin(2, "PBC", "B");
    ck_assert(decides("PB", ""));
    begin(2, "PBC", "");
    ck_assert(decides("PBC", ""));
    ck_assert_uint_eq(in_sync_count_present(&facts), 1);
}

TEST(a_restarted_member_is_absent_until_it_replaces_its_earlier_process)
{
    begin(2, "PB", "b");
    ck_assert_uint_eq(in_sync_count_present(&facts), 1);
    ck_assert(decides("PB", "b"));
    answer_barrier(B, 1);
    ck_assert(decides("Pb", "b"));

    /* Replica B's restarted process (b) must replace its old one in the in-sync set even while
     * replica C is down, since C may be started only after B is ready. */
    begin(3, "PBC", "b");
    ck_assert(decides("PBC", "b"));
    answer_barrier(B, 1);
    ck_assert(decides("PbC", "b"));
}

TEST(the_set_never_outgrows_its_limit)
{
    begin(2, "PA", "ABCDEFGHIJKLMNOQRSTU");
    for (int round = 0; round < 3; round++) {
        for (unsigned i = 0; i < facts.replica_count; i++) answer_barrier(i, 0);
        in_sync_decide(&policy, &facts, &decision);
    }
    ck_assert_uint_eq(decision.wanted.count, IN_SYNC_MAX);
}
