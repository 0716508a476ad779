/* The /metrics page: the fields of INFO, and values that exporters get from other commands. */
#include "admin/metrics.h"

#include "admin/info.h"
#include "base/compatible.h"
#include "base/memory.h"
#include "base/number.h"
#include "engine/builtin/commandlog.h"
#include "node/core/state.h"
#include "repl/backlog.h"

/* clang-format off */
static const struct info_row is_up = {
    NULL, INT(1), GAUGE("up", "Whether the server answers commands"),
};

static void print_instance(struct node *node, struct info_sink *sink)
{
    const struct config *config = node->config;
    struct buffer policy = { 0 };
    config_print(config, BYTES("maxmemory-policy"), &policy);
    buffer_append_byte(&policy, 0);
    char port[NUMBER_TEXT_MAX], process[NUMBER_TEXT_MAX], run_id[41], replid[41];
    port[number_print(config_port(config, false), port)] = '\0';
    process[number_print(node->options.process_id, process)] = '\0';
    bytes_to_text(bytes_of(node->run_id, 40), run_id, sizeof(run_id));
    bytes_to_text(bytes_of(backlog_lineage(node->backlog)->id, 40), replid, sizeof(replid));
    const struct metric_label labels[] = {
        { "role", node_is_replica(node) ? "slave" : "master" },
        { "redis_version", REDIS_VERSION },
        { "valkey_version", VALKEY_VERSION },
        { "eir_version", EIR_VERSION },
        { "redis_build_id", "0" },
        { "redis_mode", node->cluster != NULL ? "cluster" : "standalone" },
        { "os", node->options.system },
        { "maxmemory_policy", policy.data },
        { "tcp_port", port },
        { "run_id", run_id },
        { "process_id", process },
        { "master_replid", replid },
    };
    const struct info_row row = { NULL, INT(1), GAUGE("instance_info",
                                                      "Role, versions and identity of the "
                                                      "server") };
    info_label(sink, labels, COUNT_OF(labels));
    info_add(sink, &row, 1);
    info_label(sink, NULL, 0);
    buffer_fini(&policy);
}

static void print_logs(const struct node *node, struct info_sink *sink)
{
    struct commandlog_summary logs[COMMANDLOG_KINDS];
    engine_commandlogs(node->engine, logs);
    const struct commandlog_summary *slow = &logs[COMMANDLOG_SLOW];
    const struct info_row rows[] = {
        { NULL, INT(slow->count), GAUGE("slowlog_length", "Commands in the slow log") },
        { NULL, INT(slow->last_id), GAUGE("slowlog_last_id", "Id of the newest slow log entry") },
        { NULL, INT(slow->last_value),
          GAUGE("last_slow_execution_duration_seconds",
                "Duration of the newest slow log entry"), MICROSECONDS },
        { NULL, INT(slow->count), GAUGE("commandlog_slow_length", "Commands in the slow log") },
        { NULL, INT(logs[COMMANDLOG_LARGE_REQUEST].count),
          GAUGE("commandlog_large_request_length", "Commands in the log of large requests") },
        { NULL, INT(logs[COMMANDLOG_LARGE_REPLY].count),
          GAUGE("commandlog_large_reply_length", "Commands in the log of large replies") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

#define LIMIT_HELP "client-output-buffer-limit: bytes"

static void print_options(const struct node *node, struct info_sink *sink)
{
    const struct config *config = node->config;
    const struct info_row rows[] = {
        { NULL, INT(config->maxclients),
          GAUGE("config_maxclients", "The option maxclients") },
        { NULL, INT(config->maxmemory_bytes),
          GAUGE("config_maxmemory", "The option maxmemory") },
        { NULL, INT(config->io_threads),
          GAUGE("config_io_threads", "The option io-threads") },
        { NULL, INT(config->repl_backlog_size_bytes),
          GAUGE("config_repl_backlog_size", "The option repl-backlog-size") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    static const char *const classes[] = {
        [CONFIG_CLIENT_NORMAL] = "normal",
        [CONFIG_CLIENT_REPLICA] = "slave",
        [CONFIG_CLIENT_PUBSUB] = "pubsub",
    };
    for (size_t i = 0; i < COUNT_OF(classes); i++) {
        const struct config_output_limit *limit = &config->client_output_buffer_limit.of[i];
        const struct metric_label label = { "class", classes[i] };
        const struct info_row limits[] = {
            { NULL, INT(limit->hard_bytes), .label = { "limit", "hard" },
              GAUGE("config_client_output_buffer_limit_bytes", LIMIT_HELP) },
            { NULL, INT(limit->soft_bytes), .label = { "limit", "soft" },
              GAUGE("config_client_output_buffer_limit_bytes", LIMIT_HELP) },
            { NULL, INT(limit->soft_seconds), .label = { "limit", "soft" },
              GAUGE("config_client_output_buffer_limit_overcome_seconds",
                    "client-output-buffer-limit: seconds above the soft limit") },
        };
        info_label(sink, &label, 1);
        info_add(sink, limits, COUNT_OF(limits));
    }
    info_label(sink, NULL, 0);
}
/* clang-format on */

struct metric_page *metrics_take(struct node *node, const struct visitor *visitor)
{
    struct info_sink sink = { .page = metric_page_create(), .visitor = visitor };
    info_add(&sink, &is_up, 1);
    print_instance(node, &sink);
    info_measure(node, &sink);
    print_logs(node, &sink);
    print_options(node, &sink);
    return sink.page;
}

struct metric_page *metrics_while_blocked(time_ms silent_ms)
{
    struct info_sink sink = { .page = metric_page_create() };
    struct info_row rows[] = {
        is_up,
        { NULL, INT(silent_ms), MILLISECONDS,
          GAUGE("eir_silent_seconds", "Time for which the event loop has been unresponsive") },
    };
    rows[0].integer = 0;
    info_add(&sink, rows, COUNT_OF(rows));
    return sink.page;
}
