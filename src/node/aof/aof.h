/* The AOF service: its state on the event loop, and what other services call.
 *
 *     backlog -> recorder.c: a batch -> jobs.c: a job -> persist/aof/writer.c, on QUEUE_AOF
 *                                        aof.c: scheduling, progress reports  <- its status
 *                                        rewrite.c: a new base */
#ifndef EIR_NODE_AOF_AOF_H
#define EIR_NODE_AOF_AOF_H

#include "config/config.h"
#include "node/aof/group_commit.h"
#include "node/aof/inline_writes.h"
#include "node/aof/move.h"
#include "node/aof/recorder.h"
#include "node/core/commit.h"
#include "persist/aof/writer.h"

/* The AOF is behind while a record has waited this long for the disk: twice what `everysec` allows.
 * That is reported, and holds up no client. */
#define AOF_BEHIND_MS 2000

enum rewrite_state {
    REWRITE_IDLE,
    REWRITE_PREPARING, /* a background job locks the AOF and checks the free disk space */
    REWRITE_READY,     /* the rewrite is prepared, and can begin at the end of a turn */
    REWRITE_WRITING,
    REWRITE_COMMITTING,
    REWRITE_CLEANING, /* the old AOF files, or those of a failed rewrite, are being removed */
};

struct aof_rewrite {
    enum rewrite_state state;
    bool is_asked_for;
    /* Nobody asked for this AOF rewrite; it goes ahead only if it would free space on a full
     * disk. */
    bool is_probe;
    bool is_cancelled;
    bool is_snapshot;
    uint64_t session_id; /* the client of BGREWRITEAOF, until it is answered; 0: none */
    time_ms started_ms;
    time_ms next_ms; /* the earliest time at which an automatic AOF rewrite may start */
    time_ms next_probe_ms;
    time_ms last_duration_ms; /* how long the last AOF rewrite took; -1: there was none */
    enum err last_err;
    uint64_t size_after; /* the AOF's size when the last rewrite ended */
    uint64_t count;
    uint64_t failures; /* rewrites that have failed in a row */
    bool has_redis_base;
    /* The engine's count of replayed Redis-only writes, when the AOF's present base and its next
     * base were begun. A count that has grown since shows that Valkey could not replay the AOF. */
    uint64_t redis_writes_in_base, redis_writes_in_next;
};

struct aof {
    enum aof_state state; /* only aof_set_state may change this field */
    enum aof_move move;
    enum config_fsync policy; /* `appendfsync`, or `no` while syncs are suspended */
    bool has_finished;        /* the process is about to end */
    /* Whether the AOF was loaded at startup, and whether it then ended in an incomplete write. */
    bool was_read, was_torn;
    /* Whether client writes may have to wait for the AOF. True if the AOF has reached the state
     * AOF_ON, or was enabled at startup. */
    bool is_relied_on;
    struct aof_writer *writer; /* owned; the AOF writer, used by the worker thread during a job */
    struct aof_replay *replay; /* borrowed; the replay in progress while the AOF loads, or NULL */
    struct aof_recorder recorder;
    struct group_commit group_commit;
    struct inline_writes inline_writes;
    struct aof_rewrite rewrite;
    /* The number of the last write (engine/wait/uncommitted.h) that is in the replication
     * stream or the AOF's batch. */
    uint64_t recorded_writes;

    /* The following fields track the AOF's write and sync jobs that are in progress. */
    unsigned jobs;
    unsigned sync_jobs;
    bool is_syncing;      /* a background fsync is running, so the AOF writer may only append */
    struct list deferred; /* owned; jobs held until the background fsync ends; counted in `jobs` */
    unsigned postponed;   /* the deferred jobs that have no records, so that appends may pass */
    uint64_t out_bytes;
    time_ms out_oldest_ms; /* when the oldest record in pending AOF jobs was made, or TIME_NEVER */
    time_ms moved_ms;      /* when the AOF writer got its first job, or was last seen to progress */
    uint64_t steps; /* the value that the AOF writer's progress counter had at time `moved_ms` */
    uint64_t run;   /* how often the AOF writer was stopped; results of earlier jobs are ignored */

    struct aof_status status; /* the AOF writer's status after its last finished job */
    time_ms handed_ms;        /* when the last AOF job was given to the worker thread */
    time_ms sync_began_ms;
    time_ms sync_took_ms;
    /* The AOF records the time after each snapshot save. This is the number of saves when it last
     * did so. */
    uint64_t saves_recorded;
    bool is_checking_files;
    /* The time until which aof_check_files does not check again whether the AOF's files were
     * removed or replaced. */
    time_ms files_known_until_ms;

    const char *failure; /* static text; the AOF failure for which writes are refused, or NULL */
    time_ms failure_since_ms;
    bool takes_deletions; /* despite the AOF failure, commands that delete whole keys may run */
    char misconf[128];
    bool is_behind;  /* see AOF_BEHIND_MS; pauses of the process do not count */
    uint64_t delays; /* how often the AOF fell behind, or writes began to wait for it */
    uint64_t inline_count;
};

/* Call aof_resume or aof_begin in a turn, when loading is over, `appendonly` is on, and the backlog
 * has its replication id and offset. On failure they log the error, and the server must not
 * start. */
/* Takes ownership of `found`, the state of the loaded AOF. */
NODISCARD enum err aof_resume(struct node *node, struct aof_loaded *found);
/* Creates an AOF from the loaded data. Takes ownership of `lock`, the AOF's file lock, or acquires
 * that lock itself if `lock` is NULL. */
NODISCARD enum err aof_begin(struct node *node, struct file *lock);

/* Before the clients of a turn: decides whether writes are refused or must wait. */
void aof_before_clients(struct node *node);
/* The data are about to be replaced without AOF records: by a full sync, or DEBUG RELOAD. */
void aof_data_replaced(struct node *node);

/* The records that wait for the disk: their bytes in memory, the bytes not yet written, and the age
 * of the oldest. */
uint64_t aof_queued(const struct node *node);
uint64_t aof_unwritten(const struct node *node);
time_ms aof_oldest_age_ms(const struct node *node);
/* If the AOF is behind, prints how far, such as "at least 4 seconds", and returns true. */
bool aof_print_lag(const struct node *node, char *text, size_t size);
/* Returns for how long the AOF has been failing, or waiting for a disk that does not answer, in
 * whole multiples of AOF_TIMEOUT_MS. A replica counts a disk that does not answer sooner. */
unsigned aof_alarms(const struct node *node);

/* Before a shutdown: checks whether the AOF's files were removed or replaced, and if so has them
 * rewritten. Returns false if it must be called again in a later turn. */
bool aof_check_files(struct node *node);
enum aof_flushing { AOF_FLUSHED, AOF_FLUSHING, AOF_FLUSH_FAILED };
/* Requests an fsync of all AOF records, whatever appendfsync says. Call it each turn until done. */
enum aof_flushing aof_flush(struct node *node);
/* Call this in the turn that emits NODE_EXIT. That turn then submits the job that syncs the AOF for
 * the last time, which the shell runs before it exits. */
void aof_finish(struct node *node);

/* ---- rewrite.c ---- */

struct call;
void aof_rewrite_command(struct call *call);
bool aof_rewrite_is_running(const struct node *node);
bool aof_rewrite_is_scheduled(const struct node *node);

extern const struct service aof_service;

#endif
