/* An atomic slot migration from the operator's side: start the job at the source, and poll it.
 *
 * After a failure, the caller must know whether the migration was merely refused, with nothing
 * changed. That is decided by who owns the slots afterwards, and not by the job's error message.
 * Messages differ between servers, and a target that lacks memory or a permission may just close
 * the connection. */
#include "tools/cluster/atomic_move.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"

/* Empty slots move in a few milliseconds, so polling begins fast. */
#define POLL_MIN_US 2000
#define POLL_MAX_US 100000

struct move_ends {
    struct remote_node *from;
    struct remote_node *to;
};

/* Returns the node's slot migration jobs, or NULL if the connection was lost. */
static struct resp_value *list_jobs(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("GETSLOTMIGRATIONS") };
    return server_try(server, COUNT_OF(argv), argv);
}

static bool job_has(const struct resp_value *job, const char *field, const char *text)
{
    return strcmp(field_text(job, field), text) == 0;
}

static bool job_is_between(const struct resp_value *job, const struct move_ends *ends)
{
    return job_has(job, "source_node", ends->from->self.id) &&
           job_has(job, "target_node", ends->to->self.id);
}

static bool job_is_running(const struct resp_value *job)
{
    return !job_has(job, "state", "success") && !job_has(job, "state", "failed") &&
           !job_has(job, "state", "cancelled");
}

/* Removes ranges such as "0-5 9-9" from the set of slots. */
static void remove_ranges(struct bytes ranges, struct slot_bitmap *slots)
{
    for (struct bytes range, part; ranges.size > 0 && bytes_next_part(&ranges, ' ', &range);) {
        uint64_t first, last;
        if (!bytes_next_part(&range, '-', &part) || !number_parse_unsigned(part, &first)) return;
        if (!number_parse_unsigned(range, &last) || last >= SLOT_COUNT) return;
        for (size_t slot = first; slot <= last; ++slot) slot_set_remove(slots, slot);
    }
}

void atomic_remove_moving_slots(struct remote_node *server, struct slot_bitmap *slots)
{
    struct resp_value *jobs = list_jobs(server);
    for (size_t i = 0; jobs != NULL && jobs->type == RESP_ARRAY && i < jobs->count; ++i)
        if (job_is_running(&jobs->items[i]))
            remove_ranges(bytes_text(field_text(&jobs->items[i], "slot_ranges")), slots);
    resp_value_destroy(jobs);
}

bool atomic_print_last_failure(struct remote_node *server, struct console *console)
{
    struct resp_value *jobs = list_jobs(server);
    const struct resp_value *job =
        jobs != NULL && jobs->type == RESP_ARRAY && jobs->count > 0 ? &jobs->items[0] : NULL;
    bool has_failed =
        job != NULL && job_has(job, "operation", "EXPORT") && job_has(job, "state", "failed");
    if (has_failed)
        console_print(console, CONSOLE_WARNING,
                      "*** The last slot migration of %s, to node %s, has failed: %s\n",
                      server->address, field_text(job, "target_node"), field_text(job, "message"));
    resp_value_destroy(jobs);
    return has_failed;
}

static bool has_running_job(const struct resp_value *jobs, const struct move_ends *ends)
{
    for (size_t i = 0; i < jobs->count; ++i) {
        const struct resp_value *job = &jobs->items[i];
        if (job_is_between(job, ends) && job_is_running(job)) return true;
    }
    return false;
}

/* Finds the job that MIGRATESLOTS has started by comparing `jobs` with `before`, since the command
 * does not return the job's name. NULL: the node's list of ended jobs is too short to hold it
 * (cluster-slot-migration-log-max-len). */
static const struct resp_value *find_new_job(const struct resp_value *jobs,
                                             const struct resp_value *before,
                                             const struct move_ends *ends)
{
    for (size_t i = 0; i < jobs->count; ++i) {
        const struct resp_value *job = &jobs->items[i];
        bool is_new = job_is_between(job, ends);
        for (size_t j = 0; is_new && j < before->count; ++j)
            is_new = !job_has(job, "name", field_text(&before->items[j], "name"));
        if (is_new) return job;
    }
    return NULL;
}

/* Polls CLUSTER GETSLOTMIGRATIONS until no migration runs between the two nodes in `ends`, and
 * returns the last reply. Prints an error on failure. */
static struct resp_value *await_jobs(struct remote_node *server, const struct move_ends *ends,
                                     time_ms deadline)
{
    for (int64_t pause_us = POLL_MIN_US;; pause_us = MIN(pause_us + pause_us / 4, POLL_MAX_US)) {
        struct resp_value *jobs = server_ask(server, "CLUSTER", "GETSLOTMIGRATIONS", NULL);
        if (jobs == NULL || !has_running_job(jobs, ends)) return jobs;
        resp_value_destroy(jobs);
        if (clock_now_ms() > deadline) break;
        terminal_pause(pause_us);
    }
    console_print(server->console, CONSOLE_BAD, "[ERR] Node %s does not end the slot migration.\n",
                  server->address);
    return NULL;
}

