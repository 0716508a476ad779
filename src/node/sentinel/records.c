/* Sentinel's records and messages, field by field as Valkey's Sentinel writes them.
 *
 * Clients depend on more than the names: Predis takes ip and port by their position, and node-redis
 * avoids a primary with any flag but `master`. Fields that describe a Sentinel's own links have the
 * values of an idle one. */
#include "node/sentinel/records.h"

#include "base/ensure.h"
#include <inttypes.h>
#include <stdio.h>

#define ADDRESS_TEXT_SIZE (CLUSTER_TEXT_MAX + sizeof("[]:65535"))
#define REPLICA_PRIORITY  100

static const char *const role_names[] = { [ROLE_PRIMARY] = "master",
                                          [ROLE_REPLICA] = "slave",
                                          [ROLE_SENTINEL] = "sentinel" };

static unsigned port_of(const struct record_context *context, const struct sentinel_node *node,
                        enum sentinel_role role)
{
    return role == ROLE_SENTINEL ? node->sentinel_port : node->ports[context->reader->is_tls];
}

static void print_name(const struct record_context *context, const struct sentinel_node *node,
                       enum sentinel_role role, char name[ADDRESS_TEXT_SIZE])
{
    const char *host = sentinel_host(node, context->reader);
    if (role == ROLE_PRIMARY)
        snprintf(name, ADDRESS_TEXT_SIZE, "%s", context->name);
    else if (role == ROLE_SENTINEL)
        snprintf(name, ADDRESS_TEXT_SIZE, "%.*s", NODE_ID_SIZE, node->id.hex);
    else
        snprintf(name, ADDRESS_TEXT_SIZE, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host,
                 port_of(context, node, role));
}

static bool is_listed(const struct sentinel_node *node, enum sentinel_role role)
{
    ensure(role != ROLE_PRIMARY);
    return role == ROLE_REPLICA ? sentinel_lists_replica(node) : sentinel_lists_sentinel(node);
}

static unsigned count_listed(const struct sentinel_view *view, enum sentinel_role role)
{
    unsigned count = 0;
    for (size_t i = 0; i < view->count; i++) count += is_listed(&view->nodes[i], role);
    return count;
}

/* ---- records ----------------------------------------------------------------------------- */

struct record {
    struct resp_writer *writer;
    size_t count;
};

static void add_text(struct record *record, const char *field, const char *text)
{
    resp_bulk_text(record->writer, field);
    resp_bulk_text(record->writer, text);
    record->count++;
}

static void add_number(struct record *record, const char *field, int64_t number)
{
    resp_bulk_text(record->writer, field);
    resp_bulk_integer(record->writer, number);
    record->count++;
}

static void add_common(const struct record_context *context, const struct sentinel_node *node,
                       enum sentinel_role role, struct record *record)
{
    bool is_down = role == ROLE_REPLICA ? sentinel_replica_is_down(node) : node->is_down;
    char text[ADDRESS_TEXT_SIZE];
    print_name(context, node, role, text);
    add_text(record, "name", text);
    add_text(record, "ip", sentinel_host(node, context->reader));
    add_number(record, "port", port_of(context, node, role));
    snprintf(text, sizeof(text), "%.*s", NODE_ID_SIZE,
             role == ROLE_SENTINEL ? node->id.hex : node->run_id.hex);
    add_text(record, "runid", text);
    snprintf(text, sizeof(text), "%s%s%s", is_down ? "s_down," : "", role_names[role],
             node->is_connected ? "" : ",disconnected");
    add_text(record, "flags", text);
    add_number(record, "link-pending-commands", 0);
    add_number(record, "link-refcount", 1);
    add_number(record, "last-ping-sent", node->ping_age_ms);
    add_number(record, "last-ok-ping-reply", node->pong_age_ms);
    add_number(record, "last-ping-reply", node->pong_age_ms);
    if (is_down) add_number(record, "s-down-time", context->now_ms - node->unusable_since_ms);
    add_number(record, "down-after-milliseconds", context->monitor->view.down_after_ms);
    if (role == ROLE_SENTINEL) return;
    add_number(record, "info-refresh", node->pong_age_ms);
    add_text(record, "role-reported", role_names[role]);
    add_number(record, "role-reported-time", context->now_ms - node->role_since_ms);
}

static void add_of_primary(const struct sentinel_view *view, struct record *record)
{
    add_number(record, "config-epoch", (int64_t)view->epoch);
    add_number(record, "num-slaves", count_listed(view, ROLE_REPLICA));
    add_number(record, "num-other-sentinels", count_listed(view, ROLE_SENTINEL));
    add_number(record, "quorum", view->quorum);
    add_number(record, "failover-timeout", view->failover_timeout_ms);
    add_number(record, "parallel-syncs", 1);
}

