/* The shell of one node in virtual time: what server/ does with sockets and processes. */
#include "internal.h"

#include "admin/admin.h"
#include "base/slabs.h"
#include "bounds.h"
#include "cluster/group_view.h"
#include "commits.h"
#include "config/config.h"
#include "copies.h"
#include "graphs.h"
#include "ledger.h"
#include "lib/c/jobs.h"
#include "look.h"
#include "node/core/state.h"
#include "node/proxy/internal.h"
#include "node/repl/follow.h"
#include "node/search/search.h"
#include "offloads.h"
#include "query_client.h"
#include "rollbacks.h"
#include "runs.h"
#include "sharing.h"
#include "sites.h"
#include "situations.h"
#include "trace.h"
#include <stdio.h>
#include <string.h>

bool node_shell_runs(const struct deep_node *shell)
{
    return shell->node != NULL && shell->stopped_since_ms == 0;
}

struct node_clock node_shell_clock(const struct deep *deep, const struct deep_node *shell)
{
    time_ms passed_ms = (deep->now_ms - shell->clock.since_ms) * shell->clock.percent / 100;
    time_ms now_ms = shell->clock.shown_ms + passed_ms;
    return (struct node_clock){ .now_ms = now_ms, .wall_ms = now_ms + shell->wall_offset_ms };
}

/* The true time of its next turn without input. */
static time_ms due_time(const struct deep_node *shell)
{
    if (node_is_busy(shell->node)) return 0;
    time_ms deadline_ms = node_deadline(shell->node), percent = shell->clock.percent;
    if (deadline_ms <= shell->clock.shown_ms) return MIN(deadline_ms, shell->clock.since_ms);
    if (percent == 0 || deadline_ms > TIME_NEVER / 1000) return TIME_NEVER;
    time_ms left_ms = deadline_ms - shell->clock.shown_ms;
    return shell->clock.since_ms + (left_ms * 100 + percent - 1) / percent;
}

unsigned node_by_ip(const struct deep *deep, const char *ip)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (strcmp(deep->nodes[who].ip, ip) == 0) return who;
    return UINT32_MAX;
}

static struct deep_event *schedule_at_node(struct deep *deep, struct deep_node *shell,
                                           time_ms in_ms, enum deep_event_type type)
{
    struct deep_event *event = deep_schedule(deep, in_ms, type);
    event->who = shell->number;
    event->incarnation = shell->incarnation;
    return event;
}

/* ---- effects ------------------------------------------------------------------------------ */

static void send_output(struct deep *deep, struct deep_node *shell, connection_number connection)
{
    int side;
    struct wire *wire = wire_of(deep, shell->number, connection, &side);
    const struct output *output = node_output(shell->node, connection);
    /* Without a wire it is a command of the operator, who takes the answer itself. */
    if (wire == NULL || !wire->is_established || output == NULL || output->size == 0) return;
    struct buffer bytes = { 0 };
    output_copy(output, &bytes);
    bytes.size = MIN(bytes.size, node_sendable(shell->node, connection));
    node_sent(shell->node, connection, bytes.size);
    wire_send(deep, wire, side, buffer_bytes(&bytes));
    buffer_fini(&bytes);
}

static void close_connection(struct deep *deep, struct deep_node *shell,
                             connection_number connection)
{
    int side;
    struct wire *wire = wire_of(deep, shell->number, connection, &side);
    if (wire != NULL) wire_close(deep, wire, side, CLOSE_BY_PEER);
}

static void end_output(struct deep *deep, struct deep_node *shell, connection_number connection)
{
    int side;
    send_output(deep, shell, connection);
    struct wire *wire = wire_of(deep, shell->number, connection, &side);
    if (wire != NULL) wire_end_output(deep, wire, side);
}

static void hold_connection(struct deep *deep, struct deep_node *shell,
                            connection_number connection, bool is_held)
{
    int side;
    struct wire *wire = wire_of(deep, shell->number, connection, &side);
    if (wire == NULL) return;
    wire->ends[side].is_held = is_held;
    /* Not at once: a turn must not run inside a turn. */
    if (!is_held) {
        struct deep_event *event = deep_schedule(deep, 0, DEEP_BYTES);
        event->wire = wire->number;
        event->side = side;
    }
}

