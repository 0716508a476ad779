/* A status as JSON; docs/reference/status-page.md lists the fields. What is unknown is null, never
 * zero. */
#include "admin/status/internal.h"

#include "base/json.h"

static void print_id(struct json *json, const char *name, const struct node_id *id)
{
    char text[NODE_ID_SIZE + 1] = "";
    memcpy(text, id->hex, NODE_ID_SIZE);
    if (node_id_is_none(id))
        json_null(json, name);
    else
        json_text(json, name, text);
}

static void print_optional(struct json *json, const char *name, const char *text)
{
    if (text[0] == 0)
        json_null(json, name);
    else
        json_text(json, name, text);
}

/* Prints the text in the buffer as a JSON field, and empties the buffer. */
static void print_buffer(struct json *json, const char *name, struct buffer *text)
{
    buffer_append_byte(text, 0);
    json_text(json, name, text->data);
    buffer_fini(text);
}

static void print_time(struct json *json, const char *name, time_ms wall_ms)
{
    if (wall_ms == 0)
        json_null(json, name);
    else
        json_integer(json, name, wall_ms);
}

static void print_verdict(struct json *json, const struct status *status)
{
    const struct status_verdict *verdict = &status->cluster->verdict;
    json_open(json, "health", '{');
    json_text(json, "state", health_state_name(verdict->state));
    json_text(json, "summary", status_text_at(status, verdict->summary));
    print_optional(json, "remedy", status_text_at(status, verdict->remedy));
    print_time(json, "since", verdict->since_wall_ms);
    print_time(json, "until", verdict->until_wall_ms);
    json_close(json, '}');
}

static void print_health(struct json *json, const struct status *status)
{
    static const char *const levels[] = { [LEVEL_OK] = "ok",
                                          [LEVEL_CHANGING] = "changing",
                                          [LEVEL_WARNING] = "warning",
                                          [LEVEL_CRITICAL] = "critical" };
    struct buffer text = { 0 };
    json_open(json, "health", '{');
    struct judgement judgement = status_judge(status, &text);
    json_text(json, "level", levels[judgement.level]);
    print_buffer(json, "summary", &text);
    time_ms since_wall_ms = status_print_impact(status, judgement.since_wall_ms, &text);
    print_buffer(json, "impact", &text);
    print_time(json, "since", since_wall_ms);
    print_optional(json, "remedy", judgement.remedy);
    if (status->cluster != NULL)
        buffer_printf(&text, "This cluster %s.", status->cluster->survival.clause);
    else
        buffer_append_text(&text, "A stand-alone server has no automatic failover.");
    print_buffer(json, "survival", &text);
    json_close(json, '}');
}

/* ---- nodes ---- */

static void print_range(struct json *json, unsigned first, unsigned last)
{
    json_integer(json, NULL, first);
    json_integer(json, NULL, last);
}

static void print_move(struct json *json, const struct move_stats *move)
{
    static const char *const phases[MOVE_PHASE_COUNT] = { [MOVE_WAITING] = "waiting",
                                                          [MOVE_COPYING] = "copying",
                                                          [MOVE_CATCHING_UP] = "catching up",
                                                          [MOVE_HANDING_OVER] = "handing over",
                                                          [MOVE_BY_KEY] = "key by key" };
    json_open(json, NULL, '{');
    print_id(json, "target", &move->target);
    json_text(json, "phase", phases[move->phase]);
    json_integer(json, "slot_count", move->slot_count);
    json_open(json, "slots", '[');
    for (unsigned i = 0; i < move->range_count; i++) {
        json_open(json, NULL, '[');
        print_range(json, move->ranges[i].first, move->ranges[i].last);
        json_close(json, ']');
    }
    json_close(json, ']');
    json_integer(json, "keys_copied", (int64_t)move->keys_copied);
    json_integer(json, "keys_total", (int64_t)move->keys_total);
    json_close(json, '}');
}

static void print_details(struct json *json, const struct node_stats *stats)
{
    const struct node_details *details = &stats->details;
    json_open(json, "details", '{');
    json_text(json, "version", details->version);
    json_integer(json, "errors_per_s", (int64_t)details->errors_per_s);
    json_integer(json, "command_ns", (int64_t)details->command_ns);
    json_boolean(json, "aof", details->has_aof);
    json_boolean(json, "snapshots", details->has_save_points);
    print_time(json, "last_backup", (time_ms)details->last_backup_s * 1000);
    if (details->page_port != 0)
        json_integer(json, "page_port", details->page_port);
    else
        json_null(json, "page_port");
    json_close(json, '}');
}

static void print_standby_link(struct json *json, const struct node_stats *stats)
{
    const struct standby_stats *standby = &stats->standby;
    if (!stats->has_standby) {
        json_null(json, "standby");
        return;
    }
    enum standby_state state = standby_state_of(standby);
    json_open(json, "standby", '{');
    print_optional(json, "state", state == STANDBY_NO_LINK ? "" : standby_state_text(state));
    if (standby->has_age)
        json_integer(json, "age_ms", (int64_t)standby->age_ms);
    else
        json_null(json, "age_ms");
    print_optional(json, "obstacle", standby->obstacle);
    print_optional(json, "contact_error", standby->contact_error);
    json_close(json, '}');
}

