/* The table of all kinds of fault that the deep simulator injects, and the code of the simple
 * kinds, which need no setup. */
#include "faults.h"

#include "cluster/view.h"
#include "commits.h"
#include "copies.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "sync_client.h"

/* The time that a failover may take beyond the node timeouts. It covers a few saves of nodes.conf,
 * which may take two seconds each. */
#define ELECTION_MS 10000

void fault_expect_service(struct deep *deep, unsigned slot, node_set away)
{
    if (deep->wants_consensus && !commits_survive(deep, away)) return;
    time_ms limit_ms = 2 * deep->options.node_timeout_ms + ELECTION_MS;
    unsigned group = slot / (SLOT_COUNT / GROUP_COUNT), copies = deep->options.sync_copies;
    bool is_served = deep_await(deep, look_is_served, slot, limit_ms);
    /* With cluster-sync-copies only a member of the in-sync set can take over, so service is
     * expected only if such a member is left. */
    unsigned left =
        copies > 0 ? (unsigned)__builtin_popcount(copies_living(deep, group) & ~away) : 1;
    if (!is_served && left > 0)
        deep_violate(deep, "no service: slot %u takes no write for %lld ms, though a replica could",
                     slot, (long long)limit_ms);
    if (copies > 0 && left >= copies && !sync_clients_await_write(deep, group, SYNC_SERVICE_MS))
        deep_violate(deep, "no service: slot %u takes no synchronous write, with %u copies", slot,
                     left);
}

/* Whether the voters may replace this primary after the heartbeat timeout. */
static bool names_successor(const struct deep *deep, unsigned primary)
{
    if (deep->nodes[primary].node == NULL) return false;
    const struct cluster *cluster = deep->nodes[primary].node->cluster;
    struct lease_view lease;
    cluster_lease_view(cluster, &lease);
    return lease.by_heartbeat > 0 && !cluster_lacks_successor(cluster);
}

/* Applies the fault to a primary. Its slot must be served afterwards: either the primary keeps its
 * lease, or a replica replaces it. */
static void harm_primary(struct deep *deep, struct episode *episode)
{
    bool has_replica = look_replicas(deep, episode->primary) != 0;
    bool is_bounded = deep->ledger->failed == 0 && names_successor(deep, episode->primary);
    harm_apply(deep, episode->fault->harm, episode->primary);
    if (is_bounded) deep->ledger->bounded = NODE_BIT(episode->primary);
    deep_run(deep, harm_draw_duration(deep));
    if (!has_replica || prng_chance(&deep->prng, 1, 2)) return;
    fault_expect_service(deep, episode->slot, NODE_BIT(episode->primary));
    deep_run(deep, 500);
}

static void harm_replica(struct deep *deep, struct episode *episode)
{
    enum harm harm = harm_draw(deep);
    harm_apply(deep, harm, harm_draw_node(deep, look_replicas(deep, episode->primary)));
    deep_run(deep, harm_draw_duration(deep));
}

static void force_failover(struct deep *deep, struct episode *episode)
{
    unsigned replica = harm_draw_node(deep, look_replicas(deep, episode->primary));
    ledger_excuse(deep, NODE_BIT(episode->primary));
    if (prng_chance(&deep->prng, 1, 2)) harm_apply(deep, HARM_CUT, episode->primary);
    operator_ask(deep, replica, "CLUSTER FAILOVER FORCE");
    deep_run(deep, harm_draw_duration(deep));
}

/* The primary runs a slow command, which may outlast its lease. */
static void slow_command(struct deep *deep, struct episode *episode)
{
    time_ms duration_ms = harm_draw_duration(deep);
    ledger_excuse(deep, NODE_BIT(episode->primary));
    deep_slow(deep, episode->primary, duration_ms);
    deep_run(deep, duration_ms + 500);
}

/* Injects network delays that grow a hundredfold within two seconds. */
static void lag(struct deep *deep, struct episode *episode)
{
    (void)episode;
    ledger_excuse(deep, ALL_NODES);
    time_ms first_ms = prng_between(&deep->prng, 1, 30);
    for (time_ms step = 1; step <= 10; step++) {
        deep->lag_ms = first_ms * step * step;
        deep_run(deep, 200);
    }
    deep_run(deep, harm_draw_duration(deep));
    time_ms lag_ms = deep->lag_ms;
    deep->lag_ms = 0;
    deep_run(deep, lag_ms); /* let packets in flight arrive */
}

/* Partitions the nodes into two random sets. */
static void partition(struct deep *deep, struct episode *episode)
{
    node_set side = NODE_BIT(episode->primary);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (prng_chance(&deep->prng, 1, 4)) side |= NODE_BIT(who);
    ledger_excuse(deep, ALL_NODES);
    deep_cut(deep, side, ~side, CUT_BUS | CUT_DATA);
    deep_cut(deep, ~side, side, CUT_BUS | CUT_DATA);
    deep_run(deep, harm_draw_duration(deep));
}

