/* What the rules above the bus show of themselves in every header, as plain reads of the state.
 *
 * They stand here, below the effects, because each message asks them, and those rules themselves
 * send messages. */
#include "cluster/state/rules.h"

bool position_exists(const struct cluster *cluster)
{
    const char *shard_id = cluster->facts.epoch.shard_id;
    if (!cluster->facts.has_synced) return false;
    return shard_id[0] == 0 || memcmp(shard_id, cluster->me->shard_id.hex, NODE_ID_SIZE) == 0;
}

bool position_refuses_failover(const struct cluster *cluster)
{
    const struct cluster_options *options = &cluster->options;
    return options->replica_no_failover ||
           (options->no_failover_if_empty && !cluster->facts.has_synced);
}

bool position_is_attached(const struct cluster *cluster)
{
    const struct peer *primary = cluster->me->primary;
    if (IS_CLASSIC(cluster)) return true;
    if (!position_exists(cluster)) return false;
    if (primary == NULL) return true;
    if (cluster->positions.attachment != ATTACHMENT_AS_LOADED)
        return cluster->positions.attachment == ATTACHMENT_SYNCED;
    uint64_t epoch = cluster->facts.epoch.config_epoch;
    return epoch == 0 || epoch >= primary->config_epoch;
}

uint64_t position_offset_shown(const struct cluster *cluster)
{
    bool is_shown = peer_is_primary(cluster->me) || position_is_attached(cluster);
    return is_shown ? cluster->facts.offset : 0;
}

bool peer_needs_in_sync(const struct peer *peer)
{
    const struct peer *primary = peer->primary != NULL ? peer->primary : peer;
    return peer->has_in_sync_set && primary->slot_count > 0;
}

bool peer_is_in_sync(const struct cluster *cluster, const struct peer *peer)
{
    if (peer->in_sync_incarnation == 0) return false;
    uint64_t incarnation = peer == cluster->me ? cluster->incarnation : peer->incarnation;
    return peer->in_sync_incarnation == incarnation || IS_PLANTED(cluster, PLANT_MEMBER_BY_NODE_ID);
}

bool peer_is_outside_in_sync(const struct cluster *cluster, const struct peer *peer)
{
    return peer_needs_in_sync(peer) && !peer_is_in_sync(cluster, peer) &&
           !IS_PLANTED(cluster, PLANT_OUTSIDER_ELECTED);
}

bool position_has_failing_disk(const struct cluster *cluster)
{
    return cluster->facts.disk_alarms > 0 || cluster->facts.cannot_save;
}

/* A promotion needs the disk, and could hang there. The replica stays eligible all the same:
 * otherwise the voters would see no replica that is up to date, and wait for the node timeout. A
 * replica that would evict keys comes next to last. */
uint32_t position_priority(const struct cluster *cluster)
{
    bool is_failing = cluster->facts.cannot_persist || position_has_failing_disk(cluster);
    if (is_failing) return UINT32_MAX;
    return cluster->facts.lacks_memory ? UINT32_MAX - 1 : cluster->options.replica_priority;
}

bool election_is_standing(const struct cluster *cluster)
{
    return cluster->shown.is_candidate;
}

bool manual_is_paused(const struct cluster *cluster)
{
    return cluster->shown.is_paused || cluster->shown.is_data_lost;
}

bool lineage_is_mute(const struct cluster *cluster)
{
    ensure(!cluster->shown.is_mute || cluster->shown.is_data_lost);
    return cluster->shown.is_mute;
}

bool formation_is_open(const struct cluster *cluster)
{
    return cluster->shown.is_formation_wanted && !cluster->shown.is_formation_done;
}

bool shard_is_importing(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->move_count; i++)
        if (cluster->moves[i].state == SLOT_IMPORTING) return true;
    return cluster->facts.imports_slots;
}

bool duplicate_id_is_out(const struct cluster *cluster)
{
    ensure(!cluster->is_duplicate_id || !IS_CLASSIC(cluster));
    return cluster->is_duplicate_id;
}
