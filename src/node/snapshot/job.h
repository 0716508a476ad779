/* Captures: snapshots that are made while clients are served. Any number may be under way.
 *
 * The loop reads a picture into a draft, a slice at a time. The draft goes to a thread in *rounds*,
 * one at a time, where it is compressed, summed and written to the capture's target. What a round
 * uses is the thread's until it is back, so nothing is locked. */
#ifndef EIR_NODE_SNAPSHOT_JOB_H
#define EIR_NODE_SNAPSHOT_JOB_H

#include "node/core/job.h"
#include "node/snapshot/job_budget.h"
#include "persist/snapshot_steps.h"

struct snapshot_job;

/* Where the bytes go. Those functions that only a spool needs may be NULL. */
struct snapshot_job_target {
    enum node_queue queue;
    struct snapshot_job_shares shares;
    /* Does its end matter more than the latency of clients, just now? Then it gets larger ones. */
    bool (*is_urgent)(const struct node *node, const struct snapshot_job *snapshot);
    /* Should more of the picture be read? NULL: always, and it ends when all is written. */
    bool (*wants_bytes)(const struct snapshot_job *snapshot);
    /* Work of its own on the loop's thread: is there some, and a slice of it. */
    bool (*has_work)(const struct node *node, const struct snapshot_job *snapshot);
    void (*work)(struct node *node, struct snapshot_job *snapshot);
    /* No round is out. Gets ready for one; true if that is wanted even without new bytes. */
    bool (*prepare)(struct snapshot_job *snapshot);
    /* On the thread, behind the round's bytes. */
    enum err (*round)(struct snapshot_job *snapshot);
    /* The round is back. */
    void (*returned)(struct node *node, struct snapshot_job *snapshot);
    /* On the thread, once; is told how it went, and has the last word. */
    enum err (*close)(struct snapshot_job *snapshot, enum err err);
    /* After that; not when the node ends first. ERR_CLOSED: snapshot_job_stop came in time. */
    void (*ended)(struct node *node, struct snapshot_job *snapshot, enum err err);
    void (*destroy)(struct snapshot_job *snapshot);
};

/* Embedded in what its target needs. */
struct snapshot_job {
    const struct snapshot_job_target *target;
    struct list_link link;
    struct snapshot_encoder *encoder; /* owned; NULL once it is stopped */
    time_ms started_ms;
    int64_t key_delay_us; /* rdb-key-save-delay as it was at the start */
    size_t memory_peak;   /* of the draft */
    bool is_read;         /* the picture is complete */
    bool is_written;      /* and all of it has reached the sink */
    bool is_out;          /* a round is */

    /* The thread's while a round is out. */
    struct node_job job;
    struct snapshot_writer *writer; /* owned */
    struct chunks chunks;
    bool is_hurried, is_last, is_closed;
    enum err err;
    struct snapshot_error error;
};

/* A part of the node. */
struct snapshot_jobs {
    struct list all;
    struct job_budget pace;
    uint64_t commands; /* that had run by the last turn */
    uint64_t begun;    /* since the last reset */
    uint64_t keys_early, bytes_spilled;
};

/* The data as they are now. Adopts the capture, which is all zero. */
void snapshot_job_begin(struct node *node, struct snapshot_job *snapshot,
                        const struct snapshot_job_target *target, struct sink *sink,
                        const struct snapshot_options *options);
/* Its picture is dropped now; `ended` follows in a later turn. May be repeated. */
void snapshot_job_stop(struct node *node, struct snapshot_job *snapshot);

/* Also while they rest or their threads work; not while all wait for slow replicas. */
bool snapshot_jobs_are_moving(const struct node *node);

/* Of all that are under way. */
struct snapshot_jobs_view {
    struct snapshot_iterator_progress progress;
    size_t memory, memory_peak;
};
struct snapshot_jobs_view snapshot_jobs_look(const struct node *node);

/* ---- job_file.c ---- */

typedef void (*snapshot_job_ended)(struct node *node, struct snapshot_job *snapshot, enum err err);

/* Adopts the file. The capture is borrowed until `ended` returns. */
struct snapshot_job *snapshot_job_to_file(struct node *node, const struct snapshot_file *file,
                                          const struct snapshot_options *options,
                                          snapshot_job_ended ended);
/* The name that it gets in the end; borrowed. */
const char *snapshot_job_file_name(struct snapshot_job *snapshot);

extern const struct service snapshot_jobs_service;

#endif
