/* The node's events: the one way from an event into the log and into the ring of recent ones. */
#include "node/core/events.h"

#include "base/memory.h"
#include "node/core/state.h"

struct events {
    struct event *ring[EVENTS_KEPT]; /* owned; event number n is at n % EVENTS_KEPT */
    uint64_t total;                  /* recorded since the start */
};

struct events *events_create(void)
{
    return memory_alloc_zero(sizeof(struct events));
}

void events_destroy(struct events *events)
{
    for (size_t i = 0; i < EVENTS_KEPT; i++) memory_free(events->ring[i]);
    memory_free(events);
}

static void log_event(const struct event *event)
{
    enum log_level level = event_level(event->kind);
    if (!log_wants(level)) return;
    char *text = event_text(event);
    if (level == LOG_LEVEL_DEBUG) log_debug("%s", text);
    if (level == LOG_LEVEL_VERBOSE) log_verbose("%s", text);
    if (level == LOG_LEVEL_NOTICE) log_notice("%s", text);
    if (level == LOG_LEVEL_WARNING) log_warning("%s", text);
    memory_free(text);
}

void node_emit_event(struct node *node, const struct event *event)
{
    /* The log shows the copy, whose long texts are cut, so that all readers see the same. */
    struct event *copy = event_copy(event);
    copy->wall_ms = node->clock.wall_ms;
    log_event(copy);
    if (event_level(copy->kind) < LOG_LEVEL_NOTICE) {
        memory_free(copy);
        return;
    }
    struct event **place = &node->events->ring[node->events->total++ % EVENTS_KEPT];
    memory_free(*place);
    *place = copy;
}

size_t events_count(const struct events *events)
{
    return MIN(events->total, (uint64_t)EVENTS_KEPT);
}

const struct event *events_at(const struct events *events, size_t index)
{
    ensure(index < events_count(events));
    return events->ring[(events->total - events_count(events) + index) % EVENTS_KEPT];
}