static void seat_connection(struct deep *deep, struct deep_node *shell,
                            const struct node_effect *effect)
{
    int side;
    struct wire *wire = wire_of(deep, shell->number, effect->connection, &side);
    struct buffer first = effect->first;
    ensure(wire != NULL);
    wire->ends[side].grant = effect->grant;
    wire_send(deep, wire, side, buffer_bytes(&first));
    buffer_fini(&first);
}

/* A disk that is mostly quick, and sometimes busy with others. */
static void job_later(struct deep *deep, struct deep_node *shell, struct node_job *job)
{
    /* The fewer jobs a queue has, the more of them are slow. */
    unsigned one_in = job->queue == QUEUE_CONF ? 8 : job->queue == QUEUE_METADATA ? 40 : 200;
    bool is_slow = !deep->options.has_quick_disks && prng_chance(&deep->prng, 1, one_in);
    time_ms in_ms = prng_between(&deep->prng, 0, is_slow ? 2000 : 20);
    if (job->queue == QUEUE_METADATA && deep->metadata_save_ms > 0) {
        is_slow = true;
        in_ms = deep->metadata_save_ms;
    }
    if (is_slow && job->queue == QUEUE_METADATA)
        deep->slow_metadata_ms = MAX(deep->slow_metadata_ms, deep->now_ms + in_ms);
    list_append(&shell->queues[job->queue], &job->link);
    schedule_at_node(deep, shell, in_ms, DEEP_JOB)->number = job->queue;
}

/* Whichever event of a lane comes first, it is the oldest job that runs. */
static void job_now(struct deep *deep, struct deep_node *shell, const struct deep_event *event)
{
    struct node_input input;
    bool is_metadata = event->number == QUEUE_CONF || event->number == QUEUE_METADATA;
    if (memory_disk_is_stalled(shell->disk) || (is_metadata && shell->delays_metadata))
        schedule_at_node(deep, shell, 50, DEEP_JOB)->number = event->number;
    else if (jobs_run_next(&shell->queues[event->number], &input))
        node_shell_turn(deep, shell, &input, 1);
}

/* A server that ends of its own will lets its threads finish. */
static void jobs_finish(struct deep_node *shell)
{
    struct node_input input;
    for (size_t queue = 0; queue < QUEUE_COUNT; queue++)
        while (jobs_run_next(&shell->queues[queue], &input)) input.work->destroy(input.work);
}

static void perform(struct deep *deep, struct deep_node *shell, const struct node_effect *effect)
{
    switch (effect->type) {
    case NODE_SEND: send_output(deep, shell, effect->connection); break;
    case NODE_CONNECT:
        wire_open(deep, shell->number, effect->connection, effect->host, effect->port);
        break;
    case NODE_CLOSE: close_connection(deep, shell, effect->connection); break;
    case NODE_CLOSE_FLUSHED: {
        send_output(deep, shell, effect->connection);
        int side;
        struct wire *wire = wire_of(deep, shell->number, effect->connection, &side);
        if (wire == NULL) break;
        /* Heard by itself as the end that it made. */
        wire->ends[side].has_ended = true;
        wire->ends[side].ended = CLOSE_LOCAL;
        struct deep_event *event = deep_schedule(deep, 0, DEEP_CLOSED);
        event->wire = wire->number;
        event->side = side;
        event->cause = CLOSE_LOCAL;
        break;
    }
    case NODE_HOLD: hold_connection(deep, shell, effect->connection, true); break;
    case NODE_UNHOLD: hold_connection(deep, shell, effect->connection, false); break;
    case NODE_END_OUTPUT: end_output(deep, shell, effect->connection); break;
    case NODE_RESPOND: seat_connection(deep, shell, effect); break;
    case NODE_CLOSE_AT_EXIT: /* a simulated exit takes no time */
    case NODE_WATCH_PATH: /* the simulated net has no keepalive */
    case NODE_PREFER: break; /* the simulated net knows no load */
    case NODE_RESOLVE: {
        struct deep_event *event = schedule_at_node(deep, shell, 1, DEEP_RESOLVED);
        event->number = effect->token;
        snprintf(event->host, sizeof(event->host), "%.31s", effect->host);
        break;
    }
    case NODE_FREE: effect->garbage_free(effect->garbage); break;
    case NODE_TOUCH: slabs_touch(effect->region); break;
    case NODE_RUN: job_later(deep, shell, effect->work); break;
    case NODE_APPLY:
    case NODE_STALL: break;
    case NODE_EXIT: shell->wants_exit = true; break;
    }
}

