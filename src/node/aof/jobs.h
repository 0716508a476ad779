/* Jobs for the AOF writer, and the other functions that the files of this directory share. */
#ifndef EIR_NODE_AOF_JOBS_H
#define EIR_NODE_AOF_JOBS_H

#include "node/aof/aof.h"
#include "node/core/job.h"

/* A job for the AOF's writer thread. Every job also flushes the AOF records that it was given. */
struct aof_job {
    struct node_job work;
    /* The callback that does this job's specific work. It runs on the worker thread after the AOF
     * is flushed, and may be NULL. */
    void (*act)(struct aof_job *job);
    /* Runs on the event loop when the job has returned the AOF writer's status; may be NULL. */
    void (*then)(struct node *node, struct aof_job *job);
    struct aof_writer *writer; /* borrowed; the AOF writer that the job works on */
    struct aof_batch *batch;   /* the records to write, owned until the job runs; may be NULL */
    struct aof_flush flush;
    uint64_t run;
    enum err sync_err; /* the result of the background sync, if `ends_sync` is set */
    bool ends_sync;
    struct aof_sync sync; /* the background fsync of the AOF that this job has started */
    struct aof_status status;
    /* The clock for measuring the disk's speed by this job; NULL unless the job only appends. */
    uint64_t (*ticks)(void);
    uint64_t took_ns;

    /* The remaining fields pass arguments and results between the code that submits the job and the
     * job's two callbacks: `act` on the worker thread, and `then` on the event loop. */
    bool is_snapshot;
    char dbfilename[256]; /* large enough for any file name */
    bool removes_history;
    uint64_t size;
    struct aof_manifest manifest; /* owned; a copy of the AOF writer's manifest */
    enum err err;
    char why[AOF_REASON_SIZE];
};

void aof_set_state(struct node *node, enum aof_state state);
/* Submits a job for the AOF writer, and returns it. The job runs after this turn, and after a
 * background fsync if one is in progress; until then the caller may fill in more fields. Records
 * are appended while the job waits for that fsync. */
struct aof_job *aof_job_submit(struct node *node, bool syncs);
/* Like aof_job_submit, but the job takes the records collected so far in any case. So nothing is
 * appended while it waits. */
struct aof_job *aof_job_submit_records(struct node *node, bool syncs);
/* Under `everysec`, begins a background sync unless one is running. Call it before submitting a job
 * that leads to syncs on the writer's thread, during which nothing is appended. If the disk has
 * stalled, the job then waits for the background sync, and writers do not wait for the job. */
void aof_sync_ahead(struct node *node);
/* Appends the batch of records to the AOF, without waiting for a background sync. The writer must
 * not be busy. With `may_be_inline` the write may happen within this call; otherwise a job is
 * submitted. */
void aof_append(struct node *node, bool begins_sync, bool records_sync, bool may_be_inline);
/* Submits the deferred jobs, whether or not the background sync has ended. */
void aof_jobs_release(struct node *node);
/* Syncs the writes already recorded for the AOF, and stops recording new ones. */
void aof_stop_recording(struct node *node);
/* Submits a job that releases the directory's lock. */
struct aof_job *aof_job_submit_close(struct node *node);
/* Marks the output of a running rewrite as obsolete. */
void aof_rewrite_cancel(struct node *node);

/* ---- health.c ---- */

/* Whether the writer has a job that later records must not overtake. */
bool aof_is_writer_busy(const struct aof *aof);
bool aof_is_all_synced(const struct node *node);
/* Whether a job or a background sync of the AOF has made no progress for AOF_TIMEOUT_MS. */
bool aof_is_stalled(const struct node *node);
void aof_check_health(struct node *node);

/* ---- rewrite.c ---- */

void aof_rewrite_turn(struct node *node);
/* Starts the job that opens the AOF for CONFIG SET appendonly yes. The command is answered once the
 * AOF's lock is taken. */
void aof_rewrite_switch_on(struct node *node);
/* Writes the AOF's first base file in the foreground. No background job of the AOF may be in
 * progress. */
NODISCARD enum err aof_rewrite_now(struct node *node);

#endif