static struct resp_value *request_move(const struct move_ends *ends,
                                       const struct slot_bitmap *slots)
{
    char (*numbers)[NUMBER_TEXT_MAX] = memory_alloc(2 * slots->count * sizeof(*numbers));
    struct bytes *argv = memory_alloc((2 * slots->count + 5) * sizeof(*argv));
    size_t argc = 0, used = 0;
    argv[argc++] = BYTES("CLUSTER");
    argv[argc++] = BYTES("MIGRATESLOTS");
    argv[argc++] = BYTES("SLOTSRANGE");
    struct slot_range range;
    for (size_t from = 0; slot_set_find_range(slots, from, &range); from = range.last + 1) {
        char *first = numbers[used++], *last = numbers[used++];
        argv[argc++] = bytes_of(first, number_print((int64_t)range.first, first));
        argv[argc++] = bytes_of(last, number_print((int64_t)range.last, last));
    }
    argv[argc++] = BYTES("NODE");
    argv[argc++] = bytes_text(ends->to->self.id);
    struct resp_value *reply = server_try(ends->from, argc, argv);
    memory_free(argv);
    memory_free(numbers);
    return reply;
}

static size_t count_owned(const struct remote_node *server, const struct slot_bitmap *slots)
{
    size_t count = 0;
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
        count += slot_set_has(slots, slot) && slot_set_has(&server->self.slots, slot);
    return count;
}

/* Finds the result of a job that has ended at the source. `job` is NULL if it is no longer
 * listed. */
static enum atomic_result judge(const struct resp_value *job, const struct move_ends *ends,
                                const struct slot_bitmap *slots, time_ms timeout_ms)
{
    if (job != NULL && job_has(job, "state", "success")) return ATOMIC_MOVED;
    /* Wait until the migration has ended at the target too. Until then the target refuses SETSLOT,
     * and may yet claim the slots. */
    struct resp_value *imports = await_jobs(ends->to, ends, clock_now_ms() + timeout_ms);
    bool is_known =
        imports != NULL && server_refresh(ends->from, NULL) && server_refresh(ends->to, NULL);
    resp_value_destroy(imports);
    size_t taken = is_known ? count_owned(ends->to, slots) : 0;
    if (taken == slots->count) return ATOMIC_MOVED;
    bool is_unchanged = is_known && taken == 0 && !ends->to->self.is_replica &&
                        count_owned(ends->from, slots) == slots->count;
    bool is_cancelled = job != NULL && job_has(job, "state", "cancelled");
    if (is_unchanged && !is_cancelled) return ATOMIC_REFUSED;
    console_print(ends->from->console, CONSOLE_BAD, "[ERR] The slot migration %s%s\n",
                  is_cancelled ? "was cancelled." : "failed: ",
                  is_cancelled  ? ""
                  : job != NULL ? field_text(job, "message")
                                : "the log of the source has the reason");
    return ATOMIC_FAILED;
}

/* Destroys a node's reply, and returns what it means for the slot migration: an error is a refusal,
 * and any other reply lets the migration go on. */
static enum atomic_result result_of(struct resp_value *reply)
{
    enum atomic_result result = reply == NULL               ? ATOMIC_FAILED
                                : reply->type == RESP_ERROR ? ATOMIC_REFUSED
                                                            : ATOMIC_MOVED;
    resp_value_destroy(reply);
    return result;
}

enum atomic_result atomic_move(struct remote_node *from, struct remote_node *to,
                               const struct slot_bitmap *slots, time_ms timeout_ms)
{
    ensure(slots->count > 0);
    struct move_ends ends = { from, to };
    /* Start the migration only if this user may list the migrations on both nodes, which is needed
     * to watch its progress. */
    struct resp_value *before = list_jobs(from);
    if (before == NULL || before->type == RESP_ERROR) return result_of(before);
    enum atomic_result result = result_of(list_jobs(to));
    if (result == ATOMIC_MOVED) result = result_of(request_move(&ends, slots));
    if (result == ATOMIC_MOVED) {
        struct resp_value *jobs = await_jobs(from, &ends, TIME_NEVER);
        result = jobs == NULL ? ATOMIC_FAILED
                              : judge(find_new_job(jobs, before, &ends), &ends, slots, timeout_ms);
        resp_value_destroy(jobs);
    }
    resp_value_destroy(before);
    return result;
}
