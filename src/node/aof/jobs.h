/* Orders to the writer of the append log, and what else its files in this folder share. */
#ifndef EIR_NODE_AOF_JOBS_H
#define EIR_NODE_AOF_JOBS_H

#include "node/aof/aof.h"
#include "node/core/job.h"

/* Each order takes the batch so far along, and flushes. */
struct aof_order {
    struct node_job job;
    /* On the lane, behind the flush; may be NULL. */
    void (*act)(struct aof_order *order);
    /* In the loop, when the node has the new status; may be NULL. */
    void (*then)(struct node *node, struct aof_order *order);
    struct aof_writer *writer; /* borrowed */
    struct aof_batch *batch;   /* owned until it runs; may be NULL */
    struct aof_flush flush;
    uint64_t run;
    enum err sync_err; /* with `ends_sync` */
    bool ends_sync;
    struct aof_sync sync; /* that it has begun */
    struct aof_status status;

    /* Between who orders, `act` and `then`. */
    bool is_snapshot;
    char dbfilename[256]; /* no file has a longer name */
    bool removes_history;
    uint64_t size;
    struct aof_manifest manifest; /* owned */
    enum err err;
    char why[AOF_REASON_SIZE];
};

void aof_set_state(struct node *node, enum aof_state state);
/* It runs after the turn, and after a background sync: until then the caller may fill in more. */
struct aof_order *aof_order(struct node *node, bool syncs);
/* One that only appends, and so need not wait for a background sync. No job may be out. */
struct aof_order *aof_order_append(struct node *node, bool begins_sync);
/* Deferred orders go to the lane, whether the background sync has ended or not. */
void aof_orders_release(struct node *node);
/* What was recorded is synced, and nothing is from now on. */
void aof_stop_recording(struct node *node);
/* Lets go of the lock. */
struct aof_order *aof_order_close(struct node *node);
/* What a rewrite writes is of no use any more. */
void aof_rewrite_cancel(struct node *node);

/* ---- health.c ---- */

bool aof_is_all_safe(const struct node *node);
/* A job has not got on for AOF_TIMEOUT_MS. */
bool aof_is_stalled(const struct node *node);
void aof_look_for_trouble(struct node *node);

/* ---- rewrite.c ---- */

void aof_rewrite_turn(struct node *node);
/* CONFIG SET appendonly yes is answered when the lock is taken. */
void aof_rewrite_switch_on(struct node *node);
/* The first base, in the foreground. No job may be out. */
NODISCARD enum err aof_rewrite_now(struct node *node);

#endif
