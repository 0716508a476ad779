/* Snapshot files and bases of the append log: written in the foreground, or by a capture.
 *
 * One file at a time, as in Valkey: two would only share the disk. Full syncs (repl/full_sync.c)
 * neither wait for a file nor hold one up. */
#include "node/snapshot/snapshots.h"

#include "base/compatible.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/cluster.h"
#include "engine/builtin/latency.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/indexes.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "persist/dump.h"
#include "repl/backlog.h"
#include "script/scripts.h"
#include <stdio.h>

#define SAVE_RETRY_MS 5000
/* Slots come in many small moves. Those that follow each other so closely share a save. */
#define IMPORT_PAUSE_MS 1000

static const char *file_name(const struct node *node)
{
    return node->config->dbfilename;
}

/* ---- what a snapshot says about itself ---------------------------------------------------- */

static void describe(const struct node *node, bool is_streamed, struct snapshot_options *options)
{
    const struct config *config = node->config;
    const struct lineage *lineage = backlog_lineage(node->backlog);
    enum config_policy policy = config->maxmemory_policy;
    *options = (struct snapshot_options){
        .version = SNAPSHOT_VERSION,
        .is_compressed = config->rdbcompression != CONFIG_COMPRESSION_NO,
        .codec = config->rdbcompression == CONFIG_COMPRESSION_ZSTD  ? CODEC_ZSTD
                 : config->rdbcompression == CONFIG_COMPRESSION_LZ4 ? CODEC_LZ4
                                                                    : CODEC_NONE,
        .has_checksum = config->rdbchecksum,
        .has_keys = true,
        .has_idle_times =
            policy == CONFIG_POLICY_ALLKEYS_LRU || policy == CONFIG_POLICY_VOLATILE_LRU,
        .has_frequencies =
            policy == CONFIG_POLICY_ALLKEYS_LFU || policy == CONFIG_POLICY_VOLATILE_LFU,
        .server_version = VALKEY_VERSION,
        .wall_ms = node->clock.wall_ms,
        .memory_used =
            node->options.snapshot_memory != NULL ? node->options.snapshot_memory() : memory_used(),
        .lineage = { .is_known = backlog_is_started(node->backlog),
                     .offset = lineage->offset,
                     .db = MAX(lineage->db, 0),
                     .epoch = lineage->epoch,
                     .is_of_redis = lineage->is_of_redis },
    };
    services_write_aux(node, options, is_streamed);
    options->libraries = scripts_libraries(node->scripts, &options->library_count);
    memcpy(options->lineage.id, lineage->id, SNAPSHOT_ID_SIZE);
}

void snapshots_describe(const struct node *node, struct snapshot_options *options)
{
    describe(node, false, options);
}

void snapshots_describe_streamed(const struct node *node, struct snapshot_options *options)
{
    describe(node, true, options);
}

static void snapshots_init(struct node *node)
{
    node->snapshots->has_aof = node->config->appendonly;
    node->snapshots->last_duration_ms = -1;
    node->snapshots->last_save_wall_ms = node->clock.wall_ms;
}

/* ---- saving ------------------------------------------------------------------------------- */

enum err snapshots_save_as(struct node *node, const char *name)
{
    struct snapshot_options options;
    snapshots_describe(node, &options);
    test_delay_saving(node, &options);
    struct snapshot_error error = { .reason = "" };
    enum err err = snapshot_save(node->options.disk, name, node->options.process_id, node->keyspace,
                                 &options, &error);
    if (err) log_warning("%s", error.reason);
    return err;
}

#define MISCONF_TEXT                                                                               \
    "MISCONF Valkey is configured to save RDB snapshots, but it's currently unable to persist to " \
    "disk. Commands that may modify the data set are disabled, because this instance is "          \
    "configured to report errors during writes if RDB snapshotting fails "                         \
    "(stop-writes-on-bgsave-error option). Please check the Valkey logs for details about the "    \
    "RDB error."

#define ALARM_MS 10000

