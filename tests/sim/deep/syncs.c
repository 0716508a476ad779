/* Faults during a slow full sync. Until it ends, the replica's data and offset are unrelated to the
 * state of its shard. */
#include "faults.h"

#include "cluster/view.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "node/proxy/internal.h"
#include "node/repl/follow.h"
#include "operator.h"
#include "scans.h"
#include "trace.h"

/* The rdb-key-save-delay that makes a full sync slow. A shard has about thirty keys, so the sync
 * takes about six seconds. */
#define SLOW_KEY_US 200000
#define SYNC_MS     30000

static void set_sync_speed(struct deep *deep, node_set nodes, bool is_slow)
{
    /* A snapshot keeps the delay with which it has begun, and must end while an audit waits for it.
     * So the extra keys of the SCAN check must not make it longer. */
    int key_us = deep->options.has_proxy ? SLOW_KEY_US * KEY_COUNT / SCANNED_KEYS : SLOW_KEY_US;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (nodes & NODE_BIT(who))
            operator_ask(deep, who, "CONFIG SET rdb-key-save-delay %d", is_slow ? key_us : 0);
}

/* Overflows the primary's replication backlog with writes to a filler key, then deletes that
 * key. */
static void overrun_backlog(struct deep *deep, unsigned primary, unsigned group)
{
    const char *key = deep->ledger->keys[group * KEYS_A_GROUP];
    for (int i = 0; i < 100; i++)
        if (operator_ask(deep, primary, "SET %s:filler x%0900d", key, i)[0] != '+') break;
    operator_ask(deep, primary, "DEL %s:filler", key);
}

void fault_force_full_syncs(struct deep *deep, unsigned primary, unsigned group)
{
    operator_ask(deep, primary, "CONFIG SET rdb-key-save-delay %d", SLOW_KEY_US / 5);
    operator_ask(deep, primary, "CLIENT KILL TYPE replica");
    overrun_backlog(deep, primary, group);
}

/* Cuts `replicas` off from their primary and overruns its backlog, so that they need a full sync
 * when they reconnect. */
static void leave_behind(struct deep *deep, const struct episode *episode, node_set replicas)
{
    deep_cut(deep, NODE_BIT(episode->primary), replicas, CUT_DATA);
    deep_cut(deep, replicas, NODE_BIT(episode->primary), CUT_DATA);
    operator_ask(deep, episode->primary, "CLIENT KILL TYPE replica");
    deep_run(deep, 100);
    overrun_backlog(deep, episode->primary, episode->group);
    deep_run(deep, 100);
}

/* Makes the primary fail during a full sync. A replica that is in sync must win the election over
 * one that is not. So the writes that the synced replicas hold count as confirmed, and must not be
 * lost. */
static void harm_during_sync(struct deep *deep, unsigned primary, node_set slowed)
{
    deep_run(deep, prng_between(&deep->prng, 0, prng_chance(&deep->prng, 1, 4) ? 20 : 3000));
    node_set in_sync = 0, replicas = look_replicas(deep, primary);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (replicas & NODE_BIT(who) && look_is_attached(deep, who)) in_sync |= NODE_BIT(who);
    if (in_sync != 0) ledger_protect(deep, in_sync | NODE_BIT(primary));
    harm_apply(deep, harm_draw(deep), primary);
    deep_run(deep, harm_draw_duration(deep));
    set_sync_speed(deep, slowed, false);
}

/* Picks a random group of test keys, if possible one whose slot `primary` does not own. */
static unsigned draw_other_group(struct deep *deep, unsigned primary)
{
    unsigned group = (unsigned)prng_below(&deep->prng, GROUP_COUNT);
    for (unsigned i = 0; i < GROUP_COUNT; i++)
        if (look_owner(deep, deep->ledger->slots[group]) == primary)
            group = (group + 1) % GROUP_COUNT;
    return group;
}

/* Moves a replica from another shard to this primary, and injects a fault during its full sync. The
 * replica usually has a higher offset than its new primary, as if its old shard had been busier. */
void fault_change_shard(struct deep *deep, struct episode *episode)
{
    unsigned group = draw_other_group(deep, episode->primary);
    unsigned former = look_owner(deep, deep->ledger->slots[group]);
    unsigned newcomer = harm_draw_node(deep, look_replicas(deep, former));
    if (former == episode->primary || newcomer == DEEP_NOBODY) return;
    if (prng_chance(&deep->prng, 3, 4)) overrun_backlog(deep, former, group);
    deep_run(deep, 100);
    set_sync_speed(deep, NODE_BIT(episode->primary), true);
    operator_replicate(deep, newcomer, episode->primary);
    if (prng_chance(&deep->prng, 1, 4)) harm_apply(deep, HARM_RESTART, newcomer);
    harm_during_sync(deep, episode->primary, NODE_BIT(episode->primary));
}

static bool has_own_data(struct deep *deep, unsigned who)
{
    return look_is_attached(deep, who) && !look_has_foreign_data(deep, who);
}

