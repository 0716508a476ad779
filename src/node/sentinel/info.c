/* INFO on the Sentinel port. It tells nothing of the data, and no path of the machine. */
#include "base/compatible.h"
#include "node/core/shell.h"
#include "node/sentinel/internal.h"
#include <inttypes.h>

#define SECONDS_A_DAY 86400

/* The Server section includes redis_mode, because StackExchange.Redis before 2.12.27 recognizes a
 * Sentinel only by that field. */
static void print_server(const struct sentinel_call *call, struct buffer *into)
{
    const struct sentinel *sentinel = call->sentinel;
    int64_t uptime_s = (sentinel->now_ms - sentinel->started_ms) / 1000;
    buffer_printf(into,
                  "redis_version:" REDIS_VERSION "\r\nserver_name:valkey\r\n"
                  "valkey_version:" VALKEY_VERSION "\r\nserver_mode:sentinel\r\n"
                  "redis_mode:sentinel\r\nrun_id:%.*s\r\ntcp_port:%u\r\n"
                  "uptime_in_seconds:%" PRId64 "\r\nuptime_in_days:%" PRId64 "\r\n",
                  NODE_ID_SIZE, sentinel->monitor.view.nodes[0].run_id.hex, sentinel->port,
                  uptime_s, uptime_s / SECONDS_A_DAY);
}

static void print_clients(const struct sentinel_call *call, struct buffer *into)
{
    buffer_printf(into, "connected_clients:%u\r\n", call->sentinel->client_count);
}

static void print_stats(const struct sentinel_call *call, struct buffer *into)
{
    const struct sentinel_counters *counters = &call->sentinel->counters;
    buffer_printf(into,
                  "total_connections_received:%" PRIu64 "\r\ntotal_commands_processed:%" PRIu64
                  "\r\nrejected_connections:%" PRIu64 "\r\n",
                  counters->connections, counters->commands, counters->rejected);
}

static void print_cpu(const struct sentinel_call *call, struct buffer *into)
{
    struct node_measures measures = { 0 };
    if (call->sentinel->measure != NULL) call->sentinel->measure(&measures);
    buffer_printf(into, "used_cpu_sys:%.6f\r\nused_cpu_user:%.6f\r\n",
                  (double)measures.cpu_system_us / 1e6, (double)measures.cpu_user_us / 1e6);
}

static void print_sentinel(const struct sentinel_call *call, struct buffer *into)
{
    struct record_context context = sentinel_context(call->sentinel, call->client);
    buffer_printf(into,
                  "sentinel_masters:%d\r\nsentinel_tilt:0\r\nsentinel_tilt_since_seconds:-1\r\n"
                  "sentinel_total_tilt:0\r\nsentinel_running_scripts:0\r\n"
                  "sentinel_scripts_queue_length:0\r\nsentinel_simulate_failure_flags:0\r\n",
                  monitor_last_primary(context.monitor) != NULL);
    records_print_summary(&context, into);
}

static bool is_wanted(const struct sentinel_call *call, const char *section)
{
    for (uint32_t i = 1; i < call->argc; i++) {
        struct bytes word = call->argv[i];
        if (bytes_equal_nocase(word, bytes_text(section)) || bytes_is_word(word, "all") ||
            bytes_is_word(word, "default") || bytes_is_word(word, "everything"))
            return true;
    }
    return call->argc == 1;
}

void sentinel_run_info(struct sentinel_call *call)
{
    static const struct {
        const char *name;
        void (*print)(const struct sentinel_call *call, struct buffer *into);
    } sections[] = { { "Server", print_server },
                     { "Clients", print_clients },
                     { "Stats", print_stats },
                     { "CPU", print_cpu },
                     { "Sentinel", print_sentinel } };
    struct buffer text = { 0 };
    for (size_t i = 0; i < COUNT_OF(sections); i++) {
        if (!is_wanted(call, sections[i].name)) continue;
        buffer_printf(&text, "%s# %s\r\n", text.size > 0 ? "\r\n" : "", sections[i].name);
        sections[i].print(call, &text);
    }
    /* Unlike a server, a Sentinel sends no verbatim string in RESP3. */
    resp_bulk(call->writer, text.size > 0 ? buffer_bytes(&text) : BYTES_EMPTY);
    buffer_fini(&text);
}
