/* Scripted scenarios for the simulator (scripts.h). Each builds a situation in which a random run
 * once found a bug. The outcome is checked like that of a random run. */
#include "scripts.h"

#include "client.h"
#include "cluster/group_view.h"
#include "commits.h"
#include "copies.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "node/share/internal.h"
#include "operator.h"
#include "sharing.h"
#include "spills.h"
#include "trace.h"
#include <stdio.h>
#include <stdlib.h>

#define STEP_MS       20000 /* a generous timeout for one step of a scripted scenario */
#define CUT_ALL       (CUT_BUS | CUT_DATA)
#define AOF_DIRECTORY "appendonlydir/"
#define PATH_SIZE     128

/* ---- steps ---- */

static void cut_between(struct deep *deep, node_set one, node_set other, unsigned what)
{
    deep_cut(deep, one, other, what);
    deep_cut(deep, other, one, what);
}

static void await(struct deep *deep, bool (*holds)(struct deep *deep, unsigned who), unsigned who)
{
    if (!deep_await(deep, holds, who, STEP_MS))
        deep_violate(deep, "script stuck: n%u does not take the next step", who);
}

/* Runs the simulation until the callback `watch` has removed itself. */
static void run_watched(struct deep *deep, void (*watch)(struct deep *deep, void *context),
                        void *context)
{
    deep->watch = watch;
    deep->watch_context = context;
    for (time_ms ms = 0; ms < STEP_MS && deep->watch != NULL; ms++) deep_run(deep, 1);
    if (deep->watch != NULL) deep_violate(deep, "script stuck: its moment does not come");
    deep->watch = NULL;
}

static bool has_exited(struct deep *deep, unsigned who)
{
    return !deep_is_up(deep, who);
}

static bool has_loaded(struct deep *deep, unsigned who)
{
    return deep->nodes[who].has_loaded;
}

static bool is_replica(struct deep *deep, unsigned who)
{
    return look_primary_of(deep, who) != DEEP_NOBODY;
}

static unsigned draw_replica(struct deep *deep, unsigned primary, node_set except)
{
    unsigned replica = harm_draw_node(deep, look_replicas(deep, primary) & ~except);
    ensure(replica != DEEP_NOBODY);
    return replica;
}

static void aim_at(struct deep *deep, struct episode *episode, unsigned group)
{
    episode->group = group;
    episode->slot = deep->ledger->slots[group];
    episode->primary = look_owner(deep, episode->slot);
    clients_focus(deep, group);
}

/* Aims the fault and the clients at a shard that does not contain the consensus leader, so that
 * commits go on whatever happens to that shard. */
static void avoid_leader(struct deep *deep, struct episode *episode)
{
    unsigned group = 0;
    while (commits_shard(deep, group) & NODE_BIT(commits_leader(deep))) {
        group++;
        ensure(group < GROUP_COUNT);
    }
    aim_at(deep, episode, group);
}

static void pause_clients(struct deep *deep)
{
    clients_pause(deep, true);
    deep_run(deep, 400); /* run long enough for any WAIT of the clients to time out */
}

/* Sends one write directly to node `who`, so that it does not depend on what the simulated clients
 * know of the cluster. */
static void write_at(struct deep *deep, const struct episode *episode, unsigned who)
{
    unsigned key = episode->group * KEYS_A_GROUP, number = ledger_sent(deep, key, false);
    if (!operator_call(deep, who, "APPEND %s " TOKEN_FORMAT, deep->ledger->keys[key], number)) {
        deep_violate(deep, "script stuck: n%u takes no write", who);
        return;
    }
    /* Take the size from the reply. While that waited for the AOF, others may have appended. */
    size_t size = strtoul(deep->answer.data + 1, NULL, 10);
    ledger_acknowledged(deep, number, look_author(deep, who), size);
}

/* Writes at the primary, and lets the write reach the replica. Since both nodes have it, the check
 * for lost writes requires it to survive. */
static void write_at_both(struct deep *deep, const struct episode *episode, unsigned primary,
                          unsigned replica)
{
    write_at(deep, episode, primary);
    deep_run(deep, 100);
    ledger_protect(deep, NODE_BIT(primary) | NODE_BIT(replica));
}

static void cut_power(struct deep *deep, node_set nodes)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(nodes & NODE_BIT(who))) continue;
        harm_apply(deep, HARM_POWER_OFF, who);
        wires_drop_held(deep, who);
    }
}

static bool has_rewritten(struct deep *deep, unsigned who)
{
    const char *info = operator_ask(deep, who, "INFO persistence");
    return strstr(info, "aof_rewrite_in_progress:0") && strstr(info, "aof_rewrite_scheduled:0");
}

void script_rewrite_aof(struct deep *deep, unsigned who)
{
    await(deep, has_rewritten, who);
    operator_ask(deep, who, "BGREWRITEAOF");
    await(deep, has_rewritten, who);
}

static void find_increment(struct memory_disk *disk, char path[PATH_SIZE])
{
    struct bytes rest = memory_disk_content(disk, AOF_DIRECTORY "appendonly.aof.manifest");
    path[0] = 0;
    for (struct bytes line, name; bytes_next_part(&rest, '\n', &line);) {
        if (!bytes_starts_with(line, BYTES("file "))) continue;
        line = bytes_from(line, strlen("file "));
        if (bytes_next_part(&line, ' ', &name))
            snprintf(path, PATH_SIZE, AOF_DIRECTORY "%.*s", (int)name.size, name.data);
    }
    ensure(strstr(path, ".incr.") != NULL);
}

