/* Commands of replication: the handshake of replicas, REPLICAOF, ROLE, WAIT. */
#include "node/repl/rows_replication.h"
#include "base/error_text.h"
#include "base/log.h"
#include "base/release.h"
#include "cluster/view.h"
#include "engine/intercept.h"
#include "node/core/commit.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/indexes.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/repl/client_mode.h"
#include "node/repl/failover.h"
#include "node/repl/feed.h"
#include "node/repl/follow.h"
#include "node/repl/module_types.h"
#include "node/repl/pinned.h"
#include "node/repl/replication.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include <stdio.h>

/* ---- the handshake of replicas ------------------------------------------------------------ */

static void run_replconf(struct call *call)
{
    struct node *node = node_of(call);
    if (call->session->connection == 0) return; /* it went during a script of its transaction */
    struct follower *follower = feed_follower(node, call->session);
    if ((call->argc == 2 || call->argc == 3) && call_arg_is(call, 1, STANDBY_QUESTION)) {
        node->follow->standby->answer(call);
        return;
    }
    primary_replconf(node->primary, follower, call->argc, call->argv, call->now_ms,
                     node->repl_effects);
    repl_perform(node);
}

static void become_replica_link(struct node *node, struct call *call)
{
    call->session->kind = SESSION_REPLICA;
    session_has_output(node->engine, call->session);
}

static bool may_serve_psync(struct node *node, struct call *call)
{
    if (call->session->output.size > 0) {
        reply_error(call, "ERR SYNC and PSYNC are invalid with pending output");
        return false;
    }
    feed_facts(node);
    return true;
}

static bool has_expiring_fields(const struct node *node)
{
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++) {
        struct keyspace_database_stats stats;
        keyspace_database_stats_read(node->keyspace, db, node->clock.wall_ms, &stats);
        if (stats.keys_with_items > 0) return true;
    }
    return false;
}

/* The handshake of the first release is that of Valkey, so only the bus tells them apart. */
static bool is_outdated(const struct node *node, const struct follower_view *view)
{
    if (view->is_eir) return view->release < RELEASE_OLDEST;
    struct node_id id;
    if (node->cluster == NULL || !node_id_parse(bytes_text(view->node_id), &id)) return false;
    ptrdiff_t index = cluster_peer_find(node->cluster, &id);
    if (index < 0) return false;
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, (size_t)index, &peer);
    return peer.is_outdated;
}

/* After this error a replica keeps its data, logs the text, and asks again a second later. */
static bool admit_release(struct call *call, const struct follower *follower)
{
    struct node *node = node_of(call);
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    if (!is_outdated(node, &view)) return true;
    reply_error(call, "NOMASTERLINK Can't SYNC: the replica " RELEASE_REFUSAL);
    if (replica_refusal_may_be_logged(node))
        node_emit(node, EVENT_REPLICA_OUTDATED, .node = { .host = view.ip, .port = view.port },
                  .cause = view.is_standby ? "standby" : "replica",
                  .name = BYTES(RELEASE_OLDEST_NAME));
    return false;
}

static bool admit_replica(struct call *call, struct follower *follower)
{
    struct node *node = node_of(call);
    if (!admit_release(call, follower)) return false;
    const char *refusal = feed_why_refused(node, follower);
    if (refusal != NULL) {
        reply_error(call, refusal);
        return false;
    }
    if (!feed_may_serve(node, follower)) {
        reply_error(call,
                    "NOMASTERLINK Can't SYNC: this node is not the primary of your shard");
        return false;
    }
    const char *error = client_mode_check_replica(node, follower);
    if (error != NULL) {
        reply_error(call, error);
        return false;
    }
    if (!pinned_admit_replica(call, follower)) return false;
    if (!module_types_admit_replica(call, follower)) return false;
    follower_offer_field_expiry(follower, has_expiring_fields(node));
    return true;
}

