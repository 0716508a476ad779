/* The metadata file: `cluster-config-file` with the suffix ".meta". The cluster core defines its
 * format.
 *
 * A failover waits for three saves of this file. So the file has its own worker queue, where no
 * save of nodes.conf, of a snapshot or of the AOF can delay it.
 *
 * A failed save is never fatal, whatever `cluster-config-save-behavior` says: the core reveals no
 * unsaved state to other nodes, so a node with a broken disk only stops voting. */
#include "node/bus/metadata_file.h"

#include "base/log.h"
#include "base/memory.h"
#include "cluster/consensus/store.h"
#include "node/bus/save_reserve.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include <stdio.h>

struct metadata_file {
    /* Disk space reserved for saving the metadata file; empty while a save job holds it. */
    struct save_reserve reserve;
    enum err last_err; /* the result of the last save of the metadata file */
};

struct metadata_job {
    struct node_job job;
    struct disk *disk; /* borrowed; the disk on which the metadata file is saved */
    char *name;        /* owned; the name of the metadata file */
    struct buffer content;
    struct save_reserve reserve; /* owned; disk space reserved for saving the metadata file */
    metadata_saved on_saved;
    enum err err;
};

static char *name_create(const struct node *node, const char *suffix)
{
    struct buffer name = { 0 };
    buffer_printf(&name, "%s.meta%s", node->config->cluster_config_file, suffix);
    buffer_append_byte(&name, '\0');
    return name.data;
}

enum err metadata_file_read(struct node *node, struct buffer *into, char why[256])
{
    char *name = name_create(node, ".tmp");
    if (!disk_remove(node->options.disk, name))
        log_verbose("Removed %s, left by an earlier run", name);
    memory_free(name);

    name = name_create(node, "");
    enum err err = disk_read_whole(node->options.disk, name, CONSENSUS_STORE_SIZE_MAX, into);
    /* A missing or oversized metadata file counts as lost or damaged, not as a read error. */
    if (err == ERR_NOT_FOUND || err == ERR_TOO_LARGE) err = ERR_NONE;
    if (err)
        snprintf(why, 256, "Can't read %.100s: %s. Check the disk, and the file's owner and mode",
                 name, err_text(err));
    struct metadata_file *file = service_state(node, &metadata_file_service);
    save_reserve_fill(&file->reserve, node->options.disk, name, into->size);
    memory_free(name);
    return err;
}

enum err metadata_file_error(const struct node *node)
{
    const struct metadata_file *file = service_state(node, &metadata_file_service);
    return file->last_err;
}

static void job_run(struct node_job *job)
{
    struct metadata_job *save = CONTAINER_OF(job, struct metadata_job, job);
    save->err = save_reserve_replace(&save->reserve, disk_replace_private, save->disk, save->name,
                                     buffer_bytes(&save->content));
}

/* Moves the disk space reserved for saving the metadata file from `from` to `to`, unless `to` has
 * more. Both can hold a reservation, because saves may overlap. */
static void move_larger_reserve(struct save_reserve *from, struct save_reserve *to)
{
    if (from->file == NULL || from->size < to->size) return;
    save_reserve_fini(to);
    *to = *from;
    *from = (struct save_reserve){ 0 };
}

/* The core retries a failed save, so only a change of the outcome is logged. */
static void job_done(struct node *node, struct node_job *job)
{
    struct metadata_job *save = CONTAINER_OF(job, struct metadata_job, job);
    struct metadata_file *file = service_state(node, &metadata_file_service);
    if (save->err && save->err != file->last_err)
        node_emit(node, EVENT_METADATA_UNSAVED, .name = bytes_text(save->name),
                  .cause = err_text(save->err));
    if (!save->err && file->last_err)
        node_emit(node, EVENT_FILE_SAVED_AGAIN, .name = bytes_text(save->name));
    move_larger_reserve(&save->reserve, &file->reserve);
    file->last_err = save->err;
    save->on_saved(node, save->err != ERR_NONE);
}

static void job_destroy(struct node_job *job)
{
    struct metadata_job *save = CONTAINER_OF(job, struct metadata_job, job);
    memory_free(save->name);
    buffer_fini(&save->content);
    save_reserve_fini(&save->reserve);
    memory_free(save);
}

void metadata_file_save(struct node *node, struct buffer *content, metadata_saved on_saved)
{
    ensure(content->size <= CONSENSUS_STORE_SIZE_MAX);
    struct metadata_job *save = memory_alloc(sizeof(*save));
    *save = (struct metadata_job){
        .job = { .queue = QUEUE_METADATA,
                 .run = job_run,
                 .done = job_done,
                 .destroy = job_destroy },
        .disk = node->options.disk,
        .name = name_create(node, ""),
        .content = *content,
        .on_saved = on_saved,
    };
    *content = (struct buffer){ 0 };
    struct metadata_file *file = service_state(node, &metadata_file_service);
    move_larger_reserve(&file->reserve, &save->reserve);
    node_submit_job(node, &save->job);
}

static void metadata_file_destroy(struct node *node)
{
    struct metadata_file *file = service_state(node, &metadata_file_service);
    save_reserve_fini(&file->reserve);
}

const struct service metadata_file_service = {
    .name = "metadata_file",
    .size = sizeof(struct metadata_file),
    .destroy = metadata_file_destroy,
};
