/* Reports the state of a pair from either site. Only a shard's primary knows the state of its link,
 * so each is asked. */
#include "tools/cluster/standby_report.h"

#include "tools/cluster/json.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

static struct resp_value *ask_status(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("STANDBY"), BYTES("STATUS") };
    return server_try(server, COUNT_OF(argv), argv);
}

struct shard_link {
    const struct member *primary;
    const char *address;
    struct bytes state, obstacle;
    time_ms age_ms; /* negative: unknown */
};

static bool is_healthy(const struct shard_link *link)
{
    return bytes_is_word(link->state, "streaming") && link->obstacle.size == 0;
}

static void report_shard(struct console *console, const struct shard_link *link, struct json *json)
{
    bool is_streaming = is_healthy(link);
    struct buffer line = { 0 };
    slot_set_print(&link->primary->slots, &line);
    buffer_printf(&line, " at %s: %.*s, ", link->address, (int)link->state.size, link->state.data);
    if (link->age_ms >= 0)
        buffer_printf(&line, "age %.1f s", (double)link->age_ms / 1000);
    else
        buffer_append_text(&line, "age unknown");
    if (link->obstacle.size > 0) buffer_append_text(&line, "; ");
    buffer_append(&line, link->obstacle);
    console_print(console, is_streaming ? CONSOLE_PLAIN : CONSOLE_WARNING, "%sSlots %.*s\n",
                  is_streaming ? "" : "[WARNING] ", (int)line.size, line.data);
    buffer_fini(&line);

    json_open(json, NULL, '{');
    json_text(json, "primary", link->address);
    json_slots(json, "slots", &link->primary->slots);
    json_bytes(json, "state", link->state);
    if (link->age_ms >= 0)
        json_integer(json, "age_ms", link->age_ms);
    else
        json_null(json, "age_ms");
    json_bytes(json, "obstacle", link->obstacle);
    json_close(json, '}');
}

static void report_absent(struct view *view, struct json *json)
{
    for (size_t i = 0; i < view->absent.count; i++) {
        const struct member *member = &view->absent.items[i];
        if (member->slots.count == 0) continue;
        char address[ADDRESS_TEXT_MAX] = "an unknown address";
        if (member->is_reachable) reach_print_address(&view->route, member, address);
        struct shard_link link = { member, address, BYTES("unreachable"), .age_ms = -1 };
        report_shard(view->console, &link, json);
    }
}

/* Nodes without slots are asked too, because only the consensus leader has a contact error. */
static struct standby_summary report_reached(struct view *view, struct json *json,
                                             struct buffer *contact_error)
{
    struct standby_summary summary = { 0 };
    size_t streaming_slots = 0, aged_slots = 0;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        struct resp_value *status = ask_status(server);
        summary.has_silent_node |= status == NULL;
        if (contact_error->size == 0)
            buffer_append(contact_error, info_reply_find(status, "contact_error"));
        struct shard_link link = {
            .primary = &server->self,
            .address = server->address,
            .state = info_reply_find(status, "state"),
            .obstacle = info_reply_find(status, "obstacle"),
            .age_ms = info_reply_integer(status, "age_ms", -1),
        };
        if (link.state.size == 0)
            link.state = bytes_text(status == NULL ? "unreachable" : "unknown");
        bool lacks_memory = info_reply_unsigned(status, "lacks_memory") > 0;
        if (server->self.slots.count > 0) {
            report_shard(view->console, &link, json);
            if (is_healthy(&link)) streaming_slots += server->self.slots.count;
            summary.is_stopped |= bytes_is_word(link.state, "stopped");
            summary.lacks_memory |= lacks_memory;
            struct bytes why = info_reply_find(status, "no_writes");
            if (why.size > 0)
                snprintf(summary.no_writes, sizeof(summary.no_writes),
                         "%s would refuse writes: %.*s", server->address, (int)why.size, why.data);
            if (link.age_ms >= 0) aged_slots += server->self.slots.count;
            summary.age_ms = MAX(summary.age_ms, link.age_ms);
        } else if (lacks_memory && info_reply_equals(status, "role", "standby")) {
            summary.replicas_above_maxmemory++;
            console_print(view->console, CONSOLE_WARNING,
                          "[WARNING] Replica %s (%s) has more data than its maxmemory allows.\n",
                          server->self.id, server->address);
        }
        resp_value_destroy(status);
    }
    summary.is_streaming = streaming_slots == SLOT_COUNT;
    summary.has_unknown_age = aged_slots < SLOT_COUNT;
    return summary;
}

