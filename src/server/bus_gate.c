/* Decides which cluster bus links use TLS while a cluster switches to TLS one node at a time.
 *
 * The bus has one port, and a node with tls-cluster refuses plaintext on it. In Valkey, the first
 * node that switches is therefore isolated. In Eir, a node that has certificates but no tls-cluster
 * yet supports both: it recognizes TLS by the first byte of an incoming link, and reconnects with
 * TLS when a peer answers a plaintext link with a TLS alert. There is no fallback from TLS to
 * plaintext. */
#include "base/digest.h"
#include "base/log.h"
#include "server/internal.h"

/* A peer is remembered as requiring TLS for this long, which is more than a reconnect takes. */
#define REQUIRES_TLS_MS 10000
/* While the bus switches to TLS, plaintext links are closed in batches. A batch gets at most this
 * long to reconnect with TLS before the next is closed, so that a hung peer cannot stop the
 * switch. */
#define REPLACEMENT_MS 2000

struct tls_only_peer {
    uint32_t peer;
    time_ms until_ms;
};

/* Hashes a peer's address, to look it up among the peers that accept only TLS. A collision is
 * harmless: it only encrypts a link that did not need it. */
uint32_t bus_gate_peer(const char *host, uint16_t port)
{
    return (uint32_t)crc64(port, bytes_text(host));
}

bool bus_gate_requires_tls(struct server *server, uint32_t peer)
{
    /* The peers that accept only TLS, ordered by when their entries expire. */
    struct buffer *list = &server->encryption.tls_only_peers;
    const struct tls_only_peer *items = (const struct tls_only_peer *)list->data;
    size_t ended = 0;
    bool is_found = false;
    for (size_t i = 0; i < list->size / sizeof(*items); i++) {
        if (items[i].until_ms <= server->clock.now_ms)
            ended++;
        else if (items[i].peer == peer)
            is_found = true;
    }
    if (ended > 0) buffer_consume(list, ended * sizeof(*items));
    return is_found && server->encryption.keyring.setup != NULL;
}

enum bus_verdict bus_gate_judge(struct server *server, struct connection *connection, char first)
{
    if (server->encryption.keyring.setup == NULL) return BUS_PLAIN;
    if (connection->is_ours) {
        if (first != TLS_ALERT) return BUS_PLAIN;
        struct tls_only_peer item = { connection->peer, server->clock.now_ms + REQUIRES_TLS_MS };
        buffer_append(&server->encryption.tls_only_peers, bytes_of(&item, sizeof(item)));
        return BUS_REFUSED;
    }
    if (first == TLS_HANDSHAKE) return BUS_ENCRYPTED;
    if (!node_config(server->node)->tls_cluster) return BUS_PLAIN;
    /* This is the fatal TLS alert unexpected_message (RFC 8446, section 6). */
    static const char alert[] = { TLS_ALERT, 3, 3, 0, 2, 2, 10 };
    loop_send_last(server->loop, connection->handle, bytes_of(alert, sizeof(alert)));
    log_verbose("Refused a cluster bus connection without TLS. Set tls-cluster yes on every node");
    return BUS_REFUSED;
}

static bool awaits_replacements(const struct server *server)
{
    if (server->clock.now_ms - server->encryption.plain_ended_ms >= REPLACEMENT_MS) return false;
    for (size_t place = 0; place < server->connection_capacity; place++) {
        const struct connection *connection = &server->connections[place];
        if (connection->number == 0 || connection->kind != CONNECTION_BUS) continue;
        if (secure_is_in_handshake(connection)) return true;
    }
    return false;
}

/* Closes plaintext links a few at a time, and the next ones when those are replaced. A primary that
 * lost its links to most voters at once would lose its lease. */
void bus_gate_end_plain(struct server *server)
{
    if (!node_config(server->node)->tls_cluster || !server->may_have_plain_bus) return;
    if (awaits_replacements(server)) return;
    server->encryption.plain_ended_ms = server->clock.now_ms;
    size_t count = 0;
    for (size_t place = 0; place < server->connection_capacity; place++) {
        const struct connection *connection = &server->connections[place];
        if (connection->number == 0 || connection->kind != CONNECTION_BUS) continue;
        if (connection->secure != NULL || (connection->is_unjudged && !connection->is_ours))
            continue;
        if (count++ % 16 == 0) number_list_add(&server->encryption.ending, connection->number);
    }
    server->may_have_plain_bus = count > 0;
}
