/* Updates this node's view of the cluster from the committed metadata: members, roles, config
 * epochs, the slot map and open slots.
 *
 * A node may miss versions, so this file never asks what one commit has changed. It compares the
 * whole view with the metadata. A shard is shown with its last started primary, even while the
 * voters wait for that primary's lease to run out: replicas keep its stream, and clients its
 * address, until a successor can serve. */
#include "cluster/gossip/rules.h"
#include "cluster/group/internal.h"
#include "cluster/group/pair_record.h"
#include "cluster/group/sync_settings.h"
#include "cluster/liveness/rules.h"

struct application {
    const struct metadata *metadata;
    /* This node's shard; NULL if it is a witness or was removed. */
    const struct metadata_shard *mine;
    struct peer **primaries; /* owned; each shard's primary, or NULL if that node was forgotten */
    struct slot_set lost;    /* the slots that this node has lost to another shard */
    struct peer *taker;      /* the primary that now owns the slots this node has lost */
};

/* --- members --- */

/* A member that is not known yet is added without an address, which gossip brings later. */
static struct peer *find_or_add(struct cluster *cluster, const struct node_id *id)
{
    struct peer *peer = peers_find(cluster, id);
    if (peer != NULL || cluster->peer_count == PEER_COUNT_MAX) return peer;
    peer = peers_add(cluster, id, NODE_PRIMARY | NODE_NOADDR);
    prng_hex(&cluster->prng, peer->shard_id.hex, NODE_ID_SIZE);
    peer->ping_sent_ms = cluster->now_ms;
    ban_remove(cluster, id);
    heartbeat_schedule(cluster, peer);
    cluster_save_later(cluster);
    cluster_changed(cluster);
    return peer;
}

static void apply_members(struct cluster *cluster, const struct metadata *metadata)
{
    for (size_t i = 0; i < metadata->member_count; i++) {
        struct peer *peer = find_or_add(cluster, &metadata->members[i].identity.node);
        if (peer == NULL) continue;
        peer->is_member = true;
        peer->group.is_succeeded = metadata->members[i].is_succeeded;
        peer->is_witness = metadata->members[i].is_witness;
    }
}

/* Returns why the cluster has removed the peer automatically, or NULL. The metadata do not say why,
 * so the reason is inferred. Silence for half the removal timeout is taken as the reason, since
 * this node may have restarted and missed part of the silence. A wrong guess is harmless: after a
 * CLUSTER FORGET, the node that ran the command creates the tombstone that keeps the peer out. */
static const char *why_removed_by_itself(const struct cluster *cluster, const struct peer *peer)
{
    if (tombstone_exists(cluster, &peer->id)) return NULL;
    if (peer->group.is_succeeded) return "a node with its cluster-member-name has succeeded it";
    bool is_dead = cluster->group->is_self_formed &&
                   group_peer_is_dead(cluster, peer, group_removal_ms(cluster) / 2);
    return is_dead ? "it has not been heard for a long time" : NULL;
}

/* Forgets the peers that are no longer members. As in classic mode, a replica does not forget its
 * own primary, because it will stand for election to replace that primary. */
static void forget_former_members(struct cluster *cluster, const struct metadata *metadata)
{
    for (uint32_t i = cluster->peer_count; i-- > 0;) {
        struct peer *peer = cluster->peers[i];
        if (metadata_find_member(metadata, &peer->id) != NULL) continue;
        bool was_member = peer->is_member || peer->group.is_removed;
        peer->is_member = false;
        peer->group.is_removed = was_member && peer == cluster->me->primary;
        if (peer == cluster->me || peer == cluster->me->primary) continue;
        if (!was_member && !tombstone_exists(cluster, &peer->id)) continue;
        const char *cause = why_removed_by_itself(cluster, peer);
        if (cause != NULL)
            cluster_emit(cluster, EVENT_DEAD_NODE_REMOVED, .node = event_peer(peer),
                         .cause = cause);
        else
            cluster_emit(cluster, EVENT_NODE_REMOVED, .node = event_peer(peer));
        ban_add(cluster, &peer->id, cluster->options.blacklist_ttl_ms);
        struct node_id id = peer->id;
        /* A removed member gets a tombstone only if an operator removed it, and not if it was
         * removed automatically as dead. Whether it is alive now cannot tell the two apart: a dead
         * member may return between the proposal of its removal and the commit. */
        bool is_ordered = peer->group.is_being_forgotten || !cluster->group->is_self_formed;
        peer_forget(cluster, peer);
        if (cause == NULL && is_ordered && node_id_equal(&metadata->leader, &cluster->me->id))
            tombstone_put(cluster, &id);
    }
}

