/* Outbound connections, to an IP address or to a host name.
 *
 * The node requests a connection and gets one result. A host name is resolved again for each
 * request, since its addresses may change, and they are tried in order until one accepts. The host
 * of a frozen process accepts too, so addresses that have been silent before come last.
 * connections.c calls this file and owns the table of connections. */
#include "server/internal.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "os/socket.h"

#define WARN_PERIOD_MS 10000
/* An address counts as silent if its connection ends after this long without a byte. That is less
 * than the three seconds in which a host must accept, and than any timeout of these links. */
#define SILENT_MS 2500

struct dialing {
    struct resolved resolved;
    size_t next;
    uint16_t port;
    /* Some address of the host failed other than by refusing the connection. The whole attempt is
     * then reported as unreachable, and not as refused. */
    bool was_unreachable;
    bool is_made;     /* the address before `next` has accepted */
    time_ms heard_ms; /* when that address was dialled, or last sent a byte; 0: none is in use */
};

static bool is_same_address(const struct socket_address *address, const char *ip, uint16_t port)
{
    return address->port == port && strcmp(address->ip, ip) == 0;
}

/* Ends the use of an address. Only the links to a primary and to another site have regular traffic,
 * so the silence of any other says nothing. */
static void leave_address(struct server *server, const struct connection *connection)
{
    struct dialing *dialing = connection->dialing;
    bool has_traffic =
        connection->kind == CONNECTION_PRIMARY || connection->kind == CONNECTION_SITE;
    bool is_silent =
        dialing->heard_ms != 0 && server->clock.now_ms - dialing->heard_ms >= SILENT_MS;
    dialing->heard_ms = 0;
    if (!has_traffic || !is_silent) return;
    ensure(dialing->next > 0);
    const char *ip = dialing->resolved.addresses[dialing->next - 1];
    struct socket_address *silent = server->silent_addresses;
    size_t last = COUNT_OF(server->silent_addresses) - 1, at = last;
    while (at > 0 && !is_same_address(&silent[at], ip, dialing->port)) at--;
    memmove(silent + at, silent + at + 1, (last - at) * sizeof(*silent));
    silent[last] = (struct socket_address){ .port = dialing->port };
    bytes_to_text(bytes_text(ip), silent[last].ip, sizeof(silent[last].ip));
}

/* The address that was silent most recently becomes the very last. */
static void put_silent_last(const struct server *server, struct dialing *dialing)
{
    char (*ips)[RESOLVE_IP_SIZE] = dialing->resolved.addresses;
    size_t count = dialing->resolved.count;
    for (size_t i = 0; i < COUNT_OF(server->silent_addresses); i++) {
        const struct socket_address *silent = &server->silent_addresses[i];
        size_t at = 0;
        while (at < count && !is_same_address(silent, ips[at], dialing->port)) at++;
        if (at == count) continue;
        memmove(ips + at, ips + at + 1, (count - at - 1) * sizeof(*ips));
        bytes_to_text(bytes_text(silent->ip), ips[count - 1], sizeof(*ips));
    }
}

void dialing_note_answer(struct server *server, struct dialing *dialing)
{
    ensure(dialing->next > 0);
    dialing->is_made = true;
    dialing->heard_ms = server->clock.now_ms;
}

void dialing_end(struct server *server, struct connection *connection)
{
    if (connection->dialing == NULL) return;
    leave_address(server, connection);
    resolved_fini(&connection->dialing->resolved);
    memory_free(connection->dialing);
    connection->dialing = NULL;
}

/* Returns the source address for an outgoing connection, or NULL to let the kernel choose. Peers
 * assume that this node listens on the address that it connects from. On loopback the kernel always
 * chooses 127.0.0.1, so a node bound to another loopback address must connect from that address. */
static const char *default_source(const struct config *config, const struct socket_address *to)
{
    if (!config->cluster_enabled || config->bind.count == 0) return NULL;
    const char *own = config->bind.items[0] + (config->bind.items[0][0] == '-');
    bool are_on_loopback = strncmp(own, "127.", 4) == 0 && strncmp(to->ip, "127.", 4) == 0;
    return are_on_loopback && strcmp(own, "127.0.0.1") != 0 ? own : NULL;
}

/* If bind-source-addr is unusable, connects from any address instead of isolating the node. The
 * warning is logged once, until the address works again. */
enum err dial(struct server *server, const struct socket_address *address, connection_number number,
              loop_handle *handle)
{
    const struct config *config = node_config(server->node);
    const char *source = config->bind_source_addr;
    if (source[0] == 0)
        return loop_connect(server->loop, address, default_source(config, address), number, handle);
    enum err err = loop_connect(server->loop, address, source, number, handle);
    if (!err) {
        server->misses_source = false;
        return err;
    }
    err = loop_connect(server->loop, address, NULL, number, handle);
    if (err || server->misses_source) return err;
    server->misses_source = true;
    log_warning("Can't connect to %s:%u from bind-source-addr %s: connecting from any address",
                address->ip, address->port, source);
    return err;
}

/* Starts to connect to the next usable address. Returns false if none is left. */
static bool dial_next(struct server *server, struct connection *connection)
{
    struct dialing *dialing = connection->dialing;
    while (dialing->next < dialing->resolved.count) {
        const char *ip = dialing->resolved.addresses[dialing->next++];
        struct socket_address address = {
            .port = dialing->port,
            .is_one_of_many = dialing->next < dialing->resolved.count,
        };
        bytes_to_text(bytes_text(ip), address.ip, sizeof(address.ip));
        enum err err = dial(server, &address, connection->number, &connection->handle);
        dialing->heard_ms = err ? 0 : server->clock.now_ms;
        if (!err) return true;
        connection->handle = LOOP_HANDLE_NONE;
        dialing->was_unreachable |= err != ERR_REFUSED;
    }
    return false;
}

void dialing_begin(struct server *server, struct connection *connection, const char *host,
                   uint16_t port)
{
    connection->dialing = memory_alloc_zero(sizeof(*connection->dialing));
    connection->dialing->port = port;
    resolver_ask(server->resolver, connection->number, host);
}

void resolved_say_unknown(struct server *server, const struct resolved *resolved)
{
    /* Some callers retry many times a second, so repeated warnings are rate-limited. */
    bool is_same = strcmp(server->unknown_host, resolved->host) == 0;
    if (is_same && server->clock.now_ms - server->unknown_said_ms < WARN_PERIOD_MS) return;
    memcpy(server->unknown_host, resolved->host, sizeof(server->unknown_host));
    server->unknown_said_ms = server->clock.now_ms;
    log_warning("Unable to resolve %s: %s", resolved->host, resolved->why);
}

bool dialing_goes_on(struct server *server, struct connection *connection, enum err *cause)
{
    struct dialing *dialing = connection->dialing;
    if (dialing == NULL || dialing->is_made) return false;
    leave_address(server, connection);
    dialing->was_unreachable |= *cause != ERR_REFUSED;
    if (dial_next(server, connection)) return true;
    if (dialing->was_unreachable) *cause = ERR_UNREACHABLE;
    return false;
}

bool dialing_resolved(struct server *server, struct connection *connection,
                      struct resolved *resolved, enum err *cause)
{
    struct dialing *dialing = connection->dialing;
    ensure(dialing->resolved.addresses == NULL);
    dialing->resolved = *resolved;
    put_silent_last(server, dialing);
    dialing->was_unreachable = resolved->count == 0;
    if (resolved->count == 0) resolved_say_unknown(server, resolved);
    *cause = ERR_REFUSED;
    return dialing_goes_on(server, connection, cause);
}
