/* The kinds of value that a configuration holds: words that are choices, and small lists. */
#ifndef EIR_CONFIG_TYPES_H
#define EIR_CONFIG_TYPES_H

#include "base/bytes.h"
#include "base/database_set.h"

enum config_who { CONFIG_WHO_NOBODY, CONFIG_WHO_EVERYBODY, CONFIG_WHO_LOCAL }; /* no yes local */
enum config_fsync { CONFIG_FSYNC_EVERY_SECOND, CONFIG_FSYNC_ALWAYS, CONFIG_FSYNC_NO };
enum config_endpoint { CONFIG_ENDPOINT_IP, CONFIG_ENDPOINT_HOSTNAME, CONFIG_ENDPOINT_UNKNOWN };
enum config_save_behaviour { CONFIG_SAVE_SYNC, CONFIG_SAVE_BEST_EFFORT };
enum config_voters { CONFIG_VOTERS_PRIMARIES, CONFIG_VOTERS_REPLICAS };
enum config_consensus { CONFIG_CONSENSUS_AUTO, CONFIG_CONSENSUS_YES, CONFIG_CONSENSUS_NO };
enum config_loss { CONFIG_LOSS_AUTO, CONFIG_LOSS_YES, CONFIG_LOSS_NO };
enum config_log_format { CONFIG_LOG_LEGACY, CONFIG_LOG_LOGFMT, CONFIG_LOG_JSON };
enum config_log_time { CONFIG_TIME_LEGACY, CONFIG_TIME_ISO8601, CONFIG_TIME_MILLISECONDS };
enum config_oom { CONFIG_OOM_NO, CONFIG_OOM_YES, CONFIG_OOM_ABSOLUTE };
enum config_channels { CONFIG_CHANNELS_NONE, CONFIG_CHANNELS_ALL };
/* What "yes" means is the option's matter; it is kept apart so that it is shown as it was set. */
enum config_compression {
    CONFIG_COMPRESSION_NO,
    CONFIG_COMPRESSION_YES,
    CONFIG_COMPRESSION_LZF,
    CONFIG_COMPRESSION_LZ4,
    CONFIG_COMPRESSION_ZSTD,
};

enum config_no_failover {
    CONFIG_NO_FAILOVER_NO,
    CONFIG_NO_FAILOVER_YES,
    CONFIG_NO_FAILOVER_IF_EMPTY,
};

enum config_load {
    CONFIG_LOAD_DISABLED,
    CONFIG_LOAD_ON_EMPTY,
    CONFIG_LOAD_SWAP,
    CONFIG_LOAD_FLUSH
};
enum config_propagation {
    CONFIG_PROPAGATION_IGNORE,
    CONFIG_PROPAGATION_PANIC,
    CONFIG_PROPAGATION_PANIC_ON_REPLICAS
};
enum config_version_check { CONFIG_VERSION_STRICT, CONFIG_VERSION_RELAXED };
enum config_tls_auth { CONFIG_TLS_AUTH_NO, CONFIG_TLS_AUTH_YES, CONFIG_TLS_AUTH_OPTIONAL };
enum config_tls_user { CONFIG_TLS_USER_OFF, CONFIG_TLS_USER_CN, CONFIG_TLS_USER_URI };
/* As enum loop_choice of os/loop.h, which this folder does not see. */
enum config_loop { CONFIG_LOOP_AUTO, CONFIG_LOOP_EPOLL, CONFIG_LOOP_URING };

enum config_supervised {
    CONFIG_SUPERVISED_NO,
    CONFIG_SUPERVISED_SYSTEMD,
    CONFIG_SUPERVISED_UPSTART,
    CONFIG_SUPERVISED_AUTO
};
enum config_policy {
    CONFIG_POLICY_VOLATILE_LRU,
    CONFIG_POLICY_VOLATILE_LFU,
    CONFIG_POLICY_VOLATILE_RANDOM,
    CONFIG_POLICY_VOLATILE_TTL,
    CONFIG_POLICY_ALLKEYS_LRU,
    CONFIG_POLICY_ALLKEYS_LFU,
    CONFIG_POLICY_ALLKEYS_RANDOM,
    CONFIG_POLICY_NOEVICTION
};

/* shutdown-on-sigterm, shutdown-on-sigint: several may be given; none is `default`. */
enum config_shutdown {
    CONFIG_SHUTDOWN_SAVE = 1,
    CONFIG_SHUTDOWN_NOSAVE = 2,
    CONFIG_SHUTDOWN_NOW = 4,
    CONFIG_SHUTDOWN_FORCE = 8,
    CONFIG_SHUTDOWN_SAFE = 16,
    CONFIG_SHUTDOWN_FAILOVER = 32
};

/* notify-keyspace-events: bit n belongs to the n-th character of this text; 'A' stands for all
 * but K, E, m and n. */
