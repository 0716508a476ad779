/* INFO's sections Server, Memory, CPU and Modules: what this process is and what it uses. */
#include "admin/info.h"
#include "base/compatible.h"
#include "base/memory.h"
#include "base/number.h"
#include "engine/modules.h"
#include "node/aof/aof.h"
#include "node/clients/stalled.h"
#include "node/core/defrag.h"
#include "node/core/state.h"
#include "node/core/usage_meter.h"
#include "node/migrate/migrate.h"
#include "node/stop.h"
#include "script/scripts.h"
#include "types/json/document.h"
#include <stdio.h>

/* ---- Server ------------------------------------------------------------------------------- */

static void print_port(const struct config *config, const char *name, int64_t port,
                       struct buffer *into)
{
    if (port == 0) return;
    buffer_append_text(into, name);
    for (size_t i = 0; i < config->bind.count; i++)
        buffer_printf(into, ",bind=%s", config->bind.items[i]);
    buffer_printf(into, ",port=%lld\r\n", (long long)port);
}

int64_t info_shown_port(const struct node *node, int64_t port, bool is_for_proxy)
{
    return is_for_proxy && port != 0 ? node->config->standalone.proxy_port : port;
}

/* Numbered by kind, as in Valkey. */
static void print_listeners(const struct node *node, struct info_sink *sink)
{
    const struct config *config = node->config;
    if (sink->page != NULL) return;
    bool is_for_proxy = sink->is_for_proxy;
    print_port(config, "listener0:name=tcp", info_shown_port(node, config->port, is_for_proxy),
               sink->info);
    if (config->unixsocket[0] != 0 && !is_for_proxy)
        buffer_printf(sink->info, "listener1:name=unix,bind=%s\r\n", config->unixsocket);
    print_port(config, "listener2:name=tls", info_shown_port(node, config->tls_port, is_for_proxy),
               sink->info);
}

