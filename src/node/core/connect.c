/* Outbound connections: every service opens its links to other servers here. */
#include "node/core/effects.h"
#include "node/core/links.h"

struct link *node_link_connect(struct node *node, enum connection_kind kind, const char *host,
                               uint16_t port, bool is_tls)
{
    struct link *link = node_link_create(node, kind);
    struct node_effect *effect = node_add_effect(node, NODE_CONNECT);
    effect->connection = link->number;
    effect->kind = kind;
    effect->port = port;
    effect->is_tls = is_tls;
    bytes_to_text(bytes_text(host), effect->host, sizeof(effect->host));
    return link;
}
