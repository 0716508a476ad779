/* The stages of offloading:
 *
 *     the sync waits -> discarded writes are set aside -> save -> LOAD_FULL_SYNC -> synced
 *                                                                    '-> LOAD_OLD_DATA -> as before
 *
 * The save is an ordinary one, and the AOF is left alone, so a restart needs no code here. While
 * the node is offloaded it saves nothing, answers LOADING, and counts as loading in its shard.
 *
 * Only the keys go. The backlog, the functions and the definitions of indexes stay, so the node has
 * its old position again as soon as it has the keys. */
#include "node/repl/offload.h"

#include "base/log.h"
#include "base/memory.h"
#include "node/aof/aof.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/long_script.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "node/snapshot/snapshots.h"
#include "repl/replica.h"

static struct offload *state_of(const struct node *node)
{
    return &node->follow->offload;
}

bool offload_keeps_data(const struct node *node)
{
    return state_of(node)->file != NULL;
}

bool offload_has_given_up(const struct node *node)
{
    return node_is_offloaded(node) && !offload_keeps_data(node);
}

static void move_to(struct node *node, enum load_stage stage)
{
    node->load_stage = stage;
    node->load_resumes_ms = 0;
    engine_set_loading(node->engine, LOADING_FILES, stage != LOAD_OVER);
    engine_set_loading(node->engine, LOADING_FULL_SYNC,
                       stage == LOAD_OVER && node->follow->incoming != NULL);
    node->permit_is_stale = true;
}

/* Another thread frees keys, and might be slower than a load. */
static bool is_freeing(void)
{
    return memory_waiting(MEMORY_GARBAGE) > 0;
}

/* ---- keeping the old data on disk ---- */

/* Whether the snapshot file has the present data, as after a restart or an earlier attempt. */
static bool is_on_disk(struct node *node)
{
    if (node->snapshots->dirty_saved != keyspace_dirty(node->keyspace)) return false;
    int64_t created_s;
    struct snapshot_lineage saved;
    if (rdb_load_peek(node, node->config->dbfilename, &created_s, &saved)) return false;
    if (!backlog_is_started(node->backlog)) return !saved.is_known && node->snapshots->saves > 0;
    const struct lineage *own = backlog_lineage(node->backlog);
    return saved.is_known && saved.offset == own->offset &&
           memcmp(saved.id, own->id, REPL_ID_SIZE) == 0;
}

static void save_ended(struct node *node, const char *name)
{
    struct offload *offload = state_of(node);
    if (name != NULL && offload->is_new_file) offload->own_saves = node->snapshots->saves;
    if (offload->save != OFFLOAD_SAVING) return; /* that sync is over */
    offload->save = name != NULL                    ? OFFLOAD_SAVED
                    : node->snapshots->is_cancelled ? OFFLOAD_UNSAVED
                                                    : OFFLOAD_SAVE_FAILED;
}

static bool is_own_file(const struct node *node)
{
    uint64_t own_saves = state_of(node)->own_saves;
    return own_saves != 0 && own_saves == node->snapshots->saves;
}

static void begin_save(struct node *node)
{
    struct offload *offload = state_of(node);
    offload->save = OFFLOAD_SAVING;
    offload->is_new_file =
        is_own_file(node) || disk_size_of(node->options.disk, node->config->dbfilename) == 0;
    snapshots_save_for_replicas(node, CODEC_ZSTD, false, save_ended);
}

static void close_file(void *file)
{
    file_close(file);
}

/* A node without save points would start on that file, however old it is by then. */
static void remove_own_file(struct node *node)
{
    struct offload *offload = state_of(node);
    if (node_is_offloaded(node) || snapshots_use_disk(node)) return;
    struct replica_view view;
    replica_look(node->replica, &view);
    if (view.state != REPLICA_CONNECTED && view.state != REPLICA_IDLE) return;
    bool is_needless = is_own_file(node) && node->config->save.count == 0;
    offload->own_saves = 0;
    /* The last close frees the file's blocks, which takes long. */
    struct file *file = NULL;
    if (!is_needless || disk_open(node->options.disk, node->config->dbfilename, DISK_READ, &file))
        return;
    enum err err = disk_remove(node->options.disk, node->config->dbfilename);
    if (err) log_warning("Cannot remove %s: %s", node->config->dbfilename, err_text(err));
    node_free_later(node, file, close_file);
}

/* ---- freeing ---- */

/* Leaves a node as it is before its first sync. The old position must go too, or a snapshot of no
 * keys would carry it, and a restart would resume the stream from there. */
static void give_up(struct node *node, const char *why)
{
    node_emit(node, EVENT_OLD_DATA_LOST, .cause = why);
    long_script_forget(node);
    commit_on_history_replaced(node);
    aof_data_replaced(node);
    data_flush(node);
    services_read_aux(node, &(struct snapshot_result){ 0 }, true);
    char id[REPL_ID_SIZE];
    prng_hex(&node->prng, id, sizeof(id));
    backlog_restart(node->backlog, id, 0, BACKLOG_DB_UNKNOWN);
    backlog_set_epoch(node->backlog, &(struct data_epoch){ 0 });
    backlog_stop(node->backlog);
    replica_set_diverged(node->replica, true);
    node->has_lineage = node->follow->has_own_id = false;
}

/* Returns whether the save is over. If it has succeeded, the file is open from now on, so that
 * nobody can take it away. */