static bool is_of_client(struct deep *deep, const struct deep_node *shell,
                         const struct node_input *input)
{
    int side;
    if (input->type != NODE_RECEIVED) return false;
    const struct wire *wire = wire_of(deep, shell->number, input->connection, &side);
    return wire != NULL && !wire->is_bus;
}

void node_shell_turn(struct deep *deep, struct deep_node *shell, const struct node_input *inputs,
                     size_t count)
{
    ensure(node_shell_runs(shell));
    struct node_clock clock = node_shell_clock(deep, shell);
    deep->running = shell->number;
    shell->turn_order = deep->next_order;
    bounds_observe(deep, shell->number);
    rollbacks_before_turn(deep, shell->number);
    offloads_before_turn(deep, shell->number);
    node_turn(shell->node, clock, inputs, count, &shell->effects);
    bool is_slow = shell->slow_ms > 0 && count > 0 && is_of_client(deep, shell, &inputs[0]);
    if (is_slow) clock.now_ms += shell->slow_ms;
    node_before_send(shell->node, clock, &shell->effects);
    if (shell->node->cluster != NULL) cluster_check_group(shell->node->cluster);
    rollbacks_after_turn(deep, shell->number);
    offloads_after_turn(deep, shell->number);
    runs_observe(deep, shell->number);
    query_clients_observe(deep, shell->number);
    copies_observe(deep, shell->number);
    commits_observe(deep, shell->number);
    situations_observe(deep, shell->number);
    if (deep->sites != NULL) sites_observe(deep->sites, shell->number);
    for (size_t i = 0; i < shell->effects.count; i++)
        perform(deep, shell, &shell->effects.items[i]);
    if (count > 0 && inputs[0].type == NODE_CONNECTED)
        send_output(deep, shell, inputs[0].connection);
    node_effects_clear(&shell->effects);
    deep->running = DEEP_NOBODY;
    shell->due_ms = due_time(shell);
    if (!shell->has_loaded && shell->node->has_begun) {
        shell->has_loaded = true;
        ledger_node_loaded(deep, shell->number);
        situations_note_load(deep, shell->number);
    }
    if (is_slow) {
        shell->is_busy = true;
        deep_stop(deep, shell->number, shell->slow_ms);
        shell->slow_ms = 0;
    }
    if (!shell->wants_exit) return;
    shell->wants_exit = false;
    jobs_finish(shell);
    trace_note(deep, "n%u exits", shell->number);
    deep_kill(deep, shell->number);
}

/* ---- events ------------------------------------------------------------------------------- */

static void resolved(struct deep *deep, struct deep_node *shell, struct deep_event *event)
{
    char addresses[1][46];
    memset(addresses, 0, sizeof(addresses));
    unsigned who = UINT32_MAX;
    if (sscanf(event->host, "node%u", &who) != 1 || who >= deep->node_count) who = UINT32_MAX;
    struct node_input input = { .type = NODE_RESOLVED, .token = (uint32_t)event->number };
    if (who != UINT32_MAX) {
        snprintf(addresses[0], sizeof(addresses[0]), "%s", deep->nodes[who].ip);
        input.addresses = (const char(*)[46])addresses;
        input.count = 1;
    }
    node_shell_turn(deep, shell, &input, 1);
}

