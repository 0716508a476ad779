/* USAGE and the memory that cannot be evicted, on one node in virtual time. */
#include "base/memory.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/core/load_limit.h"
#include "node/core/usage_meter.h"
#include <stdio.h>
#include <stdlib.h>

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
    shell_start(&shell, disk, "cluster-enabled yes\ncluster-databases 2\nappendonly no");
    expect("CLUSTER ADDSLOTSRANGE 0 16383\r\n", "+OK");
    shell_pass(&shell, 3000);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

/* Runs `count` commands: `before`, a number, a value of `size` bytes, and `after`. */
static void fill(const char *before, int size, const char *after, int count)
{
    static int number;
    for (int i = 0; i < count; i++) {
        char line[4200];
        (void)snprintf(line, sizeof(line), "%s%d: v%0*d%s\r\n", before, number++, size, 0, after);
        shell_say(&shell, 0, line);
        ck_assert_int_ne(shell_heard(&shell, 0)[0], '-');
    }
}

static const struct usage_row *find_row(const struct usage_report *report, enum usage_kind kind,
                                        const char *name)
{
    for (size_t i = 0; i < report->count; i++)
        if (report->rows[i].kind == kind &&
            bytes_equal(usage_row_name(&report->rows[i]), bytes_text(name)))
            return &report->rows[i];
    ck_abort_msg("no row %s", name);
    return NULL;
}

TEST(a_tenant_is_found_among_unique_names_in_slices_and_bounded_memory)
{
    fill("SET ", 10, "", 40000);
    size_t before = memory_used();
    fill("SET {acme}:", 1000, "", 2000);
    size_t used = memory_used(), peak = used;
    uint64_t number = usage_request_memory(shell.node);
    const struct usage_report *report;
    int slices = 0;
    for (; (report = usage_find_memory(shell.node, number)) == NULL; slices++) {
        shell_pass(&shell, 1);
        peak = MAX(peak, memory_used());
    }
    ck_assert_int_ge(slices, 25);
    ck_assert_uint_lt(peak - used, 400 * KIB);
    ck_assert_uint_eq(report->total.key_count, 42000);
    const struct usage_row *tag = find_row(report, USAGE_TAG, "acme");
    ck_assert_uint_eq(tag->amounts.key_count, 2000);
    ck_assert_double_eq_tol((double)tag->amounts.bytes / (double)(used - before), 1, 0.05);
    ck_assert_uint_gt(report->error_bytes, 0);
    ck_assert_uint_lt(report->error_bytes, report->total.bytes / 100);
    ck_assert_uint_ge(find_row(report, USAGE_PREFIX, "{acme}:")->amounts.bytes +
                          report->error_bytes,
                      tag->amounts.bytes);
}

TEST(others_are_served_and_may_flush_while_the_command_waits)
{
    fill("SET k:", 10, "", 20000);
    shell_say(&shell, 1, "USAGE\r\n");
    shell_pass(&shell, 3);
    shell_say(&shell, 0, "FLUSHALL\r\nSET after 1\r\n");
    ck_assert_str_eq(shell_heard(&shell, 0), "+OK\r\n+OK\r\n");
    ck_assert_str_eq(shell_heard(&shell, 1), "");
    shell_pass(&shell, 10);
    ck_assert_ptr_nonnull(strstr(shell_heard(&shell, 1), "hides-names"));
    expect("MULTI\r\nUSAGE\r\n", "not allowed inside a transaction");
}

static void limit_to_more(const char *policy, size_t more_bytes)
{
    char line[200];
    (void)snprintf(line, sizeof(line), "CONFIG SET maxmemory %zu maxmemory-policy %s\r\n",
                   (size_t)load_used_bytes(shell.node) + more_bytes, policy);
    expect(line, "+OK");
}

static void expect_health(const char *part)
{
    shell_pass(&shell, 3000);
    expect("CLUSTER HEALTH\r\n", part);
}

TEST(without_eviction_all_memory_counts)
{
    fill("SET k:", 4000, " EX 1000", 2000);
    expect_health("serving");
    limit_to_more("noeviction", 200 * KIB);
    expect_health("nearly-full");
    expect_health("eir-cli --cluster usage HOST:PORT");
    expect("CONFIG SET maxmemory 0 maxmemory-policy allkeys-lru\r\n", "+OK");
    expect_health("serving");
    shell.node->options.memory_total = load_used_bytes(shell.node) * 3 / 2;
    expect_health("serving");
    shell.node->options.memory_total = load_used_bytes(shell.node) * 21 / 20;
    expect_health("nearly-full");
}

TEST_LOOP(a_full_cache_is_healthy_until_a_queue_has_pushed_it_out, 0, 2)
{
    const char *cached = _i == 0 ? " EX 1000" : "";
    limit_to_more(_i == 0 ? "volatile-lru" : "allkeys-lru", 20 * MIB);
    if (_i == 1) expect("CONFIG SET noeviction-databases 1\r\n", "+OK");
    fill("SET cache:", 3000, cached, 8000);
    expect_health("serving");
    ck_assert_uint_eq(usage_unevictable_bytes(shell.node), 0);

    if (_i == 1) expect("SELECT 1\r\n", "+OK");
    fill("RPUSH queue ", 3000, "", 3000);
    expect_health("serving");
    double queue_bytes = strtod(shell_ask(&shell, 0, "MEMORY USAGE queue\r\n") + 1, NULL);
    ck_assert_double_eq_tol((double)usage_unevictable_bytes(shell.node) / queue_bytes, 1.05, 0.1);

    /* No time passes, so the keys are not measured again. */
    int count = 0;
    for (; !usage_is_nearly_full(shell.node); count++) fill("RPUSH queue ", 3000, "", 1);
    ck_assert_int_gt(count, 1000);
    fill("RPUSH queue ", 3000, "", 50); /* beyond the error of the estimate */
    expect_health("nearly-full");
    expect("DEL queue\r\n", ":1");
    expect_health("serving");
}
