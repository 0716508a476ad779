/* Consensus mode on a node that is alone: its options, CLUSTER CONSENSUS and the INFO fields. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/bus/bus.h"
#include "node/core/options.h"

static struct memory_disk *disk;
static struct shell shell;

static void start(const char *lines)
{
    log_set_level(LOG_LEVEL_WARNING);
    disk = memory_disk_create();
    shell_start(&shell, disk, lines);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(NULL, tear_down);

static void expect(const char *line, const char *part)
{
    const char *reply = shell_ask(&shell, 0, line);
    ck_assert_msg(strstr(reply, part) != NULL, "%s\nanswered: %s\nwithout: %s", line, reply, part);
}

static struct cluster_options options_now(void)
{
    struct cluster_options options;
    options_cluster(shell.node, &options, NULL);
    return options;
}

TEST(the_mode_can_be_set_at_run_time_but_being_a_witness_cannot)
{
    start("cluster-enabled yes");
    ck_assert_int_eq(options_now().consensus, CONSENSUS_AUTO);
    expect("CONFIG SET cluster-consensus yes\r\n", "+OK");
    ck_assert_int_eq(options_now().consensus, CONSENSUS_YES);
    expect("CONFIG SET cluster-consensus no\r\n", "+OK");
    ck_assert_int_eq(options_now().consensus, CONSENSUS_NO);
    expect("CONFIG SET cluster-consensus maybe\r\n", "must be one of the following");
    expect("CONFIG SET cluster-voter-only yes\r\n", "can't set immutable config");
    ck_assert(!options_now().is_witness);
}

TEST(a_witness_takes_no_part_in_slot_migrations)
{
    start("cluster-enabled yes\ncluster-voter-only yes");
    ck_assert(options_now().is_witness);
    expect("CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE x\r\n", "-ERR A witness holds no slots");
}

TEST(the_core_hears_of_a_password_that_acl_setuser_sets)
{
    static const struct {
        const char *line;
        bool has_password;
    } steps[] = {
        { "ACL SETUSER default >secret\r\n", true },
        { "ACL SETUSER default nopass\r\n", false },
        { "ACL SETUSER default off\r\n", true },
    };
    start("cluster-enabled yes");
    ck_assert(!shell.node->bus->has_password);
    expect("AUTH default any\r\n", "+OK");
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        expect(steps[i].line, "+OK");
        shell_pass(&shell, 500);
        ck_assert(shell.node->bus->has_password == steps[i].has_password);
        ck_assert(options_now().has_password == steps[i].has_password);
    }
}

TEST(in_classic_mode_the_voters_are_the_primaries_with_slots)
{
    start("cluster-enabled yes");
    expect("CLUSTER CONSENSUS\r\n", "*18\r\n$4\r\nmode\r\n$7\r\nclassic\r\n");
    expect("CLUSTER CONSENSUS\r\n", "$6\r\nvoters\r\n*0\r\n");
    expect("CLUSTER INFO\r\n", "\r\neir_slots_owned:0\r\neir_shape_state:");
    expect("CLUSTER ADDSLOTSRANGE 0 16383\r\n", "+OK");
    expect("CLUSTER INFO\r\n", "\r\neir_slots_owned:16384\r\neir_successors:0\r\n");
    expect("CLUSTER CONSENSUS\r\n", shell.node->node_id);
    expect("CLUSTER CONSENSUS\r\n", "\r\nThis cluster does not survive the loss of a primary: ");
    expect("CLUSTER INFO\r\n", "\r\neir_consensus:off\r\n");
    expect("CLUSTER INFO\r\n", "\r\neir_consensus_leader:\r\n");
    expect("CLUSTER INFO\r\n",
           "\r\neir_voters:1\r\neir_voters_reachable:1\r\neir_losses_survived:0\r\n");
}

TEST(only_administrators_may_abandon_and_never_by_a_script)
{
    start("cluster-enabled yes");
    expect("EVAL \"return redis.call('CLUSTER','ABANDON')\" 0\r\n", "not allowed from script");
    expect("ACL SETUSER default -@dangerous\r\n", "+OK");
    expect("CLUSTER ABANDON\r\n", "-NOPERM");
    expect("CLUSTER CONSENSUS\r\n", "survives");
}
