/* The AOF under disk faults and power cuts. The disk fails at every single operation of a scenario,
 * and the power is cut before every single operation from there on. A second node must start on
 * what is left, and have every write that was acknowledged under the policy, in order and only
 * once. If only the process is killed, it must have every acknowledged write, whatever has failed.
 *
 * The argument "all" runs every combination, which takes half a minute. Without it, the kinds of
 * fault alternate over the operations, and the cuts after a fault are a sample. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/aof/aof.h"
#include <stdio.h>
#include <stdlib.h>

#define WRITES      24
#define WRITES_MAX  64
#define CAPACITY    (4 * MIB)
#define FAULT_MS    700
#define EVERYSEC_MS 1100
#define STALLED_MS  2100
/* Large enough for AOF records to span disk sectors, so that a power cut can tear them. */
#define ELEMENT_SIZE 300

enum policy { ALWAYS, EVERYSEC, NEVER, POLICIES };
enum fault { FAILS_ONCE, KIND_FAILS, ALL_FAILS, RUNS_FULL, FULL_BEYOND_RESERVE, FAULTS };
static const char *const policies[] = { "appendfsync always", "appendfsync everysec",
                                        "appendfsync no\naof-use-rdb-preamble no" };

struct cut {
    struct memory_disk *disk;
    unsigned operation;
    long promised;
    bool is_kill;
};

static unsigned one_cut_in = 80;
static unsigned one_fault_in = FAULTS;
static bool writes_inline;
static unsigned long cuts_made, inline_faults;
static char last_warning[512];

static struct story {
    struct shell shell;
    struct prng prng;
    enum policy policy;
    enum fault fault;
    unsigned fault_at; /* the number of the disk operation at which the fault begins; 0: never */
    unsigned operations;
    time_ms heals_ms; /* when the current disk fault ends; 0: there is none */
    long written;
    time_ms acknowledged_ms[WRITES_MAX];
    struct cut cuts[1024];
    size_t cut_count;
} story;

static void keep_warning(void *context, enum log_level level, const char *text)
{
    if (level == LOG_LEVEL_WARNING) snprintf(last_warning, sizeof(last_warning), "%s", text);
}

/* Returns how many acknowledged writes must survive a power cut. With `everysec` on a failing disk,
 * writes are refused once a sync has failed twice: within STALLED_MS of the first that is lost. */
static long promised(void)
{
    if (story.policy == ALWAYS || story.written == 0) return story.written;
    if (story.policy == NEVER) return 0;
    time_ms until_ms = story.fault_at == 0 ? story.shell.now_ms - EVERYSEC_MS
                                           : story.acknowledged_ms[story.written - 1] - STALLED_MS;
    long count = 0;
    while (count < story.written && story.acknowledged_ms[count] <= until_ms) count++;
    return count;
}

static void plan_cut(long count, bool is_kill)
{
    ensure(story.cut_count < COUNT_OF(story.cuts));
    story.cuts[story.cut_count++] =
        (struct cut){ memory_disk_snapshot(story.shell.disk), story.operations, count, is_kill };
}

static void fail_all(enum err err)
{
    for (int kind = 0; kind < MEMORY_DISK_OPERATION_COUNT; kind++)
        memory_disk_fail_always(story.shell.disk, kind, err);
}

static void before_operation(enum memory_disk_operation kind)
{
    struct memory_disk *disk = story.shell.disk;
    if (story.shell.is_in_turn && !(writes_inline && kind == MEMORY_DISK_APPEND))
        ck_abort_msg("the loop touches the disk: operation %d", kind);
    story.operations++;
    if (story.operations > story.fault_at &&
        (story.fault_at == 0 || prng_chance(&story.prng, 1, one_cut_in))) {
        plan_cut(promised(), false);
        plan_cut(story.written, true);
    }
    if (story.operations != story.fault_at) return;
    inline_faults += story.shell.is_in_turn;
    story.heals_ms = story.shell.now_ms + FAULT_MS;
    uint64_t taken = CAPACITY - disk_room(memory_disk_disk(disk), ".").free;
    switch (story.fault) {
    case FAILS_ONCE: memory_disk_fail(disk, kind, 1, ERR_IO); break;
    case KIND_FAILS: memory_disk_fail_always(disk, kind, ERR_IO); break;
    case ALL_FAILS: fail_all(ERR_IO); break;
    case RUNS_FULL: memory_disk_set_capacity(disk, taken + 7); break;
    case FULL_BEYOND_RESERVE: memory_disk_set_capacity(disk, 1); break;
    case FAULTS: ensure_unreachable();
    }
}

static void check_cut(const struct cut *cut)
{
    char where[128];
    snprintf(where, sizeof(where), "policy %d, fault %d at operation %u, cut at %u", story.policy,
             story.fault, story.fault_at, cut->operation);
    struct shell next;
    if (!cut->is_kill) memory_disk_crash(cut->disk, &story.prng);
    shell_start(&next, cut->disk, "");
    if (next.has_exited) ck_abort_msg("%s: no start: %s", where, last_warning);
    const char *at = shell_ask(&next, 0, "SELECT 3\r\nINCRBY count 0\r\nLRANGE list 0 -1\r\n");
    char *end;
    if (strncmp(at, "+OK\r\n:", 6) != 0) ck_abort_msg("%s: %.80s", where, at);
    long count = strtol(at + 6, &end, 10);
    if (strtol(end + 3, &end, 10) != count) ck_abort_msg("%s: half a transaction", where);
    if (count < cut->promised) ck_abort_msg("%s: %ld of %ld", where, count, cut->promised);
    for (long i = 0; i < count; i++)
        if (strtol(strchr(end + 2, '\n'), &end, 10) != i) ck_abort_msg("%s: element %ld", where, i);
    shell_kill(&next);
    memory_disk_destroy(cut->disk);
    cuts_made++;
}

