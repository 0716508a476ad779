/* The priority of snapshot jobs: they yield to clients, unless something waits for the snapshot. A
 * whole node runs on a clock that only requests and encoded keys advance. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/snapshot/snapshots.h"
#include <stdio.h>

enum { CLIENT, OPERATOR };

#define KEY_NS     200
#define REQUEST_NS 100000
#define REQUESTS   300

#define PSYNC "PSYNC ? -1\r\n"
#define READ  "GET key:1\r\n"
#define WRITE "SET key:1 0123456789012345678901234567890123456789012345678901234567890123456789\r\n"

// clang-format off
static const struct {
    const char *options, *order, *request;
    unsigned percent;
} cases[] = {
    { "",                                           "BGSAVE\r\n",       WRITE, 3 },
    { "",                                           "BGREWRITEAOF\r\n", WRITE, 3 },
    { "appendonly no",                              "CONFIG SET appendonly yes\r\n", READ, 25 },
    { "repl-diskless-sync no",                      PSYNC, READ,  25 },
    { "",                                           PSYNC, WRITE, 10 },
    { "client-output-buffer-limit replica 0 1k 60", PSYNC, READ,  10 },
    { "client-output-buffer-limit replica 0 1k 60", PSYNC, WRITE, 25 },
    { "client-output-buffer-limit replica 64k 0 0", PSYNC, WRITE, 25 },
};
// clang-format on

static struct shell shell;
static uint64_t serving_ns;

static uint64_t encoding_ns(void)
{
    return snapshot_jobs_look(shell.node).progress.keys_done * KEY_NS;
}

static uint64_t ticks(void)
{
    return serving_ns + encoding_ns();
}

TEST_LOOP(a_job_takes_the_share_of_a_busy_loop_that_its_purpose_allows, 0, COUNT_OF(cases))
{
    struct memory_disk *disk = memory_disk_create();
    char options[200];
    snprintf(options, sizeof(options), "enable-debug-command yes\nrepl-diskless-sync-delay 0\n%s",
             cases[_i].options);
    shell_start(&shell, disk, options);
    ck_assert_str_eq(shell_ask(&shell, OPERATOR, "DEBUG POPULATE 100000\r\n"), "+OK\r\n");
    ck_assert_str_eq(shell_ask(&shell, OPERATOR, "REPLCONF capa eof\r\n"), "+OK\r\n");
    shell_pass(&shell, 2000);
    shell.node->options.ticks = ticks;
    serving_ns = 0;
    shell_say(&shell, OPERATOR, cases[_i].order);
    while (encoding_ns() == 0 && shell_step(&shell)) continue;

    for (int i = 0; i < REQUESTS; i++) {
        /* Deliver each finished job together with a request, so that every turn runs a command. */
        struct node_input inputs[2] = { { .type = NODE_RECEIVED,
                                          .connection = shell.clients[CLIENT],
                                          .bytes = bytes_text(cases[_i].request) } };
        serving_ns += REQUEST_NS;
        shell_turn_of(&shell, inputs, jobs_run_next(&shell.jobs, &inputs[1]) ? 2 : 1);
    }
    ck_assert_double_eq_tol(100.0 * (double)encoding_ns() / (double)ticks(), cases[_i].percent, 1);
    shell_kill(&shell);
    memory_disk_destroy(disk);
}