struct standby_summary standby_report(struct view *view, struct json *json)
{
    struct resp_value *status = ask_status(view->servers[0]);
    struct bytes role = info_reply_find(status, "role");
    if (role.size == 0 || bytes_is_word(role, "none")) {
        resp_value_destroy(status);
        return (struct standby_summary){ 0 };
    }
    struct bytes host = info_reply_find(status, "host");
    char peer[ADDRESS_TEXT_MAX];
    snprintf(peer, sizeof(peer), "%.*s:%u", (int)host.size, host.data,
             (uint16_t)info_reply_unsigned(status, "port"));
    console_print(view->console, CONSOLE_PLAIN, "Role: %.*s. The other site is %s.\n",
                  (int)role.size, role.data, peer);
    json_open(json, "standby", '{');
    json_bytes(json, "role", role);
    json_integer(json, "generation", info_reply_integer(status, "generation", 0));
    json_text(json, "peer", peer);
    resp_value_destroy(status);

    struct buffer error = { 0 };
    json_open(json, "shards", '[');
    struct standby_summary summary = report_reached(view, json, &error);
    report_absent(view, json);
    json_close(json, ']');
    json_integer(json, "replicas_above_maxmemory", summary.replicas_above_maxmemory);
    json_bytes(json, "contact_error", buffer_bytes(&error));
    json_close(json, '}');
    summary.lacks_contact = error.size > 0;
    if (summary.lacks_contact)
        console_print(view->console, CONSOLE_WARNING,
                      "[WARNING] No contact with the other site: %.*s\n", (int)error.size,
                      error.data);
    buffer_fini(&error);
    return summary;
}

void standby_explain_stop(struct console *console, const char *node, const char *standby,
                          const char *active)
{
    console_print(console, CONSOLE_WARNING,
                  "[WARNING] The active cluster has lost data, and the standby has stopped to keep "
                  "its copy. Choose the data to go on with:\n"
                  "  The standby's, without the writes since the loss (the tool first lists what "
                  "speaks against that):\n"
                  "    eir-cli --cluster standby promote %s\n"
                  "  The active cluster's (each stopped primary first saves removed-TIME.rdb):\n"
                  "    eir-cli --cluster standby follow %s %s --cluster-yes\n",
                  node, standby, active);
}

/* INFO is asked, because the ACL users for backups and restores may not run CLUSTER STANDBY. */
static struct resp_value *ask_info(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("replication") };
    return server_try(server, COUNT_OF(argv), argv);
}

void standby_warn_of_scaling(struct remote_node *server, struct console *console)
{
    struct resp_value *info = ask_info(server);
    struct bytes peer = info_reply_find(info, "eir_standby_peer");
    if (info_reply_equals(info, "eir_standby_role", "active"))
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] The standby at %.*s needs nodes for as many shards and their "
                      "replicas, or its copy ages. Run 'standby status' there afterwards.\n",
                      (int)peer.size, peer.data);
    resp_value_destroy(info);
}

void standby_warn_of_recovery(struct remote_node *server, struct console *console)
{
    struct resp_value *info = ask_info(server);
    struct bytes peer = info_reply_find(info, "eir_standby_peer");
    if (info_reply_equals(info, "eir_standby_role", "active") ||
        info_reply_equals(info, "eir_standby_role", "yielding"))
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] The standby at %.*s may have the writes that this would give up. "
                      "See 'standby status' there; 'standby promote' goes on with its copy.\n",
                      (int)peer.size, peer.data);
    resp_value_destroy(info);
}

bool standby_refuses(struct view *view)
{
    struct resp_value *info = ask_info(view->servers[0]);
    struct bytes role = info_reply_find(info, "eir_standby_role");
    struct bytes peer = info_reply_find(info, "eir_standby_peer");
    bool refuses = role.size > 0 && !bytes_is_word(role, "active");
    if (refuses)
        console_print(view->console, CONSOLE_BAD,
                      "[ERR] This cluster's role is %.*s. Run %s at the active cluster, %.*s.\n",
                      (int)role.size, role.data, view->options.cluster.subcommand, (int)peer.size,
                      peer.data);
    resp_value_destroy(info);
    return refuses;
}
