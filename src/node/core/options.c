/* From the configuration to the options of the cores, at start and after CONFIG SET. */
#include "node/core/options.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/number.h"
#include "engine/acl/acl.h"
#include "engine/builtin/hot_keys.h"
#include "engine/builtin/slot_counts.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "repl/primary.h"
#include "script/scripts.h"
#include <stdio.h>

static bool is_lfu(const struct config *config)
{
    return config->maxmemory_policy == CONFIG_POLICY_ALLKEYS_LFU ||
           config->maxmemory_policy == CONFIG_POLICY_VOLATILE_LFU;
}

static struct evict_policy evict_policy_of(const struct config *config)
{
    static const struct {
        enum evict_order order;
        bool is_volatile_only;
    } policies[] = {
        [CONFIG_POLICY_VOLATILE_LRU] = { EVICT_IDLE, true },
        [CONFIG_POLICY_VOLATILE_LFU] = { EVICT_RARE, true },
        [CONFIG_POLICY_VOLATILE_RANDOM] = { EVICT_ANY, true },
        [CONFIG_POLICY_VOLATILE_TTL] = { EVICT_SOON, true },
        [CONFIG_POLICY_ALLKEYS_LRU] = { EVICT_IDLE, false },
        [CONFIG_POLICY_ALLKEYS_LFU] = { EVICT_RARE, false },
        [CONFIG_POLICY_ALLKEYS_RANDOM] = { EVICT_ANY, false },
        [CONFIG_POLICY_NOEVICTION] = { EVICT_ANY, false },
    };
    ensure((size_t)config->maxmemory_policy < COUNT_OF(policies));
    return (struct evict_policy){
        .order = policies[config->maxmemory_policy].order,
        .is_volatile_only = policies[config->maxmemory_policy].is_volatile_only,
        .samples = (unsigned)config->maxmemory_samples,
    };
}

/* The time of one round of eviction: half a millisecond at the usual 10, a twentieth of that for
 * each step below, doubled by every eight above, no limit at 100. */
static uint64_t evict_budget_ns(int64_t tenacity)
{
    if (tenacity >= 100) return UINT64_MAX;
    if (tenacity <= 10) return MAX((uint64_t)tenacity, 1) * 50000;
    return (uint64_t)500000 << ((tenacity - 10) / 8);
}

/* The rows of these options have checked their texts. */
static double fraction_of(const char *text)
{
    double value = 0;
    bool is_number = number_parse_double(bytes_text(text), &value);
    ensure(is_number);
    return value;
}

static struct bloom_parameters bloom_defaults_of(const struct config_bloom_defaults *defaults,
                                                 double ratio)
{
    return (struct bloom_parameters){ .capacity = (uint64_t)defaults->capacity,
                                      .rate = fraction_of(defaults->rate),
                                      .ratio = ratio,
                                      .expansion = (uint32_t)defaults->expansion };
}

static struct bloom_rules bloom_rules_of(const struct config *config)
{
    const struct config_bloom *bloom = &config->bloom;
    return (struct bloom_rules){
        .kind = bloom->module == CONFIG_BLOOM_VALKEY ? BLOOM_VALKEY : BLOOM_REDIS,
        .has_random_seed = bloom->has_random_seed,
        .size_max = (uint64_t)bloom->size_max_bytes,
        .maxmemory = (uint64_t)config->maxmemory_bytes,
        .defaults[BLOOM_REDIS] = bloom_defaults_of(&bloom->redis, BLOOM_REDIS_RATIO),
        .defaults[BLOOM_VALKEY] = bloom_defaults_of(&bloom->valkey, fraction_of(bloom->ratio)),
    };
}

