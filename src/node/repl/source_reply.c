/* Parses the three kinds of reply that an outside server sends while the cluster takes over from it
 * (the cut-over). Nothing is allocated. */
#include "node/repl/source_reply.h"

#include "base/number.h"
#include "repl/backlog.h"
#include "resp/read.h"

static struct source_reply read_info(struct bytes info, size_t size)
{
    struct source_reply reply = {
        .type = SOURCE_REPLY_INFO,
        .size = size,
        .text = bytes_find_line(info, BYTES("master_replid:")),
        .is_primary = bytes_equal(bytes_find_line(info, BYTES("role:")), BYTES("master")),
    };
    bool has_offset =
        number_parse(bytes_find_line(info, BYTES("master_repl_offset:")), &reply.offset);
    if (reply.text.size == REPL_ID_SIZE && has_offset && reply.offset >= 0) return reply;
    return (struct source_reply){ .type = SOURCE_REPLY_INVALID };
}

struct source_reply source_reply_read(struct bytes input)
{
    struct resp_head head;
    enum resp_result result = resp_head_read(input, &head);
    if (result == RESP_MORE) return (struct source_reply){ .type = SOURCE_REPLY_MORE };
    if (result == RESP_BROKEN) return (struct source_reply){ .type = SOURCE_REPLY_INVALID };
    if (head.type == RESP_SIMPLE || head.type == RESP_ERROR)
        return (struct source_reply){
            .type = head.type == RESP_SIMPLE ? SOURCE_REPLY_OK : SOURCE_REPLY_ERROR,
            .size = head.consumed,
            .text = head.text,
        };
    if (head.type != RESP_BULK || head.number < 0)
        return (struct source_reply){ .type = SOURCE_REPLY_INVALID };
    size_t size = (size_t)head.number;
    if (size + 2 > input.size - head.consumed)
        return (struct source_reply){ .type = SOURCE_REPLY_MORE };
    return read_info(bytes_of(input.data + head.consumed, size), head.consumed + size + 2);
}
