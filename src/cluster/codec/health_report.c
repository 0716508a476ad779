/* The encoding of a health report, a light message. It holds durations, because the clocks of two
 * nodes need not agree.
 *
 *   header  | RCmb | length 4 | version 2 | 0 0 | c574 | 0 0 |
 *   body    | kind 1 | has id 1 | awaited id 40 | age in ms 6 | ms left 6 | n 4 | text |
 *           | n 4 | n x replica |, or nothing if there is none
 *   replica | id 40 | is syncing 1 | age in ms 6 | */
#include "cluster/codec/health_report.h"

#include "cluster/codec/cursor.h"

#define HEADER_SIZE 16
/* The constant last 8 bytes of the bus header, after its length field: protocol version and message
 * type. */
#define HEADER_TAIL   0x00010000c5740000
#define CANNOT_SAVE   0x80u /* a flag in the byte that holds the problem's kind */
#define DURATION_SIZE 6
#define UNBOUNDED_MS  (((time_ms)1 << 8 * DURATION_SIZE) - 1)

/* These kinds are sent as PROBLEM_REFUSES_WRITES, with a text that also makes sense as that. */
static const char *const fixed_texts[PROBLEM_KIND_COUNT] = {
    [PROBLEM_STANDBY_STOPPED] = "at the standby, its shard has stopped to keep its copy",
    [PROBLEM_LACKS_MEMORY] = "it is a replica, and its maxmemory cannot hold its shard",
    [PROBLEM_NEARLY_FULL] = "not yet, but it is nearly full of data that it cannot evict",
};

static void put_duration(struct buffer *into, time_ms duration_ms)
{
    put_number(into, (uint64_t)MIN(MAX(duration_ms, 0), UNBOUNDED_MS), DURATION_SIZE);
}

/* A report's text must be printable, because it ends up in a line of INFO and on terminals. */
static bool is_printable(char byte)
{
    return byte >= ' ' && byte <= '~';
}

const struct unacked_replica *unacked_replicas_find(const struct unacked_replicas *replicas,
                                                    const char id[NODE_ID_SIZE])
{
    for (unsigned i = 0; i < replicas->count; i++)
        if (memcmp(replicas->items[i].id.hex, id, NODE_ID_SIZE) == 0) return &replicas->items[i];
    return NULL;
}

static void put_unacked(struct buffer *into, const struct unacked_replicas *replicas,
                        time_ms now_ms)
{
    ensure(replicas->count <= UNACKED_MAX);
    put_number(into, replicas->count, 4);
    for (unsigned i = 0; i < replicas->count; i++) {
        put_id(into, &replicas->items[i].id);
        put_number(into, replicas->items[i].is_syncing, 1);
        put_duration(into, now_ms - replicas->items[i].since_ms);
    }
}

void health_report_write(const struct health_report *report, time_ms now_ms, struct buffer *into)
{
    enum problem_kind kind =
        report->kind == PROBLEM_AOF_BEHIND ? PROBLEM_CANNOT_SAVE : report->kind;
    const char *text = fixed_texts[kind] != NULL ? fixed_texts[kind] : report->text;
    if (fixed_texts[kind] != NULL) kind = PROBLEM_REFUSES_WRITES;
    ensure(kind < PROBLEM_REPORTED_COUNT);
    struct buffer body = { 0 };
    put_number(&body, kind | (report->cannot_save ? CANNOT_SAVE : 0), 1);
    put_optional_id(&body, &report->awaited);
    put_duration(&body, now_ms - report->since_ms);
    put_duration(&body, report->until_ms - now_ms);
    put_number(&body, strlen(text), 4);
    for (const char *at = text; *at != 0; at++)
        buffer_append_byte(&body, (char)(is_printable(*at) ? *at : '?'));
    if (report->unacked.count > 0) put_unacked(&body, &report->unacked, now_ms);
    buffer_append_text(into, "RCmb");
    put_number(into, HEADER_SIZE + body.size, 4);
    put_number(into, HEADER_TAIL, 8);
    buffer_append(into, buffer_bytes(&body));
    buffer_fini(&body);
}

static void take_unacked(struct cursor *cursor, struct unacked_replicas *replicas, time_ms now_ms)
{
    replicas->count = take_count(cursor, UNACKED_MAX, NODE_ID_SIZE);
    if (replicas->count == 0) cursor->failed = true;
    for (unsigned i = 0; i < replicas->count; i++) {
        take_id(cursor, &replicas->items[i].id);
        replicas->items[i].is_syncing = take_bool(cursor);
        replicas->items[i].since_ms = now_ms - (time_ms)take_number(cursor, DURATION_SIZE);
    }
}

enum err health_report_read(struct bytes message, time_ms now_ms, struct health_report *report)
{
    if (!bytes_starts_with(message, BYTES("RCmb"))) return ERR_MALFORMED;
    struct cursor cursor = { .left = bytes_from(message, 4) };
    if (take_number(&cursor, 4) != message.size) return ERR_MALFORMED;
    if (take_number(&cursor, 8) != HEADER_TAIL) return ERR_MALFORMED;
    uint64_t kind = take_number(&cursor, 1);
    bool cannot_save = kind & CANNOT_SAVE;
    kind &= ~CANNOT_SAVE;
    if (kind >= PROBLEM_REPORTED_COUNT) return ERR_MALFORMED;
    *report = (struct health_report){ .kind = (enum problem_kind)kind, .cannot_save = cannot_save };
    take_optional_id(&cursor, &report->awaited);
    report->since_ms = now_ms - (time_ms)take_number(&cursor, DURATION_SIZE);
    time_ms left_ms = (time_ms)take_number(&cursor, DURATION_SIZE);
    report->until_ms = left_ms == UNBOUNDED_MS ? TIME_NEVER : now_ms + left_ms;
    size_t size = take_count(&cursor, HEALTH_TEXT_MAX - 1, 1);
    const char *text = take(&cursor, size);
    for (size_t i = 0; text != NULL && i < size; i++) {
        if (!is_printable(text[i])) return ERR_MALFORMED;
        report->text[i] = text[i];
    }
    if (kind == PROBLEM_CANNOT_SAVE && size > 0) report->kind = PROBLEM_AOF_BEHIND;
    for (enum problem_kind i = 0; kind == PROBLEM_REFUSES_WRITES && i < PROBLEM_KIND_COUNT; i++)
        if (fixed_texts[i] != NULL && strcmp(report->text, fixed_texts[i]) == 0) report->kind = i;
    if (cursor.left.size > 0) take_unacked(&cursor, &report->unacked, now_ms);
    return cursor_end(&cursor);
}
