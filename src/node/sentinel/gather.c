/* Builds the view of the shard that sentinel-port shows, from the cluster core's state. */
#include "node/sentinel/gather.h"

#include "base/memory.h"
#include "cluster/group_view.h"
#include "node/core/permit.h"
#include "node/core/shard_primary.h"
#include "node/core/state.h"

/* Chooses the hosts that Sentinel clients are given for a node: the same as in a MOVED redirect.
 * Where a redirect would have "?" or an empty host, which a Sentinel client cannot use, an IP
 * address is given. */
static void gather_addresses(const struct node *node, const struct cluster_peer_view *peer,
                             struct sentinel_node *shown)
{
    for (int is_ip6 = 0; is_ip6 < 2; is_ip6++) {
        const char *host = permit_endpoint_host(node, peer, is_ip6);
        const char *announced = is_ip6 ? peer->client_ipv6 : peer->client_ipv4;
        if (host[0] == 0 || strcmp(host, "?") == 0)
            host = announced[0] != 0 ? announced : peer->address.ip;
        bytes_to_text(bytes_text(host), shown->hosts[is_ip6], sizeof(shown->hosts[is_ip6]));
    }
    for (int is_tls = 0; is_tls < 2; is_tls++) {
        uint16_t port = permit_endpoint_port(peer, is_tls);
        shown->ports[is_tls] = port != 0 ? port : permit_endpoint_port(peer, !is_tls);
    }
}

/* Whether to show the peer as a replica. That includes a dead primary that was replaced, because
 * the cluster lists it with its old role and shard until it returns. */
static bool is_replica(const struct cluster_peer_view *peer, const struct shard_primary *primary)
{
    if (peer->flags & NODE_REPLICA) return true;
    return primary->index >= 0 && !peer->is_witness &&
           !node_id_equal(&peer->id, &primary->peer.id) &&
           node_id_equal(&peer->shard_id, &primary->peer.shard_id);
}

static time_ms age_of(const struct node *node, time_ms wall_ms)
{
    return wall_ms == 0 ? 0 : MAX(0, node->clock.wall_ms - wall_ms);
}

/* Whether a replica would refuse a Sentinel client's reads. A replica in cluster client mode does,
 * because it redirects them. This node does not know another node's replica-serve-stale-data, and
 * assumes that it equals its own. */
static bool refuses_reads(const struct node *node, const struct cluster_peer_view *peer,
                          const struct shard_primary *primary)
{
    if (peer->flags & NODE_MYSELF)
        return node_is_loading(node) || engine_permit(node->engine)->is_stale;
    if (!peer->has_reported) return true; /* the replica may have restarted, and be loading */
    if (!peer->standalone.is_present) return true;
    return !node->config->replica_serve_stale_data && primary->doubt != NULL;
}

static void gather_node(const struct node *node, const struct cluster_peer_view *peer,
                        const struct shard_primary *primary, struct sentinel_node *shown)
{
    bool is_myself = (peer->flags & NODE_MYSELF) != 0;
    bool follows = primary->index >= 0 && node_id_equal(&peer->primary_id, &primary->peer.id);
    *shown = (struct sentinel_node){
        .id = peer->id,
        .run_id = peer->standalone.run_id,
        .sentinel_port = peer->standalone.sentinel_port,
        .is_myself = is_myself,
        .is_replica = is_replica(peer, primary),
        /* With cluster-sync-default, replicas are hidden, because they refuse synchronous reads.
         * That option is the same on all nodes. */
        .is_hidden = peer->standalone.is_hidden || node->config->synchronous.is_default,
        .is_failed = (peer->flags & NODE_FAIL) != 0,
        .is_connected = peer->is_connected && peer->has_answered,
        .refuses_to_lead = (peer->flags & NODE_NOFAILOVER) != 0,
        .offset = peer->offset,
        .ping_age_ms = age_of(node, peer->ping_sent_wall_ms),
        .pong_age_ms = is_myself ? 0 : age_of(node, peer->pong_received_wall_ms),
    };
    /* A disconnected node is shown as down too: a replica is not marked PFAIL until the node
     * timeout, but its closed link shows a crash at once. */
    shown->is_down = (peer->flags & (NODE_PFAIL | NODE_FAIL)) != 0 || !shown->is_connected;
    bool is_refusing = refuses_reads(node, peer, primary);
    shown->lacks_data =
        shown->is_replica && (!follows || peer->is_unsynced || peer->lacks_data || is_refusing);
    shown->can_take_over = shown->is_replica && !sentinel_replica_is_down(shown) &&
                           peer->may_succeed && peer->standalone.is_present;
    gather_addresses(node, peer, shown);
}

