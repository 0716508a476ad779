/* Tests, on a single node, the commands for the cluster's shape (its numbers of shards and
 * replicas), and the contents of the node's load report. */
#include "base/memory.h"
#include "cluster/state/effects.h"
#include "engine/builtin/slot_samples.h"
#include "keyspace/slot_memory.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/bus/bus.h"
#include "node/bus/load_report.h"
#include <stdio.h>

#define SLOT_OF_A 15495 /* the hash slot of keys with the tag {a} */
#define SLOT_OF_B 3300

static struct memory_disk *disk;
static struct shell shell;

static void expect(const char *line, const char *part)
{
    const char *reply = shell_ask(&shell, 0, line);
    ck_assert_msg(strstr(reply, part) != NULL, "%s\nanswered: %s\nwithout: %s", line, reply, part);
}

static void set_up(void)
{
    log_set_level(LOG_LEVEL_WARNING);
    disk = memory_disk_create();
    shell_start(&shell, disk,
                "cluster-enabled yes\ncluster-databases 2\nappendonly no\n"
                "enable-debug-command yes");
    expect("CLUSTER ADDSLOTSRANGE 0 16383\r\n", "+OK");
    shell_pass(&shell, 3000);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

/* ---- commands ---- */

static const char *const valid_words[] = {
    "'SCALE' 'SHARDS' '2'", "'DRAIN'",       "'UNDRAIN'",       "'PLAN'",
    "'PAUSE-PLAN'",         "'PIN' '0' '9'", "'UNPIN' '0' '9'",
};

static void expect_of_each(const char *part)
{
    for (size_t i = 0; i < COUNT_OF(valid_words); i++) {
        char line[100];
        (void)snprintf(line, sizeof(line), "CLUSTER %s\r\n", valid_words[i]);
        expect(line, part);
    }
}

TEST(bad_arguments_are_refused)
{
    static const char *const exchanges[][2] = {
        { "CLUSTER SCALE SHARDS\r\n", "wrong number of arguments" },
        { "CLUSTER SCALE REPLICAS 1\r\n", "syntax error" },
        { "CLUSTER SCALE SHARDS 2 REPLICAS\r\n", "syntax error" },
        { "CLUSTER SCALE SHARDS 2 SHARDS 3\r\n", "syntax error" },
        { "CLUSTER SCALE SHARDS 2 REPLICAS 1 NOW\r\n", "syntax error" },
        { "CLUSTER SCALE SHARDS 0\r\n", "shards must be an integer from 1 to 16000" },
        { "CLUSTER SCALE SHARDS 16001\r\n", "shards must be" },
        { "CLUSTER SCALE SHARDS many\r\n", "shards must be" },
        { "CLUSTER SCALE SHARDS 2 REPLICAS -1\r\n", "replicas must be an integer from 0 to 1000" },
        { "CLUSTER DRAIN nobody\r\n", "Unknown node nobody" },
        { "CLUSTER UNDRAIN one two\r\n", "wrong number of arguments" },
        { "CLUSTER PAUSE-PLAN -1\r\n", "seconds must be" },
        { "CLUSTER PAUSE-PLAN 4294967295\r\n", "seconds must be" },
        { "CLUSTER PAUSE-PLAN 1 2\r\n", "wrong number of arguments" },
        { "CLUSTER PIN 0 1 2\r\n", "wrong number of arguments" },
        { "CLUSTER PIN 0 16384\r\n", "out of range slot" },
        { "CLUSTER UNPIN 9 0\r\n", "greater than end slot" },
        { "CLUSTER PLAN NOW\r\n", "wrong number of arguments" },
    };
    for (size_t i = 0; i < COUNT_OF(exchanges); i++) expect(exchanges[i][0], exchanges[i][1]);
}

TEST(classic_mode_has_no_shape)
{
    expect_of_each("-ERR");
    expect_of_each("consensus mode");
    expect("CLUSTER INFO\r\n", "\r\neir_shape_state:none\r\n");
}

TEST(only_administrators_may_use_them_and_never_by_a_script)
{
    for (size_t i = 0; i < COUNT_OF(valid_words); i++) {
        char line[120];
        (void)snprintf(line, sizeof(line), "EVAL \"return redis.call('CLUSTER',%s)\" 0\r\n",
                       valid_words[i]);
        for (char *at = strstr(line, "' '"); at != NULL; at = strstr(at, "' '")) at[1] = ',';
        expect(line, "not allowed from script");
    }
    expect("ACL SETUSER default -@dangerous +acl\r\n", "+OK");
    expect_of_each("-NOPERM");
    expect("ACL SETUSER default +@all -@admin\r\n", "+OK");
    expect_of_each("-NOPERM");
}

TEST(an_export_that_cannot_start_is_logged_and_leaves_no_job)
{
    struct slot_set slots = { { 0 } };
    slot_set_fill(&slots, 5, 10, true);
    struct cluster_effect order = { .type = CLUSTER_EXPORT_SLOTS, .slots = &slots };
    memset(order.node.hex, 'a', NODE_ID_SIZE);
    services_take_effect(shell.node, &order);
    struct cluster_facts facts = { 0 };
    services_add_facts(shell.node, &facts, &shell.node->bus->facts);
    ck_assert(facts.exports_slots);

    expect("CLUSTER GETSLOTMIGRATIONS\r\n", "*0\r\n");
    expect("DEBUG EVENTS\r\n", "cannot start: the target is not known");
    ck_assert(!shell.node->bus->facts.exports_slots);
}

/* ---- memory ---- */

static struct slot_memory_walk measure(unsigned slot, int64_t step_effort, unsigned *steps)
{
    struct slot_memory_walk walk = { .slot = slot };
    bool is_done = false;
    for (*steps = 0; !is_done; (*steps)++) {
        int64_t effort = step_effort;
        is_done = keyspace_measure_slot(shell.node->keyspace, &walk, &effort);
    }
    return walk;
}

/* For each number below `count`, runs the command made of `before`, the number and `after`. Returns
 * the growth of used memory. */
static double repeat(const char *before, const char *after, int count)
{
    size_t used = memory_used();
    for (int i = 0; i < count; i++) {
        char line[200];
        (void)snprintf(line, sizeof(line), "%s%d%s\r\n", before, i, after);
        shell_say(&shell, 0, line);
        ck_assert_int_ne(shell_heard(&shell, 0)[0], '-');
    }
    return (double)memory_used() - (double)used;
}

TEST(the_measure_of_a_slot_is_near_what_its_keys_take)
{
    repeat("SET {other}", " tables-and-buffers-exist", 100);
    double strings = repeat("SET {a}", " a-value-of-a-few-dozen-bytes-as-in-a-cache", 10000);
    double collection = repeat("SET {b}", " small", 2000);
    collection += repeat("HSET {b}large field-", " a-value-of-a-few-dozen-bytes", 20000);
    unsigned steps;
    struct slot_memory_walk walk = measure(SLOT_OF_A, 100, &steps);
    ck_assert_uint_eq(walk.key_count, 10000);
    ck_assert_uint_ge(steps, 90);
    ck_assert_double_eq_tol((double)walk.bytes / strings, 1, 0.05);
    ck_assert_uint_eq(measure(SLOT_OF_A, INT64_MAX, &steps).bytes, walk.bytes);
    ck_assert_double_eq_tol((double)measure(SLOT_OF_B, 100, &steps).bytes / collection, 1, 0.05);
    ck_assert_uint_eq(measure(0, 1, &steps).bytes, 0);

    expect("SELECT 1\r\nSET {a} other-database\r\n", "+OK\r\n+OK");
    ck_assert_uint_eq(measure(SLOT_OF_A, 100, &steps).key_count, 10001);
}

TEST(the_limit_is_maxmemory_or_most_of_the_machine)
{
    shell.node->options.memory_total = 1000000000;
    ck_assert_uint_eq(load_limit_bytes(shell.node), 700000000);
    shell.node->options.is_contained = true;
    ck_assert_uint_eq(load_limit_bytes(shell.node), 850000000);
    expect("CONFIG SET maxmemory 900000000\r\n", "+OK");
    ck_assert_uint_eq(load_limit_bytes(shell.node), 900000000);
}
