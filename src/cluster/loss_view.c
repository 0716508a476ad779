/* The losses of data to show to an operator. */
#include "cluster/loss_view.h"

#include "cluster/group/group.h"
#include "cluster/state/internal.h"

size_t cluster_loss_count(const struct cluster *cluster)
{
    const struct loss_records *records = &cluster->losses.records;
    size_t count = 0;
    for (uint32_t i = 0; i < records->count; i++)
        count += losses_is_shown(cluster, &records->items[i]);
    return count;
}

const struct loss_record *cluster_loss_at(const struct cluster *cluster, size_t index)
{
    const struct loss_records *records = &cluster->losses.records;
    for (uint32_t i = 0;; i++) {
        ensure(i < records->count);
        if (losses_is_shown(cluster, &records->items[i]) && index-- == 0) return &records->items[i];
    }
}

const struct loss_records *cluster_all_losses(const struct cluster *cluster)
{
    return &cluster->losses.records;
}

bool cluster_loss_awaits_me(const struct cluster *cluster, const struct loss_record *record)
{
    return losses_awaits(record, &cluster->me->id);
}

bool cluster_has_loaded_less(const struct cluster *cluster)
{
    return cluster->losses.has_loaded_less;
}

bool cluster_accepts_loss(const struct cluster *cluster)
{
    return group_loss_policy(cluster) == LOSS_YES;
}
