/* Encodes and decodes the records of the events file (events_codec.h). Text from that file goes
 * unchanged to terminals and browsers, so it is checked as untrusted input. */
#include "node/core/events_codec.h"

#include "base/crc32c.h"
#include "cluster/codec/cursor.h"

#define FRAME_SIZE 6
#define NUMBER_MAX ((uint64_t)1 << 53) /* JSON parsers lose precision above this number */

static void put_text(struct buffer *into, const char *text)
{
    ensure(strlen(text) <= EVENT_RECORD_TEXT_MAX);
    put_number(into, strlen(text), 2);
    buffer_append_text(into, text);
}

void events_codec_write(const struct event_record *record, struct buffer *into)
{
    struct buffer body = { 0 };
    put_number(&body, record->id, 8);
    put_number(&body, (uint64_t)record->wall_ms, 8);
    put_number(&body, record->level == LOG_LEVEL_WARNING, 1);
    put_number(&body, record->epoch, 8);
    put_number(&body, (uint64_t)record->timeline.last_heard_ms, 8);
    put_number(&body, (uint64_t)record->timeline.detected_ms, 8);
    put_number(&body, (uint64_t)record->timeline.elected_ms, 8);
    put_number(&body, (uint64_t)record->timeline.first_write_ms, 8);
    put_text(&body, record->kind);
    put_text(&body, record->message);
    put_text(&body, record->cause);
    put_text(&body, record->node);
    put_text(&body, record->other);
    put_text(&body, record->slots);
    put_text(&body, record->user);
    ensure(FRAME_SIZE + body.size <= EVENTS_RECORD_MAX);
    put_number(into, body.size, 2);
    put_number(into, crc32c(0, buffer_bytes(&body)), 4);
    buffer_append(into, buffer_bytes(&body));
    buffer_fini(&body);
}

static int64_t take_bounded(struct cursor *cursor)
{
    uint64_t number = take_number(cursor, 8);
    if (number >= NUMBER_MAX) cursor->failed = true;
    return cursor->failed ? 0 : (int64_t)number;
}

static const char *take_text(struct cursor *cursor, char into[EVENT_RECORD_TEXT_MAX + 1])
{
    size_t size = take_number(cursor, 2);
    if (size > EVENT_RECORD_TEXT_MAX) cursor->failed = true;
    const char *data = take(cursor, size);
    if (data == NULL || !event_text_is_plain(bytes_of(data, size))) {
        cursor->failed = true;
        return "";
    }
    memcpy(into, data, size);
    into[size] = 0;
    return into;
}

static struct event_record *read_body(struct bytes body)
{
    struct cursor cursor = { .left = body };
    struct event_record record = { 0 };
    char texts[7][EVENT_RECORD_TEXT_MAX + 1];
    record.id = (uint64_t)take_bounded(&cursor);
    record.wall_ms = take_bounded(&cursor);
    record.level = take_bool(&cursor) ? LOG_LEVEL_WARNING : LOG_LEVEL_NOTICE;
    record.epoch = take_number(&cursor, 8);
    record.timeline.last_heard_ms = take_bounded(&cursor);
    record.timeline.detected_ms = take_bounded(&cursor);
    record.timeline.elected_ms = take_bounded(&cursor);
    record.timeline.first_write_ms = take_bounded(&cursor);
    record.kind = take_text(&cursor, texts[0]);
    record.message = take_text(&cursor, texts[1]);
    record.cause = take_text(&cursor, texts[2]);
    record.node = take_text(&cursor, texts[3]);
    record.other = take_text(&cursor, texts[4]);
    record.slots = take_text(&cursor, texts[5]);
    struct cursor added = cursor; /* a body of release 0.6 ends here */
    record.user = take_text(&added, texts[6]);
    if (strlen(record.user) > EVENT_USER_MAX) return NULL;
    return cursor.failed || record.kind[0] == 0 ? NULL : event_record_copy(&record);
}

struct event_record *events_codec_take(struct bytes *rest)
{
    struct cursor cursor = { .left = *rest };
    size_t size = take_number(&cursor, 2);
    uint64_t checksum = take_number(&cursor, 4);
    const char *body = take(&cursor, size);
    if (body == NULL || FRAME_SIZE + size > EVENTS_RECORD_MAX) return NULL;
    if (crc32c(0, bytes_of(body, size)) != checksum) return NULL;
    struct event_record *record = read_body(bytes_of(body, size));
    if (record != NULL) *rest = cursor.left;
    return record;
}
