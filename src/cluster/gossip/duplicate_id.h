/* Detection of two processes with one node id. */
#ifndef EIR_CLUSTER_GOSSIP_DUPLICATE_ID_H
#define EIR_CLUSTER_GOSSIP_DUPLICATE_ID_H

#include "cluster/codec/eir_messages.h"

struct cluster;
struct cluster_message;
struct link;
struct peer;

/* True if the message must be ignored, because its process is not, or not yet, accepted under the
 * id that it uses. */
bool duplicate_id_on_message(struct cluster *cluster, struct link *link, struct peer *sender,
                             const struct cluster_message *message);
/* A link with the peer has closed. If two processes use the peer's id, the first may now have no
 * link left. */
void duplicate_id_on_link_lost(struct cluster *cluster, struct peer *peer);
/* EIR_DUPLICATE_ID: the sender knows another process under this node's id. */
void duplicate_id_on_eir(struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message);
/* True once this process has withdrawn in favour of another one with its id. */
bool duplicate_id_is_out(const struct cluster *cluster);
bool duplicate_id_serves(const struct cluster *cluster, const char **why_not);

#endif
