/* The CPU time of slots, on a node whose clock advances by a fixed step each time it is read. */
#include "engine/builtin/slot_samples.h"
#include "engine/table.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/core/state.h"
#include <stdio.h>

#define SLOT_OF_A 15495
#define SLOT_OF_B 3300

static struct memory_disk *disk;
static struct shell shell;
static uint64_t ticks, tick_ns;
static time_us cpu_us;
static uint32_t us_per_s[SLOT_COUNT];

static uint64_t read_ticks(void)
{
    return ticks += tick_ns;
}

static void set_up(void)
{
    log_set_level(LOG_LEVEL_WARNING);
    disk = memory_disk_create();
    tick_ns = 0;
    cpu_us = 1;
    struct node_options options = shell_options("cluster-enabled yes\nappendonly no");
    options.ticks = read_ticks;
    shell_init(&shell, disk, options);
    shell_turn(&shell, NULL);
    shell_pass(&shell, 100);
    shell.clients[0] = shell_connect(&shell);
    ck_assert_str_eq(shell_ask(&shell, 0, "CLUSTER ADDSLOTSRANGE 0 16383\r\n"), "+OK\r\n");
    shell_pass(&shell, 3000);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static void send(const char *lines)
{
    shell_say(&shell, 0, lines);
    ck_assert(shell_heard(&shell, 0)[0] != '-');
}

/* For ten seconds, sends `often` five times a millisecond, and `seldom` with every nth of them. If
 * `busy_us` is not 0, the main thread is said to work so long in each second. */
static void run(const char *often, const char *seldom, int nth, time_us busy_us)
{
    for (int i = 0; i < 50000; i++, shell.now_ms += i % 5 == 0) {
        if (busy_us > 0 && shell.now_ms % 1000 == 0 && i % 5 == 0)
            engine_note_cpu(shell.node->engine, shell.now_ms, cpu_us += busy_us);
        send(often);
        if (i % nth == 0) send(seldom);
    }
    memset(us_per_s, 0, sizeof(us_per_s));
    engine_slot_cpu(shell.node->engine, shell.now_ms, us_per_s);
}

static double share_of_b(void)
{
    return (double)us_per_s[SLOT_OF_B] / (us_per_s[SLOT_OF_A] + us_per_s[SLOT_OF_B]);
}

static void expect_name(uint32_t slot, const char *name)
{
    ck_assert(bytes_equal(engine_slot_busiest_name(shell.node->engine, slot), bytes_text(name)));
}

TEST(a_slot_with_a_twentieth_of_the_traffic_is_estimated_to_a_fifth)
{
    run("GET {a}\r\n", "GET {b}\r\n", 19, 100000);
    ck_assert_double_eq_tol(share_of_b(), 0.05, 0.01);
}

TEST(the_slots_add_up_to_the_busy_time_and_are_forgotten)
{
    run("GET {a}\r\n", "GET {b}\r\n", 1, 200000);
    ck_assert_double_eq_tol(us_per_s[SLOT_OF_A] + us_per_s[SLOT_OF_B], 200000, 10000);
    memset(us_per_s, 0, sizeof(us_per_s));
    engine_slot_cpu(shell.node->engine, shell.now_ms + 11000, us_per_s);
    ck_assert_uint_eq(us_per_s[SLOT_OF_A], 0);
}

TEST(a_few_requests_are_not_blamed_for_other_work)
{
    run("GET {a}\r\n", "GET {b}\r\n", 100, 1000000);
    ck_assert_uint_lt(us_per_s[SLOT_OF_A], 300000);
}

TEST(a_pipeline_shares_the_cost_of_its_read)
{
    run("GET {a}\r\nGET {a}\r\nGET {a}\r\nGET {a}\r\nGET {a}\r\nGET {a}\r\n", "GET {b}\r\n", 1, 0);
    ck_assert_double_eq_tol(share_of_b(), 0.47, 0.04);
}

TEST(a_large_reply_weighs_more)
{
    send("SETRANGE {b} 100000 x\r\n");
    run("GET {a}\r\n", "GET {b}\r\n", 10, 0);
    ck_assert_double_eq_tol(share_of_b(), 0.48, 0.05);
}

/* Each of the script's calls takes two steps of the clock. That makes 5 x 500 x 20 us a second. */
TEST(a_rare_script_weighs_as_much_as_it_runs)
{
    tick_ns = 10000;
    run("GET {a}\r\n", "EVAL \"for i=1,500 do redis.call('GET',KEYS[1]) end\" 1 {b}\r\n", 1000, 0);
    ck_assert_double_eq_tol(us_per_s[SLOT_OF_B], 50000, 5000);
    ck_assert_uint_lt(us_per_s[SLOT_OF_A], 40000);
}

struct command_times {
    double eval, incr;
};

static void add_measured(void *context, const struct cpu_sample *sample)
{
    struct command_times *times = context;
    if (strcmp(sample->entry->name, "eval") == 0) times->eval += sample->us_per_s;
    if (strcmp(sample->entry->name, "incr") == 0) times->incr += sample->us_per_s;
}

#define SPIN_AND_CALL "EVAL \"for i=1,30000 do end redis.call('INCR',KEYS[1])\" 1 {b}\r\n"

/* The loop reads the clock many times, and INCR once. */
TEST_LOOP(the_time_before_a_call_counts_for_the_script, 0, 2)
{
    struct command_times times = { 0 };
    tick_ns = 10000;
    for (int i = 0; i < 500; i++, shell.now_ms += 10)
        send(_i == 0 ? SPIN_AND_CALL : "MULTI\r\n" SPIN_AND_CALL "EXEC\r\n");
    engine_visit_samples(shell.node->engine, shell.now_ms, add_measured, &times);
    ck_assert_double_gt(times.incr, 0);
    ck_assert_double_gt(times.eval, 3 * times.incr);
}

TEST(a_transaction_counts_for_the_slot_of_its_keys)
{
    tick_ns = 20000;
    run("GET {a}\r\n", "MULTI\r\nINCR {b}\r\nINCR {b}\r\nEXEC\r\n", 1, 0);
    ck_assert_uint_ge(us_per_s[SLOT_OF_B], 180000);
}

TEST(the_busiest_name_is_a_hash_tag_or_a_key)
{
    char line[300];
    (void)snprintf(line, sizeof(line), "GET %0200d{a}1\r\nGET {a}2\r\n", 0);
    run(line, "GET foo\r\n", 2, 0);
    expect_name(SLOT_OF_A, "a");
    expect_name(key_slot(BYTES("foo")), "foo");
    expect_name(SLOT_OF_B, "");
    (void)snprintf(line, sizeof(line), "GET %0200d{b}\r\n", 0);
    run(line, "PING\r\n", 2, 0);
    expect_name(SLOT_OF_B, "b");
    expect_name(SLOT_OF_A, "");
}
