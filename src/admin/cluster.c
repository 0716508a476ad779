/* The CLUSTER command: orders to the cluster core, and what this node tells of it.
 *
 * Arguments are checked here; whether an order makes sense is the core's to say. */
#include "admin/cluster_announced.h"
#include "admin/cluster_events.h"
#include "admin/cluster_health.h"
#include "admin/cluster_keys.h"
#include "admin/cluster_moves.h"
#include "admin/cluster_orders.h"
#include "admin/cluster_replies.h"
#include "admin/cluster_shape.h"
#include "admin/rows.h"
#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "engine/builtin/hot_keys.h"
#include "keyspace/pinned.h"
#include "node/backup/cut.h"
#include "node/backup/last.h"
#include "node/bus/bus.h"
#include "node/bus/nodes_conf.h"
#include "node/core/data.h"
#include "node/core/state.h"
#include "node/migrate/changes.h"
#include "node/migrate/migrate.h"
#include "node/repl/follow.h"
#include "node/repl/replication.h"
#include "node/share/share.h"
#include "node/standby/standby.h"
#include "repl/replica.h"
#include <stdio.h>

/* ---- arguments ---------------------------------------------------------------------------- */

static void reply_subcommand_misuse(struct call *call)
{
    reply_error_format(call,
                       "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try "
                       "CLUSTER HELP.",
                       (int)MIN(call_arg(call, 1).size, 128), call_arg(call, 1).data);
}

/* ---- slots -------------------------------------------------------------------------------- */

static void run_addslots(struct call *call)
{
    change_slots(call, ORDER_ADD_SLOTS, false);
}

static void run_addslotsrange(struct call *call)
{
    change_slots(call, ORDER_ADD_SLOTS, true);
}

static void run_delslots(struct call *call)
{
    change_slots(call, ORDER_DEL_SLOTS, false);
}

static void run_delslotsrange(struct call *call)
{
    change_slots(call, ORDER_DEL_SLOTS, true);
}

