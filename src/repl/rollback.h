/* What a replica saves before a full sync replaces its data, and whether the cluster reports a loss
 * (docs/internals/replication.md). */
#ifndef EIR_REPL_ROLLBACK_H
#define EIR_REPL_ROLLBACK_H

#include "repl/backlog.h"

struct rollback_facts {
    const struct lineage *own;
    int64_t written_offset;      /* where the last write of a client ends */
    int64_t acknowledged_offset; /* the same without writes that probably had no reply */
    bool has_data;
    bool has_loaded_less; /* the node has restarted on files that are older than its data were */
    bool is_copy;         /* the shard follows a source or an active cluster */
    bool accepts_loss;    /* cluster-accept-loss is yes */
    /* As of its snapshot. Valkey and releases before 0.7 tell of no former id. */
    const struct lineage *primary;
    /* A record of a loss names this node. The shard went on from `record_offset` of the history
     * `record_id`, which is NULL if that is not known. */
    bool is_given_up;
    const char *record_id;
    int64_t record_offset;
};

enum rollback_file {
    ROLLBACK_NOTHING,  /* the primary lacks no write, as far as can be known */
    ROLLBACK_ACCEPTED, /* it lacks some, and this is a cache */
    ROLLBACK_COMMANDS, /* those after the fork; a snapshot if the node does not have them all */
    ROLLBACK_SNAPSHOT,
};

/* A place in the replication stream. */
struct rollback_fork {
    int64_t offset; /* of the last byte that two histories share; -1: not known */
    int db;         /* selected there, or BACKLOG_DB_UNKNOWN */
};

struct rollback {
    enum rollback_file file;
    struct rollback_fork fork;
    bool needs_record; /* acknowledged writes are lost, and no record says so yet */
};

struct rollback rollback_decide(const struct rollback_facts *facts);

/* Returns the offset up to which a node with these ids has the history `wanted_id`: INT64_MAX if
 * that is its present one, and -1 if it does not know it. */
int64_t rollback_shared_offset(const char *wanted_id, const char *id, const char *former_id,
                               int64_t former_end);

#endif
