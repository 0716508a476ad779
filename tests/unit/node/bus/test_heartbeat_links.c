/* Tests the code that answers heartbeats, without a whole node: with malformed input, and with a
 * cluster core that votes while the answering thread grants leases. */
#include "cluster/codec/wire.h"
#include "lib/unit.h"
#include "node/bus/heartbeat_links.h"
#include <pthread.h>
#include <stdatomic.h>

static void write_question(struct buffer *into)
{
    struct cluster_message *question =
        message_create_heartbeat((struct heartbeat){ .asked_ms = 77 });
    wire_encode(question, into);
    message_destroy(question);
}

TEST_LOOP(a_heartbeat_in_two_pieces_is_answered_with_its_own_time, 1, WIRE_QUESTION_SIZE)
{
    struct lease_grant *grant = lease_grant_create();
    struct buffer whole = { 0 }, input = { 0 }, output = { 0 };
    lease_grant_instruct(grant, 2000, 1000);
    write_question(&whole);
    buffer_append(&input, bytes_of(whole.data, (size_t)_i));
    ck_assert(heartbeat_link_serve(grant, &input, 5000, &output) && output.size == 0);
    buffer_append(&input, bytes_from(buffer_bytes(&whole), (size_t)_i));
    ck_assert(heartbeat_link_serve(grant, &input, 5000, &output) && input.size == 0);

    struct cluster_message *answer;
    size_t used;
    ck_assert_int_eq(wire_decode(buffer_bytes(&output), &answer, &used), WIRE_MESSAGE);
    ck_assert_int_eq(answer->heartbeat.asked_ms, 77);
    ck_assert_int_eq(answer->heartbeat.promise_ms, 2000);
    ck_assert_int_eq(answer->heartbeat.busy_ms, 4000);

    /* A shorter lease time from now on must not shorten the lease that is already granted. */
    lease_grant_instruct(grant, 100, 5000);
    ck_assert(heartbeat_link_serve(grant, &whole, 5001, &output));
    ck_assert_int_eq(lease_grant_stop_promising(grant), 7000);
    message_destroy(answer);
    buffer_fini(&whole);
    buffer_fini(&input);
    buffer_fini(&output);
    lease_grant_destroy(grant);
}

TEST(a_heartbeat_with_any_byte_changed_is_answered_or_ends_the_link)
{
    struct lease_grant *grant = lease_grant_create();
    lease_grant_instruct(grant, 2000, 1000);
    for (int change = 0; change < WIRE_QUESTION_SIZE * 256; change++) {
        struct buffer input = { 0 }, output = { 0 };
        write_question(&input);
        input.data[change / 256] = (char)change;
        bool stays = heartbeat_link_serve(grant, &input, 1000, &output);
        /* If the changed length field is larger, but at most that of an extended heartbeat, the
         * link waits for the rest of the message. */
        bool is_half = input.size > 7 && input.data[7] > WIRE_QUESTION_SIZE &&
                       input.data[7] <= WIRE_QUESTION_MAX;
        ck_assert(stays == (output.size > 0 || is_half));
        buffer_fini(&input);
        buffer_fini(&output);
    }
    lease_grant_destroy(grant);
}

struct race {
    struct lease_grant *grant;
    _Atomic time_ms given_until_ms;
    atomic_bool is_over;
};

static void *keep_answering(void *context)
{
    struct race *race = context;
    const struct cluster_message question = { .type = MESSAGE_HEARTBEAT };
    for (time_ms now_ms = 1; now_ms < 500000; now_ms++) {
        struct cluster_message *answer = lease_grant_answer(race->grant, &question, now_ms);
        if (answer->heartbeat.promise_ms > 0)
            race->given_until_ms = now_ms + answer->heartbeat.promise_ms;
        message_destroy(answer);
    }
    race->is_over = true;
    return NULL;
}

TEST(no_lease_grant_is_sent_that_the_core_has_not_seen)
{
    struct race race = { .grant = lease_grant_create() };
    pthread_t thread;
    lease_grant_instruct(race.grant, 10, INT32_MAX);
    ck_assert_int_eq(pthread_create(&thread, NULL, keep_answering, &race), 0);
    unsigned unseen = 0;
    while (!race.is_over) {
        lease_grant_instruct(race.grant, 10, INT32_MAX);
        time_ms seen_ms = lease_grant_stop_promising(race.grant);
        for (int look = 0; look < 200; look++) unseen += race.given_until_ms > seen_ms;
    }
    pthread_join(thread, NULL);
    ck_assert_uint_eq(unseen, 0);
    lease_grant_destroy(race.grant);
}
