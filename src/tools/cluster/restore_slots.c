/* Moves the slots of an empty cluster before a restore (restore_slots.h). The pause of the planner
 * has a time limit, so that it ends even if this tool is killed. */
#include "tools/cluster/restore_slots.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/atomic_move.h"
#include "tools/cluster/restore_placement.h"
#include "tools/common/plural.h"

#define RETRY_US 20000
/* A node accepts a backup that exceeds maxmemory by this fraction (node/restore/footprint.c). */
#define ALLOWANCE_PER_LIMIT 64

bool restore_slots_may_move(const struct restore_targets *targets)
{
    TARGETS_EACH(targets, target)
    {
        if (target->state.has_keys || restore_mark_is_closed(&target->state.mark)) return false;
    }
    return targets->count > 1;
}

/* Returns the reply to CLUSTER PLAN, or NULL if there is none, as in classic mode. */
static struct resp_value *ask_plan(const struct restore_targets *targets)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("PLAN") };
    struct resp_value *plan = server_try(targets->items[0].server, COUNT_OF(argv), argv);
    if (plan == NULL || plan->type != RESP_ERROR) return plan;
    resp_value_destroy(plan);
    return NULL;
}

/* ---- planning ---- */

/* Adds the slots of CLUSTER PIN, which the plan lists as in "0-99 200". */
static void add_pinned_slots(const struct restore_targets *targets, struct slot_bitmap *slots)
{
    struct resp_value *plan = ask_plan(targets);
    struct bytes ranges = bytes_text(plan != NULL ? field_text(plan, "pinned") : "");
    for (struct bytes range, part; ranges.size > 0 && bytes_next_part(&ranges, ' ', &range);) {
        uint64_t first, last;
        if (!bytes_next_part(&range, '-', &part) || !number_parse_unsigned(part, &first)) break;
        if (range.size == 0 || !number_parse_unsigned(range, &last)) last = first;
        if (first <= last && last < SLOT_COUNT) slot_set_add_range(slots, first, last);
    }
    resp_value_destroy(plan);
}

/* A shard holds as much as its smallest member. 0: no member has a limit. */
static uint64_t limit_of(struct restore_targets *targets, const struct restore_target *target)
{
    const struct view *view = &targets->run->view;
    uint64_t limit = target->state.memory_max;
    targets->console->is_muted = true;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        struct target_state state;
        if (server->self.is_replica &&
            strcmp(server->self.primary_id, target->server->self.id) == 0 &&
            target_read_state(server, &state) && state.memory_max > 0)
            limit = limit == 0 ? state.memory_max : MIN(limit, state.memory_max);
    }
    targets->console->is_muted = false;
    return limit;
}

static uint64_t sum_of(const uint64_t *numbers, size_t count)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < count; i++) sum += numbers[i];
    return sum;
}

/* With `is_tight`, a room is the most that the node accepts. The keys of a primary without
 * maxmemory were not measured, so its shard takes more only if no member has a limit. */
static void find_rooms(struct restore_targets *targets, uint64_t total, bool is_tight,
                       uint64_t *rooms)
{
    TARGETS_EACH(targets, target)
    {
        uint64_t limit = limit_of(targets, target), *room = &rooms[target - targets->items];
        uint64_t taken = target->state.memory_at_start + (is_tight ? 0 : target->state.backlog_max);
        if (is_tight) limit += limit / ALLOWANCE_PER_LIMIT;
        if (target_needs_dry_run(target))
            *room = limit - MIN(limit, taken);
        else
            *room = limit == 0 ? total : 0;
    }
}

static void say_what_is_missing(struct console *console, const struct placement_input *input)
{
    size_t largest = 0;
    uint64_t largest_room = 0;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++)
        if (input->sizes[slot] > input->sizes[largest]) largest = slot;
    for (size_t i = 0; i < input->shard_count; i++)
        largest_room = MAX(largest_room, input->rooms[i]);
    char texts[4][NUMBER_TEXT_MAX];
    number_print_human(sum_of(input->sizes, SLOT_COUNT), texts[0]);
    number_print_human(sum_of(input->rooms, input->shard_count), texts[1]);
    number_print_human(input->sizes[largest], texts[2]);
    number_print_human(largest_room, texts[3]);
    console_print(console, CONSOLE_BAD,
                  "[ERR] Moving slots would not make the backup fit. The keys need %s, and all "
                  "shards have room for %s. The largest slot, %zu, needs %s, and the largest shard "
                  "has room for %s.%s\n",
                  texts[0], texts[1], largest, texts[2], texts[3],
                  input->fixed.count > 0 ? " Slots of CLUSTER PIN do not move." : "");
}

