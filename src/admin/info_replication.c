/* INFO's section Replication: whom this node follows, and whom it feeds. */
#include "admin/info.h"
#include "base/number.h"
#include "node/core/state.h"
#include "node/repl/failover.h"
#include "node/repl/follow.h"
#include "node/repl/lag.h"
#include "node/standby/standby.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include <stdio.h>

/* clang-format off */
static void print_sync(const struct node *node, const struct replica_view *view,
                       struct info_sink *sink)
{
    int64_t total = view->transfer_size ? (int64_t)view->transfer_size : 0;
    int64_t read = (int64_t)view->transfer_read;
    const struct info_row rows[] = {
        { "master_sync_total_bytes", INT(total),
          GAUGE("master_sync_total_bytes", "Size of the snapshot that the primary sends") },
        { "master_sync_read_bytes", INT(read),
          GAUGE("master_sync_read_bytes", "Bytes of the snapshot received so far") },
        { "master_sync_left_bytes", INT(total - read) },
        { "master_sync_perc", REAL(total ? (double)read * 100.0 / (double)total : 0.0, 2) },
        { "master_sync_last_io_seconds_ago",
          INT((node->clock.now_ms - view->transfer_last_ms) / 1000) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_link(const struct node *node, const struct replica_view *view,
                       struct info_sink *sink)
{
    const struct lineage *lineage = backlog_lineage(node->backlog);
    bool is_up = view->state == REPLICA_CONNECTED;
    const struct info_row rows[] = {
        { "master_host", TEXT(view->host) },
        { "master_port", INT(view->port) },
        { "master_link_status", STATE(is_up, "up", "down"),
          GAUGE("master_link_up", "Whether the link to the primary is up") },
        { "master_last_io_seconds_ago",
          INT(is_up ? (node->clock.now_ms - view->last_io_ms) / 1000 : -1),
          GAUGE("master_last_io_seconds_ago", "Seconds since the last data from the primary") },
        { "master_sync_in_progress", INT(view->state == REPLICA_TRANSFER),
          GAUGE("master_sync_in_progress", "Whether a full sync is being received") },
        { "slave_read_repl_offset", INT(view->offset_received) },
        { "slave_repl_offset", INT(lineage->offset),
          GAUGE("slave_repl_offset", "Replication offset of this replica") },
        { "replicas_repl_buffer_size", INT(0),
          ABOUT("Always 0: there is no dual-channel replication") },
        { "replicas_repl_buffer_peak", INT(0),
          ABOUT("Always 0: there is no dual-channel replication") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_following(const struct node *node, const struct replica_view *view,
                            struct info_sink *sink)
{
    const struct config *config = node->config;
    char port[NUMBER_TEXT_MAX];
    port[number_print(view->port, port)] = '\0';
    const struct metric_label labels[] = {
        { "master_host", view->host },
        { "master_port", port },
        { "read_only", config->replica_read_only ? "1" : "0" },
    };
    info_label(sink, labels, 2);
    print_link(node, view, sink);
    if (view->state == REPLICA_TRANSFER) print_sync(node, view, sink);
    time_ms down_ms = view->link_down_ms ? node->clock.now_ms - view->link_down_ms : -1000;
    const struct info_row down = {
        "master_link_down_since_seconds", INT(down_ms / 1000),
        GAUGE("master_link_down_since_seconds", "Seconds since the link went down; -1: never up"),
    };
    if (view->state != REPLICA_CONNECTED) info_add(sink, &down, 1);

    info_label(sink, labels, 3);
    const struct info_row itself = { NULL, INT(1), GAUGE("slave_info", "1 on a replica") };
    info_add(sink, &itself, 1);
    info_label(sink, NULL, 0);
    /* The source's Sentinels may know any node of this cluster, as a former primary. */
    const struct follow *follow = node->follow;
    const struct info_row rows[] = {
        { "slave_priority", INT(follow->source.port != 0 ? 0 : config->replica_priority),
          GAUGE("slave_priority", "Priority for Sentinel; lower is preferred") },
        { "slave_read_only",
          INT(engine_permit(node->engine)->is_replica_read_only || follow->is_from_source) },
        { "replica_announced", INT(config->replica_announced) },
        { "last_successful_sync_duration_ms", INT(follow->last_sync_ms ? follow->last_sync_ms : -1),
          ABOUT("On a replica: how long its last full sync took to arrive and load; -1: none") },
        { "eir_sync_error", TEXT(follow->keeps_own_data ? SOURCE_OWN_DATA : view->error),
          ABOUT("On a replica: why its last sync failed") },
        { "eir_replica_diverged", INT(backlog_has_diverged(node->backlog)),
          GAUGE("eir_replica_diverged",
                "1 while this replica lacks a write that it could not apply") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

struct replica_printer {
    struct info_sink *sink;
    size_t count;
    bool prints;
};

static void print_replica(void *context, const struct follower_view *view)
{
    struct replica_printer *printer = context;
    size_t number = printer->count++;
    if (!printer->prints) return;
    char port[NUMBER_TEXT_MAX], name[NUMBER_TEXT_MAX];
    port[number_print(view->port, port)] = '\0';
    name[number_print((int64_t)number, name)] = '\0';
    const char *state = follower_state_text(view->state);
    const struct info_row rows[] = {
        { "ip", TEXT(view->ip) },
        { "port", TEXT(port) },
        { "state", TEXT(state) },
        { "offset", INT(view->offset),
          GAUGE("connected_slave_offset_bytes", "Offset that a replica has acknowledged") },
        { "lag", INT(MAX(view->lag_ms, 0) / 1000),
          GAUGE("connected_slave_lag_seconds", "Seconds since a replica's last acknowledgement") },
        { "type", TEXT("replica") },
    };
    const struct metric_label labels[] = {
        { "slave_ip", view->ip }, { "slave_port", port }, { "slave_state", state },
    };
    info_label(printer->sink, labels, COUNT_OF(labels));
    info_add_line(printer->sink, "slave", name, rows, COUNT_OF(rows));
}

static void print_replicas(struct node *node, struct info_sink *sink)
{
    /* Clients read from the replicas that INFO names. Those of this node speak the cluster
     * protocol, and may hold other keys than those of the proxy's client. */
    bool is_shown = !sink->is_for_proxy;
    struct replica_printer printer = { .sink = sink };
    if (is_shown) primary_each(node->primary, node->clock.now_ms, print_replica, &printer);
    const struct info_row count = {
        "connected_slaves", INT(printer.count),
        GAUGE("connected_slaves", "Replicas that are connected"),
    };
    info_add(sink, &count, 1);
    const struct info_row good = {
        "min_slaves_good_slaves", INT(primary_count_good(node->primary, node->clock.now_ms)),
        GAUGE("min_slaves_good_slaves", "Replicas that count for min-replicas-to-write"),
    };
    if (node->config->min_replicas_to_write > 0 && node->config->min_replicas_max_lag_s > 0)
        info_add(sink, &good, 1);
    if (!is_shown) return;
    printer = (struct replica_printer){ .sink = sink, .prints = true };
    primary_each(node->primary, node->clock.now_ms, print_replica, &printer);
    info_label(sink, NULL, 0);
}

static void print_stream(struct node *node, struct info_sink *sink)
{
    struct replication_lag_view lag;
    replication_lag_look(node, &lag);
    const struct backlog *backlog = node->backlog;
    const struct lineage *lineage = backlog_lineage(backlog);
    bool is_started = backlog_is_started(backlog);
    char id[41], former_id[41];
    snprintf(id, sizeof(id), "%.40s", lineage->id);
    snprintf(former_id, sizeof(former_id), "%.40s", lineage->former_id);
    const struct info_row rows[] = {
        { "replicas_waiting_psync", INT(0),
          ABOUT("Always 0: there is no dual-channel replication") },
        { "master_failover_state", TEXT(failover_state_text(node)) },
        { "master_replid", TEXT(id) },
        { "master_replid2", TEXT(former_id) },
        { "master_repl_offset", INT(lineage->offset),
          GAUGE("master_repl_offset", "Current replication offset") },
        { "second_repl_offset", INT(lineage->former_end),
          GAUGE("second_repl_offset", "Offset up to which the previous replication id is valid") },
        { "repl_backlog_active", INT(is_started),
          GAUGE("repl_backlog_is_active", "Whether there is a backlog") },
        { "repl_backlog_size", INT(backlog_size_max(backlog)),
          GAUGE("replication_backlog_bytes", "Configured size of the backlog") },
        { "repl_backlog_first_byte_offset", INT(is_started ? backlog_first_offset(backlog) : 0),
          GAUGE("repl_backlog_first_byte_offset", "Offset at which the backlog begins") },
        { "repl_backlog_histlen", INT(backlog_held(backlog)),
          GAUGE("repl_backlog_history_bytes", "Bytes in the backlog") },
        { "eir_unreplicated_bytes", INT(lag.bytes),
          GAUGE("eir_unreplicated_bytes", "Bytes that no replica has acknowledged") },
        { "eir_unreplicated_ms", INT(lag.age_ms), MILLISECONDS,
          GAUGE("eir_unreplicated_seconds",
                "Age of the oldest write that no replica has acknowledged. Replicas report once a "
                "second, so up to a second is normal") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_standby(const struct node *node, struct info_sink *sink)
{
    struct standby_view view;
    standby_look(node, &view);
    if (!view.is_paired) return;
    struct buffer peer = { 0 };
    buffer_printf(&peer, strchr(view.host, ':') ? "[%s]:%u" : "%s:%u", view.host, view.port);
    buffer_append_byte(&peer, 0);
    const struct info_row rows[] = {
        { "eir_standby_role", TEXT(view.role), INT(1), .label = { "role", view.role },
          GAUGE("eir_standby_role", "In a pair: the role, active, yielding or standby") },
        { "eir_standby_generation", INT(view.generation),
          ABOUT("In a pair: a number that grows with each switch or promotion") },
        { "eir_standby_peer", TEXT(peer.data), ABOUT("In a pair: the address of the other site") },
        { "eir_standby_state", TEXT(standby_state_text(view.state)),
          ABOUT("In a pair: this shard's link to the other site: down, reshaping, syncing, "
                "streaming or stopped; none unless the node is a primary with slots") },
        { "eir_standby_age_ms", INT(view.age_ms),
          ABOUT("In a pair: the age of the standby's copy of this primary's shard; -1: unknown") },
        { "eir_standby_obstacle", TEXT(view.obstacle),
          ABOUT("In a pair: why this primary's shard is not streaming, or cannot take over") },
        { "eir_standby_contact_error", TEXT(view.contact_error), INT(view.contact_error[0] != 0),
          GAUGE("eir_standby_contact_error",
                "In a pair: set on the leader while it cannot fetch the other site's role") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    buffer_fini(&peer);
    /* Only primaries have these metrics, so that an alert need not know the nodes' roles. */
    const struct info_row shard[] = {
        { NULL, INT(view.state == STANDBY_STREAMING),
          GAUGE("eir_standby_streaming",
                "On a primary in a pair: whether its shard's writes stream to the standby") },
        { NULL, INT(view.state == STANDBY_STOPPED),
          GAUGE("eir_standby_stopped",
                "On a primary in a pair: whether the standby keeps writes that the active shard "
                "has lost, and waits for an operator") },
        { NULL, INT(view.age_ms == STANDBY_AGE_UNKNOWN ? -1000 : view.age_ms), MILLISECONDS,
          GAUGE("eir_standby_age_seconds",
                "On a primary in a pair: the age of its shard at the standby; -1: unknown") },
    };
    if (view.state != STANDBY_NO_LINK) info_add(sink, shard, COUNT_OF(shard));
}

void info_replication(struct node *node, struct info_sink *sink)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    bool is_replica = view.state != REPLICA_IDLE && !sink->is_for_proxy;
    const struct info_row rows[] = {
        { "role", TEXT(is_replica || sink->hides_primary ? "slave" : "master") },
        { "master_link_status", TEXT("down") },
    };
    info_add(sink, rows, !is_replica && sink->hides_primary ? 2 : 1);
    if (is_replica) print_following(node, &view, sink);
    print_replicas(node, sink);
    print_stream(node, sink);
    print_standby(node, sink);
    const struct source *source = &node->follow->source;
    char address[sizeof(source->host) + 8];
    snprintf(address, sizeof(address), "%s:%u", source->host, source->port);
    const struct info_row row = {
        "eir_source", TEXT(address),
        ABOUT("The address of the cluster's source, while it has one"),
    };
    if (source->port != 0) info_add(sink, &row, 1);
}
/* clang-format on */