/* --- roles of other nodes --- */

static void set_shard(struct cluster *cluster, struct peer *peer, const struct node_id *id)
{
    if (node_id_equal(&peer->shard_id, id)) return;
    peer->shard_id = *id;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

static void set_epoch(struct cluster *cluster, struct peer *primary, uint64_t epoch)
{
    if (primary->config_epoch == epoch) return;
    primary->config_epoch = epoch;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

static struct peer *find_primary(struct cluster *cluster, const struct application *application,
                                 const struct metadata_shard *shard)
{
    const struct node_id *id = &shard->primary.node;
    if (metadata_shard_of(application->metadata, id) == shard) return peers_find(cluster, id);
    if (shard != application->mine || node_id_equal(id, &cluster->me->id)) return NULL;
    struct peer *forgotten = find_or_add(cluster, id);
    if (forgotten != NULL) failure_declare(cluster, forgotten);
    return forgotten;
}

static void apply_primaries(struct cluster *cluster, struct application *application)
{
    const struct metadata *metadata = application->metadata;
    for (size_t i = 0; i < metadata->shard_count; i++) {
        const struct metadata_shard *shard = &metadata->shards[i];
        struct peer *primary = find_primary(cluster, application, shard);
        application->primaries[i] = primary;
        if (primary == NULL || primary == cluster->me) continue;
        if (peer_is_replica(primary)) {
            const struct peer *former = primary->primary;
            if (former != NULL && former->slot_count > 0 && shard != application->mine &&
                node_id_equal(&former->shard_id, &shard->id))
                cluster_emit(cluster, EVENT_NODE_PROMOTED, .node = event_peer(primary),
                             .slots = event_slot_set(peer_slots(cluster, primary->primary)),
                             .other = event_peer(former), .epoch = shard->config_epoch);
            peer_set_primary(cluster, primary, NULL);
        }
        set_shard(cluster, primary, &shard->id);
        set_epoch(cluster, primary, shard->config_epoch);
    }
}

static void apply_replicas(struct cluster *cluster, const struct application *application)
{
    const struct metadata *metadata = application->metadata;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        struct peer *peer = peers_find(cluster, &member->identity.node);
        if (peer == NULL || peer == cluster->me || member->is_witness) continue;
        struct peer *primary = application->primaries[member->shard];
        if (primary == peer) continue;
        if (primary == NULL && (peer_is_primary(peer) || peer->primary != NULL))
            peer_set_replica_of_unknown(cluster, peer);
        if (primary != NULL && (peer_is_primary(peer) || peer->primary != primary)) {
            peer_set_primary(cluster, peer, primary);
            /* Save a new replica of this node to nodes.conf before any message is sent: after a
             * restart, this primary must know whom to ask for newer data. */
            if (primary == cluster->me) cluster_save_first(cluster);
        }
        set_shard(cluster, peer, &metadata->shards[member->shard].id);
    }
}

/* --- the role of this node --- */

static void lead(struct cluster *cluster, const struct metadata_shard *shard)
{
    struct group *group = cluster->group;
    struct peer *me = cluster->me;
    bool is_successor = me->primary != NULL && node_id_equal(&me->shard_id, &shard->id);
    me->shard_id = shard->id;
    me->config_epoch = MIN(me->config_epoch, shard->config_epoch);
    if (!is_successor) {
        role_lead(cluster);
        /* After REPLICATE NO ONE this node is alone in a new shard, and keeps no data. */
        if (!metadata_shard_has_slots(group->committed.metadata, shard))
            effects_add(cluster, CLUSTER_FLUSH);
        return;
    }
    const char *cause = "the voters had promoted it earlier";
    if (group_tenure_is_mine(cluster, &shard->primary)) {
        cause = role_takeover_cause(group->takeover);
        cluster->counters.takeovers[group->takeover]++;
        group->recoveries += group->is_recovering;
        cluster_emit(cluster, EVENT_PROMOTION_COMMITTED, .epoch = shard->config_epoch);
    }
    role_promote(cluster, shard->config_epoch, cause);
}

static void follow(struct cluster *cluster, struct peer *primary)
{
    struct group *group = cluster->group;
    enum event_kind why = EVENT_FOLLOWS_BY_COMMAND;
    if (peers_share_shard(primary, cluster->me))
        why = EVENT_FOLLOWS_SLOTS;
    else if (node_id_equal(&group->place, &primary->id))
        why = group->place_cause;
    else if (names_has_predecessor(cluster))
        why = EVENT_FOLLOWS_BY_NAME;
    group->place = (struct node_id){ { 0 } };
    group->place_until_ms = 0;
    role_follow(cluster, primary, why);
}

static void apply_my_role(struct cluster *cluster, const struct application *application)
{
    struct peer *me = cluster->me;
    const struct metadata *metadata = application->metadata;
    /* A node that was removed and has been met again asks to join its old shard. */
    const struct metadata_shard *shard =
        me->is_member ? application->mine : metadata_find_shard(metadata, &me->shard_id);
    struct peer *primary = shard != NULL ? application->primaries[shard - metadata->shards] : NULL;
    if (primary == NULL) return;
    if (primary == me && peer_is_replica(me)) lead(cluster, shard);
    if (primary != me && me->primary != primary) follow(cluster, primary);
    if (primary == me) set_epoch(cluster, me, shard->config_epoch);
    set_shard(cluster, me, &shard->id);
}

/* --- slots --- */

static void apply_slots(struct cluster *cluster, struct application *application)
{
    const uint16_t *owners = application->metadata->owners;
    bool has_changed = false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        struct peer *owner = owners[slot] == NO_SHARD ? NULL : application->primaries[owners[slot]];
        if (cluster->owner[slot] == (owner != NULL ? (int16_t)owner->index : -1)) continue;
        if (slot_owner(cluster, slot) == cluster->me && owner != NULL && cluster->me->is_member) {
            slot_set_add(&application->lost, slot);
            application->taker = owner;
        }
        slot_bind(cluster, slot, owner);
        slot_set_remove(&cluster->group->move.disowned, slot);
        has_changed = true;
    }
    if (has_changed) cluster_save_later(cluster);
}

