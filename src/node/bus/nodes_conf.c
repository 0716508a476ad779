/* nodes.conf: written at once where a packet or an answer waits for it, beside the loop where none
 * does.
 *
 * A busy disk takes seconds to sync. So what the core may lose (CLUSTER_SAVE with `may_wait`) is
 * written and synced by the shell, off the loop's thread, to a file of its own (QUEUE_CONF); once
 * that is done the file takes the place of nodes.conf here, in the loop's thread, and a second job
 * syncs its directory. All renames happen in one thread, and a text that is older than what stands
 * there is dropped: so a save that packets depend on is never undone by one that was asked for
 * earlier. One text is on its way at a time; of those that wait for it only the newest is ever
 * written.
 *
 * A failure of such a save is retried, and the node serves on. The record of its data in nodes.conf
 * is then out of date, so a marker tells the next start not to take an old snapshot for complete.
 * The marker is the job's file, and stays until a save succeeds. */
#include "node/bus/nodes_conf.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/test_hooks.h"
#include "cluster/codec/conf.h"
#include "node/bus/bus.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include <stdio.h>

static char *name_of_later(const struct node *node)
{
    struct buffer name = { 0 };
    buffer_append_text(&name, node->config->cluster_config_file);
    buffer_append(&name, bytes_of(".later", sizeof(".later"))); /* with its terminator */
    return name.data;
}

/* A failed save is retried many times a second, so only a change of the outcome is logged. */
static void log_outcome(struct node *node, enum err err)
{
    const char *name = node->config->cluster_config_file;
    if (err == node->conf_writing->last_err) return;
    node->conf_writing->last_err = err;
    if (err)
        node_emit(node, EVENT_NODES_CONF_UNSAVED, .name = bytes_text(name), .cause = err_text(err));
    else
        node_emit(node, EVENT_FILE_SAVED_AGAIN, .name = bytes_text(name));
}

static void exit_unless_best_effort(struct node *node)
{
    if (node->config->cluster_config_save_behavior != CONFIG_SAVE_SYNC) return;
    log_warning("Fatal: can't update cluster config file.");
    node_add_effect(node, NODE_EXIT)->count = 1;
}

/* A full disk may refuse even an empty file. The lock file then gets a size, which takes no room.
 * Nothing is synced: a marker has to outlast the process only. */
static bool leave_marker(struct node *node)
{
    node->conf_writing->has_marker = true;
    char *name = name_of_later(node);
    struct file *file;
    enum err err = disk_open(node->options.disk, name, DISK_APPEND, &file);
    file_close(file);
    memory_free(name);
    return !err || !file_truncate(node->bus->conf_lock, 1);
}

static bool is_lock_marked(const struct node *node)
{
    uint64_t size;
    return file_size(node->bus->conf_lock, &size) || size > 0;
}

static enum err remove_later(struct node *node)
{
    char *name = name_of_later(node);
    enum err err = disk_remove(node->options.disk, name);
    memory_free(name);
    return err;
}

/* After each save. A marker that cannot be removed only makes the next start more careful. */
static void review_marker(struct node *node)
{
    struct conf_writing *writing = node->conf_writing;
    if (writing->last_err) (void)leave_marker(node);
    if (writing->last_err || writing->needs_marker || writing->is_running) return;
    if (!writing->has_marker) return;
    writing->has_marker = false;
    (void)remove_later(node);
    if (is_lock_marked(node)) (void)!file_truncate(node->bus->conf_lock, 0);
}

static bool save_and_wait(struct node *node)
{
    struct conf_writing *writing = node->conf_writing;
    writing->is_stale = writing->is_running;
    writing->wants_more = writing->needs_marker = false;
    struct buffer text = { 0 };
    node_mark(node, "cluster, replication and timers");
    cluster_conf_write(node->cluster, &text);
    enum err err = save_reserve_replace(&writing->reserve, disk_replace, node->options.disk,
                                        node->config->cluster_config_file, buffer_bytes(&text));
    buffer_fini(&text);
    node_mark(node, "save of nodes.conf");
    log_outcome(node, err);
    review_marker(node);
    return !err;
}

bool nodes_conf_save(struct node *node)
{
    if (save_and_wait(node)) return true;
    cluster_save_failed(node->cluster);
    /* The node is silent until a save succeeds, so safety needs no exit. A shortage passes, and a
     * replica that takes over may have the only copy. */
    bool stays = save_is_short_of_resources(node->conf_writing->last_err) ||
                 (node_is_replica(node) && node_has_keys(node));
    if (!stays) exit_unless_best_effort(node);
    return false;
}

void nodes_conf_flush(struct node *node)
{
    if (!save_and_wait(node)) cluster_save_again(node->cluster);
}

enum err nodes_conf_error(const struct node *node)
{
    return node->conf_writing->last_err;
}

struct conf_job {
    struct node_job job;
    struct disk *disk; /* borrowed */
    char *name;        /* owned */
    struct buffer content;
    enum err err;
};

static void run_write(struct node_job *job)
{
    struct conf_job *write = CONTAINER_OF(job, struct conf_job, job);
    write->err = disk_write_synced(write->disk, write->name, buffer_bytes(&write->content));
}