/* All nodes of a shard stop together, and return one by one. */
static void restart_shard(struct deep *deep, struct episode *episode)
{
    static const enum harm ends[] = { HARM_KILL, HARM_POWER_OFF, HARM_SHUTDOWN };
    node_set shard = look_shard(deep, episode->primary);
    ledger_excuse(deep, shard);
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(shard & NODE_BIT(who))) continue;
        harm_apply(deep, ends[prng_below(&deep->prng, COUNT_OF(ends))], who);
        deep_start_later(deep, who, harm_draw_duration(deep));
    }
    deep_run(deep, harm_draw_duration(deep));
}

/* Injects two or three faults, mostly in one shard, each before the cluster has recovered from the
 * previous one. */
static void overlap(struct deep *deep, struct episode *episode)
{
    node_set shard = look_shard(deep, episode->primary);
    ledger_excuse(deep, ALL_NODES);
    for (int64_t left = prng_between(&deep->prng, 2, 3); left > 0; left--) {
        node_set among = prng_chance(&deep->prng, 1, 4) ? look_owners(deep) : shard;
        enum harm harm = harm_draw(deep);
        harm_apply(deep, harm, harm_draw_node(deep, among));
        deep_run(deep, harm_draw_duration(deep) / 2);
    }
}

#define NEEDS_OF_MOVES (NEEDS_CONSENSUS | NEEDS_TWO_SHARDS | NEEDS_LONG_LEASE | NEEDS_FIXED_ROLES)

