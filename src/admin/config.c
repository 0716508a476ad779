/* CONFIG: GET, INFO, SET, REWRITE, RESETSTAT. What the options mean stands in config_rows_*.c. */
#include "admin/info.h"
#include "admin/rows.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "cluster/group/sync_settings.h"
#include "engine/intercept.h"
#include "node/aof/aof.h"
#include "node/auth/secret.h"
#include "node/bus/nodes_conf.h"
#include "node/clients/acl_store.h"
#include "node/clients/client_memory.h"
#include "node/core/options.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/share/share.h"
#include "node/sentinel/sentinel.h"
#include "node/snapshot/snapshots.h"
#include "repl/primary.h"
#include "script/scripts.h"
#include "search/catalog.h"

struct config_reply {
    struct call *call;
    size_t count;
};

/* Returns an option's value for a client of proxy-port. Options by which a client could find the
 * cluster, or another way into it, say what INFO says there. The result may point into `text`. */
static struct bytes value_for_proxy(const struct call *call, struct bytes name, struct bytes value,
                                    char text[NUMBER_TEXT_MAX])
{
    int64_t port;
    if (bytes_is_word(name, "cluster-enabled"))
        return call_sees_cluster(call) ? value : BYTES("no");
    if (bytes_is_word(name, "replicaof") || bytes_is_word(name, "slaveof") ||
        bytes_is_word(name, "unixsocket"))
        return BYTES("");
    bool is_port = bytes_is_word(name, "port") || bytes_is_word(name, "tls-port");
    if (!is_port || !number_parse(value, &port)) return value;
    return bytes_of(text, number_print(info_shown_port(node_of(call), port, true), text));
}

static void reply_option(void *context, struct bytes name, struct bytes value)
{
    struct config_reply *reply = context;
    char text[NUMBER_TEXT_MAX];
    if (call_origin(reply->call) != ORIGIN_DIRECT)
        value = value_for_proxy(reply->call, name, value, text);
    reply_bytes(reply->call, name);
    reply_bytes(reply->call, value);
    reply->count++;
}

static void run_get(struct call *call)
{
    struct config_reply reply = { .call = call };
    struct output_mark mark = resp_begin(call->writer);
    config_get(node_of(call)->config, call->argv + 2, call->argc - 2, reply_option, &reply);
    resp_end_map(call->writer, mark, reply.count);
}

static void reply_flags(struct call *call, const struct config_row *row, bool is_alias)
{
    static const struct config_word words[] = { { "immutable", CONFIG_IMMUTABLE },
                                                { "sensitive", CONFIG_SECRET },
                                                { "hidden", CONFIG_HIDDEN },
                                                { "protected", CONFIG_PROTECTED } };
    struct output_mark mark = resp_begin(call->writer);
    size_t count = is_alias;
    for (size_t i = 0; i < COUNT_OF(words); i++) {
        if (!(row->flags & (uint32_t)words[i].value)) continue;
        reply_text(call, words[i].name);
        count++;
    }
    if (is_alias) reply_text(call, "alias");
    resp_end_array(call->writer, mark, count);
}

static void reply_number_as_text(struct call *call, int64_t number)
{
    char text[NUMBER_TEXT_MAX];
    reply_bytes(call, bytes_of(text, number_print(number, text)));
}