static void find_parts(const struct backup_manifest *manifest, uint16_t parts[SLOT_COUNT])
{
    uint16_t count = 0;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) parts[slot] = PLACEMENT_NO_PART;
    for (size_t i = 0; i < manifest->part_count; i++) {
        for (size_t slot = 0; slot < SLOT_COUNT; slot++)
            if (slot_set_has(&manifest->parts[i].slots, slot)) parts[slot] = count;
        count += manifest->parts[i].slots.count > 0;
    }
}

bool restore_slots_plan(struct restore_targets *targets, const struct backup_manifest *manifest,
                        const struct slot_sizes *sizes, bool is_refused,
                        uint16_t owners[SLOT_COUNT])
{
    uint16_t *present = memory_alloc_zero(sizeof(*present) * 2 * SLOT_COUNT);
    uint64_t *rooms = memory_alloc_zero(targets->count * sizeof(*rooms));
    struct placement_input input = { .shard_count = targets->count,
                                     .rooms = rooms,
                                     .sizes = sizes->all,
                                     .owners = present,
                                     .parts = present + SLOT_COUNT };
    find_parts(manifest, present + SLOT_COUNT);
    add_pinned_slots(targets, &input.fixed);
    TARGETS_EACH(targets, target)
    {
        for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
            if (!slot_set_has(&target->slots, slot)) continue;
            present[slot] = (uint16_t)(target - targets->items);
            if (!target_needs_dry_run(target)) slot_set_add(&input.fixed, slot);
        }
    }
    uint64_t total = sum_of(sizes->all, SLOT_COUNT);
    find_rooms(targets, total, false, rooms);
    bool is_found = placement_find(&input, owners);
    if (!is_found && is_refused) {
        find_rooms(targets, total, true, rooms);
        input.sizes = sizes->kept;
        is_found = placement_find(&input, owners);
        if (!is_found) say_what_is_missing(targets->console, &input);
    }
    memory_free(rooms);
    memory_free(present);
    return is_found;
}

/* ---- the planner ---- */

static bool set_pause(struct restore_targets *targets, int64_t seconds)
{
    char number[NUMBER_TEXT_MAX];
    number[number_print(seconds, number)] = '\0';
    return server_command(targets->items[0].server, "CLUSTER", "PAUSE-PLAN", number, NULL);
}

/* An operator's pause is left as it is. */
static bool pause_planner(struct restore_targets *targets, time_ms duration_ms)
{
    struct resp_value *plan = ask_plan(targets);
    bool is_running = plan != NULL && field_integer(plan, "pause-seconds") == 0;
    resp_value_destroy(plan);
    if (!is_running) return true;
    targets->pause_s = MIN(duration_ms / 1000 + 1, INT32_MAX);
    return set_pause(targets, targets->pause_s);
}

void restore_slots_end_pause(struct restore_targets *targets, int64_t pause_s)
{
    if (pause_s == 0 || targets->count == 0) return;
    targets->console->is_muted = true;
    /* After a failure, the connection may still owe replies. */
    bool is_reached = server_reconnect(targets->items[0].server, &targets->run->view.options);
    struct resp_value *plan = is_reached ? ask_plan(targets) : NULL;
    int64_t left_s = plan != NULL ? field_integer(plan, "pause-seconds") : pause_s;
    resp_value_destroy(plan);
    bool is_ended = left_s <= 0 || left_s > pause_s || set_pause(targets, 0);
    targets->console->is_muted = false;
    if (!is_ended)
        console_print(targets->console, CONSOLE_WARNING,
                      "*** The scaling plan stays paused for up to %lld s.\n", (long long)pause_s);
}

/* ---- moving ---- */

