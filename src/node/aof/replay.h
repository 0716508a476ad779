/* AOF replay: applies the files of an AOF to the keyspace, one slice at a time. It changes no
 * file. */
#ifndef EIR_NODE_AOF_REPLAY_H
#define EIR_NODE_AOF_REPLAY_H

#include "engine/failure.h"
#include "node/snapshot/rdb_load.h"
#include "persist/aof/foreign.h"
#include "persist/aof/reader.h"

struct call;
struct key;

struct aof_replay {
    /* The following fields are the results of replaying the AOF. */
    bool has_redis_base;    /* the AOF's base is in an RDB version of Redis */
    bool has_base_of_other; /* neither Valkey nor Eir wrote the AOF's base file */
    bool is_done;
    uint64_t size; /* the total size of all files, up to the end of their valid data */
    uint64_t base_size;
    uint64_t loaded;
    uint64_t skipped_writes; /* failed writes that did not stop the loading */
    struct aof_summary summary;
    struct aof_tail tail;        /* the size, checksum and sync state of the last file */
    bool is_torn;                /* the last file must be truncated to tail.size */
    struct aof_damage damage;    /* describes the incomplete write that ends the last AOF file */
    const struct aof_part *part; /* the file being replayed; after the replay, the last file */

    struct aof_location location; /* the AOF's directory and file name; both strings are owned */
    const struct aof_manifest *manifest; /* borrowed; lists the AOF files to replay */
    struct session *session;             /* owned; the session that runs the AOF's commands */
    struct file *file; /* owned; the AOF file being replayed; NULL between two files */
    uint64_t file_size;
    uint64_t size_before; /* total size of the files that are already loaded */
    time_ms file_began_ms;
    struct rdb_load rdb_load;
    struct aof_reader *reader; /* owned; reads the commands of the AOF file being loaded */
    struct buffer refusal;     /* why a command of the AOF failed; replay stops at that command */
    uint64_t refused_at;
    const char *refused_name; /* points to the failed command's name in the read buffer */
    /* The keys of unsupported types that replayed commands have written. */
    struct aof_foreign_keys unsupported;
};

struct aof_location aof_location_of(const struct node *node);
/* Errors of the AOF replay are logged, with advice. Always call aof_replay_fini; it also accepts a
 * zeroed struct. */
NODISCARD enum err aof_replay_init(struct aof_replay *replay, struct node *node,
                                   const struct aof_manifest *manifest);
void aof_replay_fini(struct aof_replay *replay, struct node *node);
NODISCARD enum err aof_replay_slice(struct aof_replay *replay, struct node *node);

/* Notes a write of an unsupported type. The engine's callbacks call this while a command of the AOF
 * runs (node->aof->replay). */
void aof_replay_note_unsupported(struct aof_replay *replay, const char *type,
                                 const struct key *key);
/* Notes the error of a command replayed from the AOF. Returns true if loading the AOF is going to
 * fail, so that the error needs no report of its own. `call` is the command recorded in the file,
 * even if the error came from a command inside its script. */
bool aof_replay_take_error(struct aof_replay *replay, const struct call *call, enum failure failure,
                           struct bytes error);

#endif