/* Returns the content of the node's last incremental AOF file. It is borrowed until the disk
 * changes. */
static struct bytes increment_of(struct deep *deep, unsigned who)
{
    char path[PATH_SIZE];
    find_increment(deep_disk(deep, who), path);
    return memory_disk_content(deep_disk(deep, who), path);
}

/* Truncates the node's AOF increment to `size`. A power cut leaves a random part of what was not
 * synced, but a scripted scenario needs an exact part. */
static void truncate_increment(struct deep *deep, unsigned who, size_t size)
{
    char path[PATH_SIZE];
    find_increment(deep_disk(deep, who), path);
    struct bytes content = increment_of(deep, who);
    struct buffer kept = { 0 };
    buffer_append(&kept, bytes_of(content.data, MIN(content.size, size)));
    trace_note(deep, "n%u keeps %zu of the %zu bytes of %s", who, kept.size, content.size, path);
    memory_disk_put(deep_disk(deep, who), path, buffer_bytes(&kept));
    buffer_fini(&kept);
}

void script_tear_increment(struct deep *deep, unsigned who)
{
    struct bytes rest = increment_of(deep, who), first;
    if (bytes_next_part(&rest, '\n', &first)) truncate_increment(deep, who, first.size + 1);
}

/* ---- restarts ---- */

/* Scenario: after a power cut, only one node's AOF has the last write. That AOF's incremental file
 * is torn, so only its base file records the config epoch of the data. Recovery must still prefer
 * this node to a replica that has missed a failover. */
static void torn_increment(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned former = episode->primary, behind = draw_replica(deep, former, 0);
    unsigned successor = draw_replica(deep, former, NODE_BIT(behind));
    pause_clients(deep);
    harm_apply(deep, HARM_KILL, behind);
    operator_ask(deep, successor, "CLUSTER FAILOVER");
    await(deep, look_is_attached, former);
    write_at_both(deep, episode, successor, former);
    script_rewrite_aof(deep, former);
    cut_power(deep, NODE_BIT(former) | NODE_BIT(successor));
    fault_lose_data_files(deep, successor);
    script_tear_increment(deep, former);
}

/* Scenario: a power cut keeps only the SELECT of the primary's last write to its AOF, which then
 * looks as if Valkey had appended to it. Recovery must still prefer this node to a replica that has
 * missed a write, and the AOF to an older snapshot. */
static void torn_select(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, behind = draw_replica(deep, primary, 0);
    pause_clients(deep);
    write_at_both(deep, episode, primary, behind);
    operator_call(deep, primary, "SAVE");
    harm_apply(deep, HARM_SHUTDOWN, behind);
    await(deep, has_exited, behind);
    write_at(deep, episode, primary);
    operator_call(deep, primary, "WAITAOF 1 0 0");
    ledger_protect(deep, NODE_BIT(primary));
    char path[PATH_SIZE];
    find_increment(deep_disk(deep, primary), path);
    struct buffer torn = { 0 };
    buffer_append(&torn, increment_of(deep, primary));
    buffer_append_text(&torn, "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n");
    cut_power(deep, NODE_BIT(primary));
    memory_disk_put(deep_disk(deep, primary), path, buffer_bytes(&torn));
    buffer_fini(&torn);
}

/* A replica is promoted with only the data that it loaded from its snapshot. It accepts writes, and
 * then restarts while its own replica hangs. */
static void promoted_snapshot(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned former = episode->primary, successor = draw_replica(deep, former, 0);
    pause_clients(deep);
    harm_apply(deep, HARM_SHUTDOWN, successor);
    await(deep, has_exited, successor);
    /* Keep the restarted replica from connecting to its primary. It must be promoted with only its
     * snapshot, and a replication stream would advance its offset. */
    deep_cut(deep, NODE_BIT(former), NODE_BIT(successor), CUT_DATA);
    deep_start(deep, successor);
    deep_run(deep, 300);
    deep_heal(deep);
    operator_ask(deep, successor, "CLUSTER FAILOVER FORCE");
    await(deep, look_is_attached, former);
    write_at_both(deep, episode, successor, former);
    deep_stop(deep, former, 2500);
    harm_apply(deep, HARM_RESTART, successor);
    deep_run(deep, 3000);
}

/* Scenario: the primary loses power and its AOF after a write, before it has recorded in nodes.conf
 * that it has keys. It restarts empty while its replica, which has the write, is frozen. */
static void lost_first_record(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, replica = draw_replica(deep, primary, 0);
    deep->nodes[primary].delays_metadata = true;
    write_at_both(deep, episode, primary, replica);
    deep_stop(deep, replica, 5000);
    harm_apply(deep, HARM_POWER_OFF, primary);
    deep->nodes[primary].delays_metadata = false;
    fault_lose_data_files(deep, primary);
    deep_start(deep, primary);
    deep_run(deep, 5000);
}

/* A replica's acknowledgements reach the primary after the replica has restarted empty. Then the
 * primary dies. The check for lost writes must not assume that the replica still has the writes
 * that WAIT has confirmed. */
