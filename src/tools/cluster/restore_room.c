/* Checks whether a backup fits within the maxmemory of the nodes that it is restored into.
 *
 * The memory that a key needs depends on the node's encoding limits and allocator, so file sizes
 * cannot predict it. Instead each node builds its keys once in a dry run, and decides whether they
 * fit (node/restore/footprint.h). */
#include "tools/cluster/restore_room.h"

#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/restore_send.h"
#include "tools/common/plural.h"
#include <inttypes.h>

#define POLL_US 10000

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

/* A restore fills the backlog, which counts against maxmemory. A node ignores the backlog when it
 * decides whether the backup fits, since the backlog may have been emptier when the backup was
 * taken. So this function only warns, unless eviction would leave no key. `all` and `least` come
 * from LOADBACKUP FITS: the bytes needed with all keys, and after evicting all that may be
 * evicted. */
static bool fits_beside_backlog(struct restore_targets *targets,
                                const struct restore_target *target, uint64_t all, uint64_t least)
{
    const struct target_state *state = &target->state;
    uint64_t keys = all - MIN(all, state->memory_at_start), limit = state->memory_max;
    uint64_t backlog = MIN(state->backlog_max, state->backlog_held + keys);
    if (keys == 0 || all + backlog <= limit) return true;
    char size[NUMBER_TEXT_MAX], excess[NUMBER_TEXT_MAX], backlog_size[NUMBER_TEXT_MAX];
    number_print_human(keys, size);
    number_print_human(backlog, backlog_size);
    bool stays_above = least + backlog >= limit;
    bool keeps_none = stays_above && least <= state->memory_at_start;
    number_print_human((stays_above ? least : all) + backlog - limit, excess);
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
                  stays_above ? "*** Node %s will be above maxmemory by about %s, and refuse "
                                "writes: the keys take %s, and the replication backlog %s.\n"
                              : "*** Node %s will evict about %s of keys, and more for its "
                                "buffers: the keys take %s, and the replication backlog %s.\n",
                  address, excess, size, backlog_size);
    return true;
}

static bool fits(struct restore_targets *targets, struct restore_target *target)
{
    struct bytes argv[] = { BYTES("LOADBACKUP"), BYTES("FITS") };
    struct resp_value *reply = target_ask(targets, target, COUNT_OF(argv), argv);
    if (reply == NULL) return false;
    bool is_valid = reply->type == RESP_ARRAY && reply->count >= 3;
    bool has_fit = is_valid && reply->items[0].integer == 1;
    uint64_t all = is_valid ? (uint64_t)reply->items[1].integer : 0;
    uint64_t least = is_valid ? (uint64_t)reply->items[2].integer : 0;
    resp_value_destroy(reply);
    if (has_fit) return fits_beside_backlog(targets, target, all, least);
    return refuse(targets, target, all,
                  least < all ? "let more keys be evicted: too few have an expiry, or are outside noeviction-databases"
                              : "let maxmemory-policy evict keys");
}

/* Measures the memory that the keys will take, by a dry run of the restore. Nodes without maxmemory
 * need no measuring, but begin and end the dry run too, so that their connections do not time
 * out. */
static bool measure(struct restore_targets *targets, struct backup_source *source)
{
    struct sent_keys keys;
    console_print(targets->console, CONSOLE_TITLE,
                  ">>> Measuring the memory that the keys will take\n");
    TARGETS_EACH(targets, target)
    {
        if (!target_step(targets, target, "MEASURE", -1)) return false;
    }
    if (!restore_send(targets, source, true, &keys)) return false;
    TARGETS_EACH(targets, target)
    {
        if (target_needs_dry_run(target) && !fits(targets, target)) return false;
    }
    return true;
}

/* Checks that the backup fits in the target nodes' memory, by a dry run if needed. A backup from a
 * pipe cannot be read twice, so it gets no dry run. Such a restore replaces no keys, and the nodes
 * measure its size while they load it. */
bool restore_room_check(struct restore_targets *targets, struct backup_source *source)
{
    bool needs_dry_run = false;
    TARGETS_EACH(targets, target) needs_dry_run |= target_needs_dry_run(target);
    if (!needs_dry_run || source->is_pipe || measure(targets, source)) return true;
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