struct value_rules options_value_rules(const struct node *node)
{
    const struct config *config = node->config;
    return (struct value_rules){
        .hash_max_listpack_entries = (size_t)config->hash_max_listpack_entries,
        .hash_max_listpack_value = (size_t)config->hash_max_listpack_value_bytes,
        .set_max_intset_entries = (size_t)config->set_max_intset_entries,
        .set_max_listpack_entries = (size_t)config->set_max_listpack_entries,
        .set_max_listpack_value = (size_t)config->set_max_listpack_value_bytes,
        .zset_max_listpack_entries = (size_t)config->zset_max_listpack_entries,
        .zset_max_listpack_value = (size_t)config->zset_max_listpack_value_bytes,
        .list_max_listpack_size = (int)config->list_max_listpack_size,
        .list_plain_min = node->debug->list_plain_min,
        .list_compress_depth = (unsigned)config->list_compress_depth,
        .hll_sparse_max_bytes = (size_t)config->hll_sparse_max_bytes,
        .stream_node_max_bytes = (size_t)config->stream_node_max_bytes,
        .stream_node_max_entries = (size_t)config->stream_node_max_entries,
        .json_depth_max = (unsigned)config->json.max_path_limit,
        .json_size_max = (size_t)config->json.max_document_size_bytes,
        .bloom = bloom_rules_of(config),
    };
}

void options_engine(const struct node *node, struct engine_settings *settings)
{
    const struct config *config = node->config;
    *settings = (struct engine_settings){
        .acl_opens_channels = config->acl_pubsub_default == CONFIG_CHANNELS_ALL,
        .acl_log_max = (size_t)config->acllog_max_len,
        .bulk_size_max = MIN(config->proto_max_bulk_len_bytes, (int64_t)STRING_SIZE_MAX),
        .query_buffer_max = (size_t)config->client_query_buffer_limit_bytes,
        .database_count = keyspace_database_count(node->keyspace),
        .tracked_keys_max = (size_t)config->tracking_table_max_keys,
        .lazy_expire = config->lazyfree_lazy_expire,
        .lazy_eviction = config->lazyfree_lazy_eviction,
        .lazy_server_del = config->lazyfree_lazy_server_del,
        .is_lfu = is_lfu(config),
        .busy_threshold_ms = config->busy_reply_threshold_ms,
        .script_read_timeout_ms = config->script_read_timeout_ms,
        .logs = {
            [COMMANDLOG_SLOW] = { config->commandlog_execution_slower_than_us,
                                  (size_t)config->commandlog_slow_execution_max_len },
            [COMMANDLOG_LARGE_REQUEST] = { config->commandlog_request_larger_than_bytes,
                                           (size_t)config->commandlog_large_request_max_len },
            [COMMANDLOG_LARGE_REPLY] = { config->commandlog_reply_larger_than_bytes,
                                         (size_t)config->commandlog_large_reply_max_len },
        },
        .latency_threshold_ms = config->latency_monitor_threshold_ms,
        .tracks_latency = config->latency_tracking,
        .memory_max = (size_t)config->maxmemory_bytes,
        .is_importing = config->import_mode,
        .may_evict =
            config->maxmemory_policy != CONFIG_POLICY_NOEVICTION && !config->import_mode,
        .evict = evict_policy_of(config),
        .evict_budget_ns = evict_budget_ns(config->maxmemory_eviction_tenacity),
        .replica_ignores_memory = config->replica_ignore_maxmemory,
        .dump_is_plain = config->rdbcompression == CONFIG_COMPRESSION_NO,
        .lazy_flush = config->lazyfree_lazy_user_flush,
        .dump_is_unchecked = node->debug->skips_checksums,
        .scripts_may_debug = node->debug->scripts_may_debug,
        .output_is_list = node->debug->counts_output_as_list,
        .dump_is_relaxed = config->rdb_version_check == CONFIG_VERSION_RELAXED,
        .skips_unsupported = config->skip_unsupported_keys,
        .availability_zone = config->availability_zone,
        .peers_have_json_module = config->json.peers_have_module,
        .is_proxy_announced = config->standalone.proxy_announce.port != 0,
    };
}

