/* The append log at the start of a node: locked, weighed against the snapshot, mended, and handed
 * to the running log. load.c calls these in the order in which they stand. */
#ifndef EIR_NODE_AOF_LOAD_H
#define EIR_NODE_AOF_LOAD_H

#include "node/aof/replay.h"

struct aof_load {
    struct file *lock; /* owned */
    struct aof_manifest manifest;
    struct aof_replay replay;
    bool has_data; /* the log is what the node goes on with, as far as is known yet */
    enum aof_age age;
    bool wins_in_doubt;      /* Valkey wrote it last, and would load it */
    bool overrules_snapshot; /* it has won so, and is loaded again */
    uint64_t digest;         /* of what the log held, while the snapshot is loaded in its place */
    struct buffer terms;     /* of that digest, if only its keys can prove a descent */
};

/* With `appendonly no`, in the place of all others. */
void aof_load_pass_over(const struct node *node);

/* Waits for the lock. `why` has AOF_REASON_SIZE. */
NODISCARD enum err aof_load_open(struct aof_load *load, struct node *node, char *why);
/* The log is replayed. True: the snapshot may be younger; the node is empty again, to load it. */
bool aof_load_wants_snapshot(struct aof_load *load, struct node *node);
/* That is done. An error (logged): they differ, and neither is known to be the right one. With
 * `overrules_snapshot` the node is empty again, and the replay at its start. */
NODISCARD enum err aof_load_choose(struct aof_load *load, struct node *node);
/* The node has its data and their lineage: only now files change. Errors are logged. */
NODISCARD enum err aof_load_finish(struct aof_load *load, struct node *node);
void aof_load_fini(struct aof_load *load, struct node *node);

#endif
