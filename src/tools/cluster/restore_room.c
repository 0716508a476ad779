/* Checks whether a backup fits within the maxmemory of the nodes that it is restored into.
 *
 * The memory that a key needs depends on the node's encoding limits and allocator, so file sizes
 * cannot predict it. Instead each node builds its keys once in a dry run, and decides whether they
 * fit (node/restore/footprint.h). */
#include "tools/cluster/restore_room.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/restore_send.h"
#include "tools/cluster/restore_slots.h"
#include "tools/common/plural.h"
#include <inttypes.h>

#define POLL_US 10000
/* The planner is paused for a second dry run, which may take this many times as long as the first.
 */
#define PAUSE_PER_DRY_RUN 4

static bool refuse(struct restore_targets *targets, const struct restore_target *target,
                   uint64_t bytes, const char *remedy)
{
    char needed[NUMBER_TEXT_MAX], limit[NUMBER_TEXT_MAX];
    number_print_human(bytes, needed);
    number_print_human(target->state.memory_max, limit);
    console_print(targets->console, CONSOLE_BAD,
                  "[ERR] Node %s would need about %s, and its maxmemory is %s. Raise that, add "
                  "shards, or %s.\n",
                  target->server->address, needed, limit, remedy);
    return false;
}

/* ---- the dry run ---- */

/* A primary's reply to LOADBACKUP FITS. */
struct measure {
    bool has_fit;
    /* The bytes needed with all keys, and after evicting all that may be evicted. Both err low. */
    uint64_t all, least;
    uint64_t database_bytes; /* what the databases take besides */
};

/* Returns what the node will use beside `measure->all` and the backlog. What it has allocated since
 * its start can be told from data only while it has no keys. */
static uint64_t overhead_after(const struct target_state *state, const struct measure *measure)
{
    return measure->database_bytes +
           (state->has_keys ? 0 : state->memory_counted - state->memory_overhead);
}

static uint64_t backlog_after(const struct target_state *state, uint64_t all)
{
    return MIN(state->backlog_max, state->backlog_held + all - MIN(all, state->memory_at_start));
}

/* A restore fills the backlog, which counts against maxmemory. A node ignores the backlog and other
 * overhead when it decides whether the backup fits, since they may have been smaller when the
 * backup was taken. So this function only warns, unless eviction would leave no key. */
static bool fits_beside_backlog(struct restore_targets *targets,
                                const struct restore_target *target, const struct measure *measure)
{
    const struct target_state *state = &target->state;
    uint64_t all = measure->all, least = measure->least;
    uint64_t keys = all - MIN(all, state->memory_at_start), limit = state->memory_max;
    uint64_t backlog = backlog_after(state, all);
    uint64_t others = backlog + overhead_after(state, measure);
    if (keys == 0 || all + others <= limit) return true;
    char size[NUMBER_TEXT_MAX], excess[NUMBER_TEXT_MAX], backlog_size[NUMBER_TEXT_MAX];
    number_print_human(keys, size);
    number_print_human(backlog, backlog_size);
    bool stays_above = least + others >= limit;
    bool keeps_none = least + backlog >= limit && least <= state->memory_at_start;
    number_print_human((stays_above ? least : all) + others - limit, excess);
    const char *address = target->server->address;
    if (keeps_none) {
        bool says_yes = targets->run->options->says_yes;
        console_print(targets->console, says_yes ? CONSOLE_WARNING : CONSOLE_BAD,
                      "%s Node %s would evict every key: maxmemory leaves no room beside a "
                      "replication backlog of %s.%s\n",
                      says_yes ? "***" : "[ERR]", address, backlog_size,
                      says_yes ? "" : " Raise it, lower repl-backlog-size, or add --cluster-yes.");
        if (!says_yes) console_print(targets->console, CONSOLE_BAD, RESTORE_YES_MEANS);
        return says_yes;
    }
    console_print(targets->console, CONSOLE_WARNING,
                  stays_above ? "*** Node %s will be above maxmemory by %s or more, and refuse "
                                "writes: the keys take %s, and the replication backlog %s.\n"
                              : "*** Node %s will evict about %s of keys, and more for its "
                                "buffers: the keys take %s, and the replication backlog %s.\n",
                  address, excess, size, backlog_size);
    return true;
}

