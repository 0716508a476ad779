/* Listeners: the addresses and ports on which clients and peers are accepted. */
#include "server/internal.h"

#include "base/digest.h"
#include "base/log.h"
#include "os/append.h"
#include "os/connect.h"
#include "os/directory.h"
#include "os/environment.h"
#include "os/owner.h"
#include "os/process.h"
#include "os/socket.h"

#define REOPEN_PERIOD_MS 1000

/* "*" is every IPv4 address, "::*" every IPv6 one, a name the address it stands for; a leading '-'
 * forgives an address that the machine does not have. */
static enum err address_of(const char *word, uint16_t port, struct socket_address *address)
{
    if (word[0] == '-') word++;
    *address = (struct socket_address){ .port = port };
    if (strcmp(word, "*") == 0) word = "0.0.0.0";
    if (strcmp(word, "::*") == 0) word = "::";
    /* Numbers are what they are; only names are looked up, which may take its time. */
    return connect_resolve(word, address->ip, sizeof(address->ip));
}

/* As the system says it: operators look for these words. */
static const char *reason_text(enum err err)
{
    switch (err) {
    case ERR_EXISTS: return "Address already in use";
    case ERR_UNREACHABLE: return "Cannot assign requested address";
    case ERR_PERMISSION: return "Permission denied";
    case ERR_NOT_FOUND: return "No such file or directory";
    case ERR_UNSUPPORTED: return "Address family not supported by protocol";
    default: return err_text(err);
    }
}

/* 0: nobody listens for that. */
static int64_t port_of(const struct config *config, enum purpose purpose)
{
    if (purpose == FOR_BUS) return config->cluster_enabled ? config_bus_port(config) : 0;
    if (purpose == FOR_FORMER_BUS) return config_other_bus_port(config);
    if (purpose == FOR_PRIMARY) return config->standalone.primary_port;
    if (purpose == FOR_PROXY) return config->standalone.proxy_port;
    if (purpose == FOR_SENTINEL) return config->standalone.sentinel_port;
    return purpose == FOR_TLS ? config->tls_port : config->port;
}

static uint64_t wish_of(const struct config *config, enum purpose purpose)
{
    if (purpose == FOR_UNIX) return 0; /* its options cannot be changed */
    uint64_t wish = (uint64_t)port_of(config, purpose) << 32;
    for (size_t i = 0; i < config->bind.count; i++)
        wish = crc64(crc64(wish, BYTES("bind to ")), bytes_text(config->bind.items[i]));
    return wish;
}

static bool is_for_bus(enum purpose purpose)
{
    return purpose == FOR_BUS || purpose == FOR_FORMER_BUS;
}

static const uint64_t tags[] = { [FOR_CLIENTS] = TAG_CLIENT_LISTENER,
                                 [FOR_TLS] = TAG_TLS_LISTENER,
                                 [FOR_UNIX] = TAG_CLIENT_LISTENER,
                                 [FOR_PRIMARY] = TAG_PRIMARY_LISTENER,
                                 [FOR_PROXY] = TAG_PROXY_LISTENER,
                                 [FOR_SENTINEL] = TAG_SENTINEL_LISTENER,
                                 [FOR_BUS] = TAG_BUS_LISTENER,
                                 [FOR_FORMER_BUS] = TAG_BUS_LISTENER };

static enum err listeners_add(void *context, const struct socket_address *address,
                              enum purpose purpose)
{
    struct server *server = context;
    if (purpose == FOR_PAGES) return http_listen(pages_http(server->pages), address);
    const struct config *config = node_config(server->node);
    if (server->listener_count == LISTENERS_MAX) return ERR_TOO_LARGE;
    struct listener *listener = &server->listeners[server->listener_count];
    enum err err = loop_listen(server->loop, address, (int)config->tcp_backlog, tags[purpose],
                               &listener->handle);
    if (err) return err;
    listener->purpose = purpose;
    listener->address = *address;
    listener->failed_ms = 0;
    listener->wish = wish_of(config, purpose);
    if (is_for_bus(purpose)) loop_prefer(server->loop, listener->handle);
    server->listener_count++;
    return ERR_NONE;
}

/* Only an address that is not there is forgiven, not one that somebody else has. The usual
 * `127.0.0.1 ::1` must not keep a server from starting where there is no IPv6. */
static bool is_forgiven(enum err err, bool is_optional, const struct socket_address *address)
{
    if (err == ERR_EXISTS || err == ERR_PERMISSION || err == ERR_READ_ONLY) return false;
    return is_optional || (strchr(address->ip, ':') != NULL && !socket_has_ip6());
}