static void describe_option(void *context, struct bytes name, struct bytes value)
{
    struct config_reply *reply = context;
    struct call *call = reply->call;
    const struct config_row *row = config_row_find(name);
    const char *type = config_row_type(row);
    bool is_alias = !bytes_is_word(name, row->name);
    bool is_enum = strcmp(type, "enum") == 0, is_numeric = strcmp(type, "numeric") == 0;
    reply->count++;
    reply_map(call, 3 + (size_t)(row->alias != NULL) + (is_enum || is_numeric));
    reply_text(call, "name");
    reply_text(call, is_alias ? row->alias : row->name);
    reply_text(call, "type");
    reply_text(call, type);
    reply_text(call, "flags");
    reply_flags(call, row, is_alias);
    if (row->alias != NULL) {
        reply_text(call, "alias");
        reply_text(call, is_alias ? row->name : row->alias);
    }
    if (is_enum) {
        size_t count = 0;
        while (row->words[count].name != NULL) count++;
        reply_text(call, "values");
        reply_array(call, count);
        for (size_t i = 0; i < count; i++) reply_text(call, row->words[i].name);
    } else if (is_numeric) {
        reply_text(call, "range");
        reply_array(call, 2);
        reply_number_as_text(call, row->min);
        reply_number_as_text(call, row->max);
    }
}

static void run_info(struct call *call)
{
    struct config_reply reply = { .call = call };
    struct output_mark mark = resp_begin(call->writer);
    config_get(node_of(call)->config, call->argv + 2, call->argc - 2, describe_option, &reply);
    resp_end_array(call->writer, mark, reply.count);
}

static void log_unused(void *context, bool is_grave, const char *message)
{
    if (is_grave)
        log_warning("%s", message);
    else
        log_notice("%s", message);
}

/* Carries out what was set; the shell's part is answered when the shell has answered. */
static void carry_out(struct call *call, struct config_set_result *result)
{
    struct node *node = node_of(call);
    options_apply(node, result->areas);
    aof_before_clients(node); /* a new policy counts from the next command on */
    if (node->cluster != NULL && result->areas & CONFIG_AREA_SECRET) nodes_conf_save_later(node);
    permit_refresh(node);
    config_warnings_of_change(node->config, result->before, log_unused, NULL);
    bool blocks = options_need_shell(result->areas);
    bool switches_log =
        node->has_begun && node->config->appendonly != (node->aof->state != AOF_OFF);
    if (!blocks && switches_log && call_block(call, BLOCK_HOST, TIME_NEVER, NULL)) {
        options_await_aof(node, call->session, result->areas, result->before);
        return;
    }
    if (!blocks) {
        services_configure(node, CONFIG_STAGE_FINAL, result->areas);
        config_destroy(result->before);
        reply_ok(call);
        return;
    }
    /* Where nothing may block (EXEC) the reply cannot wait for the answer. */
    bool waits = call_block(call, BLOCK_HOST, TIME_NEVER, NULL);
    options_await_shell(node, waits ? call->session : NULL, result->areas, result->before,
                        call->argv + 2, (call->argc - 2) / 2);
    if (!waits) reply_ok(call);
    if (strcmp(node->config->dir, result->before->dir) != 0 && aof_move_begin(node)) return;
    if (result->areas & CONFIG_AREA_DIRECTORY) snapshots_leave_directory(node);
    options_send_to_shell(node);
}

/* Values of passwords are not for MONITOR and the logs. */
static void hide_secrets(struct call *call)
{
    for (uint32_t i = 2; i + 1 < call->argc; i += 2) {
        const struct config_row *row = config_row_find(call_arg(call, i));
        if (row != NULL && row->flags & CONFIG_SECRET) call_hide(call, i + 1);
    }
}

/* False when the system does not allow as many connections: answered, and taken back. */
static bool clients_are_possible(struct call *call, struct config_set_result *result)
{
    struct node *node = node_of(call);
    int64_t wanted = node->config->maxclients;
    if (node->options.raise_files == NULL || wanted <= result->before->maxclients) return true;
    size_t files = node->options.raise_files((size_t)wanted + NODE_FILES_RESERVED);
    if (files >= (size_t)wanted + NODE_FILES_RESERVED) return true;
    config_swap(node->config, result->before);
    config_destroy(result->before);
    reply_error_format(call,
                       "ERR CONFIG SET failed (possibly related to argument 'maxclients') - The "
                       "operating system is not able to handle the specified number of clients, "
                       "try with %lld",
                       (long long)files - NODE_FILES_RESERVED);
    return false;
}

