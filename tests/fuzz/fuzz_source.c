/* Fuzzes two parsers for a cluster's source, the outside server that it replicates. The stored
 * description of the source must be unchanged after printing and parsing it again. A parsed reply
 * of the source must lie within the input. */
#include "base/ensure.h"
#include "node/repl/source_record.h"
#include "node/repl/source_reply.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_record(struct bytes input)
{
    struct source source, again;
    bool is_valid = source_parse(input, &source);
    ensure(is_valid == (source.port != 0));
    if (!is_valid) return;
    ensure(strpbrk(source.host, "\r\n ") == NULL);
    struct buffer text = { 0 };
    source_print(&source, &text);
    ensure(source_parse(buffer_bytes(&text), &again));
    ensure(source_equal(&source, &again));
    buffer_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    read_record(input);
    for (struct source_reply reply; (reply = source_reply_read(input)).size > 0;) {
        ensure(reply.size <= input.size);
        ensure(reply.text.data >= input.data);
        ensure(reply.text.data + reply.text.size <= input.data + reply.size);
        ensure(reply.type != SOURCE_REPLY_INFO || (reply.text.size == 40 && reply.offset >= 0));
        ensure(source_reply_read(bytes_of(input.data, reply.size - 1)).type == SOURCE_REPLY_MORE);
        input = bytes_from(input, reply.size);
    }
    return 0;
}