/* Such a word is no address, and is not worth a lookup. */
static bool refuse_commas(const struct config_words *bind)
{
    for (size_t i = 0; i < bind->count; i++) {
        if (bind->items[i][0] == '-' || strchr(bind->items[i], ',') == NULL) continue;
        log_warning("Cannot listen on %s: addresses are separated by spaces, not by commas",
                    bind->items[i]);
        return true;
    }
    return false;
}

/* Listens on an address, or only plans to. */
typedef enum err listen_function(void *context, const struct socket_address *address,
                                 enum purpose purpose);

static bool listen_on_port(const struct config *config, uint16_t port, enum purpose purpose,
                           listen_function *add, void *context)
{
    const struct config_words *bind = purpose == FOR_PAGES ? &config->http.bind : &config->bind;
    if (refuse_commas(bind)) return false;
    for (size_t i = 0; i < bind->count; i++) {
        const char *word = bind->items[i];
        bool is_optional = word[0] == '-';
        struct socket_address address;
        enum err err = address_of(word, port, &address);
        bool is_known = err == ERR_NONE;
        if (is_known) err = add(context, &address, purpose);
        if (!err) continue;
        log_warning("Warning: Could not create server TCP listening socket %s:%u: %s%s",
                    word + is_optional, port, is_known ? "bind: " : "",
                    is_known ? reason_text(err) : "Name or service not known");
        if (!is_forgiven(err, is_optional, &address)) return false;
    }
    return true;
}

static bool listeners_add_port(struct server *server, uint16_t port, enum purpose purpose)
{
    return listen_on_port(node_config(server->node), port, purpose, listeners_add, server);
}

static bool unix_address_of(const struct config *config, struct socket_address *address)
{
    *address = (struct socket_address){ .is_unix = true,
                                        .permissions = (unsigned)config->unixsocketperm,
                                        .has_group = config->unixsocketgroup[0] != 0 };
    if (!bytes_to_text(bytes_text(config->unixsocket), address->ip, sizeof(address->ip))) {
        log_warning("Failed opening Unix socket: path is too long");
        return false;
    }
    if (address->has_group && process_find_group(config->unixsocketgroup, &address->group)) {
        log_warning("Failed opening Unix socket: getgrnam error for group '%s'",
                    config->unixsocketgroup);
        return false;
    }
    return true;
}

static bool listeners_add_unix(struct server *server)
{
    struct socket_address address;
    if (!unix_address_of(node_config(server->node), &address)) return false;
    enum err err = listeners_add(server, &address, FOR_UNIX);
    if (err) log_warning("Failed opening Unix socket: bind: %s", reason_text(err));
    return err == ERR_NONE;
}

static const char *const port_names[] = {
    [FOR_CLIENTS] = "tcp", [FOR_TLS] = "tls", [FOR_BUS] = "cluster",
    [FOR_PRIMARY] = "primary-port", [FOR_SENTINEL] = "sentinel-port",
    [FOR_PROXY] = "proxy-port",
};

static bool port_is_allowed(const struct config *config, enum purpose purpose)
{
    int64_t port = port_of(config, purpose);
    if (port > 65535) {
        log_warning(
            "Cluster bus port number out of range. Set cluster-port to a port below 65536.");
        return false;
    }
    bool is_standalone = config_hides_cluster(config);
    if (port != 0 && (purpose == FOR_PRIMARY || purpose == FOR_SENTINEL) && !is_standalone) {
        log_warning("Option %s needs cluster-enabled yes and cluster-client-mode standalone",
                    port_names[purpose]);
        return false;
    }
    if (port != 0 && purpose == FOR_PROXY && !config_has_slots(config)) {
        log_warning("Option proxy-port needs cluster-enabled yes and cluster-client-mode cluster");
        return false;
    }
    return true;
}

static bool port_is_unique(const struct config *config, enum purpose purpose)
{
    int64_t port = port_of(config, purpose);
    for (enum purpose other = FOR_CLIENTS; other < purpose; other++) {
        if (other == FOR_UNIX || port_of(config, other) != port) continue;
        log_warning("Port %d is configured twice (%s and %s)", (int)port, port_names[other],
                    port_names[purpose]);
        return false;
    }
    return true;
}

static bool is_wildcard_for(const char *ip, const char *other)
{
    return strcmp(ip, strchr(other, ':') != NULL ? "::" : "0.0.0.0") == 0;
}

