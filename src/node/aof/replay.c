/* AOF replay, file by file; a file holds a snapshot, commands, or both. Log lines begin with
 * Valkey's wording where it has one, because operators and their scripts search for it. */
#include "node/aof/replay.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/test_hooks.h"
#include "commands/unsupported.h"
#include "engine/replay.h"
#include "keyspace/pinned.h"
#include "node/aof/aof.h"
#include "node/core/data.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

#define NAME_SHOWN_MAX  64
#define ERROR_SHOWN_MAX 160
#define SUMMARY_SIZE    640
/* The time limit for one slice of AOF replay. A limit in bytes is not enough, since a short command
 * can be expensive. */
#define SLICE_NS 5000000

struct aof_location aof_location_of(const struct node *node)
{
    return (struct aof_location){ .disk = node->options.disk,
                                  .directory = node->config->appenddirname,
                                  .stem = node->config->appendfilename };
}

/* Returns the AOF's location with its own copies of the names. Every CONFIG SET replaces the
 * strings of the configuration, even while the AOF is being loaded. */
static struct aof_location copy_location(const struct node *node)
{
    struct aof_location location = aof_location_of(node);
    location.directory = memory_copy_text(location.directory);
    location.stem = memory_copy_text(location.stem);
    return location;
}

static enum err open_part(struct aof_replay *replay, const struct aof_part *part)
{
    enum err err = disk_open(replay->location.disk, aof_path(&replay->location, part->name).text,
                             DISK_READ, &replay->file);
    if (!err) err = file_size(replay->file, &replay->file_size);
    if (err == ERR_NOT_FOUND)
        log_warning("The AOF file %s doesn't exist, but %s names it. Put it back, or remove its "
                    "line to go on without its data.",
                    part->name, aof_manifest_path(&replay->location).text);
    else if (err)
        log_warning("Fatal error: can't open the AOF file %s for reading: %s", part->name,
                    err_text(err));
    return err;
}

static void close_part(struct aof_replay *replay)
{
    rdb_load_fini(&replay->rdb_load);
    aof_reader_destroy(replay->reader);
    file_close(replay->file);
    buffer_fini(&replay->refusal);
    replay->refusal = (struct buffer){ 0 };
    replay->reader = NULL;
    replay->file = NULL;
}

enum err aof_replay_init(struct aof_replay *replay, struct node *node,
                         const struct aof_manifest *manifest)
{
    struct session_options options = { .kind = SESSION_LOADING, .fd = -1 };
    *replay =
        (struct aof_replay){ .location = copy_location(node),
                             .manifest = manifest,
                             .session = session_create(node->engine, &options, node->clock.now_ms),
                             .is_done = aof_manifest_next(manifest, NULL) == NULL };
    for (const struct aof_part *part = NULL; (part = aof_manifest_next(manifest, part)) != NULL;) {
        enum err err = open_part(replay, part);
        close_part(replay);
        if (err) return err;
        replay->size += replay->file_size;
    }
    return ERR_NONE;
}

void aof_replay_fini(struct aof_replay *replay, struct node *node)
{
    memory_free((char *)replay->location.directory);
    memory_free((char *)replay->location.stem);
    replay->location.directory = replay->location.stem = NULL;
    close_part(replay);
    aof_foreign_keys_fini(&replay->unsupported);
    if (replay->session != NULL) session_destroy(node->engine, replay->session);
    replay->session = NULL;
}

/* ---- keys of unsupported types ------------------------------------------------------------ */

void aof_replay_note_unsupported(struct aof_replay *replay, const char *type, const struct key *key)
{
    if (key == NULL)
        replay->unsupported.index_writes++;
    else
        aof_foreign_keys_add(&replay->unsupported, type, key->db, key->bytes);
}

/* Fails the load if the AOF has keys of unsupported types, unless skip-unsupported-keys is set.
 * This runs after the last file, so that the logged counts are complete. */
static enum err judge_unsupported(struct aof_replay *replay, struct node *node)
{
    const struct aof_foreign_keys *keys = &replay->unsupported;
    if (keys->tally.count > 0 && !node->config->skip_unsupported_keys) {
        char summary[SUMMARY_SIZE];
        unsupported_keys_summarize(&keys->tally, summary, sizeof(summary));
        log_warning("Error reading the commands of the AOF %s: %s. No data was changed.",
                    aof_manifest_path(&replay->location).text, summary);
        return ERR_UNSUPPORTED;
    }
    reading_log_unsupported(node, &keys->tally, true);
    if (keys->index_writes > 0)
        log_warning("Skipped %llu commands of the AOF for data of a search module that Eir "
                    "does not keep, such as dictionaries",
                    (unsigned long long)keys->index_writes);
    aof_foreign_keys_fini(&replay->unsupported);
    return ERR_NONE;
}

