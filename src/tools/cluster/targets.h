/* The primaries into which a backup is restored, or one stand-alone server, and the steps of
 * LOADBACKUP (node/restore/restore.c). On failure, each function prints an error and returns
 * false. */
#ifndef EIR_TOOLS_CLUSTER_TARGETS_H
#define EIR_TOOLS_CLUSTER_TARGETS_H

#include "base/restore_mark.h"
#include "tools/cluster/run.h"

/* What a node's INFO says. */
struct target_state {
    bool can_restore; /* the node's release has LOADBACKUP */
    bool is_cluster, hides_cluster, is_primary, has_keys;
    struct restore_mark mark;
    char waits_for[16];
    uint64_t replica_count, evicted_count;
    /* `memory_counted` is the part of the used memory that counts against maxmemory. */
    uint64_t memory_max, memory_at_start, memory_counted;
    uint64_t backlog_held, backlog_max; /* 0 if the backlog does not count against maxmemory */
    bool can_evict;  /* maxmemory-policy lets the node evict some key that it may have */
    bool is_freeing; /* deleted keys are being freed in the background */
};

struct restore_target {
    struct remote_node *server; /* borrowed from the view */
    struct slot_bitmap slots;
    struct target_state state;
    bool has_new_steps;   /* the node has LOADBACKUP MEASURE, FITS, FLUSH and EVICT (after 0.3) */
    bool needs_flush;     /* the node had keys when this restore closed it to clients */
    bool is_displaced;    /* the node has ended this run's restore or dry run */
    size_t awaited_count; /* replies to target_send that are still due */
    uint64_t unconfirmed; /* bytes sent to the node since its replicas were last waited for */
};

struct restore_targets {
    struct cluster_run *run;      /* borrowed */
    struct console *console;      /* borrowed */
    struct restore_target *items; /* owned */
    size_t count;
    bool is_cluster;
    bool hides_cluster;          /* cluster-client-mode standalone */
    bool changes_slots;          /* keys may change slots: the backup may pin other databases */
    char name[ADDRESS_TEXT_MAX]; /* for --cluster-flush: the cluster's id, or the given address */
    int64_t run_id;
};

#define TARGETS_EACH(targets, target)                                                              \
    for (struct restore_target *target = (targets)->items;                                         \
         target < (targets)->items + (targets)->count; target++)

/* Finds the primaries to restore into. Fails unless every slot has a reachable owner that supports
 * restores. Call restore_targets_fini even after a failure. */
bool restore_targets_load(struct restore_targets *targets, struct cluster_run *run);
void restore_targets_fini(struct restore_targets *targets);
enum restore_outlook targets_judge(const struct restore_targets *targets);
bool target_read_state(struct remote_node *server, struct target_state *state);

static inline bool target_needs_dry_run(const struct restore_target *target)
{
    return target->has_new_steps && target->state.memory_max > 0;
}

/* Sends a request without waiting for its reply. If too many replies are outstanding, it first
 * waits for some of them. */
bool target_send(struct restore_targets *targets, struct restore_target *target, size_t argc,
                 const struct bytes *argv);
/* Reads the replies that are due, and sends one more request. The caller owns its reply, which is
 * no error; NULL on failure. */
struct resp_value *target_ask(struct restore_targets *targets, struct restore_target *target,
                              size_t argc, const struct bytes *argv);
/* Sends `command`, `word` and "-", to see whether the ACL or rename-command stands in the way. The
 * request must be one that the command itself refuses. */
bool target_may_run(struct restore_target *target, const char *command, const char *word);
/* Sends LOADBACKUP step [number]. A negative number is left out. */
bool target_step(struct restore_targets *targets, struct restore_target *target, const char *step,
                 int64_t number);
bool target_close(struct restore_targets *targets, struct restore_target *target, bool is_forced);
bool target_flush(struct restore_targets *targets, struct restore_target *target);
/* Waits until the restore mark is on all primaries and their replicas, and in their AOFs. Fails if
 * one of the primaries has lost its role or a slot. */
bool targets_await(struct restore_targets *targets, const struct restore_mark *mark);
/* Counts the replicas that were never reached, or whose connection was lost since. */
size_t targets_count_missed_replicas(const struct restore_targets *targets);

#endif
