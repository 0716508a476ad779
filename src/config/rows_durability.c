/* Options of durability: snapshots and the append log. */
#include "config/internal.h"

/* clang-format off */
static const struct config_word version_words[] = {
    { "strict", CONFIG_VERSION_STRICT },
    { "relaxed", CONFIG_VERSION_RELAXED },
    { NULL, 0 },
};

static const struct config_word fsync_words[] = {
    { "everysec", CONFIG_FSYNC_EVERY_SECOND },
    { "always", CONFIG_FSYNC_ALWAYS },
    { "no", CONFIG_FSYNC_NO },
    { NULL, 0 },
};

static const struct config_word compression_words[] = {
    { "no", CONFIG_COMPRESSION_NO },
    { "yes", CONFIG_COMPRESSION_YES },
    { "lzf", CONFIG_COMPRESSION_LZF },
    { "lz4", CONFIG_COMPRESSION_LZ4 },
    { "zstd", CONFIG_COMPRESSION_ZSTD },
    { NULL, 0 },
};

static const struct config_word forkless_words[] = {
    { "require-fork", CONFIG_FORKLESS_NEVER },
    { "prefer-forkless", CONFIG_FORKLESS_PREFERRED },
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "save", .kind = &config_save_list, CONFIG_FIELD(save),
      .preset = "3600 1 300 100 60 10000", .most = CONFIG_SECONDS_MAX, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Save points: pairs of seconds and a minimum number of changes after which a "
              "snapshot is saved. Empty disables automatic snapshots.",
      .more = "\"save 3600 1 300 100\" saves after an hour if there was at least one change, and "
              "after five minutes if there were at least 100. Several lines accumulate; the first "
              "one replaces the default, and save \"\" removes all earlier save points." },
    { .name = "dbfilename", .kind = &config_text, CONFIG_FIELD(dbfilename), .preset = "dump.rdb",
      .check = config_check_file_name, .flags = CONFIG_PROTECTED, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Name of the snapshot (RDB) file in the working directory." },
    { .name = "rdbcompression", .kind = &config_enum, CONFIG_FIELD(rdbcompression), .preset = "yes",
      .words = compression_words, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Compresses snapshots: each long string separately (yes, lzf), or the whole file "
              "(lz4, zstd).",
      .more = "Valkey before 9.2 reads neither lz4 nor zstd. Before going "
              "back to it, set it to yes, then run SAVE and, if the AOF is "
              "enabled, BGREWRITEAOF." },
    { .name = "rdbchecksum", .kind = &config_bool, CONFIG_FIELD(rdbchecksum), .preset = "yes",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Appends a checksum to snapshots, and verifies it on load." },
    { .name = "rdb-del-sync-files", .kind = &config_bool, CONFIG_FIELD(rdb_del_sync_files),
      .preset = "no", .area = CONFIG_AREA_SNAPSHOT,
      .text = "Deletes snapshot files that were written only for replication, if persistence is "
              "disabled." },
    { .name = "rdb-save-incremental-fsync", .kind = &config_bool,
      CONFIG_FIELD(rdb_save_incremental_fsync), .preset = "yes", .area = CONFIG_AREA_SNAPSHOT,
      .text = "Syncs a snapshot to disk incrementally while it is written.",
      .unused = "a snapshot is synced once, when it is complete" },
    { .name = "forkless-infrastructure-enabled", .kind = &config_bool,
      CONFIG_FIELD(unused.forkless_infrastructure_enabled), .preset = "no",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Makes snapshots without a fork possible.",
      .unused = "no snapshot forks" },
    { .name = "forkless-policy", .kind = &config_enum, CONFIG_FIELD(unused.forkless_policy),
      .preset = "require-fork", .words = forkless_words, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Whether snapshots are made without a fork where that is possible.",
      .unused = "no snapshot forks" },
    { .name = "rdb-version-check", .kind = &config_enum, CONFIG_FIELD(rdb_version_check),
      .preset = "strict", .words = version_words, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Whether a snapshot of an unknown RDB version is rejected (strict) or loaded if "
              "possible (relaxed)." },
    { .name = "json.peers-have-module", .kind = &config_bool,
      CONFIG_FIELD(json.peers_have_module), .preset = "no", .flags = CONFIG_OURS,
      .area = CONFIG_AREA_REPLICATION,
      .text = "Whether replicas that run Valkey have valkey-json, and so may get JSON documents.",
      .more = "Eir cannot find that out. With yes, one that lacks the module loses them." },
    { .name = "skip-unsupported-keys", .kind = &config_bool, CONFIG_FIELD(skip_unsupported_keys),
      .preset = "no", .flags = CONFIG_OURS, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Drops keys of types that Eir does not have, such as vector sets and arrays, "
              "instead of refusing the file or the primary that holds them.",
      .more = "The log says how many keys of each type were dropped. An AOF of Valkey or Eir is "
              "also loaded without the writes that this server cannot apply." },
    { .name = "stop-writes-on-bgsave-error", .kind = &config_bool,
      CONFIG_FIELD(stop_writes_on_bgsave_error), .preset = "yes", .area = CONFIG_AREA_SNAPSHOT,
      .text = "Rejects writes after a failed snapshot, so that the failure is noticed.",
      .more = "Writes are accepted again as soon as a snapshot succeeds." },
    { .name = "appendonly", .kind = &config_bool, CONFIG_FIELD(appendonly), .preset = "no",
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Writes every change to the append-only file (AOF), from which the data is restored "
              "at startup.",
      .more = "If only a snapshot exists, the AOF starts from it. When enabled with CONFIG SET, "
              "the AOF protects the data once its first rewrite has finished. See "
              "docs/persistence.md." },
    { .name = "appendfilename", .kind = &config_text, CONFIG_FIELD(appendfilename),
      .preset = "appendonly.aof", .check = config_check_log_name, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Prefix of the AOF file names." },
    { .name = "appenddirname", .kind = &config_text, CONFIG_FIELD(appenddirname),
      .preset = "appendonlydir", .check = config_check_directory_name, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Directory of the AOF files, inside the working directory." },
    { .name = "appendfsync", .kind = &config_enum, CONFIG_FIELD(appendfsync), .preset = "everysec",
      .words = fsync_words, .area = CONFIG_AREA_APPENDLOG,
      .text = "When the AOF is synced to disk: before a write is acknowledged (always), once a "
              "second (everysec), or when the kernel decides (no).",
      .more = "With always, a client that reads a value which is not synced yet also waits. With "
              "everysec, no write waits for a slow sync, so a power loss takes all writes that "
              "the disk is behind." },
    { .name = "aof-queue-limit", .kind = &config_memory, CONFIG_FIELD(aof_queue_limit_bytes),
      .preset = "67108864", .min = 65536, .max = INT64_MAX, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Bytes of AOF data that may be queued in memory for the disk.",
      .more = "Writes wait while this much is not written yet. Written data stay in memory until "
              "they are synced, but only up to this size; beyond it, a failed sync causes a "
              "rewrite." },
    { .name = "aof-inline-writes", .kind = &config_bool, CONFIG_FIELD(aof_inline_writes),
      .preset = "yes", .flags = CONFIG_OURS, .area = CONFIG_AREA_APPENDLOG,
      .text = "Lets the main thread append to the AOF while the disk is quick, which answers "
              "writes sooner.",
      .more = "If the disk begins to hang during such an append, all clients wait for it. With "
              "no, a background thread makes every append." },
    { .name = "no-appendfsync-on-rewrite", .kind = &config_bool,
      CONFIG_FIELD(no_appendfsync_on_rewrite), .preset = "no", .area = CONFIG_AREA_APPENDLOG,
      .text = "Skips AOF syncs during a snapshot or an AOF rewrite." },
    { .name = "auto-aof-rewrite-percentage", .kind = &config_int,
      CONFIG_FIELD(auto_aof_rewrite_percentage), .preset = "100", .max = INT32_MAX,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Growth of the AOF, in percent, that triggers a rewrite; 0 disables automatic "
              "rewrites." },
    { .name = "auto-aof-rewrite-min-size", .kind = &config_memory,
      CONFIG_FIELD(auto_aof_rewrite_min_size_bytes), .preset = "67108864", .max = INT64_MAX,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Minimum size of the AOF for an automatic rewrite." },
    { .name = "aof-load-truncated", .kind = &config_bool, CONFIG_FIELD(aof_load_truncated),
      .preset = "yes", .area = CONFIG_AREA_APPENDLOG,
      .text = "Loads an AOF whose last record is incomplete. With no, the server refuses to "
              "start." },
    { .name = "aof-use-rdb-preamble", .kind = &config_bool, CONFIG_FIELD(aof_use_rdb_preamble),
      .preset = "yes", .area = CONFIG_AREA_APPENDLOG,
      .text = "Writes the base of a rewritten AOF in RDB format, which loads faster." },
    { .name = "aof-timestamp-enabled", .kind = &config_bool, CONFIG_FIELD(aof_timestamp_enabled),
      .preset = "no", .area = CONFIG_AREA_APPENDLOG,
      .text = "Writes timestamps to the AOF, for point-in-time recovery." },
    { .name = "aof-rewrite-incremental-fsync", .kind = &config_bool,
      CONFIG_FIELD(aof_rewrite_incremental_fsync), .preset = "yes", .area = CONFIG_AREA_APPENDLOG,
      .text = "Syncs the AOF to disk incrementally during a rewrite." },
};
/* clang-format on */

const struct config_table config_table_durability = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "DURABILITY",
};