/* Moves a replica to another shard, and crashes it while its snapshot has the new shard's data but
 * its AOF still has the old shard's. */
void fault_files_of_two_shards(struct deep *deep, struct episode *episode)
{
    unsigned group = draw_other_group(deep, episode->primary);
    unsigned former = look_owner(deep, deep->ledger->slots[group]);
    unsigned newcomer = harm_draw_node(deep, look_replicas(deep, former));
    if (former == episode->primary || newcomer == DEEP_NOBODY) return;
    set_sync_speed(deep, NODE_BIT(episode->primary), true);
    operator_replicate(deep, newcomer, episode->primary);
    deep_run(deep, 2500); /* give the replica time to save its new primary in nodes.conf */
    set_sync_speed(deep, NODE_BIT(newcomer), true);
    set_sync_speed(deep, NODE_BIT(episode->primary), false);
    deep_await(deep, has_own_data, newcomer, SYNC_MS);
    memory_disk_set_stalled(deep_disk(deep, newcomer), true);
    set_sync_speed(deep, NODE_BIT(newcomer), false);
    operator_ask(deep, newcomer, "SAVE");
    harm_apply(deep, prng_chance(&deep->prng, 1, 2) ? HARM_KILL : HARM_POWER_OFF, newcomer);
    memory_disk_set_stalled(deep_disk(deep, newcomer), false);
}

void fault_slow_sync(struct deep *deep, struct episode *episode)
{
    unsigned replica = harm_draw_node(deep, look_replicas(deep, episode->primary));
    if (replica == DEEP_NOBODY) return;
    set_sync_speed(deep, NODE_BIT(episode->primary), true);
    leave_behind(deep, episode, NODE_BIT(replica));
    if (prng_chance(&deep->prng, 1, 3)) harm_apply(deep, HARM_RESTART, replica);
    deep_heal(deep);
    harm_during_sync(deep, episode->primary, NODE_BIT(episode->primary));
}

enum offload_step {
    STEP_SAVING,
    STEP_FREED,
    STEP_HALF_SYNCED,
    STEP_LOADING_OLD_DATA,
    STEP_SYNCED,
    STEP_GIVEN_UP, /* the save has failed */
    OFFLOAD_STEP_COUNT
};

static bool wants_offload(struct deep *deep, unsigned who)
{
    return deep_is_up(deep, who) && (deep->nodes[who].node->follow->offload.is_wanted ||
                                     node_is_offloaded(deep->nodes[who].node));
}

static bool is_offloaded(struct deep *deep, unsigned who)
{
    return deep_is_up(deep, who) && node_is_offloaded(deep->nodes[who].node);
}

/* No file can be renamed, so no snapshot gets its name. */
static void fail_save(struct deep *deep, unsigned replica)
{
    deep->nodes[replica].offload.has_bad_disk = true;
    memory_disk_fail_always(deep_disk(deep, replica), MEMORY_DISK_RENAME, ERR_IO);
    deep_await(deep, is_offloaded, replica, SYNC_MS);
    memory_disk_fail_always(deep_disk(deep, replica), MEMORY_DISK_RENAME, ERR_NONE);
}

static void reach_step(struct deep *deep, enum offload_step step, unsigned replica,
                       unsigned primary)
{
    if (step == STEP_GIVEN_UP) fail_save(deep, replica);
    deep_await(deep, step == STEP_SAVING ? wants_offload : is_offloaded, replica, SYNC_MS);
    if (step == STEP_SAVING) deep_run(deep, prng_between(&deep->prng, 0, 30));
    if (step == STEP_HALF_SYNCED) deep_run(deep, 2000);
    if (step == STEP_LOADING_OLD_DATA) {
        operator_ask(deep, primary, "CLIENT KILL TYPE replica");
        deep_run(deep, 300);
    }
    if (step == STEP_SYNCED) deep_await(deep, look_is_attached, replica, SYNC_MS);
}

/* A replica frees its old data for a full sync. At one step of that, a harm strikes it, or its
 * primary, or the primary and then the replica. Loading is slow, so that the shard must decide
 * while the only copy is on disk. */
