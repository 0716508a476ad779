/* The cluster sections of INFO. The second one is also the reply of CLUSTER INFO. */
#include "admin/cluster_health.h"
#include "admin/info.h"
#include "cluster/view.h"
#include "keyspace/pinned.h"
#include "node/auth/admission.h"
#include "node/auth/secret.h"
#include "node/bus/bus.h"
#include "node/bus/health_watch.h"
#include "node/bus/metadata_file.h"
#include "node/bus/nodes_conf.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include <stdio.h>

/* clang-format off */
/* The link counts that an operator watches while a cluster switches to a secret or to TLS. */
static void print_link_kinds(const struct node *node, struct info_sink *sink)
{
    size_t plain = 0;
    for (uint32_t place = 0; place < node->links.count; place++) {
        const struct link *link = node->links.items[place];
        plain += node_link_is_open_bus(link) && !link->names.is_tls;
    }
    const struct info_row rows[] = {
        { "cluster_links_unproved", INT(secret_count_unproved(node)),
          GAUGE("eir_links_unproved",
                "Cluster bus links that have not proved the cluster secret") },
        { "eir_links_unauthenticated", INT(admission_count_unauthenticated(node)),
          GAUGE("eir_links_unauthenticated",
                "Cluster bus links without a proof of a present password, secret or certificate") },
        { "eir_links_plain", INT(plain), GAUGE("eir_links_plain",
                                               "Cluster bus links without TLS") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

/* Prints the fields about the lease. Both INFO and CLUSTER INFO show them, but a metric may appear
 * only once, so only one caller sets `has_metrics`. */
static void print_lease(const struct node *node, bool has_metrics, struct info_sink *sink)
{
    struct lease_view view;
    cluster_lease_view(node->cluster, &view);
    const struct info_row rows[] = {
        { "eir_silence_timeout_ms", INT(view.silence_ms),
          ABOUT("The heartbeat timeout in force, at most cluster-node-timeout; 0: none") },
        { "eir_heartbeat_wait_max_ms", INT(view.longest_wait_ms),
          GAUGE(has_metrics ? "eir_heartbeat_wait_max_seconds" : NULL,
                "Longest wait for the answer to a heartbeat since the start"), MILLISECONDS },
        { "eir_promises_needed", INT(view.needed), ABOUT("Lease grants that this primary needs") },
        { "eir_promises_by_heartbeat", INT(view.by_heartbeat),
          ABOUT("Grants that it has by heartbeats") },
        { "eir_promises_by_ping", INT(view.by_ping), ABOUT("Grants that it has by pings") },
        { "eir_promises_busy", INT(view.busy), ABOUT("Its grants that come from busy voters") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_pinned(const struct node *node, struct info_sink *sink)
{
    struct buffer text = { 0 };
    database_set_print(keyspace_pinned(node->keyspace), &text);
    buffer_append_byte(&text, '\0');
    const struct info_row row = {
        "eir_pinned_databases", TEXT(text.data),
        ABOUT("The pinned databases, such as 1-15; absent if there are none"),
    };
    if (text.size > 1) info_add(sink, &row, 1);
    buffer_fini(&text);
}

void info_cluster(struct node *node, struct info_sink *sink)
{
    const struct info_row row = {
        "cluster_enabled", INT(node->cluster != NULL && !sink->hides_cluster),
        GAUGE("cluster_enabled", "Whether cluster mode is enabled"),
    };
    info_add(sink, &row, 1);
    if (node->cluster == NULL) return;
    const struct info_row mode = {
        "eir_client_mode", TEXT("standalone"),
        ABOUT("standalone in standalone client mode, and otherwise absent"),
    };
    if (config_hides_cluster(node->config)) info_add(sink, &mode, 1);
    print_pinned(node, sink);
    print_link_kinds(node, sink);
    print_lease(node, false, sink);
}

/* ---- messages ----------------------------------------------------------------------------- */

#define MESSAGE(word)                                                                              \
    { "cluster_stats_messages_" word "_sent", "cluster_stats_messages_" word "_received" }

struct message_names {
    const char *sent;
    const char *received;
};

static const struct message_names message_fields[MESSAGE_TYPE_COUNT] = {
    [MESSAGE_PING] = MESSAGE("ping"),
    [MESSAGE_PONG] = MESSAGE("pong"),
    [MESSAGE_MEET] = MESSAGE("meet"),
    [MESSAGE_FAIL] = MESSAGE("fail"),
    [MESSAGE_PUBLISH] = MESSAGE("publish"),
    [MESSAGE_AUTH_REQUEST] = MESSAGE("auth-req"),
    [MESSAGE_AUTH_ACK] = MESSAGE("auth-ack"),
    [MESSAGE_UPDATE] = MESSAGE("update"),
    [MESSAGE_MFSTART] = MESSAGE("mfstart"),
    [MESSAGE_MODULE] = MESSAGE("module"),
    [MESSAGE_EIR] = MESSAGE("eir"),
    [MESSAGE_PUBLISHSHARD] = MESSAGE("publishshard"),
    [MESSAGE_RENEWAL] = MESSAGE("pledge"),
    [MESSAGE_HEARTBEAT] = MESSAGE("heartbeat"),
    [MESSAGE_GROUP] = MESSAGE("consensus"),
    [MESSAGE_AUTH_NACK] = MESSAGE("auth-nack"),
};

/* The metrics of bus messages have the names of the INFO fields with underscores, since a metric's
 * name cannot contain dashes. */
static const struct message_names message_metrics[MESSAGE_TYPE_COUNT] = {
    [MESSAGE_PING] = MESSAGE("ping"),
    [MESSAGE_PONG] = MESSAGE("pong"),
    [MESSAGE_MEET] = MESSAGE("meet"),
    [MESSAGE_FAIL] = MESSAGE("fail"),
    [MESSAGE_PUBLISH] = MESSAGE("publish"),
    [MESSAGE_AUTH_REQUEST] = MESSAGE("auth_req"),
    [MESSAGE_AUTH_ACK] = MESSAGE("auth_ack"),
    [MESSAGE_UPDATE] = MESSAGE("update"),
    [MESSAGE_MFSTART] = MESSAGE("mfstart"),
    [MESSAGE_MODULE] = MESSAGE("module"),
    [MESSAGE_EIR] = MESSAGE("eir"),
    [MESSAGE_PUBLISHSHARD] = MESSAGE("publishshard"),
    [MESSAGE_RENEWAL] = MESSAGE("pledge"),
    [MESSAGE_HEARTBEAT] = MESSAGE("heartbeat"),
    [MESSAGE_GROUP] = MESSAGE("consensus"),
    [MESSAGE_AUTH_NACK] = MESSAGE("auth_nack"),
};

static void print_messages(const uint64_t *counts, bool is_sent, struct info_sink *sink)
{
    int64_t all = 0;
    for (int type = 0; type < MESSAGE_TYPE_COUNT; type++) {
        all += (int64_t)counts[type];
        const struct message_names *field = &message_fields[type];
        const struct message_names *metric = &message_metrics[type];
        const struct info_row row = {
            is_sent ? field->sent : field->received, INT(counts[type]),
            GAUGE(is_sent ? metric->sent : metric->received
                  /* as "cluster_stats_messages_TYPE_sent",
                        "cluster_stats_messages_TYPE_received" */,
                  "Cluster bus messages of this type"),
        };
        if (counts[type] > 0) info_add(sink, &row, 1);
    }
    const struct info_row sent = {
        "cluster_stats_messages_sent", INT(all),
        COUNTER("cluster_messages_sent_total", "Messages sent on the cluster bus"),
    };
    const struct info_row received = {
        "cluster_stats_messages_received", INT(all),
        COUNTER("cluster_messages_received_total", "Messages read from the cluster bus"),
    };
    info_add(sink, is_sent ? &sent : &received, 1);
}

static void print_traffic(const struct node *node, struct info_sink *sink)
{
    struct cluster_counters counters;
    cluster_counters(node->cluster, &counters);
    print_messages(counters.sent, true, sink);
    print_messages(counters.received, false, sink);
    const struct info_row rows[] = {
        { "cluster_stats_bytes_sent", INT(node->bus->bytes_out),
          GAUGE("cluster_stats_bytes_sent", "Bytes sent on the cluster bus") },
        { "cluster_stats_bytes_received", INT(node->bus->bytes_in),
          GAUGE("cluster_stats_bytes_received", "Bytes read from the cluster bus") },
        { "cluster_stats_pubsub_bytes_sent", INT(node->bus->pubsub_bytes_out),
          GAUGE("cluster_stats_pubsub_bytes_sent", "Pub/Sub bytes sent on the cluster bus") },
        { "cluster_stats_pubsub_bytes_received", INT(node->bus->pubsub_bytes_in),
          GAUGE("cluster_stats_pubsub_bytes_received", "Pub/Sub bytes read from the cluster bus") },
        { "cluster_stats_module_bytes_sent", INT(0),
          GAUGE("cluster_stats_module_bytes_sent", "Always 0: there are no modules") },
        { "cluster_stats_module_bytes_received", INT(0),
          GAUGE("cluster_stats_module_bytes_received", "Always 0: there are no modules") },
        { "total_cluster_links_buffer_limit_exceeded", INT(node->traffic.bus_links_over_output),
          GAUGE("total_cluster_links_buffer_limit_exceeded",
                "Cluster bus links closed by cluster-link-sendbuf-limit") },
        { "total_cluster_links_established_inbound", INT(node->traffic.bus_links_accepted),
          COUNTER("cluster_links_established_inbound_total", "Cluster bus links accepted") },
        { "total_cluster_links_established_outbound", INT(node->traffic.bus_links_connected),
          COUNTER("cluster_links_established_outbound_total", "Cluster bus links opened") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

/* ---- state -------------------------------------------------------------------------------- */

static void print_takeovers(const struct node *node, struct info_sink *sink)
{
    static const char *const reasons[TAKEOVER_REASON_COUNT] = {
        [TAKEOVER_CRASH] = "crash",
        [TAKEOVER_SILENCE] = "silence",
        [TAKEOVER_STOP] = "stop",
        [TAKEOVER_ORDER] = "order",
        [TAKEOVER_LOST_DATA] = "lost_data",
    };
    struct cluster_counters counters;
    cluster_counters(node->cluster, &counters);
    struct info_row rows[TAKEOVER_REASON_COUNT];
    for (int i = 0; i < TAKEOVER_REASON_COUNT; i++)
        rows[i] = (struct info_row){
            reasons[i] /* as "REASON" */, INT(counters.takeovers[i]),
            .label = { "reason", reasons[i] },
            COUNTER("eir_failovers_total",
                    "Failovers that promoted this node, by reason: crash, silence (a timeout), "
                    "stop (a shutdown), order (CLUSTER FAILOVER), lost_data (its primary restarted "
                    "with less data)"),
        };
    info_add_line(sink, "eir_failovers", "", rows, COUNT_OF(rows));
}

/* Eir's fields follow Valkey's. Tools that parse the text skip fields that they do not know. */
static void print_eir_fields(const struct node *node, const struct cluster_status *status,
                       struct info_sink *sink)
{
    static const char *const guarantee_names[] = {
        [GUARANTEE_LEASE] = "lease",
        [GUARANTEE_CLASSIC] = "classic",
        [GUARANTEE_NONE] = "none",
    };
    /* Leases normally guarantee that a primary stops writing before it is replaced. In classic mode
     * with five or more voters they do not: a voter that has itself been replaced, and does not
     * know it, can keep renewing the primary's lease. So report the weaker write guarantee
     * "classic" in that case. */
    bool has_gap = status->guarantee == GUARANTEE_LEASE && status->has_classic_voters &&
                   status->size >= 5;
    const char *guarantee = guarantee_names[has_gap ? GUARANTEE_CLASSIC : status->guarantee];
    const char *why_not = permit_why_not_serving(node);
    bool has_lease = status->is_primary && status->lease_until_ms != TIME_NEVER;
    time_ms left_ms = has_lease ? MAX(status->lease_until_ms - node->clock.now_ms, 0) : 0;
    if (status->is_primary && !has_lease) left_ms = -1;
    char id[17];
    snprintf(id, sizeof(id), "%016llx", (unsigned long long)status->cluster_id);
    const struct info_row rows[] = {
        { "eir_cluster_id", TEXT(id), ABOUT("The id of a cluster that formed from seeds") },
        { "eir_write_guarantee", TEXT(guarantee), .integer = 1,
          GAUGE("eir_write_guarantee",
                "What keeps a replaced primary from writing. lease: it stops before its successor "
                "starts, as always in consensus mode. Otherwise classic: it may go on, with five "
                "or more shards or too few voters that grant leases; none: there are fewer than "
                "three shards"),
          .label = { "guarantee", guarantee } },
        { "eir_lease_left_ms", INT(left_ms),
          GAUGE(has_lease ? "eir_lease_left_seconds" : NULL,
                "How long this primary may write without hearing from the voters; -1, and no "
                "metric, if it needs no lease"), MILLISECONDS },
        { "eir_lease_lapses", INT(node->lease.lapses),
          COUNTER("eir_lease_lapses_total",
                  "Times that this primary lost its lease. A long command or a pause of the "
                  "process causes a short lapse, which only delays requests") },
        { "eir_serves", INT(why_not == NULL),
          GAUGE("eir_serves",
                "0 while this node answers CLUSTERDOWN for a reason of its own, such as a lease "
                "that has lapsed for longer than requests wait for it") },
        { "eir_not_serving_because", TEXT(why_not == NULL ? "" : why_not),
          ABOUT("The reason for eir_serves:0") },
        { "eir_cluster_save_status",
          STATE(!nodes_conf_error(node) && !metadata_file_error(node), "ok", "err"),
          GAUGE("eir_cluster_save_status",
                "ok (1), or err (0) while this node cannot save nodes.conf or its metadata file") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_cluster_info(struct node *node, struct info_sink *sink)
{
    if (node->cluster == NULL) return;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    struct cluster_failures failures = cluster_count_failures(node->cluster);
    struct health health;
    health_watch_judge(node, &health);
    const struct info_row rows[] = {
        { "cluster_state", STATE(health.is_ok, "ok", "fail"),
          GAUGE("cluster_state", "Whether the cluster state is ok on this node") },
        { "cluster_slots_assigned", INT(status.slots_assigned),
          GAUGE("cluster_slots_assigned", "Slots with an owner") },
        { "cluster_slots_ok", INT(health.slots_assigned - health.slots_pfail - health.slots_fail),
          GAUGE("cluster_slots_ok", "Slots with an owner that count as neither PFAIL nor FAIL") },
        { "cluster_slots_pfail", INT(health.slots_pfail),
          GAUGE("cluster_slots_pfail", "Slots whose owner is suspected (PFAIL)") },
        { "cluster_slots_fail", INT(health.slots_fail),
          GAUGE("cluster_slots_fail", "Slots whose owner is marked FAIL, or keeps refusing them") },
        { "cluster_nodes_pfail", INT(failures.nodes_pfail),
          GAUGE("cluster_nodes_pfail", "Nodes that are suspected (PFAIL)") },
        { "cluster_nodes_fail", INT(failures.nodes_fail),
          GAUGE("cluster_nodes_fail", "Nodes marked FAIL") },
        { "cluster_voting_nodes_pfail", INT(failures.voters_pfail),
          GAUGE("cluster_voting_nodes_pfail", "Voters that are suspected (PFAIL)") },
        { "cluster_voting_nodes_fail", INT(failures.voters_fail),
          GAUGE("cluster_voting_nodes_fail", "Voters that are marked FAIL") },
        { "cluster_known_nodes", INT(cluster_peer_count(node->cluster)),
          GAUGE("cluster_known_nodes", "Known nodes") },
        { "cluster_size", INT(status.size), GAUGE("cluster_size", "Primaries with slots") },
        { "cluster_current_epoch", INT(status.current_epoch),
          GAUGE("cluster_current_epoch", "Highest epoch known to this node") },
        { "cluster_my_epoch", INT(status.config_epoch),
          GAUGE("cluster_my_epoch", "Config epoch of this node, or of its primary") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    print_traffic(node, sink);
    print_eir_fields(node, &status, sink);
    info_health(&health, sink);
    health_fini(&health);
    info_consensus(node, sink);
    info_shape(node, sink);
    print_lease(node, true, sink);
    print_takeovers(node, sink);
    info_slot_migrations(node, sink);
}
/* clang-format on */
