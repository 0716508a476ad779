/* What each slot costs (cluster-slot-stats-enabled): the engine counts, and here it is said for
 * which slots. The others start from zero when they come. */
#include "node/bus/slot_stats.h"

#include "cluster/view.h"
#include "engine/builtin/slot_counts.h"
#include "node/core/state.h"

ptrdiff_t slot_stats_owner(const struct cluster *cluster)
{
    ptrdiff_t primary = cluster_peer_primary(cluster, 0);
    return primary < 0 ? 0 : primary;
}

static void slot_stats_refresh(struct node *node, struct permit *permit)
{
    if (!node->config->cluster_slot_stats_enabled) return;
    struct slot_set *counted = service_state(node, &slot_stats_service);
    const int16_t *owners = cluster_slot_owners(node->cluster);
    ptrdiff_t owner = slot_stats_owner(node->cluster);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        bool is_shown = owners[slot] >= 0 && owners[slot] == owner;
        if (is_shown == slot_set_has(counted, slot)) continue;
        engine_slot_count_reset(node->engine, slot);
        if (is_shown)
            slot_set_add(counted, slot);
        else
            slot_set_remove(counted, slot);
    }
}

const struct service slot_stats_service = {
    .name = "slot_stats",
    .size = sizeof(struct slot_set),
    .slots_changed = slot_stats_refresh,
};
