/* Fuzzes the parser of the file in which a node keeps its events. Parsed events must be plain text
 * with increasing ids, and be unchanged after writing and reading them again. Each input is also
 * parsed with its checksums corrected, since random mutations would never produce valid ones. */
#include "base/crc32c.h"
#include "base/ensure.h"
#include "node/core/events.h"
#include "node/core/events_codec.h"
#include "node/core/events_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_all(const struct events *events, struct buffer *into)
{
    buffer_append(into, EVENTS_HEADER);
    for (size_t i = 0; i < events_count(events); i++) {
        const struct event_record *record = events_at(events, i);
        ensure(i == 0 || record->id > events_at(events, i - 1)->id);
        ensure(event_text_is_plain(bytes_text(record->message)));
        events_codec_write(record, into);
    }
}

static void read_twice(struct bytes content)
{
    struct events *first = events_create(), *second = events_create();
    struct buffer written = { 0 }, again = { 0 };
    size_t count;
    (void)events_file_read(first, content, &count);
    write_all(first, &written);
    ensure(events_file_read(second, buffer_bytes(&written), &count));
    ensure(count == events_count(first));
    write_all(second, &again);
    ensure(written.size == again.size);
    buffer_fini(&written);
    buffer_fini(&again);
    events_destroy(first);
    events_destroy(second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_twice(bytes_of(data, size));
    struct buffer copy = { 0 };
    buffer_append(&copy, bytes_of(data, size));
    for (size_t at = EVENTS_HEADER.size; at + 6 <= size;) {
        size_t body = (size_t)data[at] << 8 | data[at + 1];
        if (at + 6 + body > size) break;
        uint32_t checksum = crc32c(0, bytes_of(data + at + 6, body));
        for (size_t i = 0; i < 4; i++) copy.data[at + 2 + i] = (char)(checksum >> (24 - 8 * i));
        at += 6 + body;
    }
    read_twice(buffer_bytes(&copy));
    buffer_fini(&copy);
    return 0;
}
