/* Fuzzes the decoder of a node's health report. An accepted report must encode to the same bytes
 * again, and it must be possible to compute and print the cluster's health from it. The digest of
 * an analyzer arrives in the same way. */
#include "cluster/codec/analyzer_report.h"
#include "cluster/codec/cursor.h"
#include "cluster/health.h"

#define NOW_MS 1000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void judge(const struct health_report *report)
{
    struct health_node node = { .name.id = "0123456789012345678901234567890123456789",
                                .primary = -1,
                                .slot_count = SLOT_COUNT,
                                .report = report };
    struct health health;
    health_judge(&(struct health_facts){ .now_ms = NOW_MS, .nodes = &node, .node_count = 1 },
                 &health);
    struct buffer summary = { 0 };
    health_print_summary(&health, &summary);
    ensure(event_text_is_plain(buffer_bytes(&summary)));
    buffer_fini(&summary);
    health_fini(&health);
}

static void check(struct bytes message)
{
    struct health_report report;
    if (health_report_read(message, NOW_MS, &report)) return;
    struct buffer again = { 0 };
    health_report_write(&report, NOW_MS, &again);
    ensure(bytes_equal(buffer_bytes(&again), message));
    buffer_fini(&again);
    judge(&report);
}

static void check_digest(struct bytes message)
{
    uint32_t digest;
    if (analyzer_report_read(message, &digest)) return;
    struct buffer again = { 0 };
    analyzer_report_write(digest, &again);
    ensure(bytes_equal(buffer_bytes(&again), message));
    buffer_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(bytes_of(data, size));
    check_digest(bytes_of(data, size));
    /* Also try the input as the body behind a valid header, because few mutations would pass the
     * check of the header's length field. */
    struct buffer message = { 0 };
    buffer_append_text(&message, "RCmb");
    put_number(&message, 16 + size, 4);
    put_number(&message, 0x00010000c5740000, 8);
    buffer_append(&message, bytes_of(data, size));
    check(buffer_bytes(&message));
    message.data[13] = 0x77; /* the low byte of the type */
    check_digest(buffer_bytes(&message));
    buffer_fini(&message);
    return 0;
}