void fault_offload(struct deep *deep, struct episode *episode)
{
    const unsigned victim_count = 3, step_points = victim_count * HARM_COUNT;
    unsigned point = episode->point != POINT_ANY
                         ? episode->point
                         : (unsigned)prng_below(&deep->prng, OFFLOAD_STEP_COUNT * step_points);
    unsigned replica = harm_draw_node(deep, look_replicas(deep, episode->primary));
    episode->is_past_last_step = point / step_points >= OFFLOAD_STEP_COUNT;
    if (replica == DEEP_NOBODY || episode->is_past_last_step) return;
    enum offload_step step = point / step_points;
    enum harm harm = point % HARM_COUNT;
    unsigned victim = point % step_points / HARM_COUNT;
    trace_note(deep, "n%u will offload; step %u, victim %u", replica, step, victim);
    set_sync_speed(deep, NODE_BIT(episode->primary), true);
    operator_ask(deep, replica, "CONFIG SET key-load-delay %d", SLOW_KEY_US);
    leave_behind(deep, episode, NODE_BIT(replica));
    /* That has stopped at the first reply which waits for the AOF. */
    for (int i = 0; i < 50 && deep->options.has_aof; i++)
        overrun_backlog(deep, episode->primary, episode->group);
    deep_heal(deep);
    deep->nodes[replica].offload.keeps_disk = true;
    reach_step(deep, step, replica, episode->primary);
    if (victim > 0) harm_apply(deep, harm, episode->primary);
    if (victim == 2) deep_run(deep, prng_between(&deep->prng, 0, 3000));
    if (victim != 1) harm_apply(deep, victim == 0 ? harm : harm_draw(deep), replica);
    deep_run(deep, harm_draw_duration(deep));
    set_sync_speed(deep, NODE_BIT(episode->primary), false);
    if (operator_heal(deep)) operator_ask(deep, replica, "CONFIG SET key-load-delay 0");
    deep->nodes[replica].offload.keeps_disk = deep->nodes[replica].offload.has_bad_disk = false;
}

/* The primary and maybe one replica get writes that the other replicas lack, and are cut off while
 * one of those takes over. They return with a higher offset from an abandoned replication history.
 * Then a fault hits the new primary. */
void fault_old_history(struct deep *deep, struct episode *episode)
{
    node_set shard = look_shard(deep, episode->primary);
    node_set behind = look_replicas(deep, episode->primary);
    if (__builtin_popcount(behind) < 2) return;
    if (prng_chance(&deep->prng, 1, 4)) behind &= ~NODE_BIT(harm_draw_node(deep, behind));
    node_set ahead = shard & ~behind;
    ledger_excuse(deep, shard);
    leave_behind(deep, episode, behind);
    deep_cut(deep, ahead, ~ahead, CUT_BUS | CUT_DATA);
    deep_cut(deep, ~ahead, ahead, CUT_BUS | CUT_DATA);
    deep_run(deep, deep->options.node_timeout_ms);
    fault_expect_service(deep, episode->slot, ahead);
    deep_run(deep, 1000);
    set_sync_speed(deep, behind, true);
    unsigned successor = look_owner(deep, episode->slot);
    if (successor == DEEP_NOBODY) return;
    deep_heal(deep);
    harm_during_sync(deep, successor, behind);
}

/* Pauses a primary while none of its replicas is up to date, for longer than
 * cluster-silence-timeout but less than the node timeout. Valkey would not fail over here, so Eir
 * must lose no write, and the other shards must keep serving. */
void fault_short_pause(struct deep *deep, struct episode *episode)
{
    node_set replicas = look_replicas(deep, episode->primary);
    node_set others = look_owners(deep) & ~NODE_BIT(episode->primary);
    set_sync_speed(deep, NODE_BIT(episode->primary), true);
    leave_behind(deep, episode, replicas);
    if (prng_chance(&deep->prng, 1, 2)) deep_heal(deep);
    deep_run(deep, 3500);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (replicas & NODE_BIT(who) && look_is_attached(deep, who))
            ledger_excuse(deep, NODE_BIT(episode->primary));
    bool must_stay = deep->ledger->failed == 0;
    time_ms pause_ms = deep->options.node_timeout_ms / 2;
    deep_stop(deep, episode->primary, pause_ms);
    deep_run(deep, pause_ms - 1);
    struct cluster_status status = { .is_ok = true };
    if (others != 0) /* there is no other shard if the planner has scaled down to one */
        cluster_status(deep->nodes[harm_draw_node(deep, others)].node->cluster, &status);
    if (must_stay && !status.is_ok)
        deep_violate(deep, "no service: a pause of n%u below the node timeout stops the cluster",
                     episode->primary);
    deep_run(deep, 500);
    set_sync_speed(deep, NODE_BIT(episode->primary), false);
}

static time_ms last_probe_ms(const struct deep *deep, unsigned who)
{
    const struct proxy *proxy = deep->nodes[who].node->proxy;
    time_ms last_ms = 0;
    for (size_t i = 0; i < proxy->peer_count; i++)
        last_ms = MAX(last_ms, proxy->peers[i]->probed_ms);
    return last_ms;
}

/* A replica's queries cannot reach its primary for longer than proxy-timeout, while the bus works.
 * The cut heals just after a probe has set out in vain. */
void fault_healed_after_probe(struct deep *deep, struct episode *episode)
{
    unsigned replica = harm_draw_node(deep, look_replicas(deep, episode->primary));
    leave_behind(deep, episode, NODE_BIT(replica));
    deep_run(deep, 9000);
    time_ms probe_ms = last_probe_ms(deep, replica);
    for (int i = 0; i < 1000 && last_probe_ms(deep, replica) == probe_ms; i++) deep_run(deep, 1);
    deep_run(deep, 10);
}