static void run_flushslots(struct call *call)
{
    struct node *node = node_of(call);
    if (node_has_keys(node)) {
        reply_error(call, "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
        return;
    }
    struct cluster_order order = order_of(call, ORDER_FLUSH_SLOTS);
    give_order(call, &order);
}

static void run_flushslot(struct call *call)
{
    struct node *node = node_of(call);
    unsigned slot;
    if (!call_slot(call, 2, &slot)) return;
    if (call->argc > 4 ||
        (call->argc == 4 && !call_arg_is(call, 3, "sync") && !call_arg_is(call, 3, "async"))) {
        reply_syntax_error(call);
        return;
    }
    /* A source may hash the keys of a database that is pinned here. The error causes a full sync.
     */
    if (call->session->kind == SESSION_PRIMARY && node->follow->is_from_source &&
        !node->follow->is_from_active &&
        keyspace_first_with_keys(node->keyspace, keyspace_pinned(node->keyspace)) >= 0) {
        reply_error(call, "ERR The slots of a source do not apply to pinned databases");
        return;
    }
    call_propagate_nothing(call); /* but what every replica understands */
    data_flush_slot(node, slot, !node_is_replica(node) && call->session->kind != SESSION_LOADING);
    slot_changes_flushed(node, slot);
    reply_ok(call);
}

#define SETSLOT_MISUSE "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"
#define SETSLOT_TIMEOUT_MS 2000

static bool setslot_action(struct call *call, struct cluster_order *order)
{
    order->set_slot = call_arg_is(call, 3, "migrating")   ? SET_SLOT_MIGRATING
                      : call_arg_is(call, 3, "importing") ? SET_SLOT_IMPORTING
                      : call_arg_is(call, 3, "node")      ? SET_SLOT_NODE
                                                          : SET_SLOT_STABLE;
    if (call_arg_is(call, 3, "stable")) return true;
    if (order->set_slot == SET_SLOT_STABLE || call->argc < 5) {
        reply_error(call, SETSLOT_MISUSE);
        return false;
    }
    if (order->set_slot != SET_SLOT_NODE && node_of(call)->config->standalone.proxy_port != 0) {
        reply_error(call, error_proxy_key_migration);
        return false;
    }
    /* Whether this node owns the slot is answered before whether the other one is known, so the
     * core gets what is no id too: cut short, to be nobody's, and named in the refusal. */
    struct bytes text = call_arg(call, 4);
    if (!node_id_parse(text, &order->id)) {
        memset(&order->id, 0, sizeof(order->id));
        memcpy(order->id.hex, text.data, MIN(text.size, (size_t)NODE_ID_SIZE - 1));
    }
    return true;
}

static bool setslot_timeout(struct call *call, time_ms *timeout_ms)
{
    uint32_t at = call_arg_is(call, 3, "stable") ? 4 : 5;
    *timeout_ms = SETSLOT_TIMEOUT_MS;
    if (at >= call->argc) return true;
    if (!call_arg_is(call, at, "timeout")) {
        reply_error(call, SETSLOT_MISUSE);
        return false;
    }
    if (at + 1 >= call->argc) {
        reply_error(call, "ERR Missing timeout value");
        return false;
    }
    time_ms deadline_ms;
    return call_timeout_ms(call, at + 1, &deadline_ms) && call_integer(call, at + 1, timeout_ms);
}

/* A slot that is open already may be opened again, and one with stray keys may import: that is how
 * --cluster fix ends a migration that began before the database was pinned. */
static bool may_open_slot(struct call *call, const struct cluster_order *order)
{
    const struct node *node = node_of(call);
    int32_t db = keyspace_pinned_in_slot(node->keyspace, order->slot);
    bool opens = order->set_slot == SET_SLOT_MIGRATING || order->set_slot == SET_SLOT_IMPORTING;
    if (db < 0 || !opens || order->is_replicated) return true;
    struct slot_view view;
    cluster_slot_view(node->cluster, order->slot, &view);
    bool is_repair = view.state != SLOT_STABLE || (view.owner != 0 && order->slot_has_keys);
    if (is_repair && keyspace_count(node->keyspace, (uint32_t)db) == 0) return true;
    reply_error_format(call, error_pinned_slot_by_key, order->slot, (unsigned)db);
    return false;
}

/* Replicas learn of open slots through the stream, before they see the first key go: one that takes
 * over goes on saying ASK. What an append log says of slots is older than nodes.conf.
 *
 * A pending SETSLOT NODE is not propagated. It may fail, and a replica that had closed the slot
 * would delete the imported keys when it is promoted. The commit closes the slot on all nodes. */
static void run_setslot(struct call *call)
{
    struct node *node = node_of(call);
    if (call->session->kind == SESSION_LOADING) return;
    struct cluster_order order = order_of(call, ORDER_SET_SLOT);
    order.is_replicated = call->session->kind == SESSION_PRIMARY;
    /* A source that has given its last slot away may be a replica before the tool tells it. */
    bool is_for_group = bus_group_number(node) != 0 && call_arg_is(call, 3, "node");
    if (node_is_replica(node) && !order.is_replicated && !is_for_group) {
        reply_error(call, "ERR Please use SETSLOT only with masters.");
        return;
    }
    if (!order.is_replicated && slot_jobs_run(&node->migrations->jobs)) {
        reply_error_format(call, "ERR Slot %s in progress.",
                           list_is_empty(&node->migrations->jobs.imports) ? "export" : "import");
        return;
    }
    if (!order.is_replicated && !call_arg_is(call, 3, "stable") &&
        restore_mark_is_closed(&engine_permit(node->engine)->restore_mark)) {
        reply_error(call, error_restoring);
        return;
    }
    time_ms timeout_ms;
    if (!call_slot(call, 2, &order.slot) || !setslot_timeout(call, &timeout_ms)) return;
    order.slot_has_keys = data_slot_key_count(node, order.slot) > 0;
    struct cluster_answer answer;
    if (!setslot_action(call, &order) || !may_open_slot(call, &order)) return;
    if (!try_order(call, &order, &answer)) return;
    if (!node_is_replica(node) || !is_for_group) call_changed(call);
    migrations_confirm(call, timeout_ms);
}

/* ---- members ------------------------------------------------------------------------------ */

static bool call_port(struct call *call, uint32_t index, const char *what, int64_t *port)
{
    if (number_parse(call_arg(call, index), port)) return true;
    reply_error_format(call, "ERR Invalid %s port specified: %.*s", what,
                       (int)MIN(call_arg(call, index).size, 128), call_arg(call, index).data);
    return false;
}

static void run_meet(struct call *call)
{
    if (call->argc > 5) {
        reply_subcommand_misuse(call);
        return;
    }
    int64_t port;
    int64_t bus_port;
    if (!call_port(call, 3, "base", &port)) return;
    bus_port = port + 10000;
    if (call->argc == 5 && !call_port(call, 4, "bus", &bus_port)) return;
    if (port < 1 || port > 65535 || bus_port < 1 || bus_port > 65535) {
        reply_error(call, "ERR Port number is out of range");
        return;
    }
    struct cluster_order order = order_of(call, ORDER_MEET);
    order.address.port = (uint16_t)port;
    order.address.bus_port = (uint16_t)bus_port;
    struct bytes ip = call_arg(call, 2);
    if (!bytes_to_text(ip, order.address.ip, sizeof(order.address.ip))) order.address.ip[0] = 0;
    give_order(call, &order);
}

static void run_forget(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_FORGET);
    /* The core knows who is forgotten already. */
    if (!node_id_parse(call_arg(call, 2), &order.id)) {
        refuse_node(call, 2);
        return;
    }
    give_order(call, &order);
}

static void run_replicate(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_REPLICATE);
    order.has_keys = node_has_keys(node_of(call));
    bool is_no_one = call->argc == 4 && call_arg_is(call, 2, "no") && call_arg_is(call, 3, "one");
    if (call->argc != 3 && !is_no_one) {
        reply_subcommand_misuse(call);
        return;
    }
    /* The core may learn of that node before it answers. */
    if (!is_no_one &&
        (!node_id_parse(call_arg(call, 2), &order.id) || node_id_is_none(&order.id))) {
        refuse_node(call, 2);
        return;
    }
    give_order(call, &order);
}

/* The primary would pause its writes, and wait in vain for this replica to catch up. */
static bool refuse_without_sync(struct call *call)
{
    struct replica_view view;
    replica_look(node_of(call)->replica, &view);
    if (!view.refuses_snapshot) return false;
    reply_error(call, "ERR Failover is not possible: this replica could not load its primary's "
                      "snapshot; see eir_sync_error in INFO");
    return true;
}

static void run_failover(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_FAILOVER);
    if (call->argc > 3) {
        reply_syntax_error(call);
        return;
    }
    if (call_arg_is(call, 2, "force"))
        order.failover = FAILOVER_FORCE;
    else if (call_arg_is(call, 2, "takeover"))
        order.failover = FAILOVER_TAKEOVER;
    else if (call->argc == 3) {
        reply_syntax_error(call);
        return;
    }
    if (order.failover == FAILOVER_PLAIN && refuse_without_sync(call)) return;
    /* A successor must save its role. An idle replica may not know that its disk fails or hangs,
     * and had better find out while its primary still serves. */
    if (order.failover == FAILOVER_PLAIN && node_is_replica(node_of(call)))
        nodes_conf_flush(node_of(call));
    give_order(call, &order);
}

