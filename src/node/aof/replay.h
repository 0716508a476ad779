/* The files of an append log, run against the node's data a slice at a time. It changes no file. */
#ifndef EIR_NODE_AOF_REPLAY_H
#define EIR_NODE_AOF_REPLAY_H

#include "node/snapshot/rdb_load.h"
#include "persist/aof/reader.h"

struct aof_replay {
    /* What came of it. */
    bool is_done;
    uint64_t size; /* of all files, as far as they are sound */
    uint64_t base_size;
    uint64_t loaded;
    struct aof_summary summary;
    struct aof_tail tail;        /* of the last file */
    bool is_torn;                /* that one is to be cut to tail.size, */
    struct aof_damage damage;    /* for this */
    const struct aof_part *part; /* at hand; in the end the last one */

    struct aof_location home;
    const struct aof_manifest *manifest; /* borrowed */
    struct session *session;             /* owned */
    struct file *file;                   /* owned; NULL: between two */
    uint64_t file_size;
    uint64_t size_before; /* of the files that are done */
    time_ms file_began_ms;
    struct rdb_load rdb_load;
    struct aof_reader *reader; /* owned */
    struct buffer refusal;     /* of the first command that cannot be run; none is run behind it */
    uint64_t refused_at;
};

struct aof_location aof_home_of(const struct node *node);
/* Errors are logged, with the way out. `fini` is due in any case, and harmless on all zero. */
NODISCARD enum err aof_replay_init(struct aof_replay *replay, struct node *node,
                                   const struct aof_manifest *manifest);
void aof_replay_fini(struct aof_replay *replay, struct node *node);
NODISCARD enum err aof_replay_slice(struct aof_replay *replay, struct node *node);

#endif