static void late_wait(struct deep *deep, struct episode *episode)
{
    unsigned primary = episode->primary, replica = draw_replica(deep, primary, 0);
    clients_hurry(deep, 400);
    deep_run(deep, 200);
    /* A primary that heard of the new process would close the link of the old one. */
    deep_cut(deep, NODE_BIT(replica), NODE_BIT(primary), CUT_DATA | CUT_BUS);
    deep_run(deep, 100);
    harm_apply(deep, HARM_KILL, replica);
    deep_start(deep, replica);
    await(deep, has_loaded, replica);
    deep_cut(deep, NODE_BIT(primary), NODE_BIT(replica), CUT_DATA);
    deep_mend(deep, NODE_BIT(replica));
    deep_run(deep, 50);
    harm_apply(deep, HARM_KILL, primary);
    wires_drop_held(deep, primary);
}

/* A primary restarts and loses a write before the client has received the reply. The audit must not
 * expect the restarted process to have that write. */
static void late_reply(struct deep *deep, struct episode *episode)
{
    unsigned primary = episode->primary, key = episode->group * KEYS_A_GROUP;
    pause_clients(deep);
    deep_cut(deep, NODE_BIT(primary), ALL_NODES, CUT_DATA);
    unsigned number = ledger_sent(deep, key, false);
    operator_call(deep, primary, "APPEND %s " TOKEN_FORMAT, deep->ledger->keys[key], number);
    size_t size = look_value(deep, primary, deep->ledger->keys[key]).size;
    struct author author = look_author(deep, primary);
    harm_apply(deep, HARM_KILL, primary);
    wires_drop_held(deep, primary);
    deep_start(deep, primary);
    await(deep, has_loaded, primary);
    ledger_acknowledged(deep, number, author, size);
    if (ledger_write_at(deep->ledger, number)->holders != 0)
        deep_violate(deep, "wrong ledger: n%u counts as a holder of write %u", primary, number);
}

/* A reply leaves after its slot has moved, the next owner has written, and the old owner has got a
 * higher epoch. The ledger must not take the old owner for the slot's latest writer. */
static void late_reply_after_move(struct deep *deep, struct episode *episode)
{
    unsigned target = fault_draw_target(deep, episode), group = episode->group;
    pause_clients(deep);
    struct author late = look_author(deep, episode->primary);
    time_ms sent_ms = deep->now_ms;
    uint64_t sent_epoch = late.config_epoch;
    fault_begin_move(deep, episode, target);
    deep_run(deep, deep->options.node_timeout_ms);
    struct author next = look_author(deep, target);
    ledger_served(deep, group, next, deep->now_ms, next.config_epoch, true);
    late.config_epoch = next.config_epoch + 1;
    ledger_served(deep, group, late, sent_ms, sent_epoch, true);
    deep_run(deep, 10);
    ledger_served(deep, group, next, deep->now_ms, next.config_epoch, false);
}

/* A replica restarts from a snapshot taken before a slot moved to another shard, and is promoted
 * before it can sync. It must drop the keys of that slot. */
static void promoted_orphans(struct deep *deep, struct episode *episode)
{
    unsigned former = episode->primary, successor = draw_replica(deep, former, 0);
    pause_clients(deep);
    write_at_both(deep, episode, former, successor);
    operator_call(deep, successor, "SAVE");
    fault_begin_move(deep, episode, fault_draw_target(deep, episode));
    /* Wait, so that the replica that will be promoted also records the slot move in its
     * nodes.conf. */
    deep_run(deep, deep->options.node_timeout_ms);
    harm_apply(deep, HARM_KILL, successor);
    deep_cut(deep, NODE_BIT(former), NODE_BIT(successor), CUT_DATA);
    deep_start(deep, successor);
    deep_run(deep, 1000);
    operator_ask(deep, successor, "CLUSTER FAILOVER FORCE");
    await(deep, look_is_primary, successor);
    deep_run(deep, 1000);
    if (operator_ask(deep, successor, "CLUSTER COUNTKEYSINSLOT %u", episode->slot)[1] != '0')
        deep_violate(deep, "orphans: n%u keeps keys of a slot that has moved", successor);
}

static void kill_when_promoted(struct deep *deep, void *context)
{
    unsigned who = *(const unsigned *)context;
    if (!look_is_primary(deep, who)) return;
    deep->watch = NULL;
    harm_apply(deep, HARM_KILL, who);
}

/* Scenario: a replica is promoted, but is killed before it has saved that the promotion is
 * committed. It restarts from an old snapshot while its shard is cut off from all other nodes. So
 * the former primary, which has more data, learns of the promotion only when it reaches the voters
 * again. */
static void former_without_quorum(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned former = episode->primary, successor = draw_replica(deep, former, 0);
    node_set shard = NODE_BIT(former) | NODE_BIT(successor);
    pause_clients(deep);
    operator_call(deep, successor, "SAVE");
    write_at_both(deep, episode, former, successor);
    harm_apply(deep, HARM_CUT, former);
    operator_ask(deep, successor, "CLUSTER FAILOVER FORCE");
    run_watched(deep, kill_when_promoted, &successor);
    wires_drop_held(deep, successor);
    memset(deep->cut, 0, sizeof(deep->cut));
    cut_between(deep, shard, ~shard, CUT_ALL);
    deep_mend(deep, 0);
    deep_start(deep, successor);
    deep_run(deep, 2 * deep->options.node_timeout_ms);
}

/* A restarted primary waits for an absent replica. Meanwhile its other replica, which has reported
 * more data, restarts without them, and hangs before it answers on its new link. The primary must
 * not go by the old report. */