static void run_reset(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_RESET);
    if (call->argc > 3) {
        reply_subcommand_misuse(call);
        return;
    }
    order.is_hard = call_arg_is(call, 2, "hard");
    if (call->argc == 3 && !order.is_hard && !call_arg_is(call, 2, "soft")) {
        reply_syntax_error(call);
        return;
    }
    order.has_keys = node_has_keys(node_of(call));
    give_order(call, &order);
    if (!call->is_failed) hot_keys_reset(call->engine);
}

static void run_set_config_epoch(struct call *call)
{
    int64_t epoch;
    if (!call_integer(call, 2, &epoch)) return;
    if (epoch < 0) {
        reply_error_format(call, "ERR Invalid config epoch specified: %lld", (long long)epoch);
        return;
    }
    struct cluster_order order = order_of(call, ORDER_SET_CONFIG_EPOCH);
    order.epoch = (uint64_t)epoch;
    give_order(call, &order);
}

static void run_bumpepoch(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_BUMP_EPOCH);
    give_order(call, &order);
}

/* The order's own save follows the reply, and its failure may end the process. So this one comes
 * first. The order is still needed: it ends the silence of a core whose last save has failed. */
static void run_saveconfig(struct call *call)
{
    nodes_conf_flush(node_of(call));
    enum err err = nodes_conf_error(node_of(call));
    if (err) {
        reply_error_format(call, "ERR error saving the cluster node config: %s", err_text(err));
        return;
    }
    struct cluster_order order = order_of(call, ORDER_SAVE_CONFIG);
    give_order(call, &order);
}

/* Ours: an owner that lost its data shall serve without it. */
static void run_serve_empty(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_SERVE_EMPTY);
    give_order(call, &order);
}

static void run_acknowledge_loss(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_ACKNOWLEDGE_LOSS);
    give_order(call, &order);
}

static void run_recover(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_RECOVER);
    if (node_id_parse(call_arg(call, 2), &order.id))
        give_order(call, &order);
    else
        refuse_node(call, 2);
}

static void run_abandon(struct call *call)
{
    struct cluster_order order = order_of(call, ORDER_ABANDON);
    give_order(call, &order);
}

/* ---- what this node tells ----------------------------------------------------------------- */

static void run_links(struct call *call)
{
    cluster_reply_links(call);
}

static void run_slot_stats(struct call *call)
{
    cluster_reply_slot_stats(call);
}

static void run_myshardid(struct call *call)
{
    struct cluster_peer_view myself;
    cluster_peer_view(node_of(call)->cluster, 0, &myself);
    reply_bytes(call, bytes_of(myself.shard_id.hex, NODE_ID_SIZE));
}

static void run_replicas(struct call *call)
{
    struct node *node = node_of(call);
    struct node_id id;
    if (!call_node_id(call, 2, &id)) return;
    ptrdiff_t index = cluster_peer_find(node->cluster, &id);
    if (cluster_peer_primary(node->cluster, (size_t)index) >= 0) {
        reply_error(call, "ERR The specified node is not a master");
        return;
    }
    cluster_reply_replicas(call, index);
}

static void run_count_failure_reports(struct call *call)
{
    struct node *node = node_of(call);
    struct node_id id;
    if (!call_node_id(call, 2, &id)) return;
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, (size_t)cluster_peer_find(node->cluster, &id), &peer);
    reply_integer(call, peer.failure_reports);
}

static void run_keyslot(struct call *call)
{
    uint32_t db = (uint32_t)call->session->db;
    reply_integer(call, keyspace_slot_of(call->keyspace, db, call_arg(call, 2)));
}

