/* A snapshot on its way from a file into the node's own keyspace, a slice at a time: the one that
 * is loaded at the start, or the base of an append log. */
#ifndef EIR_NODE_SNAPSHOT_RDB_LOAD_H
#define EIR_NODE_SNAPSHOT_RDB_LOAD_H

#include "persist/snapshot.h"

struct node;

struct rdb_load {
    struct snapshot_reader *reader; /* owned; NULL: none is under way */
    uint64_t offset;                /* when it is done: where the snapshot ends */
    bool is_done;                   /* the node has its keys and its functions */
    char reason[SNAPSHOT_REASON_SIZE];
};

void rdb_load_init(struct rdb_load *rdb_load, struct node *node, bool keeps_expired);
void rdb_load_fini(struct rdb_load *rdb_load);
/* On an error `reason` says why. */
NODISCARD enum err rdb_load_slice(struct rdb_load *rdb_load, struct node *node, struct file *file);
/* Bytes that a turn loads, of whatever file. */
size_t rdb_load_slice_size(const struct node *node);

/* What a snapshot says of itself before its keys; `created_s` is 0 if it does not tell. */
NODISCARD enum err rdb_load_peek(struct node *node, const char *name, int64_t *created_s,
                                 struct snapshot_lineage *lineage);

#endif
