/* Handles configuration lines for options, values and modules that Redis 7.4 to 8.10 has and
 * Valkey lacks, and for options of valkey-json that Eir lacks.
 *
 * Such a line is ignored with a warning if it only tunes something, or if using the missing feature
 * gives a clear error, such as an unknown command or a refused file. The server refuses to start if
 * ignoring the line would silently change behaviour, such as which keys are evicted or which events
 * are published. */
#include "config/redis.h"

#include "base/ensure.h"
#include "base/glob.h"
#include "base/number.h"
#include "config/internal.h"

/* ---- options ---- */

#define NO_ARRAYS      "arrays are not supported"
#define NO_BACKUP      "backups are taken by eir-cli --cluster backup, not by BACKUP"
#define NO_IDEMPOTENCY "XADD does not support idempotent producers"
#define NO_MIGRATION   "slots are moved by CLUSTER MIGRATESLOTS, not by CLUSTER MIGRATION"
#define NO_MODULE      "the module that it configures is not supported"
#define NO_RDB_CHANNEL "a full sync uses one connection"
#define NO_TEMPLATES   "hashes do not share their field names"

/* The bounds of options that only Redis has are not checked, since their values are not used. */
#define NUMBER .kind = &config_int, .min = INT64_MIN, .max = INT64_MAX
#define MEMORY .kind = &config_memory, .max = INT64_MAX
#define SWITCH .kind = &config_bool
/* The options of Redis modules accept any text, because modules define their own value formats.
 * They are marked as secret, because some modules have taken passwords in them. */
#define OF_MODULE .kind = &config_text, .flags = CONFIG_SECRET, .unused = NO_MODULE
#define OF_SEARCH                                                                                  \
    .kind = &config_text, .flags = CONFIG_SECRET,                                                  \
    .unused = "search is built in, and has only the options that CONFIG GET search-* shows"

/* clang-format off */
static const struct config_row rows[] = {
    { .name = "aof-load-corrupt-tail-max-size", NUMBER,
      .unused = "up to 4 KiB of garbage at the end of the AOF are cut off, and more stops the "
                "start" },
    { .name = "array-slice-size", NUMBER, .unused = NO_ARRAYS },
    { .name = "array-sparse-kmax", NUMBER, .unused = NO_ARRAYS },
    { .name = "array-sparse-kmin", NUMBER, .unused = NO_ARRAYS },
    { .name = "backup-sealed-ttl", NUMBER, .unused = NO_BACKUP },
    { .name = "backupdirname", .kind = &config_text, .unused = NO_BACKUP },
    { .name = "cluster-compatibility-sample-ratio", NUMBER,
      .unused = "commands that would fail in a cluster are not counted" },
    { .name = "cluster-slot-migration-handoff-max-lag-bytes", MEMORY, .unused = NO_MIGRATION },
    { .name = "cluster-slot-migration-max-archived-tasks", NUMBER, .unused = NO_MIGRATION },
    { .name = "cluster-slot-migration-sync-buffer-drain-timeout", NUMBER, .unused = NO_MIGRATION },
    { .name = "cluster-slot-migration-write-pause-timeout", NUMBER, .unused = NO_MIGRATION },
    { .name = "hash-max-template-entries", NUMBER, .unused = NO_TEMPLATES },
    { .name = "hash-min-template-entries", NUMBER, .unused = NO_TEMPLATES },
    { .name = "hash-rdb-load-max-template-entries", NUMBER, .unused = NO_TEMPLATES },
    { .name = "hash-rdb-load-min-template-entries", NUMBER, .unused = NO_TEMPLATES },
    { .name = "hash-rdb-load-template-disassembly-threshold", NUMBER, .unused = NO_TEMPLATES },
    { .name = "key-memory-histograms", SWITCH, .unused = "INFO has no histograms of key sizes" },
    { .name = "lazyexpire-nested-arbitrary-keys", SWITCH,
      .unused = "expired keys are never returned, whenever they are deleted" },
    { .name = "lookahead", NUMBER, .unused = "Eir chooses how many requests it parses ahead" },
    { .name = "repl-compression-max-latency", NUMBER,
      .unused = "the replication stream is never held back for compression" },
    { .name = "repl-rdb-channel", SWITCH, .unused = NO_RDB_CHANNEL },
    { .name = "replica-full-sync-buffer-limit", MEMORY, .unused = NO_RDB_CHANNEL },
    { .name = "slowlog-entry-max-argc", NUMBER,
      .unused = "the slow log keeps up to 32 arguments of a command" },
    { .name = "slowlog-entry-max-string-len", NUMBER,
      .unused = "the slow log keeps up to 128 bytes of an argument" },
    { .name = "stream-idmp-duration", NUMBER, .unused = NO_IDEMPOTENCY },
    { .name = "stream-idmp-maxsize", NUMBER, .unused = NO_IDEMPOTENCY },
    { .name = "vset-force-single-threaded-execution", SWITCH,
      .unused = "vector sets are not supported" },

    /* Ignoring one of these would load other data, or admit peers that Redis keeps out. */
    { .name = "cluster-bus-port-protected-mode", SWITCH, .flags = CONFIG_NEVER, .preset = "no",
      .unused = "cluster-bus-port-protected-mode is not supported, so Eir would also start without "
                "TLS on the cluster bus. Set 'tls-cluster yes' in its place" },
    { .name = "preload-file", .kind = &config_text, .flags = CONFIG_NEVER, .preset = "",
      .unused = "preload-file is not supported, so Eir would load its usual files. In its place, "
                "copy the snapshot to 'dbfilename', or the AOF to 'appenddirname'" },
    { .name = "tls-expected-peer-name", .kind = &config_text, .flags = CONFIG_NEVER, .preset = "",
      .unused = "tls-expected-peer-name is not supported, so Eir would accept a peer of any name. "
                "In its place, trust only a CA that signs nothing but your own certificates" },

    /* The options of Redis's cuckoo filters and time series are listed by full name. Matching a
     * prefix such as "ts-" would accept ts-port, which is a misspelt tls-port and must be
     * refused. */
    { .name = "cf-bucket-size", OF_MODULE },
    { .name = "cf-expansion-factor", OF_MODULE },
    { .name = "cf-initial-size", OF_MODULE },
    { .name = "cf-max-expansions", OF_MODULE },
    { .name = "cf-max-iterations", OF_MODULE },
    { .name = "ts-chunk-size-bytes", OF_MODULE },
    { .name = "ts-compaction-policy", OF_MODULE },
    { .name = "ts-duplicate-policy", OF_MODULE },
    { .name = "ts-encoding", OF_MODULE },
    { .name = "ts-ignore-max-time-diff", OF_MODULE },
    { .name = "ts-ignore-max-val-diff", OF_MODULE },
    { .name = "ts-num-threads", OF_MODULE },
    { .name = "ts-retention-policy", OF_MODULE },
};

