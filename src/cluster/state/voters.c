/* The voters among the known nodes, kept apart: lease, state and elections ask them again and
 * again, and in a cluster of a thousand nodes they are the smaller part. */
#include "cluster/state/rules.h"

const struct voters *cluster_voters(const struct cluster *cluster)
{
    struct voters *voters = cluster->voters;
    if (!voters->is_stale) return voters;
    voters->is_stale = false;
    voters->count = 0;
    if (voters->capacity < cluster->peer_capacity) {
        voters->capacity = cluster->peer_capacity;
        voters->items = memory_realloc(voters->items, voters->capacity * sizeof(*voters->items));
    }
    PEERS_EACH(cluster, peer)
    if (peer_is_voter(peer)) voters->items[voters->count++] = peer;
    ensure(voters->are_named ? voters->count <= voters->named_count
                             : voters->count == cluster->size);
    return voters;
}

unsigned cluster_voter_count(const struct cluster *cluster)
{
    return cluster->voters->are_named ? cluster->voters->named_count : cluster->size;
}

unsigned cluster_quorum(const struct cluster *cluster)
{
    return cluster_voter_count(cluster) / 2 + 1;
}

static void reset_rights(struct cluster *cluster, enum vote_right right)
{
    PEERS_EACH(cluster, peer) peer->vote_right = (uint8_t)right;
    cluster->voters->are_named = right != VOTES_WITH_SLOTS;
    cluster->voters->is_stale = true;
    cluster->state_is_due = true;
}

void voters_name(struct cluster *cluster, const struct node_id *ids, unsigned count)
{
    reset_rights(cluster, VOTES_NEVER);
    cluster->voters->named_count = count;
    for (unsigned i = 0; i < count; i++) {
        struct peer *peer = node_id_is_none(&ids[i]) ? NULL : peers_find(cluster, &ids[i]);
        if (peer != NULL) peer->vote_right = VOTES_BY_METADATA;
    }
}

void voters_by_slots(struct cluster *cluster)
{
    reset_rights(cluster, VOTES_WITH_SLOTS);
}

void voters_fini(struct cluster *cluster)
{
    if (cluster->voters == NULL) return;
    memory_free(cluster->voters->items);
    memory_free(cluster->voters);
    cluster->voters = NULL;
}
