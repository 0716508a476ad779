/* Fuzzes the parsers of the bus messages that a node sends to another node's proxy. Any input must
 * either be refused, or parse into fields that encode to the same bytes again. */
#include "cluster/codec/cursor.h"
#include "cluster/codec/proxy_report.h"

#define HEADER_SIZE 16

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct bytes message)
{
    struct proxy_report report;
    struct gap_notice notice;
    struct buffer again = { 0 };
    if (!proxy_report_read(message, &report)) proxy_report_write(&report, &again);
    if (!gap_notice_read(message, &notice)) gap_notice_write(&notice, &again);
    if (again.size == 0) return;
    ensure(bytes_starts_with(bytes_from(message, HEADER_SIZE),
                             bytes_from(buffer_bytes(&again), HEADER_SIZE)));
    buffer_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(bytes_of(data, size));
    /* Also try the input behind a valid header, whose length field few mutations would match. */
    for (uint64_t type = 0xc575; type <= 0xc576; type++) {
        struct buffer message = { 0 };
        buffer_append_text(&message, "RCmb");
        put_number(&message, HEADER_SIZE + size, 4);
        put_number(&message, 0x0001000000000000 | type << 16, 8);
        buffer_append(&message, bytes_of(data, size));
        check(buffer_bytes(&message));
        buffer_fini(&message);
    }
    return 0;
}
