/* What the cluster knows of the node at the other end of a link. */
#include "cluster/admission_view.h"

#include "cluster/gossip/rules.h"
#include "cluster/group/internal.h"

struct acquaintance cluster_acquaintance(const struct cluster *cluster, link_number link,
                                         const struct node_id *id)
{
    const struct peer *peer = peers_find(cluster, id);
    const struct link *dialed = links_find(cluster, link);
    struct acquaintance known = { 0 };
    if (dialed != NULL && !dialed->is_inbound && dialed->peer != NULL)
        known.is_dialed = dialed->peer == peer || (dialed->peer->flags & NODE_HANDSHAKE);
    if (peer == NULL || (peer->flags & NODE_HANDSHAKE)) return known;
    bool answers = peer_is_connected(peer) && peer->outbound->received_ms != 0;
    known.is_known = true;
    known.was_found = peer != cluster->me && (peer->is_restored || peer->answered_ms != 0);
    known.runs_this_eir = peer == cluster->me || (answers && peer->is_eir);
    return known;
}

bool cluster_is_new(const struct cluster *cluster)
{
    return cluster->slots_assigned == 0 || formation_is_open(cluster);
}

static bool is_built_by_hand(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    if (options->consensus == CONSENSUS_NO) return !formation_is_open(cluster);
    return options->consensus == CONSENSUS_AUTO && options->shards == 0 &&
           !cluster->group->is_self_formed;
}

bool cluster_is_open_as_valkey(const struct cluster *cluster)
{
    if (cluster->mode->kind != MODE_CLASSIC) return false;
    bool is_alone = true;
    PEERS_EACH(cluster, peer)
    {
        if (group_peer_is_incapable(cluster, peer)) return true;
        is_alone &= peer == cluster->me || (peer->flags & NODE_HANDSHAKE);
    }
    return is_alone && cluster->slots_assigned < SLOT_COUNT && is_built_by_hand(cluster);
}

bool cluster_has_host(const struct cluster *cluster, const char *ip)
{
    PEERS_EACH(cluster, peer)
    if (peer_is_placed(peer) && strcmp(peer->address.ip, ip) == 0) return true;
    return false;
}

bool cluster_refuses_process(const struct cluster *cluster, const struct node_id *id,
                             uint64_t incarnation)
{
    const struct peer *peer = peers_find(cluster, id);
    if (peer == NULL) return ban_has(cluster, id);
    if (peer == cluster->me || peer->group.is_succeeded) return true;
    return incarnation != 0 && peer->incarnation != 0 && incarnation != peer->incarnation;
}

bool cluster_is_duplicate(const struct cluster *cluster)
{
    return duplicate_id_is_out(cluster);
}
