/* Records of events (event_record.h): the facts of an event as text that may be shown to anyone. */
#include "base/event_record.h"

#include "base/buffer.h"
#include "base/ensure.h"
#include "base/memory.h"

#define KIND_PREFIX "EVENT_"
#define REDACTED    "*redacted*"

static const char *const kind_names[EVENT_KIND_COUNT] = {
#define EVENT(kind, level, sentence) [kind] = #kind,
#include "base/event_table.def"
#undef EVENT
};

/* Returns how many bytes of a text a record keeps. The cut never splits a UTF-8 character. */
static size_t kept_size(const char *text, size_t size_max)
{
    size_t size = strlen(text);
    if (size <= size_max) return size;
    size = size_max;
    while (size > 0 && (text[size] & 0xc0) == 0x80) size--;
    return size;
}

struct event_record *event_record_copy(const struct event_record *record)
{
    struct event_record fields = *record;
    const char **texts[] = { &fields.kind,  &fields.message, &fields.cause, &fields.node,
                             &fields.other, &fields.slots,   &fields.user };
    size_t total = sizeof(fields);
    for (size_t i = 0; i < COUNT_OF(texts); i++)
        total += kept_size(*texts[i], EVENT_RECORD_TEXT_MAX) + 1;
    struct event_record *copy = memory_alloc(total);
    char *at = (char *)(copy + 1);
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        size_t size = kept_size(*texts[i], EVENT_RECORD_TEXT_MAX);
        memcpy(at, *texts[i], size);
        at[size] = 0;
        *texts[i] = at;
        at += size + 1;
    }
    *copy = fields;
    return copy;
}

static char *kind_text(enum event_kind kind)
{
    struct buffer text = { 0 };
    size_t size;
    for (const char *at = kind_names[kind] + strlen(KIND_PREFIX); *at != 0; at++)
        buffer_append_byte(&text, (char)(*at == '_' ? '-' : *at | 0x20));
    return buffer_take(&text, &size);
}

static char *node_text(const struct event_node *node)
{
    struct event event = { .node = *node };
    if (node->id != NULL && node->id[0] != 0) return event_format(&event, "{id}");
    return event_format(&event, node->host != NULL && node->host[0] != 0 ? "{address}" : "");
}

static char *slots_text(const struct event_slots *slots)
{
    struct buffer text = { 0 };
    unsigned shown = 0;
    for (unsigned i = 0; i < slots->range_count; i++) {
        unsigned first = slots->ranges[i].first, last = slots->ranges[i].last;
        buffer_printf(&text, "%s%u", i == 0 ? "" : ",", first);
        if (last != first) buffer_printf(&text, "-%u", last);
        shown += last - first + 1;
    }
    if (shown < slots->count) buffer_append_text(&text, ",...");
    size_t size;
    return buffer_take(&text, &size);
}

static char *user_text(struct bytes user)
{
    char *text = event_format(&(struct event){ .name = user }, "{name}");
    text[kept_size(text, EVENT_USER_MAX)] = 0;
    return text;
}

/* Whether an event's cause quotes one of two error replies that cannot hold user data, and so need
 * no redaction. An ERR in a slot migration's handshake can only repeat ids and numbers.
 * NOMASTERLINK only describes the primary's state. */
static bool quotes_public_error(const char *cause)
{
    struct bytes text = bytes_text(cause);
    return bytes_starts_with(text, BYTES("Received error during handshake to target: -ERR ")) ||
           bytes_starts_with(text, BYTES("PSYNC answered: -NOMASTERLINK "));
}

/* Redacts an event's cause. A cause may pass through several nodes as text, and end with words that
 * are not Eir's own: an error reply, which can name a user or repeat arguments, a key of a
 * snapshot, or an error in a script. The text after any of the `marks` is removed, except for the
 * code of an error reply. */
static char *public_cause(const struct event *event)
{
    static const struct {
        const char *text;
        bool is_error;
    } marks[] = {
        { ": -", true },       { "answered: ", true }, { "follows: ", true },
        { ". NOPERM", false }, { "key ", false },      { "function library", false },
        { " (\"", false },
    };
    if (event->is_cause_private) return memory_copy_text(REDACTED);
    const char *cause = event->cause != NULL ? event->cause : "";
    if (quotes_public_error(cause)) return memory_copy_text(cause);
    size_t size = strlen(cause), kept = size;
    for (size_t i = 0; i < COUNT_OF(marks); i++) {
        const char *at = strstr(cause, marks[i].text);
        if (at == NULL) continue;
        at += strlen(marks[i].text);
        if (marks[i].is_error) at += strspn(at, "-ABCDEFGHIJKLMNOPQRSTUVWXYZ");
        kept = MIN(kept, (size_t)(at - cause));
    }
    struct buffer text = { 0 };
    buffer_append(&text, bytes_of(cause, kept));
    if (kept < size) buffer_append_text(&text, cause[kept - 1] == ' ' ? REDACTED : " " REDACTED);
    return buffer_take(&text, &size);
}

static struct event_timeline timeline_of(const struct event *event, time_ms wall_ms)
{
    if (event->kind != EVENT_FAILOVER) return (struct event_timeline){ 0 };
    time_ms detected_ms = MAX(wall_ms - event->duration_ms, 0);
    return (struct event_timeline){
        .last_heard_ms = event->silence_ms >= 0 ? MAX(detected_ms - event->silence_ms, 0) : 0,
        .detected_ms = detected_ms,
        .elected_ms = wall_ms,
    };
}

struct event_record *event_record_create(const struct event *event, uint64_t id, time_ms wall_ms)
{
    ensure(event_level(event->kind) >= LOG_LEVEL_NOTICE);
    struct event shown = *event;
    char *cause = public_cause(event);
    shown.quote = BYTES(REDACTED);
    shown.user = BYTES_EMPTY;
    shown.cause = cause;
    char *texts[] = {
        kind_text(event->kind),  event_text(&shown),       event_format(&shown, "{cause}"),
        node_text(&event->node), node_text(&event->other), slots_text(&event->slots),
        user_text(event->user),
    };
    struct event_record *record = event_record_copy(&(struct event_record){
        .id = id,
        .wall_ms = wall_ms,
        .level = event_level(event->kind),
        .epoch = event->epoch,
        .timeline = timeline_of(event, wall_ms),
        .kind = texts[0],
        .message = texts[1],
        .cause = texts[2],
        .node = texts[3],
        .other = texts[4],
        .slots = texts[5],
        .user = texts[6],
    });
    for (size_t i = 0; i < COUNT_OF(texts); i++) memory_free(texts[i]);
    memory_free(cause);
    return record;
}

const char *event_record_level(const struct event_record *record)
{
    return record->level == LOG_LEVEL_WARNING ? "warning" : "notice";
}
