/* For each client that it relays, a node opens one connection to the primary's client port: a hop.
 *
 * The client's bytes are held back until the primary has accepted the hop, so a failed attempt can
 * safely be repeated while the client waits. Once forwarding has begun, nothing is sent twice. */
#include "node/relay/internal.h"

#include "node/auth/login.h"
#include "node/core/effects.h"
#include "node/relay/relay.h"

#define RETRY_MS        10
#define RETRY_DOUBLINGS 5

void hop_try_later(struct node *node, struct relayed *relayed, struct bytes why)
{
    bytes_to_text(bytes_of(why.data, MIN(why.size, sizeof(relayed->why) - 1)), relayed->why,
                  sizeof(relayed->why));
    relayed_drop_hop(node, relayed);
    relayed_move(node, relayed, RELAYED_WAITING);
    relayed->retry_ms = node->clock.now_ms + (RETRY_MS << MIN(relayed->attempts, RETRY_DOUBLINGS));
    relayed->attempts++;
}

static void give_up(struct node *node, struct relayed *relayed, const char *code,
                    struct bytes reason)
{
    node->traffic.relay_failures++;
    relayed_refuse(node, relayed, code, reason);
}

static uint16_t port_of(const struct cluster_peer_view *primary, bool is_tls)
{
    return is_tls ? primary->address.port_other : primary->address.port;
}

static struct link *connect_to(struct node *node, struct relayed *relayed,
                               const struct cluster_peer_view *primary, bool is_tls)
{
    uint16_t port = port_of(primary, is_tls);
    struct link *link =
        node_link_connect(node, CONNECTION_RELAY, primary->address.ip, port, is_tls);
    link->relayed = relayed;
    return link;
}

void hop_open(struct node *node, struct relayed *relayed, const struct cluster_peer_view *primary)
{
    const struct config *config = node->config;
    bool is_tls = relayed->client->names.is_tls || config->tls_replication || config->tls_cluster;
    if (port_of(primary, is_tls) == 0) {
        give_up(node, relayed, "ERR ",
                is_tls ? BYTES("The primary has no tls-port") : BYTES("The primary needs TLS"));
    } else if (relayed->users.size > RELAY_USERS_MAX) {
        give_up(node, relayed, "ERR ", BYTES("The certificate's names are too long to be relayed"));
    } else if (clients_exceed_limit(node, 1)) {
        node->traffic.connections_rejected++;
        give_up(node, relayed, "ERR ", BYTES("max number of clients reached"));
    } else {
        relayed_move(node, relayed, RELAYED_CONNECTING);
        relayed->primary = primary->id;
        relayed->hop = connect_to(node, relayed, primary, is_tls);
    }
}

void hop_probe(struct node *node, struct relayed *relayed, const struct cluster_peer_view *primary)
{
    ensure(relayed->probe == NULL && relayed->hop->is_held);
    relayed->probe = connect_to(node, relayed, primary, relayed->hop->names.is_tls);
    node->relay->probe_count++;
}

static void hop_connected(struct node *node, struct link *hop)
{
    ensure(hop->names.is_tls || !hop->relayed->client->names.is_tls);
    hop->is_up = true;
    output_append(&hop->output, RELAY_HELLO);
    node_link_wants_send(node, hop);
}

void relay_introduce(struct node *node, struct link *hop, struct bytes challenge,
                     struct relay_introduction *introduction, const struct auth *key)
{
    memcpy(introduction->challenge, challenge.data, RELAY_CHALLENGE_SIZE);
    struct buffer bytes = { 0 };
    introduction_write(introduction, key, &bytes);
    output_append(&hop->output, buffer_bytes(&bytes));
    buffer_fini(&bytes);
    node_link_wants_send(node, hop);
    buffer_clear(&hop->input);
}

static void introduce(struct node *node, struct relayed *relayed, struct bytes challenge)
{
    const struct auth *key = login_find_key(node, &relayed->primary, &node->relay->asked_ms);
    if (key == NULL) {
        hop_try_later(node, relayed, BYTES("the cluster bus link to the primary was lost"));
        return;
    }
    const struct link *client = relayed->client;
    struct relay_introduction introduction = {
        .names = client->names,
        .user_field = relayed->user_field,
        .users = buffer_bytes(&relayed->users),
    };
    memcpy(relayed->challenge, challenge.data, RELAY_CHALLENGE_SIZE);
    relay_introduce(node, relayed->hop, challenge, &introduction, key);
    relayed_move(node, relayed, RELAYED_INTRODUCED);
}

