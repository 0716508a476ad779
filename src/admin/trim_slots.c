/* TRIMSLOTS RANGES n first last ...: a Redis primary deletes the keys of slots that it has handed
 * over, or failed to import. Only its replicas and its AOF run this. */
#include "admin/cluster_orders.h"
#include "admin/rows.h"
#include "base/number.h"
#include "node/core/data.h"
#include "node/core/state.h"
#include "node/migrate/changes.h"

static bool ranges_parse(struct call *call, struct slot_set *slots)
{
    int64_t count;
    if (!call_arg_is(call, 1, "ranges") || !number_parse(call_arg(call, 2), &count) ||
        call->argc % 2 == 0 || count != (call->argc - 3) / 2) {
        reply_syntax_error(call);
        return false;
    }
    for (uint32_t at = 3; at < call->argc; at += 2) {
        unsigned first, last;
        if (!call_slot(call, at, &first) || !call_slot(call, at + 1, &last)) return false;
        if (first > last) {
            reply_syntax_error(call);
            return false;
        }
        for (unsigned slot = first; slot <= last; slot++) slot_set_add(slots, slot);
    }
    return true;
}

/* Each slot is dropped as by CLUSTER FLUSHSLOT: in constant time, and its keys are freed in the
 * background. */
static void run_trimslots(struct call *call)
{
    struct node *node = node_of(call);
    struct slot_set slots = { 0 };
    call_note_redis_write(call);
    if (!keyspace_is_clustered(call->keyspace)) {
        reply_error(call, "ERR Keys are not kept by slot on this server");
        return;
    }
    if (!ranges_parse(call, &slots)) return;
    unsigned next = 0, first, last;
    while (slot_set_next_range(&slots, &next, &first, &last)) {
        for (unsigned slot = first; slot <= last; slot++) {
            data_drop_slot(node, slot, false);
            slot_changes_flushed(node, slot);
        }
    }
    reply_ok(call);
}

const struct command trim_slots_rows[] = {
    { .name = "trimslots", .run = run_trimslots, .arity = -5, .flags = CMD_WRITE | CMD_ADMIN },
    { 0 },
};