void options_sample_keys(struct node *node)
{
    const struct config *config = node->config;
    struct hot_keys_options options = {
        .top_count = (uint32_t)config->hotkeys_top_k,
        .sampling_percent = (uint32_t)config->hotkeys_sampling_percentage,
        .window_ms = config->hotkeys_window_s * 1000,
    };
    hot_keys_configure(node->engine, options);
}

void options_primary(const struct node *node, struct primary_options *options)
{
    const struct config *config = node->config;
    const struct config_output_limit *limit =
        &config->client_output_buffer_limit.of[CONFIG_CLIENT_REPLICA];
    *options = (struct primary_options){
        .ping_period_ms = config->repl_ping_replica_period_s * 1000,
        .timeout_ms = config->repl_timeout_s * 1000,
        .sync_delay_ms = config->repl_diskless_sync_delay_s * 1000,
        .sync_replicas_max = (unsigned)config->repl_diskless_sync_max_replicas,
        .is_diskless = config->repl_diskless_sync,
        .packs = config->repl_compression != CONFIG_COMPRESSION_NO,
        .backlog_ttl_ms = config->repl_backlog_ttl_s * 1000,
        .replicas_min = (unsigned)config->min_replicas_to_write,
        .lag_max_ms = config->min_replicas_max_lag_s * 1000,
        .output_hard_bytes = (uint64_t)limit->hard_bytes,
        .output_soft_bytes = (uint64_t)limit->soft_bytes,
        .output_soft_ms = limit->soft_seconds * 1000,
        .is_cluster = config->cluster_enabled,
    };
    options->TEST_FIELD(counts_standby) =
        TEST_HOOK(node->options.cluster_plant == PLANT_STANDBY_COUNTS);
}

static void copy_text(char *to, size_t capacity, const char *from)
{
    snprintf(to, capacity, "%s", from);
}

static void options_announced(const struct config *config, struct cluster_options *options)
{
    struct address *address = &options->announced;
    copy_text(address->ip, sizeof(address->ip), config->cluster_announce_ip);
    int64_t port = config->cluster_announce_port ? config->cluster_announce_port : config->port;
    int64_t tls_port = config->cluster_announce_tls_port;
    /* Files older than cluster-announce-tls-port name the TLS port by the other option. */
    if (config->tls_cluster && tls_port == 0 && config->cluster_announce_port != 0) {
        tls_port = config->cluster_announce_port;
        port = config->port;
    }
    int64_t bus = config_bus_port(config);
    if (config->cluster_announce_bus_port) bus = config->cluster_announce_bus_port;
    address->port = (uint16_t)port;
    address->port_other = (uint16_t)(tls_port != 0 ? tls_port : config->tls_port);
    address->bus_port = (uint16_t)bus;
    copy_text(options->hostname, sizeof(options->hostname), config->cluster_announce_hostname);
    copy_text(options->nodename, sizeof(options->nodename),
              config->cluster_announce_human_nodename);
    copy_text(options->client_ipv4, sizeof(options->client_ipv4),
              config->cluster_announce_client_ipv4);
    copy_text(options->client_ipv6, sizeof(options->client_ipv6),
              config->cluster_announce_client_ipv6);
    options->client_port = (uint16_t)config->cluster_announce_client_port;
    options->client_tls_port = (uint16_t)config->cluster_announce_client_tls_port;
    copy_text(options->zone, sizeof(options->zone), config->availability_zone);
}

static struct standalone_info standalone_of(const struct node *node)
{
    const struct config *config = node->config;
    struct standalone_info info = { 0 };
    if (config->standalone.cluster_client_mode != CONFIG_CLIENTS_STANDALONE) return info;
    info.is_present = true;
    info.is_hidden = !config->replica_announced;
    info.sentinel_port = (uint16_t)config->standalone.sentinel_port;
    memcpy(info.run_id.hex, node->run_id, NODE_ID_SIZE);
    return info;
}

