/* Detection of two processes with one node id. */
#ifndef EIR_CLUSTER_GOSSIP_DUPLICATE_ID_H
#define EIR_CLUSTER_GOSSIP_DUPLICATE_ID_H

#include "cluster/codec/eir_messages.h"

struct cluster;
struct cluster_message;
struct link;
struct peer;

/* Guards against two processes that use the same node id. Returns true if the message must be
 * ignored, because the sending process is not, or not yet, accepted as the owner of its id. */
bool duplicate_id_on_message(struct cluster *cluster, struct link *link, struct peer *sender,
                             const struct cluster_message *message);
/* Call this when a link to the peer has closed. If two processes use the peer's node id, the one
 * that was known first may just have lost its last link. */
void duplicate_id_on_link_lost(struct cluster *cluster, struct peer *peer);
/* EIR_DUPLICATE_ID: the sender knows another process under this node's id. */
void duplicate_id_on_eir(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message);
/* True once this process has withdrawn in favour of another one with its id. */
bool duplicate_id_is_out(const struct cluster *cluster);
bool duplicate_id_serves(const struct cluster *cluster, const char **why_not);

#endif
