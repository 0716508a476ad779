/* One whole node: what happens in a turn, and in which order.
 *
 * Bus and replication come before clients, because what they bring may forbid what the clients
 * want: a lost lease, a demotion, a slot that moved. What the clients wrote goes into the stream
 * before anything is sent, and a snapshot's view is taken at the very end, when the offset and
 * the data agree. */
#include "node/node.h"

#include "base/digest.h"
#include "base/memory.h"
#include "commands/commands.h"
#include "node/aof/aof.h"
#include "node/aof/reload.h"
#include "node/auth/login.h"
#include "node/auth/admission.h"
#include "node/auth/member_keys.h"
#include "node/auth/secret.h"
#include "node/backup/cut.h"
#include "node/backup/download.h"
#include "node/backup/last.h"
#include "node/bus/analyzers.h"
#include "node/bus/bus.h"
#include "node/bus/failover_order.h"
#include "node/bus/health_watch.h"
#include "node/bus/in_sync.h"
#include "node/bus/load_report.h"
#include "node/bus/metadata_file.h"
#include "node/bus/nodes_conf.h"
#include "node/bus/peer_stats.h"
#include "node/bus/pending_orders.h"
#include "node/bus/position.h"
#include "node/publish/proxy_reports.h"
#include "node/bus/set_aside.h"
#include "node/bus/slot_stats.h"
#include "node/bus/voters.h"
#include "node/clients/acl_store.h"
#include "node/clients/client_memory.h"
#include "node/clients/clients.h"
#include "node/clients/limit_events.h"
#include "node/clients/limits.h"
#include "node/clients/long_script_turn.h"
#include "node/clients/renames.h"
#include "node/clients/role_change.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/defrag.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/events_file.h"
#include "node/core/flush_events.h"
#include "node/core/indexes.h"
#include "node/core/long_script.h"
#include "node/core/options.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "node/core/switches.h"
#include "node/core/usage_meter.h"
#include "node/load.h"
#include "node/migrate/migrate.h"
#include "node/proxy/proxy.h"
#include "node/relay/relay.h"
#include "node/repl/cutover.h"
#include "node/repl/discard.h"
#include "node/repl/failover.h"
#include "node/repl/follow.h"
#include "node/repl/full_sync.h"
#include "node/repl/lag.h"
#include "node/repl/last_write.h"
#include "node/repl/module_types.h"
#include "node/repl/removed.h"
#include "node/repl/replication.h"
#include "node/repl/rows_replication.h"
#include "node/repl/stream_errors.h"
#include "node/restore/restore.h"
#include "node/rows.h"
#include "node/search/cursors.h"
#include "node/search/fetch.h"
#include "node/search/flush.h"
#include "node/search/rows_search.h"
#include "node/search/graph_cache_file.h"
#include "node/search/search.h"
#include "node/search/writers.h"
#include "node/sentinel/sentinel.h"
#include "node/share/share.h"
#include "node/snapshot/snapshots.h"
#include "node/standby/standby.h"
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
_Static_assert(CRON_REST_PERIOD_MS < PAUSE_MIN_MS, "the sleep of an idle node is no pause");

/* The services. Each function of a row is called in this order: within each phase of a turn
 * (core/service.h), and when the node is created, opened and destroyed. A comment says what the
 * place of a row depends on. A new service goes last, unless it writes keys or changes the role in
 * PHASE_AFTER_CLIENTS: then it goes before stop_service, and calls propagate_all after writing. */
