/* The record of the cluster's role in a pair, as the field eir-pair of nodes.conf. */
#include "cluster/group/pair_record.h"

#include "cluster/group/internal.h"

const struct pair_record *cluster_pair(const struct cluster *cluster)
{
    return &cluster->group->pair;
}

void cluster_set_pair(struct cluster *cluster, const struct pair_record *pair)
{
    ensure(!group_is_active(cluster->group) && cluster->me->slot_count == SLOT_COUNT);
    cluster->group->pair = *pair;
}

void pair_record_follow(struct cluster *cluster)
{
    struct pair_record *kept = &cluster->group->pair;
    struct pair_record now = shared_pair(&group_metadata(cluster)->shared.items);
    /* A node without slots may have brought its record from another cluster. */
    bool is_trusted = peer_has_slots(peer_shard_primary(cluster->me));
    if (is_trusted && kept->revision > now.revision) return;
    if (kept->revision != now.revision || kept->role != now.role) cluster_save_first(cluster);
    *kept = now;
}

void pair_record_write(const struct cluster *cluster, struct buffer *into)
{
    pair_print(&cluster->group->pair, into);
}

bool pair_record_read(struct cluster *cluster, struct bytes text)
{
    return pair_parse(text, &cluster->group->pair);
}
