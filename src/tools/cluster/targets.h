/* The primaries into which a backup is restored, or one stand-alone server, and the steps of
 * LOADBACKUP (node/restore/restore.c). On failure, each function prints an error and returns
 * false. */
#ifndef EIR_TOOLS_CLUSTER_TARGETS_H
#define EIR_TOOLS_CLUSTER_TARGETS_H

#include "base/database_set.h"
#include "base/restore_mark.h"
#include "tools/cluster/run.h"

/* What a node's INFO says. */
struct target_state {
    bool can_restore; /* the node's version supports the command LOADBACKUP */
    bool is_cluster, hides_cluster, is_primary, has_keys;
    struct restore_mark mark;
    char waits_for[16];
    uint64_t replica_count, evicted_count;
    /* `memory_counted` is the part of the used memory that counts against maxmemory. */
    uint64_t memory_max, memory_at_start, memory_counted;
    /* The backlog's current and maximum size; both 0 if it does not count against maxmemory. */
    uint64_t backlog_held, backlog_max;
    /* The part of `memory_counted` that is not data, and an estimate of the part that no eviction
     * frees. That estimate shares the overhead among all keys. */
    uint64_t memory_overhead, memory_unevictable;
    struct database_set noeviction_databases;
    bool evicts_only_volatile;
    bool can_evict;  /* maxmemory-policy lets the node evict some key that it may have */
    bool is_freeing; /* deleted keys are being freed in the background */
};

struct restore_target {
    struct remote_node *server; /* the node to restore into; borrowed from the cluster view */
    struct slot_bitmap slots;
    struct target_state state;
    bool needs_flush; /* the node had keys when this restore closed it to clients */
    /* The node has replied that this tool's restore or dry run is no longer in progress, as when
     * another restore has taken over. */
    bool is_displaced;
    size_t awaited_count; /* replies to target_send that are still due */
    uint64_t unconfirmed; /* bytes sent to the node since its replicas were last waited for */
};

struct restore_targets {
    struct cluster_run *run;      /* borrowed; the state of this run of eir-cli --cluster */
    struct console *console;      /* borrowed; where the restore prints its messages */
    struct restore_target *items; /* owned; the primaries that the backup is restored to */
    size_t count;
    bool is_cluster;
    bool hides_cluster; /* the target cluster runs with cluster-client-mode standalone */
    /* Restored keys may get other slots, because the backup and this cluster may pin different
     * databases to a slot. */
    bool changes_slots;
    /* The name that the user must give to --cluster-flush: the cluster's id or, if it has none, the
     * entry node's address. */
    char name[ADDRESS_TEXT_MAX];
    int64_t run_id;
    size_t moved_slot_count; /* so that the backup fits */
    int64_t pause_s;         /* for how long the planner was paused for that; 0: it was not */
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
    return target->state.memory_max > 0;
}

/* Sends a request without waiting for its reply. If too many replies are outstanding, it first
 * waits for some of them. */
bool target_send(struct restore_targets *targets, struct restore_target *target, size_t argc,
                 const struct bytes *argv);
/* Reads the outstanding replies to earlier requests, then sends this request and returns its reply,
 * which the caller owns. Returns NULL on failure, which includes an error reply. */
struct resp_value *target_ask(struct restore_targets *targets, struct restore_target *target,
                              size_t argc, const struct bytes *argv);
/* Whether the ACL and rename-command let the tool run `command`. It finds out by sending `command`
 * with the arguments `word` and "-". These must be invalid for the command, so that nothing is
 * changed. */
bool target_may_run(struct restore_target *target, const char *command, const char *word);
/* Sends LOADBACKUP with the subcommand `step`, followed by `number` unless that is negative. */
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