static void stale_report(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, ahead = draw_replica(deep, primary, 0);
    node_set shard = look_shard(deep, primary);
    pause_clients(deep);
    operator_call(deep, primary, "SAVE");
    write_at(deep, episode, primary);
    deep_run(deep, 100);
    operator_call(deep, ahead, "SAVE");
    cut_power(deep, shard);
    deep_start(deep, primary);
    deep_start(deep, ahead);
    deep_run(deep, 500);
    harm_apply(deep, HARM_KILL, ahead);
    fault_lose_data_files(deep, ahead);
    deep_start(deep, ahead);
    deep_stop(deep, ahead, 500);
    deep_run(deep, 1000);
}

/* A primary restarts from an old snapshot, gives up its absent replica, and then a slot leaves the
 * shard. The ledger must not expect the slot's target to have what only that replica had. */
static void move_after_loss(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, replica = draw_replica(deep, primary, 0);
    pause_clients(deep);
    operator_call(deep, primary, "SAVE");
    write_at_both(deep, episode, primary, replica);
    operator_call(deep, replica, "SAVE");
    cut_power(deep, NODE_BIT(primary) | NODE_BIT(replica));
    deep_start(deep, primary);
    deep_run(deep, 2 * deep->options.node_timeout_ms);
    fault_begin_move(deep, episode, fault_draw_target(deep, episode));
    deep_run(deep, deep->options.node_timeout_ms);
}

/* The primary stops while one replica, just after a full sync, writes the base file of its AOF.
 * That replica has reported the highest offset, but if it were promoted, clients' writes would wait
 * until the base file is complete. */
static void stop_beside_unfinished_base(struct deep *deep, struct episode *episode,
                                        bool sibling_lags)
{
    unsigned primary = episode->primary, slow = draw_replica(deep, primary, 0);
    unsigned sibling = draw_replica(deep, primary, NODE_BIT(slow));
    operator_call(deep, slow, "CONFIG SET rdb-key-save-delay 200000");
    cut_between(deep, NODE_BIT(primary), NODE_BIT(slow), CUT_DATA);
    operator_call(deep, primary, "CLIENT KILL TYPE replica");
    const char *key = deep->ledger->keys[episode->group * KEYS_A_GROUP];
    for (int i = 0; i < 100; i++) operator_call(deep, primary, "SET %s:filler x%0900d", key, i);
    operator_call(deep, primary, "DEL %s:filler", key);
    deep_heal(deep);
    deep_run(deep, 10);
    await(deep, look_is_attached, sibling);
    await(deep, look_is_attached, slow);
    deep_run(deep, 50);
    if (sibling_lags) cut_between(deep, NODE_BIT(primary), NODE_BIT(sibling), CUT_DATA);
    write_at(deep, episode, primary);
    harm_apply(deep, HARM_SHUTDOWN, primary);
    unsigned successor = sibling_lags ? slow : sibling;
    if (!deep_await(deep, look_is_primary, successor, 1000))
        deep_violate(deep, "no hand-over: n%u is not the primary", successor);
    operator_call(deep, slow, "CONFIG SET rdb-key-save-delay 0");
}

static void unfinished_base(struct deep *deep, struct episode *episode)
{
    stop_beside_unfinished_base(deep, episode, false);
}

static void second_heir(struct deep *deep, struct episode *episode)
{
    stop_beside_unfinished_base(deep, episode, true);
}

/* ---- in-sync sets ---- */

/* A scenario in which all nodes lose power while a shard is idle. Its last advance of the
 * replication offset came from the primary's periodic PING, not from a write. */
static void idle_blackout(struct deep *deep, struct episode *episode)
{
    pause_clients(deep);
    operator_ask(deep, episode->primary, "CONFIG SET repl-ping-replica-period 1");
    size_t sizes[DEEP_NODES_MAX] = { 0 };
    for (unsigned who = 0; who < deep->node_count; who++) sizes[who] = increment_of(deep, who).size;
    /* Wait until the primary has pinged its replicas. Its next PING may still be scheduled by the
     * default repl-ping-replica-period, not by the new value. */
    deep_run(deep, 12000);
    /* Change a shared option to force a commit of the metadata. Every node then updates what its
     * nodes.conf records about its AOF. */
    operator_call(deep, episode->primary, "CONFIG SET cluster-accept-loss no");
    deep_run(deep, 200);
    cut_power(deep, look_members(deep));
    for (unsigned who = 0; who < deep->node_count; who++) truncate_increment(deep, who, sizes[who]);
}

/* The primary exits with a write that its only replica, a member of the in-sync set, lacks. The
 * primary is stopped by `command`, or killed if that is NULL. */
static void end_ahead_of_set(struct deep *deep, struct episode *episode, const char *command)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, replica = draw_replica(deep, primary, 0);
    pause_clients(deep);
    cut_between(deep, NODE_BIT(primary), NODE_BIT(replica), CUT_DATA);
    write_at(deep, episode, primary);
    ledger_protect(deep, NODE_BIT(primary));
    deep_stop(deep, replica, STEP_MS);
    operator_ask(deep, primary, "CONFIG SET shutdown-timeout 1");
    if (command != NULL)
        operator_ask(deep, primary, "%s", command);
    else
        deep_kill(deep, primary);
    await(deep, has_exited, primary);
    wires_drop_held(deep, primary);
    /* Wait before the restart: two processes of a node that start in the same millisecond cannot be
     * ordered by their incarnation numbers. */
    deep_run(deep, 20);
    cut_between(deep, NODE_BIT(primary), NODE_BIT(replica), CUT_BUS);
    deep_start(deep, primary);
    deep_run(deep, 500); /* let the restarted primary find the voters */
    deep_resume(deep, replica);
    deep_heal(deep);
    deep_run(deep, 1000);
}