/* A standby has compared the databases itself, so that a difference changes nothing here. */
static bool admit_standby(struct call *call, struct follower *follower)
{
    if (!admit_release(call, follower)) return false;
    const char *error = node_of(call)->follow->standby->why_not_fed(node_of(call));
    if (error != NULL) reply_error(call, error);
    return error == NULL;
}

static void run_psync(struct call *call)
{
    struct node *node = node_of(call);
    if (call->session->kind == SESSION_REPLICA) return;
    int64_t offset;
    if (!call_integer(call, 2, &offset)) return;
    if (!may_serve_psync(node, call)) return;
    struct follower *follower = feed_follower(node, call->session);
    struct follower_view view;
    follower_look(follower, call->now_ms, &view);
    if (!(view.is_standby ? admit_standby(call, follower) : admit_replica(call, follower))) return;
    uint32_t argc = call->argc;
    enum psync_result result =
        primary_psync(node->primary, follower, argc, call->argv, call->now_ms, node->repl_effects);
    if (result == PSYNC_PROMOTE && node->cluster != NULL) {
        reply_error(call, "ERR PSYNC FAILOVER not allowed in cluster mode.");
        return;
    }
    if (result == PSYNC_PROMOTE) {
        node_emit(node, EVENT_PRIMARY_MODE_ENABLED, .cause = "failover",
                  .name = bytes_text(call->session->address));
        config_put_replicaof(node->config, "", 0);
        replica_promote(node->replica, call->now_ms, node->repl_effects);
        repl_perform(node);
        permit_refresh(node);
        result = primary_psync(node->primary, follower, argc - 1, call->argv, call->now_ms,
                               node->repl_effects);
    }
    if (result == PSYNC_TAKEN) indexes_note_replica(node, follower);
    if (result == PSYNC_TAKEN) become_replica_link(node, call);
    repl_perform(node);
}

static void run_sync(struct call *call)
{
    struct node *node = node_of(call);
    if (call->session->kind == SESSION_REPLICA) return;
    /* Backup tools send SYNC, and would replace a good backup by a part of one. Replicas send
     * PSYNC. */
    if (restore_mark_is_closed(&engine_permit(node->engine)->restore_mark)) {
        reply_error(call, error_restoring);
        return;
    }
    if (!may_serve_psync(node, call)) return;
    struct follower *follower = feed_follower(node, call->session);
    if (primary_sync(node->primary, follower, call->now_ms, node->repl_effects) == PSYNC_TAKEN)
        become_replica_link(node, call);
    repl_perform(node);
}

/* ---- REPLICAOF ---------------------------------------------------------------------------- */

static void promote(struct node *node, struct call *call)
{
    if (node_is_replica(node)) {
        replica_promote(node->replica, call->now_ms, node->repl_effects);
        repl_perform(node);
        node_emit(node, EVENT_PRIMARY_MODE_ENABLED, .cause = "user",
                  .name = bytes_text(call->session->address));
        config_put_replicaof(node->config, "", 0);
        permit_refresh(node);
    }
    reply_ok(call);
}

static void run_replicaof(struct call *call)
{
    struct node *node = node_of(call);
    if (node->follow->is_from_source && !node->follow->is_from_active) {
        node->follow->change_source(call);
        return;
    }
    if (node->cluster != NULL) {
        reply_error(call, "ERR REPLICAOF not allowed in cluster mode.");
        return;
    }
    if (node->failover->state != FAILOVER_NONE) {
        reply_error(call, "ERR REPLICAOF not allowed while failing over.");
        return;
    }
    if (call_arg_is(call, 1, "no") && call_arg_is(call, 2, "one")) {
        promote(node, call);
        return;
    }
    int64_t port;
    if (!number_parse(call_arg(call, 2), &port) || port < 0 || port > 65535) {
        reply_error(call, "ERR Invalid master port");
        return;
    }
    struct replica_view view;
    replica_look(node->replica, &view);
    char host[256];
    bytes_to_text(call_arg(call, 1), host, sizeof(host));
    if (view.state != REPLICA_IDLE && strcmp(view.host, host) == 0 && view.port == port) {
        reply_simple(call, "OK Already connected to specified master");
        return;
    }
    config_put_replicaof(node->config, host, port);
    node_emit(node, EVENT_REPLICAOF_ENABLED, .node = { .host = host, .port = (uint16_t)port },
              .name = bytes_text(call->session->address));
    follow_begin(node);
    permit_refresh(node);
    engine_send_waiting_away(node->engine);
    reply_ok(call);
}

