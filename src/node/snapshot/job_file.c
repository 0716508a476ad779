/* A snapshot job whose target is a file: an RDB file, or the base of an AOF. */
#include "node/snapshot/job.h"

#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

struct file_job {
    struct snapshot_job snapshot;
    struct snapshot_file file;
    snapshot_job_ended ended;
};

static struct file_job *file_of(struct snapshot_job *snapshot)
{
    return CONTAINER_OF(snapshot, struct file_job, snapshot);
}

/* Whether the snapshot file should be finished quickly. Replicas may be waiting for a snapshot
 * file, and writes wait for one while the AOF has no base file or after a disk error. Only one file
 * is written at a time, so any file delays the one that they need. */
static bool file_is_urgent(const struct node *node, const struct snapshot_job *snapshot)
{
    return node->snapshots->for_replicas != NULL || services_await_snapshot_file(node) ||
           engine_permit(node->engine)->misconf != NULL;
}

static enum err file_end(struct snapshot_job *snapshot, enum err err)
{
    return snapshot_file_end(&file_of(snapshot)->file, err, &snapshot->error);
}

static void file_ended(struct node *node, struct snapshot_job *snapshot, enum err err)
{
    file_of(snapshot)->ended(node, snapshot, err);
}

static void file_destroy(struct snapshot_job *snapshot)
{
    snapshot_file_fini(&file_of(snapshot)->file);
    memory_free(file_of(snapshot));
}

static const struct snapshot_job_target file_target = {
    .queue = QUEUE_SNAPSHOT,
    /* Saving a snapshot gets only a small share of the event loop's time, because its real cost is
     * double: the worker thread and the disk I/O use as much CPU time again. On a small machine,
     * clients lose that time too. */
    .shares = { .due_percent = 3, .spare_percent = 7 },
    .is_urgent = file_is_urgent,
    .close = file_end,
    .ended = file_ended,
    .destroy = file_destroy,
};

struct snapshot_job *snapshot_job_to_file(struct node *node, const struct snapshot_file *file,
                                          const struct snapshot_options *options,
                                          snapshot_job_ended ended)
{
    struct file_job *to = memory_alloc(sizeof(*to));
    *to = (struct file_job){ .file = *file, .ended = ended };
    snapshot_job_begin(node, &to->snapshot, &file_target, &to->file.sink, options);
    to->file.writer = to->snapshot.writer;
    return &to->snapshot;
}

const char *snapshot_job_file_name(struct snapshot_job *snapshot)
{
    return file_of(snapshot)->file.final_name;
}
