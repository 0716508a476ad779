/* One whole node: what happens in a turn, and in which order.
 *
 * Bus and replication come before clients, because what they bring may forbid what the clients
 * want: a lost lease, a demotion, a slot that moved. What the clients wrote goes into the stream
 * before anything is sent, and a snapshot's view is taken at the very end, when the offset and
 * the data agree. */
#include "node/node.h"

#include "base/memory.h"
#include "commands/commands.h"
#include "node/aof/aof.h"
#include "node/bus/bus.h"
#include "node/bus/nodes_conf.h"
#include "node/bus/position.h"
#include "node/bus/secret.h"
#include "node/clients/acl_store.h"
#include "node/clients/client_memory.h"
#include "node/clients/limits.h"
#include "node/clients/renames.h"
#include "node/clients/stalled.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/defrag.h"
#include "node/core/effects.h"
#include "node/core/long_script.h"
#include "node/core/options.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/core/stream_errors.h"
#include "node/core/switches.h"
#include "node/load.h"
#include "node/migrate/import.h"
#include "node/migrate/migrate.h"
#include "node/repl/compat.h"
#include "node/repl/failover.h"
#include "node/repl/feed.h"
#include "node/repl/follow.h"
#include "node/repl/lag.h"
#include "node/repl/login.h"
#include "node/repl/replication.h"
#include "node/rows.h"
#include "node/snapshot/snapshots.h"
#include "node/stop.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include "script/scripts.h"
#include <stdio.h>

#define CRON_PERIOD_MS 100
/* Waking up is most of what an idle node costs. Once clients have been silent for long enough that
 * INFO's rates are zero, the cron rides on other turns and asks for one of its own less often. */
#define CRON_REST_AFTER_MS  2000
#define CRON_REST_PERIOD_MS 350

/* A node and its parts are one block of memory. `struct node` only points to them, so that whoever
 * works on one of them need not know the others. */
struct whole {
    struct node node; /* first: it stands for all of them */
    struct aof aof;
    struct bus bus;
    struct client_memory client_memory;
    struct config_change change;
    struct conf_writing conf_writing;
    struct data data;
    struct debug_switches debug;
    struct defrag defrag;
    struct replication_lag lag;
    struct failover failover;
    struct follow follow;
    struct limits limits;
    struct load load;
    struct loans loans;
    struct long_script long_script;
    struct secret secret;
    struct snapshots snapshots;
    struct stop stop;
    struct trace trace;
    struct users users;
    struct slot_set slots_counted;
    struct repl_effects repl_effects;
};

static struct node *create_whole(void)
{
    struct whole *whole = memory_alloc_zero(sizeof(*whole));
    struct node *node = &whole->node;
    node->aof = &whole->aof;
    node->bus = &whole->bus;
    node->client_memory = &whole->client_memory;
    node->change = &whole->change;
    node->conf_writing = &whole->conf_writing;
    node->data = &whole->data;
    node->debug = &whole->debug;
    node->defrag = &whole->defrag;
    node->lag = &whole->lag;
    node->failover = &whole->failover;
    node->follow = &whole->follow;
    node->limits = &whole->limits;
    node->load = &whole->load;
    node->loans = &whole->loans;
    node->long_script = &whole->long_script;
    node->secret = &whole->secret;
    node->snapshots = &whole->snapshots;
    node->stop = &whole->stop;
    node->trace = &whole->trace;
    node->users = &whole->users;
    node->slots_counted = &whole->slots_counted;
    node->repl_effects = &whole->repl_effects;
    return node;
}

static void register_given(struct node *node, const struct node_rows *given)
{
    const struct command *rows = given->rows;
    if (given->create_alone != NULL && !node->config->cluster_enabled) {
        ensure(node->rows_alone == NULL);
        rows = node->rows_alone = given->create_alone();
    }
    for (; rows->name != NULL; rows++) engine_register(node->engine, rows, 1);
}

