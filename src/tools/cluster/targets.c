/* The connections to the primaries into which a backup is restored. A lost connection is never
 * reopened, because the node would not let a new connection continue the restore. */
#include "tools/cluster/targets.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/standby_report.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

#define AWAITED_MAX 16 /* requests in flight to one primary */
#define POLL_US     10000

static bool evicts_only_volatile(const struct resp_value *info)
{
    return bytes_starts_with(info_reply_find(info, "maxmemory_policy"), BYTES("volatile"));
}

static bool can_evict(const struct resp_value *info)
{
    if (!evicts_only_volatile(info))
        return bytes_starts_with(info_reply_find(info, "maxmemory_policy"), BYTES("allkeys"));
    for (const char *at = info->text.data; (at = strstr(at, ",expires=")) != NULL; at++)
        if (at[strlen(",expires=")] != '0') return true;
    return false;
}

bool target_read_state(struct remote_node *server, struct target_state *state)
{
    struct resp_value *info = server_ask(server, "INFO", NULL);
    if (info == NULL) return false;
    struct bytes mark = info_reply_find(info, "eir_restore_mark");
    bool hides_cluster = info_reply_find(info, "eir_client_mode").size > 0;
    uint64_t used = info_reply_unsigned(info, "used_memory");
    uint64_t memory_max = info_reply_unsigned(info, "maxmemory");
    uint64_t counted = used - MIN(used, info_reply_unsigned(info, "mem_not_counted_for_evict"));
    *state = (struct target_state){
        .can_restore = mark.size > 0,
        .is_cluster = info_reply_unsigned(info, "cluster_enabled") == 1 || hides_cluster,
        .hides_cluster = hides_cluster,
        .is_primary = info_reply_equals(info, "role", "master"),
        .has_keys = info->text.size > 0 && strstr(info->text.data, ":keys=") != NULL,
        .mark = mark.size > 0 ? restore_mark_parse(mark) : (struct restore_mark){ 0 },
        .memory_max = MAX(memory_max, info_reply_unsigned(info, "eir_memory_limit")),
        .memory_at_start = info_reply_unsigned(info, "used_memory_startup"),
        .memory_counted = counted,
        .memory_overhead = counted - MIN(counted, info_reply_unsigned(info, "used_memory_dataset")),
        .memory_unevictable = MIN(counted, info_reply_unsigned(info, "eir_memory_unevictable")),
        .evicts_only_volatile = evicts_only_volatile(info),
        .can_evict = memory_max > 0 && can_evict(info),
        .is_freeing = info_reply_unsigned(info, "lazyfree_pending_objects") > 0,
        .evicted_count = info_reply_unsigned(info, "evicted_keys"),
        .replica_count = info_reply_unsigned(info, "connected_slaves"),
    };
    /* The node's memory needs leave out a replication backlog that only the AOF reads, because such
     * a backlog does not count against maxmemory. */
    if (info_reply_unsigned(info, "repl_backlog_active") == 1 &&
        (state->replica_count > 0 || info_reply_unsigned(info, "aof_enabled") == 0)) {
        state->backlog_held = info_reply_unsigned(info, "repl_backlog_histlen");
        state->backlog_max = info_reply_unsigned(info, "repl_backlog_size");
    }
    bytes_to_text(info_reply_find(info, "eir_restore_waits_for"), state->waits_for,
                  sizeof(state->waits_for));
    if (!database_set_parse(info_reply_find(info, "eir_noeviction_databases"),
                            &state->noeviction_databases))
        state->noeviction_databases = (struct database_set){ 0 };
    resp_value_destroy(info);
    return true;
}

static bool refuse(struct restore_targets *targets, const struct remote_node *server,
                   const char *why)
{
    console_print(targets->console, CONSOLE_BAD, "[ERR] Node %s %s\n", server->address, why);
    return false;
}

/* ---- finding the targets ---- */

/* Release 0.6 has version 3 of the steps, and 0.3 answers with a syntax error. Other errors are
 * ignored here, because the first step of the restore will get them again. */
