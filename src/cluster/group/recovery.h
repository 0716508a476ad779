/* Recovery of a shard that has lost its primary's process, in both modes: copies.c gathers,
 * election/recovery_rules.c decides, and recovery.c acts. */
#ifndef EIR_CLUSTER_GROUP_RECOVERY_H
#define EIR_CLUSTER_GROUP_RECOVERY_H

#include "cluster/group/internal.h"

/* --- copies.c --- */
/* One for each node of this node's shard, its own first. The caller frees them. */
struct copy *copies_create(const struct cluster *cluster, size_t *count);
/* Asks or tells the other nodes if that is due, and sets the next review. */
void copies_exchange(struct cluster *cluster, const struct copy *mine);
void copies_on_report(struct cluster *cluster, const struct peer *sender,
                      const struct group_message *message); /* GROUP_COPY */
void copies_note_files(struct cluster *cluster);
/* It is forgotten or succeeded. That another node has its address does not count. */
bool copies_is_gone(const struct cluster *cluster, const struct peer *peer);

/* --- recovery.c --- */
void recovery_review(struct cluster *cluster);
/* With an in-sync set: this node requests its promotion, whatever it lacks. */
void recovery_take_over(struct cluster *cluster);

#endif