static void stop_ahead_of_set(struct deep *deep, struct episode *episode)
{
    end_ahead_of_set(deep, episode, "SHUTDOWN");
}

static void stop_now_ahead_of_set(struct deep *deep, struct episode *episode)
{
    end_ahead_of_set(deep, episode, "SHUTDOWN NOW");
}

static void crash_ahead_of_set(struct deep *deep, struct episode *episode)
{
    end_ahead_of_set(deep, episode, NULL);
}

/* A primary and its replica lose power. Afterwards, the one with the newer data reaches the voters
 * later than the other. */
static void newest_without_quorum(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, replica = draw_replica(deep, primary, 0);
    node_set shard = NODE_BIT(primary) | NODE_BIT(replica);
    pause_clients(deep);
    cut_between(deep, NODE_BIT(primary), NODE_BIT(replica), CUT_DATA);
    write_at(deep, episode, primary);
    ledger_protect(deep, NODE_BIT(primary));
    cut_power(deep, shard);
    /* Wait until the other nodes have dropped their links to the powered-off shard. */
    deep_run(deep, 2 * deep->options.node_timeout_ms);
    deep_heal(deep);
    cut_between(deep, NODE_BIT(primary), ~shard, CUT_BUS);
    deep_start(deep, primary);
    deep_start(deep, replica);
    deep_run(deep, deep->options.silence_timeout_ms / 2);
}

/* A replica that has left the in-sync set gets a write that the replica in the set lacks. Then the
 * shard loses power, and the primary loses its data. */
static void newest_outside_set(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, member = draw_replica(deep, primary, 0);
    unsigned outsider = draw_replica(deep, primary, NODE_BIT(member));
    cut_between(deep, NODE_BIT(primary), NODE_BIT(outsider), CUT_DATA);
    for (time_ms ms = 0; ms < STEP_MS && copies_living(deep, episode->group) & NODE_BIT(outsider);
         ms += 20)
        deep_run(deep, 20);
    pause_clients(deep);
    deep_heal(deep);
    /* Cut the primary's bus links, so that it cannot ask the voters to change its in-sync set. */
    deep_cut(deep, NODE_BIT(primary), ALL_NODES, CUT_BUS);
    cut_between(deep, NODE_BIT(primary), NODE_BIT(member), CUT_DATA);
    await(deep, look_is_attached, outsider);
    write_at_both(deep, episode, primary, outsider);
    deep_run(deep, 100);
    cut_power(deep, look_shard(deep, primary));
    fault_lose_data_files(deep, primary);
    if (operator_heal(deep) && look_owner(deep, episode->slot) != outsider)
        deep_violate(deep, "confirmed write lost: n%u has most, and is not promoted", outsider);
}

/* ---- failovers ---- */

/* A replaced primary returns, but can neither sync nor reach the shard's third node. Then the new
 * primary dies. The third node has the new primary's writes, but is kept from standing for election
 * for a while, which gives the outdated node a chance to run first. */
static void deposed_returns(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned deposed = episode->primary, successor = draw_replica(deep, deposed, 0);
    unsigned sibling = draw_replica(deep, deposed, NODE_BIT(successor));
    pause_clients(deep);
    /* Turn off the limit on the age of a replica's data. Otherwise the deposed primary would stand
     * for election only if it had been a replica not long before. */
    operator_ask(deep, deposed, "CONFIG SET cluster-replica-validity-factor 0");
    harm_apply(deep, HARM_CUT, deposed);
    operator_ask(deep, successor, "CLUSTER FAILOVER FORCE");
    await(deep, look_is_primary, successor);
    deep_run(deep, 2 * deep->options.node_timeout_ms);
    write_at_both(deep, episode, successor, sibling);
    memset(deep->cut, 0, sizeof(deep->cut));
    cut_between(deep, NODE_BIT(deposed), ALL_NODES, CUT_DATA);
    cut_between(deep, NODE_BIT(deposed), NODE_BIT(sibling), CUT_BUS);
    deep_mend(deep, 0);
    await(deep, is_replica, deposed);
    deep_run(deep, 1000);
    operator_ask(deep, sibling, "CONFIG SET cluster-replica-no-failover yes");
    harm_apply(deep, HARM_KILL, successor);
    wires_drop_held(deep, successor);
    deep_run(deep, deep->options.node_timeout_ms + 1000);
    operator_ask(deep, sibling, "CONFIG SET cluster-replica-no-failover no");
    deep_run(deep, 1000);
}

static bool has_replica_in_view(struct deep *deep, unsigned who)
{
    return operator_ask(deep, who, "CLUSTER REPLICAS %.40s", ID_OF(deep, who))[1] == '1';
}

/* Makes node `who` the slot's owner in its own view only, without asking any other node. */
static void claim_slot(struct deep *deep, unsigned who, unsigned slot)
{
    operator_ask(deep, who, "CLUSTER DELSLOTS %u", slot);
    operator_ask(deep, who, "CLUSTER ADDSLOTS %u", slot);
}

/* Scenario: a primary that imports its first slot raises its epoch while it is cut off, and its
 * replica is elected in that same epoch. The old primary becomes a replica of the new one. Only
 * then does one of its earlier bus messages arrive, on the second link between them. The new
 * primary must not step down for it. */
