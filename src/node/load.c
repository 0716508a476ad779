/* Loading at startup: its stages, and the replication position that the node has afterwards.
 *
 *     LOAD_AOF ----------------------------------> over
 *        '-> may be older -> LOAD_SNAPSHOT ------> over
 *                               '-> differs from Valkey's AOF -> LOAD_AOF -> over
 *
 * Nothing is overwritten before all is loaded. */
#include "node/load.h"

#include "base/log.h"
#include "base/memory.h"
#include "node/aof/load.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/node.h"
#include "node/reconcile.h"
#include "node/repl/follow.h"
#include "node/repl/last_write.h"
#include "node/repl/replication.h"
#include "node/repl/stream_errors.h"
#include "node/snapshot/snapshots.h"
#include <stdio.h>

#define PROGRESS_PERIOD_MS 2000

static void begin_stage(struct node *node, enum load_stage stage, uint64_t size)
{
    struct load *load = node->load;
    node->load_stage = stage;
    engine_set_loading(node->engine, LOADING_FILES, true);
    load->size = size;
    load->offset = 0;
    load->started_ms = load->logged_ms = node->clock.now_ms;
    load->started_wall_ms = node->clock.wall_ms;
}

static bool may_be_replica(const struct config *config)
{
    return config->cluster_enabled || config->replicaof.host[0] != 0;
}

static enum err open_snapshot(struct node *node, char *why)
{
    struct load *load = node->load;
    const struct config *config = node->config;
    uint64_t size;
    enum err err = disk_open(node->options.disk, config->dbfilename, DISK_READ, &load->file);
    if (!err) err = file_size(load->file, &size);
    if (err) {
        snprintf(why, AOF_REASON_SIZE, "Fatal error loading the DB, can't open %.100s: %s",
                 config->dbfilename, err_text(err));
        return err;
    }
    /* Load expired keys too if this node may become a replica, which a cluster node cannot know
     * yet: only a primary may expire keys. They stay invisible until it deletes them. Also load
     * them with an AOF, which has to record their deletion. */
    rdb_load_init(&load->rdb_load, node, may_be_replica(config) || node->load_stage == LOAD_AOF);
    begin_stage(node, LOAD_SNAPSHOT, size);
    node->has_data_files = true;
    return ERR_NONE;
}

