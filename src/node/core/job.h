/* Work beside the loop: whatever may wait for a disk, or burns time that clients would feel.
 *
 * The node hands a job out (NODE_RUN). The shell runs it on the thread of its lane, behind the jobs
 * that were handed to that lane before, and gives it back (NODE_RAN) in that order too. Lanes know
 * nothing of each other. A job is embedded in a struct that holds its arguments and results.
 *
 * The simulator runs jobs on its one thread, between turns: so `run` never waits for the loop or
 * for another lane. */
#ifndef EIR_NODE_CORE_JOB_H
#define EIR_NODE_CORE_JOB_H

#include "base/list.h"

struct node;

enum node_queue {
    QUEUE_CONF,     /* nodes.conf */
    QUEUE_AOF,      /* the append log and its manifest */
    QUEUE_AOF_SYNC, /* its background syncs, while QUEUE_AOF goes on appending */
    QUEUE_CLEANUP,  /* removing files, which takes long for large ones */
    QUEUE_SNAPSHOT, /* snapshot files, and bases of the log */
    QUEUE_STREAM,   /* snapshots for other nodes */
    /* For jobs of the shell itself. */
    QUEUE_CLIENT_HANDSHAKES,
    QUEUE_PEER_HANDSHAKES,
    QUEUE_CERTIFICATES,
    QUEUE_COUNT
};

struct node_job {
    enum node_queue queue;
    /* On the lane's thread. It touches nothing that the loop's thread uses meanwhile. */
    void (*run)(struct node_job *job);
    /* In a later turn, before the clients' input. May be NULL. */
    void (*done)(struct node *node, struct node_job *job);
    /* Always, once, on the loop's thread and before node_destroy: behind `done`, or without it when
     * the process ends. A server that ends runs all jobs first; one that is killed does not. */
    void (*destroy)(struct node_job *job);

    struct list_link link; /* the shell's */
    void *shell;           /* the shell's */
};

/* In a turn. Adopts the job. */
void node_submit_job(struct node *node, struct node_job *job);

#endif