/* Starts relaying once the primary has accepted the relay's connection. `replies` are bytes for the
 * client that arrived together with the acceptance. */
static void begin_passing(struct node *node, struct relayed *relayed, struct bytes replies)
{
    struct link *hop = relayed->hop;
    relayed_move(node, relayed, RELAYED_OPEN);
    silence_end(node->relay);
    node->traffic.relay_connections++;
    relayed_pass(node, relayed, relayed->client, replies);
    relayed_pass(node, relayed, hop, buffer_bytes(&relayed->early));
    buffer_fini(&hop->input);
    buffer_fini(&relayed->early);
    buffer_fini(&relayed->users);
    if (relayed->has_ended) node_add_effect(node, NODE_END_OUTPUT)->connection = hop->number;
}

static void take_answer(struct node *node, struct relayed *relayed)
{
    struct bytes input = buffer_bytes(&relayed->hop->input), text = BYTES_EMPTY;
    switch (relay_handshake_read(input, relayed->state == RELAYED_INTRODUCED, &text)) {
    case HANDSHAKE_INCOMPLETE: break;
    case HANDSHAKE_CHALLENGED: introduce(node, relayed, text); break;
    case HANDSHAKE_ACCEPTED:
        begin_passing(node, relayed, bytes_from(input, RELAY_ACCEPTED.size));
        break;
    case HANDSHAKE_TRY_AGAIN: hop_try_later(node, relayed, text); break;
    case HANDSHAKE_REFUSED: give_up(node, relayed, "", text); break;
    case HANDSHAKE_UNEXPECTED:
        hop_try_later(node, relayed, BYTES("the primary does not accept relayed clients"));
    }
}

/* Handles the primary's answer to a probe, which asks whether the primary still serves a relayed
 * connection. Only the answer RELAY_CLOSED ends that connection. After any other answer the probe
 * is repeated later. */
static void probe_received(struct node *node, struct relayed *relayed, struct bytes bytes)
{
    struct link *probe = relayed->probe;
    buffer_append(&probe->input, bytes);
    struct bytes input = buffer_bytes(&probe->input);
    struct relay_answer answer;
    enum relay_read result = relay_answer_read(input, &answer);
    if (result == RELAY_READ_MORE) return;
    if (bytes_equal(input, RELAY_CLOSED) && relayed->client->output.size == relayed->unsent) {
        relayed_abort(node, relayed);
    } else if (result == RELAY_READ_DONE && !answer.is_error &&
               answer.text.size == RELAY_CHALLENGE_SIZE) {
        buffer_clear(&probe->input);
        output_append(&probe->output, RELAY_QUESTION);
        output_append(&probe->output, bytes_of(relayed->challenge, RELAY_CHALLENGE_SIZE));
        node_link_wants_send(node, probe);
    } else {
        relayed_drop_probe(node, relayed);
    }
}

static void hop_received(struct node *node, struct link *hop, struct bytes bytes)
{
    struct relayed *relayed = hop->relayed;
    if (hop == relayed->probe) {
        probe_received(node, relayed, bytes);
        return;
    }
    if (relayed->state == RELAYED_OPEN || relayed->state == RELAYED_DRAINING) {
        relayed->since_ms = node->clock.now_ms;
        silence_end(node->relay);
        relayed_pass(node, relayed, relayed->client, bytes);
        return;
    }
    ensure(relayed->state == RELAYED_CONNECTING || relayed->state == RELAYED_INTRODUCED);
    buffer_append(&hop->input, bytes);
    take_answer(node, relayed);
}

static void hop_closed(struct node *node, struct link *hop, enum close_cause cause)
{
    struct relayed *relayed = hop->relayed;
    hop->is_gone = true;
    if (hop == relayed->probe)
        relayed_drop_probe(node, relayed);
    else if (relayed->state != RELAYED_CONNECTING && relayed->state != RELAYED_INTRODUCED)
        relayed_lose(node, hop);
    else
        hop_try_later(node, relayed,
                      hop->is_up ? BYTES("the primary has closed the relay's connection")
                                 : BYTES("the relay cannot connect to the primary"));
}

static const struct connection_handler hop_connections = {
    .kind = CONNECTION_RELAY,
    .connected = hop_connected,
    .received = hop_received,
    .closed = hop_closed,
};

const struct service relay_hop_service = {
    .name = "relay_hop",
    .connections = &hop_connections,
};
