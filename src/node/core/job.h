/* Background jobs: work that may wait for a disk, or that takes long enough to delay clients.
 *
 * The node submits a job (NODE_RUN). The shell runs it on the thread of its worker queue, after the
 * earlier jobs of that queue, and returns the jobs (NODE_RAN) in the same order. There is no order
 * between queues. A job is embedded in a struct that holds its arguments and results.
 *
 * The simulator runs jobs on its only thread, between turns, so `run` must never wait for the event
 * loop or for another queue. */
#ifndef EIR_NODE_CORE_JOB_H
#define EIR_NODE_CORE_JOB_H

#include "base/list.h"

struct node;

enum node_queue {
    QUEUE_CONF,     /* the queue of the background jobs that save nodes.conf */
    QUEUE_METADATA, /* jobs that work on the metadata file of consensus mode */
    QUEUE_AOF,      /* jobs that work on the AOF and its manifest */
    QUEUE_AOF_SYNC, /* background fsyncs of the AOF, so that QUEUE_AOF can go on appending */
    QUEUE_CLEANUP,  /* jobs that remove files, which is slow for large ones */
    QUEUE_SNAPSHOT, /* the worker queue for snapshot files and AOF base files */
    QUEUE_STREAM,   /* jobs for snapshots that are sent to other nodes */
    QUEUE_EVENTS,   /* writing the file that keeps the node's events */
    QUEUE_GRAPHS,   /* reading and writing the cache file of vector indexes */
    /* The remaining queues are for jobs of the shell itself. */
    QUEUE_CLIENT_HANDSHAKES,
    QUEUE_PEER_HANDSHAKES,
    QUEUE_CERTIFICATES,
    QUEUE_COUNT
};

struct node_job {
    enum node_queue queue;
    /* Runs on the queue's thread. It must touch nothing that the event loop uses meanwhile. */
    void (*run)(struct node_job *job);
    /* Called on the event loop after the job has run: in a later turn, before the clients' input.
     * This callback may be NULL. */
    void (*done)(struct node *node, struct node_job *job);
    /* Frees the job. It is always called once, on the event loop's thread and before node_destroy:
     * after `done`, or without `done` when the process exits. A graceful shutdown runs all jobs
     * first; a killed process does not. */
    void (*destroy)(struct node_job *job);

    struct list_link link; /* links this job into the shell's queue of background jobs */
    void *shell;           /* data that the shell keeps about this job; only the shell uses them */
};

/* Submits a background job, and adopts it. Call this only during a turn. */
void node_submit_job(struct node *node, struct node_job *job);

#endif
