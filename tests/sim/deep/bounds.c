/* Measures how long a node waits for the absent nodes of its shard. When this wait
 * ends, only recovery rules 5 and 6 (docs/internals/elections.md) can lose a confirmed write, and
 * only if no replica is eligible for promotion: an eligible replica would have that write. */
#include "bounds.h"

#include "cluster/recovery_view.h"
#include "cluster/state/position.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "sim/outage/oracle.h"

/* The time allowed for slow disks: three saves, each of which the simulator may delay by two
 * seconds (job_later in node.c). */
#define DISK_MS 6000

struct outage_settings bounds_settings(const struct deep *deep)
{
    const struct deep_options *options = &deep->options;
    return (struct outage_settings){ .node_count = deep->node_count,
                                     .node_timeout_ms = options->node_timeout_ms,
                                     .silence_timeout_ms = options->silence_timeout_ms,
                                     .disk_ms = DISK_MS,
                                     .accept_loss = options->accept_loss,
                                     .has_consensus = options->has_consensus,
                                     .has_names = options->has_names,
                                     .keeps_files = options->saves || options->has_aof,
                                     .has_aof = options->has_aof,
                                     .syncs_every_write = options->syncs_always };
}

void bounds_observe(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    const struct cluster *cluster = shell->node->cluster;
    if (cluster == NULL || cluster_recovery_wait(cluster).reason == RECOVERY_NONE) {
        shell->waits_since_ms = 0;
        return;
    }
    if (shell->waits_since_ms == 0) shell->waits_since_ms = deep->now_ms;
    struct outage_settings settings = bounds_settings(deep);
    struct oracle_shard facts = { .has_heard = true };
    facts.primary = look_is_primary(deep, who) ? ORACLE_HEARD : ORACLE_UNHEARD;
    node_set shard = look_shard(deep, who), unheard = 0;
    for (unsigned other = 0; other < deep->node_count; other++) {
        if (!(shard & NODE_BIT(other))) continue;
        const struct deep_node *its = &deep->nodes[other];
        bool is_cut = (deep->cut[who][other] | deep->cut[other][who]) & (CUT_BUS | CUT_DIALS);
        if (other != who && (!node_shell_runs(its) || is_cut))
            unheard |= NODE_BIT(other);
        else
            facts.has_copy |= its->has_loaded && position_exists(its->node->cluster);
    }
    if (unheard == 0 || look_has_in_sync_set(deep, who)) return;
    facts.has_unheard = true;
    if (deep->now_ms - shell->waits_since_ms >= oracle_ask(&settings, &facts).wait_ms)
        ledger_give_up(deep, unheard);
}