static void register_rows(struct node *node)
{
    commands_register(node->engine);
    struct hash_key digests = { { prng_next(&node->prng), prng_next(&node->prng) } };
    node->scripts = scripts_create(node->engine, digests, node->options.ticks);
    options_limit_scripts(node);
    engine_register(node->engine, node_server_rows, node_server_row_count);
    engine_register(node->engine, node_replication_rows, node_replication_row_count);
    engine_register(node->engine, &node_migrate_row, 1);
    const struct node_rows *given = node->options.rows;
    for (; given != NULL && given->rows != NULL; given++) register_given(node, given);
}

static void create_engine(struct node *node)
{
    struct engine_options options = {
        .keyspace = node->keyspace,
        .seed = prng_next(&node->prng),
        .ticks = node->options.ticks,
        .host = node,
        .host_magic = NODE_MAGIC,
        .is_heard = clients_are_heard,
        .is_member = login_take_ticket,
        .on_stream_error = stream_errors_note,
    };
    options_engine(node, &options.settings);
    node->engine = engine_create(&options);
    engine_propagation_switch(node->engine, true);
    engine_notify(node->engine, node->config->notify_keyspace_events);
    register_rows(node);
    struct session_options stream = { .kind = SESSION_PRIMARY, .fd = -1 };
    node->follow->stream_session = session_create(node->engine, &stream, node->clock.now_ms);
}

static void create_replication(struct node *node)
{
    const struct config *config = node->config;
    node->backlog = backlog_create((size_t)config->repl_backlog_size_bytes, prng_next(&node->prng));
    struct primary_options primary;
    options_primary(node, &primary);
    node->primary =
        primary_create(&primary, node->backlog, prng_next(&node->prng), node->clock.now_ms);
    struct replica_options replica;
    options_replica(node, &replica);
    node->replica = replica_create(&replica, node->backlog, prng_next(&node->prng));
    repl_effects_init(node->repl_effects);
}

enum err node_create(const struct node_options *options, struct node_clock clock,
                     struct node **created, char *why)
{
    struct node *node = create_whole();
    node->magic = NODE_MAGIC;
    node->clock = clock;
    node->options = *options;
    if (options->system == NULL) node->options.system = "";
    if (options->loop == NULL) node->options.loop = "";
    if (options->manager == NULL) node->options.manager = "no";
    node->config = options->config;
    node->started = clock;
    node->bus->next_inbound = 2;
    prng_init(&node->prng, options->seed);
    prng_hex(&node->prng, node->run_id, sizeof(node->run_id));
    list_init(&node->clients.ended);
    node_links_init(node);
    turns_init(node);
    commit_create(node);
    snapshot_jobs_init(node);
    syncs_init(node);
    moves_create(node);
    node->keyspace = data_create_keyspace(node);
    create_engine(node);
    permit_init(node);
    create_replication(node);
    aof_init(node);
    snapshots_init(node);
    node->memory_at_start = memory_used();
    waiting_warn(node, options->is_contained);
    *created = node;

    enum err err = renames_apply(node, why) && users_open(node, why) ? ERR_NONE : ERR_INVALID;
    if (!err) err = load_open(node, why);
    if (!err && node->config->cluster_enabled) err = bus_create(node, why);
    if (err) {
        node_destroy(node);
        *created = NULL;
    }
    return err;
}