static const char *const help_lines[] = {
    "COUNTKEYSINSLOT <slot>",
    "    Return the number of keys in <slot>.",
    "GETKEYSINSLOT <slot> <count>",
    "    Return key names stored by current node in a slot.",
    "INFO",
    "    Return information about the cluster.",
    "KEYSLOT <key>",
    "    Return the hash slot for <key>.",
    "MYID",
    "    Return the node id.",
    "MYSHARDID",
    "    Return the node's shard id.",
    "NODES",
    "    Return cluster configuration seen by node. Output format:",
    "    <id> <ip:port@bus-port[,hostname]> <flags> <primary> <pings> <pongs> <epoch> <link> "
    "<slot> ...",
    "REPLICAS <node-id>",
    "    Return <node-id> replicas.",
    "SLOTS",
    "    Return information about slots range mappings. Each range is made of:",
    "    start, end, primary and replicas IP addresses, ports and ids",
    "SLOT-STATS",
    "    Return an array of slot usage statistics for slots assigned to the current node.",
    "SHARDS",
    "    Return information about slot range mappings and the nodes associated with them.",
    "ADDSLOTS <slot> [<slot> ...]",
    "    Assign slots to current node.",
    "ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
    "    Assign slots which are between <start-slot> and <end-slot> to current node.",
    "ABANDON",
    "    Leave consensus mode without a majority of voters. Two primaries may then accept writes.",
    "ADDRESSES",
    "    Return where the nodes reach each other, whatever they announce to clients.",
    "BUMPEPOCH",
    "    Advance the cluster config epoch.",
    "CONSENSUS",
    "    Return the mode of the cluster, its voters, and the losses of nodes that it survives.",
    "COUNT-FAILURE-REPORTS <node-id>",
    "    Return number of failure reports for <node-id>.",
    "DELSLOTS <slot> [<slot> ...]",
    "    Delete slots information from current node.",
    "DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
    "    Delete slots information which are between <start-slot> and <end-slot> from current "
    "node.",
    "HEALTH",
    "    Return whether the cluster serves, and each problem with its reason and remedy.",
    "INDEXES",
    "    Return this node's search indexes, with its own documents and memory.",
    "ACKNOWLEDGE-LOSS",
    "    Remove the losses of data so far from CLUSTER HEALTH, on all nodes.",
    "RECOVER <primary-id>",
    "    Give up the absent nodes of a shard. For eir-cli --cluster recover: use that instead.",
    "EVENTS [<count>]",
    "    Return this node's last events, oldest first: failovers, syncs, moves, stalls, limits.",
    "FAILOVER [FORCE|TAKEOVER]",
    "    Promote current replica node to being a master.",
    "FORGET <node-id>",
    "    Remove a node from the cluster.",
    "FLUSHSLOT <slot> [ASYNC|SYNC]",
    "    Delete the keys of a slot.",
    "FLUSHSLOTS",
    "    Delete current node own slots information.",
    "MEET <ip> <port> [<bus-port>]",
    "    Connect nodes into a working cluster.",
    "REPLICATE (<node-id>|NO ONE)",
    "    Configure current node as replica to <node-id>, or make it a primary.",
    "RESET [HARD|SOFT]",
    "    Reset current node (default: soft).",
    "SERVE-EMPTY",
    "    Let a restarted primary serve the data it has, without waiting for its replicas.",
    "SOURCE (<host> <port>|NO ONE)",
    "    Replicate a server outside the cluster, read-only; or stop and accept writes.",
    "CUTOVER [<milliseconds>]",
    "    Stop the writes of that server, catch up with it, and accept writes in its place.",
    "STANDBY (STATUS|CHECK|PAIR|YIELD|PROMOTE|END) [<arg> ...]",
    "    The steps of eir-cli --cluster standby, for a standby cluster at a second site.",
    "SET-CONFIG-EPOCH <epoch>",
    "    Set config epoch of current node.",
    "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
    "    Set slot state.",
    "SAVECONFIG",
    "    Force saving cluster configuration on disk.",
    "LINKS",
    "    Return information about all network links between this node and its peers.",
    "    Output format is an array where each array element is a map containing attributes of "
    "a link",
    "MIGRATESLOTS SLOTSRANGE <start> <end> [<start> <end> ...] NODE <node-id> [SLOTSRANGE ...]",
    "    Move slots with their keys to other nodes, in the background.",
    "CANCELSLOTMIGRATIONS",
    "    Cancel the slot migrations that this node is the source of.",
    "GETSLOTMIGRATIONS",
    "    Return running and recent slot migrations.",
    "SCALE SHARDS <count> [REPLICAS <count>]",
    "    Declare the number of shards, and of replicas for each. The cluster then moves there.",
    "DRAIN [<node-id>]",
    "    Move all data and the vote off a node (default: this one), so that it can be removed.",
    "UNDRAIN [<node-id>]",
    "    Let the cluster use a draining node again.",
    "PLAN",
    "    Return the state of the cluster's shape, and the next steps with their reasons.",
    "PAUSE-PLAN [<seconds>]",
    "    Begin no planned step for that time (default: until PAUSE-PLAN 0). Failover goes on.",
    "PIN <start slot> <end slot> [<start slot> <end slot> ...]",
    "    Keep the planner from moving these slots.",
    "UNPIN <start slot> <end slot> [<start slot> <end slot> ...]",
    "    Let the planner move these slots again.",
    "BACKUP-HOLD",
    "    Hold writes for at most 100 ms, and open a snapshot of this primary's slots.",
    "BACKUP-RELEASE",
    "    End the hold, and report whether it has lasted.",
    "BACKUP-READ",
    "    Return the next piece of that snapshot.",
    "BACKUP-DONE",
    "    Record that a backup of the cluster is complete.",
    NULL,
};

static void run_help(struct call *call)
{
    reply_help(call, help_lines);
}

/* An order may change the role: what was written before goes into the stream first. */
#define ORDER_FLAGS (CMD_ADMIN | CMD_STALE | CMD_NO_ASYNC_LOADING | CMD_LAST)
#define BACKUP_FLAGS (CMD_ADMIN | CMD_NO_SCRIPT | CMD_NO_MULTI | CMD_STALE)

