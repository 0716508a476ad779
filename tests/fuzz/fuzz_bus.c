/* Fuzzes cluster bus packets, as the event loop and the heartbeat responder read them. Every
 * decoded message survives a round trip. The responder answers only heartbeats, however the input
 * is split. */
#include "base/ensure.h"
#include "cluster/codec/wire.h"
#include "cluster/state/lease_grant.h"
#include "node/bus/heartbeat_links.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define NOW_MS 5000

static void check_written(const struct cluster_message *message)
{
    struct buffer bytes = { 0 };
    struct cluster_message *again = NULL;
    size_t used;
    wire_encode(message, &bytes);
    ensure(wire_decode(buffer_bytes(&bytes), &again, &used) == WIRE_MESSAGE);
    ensure(used == bytes.size);
    ensure(again->type == message->type);
    message_destroy(again);
    buffer_fini(&bytes);
}

/* Returns the number of heartbeats. */
static size_t read_all(struct bytes input)
{
    size_t heartbeats = 0;
    while (input.size > 0) {
        struct cluster_message *message = NULL;
        size_t used;
        enum wire_result result = wire_decode(input, &message, &used);
        if (result == WIRE_MORE || result == WIRE_CLOSE) break;
        ensure(used > 0 && used <= input.size);
        input = bytes_from(input, used);
        if (result == WIRE_IGNORED) continue;
        check_written(message);
        heartbeats += message->type == MESSAGE_HEARTBEAT;
        message_destroy(message);
    }
    return heartbeats;
}

static size_t count_answers(struct bytes input, size_t piece_size)
{
    struct lease_grant *grant = lease_grant_create();
    struct buffer unread = { 0 }, output = { 0 };
    lease_grant_instruct(grant, 2000, NOW_MS);
    for (size_t at = 0; at < input.size; at += piece_size) {
        buffer_append(&unread, bytes_of(input.data + at, MIN(piece_size, input.size - at)));
        if (!heartbeat_link_serve(grant, &unread, NOW_MS, &output)) break;
        ensure(unread.size < WIRE_QUESTION_MAX);
    }
    size_t count = read_all(buffer_bytes(&output));
    ensure(lease_grant_promised_until_ms(grant) == (count > 0 ? NOW_MS + 2000 : 0));
    buffer_fini(&unread);
    buffer_fini(&output);
    lease_grant_destroy(grant);
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    size_t answers = count_answers(input, size);
    ensure(answers <= read_all(input));
    ensure(answers == count_answers(input, 1 + size % 31));
    return 0;
}
