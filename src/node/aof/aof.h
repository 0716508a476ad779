/* The running append log, as the loop sees it.
 *
 *     backlog -> feed.c: a batch -> jobs.c: a job -> persist/aof/writer.c, on QUEUE_AOF
 *                                       aof.c: when; what is safe; who waits  <- its status
 *                                       rewrite.c: a new base */
#ifndef EIR_NODE_AOF_AOF_H
#define EIR_NODE_AOF_AOF_H

#include "config/config.h"
#include "node/aof/feed.h"
#include "node/aof/group_commit.h"
#include "node/aof/move.h"
#include "node/core/commit.h"
#include "persist/aof/writer.h"

enum rewrite_state {
    REWRITE_IDLE,
    REWRITE_PREPARING, /* on the lane: the lock, and is there room? */
    REWRITE_READY,     /* for the end of a turn */
    REWRITE_WRITING,
    REWRITE_COMMITTING,
    REWRITE_TIDYING, /* history goes, or what a failure left */
};

struct aof_rewrite {
    enum rewrite_state state;
    bool is_asked_for;
    bool is_probe; /* nobody asked: it is begun if it would make room on a full disk */
    bool is_cancelled;
    bool is_snapshot;
    uint64_t session_id; /* of BGREWRITEAOF: it hears whether it starts; 0: none */
    time_ms started_ms;
    time_ms next_ms; /* none starts by itself before */
    time_ms next_probe_ms;
    time_ms last_duration_ms; /* -1: never */
    enum err last_err;
    uint64_t size_after; /* of the log, when the last one ended */
    uint64_t count;
    uint64_t failures; /* in a row */
};

struct aof {
    enum aof_state state; /* changed by aof_set_state only */
    enum aof_move move;
    enum config_fsync policy;  /* `appendfsync` as it counts right now */
    bool has_finished;         /* the process is about to end */
    bool is_relied_on;         /* it was AOF_ON, or was to be from the start */
    struct aof_writer *writer; /* owned; the lane's while a job is out */
    struct aof_feed feed;
    struct group_commit gather;
    struct aof_rewrite rewrite;
    uint64_t
        fed_writes; /* engine/wait/uncommitted.h: the stream or the batch has all up to this one */

    /* Jobs that are out. */
    unsigned jobs;
    unsigned sync_jobs;
    bool is_syncing;      /* in the background: only appends go to the writer */
    struct list deferred; /* owned: other orders wait here meanwhile, and count as jobs */
    uint64_t out_bytes;
    time_ms out_oldest_ms; /* of their records; TIME_NEVER: none */
    time_ms moved_ms;      /* the first one went, or the writer was seen to get on */
    uint64_t steps;        /* of the writer, then */
    uint64_t run;          /* counts the stops of the writer: what it said before is void */

    struct aof_status status; /* as the last job left it */
    time_ms handed_ms;        /* the last job */
    time_ms sync_began_ms;
    time_ms sync_took_ms;
    uint64_t saves_told; /* snapshots that a sync line has followed */
    bool is_checking_files;
    time_ms files_known_until_ms; /* aof_check_files */

    const char *trouble; /* static; NULL: none. Writes are refused */
    time_ms trouble_since_ms;
    bool takes_deletions; /* all the same */
    char misconf[128];
    uint64_t waits; /* times that writers began to wait */
};

/* One of these when loading is over and `appendonly` is on, in a turn, after the backlog got its
 * lineage. An error is logged, and the server must not start. */
NODISCARD enum err aof_resume(struct node *node,
                              struct aof_loaded *found); /* adopts what it owns */
/* There is no log: one starts from the data at hand. Adopts the lock; NULL: takes it. */
NODISCARD enum err aof_begin(struct node *node, struct file *lock);

/* Before the clients of a turn: who is refused, who waits. */
void aof_before_clients(struct node *node);
/* The data are about to change by something that is no record: a full sync, DEBUG RELOAD. */
void aof_data_replaced(struct node *node);

/* Of the records that wait in memory for the disk. */
uint64_t aof_queued(const struct node *node);
uint64_t aof_unwritten(const struct node *node);
time_ms aof_oldest_age_ms(const struct node *node);
/* How often AOF_TIMEOUT_MS has passed since writes are refused. */
unsigned aof_alarms(const struct node *node);

/* Before a stop: were the files removed or replaced? Then they are rewritten. False: ask again. */
bool aof_check_files(struct node *node);
enum aof_flushing { AOF_FLUSHED, AOF_FLUSHING, AOF_FLUSH_FAILED };
/* Asks for everything to be on the disk, whatever the policy; again in each turn until it is. */
enum aof_flushing aof_flush(struct node *node);
/* With NODE_EXIT: this turn hands out the last job, which the shell still runs. */
void aof_finish(struct node *node);

/* ---- rewrite.c ---- */

struct call;
void aof_rewrite_command(struct call *call);
bool aof_rewrite_is_running(const struct node *node);
bool aof_rewrite_is_scheduled(const struct node *node);

extern const struct service aof_service;

#endif