/* ---- commands that fail ------------------------------------------------------------------- */

/* Whether Eir wrote this AOF file. Only Eir writes an annotation with the replication id. */
static bool is_own_file(const struct aof_replay *replay)
{
    return replay->reader->has_id;
}

/* Whether loading goes on after a command of the AOF has failed.
 *
 * An AOF that Eir wrote must load even then: though intact, it may lack a change on which later
 * commands depend, as after set_repl in a script. In another server's AOF a failed script is
 * tolerated, since it may have failed on that server too. Other errors there, unless known to be
 * harmless, stop the load: they may mean that Eir has misread an earlier write. */
static bool fails_for_writer(const struct aof_replay *replay, const struct call *call,
                             enum failure failure)
{
    if (failure == FAILURE_NOT_UNDERSTOOD) return false;
    if (failure == FAILURE_HARMLESS || is_own_file(replay)) return true;
    return failure == FAILURE_OF_DATA && call->command->flags & CMD_RUNS;
}

bool aof_replay_take_error(struct aof_replay *replay, const struct call *call, enum failure failure,
                           struct bytes error)
{
    bool skips = engine_settings(call->engine)->skips_unsupported;
    if (replay->refusal.size > 0 || (!skips && replay->unsupported.tally.count > 0)) return true;
    /* If Redis wrote the AOF's base, no failed command is skipped: some commands of Redis have
     * other effects in Eir, and any error may show such a difference. */
    bool may_skip = call->command != &unsupported_command && !replay->has_redis_base;
    if (may_skip && (skips || fails_for_writer(replay, call, failure))) {
        replay->skipped_writes += failure != FAILURE_HARMLESS;
        return false;
    }
    replay->refused_name = call->argv[0].data;
    if (call->command != &unsupported_command)
        buffer_printf(&replay->refusal, "the command '%s' fails in Eir: ", call->command->name);
    buffer_append_quoted(&replay->refusal, bytes_of(error.data, MIN(error.size, ERROR_SHOWN_MAX)));
    buffer_append_text(&replay->refusal,
                       ". Let the server that wrote the AOF rewrite it (BGREWRITEAOF).");
    if (may_skip)
        buffer_append_text(&replay->refusal, " To start without the writes that fail, set "
                                             "'skip-unsupported-keys yes'.");
    return true;
}

/* Returns the byte offset of the refused command within `run`, a sequence of AOF commands that was
 * executed as one batch. */
static uint64_t refused_offset(const struct aof_replay *replay, const struct request_run *run)
{
    const struct bytes *argv = run->argv;
    for (uint32_t i = 0; i < run->count; argv += run->argc[i++])
        if (i > 0 && argv[0].data == replay->refused_name) return run->end[i - 1];
    return 0;
}

/* ---- one file ----------------------------------------------------------------------------- */

static bool is_in_last_part(const struct aof_replay *replay)
{
    return aof_manifest_next(replay->manifest, replay->part) == NULL;
}

static enum err cannot_read(const struct aof_replay *replay, enum err err)
{
    log_warning("Unrecoverable error reading the append only file %s: %s", replay->part->name,
                err_text(err));
    return err;
}

static void begin_commands(struct aof_replay *replay, const struct node *node, uint64_t start)
{
    uint64_t end =
        replay->is_torn && is_in_last_part(replay) ? replay->damage.valid_size : replay->file_size;
    replay->reader = aof_reader_create(replay->file, start, MAX(start, end), &replay->summary);
    if (node->config->key_load_delay_us != 0) replay->reader->run_max = 1;
}

static enum err begin_part(struct aof_replay *replay, struct node *node)
{
    replay->part = aof_manifest_next(replay->manifest, replay->part);
    replay->file_began_ms = node->clock.now_ms;
    enum err err = open_part(replay, replay->part);
    if (err) return err;
    bool has_preamble = false;
    if (replay->size_before == 0)
        err = aof_has_preamble(replay->file, replay->part->name, &has_preamble);
    if (err) return cannot_read(replay, err);
    if (!has_preamble) {
        begin_commands(replay, node, 0);
        return ERR_NONE;
    }
    log_notice("Reading RDB base file on AOF loading...");
    /* Load even the expired keys of the AOF's base, since a later command in the AOF may extend
     * their expiry. */
    rdb_load_init(&replay->rdb_load, node, true);
    return ERR_NONE;
}

