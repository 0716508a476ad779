/* Where in the replication stream the last write of a client ends. PINGs and the deletions of
 * expired keys raise the offset too, but a node that discards only those loses nothing. */
#ifndef EIR_NODE_REPL_LAST_WRITE_H
#define EIR_NODE_REPL_LAST_WRITE_H

#include "node/core/service.h"
#include "repl/backlog.h"

struct aof_summary;
struct snapshot_lineage;

struct last_write {
    struct backlog_gap idle;           /* has no write of a client */
    struct backlog_gap unacknowledged; /* the last batch of a crashed primary's AOF */
    bool was_primary;                  /* by nodes.conf, at the start */
    /* The last write and the keyspace's counters, before the records that come next. */
    int64_t offset;
    uint64_t dirty, expired, expired_fields;
};

int64_t last_write_offset(const struct node *node);
/* The same, but without the last batch of the AOF if this node has crashed as a primary just after
 * writing it. Replies wait for their batch, so those probably never left. */
int64_t last_write_acknowledged_offset(const struct node *node);
/* Takes the position of the files that were loaded at the start. `aof` is NULL for a snapshot. */
void last_write_loaded(struct node *node, const struct snapshot_lineage *lineage,
                       const struct aof_summary *aof);

extern const struct service last_write_service;

#endif
