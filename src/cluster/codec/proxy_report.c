/* The encoding of a report for the proxy, a light message. A reader ignores further bytes, so a
 * later release can add fields.
 *
 *   header | RCmb | length 4 | version 2 | 0 0 | c575 | 0 0 |
 *   body   | run 8 | count 8 | from 8 | to 8 | is last 1 | */
#include "cluster/codec/proxy_report.h"

#include "cluster/codec/cursor.h"

#define HEADER_SIZE 16
#define HEADER_TAIL 0x00010000c5750000 /* the bus header's bytes after the length */
#define BODY_SIZE   33

void proxy_report_write(const struct proxy_report *report, struct buffer *into)
{
    ensure(report->run != 0);
    buffer_append_text(into, "RCmb");
    put_number(into, HEADER_SIZE + BODY_SIZE, 4);
    put_number(into, HEADER_TAIL, 8);
    put_number(into, report->run, 8);
    put_number(into, report->elsewhere_count, 8);
    put_number(into, report->failover.from, 8);
    put_number(into, report->failover.to, 8);
    put_number(into, report->is_last, 1);
}

enum err proxy_report_read(struct bytes message, struct proxy_report *report)
{
    if (!bytes_starts_with(message, BYTES("RCmb"))) return ERR_MALFORMED;
    struct cursor cursor = { .left = bytes_from(message, 4) };
    if (take_number(&cursor, 4) != message.size) return ERR_MALFORMED;
    if (take_number(&cursor, 8) != HEADER_TAIL) return ERR_MALFORMED;
    report->run = take_number(&cursor, 8);
    report->elsewhere_count = take_number(&cursor, 8);
    report->failover.from = take_number(&cursor, 8);
    report->failover.to = take_number(&cursor, 8);
    report->is_last = take_bool(&cursor);
    return cursor.failed || report->run == 0 ? ERR_MALFORMED : ERR_NONE;
}