static void log_conversion(const struct aof_replay *replay)
{
    char head[8];
    size_t got;
    if (file_read(replay->file, 0, head, sizeof(head), &got)) return;
    const char *conversion = aof_conversion_of(bytes_of(head, got));
    if (conversion != NULL) log_warning("The file %s %s", replay->part->name, conversion);
}

static enum err read_preamble(struct aof_replay *replay, struct node *node)
{
    struct rdb_load *rdb_load = &replay->rdb_load;
    enum err err = rdb_load_slice(rdb_load, node, replay->file);
    replay->loaded = replay->size_before + rdb_load->offset;
    if (err) log_conversion(replay);
    if (err && !rdb_load_may_be_damaged(rdb_load, err))
        log_warning("Error reading the RDB base file %s, AOF loading aborted: %s. No data was "
                    "changed.",
                    replay->part->name, rdb_load->reason);
    else if (err)
        log_warning("Error reading the RDB base file %s, AOF loading aborted: %s. Restore it from "
                    "a backup or a replica, or see what 'eir-check --fix %s' can save.",
                    replay->part->name, rdb_load->reason,
                    aof_manifest_path(&replay->location).text);
    if (err || !rdb_load->is_done) return err;
    const struct snapshot_result *base = snapshot_reader_result(rdb_load->reader);
    aof_summary_set_time(&replay->summary, base->created_s);
    /* Take the data epoch from the AOF's base file, because a power loss can destroy its first
     * annotation in the incremental file. Data without an epoch would rank below all other data,
     * and could not be recognized as replicated from a server outside the cluster
     * (node/repl/source.h). */
    replay->summary.lineage.epoch = base->lineage.epoch;
    replay->summary.lineage.is_of_redis = base->lineage.is_of_redis;
    replay->summary.lineage.written_offset = base->lineage.written_offset;
    replay->summary.checked_offset = base->lineage.written_offset;
    replay->summary.acknowledged_offset = base->lineage.written_offset;
    replay->summary.pinned = base->pinned;
    replay->has_redis_base = snapshot_version_is_redis(base->version);
    replay->has_base_of_other = !base->is_of_valkey;
    begin_commands(replay, node, rdb_load->offset);
    rdb_load_fini(rdb_load);
    return ERR_NONE;
}

/* The base may have the same heartbeat with a later time. */
static void take_heartbeat(const struct aof_replay *replay, struct node *node)
{
    struct bytes text = bytes_text(replay->summary.heartbeat);
    struct pair_heartbeat heartbeat = pair_heartbeat_parse(text);
    if (text.size > 0 &&
        !pair_heartbeat_is_alike(&heartbeat, &backlog_lineage(node->backlog)->heartbeat))
        backlog_set_heartbeat(node->backlog, &heartbeat);
}

static enum err end_part(struct aof_replay *replay, struct node *node)
{
    if (replay->refusal.size > 0) {
        log_warning("Error reading the append only file %s at offset %llu, error: %.*s",
                    replay->part->name, (unsigned long long)replay->refused_at,
                    (int)replay->refusal.size, replay->refusal.data);
        return ERR_UNSUPPORTED;
    }
    bool is_base = replay->part->kind == AOF_BASE;
    COVERAGE_MARK("aof-epoch-only-in-base",
                  !is_base && is_in_last_part(replay) && replay->size_before == replay->base_size &&
                      replay->reader->checked_size == 0 &&
                      data_epoch_is_known(&replay->summary.lineage.epoch));
    replay->tail = replay->reader->tail;
    replay->size_before += replay->tail.size;
    if (is_base) replay->base_size = replay->tail.size;
    if (replay->tail.size > 0)
        log_notice("DB loaded from %s file %s: %.3f seconds", is_base ? "base" : "incr",
                   replay->part->name, (double)(node->clock.now_ms - replay->file_began_ms) / 1000);
    close_part(replay);
    enum err err = is_in_last_part(replay) ? judge_unsupported(replay, node) : ERR_NONE;
    if (err) return err;
    replay->is_done = is_in_last_part(replay);
    if (replay->is_done) replay->size = replay->size_before;
    if (replay->is_done) take_heartbeat(replay, node);
    if (replay->is_done && replay->skipped_writes > 0)
        log_warning("The AOF was loaded without the writes that failed. Errors: %llu",
                    (unsigned long long)replay->skipped_writes);
    return ERR_NONE;
}