static bool has_all_steps(struct restore_targets *targets, struct remote_node *server)
{
    struct bytes argv[] = { BYTES("LOADBACKUP"), BYTES("VERSION") };
    struct resp_value *reply = server_try(server, COUNT_OF(argv), argv);
    if (reply == NULL) return false;
    bool is_outdated = reply->type == RESP_INTEGER
                           ? reply->integer < 3
                           : bytes_equal(reply->text, BYTES("ERR syntax error"));
    resp_value_destroy(reply);
    if (!is_outdated) return true;
    return refuse(targets, server,
                  "runs a release before 0.6. Upgrade it, or use its own eir-cli.");
}

static bool add_server(struct restore_targets *targets, struct remote_node *server)
{
    struct restore_target target = { .server = server, .slots = server->self.slots };
    if (!target_read_state(server, &target.state)) return false;
    if (!targets->is_cluster) slot_set_add_range(&target.slots, 0, SLOT_COUNT - 1);
    if (targets->is_cluster && server->self.is_replica) {
        if (!target.state.can_restore)
            console_print(targets->console, CONSOLE_WARNING,
                          "*** Replica %s is Valkey or an earlier Eir: it gets all keys, but "
                          "serves READONLY clients during the restore.\n",
                          server->address);
        return true;
    }
    if (server->self.open_count > 0 && !targets->run->options->aborts)
        return refuse(targets, server,
                      "has an open slot. Run --cluster fix first, after restore --cluster-abort if "
                      "shards are closed.");
    if (target.slots.count == 0 && !restore_mark_is_closed(&target.state.mark)) return true;
    if (!target.state.can_restore)
        return refuse(targets, server,
                      "is Valkey or an earlier Eir, and cannot be closed for a restore. Upgrade "
                      "it, or fail over to a replica of this release.");
    if (!target.state.is_primary) return refuse(targets, server, "is a replica.");
    if (!has_all_steps(targets, server)) return false;
    targets->items = memory_realloc(targets->items, (targets->count + 1) * sizeof(target));
    targets->items[targets->count++] = target;
    return true;
}

static bool covers_slots_once(struct restore_targets *targets)
{
    struct slot_bitmap covered;
    size_t sum = 0;
    view_covered(&targets->run->view, &covered);
    TARGETS_EACH(targets, target) sum += target->slots.count;
    if (covered.count == SLOT_COUNT && sum == SLOT_COUNT) return true;
    console_print(targets->console, CONSOLE_BAD,
                  "[ERR] Not every slot has exactly one reachable owner. Wait until the cluster "
                  "has formed or failed over; --cluster check has the details.\n");
    return false;
}

static bool read_name(struct restore_targets *targets)
{
    struct resp_value *reply = server_ask(targets->run->view.servers[0], "CLUSTER", "INFO", NULL);
    if (reply == NULL) return false;
    struct bytes id = info_reply_find(reply, "eir_cluster_id");
    if (id.size > 0 && !bytes_equal(id, BYTES("0000000000000000")))
        bytes_to_text(id, targets->name, sizeof(targets->name));
    resp_value_destroy(reply);
    return true;
}

bool restore_targets_load(struct restore_targets *targets, struct cluster_run *run)
{
    struct view *view = &run->view;
    struct target_state state;
    *targets = (struct restore_targets){ .run = run,
                                         .console = view->console,
                                         .run_id = (int64_t)(clock_entropy() >> 1) };
    struct remote_node *entry = server_create(&view->options, view->console, run->host, run->port);
    if (entry == NULL || !target_read_state(entry, &state)) {
        server_destroy(entry);
        return false;
    }
    snprintf(targets->name, sizeof(targets->name), "%s", entry->address);
    targets->is_cluster = state.is_cluster;
    targets->hides_cluster = state.hides_cluster;
    if (!targets->is_cluster) {
        view->servers = memory_alloc(sizeof(struct remote_node *));
        view->servers[view->count++] = entry;
        return add_server(targets, entry);
    }
    server_destroy(entry);
    if (!view_load(view, run->host, run->port) || standby_refuses(view) || !read_name(targets))
        return false;
    for (size_t i = 0; i < view->count; i++)
        if (!add_server(targets, view->servers[i])) return false;
    return covers_slots_once(targets);
}