/* clang-format off */
const struct fault faults[] = {
    { "kill",            harm_primary,          .weight = 1, .harm = HARM_KILL },
    { "restart",         harm_primary,          .weight = 1, .harm = HARM_RESTART },
    { "power-off",       harm_primary,          .weight = 1, .harm = HARM_POWER_OFF },
    { "pause",           harm_primary,          .weight = 1, .harm = HARM_PAUSE },
    { "cut",             harm_primary,          .weight = 1, .harm = HARM_CUT },
    { "cut-bus",         harm_primary,          .weight = 1, .harm = HARM_CUT_BUS },
    { "cut-one-way",     harm_primary,          .weight = 1, .harm = HARM_CUT_ONE_WAY },
    { "no-dial",         harm_primary,          .weight = 1, .harm = HARM_NO_DIAL },
    { "shutdown",        harm_primary,          .weight = 1, .harm = HARM_SHUTDOWN },
    { "failover",        harm_primary,          .weight = 1, .harm = HARM_FAILOVER,
      .is_planned = true },
    { "forced-failover", force_failover,        .weight = 1 },
    { "replica",         harm_replica,          .weight = 1 },
    { "slow-command",    slow_command,          .weight = 1 },
    { "lag",             lag,                   .weight = 1 },
    { "partition",       partition,             .weight = 1 },
    { "shard-restart",   restart_shard,         .weight = 2 },
    { "overlap",         overlap,               .weight = 3 },
    { "change-shard",    fault_change_shard,    .weight = 3, .needs = NEEDS_TWO_SHARDS },
    { "slow-sync",       fault_slow_sync,       .weight = 2 },
    { "old-history",     fault_old_history,     .weight = 1, .needs = NEEDS_TWO_REPLICAS },
    { "short-pause",     fault_short_pause,     .weight = 1,
      .needs = NEEDS_SHORT_SILENCE | NEEDS_TWO_SHARDS },
    { "wipe",            fault_wipe,            .weight = 1 },
    { "reused-address",  fault_reused_address,  .weight = 2, .needs = NEEDS_TWO_SHARDS },
    { "fresh-nodes",     fault_fresh_nodes,     .weight = 1 },
    { "foreign-cluster", fault_foreign_cluster, .weight = 1 },
    { "move-slots",      fault_move_slots,      .weight = 5, .has_points = true,
      .needs = NEEDS_TWO_SHARDS | NEEDS_FIXED_ROLES },
    { "move-keys",       fault_move_keys,       .weight = 4, .has_points = true,
      .needs = NEEDS_TWO_SHARDS | NEEDS_FIXED_ROLES | NEEDS_NO_SYNC },
    { "crossing-moves",  fault_crossing_moves,  .weight = 2, .needs = NEEDS_TWO_SHARDS },
    { "first-slot",      fault_first_slot,      .weight = 2, .has_points = true,
      .needs = NEEDS_SLOT_MOVES },
    { "first-keys",      fault_first_keys,      .weight = 2, .has_points = true,
      .needs = NEEDS_SLOT_MOVES | NEEDS_NO_SYNC },
    { "scale-in",        fault_scale_in,        .weight = 2, .has_points = true,
      .needs = NEEDS_FOUR_SHARDS | NEEDS_TWO_SHARDS | NEEDS_FIXED_ROLES },
    { "aof-restarts",    fault_aof_restarts,    .weight = 1,
      .needs = NEEDS_AOF | NEEDS_TO_BE_ALONE | NEEDS_ITS_KEYS },
    { "mixed-files",     fault_files_of_two_shards, .weight = 1,
      .needs = NEEDS_AOF | NEEDS_TWO_SHARDS },
    { "rolling-restart", fault_rolling_restart, .weight = 2, .is_planned = true },
    { "leader",          fault_leader,          .weight = 5, .needs = NEEDS_CONSENSUS },
    { "lost-store",      fault_lost_store,      .weight = 3, .needs = NEEDS_CONSENSUS },
    { "switch",          fault_switch,          .weight = 4, .needs = NEEDS_NO_SYNC },
    { "move-in-doubt",   fault_move_in_doubt,   .weight = 3, .has_points = true,
      .needs = NEEDS_OF_MOVES | NEEDS_AOF },
    { "unreplicated",    fault_move_unreplicated, .weight = 1, .needs = NEEDS_OF_MOVES },
    { "forced-move",     fault_forced_move,     .weight = 1, .needs = NEEDS_OF_MOVES },
    { "storm",           fault_storm,           .weight = 6, .needs = NEEDS_CONSENSUS },
    { "successor-restarts", fault_successor_restarts, .weight = 1, .needs = NEEDS_CONSENSUS },
    { "heir-restarts",   fault_heir_restarts,   .weight = 1,
      .needs = NEEDS_CONSENSUS | NEEDS_AOF | NEEDS_TWO_REPLICAS },
    { "lost-promotion",  fault_lost_promotion,  .weight = 1, .needs = NEEDS_CONSENSUS },
    { "lost-voters",     fault_lost_voters,     .weight = 4,
      .needs = NEEDS_CONSENSUS | NEEDS_NAMES },
    { "lost-shard",      fault_lost_shard,      .weight = 1,
      .needs = NEEDS_CONSENSUS | NEEDS_NAMES | NEEDS_TWO_SHARDS },
    { "stopped-clock",   fault_stopped_clock,   .weight = 8,
      .needs = NEEDS_SYNC | NEEDS_NO_BACKUP },
    { "false-evidence",  fault_false_evidence,  .weight = 8,
      .needs = NEEDS_SYNC | NEEDS_NO_BACKUP },
    { "blackout",        fault_blackout,        .weight = 6, .needs = NEEDS_SYNC | NEEDS_AOF },
    { "outsider",        fault_outsider,        .weight = 1,
      .needs = NEEDS_SYNC | NEEDS_TWO_REPLICAS },
    { "set-in-doubt",    fault_set_in_doubt,    .weight = 2,
      .needs = NEEDS_SYNC | NEEDS_TWO_REPLICAS },
    { "stale-replica",   fault_stale_replica,   .weight = 2,
      .needs = NEEDS_SYNC | NEEDS_NO_BACKUP | NEEDS_TWO_REPLICAS | NEEDS_AOF },
    { "restored-successor", fault_restored_successor, .weight = 1,
      .needs = NEEDS_SYNC | NEEDS_NO_BACKUP | NEEDS_TWO_REPLICAS },
    { "maintenance",     fault_maintenance,     .weight = 16, .is_planned = true,
      .has_points = true, .needs = NEEDS_PROXY | NEEDS_TWO_SHARDS },
    { "idle-crash",      fault_idle_crash,      .weight = 3,
      .needs = NEEDS_PROXY | NEEDS_TWO_SHARDS | NEEDS_FIXED_ROLES },
    { "first-message",   fault_first_message,   .weight = 3,
      .needs = NEEDS_PROXY | NEEDS_TWO_SHARDS | NEEDS_FIXED_ROLES },
    { "offload",         fault_offload,         .weight = 16, .has_points = true,
      .needs = NEEDS_TIGHT },
    { "bad-replica",     fault_bad_replica,     .weight = 12,
      .needs = NEEDS_REPLICA_READS | NEEDS_FIXED_ROLES },
    { "cut-with-replica", fault_cut_with_replica, .weight = 8,
      .needs = NEEDS_REPLICA_READS | NEEDS_TWO_REPLICAS },
    { "move-past-replica", fault_move_past_replica, .weight = 8,
      .needs = NEEDS_REPLICA_READS | NEEDS_TWO_SHARDS | NEEDS_FIXED_ROLES | NEEDS_CONSENSUS },
    { .name = NULL },
};
/* clang-format on */