/* Drops from the view each disconnected member whose address another member has, as a pod has that
 * of its predecessor. A member that is gone stays known for a while, but clients must find only the
 * living member's record for that address. */
static void drop_replaced(struct sentinel_view *view)
{
    for (size_t i = view->count; i-- > 1;) {
        const struct sentinel_node *gone = &view->nodes[i];
        if (gone->is_connected || (ptrdiff_t)i == view->primary) continue;
        bool is_replaced = false;
        for (size_t other = 0; other < view->count && !is_replaced; other++)
            is_replaced = other != i && sentinel_share_address(gone, &view->nodes[other]);
        if (!is_replaced) continue;
        view->count--;
        memmove(&view->nodes[i], &view->nodes[i + 1], (view->count - i) * sizeof(*view->nodes));
        if (view->primary > (ptrdiff_t)i) view->primary--;
    }
}

/* Sets the quorum, and whether enough voters besides the primary are reachable for a failover. In
 * classic mode there never are, because the single shard's primary is the only voter. */
static void gather_voters(const struct node *node, const struct shard_primary *primary,
                          struct sentinel_view *view)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    unsigned others = 0;
    for (unsigned i = 0; i < group.voter_count; i++)
        others +=
            group.voters[i].is_reachable && !node_id_equal(&group.voters[i].id, &primary->peer.id);
    view->quorum = group.voter_count / 2 + 1;
    view->can_elect = others >= view->quorum;
}

struct sentinel_view sentinel_gather(const struct node *node)
{
    ensure(node->cluster != NULL);
    const struct config *config = node->config;
    struct shard_primary primary;
    shard_primary_find(node, &primary);
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    size_t peer_count = cluster_peer_count(node->cluster);
    time_ms silence_ms = config->cluster_silence_timeout_ms;
    struct sentinel_view view = {
        .nodes = memory_alloc(peer_count * sizeof(*view.nodes)),
        .primary = -1,
        .doubt = primary.doubt,
        .is_doubt_shared = primary.is_doubt_shared,
        .epoch = primary.peer.config_epoch,
        .is_failing_over = status.manual_failover_runs,
        .down_after_ms = silence_ms > 0 ? silence_ms : config->cluster_node_timeout_ms,
        .failover_timeout_ms = config->cluster_manual_failover_timeout_ms,
    };
    for (size_t i = 0; i < peer_count; i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        bool has_address =
            !(peer.flags & (NODE_HANDSHAKE | NODE_NOADDR)) && peer.address.ip[0] != 0;
        if (i > 0 && !has_address) continue;
        if ((ptrdiff_t)i == primary.index) view.primary = (ptrdiff_t)view.count;
        gather_node(node, &peer, &primary, &view.nodes[view.count++]);
    }
    if (view.primary < 0 && view.doubt == NULL) view.doubt = "the primary has no address";
    /* Clients that know the Sentinels of both sites then go on to the active one's. */
    if (node->is_standby) {
        view.doubt = "this cluster is not the active one of its pair";
        view.is_doubt_shared = false;
    }
    drop_replaced(&view);
    gather_voters(node, &primary, &view);
    return view;
}
