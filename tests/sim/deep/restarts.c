/* Two faults that are series of restarts. One restarts all nodes in turn. The other makes three
 * restarts in one shard, each after a power cut.
 *
 * The second fault makes its own writes, all of the same size. A replica that resumed in the wrong
 * replication history would then still find whole commands, and only its data would reveal the
 * error. */
#include "base/digest.h"
#include "client.h"
#include "commits.h"
#include "faults.h"
#include "ledger.h"
#include "look.h"
#include "operator.h"
#include "trace.h"
#include <stdio.h>
#include <stdlib.h>

#define HEAL_MS   60000
#define SETTLE_MS 8000 /* enough for a sync or an AOF rewrite, even if the disk is slow */

/* ---- a rolling restart ---- */

static bool has_exited(struct deep *deep, unsigned who)
{
    return !deep_is_up(deep, who);
}

/* Waits until the node's process exits. A new incarnation counts as an exit too: a start that an
 * earlier fault has scheduled may bring the node back between two polls. */
static void await_exit(struct deep *deep, unsigned who, uint32_t incarnation)
{
    if (!deep_await(deep, has_exited, who, HEAL_MS) && deep->nodes[who].incarnation == incarnation)
        deep_violate(deep, "no shutdown: n%u does not exit", who);
}

static bool is_ready(struct deep *deep, unsigned who)
{
    return deep_is_up(deep, who) && node_why_not_ready(deep->nodes[who].node) == NULL;
}

/* Restarts the nodes one by one, as an orchestrator does: each node is stopped as soon as the
 * previous one is ready. */
void fault_rolling_restart(struct deep *deep, struct episode *episode)
{
    (void)episode;
    bool wipes = deep->options.has_names;
    bool has_files = (deep->options.saves || deep->options.has_aof) && !wipes;
    node_set left = look_members(deep), owners = look_owners(deep);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (owners & NODE_BIT(who) && look_replicas(deep, who) == 0 && !has_files) return;
    deep->ledger->is_rolling = true;
    while (left != 0 && deep_violation(deep) == NULL) {
        unsigned who = harm_draw_node(deep, left);
        left &= ~NODE_BIT(who);
        trace_note(deep, "n%u is restarted", who);
        uint32_t incarnation = deep->nodes[who].incarnation;
        deep_terminate(deep, who);
        await_exit(deep, who, incarnation);
        if (deep_is_up(deep, who)) continue;
        if (wipes) commits_note_lost_store(deep, who);
        if (wipes) deep_wipe_disk(deep, who);
        deep_run(deep, harm_draw_duration(deep) / 4);
        deep_start(deep, who);
        if (!deep_await(deep, is_ready, who, HEAL_MS))
            deep_violate(deep, "no recovery: n%u does not become ready", who);
    }
}

/* Planned changes of one slot's primary, each under a burst of requests. `episode->point` selects a
 * failover, a restart or a slot move. */
void fault_maintenance(struct deep *deep, struct episode *episode)
{
    episode->is_past_last_step = episode->point >= 2;
    for (int left = 4; left > 0 && operator_heal(deep); left--) {
        unsigned owner = look_owner(deep, episode->slot);
        uint64_t change = episode->point != POINT_ANY ? episode->point : prng_below(&deep->prng, 4);
        /* Usually slow the network down, so that a proxy can hear of the new primary before the old
         * primary answers. */
        deep->lag_ms = prng_chance(&deep->prng, 1, 3) ? 0 : prng_between(&deep->prng, 5, 25);
        clients_hurry(deep, 400);
        deep_run(deep, 20);
        if (change >= 2) {
            fault_begin_move(deep, episode, fault_draw_target(deep, episode));
        } else if (look_replicas(deep, owner) != 0) {
            uint32_t incarnation = deep->nodes[owner].incarnation;
            harm_apply(deep, change == 0 ? HARM_FAILOVER : HARM_SHUTDOWN, owner);
            if (change == 1) await_exit(deep, owner, incarnation);
        }
        deep_run(deep, 500);
        deep->lag_ms = 0;
    }
}

/* ---- power cuts with an AOF ---- */

static unsigned owner(struct deep *deep)
{
    return look_owner(deep, key_slot(BYTES("tail")));
}

static bool follows(struct deep *deep, unsigned who, unsigned primary)
{
    char line[96];
    snprintf(line, sizeof(line), "master_host:%s\r", deep->nodes[primary].ip);
    return strstr(operator_ask(deep, who, "INFO replication"), line) != NULL;
}