/* The load has chosen its files by these, and would hand its data to others. */
static bool names_files_being_loaded(struct call *call)
{
    if (!node_is_loading(node_of(call))) return false;
    for (uint32_t i = 2; i < call->argc; i += 2)
        if (call_arg_is(call, i, "dir") || call_arg_is(call, i, "appendonly")) return true;
    return false;
}

/* The same for a cluster secret that cannot be had. */
static bool secret_is_possible(struct call *call, struct config_set_result *result)
{
    struct node *node = node_of(call);
    if (node->cluster == NULL || !(result->areas & CONFIG_AREA_SECRET)) return true;
    const char *why = secret_configure(node);
    if (why == NULL) return true;
    config_swap(node->config, result->before);
    config_destroy(result->before);
    reply_error_format(call, "ERR CONFIG SET failed (possibly related to argument '%s') - %s",
                       config_set_blamed(call->argv + 2, (call->argc - 2) / 2, CONFIG_AREA_SECRET),
                       why);
    return false;
}

/* The same for a change that would leave shared settings on an open bus, or without effect. */
static bool sharing_is_possible(struct call *call, struct config_set_result *result)
{
    struct node *node = node_of(call);
    const char *blamed, *why = share_check_config(node, result->before, &blamed);
    if (why == NULL) return true;
    config_swap(node->config, result->before);
    config_destroy(result->before);
    reply_error_format(call, "ERR CONFIG SET failed (possibly related to argument '%s') - %s",
                       blamed, why);
    return false;
}

/* The files that stay behind would pass for a complete copy if the node restarted on them. */
static bool directory_is_possible(struct call *call, struct config_set_result *result)
{
    struct node *node = node_of(call);
    if (node->cluster == NULL || cluster_sync_settings(node->cluster).copies == 0) return true;
    if (strcmp(node->config->dir, result->before->dir) == 0) return true;
    config_swap(node->config, result->before);
    config_destroy(result->before);
    reply_error(call, "ERR CONFIG SET failed (possibly related to argument 'dir') - "
                      "cluster-sync-copies is set. Stop the node, and move its directory");
    return false;
}

/* The node would not start again on a rewritten file. One that has kept the value from a time when
 * it was shared may still change other options. */
static bool announcing_is_possible(struct call *call, struct config_set_result *result)
{
    struct node *node = node_of(call);
    const char *why = config_why_not_announced(node->config);
    if (why == NULL || config_why_not_announced(result->before) != NULL) return true;
    config_swap(node->config, result->before);
    config_destroy(result->before);
    reply_error_format(
        call, "ERR CONFIG SET failed (possibly related to argument 'proxy-announce') - %s", why);
    return false;
}

static void run_set(struct call *call)
{
    struct node *node = node_of(call);
    hide_secrets(call);
    if (call->argc % 2 != 0) {
        reply_syntax_error(call);
        return;
    }
    if (names_files_being_loaded(call)) {
        reply_error(call, "LOADING Valkey is loading the dataset in memory");
        return;
    }
    if (node->change->before != NULL) {
        reply_error(call, "ERR CONFIG SET failed - another change is in progress");
        return;
    }
    if (share_takes_config_set(call, session_is_local(call->session))) return;
    struct config_set_result result = { .before = NULL };
    struct buffer error = { 0 };
    bool is_set = config_set(node->config, call->argv + 2, (call->argc - 2) / 2,
                             session_is_local(call->session), &result, &error);
    if (is_set && directory_is_possible(call, &result) && sharing_is_possible(call, &result) &&
        announcing_is_possible(call, &result) && clients_are_possible(call, &result) &&
        secret_is_possible(call, &result))
        carry_out(call, &result);
    if (!is_set) reply_error_format(call, "%.*s", (int)error.size, error.data);
    buffer_fini(&error);
}

