/* Telling all peers at once when this node's announced addresses or names have changed.
 *
 * Until a peer knows, it sends clients to the old address. The news goes in a PING: nodes take the
 * sender's own address and ports from no other message, and Valkey does the same. */
#include "cluster/gossip/announce.h"

#include "cluster/gossip/rules.h"

/* Whoever sets an option in a loop causes at most ten rounds of announcements a second. In a large
 * cluster the pause is a millisecond for each peer, so no more than a thousand peers are told in a
 * second. */
#define PAUSE_MIN_MS 100

static bool has_client_address(const struct cluster_options *options)
{
    return options->hostname[0] != 0 || options->client_ipv4[0] != 0 ||
           options->client_ipv6[0] != 0 || options->client_port != 0 ||
           options->client_tls_port != 0;
}

void announce_on_start(struct cluster *cluster)
{
    const struct peer_texts *saved = cluster->me->texts;
    cluster->announcement.concerns_clients =
        has_client_address(&cluster->options) ||
        (saved != NULL && (saved->hostname[0] != 0 || peer_texts_have_client_address(saved)));
}

static bool announces_the_same(const struct cluster_options *a, const struct cluster_options *b)
{
    return strcmp(a->announced.ip, b->announced.ip) == 0 &&
           a->announced.port == b->announced.port &&
           a->announced.port_other == b->announced.port_other &&
           a->announced.bus_port == b->announced.bus_port && a->client_port == b->client_port &&
           a->client_tls_port == b->client_tls_port &&
           strcmp(a->client_ipv4, b->client_ipv4) == 0 &&
           strcmp(a->client_ipv6, b->client_ipv6) == 0 && strcmp(a->hostname, b->hostname) == 0 &&
           strcmp(a->nodename, b->nodename) == 0 && strcmp(a->zone, b->zone) == 0;
}

bool announce_on_configure(struct cluster *cluster, const struct cluster_options *options)
{
    struct announcement *announcement = &cluster->announcement;
    if (announces_the_same(&cluster->options, options)) return false;
    announcement->concerns_clients |= has_client_address(options);
    cluster_deadline_set(cluster, DEADLINE_ANNOUNCE, MAX(cluster->now_ms, announcement->next_ms));
    return true;
}

void announce_on_deadline(struct cluster *cluster)
{
    cluster->announcement.next_ms = cluster->now_ms + MAX(PAUSE_MIN_MS, cluster->peer_count);
    PEERS_EACH(cluster, peer)
    {
        /* Skip a peer without a link: it gets a PING as soon as it is connected. */
        if (peer == cluster->me || !peer_is_connected(peer)) continue;
        peer_ping_soon(cluster, peer);
        /* Also send the new addresses on the link that the peer has opened. A PONG with the old
         * addresses may be under way there, and arrive after the PING that announces the new ones
         * on this node's outbound link. */
        if (peer->is_eir && peer->inbound != NULL && peer_is_healthy(peer))
            peer->wants_inbound_ping = true;
    }
}