static long full_syncs(struct deep *deep, unsigned who)
{
    const char *field = strstr(operator_ask(deep, who, "INFO stats"), "sync_full:");
    return field != NULL ? strtol(field + strlen("sync_full:"), NULL, 10) : -1;
}

static void write_keys(struct deep *deep, unsigned who, char name, int64_t count)
{
    for (int i = 0; i < count; i++) operator_ask(deep, who, "SET {tail}%c%02d 1", name, i);
    deep_run(deep, 100);
}

/* Whether commands from the node's replication stream have failed. Comparing data is not enough to
 * detect a wrong partial sync: the replica may resume in the middle of a command, fail, and repair
 * itself by a full sync before the comparison. */
static bool had_stream_errors(struct deep *deep, unsigned who)
{
    return strstr(operator_ask(deep, who, "INFO stats"), "unexpected_error_replies:0\r") == NULL;
}

/* Restarts all nodes, and checks that replicas have the same data as their primary. */
static bool settle(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) deep_start(deep, who);
    deep_run(deep, SETTLE_MS);
    /* A recovery that loses synchronous writes may need the operator's consent. */
    if (deep->options.sync_copies > 0) operator_heal(deep);
    if (!deep_run_until(deep, look_is_healthy, HEAL_MS))
        deep_violate(deep, "not healthy after a restart");
    if (deep_violation(deep) != NULL) return false;
    unsigned primary = owner(deep);
    char digest[64];
    snprintf(digest, sizeof(digest), "%s", operator_ask(deep, primary, "DEBUG DIGEST"));
    for (unsigned who = 0; who < deep->node_count; who++)
        if (follows(deep, who, primary) &&
            (had_stream_errors(deep, who) ||
             strcmp(digest, operator_ask(deep, who, "DEBUG DIGEST")) != 0))
            deep_violate(deep, "diverged: replica %u is in sync with other data than primary %u",
                         who, primary);
    return deep_violation(deep) == NULL;
}

/* Makes writes that reach the replicas but not the primary's disk, then cuts the primary's
 * power. */
static void lose_tail(struct deep *deep, unsigned primary, char name)
{
    memory_disk_set_stalled(deep_disk(deep, primary), true);
    write_keys(deep, primary, name, prng_between(&deep->prng, 1, 20));
    deep_power_off(deep, primary);
    memory_disk_set_stalled(deep_disk(deep, primary), false);
}

static void replicas_continue(struct deep *deep)
{
    unsigned primary = owner(deep);
    long before = full_syncs(deep, primary);
    write_keys(deep, primary, 'b', 20);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (follows(deep, who, primary)) deep_power_off(deep, who);
    write_keys(deep, primary, 'c', 20);
    if (settle(deep) && full_syncs(deep, primary) != before)
        deep_violate(deep, "a replica did not continue from its log");
}

static void a_replica_with_more_takes_over(struct deep *deep)
{
    unsigned primary = owner(deep);
    long before[DEEP_NODES_MAX];
    for (unsigned who = 0; who < deep->node_count; who++) before[who] = full_syncs(deep, who);
    lose_tail(deep, primary, 'd');
    if (!settle(deep)) return;
    unsigned successor = owner(deep);
    if (operator_ask(deep, successor, "EXISTS {tail}d00")[1] != '1')
        deep_violate(deep, "a tail is lost that a replica had");
    else if (full_syncs(deep, successor) != before[successor])
        deep_violate(deep, "a deposed primary did not continue from its log");
}

/* The primary restarts without its last writes while all replicas are down. So it stays the
 * primary, and new writes reuse the offsets of the lost ones. */
static void a_lost_tail_ends_the_id(struct deep *deep)
{
    unsigned primary = owner(deep);
    write_keys(deep, primary, 'e', 1);
    deep_run(deep, SETTLE_MS);
    lose_tail(deep, primary, 'f');
    for (unsigned who = 0; who < deep->node_count; who++)
        if (follows(deep, who, primary)) deep_kill(deep, who);
    deep_start(deep, primary);
    deep_run(deep, SETTLE_MS);
    write_keys(deep, primary, 'g', 30);
    settle(deep);
}

void fault_aof_restarts(struct deep *deep, struct episode *episode)
{
    (void)episode;
    clients_pause(deep, true);
    deep_run(deep, 1000);
    write_keys(deep, owner(deep), 'a', 1);
    if (settle(deep)) replicas_continue(deep);
    if (deep_violation(deep) == NULL) a_replica_with_more_takes_over(deep);
    if (deep_violation(deep) == NULL) a_lost_tail_ends_the_id(deep);
}