/* ---- damage ------------------------------------------------------------------------------- */

static enum err refuse_damage(const struct aof_replay *replay, const struct aof_damage *damage)
{
    char what[AOF_REASON_SIZE];
    aof_damage_describe(damage, what);
    bool is_short = damage->fault == AOF_FAULT_SHORT || damage->fault == AOF_FAULT_TRANSACTION;
    bool is_last = is_in_last_part(replay);
    log_warning("%s reading the append only file %s: %s%s.",
                is_short ? "Unexpected end of file" : "Bad file format", replay->part->name, what,
                is_last ? "" : "; it is not the last file");
    if (damage->conversion != NULL) {
        log_warning("No data was changed. Convert the file back, or restore it from a backup.");
        return ERR_MALFORMED;
    }
    const char *other = "";
    if (is_last && damage->verdict == AOF_TORN)
        other = " With 'aof-load-truncated yes' the server does that itself.";
    else if (damage->fault == AOF_FAULT_CHECKSUM)
        other = " If the file was edited on purpose, use --accept-edits in the place of --fix.";
    log_warning("No data was changed. Restore the AOF from a backup or a replica, or run "
                "'eir-check --fix %s' (also named valkey-check-aof), which cuts it off at offset "
                "%llu and keeps the rest beside it.%s",
                aof_manifest_path(&replay->location).text, (unsigned long long)damage->valid_size,
                other);
    return ERR_MALFORMED;
}

static enum err handle_damage(struct aof_replay *replay, struct node *node)
{
    const struct aof_damage *damage = &replay->reader->damage;
    bool may_cut = node->config->aof_load_truncated && is_in_last_part(replay) && !replay->is_torn;
    if (!may_cut || damage->verdict != AOF_TORN) return refuse_damage(replay, damage);
    replay->is_torn = true;
    replay->damage = *damage;
    if (damage->valid_size == replay->reader->at) return end_part(replay, node);

    log_notice("The last write to %s is torn, and part of it was applied: loading again without it",
               replay->part->name);
    close_part(replay);
    data_flush(node);
    aof_foreign_keys_fini(&replay->unsupported);
    replay->part = NULL;
    replay->summary = (struct aof_summary){ 0 };
    replay->size_before = replay->loaded = replay->skipped_writes = 0;
    return ERR_NONE;
}

/* ---- commands ----------------------------------------------------------------------------- */

/* Refuses to replay CLUSTER FLUSHSLOT if the pinned databases have changed, because it would delete
 * other keys than when it was written. */
static bool refuse_flushslot(struct aof_replay *replay, const struct node *node,
                             const struct bytes *argv, uint32_t argc)
{
    if (argc < 2 || !bytes_is_word(argv[0], "cluster") || !bytes_is_word(argv[1], "flushslot"))
        return false;
    int32_t db = keyspace_pinned_conflict(node->keyspace, &replay->summary.pinned);
    if (db < 0) return false;
    buffer_printf(&replay->refusal,
                  "a slot is deleted there, and database %d was %s then. Start with the former "
                  "'cluster-pinned-databases', and run BGREWRITEAOF.",
                  db, keyspace_is_pinned(node->keyspace, (uint32_t)db) ? "not pinned" : "pinned");
    return true;
}

/* Replays one AOF command. If it cannot run, the error is stored and reported only at the end of
 * the file, because the command may turn out to be part of a damaged region. */
static void run_one(struct aof_replay *replay, struct node *node, const struct bytes *argv,
                    uint32_t argc, struct buffer *source)
{
    if (refuse_flushslot(replay, node, argv, argc)) return;
    replay->session->db = replay->reader->run.db;
    enum replay_result result = engine_replay(node->engine, replay->session, argv, argc, source);
    if (result == REPLAY_DONE) return;
    struct buffer *refusal = &replay->refusal;
    buffer_append_text(refusal, result == REPLAY_WRONG_ARITY  ? "wrong number of arguments for "
                                : result == REPLAY_OTHER_MODE ? "this mode cannot run "
                                                              : "unknown command ");
    size_t quote_at = refusal->size;
    buffer_append_quoted(refusal, bytes_of(argv[0].data, MIN(argv[0].size, NAME_SHOWN_MAX)));
    refusal->data[quote_at] = refusal->data[refusal->size - 1] = '\'';
    buffer_append_text(refusal, ". Let the server that wrote the AOF rewrite it (BGREWRITEAOF).");
}

