/* The AOF at startup: it is locked, compared with the snapshot, repaired, and handed to the writer.
 * node/load.c calls these functions in the order of their declaration. */
#ifndef EIR_NODE_AOF_LOAD_H
#define EIR_NODE_AOF_LOAD_H

#include "node/aof/replay.h"

struct aof_load {
    struct file *lock; /* owned; the lock file that keeps other servers from using the AOF */
    struct aof_manifest manifest;
    struct aof_replay replay;
    /* As far as is known yet, the node will start with the AOF's data and not the snapshot's. */
    bool has_data;
    enum aof_age age;
    /* If the AOF and the snapshot have different data, the AOF is chosen, because Valkey wrote the
     * AOF last and would load it. */
    bool is_preferred;
    /* The snapshot was loaded for comparison, but the AOF was chosen, and so is loaded a second
     * time. */
    bool overrules_snapshot;
    /* The digest of the AOF's data, kept to compare with the snapshot's once that is loaded. */
    uint64_t digest;
    /* A digest of each key loaded from the AOF, to test whether the snapshot contains all of these
     * keys. Empty if that test is not needed. */
    struct buffer terms;
};

/* Warns if an AOF exists. With `appendonly no`, a start calls this in place of loading it. */
void aof_load_warn_ignored(const struct node *node);

/* Waits for the AOF's lock. `why` is a buffer of AOF_REASON_SIZE bytes for the error message. */
NODISCARD enum err aof_load_open(struct aof_load *load, struct node *node, char *why);
/* Checks whether the node may write its AOF. A dry run calls this in place of the loading steps. */
NODISCARD enum err aof_load_check(const struct aof_load *load, char *why);
/* Call this after replaying the AOF. If the snapshot may be newer than the AOF, it empties the
 * keyspace and returns true: the caller must then load the snapshot. */
bool aof_load_wants_snapshot(struct aof_load *load, struct node *node);
/* Chooses between the data of the snapshot and of the AOF; call it after loading the snapshot. An
 * error (logged) means that they differ, and neither is known to be right. If `overrules_snapshot`
 * is set afterwards, the keyspace is empty and the AOF is replayed again. */
NODISCARD enum err aof_load_choose(struct aof_load *load, struct node *node);
/* Returns the replication id and offset of the AOF's data, if the node starts from the AOF. */
struct snapshot_lineage aof_load_lineage(const struct aof_load *load, const struct node *node);
/* Finishes loading the AOF. Call it when the node has its data and their replication history. No
 * other step of loading changes the data files. Errors are logged. */
NODISCARD enum err aof_load_finish(struct aof_load *load, struct node *node);
void aof_load_fini(struct aof_load *load, struct node *node);

#endif
