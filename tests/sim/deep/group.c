/* Faults that the deep simulator injects in consensus mode: failures of the consensus leader,
 * faults of the metadata files, and faults while the mode is switched on or off. */
#include "faults.h"

#include "commits.h"
#include "ledger.h"
#include "look.h"
#include "operator.h"
#include "trace.h"
#include "trap.h"

#define METADATA_FILE "nodes.conf.meta"
/* How long to wait for the consensus step that triggers a scheduled fault. A switch to consensus
 * mode may first wait ten seconds if the cluster has just left that mode. */
#define TRAP_MS 15000

/* Draws a fault that strikes the leader after a random number of state changes, within about
 * `commits` commits. A commit causes about two state changes at each node. */
static struct trap draw_trap(struct deep *deep, unsigned slot, unsigned commits)
{
    struct trap trap = { .slot = slot, .harm = harm_draw(deep), .victim = TRAP_LEADER };
    trap.steps_left = (unsigned)prng_below(&deep->prng, (uint64_t)2 * commits * deep->node_count);
    return trap;
}

/* A fault strikes the primary. A second fault strikes the leader or a replica while the failover is
 * being committed. */
void fault_leader(struct deep *deep, struct episode *episode)
{
    struct trap trap = draw_trap(deep, episode->slot, 2);
    if (prng_chance(&deep->prng, 1, 4))
        trap.victim = harm_draw_node(deep, look_replicas(deep, episode->primary));
    ledger_excuse(deep, look_shard(deep, episode->primary));
    harm_apply(deep, harm_draw(deep), episode->primary);
    trap_set(deep, &trap);
    deep_run_until(deep, trap_is_gone, 2 * deep->options.node_timeout_ms);
    trap_remove(deep);
    deep_run(deep, harm_draw_duration(deep));
}

struct succession {
    unsigned group, successor;
    uint64_t version; /* the metadata's version before the failover */
};

static void watch_start(struct deep *deep, void *context)
{
    const struct succession *succession = context;
    if (commits_primary(deep, succession->group) != succession->successor) return;
    deep->watch = NULL;
    harm_apply(deep, HARM_RESTART, succession->successor);
}

static void watch_request(struct deep *deep, void *context)
{
    const struct succession *succession = context;
    if (commits_version(deep) == succession->version) return;
    deep->watch = NULL;
    harm_apply(deep, HARM_KILL, succession->successor);
}

static void run_watched(struct deep *deep, void (*watch)(struct deep *deep, void *context),
                        unsigned group, unsigned successor)
{
    struct succession succession = { group, successor, commits_version(deep) };
    deep->watch = watch;
    deep->watch_context = &succession;
    deep_run(deep, 2 * deep->options.node_timeout_ms + 3000);
    deep->watch = NULL;
}

/* A replica is promoted, and restarts before its nodes.conf records the promotion. It cannot reach
 * the former primary, which has more data. */
void fault_successor_restarts(struct deep *deep, struct episode *episode)
{
    node_set shard = look_shard(deep, episode->primary);
    unsigned successor = harm_draw_node(deep, look_replicas(deep, episode->primary));
    if (successor == DEEP_NOBODY) return;
    ledger_excuse(deep, shard);
    deep_cut(deep, NODE_BIT(successor), shard, CUT_BUS);
    deep_cut(deep, shard, NODE_BIT(successor), CUT_BUS);
    operator_ask(deep, successor, "CLUSTER FAILOVER FORCE");
    run_watched(deep, watch_start, episode->group, successor);
}

void fault_lose_data_files(struct deep *deep, unsigned who)
{
    struct memory_disk *disk = deep_disk(deep, who), *old = memory_disk_snapshot(disk);
    deep_wipe_disk(deep, who);
    memory_disk_put(disk, "nodes.conf", memory_disk_content(old, "nodes.conf"));
    memory_disk_put(disk, METADATA_FILE, memory_disk_content(old, METADATA_FILE));
    memory_disk_destroy(old);
}

/* A primary that has lost data asks its best replica to take over, and that replica dies. The
 * replica returns with its files, together with another replica that has less data. */
void fault_heir_restarts(struct deep *deep, struct episode *episode)
{
    unsigned primary = episode->primary;
    node_set replicas = look_replicas(deep, primary);
    if (__builtin_popcount(replicas) != 2) return;
    unsigned behind = harm_draw_node(deep, replicas);
    unsigned heir = harm_draw_node(deep, replicas & ~NODE_BIT(behind));
    harm_apply(deep, HARM_SHUTDOWN, behind);
    deep_run(deep, 500);
    ledger_protect(deep, NODE_BIT(primary) | NODE_BIT(heir));
    harm_apply(deep, HARM_KILL, primary);
    fault_lose_data_files(deep, primary);
    deep_start(deep, primary);
    run_watched(deep, watch_request, episode->group, heir);
    deep_run(deep, 5000); /* let cluster-manual-failover-timeout pass */
}

void fault_lose_store(struct deep *deep, unsigned who)
{
    struct memory_disk *disk = deep_disk(deep, who);
    harm_apply(deep, prng_chance(&deep->prng, 1, 2) ? HARM_KILL : HARM_POWER_OFF, who);
    size_t size = memory_disk_content(disk, METADATA_FILE).size;
    if (size == 0) return;
    trace_note(deep, "n%u loses its metadata file", who);
    commits_note_lost_store(deep, who);
    if (prng_chance(&deep->prng, 1, 2)) {
        memory_disk_flip_bit(disk, METADATA_FILE, prng_below(&deep->prng, size), 0);
    } else {
        enum err err = disk_remove(memory_disk_disk(disk), METADATA_FILE);
        ensure(!err);
    }
}