static const struct service *const services[] = {
    &events_file_service, /* reads the earlier events before anything adds one */
    /* Opened next: ACL rules use the new names of commands, and nothing is loaded or locked for a
     * configuration that is refused. */
    &renames_service,
    &acl_store_service,
    /* Its last slice starts the AOF, whose policy must then hold for the clients of that turn. */
    &load_service,

    /* From here to position_service, rows may write to the stream or change the role, so they
     * precede those that report or send either. */
    &migrate_service,
    &long_script_service, /* before clients, which resume the script, and before failover, which
                             it may start */
    &failover_service,
    &failover_order_service,
    &indexes_service,
    &index_fetch_service,
    &stop_service,
    /* Hands the garbage of clients and of the services above to the background. */
    &data_service,
    &defrag_service, /* after expiry: it need not move keys that are about to go */
    &restore_service, /* adds its facts after migrate_service, and asks the AOF for syncs */
    /* Appends the epoch to the stream, before the offset is reported and the stream is sent. */
    &position_service,

    /* Before replication: what the cluster core decides may change the node's role. */
    &load_report_service,
    &in_sync_service,
    &bus_service,
    &cutover_service, /* its outcome is for share_service */
    &share_service, /* opens after the bus; writes libraries only before the clients */
    /* Sends the stream, which is complete now, and decides which full syncs start. */
    &replication_service,
    &standby_service, /* its heartbeats describe the stream that has just been sent */
    &aof_reload_service, /* requests a sync that the AOF starts in the same turn */
    &aof_service,
    /* Snapshots start last, when the data and the replication offset agree. One file is written at
     * a time, and an AOF rewrite or a full sync takes that place before a save does. */
    &full_sync_service,
    &replication_lag_service,
    &snapshots_service,
    &backup_cut_service,
    &backup_download_service,
    &backup_last_service,
    &snapshot_jobs_service, /* gives those that have just started their first slice */
    &spill_service,         /* after replication and migration, which fill and close its queues */
    &graph_cache_file_service, /* before search, whose graphs it holds */
    &search_service,        /* after all that write keys or change the role */
    &search_cursors_service,

    &relay_service, /* before clients, to which it hands connections and their first bytes */
    &proxy_service, /* before clients too: it lets those go on whose replies have come */

    /* Nothing depends on the order among these. */
    &clients_service,
    &relay_hop_service,
    &proxy_hop_service,
    &role_change_service,
    &limits_service,
    &limit_events_service,
    &events_service,
    &flush_events_service,
    &client_memory_service,
    &nodes_conf_service,
    &metadata_file_service,
    &set_aside_service,
    &discard_service,
    &last_write_service,
    &removed_service,
    &pending_orders_service,
    &voters_service,
    &health_watch_service,
    &analyzers_service,
    &peer_stats_service,
    &proxy_reports_service,
    &secret_service,
    &admission_service,
    &member_keys_service,
    &slot_stats_service,
    &usage_meter_service,
    &sentinel_service,
};

/* A node and the parts of its core are one block of memory. `struct node` only points to them, so
 * that a file need not include the headers of parts that it does not use. */
struct core {
    struct node node; /* first: freeing the node frees the block */
    struct config_change change;
    struct debug_switches debug;
    struct repl_effects repl_effects;
};

static struct node *allocate_node(void)
{
    struct core *core = memory_alloc_zero(sizeof(*core));
    struct node *node = &core->node;
    node->change = &core->change;
    node->debug = &core->debug;
    node->events = events_create();
    node->repl_effects = &core->repl_effects;
    services_init(node, services, COUNT_OF(services));
    return node;
}

static void register_given(struct node *node, const struct node_rows *given)
{
    const struct command *rows = given->rows;
    if (given->create_alone != NULL && !config_has_slots(node->config)) {
        ensure(node->rows_alone == NULL);
        rows = node->rows_alone = given->create_alone();
    }
    for (; rows->name != NULL; rows++)
        (given->is_replayed ? engine_register_replayed : engine_register)(node->engine, rows, 1);
}

static void register_rows(struct node *node)
{
    commands_register(node->engine);
    struct hash_key digests = { { prng_next(&node->prng), prng_next(&node->prng) } };
    node->scripts = scripts_create(node->engine, digests, node->options.ticks);
    options_limit_scripts(node);
    engine_register(node->engine, node_server_rows, node_server_row_count);
    engine_register(node->engine, node_replication_rows, node_replication_row_count);
    engine_register(node->engine, node_search_rows, node_search_row_count);
    engine_register(node->engine, &node_migrate_row, 1);
    engine_register(node->engine, &restore_row, 1);
    const struct node_rows *given = node->options.rows;
    for (; given != NULL && given->rows != NULL; given++) register_given(node, given);
    /* Indexes are replicated as records (core/indexes.h). So FT commands in a stream are of
     * RediSearch or valkey-search, whose indexes are not loaded (commands/unsupported.c). */
    engine_hide_from_streams(node->engine, BYTES("ft."));
}