static void old_header(struct deep *deep, struct episode *episode)
{
    unsigned slot = episode->slot + 1; /* a slot without keys */
    pause_clients(deep);
    unsigned target = operator_start_node(deep);
    operator_introduce(deep, target);
    unsigned successor = operator_start_node(deep);
    operator_introduce(deep, successor);
    if (!operator_heal(deep) || !operator_replicate(deep, successor, target)) return;
    if (!operator_heal(deep)) return;
    /* This scenario needs the importing node to raise its config epoch when it claims the slot,
     * which it does not if its epoch is already the highest. So give the slot's owner the
     * highest. */
    operator_ask(deep, look_owner(deep, slot), "CLUSTER BUMPEPOCH");
    operator_call(deep, target, "CLUSTER SETSLOT %u IMPORTING %.40s", slot,
                  ID_OF(deep, look_owner(deep, slot)));
    deep_run(deep, deep->options.node_timeout_ms);
    operator_ask(deep, successor, "CONFIG SET cluster-allow-replica-migration no");
    /* Block bus messages to the node that imports the slot, so that it claims the slot with a low
     * epoch and no other node can correct it. */
    deep_cut(deep, ALL_NODES, NODE_BIT(target), CUT_BUS);
    claim_slot(deep, target, slot);
    deep_run(deep, 20);
    harm_apply(deep, HARM_CUT_BUS, target);
    operator_ask(deep, target, "CLUSTER BUMPEPOCH");
    deep_mend(deep, NODE_BIT(successor));
    /* Let the voters' lease grants expire, so that the forced failover wins its first election. */
    deep_run(deep, 1500);
    operator_ask(deep, successor, "CLUSTER FAILOVER FORCE");
    await(deep, look_is_primary, successor);
    claim_slot(deep, successor, slot);
    await(deep, is_replica, target);
    /* Let the successor's outbound link to the former primary time out. */
    deep_run(deep, deep->options.node_timeout_ms);
    memset(deep->cut, 0, sizeof(deep->cut));
    deep_cut(deep, NODE_BIT(target), NODE_BIT(successor), CUT_DIALS);
    cut_between(deep, NODE_BIT(target), ~NODE_BIT(successor), CUT_BUS);
    deep_mend(deep, 0);
    await(deep, has_replica_in_view, successor);
    deep_heal(deep);
    deep_run(deep, 100);
    if (!look_is_primary(deep, successor))
        deep_violate(deep, "no service: n%u has yielded to its predecessor", successor);
    operator_call(deep, successor, "CLUSTER SETSLOT %u STABLE", slot);
}

/* Checks that a replaced primary serves no reads. It keeps trying for two seconds, since a paused
 * primary may begin to answer when its pause ends. */
static void expect_no_reads(struct deep *deep, const struct episode *episode)
{
    const char *key = deep->ledger->keys[episode->group * KEYS_A_GROUP];
    for (int left = 20; left > 0; left--) {
        if (operator_ask(deep, episode->primary, "STRLEN %s", key)[0] == ':')
            deep_violate(deep, "stale read: n%u serves beside its successor", episode->primary);
        deep_run(deep, 100);
    }
}

/* A primary shuts down, and its successor's request for promotion reaches the leader only after the
 * planned failover has timed out. The primary does not hear that the promotion was committed, and
 * still runs, since it waits for a replica that lags. */
static void late_hand_over(struct deep *deep, struct episode *episode)
{
    avoid_leader(deep, episode);
    unsigned primary = episode->primary, lagging = draw_replica(deep, primary, 0);
    unsigned successor = draw_replica(deep, primary, NODE_BIT(lagging));
    pause_clients(deep);
    cut_between(deep, NODE_BIT(primary), NODE_BIT(lagging), CUT_DATA);
    operator_ask(deep, lagging, "CONFIG SET cluster-replica-no-failover yes");
    write_at(deep, episode, primary);
    /* Wait until the nodes have learned each other's new replication offsets from bus messages. */
    deep_run(deep, deep->options.node_timeout_ms);
    deep_cut(deep, NODE_BIT(successor), ALL_NODES, CUT_BUS);
    harm_apply(deep, HARM_SHUTDOWN, primary);
    deep_run(deep, 900);
    /* Pause the successor, which would otherwise cancel its request for promotion. */
    deep_stop(deep, successor, 500);
    deep_run(deep, 200);
    deep_cut(deep, ALL_NODES, NODE_BIT(primary), CUT_BUS);
    deep_mend(deep, NODE_BIT(successor));
    deep_cut(deep, NODE_BIT(successor), NODE_BIT(primary), CUT_BUS);
    await(deep, look_is_primary, successor);
    deep_run(deep, 200);
    write_at(deep, episode, successor);
    expect_no_reads(deep, episode);
    operator_ask(deep, lagging, "CONFIG SET cluster-replica-no-failover no");
}

static void stall_disks(struct deep *deep, node_set nodes, bool is_stalled)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (nodes & NODE_BIT(who)) memory_disk_set_stalled(deep_disk(deep, who), is_stalled);
}

/* All disks but a replica's stall, as when shared storage hangs. Its primary asks to be replaced
 * every ten seconds, but the voters cannot save that change. Later only the disk of one primary
 * stalls, and its replica must take over. */