bool options_has_password(const struct node *node)
{
    return !acl_user_is_open(engine_acl(node->engine)->default_user);
}

static enum consensus_setting consensus_of(const struct config *config)
{
    switch (config->cluster_consensus) {
    case CONFIG_CONSENSUS_YES: return CONSENSUS_YES;
    case CONFIG_CONSENSUS_NO: return CONSENSUS_NO;
    case CONFIG_CONSENSUS_AUTO: break;
    }
    return CONSENSUS_AUTO;
}

static enum loss_policy loss_policy_of(const struct config *config)
{
    switch (config->cluster_accept_loss) {
    case CONFIG_LOSS_YES: return LOSS_YES;
    case CONFIG_LOSS_NO: return LOSS_NO;
    case CONFIG_LOSS_AUTO: break;
    }
    return LOSS_AUTO;
}

void options_cluster(const struct node *node, struct cluster_options *options,
                     struct cluster_seed *seeds)
{
    static const struct database_set no_databases;
    const struct config *config = node->config;
    *options = (struct cluster_options){
        .boot_id = node->options.boot_id,
        .standalone = standalone_of(node),
        .pinned = config_hides_cluster(config) ? no_databases : config->cluster_pinned_databases,
        .TEST_FIELD(plant) = (enum cluster_plant)node->options.TEST_FIELD(cluster_plant),
        .keeps_files = config->appendonly || config->save.count > 0,
        .has_aof = config->appendonly,
        .syncs_every_write = config->appendonly && config->appendfsync == CONFIG_FSYNC_ALWAYS,
        .skips_random_ping = node->debug->skips_random_ping,
        .skips_reconnection = node->debug->skips_reconnection,
        .removal_timeout_ms = node->debug->removal_timeout_ms,
        .node_timeout_ms = config->cluster_node_timeout_ms,
        .silence_timeout_ms = config->cluster_silence_timeout_ms,
        .manual_failover_timeout_ms = config->cluster_manual_failover_timeout_ms,
        .blacklist_ttl_ms = config->cluster_blacklist_ttl_s * 1000,
        .ping_interval_ms = config->cluster_ping_interval_ms,
        .gossip_percent = (unsigned)config->cluster_message_gossip_percent,
        .repl_ping_period_ms = config->repl_ping_replica_period_s * 1000,
        .replica_validity_factor = (int)config->cluster_replica_validity_factor,
        .migration_barrier = (int)config->cluster_migration_barrier,
        .allow_replica_migration = config->cluster_allow_replica_migration,
        .requires_secret = config->cluster_secret_required,
        .require_full_coverage = config->cluster_require_full_coverage,
        .replica_no_failover = config->cluster_replica_no_failover == CONFIG_NO_FAILOVER_YES ||
                               (config_hides_cluster(config) && config->replica_priority == 0),
        .no_failover_if_empty = config->cluster_replica_no_failover == CONFIG_NO_FAILOVER_IF_EMPTY,
        .replica_priority = (uint32_t)config->cluster_replica_priority,
        .consensus = consensus_of(config),
        .accept_loss = loss_policy_of(config),
        .prefers_replica_voters = config->cluster_voter_preference == CONFIG_VOTERS_REPLICAS,
        .is_witness = config->cluster_voter_only,
        .rebalances = config->cluster_rebalance,
        .has_secret = config->cluster_secret.count > 0 ||
                      (config->cluster_secret_file != NULL && config->cluster_secret_file[0] != 0),
        .has_password = options_has_password(node),
        .shards = (unsigned)config->cluster_shards,
        .replicas_per_shard = (unsigned)config->cluster_replicas_per_shard,
        .seeds = seeds,
        .seed_count = config->cluster_seeds.count,
    };
    options_announced(config, options);
    copy_text(options->name, sizeof(options->name), config->cluster_name);
    copy_text(options->member_name, sizeof(options->member_name), config->cluster_member_name);
    for (size_t i = 0; i < config->cluster_seeds.count; i++) {
        const struct config_seed *seed = &config->cluster_seeds.items[i];
        copy_text(seeds[i].host, sizeof(seeds[i].host), seed->host);
        seeds[i].port = seed->port;
        seeds[i].bus_port = seed->bus_port;
    }
}