/* "?" and 0 are what a Sentinel shows before a replica has told it of its primary. */
static void add_of_replica(const struct record_context *context, const struct sentinel_node *node,
                           struct record *record)
{
    const struct sentinel_node *primary = monitor_primary(context->monitor);
    bool is_linked = primary != NULL && !sentinel_replica_is_down(node);
    time_ms since_ms = primary == NULL ? context->monitor->doubt_since_ms : node->unusable_since_ms;
    add_number(record, "master-link-down-time", is_linked ? 0 : context->now_ms - since_ms);
    add_text(record, "master-link-status", is_linked ? "ok" : "err");
    add_text(record, "master-host", primary ? sentinel_host(primary, context->reader) : "?");
    add_number(record, "master-port", primary ? port_of(context, primary, ROLE_PRIMARY) : 0);
    add_number(record, "slave-priority", node->refuses_to_lead ? 0 : REPLICA_PRIORITY);
    add_number(record, "slave-repl-offset", (int64_t)node->offset);
    add_number(record, "replica-announced", 1);
}

static void add_of_sentinel(const struct sentinel_node *node, struct record *record)
{
    add_number(record, "last-hello-message", node->pong_age_ms);
    add_text(record, "voted-leader", "?");
    add_number(record, "voted-leader-epoch", 0);
}

static void write_record(const struct record_context *context, const struct sentinel_node *node,
                         enum sentinel_role role, struct resp_writer *writer)
{
    struct record record = { .writer = writer };
    struct output_mark mark = resp_begin(writer);
    add_common(context, node, role, &record);
    switch (role) {
    case ROLE_PRIMARY: add_of_primary(&context->monitor->view, &record); break;
    case ROLE_REPLICA: add_of_replica(context, node, &record); break;
    case ROLE_SENTINEL: add_of_sentinel(node, &record); break;
    }
    resp_end_map(writer, mark, record.count);
}

void records_write_primary(const struct record_context *context, struct resp_writer *writer)
{
    const struct sentinel_node *primary = monitor_primary(context->monitor);
    ensure(primary != NULL);
    write_record(context, primary, ROLE_PRIMARY, writer);
}

void records_write_all(const struct record_context *context, enum sentinel_role role,
                       struct resp_writer *writer)
{
    const struct sentinel_view *view = &context->monitor->view;
    resp_array(writer, count_listed(view, role));
    for (size_t i = 0; i < view->count; i++)
        if (is_listed(&view->nodes[i], role)) write_record(context, &view->nodes[i], role, writer);
}

void records_print_summary(const struct record_context *context, struct buffer *into)
{
    const struct monitor *monitor = context->monitor;
    const struct sentinel_node *primary = monitor_last_primary(monitor);
    if (primary == NULL) return;
    const char *status = monitor->is_in_doubt ? "sdown" : "ok";
    buffer_printf(into, "master0:name=%s,status=%s,address=%s:%u,slaves=%u,sentinels=%u\r\n",
                  context->name, monitor->has_told_odown ? "odown" : status,
                  sentinel_host(primary, context->reader), port_of(context, primary, ROLE_PRIMARY),
                  count_listed(&monitor->view, ROLE_REPLICA),
                  count_listed(&monitor->view, ROLE_SENTINEL) + 1);
}

/* ---- messages ---------------------------------------------------------------------------- */

const char *records_channel_name(enum sentinel_channel channel)
{
    static const char *const names[CHANNEL_COUNT] = {
        [CHANNEL_SDOWN] = "+sdown",          [CHANNEL_SDOWN_ENDS] = "-sdown",
        [CHANNEL_ODOWN] = "+odown",          [CHANNEL_ODOWN_ENDS] = "-odown",
        [CHANNEL_NEW_EPOCH] = "+new-epoch",  [CHANNEL_TRY_FAILOVER] = "+try-failover",
        [CHANNEL_SWITCH] = "+switch-master", [CHANNEL_REPLICA] = "+slave",
        [CHANNEL_SENTINEL] = "+sentinel",    [CHANNEL_REBOOT] = "+reboot",
    };
    ensure(channel < CHANNEL_COUNT);
    return names[channel];
}

static void print_address(const struct record_context *context, const struct sentinel_node *node,
                          enum sentinel_role role, struct buffer *into)
{
    buffer_printf(into, " %s %u", sentinel_host(node, context->reader),
                  port_of(context, node, role));
}

void records_print_event(const struct record_context *context, const struct sentinel_event *event,
                         struct buffer *into)
{
    const struct sentinel_view *view = &context->monitor->view;
    if (event->channel == CHANNEL_NEW_EPOCH) {
        buffer_printf(into, "%" PRIu64, view->epoch);
        return;
    }
    if (event->channel == CHANNEL_SWITCH) {
        buffer_append_text(into, context->name);
        print_address(context, event->subject, ROLE_PRIMARY, into);
        print_address(context, event->primary, ROLE_PRIMARY, into);
        return;
    }
    char name[ADDRESS_TEXT_SIZE];
    print_name(context, event->subject, event->role, name);
    buffer_printf(into, "%s %s", role_names[event->role], name);
    print_address(context, event->subject, event->role, into);
    if (event->role != ROLE_PRIMARY) {
        buffer_printf(into, " @ %s", context->name);
        print_address(context, event->primary, ROLE_PRIMARY, into);
    }
    /* Sentinel's +odown event ends with "#quorum AGREEING/NEEDED". Eir does not keep how many nodes
     * agreed on the failure, only that a quorum did, so print the quorum for both numbers. */
    if (event->channel == CHANNEL_ODOWN)
        buffer_printf(into, " #quorum %u/%u", view->quorum, view->quorum);
}