static void update_misconf(struct node *node)
{
    const struct config *config = node->config;
    bool refuses_writes = node->snapshots->last_failed && config->stop_writes_on_bgsave_error &&
                          config->save.count > 0;
    engine_set_misconf(node->engine, MISCONF_SNAPSHOT, refuses_writes ? MISCONF_TEXT : NULL, false);
    time_ms *since_ms = &node->snapshots->refuses_since_ms;
    if (!refuses_writes) *since_ms = 0;
    if (refuses_writes && *since_ms == 0) *since_ms = node->clock.now_ms;
}

unsigned snapshots_alarms(const struct node *node)
{
    time_ms since_ms = node->snapshots->refuses_since_ms;
    return since_ms == 0 ? 0 : (unsigned)(node_waited_ms(node, since_ms) / ALARM_MS);
}

static void snapshots_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    if (node->snapshots->has_aof != node->config->appendonly) {
        node->snapshots->has_aof = node->config->appendonly;
        node->snapshots->aof_switched_at = keyspace_dirty(node->keyspace) + 1;
    }
    if (stage == CONFIG_STAGE_APPLY) update_misconf(node);
}

static void saved(struct node *node, bool is_done, uint64_t dirty, uint64_t imports)
{
    struct snapshots *snapshots = node->snapshots;
    snapshots->last_failed = !is_done;
    if (is_done) {
        snapshots->last_save_wall_ms = node->clock.wall_ms;
        snapshots->saves++;
        node->snapshots->dirty_saved = dirty;
        snapshots->imports_saved = imports;
    }
    update_misconf(node);
}

bool snapshots_save(struct node *node)
{
    bool is_done = snapshots_save_as(node, file_name(node)) == ERR_NONE;
    if (!is_done) return false; /* its caller hears of that, and writers are not stopped */
    log_notice("DB saved on disk");
    saved(node, true, keyspace_dirty(node->keyspace), node->snapshots->imports);
    return true;
}

/* `indexes` gets the records of the search indexes, which are to follow the keys. */
static bool load_whole(struct node *node, struct keyspace *keyspace, struct buffer *indexes)
{
    struct snapshot_reader_options options = reading_options(node, keyspace);
    /* Readers of the stream must see them go. */
    options.keeps_expired = node_is_replica(node) || backlog_is_started(node->backlog);
    options.keeps_slots = true;
    struct snapshot_reader *reader = snapshot_reader_create(&options);
    enum err err = snapshot_load(node->options.disk, file_name(node), reader);
    const struct snapshot_result *result = snapshot_reader_result(reader);
    struct snapshot_error error = *snapshot_reader_error(reader);
    if (!err && !scripts_load_libraries(node->scripts, result->libraries, result->library_count,
                                        error.reason, sizeof(error.reason)))
        err = ERR_MALFORMED;
    if (err) log_warning("Loading %s failed: %s", file_name(node), error.reason);
    if (err) reading_log_refused(node, reader);
    if (!err) data_note_load(node, result);
    if (!err) reading_log_skipped(node, result);
    if (!err) buffer_append(indexes, buffer_bytes(&result->indexes));
    snapshot_reader_destroy(reader);
    return err == ERR_NONE;
}

bool snapshots_reload(struct node *node)
{
    struct keyspace *loaded = data_create_keyspace(node);
    struct buffer indexes = { 0 };
    bool is_done = load_whole(node, loaded, &indexes);
    if (is_done) {
        data_adopt(node, loaded);
        indexes_replace(node, buffer_bytes(&indexes));
    } else {
        keyspace_destroy(loaded);
    }
    buffer_fini(&indexes);
    return is_done;
}