/* Options of the search and JSON modules are matched by prefix, because each release of those adds
 * some. */
static const struct config_row prefix_rows[] = {
    { .name = "search-", OF_SEARCH },
    { .name = "search.", OF_SEARCH },
    { .name = "json.", .kind = &config_text,
      .unused = "JSON is built in, and has only the options that CONFIG GET json.* shows" },
};
/* clang-format on */

const struct config_row *config_redis_row_find(struct bytes name)
{
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (bytes_is_word(name, rows[i].name)) return &rows[i];
    for (size_t i = 0; i < COUNT_OF(prefix_rows); i++) {
        size_t prefix = strlen(prefix_rows[i].name);
        if (name.size > prefix && config_is_plain(name) &&
            bytes_is_word(bytes_of(name.data, prefix), prefix_rows[i].name))
            return &prefix_rows[i];
    }
    return NULL;
}

bool config_redis_value_check(const struct config_row *row, const struct bytes *words, size_t count,
                              struct buffer *reason)
{
    union {
        int64_t number;
        char *text;
    } field = { 0 };
    ensure(row->kind->size <= sizeof(field));
    bool is_read = row->kind->read(row, words, count, false, &field, reason);
    if (row->kind->fini != NULL) row->kind->fini(&field);
    return is_read;
}

/* ---- values ---- */

static bool policy_translate(struct config_translation *into, struct bytes value)
{
    bool is_volatile = bytes_is_word(value, "volatile-lrm");
    if (!is_volatile && !bytes_is_word(value, "allkeys-lrm")) return false;
    const char *keys = is_volatile ? "volatile" : "allkeys";
    buffer_append_text(&into->value, "noeviction");
    buffer_printf(&into->refusal,
                  "%s-lrm is a policy of Redis that is not supported, and any other one evicts "
                  "other keys. Choose one: %s-lru is the closest, but counts reads too",
                  keys, keys);
    return true;
}

static bool events_translate(struct config_translation *into, struct bytes value)
{
    char unpublished = '\0';
    for (size_t i = 0; i < value.size; i++) {
        if (bytes_index_of(BYTES("ocSTIV"), value.data[i]) >= 0)
            unpublished = value.data[i];
        else if (value.data[i] != 'a')
            buffer_append_byte(&into->value, value.data[i]);
    }
    if (bytes_index_of(value, 'a') >= 0)
        buffer_append_text(&into->unused, "the event class 'a' is left out, because " NO_ARRAYS);
    if (unpublished != '\0')
        buffer_printf(&into->refusal,
                      "The event class '%c' of Redis is not supported, and its subscribers would "
                      "wait in vain. Remove o, c, S, T, I and V once no client needs them",
                      unpublished);
    return into->value.size < value.size;
}

/* Redis's repl-diskless-load flushdb is called flush-before-load in Valkey. */
static bool diskless_load_translate(struct config_translation *into, struct bytes value)
{
    if (!bytes_is_word(value, "flushdb")) return false;
    buffer_append_text(&into->value, "flush-before-load");
    return true;
}