static bool keep_on_disk(struct node *node)
{
    struct offload *offload = state_of(node);
    if (offload->save == OFFLOAD_UNSAVED && !is_on_disk(node)) {
        begin_save(node);
        return false;
    }
    if (offload->save != OFFLOAD_SAVE_FAILED &&
        disk_open(node->options.disk, node->config->dbfilename, DISK_READ, &offload->file))
        offload->save = OFFLOAD_SAVE_FAILED;
    return true;
}

void offload_make_room(struct node *node)
{
    const struct snapshot_result *header = snapshot_reader_result(node->follow->incoming_reader);
    if (node->is_stopping || snapshots_use_disk(node)) return;
    if (!discard_prepare(node, header, true, DISCARD_MAY_BE_UNDONE)) return;
    bool may_be_saved = node_keyspace_is_consistent(node);
    if (may_be_saved && !keep_on_disk(node)) return;
    if (offload_keeps_data(node)) {
        node_emit(node, EVENT_OLD_DATA_FREED, .name = bytes_text(node->config->dbfilename));
        data_adopt(node, data_create_keyspace(node));
    } else {
        if (!discard_prepare(node, header, true, DISCARD_IS_FINAL)) return;
        give_up(node, may_be_saved ? "they could not be saved"
                                   : "they hold the partial writes of a script");
    }
    state_of(node)->is_wanted = false;
    move_to(node, LOAD_FULL_SYNC);
}

/* The header tells the primary's history, by which discarded writes are found. */
static bool has_header(const struct snapshot_reader *reader)
{
    return snapshot_reader_result(reader)->keys_loaded > 0 ||
           snapshot_reader_place(reader).part == SNAPSHOT_VALUE;
}

static bool is_tight(struct node *node, const struct snapshot_reader *reader)
{
    const struct offload *offload = state_of(node);
    (void)offload;
    (void)reader;
    return container_is_tight(node) ||
           TEST_HOOK(offload->tight_at_keys > 0 &&
                     snapshot_reader_result(reader)->keys_loaded >= offload->tight_at_keys);
}

bool offload_has_room(struct node *node)
{
    struct offload *offload = state_of(node);
    const struct snapshot_reader *reader = node->follow->incoming_reader;
    /* A primary that follows a source or an active cluster must go on feeding its replicas. */
    bool may_offload =
        !node_is_offloaded(node) && !node->follow->is_from_source && node_has_keys(node);
    if (may_offload && !has_header(reader)) return true;
    offload->is_wanted = may_offload && (offload->is_wanted || is_tight(node, reader));
    if (offload->is_wanted) return false;
    return !(node_is_offloaded(node) && is_freeing()) && !container_is_exhausted(node);
}

/* ---- the end ---- */

static void destroy_keyspace(void *keyspace)
{
    keyspace_destroy(keyspace);
}

void offload_forget(struct node *node)
{
    struct offload *offload = state_of(node);
    offload->is_wanted = false;
    offload->save = OFFLOAD_UNSAVED;
    if (!node_is_offloaded(node)) return;
    rdb_load_fini(&offload->load);
    node_free_later(node, offload->keyspace, destroy_keyspace);
    node_free_later(node, offload->file, close_file);
    offload->keyspace = NULL;
    offload->file = NULL;
    move_to(node, LOAD_OVER);
}

void offload_undo(struct node *node)
{
    struct offload *offload = state_of(node);
    ensure(node->follow->incoming == NULL);
    if (!offload_keeps_data(node)) {
        offload_forget(node);
        return;
    }
    if (node->load_stage == LOAD_OLD_DATA) return;
    offload->keyspace = data_create_keyspace(node);
    struct snapshot_reader_options options = reading_options(node, offload->keyspace);
    options.keeps_expired = true;
    offload->load = (struct rdb_load){ .reader = snapshot_reader_create(&options) };
    move_to(node, LOAD_OLD_DATA);
}

static void load_old_data(struct node *node)
{
    struct offload *offload = state_of(node);
    if (is_freeing() || node->clock.now_ms < node->load_resumes_ms) return;
    enum err err = rdb_load_keys(&offload->load, node, offload->file);
    node_mark(node, "loading");
    if (err) {
        log_warning("Loading %s failed: %s", node->config->dbfilename, offload->load.reason);
        give_up(node, "they cannot be loaded again");
        offload_forget(node);
        return;
    }
    if (!snapshot_reader_is_complete(offload->load.reader)) return;
    const struct snapshot_result *result = snapshot_reader_result(offload->load.reader);
    node_emit(node, EVENT_OLD_DATA_LOADED, .count = (int64_t)result->keys_loaded);
    data_note_load(node, result);
    data_adopt(node, offload->keyspace);
    offload->keyspace = NULL;
    offload_forget(node);
}

void offload_turn(struct node *node)
{
    if (node->load_stage == LOAD_OLD_DATA) load_old_data(node);
    if (state_of(node)->own_saves != 0) remove_own_file(node);
}

time_ms offload_deadline(const struct node *node)
{
    if (node->load_stage != LOAD_OLD_DATA) return TIME_NEVER;
    return MAX(node->clock.now_ms + is_freeing(), node->load_resumes_ms);
}

void offload_fini(struct node *node)
{
    struct offload *offload = state_of(node);
    rdb_load_fini(&offload->load);
    if (offload->keyspace != NULL) keyspace_destroy(offload->keyspace);
    file_close(offload->file);
}