static void print_stats(struct json *json, const struct status_node *node)
{
    const struct node_stats *stats = &node->stats;
    if (!node->has_stats) {
        json_null(json, "stats");
        return;
    }
    json_open(json, "stats", '{');
    json_integer(json, "age_ms", node->stats_age_ms);
    json_integer(json, "used_bytes", (int64_t)stats->used_bytes);
    json_integer(json, "maxmemory_bytes", (int64_t)stats->maxmemory_bytes);
    json_boolean(json, "evicts", stats->evicts);
    json_boolean(json, "nearly_full", status_is_full(node));
    json_integer(json, "keys", (int64_t)stats->key_count);
    json_integer(json, "commands_per_s", (int64_t)stats->commands_per_s);
    json_integer(json, "clients", stats->client_count);
    json_integer(json, "uptime_s", stats->uptime_s);
    json_boolean(json, "loading", stats->is_loading);
    json_integer(json, "synced_keys", (int64_t)stats->synced_key_count);
    print_optional(json, "problem", stats->problem);
    json_integer(json, "reads_served_per_s", (int64_t)stats->reads.served_per_s);
    json_integer(json, "reads_returned_per_s", (int64_t)stats->reads.returned_per_s);
    print_optional(json, "why_returned", stats->reads.why_returned);
    print_details(json, stats);
    print_standby_link(json, stats);
    json_open(json, "moves", '[');
    for (unsigned i = 0; i < stats->move_count; i++) print_move(json, &stats->moves[i]);
    json_close(json, ']');
    json_close(json, '}');
}

static void print_replication(struct json *json, const struct status *status,
                              const struct status_node *node)
{
    static const char *const streams[STREAM_PHASE_COUNT] = {
        [STREAM_NONE] = "", [STREAM_DOWN] = "down", [STREAM_SYNCING] = "syncing", [STREAM_UP] = "up"
    };
    if (node->primary >= 0 && !status->nodes[node->primary].is_handshake)
        json_integer(json, "primary", (int64_t)status->nodes[node->primary].place);
    else
        json_null(json, "primary");
    print_optional(json, "link", streams[node->stats.stream]);
    if (!node->has_lag) {
        json_null(json, "lag");
        return;
    }
    json_open(json, "lag", '{');
    json_integer(json, "bytes", (int64_t)node->lag.lag_bytes);
    json_integer(json, "ack_age_ms", node->lag.ack_age_ms);
    json_close(json, '}');
}

static void print_node(struct json *json, const struct status *status,
                       const struct status_node *node)
{
    static const char *const roles[] = { [ROLE_PRIMARY] = "primary",
                                         [ROLE_REPLICA] = "replica",
                                         [ROLE_WITNESS] = "witness" };
    static const char *const conditions[] = { [CONDITION_UP] = "up",
                                              [CONDITION_UNKNOWN] = "unknown",
                                              [CONDITION_UNREACHABLE] = "unreachable",
                                              [CONDITION_SUSPECTED] = "suspected",
                                              [CONDITION_DOWN] = "down" };
    json_open(json, NULL, '{');
    print_id(json, "id", &node->id);
    print_optional(json, "name", status_text_at(status, node->name));
    struct buffer address = { 0 };
    status_print_address(status, node, &address);
    print_buffer(json, "address", &address);
    print_optional(json, "zone", status_text_at(status, node->zone));
    print_id(json, "shard", &node->shard_id);
    json_text(json, "role", roles[node->role]);
    json_text(json, "state", conditions[node->condition]);
    print_time(json, "down_since", node->missing_wall_ms);
    json_integer(json, "slot_count", node->slot_count);
    bool is_all_down = status->cluster != NULL && status->cluster->verdict.state == HEALTH_DOWN;
    json_boolean(json, "slots_refused",
                 node->slot_count > 0 && (is_all_down || node->refuses_slots));
    json_boolean(json, "shard_down", node->refuses_slots);
    json_boolean(json, "eir", node->is_eir);
    json_boolean(json, "voter", node->is_voter);
    json_boolean(json, "leader", node->is_leader);
    json_boolean(json, "draining", node->is_draining);
    print_replication(json, status, node);
    print_stats(json, node);
    json_close(json, '}');
}

/* ---- events ---- */

static void print_step(struct json *json, const char *name, time_ms wall_ms)
{
    if (wall_ms != 0) json_integer(json, name, wall_ms);
}