/* Stands in for bind(2). The context is a buffer of the addresses that are taken. */
static enum err plan_add(void *context, const struct socket_address *address, enum purpose purpose)
{
    struct buffer *plan = context;
    const struct socket_address *taken = (const void *)plan->data;
    for (size_t i = 0; i < plan->size / sizeof(*taken); i++) {
        if (taken[i].port != address->port) continue;
        if (strcmp(taken[i].ip, address->ip) == 0 || is_wildcard_for(taken[i].ip, address->ip) ||
            is_wildcard_for(address->ip, taken[i].ip))
            return ERR_EXISTS;
    }
    buffer_append(plan, bytes_of((const char *)address, sizeof(*address)));
    return ERR_NONE;
}

static bool plan_unix(const struct config *config)
{
    struct socket_address address;
    if (!unix_address_of(config, &address)) return false;
    /* A start removes any other file of that name. */
    const char *refusal =
        directory_is_real(address.ip) ? reason_text(ERR_EXISTS) : os_create_forecast(address.ip);
    enum err err = address.has_group ? owner_check_group(address.ip, address.group) : ERR_NONE;
    if (refusal == NULL && err) refusal = reason_text(err);
    if (refusal != NULL) log_warning("Failed opening Unix socket: bind: %s", refusal);
    return refusal == NULL;
}

static bool plan_all(const struct config *config, struct buffer *plan)
{
    bool is_reached = config->unixsocket[0] != 0;
    if (is_reached && !plan_unix(config)) return false;
    for (enum purpose purpose = FOR_CLIENTS; purpose <= FOR_BUS; purpose++) {
        if (purpose == FOR_UNIX) continue;
        if (!port_is_allowed(config, purpose)) return false;
        if (port_of(config, purpose) == 0 || config->bind.count == 0) continue;
        if (!port_is_unique(config, purpose) ||
            !listen_on_port(config, (uint16_t)port_of(config, purpose), purpose, plan_add, plan))
            return false;
        is_reached |= purpose != FOR_BUS;
    }
    if (config->http.port != 0 && config->http.names_port &&
        !listen_on_port(config, (uint16_t)config->http.port, FOR_PAGES, plan_add, plan))
        return false;
    if (!is_reached) log_warning("Configured to not listen anywhere");
    return is_reached;
}

bool listeners_check(const struct config *config)
{
    struct buffer plan = { 0 };
    bool is_valid = plan_all(config, &plan);
    buffer_fini(&plan);
    return is_valid;
}

static bool listeners_add_for(struct server *server, enum purpose purpose)
{
    const struct config *config = node_config(server->node);
    if (purpose == FOR_UNIX) return config->unixsocket[0] == 0 || listeners_add_unix(server);
    if (!port_is_allowed(config, purpose)) return false;
    int64_t port = port_of(config, purpose);
    if (port == 0 || listeners_add_port(server, (uint16_t)port, purpose)) return true;
    log_warning("Failed listening on port %d (%s), aborting.", (int)port, port_names[purpose]);
    return false;
}

/* tls-cluster moves the bus from port + 10000 to tls-port + 10000, and back. Peers learn the new
 * port when this node calls them, but if all move at once, each calls a port that the other has
 * left. So the former port stays open as long as the client port that it belongs to. It is never
 * opened unless it has been the bus port: firewalls were not set up for it. */
static enum purpose purpose_now(const struct config *config, const struct listener *listener)
{
    if (!is_for_bus(listener->purpose)) return listener->purpose;
    return listener->wish == wish_of(config, FOR_BUS) ? FOR_BUS : FOR_FORMER_BUS;
}

/* The same where tls-cluster was changed by a restart. The node can do without this port. */
static void listeners_add_former_bus(struct server *server)
{
    uint16_t port = node_saved_bus_port(server->node);
    if (port == 0 || port != port_of(node_config(server->node), FOR_FORMER_BUS)) return;
    if (!listeners_add_port(server, port, FOR_FORMER_BUS))
        log_warning("Failed to listen on the former cluster bus port %u; continuing without it",
                    port);
}

static void listener_close(struct server *server, struct listener *listener)
{
    if (listener->handle != LOOP_HANDLE_NONE) loop_close(server->loop, listener->handle);
    listener->handle = LOOP_HANDLE_NONE;
}

/* Those whose options are the same stay open: switching TLS on must refuse no client of the other
 * port. After a failure the node takes the change back, and this is called again. */
