/* Keeps the pages of a query on the same copies. Those may rank a little differently, so that a row
 * could be on two pages, or on none.
 *
 * A client's link has the copies of its last queries, each under a hash of the query without the
 * options that change from page to page. The records follow each other, the newest last. */
#include "base/digest.h"
#include "base/number.h"
#include "node/core/state.h"
#include "node/search/query.h"

#define RECORDS_MAX 8

struct record_head {
    uint64_t hash, size; /* of the copies that follow */
};

static struct buffer *records_of(const struct call *call)
{
    struct link *link = call->session->host;
    return link != NULL ? &link->query_copies : NULL;
}

static uint64_t hash_query(const struct call *call, bool *is_later_page)
{
    uint64_t hash = crc64((uint64_t)call->session->db, bytes_text(call->command->name));
    for (uint32_t i = 1; i < call->argc; i++) {
        int64_t offset;
        if (i > 2 && i + 2 < call->argc && call_arg_is(call, i, "limit") &&
            number_parse(call_arg(call, i + 1), &offset)) {
            *is_later_page |= offset > 0;
            i += 2;
        } else if (i > 2 && (call_arg_is(call, i, "max") || call_arg_is(call, i, "timeout"))) {
            i++;
        } else {
            hash = crc64(hash, call_arg(call, i));
        }
    }
    return hash;
}

static struct record_head head_at(const struct buffer *records, size_t at)
{
    struct record_head head;
    memcpy(&head, records->data + at, sizeof(head));
    return head;
}

uint64_t paging_recall(const struct call *call, struct buffer *copies)
{
    bool is_later_page = false;
    uint64_t hash = hash_query(call, &is_later_page);
    const struct buffer *records = records_of(call);
    for (size_t at = 0; is_later_page && records != NULL && at < records->size;) {
        struct record_head head = head_at(records, at);
        at += sizeof(head) + head.size;
        if (head.hash == hash)
            buffer_append(copies, bytes_of(records->data + at - head.size, head.size));
    }
    return hash;
}

void paging_remember(const struct call *call, uint64_t hash, struct bytes copies)
{
    struct buffer *records = records_of(call);
    if (records == NULL || copies.size == 0) return;
    size_t kept_size = 0, count = 0;
    for (size_t at = 0, size; at < records->size; at += size) {
        struct record_head head = head_at(records, at);
        size = sizeof(head) + head.size;
        if (head.hash == hash) continue;
        memmove(records->data + kept_size, records->data + at, size);
        kept_size += size;
        count++;
    }
    records->size = kept_size;
    if (count == RECORDS_MAX)
        buffer_consume(records, sizeof(struct record_head) + head_at(records, 0).size);
    struct record_head head = { hash, copies.size };
    buffer_append(records, bytes_of(&head, sizeof(head)));
    buffer_append(records, copies);
}