static void apply_cluster(struct node *node)
{
    if (node->cluster == NULL) return;
    struct cluster_options options;
    size_t count = node->config->cluster_seeds.count;
    struct cluster_seed *seeds = memory_alloc_zero((count + 1) * sizeof(*seeds));
    options_cluster(node, &options, seeds);
    cluster_configure(node->cluster, &options);
    memory_free(seeds);
}

static void apply_slot_stats(struct node *node)
{
    bool is_on = node->cluster != NULL && node->config->cluster_slot_stats_enabled;
    engine_count_slots(node->engine, is_on);
}

/* A negative limit is a percentage of maxmemory. */
static size_t limit_in_bytes(const struct config *config, int64_t limit)
{
    return (size_t)(limit < 0 ? config->maxmemory_bytes / 100 * -limit : limit);
}

void options_limit_scripts(struct node *node)
{
    const struct config *config = node->config;
    scripts_limit_memory(node->scripts, limit_in_bytes(config, config->script_memory_limit_bytes),
                         limit_in_bytes(config, config->maxmemory_scripts_bytes),
                         node->options.memory_total);
}

void options_apply(struct node *node, uint32_t areas)
{
    const struct config *config = node->config;
    options_engine(node, engine_settings(node->engine));
    options_sample_keys(node);
    engine_settings_changed(node->engine);
    options_limit_scripts(node);
    if (areas & CONFIG_AREA_MEMORY) memory_use_background_thread(config->jemalloc_bg_thread);
    if (areas & CONFIG_AREA_MEMORY)
        keyspace_set_clock(node->keyspace, is_lfu(config) ? KEYSPACE_CLOCK_LFU : KEYSPACE_CLOCK_LRU,
                           (uint32_t)config->lfu_log_factor,
                           (uint32_t)config->lfu_decay_time_minutes);
    if (areas & CONFIG_AREA_MEMORY)
        keyspace_set_protected(node->keyspace, &config->noeviction_databases);
    if (areas & (CONFIG_AREA_ENCODING | CONFIG_AREA_MEMORY)) {
        struct value_rules values = options_value_rules(node);
        keyspace_set_value_rules(node->keyspace, &values);
    }
    if (areas & CONFIG_AREA_NOTIFY) engine_notify(node->engine, config->notify_keyspace_events);
    if (areas & CONFIG_AREA_LOG) log_set_level(config->loglevel);
    if (areas & CONFIG_AREA_CLUSTER) apply_slot_stats(node);
    services_configure(node, CONFIG_STAGE_APPLY, areas);
    if (areas & (CONFIG_AREA_CLUSTER | CONFIG_AREA_ANNOUNCE | CONFIG_AREA_REPLICATION |
                 CONFIG_AREA_LISTEN | CONFIG_AREA_SECRET | CONFIG_AREA_APPENDLOG |
                 CONFIG_AREA_SNAPSHOT))
        apply_cluster(node);
    node->permit_is_stale = true;
}

/* ---- what only the shell can do ----------------------------------------------------------- */

#define AREAS_OF_SHELL                                                                             \
    (CONFIG_AREA_LISTEN | CONFIG_AREA_HTTP | CONFIG_AREA_DIRECTORY | CONFIG_AREA_PROCESS |         \
     CONFIG_AREA_TLS)

bool options_need_shell(uint32_t areas)
{
    return (areas & AREAS_OF_SHELL) != 0;
}