/* False: the key is there, and stays. */
static bool merge_one(struct node *node, const struct entry *entry, uint32_t db, bool replaces)
{
    struct access access = { .wall_ms = node->clock.wall_ms, .ignores_expiry = true };
    struct key key = keyspace_key(node->keyspace, db, entry_key(entry));
    if (!replaces && keyspace_peek(node->keyspace, &access, &key) != NULL) return false;
    struct put put = { .expiry_ms = entry_expiry_ms(entry) };
    struct buffer payload = { 0 };
    enum err err = dump_write(entry, false, &payload);
    if (!err) err = dump_restore(node->keyspace, &access, &key, buffer_bytes(&payload), &put, NULL);
    buffer_fini(&payload);
    return err == ERR_NONE;
}

bool snapshots_merge(struct node *node, bool replaces)
{
    struct keyspace *loaded = data_create_keyspace(node);
    struct buffer indexes = { 0 };
    bool is_done = load_whole(node, loaded, &indexes);
    struct keyspace_walk walk;
    keyspace_walk_init(&walk);
    const struct entry *entry;
    while (is_done && (entry = keyspace_walk_next(loaded, &walk)) != NULL)
        is_done = merge_one(node, entry, walk.db, replaces);
    if (is_done) indexes_add(node, buffer_bytes(&indexes));
    buffer_fini(&indexes);
    keyspace_destroy(loaded);
    engine_keys_replaced(node->engine);
    return is_done;
}

/* ---- saving beside clients ---------------------------------------------------------------- */

/* The lines of the log are Valkey's: its operators search for them. */
static void save_ended(struct node *node, struct snapshot_job *snapshot, enum err err)
{
    struct snapshots *snapshots = node->snapshots;
    bool is_cancelled = err && snapshots->is_cancelled;
    if (is_cancelled) {
        log_notice("Background saving cancelled");
    } else if (err) {
        log_warning("%s", snapshot->error.reason);
        node_emit(node, EVENT_SAVE_FAILED, .cause = snapshot->error.reason);
    } else {
        log_notice("DB saved on disk");
        log_notice("Background saving terminated with success");
    }
    if (!is_cancelled) saved(node, !err, snapshots->dirty_at_start, snapshots->imports_at_start);
    snapshots->file = NULL;
    snapshots->last_duration_ms = node->clock.now_ms - snapshot->started_ms;
    snapshots->last_memory = snapshot->memory_peak;
    if (snapshots->for_replicas != NULL) {
        bool is_there = !err && !snapshots->is_cancelled;
        snapshots->for_replicas(node, is_there ? snapshot_job_file_name(snapshot) : NULL);
    }
    snapshots->for_replicas = NULL;
}

static void save_begin(struct node *node, enum codec strongest, bool has_older_back_lengths)
{
    struct snapshots *snapshots = node->snapshots;
    ensure(snapshots->file == NULL);
    struct snapshot_options options;
    struct snapshot_file file;
    snapshots_describe(node, &options);
    options.codec = MIN(options.codec, strongest);
    options.has_older_back_lengths = has_older_back_lengths;
    snapshot_file_init(&file, node->options.disk, file_name(node), node->options.process_id);
    snapshots->file = snapshot_job_to_file(node, &file, &options, save_ended);
    snapshots->wants_save = snapshots->is_cancelled = false;
    snapshots->last_try_ms = node->clock.now_ms;
    snapshots->dirty_at_start = keyspace_dirty(node->keyspace);
    snapshots->imports_at_start = snapshots->imports;
    log_notice("Background saving started by pid %ld", node->options.process_id);
}

bool snapshots_is_saving(const struct node *node)
{
    return node->snapshots->file != NULL && node->snapshots->base_written == NULL;
}

enum snapshot_start snapshots_save_in_background(struct node *node, bool may_wait)
{
    struct snapshots *snapshots = node->snapshots;
    if (snapshots->file != NULL) {
        if (snapshots_is_saving(node) || !may_wait) return SNAPSHOT_BUSY;
        snapshots->is_save_queued = true;
        return SNAPSHOT_SCHEDULED;
    }
    snapshots->wants_save = true;
    return SNAPSHOT_STARTED;
}

void snapshots_renew(struct node *node)
{
    if (node->config->save.count > 0) node->snapshots->is_save_queued = true;
}

