/* Failover of a shard that is importing its first slot. */
#ifndef EIR_CLUSTER_GOSSIP_FIRST_SLOT_H
#define EIR_CLUSTER_GOSSIP_FIRST_SLOT_H

struct cluster;
struct peer;

/* Returns whether this node's shard owns no slot yet, and is importing one. */
bool first_slot_is_awaited(const struct cluster *cluster);
/* Makes this primary count as an owner of slots (peer_is_owner) while it still imports its first
 * slot. Tells the voters when that status changes. */
void first_slot_review(struct cluster *cluster);
/* Checks whether `sender`, a known node, has replaced a primary without slots. Call it after
 * applying the header of the sender's bus message. */
void first_slot_on_header(struct cluster *cluster, struct peer *sender);

#endif