static void pass(time_ms duration_ms)
{
    shell_pass(&story.shell, duration_ms);
    while (story.cut_count > 0) check_cut(&story.cuts[--story.cut_count]);
    if (story.heals_ms == 0 || story.shell.now_ms < story.heals_ms) return;
    story.heals_ms = 0;
    fail_all(ERR_NONE);
    memory_disk_set_capacity(story.shell.disk, CAPACITY);
}

static bool has_heard(const char *text)
{
    const struct buffer *heard = &story.shell.heard[0];
    return heard->size > 0 && memmem(heard->data, heard->size, text, strlen(text)) != NULL;
}

/* Repeats the next write until it is acknowledged: every fault ends, and the node must recover
 * without help. */
static void write_next(void)
{
    char lines[ELEMENT_SIZE + 64];
    snprintf(lines, sizeof(lines), "MULTI\r\nRPUSH list %0*ld\r\nINCR count\r\nEXEC\r\n",
             ELEMENT_SIZE, story.written);
    shell_say(&story.shell, 0, lines);
    while (!has_heard("*2\r\n") && shell_step(&story.shell)) continue;
    for (int waits = 0; !has_heard("*2\r\n"); waits++) {
        if (waits == 50)
            ck_abort_msg("fault %d at %u: no recovery: %s", story.fault, story.fault_at,
                         last_warning);
        pass(100);
        if (!has_heard("EXECABORT")) continue;
        (void)shell_heard(&story.shell, 0);
        shell_say(&story.shell, 0, lines);
    }
    (void)shell_heard(&story.shell, 0);
    story.acknowledged_ms[story.written++] = story.shell.now_ms;
}

/* Starts the AOF afresh, as a full sync does. The node writes a new base file. Until that is
 * committed, the incremental file that follows it is not part of any AOF. */
static void replace_data(struct shell *shell)
{
    shell->node->effects = &shell->effects;
    aof_data_replaced(shell->node);
    shell_turn(shell, NULL);
}

/* Runs the scenario with a fault at disk operation `fault_at`. Returns the number of disk
 * operations. */
static unsigned tell_story(enum policy policy, enum fault fault, unsigned fault_at)
{
    story = (struct story){ .policy = policy, .fault = fault, .fault_at = fault_at };
    prng_init(&story.prng, (uint64_t)fault_at * FAULTS + fault);
    struct memory_disk *disk = memory_disk_create();
    memory_disk_set_capacity(disk, CAPACITY);
    shell_start(&story.shell, disk, policies[policy]);
    (void)shell_ask(&story.shell, 0, "SELECT 3\r\n");
    if (writes_inline) (void)shell_ask(&story.shell, 0, "CONFIG SET aof-inline-writes yes\r\n");
    memory_disk_watch(disk, before_operation);
    while (story.written < WRITES) {
        long at = story.written;
        if (at == 6) shell_say(&story.shell, 1, "BGREWRITEAOF\r\n");
        if (at == 16) replace_data(&story.shell);
        write_next();
        /* Run only two jobs of the AOF rewrite after each write, so that writes arrive at every
         * stage of the rewrite. */
        if (at >= 6 && at < 12)
            for (int jobs = 0; jobs < 2; jobs++) (void)shell_step(&story.shell);
        else
            pass(at % 3 == 0 ? 450 : 3);
    }
    unsigned operations = story.operations;
    while (story.heals_ms != 0) pass(100);
    write_next();
    shell_say(&story.shell, 2, "SHUTDOWN\r\n");
    pass(3000);
    if (!story.shell.has_exited) ck_abort_msg("fault %d at %u: no exit", fault, fault_at);
    /* After a graceful shutdown, a power cut must lose no write, under any fsync policy. */
    plan_cut(story.written, false);
    pass(0);
    memory_disk_watch(disk, NULL);
    shell_kill(&story.shell);
    memory_disk_destroy(disk);
    return operations;
}

static void try_faults(enum policy policy)
{
    if (unit_argument(0) != NULL && strcmp(unit_argument(0), "all") == 0)
        one_cut_in = one_fault_in = 1;
    log_set_sink(keep_warning, NULL);
    cuts_made = inline_faults = 0;
    unsigned operations = tell_story(policy, FAILS_ONCE, 0);
    ck_assert_uint_gt(operations, 50);
    for (int fault = 0; fault < FAULTS; fault++)
        for (unsigned at = 1 + (unsigned)fault % one_fault_in; at <= operations; at += one_fault_in)
            (void)tell_story(policy, fault, at);
    printf("policy %d: %u faults at each of %u operations, %lu power cuts\n", policy,
           FAULTS / one_fault_in, operations, cuts_made);
}

TEST_LOOP(what_was_acknowledged_is_there_after_any_fault_and_any_cut, 0, POLICIES)
{
    writes_inline = false;
    try_faults(_i);
}

TEST_LOOP(inline_writes_only_append_and_lose_nothing_to_a_fault_or_a_cut, EVERYSEC, POLICIES)
{
    writes_inline = true;
    try_faults(_i);
    ck_assert_uint_ge(inline_faults, FAULTS);
}