void snapshots_data_replaced(struct node *node, uint64_t key_count)
{
    keyspace_dirty_add(node->keyspace, MAX(key_count, (uint64_t)1));
    /* After a move from another server, which is then stopped, no disk would have the data until a
     * save point is reached. */
    if (!node->config->appendonly) snapshots_renew(node);
}

void snapshots_slots_imported(struct node *node)
{
    node->snapshots->imports++;
    node->snapshots->imported_ms = node->clock.now_ms;
}

/* The source drops moved keys when it loads its snapshot, so until this node saves, a power loss
 * takes keys that were saved long ago. */
static bool has_unsaved_imports(const struct node *node)
{
    return node->snapshots->imports_saved < node->snapshots->imports &&
           node->config->save.count > 0 && !node->config->appendonly;
}

void snapshots_save_for_replicas(struct node *node, enum codec strongest,
                                 bool has_older_back_lengths, snapshots_saved then)
{
    save_begin(node, strongest, has_older_back_lengths);
    node->snapshots->for_replicas = then;
}

void snapshots_cancel(struct node *node)
{
    if (node->snapshots->file == NULL) return;
    node->snapshots->is_cancelled = true;
    snapshot_job_stop(node, node->snapshots->file);
}

void snapshots_leave_directory(struct node *node)
{
    if (!snapshots_is_saving(node)) return;
    node->snapshots->wants_save = !node->snapshots->is_cancelled;
    snapshots_cancel(node);
    snapshot_forget(node->options.disk, node->options.process_id);
}

static bool save_point_reached(const struct node *node)
{
    const struct config *config = node->config;
    const struct snapshots *snapshots = node->snapshots;
    uint64_t changes = keyspace_dirty(node->keyspace) - node->snapshots->dirty_saved;
    time_ms age_ms = node->clock.wall_ms - snapshots->last_save_wall_ms;
    if (snapshots->last_failed && node->clock.now_ms - snapshots->last_try_ms < SAVE_RETRY_MS)
        return false;
    /* No save point may ever come, since the changes that it counts are refused. */
    if (snapshots->refuses_since_ms != 0) {
        log_notice("Writes are refused until a snapshot is saved. Saving...");
        return true;
    }
    if (has_unsaved_imports(node) &&
        node->clock.now_ms - snapshots->imported_ms >= IMPORT_PAUSE_MS) {
        log_notice("Slots were imported. Saving...");
        return true;
    }
    for (size_t i = 0; i < config->save.count; i++) {
        const struct config_save_point *point = &config->save.items[i];
        if (changes < (uint64_t)point->changes || age_ms <= point->seconds * 1000) continue;
        log_notice("%lld changes in %lld seconds. Saving...", (long long)point->changes,
                   (long long)point->seconds);
        return true;
    }
    return false;
}

static bool may_begin(const struct node *node)
{
    return node->snapshots->file == NULL && !node_is_loading(node) &&
           node_keyspace_is_consistent(node);
}

static void snapshots_cron(struct node *node)
{
    struct snapshots *snapshots = node->snapshots;
    if (!may_begin(node) || node->is_stopping) return;
    if (save_point_reached(node) || snapshots->is_save_queued) {
        snapshots->is_save_queued = false;
        snapshots->wants_save = true;
    }
}

/* A save that began before a FLUSHALL would bring the keys back, and so would the file that is
 * there. That is replaced when the cancelled save can no longer be renamed over it. */
static void follow_flush_all(struct node *node)
{
    struct snapshots *snapshots = node->snapshots;
    if (!node_keyspace_is_consistent(node)) return;
    bool *has_flushed = &engine_counted(node->engine)->has_flushed_all;
    if (*has_flushed) {
        snapshots->is_flush_unsaved = node->config->save.count > 0;
        if (snapshots_is_saving(node)) snapshots_cancel(node);
        if (snapshots_is_saving(node) && snapshots->is_flush_unsaved)
            commit_defer_for_snapshot(node);
        if (!snapshots->is_flush_unsaved) commit_on_flush_saved(node);
        *has_flushed = false;
    }
    if (!snapshots->is_flush_unsaved || snapshots_is_saving(node)) return;
    snapshots->is_flush_unsaved = false;
    (void)snapshots_save(node);
    commit_on_flush_saved(node);
    node_mark(node, "save after FLUSHALL");
}

