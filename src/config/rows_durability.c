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
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "save", .kind = &config_save_list, CONFIG_FIELD(save),
      .preset = "3600 1 300 100 60 10000", .area = CONFIG_AREA_SNAPSHOT,
      .text = "When a snapshot is taken: pairs of seconds and of changes that must have happened "
              "in them; empty takes none.",
      .more = "\"save 3600 1 300 100\" takes a snapshot after an hour if anything changed, and "
              "after five minutes if a hundred changes were made. Lines add up; the first one "
              "replaces the default, and save \"\" removes all that stand before it." },
    { .name = "dbfilename", .kind = &config_text, CONFIG_FIELD(dbfilename), .preset = "dump.rdb",
      .check = config_check_file_name, .flags = CONFIG_PROTECTED, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Name of the snapshot in the working directory." },
    { .name = "rdbcompression", .kind = &config_enum, CONFIG_FIELD(rdbcompression), .preset = "yes",
      .words = compression_words, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Compresses snapshots: each long text by itself (yes, lzf), or the whole file (lz4).",
      .more = "Valkey before 9.2 and the first release of Eir cannot read what lz4 writes. Before "
              "going back to them set yes, then SAVE and, with an append log, BGREWRITEAOF." },
    { .name = "rdbchecksum", .kind = &config_bool, CONFIG_FIELD(rdbchecksum), .preset = "yes",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Ends snapshots with a checksum, which is checked when they are loaded." },
    { .name = "rdb-del-sync-files", .kind = &config_bool, CONFIG_FIELD(rdb_del_sync_files),
      .preset = "no", .area = CONFIG_AREA_SNAPSHOT,
      .text = "Removes snapshots that served only to feed replicas, where nothing else is "
              "durable." },
    { .name = "rdb-save-incremental-fsync", .kind = &config_bool,
      CONFIG_FIELD(rdb_save_incremental_fsync), .preset = "yes", .area = CONFIG_AREA_SNAPSHOT,
      .text = "Gives a snapshot to the disk piece by piece while it is written.",
      .unused = "a snapshot is synced as a whole before it counts" },
    { .name = "rdb-version-check", .kind = &config_enum, CONFIG_FIELD(rdb_version_check),
      .preset = "strict", .words = version_words, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Whether a snapshot of an unknown version is refused or tried." },
    { .name = "stop-writes-on-bgsave-error", .kind = &config_bool,
      CONFIG_FIELD(stop_writes_on_bgsave_error), .preset = "yes", .area = CONFIG_AREA_SNAPSHOT,
      .text = "Refuses writes while snapshots fail, so that somebody notices.",
      .more = "Writes are accepted again as soon as a snapshot succeeds." },
    { .name = "appendonly", .kind = &config_bool, CONFIG_FIELD(appendonly), .preset = "no",
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Writes every change to a log, from which the data are rebuilt after a crash.",
      .more = "Switched on over a snapshot, the log starts from that. After CONFIG SET it keeps "
              "the data once its first rewrite has ended. See docs/append-log.md." },
    { .name = "appendfilename", .kind = &config_text, CONFIG_FIELD(appendfilename),
      .preset = "appendonly.aof", .check = config_check_log_name, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "First part of the names of the log's files." },
    { .name = "appenddirname", .kind = &config_text, CONFIG_FIELD(appenddirname),
      .preset = "appendonlydir", .check = config_check_directory_name, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Directory of the log's files, inside the working directory." },
    { .name = "appendfsync", .kind = &config_enum, CONFIG_FIELD(appendfsync), .preset = "everysec",
      .words = fsync_words, .area = CONFIG_AREA_APPENDLOG,
      .text = "When the log is forced to the disk: before a write is answered, every second, or "
              "when the system likes.",
      .more = "With always, whoever reads a value that is not on the disk yet waits for it too. "
              "With everysec, writers wait while the disk is two seconds behind." },
    { .name = "aof-queue-limit", .kind = &config_memory, CONFIG_FIELD(aof_queue_limit_bytes),
      .preset = "67108864", .min = 65536, .max = INT64_MAX, .flags = CONFIG_OURS,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Bytes of the log that may wait in memory for the disk; beyond it writers wait." },
    { .name = "no-appendfsync-on-rewrite", .kind = &config_bool,
      CONFIG_FIELD(no_appendfsync_on_rewrite), .preset = "no", .area = CONFIG_AREA_APPENDLOG,
      .text = "Does not force the log to the disk while a snapshot or a new log is written." },
    { .name = "auto-aof-rewrite-percentage", .kind = &config_int,
      CONFIG_FIELD(auto_aof_rewrite_percentage), .preset = "100", .max = INT32_MAX,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Growth of the log, in percent, at which it is written anew; 0 never does it." },
    { .name = "auto-aof-rewrite-min-size", .kind = &config_memory,
      CONFIG_FIELD(auto_aof_rewrite_min_size_bytes), .preset = "67108864", .max = INT64_MAX,
      .area = CONFIG_AREA_APPENDLOG,
      .text = "Size of the log below which it is not written anew." },
    { .name = "aof-load-truncated", .kind = &config_bool, CONFIG_FIELD(aof_load_truncated),
      .preset = "yes", .area = CONFIG_AREA_APPENDLOG,
      .text = "Loads a log whose last record is torn; else the server does not start." },
    { .name = "aof-use-rdb-preamble", .kind = &config_bool, CONFIG_FIELD(aof_use_rdb_preamble),
      .preset = "yes", .area = CONFIG_AREA_APPENDLOG,
      .text = "Starts a rewritten log with a snapshot, which loads faster." },
    { .name = "aof-timestamp-enabled", .kind = &config_bool, CONFIG_FIELD(aof_timestamp_enabled),
      .preset = "no", .area = CONFIG_AREA_APPENDLOG,
      .text = "Notes the time in the log, so that it can be replayed up to a moment." },
    { .name = "aof-rewrite-incremental-fsync", .kind = &config_bool,
      CONFIG_FIELD(aof_rewrite_incremental_fsync), .preset = "yes", .area = CONFIG_AREA_APPENDLOG,
      .text = "Gives a rewritten log to the disk piece by piece while it is written." },
};
/* clang-format on */

const struct config_table config_table_durability = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "DURABILITY",
};
