/* Tests which of a node's events are logged, which are kept, and in what order. */
#include "node/core/events.h"

#include "base/buffer.h"
#include "lib/unit.h"
#include "node/core/state.h"

static void collect(void *context, enum log_level level, const char *message)
{
    buffer_printf(context, "%d %s\n", (int)level, message);
}

TEST(the_log_level_decides_what_is_logged_but_not_what_is_kept)
{
    struct node node = { .events = events_create(), .clock.wall_ms = 1234 };
    struct buffer log = { 0 };
    log_set_sink(collect, &log);
    log_set_level(LOG_LEVEL_WARNING);
    node_emit(&node, EVENT_SHUTDOWN_ABORTED);
    node_emit(&node, EVENT_PAUSED, .duration_ms = 5);
    log_set_level(LOG_LEVEL_DEBUG);
    node_emit(&node, EVENT_LEASE_ACQUIRED);
    log_set_level(LOG_LEVEL_NOTICE);
    log_set_sink(NULL, NULL);

    buffer_append_byte(&log, 0);
    ck_assert_str_eq(log.data, "3 Process was paused for 5 ms\n0 Lease acquired\n");
    ck_assert_uint_eq(events_count(node.events), 2);
    ck_assert_str_eq(events_at(node.events, 0)->kind, "shutdown-aborted");
    ck_assert_str_eq(events_at(node.events, 1)->kind, "paused");
    ck_assert_int_eq(events_at(node.events, 1)->wall_ms, 1234);
    buffer_fini(&log);
    events_destroy(node.events);
}

TEST(a_flood_of_one_kind_displaces_only_its_own_oldest)
{
    struct node node = { .events = events_create() };
    log_set_level(LOG_LEVEL_NOTHING);
    node_emit(&node, EVENT_SHUTDOWN_ABORTED);
    for (int i = 0; i < EVENTS_KEPT + 10; i++) node_emit(&node, EVENT_PAUSED, .duration_ms = i);
    log_set_level(LOG_LEVEL_NOTICE);
    ck_assert_uint_eq(events_count(node.events), EVENTS_KEPT);
    ck_assert_str_eq(events_at(node.events, 0)->kind, "shutdown-aborted");
    ck_assert_str_eq(events_at(node.events, 1)->message, "Process was paused for 11 ms");
    for (size_t i = 1; i < EVENTS_KEPT; i++)
        ck_assert_uint_eq(events_at(node.events, i)->id, i + 12);
    events_destroy(node.events);
}
