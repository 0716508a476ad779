/* Collects this node's statistics for the status page. It only reads existing counters, and takes
 * no measurements of its own. */
#include "node/bus/own_stats.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "keyspace/hidden.h"
#include "node/backup/last.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include <stdio.h>

/* Keys of slots that are being imported are left out, since their owner still counts them. */
static uint64_t count_keys(const struct keyspace *keyspace)
{
    uint64_t count = 0;
    for (uint32_t db = 0; keyspace != NULL && db < keyspace_database_count(keyspace); db++)
        count += keyspace_shown_count(keyspace, db);
    return count;
}

struct replica_stats own_stats_of_replica(const struct node *node, const struct follower_view *view)
{
    struct replica_stats replica = {
        .lag_bytes = (uint64_t)MAX(backlog_lineage(node->backlog)->offset - view->offset, 0),
        .ack_age_ms = (uint32_t)MIN(MAX(view->lag_ms, 0), (time_ms)UINT32_MAX),
    };
    struct node_id id;
    if (node_id_parse(bytes_text(view->node_id), &id)) replica.id = id;
    return replica;
}

struct gathering {
    const struct node *node;
    struct node_stats *stats;
};

static void add_replica(void *context, const struct follower_view *view)
{
    struct gathering *gathering = context;
    struct node_stats *stats = gathering->stats;
    /* As in INFO, do not count a replica as a client. */
    if (stats->client_count > 0) stats->client_count--;
    if (view->state != FOLLOWER_ONLINE || stats->replica_count == STATS_REPLICAS_MAX) return;
    struct replica_stats replica = own_stats_of_replica(gathering->node, view);
    if (!node_id_is_none(&replica.id)) stats->replicas[stats->replica_count++] = replica;
}

static enum stream_phase stream_phase_of(const struct node *node)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    if (view.state == REPLICA_IDLE) return STREAM_NONE;
    if (view.state == REPLICA_CONNECTED) return STREAM_UP;
    return view.state >= REPLICA_SYNC ? STREAM_SYNCING : STREAM_DOWN;
}

/* Finds or adds the entry for keys that move to `target`. Returns NULL if there are too many
 * targets. */
static struct move_stats *find_move_by_key(struct node_stats *stats, const struct node_id *target)
{
    for (unsigned i = 0; i < stats->move_count; i++)
        if (stats->moves[i].phase == MOVE_BY_KEY && node_id_equal(&stats->moves[i].target, target))
            return &stats->moves[i];
    if (stats->move_count == STATS_MOVES_MAX) return NULL;
    stats->moves[stats->move_count] =
        (struct move_stats){ .target = *target, .phase = MOVE_BY_KEY };
    return &stats->moves[stats->move_count++];
}

static void add_open_slots(const struct cluster *cluster, struct node_stats *stats)
{
    struct cluster_status status;
    cluster_status(cluster, &status);
    if (!status.import_or_migration_open || !status.is_primary) return;
    for (unsigned slot = 0, end; slot < SLOT_COUNT; slot = end) {
        struct slot_view view;
        cluster_slot_view(cluster, slot, &view);
        end = cluster_slot_run_end(cluster, slot);
        if (view.state != SLOT_MIGRATING || node_id_is_none(&view.partner)) continue;
        struct move_stats *move = find_move_by_key(stats, &view.partner);
        if (move != NULL) move_stats_add_slots(move, slot, end - 1);
    }
}

static struct node_details details_of(const struct node *node)
{
    uint64_t commands = turns_rate(node, RATE_COMMANDS);
    return (struct node_details){
        .version = EIR_VERSION,
        .errors_per_s = turns_rate(node, RATE_ERRORS),
        .command_ns = commands > 0 ? turns_rate(node, RATE_COMMAND_NS) / commands : 0,
        .last_backup_s = (uint64_t)MAX(backup_last_time_s(node), 0),
        .has_aof = node->config->appendonly,
        .has_save_points = node->config->save.count > 0,
        .page_port =
            node->config->http.status != CONFIG_STATUS_NO ? (uint16_t)node->config->http.port : 0,
    };
}

void own_stats_gather(const struct node *node, struct node_stats *stats)
{
    *stats = (struct node_stats){
        .used_bytes = memory_used(),
        .maxmemory_bytes = node_memory_limit(node),
        .key_count = count_keys(node->keyspace),
        .commands_per_s = turns_rate(node, RATE_CLIENT_COMMANDS),
        .uptime_s = (uint32_t)((node->clock.now_ms - node->started.now_ms) / 1000),
        .evicts = node->config->maxmemory_policy != CONFIG_POLICY_NOEVICTION &&
                  !container_sets_limit(node),
        .is_loading = node_is_loading(node),
        .stream = stream_phase_of(node),
        .synced_key_count = count_keys(node->follow->incoming),
        .details = details_of(node),
        .reads = { turns_rate(node, RATE_READS_SERVED), turns_rate(node, RATE_READS_RETURNED) },
    };
    if (stats->reads.returned_per_s > 0)
        bytes_to_text(bytes_text(read_return_row(node->traffic.replica_reads.last_return).text),
                      stats->reads.why_returned, sizeof(stats->reads.why_returned));
    const char *problem = permit_why_not_serving(node);
    if (problem == NULL && !node_is_replica(node)) problem = engine_why_no_writes(node->engine);
    if (problem == NULL) problem = engine_permit(node->engine)->misconf;
    if (problem != NULL) (void)snprintf(stats->problem, sizeof(stats->problem), "%s", problem);
    services_add_stats(node, stats);
    struct gathering gathering = { node, stats };
    primary_each(node->primary, node->clock.now_ms, add_replica, &gathering);
    if (node->cluster != NULL) add_open_slots(node->cluster, stats);
}