/* Clears the MIGRATING or IMPORTING mark of a slot that has moved. If the node at the other end of
 * a migration was replaced, points the mark at its successor, which ASK must name. */
static void apply_open_slots(struct cluster *cluster)
{
    const struct peer *mine = peer_shard_primary(cluster->me);
    for (uint32_t i = cluster->move_count; i-- > 0;) {
        struct slot_move move = cluster->moves[i];
        struct peer *partner = peer_shard_primary(move.partner);
        bool is_owned = slot_owner(cluster, move.slot) == mine;
        if (is_owned == (move.state == SLOT_IMPORTING) || partner == cluster->me)
            move_clear(cluster, move.slot);
        else if (partner != move.partner)
            move_set(cluster, move.slot, move.state, partner);
    }
}

static void give_up_slots(struct cluster *cluster, const struct application *application)
{
    moves_drop_keys(cluster, &application->lost);
    if (application->taker == NULL) return;
    bool was_held = cluster->transfer.role == TRANSFER_SOURCE;
    cluster_emit(cluster, was_held ? EVENT_SLOTS_MOVED : EVENT_SLOTS_LOST,
                 .node = event_peer(application->taker),
                 .slots = event_slot_set(&application->lost),
                 .epoch = application->taker->config_epoch);
    if (cluster->me->slot_count == 0 && cluster->options.allow_replica_migration)
        joining_follow(cluster, application->taker, EVENT_FOLLOWS_LAST_SLOT);
}

void apply_metadata(struct cluster *cluster)
{
    struct group *group = cluster->group;
    const struct metadata *metadata = group_metadata(cluster);
    ensure(metadata != NULL && metadata->group.phase != GROUP_PREPARING);
    struct application application = { .metadata = metadata, .mine = group_my_shard(cluster) };
    application.primaries = memory_alloc_zero((metadata->shard_count + 1) * sizeof(struct peer *));
    bool had_slots = peer_has_slots(cluster->me);
    group->applied_version = group->committed.value->stamp.version;
    group->is_self_formed |= metadata->group.is_self_formed;
    cluster->current_epoch = MAX(cluster->current_epoch, metadata->highest_epoch);

    sync_settings_follow(cluster);
    apply_members(cluster, metadata);
    cluster->me->is_member = metadata_find_member(metadata, &cluster->me->id) != NULL;
    apply_primaries(cluster, &application);
    apply_my_role(cluster, &application);
    apply_slots(cluster, &application);
    apply_replicas(cluster, &application);
    apply_open_slots(cluster);
    give_up_slots(cluster, &application);
    forget_former_members(cluster, metadata);
    pair_record_follow(cluster);
    memory_free(application.primaries);

    /* The metadata gave this node its slots before it restarted, so the keys of those slots may
     * have been lost in the restart. */
    if (!had_slots && peer_has_slots(cluster->me) &&
        !group_tenure_is_mine(cluster, &application.mine->primary))
        lineage_on_slots_committed(cluster);
}