static void print_event(struct json *json, const struct event_record *record,
                        const struct node_id *reporter)
{
    json_open(json, NULL, '{');
    json_integer(json, "id", (int64_t)record->id);
    json_integer(json, "time", record->wall_ms);
    json_text(json, "level", event_record_level(record));
    json_text(json, "kind", record->kind);
    json_text(json, "message", record->message);
    print_id(json, "reporter", reporter);
    print_optional(json, "node", record->node);
    print_optional(json, "other", record->other);
    print_optional(json, "cause", record->cause);
    print_step(json, "last_heard", record->timeline.last_heard_ms);
    print_step(json, "detected", record->timeline.detected_ms);
    print_step(json, "elected", record->timeline.elected_ms);
    print_step(json, "first_write", record->timeline.first_write_ms);
    json_close(json, '}');
}

/* ---- the cluster ---- */

static void print_slots(struct json *json, const struct status *status)
{
    const int16_t *owners = status->cluster->owners;
    json_open(json, "slots", '[');
    for (unsigned first = 0, end = 0; first < SLOT_COUNT; first = end) {
        while (end < SLOT_COUNT && owners[end] == owners[first]) end++;
        if (owners[first] < 0 || status->nodes[owners[first]].is_handshake) continue;
        json_open(json, NULL, '[');
        print_range(json, first, end - 1);
        json_integer(json, NULL, (int64_t)status->nodes[owners[first]].place);
        json_close(json, ']');
    }
    json_close(json, ']');
}

static void print_plan(struct json *json, const struct status *status)
{
    const struct status_cluster *cluster = status->cluster;
    if (!cluster->has_plan) {
        json_null(json, "plan");
        return;
    }
    json_open(json, "plan", '{');
    json_text(json, "state", shape_state_name(cluster->plan_state));
    print_optional(json, "reason", status_text_at(status, cluster->plan_reason));
    json_integer(json, "shards", cluster->wanted.shards);
    json_integer(json, "replicas", cluster->wanted.replicas);
    json_integer(json, "slots_to_move", cluster->slots_to_move);
    json_close(json, '}');
}

static void print_pair(struct json *json, const struct status *status)
{
    if (status->pair.role == 0) {
        json_null(json, "standby");
        return;
    }
    json_open(json, "standby", '{');
    json_text(json, "role", status_text_at(status, status->pair.role));
    json_integer(json, "generation", (int64_t)status->pair.generation);
    json_text(json, "peer", status_text_at(status, status->pair.peer));
    json_close(json, '}');
}

static void print_cluster(struct json *json, const struct status *status)
{
    const struct status_cluster *cluster = status->cluster;
    if (cluster == NULL) {
        json_null(json, "cluster");
        return;
    }
    json_open(json, "cluster", '{');
    print_optional(json, "name", status_text_at(status, cluster->name));
    json_text(json, "mode", cluster->mode);
    json_text(json, "client_mode", cluster->hides_cluster ? "standalone" : "cluster");
    json_text(json, "state", cluster->verdict.is_ok ? "ok" : "fail");
    json_integer(json, "epoch", (int64_t)cluster->epoch);
    json_integer(json, "voters", cluster->survival.voters);
    json_integer(json, "voters_reachable", cluster->survival.voters_reachable);
    json_integer(json, "survives_losses", cluster->survival.losses);
    print_verdict(json, status);
    print_plan(json, status);
    print_pair(json, status);
    print_slots(json, status);
    json_open(json, "events", '[');
    for (size_t i = 0; i < cluster->events.count; i++)
        print_event(json, cluster->events.items[i].record, &cluster->events.items[i].reporter);
    json_close(json, ']');
    json_close(json, '}');
}

/* ---- the whole ---- */

static void print_hot_keys(struct json *json, const struct status *status)
{
    if (!status->shows_hot_keys) {
        json_null(json, "hot_keys");
        return;
    }
    json_open(json, "hot_keys", '[');
    for (size_t i = 0; i < status->hot_key_count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "key", status_text_at(status, status->hot_keys[i].name));
        json_integer(json, "db", status->hot_keys[i].db);
        json_integer(json, "commands_per_s", (int64_t)status->hot_keys[i].per_s);
        json_close(json, '}');
    }
    json_close(json, ']');
}

void status_print(struct status *status, struct buffer *into)
{
    status_sum_indexes(status);
    struct json json = { .text = *into };
    json_open(&json, NULL, '{');
    json_text(&json, "version", EIR_VERSION);
    json_integer(&json, "time", status->wall_ms);
    print_health(&json, status);
    print_cluster(&json, status);
    json_open(&json, "nodes", '[');
    for (size_t i = 0; i < status->node_count; i++)
        if (!status->nodes[i].is_handshake) print_node(&json, status, &status->nodes[i]);
    json_close(&json, ']');
    json_open(&json, "events", '[');
    for (size_t i = 0; i < status->event_count; i++)
        print_event(&json, status->events[i], &status->nodes[0].id);
    json_close(&json, ']');
    print_hot_keys(&json, status);
    status_print_indexes(&json, status);
    status_print_usage(&json, status);
    json_close(&json, '}');
    buffer_append_byte(&json.text, '\n');
    *into = json.text;
}

void status_print_blocked(time_ms silent_ms, struct buffer *into)
{
    buffer_printf(into, "{\"blocked_ms\":%lld}\n", (long long)silent_ms);
}