static void resumed(struct deep *deep, struct deep_node *shell)
{
    time_ms gap_ms = deep->now_ms - shell->stopped_since_ms;
    shell->stopped_since_ms = 0;
    struct node_input input = { .type = NODE_GAP, .count = (size_t)gap_ms };
    node_shell_turn(deep, shell, &input, shell->is_busy ? 0 : 1);
    shell->is_busy = false;
    uint64_t last = deep->next_wire;
    uint32_t incarnation = shell->incarnation;
    for (uint64_t number = 1; number < last; number++)
        for (int side = 0; side < 2; side++) {
            struct wire *wire = wire_find(deep, number);
            bool is_its = wire != NULL && wire->ends[side].who == shell->number;
            if (shell->node == NULL || shell->incarnation != incarnation) return;
            if (is_its && wire->ends[side].is_open) wire_release(deep, wire, side);
        }
}

void node_shell_event(struct deep *deep, struct deep_event *event)
{
    struct deep_node *shell = &deep->nodes[event->who];
    if (shell->node == NULL || shell->incarnation != event->incarnation) return;
    if (event->type == DEEP_RESUME) {
        if (shell->stopped_since_ms != 0) resumed(deep, shell);
        return;
    }
    if (shell->stopped_since_ms != 0) {
        /* It waits until the process runs again. */
        struct deep_event *later = schedule_at_node(deep, shell, 50, event->type);
        later->number = event->number;
        memcpy(later->host, event->host, sizeof(later->host));
        buffer_append(&later->bytes, buffer_bytes(&event->bytes));
        return;
    }
    switch (event->type) {
    case DEEP_RESOLVED: resolved(deep, shell, event); break;
    case DEEP_JOB: job_now(deep, shell, event); break;
    case DEEP_RESUME: /* above */
    case DEEP_BYTES:
    case DEEP_OPENED:
    case DEEP_CLOSED:
    case DEEP_ENDED:
    case DEEP_START:
    case DEEP_BACKUP_TURN:
    case DEEP_CLIENT_TURN:
    case DEEP_RESTORING_TURN:
    case DEEP_SHARING_TURN: ensure_unreachable();
    }
}

/* ---- life and death ----------------------------------------------------------------------- */

static struct config *node_shell_config(const struct deep *deep, const struct deep_node *shell)
{
    const struct deep_options *options = &deep->options;
    struct buffer text = { 0 };
    buffer_printf(&text,
                  "port 7000\ncluster-enabled yes\ncluster-node-timeout %lld\n"
                  "cluster-silence-timeout %lld\n"
                  "protected-mode no\nrepl-backlog-size 16kb\nenable-debug-command yes\n"
                  "repl-diskless-sync-delay %d\nsave %s\n%s",
                  (long long)options->node_timeout_ms, (long long)options->silence_timeout_ms,
                  options->seed % 5 == 0, options->saves ? "2 1" : "\"\"", shell->config);
    /* With inline writes, few replies wait for a job. */
    if (options->seed % 3 == 0) buffer_append_text(&text, "aof-inline-writes no\n");
    if (options->has_names && shell->membership != FOREIGNER)
        buffer_printf(&text, "cluster-member-name pod-%td\n", shell - deep->nodes);
    if (options->hides_cluster) buffer_append_text(&text, "cluster-client-mode standalone\n");
    if (options->pins) buffer_append_text(&text, "cluster-pinned-databases 16-31\n");
    if (options->has_proxy && shell->membership != FOREIGNER)
        buffer_printf(&text, "proxy-port %d\nproxy-split-databases \"%s\"\n", DEEP_PROXY_PORT,
                      runs_are_split(deep, shell->number, 0) ? "0" : "");
    if (options->reads_replicas) {
        static const char *const words[] = { "all", "all", "all", "queries", "all", "all", "no" };
        buffer_printf(&text, "replica-reads %s\n",
                      words[(options->seed + shell->number) % COUNT_OF(words)]);
    }
    if (options->has_credential)
        buffer_append_text(&text, "cluster-secret sesame\ncluster-secret-required no\n");
    if (options->shares) sharing_write_config(shell->number, &text);
    if (options->seed % 10 == 8)
        buffer_printf(&text, "cluster-replica-priority %td\n", (shell - deep->nodes) % 4);
    if (options->reads_when_down) buffer_append_text(&text, "cluster-allow-reads-when-down yes\n");
    /* `auto` means consensus for a cluster that forms itself, and classic mode for any other. */
    if (deep->has_switched || deep->wants_consensus != options->has_seeds)
        buffer_printf(&text, "cluster-consensus %s\n", deep->wants_consensus ? "yes" : "no");
    if (options->has_aof)
        buffer_append_text(&text, "appendonly yes\nauto-aof-rewrite-min-size 16kb\n");
    if (options->accept_loss != LOSS_AUTO)
        buffer_printf(&text, "cluster-accept-loss %s\n",
                      options->accept_loss == LOSS_YES ? "yes" : "no");
    if (options->syncs_always) buffer_append_text(&text, "appendfsync always\n");
    if (options->sync_copies > 0 && shell->membership != FOREIGNER)
        buffer_printf(&text, "cluster-sync-copies %u\n", options->sync_copies);
    struct config *config = config_create();
    struct config_error error;
    config_error_init(&error);
    bool is_parsed = config_parse(config, NULL, buffer_bytes(&text), &error);
    ensure(is_parsed);
    config_error_fini(&error);
    buffer_fini(&text);
    return config;
}