/* Restarts the primary or a voter without its metadata file. Sometimes many other nodes lose that
 * file too. */
void fault_lost_store(struct deep *deep, struct episode *episode)
{
    unsigned first = episode->primary;
    if (prng_chance(&deep->prng, 1, 2)) first = harm_draw_node(deep, commits_voters(deep));
    bool are_many = prng_chance(&deep->prng, 1, 4);
    if (are_many) ledger_excuse(deep, ALL_NODES);
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (deep->nodes[who].membership != MEMBER) continue;
        if (who != first && !(are_many && prng_chance(&deep->prng, 1, 2))) continue;
        fault_lose_store(deep, who);
        deep_start_later(deep, who, harm_draw_duration(deep) / 2);
    }
    if (prng_chance(&deep->prng, 1, 3)) harm_apply(deep, HARM_CUT, first);
    deep_run(deep, 2 * harm_draw_duration(deep));
}

/* A fault in which a primary commits the promotion of its replica, is cut off from that replica at
 * once, and then loses its metadata file. */
void fault_lost_promotion(struct deep *deep, struct episode *episode)
{
    unsigned primary = episode->primary;
    unsigned successor = harm_draw_node(deep, look_replicas(deep, primary));
    if (successor == DEEP_NOBODY) return;
    uint64_t version = commits_version(deep);
    operator_ask(deep, successor, "CLUSTER FAILOVER FORCE");
    for (int ms = 0; ms < 3000 && commits_version(deep) == version; ms++) deep_run(deep, 1);
    harm_apply(deep, HARM_CUT, primary);
    deep_run(deep, 2500); /* give the node time to save nodes.conf */
    fault_lose_store(deep, primary);
    wires_drop_held(deep, primary);
}

/* Restarts the nodes under their member names, either without any file or only without the metadata
 * file. */
static void lose_disks(struct deep *deep, node_set nodes, bool are_all_wiped)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(nodes & NODE_BIT(who))) continue;
        fault_lose_store(deep, who);
        if (are_all_wiped || prng_chance(&deep->prng, 3, 4)) deep_wipe_disk(deep, who);
        deep_start_later(deep, who, harm_draw_duration(deep) / 4);
    }
}

/* Makes a majority of the voters lose their files, so that the remaining nodes must rescue the
 * consensus group. Each shard keeps one intact node, so no confirmed write may be lost. A second
 * fault may strike at some step of the rescue. */
void fault_lost_voters(struct deep *deep, struct episode *episode)
{
    node_set lost = 0, left = commits_voters(deep);
    while (left != 0 && commits_survive(deep, lost)) {
        unsigned who = harm_draw_node(deep, left);
        left &= ~NODE_BIT(who);
        node_set shard = look_shard(deep, who);
        if (!(shard & look_owners(deep)) || shard & ~lost & ~NODE_BIT(who)) lost |= NODE_BIT(who);
    }
    struct trap trap = draw_trap(deep, episode->slot, 3);
    trap.victim = harm_draw_node(deep, look_members(deep) & ~lost);
    ledger_excuse(deep, ALL_NODES);
    lose_disks(deep, lost, false);
    if (trap.victim != DEEP_NOBODY && prng_chance(&deep->prng, 2, 3)) trap_set(deep, &trap);
    deep_run_until(deep, trap_is_gone, TRAP_MS);
    trap_remove(deep);
    deep_run(deep, harm_draw_duration(deep));
}

/* A fault in which all nodes of a shard lose their disks. If the shard uses snapshots, an AOF or
 * synchronous writes, it must accept no write until the operator has accepted the loss of its
 * data. */
void fault_lost_shard(struct deep *deep, struct episode *episode)
{
    if (!commits_are_on(deep)) return;
    node_set shard = look_shard(deep, episode->primary);
    ledger_excuse(deep, shard);
    lose_disks(deep, shard, true);
    deep_run(deep, 3 * deep->options.node_timeout_ms + 3000);
    unsigned owner = look_owner(deep, episode->slot);
    const struct deep_options *options = &deep->options;
    if (owner != DEEP_NOBODY && (options->saves || options->has_aof || options->sync_copies > 0))
        deep_violate(deep, "silent loss: n%u has taken the slots of a shard without data", owner);
}

static void switch_mode(struct deep *deep, struct episode *episode)
{
    struct trap trap = draw_trap(deep, episode->slot, 3);
    if (!commits_are_on(deep) || prng_chance(&deep->prng, 1, 2))
        trap.victim = harm_draw_node(deep, look_members(deep));
    bool is_harmed = prng_chance(&deep->prng, 3, 4), moves = prng_chance(&deep->prng, 1, 2);
    if (moves) fault_begin_move(deep, episode, fault_draw_target(deep, episode));
    deep_run(deep, prng_between(&deep->prng, 0, 60));
    if (moves) trap.partners = look_owners(deep);
    if (is_harmed) trap_set(deep, &trap);
    operator_set_consensus(deep, !deep->wants_consensus);
    deep_run_until(deep, trap_is_gone, TRAP_MS);
    trap_remove(deep);
    if (trap.has_struck) deep_run(deep, harm_draw_duration(deep));
    operator_heal(deep);
}

/* Switches the cluster between consensus and classic mode and back, maybe during a slot migration,
 * and with a fault at some step. */
void fault_switch(struct deep *deep, struct episode *episode)
{
    switch_mode(deep, episode);
    if (deep_violation(deep) == NULL) switch_mode(deep, episode);
}
