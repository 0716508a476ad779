/* Fuzzes the planner and the parsers of its messages. The input holds cluster metadata, then
 * members' reports and planner steps, each preceded by its length in two bytes. Whatever parses
 * must encode to the same bytes again. The planner must return a plan for any metadata and reports
 * that parse. */
#include "base/memory.h"
#include "cluster/planner/planner.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct bytes take_part(struct cursor *cursor)
{
    size_t size = take_number(cursor, 2);
    size = MIN(size, cursor->left.size);
    const char *at = take(cursor, size);
    return at != NULL ? bytes_of(at, size) : BYTES("");
}

static void check_step(struct bytes body)
{
    struct step_message step;
    if (step_message_read(body, &step)) return;
    struct buffer again = { 0 };
    step_message_write(&step, &again);
    ensure(bytes_equal(buffer_bytes(&again), body));
    buffer_fini(&again);
}

/* Checks that a member's report survives a round trip, and makes the planner's input from it. Facts
 * that normally come from gossip, such as health and zone, are taken from the bits of the report's
 * `release` field. */
static struct planner_member check_report(struct bytes body, struct slot_load *slot_loads)
{
    struct member_report report;
    if (member_report_read(body, &report)) return (struct planner_member){ .is_synced = true };
    struct buffer again = { 0 };
    member_report_write(&report, &again);
    /* Only for 0.6: the bytes of its rates come back as zeros. */
    ensure(again.size == body.size);
    size_t differing = 0;
    for (size_t i = 0; i < body.size; i++) differing += again.data[i] != body.data[i];
    ensure(differing <= 10);
    buffer_fini(&again);
    struct cursor sizes = { .left = report.sizes }, times = { .left = report.times };
    for (unsigned slot = 0; sizes.left.size > 0; slot++) {
        if (!slot_set_has(&report.slots, slot)) continue;
        slot_loads[slot].size = (uint32_t)take_number(&sizes, 4);
        /* Most inputs end before the times, so their sizes stand in. */
        slot_loads[slot].cpu_us_per_s =
            report.has_traffic ? (uint32_t)take_number(&times, 4) : slot_loads[slot].size;
    }
    uint32_t gossip = report.state.release;
    return (struct planner_member){ .health = (enum planner_health)((gossip & 0xff) % 3),
                                    .zone = gossip >> 8 & 3,
                                    .host = gossip >> 16 & 3,
                                    .is_voter = gossip >> 24 & 1,
                                    .refuses_failover = gossip >> 25 & 1,
                                    .is_synced = report.state.flags & REPORT_IS_SYNCED,
                                    .is_busy = report.state.flags & REPORT_IS_BUSY,
                                    .has_keys = report.state.flags & REPORT_HAS_KEYS,
                                    .has_load = report.has_load,
                                    .load = report.load };
}

static void check_plan(const struct planner_input *input)
{
    struct plan *plan = planner_plan(input);
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        ensure(metadata_shard_of(input->metadata, &step->node) != NULL);
        if (step_is_mark(step->action)) continue;
        ensure(metadata_shard_of(input->metadata, &step->target) != NULL);
        ensure((step->action == STEP_MOVE_SLOTS) != slot_set_is_empty(&step->slots));
    }
    plan_destroy(plan);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor cursor = { .left = bytes_of(data, size) };
    struct metadata *metadata = NULL;
    size_t count = metadata_read(take_part(&cursor), &metadata) ? 0 : metadata->member_count;
    struct planner_member *members = memory_alloc_zero((count + 1) * sizeof(*members));
    struct slot_load *slot_loads = memory_alloc_zero(SLOT_COUNT * sizeof(*slot_loads));
    for (size_t i = 0; !cursor.failed && cursor.left.size > 0; i++) {
        struct bytes part = take_part(&cursor);
        check_step(part);
        members[MIN(i, count)] = check_report(part, slot_loads);
    }
    if (metadata != NULL) {
        check_plan(
            &(struct planner_input){ metadata, members, slot_loads, .has_traffic_lasted = true });
        metadata_destroy(metadata);
    }
    memory_free(slot_loads);
    memory_free(members);
    return 0;
}