void node_destroy(struct node *node)
{
    ensure(node->magic == NODE_MAGIC);
    node->effects = NULL;
    long_script_fini(node);
    clients_fini(node);
    moves_destroy(node);
    node_links_fini(node);
    session_destroy(node->engine, node->follow->stream_session);
    bus_destroy(node);
    primary_destroy(node->primary);
    replica_destroy(node->replica);
    repl_effects_fini(node->repl_effects);
    load_fini(node);
    aof_fini(node);
    backlog_destroy(node->backlog);
    options_forget_change(node);
    snapshots_fini(node);
    syncs_fini(node);
    snapshot_jobs_fini(node);
    stop_fini(node);
    permit_fini(node);
    scripts_destroy(node->scripts);
    engine_destroy(node->engine);
    commit_destroy(node);
    memory_free(node->rows_alone);
    keyspace_destroy(node->keyspace);
    memory_free(node->clients.batch);
    turns_fini(node);
    for (size_t i = 0; i < TRACE_EVENTS; i++) memory_free(node->trace->events[i].text);
    config_destroy(node->config);
    node->magic = 0;
    memory_free(node);
}

connection_number node_accept(struct node *node, enum connection_kind kind,
                              const struct endpoint_names *names, struct node_clock clock)
{
    node->clock = clock;
    struct link *link = node_link_create(node, kind);
    link->names = *names;
    if (kind == CONNECTION_CLIENT)
        clients_accept(node, link);
    else
        bus_accept(node, link);
    return link->number;
}

/* ---- the turn --------------------------------------------------------------------------- */

static void input_received(struct node *node, const struct node_input *input, struct link *link)
{
    switch (link->kind) {
    case CONNECTION_BUS: bus_received(node, link, input->bytes); break;
    case CONNECTION_PRIMARY: follow_received(node, link, input->bytes); break;
    case CONNECTION_TARGET: moves_received(node, link, input->bytes); break;
    case CONNECTION_CLIENT:
        if (link->session->flags & SESSION_IMPORTS)
            slot_import_received(node, link, input->bytes);
        else
            clients_received(node, link, input->bytes);
        break;
    }
}

static void input_closed(struct node *node, const struct node_input *input, struct link *link)
{
    switch (link->kind) {
    case CONNECTION_BUS: bus_closed(node, link, input->cause); break;
    case CONNECTION_PRIMARY: follow_closed(node, link, input->cause); break;
    case CONNECTION_TARGET: moves_closed(node, link); break;
    case CONNECTION_CLIENT: clients_closed(node, link); break;
    }
}

static void input_connected(struct node *node, const struct node_input *input, struct link *link)
{
    link->names = *input->names;
    if (link->kind == CONNECTION_BUS)
        bus_connected(node, link, input->names);
    else if (link->kind == CONNECTION_TARGET)
        moves_connected(node, link);
    else
        follow_connected(node, link);
}

static void input_applied(struct node *node, uint32_t failed_area)
{
    const struct config *before = node->change->before;
    bool has_other_port = failed_area == 0 && before != NULL &&
                          before->tls_replication != node->config->tls_replication;
    options_applied(node, failed_area);
    /* In a cluster nobody says REPLICAOF with the port that goes with tls-replication. */
    if (has_other_port && node->cluster != NULL && node->has_begun) bus_resume_role(node);
}

static void take_one(struct node *node, const struct node_input *input)
{
    struct link *link = node_link_find(node, input->connection);
    switch (input->type) {
    case NODE_RECEIVED:
        if (link != NULL && !link->is_closing) input_received(node, input, link);
        break;
    case NODE_CONNECTED:
        if (link != NULL) input_connected(node, input, link);
        break;
    case NODE_SECURED:
        if (link != NULL) link->names.is_tls = link->is_secured = true;
        if (link != NULL) users_certified(node, link->session, input->bytes);
        break;
    case NODE_ENDED:
        if (link != NULL) clients_ended(node, link);
        break;
    case NODE_CLOSED:
        if (link != NULL) input_closed(node, input, link);
        break;
    case NODE_RESOLVED: bus_resolved(node, input); break;
    case NODE_SIGNAL: stop_signal(node, (int)input->count); break;
    case NODE_GAP: bus_gap(node, (time_ms)input->count); break;
    case NODE_LISTENER_LOST: stop_listener_lost(node); break;
    case NODE_APPLIED: input_applied(node, (uint32_t)input->count); break;
    case NODE_RAN: node_job_ran(node, input->work); break;
    }
}

