/* Clients that close while their requests wait, on a whole node in virtual time. Each case runs for
 * a client that has closed only its sending side, and for one whose connection is gone. */
#include "lib/c/shell.h"
#include "lib/unit.h"

enum { ADMIN, LEAVER, OTHER };

static struct shell shell;
static struct memory_disk *disk;

static void set_up(void)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    shell_start(&shell, disk, "appendonly no");
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static void leave(bool is_gone)
{
    struct node_input input = { .type = is_gone ? NODE_CLOSED : NODE_ENDED,
                                .connection = shell.clients[LEAVER] };
    shell_turn(&shell, &input);
}

static void expect_answer(int who, const char *lines, const char *answer)
{
    ck_assert_str_eq(shell_ask(&shell, who, lines), answer);
}

static bool has_left(void)
{
    const struct link *link = node_link_find(shell.node, shell.clients[LEAVER]);
    return link == NULL || link->is_closing;
}

TEST_LOOP(requests_run_after_a_pause_but_not_half_a_request_or_transaction, 0, 2)
{
    expect_answer(ADMIN, "CLIENT PAUSE 1000 WRITE\r\n", "+OK\r\n");
    expect_answer(LEAVER, "INCR n\r\nEVAL \"redis.call('incr','n')\" 0\r\nMULTI\r\nINCR n\r\nEXE",
                  "");
    leave(_i);
    ck_assert(!has_left());
    shell_pass(&shell, 1100);
    ck_assert_str_eq(shell_heard(&shell, LEAVER), _i ? "" : ":1\r\n$-1\r\n+OK\r\n+QUEUED\r\n");
    ck_assert(has_left());
    expect_answer(ADMIN, "GET n\r\n", "$1\r\n2\r\n");
}

TEST_LOOP(a_blocked_command_pops_nothing_and_ends_the_pipeline, 0, 2)
{
    expect_answer(LEAVER, "BLPOP list 0\r\nINCR n\r\n", "");
    leave(_i);
    ck_assert(has_left());
    expect_answer(ADMIN, "RPUSH list a\r\nLLEN list\r\nEXISTS n\r\n", ":1\r\n:1\r\n:0\r\n");
}

TEST_LOOP(a_command_that_blocks_after_the_pause_pops_nothing, 0, 2)
{
    expect_answer(ADMIN, "CLIENT PAUSE 1000 WRITE\r\n", "+OK\r\n");
    expect_answer(LEAVER, "INCR n\r\nBLPOP list 0\r\n", "");
    expect_answer(OTHER, "RPUSH list a\r\n", "");
    leave(_i);
    shell_pass(&shell, 1100);
    ck_assert(has_left());
    expect_answer(ADMIN, "LLEN list\r\nEXISTS n\r\n", ":1\r\n:1\r\n");
}

TEST_LOOP(a_paused_blocking_command_pops_nothing, 0, 2)
{
    expect_answer(ADMIN, "RPUSH list a\r\nCLIENT PAUSE 1000 WRITE\r\n", ":1\r\n+OK\r\n");
    expect_answer(LEAVER, "BLPOP list 0\r\n", "");
    leave(_i);
    shell_pass(&shell, 1100);
    ck_assert(has_left());
    expect_answer(ADMIN, "LLEN list\r\n", ":1\r\n");
}

TEST_LOOP(a_blocking_command_behind_a_paused_write_pops_nothing, 0, 2)
{
    expect_answer(ADMIN, "RPUSH list a\r\nCLIENT PAUSE 1000 WRITE\r\n", ":1\r\n+OK\r\n");
    expect_answer(LEAVER, "SET k v\r\nXREAD STREAMS s 0\r\nINCR n\r\nBLPOP list 0\r\n", "");
    leave(_i);
    shell_pass(&shell, 1100);
    ck_assert(has_left());
    expect_answer(ADMIN, "LLEN list\r\nEXISTS n\r\n", ":1\r\n:1\r\n");
}

TEST_LOOP(a_transaction_or_script_with_a_blocking_command_runs_whole, 0, 2)
{
    expect_answer(ADMIN, "RPUSH list a b\r\nCLIENT PAUSE 1000 WRITE\r\n", ":2\r\n+OK\r\n");
    expect_answer(LEAVER,
                  "INCR n\r\nMULTI\r\nBLPOP list 0\r\nINCR n\r\nEXEC\r\n"
                  "EVAL \"redis.call('blpop','list',0) redis.call('incr','n')\" 0\r\n",
                  "");
    leave(_i);
    shell_pass(&shell, 1100);
    expect_answer(ADMIN, "LLEN list\r\nGET n\r\n", ":0\r\n$1\r\n3\r\n");
}

TEST_LOOP(a_blocking_command_that_waits_for_the_aof_pops_nothing, 0, 2)
{
    shell_kill(&shell);
    shell_start(&shell, disk, "aof-queue-limit 64kb");
    expect_answer(ADMIN, "RPUSH list a\r\n", ":1\r\n");
    memory_disk_set_stalled(disk, true);
    expect_answer(ADMIN, "EVAL \"redis.call('set','b',string.rep('x',70000))\" 0\r\n", "");
    expect_answer(LEAVER, "BLPOP list 0\r\n", "");
    leave(_i);
    memory_disk_set_stalled(disk, false);
    shell_pass(&shell, 1100);
    ck_assert_str_eq(shell_heard(&shell, ADMIN), "$-1\r\n");
    ck_assert(has_left());
    expect_answer(ADMIN, "LLEN list\r\n", ":1\r\n");
}

TEST_LOOP(requests_run_behind_one_that_waits_for_the_node, 0, 2)
{
    memory_disk_set_stalled(disk, true);
    expect_answer(LEAVER, "CONFIG SET appendonly yes\r\nINCR n\r\n", "");
    leave(_i);
    memory_disk_set_stalled(disk, false);
    shell_pass(&shell, 1000);
    ck_assert(has_left());
    expect_answer(ADMIN, "GET n\r\n", "$1\r\n1\r\n");
}

TEST_LOOP(a_closed_client_does_not_keep_a_new_one_out, 0, 2)
{
    expect_answer(ADMIN, "CONFIG SET maxclients 4\r\nCLIENT PAUSE 1000 WRITE\r\n",
                  "+OK\r\n+OK\r\n");
    expect_answer(LEAVER, "INCR n\r\n", "");
    leave(_i);
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    shell.clients[OTHER] = node_accept(shell.node, CONNECTION_CLIENT, &names, shell_clock(&shell));
    expect_answer(OTHER, "PING\r\n", "+PONG\r\n");
    ck_assert(has_left());
}