/* clang-format off */
static const struct command cluster_commands[] = {
    { .name = "addslots", .run = run_addslots, .arity = -3,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "slot:integer...", .since = "3.0.0",
      .complexity = "O(N) where N is the total number of hash slot arguments",
      .summary = "Assigns new hash slots to a node." },
    { .name = "addslotsrange", .run = run_addslotsrange, .arity = -4,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "range{start-slot:integer end-slot:integer}...", .since = "7.0.0",
      .complexity = "O(N) where N is the total number of the slots between the start slot "
          "and end slot arguments.", .summary = "Assigns new hash slot ranges to a node." },
    { .name = "bumpepoch", .run = run_bumpepoch, .arity = 2,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .since = "3.0.0", .complexity = "O(1)", .summary = "Advances the cluster config epoch.",
      .tips = "nondeterministic_output" },
    { .name = "cancelslotmigrations", .run = cluster_cancelslotmigrations, .arity = 2,
      .databases = DATABASES_ALL,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER, .since = "9.0.0",
      .complexity = "O(N), where N is the number of slot migration operations being cancelled.",
      .summary = "Cancel all current ongoing slot migration operations." },
    { .name = "count-failure-reports", .run = run_count_failure_reports, .arity = 3,
      .flags = CMD_ADMIN | CMD_STALE, .group = GROUP_CLUSTER, .args = "node-id", .since = "3.0.0",
      .complexity = "O(N) where N is the number of failure reports",
      .summary = "Returns the number of active failure reports for a node. No new reports "
          "are created once the node is marked as failed.", .tips = "nondeterministic_output",
      .history = "9.0.0 Ignore additional failure reports for a node which has been "
          "marked as failed." },
    { .name = "countkeysinslot", .run = cluster_run_countkeysinslot, .arity = 3,
      .flags = CMD_STALE,
      .group = GROUP_CLUSTER, .args = "slot:integer", .since = "3.0.0", .complexity = "O(1)",
      .summary = "Returns the number of keys in a hash slot." },
    { .name = "delslots", .run = run_delslots, .arity = -3,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "slot:integer...", .since = "3.0.0",
      .complexity = "O(N) where N is the total number of hash slot arguments",
      .summary = "Sets hash slots as unbound for a node." },
    { .name = "delslotsrange", .run = run_delslotsrange, .arity = -4,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "range{start-slot:integer end-slot:integer}...", .since = "7.0.0",
      .complexity = "O(N) where N is the total number of the slots between the start slot "
          "and end slot arguments.", .summary = "Sets hash slot ranges as unbound for a node." },
    { .name = "failover", .run = run_failover, .arity = -2,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "[options(FORCE|TAKEOVER)]", .since = "3.0.0", .complexity = "O(1)",
      .summary = "Forces a replica to perform a manual failover of its primary." },
    { .name = "flushslot", .run = run_flushslot, .arity = -3,
      .databases = DATABASES_ALL,
      .flags = CMD_WRITE | CMD_ADMIN | CMD_NO_ASYNC_LOADING, .acl = ACL_KEYSPACE,
      .group = GROUP_CLUSTER, .args = "slot:integer [flush-type(ASYNC|SYNC)]", .since = "9.0.0",
      .complexity = "O(N) where N is the number of keys in the target slot",
      .summary = "Removes all keys from the target slot." },
    { .name = "flushslots", .run = run_flushslots, .arity = 2,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .since = "3.0.0", .complexity = "O(1)",
      .summary = "Deletes all slots information from a node." },
    { .name = "forget", .run = run_forget, .arity = 3,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "node-id", .since = "3.0.0", .complexity = "O(1)",
      .summary = "Removes a node from the nodes table." },
    { .name = "getkeysinslot", .run = cluster_run_getkeysinslot, .arity = 4, .flags = CMD_STALE,
      .group = GROUP_CLUSTER, .args = "slot:integer count:integer", .since = "3.0.0",
      .complexity = "O(N) where N is the number of requested keys",
      .summary = "Returns the key names in a hash slot.", .tips = "nondeterministic_output" },
    { .name = "getslotmigrations", .run = cluster_getslotmigrations, .arity = 2,
      .flags = CMD_ADMIN | CMD_STALE | CMD_NO_ASYNC_LOADING, .group = GROUP_CLUSTER,
      .since = "9.0.0",
      .complexity = "O(N), where N is the number of active slot import and export jobs.",
      .summary = "Gets the status of ongoing and recently finished slot import and export "
          "operations." },
    { .name = "help", .run = run_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_CLUSTER, .since = "5.0.0", .complexity = "O(1)",
      .summary = "Returns helpful text about the different subcommands." },
    { .name = "info", .run = cluster_run_info, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_CLUSTER, .since = "3.0.0", .complexity = "O(1)",
      .summary = "Returns information about the state of a node.",
      .tips = "nondeterministic_output" },
    { .name = "keyslot", .run = run_keyslot, .arity = 3, .flags = CMD_STALE,
      .group = GROUP_CLUSTER, .args = "key:string", .since = "3.0.0",
      .complexity = "O(N) where N is the number of bytes in the key",
      .summary = "Returns the hash slot for a key." },
    { .name = "links", .run = run_links, .arity = 2, .flags = CMD_STALE,
      .group = GROUP_CLUSTER, .since = "7.0.0",
      .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Returns a list of all TCP links to and from peer nodes.",
      .tips = "nondeterministic_output" },
    { .name = "meet", .run = run_meet, .arity = -4,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "ip port:integer [cluster-bus-port:integer@4.0.0]", .since = "3.0.0",
      .complexity = "O(1)", .summary = "Forces a node to handshake with another node.",
      .history = "4.0.0 Added the optional `cluster_bus_port` argument." },
    { .name = "migrateslots", .run = cluster_migrateslots, .arity = -4,
      .databases = DATABASES_ALL,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "migration-group{slotsrange-token:SLOTSRANGE "
          "range{start-slot:integer end-slot:integer}... node-token:NODE node-id}...",
      .more = "`AUTH username password` after a node's id logs in there as that user. It follows "
          "the description of Valkey 9.2.",
      .since = "9.0.0",
      .complexity = "O(N) where N is the total number of the slots between all start slot and "
          "end slot arguments.",
      .summary = "Migrate the given slots from this node to the specified nodes." },
    { .name = "myid", .run = cluster_run_myid, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_CLUSTER, .since = "3.0.0", .complexity = "O(1)",
      .summary = "Returns the ID of a node." },
    { .name = "myshardid", .run = run_myshardid, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_CLUSTER, .since = "7.2.0", .complexity = "O(1)",
      .summary = "Returns the shard ID of a node.", .tips = "nondeterministic_output" },
    { .name = "nodes", .run = cluster_run_nodes, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_CLUSTER, .since = "3.0.0",
      .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Returns the cluster configuration for a node.",
      .tips = "nondeterministic_output" },
    { .name = "replicas", .run = run_replicas, .arity = 3, .flags = CMD_ADMIN | CMD_STALE,
      .group = GROUP_CLUSTER, .args = "node-id", .since = "5.0.0",
      .complexity = "O(N) where N is the number of replicas.",
      .summary = "Lists the replica nodes of a primary node.", .tips = "nondeterministic_output" },
    { .name = "replicate", .run = run_replicate, .arity = -3,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "args(node-id|no-one{NO ONE}@9.0.0)", .since = "3.0.0", .complexity = "O(1)",
      .summary = "Configures a node as replica of a primary node or detaches a replica "
          "from its primary.",
      .history = "9.0.0 Added support of 'NO ONE' arg instead of <node-id> resulting into "
          "detaching replica from primary node." },
    { .name = "reset", .run = run_reset, .arity = -2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_STALE | CMD_LAST, .group = GROUP_CLUSTER,
      .args = "[reset-type(HARD|SOFT)]", .since = "3.0.0",
      .complexity = "O(N) where N is the number of known nodes. The command may execute a "
          "FLUSHALL as a side effect.", .summary = "Resets a node." },
    { .name = "saveconfig", .run = run_saveconfig, .arity = 2,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .since = "3.0.0", .complexity = "O(1)",
      .summary = "Forces a node to save the cluster configuration to disk." },
    { .name = "set-config-epoch", .run = run_set_config_epoch, .arity = 3,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .args = "config-epoch:integer", .since = "3.0.0", .complexity = "O(1)",
      .summary = "Sets the configuration epoch for a new node." },
    { .name = "setslot", .run = run_setslot, .arity = -4,
      .flags = ORDER_FLAGS | CMD_MAY_REPLICATE, .group = GROUP_CLUSTER,
      .args = "slot:integer subcommand(IMPORTING=importing/node-id|"
          "MIGRATING=migrating/node-id|NODE=node/node-id|STABLE) "
          "[TIMEOUT=timeout:integer@8.0.0]", .since = "3.0.0", .complexity = "O(1)",
      .summary = "Binds a hash slot to a node.", .history = "8.0.0 Added the `TIMEOUT` option." },
    { .name = "shards", .run = cluster_run_shards, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_CLUSTER, .since = "7.0.0",
      .complexity = "O(N) where N is the total number of cluster nodes",
      .summary = "Returns the mapping of cluster slots to shards.",
      .tips = "nondeterministic_output",
      .history = "9.1.0 Added shard level `id` field and node level `availability-zone` "
          "field." },
    { .name = "slaves", .run = run_replicas, .arity = 3, .flags = CMD_ADMIN | CMD_STALE,
      .group = GROUP_CLUSTER, .args = "node-id", .since = "3.0.0",
      .complexity = "O(N) where N is the number of replicas.",
      .summary = "Lists the replica nodes of a primary node.", .tips = "nondeterministic_output",
      .doc_flags = DOC_DEPRECATED, .deprecated_since = "5.0.0",
      .replaced_by = "`CLUSTER REPLICAS`" },
    { .name = "slot-stats", .run = run_slot_stats, .arity = -4,
      .flags = CMD_LOADING | CMD_STALE, .group = GROUP_CLUSTER,
      .args = "filter(SLOTSRANGE=slotsrange{start-slot:integer end-slot:integer}|"
          "ORDERBY=orderby{metric [LIMIT=limit:integer] [order(ASC|DESC)]})", .since = "8.0.0",
      .complexity = "O(N) where N is the total number of slots based on arguments. "
          "O(N*log(N)) with ORDERBY subcommand.",
      .summary = "Return an array of slot usage statistics for slots assigned to the "
          "current node.", .tips = "nondeterministic_output request_policy:all_shards" },
    { .name = "slots", .run = cluster_run_slots, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_CLUSTER, .since = "3.0.0",
      .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Returns the mapping of cluster slots to nodes.",
      .tips = "nondeterministic_output",
      .history = "4.0.0 Added node IDs.\n7.0.0 Added additional networking metadata "
          "field.\n9.1.0 Added `availability-zone` field inside the networking metadata." },
    { .name = "syncslots", .run = cluster_syncslots, .arity = -3,
      .flags = ORDER_FLAGS | CMD_MAY_REPLICATE | CMD_IMPORTS, .group = GROUP_CLUSTER,
      .since = "9.0.0", .complexity = "Depends on subcommand.", .doc_flags = DOC_SYSTEM,
      .summary = "A container for internal slot migration commands." },
    { .name = "serve-empty", .run = run_serve_empty, .arity = 2,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(1)",
      .summary = "Lets a restarted primary serve its data without waiting for its replicas.",
      .is_ours = true,
      .more = "It is a step of `eir-cli --cluster recover`; use that instead." },
    { .name = "source", .run = share_run_source, .arity = 4,
      .flags = ORDER_FLAGS | CMD_NO_MULTI, .group = GROUP_CLUSTER,
      .args = "args(host-port{host port:integer}|no-one{NO ONE})",
      .since = "9.1.0", .complexity = "O(1)",
      .summary = "Makes an empty cluster replicate a server outside it, or ends that.",
      .is_ours = true,
      .more = "With `NO ONE` the cluster keeps what it has copied, and accepts writes." },
    { .name = "cutover", .run = share_run_cutover, .arity = -2,
      .flags = ORDER_FLAGS | CMD_NO_MULTI, .group = GROUP_CLUSTER,
      .args = "[milliseconds:integer]", .since = "9.1.0", .complexity = "O(1)",
      .summary = "Stops the writes of the cluster's source, and accepts writes in its place.",
      .is_ours = true,
      .more = "Each of its two steps must end within the timeout, 5000 by default." },
    { .name = "standby", .run = standby_run, .arity = -3,
      .flags = CMD_ADMIN | CMD_STALE | CMD_LOADING | CMD_NO_SCRIPT | CMD_NO_MULTI | CMD_LAST,
      .group = GROUP_CLUSTER,
      .args = "action(STATUS|CHECK=check{host port:integer}|"
              "PAIR=pair{id role(ACTIVE|STANDBY) host port:integer}|"
              "YIELD=yield{id generation:integer [deadline-ms:integer]}|PROMOTE|END=id)",
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Shows or changes the cluster's role as an active or a standby cluster.",
      .is_ours = true,
      .more = "These are the steps of `eir-cli --cluster standby`; use that instead." },
    { .name = "abandon", .run = run_abandon, .arity = 2,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Ends consensus mode without the agreement of a majority of voters.",
      .is_ours = true,
      .more = "It is a step of `eir-cli --cluster recover`; use that instead." },
    { .name = "consensus", .run = cluster_reply_consensus, .arity = 2,
      .flags = CMD_LOADING | CMD_STALE, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Returns the cluster's mode, its voters, and the losses that it survives.",
      .is_ours = true,
      .more = "The reply has `mode` and its `reason`; the `leader`'s id or nil, and its `term`; "
          "the `version` of this node's metadata; `voters`, each with `id`, `endpoint`, `port` and "
          "`reachable`; `voters-reachable`; `losses-survived`, the number of nodes that may fail "
          "at once; and `survives`, a sentence.",
      .tips = "nondeterministic_output" },
    { .name = "addresses", .run = cluster_reply_addresses, .arity = 2, .group = GROUP_CLUSTER,
      .flags = CMD_LOADING | CMD_STALE, .since = "9.1.0", .tips = "nondeterministic_output",
      .complexity = "O(N) where N is the total number of Cluster nodes", .is_ours = true,
      .summary = "Returns the id, ip and port by which each node is known to the other nodes." },
    { .name = "indexes", .run = cluster_run_indexes, .arity = 2, .flags = CMD_STALE,
      .group = GROUP_CLUSTER, .since = "9.1.0", .complexity = "O(N) for N indexes", .is_ours = true,
      .summary = "Returns the node's search indexes that the user may read, with their sizes." },
    { .name = "health", .run = cluster_run_health, .arity = 2,
      .flags = CMD_LOADING | CMD_STALE, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Returns whether the cluster serves, and each problem with its remedy.",
      .is_ours = true,
      .more = "The reply has `state`: `serving`, `at-risk` (all slots are served, but there is a "
          "problem), `partly-down` or `down`; `summary`, the worst problem as a sentence; "
          "`problems`, worst first; and `copy`, which describes this node's data for tools. A "
          "problem has `kind`, `refuses` (0 or 1), `slots`, the id of a `node`, `reason`, "
          "`remedy`, and `since` and `until` in Unix milliseconds. `until` is nil unless a timeout "
          "ends the wait.",
      .tips = "nondeterministic_output" },
    { .name = "acknowledge-loss", .run = run_acknowledge_loss, .arity = 2,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Removes the losses of data so far from the health of the cluster.",
      .is_ours = true,
      .more = "It acts on all nodes." },
    { .name = "recover", .run = run_recover, .arity = 3,
      .flags = ORDER_FLAGS, .group = GROUP_CLUSTER, .args = "primary-id",
      .since = "9.1.0", .complexity = "O(N) where N is the total number of hash slots",
      .summary = "Gives up the absent nodes of a shard, as a step of a recovery by hand.",
      .is_ours = true,
      .more = "Use `eir-cli --cluster recover` instead." },
    { .name = "events", .run = cluster_run_events, .arity = -2,
      .flags = CMD_ADMIN | CMD_LOADING | CMD_STALE, .group = GROUP_CLUSTER,
      .args = "[count:integer]", .since = "9.1.0",
      .complexity = "O(N) where N is the number of events returned",
      .summary = "Returns the node's last events, each with its cause.",
      .is_ours = true,
      .more = "They come oldest first. Each has an `id`, which grows on this node and has gaps; "
          "`time` in Unix milliseconds; `level`, `kind` and `message`; and, where they apply, "
          "`node`, `other`, `slots`, `epoch`, `cause` and `user`. A `failover` also has the "
          "times `last-heard`, `detected`, `elected` and `first-write`.",
      .tips = "nondeterministic_output" },
    { .name = "scale", .run = cluster_run_scale, .arity = -4,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .args = "SHARDS=shards:integer [REPLICAS=replicas:integer]",
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Declares the number of shards and of replicas that the cluster should have.",
      .is_ours = true },
    { .name = "drain", .run = cluster_run_drain, .arity = -2,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .args = "[node-id]",
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Moves all data and the vote off a node.",
      .is_ours = true,
      .more = "Without an id it means the node that gets the command." },
    { .name = "undrain", .run = cluster_run_undrain, .arity = -2,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .args = "[node-id]",
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Lets the cluster use a draining node again.",
      .is_ours = true },
    { .name = "plan", .run = cluster_run_plan, .arity = 2,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Returns the state of the cluster's shape and the next planned steps.",
      .is_ours = true,
      .more = "The reply has `state`, the first that applies of `paused`, `changing`, `degraded` "
          "(a shard lacks working nodes), `waiting` (for nodes or memory) and `ok`, and its "
          "`reason`; `declared` and `rebalance`; `shards`, `degraded-shards`, `wanted-shards`, "
          "`wanted-replicas`, `spares`, `missing-nodes` and `slots-to-move`; `pause-seconds` (-1: "
          "no end); `draining`, each `node` with `can-go`; `pinned` and `hot-slots`; `notes`; and "
          "the `steps` that can begin now. A step has `action`, `node`, `target`, `slots`, "
          "`slot-count`, `bytes`, `reason` and `hypothetical`. The actions are `add-shard`, "
          "`remove-shard`, `finish-shard`, `add-replica`, `remove-replica`, `failover` and "
          "`move-slots`.",
      .tips = "nondeterministic_output" },
    { .name = "pause-plan", .run = cluster_run_pause_plan, .arity = -2,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .args = "[seconds:integer]",
      .since = "9.1.0", .complexity = "O(N) where N is the total number of Cluster nodes",
      .summary = "Pauses or resumes the planner.",
      .is_ours = true,
      .more = "Without a time, the pause lasts until `CLUSTER PAUSE-PLAN 0`. Failovers go on, and "
          "so does a move that has begun." },
    { .name = "pin", .run = cluster_run_pin, .arity = -4,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .args = "range{start-slot:integer end-slot:integer}...",
      .since = "9.1.0", .complexity = "O(N) where N is the number of slots",
      .summary = "Keeps the planner from moving slots.",
      .is_ours = true },
    { .name = "unpin", .run = cluster_run_unpin, .arity = -4,
      .flags = ORDER_FLAGS | CMD_NO_SCRIPT, .group = GROUP_CLUSTER,
      .args = "range{start-slot:integer end-slot:integer}...",
      .since = "9.1.0", .complexity = "O(N) where N is the number of slots",
      .summary = "Lets the planner move slots again.",
      .is_ours = true },
    { .name = "backup-hold", .run = backup_run_hold, .arity = 2,
      .flags = BACKUP_FLAGS | CMD_LAST, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(N) where N is the number of slots",
      .summary = "Holds writes briefly, and opens a snapshot for a backup.",
      .is_ours = true,
      .more = "It is a step of `eir-cli --cluster backup`; use that instead." },
    { .name = "backup-release", .run = backup_run_release, .arity = 2,
      .flags = BACKUP_FLAGS, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(1)",
      .summary = "Ends the hold of a backup, and reports whether it has lasted.",
      .is_ours = true,
      .more = "It is a step of `eir-cli --cluster backup`; use that instead." },
    { .name = "backup-read", .run = backup_run_read, .arity = 2,
      .flags = BACKUP_FLAGS, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(N) where N is the size of the piece",
      .summary = "Returns the next piece of a backup's snapshot.",
      .is_ours = true,
      .more = "It is a step of `eir-cli --cluster backup`; use that instead." },
    { .name = "backup-done", .run = backup_run_done, .arity = 2,
      .flags = BACKUP_FLAGS, .group = GROUP_CLUSTER,
      .since = "9.1.0", .complexity = "O(1)",
      .summary = "Records the time of a complete backup.",
      .is_ours = true,
      .more = "It is a step of `eir-cli --cluster backup`; use that instead." },
    { 0 },
};

