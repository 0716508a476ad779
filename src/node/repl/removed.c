/* Writing the files with discarded data.
 *
 * A save needs room for a new snapshot beside the old one, and these files must leave that room.
 * The size of a snapshot is known only when it is written. So the room is checked twice: with an
 * estimate before, and exactly before the file gets its name. */
#include "node/repl/removed.h"

#include "base/log.h"
#include "base/memory.h"
#include "node/core/state.h"
#include "node/repl/last_write.h"
#include "node/snapshot/snapshots.h"
#include "repl/backlog.h"

/* The name is fixed, so that a start finds what a crash has left. */
#define UNFINISHED_FILE "temp-removed.rdb"

/* Equal as long as no client's write and no full sync has changed the data. */
struct data_version {
    uint64_t generation, dirty;
    int64_t offset;
};

struct removed {
    bool was_tried, is_saving;
    struct data_version version;
    struct removed_request request;
    struct removed_file file;
    struct removed_outcome outcome;
};

static struct removed *state_of(const struct node *node)
{
    return service_state(node, &removed_service);
}

static struct data_version version_of(const struct node *node)
{
    return (struct data_version){ backlog_generation(node->backlog), keyspace_dirty(node->keyspace),
                                  last_write_offset(node) };
}

bool removed_was_tried(const struct node *node, int64_t from)
{
    const struct removed *removed = state_of(node);
    struct data_version version = version_of(node);
    return removed->was_tried && removed->request.from <= from &&
           memcmp(&removed->version, &version, sizeof(version)) == 0;
}

bool removed_is_saving(const struct node *node)
{
    return state_of(node)->is_saving;
}

const struct removed_outcome *removed_last_outcome(const struct node *node)
{
    return &state_of(node)->outcome;
}

void removed_forget(struct node *node)
{
    state_of(node)->was_tried = false;
}

static void remove_unfinished(struct node *node)
{
    enum err err = disk_remove(node->options.disk, UNFINISHED_FILE);
    if (err && err != ERR_NOT_FOUND) log_warning("Cannot remove " UNFINISHED_FILE);
}

/* Returns why the file may not stay, or NULL. `unwritten` of its `size` bytes are still to come. */
static const char *make_room(struct node *node, uint64_t size, uint64_t unwritten)
{
    struct removed *removed = state_of(node);
    uint64_t own_size = removed->request.own_size > 0 ? removed->request.own_size : size;
    removed->file.wall_ms = node->clock.wall_ms;
    removed->file.size = size;
    removed->file.free_min = unwritten + own_size + own_size / 8; /* the data may grow */
    enum err err = removed_files_make_room(node->options.disk, &removed->file);
    if (err == ERR_NO_SPACE) return "the disk would have no room for this node's own snapshot";
    if (err == ERR_EXISTS) return "the removed-TIME files of the last day are at their limit";
    return err ? err_text(err) : NULL;
}

static void report(struct node *node, const char *failure)
{
    struct removed *removed = state_of(node);
    removed->is_saving = false;
    removed->outcome.failure = failure;
    removed_file_name(&removed->file, removed->outcome.name);
    removed->request.ended(node, &removed->outcome);
}

/* Returns whether the file may be written. */
static bool begin(struct node *node, const struct removed_request *request, uint64_t count,
                  uint64_t size)
{
    struct removed *removed = state_of(node);
    ensure(!removed->is_saving);
    *removed = (struct removed){
        .was_tried = true,
        .is_saving = true,
        .version = version_of(node),
        .request = *request,
        .file = { .is_snapshot = count == 0, .is_required = request->is_required },
        .outcome = { .count = count, .is_required = request->is_required },
    };
    const char *failure = make_room(node, size, size);
    if (failure != NULL) report(node, failure);
    return failure == NULL;
}

static void end(struct node *node, enum err err)
{
    struct removed *removed = state_of(node);
    const char *failure =
        err ? err_text(err) : make_room(node, disk_size_of(node->options.disk, UNFINISHED_FILE), 0);
    if (failure == NULL) {
        removed_file_name(&removed->file, removed->outcome.name);
        err = disk_rename(node->options.disk, UNFINISHED_FILE, removed->outcome.name);
        if (err) failure = err_text(err);
    }
    if (failure != NULL) remove_unfinished(node);
    report(node, failure);
}

/* ---- snapshots ---- */

static bool begin_snapshot(struct node *node, const struct removed_request *request)
{
    struct removed_request whole = *request;
    whole.from = -1;
    return begin(node, &whole, 0, disk_size_of(node->options.disk, node->config->dbfilename));
}

static void snapshot_ended(struct node *node, struct snapshot_job *snapshot, enum err err)
{
    end(node, err);
}

void removed_save_snapshot(struct node *node, const struct removed_request *request)
{
    if (!begin_snapshot(node, request)) return;
    struct snapshot_options options;
    struct snapshot_file file;
    snapshots_describe(node, &options);
    snapshot_file_init_in_place(&file, node->options.disk, UNFINISHED_FILE);
    (void)snapshot_job_to_file(node, &file, &options, snapshot_ended);
}

void removed_save_snapshot_now(struct node *node, const struct removed_request *request)
{
    if (begin_snapshot(node, request)) end(node, snapshots_save_as(node, UNFINISHED_FILE));
}

/* ---- commands ---- */

struct commands_job {
    struct node_job job;
    struct disk *disk;
    struct buffer text;
    enum err err;
};

static void commands_run(struct node_job *job)
{
    struct commands_job *commands = CONTAINER_OF(job, struct commands_job, job);
    commands->err =
        disk_write_synced(commands->disk, UNFINISHED_FILE, buffer_bytes(&commands->text));
}

static void commands_done(struct node *node, struct node_job *job)
{
    end(node, CONTAINER_OF(job, struct commands_job, job)->err);
}

static void commands_destroy(struct node_job *job)
{
    struct commands_job *commands = CONTAINER_OF(job, struct commands_job, job);
    buffer_fini(&commands->text);
    memory_free(commands);
}

void removed_save_commands(struct node *node, const struct removed_request *request,
                           struct buffer *text, uint64_t count)
{
    ensure(count > 0);
    struct commands_job *commands = memory_alloc(sizeof(*commands));
    *commands = (struct commands_job){ .job = { .queue = QUEUE_SNAPSHOT,
                                                .run = commands_run,
                                                .done = commands_done,
                                                .destroy = commands_destroy },
                                       .disk = node->options.disk,
                                       .text = *text };
    *text = (struct buffer){ 0 };
    if (begin(node, request, count, commands->text.size))
        node_submit_job(node, &commands->job);
    else
        commands_destroy(&commands->job);
}

static void removed_begin(struct node *node)
{
    if (node->cluster != NULL && disk_size_of(node->options.disk, UNFINISHED_FILE) > 0)
        remove_unfinished(node);
}

const struct service removed_service = {
    .name = "removed",
    .size = sizeof(struct removed),
    .begin = removed_begin,
    .awaits_snapshot_file = removed_is_saving,
};
