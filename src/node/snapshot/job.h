/* Snapshot jobs: snapshots that are written while clients are served. Any number may run at once.
 *
 * The event loop encodes a point-in-time view into chunks, one slice at a time. The chunks go to a
 * worker in batches, one batch at a time; the worker compresses them, computes the checksum, and
 * writes to the job's target. Until a batch returns, its data belong to the worker, so no lock is
 * needed. */
#ifndef EIR_NODE_SNAPSHOT_JOB_H
#define EIR_NODE_SNAPSHOT_JOB_H

#include "node/core/job.h"
#include "node/snapshot/job_budget.h"
#include "persist/snapshot_steps.h"

struct snapshot_job;

/* The destination of a snapshot. The callbacks that are needed only to stream it to readers may be
 * NULL. */
struct snapshot_job_target {
    enum node_queue queue;
    struct snapshot_job_shares shares;
    /* Whether finishing the snapshot matters more than client latency now. The job then gets a
     * larger share of the event loop's time. */
    bool (*is_urgent)(const struct node *node, const struct snapshot_job *snapshot);
    /* Whether the snapshot's target wants more keys encoded now. If this function is NULL, it
     * always does, and the job ends when all is written. */
    bool (*wants_bytes)(const struct snapshot_job *snapshot);
    /* `has_work` tells whether the snapshot's target has work of its own for the event loop; `work`
     * does one slice of that work. */
    bool (*has_work)(const struct node *node, const struct snapshot_job *snapshot);
    void (*work)(struct node *node, struct snapshot_job *snapshot);
    /* Prepares the next batch of snapshot bytes, while the worker thread is not writing one.
     * Returns true if the batch must go to that thread even if it has no new bytes. */
    bool (*prepare)(struct snapshot_job *snapshot);
    /* Runs on the worker thread, after each batch of the snapshot is written. */
    enum err (*after_batch)(struct snapshot_job *snapshot);
    /* Runs on the event loop after the worker thread has finished a batch of the snapshot. */
    void (*returned)(struct node *node, struct snapshot_job *snapshot);
    /* Closes the snapshot's target, once, on the worker. `err` is the result so far; returns the
     * final result. */
    enum err (*close)(struct snapshot_job *snapshot, enum err err);
    /* Reports the snapshot's result after `close`, unless the node is destroyed first. ERR_CLOSED:
     * snapshot_job_stop took effect. */
    void (*ended)(struct node *node, struct snapshot_job *snapshot, enum err err);
    void (*destroy)(struct snapshot_job *snapshot);
};

/* The state of writing one snapshot. It is embedded in the struct of whatever receives the
 * snapshot, such as a backup download. */
struct snapshot_job {
    const struct snapshot_job_target *target;
    struct list_link link;
    struct snapshot_encoder *encoder; /* owned; the snapshot's encoder; NULL once it is stopped */
    time_ms started_ms;
    int64_t key_delay_us; /* the value of rdb-key-save-delay when this snapshot began */
    size_t memory_peak;   /* the most memory that encoded snapshot data have taken at once */
    bool is_read;         /* all keys are encoded */
    bool is_written;      /* all bytes of the snapshot were written to its destination */
    bool is_out;          /* a batch of encoded keys has been handed to the worker thread */

    /* While the worker thread writes a batch of encoded keys, only that thread may use the
     * remaining fields. */
    struct node_job job;
    struct snapshot_writer *writer; /* owned; writes the snapshot's encoded keys */
    struct chunks chunks;
    bool is_hurried, is_last, is_closed;
    enum err err;
    struct snapshot_error error;
};

/* All snapshot jobs of a node. */
struct snapshot_jobs {
    struct list all;
    struct job_budget budget;
    uint64_t commands; /* the engine's command count at the last turn */
    uint64_t begun;    /* snapshots begun since the statistics were reset */
    uint64_t keys_early, bytes_spilled;
};

/* Starts a snapshot of the current data. Adopts the job, which must be zeroed. */
void snapshot_job_begin(struct node *node, struct snapshot_job *snapshot,
                        const struct snapshot_job_target *target, struct sink *sink,
                        const struct snapshot_options *options);
/* Stops a snapshot job. The job releases its hold on the keyspace at once, and its callback `ended`
 * runs in a later turn. Calling this again has no effect. */
void snapshot_job_stop(struct node *node, struct snapshot_job *snapshot);

/* Whether any snapshot job is making progress. A job that sleeps, or whose worker thread is
 * running, counts; a job that waits for slow replicas does not. */
bool snapshot_jobs_are_moving(const struct node *node);

/* The total progress and memory use of all running snapshot jobs. */
struct snapshot_jobs_view {
    struct snapshot_iterator_progress progress;
    size_t memory, memory_peak;
};
struct snapshot_jobs_view snapshot_jobs_look(const struct node *node);

/* ---- job_file.c ---- */

typedef void (*snapshot_job_ended)(struct node *node, struct snapshot_job *snapshot, enum err err);

/* Starts writing a snapshot into the file, and takes ownership of the file. The returned job is
 * borrowed until `ended` returns. */
struct snapshot_job *snapshot_job_to_file(struct node *node, const struct snapshot_file *file,
                                          const struct snapshot_options *options,
                                          snapshot_job_ended ended);
/* The file's final name; borrowed. */
const char *snapshot_job_file_name(struct snapshot_job *snapshot);

extern const struct service snapshot_jobs_service;

#endif
