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
    QUEUE_CONF,     /* jobs that save nodes.conf */
    QUEUE_METADATA, /* the metadata file of consensus mode */
    QUEUE_AOF,      /* the AOF and its manifest */
    QUEUE_AOF_SYNC, /* the AOF's background syncs, while QUEUE_AOF goes on appending */
    QUEUE_CLEANUP,  /* removing files, which takes long for large ones */
    QUEUE_SNAPSHOT, /* snapshot files and AOF base files */
    QUEUE_STREAM,   /* snapshots for other nodes */
    QUEUE_EVENTS,   /* the file of events */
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
    /* Runs on the event loop in a later turn, before the clients' input. May be NULL. */
    void (*done)(struct node *node, struct node_job *job);
    /* Always called once, on the loop's thread and before node_destroy: after `done`, or without it
     * when the process exits. A graceful shutdown runs all jobs first; a killed process does
     * not. */
    void (*destroy)(struct node_job *job);

    struct list_link link; /* for the shell's queue of jobs */
    void *shell;           /* private data of the shell */
};

/* Submits a background job, and adopts it. Call this only during a turn. */
void node_submit_job(struct node *node, struct node_job *job);

#endif