static enum err load_open(struct node *node, char *why)
{
    struct load *load = node->load;
    if (node->config->appendonly) {
        load->aof = memory_alloc_zero(sizeof(*load->aof));
        enum err err = aof_load_open(load->aof, node, why);
        begin_stage(node, load->aof->has_data ? LOAD_AOF : LOAD_NOTHING, load->aof->replay.size);
        if (err || node->load_stage == LOAD_AOF) return err;
    } else {
        aof_load_warn_ignored(node);
    }
    enum err err = open_snapshot(node, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err load_check(struct node *node, char *why)
{
    struct load *load = node->load;
    if (load->aof == NULL) return ERR_NONE;
    /* Check that the snapshot can be opened, even though the AOF is to be loaded. An unreadable
     * snapshot may be newer than the AOF, so the node refuses to start with one. */
    enum err err = node->load_stage == LOAD_AOF ? open_snapshot(node, why) : ERR_NONE;
    if (err && err != ERR_NOT_FOUND) return err;
    return aof_load_check(load->aof, why);
}

static void load_fini(struct node *node)
{
    struct load *load = node->load;
    if (load->aof != NULL) aof_load_fini(load->aof, node);
    memory_free(load->aof);
    file_close(load->file);
    rdb_load_fini(&load->rdb_load);
    *load = (struct load){ .ended_ms = load->ended_ms };
    node->load_stage = LOAD_OVER;
    node->load_resumes_ms = 0;
}

/* ---- progress ----------------------------------------------------------------------------- */

struct load_progress load_progress(const struct node *node)
{
    const struct load *load = node->load;
    double part = load->size ? (double)load->offset / (double)load->size : 1.0;
    double passed_s = (double)(node->clock.now_ms - load->started_ms) / 1000;
    return (struct load_progress){ .percent = part * 100,
                                   .left_s =
                                       part > 0 ? (int64_t)(passed_s * (1 - part) / part) : 1 };
}

bool node_describe_loading(const struct node *node, char *text, size_t capacity)
{
    const struct load *load = node->load;
    if (node->load_stage != LOAD_AOF && node->load_stage != LOAD_SNAPSHOT) return false;
    struct load_progress progress = load_progress(node);
    char size[NUMBER_TEXT_MAX];
    number_print_human(load->size, size);
    snprintf(text, capacity, "Loading the %s: %.0f%% of %s, about %lld s left",
             node->load_stage == LOAD_AOF ? "AOF" : "snapshot", progress.percent, size,
             (long long)progress.left_s);
    return true;
}

static void log_progress(struct node *node)
{
    char text[128];
    if (node->clock.now_ms - node->load->logged_ms < PROGRESS_PERIOD_MS) return;
    node->load->logged_ms = node->clock.now_ms;
    if (node_describe_loading(node, text, sizeof(text))) log_notice("%s", text);
}

static void log_loaded(struct node *node, const char *source)
{
    node->load->ended_ms = node->clock.now_ms;
    log_notice("DB loaded from %s: %.3f seconds", source,
               (double)(node->clock.now_ms - node->load->started_ms) / 1000);
}

/* ---- the stages --------------------------------------------------------------------------- */

static enum err check_pinned(struct node *node)
{
    const struct load *load = node->load;
    if (load->aof != NULL && load->aof->has_data)
        return reconcile_pinned(node, &load->aof->replay.summary.pinned);
    if (load->rdb_load.reader == NULL) return ERR_NONE;
    return reconcile_pinned(node, &snapshot_reader_result(load->rdb_load.reader)->pinned);
}

static enum err finish(struct node *node, const struct snapshot_lineage *lineage)
{
    struct load *load = node->load;
    enum err err = check_pinned(node);
    if (err) return err;
    /* What was loaded counts neither towards a save point, nor as a write that a crash can lose. */
    node->snapshots->dirty_saved = keyspace_dirty(node->keyspace);
    if (lineage != NULL && lineage->is_known) {
        bool is_of_aof = load->aof != NULL && load->aof->has_data;
        follow_take_lineage(node, lineage);
        last_write_loaded(node, lineage, is_of_aof ? &load->aof->replay.summary : NULL);
    }
    if (load->aof != NULL && load->aof->has_data && load->aof->replay.skipped_writes > 0)
        stream_errors_note_incomplete_load(node);
    err = load->aof != NULL ? aof_load_finish(load->aof, node) : ERR_NONE;
    if (err) return err;
    load_fini(node);
    reconcile_slots(node);
    engine_set_loading(node->engine, LOADING_FILES, false);
    node->permit_is_stale = true;
    return ERR_NONE;
}

static enum err snapshot_slice(struct node *node)
{
    struct load *load = node->load;
    enum err err = rdb_load_slice(&load->rdb_load, node, load->file);
    load->offset = load->rdb_load.offset;
    const char *name = node->config->dbfilename;
    if (err == ERR_TRUNCATED) log_warning("Short read or OOM loading DB: %s is incomplete.", name);
    if (err) {
        log_warning("Fatal error loading the DB. Exiting. %s: %s", name, load->rdb_load.reason);
        if (err == ERR_INVALID) return err; /* other options would load it */
        if (rdb_load_may_be_damaged(&load->rdb_load, err))
            log_warning("If the file is damaged, restore a backup. Or, to keep only the keys "
                        "before the damage, run in %s: eir-check --fix '%s'",
                        node->config->dir, name);
    }
    bool has_aof = load->aof != NULL && load->aof->has_data;
    if (err && has_aof) log_warning("To start from the AOF, move that file away.");
    if (err || !load->rdb_load.is_done) return err;
    log_loaded(node, "disk");
    if (has_aof) err = aof_load_choose(load->aof, node);
    if (!err && has_aof && load->aof->overrules_snapshot) {
        begin_stage(node, LOAD_AOF, load->aof->replay.size);
        return ERR_NONE;
    }
    if (!err) err = finish(node, &snapshot_reader_result(load->rdb_load.reader)->lineage);
    if (!err && !has_aof && !may_be_replica(node->config)) data_expire_loaded(node);
    return err;
}

static enum err aof_slice(struct node *node)
{
    struct load *load = node->load;
    struct aof_replay *replay = &load->aof->replay;
    enum err err = aof_replay_slice(replay, node);
    load->offset = replay->loaded;
    if (err || !replay->is_done) return err;
    log_loaded(node, "append only file");
    engine_statistics_reset(node->engine); /* keep the AOF's commands out of the statistics */
    node->has_data_files = node->has_data_files || node_has_keys(node);
    bool wants_snapshot = aof_load_wants_snapshot(load->aof, node);
    if (!wants_snapshot) {
        struct snapshot_lineage lineage = aof_load_lineage(load->aof, node);
        return finish(node, &lineage);
    }
    char why[AOF_REASON_SIZE];
    err = open_snapshot(node, why);
    if (err) log_warning("%s. To start from the AOF, move that file away.", why);
    return err;
}

static void load_slice(struct node *node)
{
    struct load *load = node->load;
    if (node->clock.now_ms < node->load_resumes_ms) {
        node->next_cron_ms = MIN(node->next_cron_ms, node->load_resumes_ms);
        return;
    }
    /* Restart the clock until the first byte is loaded, so that waiting for the AOF's lock does not
     * distort the estimate of the time left. */
    if (load->offset == 0) begin_stage(node, node->load_stage, load->size);
    log_progress(node);
    enum err err = ERR_NONE;
    switch (node->load_stage) {
    case LOAD_AOF: err = aof_slice(node); break;
    case LOAD_SNAPSHOT: err = snapshot_slice(node); break;
    case LOAD_NOTHING: err = finish(node, NULL); break;
    case LOAD_OVER:
    case LOAD_FULL_SYNC:
    case LOAD_OLD_DATA:
    case LOAD_REFUSED: break;
    }
    if (!err) return;
    /* A repair of the file gives up writes, and no tool runs in a container that has ended. */
    bool is_damage = err == ERR_MALFORMED || err == ERR_TRUNCATED || err == ERR_CHECKSUM;
    if (is_damage && node->config->cluster_enabled)
        log_warning("If another node of this shard serves all its data, replace this node instead "
                    "(docs/cluster.md). On Kubernetes, delete its claim and its pod.");
    node->load_stage = LOAD_REFUSED;
    node_add_effect(node, NODE_EXIT)->count = 1;
}

/* ---- the service -------------------------------------------------------------------------- */

void load_begin_services(struct node *node)
{
    if (node->has_begun || node_is_loading(node)) return;
    node->has_begun = true;
    services_begin(node);
    repl_perform(node);
    permit_refresh(node);
}

static void load_turn(struct node *node)
{
    if (!node_is_starting(node)) return;
    load_slice(node);
    /* If loading has just ended, start the services, including replication, in the same turn.
     * Otherwise a client could find a replica acting as a primary. */
    load_begin_services(node);
    node_mark(node, "loading");
}

static bool load_is_busy(const struct node *node)
{
    return node_is_starting(node) && node->load_resumes_ms <= node->clock.now_ms;
}

const struct service load_service = {
    .name = "load",
    SERVICE_FIELD(load),
    .open = load_open,
    .destroy = load_fini,
    .turn[PHASE_BEFORE_CLIENTS] = load_turn,
    .is_busy = load_is_busy,
};