/* Reads the slots of each primary again. `is_quiet` tells whether none of them is migrating any. */
static bool refresh(struct restore_targets *targets, bool *is_quiet)
{
    *is_quiet = true;
    TARGETS_EACH(targets, target)
    {
        struct slot_bitmap resting = { 0 };
        slot_set_add_range(&resting, 0, SLOT_COUNT - 1);
        atomic_remove_moving_slots(target->server, &resting);
        *is_quiet &= resting.count == SLOT_COUNT;
        if (!server_refresh(target->server, NULL)) return false;
        target->slots = target->server->self.slots;
    }
    return true;
}

/* Whether each slot is with its owner in `owners`, and with no other target. */
static bool have_arrived(const struct restore_targets *targets, const uint16_t *owners)
{
    TARGETS_EACH(targets, target)
    {
        for (size_t slot = 0; slot < SLOT_COUNT; slot++)
            if (slot_set_has(&target->slots, slot) != (owners[slot] == target - targets->items))
                return false;
    }
    return true;
}

/* A move that is refused is tried again in the next round: the planner may have begun one of its
 * own before the pause, or a node may not know of the last move yet. */
static bool move_round(struct restore_targets *targets, const uint16_t *owners)
{
    TARGETS_EACH(targets, from)
    {
        TARGETS_EACH(targets, to)
        {
            struct slot_bitmap slots = { 0 };
            for (size_t slot = 0; slot < SLOT_COUNT && from != to; slot++)
                if (owners[slot] == to - targets->items && slot_set_has(&from->slots, slot))
                    slot_set_add(&slots, slot);
            if (slots.count == 0) continue;
            enum atomic_result result =
                atomic_move(from->server, to->server, &slots, targets->run->options->timeout_ms);
            if (result == ATOMIC_FAILED) return false;
            if (result == ATOMIC_MOVED) targets->moved_slot_count += slots.count;
        }
    }
    return true;
}

static bool move_all(struct restore_targets *targets, const uint16_t *owners)
{
    time_ms deadline_ms = clock_now_ms() + targets->run->options->timeout_ms;
    for (bool is_quiet; refresh(targets, &is_quiet); terminal_pause(RETRY_US)) {
        if (is_quiet && have_arrived(targets, owners)) return true;
        if (clock_now_ms() >= deadline_ms) {
            TARGETS_EACH(targets, target)
            {
                (void)atomic_print_last_failure(target->server, targets->console);
            }
            console_print(targets->console, CONSOLE_BAD,
                          "[ERR] The slots have not moved within --cluster-timeout.\n");
            return false;
        }
        if (is_quiet && !move_round(targets, owners)) return false;
    }
    return false;
}

/* A move that the ACL refuses would be tried until the timeout. The arguments here are invalid. */
static bool may_migrate(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("MIGRATESLOTS"),
                            BYTES("-"),       BYTES("-"),
                            BYTES("-"),       BYTES("-"),
                            BYTES("-") };
    struct resp_value *reply = server_try(server, COUNT_OF(argv), argv);
    bool is_refused = reply == NULL || bytes_starts_with(reply->text, BYTES("NOPERM"));
    if (reply != NULL && is_refused) server_print_error(server, reply);
    resp_value_destroy(reply);
    return !is_refused && server_command(server, "CLUSTER", "GETSLOTMIGRATIONS", NULL);
}

bool restore_slots_move(struct restore_targets *targets, const uint16_t owners[SLOT_COUNT],
                        time_ms work_ms)
{
    console_print(targets->console, CONSOLE_TITLE, ">>> Moving slots, so that the backup fits\n");
    TARGETS_EACH(targets, target)
    {
        if (!may_migrate(target->server)) return false;
    }
    if (!pause_planner(targets, targets->run->options->timeout_ms + work_ms)) return false;
    if (!move_all(targets, owners)) {
        console_print(targets->console, CONSOLE_BAD,
                      "[ERR] No key was restored, but slots may have moved. Repeat the command.\n");
        return false;
    }
    TARGETS_EACH(targets, target)
    {
        console_print(targets->console, CONSOLE_PLAIN, "Node %s has %zu slot%s\n",
                      target->server->address, target->slots.count, plural(target->slots.count));
    }
    return true;
}
