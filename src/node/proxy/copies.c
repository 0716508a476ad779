/* Which copy of a shard gets a read: the one with the fewest outstanding requests from this node.
 *
 * Ties go to the primary. So a lone client never waits for a confirmation, and the primary still
 * sees which keys are in use. Safety does not rest on the choice, but on read_index.c. */
#include "node/proxy/internal.h"

#include "cluster/view.h"

#define SKIPPED_MS 1000
/* A read at a replica also waits for a turn of the primary. So at equal loads a replica has more
 * outstanding, and one request at the primary counts as so many. */
#define PRIMARY_WEIGHT 3

/* Returns the primary in whose place the member may be asked, or NULL. */
static struct proxy_peer *find_primary(const struct node *node, struct proxy_peer *peer,
                                       const char *own_zone)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, &peer->id);
    ptrdiff_t place = index < 0 ? -1 : cluster_peer_primary(node->cluster, (size_t)index);
    if (place < 0 || (size_t)place >= node->proxy->peer_count || peer->slot_count > 0) return NULL;
    struct cluster_peer_view view;
    cluster_peer_view(node->cluster, (size_t)index, &view);
    if (!view.is_eir || view.is_witness || view.is_unsynced || view.lacks_data) return NULL;
    peer->is_in_zone = strcmp(view.zone, own_zone) == 0;
    struct proxy_peer *primary = node->proxy->peers[place];
    return node_id_equal(&primary->id, &view.primary_id) ? primary : NULL;
}

void copies_review(struct node *node)
{
    struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++)
        proxy->peers[i]->first_replica = proxy->peers[i]->primary = NULL;
    /* Only for 0.6: it ends the link of a replica that asks. A standby's primaries never confirm.
     */
    if (cluster_has_older_member(node->cluster) || node->is_standby) return;
    struct cluster_peer_view myself;
    cluster_peer_view(node->cluster, 0, &myself);
    for (size_t i = proxy->peer_count; i-- > 0;) {
        struct proxy_peer *peer = proxy->peers[i];
        peer->primary = find_primary(node, peer, myself.zone);
        if (peer->primary == NULL) continue;
        peer->next_replica = peer->primary->first_replica;
        peer->primary->first_replica = peer;
    }
}

bool copies_are_allowed(const struct node *node, const struct session *session,
                        enum config_replica_reads kind)
{
    if (session->flags & (SESSION_SYNC | SESSION_TRACKING) || session->watch_count > 0)
        return false;
    return node->config->standalone.replica_reads >= kind ||
           (session->flags & SESSION_READONLY && session->intercept.origin == ORIGIN_PROXY_PORT);
}

bool copies_is_usable(const struct node *node, const struct proxy_peer *replica)
{
    return replica->why_no_part == NULL && replica->verdict == VERDICT_ANSWERS &&
           !replica->is_silent_on_bus && node->clock.now_ms >= replica->skipped_until_ms;
}

size_t copies_primary_load(const struct proxy_peer *primary)
{
    return PRIMARY_WEIGHT * primary->outstanding_count;
}

struct proxy_peer *copies_choose(const struct node *node, struct proxy_peer *primary)
{
    struct proxy_peer *best = primary;
    size_t fewest = copies_primary_load(primary);
    if (TEST_HOOK(node->proxy->prefers_replicas && node->turn % 4 != 0)) fewest = SIZE_MAX / 2;
    for (struct proxy_peer *peer = primary->first_replica; peer != NULL;
         peer = peer->next_replica) {
        bool is_nearer = best != primary && peer->is_in_zone && !best->is_in_zone;
        if (peer->outstanding_count >= fewest + is_nearer || !copies_is_usable(node, peer))
            continue;
        best = peer;
        fewest = peer->outstanding_count;
    }
    return best;
}

void copies_skip(const struct node *node, struct proxy_peer *replica)
{
    replica->skipped_until_ms = node->clock.now_ms + SKIPPED_MS;
}

void copies_note_return(struct node *node, struct proxy_peer *replica, struct bytes why)
{
    node->traffic.replica_reads.repeated++;
    /* One index must not keep the replica from the queries of others. */
    if (why.size > 0 && !bytes_equal(why, FRAME_WHY_INDEX)) copies_skip(node, replica);
}