void restore_targets_fini(struct restore_targets *targets)
{
    memory_free(targets->items);
}

enum restore_outlook targets_judge(const struct restore_targets *targets)
{
    struct restore_mark *marks = memory_alloc(targets->count * sizeof(*marks));
    for (size_t i = 0; i < targets->count; i++) marks[i] = targets->items[i].state.mark;
    enum restore_outlook outlook = restore_marks_judge(marks, targets->count);
    memory_free(marks);
    return outlook;
}

/* ---- requests ---- */

/* Closes a failed connection: replies still due would be taken for those of later requests. */
static bool lose(struct restore_targets *targets, struct restore_target *target, enum err err)
{
    console_print(targets->console, CONSOLE_BAD, "[ERR] Lost the connection to node %s: %s\n",
                  target->server->address, err_text(err));
    cli_link_close(&target->server->link);
    target->awaited_count = 0;
    return false;
}

static struct resp_value *take_reply(struct restore_targets *targets, struct restore_target *target)
{
    struct resp_value *reply;
    enum err err = cli_link_read_reply(&target->server->link, &reply);
    if (err) {
        lose(targets, target, err);
        return NULL;
    }
    target->awaited_count--;
    if (reply->type != RESP_ERROR) return reply;
    target->is_displaced |=
        bytes_equal(reply->text, BYTES("ERR This connection has no restore in progress"));
    server_print_error(target->server, reply);
    resp_value_destroy(reply);
    return NULL;
}

static bool take_replies(struct restore_targets *targets, struct restore_target *target,
                         size_t left)
{
    while (target->awaited_count > left) {
        struct resp_value *reply = take_reply(targets, target);
        if (reply == NULL) return false;
        resp_value_destroy(reply);
    }
    return true;
}

bool target_send(struct restore_targets *targets, struct restore_target *target, size_t argc,
                 const struct bytes *argv)
{
    struct cli_link *link = &target->server->link;
    if (link->channel.fd < 0) return false;
    server_extend_timeout(target->server, targets->run->options->timeout_ms);
    if (!take_replies(targets, target, AWAITED_MAX - 1)) return false;
    enum err err = cli_link_send(link, argc, argv);
    if (err) return lose(targets, target, err);
    target->awaited_count++;
    return true;
}

struct resp_value *target_ask(struct restore_targets *targets, struct restore_target *target,
                              size_t argc, const struct bytes *argv)
{
    if (!take_replies(targets, target, 0) || !target_send(targets, target, argc, argv)) return NULL;
    return take_reply(targets, target);
}

static bool target_command(struct restore_targets *targets, struct restore_target *target,
                           size_t argc, const struct bytes *argv)
{
    struct resp_value *reply = target_ask(targets, target, argc, argv);
    resp_value_destroy(reply);
    return reply != NULL;
}

bool target_may_run(struct restore_target *target, const char *command, const char *word)
{
    struct bytes argv[] = { bytes_text(command), bytes_text(word), BYTES("-") };
    struct resp_value *reply = server_try(target->server, COUNT_OF(argv), argv);
    if (reply == NULL) return false;
    bool is_refused =
        reply->type == RESP_ERROR && (bytes_starts_with(reply->text, BYTES("NOPERM")) ||
                                      bytes_starts_with(reply->text, BYTES("ERR unknown command")));
    if (is_refused) server_print_error(target->server, reply);
    resp_value_destroy(reply);
    return !is_refused;
}

bool target_step(struct restore_targets *targets, struct restore_target *target, const char *step,
                 int64_t number)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("LOADBACKUP"), bytes_text(step),
                            bytes_of(text, number_print(number, text)) };
    return target_command(targets, target, number < 0 ? 2 : 3, argv);
}