struct measuring {
    struct measure *measures; /* owned; one for each target */
    struct slot_sizes sizes;
    bool lacks_sizes; /* a primary has not told them */
    uint16_t owners[SLOT_COUNT];
};

/* Adds a string of LOADBACKUP FITS, which has eight bytes for each slot. */
static bool add_sizes(const struct resp_value *text, uint64_t sizes[SLOT_COUNT])
{
    if (text->type != RESP_BULK || text->text.size != sizeof(uint64_t) * SLOT_COUNT) return false;
    for (size_t i = 0; i < text->text.size; i++)
        sizes[i / 8] += (uint64_t)(uint8_t)text->text.data[i] << 8 * (i % 8);
    return true;
}

static bool ask_fits(struct restore_targets *targets, struct restore_target *target,
                     struct measuring *dry_run)
{
    struct bytes argv[] = { BYTES("LOADBACKUP"), BYTES("FITS") };
    struct resp_value *reply = target_ask(targets, target, COUNT_OF(argv), argv);
    if (reply == NULL) return false;
    size_t count = reply->type == RESP_ARRAY ? reply->count : 0;
    struct measure *measure = &dry_run->measures[target - targets->items];
    *measure = (struct measure){ 0 };
    if (count >= 3)
        *measure = (struct measure){ .has_fit = reply->items[0].integer == 1,
                                     .all = (uint64_t)reply->items[1].integer,
                                     .least = (uint64_t)reply->items[2].integer };
    /* Only for 0.6: its reply ends here. */
    dry_run->lacks_sizes |= count < 5 || !add_sizes(&reply->items[3], dry_run->sizes.all) ||
                            !add_sizes(&reply->items[4], dry_run->sizes.kept);
    if (count >= 6) measure->database_bytes = (uint64_t)reply->items[5].integer;
    resp_value_destroy(reply);
    return true;
}

/* Measures the memory that the keys will take, by a dry run of the restore. Nodes without maxmemory
 * need no measuring, but begin and end the dry run too, so that their connections do not time
 * out. */
static bool measure_all(struct restore_targets *targets, struct backup_source *source,
                        struct measuring *dry_run)
{
    struct sent_keys keys;
    memset(&dry_run->sizes, 0, sizeof(dry_run->sizes));
    console_print(targets->console, CONSOLE_TITLE,
                  ">>> Measuring the memory that the keys will take\n");
    TARGETS_EACH(targets, target)
    {
        if (!target_step(targets, target, "MEASURE", -1)) return false;
    }
    if (!restore_send(targets, source, true, &keys)) return false;
    TARGETS_EACH(targets, target)
    {
        if (target_needs_dry_run(target) && !ask_fits(targets, target, dry_run)) return false;
    }
    return true;
}

static bool accepts_measures(struct restore_targets *targets, const struct measuring *dry_run)
{
    TARGETS_EACH(targets, target)
    {
        const struct measure *measure = &dry_run->measures[target - targets->items];
        if (!target_needs_dry_run(target)) continue;
        if (!measure->has_fit)
            return refuse(
                targets, target, measure->all,
                measure->least < measure->all
                    ? "evict more: too many keys have no expiry or are in noeviction-databases"
                    : "let maxmemory-policy evict keys");
        if (!fits_beside_backlog(targets, target, measure)) return false;
    }
    return true;
}

/* Whether other slots would save an empty cluster from a refusal, from evicting keys, or from
 * ending above maxmemory. If so, `dry_run->owners` has them. */
