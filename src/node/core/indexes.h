/* The definitions of search indexes as a part of the node's data: in snapshots, in the AOF and in
 * the replication stream. Each node builds the contents for itself. */
#ifndef EIR_NODE_CORE_INDEXES_H
#define EIR_NODE_CORE_INDEXES_H

#include "base/bytes.h"

struct call;
struct catalog_entry;
struct follower;
struct index_record;
struct node;

bool indexes_exist(const struct node *node);

/* Propagates an index after it was made, altered, or has got or lost an alias, and counts that as a
 * change. `call` is NULL outside a command. */
void indexes_propagate(struct node *node, struct call *call, const struct catalog_entry *entry);
/* The same just before the index is dropped. */
void indexes_propagate_drop(struct node *node, struct call *call,
                            const struct catalog_entry *entry);
/* The same for an index that has come from a backup. */
void indexes_propagate_loaded(struct node *node, struct call *call,
                              const struct catalog_entry *entry);
/* The same for a record that this node has applied. */
void indexes_propagate_record(struct node *node, struct call *call,
                              const struct index_record *record);
/* Propagates all indexes, for readers of the stream that may lack them. */
void indexes_propagate_all(struct node *node, struct call *call);
/* Drops all indexes, and propagates that. */
void indexes_drop_all(struct node *node, struct call *call);

/* When the definitions last changed (index_format/time.h). A new time is propagated, and must
 * follow the records that it stands for, since a stream may end anywhere. */
int64_t indexes_time(const struct node *node);
void indexes_set_time(struct node *node, struct call *call, int64_t time);
/* The present time, or else the first that is later than this node's and than `after`. */
int64_t indexes_next_time(const struct call *call, int64_t after);
/* A restore has changed the definitions, so their time advances, if they have one. */
void indexes_note_restore(struct call *call);

/* Applies a record (index_format/record.h) from the primary or the AOF. */
void indexes_replay(const struct call *call, struct bytes text);
/* The same for a command of RediSearch or valkey-search. False: it defines no index. */
bool indexes_replay_foreign(const struct call *call);
/* Applies a list of records, after the keys that go with them are in the keyspace. What cannot be
 * applied is logged, and never fails a load. indexes_replace first drops the present indexes. */
void indexes_add(struct node *node, struct bytes list);
void indexes_replace(struct node *node, struct bytes list);

/* A replica has begun a sync. */
void indexes_note_replica(struct node *node, const struct follower *follower);

extern const struct service indexes_service;

#endif
