/* Slot migration jobs: their states, progress and outcomes, as an operator sees them. The work is
 * done in export.c on the source and in import.c on the target. */
#ifndef EIR_NODE_MIGRATE_JOBS_H
#define EIR_NODE_MIGRATE_JOBS_H

#include "base/buffer.h"
#include "base/database_set.h"
#include "base/list.h"
#include "cluster/codec/types.h"

struct node;
struct node_stats;

/* The states of a slot migration. A migration only moves forward in this list. */
enum slot_job_state {
    EXPORT_CONNECTING,
    EXPORT_AUTHENTICATING,
    EXPORT_ESTABLISHING,
    EXPORT_QUEUED,
    EXPORT_COPYING,
    EXPORT_STREAMING,
    EXPORT_CATCHING_UP,
    EXPORT_PAUSED,
    EXPORT_GRANTED,
    IMPORT_ESTABLISHED,
    IMPORT_COPYING,
    IMPORT_COPIED, /* the target has the slots' snapshot, and waits for its replicas */
    IMPORT_STREAMING,
    /* The source has paused; the target's replicas catch up with the last changes. */
    IMPORT_COMPLETE,
    IMPORT_REQUESTED,
    IMPORT_CLAIMING, /* the importing node waits for the voters to decide if it gets the slots */
    IMPORT_CLEANING,
    IMPORT_ON_PRIMARY,
    SLOT_JOB_ENDED,
};

enum slot_job_end {
    END_SUCCESS,
    END_CANCELLED,
    END_REFUSED, /* the other node has refused the slot migration */
    END_CONNECTION,
    END_TIMEOUT,
    END_FLUSHED,
    END_OWNER, /* the slots' owner, or the role of either node, has changed */
    END_MEMORY,
    END_PROTOCOL,
    END_COUNT,
};

struct job_range {
    uint16_t first, last;
};

/* Ranges of slots, in the order in which they were named. A zeroed struct is empty. */
struct slot_ranges {
    struct job_range *items; /* owned; an array of `count` slot ranges */
    uint32_t count;
};
void slot_ranges_add(struct slot_ranges *ranges, unsigned first, unsigned last);
/* Appends the slot ranges in the form "0-5 9-9". */
void slot_ranges_print(const struct slot_ranges *ranges, struct buffer *into);
#define SLOT_RANGES_EACH(ranges, slot)                                                             \
    for (uint32_t range_ = 0; range_ < (ranges)->count; range_++)                                  \
        for (unsigned slot = (ranges)->items[range_].first; slot <= (ranges)->items[range_].last;  \
             slot++)

struct slot_job {
    struct list_link link;
    struct list_link running_link;
    struct node_id name;
    /* The nodes that the slots move from and to. Both are zero on a replica, which only follows its
     * primary's migration. */
    struct node_id source, target;
    bool is_export;
    bool is_planned; /* the planner ordered the migration, so the target evicts no keys for it */
    /* The slots change owner by a vote (cluster/election/transfer.c), and not in the way that
     * Valkey does it. */
    bool is_voted;
    uint64_t group_number; /* the consensus group that decides the migration; 0: none so far */
    struct slot_ranges ranges;
    struct slot_set *slots;     /* owned; the slots of `ranges` as a set, while the job runs */
    struct database_set pinned; /* the source node's databases pinned to the migrating slots */
    enum slot_job_state state;
    enum slot_job_end end;
    char *message; /* owned; the text that explains the job's outcome; NULL until that is decided */
    time_ms created_wall_ms, changed_wall_ms, heard_wall_ms;
    time_ms changed_ms, heard_ms;
    uint64_t keys_total, keys_copied; /* the progress of an export's snapshot */
    size_t waiting_bytes;             /* bytes that wait to be sent (export) or applied (import) */
    size_t spilled_bytes;             /* those of them that are on disk */
    struct slot_stream *listener; /* borrowed; receives writes to the migrating slots, or NULL */
    union {
        struct slot_export *export; /* the state of a slot export; owned by export.c */
        /* The state of a slot import, owned by import.c; NULL if there is no connection to the
         * source. */
        struct slot_import *import;
    };
};

struct slot_jobs {
    struct list all;              /* running and ended slot migrations, newest first */
    struct list exports, imports; /* the slot migrations that are still running */
    size_t ended_count;           /* how many of the listed migrations have ended */
    /* The numbers of ended slot migrations, indexed by direction (is_export) and by outcome. */
    uint64_t ends[2][END_COUNT];
};

void slot_jobs_init(struct slot_jobs *jobs);
void slot_jobs_fini(struct slot_jobs *jobs);
static inline bool slot_jobs_run(const struct slot_jobs *jobs)
{
    return !list_is_empty(&jobs->exports) || !list_is_empty(&jobs->imports);
}
/* The error that says why this node can be neither source nor target now; NULL: it can. */
const char *slot_jobs_refusal(const struct node *node);
/* Returns the error if this node's role, its state or an open slot forbids a slot migration. Unlike
 * slot_jobs_refusal, this ignores a restore and the client mode. */
const char *slot_jobs_why_unsettled(const struct node *node);
/* Returns the job in `exports` or `imports` that has the slot, or NULL. */
struct slot_job *slot_jobs_with_slot(const struct list *running, unsigned slot);
struct slot_job *slot_jobs_in_state(const struct list *running, enum slot_job_state state);
/* The bytes that wait in memory, for all of these jobs. */
size_t slot_jobs_waiting_bytes(const struct list *running);
/* Adds the running exports to the node's statistics. */
void slot_jobs_add_stats(const struct slot_jobs *jobs, struct node_stats *stats);
/* Removes the oldest ended jobs until `ended_max` are left. */
void slot_jobs_trim(struct slot_jobs *jobs, size_t ended_max);

/* Creates a slot migration job, which takes ownership of `ranges`. */
struct slot_job *slot_job_create(struct node *node, enum slot_job_state state,
                                 const struct node_id *name, const struct node_id *partner,
                                 struct slot_ranges *ranges);
void slot_job_move(const struct node *node, struct slot_job *job, enum slot_job_state next);
void slot_job_heard(const struct node *node, struct slot_job *job);
/* Sets the outcome of a slot migration job; only the first call counts. It is safe to call from
 * anywhere, because the job cleans up later in its own turn, and then calls slot_job_end. */
void slot_job_decide(struct slot_job *job, enum slot_job_end end, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
static inline bool slot_job_is_decided(const struct slot_job *job)
{
    return job->message != NULL;
}
void slot_job_end(struct node *node, struct slot_job *job);
/* The index of the node that owns all of these slots; -1: no single node does. */
ptrdiff_t slot_ranges_owner(const struct node *node, const struct slot_ranges *ranges);

/* Returns the name that Valkey uses for the state of this slot migration job. */
const char *slot_job_state_text(const struct slot_job *job);
const char *slot_job_end_text(enum slot_job_end end);

/* ---- messages between source and target ---- */

#define SLOT_JOB_ACK_MS 1000
/* Appends CLUSTER SYNCSLOTS `subcommand`, then `number` unless negative (only Eir accepts one). */
void slot_job_write_syncslots(struct buffer *into, const char *subcommand, int64_t number);
void slot_job_write_establish(struct buffer *into, const struct slot_job *job);
bool slot_job_is_syncslots(const struct bytes *argv, uint32_t argc);

#endif
