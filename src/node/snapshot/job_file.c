/* A capture whose target is a file: a snapshot, or the base of an append log. */
#include "node/snapshot/job.h"

#include "node/aof/aof.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

struct file_capture {
    struct capture capture;
    struct snapshot_file file;
    capture_ended ended;
};

static struct file_capture *file_of(struct capture *capture)
{
    return CONTAINER_OF(capture, struct file_capture, capture);
}

/* As a rule nobody waits for a file. But replicas may, and writers while the log has no base or the
 * disk has failed them; one file is written at a time, so that holds for whichever it is. */
static bool file_is_urgent(const struct node *node, const struct capture *capture)
{
    const struct snapshots *snapshots = node->snapshots;
    if (snapshots->for_replicas != NULL || !list_is_empty(&snapshots->syncs.waiting)) return true;
    return node->aof->state == AOF_NEEDS_BASE || engine_permit(node->engine)->misconf != NULL;
}

static enum err file_end(struct capture *capture, enum err err)
{
    return snapshot_file_end(&file_of(capture)->file, err, &capture->error);
}

static void file_ended(struct node *node, struct capture *capture, enum err err)
{
    file_of(capture)->ended(node, capture, err);
}

static void file_destroy(struct capture *capture)
{
    snapshot_file_fini(&file_of(capture)->file);
    memory_free(file_of(capture));
}

static const struct capture_target file_target = {
    .lane = LANE_SNAPSHOT,
    /* The thread and the disk need as much again, which on a small machine is the clients' too. */
    .shares = { .due_percent = 3, .spare_percent = 7 },
    .is_urgent = file_is_urgent,
    .close = file_end,
    .ended = file_ended,
    .destroy = file_destroy,
};

struct capture *capture_to_file(struct node *node, const struct snapshot_file *file,
                                const struct snapshot_options *options, capture_ended ended)
{
    struct file_capture *to = memory_alloc(sizeof(*to));
    *to = (struct file_capture){ .file = *file, .ended = ended };
    capture_begin(node, &to->capture, &file_target, &to->file.sink, options);
    to->file.press = to->capture.press;
    return &to->capture;
}

const char *capture_file_name(struct capture *capture)
{
    return file_of(capture)->file.final_name;
}