/* Nothing in the node may depend on it: it only measures. */
static uint64_t no_ticks(void)
{
    return 0;
}

/* Snapshots are part of the digest, which must not depend on the sizes of structs. */
static size_t fixed_memory(void)
{
    return 16 * MIB;
}

void node_shell_create(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    ensure(shell->node == NULL);
    shell->incarnation++;
    for (size_t queue = 0; queue < QUEUE_COUNT; queue++) list_init(&shell->queues[queue]);
    shell->has_no_power = false;
    shell->is_busy = false;
    shell->stopped_since_ms = 0;
    shell->slow_ms = 0;
    shell->due_ms = 0;
    struct node_options options = {
        .config = node_shell_config(deep, shell),
        .disk = memory_disk_disk(shell->disk),
        .rows = admin_rows,
        .seed = prng_next(&deep->prng),
        .ticks = no_ticks,
        .snapshot_memory = fixed_memory,
        .boot_id = deep->options.keeps_id ? 0 : 2 + shell->reboots, /* or it hides that bug */
        .process_id = 100 + who,
        .executable = "eir-server",
        .config_path = "",
        .plants_kept_id = deep->options.keeps_id,
        .plants_expired_hold = deep->options.counts_expired_hold,
        .cluster_plant = deep->options.cluster_plant,
        .memory_total = 1 * GIB,
    };
    if (deep->options.has_queries) graphs_damage_file(deep, who);
    char why[256];
    deep->running = who;
    enum err err = node_create(&options, node_shell_clock(deep, shell), &shell->node, why);
    deep->running = DEEP_NOBODY;
    if (err) {
        deep_violate(deep, "n%u does not start: %s", who, why);
        return;
    }
    shell->node->follow->discard.plants_silence = deep->options.discards_silently;
    offloads_attach(deep, who);
    shell->node->proxy->plant = deep->options.proxy_plant;
    shell->node->proxy->prefers_replicas = deep->options.reads_replicas;
    if (deep->options.has_queries) query_clients_attach(deep, shell->node);
    search_set_graph_minimum(shell->node, GRAPH_VECTORS_MIN);
    look_refresh(deep, who);
    trace_note(deep, "n%u starts at %s", who, shell->ip);
}

unsigned deep_add_node(struct deep *deep, const char *config)
{
    ensure(deep->node_count < DEEP_NODES_MAX);
    unsigned who = deep->node_count++;
    struct deep_node *shell = &deep->nodes[who];
    shell->number = who;
    shell->disk = memory_disk_create();
    shell->wall_offset_ms = 1700000000000 + prng_between(&deep->prng, -2000, 2000);
    shell->clock.percent = 100;
    node_effects_init(&shell->effects);
    snprintf(shell->ip, sizeof(shell->ip), "10.0.0.%u", 100 + who);
    snprintf(shell->config, sizeof(shell->config), "%s", config);
    node_shell_create(deep, who);
    return who;
}

