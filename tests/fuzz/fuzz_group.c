/* Fuzzes the messages of the consensus group, with the requests and metadata deltas in them. The
 * input is metadata followed by messages, each with a two-byte length prefix. Whatever is decoded
 * must encode to the same bytes again, and the metadata must stay readable after any request. The
 * messages' checksums are added here, because a mutation would hardly ever match them. */
#include "base/crc32c.h"
#include "cluster/consensus/delta.h"
#include "cluster/consensus/group_messages.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct group {
    struct metadata *metadata;     /* owned; the cluster metadata, in decoded form */
    struct consensus_value *value; /* owned; `metadata` in encoded form */
};

static struct consensus_value *value_of(uint64_t version, struct bytes data)
{
    struct voter_config config = { .id = { 1, 1 }, .silence_ms = 1, .lease_ms = 1, .count = 1 };
    config.voters[0].store_id = 1;
    memset(config.voters[0].node.hex, '1', NODE_ID_SIZE);
    return consensus_value_create((struct stamp){ 1, version }, &config, data);
}

static void check_delta_between(const struct consensus_value *base,
                                const struct consensus_value *value)
{
    struct buffer delta = { 0 };
    struct consensus_value *read;
    delta_write(base, value, &delta);
    ensure(delta_read(base, buffer_bytes(&delta), &read) == ERR_NONE);
    ensure(consensus_value_equal(read, value));
    consensus_value_destroy(read);
    buffer_fini(&delta);
}

static void check_request(struct group *group, const struct metadata_request *request)
{
    struct request_context context = { .version = group->value->stamp.version + 1 };
    bool is_applied = request_apply(group->metadata, request, &context) == REQUEST_APPLIED;
    struct buffer data = { 0 };
    metadata_write(group->metadata, &data);
    ensure(is_applied != bytes_equal(buffer_bytes(&data), consensus_value_bytes(group->value)));
    if (is_applied) {
        metadata_destroy(group->metadata);
        ensure(metadata_read(buffer_bytes(&data), &group->metadata) == ERR_NONE);
        struct consensus_value *next = value_of(context.version, buffer_bytes(&data));
        check_delta_between(group->value, next);
        consensus_value_destroy(group->value);
        group->value = next;
    }
    buffer_fini(&data);
}

static void check_delta(const struct group *group, struct bytes delta)
{
    struct consensus_value *value;
    if (delta_read(group->value, delta, &value) == ERR_NONE) consensus_value_destroy(value);
    value = value_of(1, delta);
    check_delta_between(group->value, value);
    consensus_value_destroy(value);
}

static void check_message(struct group *group, struct bytes input)
{
    struct buffer bytes = { 0 };
    buffer_append(&bytes, input);
    put_number(&bytes, crc32c(0, input), 4);
    struct group_message message;
    if (group_message_read(buffer_bytes(&bytes), &message) == ERR_NONE) {
        struct buffer again = { 0 };
        group_message_write(&message, &again);
        ensure(bytes_equal(buffer_bytes(&again), buffer_bytes(&bytes)));
        buffer_fini(&again);
        if (message.type == GROUP_DELTA) check_delta(group, message.body);
        if (message.type == GROUP_REQUEST && group->metadata != NULL)
            check_request(group, &message.request);
    }
    buffer_fini(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor cursor = { .left = bytes_of(data, size) };
    struct group group = { 0 };
    while (cursor.left.size > 0) {
        size_t part_size = take_number(&cursor, 2);
        part_size = MIN(part_size, cursor.left.size);
        const char *at = take(&cursor, part_size);
        if (at == NULL) break;
        struct bytes part = bytes_of(at, part_size);
        if (group.value != NULL) {
            check_message(&group, part);
            continue;
        }
        group.value = value_of(1, part);
        if (metadata_read(part, &group.metadata) != ERR_NONE) group.metadata = NULL;
    }
    if (group.metadata != NULL) metadata_destroy(group.metadata);
    consensus_value_destroy(group.value);
    return 0;
}
