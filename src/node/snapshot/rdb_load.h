/* RDB load: reads a snapshot from a file into the keyspace, one slice at a time. The file is the
 * RDB file at startup, or the base of an AOF. */
#ifndef EIR_NODE_SNAPSHOT_RDB_LOAD_H
#define EIR_NODE_SNAPSHOT_RDB_LOAD_H

#include "persist/snapshot.h"

struct node;

struct rdb_load {
    /* Owned; the reader of the RDB file that is being loaded. NULL: no load is in progress. */
    struct snapshot_reader *reader;
    uint64_t offset; /* after the load: where the snapshot ends in the file */
    bool is_done;    /* all keys and functions are loaded */
    bool has_warned; /* that the data may not fit into the container */
    char reason[SNAPSHOT_REASON_SIZE];
};

void rdb_load_init(struct rdb_load *rdb_load, struct node *node, bool keeps_expired);
void rdb_load_fini(struct rdb_load *rdb_load);
/* Loads one slice of the snapshot. On an error `reason` says why. */
NODISCARD enum err rdb_load_slice(struct rdb_load *rdb_load, struct node *node, struct file *file);
/* The same for the keys alone: the rest stays in the reader's result, and `is_done` is not set. */
NODISCARD enum err rdb_load_keys(struct rdb_load *rdb_load, struct node *node, struct file *file);
/* Whether a repair may help a file that failed to load with `err`. If the file is intact, is of a
 * later version, or does not suit the server's configuration, a repair would only lose keys. */
bool rdb_load_may_be_damaged(const struct rdb_load *rdb_load, enum err err);
/* How many bytes one turn loads, of an RDB or an AOF file. */
size_t rdb_load_slice_size(const struct node *node);

/* Reads the auxiliary fields before the first key; `created_s` is 0 if the file has no time. */
NODISCARD enum err rdb_load_peek(struct node *node, const char *name, int64_t *created_s,
                                 struct snapshot_lineage *lineage);

#endif
