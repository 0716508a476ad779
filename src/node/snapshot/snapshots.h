/* Snapshots of a node: saves in the foreground or the background, and bases of the AOF. It also
 * declares the functions of test_delays.c. */
#ifndef EIR_NODE_SNAPSHOT_SNAPSHOTS_H
#define EIR_NODE_SNAPSHOT_SNAPSHOTS_H

#include "node/core/shell.h"
#include "node/snapshot/job.h"
#include "node/snapshot/spill.h"
#include "persist/snapshot.h"

/* The state of the delay after each key by which tests slow down saving or loading
 * (test_delays.c). */
struct key_delay {
    uint64_t keys;
    double owed_us; /* per-key delay that has accumulated, but is still too short to sleep for */
};

/* Called when a save has ended, with the name of its file, or NULL if there is none. */
typedef void (*snapshots_saved)(struct node *node, const char *name);
/* Called when writing an AOF's base file has ended. If there is no error, the file is complete and
 * synced. */
typedef void (*snapshots_written)(struct node *node, enum err err);

struct snapshots {
    struct snapshot_jobs snapshot_jobs;
    struct spills spills;

    struct snapshot_job *file; /* borrowed; the job that is writing a snapshot file, or NULL */
    /* Called when the snapshot file has been written, if it is an AOF base; otherwise NULL. */
    snapshots_written base_written;
    /* The callback for replicas that wait for the snapshot file; NULL if none waits. */
    snapshots_saved for_replicas;
    bool is_cancelled;
    bool is_save_queued;      /* BGSAVE SCHEDULE has asked for a save that has not begun */
    time_ms refuses_since_ms; /* since when writes are refused because a save failed; or 0 */
    bool is_flush_unsaved;    /* the RDB file still has the keys that FLUSHALL removed */
    bool wants_save;          /* a background save should start, at the end of this turn or later */

    time_ms last_save_wall_ms;
    /* When a save was last attempted. A failed background save is retried some time after this. */
    time_ms last_try_ms;
    time_ms last_duration_ms; /* how long the last background save took; -1: there was none */
    bool last_failed;
    uint64_t dirty_at_start;
    bool has_aof;
    /* The count of key changes when `appendonly` was last switched, plus one; 0: it never was. */
    uint64_t aof_switched_at;
    uint64_t dirty_saved; /* the count of key changes (keyspace_dirty) at the last snapshot */
    uint64_t saves;
    /* Counters that show whether imported slots are on disk: the number of slot imports so far,
     * that number when the running RDB save began, and the number that the saved file covers. */
    uint64_t imports, imports_at_start, imports_saved;
    time_ms imported_ms; /* the time of the last import of slots */
    /* The most bytes that waited in memory for the disk, during the last RDB save and the last AOF
     * rewrite. */
    size_t last_memory, last_base_memory;
    struct key_delay loading_delay;
    struct key_delay saving_delay;
};

/* Saves a snapshot in the foreground. Logs a failure, and returns false then. */
bool snapshots_save(struct node *node);
/* Returns a counter that tells the cluster core that this node's disk is failing. It rises every 10
 * s while writes are refused because a save has failed, and is 0 otherwise. */
unsigned snapshots_alarms(const struct node *node);
/* Saves a snapshot in the foreground to another file, which does not count as a save. */
NODISCARD enum err snapshots_save_as(struct node *node, const char *name);
/* Replaces the node's data with those of the RDB file. On failure, returns false and leaves the
 * data unchanged. */
bool snapshots_reload(struct node *node);
/* Adds the RDB file's keys to the keyspace. Returns false if a key exists and may not be replaced,
 * or if the file cannot be read. */
bool snapshots_merge(struct node *node, bool replaces);
enum snapshot_start { SNAPSHOT_STARTED, SNAPSHOT_BUSY, SNAPSHOT_SCHEDULED };
enum snapshot_start snapshots_save_in_background(struct node *node, bool may_wait);
/* Schedules a new RDB save, to follow any running one. Does nothing without save points. */
void snapshots_renew(struct node *node);
/* Records that a full sync has replaced the data with `key_count` keys, which this node has not
 * saved to disk yet. */
void snapshots_data_replaced(struct node *node, uint64_t key_count);
/* Call this when this shard has imported slots. If the node has save points and no AOF, a snapshot
 * becomes due, so that the imported keys reach the disk. */
void snapshots_slots_imported(struct node *node);
/* Starts saving an RDB file at once, for a full sync that waits for it. The caller ensures that no
 * other snapshot file is being written. */
void snapshots_save_for_replicas(struct node *node, enum codec strongest,
                                 bool has_older_back_lengths, snapshots_saved then);
bool snapshots_is_saving(const struct node *node);
/* Cancels the snapshot file that is being written; its job ends in a later turn. */
void snapshots_cancel(struct node *node);
/* Before the working directory changes: a running save starts again in the new one. */
void snapshots_leave_directory(struct node *node);
/* Fills in the options of a snapshot, including its position in the replication stream. */
void snapshots_describe(const struct node *node, struct snapshot_options *options);
void snapshots_describe_streamed(const struct node *node, struct snapshot_options *options);

/* ---- bases of the AOF ---- */
/* Whether an RDB snapshot or an AOF base file is being written to disk. */
bool snapshots_use_disk(const struct node *node);
bool snapshots_base_may_begin(const struct node *node);
/* Writes the current data to this file and syncs it. `written` is called once, even if
 * cancelled. */
void snapshots_base_begin(struct node *node, const char *path, bool is_rdb,
                          snapshots_written written);
void snapshots_base_cancel(struct node *node);
NODISCARD enum err snapshots_base_now(struct node *node, const char *path, bool is_rdb);

/* ---- test_delays.c ---- */
void test_delay_saving(struct node *node, struct snapshot_options *options);
/* How many bytes to load between two calls of test_delay_loaded. */
size_t test_delay_load_slice(const struct node *node, size_t usual);
void test_delay_loaded(struct node *node, uint64_t keys);
/* For tests: slows down the loading of a full sync, by waiting the configured load delay for each
 * of `keys` keys. */
void test_delay_received(struct node *node, uint64_t keys);

extern const struct service snapshots_service;

#endif
