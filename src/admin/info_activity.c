/* INFO's sections Clients, Persistence, Stats and Keyspace: what this process does. */
#include "admin/info.h"
#include "engine/acl/acl.h"
#include "keyspace/hidden.h"
#include "node/backup/last.h"
#include "node/clients/client_memory.h"
#include "node/clients/limits.h"
#include "node/core/data.h"
#include "node/core/defrag.h"
#include "node/core/state.h"
#include "node/load.h"
#include "node/migrate/migrate.h"
#include "node/proxy/proxy.h"
#include "node/relay/relay.h"
#include "node/repl/follow.h"
#include "node/restore/restore.h"
#include "node/snapshot/snapshots.h"
#include "node/stop.h"
#include "repl/primary.h"
#include "script/scripts.h"
#include <stdio.h>

/* clang-format off */

/* ---- Clients ------------------------------------------------------------------------------ */

static void count_follower(void *context, const struct follower_view *view)
{
    (void)view;
    ++*(int64_t *)context;
}

static void print_pause(const struct node *node, struct info_sink *sink)
{
    const struct engine *engine = node->engine;
    bool is_by_us = engine_stream_is_paused(engine);
    time_ms until_ms = is_by_us ? engine_stream_paused_until_ms(engine)
                                : wait_until_ms(engine, WAIT_CLIENT_PAUSE);
    bool is_paused = until_ms > node->clock.now_ms;
    bool is_shutdown = wait_is_set(engine, WAIT_SHUTDOWN);
    bool is_all = !is_by_us && wait_stops(engine, WAIT_CLIENT_PAUSE) == STOPS_ALL;
    const struct info_row rows[] = {
        { "paused_reason", TEXT(!is_paused                 ? "none"
                                : is_shutdown              ? "shutdown_in_progress"
                                : is_by_us                 ? "failover_in_progress"
                                                           : "client_pause") },
        { "paused_actions", TEXT(!is_paused ? "none" : is_all ? "all" : "write") },
        { "paused_timeout_milliseconds", INT(is_paused ? until_ms - node->clock.now_ms : 0) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_relay(const struct node *node, struct info_sink *sink)
{
    if (!config_hides_cluster(node->config)) return;
    struct relay_view relay = relay_look(node);
    const struct traffic *traffic = &node->traffic;
    const struct info_row rows[] = {
        { "eir_relay_clients", INT(relay.relayed_count),
          GAUGE("eir_relay_clients",
                "Clients that this node relays to the primary; they count in connected_clients "
                "there, not here") },
        { "eir_relay_waiting_clients", INT(relay.waiting_count),
          GAUGE("eir_relay_waiting_clients", "Clients that wait for a primary") },
        { "eir_relay_connections", INT(traffic->relay_connections),
          COUNTER("eir_relay_connections_total",
                  "Connections that the primary has taken from this node") },
        { "eir_relay_failures", INT(traffic->relay_failures),
          COUNTER("eir_relay_failures_total",
                  "Clients of this node's primary-port that got an error instead of a primary") },
        { "eir_relay_refusals", INT(traffic->relay_refusals),
          COUNTER("eir_relay_refusals_total",
                  "Attempts to relay to this node that it has refused; its log says why") },
        { "eir_relay_request_bytes", INT(traffic->relay_to_primary),
          COUNTER("eir_relay_request_bytes_total", "Bytes relayed to the primary") },
        { "eir_relay_reply_bytes", INT(traffic->relay_to_clients),
          COUNTER("eir_relay_reply_bytes_total", "Bytes relayed to clients") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_proxy(const struct node *node, struct info_sink *sink)
{
    if (!config_has_slots(node->config)) return;
    struct proxy_view proxy = proxy_look(node);
    const struct traffic *traffic = &node->traffic;
    const struct info_row rows[] = {
        { "eir_proxy_served_hops", INT(proxy.served_count),
          GAUGE("eir_proxy_served_hops",
                "Connections on which nodes forward requests of proxy-port or parts of a search to "
                "this one; they count in connected_clients") },
        { "eir_proxy_clients", INT(proxy.client_count),
          GAUGE("eir_proxy_clients", "Clients of this node's proxy-port") },
        { "eir_proxy_waiting_clients", INT(proxy.waiting_count),
          GAUGE("eir_proxy_waiting_clients", "Clients of proxy-port that wait for a primary") },
        { "eir_proxy_hops", INT(proxy.hop_count),
          GAUGE("eir_proxy_hops",
                "Connections that this node has opened for them; they count against maxclients") },
        { "eir_proxy_hops_opened", INT(traffic->proxy_hops_opened),
          COUNTER("eir_proxy_hops_opened_total", "Connections opened for clients of proxy-port") },
        { "eir_proxy_hop_failures", INT(traffic->proxy_hop_failures),
          COUNTER("eir_proxy_hop_failures_total", "Failed attempts to open such a connection") },
        { "eir_proxy_requests", INT(traffic->proxy_requests),
          COUNTER("eir_proxy_requests_total", "Requests of proxy-port that were forwarded") },
        { "eir_proxy_retries", INT(traffic->proxy_retries),
          COUNTER("eir_proxy_retries_total",
                  "Forwarded requests that a node has sent back without running them") },
        { "eir_proxy_timeouts", INT(traffic->proxy_timeouts),
          COUNTER("eir_proxy_timeouts_total",
                  "Requests that have failed, having found no primary in proxy-timeout") },
        { "eir_proxy_lost_clients", INT(traffic->proxy_clients_lost),
          COUNTER("eir_proxy_lost_clients_total",
                  "Clients closed because a primary was lost with their write or blocking pop") },
        { "eir_proxy_lost_subscribers", INT(traffic->proxy_feed_gaps),
          COUNTER("eir_proxy_lost_subscribers_total",
                  "Subscribers closed because they may have missed a message") },
    };
    info_add(sink, rows, node->config->standalone.proxy_port != 0 ? COUNT_OF(rows) : 1);
}

static void print_returned_reads(const struct read_counts *reads, struct info_sink *sink)
{
    struct info_row rows[READ_RETURN_COUNT - 1];
    for (enum read_return reason = RETURN_NONE + 1; reason < READ_RETURN_COUNT; reason++)
        rows[reason - 1] = (struct info_row){
            read_return_row(reason).name /* as "REASON" */, INT(reads->returned[reason]),
            .label = { "reason", read_return_row(reason).name },
            COUNTER("eir_replica_reads_returned_total",
                    "Reads that this replica has sent back, so that its primary runs them")
        };
    info_add_line(sink, "eir_replica_reads_returned", "", rows, COUNT_OF(rows));
}

static void print_replica_reads(const struct node *node, struct info_sink *sink)
{
    if (!config_has_slots(node->config)) return;
    const struct read_counts *reads = &node->traffic.replica_reads;
    const struct info_row rows[] = {
        { "eir_replica_reads_sent", INT(reads->sent),
          COUNTER("eir_replica_reads_sent_total",
                  "Reads of keys and parts of queries that this node has sent to replicas") },
        { "eir_replica_reads_repeated", INT(reads->repeated),
          COUNTER("eir_replica_reads_repeated_total",
                  "Those of them that it then had to send to the primary") },
        { "eir_replica_reads_served", INT(reads->keys_served),
          COUNTER("eir_replica_reads_served_total",
                  "Reads of keys that this replica has run for proxy-port") },
        { "eir_replica_queries_served", INT(reads->queries_served),
          COUNTER("eir_replica_queries_served_total",
                  "Parts of queries that this replica has answered") },
        { "eir_replica_read_confirmations", INT(reads->confirmations),
          COUNTER("eir_replica_read_confirmations_total",
                  "Times that this primary has confirmed to replicas that they are current") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    print_returned_reads(reads, sink);
}

void info_clients(struct node *node, struct info_sink *sink)
{
    const struct engine_counters *counters = engine_counters(node->engine);
    int64_t replicas = 0;
    primary_each(node->primary, node->clock.now_ms, count_follower, &replicas);
    struct client_peaks peaks = client_memory_peaks(node);
    struct engine_watches watches = engine_watches(node->engine);
    const struct info_row rows[] = {
        { "connected_clients", INT((int64_t)node->clients.count - replicas),
          GAUGE("connected_clients", "Connected clients, excluding replicas") },
        { "connected_priority_clients", INT(node->limits->priority_count),
          GAUGE("connected_priority_clients", "Connected clients from priority-subnets") },
        { "cluster_connections", INT(node->links.bus_count),
          GAUGE("cluster_connections", "Connections of the cluster bus") },
        { "maxclients", INT(node->config->maxclients),
          GAUGE("max_clients", "Maximum number of clients") },
        { "client_recent_max_input_buffer", INT(peaks.input),
          GAUGE("client_recent_max_input_buffer_bytes",
                "Largest recent client input buffer") },
        { "client_recent_max_output_buffer", INT(peaks.output),
          GAUGE("client_recent_max_output_buffer_bytes",
                "Largest recent client output buffer") },
        { "blocked_clients", INT(counters->clients_blocked),
          GAUGE("blocked_clients", "Clients blocked in a command such as BLPOP") },
        { "tracking_clients", INT(counters->clients_tracking),
          GAUGE("tracking_clients", "Clients with client-side caching") },
        { "pubsub_clients", INT(counters->clients_pubsub),
          GAUGE("pubsub_clients", "Clients with Pub/Sub subscriptions") },
        { "watching_clients", INT(watches.clients),
          GAUGE("watching_clients", "Clients that watch keys") },
        { "clients_in_timeout_table", INT(counters->clients_timed),
          GAUGE("clients_in_timeout_table", "Blocked clients with a timeout") },
        { "total_watched_keys", INT(watches.keys), GAUGE("total_watched_keys", "Watched keys") },
        { "total_blocking_keys", INT(counters->keys_awaited),
          GAUGE("total_blocking_keys", "Keys that clients are blocked on") },
        { "total_blocking_keys_on_nokey", INT(counters->keys_awaited_gone),
          GAUGE("total_blocking_keys_on_nokey", "Keys whose deletion unblocks a client") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    print_pause(node, sink);
    info_waits(node, sink);
    print_relay(node, sink);
    print_proxy(node, sink);
    print_replica_reads(node, sink);
}

/* ---- Persistence -------------------------------------------------------------------------- */

static void print_loading(const struct node *node, struct info_sink *sink)
{
    const struct load *load = node->load;
    struct load_progress progress = load_progress(node);
    const struct info_row rows[] = {
        { "loading_start_time", INT(load->started_wall_ms / 1000) },
        { "loading_total_bytes", INT(load->size),
          GAUGE("eir_loading_total_bytes", "Size of the snapshot that is being loaded") },
        { "loading_rdb_used_mem", INT(0), ABOUT("Always 0: this field of a snapshot is not read") },
        { "loading_loaded_bytes", INT(load->offset),
          GAUGE("eir_loading_loaded_bytes", "Bytes of the snapshot loaded so far") },
        { "loading_loaded_perc", REAL(progress.percent, 2) },
        { "loading_eta_seconds", INT(progress.left_s) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_snapshots(struct node *node, struct info_sink *sink)
{
    const struct snapshots *snapshots = node->snapshots;
    bool is_saving = snapshots_is_saving(node);
    time_ms running_ms = is_saving ? node->clock.now_ms - snapshots->file->started_ms : 0;
    time_ms last_ms = snapshots->last_duration_ms;
    const struct info_row rows[] = {
        { "rdb_changes_since_last_save",
          INT(keyspace_dirty(node->keyspace) - node->snapshots->dirty_saved),
          GAUGE("rdb_changes_since_last_save", "Changes since the last snapshot") },
        { "rdb_bgsave_in_progress", INT(is_saving || snapshots->wants_save),
          GAUGE("rdb_bgsave_in_progress", "Whether a snapshot is being saved") },
        { "rdb_last_save_time", INT(snapshots->last_save_wall_ms / 1000),
          GAUGE("rdb_last_save_timestamp_seconds", "Unix time of the last snapshot") },
        { "rdb_last_bgsave_status", STATE(!snapshots->last_failed, "ok", "err"),
          GAUGE("rdb_last_bgsave_status", "Whether the last snapshot succeeded") },
        { "rdb_last_bgsave_time_sec", INT(last_ms < 0 ? -1 : last_ms / 1000),
          GAUGE("rdb_last_bgsave_duration_sec", "Duration of the last snapshot; -1: none yet") },
        { "rdb_current_bgsave_time_sec", INT(is_saving ? running_ms / 1000 : -1),
          GAUGE("rdb_current_bgsave_duration_sec", "Age of the running snapshot; -1: none") },
        { "rdb_current_bgsave_type", TEXT(is_saving ? "forkless" : "none"),
          ABOUT("forkless while a snapshot is being saved, else none") },
        { "rdb_last_bgsave_type", TEXT(last_ms >= 0 ? "forkless" : "none"),
          ABOUT("forkless, or none before the first snapshot") },
        { "rdb_saves", INT(snapshots->saves), COUNTER("rdb_saves_total", "Snapshots saved") },
        { "rdb_last_cow_size", INT(snapshots->last_memory),
          GAUGE("rdb_last_cow_size_bytes", "Memory copied for the last snapshot") },
        { "rdb_last_load_keys_expired", INT(node->data->expired_keys),
          GAUGE("rdb_last_load_expired_keys", "Expired keys skipped by the last load") },
        { "rdb_last_load_keys_loaded", INT(node->data->loaded_keys),
          GAUGE("rdb_last_load_loaded_keys", "Keys loaded by the last load") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_snapshot_jobs(struct node *node, struct info_sink *sink)
{
    const struct snapshot_jobs *snapshot_jobs = &node->snapshots->snapshot_jobs;
    uint64_t keys_early = snapshot_jobs->keys_early + snapshot_jobs_look(node).progress.keys_early;
    const struct info_row rows[] = {
        { "eir_pictures_open", INT(snapshot_iterators_count(node->keyspace)),
          GAUGE("eir_pictures_open", "Snapshots and slot migrations that are still reading keys") },
        { "eir_last_backup_time", INT(backup_last_time_s(node)),
          GAUGE("eir_last_backup_timestamp_seconds",
                "Unix time of the cluster's last complete backup; 0: none is known") },
        { "eir_snapshots_begun", INT(snapshot_jobs->begun),
          COUNTER("eir_snapshots_begun_total",
                  "Background saves, AOF rewrites, full syncs and backups") },
        { "eir_snapshot_keys_early", INT(keys_early),
          COUNTER("eir_snapshot_keys_early_total",
                  "Keys that snapshots encoded early because of a write") },
        { "eir_snapshot_spilled_bytes", INT(snapshot_jobs->bytes_spilled),
          COUNTER("eir_snapshot_spilled_bytes_total", "Bytes buffered on disk for slow replicas") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_restore(struct node *node, struct info_sink *sink)
{
    const struct restore_mark *mark = &engine_permit(node->engine)->restore_mark;
    char text[RESTORE_MARK_TEXT_MAX];
    const struct info_row rows[] = {
        { "eir_restoring", INT(restore_mark_is_closed(mark)),
          GAUGE("eir_restoring", "Whether this node is closed for a restore") },
        { "eir_restore_mark", TEXT(restore_mark_print(mark, text)),
          ABOUT("For eir-cli: the stage of the last restore") },
        { "eir_restore_waits_for", TEXT(restore_waits_for(node)),
          ABOUT("For eir-cli: the copy that lacks that stage: aof, replica or none") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_persistence(struct node *node, struct info_sink *sink)
{
    /* What a child would have copied is, here, what is encoded and waits to be written. */
    struct snapshot_jobs_view view = snapshot_jobs_look(node);
    struct snapshot_iterator_progress keys = view.progress;
    double percent = keys.keys == 0 ? 0 : 100.0 * (double)keys.keys_done / (double)keys.keys;
    const struct info_row rows[] = {
        { "loading", INT(node_is_loading(node) || sink->shows_loading),
          GAUGE("loading_dump_file", "Whether a snapshot is being loaded") },
        { "async_loading", INT(node->follow->incoming != NULL && !node_is_offloaded(node)),
          GAUGE("async_loading", "Whether a full sync is loading while the old data is served") },
        { "current_cow_peak", INT(view.memory_peak) },
        { "current_cow_size", INT(view.memory) },
        { "current_cow_size_age", INT(0), ABOUT("Always 0, since Eir does not fork") },
        { "current_fork_perc", REAL(percent, 2) },
        { "current_save_keys_processed", INT(keys.keys_done) },
        { "current_save_keys_total", INT(keys.keys) },
    };
    info_add(sink, rows, COUNT_OF(rows));
    print_snapshots(node, sink);
    info_aof(node, sink);
    if (node_is_starting(node)) print_loading(node, sink);
    print_restore(node, sink);
    print_snapshot_jobs(node, sink);
}

/* ---- Stats -------------------------------------------------------------------------------- */

static double rate_kb(const struct node *node, enum turn_rate which)
{
    return (double)turns_rate(node, which) / 1024;
}

static void print_traffic(const struct node *node, struct info_sink *sink)
{
    const struct traffic *traffic = &node->traffic;
    const struct info_row rows[] = {
        { "total_connections_received", INT(traffic->connections_received),
          COUNTER("connections_received_total", "Connections accepted") },
        { "total_commands_processed", INT(engine_counters(node->engine)->commands),
          COUNTER("commands_processed_total", "Commands executed") },
        { "instantaneous_ops_per_sec", INT(turns_rate(node, RATE_COMMANDS)) },
        { "total_net_input_bytes", INT(traffic->net_in),
          COUNTER("net_input_bytes_total", "Bytes read from clients and replicas") },
        { "total_net_output_bytes", INT(traffic->net_out),
          COUNTER("net_output_bytes_total", "Bytes sent to clients and replicas") },
        { "total_net_repl_input_bytes", INT(traffic->net_repl_in),
          COUNTER("net_repl_input_bytes_total", "Bytes read from the primary") },
        { "total_net_repl_output_bytes", INT(traffic->net_repl_out),
          COUNTER("net_repl_output_bytes_total", "Bytes sent to replicas") },
        { "total_net_cluster_slot_import_bytes", INT(node->traffic.net_slots_in) },
        { "total_net_cluster_slot_export_bytes", INT(node->traffic.net_slots_out) },
        { "instantaneous_input_kbps", REAL(rate_kb(node, RATE_NET_IN), 2) },
        { "instantaneous_output_kbps", REAL(rate_kb(node, RATE_NET_OUT), 2) },
        { "instantaneous_input_repl_kbps", REAL(rate_kb(node, RATE_REPL_IN), 2) },
        { "instantaneous_output_repl_kbps", REAL(rate_kb(node, RATE_REPL_OUT), 2) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_syncs(const struct node *node, struct info_sink *sink)
{
    const struct primary_counts *syncs = primary_counts(node->primary);
    const struct info_row rows[] = {
        { "rejected_connections", INT(node->traffic.connections_rejected),
          COUNTER("rejected_connections_total", "Connections refused because of maxclients") },
        { "sync_full", INT(syncs->sync_full),
          GAUGE("replica_resyncs_full", "Full syncs of replicas") },
        { "sync_partial_ok", INT(syncs->sync_partial_ok),
          GAUGE("replica_partial_resync_accepted", "Partial syncs accepted") },
        { "sync_partial_err", INT(syncs->sync_partial_err),
          GAUGE("replica_partial_resync_denied", "Partial syncs denied") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_keys(const struct node *node, struct info_sink *sink)
{
    struct keyspace_stats stats;
    keyspace_stats_read(node->keyspace, &stats);
    const struct engine_counters *counters = engine_counters(node->engine);
    const struct info_row rows[] = {
        { "expired_keys", INT(stats.expired), COUNTER("expired_keys_total", "Keys that expired") },
        { "expired_fields", INT(stats.expired_fields),
          COUNTER("expired_subkeys_total", "Hash fields that expired") },
        { "expired_stale_perc", REAL(0, 2),
          GAUGE("expired_stale_percentage",
                "Always 0: expired keys are found by an index, not by sampling") },
        { "expired_keys_with_volatile_items_stale_perc", REAL(0, 2),
          ABOUT("Always 0: expired keys are found by an index, not by sampling") },
        { "expired_time_cap_reached_count", INT(counters->expire_cut),
          GAUGE("expired_time_cap_reached_total",
                "Active expiry cycles that hit their time limit") },
        { "expire_cycle_cpu_milliseconds", INT(counters->expire_ns / 1000000),
          COUNTER("expire_cycle_cpu_time_ms_total", "Time spent on active expiry") },
        { "evicted_keys", INT(stats.evicted),
          COUNTER("evicted_keys_total", "Keys evicted because of maxmemory") },
        { "evicted_clients", INT(node->client_memory->evicted),
          COUNTER("evicted_clients_total", "Clients closed because of maxmemory-clients") },
        { "evicted_scripts", INT(scripts_look(node->scripts).evicted),
          COUNTER("evicted_scripts_total", "Scripts dropped") },
        { "total_eviction_exceeded_time", INT(counters->over_memory_ms),
          COUNTER("eviction_exceeded_time_ms_total", "Milliseconds above maxmemory") },
        { "current_eviction_exceeded_time", INT(counters->over_memory_now_ms),
          GAUGE("current_eviction_exceeded_time_ms",
                "Milliseconds of the current period above maxmemory") },
        { "keyspace_hits", INT(stats.hits),
          COUNTER("keyspace_hits_total", "Key look-ups that found the key") },
        { "keyspace_misses", INT(stats.misses),
          COUNTER("keyspace_misses_total", "Key look-ups that missed") },
        { "pubsub_channels", INT(counters->channels),
          GAUGE("pubsub_channels", "Channels with subscribers") },
        { "pubsub_patterns", INT(counters->patterns),
          GAUGE("pubsub_patterns", "Patterns with subscribers") },
        { "pubsubshard_channels", INT(counters->shard_channels),
          GAUGE("pubsubshard_channels", "Shard channels with subscribers") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_upkeep(const struct node *node, struct info_sink *sink)
{
    const struct defrag *defrag = node->defrag;
    uint64_t current_ns = defrag->effort > 0 ? defrag->ns - defrag->started_ns : 0;
    const struct info_row rows[] = {
        { "latest_fork_usec", INT(0),
          GAUGE("latest_fork_seconds", "Always 0, since Eir does not fork"), MICROSECONDS },
        { "total_forks", INT(0), ABOUT("Always 0, since Eir does not fork") },
        { "migrate_cached_sockets", INT(key_migrations_link_count(&node->migrations->keys)),
          GAUGE("migrate_cached_sockets_total", "Connections cached by MIGRATE") },
        { "slave_expires_tracked_keys", INT(engine_counters(node->engine)->own_keys),
          GAUGE("slave_expires_tracked_keys", "Keys that a writable replica expires itself") },
        { "active_defrag_hits", INT(defrag->counts.moved),
          GAUGE("defrag_hits", "Objects that defragmentation moved") },
        { "active_defrag_misses", INT(defrag->counts.left),
          GAUGE("defrag_misses", "Objects that defragmentation left in place") },
        { "active_defrag_key_hits", INT(defrag->counts.keys_moved),
          GAUGE("defrag_key_hits", "Keys in which defragmentation moved an object") },
        { "active_defrag_key_misses", INT(defrag->counts.keys_left),
          GAUGE("defrag_key_misses", "Keys in which defragmentation moved nothing") },
        { "total_active_defrag_time", INT(defrag->ns / 1000000) },
        { "current_active_defrag_time", INT(current_ns / 1000000) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_replies(const struct node *node, struct info_sink *sink)
{
    const struct engine_counters *counters = engine_counters(node->engine);
    const struct info_row rows[] = {
        { "tracking_total_keys", INT(counters->keys_tracked),
          GAUGE("tracking_total_keys", "Keys tracked for client-side caching") },
        { "tracking_total_items", INT(counters->items_tracked),
          GAUGE("tracking_total_items", "Tracked pairs of a key and a client") },
        { "tracking_total_prefixes", INT(counters->prefixes_tracked),
          GAUGE("tracking_total_prefixes", "Prefixes tracked for broadcast invalidation") },
        { "unexpected_error_replies", INT(node->traffic.stream_errors),
          COUNTER("unexpected_error_replies", "Commands from the primary that failed") },
        { "eir_unsupported_writes_skipped", INT(node->traffic.unsupported_skipped),
          COUNTER("eir_unsupported_writes_skipped_total",
                  "Skipped writes of Redis to keys of unsupported types and to spelling "
                  "dictionaries; one for each key of a command") },
        { "total_error_replies", INT(counters->error_replies),
          COUNTER("total_error_replies", "Error replies") },
        { "dump_payload_sanitizations", INT(counters->payloads_checked),
          COUNTER("dump_payload_sanitizations", "Deep validations of DUMP payloads") },
        { "total_reads_processed", INT(node->traffic.reads),
          COUNTER("total_reads_processed", "Reads from sockets") },
        { "total_writes_processed", INT(node->traffic.writes),
          COUNTER("total_writes_processed", "Writes to sockets") },
        { "io_threaded_reads_processed", INT(info_io_stats(node)->reads),
          COUNTER("io_threaded_reads_processed", "Reads by I/O threads") },
        { "io_threaded_writes_processed", INT(info_io_stats(node)->writes),
          COUNTER("io_threaded_writes_processed", "Writes by I/O threads") },
        { "io_threaded_freed_objects", INT(0), ABOUT("Always 0: I/O threads do not do that") },
        { "io_threaded_accept_processed", INT(0), ABOUT("Always 0: I/O threads do not do that") },
        { "io_threaded_poll_processed", INT(0), ABOUT("Always 0: I/O threads do not do that") },
        { "io_threaded_total_prefetch_batches", INT(0),
          ABOUT("Always 0: I/O threads do not do that") },
        { "io_threaded_total_prefetch_entries", INT(0),
          ABOUT("Always 0: I/O threads do not do that") },
        { "client_query_buffer_limit_disconnections", INT(counters->queries_over_limit),
          COUNTER("client_query_buffer_limit_disconnections_total",
                  "Clients closed by client-query-buffer-limit") },
        { "client_output_buffer_limit_disconnections", INT(node->traffic.clients_over_output),
          COUNTER("client_output_buffer_limit_disconnections_total",
                  "Clients closed by client-output-buffer-limit") },
        { "reply_buffer_shrinks", INT(0),
          COUNTER("reply_buffer_shrinks_total",
                  "Always 0: replies are kept in blocks that are not resized") },
        { "reply_buffer_expands", INT(0),
          COUNTER("reply_buffer_expands_total",
                  "Always 0: replies are kept in blocks that are not resized") },
        { "eir_stalled_clients_closed", INT(node->traffic.clients_stalled),
          COUNTER("eir_stalled_clients_closed_total",
                  "Clients closed because they did not read their replies while memory was "
                  "short") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_denied(const struct node *node, struct info_sink *sink)
{
    const struct acl *acl = engine_acl(node->engine);
    const struct info_row rows[] = {
        { "acl_access_denied_auth", INT(acl->log.denied[ACL_DENIED_AUTH]),
          COUNTER("acl_access_denied_auth_total", "Failed authentications") },
        { "acl_access_denied_cmd", INT(acl->log.denied[ACL_DENIED_COMMAND]),
          COUNTER("acl_access_denied_cmd_total", "Commands denied by ACL") },
        { "acl_access_denied_key", INT(acl->log.denied[ACL_DENIED_KEY]),
          COUNTER("acl_access_denied_key_total", "Key accesses denied by ACL") },
        { "acl_access_denied_channel", INT(acl->log.denied[ACL_DENIED_CHANNEL]),
          COUNTER("acl_access_denied_channel_total", "Channel accesses denied by ACL") },
        { "acl_access_denied_tls_cert", INT(acl->log.denied[ACL_DENIED_CERTIFICATE]) },
        { "acl_access_denied_db", INT(acl->log.denied[ACL_DENIED_DATABASE]) },
        { "eir_acl_unsaved", INT(acl->unsaved != 0),
          GAUGE("eir_acl_unsaved",
                "1 while the users in force differ from those last loaded or saved") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_stats(struct node *node, struct info_sink *sink)
{
    print_traffic(node, sink);
    print_syncs(node, sink);
    print_keys(node, sink);
    print_upkeep(node, sink);
    print_replies(node, sink);
    info_turns(node, sink);
    info_long_script(node, sink);
    info_sentinel(node, sink);
    print_denied(node, sink);
}

/* ---- Keyspace ----------------------------------------------------------------------------- */

/* Dashboards want to see that a database is empty, but there may be millions of them. */
#define DATABASES_SHOWN_EMPTY 16

void info_keyspace(struct node *node, struct info_sink *sink)
{
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++) {
        struct keyspace_database_stats stats;
        keyspace_shown_stats_read(node->keyspace, db, node->clock.wall_ms, &stats);
        if (stats.keys == 0 && (sink->page == NULL || db >= DATABASES_SHOWN_EMPTY)) continue;
        char name[16];
        snprintf(name, sizeof(name), "db%u", db);
        const struct metric_label label = { "db", name };
        const struct info_row rows[] = {
            { "keys", INT(stats.keys), GAUGE("db_keys", "Keys in a database") },
            { "expires", INT(stats.volatile_keys),
              GAUGE("db_keys_expiring", "Keys with a TTL") },
            { "avg_ttl", INT(stats.ttl_average_ms),
              GAUGE("db_avg_ttl_seconds", "Average remaining TTL"),
              MILLISECONDS },
            { "keys_with_volatile_items", INT(stats.keys_with_items) },
        };
        info_label(sink, &label, 1);
        info_add_line(sink, name, "", rows, COUNT_OF(rows));
    }
    info_label(sink, NULL, 0);
}
/* clang-format on */
