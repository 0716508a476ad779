/* The in-sync sets in the metadata, and the rules by which they change
 * (docs/internals/consensus.md).
 *
 * Each process in a shard's in-sync set has every write that a reply to a synchronous command has
 * acknowledged or shown. Removing a process cannot make that false, so a member that leaves the
 * shard simply leaves the set. The set still applies if it becomes empty, and no node outside it is
 * promoted automatically. */
#ifndef EIR_CLUSTER_CONSENSUS_IN_SYNC_SET_H
#define EIR_CLUSTER_CONSENSUS_IN_SYNC_SET_H

#include "cluster/consensus/metadata.h"
#include "cluster/consensus/processes.h"

/* Returns the value of cluster-sync-copies in the shared settings `items`; 0 if it is not set, or
 * is no valid number. */
unsigned shared_sync_copies(const struct shared_items *items);
bool shared_sync_default(const struct shared_items *items);
/* A standby keeps no in-sync sets, because its primaries cannot write barriers into the stream. */
static inline unsigned metadata_sync_copies(const struct metadata *metadata)
{
    unsigned copies = shared_sync_copies(&metadata->shared.items);
    return copies > 0 && !shared_is_standby(&metadata->shared.items) ? copies : 0;
}

void in_sync_set_read(const struct metadata *metadata, const struct metadata_shard *shard,
                      struct processes *set);
unsigned in_sync_set_count(const struct metadata *metadata, const struct metadata_shard *shard);
bool in_sync_set_has(const struct metadata *metadata, const struct process *process);
/* Whether only a member of the shard's in-sync set may be promoted. That is so if the shard has
 * both such a set and slots. */
bool in_sync_set_binds(const struct metadata *metadata, const struct metadata_shard *shard);
/* Whether `node` can leave its shard's in-sync set without bringing the set below
 * cluster-sync-copies. */
bool in_sync_set_can_spare(const struct metadata *metadata, const struct node_id *node);
/* Whether cluster-sync-copies allows slots to move from the shard `source` to the shard `target`.
 * Either may be NULL. */
bool in_sync_set_allows_move(const struct metadata *metadata, const struct metadata_shard *source,
                             const struct metadata_shard *target);
/* Why the shard's primary may not replace the in-sync set by `wanted`, as a clause; NULL: it
 * may. */
const char *in_sync_set_obstacle(const struct metadata *metadata,
                                 const struct metadata_shard *shard,
                                 const struct processes *wanted);

/* Makes `set` the shard's in-sync set. Each process in `set` must belong to a member of the shard.
 * Like all functions that change an in-sync set, this leaves the shard's revision number
 * unchanged. */
void in_sync_set_write(struct metadata *metadata, struct metadata_shard *shard,
                       const struct processes *set);
/* Updates the in-sync set after the shard's new primary has replaced the node `former`. */
void in_sync_set_on_promotion(struct metadata *metadata, struct metadata_shard *shard,
                              const struct node_id *former);
void in_sync_sets_clear(struct metadata *metadata);

void put_processes(struct buffer *into, const struct processes *set);
void take_processes(struct cursor *cursor, struct processes *set);
/* The in-sync sets have their own section of the metadata. Nothing is written if no shard has a
 * set. */
void put_in_sync_sets(struct buffer *into, const struct metadata *metadata);
void take_in_sync_sets(struct cursor *cursor, struct metadata *metadata);

#endif
