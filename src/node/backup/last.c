/* The time of the last backup (last.h). Nothing but an alert depends on it, so a file that is
 * missing or damaged means "none", and no reply waits for the disk. */
#include "node/backup/last.h"

#include "base/disk.h"
#include "base/memory.h"
#include "base/number.h"
#include "node/core/events.h"
#include "node/core/job.h"
#include "node/core/state.h"

#define FILE_SUFFIX ".backup"

struct last_backup {
    int64_t time_s;
    int64_t submitted_s; /* the newest backup time for which a write to disk was started */
    bool is_writing;
};

struct write_job {
    struct node_job job;
    struct disk *disk;
    struct buffer name, text;
    enum err err;
};

static void file_name(const struct node *node, struct buffer *name)
{
    buffer_printf(name, "%s" FILE_SUFFIX, node->config->cluster_config_file);
    buffer_append_byte(name, '\0');
}

static void job_run(struct node_job *job)
{
    struct write_job *write = CONTAINER_OF(job, struct write_job, job);
    write->err = disk_replace(write->disk, write->name.data, buffer_bytes(&write->text));
}

static void job_destroy(struct node_job *job)
{
    struct write_job *write = CONTAINER_OF(job, struct write_job, job);
    buffer_fini(&write->name);
    buffer_fini(&write->text);
    memory_free(write);
}

static void write_if_changed(struct node *node);

static void job_done(struct node *node, struct node_job *job)
{
    struct last_backup *last = service_state(node, &backup_last_service);
    enum err err = CONTAINER_OF(job, struct write_job, job)->err;
    if (err) node_emit(node, EVENT_BACKUP_TIME_UNSAVED, .cause = err_text(err));
    last->is_writing = false;
    write_if_changed(node);
}

static void write_if_changed(struct node *node)
{
    struct last_backup *last = service_state(node, &backup_last_service);
    if (last->is_writing || last->submitted_s == last->time_s) return;
    struct write_job *write = memory_alloc_zero(sizeof(*write));
    write->job = (struct node_job){
        .queue = QUEUE_CLEANUP, .run = job_run, .done = job_done, .destroy = job_destroy
    };
    write->disk = node->options.disk;
    file_name(node, &write->name);
    buffer_printf(&write->text, "%lld\n", (long long)last->time_s);
    last->submitted_s = last->time_s;
    last->is_writing = true;
    node_submit_job(node, &write->job);
}

void backup_run_done(struct call *call)
{
    struct node *node = node_of(call);
    struct last_backup *last = service_state(node, &backup_last_service);
    last->time_s = node->clock.wall_ms / 1000;
    write_if_changed(node);
    reply_ok(call);
}

int64_t backup_last_time_s(const struct node *node)
{
    const struct last_backup *last = service_state(node, &backup_last_service);
    return last->time_s;
}

static void last_begin(struct node *node)
{
    if (node->cluster == NULL) return;
    struct last_backup *last = service_state(node, &backup_last_service);
    struct buffer name = { 0 }, text = { 0 };
    int64_t time_s;
    file_name(node, &name);
    if (!disk_read_whole(node->options.disk, name.data, NUMBER_TEXT_MAX, &text) && text.size > 0 &&
        number_parse(bytes_trim(buffer_bytes(&text)), &time_s) && time_s > 0)
        last->time_s = last->submitted_s = time_s;
    buffer_fini(&name);
    buffer_fini(&text);
}

const struct service backup_last_service = {
    .name = "backup_last",
    .size = sizeof(struct last_backup),
    .begin = last_begin,
};
