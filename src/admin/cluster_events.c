/* CLUSTER EVENTS [count]: the node's records of events, oldest first. */
#include "admin/cluster_events.h"

#include "base/number.h"
#include "node/core/events.h"
#include "node/core/state.h"

static void reply_record(struct call *call, const struct event_record *record)
{
    const struct event_timeline *timeline = &record->timeline;
    const struct {
        const char *name;
        const char *text; /* the field's value; NULL if the value is `number` */
        int64_t number;
    } fields[] = {
        { "id", NULL, (int64_t)record->id },
        { "time", NULL, record->wall_ms },
        { "level", event_record_level(record), 0 },
        { "kind", record->kind, 0 },
        { "message", record->message, 0 },
        { "node", record->node, 0 },
        { "other", record->other, 0 },
        { "slots", record->slots, 0 },
        { "epoch", NULL, (int64_t)record->epoch },
        { "cause", record->cause, 0 },
        { "user", record->user, 0 },
        { "last-heard", NULL, timeline->last_heard_ms },
        { "detected", NULL, timeline->detected_ms },
        { "elected", NULL, timeline->elected_ms },
        { "first-write", NULL, timeline->first_write_ms },
    };
    enum { ALWAYS_SHOWN = 5 };
    size_t shown[COUNT_OF(fields)], count = 0;
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        bool applies = fields[i].text != NULL ? fields[i].text[0] != 0 : fields[i].number != 0;
        if (i < ALWAYS_SHOWN || applies) shown[count++] = i;
    }
    reply_map(call, count);
    for (size_t i = 0; i < count; i++) {
        reply_text(call, fields[shown[i]].name);
        if (fields[shown[i]].text != NULL)
            reply_text(call, fields[shown[i]].text);
        else
            reply_integer(call, fields[shown[i]].number);
    }
}

void cluster_run_events(struct call *call)
{
    const struct events *events = node_of(call)->events;
    int64_t wanted = EVENTS_KEPT;
    if (call->argc > 3) {
        reply_wrong_arity(call);
        return;
    }
    if (call->argc == 3 && (!number_parse(call_arg(call, 2), &wanted) || wanted < 0)) {
        reply_error(call, "ERR value is out of range, must be positive");
        return;
    }
    size_t total = events_count(events), count = (size_t)MIN(wanted, (int64_t)total);
    reply_array(call, count);
    for (size_t i = total - count; i < total; i++) reply_record(call, events_at(events, i));
}
