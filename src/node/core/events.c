/* The node's events: the one way from an event into the log and into the records. */
#include "node/core/events.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "node/core/state.h"

/* An event's id is at least the Unix time in microseconds. So ids keep growing after a restart,
 * even if some or all of the saved events were lost. */
#define IDS_PER_MS 1000

struct kind {
    uint32_t hash; /* the hash of the name of this kind of event */
    uint32_t count;
};

struct events {
    struct event_record *records[EVENTS_KEPT]; /* owned; the kept events, oldest first */
    uint16_t kind_of[EVENTS_KEPT]; /* the kind of each kept event, as an index into `kinds` */
    /* How many records are kept of each kind of event. An entry with count 0 is free. */
    struct kind kinds[EVENTS_KEPT];
    size_t count;
    uint64_t last_id;
    bool has_news;

    bool awaits_write; /* a failover has promoted this node, and no client has written since */
    uint64_t promoted_epoch;
    time_ms promoted_ms;
};

struct events *events_create(void)
{
    return memory_alloc_zero(sizeof(struct events));
}

void events_destroy(struct events *events)
{
    for (size_t i = 0; i < events->count; i++) memory_free(events->records[i]);
    memory_free(events);
}

/* Drops the oldest record among the kinds of event that have the most records. */
static void drop_one(struct events *events)
{
    size_t victim = 0;
    for (size_t i = 1; i < events->count; i++)
        if (events->kinds[events->kind_of[i]].count > events->kinds[events->kind_of[victim]].count)
            victim = i;
    events->kinds[events->kind_of[victim]].count--;
    memory_free(events->records[victim]);
    events->count--;
    for (size_t i = victim; i < events->count; i++) {
        events->records[i] = events->records[i + 1];
        events->kind_of[i] = events->kind_of[i + 1];
    }
}

/* Kinds of event are found by name and not by enum event_kind, since a record may come from another
 * version. */
static uint16_t find_kind(struct events *events, const char *name)
{
    uint32_t hash = crc32c(0, bytes_text(name));
    size_t unused = EVENTS_KEPT;
    for (size_t i = 0; i < EVENTS_KEPT; i++) {
        if (events->kinds[i].hash == hash) return (uint16_t)i;
        if (events->kinds[i].count == 0 && unused == EVENTS_KEPT) unused = i;
    }
    ensure(unused < EVENTS_KEPT);
    events->kinds[unused].hash = hash;
    return (uint16_t)unused;
}

/* Stores the time of a new primary's first client write in the event record of its failover. This
 * is repeated when events are loaded, because their file is append-only and has the record without
 * that time. */
static void complete_timeline(struct events *events, const struct event_record *first_write)
{
    for (size_t i = events->count; i-- > 0;) {
        struct event_record *record = events->records[i];
        if (record->timeline.elected_ms == 0) continue;
        if (record->epoch == first_write->epoch && record->timeline.first_write_ms == 0)
            record->timeline.first_write_ms = first_write->wall_ms;
        return;
    }
}

bool events_adopt(struct events *events, struct event_record *record)
{
    if (record->id <= events->last_id) {
        memory_free(record);
        return false;
    }
    if (strcmp(record->kind, "first-write") == 0) complete_timeline(events, record);
    if (events->count == EVENTS_KEPT) drop_one(events);
    uint16_t kind = find_kind(events, record->kind);
    events->kinds[kind].count++;
    events->kind_of[events->count] = kind;
    events->records[events->count++] = record;
    events->last_id = record->id;
    events->has_news = true;
    return true;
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
    /* Copying an event truncates its long texts. Log the copy, so that the log and the event
     * records agree. */
    struct event *copy = event_copy(event);
    log_event(copy);
    if (event_level(copy->kind) >= LOG_LEVEL_NOTICE) {
        time_ms wall_ms = MAX(node->clock.wall_ms, 0);
        uint64_t id = MAX(node->events->last_id + 1, (uint64_t)wall_ms * IDS_PER_MS);
        bool is_kept = events_adopt(node->events, event_record_create(copy, id, wall_ms));
        ensure(is_kept);
    }
    if (copy->kind == EVENT_FAILOVER) {
        node->events->awaits_write = true;
        node->events->promoted_epoch = copy->epoch;
        node->events->promoted_ms = node->clock.now_ms;
    }
    memory_free(copy);
}

size_t events_count(const struct events *events)
{
    return events->count;
}

const struct event_record *events_at(const struct events *events, size_t index)
{
    ensure(index < events->count);
    return events->records[index];
}

bool events_take_news(struct events *events)
{
    bool has_news = events->has_news;
    events->has_news = false;
    return has_news;
}

/* ---- the first write after a failover ------------------------------------------------------ */

bool events_await_write(const struct events *events)
{
    return events->awaits_write;
}

/* Emits an event for the first client write after a failover. It is called once for all writes of a
 * turn. Expiry and eviction, which have no session, do not count. */
static void note_writes(struct node *node)
{
    struct events *events = node->events;
    for (size_t i = 0; events->awaits_write && i < engine_propagation_count(node->engine); i++) {
        const struct session *session = engine_propagation_at(node->engine, i).session;
        if (session == NULL || session->kind != SESSION_CLIENT) continue;
        events->awaits_write = false;
        node_emit(node, EVENT_FIRST_WRITE, .epoch = events->promoted_epoch,
                  .duration_ms = node->clock.now_ms - events->promoted_ms);
    }
}

static void note_role(struct node *node)
{
    if (node_is_replica(node)) node->events->awaits_write = false;
}

const struct service events_service = {
    .name = "events",
    .take_records = note_writes,
    .role_changed = note_role,
};