const struct command cluster_rows[] = {
    { .name = "cluster", .arity = -2, .group = GROUP_CLUSTER, .since = "3.0.0",
      .complexity = "Depends on subcommand.", .summary = "A container for Cluster commands.",
      .subcommands = cluster_commands },
    { 0 },
};
/* clang-format on */

/* ---- without a cluster, or in standalone client mode --------------------------------------- */

#define ONE_SHARD "ERR cluster-client-mode standalone allows one shard: "

/* The subcommands themselves refuse a slot that is named twice. */
static bool names_all_slots(struct call *call, bool is_ranges)
{
    int64_t named = 0;
    for (uint32_t at = 2; at + is_ranges < call->argc; at += 1 + is_ranges) {
        int64_t first, last;
        if (!number_parse(call_arg(call, at), &first)) return false;
        if (!number_parse(call_arg(call, at + is_ranges), &last)) return false;
        if (first < 0 || first > last || last >= SLOT_COUNT) return false;
        named += last - first + 1;
    }
    return named == SLOT_COUNT;
}

/* NULL, or the error for a subcommand that could split the slots, or needs keys kept by slot. */
static const char *refused_in_one_shard(struct call *call, void (*run)(struct call *call))
{
    int64_t shards;
    bool is_ranges = run == run_addslotsrange || run == run_delslotsrange;
    if (is_ranges || run == run_addslots || run == run_delslots)
        return names_all_slots(call, is_ranges) ? NULL : ONE_SHARD "name all slots, 0 to 16383";
    if (run == cluster_migrateslots || run == cluster_syncslots ||
        (run == run_setslot && !call_arg_is(call, 3, "stable")))
        return ONE_SHARD "slots cannot be moved";
    if (run == cluster_run_scale && number_parse(call_arg(call, 3), &shards) && shards > 1)
        return ONE_SHARD "only the number of replicas can be changed";
    if (run == run_flushslot || run == cluster_run_countkeysinslot ||
        run == cluster_run_getkeysinslot || run == run_slot_stats)
        return "ERR With cluster-client-mode standalone, keys are not kept by slot";
    return NULL;
}

/* No library detects a cluster by an administrator's subcommand. So CLUSTER FAILOVER and its like
 * work from any program, also from one that cannot ask for the cluster's view. */
static void run_hidden(struct call *call)
{
    const struct command *row = cluster_commands;
    while (row->name != call->command->name) row++;
    if (node_of(call)->cluster == NULL || !(row->flags & CMD_ADMIN || call_sees_cluster(call))) {
        reply_error(call, "ERR This instance has cluster support disabled");
        return;
    }
    const char *error = refused_in_one_shard(call, row->run);
    if (error != NULL)
        reply_error(call, error);
    else
        row->run(call);
}

struct command *cluster_rows_create_alone(void)
{
    struct command *rows = memory_alloc(sizeof(cluster_rows) + sizeof(cluster_commands));
    struct command *subcommands = rows + COUNT_OF(cluster_rows);
    memcpy(rows, cluster_rows, sizeof(cluster_rows));
    memcpy(subcommands, cluster_commands, sizeof(cluster_commands));
    rows[0].subcommands = subcommands;
    for (struct command *row = subcommands; row->name != NULL; row++)
        if (row->run != run_keyslot) row->run = run_hidden;
    return rows;
}
