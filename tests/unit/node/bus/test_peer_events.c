/* Merging the events of many nodes for the status page. */
#include "lib/unit.h"
#include "node/bus/peer_events.h"
#include "node/core/events_codec.h"

static struct event_record record_at(uint64_t id, const char *kind, enum log_level level)
{
    struct event_record record = { .id = id, .wall_ms = (time_ms)id, .level = level, .kind = kind };
    record.message = record.cause = record.node = record.other = record.slots = record.user = "";
    return record;
}

/* Encodes an event, removes the last `cut` bytes, and merges the result as a report from `node`.
 * Returns the event's id, or 0 if the event was not read. */
static uint64_t tell(struct peer_events *merged, char node, struct event_record record, size_t cut)
{
    struct node_id reporter = { { 0 } };
    memset(reporter.hex, node, NODE_ID_SIZE);
    struct buffer bytes = { 0 };
    events_codec_write(&record, &bytes);
    uint64_t known_id = 0;
    peer_events_merge(merged, &reporter, bytes_of(bytes.data, bytes.size - cut), &known_id);
    buffer_fini(&bytes);
    return known_id;
}

TEST(a_flood_of_notices_displaces_neither_a_failover_nor_a_warning)
{
    struct peer_events merged = { .count = 0 };
    struct event_record failover = record_at(1, "failover", LOG_LEVEL_NOTICE);
    failover.timeline.elected_ms = 1;
    tell(&merged, 'a', failover, 0);
    tell(&merged, 'b', record_at(2, "outage", LOG_LEVEL_WARNING), 0);
    for (uint64_t id = 1000; id > 2; id--)
        tell(&merged, 'c', record_at(id, "stalled", LOG_LEVEL_NOTICE), 0);
    ck_assert_uint_le(merged.count, PEER_EVENTS_MAX);
    ck_assert_str_eq(merged.items[0].record->kind, "failover");
    ck_assert_str_eq(merged.items[1].record->kind, "outage");
    for (size_t i = 2; i < merged.count; i++)
        ck_assert_uint_eq(merged.items[i].record->id, 1001 - (merged.count - i));
    peer_events_fini(&merged);
}

TEST(an_event_that_is_told_again_replaces_itself_and_a_cut_one_is_ignored)
{
    struct peer_events merged = { .count = 0 };
    struct event_record record = record_at(7, "failover", LOG_LEVEL_NOTICE);
    ck_assert_uint_eq(tell(&merged, 'a', record, 1), 0);
    ck_assert_uint_eq(merged.count, 0);
    ck_assert_uint_eq(tell(&merged, 'a', record, 0), 7);
    record.timeline.first_write_ms = 9;
    tell(&merged, 'a', record, 0);
    ck_assert_uint_eq(merged.count, 1);
    ck_assert_int_eq(merged.items[0].record->timeline.first_write_ms, 9);
    tell(&merged, 'b', record, 0);
    ck_assert_uint_eq(merged.count, 2);
    peer_events_fini(&merged);
}