static bool finds_better_slots(struct restore_targets *targets, const struct backup_source *source,
                               struct measuring *dry_run)
{
    bool is_refused = false, is_over = false;
    TARGETS_EACH(targets, target)
    {
        const struct measure *measure = &dry_run->measures[target - targets->items];
        if (!target_needs_dry_run(target)) continue;
        is_refused |= !measure->has_fit;
        is_over |=
            measure->all + backlog_after(&target->state, measure->all) > target->state.memory_max;
    }
    return (is_refused || is_over) && !dry_run->lacks_sizes && restore_slots_may_move(targets) &&
           restore_slots_plan(targets, source->manifest, &dry_run->sizes, is_refused,
                              dry_run->owners);
}

/* After slots have moved, the nodes measure again: only their own yes lifts maxmemory for the load.
 */
static bool fit(struct restore_targets *targets, struct backup_source *source)
{
    struct measuring *dry_run = memory_alloc_zero(sizeof(*dry_run));
    dry_run->measures = memory_alloc_zero(targets->count * sizeof(*dry_run->measures));
    time_ms began_ms = clock_now_ms();
    bool is_good = measure_all(targets, source, dry_run);
    time_ms work_ms = PAUSE_PER_DRY_RUN * (clock_now_ms() - began_ms);
    if (is_good && finds_better_slots(targets, source, dry_run))
        is_good = restore_slots_move(targets, dry_run->owners, work_ms) &&
                  measure_all(targets, source, dry_run);
    is_good = is_good && accepts_measures(targets, dry_run);
    memory_free(dry_run->measures);
    memory_free(dry_run);
    return is_good;
}

/* Checks that the backup fits in the target nodes' memory, by a dry run if needed. A backup from a
 * pipe cannot be read twice, so it gets no dry run. Such a restore replaces no keys, and the nodes
 * measure its size while they load it. */
bool restore_room_check(struct restore_targets *targets, struct backup_source *source)
{
    bool needs_dry_run = false;
    TARGETS_EACH(targets, target) needs_dry_run |= target_needs_dry_run(target);
    if (!needs_dry_run || source->is_pipe || fit(targets, source)) return true;
    bool is_displaced = false;
    TARGETS_EACH(targets, target) is_displaced |= target->is_displaced;
    if (is_displaced)
        console_print(targets->console, CONSOLE_BAD,
                      "[ERR] Another restore has taken over. This one has changed nothing.\n");
    return false;
}

/* ---- eviction ---- */

/* The restore waits until the flushed keys are freed, which happens in the background. Before that
 * a node only estimates their size, and might evict restored keys by that estimate. */
bool restore_room_prepare(struct restore_targets *targets)
{
    time_ms deadline_ms = clock_now_ms() + targets->run->options->timeout_ms;
    TARGETS_EACH(targets, target)
    {
        if (!target_step(targets, target, "EVICT", -1)) return false;
        struct target_state state;
        for (;; terminal_pause(POLL_US)) {
            if (!target_read_state(target->server, &state)) return false;
            if (state.memory_max == 0 || !state.is_freeing || clock_now_ms() >= deadline_ms) break;
        }
        target->state.evicted_count = state.evicted_count;
    }
    return true;
}

bool restore_room_report(struct restore_targets *targets, uint64_t *evicted_count)
{
    TARGETS_EACH(targets, target)
    {
        struct target_state state;
        if (!target_read_state(target->server, &state)) return false;
        uint64_t count =
            state.evicted_count - MIN(state.evicted_count, target->state.evicted_count);
        *evicted_count += count;
        if (count > 0)
            console_print(targets->console, CONSOLE_WARNING,
                          "*** Node %s has evicted %" PRIu64 " key%s to stay within maxmemory.\n",
                          target->server->address, count, plural(count));
        if (state.memory_max > 0 && state.memory_counted > state.memory_max && !state.can_evict)
            console_print(targets->console, CONSOLE_WARNING,
                          "*** Node %s is above maxmemory, and refuses writes that need memory.\n",
                          target->server->address);
    }
    return true;
}
