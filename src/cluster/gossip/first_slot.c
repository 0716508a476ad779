/* Failover of a shard that is importing its first slot.
 *
 * Its primary owns no slot yet, but holds keys that nobody else has. So it is treated like an owner
 * of slots (peer_is_owner), and says so in its bus headers. Nodes normally recognize a promoted
 * replica by its claim to the old primary's slots. This shard has none, so they go by the same
 * shard id and a greater config epoch. */
#include "cluster/gossip/rules.h"

bool first_slot_is_awaited(const struct cluster *cluster)
{
    if (IS_CLASSIC(cluster) || peer_shard_primary(cluster->me)->slot_count > 0) return false;
    return shard_is_importing(cluster);
}

void first_slot_review(struct cluster *cluster)
{
    struct peer *me = cluster->me;
    uint8_t flags = peer_is_primary(me) && first_slot_is_awaited(cluster) ? EIR_IMPORTS : 0;
    if (flags == me->eir_flags) return;
    me->eir_flags = flags;
    cluster->pong_to_voters = true;
    /* A primary that is importing its first slot needs a lease, although it owns no slot yet. That
     * state has just begun or ended, so update the lease. */
    lease_on_voters_changed(cluster);
    lease_refresh(cluster);
    heartbeats_review_soon(cluster);
    cluster_changed(cluster);
}

static bool has_replaced(const struct peer *successor, const struct peer *former)
{
    ensure(peer_is_primary(successor));
    /* If the new primary is still importing the shard's first slot, it can replace even a former
     * primary that has slots. The former primary may have taken that slot, and failed before the
     * new one heard of it. */
    bool is_first = former->slot_count == 0 || successor->eir_flags & EIR_IMPORTS;
    return successor != former && is_first && peers_share_shard(successor, former) &&
           successor->config_epoch > former->config_epoch;
}

void first_slot_on_header(struct cluster *cluster, struct peer *sender)
{
    ensure(sender != cluster->me);
    if (IS_CLASSIC(cluster) || !peer_is_primary(sender)) return;
    /* If the sender has taken over from a primary to which this node is migrating a slot, migrate
     * to the sender instead, so that ASK redirects name it. This handles a sender without slots;
     * slots.c handles the others. */
    for (uint32_t i = 0; sender->slot_count == 0 && i < cluster->move_count; i++) {
        const struct slot_move *move = &cluster->moves[i];
        if (has_replaced(sender, move->partner)) move_set(cluster, move->slot, move->state, sender);
    }
    const struct peer *mine = peer_shard_primary(cluster->me);
    /* Check whether the sender has replaced this shard's primary, but only if that node still has
     * the primary role. A replica announces its primary's epoch, and keeps it for a while, so
     * comparing epochs would mislead. */
    if (!peer_is_primary(mine) || !has_replaced(sender, mine)) return;
    /* Accept a sender that runs Eir as this shard's elected primary even if the shard no longer
     * awaits its first slot: the election may have ended that import. This is safe because Eir,
     * unlike other servers, never keeps the id of a shard that it has left. */
    bool is_elected = first_slot_is_awaited(cluster) || sender->is_eir;
    if (sender->slot_count == 0 && !is_elected) return;
    role_follow(cluster, sender, EVENT_FOLLOWS_SUCCESSOR);
}