static void run_flush(struct call *call, void (*flush)(struct call *call))
{
    size_t key_count = flush_events_count_keys(call);
    indexes_run_flush(call, flush);
    flush_events_note(call, key_count);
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
        .on_unsupported = stream_errors_note_unsupported,
        .on_index_record = indexes_replay,
        .run_flush = run_flush,
        .refuses_type = module_types_is_refused,
        .output_room = limits_output_room,
        .waits_for_indexing = writers_must_wait,
        .find_taker = relay_find_taker,
    };
    options_engine(node, &options.settings);
    node->engine = engine_create(&options);
    engine_propagation_switch(node->engine, true);
    engine_notify(node->engine, node->config->notify_keyspace_events);
    options_sample_keys(node);
    register_rows(node);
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
    follow_options(node, &replica);
    node->replica = replica_create(&replica, node->backlog, prng_next(&node->prng));
    repl_effects_init(node->repl_effects);
}

static struct node *create_unopened(const struct node_options *options, struct node_clock clock)
{
    struct node *node = allocate_node();
    node->magic = NODE_MAGIC;
    node->clock = clock;
    node->options = *options;
    if (options->system == NULL) node->options.system = "";
    if (options->loop == NULL) node->options.loop = "";
    if (options->manager == NULL) node->options.manager = "no";
    node->config = options->config;
    node->started = clock;
    prng_init(&node->prng, options->seed);
    prng_hex(&node->prng, node->run_id, sizeof(node->run_id));
    node->run_stamp = crc64(0, bytes_of(node->run_id, sizeof(node->run_id))) | UINT64_C(1) << 63;
    node_links_init(node);
    turns_init(node);
    commit_create(node);
    node->keyspace = data_create_keyspace(node);
    create_engine(node);
    permit_init(node);
    create_replication(node);
    services_create(node);
    node->memory_at_start = memory_used();
    return node;
}

enum err node_create(const struct node_options *options, struct node_clock clock,
                     struct node **created, char *why)
{
    struct node *node = create_unopened(options, clock);
    *created = node;
    enum err err = services_open(node, why);
    if (err) {
        node_destroy(node);
        *created = NULL;
    }
    return err;
}

enum err node_check(const struct node_options *options, struct node_clock clock, char *why)
{
    struct node *node;
    enum err err = node_create(options, clock, &node, why);
    if (err) return err;
    err = nodes_conf_check(node, why);
    if (!err) err = load_check(node, why);
    node_destroy(node);
    return err;
}

void node_destroy(struct node *node)
{
    ensure(node->magic == NODE_MAGIC);
    node->effects = NULL;
    /* Sessions end first: they stand in the lists of services, and a script needs its own. */
    long_script_fini(node);
    clients_fini(node);
    options_forget_change(node);
    services_destroy(node);
    node_links_fini(node);
    primary_destroy(node->primary);
    replica_destroy(node->replica);
    repl_effects_fini(node->repl_effects);
    backlog_destroy(node->backlog);
    permit_fini(node);
    scripts_destroy(node->scripts);
    engine_destroy(node->engine);
    commit_destroy(node);
    memory_free(node->rows_alone);
    keyspace_destroy(node->keyspace);
    turns_fini(node);
    services_fini(node);
    events_destroy(node->events);
    config_destroy(node->config);
    node->magic = 0;
    memory_free(node);
}

connection_number node_accept(struct node *node, enum connection_kind kind,
                              const struct endpoint_names *names, struct node_clock clock)
{
    node->clock = clock;
    if (node->services.connections[kind] == NULL) return 0;
    struct link *link = node_link_create(node, kind);
    link->names = *names;
    node->services.connections[kind]->accepted(node, link);
    return link->number;
}

/* ---- the turn --------------------------------------------------------------------------- */