static void snapshots_turn(struct node *node)
{
    follow_flush_all(node);
    if (node->snapshots->wants_save && may_begin(node)) save_begin(node, CODEC_ZSTD, false);
}

/* ---- bases of the append log -------------------------------------------------------------- */

static void base_describe(const struct node *node, bool is_rdb, struct snapshot_options *options)
{
    snapshots_describe(node, options);
    options->is_append_base = true;
    options->is_commands = !is_rdb;
    options->has_timestamp = node->config->aof_timestamp_enabled;
}

bool snapshots_use_disk(const struct node *node)
{
    return node->snapshots->file != NULL;
}

bool snapshots_base_may_begin(const struct node *node)
{
    return node->snapshots->file == NULL && !node->snapshots->wants_save;
}

static void base_ended(struct node *node, struct snapshot_job *snapshot, enum err err)
{
    snapshots_written written = node->snapshots->base_written;
    node->snapshots->file = NULL;
    node->snapshots->base_written = NULL;
    node->snapshots->last_base_memory = snapshot->memory_peak;
    written(node, err);
}

void snapshots_base_begin(struct node *node, const char *path, bool is_rdb,
                          snapshots_written written)
{
    ensure(node->snapshots->file == NULL);
    struct snapshot_options options;
    struct snapshot_file file;
    base_describe(node, is_rdb, &options);
    snapshot_file_init_in_place(&file, node->options.disk, path);
    file.syncs_at_end = !node->config->aof_rewrite_incremental_fsync;
    node->snapshots->file = snapshot_job_to_file(node, &file, &options, base_ended);
    node->snapshots->base_written = written;
}

void snapshots_base_cancel(struct node *node)
{
    if (node->snapshots->base_written != NULL) snapshots_cancel(node);
}

enum err snapshots_base_now(struct node *node, const char *path, bool is_rdb)
{
    struct snapshot_options options;
    struct snapshot_file file;
    struct snapshot_error error;
    base_describe(node, is_rdb, &options);
    test_delay_saving(node, &options);
    snapshot_file_init_in_place(&file, node->options.disk, path);
    enum err err = snapshot_write(&file.sink, node->keyspace, &options, &error);
    err = snapshot_file_end(&file, err, &error);
    snapshot_file_fini(&file);
    return err;
}

/* ---- the service -------------------------------------------------------------------------- */

static void snapshots_add_facts(const struct node *node, struct cluster_facts *facts,
                                const struct cluster_facts *told)
{
    facts->cannot_persist |= node->snapshots->refuses_since_ms != 0;
    facts->saves_imports = has_unsaved_imports(node) && !node->snapshots->last_failed;
    uint64_t in_snapshot = MAX(node->snapshots->dirty_at_start, node->snapshots->dirty_saved);
    uint64_t dirty = keyspace_dirty(node->keyspace), switched = node->snapshots->aof_switched_at;
    if (!node->config->appendonly && dirty > in_snapshot) facts->unsaved_since = in_snapshot + 1;
    /* The next start goes by the configuration file, and may load the file that is left behind. */
    if (switched != 0 && dirty >= switched && dirty > in_snapshot)
        facts->unsaved_since = in_snapshot + switched + 1;
}

const struct service snapshots_service = {
    .name = "snapshots",
    SERVICE_FIELD(snapshots),
    .create = snapshots_init,
    .configure = snapshots_configure,
    .turn[PHASE_CRON] = snapshots_cron,
    .turn[PHASE_AFTER_CLIENTS] = snapshots_turn,
    .add_facts = snapshots_add_facts,
};