static void run_sync_name(struct node_job *job)
{
    struct conf_job *sync = CONTAINER_OF(job, struct conf_job, job);
    sync->err = disk_sync_name(sync->disk, sync->name);
}

static void conf_job_destroy(struct node_job *job)
{
    struct conf_job *write = CONTAINER_OF(job, struct conf_job, job);
    memory_free(write->name);
    buffer_fini(&write->content);
    memory_free(write);
}

static struct conf_job *conf_job_create(const struct node *node, void (*run)(struct node_job *),
                                        void (*done)(struct node *, struct node_job *))
{
    struct conf_job *created = memory_alloc_zero(sizeof(*created));
    created->job = (struct node_job){
        .queue = QUEUE_CONF, .run = run, .done = done, .destroy = conf_job_destroy
    };
    created->disk = node->options.disk;
    created->name = name_of_later(node);
    return created;
}

static void end_save(struct node *node, struct node_job *job)
{
    enum err err = CONTAINER_OF(job, struct conf_job, job)->err;
    struct conf_writing *writing = node->conf_writing;
    ensure(writing->is_running);
    bool is_stale = writing->is_stale;
    writing->is_running = writing->is_stale = false;

    if (!is_stale) log_outcome(node, err);
    writing->has_marker |= is_stale;
    review_marker(node);
    if (err && !is_stale)
        cluster_save_again(node->cluster);
    else if (writing->wants_more)
        nodes_conf_save_later(node);
}

/* Without the sync of the directory, a power cut could bring back a text of any age, and with it a
 * voter would forget which primaries were running. */
static void on_written(struct node *node, struct node_job *job)
{
    struct conf_job *write = CONTAINER_OF(job, struct conf_job, job);
    bool is_stale = node->conf_writing->is_stale;
    /* The rename takes the marker away. If one is still needed, the lock file stands in. */
    if (!is_stale && !write->err && node->conf_writing->needs_marker) {
        COVERAGE_MARK("marker-outlasts-older-save", true);
        write->err = file_truncate(node->bus->conf_lock, 1);
    }
    if (!is_stale && !write->err)
        write->err =
            disk_rename_unsynced(write->disk, write->name, node->config->cluster_config_file);
    if (is_stale || write->err)
        end_save(node, job);
    else
        node_submit_job(node, &conf_job_create(node, run_sync_name, end_save)->job);
}

void nodes_conf_save_later(struct node *node)
{
    struct conf_writing *writing = node->conf_writing;
    /* The marker exists before this turn's replies leave. Without one the save cannot wait. */
    if (writing->needs_marker && !leave_marker(node)) {
        nodes_conf_flush(node);
        if (writing->last_err) exit_unless_best_effort(node);
        return;
    }
    writing->needs_marker &= writing->is_running;
    writing->wants_more = writing->is_running;
    if (writing->is_running) return;
    writing->is_running = true;
    struct conf_job *write = conf_job_create(node, run_write, on_written);
    cluster_conf_write(node->cluster, &write->content);
    node_submit_job(node, &write->job);
}

void nodes_conf_finish(struct node *node, bool are_files_synced)
{
    if (node->cluster == NULL) return;
    const struct conf_writing *writing = node->conf_writing;
    bool is_behind =
        writing->wants_more || writing->has_marker || (writing->is_running && !writing->is_stale);
    if (cluster_note_exit(node->cluster, are_files_synced)) is_behind = true;
    if (is_behind && !save_and_wait(node))
        log_warning("The latest changes to %s were not saved", node->config->cluster_config_file);
}

/* This start may end before it has saved its doubt, so the next one must find a marker too. The
 * file is made anew, since it may be another user's. */
bool nodes_conf_tidy(struct node *node)
{
    save_reserve_fill(&node->conf_writing->reserve, node->options.disk,
                      node->config->cluster_config_file, 0);
    if (remove_later(node) == ERR_NOT_FOUND && !is_lock_marked(node)) return false;
    (void)leave_marker(node);
    return true;
}

enum err nodes_conf_check(struct node *node, char *why)
{
    if (node->cluster == NULL) return ERR_NONE;
    const char *name = node->config->cluster_config_file;
    enum err err = disk_replace(node->options.disk, name, BYTES_EMPTY);
    if (err) snprintf(why, 256, "Can't save %.100s: %s", name, err_text(err));
    return err;
}

void nodes_conf_note_port(struct node *node, struct bytes text)
{
    if (config_other_bus_port(node->config) == 0) return;
    struct conf conf;
    char why[CONF_WHY_SIZE];
    conf_init(&conf);
    if (!conf_parse(text, &conf, why))
        node->bus->saved_port = conf.nodes[conf.myself].address.bus_port;
    conf_fini(&conf);
}

static void nodes_conf_destroy(struct node *node)
{
    save_reserve_fini(&node->conf_writing->reserve);
}

const struct service nodes_conf_service = {
    .name = "nodes_conf",
    SERVICE_FIELD(conf_writing),
    .destroy = nodes_conf_destroy,
};