static void take_input(struct node *node, const struct node_input *input)
{
    take_one(node, input);
    repl_perform(node);
}

static bool input_is_of_client(const struct node *node, const struct node_input *input)
{
    if (input->type != NODE_RECEIVED) return false;
    const struct link *link = node_link_find(node, input->connection);
    return link != NULL && link->kind == CONNECTION_CLIENT;
}

static void node_cron(struct node *node)
{
    turns_cron(node);
    bus_cron(node);
    replication_lag_cron(node);
    snapshots_cron(node);
    limits_cron(node);
}

/* Once, with the data loaded: from here on the node is what its files say. */
static void begin(struct node *node)
{
    node->has_begun = true;
    old_release_begin(node);
    if (node->cluster != NULL)
        bus_resume_role(node);
    else if (node->config->replicaof.host[0] != 0)
        follow_begin(node);
    repl_perform(node);
    permit_refresh(node);
}

static void load_more(struct node *node)
{
    load_turn(node);
    if (!node_is_loading(node)) begin(node); /* before a client finds a replica without its role */
    node_mark(node, "loading");
}

static void run_timers(struct node *node)
{
    bus_timer(node);
    repl_perform(node);
    follow_timer(node);
    repl_perform(node);
    feed_timer(node);
    time_ms now_ms = node->clock.now_ms;
    if (now_ms < MIN(node->next_cron_ms, node->cron_ms + CRON_PERIOD_MS)) return;
    node->cron_ms = now_ms;
    node->next_cron_ms = now_ms + CRON_REST_PERIOD_MS;
    if (!node->debug->pauses_cron) node_cron(node);
}

/* What the node does to its keys unasked. All of it waits for the end of a script. */
static void work_on_data(struct node *node)
{
    data_expire(node);
    defrag_turn(node);
}

void node_turn(struct node *node, struct node_clock clock, const struct node_input *inputs,
               size_t count, struct node_effects *effects)
{
    ensure(node->magic == NODE_MAGIC);
    node->clock = clock;
    node->effects = effects;
    node->turn++;
    turns_begin(node);
    bus_take_accepted(node);
    repl_perform(node);
    for (size_t i = 0; i < count; i++)
        if (!input_is_of_client(node, &inputs[i])) take_input(node, &inputs[i]);
    if (!node->has_begun && !node_is_loading(node)) begin(node);
    run_timers(node);
    if (node_keyspace_is_consistent(node)) follow_apply(node);
    repl_perform(node);
    if (node_is_loading(node)) load_more(node);
    aof_before_clients(node);
    if (node->permit_is_stale) permit_refresh(node);
    permit_refresh_cheap(node);
    node_mark(node, "cluster, replication and timers");

    for (size_t i = 0; i < count; i++)
        if (input_is_of_client(node, &inputs[i])) take_input(node, &inputs[i]);
    long_script_before_turn(node);
    clients_turn(node);
    turns_mark_commands(node);
    if (node_keyspace_is_consistent(node)) work_on_data(node);
    clients_propagate(node);
    while (engine_run_last(node->engine)) clients_propagate(node);
    commit_turn(node);
    moves_turn(node);
    long_script_after_turn(node);
    old_release_turn(node);
    if (node->failover->state != FAILOVER_NONE) failover_turn(node);
    if (node->is_stopping) stop_turn(node);
    data_sweep(node);
    position_turn(node);
    bus_tell_changes(node);
    repl_perform(node);
    feed_turn(node);
    repl_perform(node);
    if (node->load->reloading_session != 0) aof_reload_turn(node);
    aof_turn(node);
    syncs_turn(node);
    snapshots_turn(node);
    snapshot_jobs_turn(node);
    repl_perform(node);
    clients_take_ready(node);
    repl_perform(node);
    node_links_flush(node);
    node_mark(node, "propagation");
    node->effects = NULL;
}

