/* Fuzzes the statistics that nodes send each other: any bytes are refused or understood, and what
 * is understood is written again as the same bytes. */
#include "cluster/codec/cursor.h"
#include "cluster/codec/stats.h"
#include "index_format/share.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct bytes message)
{
    struct buffer again = { 0 };
    struct node_stats stats;
    struct stats_question question;
    struct bytes events;
    struct usage_report usage = { 0 };
    if (stats_read_question(message, &question) == ERR_NONE)
        stats_write_question(&question, &again);
    else if (stats_read_answer(message, &stats, &events) == ERR_NONE)
        stats_write_answer(&stats, events, &again);
    else if (stats_is_usage_question(message))
        stats_write_usage_question(&again);
    else if (stats_read_usage(message, &usage) == ERR_NONE)
        stats_write_usage(&usage, &again);
    usage_fini(&usage);
    ensure(again.size == 0 || bytes_equal(buffer_bytes(&again), message));
    buffer_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(bytes_of(data, size));
    /* Also try the input as the body behind a valid header. Otherwise few mutations would get past
     * the check of the header's length field. */
    struct buffer message = { 0 };
    buffer_append_text(&message, "RCmb");
    put_number(&message, 16 + size, 4);
    put_number(&message, 0x00010000c5730000, 8);
    buffer_append(&message, bytes_of(data, size));
    check(buffer_bytes(&message));
    buffer_fini(&message);
    /* The shares of indexes are opaque in the message, and have a reader of their own. */
    struct buffer shares = { 0 };
    index_shares_read(bytes_of(data, size), 0, &shares);
    buffer_fini(&shares);
    return 0;
}
