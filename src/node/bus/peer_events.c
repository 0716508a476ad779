/* Chooses which of a node's events are sent to another node's status page, and merges the events of
 * all nodes.
 *
 * Every node emits events during a failover, and in a large cluster these would displace the event
 * of the failover itself. So failovers, warnings and notices each have their own limits. */
#include "node/bus/peer_events.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/units.h"
#include "node/core/events.h"
#include "node/core/events_codec.h"

enum group { GROUP_FAILOVERS, GROUP_WARNINGS, GROUP_NOTICES, GROUP_COUNT };

/* Limits for each group of events: how many one answer to a peer holds, and how many are kept from
 * all nodes together. */
static const size_t sent_max[GROUP_COUNT] = { 4, 8, 16 };
static const size_t kept_max[GROUP_COUNT] = { 10, 20, PEER_EVENTS_MAX - 30 };

static enum group group_of(const struct event_record *record)
{
    if (record->timeline.elected_ms != 0) return GROUP_FAILOVERS;
    return record->level == LOG_LEVEL_WARNING ? GROUP_WARNINGS : GROUP_NOTICES;
}

void peer_events_write(const struct events *events, uint64_t known_id, struct buffer *into)
{
    size_t sent[GROUP_COUNT] = { 0 };
    for (size_t i = events_count(events); i-- > 0;) {
        const struct event_record *record = events_at(events, i);
        enum group group = group_of(record);
        /* Send the latest failover event even if the peer has it already: the time of the first
         * write after the failover is added to the event later. */
        bool may_change = group == GROUP_FAILOVERS && sent[group] == 0;
        if (sent[group] == sent_max[group] || (record->id <= known_id && !may_change)) continue;
        sent[group]++;
        events_codec_write(record, into);
    }
}

static void remove_at(struct peer_events *merged, size_t at)
{
    memory_free(merged->items[at].record);
    merged->count--;
    memmove(&merged->items[at], &merged->items[at + 1],
            (merged->count - at) * sizeof(*merged->items));
}

static bool is_later(const struct event_record *a, const struct event_record *b)
{
    return a->wall_ms != b->wall_ms ? a->wall_ms > b->wall_ms : a->id > b->id;
}

static void adopt(struct peer_events *merged, struct peer_event event)
{
    for (size_t i = merged->count; i-- > 0;)
        if (merged->items[i].record->id == event.record->id &&
            node_id_equal(&merged->items[i].reporter, &event.reporter))
            remove_at(merged, i);
    ensure(merged->count <= PEER_EVENTS_MAX);
    size_t at = merged->count++;
    for (; at > 0 && is_later(merged->items[at - 1].record, event.record); at--)
        merged->items[at] = merged->items[at - 1];
    merged->items[at] = event;

    enum group group = group_of(event.record);
    size_t kept = 0;
    for (size_t i = merged->count; i-- > 0;)
        if (group_of(merged->items[i].record) == group && ++kept > kept_max[group])
            remove_at(merged, i);
}

void peer_events_merge(struct peer_events *merged, const struct node_id *reporter,
                       struct bytes records, uint64_t *known_id)
{
    for (struct event_record *record; (record = events_codec_take(&records)) != NULL;) {
        *known_id = MAX(*known_id, record->id);
        adopt(merged, (struct peer_event){ *reporter, record });
    }
}

void peer_events_fini(struct peer_events *merged)
{
    while (merged->count > 0) remove_at(merged, merged->count - 1);
}
