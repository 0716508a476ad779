/* The replies of the CLUSTER subcommands that describe this node's view of the cluster. */
#ifndef EIR_ADMIN_CLUSTER_REPLIES_H
#define EIR_ADMIN_CLUSTER_REPLIES_H

#include "cluster/codec/types.h"

struct call;
struct cluster_peer_view;

void cluster_reply_slots(struct call *call);
void cluster_reply_addresses(struct call *call);
void cluster_reply_shards(struct call *call);
void cluster_reply_links(struct call *call);
void cluster_reply_nodes(struct call *call);
/* Replies to CLUSTER REPLICAS for the node with the index `primary`. */
void cluster_reply_replicas(struct call *call, ptrdiff_t primary);
/* These reply to CLUSTER SLOTS and CLUSTER SHARDS as if `primary` had all slots and no replica. Its
 * endpoint is its client address, whatever cluster-preferred-endpoint-type says. */
void cluster_reply_slots_of_one(struct call *call, const struct cluster_peer_view *primary);
void cluster_reply_shards_of_one(struct call *call, const struct cluster_peer_view *primary);
/* Replies to CLUSTER CONSENSUS (cluster_consensus.c). */
void cluster_reply_consensus(struct call *call);
/* Replies to CLUSTER SLOT-STATS (slot_stats.c). */
void cluster_reply_slot_stats(struct call *call);

#endif