/* ---- ROLE --------------------------------------------------------------------------------- */

static void count_replica(void *context, const struct follower_view *view)
{
    (void)view;
    ++*(size_t *)context;
}

static void reply_replica(void *context, const struct follower_view *view)
{
    struct call *call = context;
    char text[NUMBER_TEXT_MAX];
    reply_array(call, 3);
    reply_text(call, view->ip);
    reply_bytes(call, bytes_of(text, number_print(view->port, text)));
    reply_bytes(call, bytes_of(text, number_print(view->offset, text)));
}

static void run_role(struct call *call)
{
    struct node *node = node_of(call);
    struct replica_view view;
    replica_look(node->replica, &view);
    const struct lineage *lineage = backlog_lineage(node->backlog);
    /* A client of proxy-port is told of no other node: it could not use that node's own port. */
    bool is_direct = call_origin(call) == ORIGIN_DIRECT;
    bool follows = view.state != REPLICA_IDLE && is_direct;
    if (follows || !call_sees_primary(call)) {
        reply_array(call, 5);
        reply_text(call, "slave");
        reply_text(call, follows ? view.host : "");
        reply_integer(call, follows ? view.port : 0);
        reply_text(call, replica_state_text(follows ? view.state : REPLICA_WAITING));
        reply_integer(call, follows && view.state == REPLICA_CONNECTED ? lineage->offset : -1);
        return;
    }
    size_t count = 0;
    if (is_direct) primary_each(node->primary, call->now_ms, count_replica, &count);
    reply_array(call, 3);
    reply_text(call, "master");
    reply_integer(call, lineage->offset);
    reply_array(call, count);
    if (is_direct) primary_each(node->primary, call->now_ms, reply_replica, call);
}

/* ---- WAIT --------------------------------------------------------------------------------- */

static void run_wait(struct call *call)
{
    struct node *node = node_of(call);
    int64_t wanted;
    time_ms deadline_ms;
    if (node_is_replica(node)) {
        reply_error(call, "ERR WAIT cannot be used with replica instances. Please also note that "
                          "if a replica is configured to be writable (which is not the default) "
                          "writes to replicas are just local and are not propagated.");
        return;
    }
    if (!call_integer(call, 1, &wanted)) return;
    if (!call_timeout_ms(call, 2, &deadline_ms)) return;
    struct commit_goal goal = { .offset = (int64_t)call->session->write_offset,
                                .replica_count = wanted };
    commit_wait(call, &goal, deadline_ms);
}

static void run_waitaof(struct call *call)
{
    static const char not_positive[] = "ERR value is out of range, must be positive";
    struct node *node = node_of(call);
    int64_t local;
    int64_t wanted;
    time_ms deadline_ms;
    if (!call_integer(call, 1, &local)) return;
    if (local < 0 || local > 1) {
        reply_error(call, "ERR value is out of range, value must between 0 and 1");
        return;
    }
    if (!call_integer_or(call, 2, not_positive, &wanted)) return;
    if (wanted < 0) {
        reply_error(call, not_positive);
        return;
    }
    if (!call_timeout_ms(call, 3, &deadline_ms)) return;
    if (node_is_replica(node)) {
        reply_error(call, "ERR WAITAOF cannot be used with replica instances. Please also note "
                          "that writes to replicas are just local and are not propagated.");
        return;
    }
    if (local > 0 && !node->config->appendonly) {
        reply_error(call, WAITAOF_WITHOUT_AOF_TEXT);
        return;
    }
    struct commit_goal goal = { .offset = (int64_t)call->session->write_offset,
                                .replica_count = wanted,
                                .needs_replica_sync = true,
                                .needs_local_sync = local > 0 };
    commit_wait(call, &goal, deadline_ms);
}