#define CONFIG_NOTIFY_LETTERS "KEg$lshzxetdmn"
enum config_notify {
    CONFIG_NOTIFY_KEYSPACE = 1 << 0,
    CONFIG_NOTIFY_KEYEVENT = 1 << 1,
    CONFIG_NOTIFY_GENERIC = 1 << 2,
    CONFIG_NOTIFY_STRING = 1 << 3,
    CONFIG_NOTIFY_LIST = 1 << 4,
    CONFIG_NOTIFY_SET = 1 << 5,
    CONFIG_NOTIFY_HASH = 1 << 6,
    CONFIG_NOTIFY_ZSET = 1 << 7,
    CONFIG_NOTIFY_EXPIRED = 1 << 8,
    CONFIG_NOTIFY_EVICTED = 1 << 9,
    CONFIG_NOTIFY_STREAM = 1 << 10,
    CONFIG_NOTIFY_MODULE = 1 << 11,
    CONFIG_NOTIFY_KEYMISS = 1 << 12,
    CONFIG_NOTIFY_NEW = 1 << 13,
    CONFIG_NOTIFY_ALL = 0xffc
};

struct config_words {
    char **items; /* owned, as is each word */
    size_t count;
};

struct config_save_point {
    int64_t seconds;
    int64_t changes;
};

struct config_save_points {
    struct config_save_point *items; /* owned */
    size_t count;
};

/* One `host:port` or `host:port@busport`; bus_port 0 means: derived from port. */
struct config_seed {
    char *host; /* owned; an IPv6 address without brackets */
    uint16_t port;
    uint16_t bus_port;
};

struct config_seeds {
    struct config_seed *items; /* owned */
    size_t count;
};

enum config_client_class {
    CONFIG_CLIENT_NORMAL,
    CONFIG_CLIENT_REPLICA,
    CONFIG_CLIENT_PUBSUB,
    CONFIG_CLIENT_CLASS_COUNT
};

struct config_output_limit {
    int64_t hard_bytes; /* 0: none */
    int64_t soft_bytes;
    int64_t soft_seconds;
};

struct config_output_limits {
    struct config_output_limit of[CONFIG_CLIENT_CLASS_COUNT];
};

struct config_oom_values {
    int of[3]; /* primary, replica, child process */
};

struct config_percentiles {
    double *items; /* owned */
    size_t count;
};

/* A text of any bytes, zero among them: a password. */
struct config_secret {
    char *data; /* owned; NULL while size is 0 */
    size_t size;
    /* It came from the environment or an included file, so CONFIG REWRITE does not copy it. */
    bool is_from_elsewhere;
};

static inline struct bytes config_secret_bytes(const struct config_secret *secret)
{
    return bytes_of(secret->data, secret->size);
}

/* Where a line stands; a later one of these overrides an earlier one. */
enum config_origin {
    CONFIG_FROM_INCLUDE,
    CONFIG_FROM_FILE,
    CONFIG_FROM_REWRITE, /* in the file, below "# Generated by CONFIG REWRITE" */
    CONFIG_FROM_ARGUMENTS,
};

/* A line `user NAME RULE...` or `role NAME RULE...`. */
struct config_user {
    const struct bytes *words; /* owned, in one block with their text; the name first */
    size_t count;
    int64_t line;
    enum config_origin origin;
    bool is_role;
    bool is_implied; /* by requirepass or an include: written only in place of an older line */
};

struct config_users {
    struct config_user *items; /* owned; roles, then users, each in the order of their names */
    size_t count;
    size_t capacity;
};

struct config_replicaof {
    char *host; /* owned; empty: a primary */
    int64_t port;
};

/* From `rename-command OLD NEW` lines, in order; an empty `to` removes the command. */
struct config_rename {
    char *from; /* owned */
    char *to;   /* owned */
    int64_t line;
};

struct config_renames {
    struct config_rename *items; /* owned */
    size_t count;
};

enum config_bloom_module { CONFIG_BLOOM_NONE, CONFIG_BLOOM_REDIS, CONFIG_BLOOM_VALKEY };

/* The options whose names begin with "bf". */
struct config_bloom {
    struct config_bloom_defaults {
        int64_t capacity;
        int64_t expansion;
        char *rate; /* owned */
    } redis, valkey;
    char *ratio; /* owned */
    int64_t size_max_bytes;
    int module, peers_have_module; /* enum config_bloom_module */
    bool has_random_seed;
    bool is_defragmented;
};

enum config_search_resp3 { CONFIG_SEARCH_BY_CLIENT, CONFIG_SEARCH_MAPS, CONFIG_SEARCH_ARRAYS };

/* The options whose names begin with "search-". */
struct config_search {
    int64_t default_dialect;
    int64_t timeout_ms;
    int resp3_replies; /* enum config_search_resp3 */
    bool peers_have_module;
};

/* The options whose names begin with "json.". */
struct config_json {
    int64_t max_path_limit;
    int64_t max_document_size_bytes;
    bool peers_have_module;
};

#endif
