/* Resolves a collision of two primaries that have the same config epoch. In Valkey the primary with
 * the smaller id takes the next epoch. But a new epoch claims all its slots again, even those that
 * a promoted replica serves by now. So a primary that a replica could replace asks the voters for
 * the epoch (transfer.c). */
#include "cluster/gossip/rules.h"

static bool claims_slots_of_mine(struct cluster *cluster, const struct cluster_message *message)
{
    const struct slot_set *mine = peer_slots(cluster, cluster->me);
    const struct slot_set *its = slot_map_set(message->slots);
    for (size_t i = 0; i < sizeof(mine->bits); i++)
        if (mine->bits[i] & its->bits[i]) return true;
    return false;
}

void epochs_on_collision(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message, bool was_my_replica)
{
    struct peer *me = cluster->me;
    if (!peer_is_primary(sender) || !peer_is_primary(me)) return;
    /* Ignore a collision of config epochs while the cluster is forming, because that gives each
     * primary its own epoch. */
    if (formation_is_open(cluster)) return;
    if (sender->config_epoch != me->config_epoch) return;
    bool is_rival = !IS_CLASSIC(cluster) && peers_share_shard(sender, me) &&
                    (claims_slots_of_mine(cluster, message) || sender->eir_flags & EIR_IMPORTS);
    bool is_promoted = cluster->transfer.promoted_epoch == me->config_epoch;
    COVERAGE_MARK("old-header-of-first-target",
                  is_rival && was_my_replica && is_promoted &&
                      cluster->transfer.ballot_floor != me->config_epoch);
    if (is_rival && was_my_replica && !is_promoted) {
        /* Become a replica of the sender, which was this node's replica and has won an election.
         * The two epochs are equal only because this node raised its own without a vote, and the
         * voters had not heard of that. */
        role_follow(cluster, sender, EVENT_FOLLOWS_RIVAL);
        slots_claim(cluster, sender, sender->config_epoch, slot_map_set(message->slots));
        return;
    }
    /* When two primaries have the same config epoch, the one with the smaller id normally raises
     * its epoch. A rival primary of this node's own shard cannot do so if it has restarted. So
     * against such a rival this node acts even with the larger id, provided that it holds the
     * lease. */
    bool is_first = node_id_compare(&sender->id, &me->id) > 0;
    if (!is_first && !(is_rival && lease_holds(cluster))) return;
    COVERAGE_MARK("rival-with-lease-ends-collision", !is_first);
    /* Do not resolve the collision of config epochs while this node is giving slots away. With a
     * higher epoch, its claim to those slots would beat the new owner's. */
    if (cluster->facts.gives_slots || cluster->transfer.role != TRANSFER_NONE) return;
    /* If two nodes were promoted in the same shard and have the same config epoch, one of them must
     * raise its epoch, even without the voters' consent. */
    if (!(is_first && is_rival && is_promoted)) {
        if (!epochs_may_rise(cluster)) return;
        if (me->slot_count > 0 && me->replica_count > 0 && epochs_can_be_voted(cluster)) {
            cluster->transfer.wants_epoch = true;
            cluster_deadline_set(cluster, DEADLINE_TRANSFER, cluster->now_ms);
            return;
        }
    }
    cluster->current_epoch++;
    ensure(cluster->current_epoch > me->config_epoch);
    me->config_epoch = cluster->current_epoch;
    cluster_save_first(cluster);
    cluster_changed(cluster);
    cluster_emit(cluster, EVENT_EPOCH_COLLISION, .node = event_peer(sender),
                 .epoch = me->config_epoch);
}
