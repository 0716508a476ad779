/* The other nodes of a cluster, as a fallback for a session whose own node has died. */
#include "tools/cli/peers.h"

#include "base/memory.h"
#include <stdio.h>

/* The timeout for each node, unless -t sets another; allows for one lost SYN. */
#define TRY_MS 2000

void cli_peers_learn(struct cli_link *link)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") };
    struct resp_value *value;
    if (link->channel.fd < 0 || cli_link_ask(link, COUNT_OF(argv), argv, &value)) return;
    if (cli_link_asks_for_view(link, value)) {
        resp_value_destroy(value);
        if (cli_link_ask(link, COUNT_OF(argv), argv, &value)) return;
    }
    struct members members;
    if (value->type != RESP_ERROR && members_read(&members, value->text)) {
        members_fini(&link->peers);
        link->peers = members;
    }
    resp_value_destroy(value);
}

static bool try_peer(struct cli_link *link, const char *host, uint16_t port)
{
    time_ms timeout_ms = link->timeout_ms;
    if (timeout_ms == 0) link->timeout_ms = TRY_MS;
    link->patience_ms = link->timeout_ms;
    link->is_quiet = true;
    cli_link_move(link, host, port);
    struct bytes ping = BYTES("PING");
    struct resp_value *value = NULL;
    bool is_there = cli_link_open(link) == ERR_NONE && !cli_link_ask(link, 1, &ping, &value);
    resp_value_destroy(value);
    link->is_quiet = false;
    link->patience_ms = link->channel.patience_ms = 0;
    link->timeout_ms = timeout_ms;
    return is_there;
}

bool cli_peers_switch(struct cli_link *link)
{
    char *own_host = memory_copy_text(link->host);
    uint16_t own_port = link->port;
    const char *own_path = link->socket_path;
    bool is_there = false;
    for (size_t i = 0; i < link->peers.count && !is_there; ++i) {
        const struct member *peer = &link->peers.items[i];
        bool is_own = peer->port == own_port && strcmp(peer->host, own_host) == 0;
        if (peer->is_reachable && peer->host[0] != '\0' && !is_own)
            is_there = try_peer(link, peer->host, peer->port);
    }
    if (is_there) {
        fprintf(stderr, "-> Connected to %s:%u instead\n", link->host, link->port);
        cli_peers_learn(link);
    } else {
        cli_link_move(link, own_host, own_port);
        link->socket_path = own_path;
        link->is_refused = false;
    }
    memory_free(own_host);
    return is_there;
}

const struct member *cli_peers_find_primary(struct cli_link *link)
{
    members_fini(&link->peers);
    link->peers = (struct members){ 0 };
    cli_peers_learn(link);
    for (size_t i = 0; link->has_asked_for_view && i < link->peers.count; ++i) {
        const struct member *peer = &link->peers.items[i];
        if (peer->slots.count == SLOT_COUNT && !peer->is_myself && !peer->is_failed) return peer;
    }
    return NULL;
}

bool cli_peers_is_routed(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    static const char *const anywhere[] = { "ping",       "echo",      "auth",      "hello",
                                            "select",     "multi",     "publish",   "spublish",
                                            "psubscribe", "subscribe", "ssubscribe" };
    for (size_t i = 0; i < COUNT_OF(anywhere); ++i)
        if (bytes_is_word(argv[0], anywhere[i])) return true;
    struct bytes *question = memory_alloc((argc + 2) * sizeof(*question));
    question[0] = BYTES("COMMAND");
    question[1] = BYTES("GETKEYS");
    memcpy(question + 2, argv, argc * sizeof(*argv));
    struct resp_value *keys = NULL;
    bool has_keys = !cli_link_ask(link, argc + 2, question, &keys) && keys->count > 0;
    resp_value_destroy(keys);
    memory_free(question);
    return has_keys;
}