/* clang-format off */
const struct command node_replication_rows[] = {
    { .name = "replconf", .run = run_replconf, .arity = -1,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE | CMD_ALLOW_BUSY |
               CMD_REPLICATES,
      .group = GROUP_SERVER, .since = "3.0.0", .complexity = "O(1)",
      .summary = "An internal command for configuring the replication stream.",
      .doc_flags = DOC_SYSTEM },
    { .name = "psync", .run = run_psync, .arity = -3,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_NO_ASYNC_LOADING | CMD_NO_MULTI | CMD_REPLICATES |
               CMD_LAST,
      .group = GROUP_SERVER, .args = "replicationid offset:integer", .since = "2.8.0",
      .summary = "An internal command used in replication." },
    { .name = "sync", .run = run_sync, .arity = 1,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_NO_ASYNC_LOADING | CMD_NO_MULTI | CMD_REPLICATES |
               CMD_LAST,
      .group = GROUP_SERVER, .since = "1.0.0",
      .summary = "An internal command used in replication." },
    { .name = "replicaof", .run = run_replicaof, .arity = 3,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_STALE | CMD_NO_ASYNC_LOADING | CMD_LAST,
      .group = GROUP_SERVER,
      .args = "args(host-port{host port:integer}|no-one{NO ONE})", .since = "5.0.0",
      .complexity = "O(1)",
      .summary = "Configures a server as replica of another, or promotes it to a primary." },
    { .name = "slaveof", .run = run_replicaof, .arity = 3,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_STALE | CMD_NO_ASYNC_LOADING | CMD_LAST,
      .group = GROUP_SERVER,
      .args = "args(host-port{host port:integer}|no-one{NO ONE})", .since = "1.0.0",
      .complexity = "O(1)",
      .summary = "Sets a server as a replica of another, or promotes it to being a primary.",
      .doc_flags = DOC_DEPRECATED, .deprecated_since = "5.0.0", .replaced_by = "`REPLICAOF`" },
    { .name = "failover", .run = failover_run, .arity = -1,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_STALE | CMD_LAST, .group = GROUP_SERVER,
      .args = "[TO=target{host port:integer [FORCE]}] [ABORT] [TIMEOUT=milliseconds:integer]",
      .since = "6.2.0", .complexity = "O(1)",
      .summary = "Starts a coordinated failover from a server to one of its replicas." },
    { .name = "role", .run = run_role, .arity = 1,
      .flags = CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST,
      .acl = ACL_ADMIN | ACL_DANGEROUS, .group = GROUP_SERVER, .since = "2.8.12",
      .complexity = "O(1)", .summary = "Returns the replication role." },
    { .name = "wait", .run = run_wait, .arity = 3, .flags = CMD_BLOCKING | CMD_LAST,
      .acl = ACL_CONNECTION,
      .group = GROUP_GENERIC, .args = "numreplicas:integer timeout:integer", .since = "3.0.0",
      .complexity = "O(1)",
      .summary = "Blocks until the asynchronous replication of all preceding write "
          "commands sent by the connection is completed.",
      .tips = "request_policy:all_shards response_policy:agg_min" },
    { .name = "waitaof", .run = run_waitaof, .arity = 4, .flags = CMD_BLOCKING | CMD_LAST,
      .acl = ACL_CONNECTION,
      .group = GROUP_GENERIC, .args = "numlocal:integer numreplicas:integer timeout:integer",
      .since = "7.2.0", .complexity = "O(1)",
      .summary = "Blocks until all of the preceding write commands sent by the connection "
          "are written to the append-only file of the primary and/or replicas.",
      .tips = "request_policy:all_shards response_policy:agg_min" },
};
/* clang-format on */
const size_t node_replication_row_count = COUNT_OF(node_replication_rows);
