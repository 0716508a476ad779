/* The encoding of the two light messages for the proxy. A reader ignores further bytes, so a
 * later release can add fields.
 *
 *   header           | RCmb | length 4 | version 2 | 0 0 | type 2 | 0 0 |
 *   c575 report      | run 8 | count 8 | from 8 | to 8 | is last 1 |
 *                    | request 8 | released 8 | holder's run 8 | answered 8 | is granted 1 |
 *   c576 gap notice  | publisher 40 | run 8 | count 4 | receiver 40... | */
#include "cluster/codec/proxy_report.h"

#include "cluster/codec/cursor.h"

#define HEADER_SIZE 16
#define REPORT_SIZE 33
#define IDLE_SIZE   33
#define NOTICE_SIZE 52 /* body size of a missed-PUBLISH notice, without its receiver list */
/* The 8 bytes that follow the length field in the bus header of a proxy report, and of a
 * missed-PUBLISH notice. */
#define REPORT_TAIL 0x00010000c5750000
#define NOTICE_TAIL 0x00010000c5760000

static void put_header(struct buffer *into, uint64_t tail, size_t body_size)
{
    buffer_append_text(into, "RCmb");
    put_number(into, HEADER_SIZE + body_size, 4);
    put_number(into, tail, 8);
}

static bool find_body(struct bytes message, uint64_t tail, struct cursor *body)
{
    if (!bytes_starts_with(message, BYTES("RCmb"))) return false;
    *body = (struct cursor){ .left = bytes_from(message, 4) };
    return take_number(body, 4) == message.size && take_number(body, 8) == tail;
}

void proxy_report_write(const struct proxy_report *report, struct buffer *into)
{
    ensure(report->run != 0);
    put_header(into, REPORT_TAIL, REPORT_SIZE + IDLE_SIZE);
    put_number(into, report->run, 8);
    put_number(into, report->elsewhere_count, 8);
    put_number(into, report->failover.from, 8);
    put_number(into, report->failover.to, 8);
    put_number(into, report->is_last, 1);
    put_number(into, report->idle.request, 8);
    put_number(into, report->idle.released, 8);
    put_number(into, report->idle.holder_run, 8);
    put_number(into, report->idle.answered, 8);
    put_number(into, report->idle.is_granted, 1);
}

enum err proxy_report_read(struct bytes message, struct proxy_report *report)
{
    struct cursor cursor;
    if (!find_body(message, REPORT_TAIL, &cursor)) return ERR_MALFORMED;
    report->run = take_number(&cursor, 8);
    report->elsewhere_count = take_number(&cursor, 8);
    report->failover.from = take_number(&cursor, 8);
    report->failover.to = take_number(&cursor, 8);
    report->is_last = take_bool(&cursor);
    report->idle.request = take_number(&cursor, 8);
    report->idle.released = take_number(&cursor, 8);
    report->idle.holder_run = take_number(&cursor, 8);
    report->idle.answered = take_number(&cursor, 8);
    report->idle.is_granted = take_bool(&cursor);
    return cursor.failed || report->run == 0 ? ERR_MALFORMED : ERR_NONE;
}

void gap_notice_write(const struct gap_notice *notice, struct buffer *into)
{
    ensure(notice->run != 0);
    ensure(notice->receivers.size % NODE_ID_SIZE == 0);
    put_header(into, NOTICE_TAIL, NOTICE_SIZE + notice->receivers.size);
    put_id(into, &notice->publisher);
    put_number(into, notice->run, 8);
    put_number(into, notice->receivers.size / NODE_ID_SIZE, 4);
    buffer_append(into, notice->receivers);
}

enum err gap_notice_read(struct bytes message, struct gap_notice *notice)
{
    struct cursor cursor;
    if (!find_body(message, NOTICE_TAIL, &cursor)) return ERR_MALFORMED;
    take_id(&cursor, &notice->publisher);
    notice->run = take_number(&cursor, 8);
    uint64_t size = take_number(&cursor, 4) * NODE_ID_SIZE;
    if (cursor.failed || notice->run == 0 || size > cursor.left.size) return ERR_MALFORMED;
    notice->receivers = bytes_of(cursor.left.data, (size_t)size);
    return ERR_NONE;
}