/* In the order in which the shell does them; the first that fails ends the change. */
static const struct {
    uint32_t area;
    const char *reason; /* what a client reads then */
} parts_of_shell[CONFIG_CHANGE_PARTS] = {
    { CONFIG_AREA_DIRECTORY, "No such file or directory" },
    { CONFIG_AREA_TLS, "Unable to update TLS configuration. Check server logs." },
    { CONFIG_AREA_LISTEN, "Unable to listen on this port. Check server logs." },
    { CONFIG_AREA_HTTP, "Unable to listen on this port. Check server logs." },
    { CONFIG_AREA_PROCESS, "Failed to set current oom_score_adj. Check server logs." },
    { CONFIG_AREA_APPENDLOG, "Unable to turn on AOF. Check server logs." },
};

void options_await_shell(struct node *node, struct session *session, uint32_t areas,
                         struct config *before, const struct bytes *pairs, size_t pair_count)
{
    struct config_change *change = node->change;
    ensure(change->before == NULL);
    *change = (struct config_change){ .before = before, .areas = areas };
    change->session_id = session != NULL ? session->id : 0;
    for (size_t i = 0; i < CONFIG_CHANGE_PARTS; i++)
        change->blamed[i] = config_set_blamed(pairs, pair_count, parts_of_shell[i].area);
}

void options_send_to_shell(struct node *node)
{
    node_add_effect(node, NODE_APPLY)->count = (int)(node->change->areas & AREAS_OF_SHELL);
}

static void reply_failure(const struct config_change *change, uint32_t failed_area,
                          struct session *session)
{
    size_t part = 0;
    while (parts_of_shell[part].area != failed_area) part++;
    ensure(part < CONFIG_CHANGE_PARTS);
    const char *name = change->blamed[part] != NULL ? change->blamed[part] : "?";
    if (failed_area == CONFIG_AREA_APPENDLOG) name = "appendonly";
    const char *reason = parts_of_shell[part].reason;
    if (strcmp(name, "bind") == 0 || strcmp(name, "http-bind") == 0)
        reason = "Failed to bind to specified addresses.";
    struct buffer error = { 0 };
    config_set_failed(name, reason, &error);
    resp_error_bytes(&session->writer, buffer_bytes(&error));
    buffer_fini(&error);
}

void options_forget_change(struct node *node)
{
    if (node->change->before != NULL)
        services_configure(node, CONFIG_STAGE_FINAL, node->change->areas);
    config_destroy(node->change->before);
    *node->change = (struct config_change){ .before = NULL };
}

void options_applied(struct node *node, uint32_t failed_area)
{
    struct config_change *change = node->change;
    if (change->before == NULL) return; /* the way back from a failure: nobody waits */
    struct session *session =
        change->session_id ? engine_session_find(node->engine, change->session_id) : NULL;
    if (failed_area != 0) {
        /* The listeners that were closed for the new ones are opened again. */
        config_swap(node->config, change->before);
        options_apply(node, change->areas);
        services_configure(node, CONFIG_STAGE_UNDONE, change->areas);
        uint32_t areas = change->areas & AREAS_OF_SHELL;
        if (failed_area == CONFIG_AREA_TLS) areas &= CONFIG_AREA_DIRECTORY; /* the rest stayed */
        if (areas != 0) node_add_effect(node, NODE_APPLY)->count = (int)areas;
    }
    if (session != NULL) {
        session_unblock(node->engine, session);
        if (failed_area == 0)
            resp_ok(&session->writer);
        else
            reply_failure(change, failed_area, session);
        session_has_output(node->engine, session);
    }
    options_forget_change(node);
}

void options_await_aof(struct node *node, struct session *session, uint32_t areas,
                       struct config *before)
{
    ensure(node->change->before == NULL && !options_need_shell(areas));
    *node->change =
        (struct config_change){ .before = before, .areas = areas, .session_id = session->id };
}

void options_aof_switched(struct node *node, bool is_done)
{
    if (!options_need_shell(node->change->areas))
        options_applied(node, is_done ? 0 : CONFIG_AREA_APPENDLOG);
}