/* Runs the command that was just read from the AOF. A long string value takes ownership of the read
 * buffer instead of being copied. */
static void run_record(struct aof_replay *replay, struct node *node)
{
    struct aof_reader *reader = replay->reader;
    struct buffer alone = { 0 };
    bool is_alone = aof_reader_split_off(reader, &alone);
    run_one(replay, node, reader->record.argv, reader->record.argc, is_alone ? &alone : NULL);
    buffer_fini(&alone);
}

static void run_step(struct aof_replay *replay, struct node *node, enum aof_step step)
{
    const struct aof_reader *reader = replay->reader;
    const struct request_run *run = &reader->run;
    uint32_t databases = keyspace_layout(node->keyspace)->count;
    bool is_absent = !keyspace_has_database(node->keyspace, run->db);
    if (replay->refusal.size > 0) return;
    replay->refused_at = reader->step_at;
    struct engine_counters *counters = engine_counters(node->engine);
    counters->replays_redis = replay->has_base_of_other || replay->summary.lineage.is_of_redis;
    counters->replays_own_aof = is_own_file(replay);
    if (is_absent && config_has_slots(node->config) &&
        database_set_contains(&replay->summary.pinned, (uint32_t)run->db)) {
        buffer_printf(&replay->refusal,
                      "a write to pinned database %d. Add it to 'cluster-pinned-databases'. To "
                      "remove it, run FLUSHDB there and then BGREWRITEAOF.",
                      run->db);
    } else if (is_absent) {
        buffer_printf(
            &replay->refusal, "a write to database %d, but there are only %u. Raise '%s'.", run->db,
            databases, config_has_slots(node->config) ? "cluster-databases" : "databases");
    } else if (step == AOF_READ_COMMAND) {
        run_record(replay, node);
    } else if (engine_replay_run(node->engine, replay->session, run)) {
        if (replay->refusal.size > 0) replay->refused_at += refused_offset(replay, run);
    } else {
        const struct bytes *argv = run->argv;
        for (uint32_t i = 0; i < run->count && replay->refusal.size == 0; argv += run->argc[i++]) {
            replay->refused_at = reader->step_at + (i > 0 ? run->end[i - 1] : 0);
            run_one(replay, node, argv, run->argc[i], NULL);
        }
    }
    counters->replays_redis = counters->replays_own_aof = false;
}

static enum err read_commands(struct aof_replay *replay, struct node *node)
{
    struct aof_reader *reader = replay->reader;
    uint64_t until = reader->at + rdb_load_slice_size(node);
    uint64_t until_ns = engine_counters(node->engine)->command_ns + SLICE_NS;
    engine_begin(node->engine, node_engine_clock(node));
    while (reader->at < until && engine_counters(node->engine)->command_ns < until_ns) {
        enum aof_step step = aof_reader_next(reader);
        replay->loaded = replay->size_before + reader->at;
        switch (step) {
        case AOF_READ_RUN:
        case AOF_READ_COMMAND: run_step(replay, node, step); break;
        case AOF_READ_ANNOTATION:
        case AOF_READ_OTHER: break;
        case AOF_READ_END: return end_part(replay, node);
        case AOF_READ_DAMAGE: return handle_damage(replay, node);
        case AOF_READ_ERROR: return cannot_read(replay, reader->err);
        }
    }
    test_delay_loaded(node, replay->summary.commands);
    return ERR_NONE;
}

enum err aof_replay_slice(struct aof_replay *replay, struct node *node)
{
    ensure(!replay->is_done);
    enum err err = replay->file == NULL ? begin_part(replay, node) : ERR_NONE;
    if (err) return err;
    if (replay->reader == NULL) return read_preamble(replay, node);
    /* Switch propagation off, so that scripts replayed from the AOF do not propagate their
     * writes. */
    engine_propagation_switch(node->engine, false);
    node->aof->replay = replay;
    err = read_commands(replay, node);
    node->aof->replay = NULL;
    engine_propagation_switch(node->engine, true);
    return err;
}