/* Redis's repl-compression is a level of Zstandard, of which 0 means off. */
static bool compression_translate(struct config_translation *into, struct bytes value)
{
    enum { LEVEL_MAX = 22 };
    int64_t level;
    if (!number_parse(value, &level) || level < 0 || level > LEVEL_MAX) return false;
    buffer_append_text(&into->value, level > 0 ? "yes" : "no");
    if (level > 0)
        buffer_append_text(&into->unused, "the level is left out, because Eir compresses with LZ4, "
                                          "and never on a link with Redis");
    return true;
}

/* For cluster-slot-stats-enabled, Redis takes a list of what to count. Here, time and traffic are
 * counted together. */
static bool slot_stats_translate(struct config_translation *into, struct bytes value)
{
    if (bytes_is_word(value, "yes") || bytes_is_word(value, "no")) return false;
    bool is_enabled = false, wants_memory = false;
    for (struct bytes word; bytes_next_part(&value, ' ', &word);) {
        if (bytes_is_word(word, "cpu") || bytes_is_word(word, "net") || bytes_is_word(word, "yes"))
            is_enabled = true;
        else if (bytes_is_word(word, "mem"))
            wants_memory = true;
        else
            return false;
    }
    buffer_append_text(&into->value, is_enabled ? "yes" : "no");
    if (wants_memory)
        buffer_append_text(&into->unused, "mem is left out, because CLUSTER SLOT-STATS has no "
                                          "memory-bytes");
    return is_enabled || wants_memory;
}

static const struct {
    const char *option;
    bool (*translate)(struct config_translation *into, struct bytes value);
    bool takes_many; /* the option takes several words, which `translate` gets joined by spaces */
} translators[] = {
    { "maxmemory-policy", policy_translate, false },
    { "notify-keyspace-events", events_translate, false },
    { "repl-compression", compression_translate, false },
    { "repl-diskless-load", diskless_load_translate, false },
    { "cluster-slot-stats-enabled", slot_stats_translate, true },
};

bool config_translation_init(struct config_translation *translation, const struct config_row *row,
                             const struct bytes *words, size_t count)
{
    *translation = (struct config_translation){ 0 };
    size_t at = 0;
    while (at < COUNT_OF(translators) && strcmp(translators[at].option, row->name) != 0) at++;
    if (at == COUNT_OF(translators) || count == 0) return false;
    if (count > 1 && !translators[at].takes_many) return false;

    struct buffer value = { 0 };
    for (size_t i = 0; i < count; i++) {
        if (i > 0) buffer_append_byte(&value, ' ');
        buffer_append(&value, words[i]);
    }
    bool is_translated = translators[at].translate(translation, buffer_bytes(&value));
    buffer_fini(&value);
    if (!is_translated) config_translation_fini(translation);
    return is_translated;
}

void config_translation_fini(struct config_translation *translation)
{
    buffer_fini(&translation->value);
    buffer_fini(&translation->unused);
    buffer_fini(&translation->refusal);
}

/* ---- modules ---- */

static struct bytes file_of(struct bytes path)
{
    size_t start = path.size;
    while (start > 0 && path.data[start - 1] != '/') start--;
    return bytes_from(path, start);
}

enum config_bloom_module config_bloom_module_of(struct bytes path)
{
    struct bytes file = file_of(path);
    if (bytes_equal(file, BYTES("redisbloom.so"))) return CONFIG_BLOOM_REDIS;
    return glob_matches(BYTES("*valkey?bloom.so"), file) ? CONFIG_BLOOM_VALKEY : CONFIG_BLOOM_NONE;
}

bool config_is_redisearch(struct bytes path)
{
    return bytes_equal(file_of(path), BYTES("redisearch.so"));
}

/* Returns why loading the module at `path` can be skipped, or NULL. Redis 8 loads the Bloom,
 * search, time series and JSON modules whether they are used or not. They only add types and
 * commands, so using a missing one gives an error. An unknown module is not skipped, since it may
 * authenticate clients or filter commands. */
const char *config_redis_module_unused(struct bytes path)
{
    struct bytes file = file_of(path);
    if (config_bloom_module_of(path) == CONFIG_BLOOM_VALKEY)
        return "Bloom filters are built in. Give the module's options on lines of their own";
    if (config_bloom_module_of(path) == CONFIG_BLOOM_REDIS)
        return "Bloom filters are built in; the commands of the module's other types are unknown, "
               "and data with their keys is refused";
    if (bytes_equal(file, BYTES("libjson.so"))) return "JSON is built in";
    if (bytes_equal(file, BYTES("rejson.so")))
        return "JSON is built in, with the commands of valkey-json, some of which differ";
    if (config_is_redisearch(path))
        return "search is built in, but lacks some of the module's commands and options. The line "
               "makes search-default-dialect the module's, so set that before you remove it";
    if (bytes_equal(file, BYTES("libsearch.so")))
        return "search is built in, but lacks some of the module's commands and options";
    if (bytes_equal(file, BYTES("redistimeseries.so")))
        return "modules are not supported; the commands of this one are unknown, and data "
               "with its keys is refused";
    return NULL;
}