/* clang-format off */
static void print_version(const struct node *node, struct info_sink *sink)
{
    const struct info_row rows[] = {
        { "redis_version", TEXT(REDIS_VERSION) },
        { "server_name", TEXT("valkey") },
        { "valkey_version", TEXT(VALKEY_VERSION) },
        { "valkey_release_stage", TEXT("ga") },
        { "eir_version", TEXT(EIR_VERSION), ABOUT("The release of Eir") },
        { "redis_git_sha1", TEXT("00000000") },
        { "redis_git_dirty", INT(0),
          ABOUT("Always 0: it is not recorded, nor are redis_git_sha1 and redis_build_id") },
        { "redis_build_id", TEXT("0") },
        { "server_mode",
          TEXT(node->cluster != NULL && !sink->hides_cluster ? "cluster" : "standalone") },
        { "os", TEXT(node->options.system) },
        { "arch_bits", INT(sizeof(void *) * 8) },
        { "monotonic_clock", TEXT("POSIX clock_gettime") },
        { "multiplexing_api", TEXT(node->options.loop) },
        { "gcc_version", TEXT(__VERSION__) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_server(struct node *node, struct info_sink *sink)
{
    time_ms up_ms = node->clock.now_ms - node->started.now_ms;
    char run_id[41];
    snprintf(run_id, sizeof(run_id), "%.40s", node->run_id);
    print_version(node, sink);
    const struct info_row rows[] = {
        { "process_id", INT(node->options.process_id), GAUGE("process_id", "Process id") },
        { "process_supervised", TEXT(node->options.manager) },
        { "run_id", TEXT(run_id) },
        { "tcp_port",
          INT(info_shown_port(node, config_port(node->config, false), sink->is_for_proxy)) },
        { "server_time_usec", INT(node->clock.wall_ms * 1000) },
        { "uptime_in_seconds", INT(up_ms / 1000),
          GAUGE("uptime_in_seconds", "Seconds since the start") },
        { NULL, INT(node->started.wall_ms / 1000),
          GAUGE("start_time_seconds", "Unix time of the start") },
        { "uptime_in_days", INT(up_ms / 86400000) },
        { "hz", INT(node->config->hz), GAUGE("hz", "Value of the hz option") },
        { "configured_hz", INT(node->config->hz), GAUGE("configured_hz",
                                                        "Value of the hz option") },
        { "clients_hz", INT(node->config->hz) },
        { "lru_clock", INT(node->clock.wall_ms / 1000 & 0xffffff) },
        { "executable", TEXT(node->options.executable) },
        { "config_file", TEXT(node->config->file) },
        { "io_threads_active", INT(info_io_stats(node)->is_active),
          GAUGE("io_threads_active", "Whether an I/O thread has connections") },
        { "availability_zone", TEXT(node->config->availability_zone) },
    };
    info_add(sink, rows, COUNT_OF(rows));
    print_listeners(node, sink);
    const struct info_row stopping = {
        "shutdown_in_milliseconds", INT(MAX(node->stop.by_ms - node->clock.now_ms, 0)),
    };
    if (node->is_stopping) info_add(sink, &stopping, 1);
}

/* ---- Memory ------------------------------------------------------------------------------- */

static double ratio(double part, double whole)
{
    return whole > 0 ? part / whole : 0.0;
}

static const char *human(uint64_t value, char text[NUMBER_TEXT_MAX])
{
    number_print_human(value, text);
    return text;
}

static const char *percent(double value, char text[NUMBER_TEXT_MAX])
{
    snprintf(text, NUMBER_TEXT_MAX, "%.2f%%", value);
    return text;
}

static void print_used(const struct node *node, const struct node_measures *measures,
                       const struct memory_shares *shares, struct info_sink *sink)
{
    size_t used = memory_used();
    size_t peak = memory_peak();
    size_t overhead = MIN(shares->overhead, used);
    size_t net = used > node->memory_at_start ? used - node->memory_at_start : 1;
    double dataset_percent = MIN((double)(used - overhead) * 100 / (double)net, 100.0);
    char texts[5][NUMBER_TEXT_MAX];
    const struct info_row rows[] = {
        { "used_memory", INT(used), GAUGE("memory_used_bytes", "Memory in use") },
        { "used_memory_human", TEXT(human(used, texts[0])) },
        { "used_memory_rss", INT(measures->resident_bytes),
          GAUGE("memory_used_rss_bytes", "Resident memory of the process") },
        { "used_memory_rss_human", TEXT(human(measures->resident_bytes, texts[1])) },
        { "used_memory_peak", INT(peak),
          GAUGE("memory_used_peak_bytes", "Peak memory use since startup") },
        { "used_memory_peak_human", TEXT(human(peak, texts[2])) },
        { "used_memory_peak_perc", TEXT(percent((double)used * 100 / (double)peak, texts[3])) },
        { "used_memory_overhead", INT(overhead),
          GAUGE("memory_used_overhead_bytes", "Memory in use apart from the dataset") },
        { "used_memory_startup", INT(node->memory_at_start),
          GAUGE("memory_used_startup_bytes", "Memory in use right after startup") },
        { "used_memory_dataset", INT(used - overhead),
          GAUGE("memory_used_dataset_bytes", "Memory of the dataset") },
        { "used_memory_dataset_perc", TEXT(percent(dataset_percent, texts[4])) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_allocator(const struct memory_stats *stats, struct info_sink *sink)
{
    const struct info_row rows[] = {
        { "allocator_allocated", INT(stats->allocated),
          GAUGE("allocator_allocated_bytes", "Bytes allocated by the allocator") },
        { "allocator_active", INT(stats->active),
          GAUGE("allocator_active_bytes", "Bytes in the allocator's active pages") },
        { "allocator_resident", INT(stats->resident),
          GAUGE("allocator_resident_bytes", "Resident memory of the allocator") },
        { "allocator_muzzy", INT(stats->muzzy),
          GAUGE("allocator_muzzy_bytes", "Memory that the kernel may reclaim") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_scripts(const struct node *node, struct info_sink *sink)
{
    struct scripts_view view = scripts_look(node->scripts);
    size_t interpreters = view.eval_memory + view.functions_memory;
    size_t code = view.texts_memory + view.libraries_memory;
    char texts[3][NUMBER_TEXT_MAX];
    const struct info_row rows[] = {
        { "used_memory_lua", INT(view.eval_memory),
          GAUGE("memory_used_lua_bytes", "Memory of the interpreter for EVAL") },
        { "used_memory_vm_eval", INT(view.eval_memory),
          GAUGE("memory_used_vm_eval_bytes", "Memory of the interpreter for EVAL") },
        { "used_memory_lua_human", TEXT(human(view.eval_memory, texts[0])) },
        { "used_memory_scripts_eval", INT(view.texts_memory),
          GAUGE("memory_used_scripts_eval_bytes", "Memory of cached scripts") },
        { "number_of_cached_scripts", INT(view.script_count),
          GAUGE("number_of_cached_scripts", "Cached scripts") },
        { "number_of_functions", INT(view.function_count),
          GAUGE("number_of_functions", "Functions") },
        { "number_of_libraries", INT(view.library_count),
          GAUGE("number_of_libraries", "Function libraries") },
        { "used_memory_vm_functions", INT(view.functions_memory),
          GAUGE("memory_used_vm_functions_bytes", "Memory of the interpreter for functions") },
        { "used_memory_vm_total", INT(interpreters),
          GAUGE("memory_used_vm_total", "Memory of all interpreters") },
        { "used_memory_vm_total_human", TEXT(human(interpreters, texts[1])) },
        { "used_memory_functions", INT(view.libraries_memory),
          GAUGE("memory_used_functions_bytes", "Memory of functions") },
        { "used_memory_scripts", INT(code),
          GAUGE("memory_used_scripts_bytes", "Memory of scripts and functions") },
        { "used_memory_scripts_human", TEXT(human(code, texts[2])) },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_limit(struct node *node, struct info_sink *sink)
{
    struct buffer policy = { 0 };
    config_print(node->config, BYTES("maxmemory-policy"), &policy);
    buffer_append_byte(&policy, 0);
    struct buffer databases = { 0 };
    database_set_print(&node->config->noeviction_databases, &databases);
    buffer_append_byte(&databases, 0);
    uint64_t limit = (uint64_t)node->config->maxmemory_bytes;
    char text[NUMBER_TEXT_MAX];
    const struct info_row rows[] = {
        { "maxmemory", INT(limit), GAUGE("memory_max_bytes", "Value of maxmemory; 0: no limit") },
        { "maxmemory_human", TEXT(human(limit, text)) },
        { "maxmemory_policy", TEXT(policy.data) },
        { "eir_noeviction_databases", TEXT(databases.data),
          ABOUT("Value of noeviction-databases") },
        { "eir_memory_limit", INT(node_memory_limit(node)),
          GAUGE("eir_memory_limit_bytes",
                "Limit in force: maxmemory, or else what data may take of a container; 0: none") },
        { "eir_memory_unevictable", INT(usage_unevictable_bytes(node)),
          GAUGE("eir_memory_unevictable_bytes",
                "An estimate of the memory in use that eviction cannot free") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    buffer_fini(&policy);
    buffer_fini(&databases);
}

#define RATIO_HELP "Ratio of resident memory to memory in use"

static void print_fragmentation(const struct node_measures *measures,
                                const struct memory_stats *stats, struct info_sink *sink)
{
    double used = (double)memory_used();
    double resident = (double)measures->resident_bytes;
    const struct info_row rows[] = {
        { "allocator_frag_ratio", REAL(ratio((double)stats->active, (double)stats->allocated), 2),
          GAUGE("allocator_frag_ratio", "Ratio of active to allocated memory") },
        { "allocator_frag_bytes", INT(stats->active - stats->allocated),
          GAUGE("allocator_frag_bytes", "Active minus allocated memory") },
        { "allocator_rss_ratio", REAL(ratio((double)stats->resident, (double)stats->active), 2),
          GAUGE("allocator_rss_ratio", "Ratio of the allocator's resident to active memory") },
        { "allocator_rss_bytes", INT((int64_t)stats->resident - (int64_t)stats->active),
          GAUGE("allocator_rss_bytes", "The allocator's resident minus active memory") },
        { "rss_overhead_ratio", REAL(ratio(resident, (double)stats->resident), 2) },
        { "rss_overhead_bytes",
          INT((int64_t)measures->resident_bytes - (int64_t)stats->resident) },
        { "mem_fragmentation_ratio", REAL(ratio(resident, used), 2),
          GAUGE("mem_fragmentation_ratio", RATIO_HELP) },
        /* Its former name, which dashboards ask for. */
        { NULL, REAL(ratio(resident, used), 2), GAUGE("memory_fragmentation_ratio", RATIO_HELP) },
        { "mem_fragmentation_bytes", INT(resident - used),
          GAUGE("mem_fragmentation_bytes",
                "Resident memory minus memory in use") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_shares(const struct node *node,
                         const struct memory_shares *shares, struct info_sink *sink)
{
    const struct info_row rows[] = {
        { "mem_not_counted_for_evict", INT(shares->uncounted),
          GAUGE("mem_not_counted_for_eviction_bytes",
                "Memory that does not count towards maxmemory") },
        { "mem_replication_backlog", INT(shares->backlog),
          GAUGE("mem_replication_backlog_bytes", "Memory of the replication backlog") },
        { "mem_total_replication_buffers", INT(shares->replication),
          GAUGE("mem_total_replication_buffers_bytes",
                "Memory of the backlog and of replica output buffers") },
        { "mem_replicas_repl_buffer", INT(0),
          ABOUT("Always 0: there is no dual-channel replication") },
        { "mem_clients_slaves", INT(shares->replicas),
          GAUGE("mem_clients_slaves", "Memory of replica connections") },
        { "mem_clients_normal", INT(shares->clients),
          GAUGE("mem_clients_normal", "Memory of client connections") },
        { "mem_cluster_links", INT(shares->cluster_links),
          GAUGE("mem_cluster_links_bytes", "Memory of cluster bus links") },
        { "mem_cluster_slot_import",
          INT(slot_jobs_waiting_bytes(&node->migrations->jobs.imports)) },
        { "mem_cluster_slot_export",
          INT(slot_jobs_waiting_bytes(&node->migrations->jobs.exports)) },
        { "mem_aof_buffer", INT(aof_unwritten(node)),
          GAUGE("mem_aof_buffer_bytes", "Memory of AOF data not yet written") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

static void print_freeing(struct node *node, const char *allocator, struct info_sink *sink)
{
    const struct info_row rows[] = {
        { "mem_allocator", TEXT(allocator) },
        { "mem_overhead_db_hashtable_rehashing", INT(0),
          GAUGE("mem_overhead_db_hashtable_rehashing_bytes",
                "Always 0: tables grow by one bucket at a time, so there is never a second "
                "table") },
        { "active_defrag_running", INT(node->defrag->effort),
          GAUGE("active_defrag_running", "Current defragmentation effort, in percent of a CPU") },
        { "lazyfree_pending_objects", INT(memory_garbage_count()),
          GAUGE("lazyfree_pending_objects", "Objects that wait to be freed in the background") },
        { "lazyfreed_objects", INT(engine_counters(node->engine)->freed_aside),
          GAUGE("lazyfreed_objects", "Objects that were freed in the background") },
        { "eir_large_page_bytes", INT(memory_large_bytes()),
          GAUGE("eir_large_page_bytes", "Memory of keys in regions that request huge pages") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}

void info_memory(struct node *node, struct info_sink *sink)
{
    const struct process_sample *sample = defrag_sample(node);
    struct node_measures measures = sample->measures;
    struct memory_stats stats = sample->stats;
    struct memory_shares shares;
    memory_shares_measure(node, &shares);
    char text[NUMBER_TEXT_MAX];
    const struct info_row total[] = {
        { "total_system_memory", INT(node->options.memory_total),
          GAUGE("total_system_memory_bytes", "Memory of the host or container") },
        { "total_system_memory_human", TEXT(human(node->options.memory_total, text)) },
    };
    print_used(node, &measures, &shares, sink);
    print_allocator(&stats, sink);
    info_add(sink, total, COUNT_OF(total));
    print_scripts(node, sink);
    print_limit(node, sink);
    print_fragmentation(&measures, &stats, sink);
    print_shares(node, &shares, sink);
    print_freeing(node, stats.allocator, sink);
}

/* ---- CPU, Modules ------------------------------------------------------------------------- */

const struct node_io_stats *info_io_stats(const struct node *node)
{
    static const struct node_io_stats none;
    return node->options.io_stats != NULL ? node->options.io_stats : &none;
}

void info_cpu(struct node *node, struct info_sink *sink)
{
    struct node_measures measures = defrag_sample(node)->measures;
    double system_s = (double)measures.cpu_system_us / 1e6;
    double user_s = (double)measures.cpu_user_us / 1e6;
    const struct info_row rows[] = {
        { "used_cpu_sys", REAL(system_s, 6),
          COUNTER("cpu_sys_seconds_total", "System CPU time") },
        { "used_cpu_user", REAL(user_s, 6),
          COUNTER("cpu_user_seconds_total", "User CPU time") },
        { "used_cpu_sys_children", REAL((double)measures.cpu_system_children_us / 1e6, 6),
          COUNTER("cpu_sys_children_seconds_total", "System CPU time of exited child processes") },
        { "used_cpu_user_children", REAL((double)measures.cpu_user_children_us / 1e6, 6),
          COUNTER("cpu_user_children_seconds_total", "User CPU time of exited child processes") },
        { "used_cpu_sys_main_thread", REAL((double)measures.cpu_system_main_us / 1e6, 6),
          COUNTER("cpu_sys_main_thread_seconds_total", "System CPU time of the main thread") },
        { "used_cpu_user_main_thread", REAL((double)measures.cpu_user_main_us / 1e6, 6),
          COUNTER("cpu_user_main_thread_seconds_total", "User CPU time of the main thread") },
        { "used_active_time_main_thread",
          REAL((double)(measures.cpu_user_main_us + measures.cpu_system_main_us) / 1e6, 6) },
    };
    info_add(sink, rows, COUNT_OF(rows));
    const struct node_io_stats *io = info_io_stats(node);
    for (unsigned i = 1; i < io->thread_count; i++) {
        char name[48];
        (void)snprintf(name, sizeof(name), "used_active_time_io_thread_%u", i);
        const struct info_row row = { name /* as "used_active_time_io_thread_N" */,
                                      REAL((double)io->active_us[i] / 1e6, 6) };
        info_add(sink, &row, 1);
    }
}

void info_engines(struct node *node, struct info_sink *sink)
{
    struct scripts_view view = scripts_look(node->scripts);
    size_t used = view.eval_memory + view.functions_memory;
    const struct info_row rows[] = {
        { "engines_count", INT(1), ABOUT("Always 1: Lua is the only engine") },
        { "engines_total_used_memory", INT(used) },
        { "engines_total_memory_overhead", INT(0),
          ABOUT("Always 0: all memory of Lua is in engines_total_used_memory") },
    };
    info_add(sink, rows, COUNT_OF(rows));
    if (sink->info == NULL) return;
    buffer_printf(sink->info,
                  "engine_0:name=LUA,module=lua,abi_version=4,used_memory=%zu,"
                  "memory_overhead=0\r\n", used);
}
/* clang-format on */

/* Tools look for JSON and Bloom filters here. Lua, which Valkey lists too, is no module of ours. */
void info_modules(struct node *node, struct info_sink *sink)
{
    if (sink->info == NULL) return;
    for (size_t i = 0; i < ENGINE_MODULE_COUNT; i++) {
        const struct engine_module *module = engine_module_at(node->keyspace, i);
        buffer_printf(sink->info,
                      "module:name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                      module->name, module->version);
    }
}

void info_json(struct node *node, struct info_sink *sink)
{
    struct json_totals totals = json_totals_read();
    const struct info_row rows[] = {
        { "json_total_memory_bytes", INT(totals.memory),
          GAUGE("json_total_memory_bytes", "Memory of all JSON documents, without their keys") },
        { "json_num_documents", INT(totals.count),
          GAUGE("json_num_documents", "JSON documents, including deleted ones not yet freed") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}