void node_shell_destroy(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    if (shell->node != NULL) {
        for (size_t queue = 0; queue < QUEUE_COUNT; queue++) jobs_drop(&shell->queues[queue]);
        node_destroy(shell->node);
    }
    shell->node = NULL;
    shell->has_loaded = false;
}

bool deep_is_up(const struct deep *deep, unsigned who)
{
    return deep->nodes[who].node != NULL;
}

static void end_process(struct deep *deep, unsigned who)
{
    look_refresh(deep, who);
    ledger_note_holders(deep);
    situations_note_end(deep, who);
    deep->ledger->ended |= NODE_BIT(who);
    node_shell_destroy(deep, who);
    copies_note_end(deep);
}

static void kill_process(struct deep *deep, unsigned who, uint64_t lost_from)
{
    if (!deep_is_up(deep, who)) return;
    end_process(deep, who);
    memory_disk_process_end(deep->nodes[who].disk);
    wires_of_dead(deep, who, false, lost_from);
}

void deep_kill(struct deep *deep, unsigned who)
{
    kill_process(deep, who, 0);
}

void deep_crash(struct deep *deep, unsigned who)
{
    kill_process(deep, who, deep->nodes[who].turn_order);
}

void deep_power_off(struct deep *deep, unsigned who)
{
    if (!deep_is_up(deep, who)) return;
    situations_note_power_cut(deep, who);
    end_process(deep, who);
    memory_disk_crash(deep->nodes[who].disk, &deep->prng);
    deep->nodes[who].has_no_power = true;
    deep->nodes[who].reboots++;
    wires_of_dead(deep, who, true, deep->nodes[who].turn_order);
}

void deep_terminate(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    if (!node_shell_runs(shell)) return;
    struct node_input input = { .type = NODE_SIGNAL, .count = NODE_TERMINATE };
    node_shell_turn(deep, shell, &input, 1);
}

void deep_start(struct deep *deep, unsigned who)
{
    if (!deep_is_up(deep, who) && deep->nodes[who].membership != RETIRED)
        node_shell_create(deep, who);
}

void deep_start_later(struct deep *deep, unsigned who, time_ms in_ms)
{
    deep_schedule(deep, in_ms, DEEP_START)->who = who;
}

void deep_stop(struct deep *deep, unsigned who, time_ms duration_ms)
{
    struct deep_node *shell = &deep->nodes[who];
    if (!node_shell_runs(shell)) return;
    shell->stopped_since_ms = deep->now_ms;
    schedule_at_node(deep, shell, duration_ms, DEEP_RESUME);
}

void deep_resume(struct deep *deep, unsigned who)
{
    if (deep->nodes[who].stopped_since_ms != 0) resumed(deep, &deep->nodes[who]);
}

void deep_slow(struct deep *deep, unsigned who, time_ms duration_ms)
{
    deep->nodes[who].slow_ms = duration_ms;
}

void deep_set_clocks(struct deep *deep, node_set nodes, unsigned percent)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        struct deep_node *shell = &deep->nodes[who];
        if (!(nodes & NODE_BIT(who)) || shell->clock.percent == percent) continue;
        trace_note(deep, "the clock of n%u runs at %u %%", who, percent);
        shell->clock.shown_ms = node_shell_clock(deep, shell).now_ms;
        shell->clock.since_ms = deep->now_ms;
        shell->clock.percent = percent;
        shell->due_ms = 0;
    }
}

void deep_wipe_disk(struct deep *deep, unsigned who)
{
    ensure(!deep_is_up(deep, who));
    memory_disk_wipe(deep->nodes[who].disk);
    copies_note_lost_disk(deep, who);
}

struct memory_disk *deep_disk(struct deep *deep, unsigned who)
{
    return deep->nodes[who].disk;
}