static void input_of_link(struct node *node, const struct node_input *input, struct link *link)
{
    const struct connection_handler *handler = node->services.connections[link->kind];
    switch (input->type) {
    case NODE_RECEIVED:
        if (!link->is_closing) handler->received(node, link, input->bytes);
        break;
    case NODE_CONNECTED:
        link->names = *input->names;
        handler->connected(node, link);
        break;
    case NODE_SECURED:
        link->names.is_tls = link->is_secured = true;
        link->names.has_certificate = input->names != NULL && input->names->has_certificate;
        if (handler->secured != NULL) handler->secured(node, link, input->bytes);
        break;
    case NODE_ENDED:
        ensure(handler->ended != NULL);
        handler->ended(node, link);
        break;
    default:
        ensure(input->type == NODE_CLOSED);
        link->tls_failure = input->bytes;
        handler->closed(node, link, input->cause);
        break;
    }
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
    case NODE_CONNECTED:
    case NODE_SECURED:
    case NODE_ENDED:
    case NODE_CLOSED:
        if (link != NULL) input_of_link(node, input, link);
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

/* A link may change between these kinds during a turn, and its bytes must stay in order. */
static bool input_is_of_client(const struct node *node, const struct node_input *input)
{
    if (input->type != NODE_RECEIVED) return false;
    const struct link *link = node_link_find(node, input->connection);
    if (link == NULL) return false;
    return link->kind == CONNECTION_CLIENT || connection_kind_is_relay(link->kind);
}

static void run_cron_if_due(struct node *node)
{
    time_ms now_ms = node->clock.now_ms;
    if (now_ms < MIN(node->next_cron_ms, node->cron_ms + CRON_PERIOD_MS)) return;
    node->cron_ms = now_ms;
    node->next_cron_ms = now_ms + CRON_REST_PERIOD_MS;
    if (node->debug->pauses_cron) return;
    turns_cron(node);
    services_run_phase(node, PHASE_CRON);
}

void node_turn(struct node *node, struct node_clock clock, const struct node_input *inputs,
               size_t count, struct node_effects *effects)
{
    ensure(node->magic == NODE_MAGIC);
    node->clock = clock;
    node->effects = effects;
    node->turn++;
    pauses_on_turn(&node->pauses, clock.now_ms);
    turns_begin(node);
    services_run_phase(node, PHASE_START);
    repl_perform(node);
    for (size_t i = 0; i < count; i++)
        if (!input_is_of_client(node, &inputs[i])) take_input(node, &inputs[i]);
    if (!node->has_begun) load_begin_services(node);
    services_run_phase(node, PHASE_TIMERS);
    run_cron_if_due(node);
    services_run_phase(node, PHASE_APPLY);
    services_run_phase(node, PHASE_BEFORE_CLIENTS);
    if (node->permit_is_stale) permit_refresh(node);
    permit_refresh_cheap(node);
    node_mark(node, "cluster, replication and timers");

    for (size_t i = 0; i < count; i++)
        if (input_is_of_client(node, &inputs[i])) take_input(node, &inputs[i]);
    services_run_phase(node, PHASE_CLIENTS);
    turns_mark_commands(node);
    if (node_keyspace_is_consistent(node)) services_run_phase(node, PHASE_KEYSPACE);
    propagate_all(node);
    while (engine_run_last(node->engine)) propagate_all(node);
    commit_turn(node);
    services_run_phase(node, PHASE_AFTER_CLIENTS);
    repl_perform(node);
    services_run_phase(node, PHASE_REPLIES);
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
    time_ms engine_ms = engine_deadline(node->engine);
    time_ms services_ms = services_deadline(node);
    return MIN(due_ms, MIN(engine_ms, services_ms));
}

const struct pauses *node_pauses(const struct node *node)
{
    return &node->pauses;
}

bool node_makes_snapshots(const struct node *node)
{
    return snapshot_jobs_are_moving(node) || syncs_are_busy(node);
}

bool node_is_busy(const struct node *node)
{
    return engine_is_busy(node->engine) || services_are_busy(node);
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
    if (connection_kind_is_relay(link->kind)) return; /* the relay has its own counters */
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

bool node_listens_as_sentinel(const struct node *node)
{
    return sentinel_of(node)->monitor.is_listening;
}

bool node_listens_as_proxy(const struct node *node)
{
    return proxy_is_open(node);
}

char node_role_letter(const struct node *node)
{
    return node_is_replica(node) ? 'S' : 'M';
}

bool node_is_ready(const struct node *node)
{
    return !node_is_starting(node);
}

bool node_needs_patience(const struct node *node)
{
    return node_is_starting(node) || node->is_stopping;
}