static void run_rewrite(struct call *call)
{
    struct node *node = node_of(call);
    enum err err = acl_store_rewrite_config(node, false);
    if (err == ERR_NOT_FOUND) {
        reply_error(call, "ERR The server is running without a config file");
    } else if (err) {
        log_warning("CONFIG REWRITE failed: %s", text_file_error(err));
        reply_error_format(call, "ERR Rewriting config file: %s", text_file_error(err));
    } else {
        share_on_config_written(node);
        log_notice("CONFIG REWRITE executed with success.");
        reply_ok(call);
    }
}

static void run_resetstat(struct call *call)
{
    struct node *node = node_of(call);
    engine_statistics_reset(node->engine);
    keyspace_stats_reset(node->keyspace);
    primary_counts_reset(node->primary);
    turns_reset(node);
    sentinel_reset_counters(node);
    scripts_reset_counters(node->scripts);
    catalog_totals_reset(node->catalog);
    node->traffic = (struct traffic){ 0 };
    struct node_io_stats *io = node->options.io_stats;
    if (io != NULL) io->reads = io->writes = 0;
    node->client_memory->evicted = 0;
    node->snapshots->saves = 0;
    node->aof->rewrite.count = node->aof->rewrite.failures = node->aof->delays = 0;
    struct snapshot_jobs *snapshot_jobs = &node->snapshots->snapshot_jobs;
    snapshot_jobs->begun = snapshot_jobs->keys_early = snapshot_jobs->bytes_spilled = 0;
    reply_ok(call);
}

static void run_help(struct call *call)
{
    static const char *const lines[] = {
        "GET <pattern>",
        "    Return parameters matching the glob-like <pattern> and their values.",
        "INFO <pattern> [<pattern> ...]",
        "    Return the type, flags and valid values of the matching parameters.",
        "SET <directive> <value>",
        "    Set the configuration <directive> to <value>.",
        "RESETSTAT",
        "    Reset statistics reported by the INFO command.",
        "REWRITE",
        "    Rewrite the configuration file.",
        NULL,
    };
    reply_help(call, lines);
}

/* clang-format off */
static const struct command config_commands[] = {
    { .name = "get", .run = run_get, .arity = -3,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "parameter...", .since = "2.0.0",
      .complexity = "O(N) when N is the number of configuration parameters provided",
      .summary = "Returns the effective values of configuration parameters.",
      .history = "7.0.0 Added the ability to pass multiple pattern parameters in one call" },
    { .name = "help", .run = run_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .group = GROUP_SERVER, .since = "5.0.0", .complexity = "O(1)",
      .summary = "Returns helpful text about the different subcommands." },
    { .name = "info", .run = run_info, .arity = -3, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "pattern...", .since = "9.2.0",
      .complexity = "O(N) when N is the number of configuration parameters provided",
      .summary = "Returns the type, flags and valid values of configuration parameters.",
      .more = "It follows the description of Valkey 9.2." },
    { .name = "resetstat", .run = run_resetstat, .arity = 2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "2.0.0", .complexity = "O(1)", .summary = "Resets the server's statistics.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded" },
    { .name = "rewrite", .run = run_rewrite, .arity = 2,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "2.8.0", .complexity = "O(1)",
      .summary = "Persists the effective configuration to file.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded" },
    { .name = "set", .run = run_set, .arity = -4,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .args = "data{parameter value}...", .since = "2.0.0",
      .complexity = "O(N) when N is the number of configuration parameters provided",
      .summary = "Sets configuration parameters in-flight.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded",
      .history = "7.0.0 Added the ability to set multiple parameters in one call." },
    { 0 },
};

const struct command config_rows[] = {
    { .name = "config", .arity = -2, .group = GROUP_SERVER, .since = "2.0.0",
      .complexity = "Depends on subcommand.",
      .summary = "A container for server configuration commands.",
      .subcommands = config_commands },
    { 0 },
};
/* clang-format on */
