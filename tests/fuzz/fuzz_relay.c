/* Fuzzes the relay: its parsers, and then two whole nodes that are wired together in memory.
 *
 * For the nodes the input is a script. It opens connections to primary-port and to the client port,
 * sends bytes, ends and breaks connections, damages what passes on a hop, and lets time pass. It
 * knows neither the password nor a key. So no client may be logged in, a relayed session has its
 * client's real address, and nothing is left when all clients have gone. */
#include "node/relay/protocol.h"
#include "node/relay/relay.h"
#include "two_nodes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define STEPS_MAX 48
#define PASSWORD  "Tq7xk2VbN9rLw4Zs"

/* ---- the parsers --------------------------------------------------------------------------- */

static void check_parsers(struct bytes input)
{
    struct relay_answer answer;
    enum relay_read result = relay_answer_read(input, &answer);
    ensure(result != RELAY_READ_MORE || input.size < RELAY_ANSWER_MAX);
    if (result == RELAY_READ_DONE) {
        ensure(answer.size <= input.size && answer.size == answer.text.size + 3);
        ensure(bytes_index_of(answer.text, '\r') < 0 && bytes_index_of(answer.text, '\n') < 0);
        ensure(relay_answer_read(bytes_of(input.data, answer.size - 1), &answer) ==
               RELAY_READ_MORE);
    }
    connection_number number = 0;
    if (relay_question_read(input, &number) == RELAY_READ_DONE) {
        char challenge[RELAY_CHALLENGE_SIZE + 1];
        relay_challenge_print(number, challenge);
        ensure(bytes_equal(bytes_from(input, RELAY_QUESTION.size), bytes_text(challenge)));
    }
    struct relay_introduction first, second;
    result = introduction_read(input, &first);
    ensure(result != RELAY_READ_MORE || input.size < RELAY_INTRODUCTION_MAX);
    if (result != RELAY_READ_DONE) return;
    struct buffer bytes = { 0 };
    introduction_write(&first, &(struct auth){ .kind = first.kind, .is_proved = true }, &bytes);
    ensure(introduction_read(buffer_bytes(&bytes), &second) == RELAY_READ_DONE);
    ensure(strcmp(first.names.remote_ip, second.names.remote_ip) == 0);
    ensure(first.names.remote_port == second.names.remote_port);
    ensure(first.names.has_certificate == second.names.has_certificate);
    ensure(bytes_equal(first.users, second.users));
    buffer_fini(&bytes);
}

/* ---- the nodes ----------------------------------------------------------------------------- */

static uint64_t served; /* how often check_node has seen the session of a relayed client */

static void check_node(const struct node *node)
{
    struct session *session = NULL;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        const struct link *link = session->host;
        if (!link->wants_primary) continue;
        ensure(node == world.shells[0].node && !session->is_authenticated);
        ensure(!(session->flags & (SESSION_MEMBER | SESSION_REPLICATES)));
        ensure(strcmp(session->address, CLIENT_IP ":40000") == 0);
        served += session->is_relayed;
    }
}

static void start_world(void)
{
    start_nodes("cluster-client-mode standalone\nrequirepass " PASSWORD);
    open_client(0, 0, CONNECTION_CLIENT);
    buffer_append_text(&world.clients[0]->inbox,
                       "AUTH " PASSWORD "\r\nCLUSTER ADDSLOTSRANGE 0 16383\r\n"
                       "CLUSTER MEET 127.0.0.1 7001\r\n");
    pass(200, 50);
    open_client(0, 1, CONNECTION_RELAYED);
    pass(20, 10);
    ensure(served > 0); /* without a working relay, the fuzzer's inputs would test little */
    close_clients();
}

/* ---- the script ---------------------------------------------------------------------------- */

enum step { OPEN, SEND, SEND_HELLO, END, BREAK, INJECT, FLIP, BREAK_HOP, TURN, WAIT, STEP_COUNT };

/* Runs one step of the fuzzer's script. Returns how many bytes of `rest` it has used. */
static size_t run_step(enum step step, uint8_t value, struct bytes rest)
{
    struct end *client = world.clients[value % CLIENTS], *hop = find_hop(value % CLIENTS);
    unsigned number = value / CLIENTS;
    struct bytes bytes = bytes_of(rest.data, MIN(rest.size, (size_t)number * 3));
    if (step == OPEN)
        open_client(value % CLIENTS, number & 1,
                    number & 2 ? CONNECTION_CLIENT : CONNECTION_RELAYED);
    if (step == TURN) pass(1 + number % 8, 1);
    if (step == WAIT) pass(2, (time_ms)number * 100);
    if (client != NULL && !client->is_ending) {
        if (step == SEND) buffer_append(&client->inbox, bytes);
        if (step == SEND_HELLO) buffer_append(&client->inbox, RELAY_HELLO);
        if (step == END) client->is_ending = true;
    }
    if (client != NULL && step == BREAK) client->is_closing = true;
    if (hop != NULL) {
        if (step == INJECT) buffer_append(&hop->inbox, bytes);
        if (step == FLIP && hop->inbox.size > 0) hop->inbox.data[number * 3 % hop->inbox.size] ^= 1;
        if (step == BREAK_HOP) hop->is_closing = true;
    }
    return step == SEND || step == INJECT ? bytes.size : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_parsers(bytes_of(data, size));
    if (world.shells[0].node == NULL) start_world();
    size_t at = 0;
    for (int i = 0; i < STEPS_MAX && at + 2 <= size; i++) {
        struct bytes rest = bytes_of(data + at + 2, size - at - 2);
        at += 2 + run_step((enum step)(data[at] % STEP_COUNT), data[at + 1], rest);
    }
    close_clients();
    for (int side = 0; side < 2; side++) {
        struct relay_view view = relay_look(world.shells[side].node);
        ensure(view.relayed_count == 0 && view.waiting_count == 0);
        ensure(world.shells[side].node->links.relay_count == 0 &&
               world.shells[side].node->clients.count == 0);
    }
    return 0;
}