static void stalled_disks(struct deep *deep, struct episode *episode)
{
    const char *key = deep->ledger->keys[episode->group * KEYS_A_GROUP];
    stall_disks(deep, ALL_NODES & ~NODE_BIT(draw_replica(deep, episode->primary, 0)), true);
    for (time_ms ms = 0; ms < 25000; ms += 100) {
        if (operator_ask(deep, episode->primary, "STRLEN %s", key)[0] != ':')
            deep_violate(deep, "no service: n%u serves no reads", episode->primary);
        deep_run(deep, 100);
    }
    stall_disks(deep, ALL_NODES, false);
    if (!operator_heal(deep)) return;
    unsigned leader = commits_leader(deep);
    unsigned primary = is_replica(deep, leader) ? look_primary_of(deep, leader) : leader;
    stall_disks(deep, NODE_BIT(primary), true);
    await(deep, is_replica, primary);
    stall_disks(deep, NODE_BIT(primary), false);
}

/* A replica's link stalls for a second, and then its primary for longer than the heartbeat timeout.
 * A failover would lose that second. */
static void stalled_stream(struct deep *deep, struct episode *episode)
{
    unsigned primary = episode->primary;
    deep_cut(deep, NODE_BIT(primary), look_replicas(deep, primary), CUT_DATA);
    for (unsigned i = 0; i < 20; i++) {
        unsigned key = episode->group * KEYS_A_GROUP, number = ledger_sent(deep, key, false);
        const char *reply =
            operator_ask(deep, primary, "APPEND %s " TOKEN_FORMAT, deep->ledger->keys[key], number);
        if (reply[0] != ':') deep_violate(deep, "no service: a stalled replica delays writes");
        ledger_acknowledged(deep, number, look_author(deep, primary), strtoul(reply + 1, NULL, 10));
        deep_run(deep, 50);
    }
    /* The primary is not excused, so the audit demands every write. */
    deep_stop(deep, primary, 4000);
    deep_run(deep, 4000);
}

/* ---- the group ---- */

static enum cluster_mode mode_of(struct deep *deep, unsigned who)
{
    struct group_view view;
    cluster_group_view(deep->nodes[who].node->cluster, &view);
    return view.mode;
}

static void cut_switching_primary(struct deep *deep, void *context)
{
    for (unsigned group = 0; group < GROUP_COUNT && commits_are_on(deep); group++) {
        unsigned primary = commits_primary(deep, group);
        if (primary == DEEP_NOBODY || mode_of(deep, primary) != MODE_PREPARING) continue;
        deep->watch = NULL;
        aim_at(deep, context, group);
        harm_apply(deep, HARM_CUT, primary);
        return;
    }
}

static bool is_replaced(struct deep *deep, unsigned who)
{
    return (look_owners(deep) & look_shard(deep, who) & ~NODE_BIT(who)) != 0;
}

/* In a cluster of two shards, one primary agrees to switch to consensus mode, and is cut off before
 * it hears whether the switch took place. */
static void cut_during_switch(struct deep *deep, struct episode *episode)
{
    operator_set_consensus(deep, true);
    run_watched(deep, cut_switching_primary, episode);
    await(deep, is_replaced, episode->primary);
    expect_no_reads(deep, episode);
}

static void cut_member_without_list(struct deep *deep, void *context)
{
    for (unsigned who = 0; who < deep->node_count && commits_are_on(deep); who++) {
        const struct node *node = deep->nodes[who].node;
        if (!share_awaits_founder(node) || share_is_founder(node)) continue;
        deep->watch = NULL;
        harm_apply(deep, HARM_CUT, who);
        return;
    }
}

/* Scenario: consensus mode is switched off and on again. The list of shared settings, which the
 * founder of the new consensus group provides, reaches one member late. Meanwhile clients ask that
 * member to change shared settings. */
static void late_list(struct deep *deep, struct episode *episode)
{
    clients_pause(deep, true);
    sharing_pause(deep, true);
    operator_set_consensus(deep, false);
    if (!operator_heal(deep)) return;
    operator_set_consensus(deep, true);
    run_watched(deep, cut_member_without_list, NULL);
    deep_run(deep, 2500);
    sharing_pause(deep, false);
    deep_run(deep, 8000);
}

static bool is_in_classic_mode(struct deep *deep, unsigned who)
{
    return mode_of(deep, who) == MODE_CLASSIC;
}

/* Two of three voters act on a metadata commit that the third has missed, and then lose their
 * metadata files. The two do not hear each other, so only the third knows that no majority is left.
 * It asks the members to continue from its own metadata (a rescue), which lack that commit. */
static void lost_commit(struct deep *deep, struct episode *episode)
{
    unsigned former = episode->primary, leader = commits_leader(deep);
    unsigned successor = leader != former ? leader : draw_replica(deep, former, 0);
    unsigned third = draw_replica(deep, former, NODE_BIT(successor));
    ledger_excuse(deep, ALL_NODES);
    harm_apply(deep, HARM_CUT_BUS, third);
    operator_ask(deep, successor, "CLUSTER FAILOVER");
    await(deep, is_replica, former);
    deep_run(deep, 1500); /* give the nodes time to save nodes.conf */
    fault_lose_store(deep, former);
    fault_lose_store(deep, successor);
    wires_drop_held(deep, former);
    wires_drop_held(deep, successor);
    deep_heal(deep);
    cut_between(deep, NODE_BIT(former), NODE_BIT(successor), CUT_BUS);
    deep_start(deep, former);
    deep_start(deep, successor);
    if (!deep_await(deep, is_in_classic_mode, third, STEP_MS))
        deep_violate(deep, "no recovery: n%u neither rescues nor abandons the group", third);
}

/* A planned failover, whose promotion takes the voters longer to save than a lease lasts. */
static void slow_promotion(struct deep *deep, struct episode *episode)
{
    deep->metadata_save_ms = 2000;
    harm_apply(deep, HARM_FAILOVER, draw_replica(deep, episode->primary, 0));
    deep_run(deep, 4500);
    deep->metadata_save_ms = 0;
}