bool target_close(struct restore_targets *targets, struct restore_target *target, bool is_forced)
{
    char run[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("LOADBACKUP"), BYTES("CLOSE"),
                            bytes_of(run, number_print(targets->run_id, run)),
                            bytes_of(target->slots.bits, sizeof(target->slots.bits)),
                            BYTES("FORCE") };
    struct resp_value *reply = target_ask(targets, target, COUNT_OF(argv) - !is_forced, argv);
    if (reply == NULL) return false;
    target->needs_flush = reply->type != RESP_INTEGER || reply->integer > 0;
    resp_value_destroy(reply);
    return true;
}

bool target_flush(struct restore_targets *targets, struct restore_target *target)
{
    return !target->needs_flush || target_step(targets, target, "FLUSH", -1);
}

/* ---- waiting for the copies ---- */

static bool await_node(struct restore_targets *targets, struct remote_node *server,
                       const struct restore_mark *mark, time_ms deadline_ms)
{
    bool is_replica = server->self.is_replica;
    for (struct target_state state;; terminal_pause(POLL_US)) {
        /* An unreachable replica does not fail the restore here. That decision is left to its
         * primary, which knows whether the replica could still be promoted. */
        if (!target_read_state(server, &state)) return is_replica;
        if (is_replica && !state.can_restore) return true;
        bool has_mark = restore_mark_equal(&state.mark, mark);
        if (state.is_primary == is_replica || (!is_replica && !has_mark))
            return refuse(targets, server, "has had a failover, or got another restore.");
        if (has_mark && strcmp(state.waits_for, "none") == 0) return true;
        if (clock_now_ms() < deadline_ms) continue;
        return refuse(targets, server,
                      !has_mark ? "has not caught up with its primary within --cluster-timeout."
                      : strcmp(state.waits_for, "aof") == 0
                          ? "has not synced its AOF within --cluster-timeout."
                          : "has a replica that has not caught up within --cluster-timeout.");
    }
}

static bool is_replica_of_target(const struct restore_targets *targets,
                                 const struct remote_node *server)
{
    TARGETS_EACH(targets, target)
    {
        if (server->self.is_replica &&
            strcmp(server->self.primary_id, target->server->self.id) == 0)
            return true;
    }
    return false;
}

/* Reconnects to a replica if needed: its connection was idle while the keys were loaded, and may
 * have timed out. */
static bool reach_replica(struct restore_targets *targets, struct remote_node *server)
{
    targets->console->is_muted = true;
    bool is_reached = server_command(server, "INFO", "server", NULL) ||
                      server_reconnect(server, &targets->run->view.options);
    targets->console->is_muted = false;
    return is_reached;
}

bool targets_await(struct restore_targets *targets, const struct restore_mark *mark)
{
    const struct view *view = &targets->run->view;
    time_ms deadline_ms = clock_now_ms() + targets->run->options->timeout_ms;
    TARGETS_EACH(targets, target)
    {
        if (!await_node(targets, target->server, mark, deadline_ms)) return false;
    }
    /* Ask each replica directly whether the mark that records the restore's stage is on its disk: a
     * primary cannot tell a replica without an AOF from one that is rewriting its AOF. */
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (is_replica_of_target(targets, server) && server->link.channel.fd >= 0 &&
            reach_replica(targets, server) && !await_node(targets, server, mark, deadline_ms))
            return false;
    }
    if (!restore_mark_is_closed(mark)) return true;
    /* Check the primaries again: during the wait for the replicas, a primary may have been replaced
     * or have lost a slot. */
    TARGETS_EACH(targets, target)
    {
        struct remote_node *server = target->server;
        if (!await_node(targets, server, mark, deadline_ms)) return false;
        if (!targets->is_cluster) continue;
        if (!server_refresh(server, NULL)) return false;
        if (memcmp(server->self.slots.bits, target->slots.bits, sizeof(target->slots.bits)) != 0)
            return refuse(targets, server, "has other slots than when it was closed.");
    }
    return true;
}

size_t targets_count_missed_replicas(const struct restore_targets *targets)
{
    const struct view *view = &targets->run->view;
    size_t count = 0;
    for (size_t i = 0; i < view->absent.count; i++) count += view->absent.items[i].is_replica;
    for (size_t i = 0; i < view->count; i++)
        count += view->servers[i]->self.is_replica && view->servers[i]->link.channel.fd < 0;
    return count;
}
