/* CLUSTER RECOVER, by which `eir-cli --cluster recover` makes a node serve without waiting for
 * nodes that are stopped for good.
 *
 * Those nodes may return after all, with epochs from failovers that this node has missed. If this
 * node took only the next config epoch, as a TAKEOVER does, they would win its slots, and erase
 * every write since the recovery. So it takes a far higher epoch. */
#include "cluster/group/group.h"
#include "cluster/orders.h"
#include "cluster/placement/rules.h"

/* A recovery raises the current epoch by this much, which is more epochs than a node can have
 * missed. */
#define EPOCH_GAP 1000000

static bool is_absent(const struct cluster *cluster, const struct peer *peer)
{
    return peer != cluster->me && !peer_is_heard(peer);
}

/* Records that the shard may have lost data. If its primary has served all along, probably nothing
 * is lost, so no alarm is raised for operators. Even then, the record makes an absent node save its
 * data when it returns. */
static void record_loss(struct cluster *cluster, struct peer *primary, bool has_served)
{
    struct node_id absent[LOSS_NODES_MAX];
    size_t count = 0;
    /* Put the primary first in the list of absent nodes, because reports of the data loss name the
     * first node. */
    if (is_absent(cluster, primary)) absent[count++] = primary->id;
    PEERS_EACH(cluster, peer)
    {
        bool is_in_shard = peer != primary && peers_share_shard(peer, primary);
        if (is_in_shard && is_absent(cluster, peer) && count < COUNT_OF(absent))
            absent[count++] = peer->id;
    }
    struct position position = lineage_position(cluster);
    if (count > 0 || lineage_is_ahead_of(cluster, &position))
        losses_record_shard(cluster, primary, absent, count, has_served);
}

static void claim_slots(struct cluster *cluster, struct peer *primary)
{
    struct peer *me = cluster->me;
    cluster->current_epoch = epochs_highest(cluster) + EPOCH_GAP;
    if (peer_is_replica(me)) {
        role_note_takeover(cluster, false);
        role_promote(cluster, cluster->current_epoch, "CLUSTER RECOVER was run");
        return;
    }
    for (unsigned slot = 0; primary != me && primary->slot_count > 0; slot++) {
        if (slot_owner(cluster, slot) != primary) continue;
        move_clear(cluster, slot);
        slot_bind(cluster, slot, me);
    }
    epochs_adopt(cluster);
    lineage_end_check(cluster, "CLUSTER RECOVER was run");
    cluster->pong_to_all = true;
}

void order_recover(struct cluster *cluster, const struct cluster_order *order,
                   struct cluster_answer *answer)
{
    ensure(order->type == ORDER_RECOVER);
    struct peer *me = cluster->me, *primary = peers_find(cluster, &order->id);
    bool is_own = primary == peer_shard_primary(me);
    bool serves = peer_is_primary(me) && lineage_serves(cluster) && !cluster->options.is_witness;
    bool is_classic = cluster->mode->kind == MODE_CLASSIC;
    if (primary == NULL || !peer_is_owner(primary)) {
        order_refuse(answer, "ERR That node is unknown, or owns no slots");
    } else if (!is_own && !(serves && is_absent(cluster, primary))) {
        order_refuse(answer, "ERR Only a primary that serves can replace another shard, and only "
                             "an absent one");
    } else if (!cluster->shown.is_data_checked || (!is_classic && !serves)) {
        order_refuse(answer, "ERR This node is loading, or in consensus mode");
    } else {
        record_loss(cluster, primary, is_own && serves);
        /* Claim the slots only in classic mode. In consensus mode slots move by commits, which
         * returning nodes obey. */
        if (is_classic) claim_slots(cluster, primary);
    }
}