void node_before_send(struct node *node, struct node_clock clock, struct node_effects *effects)
{
    node->clock = clock;
    struct permit *permit = engine_permit(node->engine);
    if (permit_has_lease(permit, clock.now_ms)) return;
    /* The lease ran out during the turn: whoever wrote in it must not hear yet that it is done. */
    node->effects = effects;
    commit_defer_for_lease(node);
    node->effects = NULL;
}

static bool is_resting(const struct node *node)
{
    if (!node->has_begun || node->is_stopping || commit_deferred_count(node) > 0) return false;
    return node->clock.now_ms - node->client_heard_ms >= CRON_REST_AFTER_MS;
}

time_ms node_deadline(const struct node *node)
{
    time_ms due_ms = node->next_cron_ms;
    if (!is_resting(node)) due_ms = MIN(due_ms, node->cron_ms + CRON_PERIOD_MS);
    due_ms = MIN(due_ms, engine_deadline(node->engine));
    due_ms = MIN(due_ms, primary_deadline(node->primary));
    due_ms = MIN(due_ms, replica_deadline(node->replica));
    due_ms = MIN(due_ms, aof_deadline(node));
    due_ms = MIN(due_ms, data_deadline(node));
    due_ms = MIN(due_ms, defrag_deadline(node));
    due_ms = MIN(due_ms, snapshot_jobs_deadline(node));
    due_ms = MIN(due_ms, moves_deadline(node));
    if (node->cluster != NULL) due_ms = MIN(due_ms, cluster_deadline(node->cluster));
    return due_ms;
}

bool node_makes_snapshots(const struct node *node)
{
    return snapshot_jobs_are_moving(node) || syncs_are_busy(node);
}

bool node_is_busy(const struct node *node)
{
    if (snapshot_jobs_are_busy(node) || syncs_are_busy(node)) return true;
    bool loads = node_is_loading(node) && node->load->next_ms <= node->clock.now_ms;
    return loads || engine_is_busy(node->engine) || follow_is_busy(node);
}

const struct output *node_output(const struct node *node, connection_number connection)
{
    const struct link *link = node_link_find(node, connection);
    if (link == NULL || (link->deferred_for != 0 && commit_sendable(node, link) == 0)) return NULL;
    if (link->session != NULL && link->session->is_suspended) return NULL;
    return link->session != NULL ? &link->session->output : &link->output;
}

size_t node_sendable(const struct node *node, connection_number connection)
{
    const struct link *link = node_link_find(node, connection);
    return link != NULL && link->deferred_for != 0 ? commit_sendable(node, link) : SIZE_MAX;
}

void node_sent(struct node *node, connection_number connection, size_t count)
{
    struct link *link = node_link_find(node, connection);
    if (link == NULL) return;
    if (link->session != NULL) link->session->bytes_out += count;
    if (link->session != NULL && link->session->is_suspended)
        link->session->sent_suspended += count;
    else
        output_consume(link->session != NULL ? &link->session->output : &link->output, count);
    if (link->kind == CONNECTION_CLIENT && client_memory_limit(node) > 0)
        client_memory_measure(node, link);
    if (link->kind == CONNECTION_BUS)
        node->bus->bytes_out += count;
    else
        node->traffic.net_out += count;
    node->traffic.writes++;
    if (link->session != NULL && link->session->kind == SESSION_REPLICA)
        node->traffic.net_repl_out += count;
}

const struct config *node_config(const struct node *node)
{
    return node->config;
}

uint16_t node_saved_bus_port(const struct node *node)
{
    return node->bus->saved_port;
}

char node_role_letter(const struct node *node)
{
    return node_is_replica(node) ? 'S' : 'M';
}

bool node_is_ready(const struct node *node)
{
    return !node_is_loading(node);
}

bool node_needs_patience(const struct node *node)
{
    return node_is_loading(node) || node->is_stopping;
}
