/* What a primary in a pair tells of its data: heartbeats (repl/pair_heartbeat.h), and at the
 * standby, that it has all writes of a cluster that yields. */
#include "node/aof/aof.h"
#include "node/bus/bus.h"
#include "node/core/commit.h"
#include "node/standby/internal.h"
#include "persist/snapshot.h"
#include "repl/primary.h"

#define HEARTBEAT_MS 500

static bool is_copied(const struct node *node)
{
    return pair_is_copied(&node->standby->pair) && cluster_peer_slot_count(node->cluster, 0) > 0;
}

const char *heartbeats_why_not_fed(const struct node *node)
{
    if (node->cluster != NULL && is_copied(node) && own_shard_is_served(node)) return NULL;
    return "NOMASTERLINK Can't SYNC: this node is no serving primary of an active cluster";
}

static void send_if_due(struct node *node)
{
    struct standby *standby = node->standby;
    struct pair_heartbeat heartbeat = backlog_lineage(node->backlog)->heartbeat;
    bool is_own = pair_is_copied(&standby->pair);
    uint64_t yield = is_own ? own_yield(node) : heartbeat.yield;
    if (yield == standby->heartbeats.sent_yield &&
        node->clock.now_ms - standby->heartbeats.sent_ms < HEARTBEAT_MS)
        return;
    standby->heartbeats.sent_ms = node->clock.now_ms;
    standby->heartbeats.sent_yield = yield;
    if (is_own ? !own_shard_is_served(node) : cluster_peer_primary(node->cluster, 0) >= 0) return;
    if (is_own) heartbeat = own_heartbeat(node);
    if (node->is_standby) backlog_set_heartbeat(node->backlog, &heartbeat);
    primary_send_heartbeat(node->primary, &heartbeat, node->is_standby, node->repl_effects);
}

/* Whether this shard has all writes of the cluster that yields, and a failover would lose none. */
static bool has_yielded_writes(struct node *node)
{
    const struct lineage *lineage = backlog_lineage(node->backlog);
    if (!standby_has_yield(node) || !node->follow->is_from_active) return false;
    if (lineage->heartbeat.slots != own_slots(node) || !own_shard_is_served(node)) return false;
    /* The tool has checked these, but a restore, for one, may have begun since. */
    if (own_why_no_writes(node) != NULL || node->aof->state == AOF_NEEDS_BASE) return false;
    if (!commit_is_synced_by_policy(node, lineage->offset)) {
        commit_request_sync(node);
        return false;
    }
    return commit_find_lagging_successor(node, lineage->offset) == NULL ||
           STANDBY_PLANTS(node, PLANT_YIELD_IGNORES_REPLICAS);
}

void heartbeats_turn(struct node *node)
{
    send_if_due(node);
    uint64_t yield = has_yielded_writes(node) ? node->standby->pair.generation : 0;
    if (yield == node->follow->yield) return;
    node->follow->yield = yield;
    bus_tell_facts(node);
}

void heartbeats_drop_links(struct node *node)
{
    if (!is_copied(node)) primary_drop_standby(node->primary, node->repl_effects);
}

/* ---- snapshots ---- */

void heartbeats_write_aux(const struct node *node, struct snapshot_options *options,
                          bool is_streamed)
{
    struct pair_heartbeat heartbeat = backlog_lineage(node->backlog)->heartbeat;
    if (is_streamed && is_copied(node))
        heartbeat = own_heartbeat(node);
    else if (!node->is_standby)
        return;
    options->standby = pair_heartbeat_print(&heartbeat, node->standby->heartbeats.aux);
}

void heartbeats_read_aux(struct node *node, const struct snapshot_result *result, bool is_full_sync)
{
    struct pair_heartbeat heartbeat = pair_heartbeat_parse(buffer_bytes(&result->standby));
    backlog_set_heartbeat(node->backlog, &heartbeat);
}
