/* Fuzzes cluster bus packets, as the event loop and the heartbeat responder read them. Every
 * decoded message survives a round trip. The responder answers only heartbeats, however the input
 * is split. */
#include "base/ensure.h"
#include "cluster/codec/wire.h"
#include "cluster/state/lease_grant.h"
#include "node/bus/heartbeat_links.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define NOW_MS 5000
#define TOKEN  77 /* identifies the primary's tenure in the heartbeats of the fuzz corpus */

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

struct tally {
    size_t heartbeats;
    size_t for_no_tenure;
    size_t for_token; /* heartbeats whose `tenure_token` is the constant TOKEN */
    size_t promises, tenure_grants;
};

static void count_heartbeat(const struct heartbeat *heartbeat, struct tally *tally)
{
    tally->heartbeats++;
    tally->for_no_tenure += !heartbeat->is_for_tenure;
    tally->for_token += heartbeat->tenure_token == TOKEN;
    tally->promises += heartbeat->promise_ms > 0;
    tally->tenure_grants += heartbeat->tenure_ms > 0;
}

static struct tally read_all(struct bytes input)
{
    struct tally tally = { 0 };
    while (input.size > 0) {
        struct cluster_message *message = NULL;
        size_t used;
        enum wire_result result = wire_decode(input, &message, &used);
        if (result == WIRE_MORE || result == WIRE_CLOSE) break;
        ensure(used > 0 && used <= input.size);
        input = bytes_from(input, used);
        if (result == WIRE_IGNORED) continue;
        check_written(message);
        if (message->type == MESSAGE_HEARTBEAT) count_heartbeat(&message->heartbeat, &tally);
        message_destroy(message);
    }
    return tally;
}

/* Answers the heartbeats in `input` as a voter would. The lease grants are for the tenure that
 * `token` identifies, or for classic mode if `token` is 0. */
static struct tally answer_all(struct bytes input, size_t piece_size, uint64_t token)
{
    struct lease_grant *grant = lease_grant_create();
    struct buffer unread = { 0 }, output = { 0 };
    lease_grant_set_tenure(grant, token);
    lease_grant_instruct(grant, 2000, NOW_MS);
    for (size_t at = 0; at < input.size; at += piece_size) {
        buffer_append(&unread, bytes_of(input.data + at, MIN(piece_size, input.size - at)));
        if (!heartbeat_link_serve(grant, &unread, NOW_MS, &output)) break;
        ensure(unread.size < WIRE_QUESTION_MAX);
    }
    struct tally answers = read_all(buffer_bytes(&output));
    size_t count = answers.promises + answers.tenure_grants;
    ensure(lease_grant_promised_until_ms(grant) == (count > 0 ? NOW_MS + 2000 : 0));
    buffer_fini(&unread);
    buffer_fini(&output);
    lease_grant_destroy(grant);
    return answers;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    struct tally asked = read_all(input);
    struct tally classic = answer_all(input, size, 0);
    ensure(classic.heartbeats <= asked.heartbeats);
    ensure(classic.promises == classic.for_no_tenure && classic.tenure_grants == 0);
    ensure(classic.heartbeats == answer_all(input, 1 + size % 31, 0).heartbeats);
    struct tally tenure = answer_all(input, 1 + size % 31, TOKEN);
    ensure(tenure.heartbeats == classic.heartbeats);
    ensure(tenure.promises == 0 && tenure.tenure_grants <= asked.for_token);
    return 0;
}