bool listeners_open(struct server *server)
{
    size_t before_count = server->listener_count;
    unsigned staying = 0;
    server->listener_count = 0;
    for (size_t i = 0; i < before_count; i++) {
        struct listener listener = server->listeners[i];
        listener.purpose = purpose_now(node_config(server->node), &listener);
        if (listener.wish != wish_of(node_config(server->node), listener.purpose)) {
            listener_close(server, &listener);
            continue;
        }
        server->listeners[server->listener_count++] = listener;
        staying |= 1u << listener.purpose;
    }
    for (enum purpose purpose = FOR_CLIENTS; purpose <= FOR_BUS; purpose++) {
        if (staying & 1u << purpose || listeners_add_for(server, purpose)) continue;
        if (before_count > 0)
            log_warning(
                "Failed applying new configuration of listeners. Restoring previous settings.");
        return false;
    }
    if (before_count == 0) listeners_add_former_bus(server);
    return true;
}

/* Another program may have taken the port meanwhile. The node can do without it. */
static void listener_reopen(struct server *server, struct listener *listener)
{
    time_ms now_ms = server->clock.now_ms;
    if (listener->failed_ms != 0 && now_ms - listener->failed_ms < REOPEN_PERIOD_MS) return;
    int backlog = (int)node_config(server->node)->tcp_backlog;
    enum err err = loop_listen(server->loop, &listener->address, backlog, tags[listener->purpose],
                               &listener->handle);
    if (err && listener->failed_ms == 0)
        log_warning("Failed to listen on %s:%u (%s) again: %s. Trying every second",
                    listener->address.ip, listener->address.port, port_names[listener->purpose],
                    reason_text(err));
    listener->failed_ms = err ? now_ms : 0;
}

void listeners_follow_node(struct server *server)
{
    const struct config *config = node_config(server->node);
    if (config->standalone.sentinel_port == 0 && config->standalone.proxy_port == 0) return;
    for (size_t i = 0; i < server->listener_count; i++) {
        struct listener *listener = &server->listeners[i];
        if (listener->purpose != FOR_SENTINEL && listener->purpose != FOR_PROXY) continue;
        bool is_wanted = listener->purpose == FOR_PROXY ? node_listens_as_proxy(server->node)
                                                        : node_listens_as_sentinel(server->node);
        if (!is_wanted)
            listener_close(server, listener);
        else if (listener->handle == LOOP_HANDLE_NONE)
            listener_reopen(server, listener);
    }
}

/* Serves the pages on `port` unless it is 0, and to the health check of a container. */
static bool open_pages(struct server *server, uint16_t port)
{
    struct socket_address ready;
    bool is_checked = environment_ready_socket(&ready);
    pages_destroy(server->pages);
    server->pages = NULL;
    if (port == 0 && !is_checked) return true;
    server->pages = pages_create(server);
    if (server->pages == NULL) {
        log_warning("Failed to start the thread of http-port. Check the limits on threads, memory "
                    "and open files");
        return false;
    }
    if (port != 0 && !listeners_add_port(server, port, FOR_PAGES)) {
        pages_destroy(server->pages);
        server->pages = NULL;
        return false;
    }
    /* Of several servers in one container, the first has the socket. */
    enum err err = is_checked ? http_listen(pages_http(server->pages), &ready) : ERR_NONE;
    if (err) log_notice("The container's health check will not ask this server: %s", err_text(err));
    descriptors_review(server);
    pages_turn(server->pages, server->node, server->clock.now_ms);
    http_start(pages_http(server->pages));
    return true;
}

bool listeners_open_http(struct server *server, bool is_start)
{
    const struct config *config = node_config(server->node);
    if (open_pages(server, (uint16_t)config->http.port)) return true;
    /* The image's preset is the usual port of an exporter, which may run in the same pod. */
    bool is_optional = is_start && !config->http.names_port;
    log_warning("Failed listening on port %d (http), %s", (int)config->http.port,
                is_optional ? "continuing without metrics and probes. Set http-port to a free "
                              "port, or to 0"
                            : "aborting.");
    return is_optional && open_pages(server, 0);
}

void listeners_close(struct server *server)
{
    /* The bus listener last: while it is open, others hold this node for alive. */
    for (int is_bus = 0; is_bus <= 1; is_bus++)
        for (size_t i = 0; i < server->listener_count; i++)
            if (is_for_bus(server->listeners[i].purpose) == (is_bus == 1))
                listener_close(server, &server->listeners[i]);
    server->listener_count = 0;
}

void listener_lost(struct server *server, const struct loop_event *event)
{
    size_t i = 0;
    while (server->listeners[i].handle != event->handle) i++;
    server->listeners[i] = server->listeners[--server->listener_count];
    server_add_input(server, NODE_LISTENER_LOST);
}