/* ---- the table ---- */

#define CONSENSUS   .has_consensus = true
#define SYNCHRONOUS CONSENSUS, .has_sync_clients = true, .sync_copies = 2
#define SYNCED_AOF  .has_aof = true, .syncs_always = true
#define USUAL_TIMES .node_timeout_ms = 15000, .silence_timeout_ms = 2000
#define LONG_LEASE  .node_timeout_ms = 6000, .silence_timeout_ms = 2800

/* clang-format off */
const struct script scripts[] = {
    { { "torn-increment", torn_increment }, { CONSENSUS, .has_aof = true, .replicas = 2 } },
    { { "torn-increment-of-source" }, .moves_in = true },
    { { "torn-select", torn_select }, { CONSENSUS, .has_aof = true, .replicas = 1 } },
    { { "promoted-snapshot", promoted_snapshot }, { CONSENSUS, .saves = true } },
    { { "lost-first-record", lost_first_record, .needs = NEEDS_NO_KEYS },
      { CONSENSUS, SYNCED_AOF } },
    { { "unfinished-base", unfinished_base }, { CONSENSUS, .has_aof = true, .replicas = 2 } },
    { { "second-heir", second_heir }, { CONSENSUS, .has_aof = true, .replicas = 2 } },
    { { "late-wait", late_wait }, { CONSENSUS } },
    { { "late-reply", late_reply }, { CONSENSUS } },
    { { "late-reply-after-move", late_reply_after_move }, { CONSENSUS } },
    { { "promoted-orphans", promoted_orphans }, { .has_consensus = false } },
    { { "former-without-quorum", former_without_quorum }, { CONSENSUS, .saves = true } },
    { { "stale-report", stale_report }, { CONSENSUS, .saves = true, .replicas = 2 } },
    { { "move-after-loss", move_after_loss }, { CONSENSUS, .saves = true } },
    { { "idle-blackout", idle_blackout }, { SYNCHRONOUS, SYNCED_AOF, .shards = 1 } },
    { { "stop-ahead-of-set", stop_ahead_of_set }, { SYNCHRONOUS, .saves = true } },
    { { "stop-now-ahead-of-set", stop_now_ahead_of_set }, { SYNCHRONOUS, .saves = true } },
    { { "crash-ahead-of-set", crash_ahead_of_set }, { SYNCHRONOUS, .has_aof = true } },
    { { "newest-without-quorum", newest_without_quorum }, { SYNCHRONOUS, SYNCED_AOF } },
    { { "newest-outside-set", newest_outside_set },
      { SYNCHRONOUS, SYNCED_AOF, LONG_LEASE, .replicas = 2 } },
    { { "deposed-returns", deposed_returns }, { CONSENSUS, .replicas = 2 } },
    { { "old-header", old_header }, { .node_timeout_ms = 6000, .silence_timeout_ms = 1000 } },
    { { "late-hand-over", late_hand_over }, { CONSENSUS, LONG_LEASE, .replicas = 2 } },
    { { "stalled-disks", stalled_disks }, { CONSENSUS, .has_aof = true } },
    { { "stalled-stream", stalled_stream }, { CONSENSUS, USUAL_TIMES } },
    { { "stalled-stream-classic", stalled_stream }, { USUAL_TIMES } },
    { { "spilled-sync", spills_play_sync }, { CONSENSUS, .replicas = 2 } },
    { { "spilled-sync-classic", spills_play_sync }, { .replicas = 2 } },
    { { "spilled-sync-synchronous", spills_play_sync }, { SYNCHRONOUS, .replicas = 2 } },
    { { "spilled-move", spills_play_move }, { CONSENSUS } },
    { { "cut-during-switch", cut_during_switch }, { .shards = 2, .replicas = 2 } },
    { { "late-list", late_list }, { CONSENSUS, .shares = true, .shards = 1, .replicas = 2 } },
    { { "lost-commit", lost_commit }, { CONSENSUS, .has_aof = true, .shards = 1, .replicas = 2 } },
    { { "undecided-source", fault_undecided_source }, { CONSENSUS, .has_queries = true } },
    { { "slow-promotion", slow_promotion },
      { CONSENSUS, .has_queries = true, .shards = 1, .replicas = 2 } },
    { { "slow-sole-voter", slow_promotion }, { CONSENSUS, .has_queries = true, .shards = 1 } },
    { { "key-on-both-nodes", fault_key_on_both_nodes }, { .has_queries = true } },
    { { "healed-after-probe", fault_healed_after_probe }, { .has_queries = true } },
    { { "unheard-publisher", fault_unheard_publisher },
      { CONSENSUS, .has_proxy = true, .pins = true } },
    { { .name = NULL } },
};
/* clang-format on */

const struct script *script_find(const char *name)
{
    for (const struct script *script = scripts; script->fault.name != NULL; script++)
        if (strcmp(script->fault.name, name) == 0) return script;
    return NULL;
}

struct deep_options script_options(const struct script *script, uint64_t seed,
                                   enum deep_trace trace)
{
    struct deep_options options = script->options;
    options.seed = seed;
    options.trace = trace;
    options.has_quick_disks = true;
    if (options.shards == 0) options.shards = 3;
    if (options.replicas == 0) options.replicas = 1;
    if (options.node_timeout_ms == 0) {
        options.node_timeout_ms = 3000;
        options.silence_timeout_ms = 1400;
    }
    return options;
}
